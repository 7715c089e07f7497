package txn

import (
	"context"
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// recover finds out whether a parallel commit has taken effect, after the answer to one of its requests was lost. It does the same as
// another transaction that meets the intents:
//  1. Ask the range of the transaction record. If the record does not exist, the question prevents its later creation.
//  2. If the record is PENDING, abort it. If it is STAGING, ask whether each write that it lists has arrived. The question prevents a
//     missing write from counting later.
//  3. Commit a STAGING record if all writes have arrived, and abort it otherwise.
//
// If the outcome stays unknown, recover returns the error of the commit (cause).
func (m *committer) recover(ctx context.Context, cause error) error {
	t := m.txn
	meta := detachedMeta(&t.meta)
	switch out := t.db.finalOutcome(ctx, keys.Span{Start: meta.Anchor}, &meta, m.end.SentAt); out.status {
	case kv.TxnCommitted:
		t.meta.WriteTS = out.ts
		m.finish(out.ts)
		t.db.metrics.ParallelCommits.Add(1)
		untold := make([]keys.Key, len(t.stored.intents))
		for i, s := range t.stored.intents {
			untold[i] = s.Start
		}
		m.cleanUp(ctx, false, untold)
		return nil
	case kv.TxnAborted:
		t.abandon()
		return &kv.TxnAbortedError{ID: meta.ID, Reason: "its commit did not reach all ranges"}
	}
	return cause
}

// finalOutcome asks the ranges of a span whether a transaction has committed, and forces a decision if its record is PENDING or STAGING.
// After errors, it tries again until Config.OutcomeWait has passed, and then returns the status kv.TxnUnknown.
func (db *DB) finalOutcome(ctx context.Context, span keys.Span, meta *kv.TxnMeta, sent hlc.Timestamp) rangeOutcome {
	db.metrics.OutcomeQueries.Add(1)
	ctx, cancel := db.outcomeContext(ctx)
	defer cancel()
	for {
		out, err := db.outcomeAt(ctx, span, meta, sent)
		if err == nil {
			out, err = db.decide(ctx, meta, out)
		}
		if err == nil {
			return out
		}
		if kv.Sleep(ctx, outcomePause) != nil {
			return rangeOutcome{status: kv.TxnUnknown}
		}
	}
}

// decide forces the outcome of a transaction whose record is not final. It aborts a PENDING record, and runs the recovery of a parallel
// commit for a STAGING record. It returns any other outcome unchanged.
func (db *DB) decide(ctx context.Context, meta *kv.TxnMeta, out rangeOutcome) (rangeOutcome, error) {
	record := out.record
	switch out.status {
	case kv.TxnStaging:
		var err error
		if record, err = db.recoverStaging(ctx, record); err != nil {
			return out, err
		}
	case kv.TxnPending:
		push := kv.Batch{
			GatewayNode: db.cfg.Node,
			Ops:         []kv.Op{{Kind: kv.OpPushTxn, Key: record.Txn.Anchor, PushTxn: meta, PushKind: kv.PushAbort}},
		}
		if err := db.cfg.Sender.Send(ctx, &push); err != nil {
			return out, err
		}
		record = push.Ops[0].Record
	default:
		return out, nil
	}
	if record == nil || !record.Status.Final() {
		return out, errUndecided
	}
	return rangeOutcome{status: record.Status, ts: record.Txn.WriteTS, record: record}, nil
}

var errUndecided = errors.New("txn: the record was not decided")

// recoverStaging commits a STAGING record if all its in-flight writes exist, and aborts it otherwise. It returns the resulting record.
func (db *DB) recoverStaging(ctx context.Context, record *kv.TxnRecord) (*kv.TxnRecord, error) {
	header := kv.Header{GatewayNode: db.cfg.Node}
	commit := true
	if n := len(record.InFlight); n > 0 {
		query := kv.Batch{Header: header, Ops: make([]kv.Op, n)}
		for i, w := range record.InFlight {
			query.Ops[i] = kv.Op{Kind: kv.OpQueryIntent, Key: w.Key, Seq: w.Seq, PushTxn: &record.Txn}
		}
		if err := db.cfg.Sender.Send(ctx, &query); err != nil {
			return nil, err
		}
		for i := range query.Ops {
			commit = commit && query.Ops[i].Found
		}
	}
	decide := kv.Batch{
		Header: header,
		Ops:    []kv.Op{{Kind: kv.OpRecoverTxn, Key: record.Txn.Anchor, PushTxn: &record.Txn, Commit: commit}},
	}
	if err := db.cfg.Sender.Send(ctx, &decide); err != nil {
		return nil, err
	}
	return decide.Ops[0].Record, nil
}

func asAborted(err error) (*kv.TxnAbortedError, bool) {
	return errors.AsType[*kv.TxnAbortedError](err)
}
