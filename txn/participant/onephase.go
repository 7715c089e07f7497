package participant

import (
	"bytes"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/txn/locktable"
)

// onePhase commits a transaction in this range with one log entry. The batch contains all its writes, and End.Reads lists all its reads.
// The request holds latches on the written keys and on the transaction record, so no other transaction can push this one in the meantime.
//  1. Verify that no lock was lost (I13), and that the inserted keys (IfAbsent) have no value.
//  2. Compute the commit timestamp. It is not below the read timestamp. It is above all versions of the written keys, and above all reads
//     of them by other transactions.
//  3. If the commit timestamp is above the read timestamp, SERIALIZABLE verifies that no read span has a version between the two (I12), and
//     records the reads in the timestamp cache at the commit timestamp. The request may have to start again to latch these spans
//     (ErrWiden). The other levels do not verify their reads. REPEATABLE READ only refuses to overwrite a version that is newer than its
//     snapshot.
//  4. Write the versions at the commit timestamp, in one log entry.
func (e *evaluation) onePhase(end *kv.EndTxn) error {
	t := e.b.Txn
	last := len(e.b.Ops) - 1
	if out, ok := e.p.ended(t.ID); ok {
		if out.Status() != kv.TxnCommitted {
			return &kv.TxnAbortedError{ID: t.ID, Reason: "it was aborted before"}
		}
		// The transaction has already committed. The answer was lost, and the request was sent again, so repeat the answer.
		t.WriteTS = out.TS
		e.b.Ops[last].TxnStatus = kv.TxnCommitted
		return nil
	}
	hasRecord, err := e.recordAllowsCommit(e.b.Ops[last].Key, end.SentAt)
	if err != nil {
		return err
	}

	// Pass 1: verify the locks, and find the newest version of each key.
	commit := max(t.ReadTS, t.WriteTS)
	newest := e.st.newest[:0]
	for i := range e.b.Ops[:last] {
		o := &e.b.Ops[i]
		if o.Kind != kv.OpPut && o.Kind != kv.OpDelete {
			return errOnePhaseOps
		}
		n, err := e.checkWrite(i, end)
		if err != nil {
			return err
		}
		commit = max(commit, n.TS.Next())
		commit = e.aboveReads(o.Key, commit)
		newest = append(newest, n)
	}
	e.st.newest = newest
	if err := e.verifyLocks(end); err != nil {
		return err
	}

	// Pass 2: verify the reads.
	if commit > t.ReadTS && t.Isolation == kv.Serializable {
		if err := e.verifyReads(end, commit); err != nil {
			return err
		}
	}
	if err := checkDeadline(end, commit); err != nil {
		return err
	}
	if err := e.covered(commit); err != nil {
		return err
	}

	// Pass 3: write.
	for i := range e.b.Ops[:last] {
		o := &e.b.Ops[i]
		e.inOrder(o.Key, commit, t.ID)
		// Write a tombstone even if the key to delete does not exist, as a commit with intents would. The tombstone keeps later writes of
		// the key above this commit. Also, a change of a row's primary key is recorded as a tombstone under a special key that never has a
		// value (keys.Moved).
		mvcc.Commit(e.write(), o, commit, newest[i], &e.req.Stats)
	}
	if hasRecord {
		e.write().Clear(keys.TxnRecord(e.b.Ops[last].Key, t.ID))
	}
	t.WriteTS = commit
	e.b.Ops[last].TxnStatus = kv.TxnCommitted
	e.st.ended, e.st.status = true, kv.TxnCommitted
	if len(end.InFlight) > 0 {
		e.writeReceipt(&e.b.Ops[last])
	} else if e.w != nil {
		e.req.Outcomes = append(e.req.Outcomes, outcome.Commit{ID: t.ID, TS: commit, At: end.SentAt, Memo: end.Memo})
	}
	return nil
}

// checkWrite checks that a one-phase commit may write the key of operation i. It returns the newest version of this key.
func (e *evaluation) checkWrite(i int, end *kv.EndTxn) (n mvcc.Newest, err error) {
	t, o := e.b.Txn, &e.b.Ops[i]
	if o.RefreshFrom != 0 || e.req.Undecided(o.Key) != nil {
		return e.checkDependency(o)
	}
	if s := &e.st.locks[i]; s.Held && s.ReadKnown && !o.IfAbsent {
		return newestUnder(s), nil
	}
	if err = e.checkIntent(o.Key); err != nil {
		n, err = e.passIntent(o.Key, e.overIntent(err))
	} else if bound, ok := e.blind(o); ok {
		return bound, nil
	} else {
		n, err = e.c.Newest(o.Key)
	}
	switch {
	case err != nil:
	case o.IfAbsent && n.Live:
		err = &kv.ConditionFailedError{}
	case t.Isolation == kv.RepeatableRead && changedSince(n, t.ReadTS) && !locks(end, o.Key):
		err = e.tooOld(o.Key, n.TS)
	}
	return n, err
}

// blind lets a write with the flag Op.Blind skip the read of its key's newest version ("Blind writes" in txn/DESIGN.md). It returns false
// if the key must be read after all.
//
// The write only has to be above all versions of its key. So blind returns an upper bound on their timestamps, which the storage engine
// keeps in memory (Engine.VersionBound). This bound does not cover versions from before the start of the present lease, or from before a
// range merge. That is safe, because the timestamp cache forces every write above the time of the lease start and of the merge
// (aboveReads).
//
// REPEATABLE READ always reads the key, because it must compare the exact timestamp of the version with its snapshot.
func (e *evaluation) blind(o *kv.Op) (n mvcc.Newest, ok bool) {
	t := e.b.Txn
	if !o.Blind || o.IfAbsent || e.indexed || t.Isolation == kv.RepeatableRead {
		return n, false
	}
	n = mvcc.Newest{TS: max(e.p.r.Engine().VersionBound(o.Key), e.req.Spills.LastCommit()), HasVersions: o.Kind == kv.OpDelete}
	if movesFreely := t.Spilled && t.Isolation == kv.ReadCommitted; n.TS >= t.WriteTS && !movesFreely {
		return n, false // the bound probably belongs to another key, and is no reason to move the commit
	}
	if invariant.Expensive && !invariant.Mutated(invariant.SkipTimestampCache) && !invariant.Mutated(invariant.ForgetReads) {
		stored, _ := e.c.Newest(o.Key)
		invariant.Check(stored.TS <= n.TS || stored.TS < e.aboveReads(o.Key, t.WriteTS),
			"a blind write at %s is not above the version at %s", t.WriteTS, stored.TS)
	}
	return n, true
}

// newestUnder returns the newest version of a locked key, without reading the key. The lock has stored this information when it was taken,
// and has kept other writers away since.
func newestUnder(lock *locktable.Status) mvcc.Newest {
	return mvcc.Newest{TS: lock.ReadTS, HasVersions: lock.ReadTS != 0, Deleted: lock.Deleted}
}

// checkDeadline returns an error if the commit is later than its deadline.
func checkDeadline(end *kv.EndTxn, commit hlc.Timestamp) error {
	if end.Deadline != 0 && commit > end.Deadline {
		return &kv.RetryError{Reason: kv.RetryLate, RetryTS: commit}
	}
	return nil
}

// overIntent decides what a one-phase commit does after it has met an intent on one of its keys. The parameter err is the error that
// reports this intent. If the intent's transaction is undecided, overIntent returns err unchanged, which makes the commit wait.
//
// If the intent's transaction is known to have committed, there is nothing to wait for. But the intent must not simply be overwritten,
// because its transaction record may still be STAGING. A recovery would miss the intent, and would abort a committed transaction
// (committed.go). So overIntent returns a *kv.CrossRangeError, which makes the coordinator commit with intents. The new intent stores the
// old transaction's id, where the recovery finds it. evaluation.passIntent can often avoid this slower commit.
func (e *evaluation) overIntent(err error) error {
	ie, ok := err.(*kv.IntentError)
	if !ok {
		return err
	}
	for i := range ie.Intents {
		c := &ie.Intents[i]
		if e.p.committedFor(&mvcc.Intent{Key: c.Key, Txn: c.Holder}) == nil {
			return err
		}
	}
	return &kv.CrossRangeError{}
}

// passIntent lets a one-phase commit write over the unresolved intent of a committed transaction. It turns the intent into a version, and
// returns this version. If that is not possible, it returns the parameter refusal, which is the result of overIntent.
//
// Without passIntent, one commit with intents on a contended row would force the next commit to use intents too, and so on for all later
// ones.
func (e *evaluation) passIntent(key keys.Key, refusal error) (n mvcc.Newest, err error) {
	if _, committed := refusal.(*kv.CrossRangeError); !committed {
		return n, refusal
	}
	if !e.req.Resolves {
		e.req.Resolves = true
		return n, replica.ErrWiden
	}
	n, ok, err := mvcc.PassIntent(e.c, e.write(), key, &e.req.Stats)
	if err == nil && !ok {
		err = refusal
	}
	return n, err
}

// locks reports whether the commit request lists a lock on key that was taken in the current attempt of the transaction. The commit
// verifies that such locks were not lost (verifyLocks).
func locks(end *kv.EndTxn, key keys.Key) bool {
	for i := range end.Locks {
		if l := &end.Locks[i]; l.ReadTS != hlc.Max && bytes.Equal(l.Key, key) {
			return true
		}
	}
	return false
}

// recordAllowsCommit checks that a one-phase commit may still take effect. It may not if another transaction has aborted this one, or if
// the range has already told the coordinator that this attempt has not committed (OpQueryOutcome). The boolean result is true if the
// transaction has a record.
//
// Most one-phase commits have no record, and should not pay for a read from disk to find that out. Each change of a record, and each
// question about the outcome, leaves an entry in the timestamp cache. So the record is read only if the cache has such an entry from after
// the start of the transaction.
func (e *evaluation) recordAllowsCommit(anchor keys.Key, sent hlc.Timestamp) (exists bool, err error) {
	t := e.b.Txn
	e.st.key = replica.RecordLatchKey(e.st.key[:0], t.ID)
	if e.req.Cache.GetRecord(e.st.key) < t.StartTS {
		return false, nil
	}
	if e.req.Cache.GetRecord(e.askedKey(t.ID)) >= sent {
		return false, &kv.StaleCommitError{ID: t.ID}
	}
	rec, err := e.readRecord(anchor, t.ID)
	if err != nil || rec == nil {
		return false, err
	}
	switch rec.Status {
	case kv.TxnAborted:
		return true, &kv.TxnAbortedError{ID: t.ID, Reason: "it was aborted by another transaction"}
	case kv.TxnPending:
		return true, nil
	}
	return true, &kv.TxnAbortedError{ID: t.ID, Reason: "its record is " + rec.Status.String()}
}

// changedSince reports whether a key has changed after ts, given its newest version n. If the key has never existed, a range tombstone that
// covers it is no change.
func changedSince(n mvcc.Newest, ts hlc.Timestamp) bool { return n.HasVersions && n.TS > ts }

// tooOld returns the error for a write over a version that the snapshot does not see.
func (e *evaluation) tooOld(key keys.Key, ts hlc.Timestamp) error {
	return &kv.RetryError{Reason: kv.RetryWriteTooOld, RetryTS: ts,
		Conflict: kv.Conflict{Key: keys.Clone(key), Since: ts}}
}

// verifyReads checks that the transaction's reads are still valid at the commit timestamp ts (I12). No row in the read spans may have been
// changed, deleted or inserted since the transaction's snapshot.
func (e *evaluation) verifyReads(end *kv.EndTxn, ts hlc.Timestamp) error {
	t := e.b.Txn
	if invariant.Mutated(invariant.SkipRefresh) {
		return nil
	}
	if !end.ReadsComplete || !e.p.r.Contains(end.Reads) {
		// This range cannot verify all reads, because some are in other ranges or are not listed. After this error, the coordinator
		// refreshes its reads itself, and tries again.
		return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: ts}
	}
	if !e.st.widened {
		needs := false
		for _, s := range end.Reads {
			needs = needs || !s.IsPoint() || !e.writes(s.Start)
		}
		if needs {
			return e.widen(end)
		}
	}
	for _, s := range end.Reads {
		err := mvcc.Refresh(e.c, s, t.ReadTS, ts, t.ID, e.req.NoIntents)
		if f, ok := err.(*kv.RefreshFailedError); ok {
			return &kv.RetryError{Reason: kv.RetrySerializable, RetryTS: ts, Conflict: f.Conflict}
		}
		if err != nil {
			return err
		}
		noteRead(e.req.Cache, s, ts, t.ID)
	}
	// Fail if garbage collection may have removed a deletion together with its row. The replica checks this only for requests without
	// writes. The threshold rises before anything is removed, so it must be read last.
	if threshold := e.p.r.GCThreshold(); len(end.Reads) > 0 && t.ReadTS <= threshold {
		return &kv.BeforeGCError{TS: t.ReadTS, Threshold: threshold}
	}
	return nil
}

// writes reports whether the batch writes key. If so, the request holds the latch of that key.
func (e *evaluation) writes(key keys.Key) bool {
	for i := range e.b.Ops {
		switch o := &e.b.Ops[i]; o.Kind {
		case kv.OpPut, kv.OpDelete:
			if bytes.Equal(o.Key, key) {
				return true
			}
		}
	}
	return false
}

// widen makes a one-phase commit start again with more latches. Besides the written keys, it then also latches the spans that the
// transaction has read and the keys that it has locked, because the commit may have to verify them.
func (e *evaluation) widen(end *kv.EndTxn) error {
	e.st.widened = true
	r := e.req
	r.ReadSpans = append(r.ReadSpans[:0], end.Reads...)
	for i := range end.Locks {
		r.ReadSpans = append(r.ReadSpans, keys.Span{Start: end.Locks[i].Key})
	}
	return replica.ErrWiden
}
