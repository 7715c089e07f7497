package raftgroup

import (
	"sync/atomic"
	"time"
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
	LeasesShed        atomic.Int64 `help:"Lease transfers that this store has started because its disk is slow."`
	SupportWithdrawn  atomic.Int64 `help:"How often this store has stopped supporting another."`
	SupportLost       atomic.Int64 `help:"How often another store has stopped supporting this one."`
	SnapshotsSent     atomic.Int64 `help:"Raft snapshots sent completely."`
	SnapshotsReceived atomic.Int64 `help:"Raft snapshots received completely."`
	SnapshotsFailed   atomic.Int64 `help:"Raft snapshots that have failed on either side."`
	MessagesReceived  atomic.Int64 `help:"Messages received from other replicas."`
	MessagesDropped   atomic.Int64 `help:"Messages dropped because a mailbox was full."`

	// The following fields are gauges, which are updated several times a second.
	InflightBytes atomic.Int64 `help:"Size of the proposals that are not applied yet, in bytes."`
	MailboxBytes  atomic.Int64 `help:"Size of the messages that wait to be processed, in bytes."`
	GroupsAwake   atomic.Int64 `help:"Raft groups with a running timer."`
	CatchUpRate   atomic.Int64 `help:"Present limit for Raft snapshots and old entries, in bytes per second."`

	// SyncSeconds is the duration of each sync of the log. SyncEntries is the number of entries that each sync has made durable.
	SyncSeconds, SyncEntries Histogram
}

// MetricsGauges names the fields of Metrics that are gauges. All other numbers are counters.
var MetricsGauges = []string{"InflightBytes", "MailboxBytes", "GroupsAwake", "CatchUpRate"}

var (
	syncSecondsBounds = []float64{50e-6, 100e-6, 200e-6, 500e-6, 1e-3, 2e-3, 5e-3, 10e-3, 20e-3, 50e-3, 100e-3, 200e-3, 500e-3, 1, 2, 5}
	syncEntriesBounds = []float64{0, 1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024}
)

// NewMetrics returns metrics at zero.
func NewMetrics() *Metrics {
	m := new(Metrics)
	m.SyncSeconds.init(syncSecondsBounds)
	m.SyncEntries.init(syncEntriesBounds)
	return m
}

func (m *Metrics) noteSync(took time.Duration, entries int) {
	m.SyncSeconds.Observe(took.Seconds())
	m.SyncEntries.Observe(float64(entries))
}

func (m *Metrics) noteSnapshot(done *atomic.Int64, err error) {
	if err != nil {
		done = &m.SnapshotsFailed
	}
	done.Add(1)
}

// Histogram counts values in fixed buckets. It is safe for concurrent use. NewMetrics creates it.
type Histogram struct {
	bounds  []float64
	buckets []atomic.Int64 // the last bucket is for values above all bounds
	// sum is the sum of all values, in millionths.
	sum atomic.Int64
}

func (h *Histogram) init(bounds []float64) {
	h.bounds, h.buckets = bounds, make([]atomic.Int64, len(bounds)+1)
}

// Observe adds the value v.
func (h *Histogram) Observe(v float64) {
	i := 0
	for i < len(h.bounds) && v > h.bounds[i] {
		i++
	}
	h.buckets[i].Add(1)
	h.sum.Add(int64(v * 1e6))
}

// Load returns the number of values, their sum, and for each bound the number of values at or below it.
func (h *Histogram) Load() (count uint64, sum float64, cumulative map[float64]uint64) {
	cumulative = make(map[float64]uint64, len(h.bounds))
	for i, b := range h.bounds {
		count += uint64(h.buckets[i].Load())
		cumulative[b] = count
	}
	count += uint64(h.buckets[len(h.bounds)].Load())
	return count, float64(h.sum.Load()) / 1e6, cumulative
}
