package replica

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/raftgroup"
)

// Config configures a Replica. All fields are required unless stated otherwise.
type Config struct {
	RangeID   keys.RangeID
	ReplicaID keys.ReplicaID
	Node      keys.NodeID
	Store     keys.StoreID

	Engine *storage.Engine
	Clock  *hlc.Clock
	// TempDir is a folder on the engine's file system for temporary sorted tables. The store empties it at start.
	TempDir string

	// NewParticipant returns the replica's participant, which implements the transaction protocol (txn/participant). New calls it
	// once. It may keep the Replica but must not use it yet.
	NewParticipant func(*Replica) Participant

	// Pools is shared by the replicas of a store. By default, the replica has its own.
	Pools *Pools

	// Hooks notify the store of events. They are optional.
	Hooks Hooks
	// Admit, if set, can refuse a batch with writes before it starts.
	Admit func(d *kv.RangeDescriptor, b *kv.Batch) error

	// LeaseWait limits how long a request waits while this replica is about to acquire or extend its lease. Then the request
	// fails with a NotLeaseholderError or UnavailableError. The default is 1 s.
	LeaseWait time.Duration
	// ProposalWait limits how long a request waits for its proposal to be applied. After that the outcome is ambiguous, because
	// the quorum may be lost. The default is 10 s.
	ProposalWait time.Duration
	// EagerReadLeases makes a follower ask for a read lease at each read, whatever this costs the writes. It is for tests.
	EagerReadLeases bool
	// MaxCommandBytes is the maximum size of a command. The default is 24 MB.
	MaxCommandBytes int
}

// Pools keeps the memory of finished requests for reuse. It is not global, because this memory has channels, and a channel from a
// bubble of testing/synctest must not be used outside of it.
type Pools struct{ requests, pendings sync.Pool }

func (c Config) withDefaults() Config {
	if c.Pools == nil {
		c.Pools = new(Pools)
	}
	c.LeaseWait = cmp.Or(c.LeaseWait, time.Second)
	c.ProposalWait = cmp.Or(c.ProposalWait, 10*time.Second)
	c.MaxCommandBytes = cmp.Or(c.MaxCommandBytes, 24<<20)
	return c
}

// Validate returns an error that names the first missing field.
func (c Config) Validate() error {
	switch {
	case c.RangeID == 0:
		return fmt.Errorf("replica: Config.RangeID is not set")
	case c.ReplicaID == 0:
		return fmt.Errorf("replica: Config.ReplicaID is not set")
	case c.Store == 0 || c.Node == 0:
		return fmt.Errorf("replica: Config.Store or Node is not set")
	case c.Engine == nil:
		return fmt.Errorf("replica: Config.Engine is not set")
	case c.Clock == nil:
		return fmt.Errorf("replica: Config.Clock is not set")
	case c.NewParticipant == nil:
		return fmt.Errorf("replica: Config.NewParticipant is not set")
	}
	return nil
}

// Group is the part of *raftgroup.Group that a replica uses.
type Group interface {
	Propose(ctx context.Context, p *raftgroup.Proposal) error
	Lease() raftgroup.Lease
	ChangeMembers(ctx context.Context, p *raftgroup.Proposal, changes []raftgroup.MemberChange) error
	TransferLeader(ctx context.Context, to keys.ReplicaID) error
	SendNotices()
	Wake()
}

var _ Group = (*raftgroup.Group)(nil)

// Hooks are called in log order by the goroutine that applies entries. They must not call back into the same Group. Any of them
// may be nil. An error stops the replica.
type Hooks struct {
	// PrepareSplit is called before the batch of a split is committed. keep says whether the right replica may exist on this
	// store. If there is a tombstone with a higher replica id, it may not, and the same batch deletes its data. PrepareSplit
	// makes the initial hard state of the right group durable (raftgroup.Host.Prepare). It may add writes to batch.
	PrepareSplit func(left *Replica, s *SplitTrigger, batch *storage.Batch) (keep bool, err error)
	// AfterSplit is called once the batch is committed in memory. If kept is set, the store opens the right replica.
	AfterSplit func(left *Replica, s *SplitTrigger, kept bool) error
	// PrepareMerge is called before the batch of a merge is committed. The store stops the right replica, which must be frozen
	// and have applied everything up to m.FrozenIndex. It sets m.RightOutcomes. An error stops the left replica.
	PrepareMerge func(left *Replica, m *MergeTrigger, batch *storage.Batch) error
	// AfterMerge is called once the batch is committed. The store removes the right replica from its tables and the right group
	// from the host.
	AfterMerge func(left *Replica, m *MergeTrigger) error
	// AroundSnapshot is called for a received Raft snapshot with the descriptor desc. It must call install, which replaces the
	// state in the engine. subsumed has the ranges that were merged into desc and still have a replica on this store, in key
	// order. These must be stopped, and install deletes their state.
	AroundSnapshot func(r *Replica, desc *kv.RangeDescriptor, install func(subsumed []*kv.RangeDescriptor) error) error
	// DescriptorChanged is called after a batch that changes the descriptor is committed. The cause is a change of the members or
	// the span, or a Raft snapshot.
	DescriptorChanged func(r *Replica, desc *kv.RangeDescriptor)
	// Removed is called when the replica applies its own removal from the range. The store then destroys it (Destroy) on another
	// goroutine.
	Removed func(r *Replica)
	// LeaseChanged is called at each change of the lease. It must not block.
	LeaseChanged func(r *Replica, l raftgroup.Lease)
	// Checksum is called when a checksum command is applied. snap is a snapshot of the engine at exactly this index, which the
	// hook must close. The store calls ComputeChecksum on its own goroutine.
	Checksum func(r *Replica, id uint64, at raftgroup.Index, desc *kv.RangeDescriptor, snap *storage.Snapshot)
	// SpillsChanged is called after a change of Replica.Spills. It must not block.
	SpillsChanged func(r *Replica)
	// VersionsRemoved is called for a command that removes more versions than it writes, with the difference of their sizes. The
	// command may not be committed to the engine yet. The hook must not block.
	VersionsRemoved func(r *Replica, bytes int64)

	// Requests call the hooks below, at any time.

	// Served is called after a batch that needs the lease has succeeded. rows is the number of rows that its scans have read, and
	// writeBytes the size of its writes. It must be fast.
	Served func(b *kv.Batch, rows, writeBytes int)
	// FollowerRead is called for each batch that the replica has served without the lease. rows is as for Served.
	FollowerRead func(b *kv.Batch, rows int)
	// MayGrant reports whether a node should get read leases for a range. If it is set, Recall must send a batch to the replica on a node.
	MayGrant func(d *kv.RangeDescriptor, to keys.NodeID) bool
	Recall   func(ctx context.Context, to keys.NodeID, b *kv.Batch) error
	// Wait is called before a request waits for another transaction, and its result afterwards.
	Wait func() (done func())
	// Background runs f on a goroutine of the store, with a sender that reaches all ranges. It must not block.
	Background func(f func(context.Context, kv.Sender))
}
