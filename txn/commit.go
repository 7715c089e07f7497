package txn

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file has the commit protocols. The package comment has a diagram of them.
//
// The coordinator does not know the boundaries of ranges, so it tries the cheapest protocol first:
//  1. It sends all writes as a one-phase commit. If they are in several ranges, the routing layer refuses the batch with a
//     *kv.CrossRangeError.
//  2. It tries a joint commit, which needs no intents if one store leads all these ranges (joint.go).
//  3. It uses a parallel commit, with intents and a transaction record.
//
// A transaction that has already stored writes in its ranges needs a record, and goes to commitParallel at once.

// Limits of a commit.
const (
	// commitMovesMax limits how often one commit retries at a later timestamp. Each retry needs a new conflict with a concurrent reader or
	// writer, so a few are enough.
	commitMovesMax = 20
	// inFlightMax is the maximum number of writes in a parallel commit. Its STAGING transaction record lists these writes, and the recovery
	// after a crash of the coordinator must check each of them. A larger commit first sends its writes to their ranges (spill.go), and then
	// needs no STAGING record.
	inFlightMax = 1000
	// attemptsMax limits how often a one-phase commit is sent. Each new attempt means that a leaseholder was lost.
	attemptsMax = 20
	// onePhaseLocksMax is the maximum number of row locks that a one-phase commit lists in its request, so that the leaseholder can verify
	// that none was lost.
	onePhaseLocksMax = 1000
	// spillBatchOps is the maximum number of writes in one batch when a large transaction sends its writes to the ranges before the commit
	// (spill.go).
	spillBatchOps = 8000
	// crowdedBatchOps is the maximum number of writes in one batch of a large transaction while small transactions run on the same store.
	// It then replaces spillBatchOps. The small commits wait while a batch is applied, so a smaller batch delays them less.
	crowdedBatchOps = 4000
	// spillBatchBytes is the maximum size of the keys and values in one batch of writes that are sent before the commit (spill.go). A
	// single larger write gets a batch of its own.
	spillBatchBytes = 2 << 20
)

// Commit makes the transaction's writes durable and visible. Afterwards, CommitTimestamp returns the commit timestamp.
//
// After a *kv.RetryError, the caller must restart the transaction or roll it back. After a *kv.AmbiguousError, the outcome is unknown: the
// transaction has either committed or never will. Commit can also return a duplicate-key error from a postponed uniqueness check
// (Claimant). The transaction is then still open.
func (t *Txn) Commit(ctx context.Context) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	if t.mayCommitUnverified() && t.bulk.first == 0 && t.stored.empty() {
		if err := t.committer.run(ctx); err != errUnverifiedClaims {
			return err
		}
	}
	if err := t.VerifyClaims(ctx); err != nil {
		return err
	}
	return t.committer.run(ctx)
}

// errUnverifiedClaims means that a commit request which also carried postponed checks, such as the uniqueness checks of inserts, has failed
// and had no effect. The error does not say whether one of the checks was the reason. To find out, the caller repeats the checks with
// separate requests (claim.go, dependency.go).
var errUnverifiedClaims = errors.New("txn: the commit cannot verify the claims")

// committer runs the commit protocol of a transaction. It holds the state that lasts from one attempt to the next.
type committer struct {
	txn *Txn
	// end is the argument of the latest OpEndTxn.
	end       kv.EndTxn
	staging   staging
	permitted permitted
}

// run implements Txn.Commit. If the transaction still has postponed checks, such as the uniqueness checks of inserts, the commit request
// performs them too (claim.go, dependency.go). This is possible only if all writes go to one range or one store. If they do not, or if a
// check fails, run returns errUnverifiedClaims, and the caller must perform the checks first.
func (m *committer) run(ctx context.Context) error {
	t := m.txn
	t.late.excludedAbove = 0 // no statement follows, so CheckSnapshot need not protect a moved snapshot again
	if err := t.CheckSnapshot(ctx); err != nil {
		return err
	}
	if t.meta.Spilled { // recovery could not find spilled versions that are in flight, so they precede the record
		if err := t.spill(ctx); err != nil {
			return err
		}
	}
	if t.HasWrites() && m.staging == notStaged {
		m.reachFloor()
		if err := m.approachPresent(ctx); err != nil {
			return err
		}
	}
	if err := m.recordForCommit(ctx); err != nil {
		return err
	}
	if !t.HasWrites() {
		if err := m.verifyLocks(ctx, nil, 0); err != nil {
			return m.commitFailed(err)
		}
		m.finish(t.meta.ReadTS)
		t.db.metrics.ReadOnly.Add(1)
		t.release(ctx)
		return nil
	}
	// Register the transaction, so that others can ask this node whether it is alive. From now on, they can meet its intents, or meet it in
	// the queue for a lock.
	t.db.registry.add(t)
	onePhase := t.stored.empty()
	t.locks.validUntil = hlc.Max
	late := hlc.Timestamp(0) // timestamp of an attempt at which a lock was no longer guaranteed
	for range commitMovesMax {
		var err error
		if onePhase {
			err = m.commitOnePhase(ctx, late)
			if _, aborted := asAborted(err); err != nil && t.HasClaims() && !aborted && !kv.IsAmbiguous(err) {
				return errUnverifiedClaims
			}
			if _, cross := errors.AsType[*kv.CrossRangeError](err); cross {
				onePhase = false
				continue
			}
		} else {
			err = m.commitParallel(ctx, late)
		}
		if err == nil {
			return nil
		}
		retry, ok := errors.AsType[*kv.RetryError](err)
		if ok && retry.Reason == kv.RetryLate && retry.RetryTS >= t.locks.validUntil && (t.deadline == 0 || retry.RetryTS <= t.deadline) {
			late = retry.RetryTS
			continue
		}
		if !ok || retry.Reason == kv.RetryLate || t.status != statusOpen || t.meta.Isolation != kv.Serializable || retry.RetryTS <= t.meta.ReadTS {
			return m.giveUp(ctx, err)
		}
		// The transaction must commit at a later timestamp. This is possible if all its reads are still valid at that timestamp.
		if err := t.moveUp(ctx, retry.RetryTS, retry.Reason, retry.Conflict); err != nil {
			return m.giveUp(ctx, err)
		}
	}
	return m.giveUp(ctx, &kv.RetryError{Reason: kv.RetryPushed, RetryTS: t.db.cfg.Clock.Now()})
}

// reachFloor raises the commit timestamp to the lower bound that Txn.CommitNotBefore has set. A SERIALIZABLE transaction must then verify
// its reads up to this timestamp, as if a reader had pushed it.
func (m *committer) reachFloor() {
	t := m.txn
	t.meta.WriteTS = max(t.meta.WriteTS, t.floor.Load())
}

// staging says whether the parallel commit of a transaction may already have succeeded, even though the coordinator has seen only failures.
// It succeeds as soon as its STAGING record and all its intents exist. Txn.Restart resets the value.
type staging uint8

const (
	notStaged staging = iota
	// stagedOnce means that the coordinator has made exactly one attempt at a parallel commit. If that attempt reports a definite failure,
	// it has failed to write the STAGING record or one of the intents. No other attempt can have written the missing piece, so the
	// transaction has certainly not committed.
	stagedOnce
	// maybeComplete means that a parallel commit may already have committed the transaction: its STAGING record and all of its intents may
	// exist, possibly from different attempts.
	maybeComplete
)

// giveUp ends a commit whose last step has failed with err.
//
// A parallel commit may have succeeded despite the error: it counts as committed once its STAGING record and all its intents exist. Any
// other transaction may notice this, and finish the commit. So the client must not be told of a failure yet (I14). If all intents may
// exist, giveUp first decides the record, as COMMITTED or ABORTED. It returns nil if the transaction turns out to have committed.
func (m *committer) giveUp(ctx context.Context, err error) error {
	t := m.txn
	if m.staging == maybeComplete && t.status == statusOpen && !kv.IsAmbiguous(err) && !kv.IsLate(err) {
		outcome := m.recover(ctx, &kv.AmbiguousError{Cause: err})
		if outcome == nil {
			return nil
		}
		if kv.IsAmbiguous(outcome) {
			err = outcome
		}
	}
	return m.commitFailed(err)
}

// finish marks the transaction as committed at ts.
func (m *committer) finish(ts hlc.Timestamp) {
	t := m.txn
	t.status, t.claims = statusCommitted, claimsUpTo(t.claims, 0)
	t.commitTS = ts
	t.temp.end(t.opts.Temporary, true)
	t.db.cfg.Clock.Update(ts)
	if !t.entry.delegate { // the gateway counts the transaction
		t.db.metrics.Committed.Add(1)
	}
}

// renew prepares another attempt to commit, after a range has refused the last one. Suppose that the coordinator has asked for the outcome
// at the time 50, and that the range has answered "not committed". To keep this answer true, the range refuses all attempts that were sent
// before 50. So renew gives the new attempt the present time as its send time (kv.EndTxn.SentAt).
//
// renew returns false if this node commits on behalf of another gateway (permit.go). That gateway may have received the answer "not
// committed", and may already be running the statement again. A new attempt could then apply the statement twice.
func (m *committer) renew() bool {
	if m.permitted.memo != nil {
		return false
	}
	m.end.SentAt = m.txn.db.cfg.Clock.Now()
	return true
}

// commitFailed updates the transaction's status after a commit has failed with err, and returns the error for the caller. If the outcome is
// unknown, that error is an *UnknownOutcomeError.
func (m *committer) commitFailed(err error) error {
	t := m.txn
	if kv.IsAmbiguous(err) {
		t.status = statusAmbiguous
		t.db.metrics.Ambiguous.Add(1)
		t.releaseAsync()
		return &UnknownOutcomeError{Txn: t.Handle(), Cause: err}
	}
	return t.failed(err)
}

// commitOnePhase sends all writes and the commit as one batch, which one range executes as one log entry. This also releases the
// locks. If the answer is lost, the coordinator asks the range for the outcome. If the attempt has not committed, the coordinator
// sends another one.
func (m *committer) commitOnePhase(ctx context.Context, late hlc.Timestamp) error {
	t := m.txn
	m.checkReady(true)
	n := t.buf.len()
	b := t.newBatch(n + 1)
	t.buf.fill(b.Ops)
	m.endTxn(&b.Ops[n], b.Ops)
	m.end.OnePhase, m.end.Locks = true, t.locks.keys
	requireAbsent(b, t.claims)
	t.locks.requireDependencies(b)
	t.locks.markExclusive(b.Ops[:n])
	var foreign []keys.Span // keys that are locked in other ranges
	if len(t.locks.keys) > onePhaseLocksMax {
		if err := m.verifyLocks(ctx, nil, late); err != nil {
			return err
		}
		m.end.Deadline = t.locks.commitDeadline(t.deadline)
		m.end.Locks = t.locks.on(b.Ops[:n])
		foreign = t.locks.spans()
	}
	for range attemptsMax {
		err := t.db.cfg.Sender.Send(ctx, b)
		if _, cross := err.(*kv.CrossRangeError); !cross {
			t.db.metrics.CommitRounds.Add(1)
		}
		switch e := err.(type) {
		case nil:
		case *kv.CrossRangeError:
			if e.Within == nil {
				return m.commitJointly(ctx, b, late)
			}
			// All writes are in one range, but some locks are in other ranges. Verify these locks first, and then send the one-phase commit
			// again without them.
			if err := m.verifyLocks(ctx, e.Within, late); err != nil {
				return err
			}
			m.end.Deadline = t.locks.commitDeadline(t.deadline)
			m.end.Locks, foreign = t.locks.split(e.Within)
			continue
		case *kv.StaleCommitError:
			if !m.renew() {
				return err
			}
			continue
		case *kv.AmbiguousError:
			ts, err := m.askOutcome(ctx, e)
			if err != nil {
				return err
			}
			if ts == 0 {
				if !m.renew() {
					return ErrNotCommitted
				}
				continue
			}
			t.meta.WriteTS = ts
		default:
			return err
		}
		m.finish(t.meta.WriteTS)
		t.db.metrics.OnePhase.Add(1)
		if len(foreign) > 0 {
			t.db.submit(cleanup{meta: detachedMeta(&t.meta), unlock: unlockOps(foreign, false)})
		}
		t.locks.forget()
		t.unregister()
		return nil
	}
	return &kv.RetryError{Reason: kv.RetryLockLost, RetryTS: t.db.cfg.Clock.Now()}
}

// checkReady asserts the preconditions of a commit protocol. Call it before sending the request that may commit the transaction, because
// that request cannot be taken back.
func (m *committer) checkReady(onePhase bool) {
	switch t := m.txn; {
	case t.meta.WriteTS < t.meta.ReadTS:
		invariant.Failf("%s commits at %s, below its snapshot at %s", t.meta.ID, t.meta.WriteTS, t.meta.ReadTS)
	case t.meta.Isolation == kv.Serializable && len(t.reads.lagging) > 0:
		invariant.Failf("%s commits with %d lagging reads (I12)", t.meta.ID, len(t.reads.lagging))
	case t.bulk.first != 0 || t.HasClaims() && !(onePhase && t.mayCommitUnverified()):
		invariant.Failf("%s commits with unverified claims or commit dependencies", t.meta.ID)
	case t.bulk.spilling != nil:
		invariant.Failf("%s commits before it has the answer of its spill", t.meta.ID)
	case onePhase && !t.stored.empty():
		invariant.Failf("%s commits in one phase, but has intents", t.meta.ID)
	}
}

// endTxn fills op with the operation that commits this transaction (kv.OpEndTxn). One range decides the outcome: the range of a written key
// that is called the anchor. If the transaction has no anchor yet, endTxn picks the first key in ops.
//
// If this node commits on behalf of another gateway, the anchor must lie within CommitPermit.Span. After a lost answer, that gateway looks
// for the outcome only in this span.
func (m *committer) endTxn(op *kv.Op, ops []kv.Op) {
	t, p := m.txn, &m.permitted
	if t.meta.Anchor == nil {
		for p.memo != nil && !p.Span.Contains(ops[0].Key) {
			ops = ops[1:]
		}
		t.meta.Anchor = ops[0].Key
		if ops[0].Kind == kv.OpEndTxn || ops[0].Key == nil {
			t.meta.Anchor = keys.SystemMin
		}
	}
	if p.memo != nil && !p.Span.Contains(t.meta.Anchor) {
		invariant.Failf("the anchor of %s is outside of its permit, so a revocation would miss the commit", t.meta.ID)
	}
	m.end = kv.EndTxn{
		Commit: true, ReadsComplete: true,
		SentAt: cmp.Or(p.At, t.db.cfg.Clock.Peek()), Deadline: t.deadline, Memo: p.memo,
	}
	if t.meta.Isolation == kv.Serializable {
		m.end.Reads = t.readSpans()
	}
	op.Kind, op.Key, op.End = kv.OpEndTxn, t.meta.Anchor, &m.end
}

// commitParallel commits in several ranges. It sends the intents together with a STAGING record that lists them. The transaction
// is committed when the record and all intents are durable, and no intent has a later timestamp than the record.
func (m *committer) commitParallel(ctx context.Context, late hlc.Timestamp) error {
	t := m.txn
	if t.buf.len() > inFlightMax {
		if m.permitted.memo != nil {
			return ErrNotCommitted // a heartbeat could create the record after the revocation
		}
		if err := t.spill(ctx); err != nil {
			return err
		}
	}
	if err := m.verifyLocks(ctx, nil, late); err != nil {
		return err
	}
	m.checkReady(false)
	n := t.buf.len()
	b := t.newBatch(n + 1)
	t.buf.fill(b.Ops)
	t.locks.relyOn(b.Ops[:n], false)
	t.locks.markExclusive(b.Ops[:n])
	m.endTxn(&b.Ops[n], b.Ops)
	m.end.Deadline = t.locks.commitDeadline(t.deadline)
	// The buffered writes become intents now. The intents must be resolved whatever the outcome is, so copy their keys to memory
	// that outlives the buffer.
	if t.stored.empty() {
		t.meta.Anchor = t.mem.copy(t.meta.Anchor)
		b.Ops[n].Key = t.meta.Anchor
	}
	inFlight := make([]kv.InFlightWrite, n)
	for i := range n {
		inFlight[i] = kv.InFlightWrite{Key: b.Ops[i].Key, Seq: b.Ops[i].Seq}
	}
	t.stored.addIntents(b.Ops[:n], &t.mem)
	m.end.Intents, m.end.InFlight = t.stored.spans(), inFlight
	staged := t.meta.WriteTS
	var contended, rest []keys.Key // keys for which other transactions wait, and all other keys
	for range commitMovesMax {
		t.db.metrics.CommitRounds.Add(1)
		if n > 0 {
			if m.staging == notStaged {
				m.staging = stagedOnce
			} else {
				m.staging = maybeComplete
			}
		}
		err := t.db.cfg.Sender.Send(ctx, b)
		if err != nil {
			if kv.IsAmbiguous(err) {
				return m.recover(ctx, err)
			}
			_, stale := errors.AsType[*kv.StaleCommitError](err)
			if onlyRecord := len(b.Ops) <= n; stale && onlyRecord {
				// The batch only moves the STAGING record, but the record is gone. So another transaction has decided the outcome, and may
				// have removed the intents. A new record could commit the transaction without them.
				return m.recover(ctx, &kv.AmbiguousError{Cause: err})
			}
			if stale && m.renew() {
				// The range has refused to create the transaction record, because its lease began after this commit request was sent. The
				// new leaseholder cannot tell such a request from a delayed copy of an old one. So send the whole batch again, with a new
				// send time. This is safe, because a range does not write an intent twice.
				staged = t.meta.WriteTS
				continue
			}
			return err
		}
		for i := range b.Ops {
			switch o := &b.Ops[i]; {
			case o.Kind == kv.OpEndTxn:
				staged = max(staged, o.TS) // the range of the record may have moved the commit, after verifying the reads
			case o.Found:
				contended = append(contended, o.Key)
			default:
				rest = append(rest, o.Key)
			}
		}
		if t.meta.WriteTS <= staged || n == 0 {
			m.finish(max(staged, t.meta.WriteTS))
			t.db.metrics.ParallelCommits.Add(1)
			untold := m.passOn(ctx, contended, false)
			m.cleanUp(ctx, n > 0, append(untold, m.passOn(ctx, rest, true)...))
			return nil
		}
		// A parallel commit succeeds only if no intent has a later timestamp than the STAGING record. Here a range has written an intent at
		// a later timestamp, say 25 instead of 20. So verify the reads at 25, and write the record again with 25. The intents stay.
		//
		// The STAGING record may also have been stored at a later timestamp than its range has reported. If no intent is above that
		// timestamp, the transaction has already committed. So from here on, an error does not prove that the commit has failed.
		m.staging = maybeComplete
		if t.meta.Isolation == kv.Serializable {
			if err := t.moveUp(ctx, t.meta.WriteTS, kv.RetryPushed, kv.Conflict{}); err != nil {
				return err
			}
		}
		staged = t.meta.WriteTS
		end := m.end
		b = t.newBatch(1)
		m.end = end
		m.end.Reads = nil
		if t.meta.Isolation == kv.Serializable {
			m.end.Reads = t.readSpans()
		}
		b.Ops[0] = kv.Op{Kind: kv.OpEndTxn, Key: t.meta.Anchor, End: &m.end}
	}
	return &kv.RetryError{Reason: kv.RetryPushed, RetryTS: t.db.cfg.Clock.Now()}
}

// passOnTimeout limits how long a commit spends on telling leaseholders that it has succeeded. The message lets transactions that wait for
// its rows continue sooner. Without it, they continue when the intents are resolved, so a timeout does no harm.
const passOnTimeout = 100 * time.Millisecond

// passOnMax is the maximum number of keys for which Txn.Commit itself announces the commit to the leaseholders on its own store, so that
// waiting transactions can continue early (committer.passOn). If there are more keys, the background cleanup announces the commit
// (finisher.go).
const passOnMax = 100

// passOn tells the leaseholders of the keys ks that the transaction has committed. Transactions that wait for these keys can then continue
// before the intents are resolved. On a contended row, each delay here holds up the whole queue. So Commit calls passOn itself before it
// returns, instead of leaving it to the background.
//
// If nearby is true, passOn only tells leaseholders on this store, which costs no message. It returns the keys whose leaseholders do not
// know of the commit yet. The background cleanup tells these leaseholders later (finisher.go).
func (m *committer) passOn(ctx context.Context, ks []keys.Key, nearby bool) (untold []keys.Key) {
	t := m.txn
	if len(ks) == 0 || nearby && len(ks) > passOnMax {
		return ks
	}
	ctx, cancel := context.WithTimeout(ctx, passOnTimeout)
	defer cancel()
	meta := t.meta
	meta.WriteTS = t.commitTS
	ops := make([]kv.Op, len(ks))
	for i, key := range ks {
		ops[i] = kv.Op{Kind: kv.OpCommitted, Key: key, PushTxn: &meta}
	}
	b := kv.Batch{GatewayNode: t.db.cfg.Node, Nearby: nearby, Ops: ops}
	if t.db.cfg.Sender.Send(ctx, &b) != nil {
		return ks
	}
	for i := range b.Ops {
		if !b.Ops[i].Found {
			untold = append(untold, ks[i])
		}
	}
	return untold
}
