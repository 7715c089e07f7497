package txn

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// These constants limit how a coordinator asks for the outcome of a commit whose answer was lost.
const (
	// outcomeGrace is how long the coordinator keeps asking for the outcome of a commit after the statement was cancelled or has timed out.
	// It is long enough for an answer from a healthy range. It is deliberately too short for the election of a new leaseholder, because a
	// client that has cancelled should not wait that long.
	outcomeGrace = 75 * time.Millisecond
	// outcomePause is the pause before a request is repeated after its answer was lost, or after a question for a commit's outcome has
	// failed.
	outcomePause = 50 * time.Millisecond
)

// outcomeContext returns a context for asking about the outcome of a commit that was sent with ctx. The new context ends after
// Config.OutcomeWait, or outcomeGrace after ctx has ended, whichever comes first.
func (db *DB) outcomeContext(ctx context.Context) (context.Context, context.CancelFunc) {
	detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), db.cfg.OutcomeWait)
	return detached, kv.CancelAfter(ctx, outcomeGrace, cancel)
}

// withGrace returns a context for releasing locks, which a cancelled statement must do too. The new context ends concludeWait after ctx has
// ended. So a range without a quorum cannot keep the client from getting its error.
func withGrace(ctx context.Context) (context.Context, context.CancelFunc) {
	if ctx.Done() == nil {
		return ctx, func() {}
	}
	detached, cancel := context.WithCancel(context.WithoutCancel(ctx))
	return detached, kv.CancelAfter(ctx, concludeWait, cancel)
}

// rangeOutcome is a range's answer to the question whether a transaction has committed.
type rangeOutcome struct {
	status kv.TxnStatus
	ts     hlc.Timestamp // commit timestamp, if it has committed
	record *kv.TxnRecord // nil if there is none
}

// outcomeAt asks the ranges of a span for the outcome of a transaction (kv.OpQueryOutcome). The parameter sent is the time at which the
// transaction's last attempt to commit was sent.
func (db *DB) outcomeAt(ctx context.Context, span keys.Span, meta *kv.TxnMeta, sent hlc.Timestamp) (rangeOutcome, error) {
	b := kv.Batch{
		GatewayNode: db.cfg.Node,
		Ops:         []kv.Op{{Kind: kv.OpQueryOutcome, Key: span.Start, EndKey: span.End, PushTxn: meta, TS: sent}},
	}
	if err := db.cfg.Sender.Send(ctx, &b); err != nil {
		return rangeOutcome{}, err
	}
	o := &b.Ops[0]
	return rangeOutcome{o.TxnStatus, o.PushedTS, o.Record}, nil
}

// askOutcome asks for the outcome of the last one-phase commit, whose answer was lost. It returns the commit timestamp, or zero
// if the attempt has not committed and never will. If the range does not know the outcome or does not answer in time, askOutcome
// returns cause, the error of the commit.
func (m *committer) askOutcome(ctx context.Context, cause *kv.AmbiguousError) (hlc.Timestamp, error) {
	t := m.txn
	t.db.metrics.OutcomeQueries.Add(1)
	ctx, cancel := t.db.outcomeContext(ctx)
	defer cancel()
	meta := detachedMeta(&t.meta)
	for {
		out, err := t.db.outcomeAt(ctx, keys.Span{Start: meta.Anchor}, &meta, m.end.SentAt)
		if err != nil {
			if kv.Sleep(ctx, outcomePause) != nil {
				return 0, cause
			}
			continue
		}
		switch out.status {
		case kv.TxnCommitted:
			return out.ts, nil
		case kv.TxnPending:
			return 0, nil
		case kv.TxnAborted:
			if out.record != nil {
				return 0, &kv.TxnAbortedError{ID: meta.ID, Reason: "it was aborted by another transaction"}
			}
			return 0, nil
		}
		return 0, cause
	}
}
