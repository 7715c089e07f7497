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

	// Pools recycles the memory of finished requests. The replicas of a store share one Pools. If it is nil, the replica creates its own.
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
	// EagerReadLeases makes a follower request a read lease at its first read of a table, and keep it however much this slows down writes.
	// Only tests set it.
	EagerReadLeases bool
	// MaxCommandBytes is the maximum size of a command. The default is 24 MB.
	MaxCommandBytes int
}

// Pools keeps the objects of finished requests for reuse. It is not a global variable, because these objects contain channels. A channel
// that one testing/synctest bubble has created must not be used outside of that bubble.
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
	CheckTransfer(ctx context.Context, to keys.ReplicaID) error
	EndLease(term raftgroup.Term)
	TransferLeader(ctx context.Context, to keys.ReplicaID) error
	SendNotices()
	Wake()
}

var _ Group = (*raftgroup.Group)(nil)

// Hooks are called in log order by the goroutine that applies entries. They must not call back into the same Group. Any of them
// may be nil. An error stops the replica.
type Hooks struct {
	// PrepareSplit is called before the engine batch of a split is committed. It makes the initial Raft hard state of the right range
	// durable (raftgroup.Host.Prepare), and may add writes to batch.
	//
	// It returns false if this store should not keep the right range, because a tombstone shows that this store's replica was already
	// removed from that range. The batch then deletes the right side's data.
	PrepareSplit func(left *Replica, s *SplitTrigger, batch *storage.Batch) (keep bool, err error)
	// AfterSplit is called after a split has been written to the engine. That write may not be durable yet. The store then opens the
	// replica of the right range, unless PrepareSplit has decided not to keep it.
	AfterSplit func(left *Replica, s *SplitTrigger, kept bool) error
	// PrepareMerge is called before the engine batch of a merge is committed. The store stops the right range's replica, which must have
	// applied its log up to the command that froze it for the merge (m.FrozenIndex). The hook also passes on that replica's list of recent
	// commits, in m.RightOutcomes. An error stops the left replica.
	PrepareMerge func(left *Replica, m *MergeTrigger, batch *storage.Batch) error
	// AfterMerge is called once the engine batch of a merge is committed. The store then forgets the right replica, and removes the right
	// range's Raft group from its raftgroup.Host.
	AfterMerge func(left *Replica, m *MergeTrigger) error
	// AroundSnapshot is called when the replica receives a Raft snapshot, whose range descriptor is desc. The hook must call the function
	// install, which replaces the replica's state in the engine.
	//
	// This store may still have replicas of ranges that were since merged into desc. The hook must stop these replicas, and pass their
	// descriptors to install in key order. The function install then deletes their state.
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
	// SpillsChanged is called when a large transaction, which writes provisional versions before it commits, is added to the range's list
	// of such transactions (Replica.Spills), changes its state there, or is removed. It must not block.
	SpillsChanged func(r *Replica)
	// VersionsRemoved is called when the replica applies a command that removes more MVCC versions than it writes. bytes is the net size of
	// the removed data. The command may not be committed to the engine yet. The hook must not block.
	VersionsRemoved func(r *Replica, bytes int64)

	// Unlike the hooks above, the hooks below are called by the goroutines of requests, at any time and in no particular order.

	// Served reports a successful batch that needed the lease, for the store's load statistics. rows is the number of rows that the batch's
	// scans have read, and writeBytes is the size of its writes. The hook must be fast.
	Served func(b *kv.Batch, rows, writeBytes int)
	// FollowerRead is called for each batch that the replica has served without the lease. rows is the number of rows that the batch's
	// scans have returned.
	FollowerRead func(b *kv.Batch, rows int)
	// MayGrant reports whether the follower on the given node should get read leases, which let it serve current reads of the range d. If
	// this hook is set, the hook Recall must be set too. That hook announces a write to such a follower, by sending it a batch of
	// kv.OpRecall.
	MayGrant func(d *kv.RangeDescriptor, to keys.NodeID) bool
	Recall   func(ctx context.Context, to keys.NodeID, b *kv.Batch) error
	// Wait is called before a request waits for another transaction. The function that it returns is called when the wait has ended.
	Wait func() (done func())
	// Background runs f on a goroutine of the store, with a sender that reaches all ranges. It must not block.
	Background func(f func(context.Context, kv.Sender))
}
