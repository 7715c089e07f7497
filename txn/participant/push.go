package participant

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/txn/locktable"
)

// push asks for the status of the transaction b.Txn, whose lock or write blocks the request req. If that transaction has ended, push
// removes its lock or intent. It then also resolves the transaction's intents on any further keys that the caller passes. The caller holds
// no latches.
//
// The result passed is true if req is a read that need not wait for the writer any longer. This is so if the push has shown that the writer
// has ended, or that it will commit above the read's timestamp (progress.go).
//
// If a read is blocked by a large transaction (b.Txn.Spilled), b.Intent refers to a provisional version of that transaction, and not to a
// real intent (spills.go).
func (p *Participant) push(ctx context.Context, req *replica.Request, st *request, b locktable.Blocker, more ...keys.Key) (passed bool, err error) {
	// Stop waiting if this replica has lost its lease. If the range has lost its quorum, the blocking transaction cannot commit, and the
	// wait might never end.
	if err := p.r.CheckLease(ctx); err != nil {
		return false, err
	}
	if !b.Intent {
		switch state := p.coordinator(&b.Txn, b.Key); {
		case state == CoordinatorAlive:
			return false, nil
		case len(b.Txn.Anchor) > 0: // the record decides
		case state == CoordinatorEnded:
			p.releaseEnded(b.Txn.ID)
		case state == CoordinatorSilent:
			p.releaseSilent(ctx, b.Txn.ID)
		}
	}
	if p.cfg.Sender == nil || len(b.Txn.Anchor) == 0 {
		return false, nil
	}
	o := kv.Op{Kind: kv.OpPushTxn, Key: b.Txn.Anchor, PushTxn: &b.Txn, PushKind: kv.PushTouch}
	if b.Intent && st.pushTS != 0 {
		o.PushKind, o.TS = kv.PushTimestamp, st.pushTS
		p.r.Clock().Update(st.pushTS.Next()) // see "Pushing" in the package comment
	}
	batch := kv.Batch{Txn: pusher(req), Ops: []kv.Op{o}}
	if err := p.cfg.Sender.Send(ctx, &batch); err != nil {
		return false, ignorable(ctx, err)
	}
	r := &batch.Ops[0]
	switch r.TxnStatus {
	case kv.TxnCommitted, kv.TxnAborted:
		if b.Intent && b.Txn.Spilled {
			outcome := mvcc.Progress{Status: r.TxnStatus}
			if r.TxnStatus == kv.TxnCommitted {
				outcome.TS, outcome.IgnoredSeqs = r.Record.Txn.WriteTS, slices.Clone(r.Record.Txn.IgnoredSeqs)
			}
			return true, p.learn(ctx, b.Txn.ID, outcome)
		}
		return false, p.clear(ctx, b, more, spanAround(req, b.Key), r.TxnStatus, r.Record)
	case kv.TxnStaging:
		if !r.Found || r.Record == nil {
			return false, nil
		}
		rec, err := p.recover(ctx, r.Record)
		if err != nil || rec == nil {
			return false, ignorable(ctx, err)
		}
		if rec.Status.Final() {
			return false, p.clear(ctx, b, more, spanAround(req, b.Key), rec.Status, rec)
		}
	case kv.TxnPending, kv.TxnPrepared:
		if r.Record != nil && b.Intent {
			return p.movePrepared(ctx, req, r.Record, append([]keys.Key{b.Key}, more...))
		}
		if r.PushedTS != 0 && b.Intent {
			return true, p.learn(ctx, b.Txn.ID, mvcc.Progress{TS: st.pushTS.Next()})
		}
	}
	return false, nil
}

// movePrepared tries to move the commit timestamp of a prepared SERIALIZABLE transaction above the timestamp of a read, so that the
// read need not wait. It returns true if it has succeeded.
//
// The prepared transaction's own reads must be valid at the later timestamp. It has no coordinator any more, so the reader verifies them.
// The last parameter lists the keys of the transaction's uncommitted writes that block the read.
func (p *Participant) movePrepared(ctx context.Context, req *replica.Request, rec *kv.TxnRecord, met []keys.Key) (passed bool, err error) {
	above, first := stateOf(req).pushTS, &req.Batch.Ops[0]
	if first.Kind == kv.OpRefresh && req.Batch.Wait == kv.WaitError {
		return false, nil // req may itself come from kv.MovePrepared
	}
	switch to, err := kv.MovePrepared(ctx, p.cfg.Sender, rec, above); {
	case err != nil:
		return false, ignorable(ctx, err)
	case to != 0:
		return true, p.learn(ctx, rec.Txn.ID, mvcc.Progress{TS: above.Next()})
	}
	unordered := p.cfg.Unordered
	if unordered == nil || !unordered(met[0]) || first.Mode == kv.ScanHistory || first.Kind == kv.OpNoteRead {
		return false, nil
	}
	// The prepared transaction's commit timestamp cannot be pushed, so the reader would normally have to wait, perhaps for days. But
	// readers of these keys, such as those of the catalog, must never wait (Config.Unordered). So move only the intents on these keys above
	// the reader's timestamp, and leave the commit timestamp unchanged. This deliberately gives up SERIALIZABLE for these keys.
	t := rec.Txn
	t.WriteTS, met = above.Next(), slices.DeleteFunc(met, func(k keys.Key) bool { return !unordered(k) })
	return false, ignorable(ctx, p.resolve(ctx, &t, kv.TxnPending, t.WriteTS, met))
}

// pushersMax is the maximum number of pushes that one request sends at the same time.
const pushersMax = 32

// pushAll pushes the transactions of all intents that a scan has met, with one push for each transaction. A coordinator that has died, or
// has just committed many writes, can leave thousands of intents. Handling them one after the other would take minutes.
//
// It returns true if, for at least one transaction, the read now knows whether to use or to ignore its writes (see Participant.push).
func (p *Participant) pushAll(ctx context.Context, req *replica.Request, st *request, met []kv.Conflict) (passed bool, err error) {
	if len(met) == 1 {
		return p.push(ctx, req, st, locktable.Blocker{Key: met[0].Key, Txn: met[0].Holder, Intent: true})
	}
	more := make(map[kv.TxnID][]keys.Key)
	var first []kv.Conflict
	for i := range met {
		id := met[i].Holder.ID
		if _, ok := more[id]; ok {
			more[id] = append(more[id], met[i].Key)
			continue
		}
		more[id] = nil
		first = append(first, met[i])
	}
	var wg sync.WaitGroup
	slots := make(chan struct{}, pushersMax)
	errs, passes := make([]error, len(first)), make([]bool, len(first))
	for i := range first {
		slots <- struct{}{}
		wg.Go(func() {
			c := &first[i]
			passes[i], errs[i] = p.push(ctx, req, st, locktable.Blocker{Key: c.Key, Txn: c.Holder, Intent: true}, more[c.Holder.ID]...)
			<-slots
		})
	}
	wg.Wait()
	return slices.Contains(passes, true), errors.Join(errs...)
}

// coordinator asks the gateway of the transaction t whether it still runs it. A request of t that waits on this node is only a weak sign of
// life, because the requests of a paused gateway stay until its connection times out. So it counts only if there is no other answer.
func (p *Participant) coordinator(t *kv.TxnMeta, lock keys.Key) CoordinatorState {
	state := CoordinatorUnknown
	if f := p.cfg.Coordinator; f != nil {
		state = f(t, lock)
	}
	if state == CoordinatorUnknown && p.cfg.Graph.Waiting(t.ID) {
		return CoordinatorAlive
	}
	return state
}

// pusher returns a copy of the metadata of the request's transaction, to send with a push. A copy is needed because the reply to the push
// must not change the timestamps of the waiting request.
func pusher(req *replica.Request) *kv.TxnMeta {
	t := req.Batch.Txn
	if t == nil {
		return nil
	}
	c := *t
	return &c
}

// ignorable filters the error of a request to push a transaction or to resolve intents. It returns an error only if ctx has ended. Other
// errors are dropped, because the other range may just be unavailable. The blocked request then keeps waiting, and pushes again later.
func ignorable(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return nil
}

// clear removes the lock or intent b, whose transaction has ended. The parameter more lists other keys on which the request has met intents
// of the same transaction, and clear resolves these too. If the list is long, clear instead resolves all of the transaction's intents in
// span, which contains the listed keys.
func (p *Participant) clear(ctx context.Context, b locktable.Blocker, more []keys.Key, span keys.Span, status kv.TxnStatus, rec *kv.TxnRecord) error {
	if !b.Intent && !p.kept.has(b.Txn.ID, b.Key) && !p.r.Spills().IsPending(b.Txn.ID) {
		if rec != nil && status == kv.TxnCommitted {
			p.r.Clock().Update(rec.Txn.WriteTS)
		}
		p.releaseEnded(b.Txn.ID)
		return nil
	}
	t := b.Txn
	if rec != nil {
		t.WriteTS, t.Epoch, t.IgnoredSeqs = rec.Txn.WriteTS, rec.Txn.Epoch, rec.Txn.IgnoredSeqs
	}
	if len(more) < manyIntents {
		return ignorable(ctx, p.resolve(ctx, &t, status, 0, append(more, b.Key)))
	}
	return ignorable(ctx, p.resolveSpan(ctx, &t, status, span))
}

// manyIntents is a threshold for the cleanup after an ended transaction. If a scan has met this many intents of the transaction, there are
// probably many more. The scan then resolves all of that transaction's intents in the scanned span. Otherwise each new attempt of the scan
// would find and resolve only the next few.
const manyIntents = 200

// resolveSpan resolves the intents of a transaction in a span of this range.
func (p *Participant) resolveSpan(ctx context.Context, t *kv.TxnMeta, status kv.TxnStatus, span keys.Span) error {
	for start := span.Start; start != nil; {
		batch := kv.Batch{Ops: []kv.Op{{Kind: kv.OpResolveIntent, Key: start, EndKey: span.End, PushTxn: t, TxnStatus: status}}}
		if err := p.cfg.Sender.Send(ctx, &batch); err != nil {
			return err
		}
		start = batch.Ops[0].Resume
	}
	return nil
}

// spanAround is called after a request has met an intent on key. It returns the span in which the request may meet further intents, so that
// all of them can be resolved at once. If the key belongs to a scan, this is the span of that scan. If not, the span extends from key to
// the greatest single key in the batch.
func spanAround(req *replica.Request, key keys.Key) keys.Span {
	last := key
	for i := range req.Batch.Ops {
		o := &req.Batch.Ops[i]
		if s := o.Span(); s.End != nil && s.Contains(key) {
			return s
		}
		if o.EndKey == nil && bytes.Compare(o.Key, last) > 0 {
			last = o.Key
		}
	}
	return keys.Span{Start: key, End: keys.Next(last)}
}

// resolve resolves the intents of a transaction on the keys ks. The keys were in this range when the intents were found, but a split may
// have moved them since. If the transaction is still pending, its intents only move to a later timestamp. The parameter pushed is then the
// timestamp to which a reader has pushed the transaction (kv.Op.TS).
func (p *Participant) resolve(ctx context.Context, t *kv.TxnMeta, status kv.TxnStatus, pushed hlc.Timestamp, ks []keys.Key) error {
	here := !slices.ContainsFunc(ks, func(k keys.Key) bool { return !p.r.ContainsKey(k) })
	if !here {
		pushed = 0
	}
	batch := kv.Batch{Ops: make([]kv.Op, len(ks))}
	for i, key := range ks {
		batch.Ops[i] = kv.Op{Kind: kv.OpResolveIntent, Key: key, PushTxn: t, TxnStatus: status, TS: pushed}
	}
	if here {
		return p.r.Send(ctx, &batch)
	}
	return p.cfg.Sender.Send(ctx, &batch)
}

// recover decides a STAGING transaction whose coordinator seems to be dead. It commits the transaction if all in-flight writes exist, and
// aborts it otherwise. The abort is safe because the query for a missing write also prevents that write from counting later.
func (p *Participant) recover(ctx context.Context, rec *kv.TxnRecord) (*kv.TxnRecord, error) {
	commit := true
	for i := range rec.InFlight {
		w := &rec.InFlight[i]
		batch := kv.Batch{Ops: []kv.Op{{Kind: kv.OpQueryIntent, Key: w.Key, Seq: w.Seq, PushTxn: &rec.Txn}}}
		if err := p.cfg.Sender.Send(ctx, &batch); err != nil {
			return nil, err
		}
		if !batch.Ops[0].Found {
			commit = false
			break
		}
	}
	batch := kv.Batch{Ops: []kv.Op{{Kind: kv.OpRecoverTxn, Key: rec.Txn.Anchor, PushTxn: &rec.Txn, Commit: commit}}}
	if err := p.cfg.Sender.Send(ctx, &batch); err != nil {
		return nil, err
	}
	return batch.Ops[0].Record, nil
}

// moveRefused pushes the transaction whose uncommitted write has made this request's refresh fail. (A refresh verifies earlier reads.) If
// the push moves that transaction to a later commit timestamp, the next attempt of the refresh can succeed.
func (p *Participant) moveRefused(ctx context.Context, req *replica.Request, st *request) error {
	failed := st.refused
	st.refused = nil
	st.asked = append(st.asked, failed.Conflict.Holder.ID)
	_, err := p.pushAll(ctx, req, st, []kv.Conflict{failed.Conflict})
	return err
}

// waitUnlisted handles a request that is blocked by an intent, but does not wait in the lock table's queue. There are two cases:
//   - The request has NOWAIT. It pushes the intent's transaction only once, to find out whether that transaction has ended.
//   - The lock table was too full to add the intent. The request sleeps for Config.PushAfter, pushes the transaction, and tries again.
func (p *Participant) waitUnlisted(ctx context.Context, req *replica.Request, st *request, c *kv.Conflict) error {
	b := locktable.Blocker{Key: c.Key, Txn: c.Holder, Intent: true}
	if req.Batch.Wait == kv.WaitError {
		before := p.resolutions.Load()
		if passed, err := p.push(ctx, req, st, b); passed || err != nil {
			return err
		}
		if p.resolutions.Load() == before {
			return &kv.LockNotAvailableError{Conflict: *c}
		}
		return nil
	}
	timer := time.NewTimer(p.cfg.PushAfter)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	_, err := p.push(ctx, req, st, b)
	return err
}
