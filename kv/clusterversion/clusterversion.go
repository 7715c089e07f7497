// Package clusterversion says which formats and messages the nodes of a cluster may use.
//
// Nodes of two neighbouring releases can run in one cluster. The cluster version is that of the older release until an operator
// finalises the upgrade. Until then, no node writes or sends anything that the older release cannot read, so each node can go back.
//
// # Adding a format or a message
//
//  1. Add a Feature with the number of the next release, and make this number Latest.
//  2. Write or send the new form only if Gate.Active says so. The storage engine has the gate of its node.
//  3. Always accept both forms. Another node may learn of the finalisation first.
//
// When Previous reaches the number of a feature, delete the feature and the code that writes the old form.
//
// The idea is that of CockroachDB's cluster versions.
package clusterversion

import "sync/atomic"

// LastUpgrader is the commit of this repository whose program still upgrades the stores and backups before Previous.
const LastUpgrader = "f7d51942"

// Version numbers the formats of the releases. docs/upgrade.md has the list.
type Version uint32

const (
	// Previous is the lowest cluster version with which this release runs.
	Previous Version = 4
	// Latest is the version of this release, and of the clusters that it creates.
	Latest Version = 5
)

// Feature is a format or a message. Its value is the first Version that has it.
type Feature Version

// LockLevels lets a schema change take a table lock that admits readers, and wait for a table without blocking its users. A node of
// an earlier release may write with the old definition of a table after it has waited for such a lock.
const LockLevels Feature = 5

// Journal is the journal of changes for replication slots, with kv.OpWatch and the call that waits for writers.
const Journal Feature = 5

// ReturnedNumbers is kv.OpIncrement with Expected, which gives unused numbers back to a sequence.
const ReturnedNumbers Feature = 5

// CollatedIndexes are indexes whose entries have the order of a collation (catalog.IndexColumn.Collated).
const CollatedIndexes Feature = 5

// ConstraintForms are NOT NULL with NOT VALID or NO INHERIT, NOT ENFORCED, WITHOUT OVERLAPS, and the identity columns and
// exclusion constraints of partitioned tables.
const ConstraintForms Feature = 5

// MembershipOptions are the options INHERIT and SET of role memberships, and several grants of one membership. A node of an earlier
// release would give a member more rights than it has.
const MembershipOptions Feature = 5

// MorePrivileges are the privilege MAINTAIN, privileges on parameters, and default privileges on large objects.
const MorePrivileges Feature = 5

// VirtualColumns are generated columns without stored values (catalog.Column.Virtual).
const VirtualColumns Feature = 5

// ScriptExtensions are extensions with members (catalog.Extension.Script). A node of an earlier release would drop them separately.
const ScriptExtensions Feature = 5

// PublishedGenerated is the option publish_generated_columns. A node of an earlier release would not send these columns.
const PublishedGenerated Feature = 5

// XML is the type xml in descriptors.
const XML Feature = 5

// MoreExtensions are the bundled extensions amcheck, bloom and tsm_system_rows.
const MoreExtensions Feature = 5

// Locales are the locales of databases, and the collations of the builtin provider and of the C library's languages.
const Locales Feature = 5

// RoutedProbes lets the gateway of a transaction forward deadlock probes to the nodes at which the transaction may wait.
const RoutedProbes Feature = 5

// OrderedNumbers are the numbers of transactions in the order of time (txn.Number), also in the rows of prepared transactions.
const OrderedNumbers Feature = 5

// Branches are databases that share the rows of their templates (package kv/branch).
const Branches Feature = 5

// SealedSecrets are encrypted credentials in jobs and settings, and the call that exchanges their keys (package sql/secret).
const SealedSecrets Feature = 5

// MoreLogins are access rules with options, maps of names, and the choice of the version of TLS.
const MoreLogins Feature = 5

// FeedsOfRoles are change feeds that end with the privileges of their role. A node of an earlier release would continue them.
const FeedsOfRoles Feature = 5

// Rehearsals is the option rehearse of schedules. A node of an earlier release would ignore it.
const Rehearsals Feature = 5

// AdoptedLocations are locations with backups from before and after a recovery. An earlier release takes the former for damaged.
const AdoptedLocations Feature = 5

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
