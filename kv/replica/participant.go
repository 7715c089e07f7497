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

// Sequencer is the part of a Participant that orders conflicting requests. It takes their row locks, and makes them wait for other
// transactions.
type Sequencer interface {
	// Skip reports whether operation i of a SKIP LOCKED batch (kv.WaitSkipLocked) should skip its row. It is called before the request
	// takes its latches, so that a skipped operation needs no latch. It must not block. If Skip returns false, Sequence may still skip the
	// row.
	Skip(req *Request, i int) bool
	// Sequence takes the row locks that the request needs. It is called with the request's latches held, and must not block. It returns
	// false if the request has to wait. The replica then releases the latches, calls Wait, and calls Sequence again with new latches.
	Sequence(req *Request) (proceed bool, err error)
	// Wait blocks until the lock or intent that stopped Sequence or Evaluate is gone. The request holds no latches meanwhile.
	Wait(ctx context.Context, req *Request) error
	// Finish cleans up after a request, and releases the row locks of the transactions that the request has ended. It is called exactly
	// once for every request that the participant has seen. This happens after the request's effects are applied (err is nil) or after it
	// has failed, and before its latches are released.
	Finish(req *Request, err error)
}

// Evaluator executes operations. It returns results and physical writes.
type Evaluator interface {
	// Evaluate executes the batch against the engine, while the request holds its latches. It sets the results, and adds the writes to
	// req.Writes().
	//
	// It returns ErrConflict if it has met a conflicting intent. The replica then calls Wait, which waits for that intent. It returns
	// ErrWiden if the request also needs read latches on req.ReadSpans.
	Evaluate(ctx context.Context, req *Request) error
}

// PreviousLease is what a new leaseholder knows about the row locks of its predecessor. Lists of locks come from LockKeeper.ExportLocks.
type PreviousLease struct {
	// Handover lists all locks, if the predecessor has handed them over. It is nil after a crash.
	Handover []byte
	// IntactSince is the time after which the predecessor has lost no lock. If the guarantee of a lock ends after IntactSince, the lock has lasted
	// until the end of the lease.
	IntactSince hlc.Timestamp
	// Held lists older locks that have also lasted, unless their holders have released them. It may be nil.
	Held []byte
}

// LockKeeper manages the lock table, which holds the range's row locks in the leaseholder's memory. The goroutine that applies Raft entries
// calls its methods, so they must not block.
type LockKeeper interface {
	// LeaseStarted tells the participant that this replica has the lease from the timestamp start on. If the participant must first search
	// for the locks of the previous lease, it returns a channel that it closes afterwards.
	LeaseStarted(start hlc.Timestamp, previous PreviousLease) (restored <-chan struct{})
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

// SplitTrigger is the content of a split command in the Raft log. Every replica of the range applies it.
type SplitTrigger struct {
	// Left and Right are the descriptors after the split.
	Left, Right kv.RangeDescriptor
	// RightStats are the statistics of the right side.
	RightStats Stats
	// Floor is a timestamp above every read that the leaseholder has served before the split. The timestamp caches of both resulting ranges
	// start at or above it.
	Floor hlc.Timestamp
	// Handover is the in-memory state, such as row locks, that the left replica passes to the right replica on the same store. It is not
	// part of the log entry.
	Handover *Handover
}

// MergeTrigger is the content of a merge command in the left range's Raft log. Every replica of the left range applies it.
type MergeTrigger struct {
	// Left is the descriptor after the merge. Right is the descriptor of the range that ends.
	Left, Right kv.RangeDescriptor
	// FrozenIndex is the Raft log index of the command that has frozen the right range for the merge. Every replica of the right range has
	// durably applied it before the merge is proposed. Later entries in that log are only the empty entries of new leaders, which change
	// nothing.
	FrozenIndex raftgroup.Index
	RightStats  Stats
	// Floor is a timestamp above every read that the right range's leaseholder has served. The merged range's timestamp cache treats all
	// keys of the right range as read at this timestamp.
	Floor hlc.Timestamp
	// RightOutcomes is the list of recent commits that the right replica on this store keeps in memory. The merged range takes it over. It
	// is not part of the command: Hooks.PrepareMerge sets it.
	RightOutcomes *outcome.Memory
}

// Handover is the in-memory state, such as row locks, that a leaseholder passes to the next leaseholder of its keys. After a split or
// merge, that successor is on the same store. In a planned lease transfer, it is on another store. A successor that gets no Handover is
// still correct, but must treat all earlier locks as possibly lost (I8, I13).
type Handover struct {
	// Locks holds the encoded row locks of the keys that are handed over. It is set only if the replica was the leaseholder.
	Locks []byte
	// Outcomes lists the transactions that have recently committed in the range before the split. The right replica copies it, to answer
	// coordinators that have lost the reply to a commit.
	Outcomes *outcome.Memory
	// IntactSince is the time after which the left range has lost no lock (PreviousLease.IntactSince).
	IntactSince hlc.Timestamp
}
