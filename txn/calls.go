package txn

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
)

// This file gives each running query its own read timestamp at READ COMMITTED.
//
// Take UPDATE entry SET amount = -10, whose trigger locks the account and then sums its entries. The sum must see what the previous holder
// of the lock has committed. The UPDATE must not see it, because its scan would then return rows of two moments.
//
// So the timestamps form a stack, like the active snapshots in PostgreSQL's snapmgr.c. The top of the stack is the active timestamp,
// ReadTS. Reads, Settle, forks and delegates all use the active timestamp.
//
//	UPDATE    StepStatement ── reads at 10 ── EnterCall                                LeaveCall ── reads at 10
//	trigger                                   StepStatement ── lock at 11, waits
//	                                          StepStatement ── sum at 25
//
// A function call begins with the timestamp of its caller. It gets its own entry on the stack only when it takes a new timestamp. A stable
// function never takes one. So it shares the caller's timestamp, and if that timestamp has to move, the function's reads are verified
// together with the caller's.
//
// A suspended query, such as a cursor, is not on the stack. It keeps a Frozen snapshot, and passes this snapshot to Resume for each fetch.
//
// At the other isolation levels, all queries share one timestamp, and the stack has one entry.

// snapshotState is the state of one query's snapshot. At READ COMMITTED, a query inside a SQL function has a different snapshot than the
// query that calls the function, so these states form a stack. See "States of a snapshot" in doc.go.
type snapshotState struct {
	observed  kv.Observations
	binding   binding
	certainty certainty
	// stale is true if the snapshot was deliberately taken in the past, so that the nearest replica can serve it (StepStale).
	stale bool
	// shared is the result of Txn.TimestampWasShared.
	shared bool
	// mem is the arena for the keys in this snapshot's read set. A SERIALIZABLE transaction uses Txn.mem instead, because it needs its read
	// set until the commit.
	mem arena
	// depth is the number of function and trigger calls that were running when this snapshot was pushed onto the stack.
	depth int
	// These fields link the stack of snapshots for nested queries. The field caller is the snapshot of the calling query, or nil. The field
	// callee is the snapshot of a function that this query calls. It stays allocated after the call has ended, so that the next call can
	// reuse it.
	caller, callee *snapshotState
	// While a nested query with its own snapshot runs, these fields save the state of the calling query: its read timestamp, the end of its
	// uncertainty interval, and its read set. The running query keeps the same state in the Txn itself (Txn.meta and Txn.reads).
	ts, limit hlc.Timestamp
	reads     readSet
}

// Depth is the number of nested function and trigger calls that are running in a transaction.
type Depth int

// EnterCall tells the transaction that a SQL function or a trigger begins. At READ COMMITTED, the queries of the function can then take new
// snapshots without changing the snapshot of the calling query. Pass the result to LeaveCall when the function returns.
func (t *Txn) EnterCall() Depth {
	t.depth++
	return Depth(t.depth - 1)
}

// LeaveCall ends the function or trigger call that EnterCall has begun, and makes the snapshot of the calling query active again. A
// procedure can end its transaction. So t may be nil, or may be a later transaction than the one on which EnterCall was called.
func (t *Txn) LeaveCall(outer Depth) {
	if t == nil {
		return
	}
	t.depth = min(t.depth, int(outer))
	for t.snapshot.depth > t.depth {
		t.activate(t.snapshot.caller)
	}
}

// Resume continues a suspended query, such as a cursor, at its saved snapshot s, which must come from Txn.Frozen. It makes the timestamp of
// s the active read timestamp. As with EnterCall, pass the result to LeaveCall to return to the previous snapshot.
func (t *Txn) Resume(s Snapshot) Depth {
	outer := t.EnterCall()
	if own := s.own; own != nil {
		invariant.Check(own.limit == own.ts, "a suspended query has no read set, but its snapshot can still move")
		t.beginTimestamp(own.ts)
		t.meta.UncertaintyLimit, t.snapshot.binding, t.snapshot.stale = own.ts, fixed, own.stale
	}
	return outer
}

// takesSnapshots reports whether each query of the transaction gets its own read timestamp, as at READ COMMITTED.
func (t *Txn) takesSnapshots() bool {
	return t.meta.Isolation == kv.ReadCommitted && (t.opts.AsOf.IsZero() || t.opts.AsOfMoves)
}

// beginTimestamp takes a new snapshot at ts for the running query. Below SERIALIZABLE, it also empties the read set.
func (t *Txn) beginTimestamp(ts hlc.Timestamp) {
	t.maybePushEntry()
	t.setReadTS(ts)
	t.snapshot.renew(taken)
	if t.meta.Isolation != kv.Serializable {
		t.reads.reset()
		t.snapshot.mem.reset()
	}
}

// maybePushEntry gives a running SQL function its own snapshot, if the function still shares the snapshot of the query that has called it.
// The function can then change its read timestamp without affecting that query. It must be called before the read timestamp changes.
func (t *Txn) maybePushEntry() {
	caller := t.snapshot
	if caller.depth == t.depth || !t.takesSnapshots() {
		return
	}
	caller.binding = fixed // the call will see later commits, and may pass them on in its result
	if caller.callee == nil {
		caller.callee = &snapshotState{caller: caller}
	}
	t.activate(caller.callee)
	t.snapshot.depth, t.snapshot.binding, t.snapshot.certainty, t.snapshot.stale = t.depth, taken, open, false
	t.reads.reset()
	t.snapshot.mem.reset()
}

// activate makes s the snapshot that reads use. It saves the timestamps and the read set of the previous snapshot, and loads those of s.
func (t *Txn) activate(s *snapshotState) {
	was := t.snapshot
	was.ts, was.limit, was.reads = t.meta.ReadTS, t.meta.UncertaintyLimit, t.reads
	t.meta.ReadTS, t.meta.UncertaintyLimit, t.reads = s.ts, s.limit, s.reads
	t.snapshot = s
}

// endCalls forgets all running calls of SQL functions and triggers, and returns to the snapshot of the top-level query. Of the
// snapshotStates that the calls have allocated, it keeps only one for reuse, because deeply nested calls are rare.
func (t *Txn) endCalls() {
	t.LeaveCall(0)
	if callee := t.snapshot.callee; callee != nil {
		callee.callee = nil
		callee.reads.reset()
		callee.mem.reset()
	}
}
