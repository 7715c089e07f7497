package participant

import (
	"bytes"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
)

// This file handles the writes of transactions that are too large for their write buffer.
//
// Such a transaction spills: it sends its writes before the commit. The range stores each write as a spilled version, which has a
// provisional timestamp and names its transaction. The range also has one status entry for the transaction, an mvcc.Spill. One change of
// this entry commits or aborts all of the transaction's versions in the range.
//
// Other transactions must not notice that a write was spilled: it must affect them just like a buffered write whose row is locked. This
// file ensures that for their writes and lock requests, and progress.go for their reads. See "Large transactions" in txn/DESIGN.md.

var errLateSpill = errors.New("participant: a later request of the transaction has overtaken this write")

// writeSpilled stores a write that a large transaction sends before its commit, and returns the write's timestamp. The write becomes a
// provisional (spilled) version, and not an intent as with mvcc.WriteIntent.
func (e *evaluation) writeSpilled(o *kv.Op, w *mvcc.IntentRequest) (hlc.Timestamp, error) {
	t := e.b.Txn
	if s := e.req.Spills.Get(t.ID); s != nil {
		switch {
		case s.Status.Final():
			return 0, &kv.TxnAbortedError{ID: t.ID, Reason: "it has ended before"}
		case s.Txn.Seq > t.Seq: // the version would hide a later one, or outlast a rollback
			return 0, errLateSpill
		}
		w.MinTS = max(w.MinTS, s.Last.Next())
	}
	w.Strength, w.NoIntents = o.SpilledStrength(), e.req.NoIntents
	ts, err := mvcc.WriteSpilled(e.c, e.write(), w, &e.req.Stats)
	if err == nil {
		e.noteSpilled(o.Key, ts)
	}
	return ts, err
}

// isSpilledInsert reports whether o is a write of a large statement whose key the leaseholder must check for a duplicate. t may be nil.
func isSpilledInsert(t *kv.TxnMeta, o *kv.Op) bool { return t != nil && t.Spilled && o.IfAbsent }

// refuseOrLock handles an insert of a large statement whose key another transaction has locked.
//
// As in PostgreSQL, an INSERT must not wait for a transaction that has only locked the duplicate, for example to check a foreign key. So a
// key with a committed value is refused at once. The holder may be deleting the row, but the gateway checks each refused key again, waits
// for its writer, and then repeats the write (txn/bulk.go). For any other key, the write needs the lock.
func (e *evaluation) refuseOrLock(i int, o *kv.Op) (refused bool, err error) {
	e.readOptions(&e.st.get, hlc.Max)
	res, err := e.c.Get(o.Key, &e.st.get)
	if err != nil {
		return false, e.withNext(i, err)
	}
	// TS is 0 for the transaction's own write, which may be an earlier attempt of this request. WriteSpilled decides that case.
	if res.Found && res.TS != 0 {
		o.Result, o.TS = o.Result|kv.Exists, res.TS
		return true, nil
	}
	if granted, err := e.p.acquireForWrite(e.req, o); granted || err != nil {
		return false, err
	}
	return false, replica.ErrConflict
}

// noteSpilled records the key and the timestamp of a large transaction's new provisional version in that transaction's status entry for
// this range (mvcc.Spill). All writes of one batch share one change of this entry.
func (e *evaluation) noteSpilled(key keys.Key, ts hlc.Timestamp) {
	if len(e.req.SpillChanges) == 0 {
		t := *e.b.Txn
		t.Anchor, t.IgnoredSeqs, t.Siblings = keys.Clone(t.Anchor), nil, nil
		e.changeSpill(mvcc.Spill{Txn: t, First: ts})
	}
	s := &e.req.SpillChanges[0]
	s.First, s.Last, s.Versions = min(s.First, ts), max(s.Last, ts), s.Versions+1
	if n := len(s.Spans) - 1; n >= 0 && keys.SameIndex(s.Spans[n].Start, key) && bytes.Compare(s.Spans[n].End, key) <= 0 {
		s.Spans[n].End = append(append(s.Spans[n].End[:0], key...), 0)
	} else {
		s.Spans = keys.JoinByIndex(append(s.Spans, keys.Span{Start: keys.Clone(key), End: keys.Next(key)}))
	}
}

func (e *evaluation) changeSpill(s mvcc.Spill) {
	e.req.SpillChanges = append(e.req.SpillChanges, mvcc.SpillChange{Spill: s})
}

// mayChangeSpill reports whether this batch can change a large transaction's status entry in this range (mvcc.Spill). That entry says
// whether the transaction's provisional versions are committed or aborted. The result is true if the transaction has undecided versions
// here, and the batch has not changed the entry yet.
func (e *evaluation) mayChangeSpill(id kv.TxnID) bool {
	return e.req.Spills.IsPending(id) && !slices.ContainsFunc(e.req.SpillChanges, func(c mvcc.SpillChange) bool { return c.Txn.ID == id })
}

// decideSpill commits or aborts all provisional versions that a large transaction has written in this range. It does so with one change of
// the transaction's status entry, which all these versions refer to.
//
// decideSpill needs no latches on the keys of the versions. A concurrent request may still see the old status entry, in which the
// transaction is undecided. That is harmless, because the request then asks the transaction record (a push), and learns the same outcome.
func (e *evaluation) decideSpill(t *kv.TxnMeta, status kv.TxnStatus) {
	if !e.mayChangeSpill(t.ID) {
		return
	}
	outcome := kv.TxnMeta{ID: t.ID, WriteTS: e.req.Now}
	if status == kv.TxnCommitted {
		outcome.WriteTS, outcome.IgnoredSeqs = t.WriteTS, slices.Clone(t.IgnoredSeqs)
		e.p.r.WrittenBefore(t.WriteTS)
		e.p.locks.NoteForgotten(e.req.Now) // the table has never seen most of the locks
		for _, span := range e.req.Spills.Get(t.ID).Spans {
			e.inOrder(span.Start, t.WriteTS, t.ID)
		}
	}
	e.changeSpill(mvcc.Spill{Txn: outcome, Status: status})
	e.st.resolved = append(e.st.resolved, resolved{txn: t, span: everything, status: status, spilled: true})
}

// rollBack evaluates an OpRollBack, for ROLLBACK TO SAVEPOINT in a large transaction that has already stored provisional versions in this
// range. It adds the undone sequence numbers to the range's status entry for the transaction (mvcc.Spill). Readers then ignore the versions
// with these numbers. After the batch is applied, releaseSpilled wakes the requests that wait for their keys.
func (e *evaluation) rollBack() error {
	t := e.b.Txn
	if t == nil {
		return errNeedsTxn
	}
	if e.mayChangeSpill(t.ID) {
		e.changeSpill(mvcc.Spill{Txn: kv.TxnMeta{ID: t.ID, WriteTS: t.WriteTS, Seq: t.Seq, IgnoredSeqs: slices.Clone(t.IgnoredSeqs)}})
	}
	return nil
}

// releaseSpilled removes in-memory locks of a large transaction after one of its batches has been applied. After writes, it removes the
// locks that the stored provisional versions have replaced. After an OpRollBack, it releases the locks that were taken since the savepoint.
func (p *Participant) releaseSpilled(b *kv.Batch) {
	if b.Txn == nil || !b.Txn.Spilled || len(b.Ops) == 0 {
		return
	}
	switch b.Ops[0].Kind {
	case kv.OpRollBack:
		for i := range b.Ops {
			p.unlock(b.Txn, &b.Ops[i])
		}
	case kv.OpPut, kv.OpDelete:
		p.locks.Supersede(b.Txn.ID, func(yield func(keys.Key, kv.LockStrength) bool) {
			for i := range b.Ops {
				if o := &b.Ops[i]; o.UnlockFrom > 0 && o.Result&kv.Exists == 0 && !yield(o.Key, o.SpilledStrength()) {
					return
				}
			}
		})
	}
}

// passSpilledLock checks whether the operation o conflicts with a provisional version of key that another, large transaction has stored
// before its commit. It returns true if there is no conflict. It must be called before each lock and each write, because such a version
// locks its key without an entry in the lock table.
//
// If there is a conflict, passSpilledLock adds a lock for the provisional version to the lock table, and queues the request behind that
// lock. The errors are those of locktable.Acquire. If the version's transaction has just ended, passSpilledLock returns false without
// queueing, and the request starts again.
func (p *Participant) passSpilledLock(req *replica.Request, c *mvcc.Cursor, o *kv.Op, key keys.Key, wait kv.WaitPolicy) (free bool, err error) {
	if len(req.Spills.Pending()) == 0 || invariant.Mutated(invariant.IgnoreSpilledLocks) {
		return true, nil
	}
	st, strength := stateOf(req), writeStrength(o)
	t := st.identity(req)
	l, err := c.SpilledLock(key, t.ID)
	switch {
	case err != nil || l.Txn == nil || !strength.Conflicts(l.Strength):
		return err == nil, err
	case wait != kv.WaitBlock:
		return false, &kv.LockNotAvailableError{Conflict: kv.Conflict{Key: keys.Clone(key), Holder: *l.Txn}}
	}
	if p.locks.AddSpilled(key, l.Txn, l.Seqs); !p.r.Spills().IsPending(l.Txn.ID) {
		p.locks.ReleaseKey(l.Txn.ID, key) // the holder has just ended, and its release may have come too early for this key
		return false, nil
	}
	// The other transaction has an uncommitted write of the key, so queue for the key's lock. Skip this if the request is the uniqueness
	// check of an INSERT, and the other transaction is only updating the row. The key then exists whether that transaction commits or not,
	// and a uniqueness check does not lock an existing key (lockIfAbsent). The check only waits for the writer, below.
	if !o.IfAbsent || l.Strength == kv.LockUpdate {
		acquire := p.locks.Acquire
		if o.NoWrite {
			acquire = p.locks.AcquireNoWrite
		}
		if granted, err := acquire(&st.waiter, key, t, strength, o.Seq, wait); !granted {
			st.waiting = err == nil
			return false, err
		}
	}
	// Wait for the writer even if the lock was just granted. A large transaction may release its in-memory locks before this range has
	// learned whether it has committed. Until then, its provisional version still blocks the key.
	st.waiting, err = p.locks.WatchWriters(&st.waiter, key, t, wait)
	return false, err
}

// queryWrites evaluates an OpQueryWrites, with which a large transaction asks for a summary of its own stored writes of a key
// (kv.OwnWrites).
func (e *evaluation) queryWrites(o *kv.Op) error {
	if e.b.Txn == nil {
		return errNeedsTxn
	}
	own, err := e.c.OwnWrites(o.Key, e.b.Txn)
	o.SetOwnWrites(own)
	return err
}

// tidy evaluates an OpTidy, the background cleanup after large transactions. It removes their provisional (spilled) versions that were
// aborted or rolled back. It may also rewrite committed ones as ordinary versions (kv/mvcc/tidy.go).
func (e *evaluation) tidy(o *kv.Op) (err error) {
	e.req.SpillChanges, err = mvcc.Tidy(e.p.r.Engine(), e.write(), e.req.Spills.Untidy(), o.Span(), &e.req.Stats)
	return err
}
