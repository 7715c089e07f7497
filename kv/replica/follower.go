package replica

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/raftgroup"
)

// This file serves reads of the past without the lease. DESIGN.md shows why their results are correct (I15).

const (
	// closeLagMin is the least age of a timestamp that is closed. Shorter transactions never notice closed timestamps.
	closeLagMin = time.Second
	// closeStep is the least distance between two timestamps that a follower asks to close for one table.
	closeStep = 250 * time.Millisecond
	// closeTimeout limits a request to close a timestamp.
	closeTimeout = 5 * time.Second
	// closedTablesMax is the number of tables for which a replica remembers closed timestamps. Beyond it, it forgets all.
	closedTablesMax = 1024
)

// promise is a leaseholder's answer to a kv.OpClose. All writes in span at or below ts are in the log up to index.
type promise struct {
	span  keys.Span
	ts    hlc.Timestamp
	index raftgroup.Index
}

// promiseOf returns the promise in the result of a kv.OpClose.
func promiseOf(o *kv.Op) promise {
	return promise{span: o.Span(), ts: o.TS, index: raftgroup.Index(o.Result)}
}

// closedFor returns the closed timestamp for the keys of o, or zero.
func (p *promise) closedFor(o *kv.Op) hlc.Timestamp {
	if !p.span.Contains(o.Key) || bytes.Compare(o.EndKey, p.span.End) > 0 {
		return 0
	}
	return p.ts
}

// closedTable has the promises for the part of one table that is in the range. Replica.mu guards it.
type closedTable struct {
	// usable is a promise whose index the replica has applied. next, if its index is not zero, still waits for that.
	usable, next promise
	// asked is the last timestamp that the replica has asked to close. asking says that the answer has not arrived yet.
	asked  hlc.Timestamp
	asking bool
}

// followerMayServe reports whether the batch is a read that needs no lease once its timestamp is closed.
func followerMayServe(b *kv.Batch) bool {
	return b.AnyReplica && b.Txn != nil && b.Txn.UncertaintyLimit <= b.Txn.ReadTS && kv.PlainReads(b.Ops)
}

// readAsFollower serves the batch if its timestamp is closed. Otherwise, it returns a NotLeaseholderError. It never waits.
func (r *Replica) readAsFollower(ctx context.Context, b *kv.Batch) (err error) {
	shape := r.shape.Load()
	if err := r.checkBounds(b); err != nil {
		return err
	}
	closed, noIntents := r.isClosed(b)
	if !closed {
		return r.notLeaseholder(r.Lease())
	}
	req := newRequest(r, b)
	defer req.recycle()
	req.ReadTS, req.NoIntents, req.Spills = b.Txn.ReadTS, noIntents, r.Spills()
	if !noIntents {
		// Without latches, an intent could become a version between the look-up of intents and that of versions.
		req.snapshot = r.cfg.Engine.NewSnapshot()
		defer req.snapshot.Close()
	}
	err = r.evaluate(ctx, req)
	// The leaseholder must answer if the read has met an intent, or if data may have been removed before the read saw it.
	if _, met := errors.AsType[*kv.IntentError](err); met ||
		shape%2 != 0 || r.shape.Load() != shape || r.refuse.Load() != nil || req.ReadTS <= r.GCThreshold() {
		err = r.notLeaseholder(r.Lease())
	}
	r.p.Finish(req, err)
	if f := r.cfg.Hooks.FollowerRead; f != nil && err == nil {
		f()
	}
	return err
}

// reshape makes reads without the lease fail until done is called. The caller is about to remove or replace data of the replica.
func (r *Replica) reshape() (done func()) {
	r.shape.Add(1)
	return func() { r.shape.Add(1) }
}

// isClosed reports whether the replica has applied all writes that the batch can see. noIntents says that none of them is an
// intent. If a closed timestamp is missing or will soon be too old, isClosed asks for a later one in the background.
func (r *Replica) isClosed(b *kv.Batch) (closed, noIntents bool) {
	ts := b.Txn.ReadTS
	target := closeTarget(ts, r.cfg.Clock.Now())
	soon := ts.Add(target.Sub(ts) / 2)
	var missing map[uint32]*closedTable
	closed = true
	r.mu.Lock()
	for i := range b.Ops {
		table, _, ok := keys.DecodeTable(b.Ops[i].Key)
		if !ok {
			closed = false
			break
		}
		t := r.closedTableLocked(table)
		until := t.usable.closedFor(&b.Ops[i])
		closed = closed && (ts <= until || until != 0 && invariant.Mutated(invariant.IgnoreClosed))
		if target >= ts && until < soon && !t.asking && t.next.index == 0 && target >= t.asked.Add(closeStep) {
			t.asked, t.asking = target, true
			if missing == nil {
				missing = make(map[uint32]*closedTable)
			}
			missing[table] = t
		}
	}
	noIntents = r.mu.state.stats.Intents == 0
	r.mu.Unlock()
	if f := r.cfg.Hooks.Background; f != nil {
		for table, t := range missing {
			f(func(ctx context.Context, s kv.Sender) { r.askToClose(ctx, s, table, t, target) })
		}
	}
	return closed, noIntents
}

// closeTarget returns the timestamp to close for a read at ts. It is halfway to the present. A later one would serve further reads
// for longer, and an earlier one would move the commits of fewer writers.
func closeTarget(ts, now hlc.Timestamp) hlc.Timestamp {
	return min(ts.Add(now.Sub(ts)/2), now.Add(-closeLagMin))
}

// closedTableLocked returns the promises for a table at the applied index.
func (r *Replica) closedTableLocked(table uint32) *closedTable {
	t := r.mu.closed[table]
	if t == nil {
		if r.mu.closed == nil || len(r.mu.closed) >= closedTablesMax {
			r.mu.closed = make(map[uint32]*closedTable)
		}
		t = new(closedTable)
		r.mu.closed[table] = t
	}
	if t.next.index != 0 && t.next.index <= r.mu.state.index {
		t.usable, t.next = t.next, promise{}
	}
	if t.usable.index > r.mu.state.index {
		invariant.Failf("replica: %s relies on entry %d, but has applied only %d (I15)", r.cfg.RangeID, t.usable.index, r.mu.state.index)
	}
	return t
}

// askToClose asks the leaseholder to close ts for a table, and stores the promise in t. After a failure, a later read asks again.
func (r *Replica) askToClose(ctx context.Context, s kv.Sender, table uint32, t *closedTable, ts hlc.Timestamp) {
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	span, ok := tableSpan(r.desc.Load(), table)
	b := kv.Batch{Header: kv.Header{ReadTS: ts}, Ops: []kv.Op{{Kind: kv.OpClose, Key: span.Start, EndKey: span.End}}}
	// After a split or merge, another range may answer. Its index means nothing here.
	ok = ok && s.Send(ctx, &b) == nil && b.RangeID == r.cfg.RangeID
	r.mu.Lock()
	defer r.mu.Unlock()
	t.asking = false
	if ok {
		t.next = promiseOf(&b.Ops[0])
	}
}

// noteTables remembers the tables of a batch that the leaseholder serves although a follower could. See closeBeforeTransfer.
func (r *Replica) noteTables(b *kv.Batch) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for i := range b.Ops {
		if table, _, ok := keys.DecodeTable(b.Ops[i].Key); ok {
			r.closedTableLocked(table)
		}
	}
}

// closeBeforeTransfer closes a timestamp for each table in mu.closed. A leaseholder serves follower reads without promises, but it
// needs them once a transfer begins. Without this step, these reads would wait for the next leaseholder.
func (r *Replica) closeBeforeTransfer(ctx context.Context) {
	r.mu.Lock()
	known := maps.Clone(r.mu.closed)
	r.mu.Unlock()
	d := r.desc.Load()
	b := kv.Batch{Header: kv.Header{ReadTS: r.cfg.Clock.Now().Add(-closeLagMin), Wait: kv.WaitError}}
	var tables []*closedTable
	for _, table := range slices.Sorted(maps.Keys(known)) {
		if span, ok := tableSpan(d, table); ok {
			b.Ops = append(b.Ops, kv.Op{Kind: kv.OpClose, Key: span.Start, EndKey: span.End})
			tables = append(tables, known[table])
		}
	}
	// A failure must not prevent the transfer. It only sends some reads to the next leaseholder.
	if len(b.Ops) == 0 || !r.IsLeaseholder() || r.Send(ctx, &b) != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, t := range tables {
		t.next = promiseOf(&b.Ops[i])
	}
}

// tableSpan returns the part of a table that is in the range. ok is false if there is none.
func tableSpan(d *kv.RangeDescriptor, table uint32) (span keys.Span, ok bool) {
	prefix := keys.TablePrefix(nil, table)
	span = keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}
	if bytes.Compare(span.Start, d.Start) < 0 {
		span.Start = d.Start
	}
	if bytes.Compare(span.End, d.End) > 0 {
		span.End = d.End
	}
	return span, bytes.Compare(span.Start, span.End) < 0
}
