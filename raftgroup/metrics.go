package raftgroup

import (
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/histogram"
)

// Metrics has the counters of a Host. The caller passes it in the Config and may read it at any time.
type Metrics struct {
	Proposals         atomic.Int64 `help:"Proposals that leaders on this store have appended to their logs."`
	ProposalWaits     atomic.Int64 `help:"Proposals that have waited because too many bytes were in flight."`
	Appends           atomic.Int64 `help:"Writes of Raft groups to the log of the store."`
	Entries           atomic.Int64 `help:"Entries written to the log of the store."`
	EntriesApplied    atomic.Int64 `help:"Entries that replicas have applied."`
	Ticks             atomic.Int64 `help:"Timer ticks of Raft groups that were awake."`
	Campaigns         atomic.Int64 `help:"Elections that replicas of this store have started."`
	ElectionsWon      atomic.Int64 `help:"Elections that replicas of this store have won."`
	LeasesLost        atomic.Int64 `help:"Leases that have ended without a transfer."`
	LeasesShed        atomic.Int64 `help:"Lease transfers that this store has started because it is sick."`
	SupportWithdrawn  atomic.Int64 `help:"How often this store has stopped supporting another."`
	SupportLost       atomic.Int64 `help:"How often another store has stopped supporting this one."`
	SnapshotsSent     atomic.Int64 `help:"Raft snapshots sent completely."`
	SnapshotsReceived atomic.Int64 `help:"Raft snapshots received completely."`
	SnapshotsFailed   atomic.Int64 `help:"Raft snapshots that have failed on either side."`
	MessagesReceived  atomic.Int64 `help:"Messages received from other replicas."`
	MessagesDropped   atomic.Int64 `help:"Messages dropped because a mailbox was full."`

	// The following fields are gauges, which are updated several times a second.
	InflightBytes         atomic.Int64 `kind:"gauge" help:"Size of the proposals that are not applied yet, in bytes."`
	MailboxBytes          atomic.Int64 `kind:"gauge" help:"Size of the messages that wait to be processed, in bytes."`
	GroupsAwake           atomic.Int64 `kind:"gauge" help:"Raft groups with a running timer."`
	CatchUpBytesPerSecond atomic.Int64 `kind:"gauge" help:"Present limit for Raft snapshots and old entries, in bytes per second."`

	SyncSeconds histogram.Durations `help:"Duration of the syncs of the log, in seconds."`
	SyncEntries histogram.Counts    `help:"Log entries that each sync has made durable."`
}

func (m *Metrics) noteSync(took time.Duration, entries int) {
	m.SyncSeconds.Observe(took)
	m.SyncEntries.Observe(int64(entries))
}

func (m *Metrics) noteSnapshot(done *atomic.Int64, err error) {
	if err != nil {
		done = &m.SnapshotsFailed
	}
	done.Add(1)
}
