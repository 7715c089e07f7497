package replica

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/raftgroup"
)

// Participant implements the transaction protocol for a replica that has the lease. Package txn/participant has the
// implementation. The replica owns the lease, latches, timestamp cache, log and engine. The participant owns the locks and
// executes the operations.
type Participant interface {
	Sequencer
	Evaluator
	LockKeeper
}

// Sequencer decides which requests may proceed.
type Sequencer interface {
	// Skip decides whether operation i of a batch with kv.WaitSkipLocked skips its row. It is called before the request has latches,
	// and must not block. A skipped operation gets no latch. If Skip returns false, Sequence may still skip the row.
	Skip(req *Request, i int) bool
	// Sequence takes the locks that the request needs. It is called with the request's latches held and must not block. If the
	// request has to wait, proceed is false. The replica then releases the latches, calls Wait, and calls Sequence again with new
	// latches.
	Sequence(req *Request) (proceed bool, err error)
	// Wait blocks, without latches, until the obstacle that stopped Sequence or Evaluate is gone.
	Wait(ctx context.Context, req *Request) error
	// Finish is called exactly once for every request that was sequenced. This is after its effects are applied (err is nil) or
	// after it has failed, and before its latches are released. It releases the locks of ended transactions.
	Finish(req *Request, err error)
}

// Evaluator executes operations. It returns results and physical writes.
type Evaluator interface {
	// Evaluate executes the batch against the engine with latches held. It sets the results and adds the writes to req.Writes().
	// ErrConflict says that it found an intent and has noted what to wait for. ErrWiden says that it also needs the latches of
	// req.ReadSpans.
	Evaluate(ctx context.Context, req *Request) error
}

// LockKeeper keeps the locks of the lease. The goroutine that applies entries calls its methods. They must not block.
type LockKeeper interface {
	// LeaseStarted says that the replica has the lease from start on. The previous lease began at or before prevStart. locks has
	// the locks that the previous leaseholder has exported. If it is nil, the lock table is empty.
	LeaseStarted(start, prevStart hlc.Timestamp, locks []byte)
	// LeaseEnded drops all locks. Waiting requests fail with err.
	LeaseEnded(err error)
	// ExportLocks encodes the locks in a span, for splits, merges and planned lease transfers. It returns nil if there is nothing
	// to export.
	ExportLocks(span keys.Span) []byte
	// ImportLocks adds the locks of a range that was merged into this one. data is nil if they are not known.
	ImportLocks(data []byte)
	// DropLocks drops the locks in a span that has left the range. Waiting requests fail with err.
	DropLocks(span keys.Span, err error)
	// LockCount returns the number of locks held, for load statistics.
	LockCount() int
	// OldestHolder returns the StartTS of the oldest transaction that holds locks, or hlc.Max if there is none.
	OldestHolder() hlc.Timestamp
}

// SplitTrigger is the part of a split that every replica applies.
type SplitTrigger struct {
	// Left and Right are the descriptors after the split.
	Left, Right kv.RangeDescriptor
	// RightStats are the statistics of the right side.
	RightStats Stats
	// Floor is above every read that the left leaseholder has served.
	Floor hlc.Timestamp
	// Handover is passed from the left replica to the right one on the same store. It is not part of the log entry.
	Handover *Handover
}

// MergeTrigger is the part of a merge that every replica of the left range applies.
type MergeTrigger struct {
	// Left is the descriptor after the merge. Right is the descriptor of the range that ends.
	Left, Right kv.RangeDescriptor
	// FrozenIndex is the index of the right range's Freeze command. Every replica of the right range has durably applied it
	// before the merge is proposed. Later entries in the right range's log are the empty entries of new leaders, which change
	// nothing.
	FrozenIndex raftgroup.Index
	RightStats  Stats
	// Floor is above every read that the right leaseholder has served.
	Floor hlc.Timestamp
	// RightOutcomes is the memory of the right replica on this store. It is not part of the command: Hooks.PrepareMerge sets it.
	RightOutcomes *outcome.Memory
}

// Handover is the memory that a leaseholder passes on. After a split or merge, it goes to the next leaseholder of these keys on
// the same store. In a planned transfer, it goes to the new leaseholder on another store. Without it, the next leaseholder is
// still correct but more cautious (I8, I13).
type Handover struct {
	// Locks are set only if the replica was the leaseholder.
	Locks []byte
	// Outcomes is the commit memory of the left replica.
	Outcomes *outcome.Memory
	// TermBegan is mu.termBegan of the left replica. See Replica.
	TermBegan hlc.Timestamp
}
