package txn

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// jointWritesMax is the maximum number of writes in a joint commit, which commits in several ranges of one store without intents. The size
// is limited because the commit holds the latches of all its keys until all its ranges have applied the writes.
const jointWritesMax = 16_000

// commitJointly tries to commit writes in several ranges with one request and without intents. This works if one store leads all these
// ranges ("Joint commits" in DESIGN.md). The batch b has the writes and the commit, as for a one-phase commit. If the ranges are on several
// stores, or if the commit needs intents for another reason, commitJointly returns a *kv.CrossRangeError.
func (m *committer) commitJointly(ctx context.Context, b *kv.Batch, late hlc.Timestamp) error {
	t, writes := m.txn, b.Ops[:len(b.Ops)-1]
	if t.opts.NoJointCommit || len(writes) > jointWritesMax {
		return &kv.CrossRangeError{}
	}
	m.end.Joint = true
	err := t.db.cfg.Sender.Send(ctx, b)
	if cross, ok := err.(*kv.CrossRangeError); ok && cross.Within != nil { // some locks are on other stores
		if err := m.verifyLocks(ctx, nil, late); err != nil {
			return err
		}
		m.end.Deadline, m.end.Locks = t.locks.commitDeadline(t.deadline), t.locks.on(writes)
		err = t.db.cfg.Sender.Send(ctx, b)
	}
	if _, stale := err.(*kv.StaleCommitError); stale && m.permitted.memo == nil {
		return &kv.CrossRangeError{}
	}
	if kv.IsAmbiguous(err) {
		return m.recoverJoint(ctx, writes, err)
	}
	if err != nil {
		return err
	}
	c := cleanup{meta: detachedMeta(&t.meta), status: kv.TxnCommitted, explicit: true}
	for _, w := range m.end.InFlight {
		c.intents = append(c.intents, keys.Span{Start: keys.Clone(w.Key)})
	}
	if len(m.end.Locks) == len(t.locks.keys) {
		t.locks.forget() // the commit has released them
	}
	m.finishJoint()
	if len(c.intents) > 0 {
		t.db.enqueue(t.db.finisher.resting, c)
	}
	return nil
}

// finishJoint marks the transaction as committed at its write timestamp, after a commit in several ranges of one store has succeeded. It
// releases the remaining locks in the background.
func (m *committer) finishJoint() {
	t := m.txn
	m.finish(t.meta.WriteTS)
	t.db.metrics.CommitRounds.Add(1)
	t.db.metrics.JointCommits.Add(1)
	t.releaseAsync()
}

// recoverJoint handles the lost answer to a joint commit, which commits in several ranges of one store without intents. It finds out
// whether the commit has taken effect, and starts the cleanup. If the outcome stays unknown, it returns the error of the commit (cause).
//
// The cleanup must remove a small record (a receipt) that the commit has left in each range, under its first written key there. The
// coordinator does not know which keys these are, because it does not know the boundaries of the ranges. So the cleanup sends an
// OpResolveIntent for every written key.
func (m *committer) recoverJoint(ctx context.Context, writes []kv.Op, cause error) error {
	t := m.txn
	c := cleanup{meta: detachedMeta(&t.meta), intents: make([]keys.Span, len(writes))}
	for i := range writes {
		c.intents[i].Start = keys.Clone(writes[i].Key)
	}
	out := t.db.finalOutcome(ctx, keys.Span{Start: c.meta.Anchor}, &c.meta, m.end.SentAt)
	switch c.status = out.status; c.status {
	case kv.TxnCommitted:
		t.meta.WriteTS, c.meta.WriteTS = out.ts, out.ts
		m.finishJoint()
		t.db.submit(c)
		return nil
	case kv.TxnAborted:
		t.abandon()
		t.db.submit(c)
		return &kv.TxnAbortedError{ID: t.meta.ID, Reason: "its commit did not reach all ranges"}
	}
	return cause
}
