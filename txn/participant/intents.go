package participant

import (
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/txn/locktable"
)

var errOnePhaseOps = errors.New("participant: a one-phase commit holds only puts and deletes")

// storeWrite evaluates an OpPut or OpDelete of a transaction that the same batch does not commit. It stores an intent or, for a large
// transaction, a provisional version (spills.go). The timestamp of the write is above all served reads of the key, and above its newest
// version. Txn.WriteTS moves up to this timestamp too.
func (e *evaluation) storeWrite(i int, o *kv.Op) (err error) {
	t, lock := e.b.Txn, &e.st.locks[i]
	if !e.alive {
		if err := e.p.checkAlive(t); err != nil {
			return err
		}
		e.alive = true
	}
	if t.Anchor == nil {
		return errNoAnchor
	}
	if !lock.Free && isSpilledInsert(t, o) {
		if refused, err := e.refuseOrLock(i, o); refused || err != nil {
			return err
		}
	}
	if o.Lock != kv.LockNone || t.Isolation == kv.RepeatableRead || t.Isolation == kv.Serializable && isSpilledInsert(t, o) {
		if err := e.mayOverwrite(o, lock); err != nil {
			return err
		}
	}
	req := mvcc.IntentRequest{
		Key: o.Key, Value: o.Value, Deleted: o.Kind == kv.OpDelete, Seq: o.Seq, Txn: t, MinTS: e.aboveReads(o.Key, t.WriteTS),
		Bare: lock.Bare && !o.IfAbsent, Newest: newestUnder(lock), IfAbsent: o.IfAbsent, Lineage: o.Lineage,
	}
	if !req.Bare {
		req.Newest, req.Blind = e.blind(o)
	}
	var ts hlc.Timestamp
	if t.Spilled {
		ts, err = e.writeSpilled(o, &req)
	} else {
		ts, err = mvcc.WriteIntent(e.c, e.write(), &req, &e.req.Stats)
	}
	o.Result &^= kv.Exists
	if err == mvcc.ErrExists {
		o.Result, o.TS = o.Result|kv.Exists, ts
		return nil
	}
	if err != nil {
		return e.withNext(i, err)
	}
	if err := e.covered(ts); err != nil {
		return err
	}
	t.WriteTS = max(t.WriteTS, ts)
	o.Found = e.inOrder(o.Key, ts, t.ID) || lock.Contended
	return e.wrote()
}

// inOrder makes the writes to some parts of the key space, such as the catalog, get their timestamps in real-time order (Config.InOrder).
// It is called when the given transaction writes key at ts. If key is in such a part, inOrder records the whole part as read at ts in the
// timestamp cache, and returns true. Any later write there then gets a higher timestamp, even if it has a different key.
func (e *evaluation) inOrder(key keys.Key, ts hlc.Timestamp, id kv.TxnID) bool {
	if e.p.cfg.InOrder == nil {
		return false
	}
	s := e.p.cfg.InOrder(key)
	if s.End != nil {
		e.req.Cache.AddSpan(s.Start, s.End, ts, id)
	}
	return s.End != nil
}

// mayOverwrite checks that a write does not overwrite a version that the transaction has not seen. There are two cases:
//   - The transaction has locked the key (Op.Lock) when its newest version was at Op.TS. The lock may have been lost since, so the key may
//     have changed (I13).
//   - The transaction has no lock. At REPEATABLE READ, it must then not overwrite a version that is newer than its snapshot. An insert
//     (Op.IfAbsent) never overwrites a value, so it passes this check and fails as a duplicate. At SERIALIZABLE, the insert of a large
//     statement must not overwrite a newer deletion either. Its snapshot would still have the index entries of the deleted row.
//
// The second parameter is the current status of the transaction's lock on the key.
func (e *evaluation) mayOverwrite(o *kv.Op, found *locktable.Status) error {
	t := e.b.Txn
	switch {
	case o.Lock == kv.LockNone:
		if found.Held && found.ReadKnown {
			return nil
		}
	case found.Held && e.p.sameLock(found, o.Until):
		return nil
	default:
		s, err := e.lockStatus(&kv.LockedKey{Key: o.Key, Strength: o.Lock, ReadTS: o.TS, Until: o.Until}, 0)
		if err != nil || s.Held {
			return err
		}
	}
	n, err := e.c.Newest(o.Key)
	if err == nil && e.p.committed.count.Load() > 0 {
		// The key may have an intent of a committed transaction, which counts as a version.
		var i *mvcc.Intent
		if i, err = mvcc.GetIntent(e.c, o.Key); i != nil && i.Txn.ID != t.ID {
			if before := e.p.committedFor(i); before != nil {
				n.TS, n.HasVersions = max(n.TS, before.WriteTS), true
				if w := i.Current(before); w != nil {
					n.Live = !w.Deleted
				}
			}
		}
	}
	switch {
	case err != nil:
		return err
	case o.Lock != kv.LockNone && n.TS > o.TS && !invariant.Mutated(invariant.ForgetLocks):
		return e.changedUnderLock(o.Key, o.Seq, n.TS)
	case o.Lock == kv.LockNone && changedSince(n, t.ReadTS) && !(o.IfAbsent && n.Live):
		return e.tooOld(o.Key, n.TS)
	}
	return nil
}

var errNoAnchor = errors.New("participant: a transaction with intents needs an anchor")

// queryIntent evaluates an OpQueryIntent, which asks whether a write of a parallel commit has arrived. The recovery of a STAGING
// transaction record sends it.
//
// If queryIntent reports that the intent is missing, a delayed write must not complete the commit later. So queryIntent adds a read of the
// key to the timestamp cache. A delayed write then gets a timestamp above that of the STAGING record (PushTxn.WriteTS), and so does not
// count towards the commit.
func (e *evaluation) queryIntent(o *kv.Op) error {
	t := o.PushTxn
	if t == nil {
		return errNeedsTxn
	}
	i, err := mvcc.GetIntent(e.c, o.Key)
	if err != nil {
		return err
	}
	if i != nil && i.HasPassed(t) {
		o.Found = true // t was known to have committed, and another transaction has replaced its intent
		return nil
	}
	o.Found = i != nil && i.Txn.ID == t.ID && i.Txn.Epoch == t.Epoch && i.Txn.WriteTS <= t.WriteTS
	if o.Found && o.Seq != 0 {
		o.Found = false
		for k := range i.Writes {
			o.Found = o.Found || i.Writes[k].Seq == o.Seq
		}
	}
	if !o.Found {
		if _, o.Found, err = e.p.r.Engine().Get(nil, receiptKey(o.Key, t.ID)); err != nil {
			return err
		}
	}
	if !o.Found {
		// Record a read of the key, so that the missing write can only arrive at a later timestamp. Record the read without a transaction
		// id. The timestamp cache does not push a transaction above its own reads, so a read with the writer's id would have no effect.
		e.req.Cache.AddPoint(o.Key, t.WriteTS, kv.TxnID{})
	}
	return nil
}

// maxResolve is the maximum number of intents that one batch resolves with operations on spans. The limit is needed because the batch's
// latches block reads of these spans in the meantime. Op.Resume tells the sender where to continue.
const maxResolve = 2000

// resolveIntent evaluates an OpResolveIntent, which turns intents into versions or removes them. It trusts the sender that the operation's
// status is the one in the transaction record (I11).
func (e *evaluation) resolveIntent(o *kv.Op) error {
	t := o.PushTxn
	if t == nil {
		return errNeedsTxn
	}
	if !o.TxnStatus.Final() && o.TxnStatus != kv.TxnPending {
		return errors.New("participant: intents are resolved only by a decision")
	}
	o.Resume = nil
	if e.w != nil && mvcc.ResolveFull(e.w) || o.EndKey != nil && e.spanIntents >= maxResolve {
		o.Resume = o.Key
		return nil
	}
	r := mvcc.Resolution{Txn: t, Status: o.TxnStatus}
	span := o.Span()
	if o.EndKey == nil {
		found, err := mvcc.ResolveIntent(e.c, e.write(), o.Key, &r, &e.req.Stats)
		if err == nil && !found && o.TxnStatus.Final() {
			err = e.resolveReceipt(o)
		} else if err == nil && !found && t.Spilled {
			err = mvcc.Unspill(e.c, e.write(), o.Key, t, &e.req.Stats)
		}
		if err != nil {
			return err
		}
	} else {
		n, resume, err := mvcc.ResolveIntents(e.c, e.write(), o.Key, o.EndKey, &r, maxResolve-e.spanIntents, &e.req.Stats)
		if err != nil {
			return err
		}
		e.spanIntents += n
		o.Resume = resume
		if resume != nil {
			span.End = resume
		}
	}
	if o.TxnStatus != kv.TxnAborted {
		if err := e.covered(t.WriteTS); err != nil {
			return err
		}
	}
	// The resolution may have moved a value to a later timestamp, say from 10 to a commit at 20. A reader that saw this node's clock at 15
	// assumes that values above 15 were written after its snapshot, and ignores them. But this transaction may have committed before that
	// reader began, on a node whose clock is ahead. So call Replica.WrittenBefore, which extends the uncertainty interval of such readers
	// to include the value.
	//
	// Skip that call if a reader has already pushed the transaction to its commit timestamp, 20 in the example. The push has proved that
	// the transaction was still uncommitted when this node's clock reached 20. So a reader that saw the clock at 15 began before the
	// commit, and may ignore the value ("Pushing" in the package comment).
	if r.Later && t.WriteTS > max(o.TS, e.c.Progress[t.ID].TS) {
		e.p.r.WrittenBefore(t.WriteTS)
	}
	if o.TxnStatus.Final() {
		e.forgetKept(t.ID, span)
		e.decideSpill(t, o.TxnStatus)
	}
	e.st.resolved = append(e.st.resolved, resolved{txn: t, span: span, status: o.TxnStatus})
	return e.wrote()
}
