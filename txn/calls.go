package txn

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// At READ COMMITTED, several queries of a transaction can be under way, each at its own timestamp. Take UPDATE entry SET amount = -10,
// whose trigger locks the account and then sums its entries. The sum must see what the previous holder of the lock has committed. The
// UPDATE must not, because its scan would return rows of two moments.
//
// So the timestamps form a stack, like the active snapshots in PostgreSQL's snapmgr.c. The top is the active timestamp, ReadTS. Reads,
// Settle, forks and delegates all work with it.
//
//	UPDATE    StepStatement ── reads at 10 ── EnterCall                                LeaveCall ── reads at 10
//	trigger                                   StepStatement ── lock at 11, waits
//	                                          StepStatement ── sum at 25
//
// A call begins with the timestamp of its caller, and gets its own entry only when it takes another one. So a stable function, which
// never does, shares its caller's timestamp, and its reads count as the caller's if that timestamp has to move.
//
// A query that is suspended, such as a cursor, is not on the stack. It keeps a Frozen snapshot, and passes that to Resume for each fetch.
//
// At the other levels, all queries share one timestamp, and the stack has one entry.

// snapshotState is one entry of the stack. doc.go draws the transitions of binding and certainty.
type snapshotState struct {
	observed  kv.Observations
	binding   binding
	certainty certainty
	// stale is true if StepStale has taken the snapshot.
	stale bool
	// mem has the keys of the reads below SERIALIZABLE, which matter only for this snapshot.
	mem arena
	// depth is the number of calls that were open when the entry was added.
	depth int
	// caller is the entry below, or nil. callee is the entry above, which stays for reuse when its call has ended.
	caller, callee *snapshotState
	// While the entry is not the active one, these fields have its Txn.meta.ReadTS, Txn.meta.UncertaintyLimit and Txn.reads.
	ts, limit hlc.Timestamp
	reads     readSet
}

// Depth is a number of open calls.
type Depth int

// EnterCall begins a call, such as that of a function or a trigger. The snapshots that it takes leave the snapshot of its caller
// unchanged. The caller must pass the result to LeaveCall.
func (t *Txn) EnterCall() Depth {
	t.depth++
	return Depth(t.depth - 1)
}

// LeaveCall ends a call, and makes the snapshot of its caller the active one again. A procedure can end its transaction, so t may be
// nil, or a later transaction than that of EnterCall.
func (t *Txn) LeaveCall(outer Depth) {
	if t == nil {
		return
	}
	t.depth = min(t.depth, int(outer))
	for t.snapshot.depth > t.depth {
		t.activate(t.snapshot.caller)
	}
}

// Resume is like EnterCall, but also makes the timestamp of a Frozen snapshot the active one.
func (t *Txn) Resume(s Snapshot) Depth {
	outer := t.EnterCall()
	if own := s.own; own != nil {
		t.beginTimestamp(own.ts)
		t.meta.UncertaintyLimit, t.snapshot.binding, t.snapshot.stale = own.ts, fixed, own.stale
	}
	return outer
}

// takesSnapshots reports whether each query has its own timestamp.
func (t *Txn) takesSnapshots() bool {
	return t.meta.Isolation == kv.ReadCommitted && (t.opts.AsOf.IsZero() || t.opts.AsOfMoves)
}

// beginTimestamp makes ts the active timestamp, without any reads.
func (t *Txn) beginTimestamp(ts hlc.Timestamp) {
	t.maybePushEntry()
	t.setReadTS(ts)
	t.snapshot.renew(taken)
	if t.meta.Isolation != kv.Serializable {
		t.reads.reset()
		t.snapshot.mem.reset()
	}
}

// maybePushEntry precedes a change of the active timestamp. It adds an entry to the stack if the active one belongs to a caller.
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

// activate makes s the active entry.
func (t *Txn) activate(s *snapshotState) {
	was := t.snapshot
	was.ts, was.limit, was.reads = t.meta.ReadTS, t.meta.UncertaintyLimit, t.reads
	t.meta.ReadTS, t.meta.UncertaintyLimit, t.reads = s.ts, s.limit, s.reads
	t.snapshot = s
}

// endCalls returns to the bottom of the stack. It keeps one entry above it, because deep recursions are rare.
func (t *Txn) endCalls() {
	t.LeaveCall(0)
	if callee := t.snapshot.callee; callee != nil {
		callee.callee = nil
		callee.reads.reset()
		callee.mem.reset()
	}
}
