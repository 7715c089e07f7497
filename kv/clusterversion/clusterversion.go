// Package clusterversion says which formats and messages the nodes of a cluster may use.
//
// Nodes of two neighbouring releases can run in one cluster. The cluster version is that of the older release until an operator
// finalises the upgrade. Until then, no node writes or sends anything that the older release cannot read, so each node can go back.
//
// # Adding a format or a message
//
//  1. Add a Feature with the number of the next release.
//  2. Write or send the new form only if Gate.Active says so.
//  3. Always accept both forms. Another node may learn of the finalisation first.
//
// When Previous reaches the number of a feature, delete the feature and the code that writes the old form.
//
// The idea is that of CockroachDB's cluster versions.
package clusterversion

import "sync/atomic"

// Version numbers the formats of the releases. docs/upgrade.md has the list.
type Version uint32

const (
	// Previous is the lowest cluster version with which this release runs.
	Previous Version = 3
	// Latest is the version of this release, and of the clusters that it creates.
	Latest Version = 4
)

// Feature is a format or a message. Its value is the first Version that has it.
type Feature Version

// The features.
const (
	// Placement is the placement policies of tables and databases.
	Placement Feature = 4
	// LargeObjectChunks is catalog.LargeObject.Chunked.
	LargeObjectChunks Feature = 4
	// Undrop is catalog.Table.FirstID.
	Undrop Feature = 4
	// HeartbeatReports is the report of delays in the heartbeats of stores.
	HeartbeatReports Feature = 4
	// LogicalReplication is the descriptors of publications, and the rows of replication slots.
	LogicalReplication Feature = 4
	// FollowerReads is kv.Header.AnyReplica, kv.OpClose, and the table option max_staleness.
	FollowerReads Feature = 4
	// BackupLayers is the format of package backup, and the calls with which nodes write it together.
	BackupLayers Feature = 4
	// LoadBalance is the load in heartbeats, the offer of a lease, and the mark of ranges that stores have split.
	LoadBalance Feature = 4
	// SnapshotOffers is the question whether a store accepts a Raft snapshot, before the files are sent.
	SnapshotOffers Feature = 4
	// SnapshotOutcomes is replica.SnapshotData.LastOutcome.
	SnapshotOutcomes Feature = 4
	// RandomLogGenerations is version 2 of the files of the Raft log.
	RandomLogGenerations Feature = 4
	// History is kv.ScanHistory.
	History Feature = 4
	// ConditionalWrites is kv.Op.IfAbsent.
	ConditionalWrites Feature = 4
	// StreamedPages is the records with which kv/rpc prefetches the pages of a scan.
	StreamedPages Feature = 4
	// Jobs is the rows of the jobs that a job.Runner runs, and everything that only such jobs create, such as subscriptions.
	Jobs Feature = 4
	// Monitoring is the rows of events and of the history of metrics, and the calls and fields with which nodes observe each other.
	Monitoring Feature = 4
	// Extensions is the types of extensions other than citext, the indexes and dictionaries that came with them, kv.ScanChanges,
	// kv.ScanKeys, kv.Op.Withheld, and the statistics of lexemes and of indexed expressions.
	Extensions Feature = 4
)

// Gate has the cluster version as one node knows it. The version never falls. A nil Gate has the version Latest. A Gate is safe
// for concurrent use.
type Gate struct{ version atomic.Uint32 }

// NewGate returns a Gate with the version v.
func NewGate(v Version) *Gate {
	g := new(Gate)
	g.Raise(v)
	return g
}

// Version returns the cluster version.
func (g *Gate) Version() Version {
	if g == nil {
		return Latest
	}
	return Version(g.version.Load())
}

// Active reports whether all nodes understand f, and none can go back to a release that does not.
func (g *Gate) Active(f Feature) bool { return g.Version() >= Version(f) }

// Raise sets the version to v, unless it is already higher. The caller must have stored v durably.
func (g *Gate) Raise(v Version) {
	for {
		old := g.version.Load()
		if old >= uint32(v) || g.version.CompareAndSwap(old, uint32(v)) {
			return
		}
	}
}
