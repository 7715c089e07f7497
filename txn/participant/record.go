package participant

import (
	"bytes"
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
)

// readRecord returns the record of a transaction, or nil if there is none.
func (e *evaluation) readRecord(anchor keys.Key, id kv.TxnID) (*kv.TxnRecord, error) {
	var r storage.Reader = e.p.r.Engine()
	if e.indexed {
		r = e.w
	}
	e.recordStatus = kv.TxnPending
	v, ok, err := r.Get(nil, keys.TxnRecord(anchor, id))
	if err != nil || !ok {
		return nil, err
	}
	rec := new(kv.TxnRecord)
	if err := rec.Decode(v); err != nil {
		return nil, &storage.CorruptionError{Path: "state engine", Cause: err}
	}
	e.recordStatus = rec.Status
	return rec, nil
}

// writeRecord writes a transaction record, and notes the change in the timestamp cache. The caller must have just called readRecord, so
// that writeRecord can assert that a decided record never changes its status.
func (e *evaluation) writeRecord(anchor keys.Key, rec *kv.TxnRecord) {
	if e.recordStatus.Final() && rec.Status != e.recordStatus {
		invariant.Failf("participant: the record of %s changes from %v to %v (I11)", rec.Txn.ID.Short(), e.recordStatus, rec.Status)
	}
	e.write().Put(keys.TxnRecord(anchor, rec.Txn.ID), rec.Encode(nil))
	e.noteRecordChange(rec.Txn.ID)
}

// noteRecordChange stores in the timestamp cache that a transaction's record has changed now. If the record is removed later, a delayed
// request from before this time cannot create it again (mayCreate).
func (e *evaluation) noteRecordChange(id kv.TxnID) {
	e.st.key = replica.RecordLatchKey(e.st.key[:0], id)
	e.req.Cache.AddRecord(e.st.key, e.req.Now)
}

// mayCreate reports whether a request may create the missing record of its transaction. The danger is that the record was removed because
// the transaction has ended, and that the request is a delayed copy. So the request must have been sent, or its snapshot taken, after the
// last known change of the record.
//
// A new leaseholder does not know the earlier changes, so it treats every record as changed at the start of its lease. If a request is
// refused for this reason, the coordinator sends it again.
func (e *evaluation) mayCreate(t *kv.TxnMeta, sent hlc.Timestamp) bool {
	e.st.key = replica.RecordLatchKey(e.st.key[:0], t.ID)
	return e.req.Cache.GetRecord(e.st.key) < max(t.ReadTS, sent)
}

// pushKey returns the key under which the timestamp cache remembers the pushes of a transaction. The transaction must commit above the
// timestamp of this entry.
func (e *evaluation) pushKey(id kv.TxnID) keys.Key {
	e.st.key2 = append(replica.RecordLatchKey(e.st.key2[:0], id), 'p')
	return e.st.key2
}

// askedKey returns the key under which the timestamp cache remembers the last question about a transaction's outcome. Attempts to commit
// that were sent before this question must fail.
func (e *evaluation) askedKey(id kv.TxnID) keys.Key {
	e.st.key2 = append(replica.RecordLatchKey(e.st.key2[:0], id), 'a')
	return e.st.key2
}

// committingKey returns the key under which the timestamp cache remembers that a SERIALIZABLE transaction is trying to commit. The entry is
// written when the commit is refused because a reader has pushed the transaction, which must then verify its reads and try again. For a
// while afterwards, readers wait instead of pushing it again (mayMove), so that its next attempt can succeed.
func (e *evaluation) committingKey(id kv.TxnID) keys.Key {
	e.st.key2 = append(replica.RecordLatchKey(e.st.key2[:0], id), 'c')
	return e.st.key2
}

// endTxn evaluates an OpEndTxn that is not a one-phase commit. The effect on the transaction record depends on the fields of kv.EndTxn:
//   - A commit that lists writes in flight (EndTxn.InFlight) sets the record to STAGING. A commit without them sets it to COMMITTED.
//   - A commit that lists no unresolved intents (EndTxn.Intents) removes the record if it is already COMMITTED.
//   - With EndTxn.Prepare, the record becomes PREPARED, and a later commit or abort decides it.
//   - An abort that lists unresolved intents sets the record to ABORTED. An abort without them removes the record.
//   - With EndTxn.NeedsRecord, an abort that finds no record has no effect.
func (e *evaluation) endTxn(o *kv.Op) error {
	t, end := e.b.Txn, o.End
	if t == nil || end == nil {
		return errNeedsTxn
	}
	rec, err := e.readRecord(o.Key, t.ID)
	if err != nil {
		return err
	}
	if rec != nil && rec.Status == kv.TxnPrepared && !end.Prepare {
		// An abort has no timestamp, and a SERIALIZABLE transaction commits at an old one. So the deadline limits the time of the decision.
		if err := checkDeadline(end, e.req.Now); err != nil {
			return err
		}
	}
	if !end.Commit {
		return e.abort(o, rec)
	}
	if rec == nil {
		if out, ok := e.p.ended(t.ID); ok && out.Status() == kv.TxnCommitted && len(end.Intents) == 0 && len(end.InFlight) == 0 {
			o.TxnStatus = kv.TxnCommitted // the record was already removed
			return nil
		}
		if err := e.p.checkAlive(t); err != nil {
			return err
		}
		if e.req.Cache.HasRecord(e.askedKey(t.ID)) {
			// Refuse the commit. The range has already answered a question about this transaction's outcome (OpQueryOutcome), and has said
			// that it has not committed and never will.
			return &kv.TxnAbortedError{ID: t.ID, Reason: "its outcome has been asked for"}
		}
		// Refuse to create the transaction record if this request may be a delayed copy. The transaction could have ended since, and its
		// record been removed. The request is accepted only if its send time or its snapshot is later than the last change of the record.
		//
		// If another node commits on behalf of the gateway (end.Memo is set), only the send time decides. The gateway must be able to
		// cancel such a commit (txn.CommitPermit). If a recent snapshot were enough, the other node could evade the cancellation by moving
		// its snapshot forward. It cannot change the send time.
		//
		// The same holds for a parallel commit. Its coordinator may move the snapshot and write the STAGING record again, with the old send
		// time and without the intents. That request must not replace a record that was aborted and removed in between.
		bySendTime := end.Memo != nil || len(end.InFlight) > 0 && end.SentAt != 0
		if !e.mayCreate(t, end.SentAt) || bySendTime && !e.mayCreate(&kv.TxnMeta{ID: t.ID}, end.SentAt) {
			return &kv.StaleCommitError{ID: t.ID}
		}
		// A large or preparing transaction creates its record with a heartbeat, before its first write. If the record is missing now, the
		// transaction was aborted, and garbage collection has removed the record. A new record would commit only the writes that still exist.
		if (t.Spilled || end.Prepare) && len(end.Intents) > 0 {
			return &kv.TxnAbortedError{ID: t.ID, Reason: "its record has been removed"}
		}
		rec = &kv.TxnRecord{Memo: end.Memo}
	} else {
		switch {
		case rec.Status == kv.TxnAborted:
			return &kv.TxnAbortedError{ID: t.ID, Reason: "it was aborted by another transaction"}
		case rec.Status == kv.TxnCommitted:
			o.TxnStatus = kv.TxnCommitted
			t.WriteTS = rec.Txn.WriteTS
			if len(end.Intents) == 0 {
				e.write().Clear(keys.TxnRecord(o.Key, t.ID))
				e.noteRecordChange(t.ID)
			}
			return nil
		case rec.Txn.Epoch > t.Epoch:
			return &kv.TxnAbortedError{ID: t.ID, Reason: "a later epoch has reached the record"}
		}
	}
	// Find out whether the commit timestamp is already final. It is if this request only turns a STAGING record into COMMITTED, because the
	// transaction has then already committed at the timestamp of the record. It is also final for a prepared SERIALIZABLE transaction,
	// whose reads were verified at that timestamp. In both cases, later pushes must not move the commit.
	explicit := rec.Status == kv.TxnStaging && len(end.InFlight) == 0 && rec.Txn.Epoch == t.Epoch && rec.Txn.WriteTS == t.WriteTS
	if rec.Status == kv.TxnPrepared && t.Isolation == kv.Serializable {
		explicit, t.WriteTS = true, rec.Txn.WriteTS
	}
	if !explicit {
		if err := e.verifyLocks(end); err != nil {
			return err
		}
		if ts := e.req.Cache.GetRecord(e.pushKey(t.ID)); ts >= t.WriteTS {
			t.WriteTS = ts.Next()
		}
		if t.WriteTS > t.ReadTS && t.Isolation == kv.Serializable {
			if err := e.verifyReads(end, t.WriteTS); err != nil {
				e.req.Cache.AddRecord(e.committingKey(t.ID), e.req.Now)
				return err
			}
		}
		if err := checkDeadline(end, t.WriteTS); err != nil {
			return err
		}
		if err := e.covered(t.WriteTS); err != nil {
			return err
		}
	}
	rec.Txn = *t
	rec.LastHeartbeat = e.req.Now
	rec.Intents, rec.InFlight, rec.Reads = end.Intents, end.InFlight, nil
	rec.Status = kv.TxnCommitted
	switch {
	case end.Prepare:
		rec.Status, rec.Reads = kv.TxnPrepared, end.Reads
	case len(end.InFlight) > 0:
		rec.Status = kv.TxnStaging
	}
	e.writeRecord(o.Key, rec)
	o.TxnStatus, o.TS = rec.Status, t.WriteTS
	if rec.Status == kv.TxnCommitted {
		e.st.ended, e.st.status = true, kv.TxnCommitted
		e.committed(rec)
	}
	return nil
}

// committed attaches the transaction's outcome to the Raft log entry, so that all replicas remember the commit. They can then still report
// the commit after the transaction record is removed, which happens once the intents are resolved.
func (e *evaluation) committed(rec *kv.TxnRecord) {
	o := outcome.Outcome{ID: rec.Txn.ID, TS: rec.Txn.WriteTS, At: e.req.Now}
	e.req.Outcomes = append(e.req.Outcomes, outcome.Commit{Outcome: o, Memo: rec.Memo})
}

func (e *evaluation) abort(o *kv.Op, rec *kv.TxnRecord) error {
	t, end := e.b.Txn, o.End
	o.TxnStatus = kv.TxnAborted
	if rec != nil && rec.Status == kv.TxnCommitted {
		o.TxnStatus = kv.TxnCommitted // a record is decided only once (I11)
		return nil
	}
	if rec == nil && end.NeedsRecord {
		o.TxnStatus = kv.TxnUnknown
		return nil
	}
	e.st.ended, e.st.status = true, kv.TxnAborted
	if len(end.Intents) == 0 {
		if rec != nil {
			e.write().Clear(keys.TxnRecord(o.Key, t.ID))
		}
		e.noteRecordChange(t.ID)
		return nil
	}
	next := kv.TxnRecord{Txn: *t, Status: kv.TxnAborted, LastHeartbeat: e.req.Now, Intents: end.Intents}
	e.writeRecord(o.Key, &next)
	return nil
}

// heartbeat evaluates an OpHeartbeatTxn. The first heartbeat creates the record, and Op.TS is the time at which it was sent.
func (e *evaluation) heartbeat(o *kv.Op) error {
	t := e.b.Txn
	if t == nil {
		return errNeedsTxn
	}
	rec, err := e.readRecord(o.Key, t.ID)
	if err != nil {
		return err
	}
	if rec == nil {
		if !e.mayCreate(t, o.TS) {
			o.TxnStatus = kv.TxnAborted
			return nil
		}
		rec = &kv.TxnRecord{Txn: *t, Status: kv.TxnPending}
	}
	o.TxnStatus = rec.Status
	if rec.Status.Final() {
		return nil
	}
	rec.LastHeartbeat = max(rec.LastHeartbeat, e.req.Now)
	if rec.Status == kv.TxnStaging && rec.Txn.Epoch < t.Epoch { // that commit has failed, and must not keep readers waiting
		rec.Status, rec.InFlight = kv.TxnPending, nil
	}
	if rec.Status == kv.TxnPending {
		rec.Txn.Epoch, rec.Txn.Spilled = max(rec.Txn.Epoch, t.Epoch), t.Spilled
	}
	e.writeRecord(o.Key, rec)
	return nil
}

// expired reports whether a transaction counts as abandoned, because its last sign of life is older than Config.ExpireAfter. The parameter
// is the time of that sign of life.
func (e *evaluation) expired(last hlc.Timestamp) bool {
	return e.req.Now.Sub(last) > e.p.cfg.ExpireAfter
}

// deserted reports whether the gateway of a PENDING transaction no longer runs it. The gateway is asked only if a heartbeat seems
// to be missing.
func (e *evaluation) deserted(rec *kv.TxnRecord) bool {
	if e.req.Now.Sub(rec.LastHeartbeat) < e.p.cfg.ExpireAfter/4 {
		return false
	}
	return e.p.coordinator(&rec.Txn, nil).gone()
}

// pushTxn evaluates an OpPushTxn, which asks for a transaction's status and may abort or delay it. With PushTimestamp, the transaction must
// commit above Op.TS, or above the batch's read timestamp if Op.TS is zero.
//
// The results are documented at kv.Op. In addition, Op.Found is true if the transaction is STAGING and its coordinator seems to be gone.
// The pusher may then recover the transaction.
func (e *evaluation) pushTxn(o *kv.Op) error {
	t := o.PushTxn
	if t == nil {
		return errNeedsTxn
	}
	o.Found, o.PushedTS, o.Record = false, 0, nil
	rec, err := e.readRecord(o.Key, t.ID)
	if err != nil {
		return err
	}
	recorded := rec != nil
	if !recorded {
		if _, ok := e.p.ended(t.ID); ok {
			// The transaction has ended, and its record has been removed. So the write that the pusher has met comes from a delayed copy of
			// a request, and counts as aborted.
			o.TxnStatus = kv.TxnAborted
			return nil
		}
		// The transaction has no record yet, and so no heartbeat that would show whether it is alive. But its coordinator was alive when it
		// sent the write that the pusher has met. So use the timestamp of that write in place of a heartbeat.
		rec = &kv.TxnRecord{Txn: *t, Status: kv.TxnPending, LastHeartbeat: max(t.StartTS, min(t.WriteTS, e.req.Now))}
		if state := e.p.coordinator(t, nil); state == CoordinatorAlive {
			rec.LastHeartbeat = e.req.Now
		} else if state.gone() {
			rec.LastHeartbeat = 0
		}
	}
	o.TxnStatus = rec.Status
	switch rec.Status {
	case kv.TxnCommitted, kv.TxnAborted:
		o.Record = rec
		return nil
	case kv.TxnStaging:
		o.Record, o.Found = rec, e.expired(rec.LastHeartbeat)
		if state := e.p.coordinator(&rec.Txn, nil); state != CoordinatorUnknown {
			// Decide whether the pusher may recover the STAGING transaction, that is, finish its commit in place of its coordinator. If the
			// gateway has said whether the transaction is still running, trust this more than the age of the last heartbeat. A gateway
			// reports a transaction as running until its client has the result of the commit.
			o.Found = state.gone()
		}
		return nil
	case kv.TxnPrepared:
		return e.pushPrepared(o, rec)
	}
	if o.PushKind == kv.PushAbort || e.expired(rec.LastHeartbeat) || recorded && e.deserted(rec) {
		rec.Status = kv.TxnAborted
		rec.Txn.WriteTS = max(rec.Txn.WriteTS, t.WriteTS)
		e.writeRecord(o.Key, rec)
		o.TxnStatus, o.Record = kv.TxnAborted, rec
		return nil
	}
	if o.PushKind == kv.PushTimestamp && e.mayMove(&rec.Txn) {
		e.pushAbove(o, t.ID)
	}
	return nil
}

// pushPrepared moves the commit of a prepared transaction above a reader, if possible.
//
// At SERIALIZABLE, the transaction's reads were verified only at its present timestamp, and it has no coordinator that could refresh them
// at the commit. So the pusher does this work. The first push returns the record with the list of reads. The pusher verifies the reads at a
// later timestamp, and pushes again with PushPrepared. That push stores the new timestamp in the record.
func (e *evaluation) pushPrepared(o *kv.Op, rec *kv.TxnRecord) error {
	switch {
	case o.PushKind == kv.PushPrepared:
		if rec.Txn.WriteTS == o.PushTxn.WriteTS && rec.Txn.WriteTS < o.TS {
			if err := e.covered(o.TS); err != nil {
				return err
			}
			rec.Txn.WriteTS = o.TS
			e.writeRecord(o.Key, rec)
		}
		if rec.Txn.WriteTS >= o.TS {
			o.PushedTS = rec.Txn.WriteTS
		}
	case o.PushKind != kv.PushTimestamp:
	case rec.Txn.Isolation != kv.Serializable:
		e.pushAbove(o, rec.Txn.ID)
	case rec.Txn.WriteTS > o.TS:
		o.PushedTS = rec.Txn.WriteTS
	default:
		o.Record = rec
	}
	return nil
}

// pushAbove forces the transaction id to commit above the pusher's read. It only stores that timestamp in the timestamp cache, where the
// commit looks it up (pushKey).
func (e *evaluation) pushAbove(o *kv.Op, id kv.TxnID) {
	to := o.TS
	if to == 0 {
		to = e.req.ReadTS
	}
	e.req.Cache.AddRecord(e.pushKey(id), to)
	o.PushedTS = to.Next()
}

// mayMove reports whether a reader may push the commit of the writer t to a later timestamp. If it may not, the reader waits for t.
//
// A reader may always push a writer that is not SERIALIZABLE. A SERIALIZABLE writer must verify its reads again after each push, so a
// stream of readers could keep it from ever committing. So readers wait for such a writer while it is committing. A writer with intents
// always counts as committing. A large writer (kv.TxnMeta.Spilled) counts as committing only after a push has made its commit fail, and
// then for the duration Config.PushMax (committingKey).
//
// If a reader waits for the writer t, and t also waits for that reader, the two are deadlocked. To prevent this, a reader that began before
// t may push t even while t is committing. If t is a large transaction, this exception applies only to SERIALIZABLE readers. A large
// transaction already has all its locks when it commits, so it never waits for readers at other levels.
func (e *evaluation) mayMove(t *kv.TxnMeta) bool {
	pusher := e.b.Txn
	if t.Isolation != kv.Serializable || pusher == nil || pusher.StartTS < t.StartTS && (!t.Spilled || pusher.Isolation == kv.Serializable) {
		return true
	}
	key := e.committingKey(t.ID)
	return t.Spilled && (!e.req.Cache.HasRecord(key) || e.p.isOld(e.req.Cache.GetRecord(key)))
}

// queryTxn evaluates an OpQueryTxn, which returns a transaction's record and status without changing them.
func (e *evaluation) queryTxn(o *kv.Op) error {
	t := o.PushTxn
	if t == nil {
		return errNeedsTxn
	}
	rec, err := e.readRecord(o.Key, t.ID)
	if err != nil {
		return err
	}
	o.Record, o.TxnStatus = rec, kv.TxnUnknown
	if rec != nil {
		o.TxnStatus = rec.Status
	} else if out, ok := e.p.ended(t.ID); ok {
		o.TxnStatus = out.Status()
	}
	return nil
}

// queryOutcome evaluates an OpQueryOutcome. A coordinator sends this question if the answer to its commit request was lost. The reply "not
// committed" must never turn out to be wrong. There are three cases:
//   - The commit has finished. This replica has then applied it, even if an earlier leaseholder proposed it. Each replica remembers the
//     recent commits that it has applied (package kv/outcome).
//   - The commit is running. It then holds the latch on the transaction record, so the question waits until it has finished.
//   - The commit request is still in the network. It must then fail when it arrives. So the timestamp cache stores the time of the
//     question, and the range refuses commit requests that were sent earlier. A later leaseholder refuses them too, because they were sent
//     before its lease began.
func (e *evaluation) queryOutcome(o *kv.Op) error {
	t := o.PushTxn
	if t == nil {
		return errNeedsTxn
	}
	o.Record, o.PushedTS = nil, 0
	if o.PushKind != kv.PushTouch {
		e.noteRecordChange(t.ID)
		e.req.Cache.AddRecord(e.askedKey(t.ID), e.req.Now)
	}
	var rec *kv.TxnRecord
	var err error
	if t.Anchor != nil {
		rec, err = e.readRecord(o.Key, t.ID)
	} else {
		rec, err = e.findRecord(t.ID)
	}
	if err != nil {
		return err
	}
	// A push that finds no record writes an ABORTED one, which lists no intents. It does so even if the transaction has committed, and the
	// range has forgotten this. So such a record proves nothing, and neither does an abort that the range only remembers.
	out, ended := e.p.ended(t.ID)
	knows := e.p.r.Outcomes().Knows(t.ID, o.TS) // after the look-up, because another commit can evict the outcome at any time
	if rec != nil && rec.Status == kv.TxnAborted && len(rec.Intents) == 0 && !knows {
		rec = nil
	}
	if rec != nil {
		o.Record, o.TxnStatus = rec, rec.Status
		if rec.Status == kv.TxnCommitted {
			o.PushedTS = rec.Txn.WriteTS
		}
		if rec.Status != kv.TxnPending {
			return nil
		}
	}
	if ended && (out.Status() == kv.TxnCommitted || knows) {
		o.TxnStatus, o.PushedTS = out.Status(), out.TS
		if memo := e.p.r.Outcomes().Memo(t.ID); memo != nil {
			o.Record = &kv.TxnRecord{Txn: kv.TxnMeta{ID: t.ID, WriteTS: out.TS}, Status: kv.TxnCommitted, Memo: memo}
		}
		return nil
	}
	switch {
	case rec != nil:
	case knows:
		o.TxnStatus = kv.TxnAborted
	default:
		o.TxnStatus = kv.TxnUnknown
	}
	return nil
}

// findRecord searches all transaction records of the range for the record of the transaction id. It is needed if the caller does not know
// the key under which the record is stored.
func (e *evaluation) findRecord(id kv.TxnID) (rec *kv.TxnRecord, err error) {
	d := e.p.r.Desc()
	err = storage.ScanUnversioned(e.p.r.Engine(), keys.TxnRecordSpan(d.Start, d.End), func(key keys.Key, value []byte) error {
		if !bytes.HasSuffix(key, id[:]) {
			return nil
		}
		rec = new(kv.TxnRecord)
		if err := rec.Decode(keys.Clone(value)); err != nil {
			return &storage.CorruptionError{Path: "state engine", Cause: err}
		}
		return errEnough
	})
	if errors.Is(err, errEnough) {
		err = nil
	}
	return rec, err
}

// recoverTxn evaluates an OpRecoverTxn, which commits or aborts a STAGING record after the caller has looked for its in-flight writes.
// o.PushTxn holds the epoch and the timestamp of the record that the caller has checked. If the record has changed since, it stays
// undecided.
func (e *evaluation) recoverTxn(o *kv.Op) error {
	t := o.PushTxn
	if t == nil {
		return errNeedsTxn
	}
	rec, err := e.readRecord(o.Key, t.ID)
	if err != nil {
		return err
	}
	if o.End != nil && o.Commit && len(o.End.Intents) == 0 {
		return e.removeRecord(o, rec)
	}
	if rec == nil {
		if out, ok := e.p.ended(t.ID); ok || !e.mayCreate(t, 0) {
			o.Record, o.TxnStatus = nil, kv.TxnUnknown
			if ok {
				o.TxnStatus = out.Status()
			}
			return nil
		}
		// The STAGING record has never arrived. Write an ABORTED record, so that a delayed request cannot create it any more.
		rec = &kv.TxnRecord{Txn: *t, Status: kv.TxnAborted, LastHeartbeat: e.req.Now}
		e.writeRecord(o.Key, rec)
	}
	if rec.Status == kv.TxnStaging && rec.Txn.Epoch == t.Epoch && rec.Txn.WriteTS == t.WriteTS {
		rec.Status = kv.TxnAborted
		if o.Commit {
			rec.Status = kv.TxnCommitted
			e.committed(rec)
		}
		for _, w := range rec.InFlight {
			rec.Intents = append(rec.Intents, keys.Span{Start: w.Key})
		}
		rec.InFlight = nil
		e.writeRecord(o.Key, rec)
	}
	o.Record, o.TxnStatus = rec, rec.Status
	return nil
}

// removeRecord removes the record of a committed transaction whose intents are resolved. If there is no record, it reports the status
// "committed" all the same. This is safe because callers send this operation only for transactions that they know to have committed, so an
// earlier request must have removed the record.
func (e *evaluation) removeRecord(o *kv.Op, rec *kv.TxnRecord) error {
	o.Record, o.TxnStatus = nil, kv.TxnCommitted
	if rec == nil {
		return nil
	}
	o.TxnStatus = rec.Status
	if rec.Status != kv.TxnCommitted {
		o.Record = rec
		return nil
	}
	e.write().Clear(keys.TxnRecord(o.Key, rec.Txn.ID))
	e.noteRecordChange(rec.Txn.ID)
	e.st.removed = append(e.st.removed, removed{rec.Txn.ID, rec.Txn.WriteTS})
	return nil
}

// maxGCRecords is the maximum number of records that one OpGC reads.
const maxGCRecords = 1000

// gcRecords removes the records of transactions that have ended before the GC threshold. A committed record must stay while it lists
// intents, because an intent without a record counts as aborted. An aborted record can be removed in any case.
func (e *evaluation) gcRecords(o *kv.Op) error {
	span := keys.TxnRecordSpan(o.Key, o.EndKey)
	seen := 0
	var done []keys.Key
	err := storage.ScanUnversioned(e.p.r.Engine(), span, func(key keys.Key, value []byte) error {
		seen++
		if seen > maxGCRecords {
			return errEnough
		}
		rec := new(kv.TxnRecord)
		if err := rec.Decode(value); err != nil {
			return &storage.CorruptionError{Path: "state engine", Cause: err}
		}
		last := max(rec.LastHeartbeat, rec.Txn.WriteTS)
		if last < o.GC.Threshold && (rec.Status == kv.TxnAborted || rec.Status == kv.TxnCommitted && len(rec.Intents) == 0) {
			done = append(done, keys.Clone(key))
		}
		return nil
	})
	if err != nil && !errors.Is(err, errEnough) {
		return err
	}
	for _, key := range done {
		e.write().Clear(key)
	}
	return nil
}

var errEnough = errors.New("enough")
