package participant

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tscache"
)

// evaluation is one attempt to execute a batch.
type evaluation struct {
	p   *Participant
	req *replica.Request
	b   *kv.Batch
	st  *request
	c   *mvcc.Cursor
	// w is the storage batch that collects the request's writes. It is nil until the first write. The flag named indexed is true if the
	// request's cursor also reads the writes in this batch.
	w       *storage.Batch
	indexed bool
	// spansRead caches the highest timestamp at which anybody has read the spans that this request deletes, according to the timestamp
	// cache (deletedRead).
	spansRead hlc.Timestamp
	budget    kv.ReadBudget
	// together is true if the batch records all its reads in the timestamp cache as one covering span, instead of one entry for each read
	// (manyLookups).
	together bool
	// spanIntents counts the intents that this batch has resolved with operations on spans. maxResolve limits this number.
	spanIntents int
	// alive is true once the request has checked that its transaction has not ended (checkAlive). One check is enough for all writes of the
	// batch, because the request holds the latches of all its keys.
	alive bool
	// noLaterReads is true if the timestamp cache is known to hold no read that would push a write of this batch above the transaction's
	// write timestamp. The writes then need not look up each key in the cache (aboveReads).
	noLaterReads bool
	// recordStatus is the status of the transaction record that the last call of readRecord has found. A missing record counts as pending.
	recordStatus kv.TxnStatus
}

// Evaluate implements replica.Evaluator.
func (p *Participant) Evaluate(ctx context.Context, req *replica.Request) error {
	b := req.Batch
	if len(b.Ops) == 1 && b.Ops[0].Kind == kv.OpGet && b.Ops[0].Lock == kv.LockNone && b.Ops[0].MaxBytes == 0 {
		return p.pointGet(req, &b.Ops[0])
	}
	st := stateOf(req)
	st.begin(b)
	e := evaluation{p: p, req: req, b: b, st: st, budget: kv.NewReadBudget(b.MaxRows, b.MaxBytes)}
	for i := range b.Ops {
		e.budget.AddShare(&b.Ops[i])
	}
	var err error
	if end := b.OnePhaseCommit(); end != nil {
		e.c = p.cursor(req, p.r.Engine())
		if err = e.survey(); err == nil {
			err = e.onePhase(end)
		}
		if err == nil {
			e.maybeReleaseEarly()
		}
	} else {
		if mixed(b) {
			// Later operations must see the writes of earlier ones.
			e.w, e.indexed = req.IndexedWrites(), true
			e.c = p.cursor(req, e.w)
		} else {
			e.c = p.cursor(req, req.Reader())
			e.together = req.Cache != nil && manyLookups(b)
			e.c.ExpectsKeys = e.together && req.NoIntents
			if !e.c.ExpectsKeys {
				err = e.survey()
			}
		}
		for i := range b.Ops {
			if err != nil {
				break
			}
			if err = ctx.Err(); err != nil {
				break
			}
			if f := b.Ops[i].Filter; f != nil {
				f.Within(ctx)
			}
			if err = e.op(i); err != nil {
				break
			}
		}
	}
	if e.together && err == nil {
		last := b.Ops[len(b.Ops)-1].Span()
		if last.End == nil {
			last.End = keys.Next(last.Start)
		}
		req.Cache.AddSpan(b.Ops[0].Key, last.End, e.readUpTo(), e.reader())
	}
	req.Filtered += e.c.Filtered
	if closeErr := e.c.Close(); err == nil {
		err = closeErr
	}
	if ie, ok := err.(*kv.IntentError); ok {
		return e.conflict(ie)
	}
	return err
}

// mixed reports whether an operation of the batch may have to see the writes of an earlier operation of the same batch. That is expensive,
// because the storage engine needs a new iterator after each write. It is not needed if the batch only writes, in ascending order of keys,
// as most commits, intent resolutions and index backfills do.
func mixed(b *kv.Batch) bool {
	var last keys.Key // last written key, or end of the last written span
	point := false    // last is a key, not the end of a span
	for i := range b.Ops {
		o := &b.Ops[i]
		switch o.Kind.RowUse() {
		case kv.WritesRow, kv.ResolvesRows:
			if c := bytes.Compare(o.Key, last); last != nil && (c < 0 || c == 0 && point) {
				return true
			}
			last, point = o.Key, o.EndKey == nil
			if !point {
				last = o.EndKey
			}
		case kv.SeesRows:
			if last != nil {
				return true
			}
		}
	}
	return false
}

// isSpilledConflict reports whether err is a *kv.IntentError for a provisional version that a large transaction has stored before its
// commit (spills.go), rather than for an intent.
func isSpilledConflict(err error) bool {
	ie, ok := err.(*kv.IntentError)
	return ok && ie.Intents[0].Holder.Spilled
}

// conflict decides what a request does after it has met uncommitted writes of other transactions. The request either pushes the writers at
// once, or waits in the lock table's queue for the first intent. This method only stores the choice, and normally returns
// replica.ErrConflict. Participant.Wait then carries it out.
func (e *evaluation) conflict(ie *kv.IntentError) error {
	st, req := e.st, e.req
	if req.Cache == nil {
		return ie
	}
	// Choose between waiting for the writer and pushing it. Most intents belong to transactions that are just committing, so a short wait
	// is cheaper than a push. But push at once if the writer will probably run for long. That is so for a large transaction that stores its
	// writes before its commit (kv.TxnMeta.Spilled), and for a writer that a reader has already had to push.
	first := &ie.Intents[0]
	if _, slow := e.p.progress.load()[first.Holder.ID]; isSpilledConflict(ie) || slow && st.pushTS != 0 && st.waitingSince == 0 {
		st.undecided = ie.Intents
		return replica.ErrConflict
	}
	for i := range ie.Intents {
		e.p.locks.AddDiscovered(ie.Intents[i].Key, &ie.Intents[i].Holder)
	}
	if st.pushTS != 0 && e.p.committedFor(&mvcc.Intent{Key: first.Key, Txn: first.Holder}) != nil {
		// The intents' transaction has committed since the read met them, so there is nothing to wait for. Remove the entries for these
		// intents from the lock table, and read again.
		for i := range ie.Intents {
			if c := &ie.Intents[i]; e.p.committedFor(&mvcc.Intent{Key: c.Key, Txn: c.Holder}) != nil {
				e.p.locks.ReleaseKey(c.Holder.ID, c.Key)
			}
		}
		return replica.ErrConflict
	}
	if e.b.Wait == kv.WaitError {
		st.intent = first // only check whether the holder has ended
		return replica.ErrConflict
	}
	id := st.identity(req)
	queued, err := e.p.locks.Watch(&st.waiter, first.Key, id)
	if err != nil {
		return err
	}
	if !queued {
		st.intent = first // the lock table is full
		return replica.ErrConflict
	}
	st.waiting = true
	if len(ie.Intents) > 1 {
		st.met = ie.Intents
	}
	return replica.ErrConflict
}

// withNext extends the IntentError of the batch's operation i. It adds the intents that the same transaction has on the keys of the
// following operations, so that the request can handle all of them together. A dead coordinator can leave thousands of intents, and
// handling them one after the other would take minutes.
func (e *evaluation) withNext(i int, err error) error {
	ie, ok := err.(*kv.IntentError)
	if !ok {
		return err
	}
	for k := i + 1; k < len(e.b.Ops); k++ {
		o := &e.b.Ops[k]
		if o.Kind != kv.OpGet && o.Kind != kv.OpPut && o.Kind != kv.OpDelete || e.st.passed[k] != 0 || len(ie.Intents) > manyIntents {
			break
		}
		next, err := mvcc.GetIntent(e.c, o.Key)
		if err != nil {
			return err
		}
		if next == nil || next.Txn.ID != ie.Intents[0].Holder.ID || len(next.Writes) == 0 {
			break
		}
		ie.Intents = append(ie.Intents, next.Conflict())
	}
	return ie
}

// reader returns the transaction id under which the timestamp cache records this request's reads. It is zero outside of transactions.
func (e *evaluation) reader() (id kv.TxnID) {
	if t := e.b.Txn; t != nil {
		id = t.ID
	}
	return id
}

// write returns the storage batch that collects the request's writes, and creates it if necessary.
func (e *evaluation) write() *storage.Batch {
	if e.w == nil {
		e.w = e.req.Writes()
	}
	return e.w
}

// wrote makes the latest write visible to the later operations of the batch, if they need to see it. Call it after each write.
func (e *evaluation) wrote() error {
	if e.indexed {
		return e.c.Refresh()
	}
	return nil
}

// readOptions sets the options for a read at ts.
func (e *evaluation) readOptions(o *mvcc.ReadOptions, ts hlc.Timestamp) {
	*o = mvcc.ReadOptions{TS: ts, Txn: e.b.Txn, NoIntents: e.req.NoIntents && !e.indexed, Inconsistent: e.b.Inconsistent}
	if t := e.b.Txn; t != nil && ts != hlc.Max {
		o.UncertaintyLimit = e.p.r.Uncertain(e.req)
	} else if t != nil {
		o.Snapshot = e.horizon()
	}
}

// pointGet is the fast path for a batch that consists of one OpGet without a lock.
func (p *Participant) pointGet(req *replica.Request, o *kv.Op) error {
	b := req.Batch
	st := stateOf(req)
	c, opt := p.cursor(req, req.Reader()), &st.get
	*opt = mvcc.ReadOptions{TS: req.ReadTS, Txn: b.Txn, NoIntents: req.NoIntents, Inconsistent: b.Inconsistent}
	var id kv.TxnID
	if t := b.Txn; t != nil {
		opt.UncertaintyLimit = p.r.Uncertain(req)
		id = t.ID
	}
	res, err := c.Get(o.Key, opt)
	if err == nil {
		new(kv.ReadBudget).Answer(o, res.Value, res.Found, res.TS) // the operation has no limit
		if req.Cache != nil {
			e := evaluation{p: p, req: req, b: b, st: st}
			req.Cache.AddPoint(o.Key, e.readUpTo(), id)
		}
	}
	if closeErr := c.Close(); err == nil {
		err = closeErr
	}
	if ie, ok := err.(*kv.IntentError); ok {
		e := evaluation{p: p, req: req, b: b, st: st}
		st.pushTS = e.outOfTheWay()
		return e.conflict(ie)
	}
	return err
}

// op evaluates operation i.
func (e *evaluation) op(i int) error {
	o := &e.b.Ops[i]
	switch o.Kind {
	case kv.OpGet:
		if err := e.get(i, o); err != nil || o.Lock == kv.LockNone {
			return err
		}
		return e.reportChanges(o)
	case kv.OpScan:
		return e.scan(i, o)
	case kv.OpPut, kv.OpDelete:
		if e.b.Txn != nil {
			return e.storeWrite(i, o)
		}
		return e.writeWithoutTxn(o, o.Value, o.Kind == kv.OpDelete)
	case kv.OpIncrement:
		return e.increment(o)
	case kv.OpCompareAndPut:
		return e.compareAndPut(o)
	case kv.OpPutRows:
		return e.putRows(o)
	case kv.OpFill:
		return e.fill(o)
	case kv.OpNoteRead:
		return e.noteRead(o)
	case kv.OpLastRead:
		return e.lastRead(o)
	case kv.OpDeleteRange:
		return e.deleteRange(o)
	case kv.OpRefresh:
		return e.refresh(o)
	case kv.OpVerifyLock:
		return e.verifyLock(o)
	case kv.OpEndTxn:
		return e.endTxn(o)
	case kv.OpHeartbeatTxn:
		return e.heartbeat(o)
	case kv.OpPushTxn:
		return e.pushTxn(o)
	case kv.OpQueryTxn:
		return e.queryTxn(o)
	case kv.OpQueryIntent:
		return e.queryIntent(o)
	case kv.OpQueryOutcome:
		return e.queryOutcome(o)
	case kv.OpRecoverTxn:
		return e.recoverTxn(o)
	case kv.OpResolveIntent:
		return e.resolveIntent(o)
	case kv.OpUnlock:
		if e.b.Txn == nil {
			return errNeedsTxn
		}
		e.p.unlock(e.b.Txn, o)
		return nil
	case kv.OpCommitted:
		return e.releaseCommitted(o)
	case kv.OpGC:
		return e.gc(o)
	case kv.OpClear:
		return e.clear(o)
	case kv.OpKeepLock:
		return e.keepLock(o)
	case kv.OpRollBack:
		return e.rollBack()
	case kv.OpQueryWrites:
		return e.queryWrites(o)
	case kv.OpTidy:
		return e.tidy(o)
	case kv.OpClose:
		return e.closeSpan(o)
	}
	return fmt.Errorf("%w: %v", errNoEvaluation, o.Kind)
}

var errNoEvaluation = errors.New("participant: the operation has no evaluation")

var errNeedsTxn = errors.New("participant: the operation needs a transaction")

// horizon returns the timestamp above which a non-locking read can ignore intents. This is the end of the read's uncertainty interval on
// this node, or its read timestamp if that is later.
func (e *evaluation) horizon() hlc.Timestamp {
	if e.b.Txn != nil {
		return max(e.req.ReadTS, e.p.r.Uncertain(e.req))
	}
	return e.req.ReadTS
}

// outOfTheWay returns the timestamp above which this read must push a writer, so that the read can ignore that writer's uncommitted writes.
//
// The writer must commit above the read's uncertainty interval on this node. But the end of this interval can move forward before the read
// tries again (replica.WrittenBefore), and the read would then need a second push. To avoid this, outOfTheWay pushes further than is needed
// now: to the present time, but not beyond the transaction's UncertaintyLimit. See "Pushing" in the package comment.
func (e *evaluation) outOfTheWay() hlc.Timestamp {
	ts, clock := e.horizon(), e.p.r.Clock()
	if t := e.b.Txn; t != nil {
		ts = max(ts, min(t.UncertaintyLimit, clock.Now()))
	}
	return ts
}

// readUpTo returns the timestamp at which the timestamp cache records a non-locking read. Usually, this is the timestamp of the snapshot.
//
// Suppose that the snapshot is 10, and that its uncertainty interval ends at 12. If the read is recorded at 10, another transaction can
// still write the key at 11. The next read of the key would then be uncertain, and could force the reader to restart. Recording the read at
// 12 prevents this.
//
// So two kinds of reads are recorded at the end of the uncertainty interval: all reads at REPEATABLE READ, and the first read of any
// transaction (kv.Header.Fresh). The later reads of a SERIALIZABLE transaction are recorded at its snapshot. A later timestamp would push
// the transaction's own writes above its snapshot, and its commit would then need a refresh.
func (e *evaluation) readUpTo() hlc.Timestamp {
	t := e.b.Txn
	if t == nil || t.Isolation != kv.RepeatableRead && !e.b.Fresh {
		return e.req.ReadTS
	}
	ts := e.horizon()
	if !e.b.Fresh {
		t.WriteTS = max(t.WriteTS, ts) // move the commit timestamp now instead of at commit
	}
	return ts
}

// scan evaluates an OpScan.
func (e *evaluation) scan(i int, o *kv.Op) error {
	if o.Rows == nil {
		o.Rows = new(kv.Rows)
	}
	// Remove the rows of an earlier attempt.
	o.Rows.Buf, o.Rows.Count = o.Rows.Buf[:e.st.bases[i].buf], e.st.bases[i].count
	return e.budget.Scan(o, func(page kv.PageOptions) error {
		s := &e.st.scan.ScanOptions
		*s = mvcc.ScanOptions{Since: o.RefreshFrom}
		s.SetPage(page)
		switch {
		case o.Mode == kv.ScanKeys:
			return e.scanKeys(o, s)
		case o.Mode == kv.ScanHistory:
			return e.historyScan(o, s.MaxBytes)
		case o.Mode == kv.ScanChanges:
			return e.changesScan(o, page)
		case o.Lock != kv.LockNone && e.b.Txn != nil:
			return e.lockingScan(o, s)
		}
		return e.plainScan(o, page)
	})
}

// versionReader implements kv.SpanReader by scanning the MVCC versions of a range.
type versionReader struct {
	mvcc.ScanOptions
	c *mvcc.Cursor
}

func (r *versionReader) ReadSpan(span keys.Span, page kv.PageOptions, rows *kv.Rows) (keys.Key, error) {
	r.SetPage(page)
	return r.c.Scan(span.Start, span.End, &r.ScanOptions, rows)
}

func (e *evaluation) plainScan(o *kv.Op, page kv.PageOptions) error {
	s := &e.st.scan
	s.c = e.c
	e.readOptions(&s.ReadOptions, e.req.ReadTS)
	var resume keys.Key
	err := e.pushBeforeScan(o.Span(), &s.ReadOptions)
	if err == nil {
		var sought int
		resume, sought, err = kv.ReadPage(s, o.Span(), page, o.Rows)
		e.c.Filtered += sought
	}
	if err != nil {
		e.st.pushTS = e.outOfTheWay()
		return err
	}
	o.Resume = cloneKey(resume)
	if e.req.Cache != nil && !e.together {
		e.noteScan(o, e.readUpTo())
	}
	return nil
}

func cloneKey(k keys.Key) keys.Key {
	if k == nil {
		return nil
	}
	return keys.Clone(k)
}

// scanned returns the span that a scan has read.
func scanned(o *kv.Op) keys.Span {
	switch {
	case o.Resume == nil:
		return o.Span()
	case o.Reverse:
		return keys.Span{Start: o.Resume, End: o.EndKey}
	}
	return keys.Span{Start: o.Key, End: o.Resume}
}

// noteScan adds the span that the scan has read to the timestamp cache.
func (e *evaluation) noteScan(o *kv.Op, ts hlc.Timestamp) {
	read := scanned(o)
	e.req.Cache.AddSpan(read.Start, read.End, ts, e.reader())
}

// checkDecided returns an IntentError if a span contains unresolved writes of transactions. These are intents, and the provisional versions
// of large transactions that have not ended (spills.go).
func (e *evaluation) checkDecided(span keys.Span) error {
	if err := e.c.CheckSpills(span, hlc.Max, nil); err != nil || e.req.NoIntents {
		return err
	}
	var found []kv.Conflict
	err := mvcc.ScanIntents(e.c, span.Start, span.End, func(i *mvcc.Intent) bool {
		if len(i.Writes) > 0 {
			found = append(found, i.Conflict())
		}
		return len(found) < 16
	})
	if err == nil && found != nil {
		err = &kv.IntentError{Intents: found}
	}
	return err
}

// refresh evaluates an OpRefresh, which verifies an earlier read of a span. It checks that no other transaction has written the span
// between the time of that read (o.RefreshFrom, exclusive) and the transaction's write timestamp. It then records the read in the timestamp
// cache, unless o.NoWrite is set.
func (e *evaluation) refresh(o *kv.Op) error {
	t := e.b.Txn
	if t == nil {
		return errNeedsTxn
	}
	if t.WriteTS <= o.RefreshFrom {
		return nil
	}
	err := mvcc.Refresh(e.c, o.Span(), o.RefreshFrom, t.WriteTS, t.ID, e.req.NoIntents)
	if err != nil {
		return e.unlessMoved(err)
	}
	if err := e.checkHistory(o); err != nil {
		return err
	}
	if !o.NoWrite {
		noteRead(e.req.Cache, o.Span(), t.WriteTS, t.ID)
	}
	return nil
}

// checkHistory returns an error if the refresh o may have missed a deletion, because garbage collection has removed it together with its
// row. The replica compares only the snapshot with the GC threshold, but the read may be older (txn/lagging.go). A refresh from zero
// verifies no read, and only asks whether the span has any versions.
func (e *evaluation) checkHistory(o *kv.Op) error {
	threshold := e.p.r.GCThreshold()
	if o.RefreshFrom == 0 || o.RefreshFrom >= threshold {
		return nil
	}
	if o.EndKey == nil { // if the version that was read still exists, so would a later deletion
		if res, err := e.c.Get(o.Key, &mvcc.ReadOptions{TS: o.RefreshFrom, NoIntents: true}); err != nil || res.Found {
			return err
		}
	}
	return &kv.BeforeGCError{TS: o.RefreshFrom, Threshold: threshold}
}

// unlessMoved handles a refresh (the verification of earlier reads) that has failed with err. If the reason is an uncommitted write of
// another transaction, the refresh may still succeed. This method then makes the request push that transaction to a later commit timestamp,
// as a read would, and try again.
//
// Pushing the writer matters most if it is a prepared transaction, which can stay undecided for days. Without the push, every refresh of a
// key that the prepared transaction has written would fail during that time.
func (e *evaluation) unlessMoved(err error) error {
	failed, ok := err.(*kv.RefreshFailedError)
	if !ok {
		return err
	}
	// The refresh has met an uncommitted write. It normally pushes the writer to a later timestamp. With the wait policy kv.WaitError it
	// fails instead, unless the writer is a large transaction (kv.TxnMeta.Spilled). Such a transaction stores its writes long before its
	// commit. If it were small, the same write would still be in its buffer, and the refresh would succeed. So its size alone should not
	// make the refresh fail.
	if holder := &failed.Conflict.Holder; len(holder.Anchor) == 0 || e.b.Wait == kv.WaitError && !holder.Spilled ||
		slices.Contains(e.st.asked, holder.ID) || e.p.committedFor(&mvcc.Intent{Key: failed.Conflict.Key, Txn: *holder}) != nil {
		return err
	}
	e.st.pushTS, e.st.refused = e.b.Txn.WriteTS, failed
	return replica.ErrConflict
}

// noteRead adds a span to the timestamp cache.
func noteRead(c *tscache.Cache, s keys.Span, ts hlc.Timestamp, id kv.TxnID) {
	if s.IsPoint() {
		c.AddPoint(s.Start, ts, id)
	} else {
		c.AddSpan(s.Start, s.End, ts, id)
	}
}

// above returns the smallest timestamp, not below ts, at which the transaction with this id may write key. The result is above all reads of
// the key by other transactions in the timestamp cache. It may equal the timestamp of the transaction's own read.
func above(c *tscache.Cache, key keys.Key, ts hlc.Timestamp, id kv.TxnID) hlc.Timestamp {
	read, reader := c.GetPoint(key)
	if read < ts || invariant.Mutated(invariant.SkipTimestampCache) {
		return ts
	}
	if reader == id && id != (kv.TxnID{}) {
		return read
	}
	return read.Next()
}

// aboveReads returns the smallest timestamp, not below ts, at which the batch's transaction may write key without invalidating a read in
// the timestamp cache. ts must not be below the transaction's write timestamp.
func (e *evaluation) aboveReads(key keys.Key, ts hlc.Timestamp) hlc.Timestamp {
	if e.noLaterReads {
		return ts
	}
	return above(e.req.Cache, key, ts, e.b.Txn.ID)
}

// writeWithoutTxn writes a version outside of a transaction.
func (e *evaluation) writeWithoutTxn(o *kv.Op, value []byte, deleted bool) error {
	if err := e.checkIntent(o.Key); err != nil {
		return err
	}
	n, err := e.c.Newest(o.Key)
	if err != nil {
		return err
	}
	return e.writeVersion(o, value, deleted, n, e.req.Now)
}

// writeVersion writes a version for a non-transactional request. The parameter n describes the key's newest version. The new timestamp is
// above that version and above all reads of the key. It is also at or above the lower bound that the caller passes.
func (e *evaluation) writeVersion(o *kv.Op, value []byte, deleted bool, n mvcc.Newest, from hlc.Timestamp) error {
	ts := max(above(e.req.Cache, o.Key, from, kv.TxnID{}), n.TS.Next())
	if err := e.inTime(o, ts); err != nil {
		return err
	}
	if deleted {
		if !n.HasVersions && n.TS == 0 {
			e.req.Cache.AddPoint(o.Key, ts, kv.TxnID{}) // later writes of the key must be above this deletion
			return nil
		}
		mvcc.Delete(e.write(), o.Key, ts, n, &e.req.Stats)
	} else {
		mvcc.Put(e.write(), o.Key, ts, value, n, &e.req.Stats)
	}
	o.TS = ts
	return e.wrote()
}

// covered checks that the lease is valid at the timestamp ts of a write, and returns an error otherwise (I6). It also moves the clock to
// ts, so that later reads see the write.
func (e *evaluation) covered(ts hlc.Timestamp) error {
	e.p.r.Clock().Update(ts)
	if !e.req.Lease.Covers(ts) {
		return &kv.UnavailableError{RangeID: e.p.r.RangeID(), Cause: errBeyondLease}
	}
	return nil
}

// inTime checks that a write outside of transactions may take effect at ts. The timestamp must be within the operation's deadline o.Until,
// if there is one, and within the lease.
func (e *evaluation) inTime(o *kv.Op, ts hlc.Timestamp) error {
	if o.Until != 0 && ts > o.Until {
		return &kv.RetryError{Reason: kv.RetryLate}
	}
	return e.covered(ts)
}

var errBeyondLease = errors.New("the write's timestamp is beyond the lease")

// checkIntent returns an IntentError if another transaction has an intent on key.
func (e *evaluation) checkIntent(key keys.Key) error {
	if e.req.NoIntents && !e.indexed {
		return nil
	}
	i, err := mvcc.GetIntent(e.c, key)
	if err != nil || i == nil || i.Txn.ID == e.reader() || len(i.Writes) == 0 {
		return err
	}
	return &kv.IntentError{Intents: []kv.Conflict{i.Conflict()}}
}

// compareAndPut evaluates an OpCompareAndPut.
func (e *evaluation) compareAndPut(o *kv.Op) error {
	if e.b.Txn != nil {
		return errNoTxn
	}
	cur, n, err := e.present(o.Key)
	if err != nil {
		return err
	}
	if cur.Found != (o.Expected != nil) || string(cur.Value) != string(o.Expected) {
		f := &kv.ConditionFailedError{}
		if cur.Found {
			f.Actual = append([]byte{}, cur.Value...)
		}
		// The error contains the current value, so the request counts as a read.
		e.req.Cache.AddPoint(o.Key, e.req.Now, kv.TxnID{})
		return f
	}
	return e.writeVersion(o, o.Value, o.Value == nil, n, e.req.Now)
}

var errNoTxn = errors.New("participant: the operation is not part of a transaction")

// present returns the current committed state of key.
func (e *evaluation) present(key keys.Key) (mvcc.Result, mvcc.Newest, error) {
	n, err := e.c.Newest(key)
	if err != nil {
		return mvcc.Result{}, n, err
	}
	e.readOptions(&e.st.get, hlc.Max)
	res, err := e.c.Get(key, &e.st.get)
	if res.Unresolved {
		err = e.checkIntent(key) // the caller is about to write the key
	}
	return res, n, err
}

// putRows evaluates an OpPutRows, which writes many rows outside of transactions, to keys that no other request uses yet.
func (e *evaluation) putRows(o *kv.Op) error {
	if e.b.Txn != nil {
		return errNoTxn
	}
	// The write must be above all earlier reads of its keys. Writing at the present time ensures this without a look-up of each key in the
	// timestamp cache, because no read has been served at a later timestamp.
	e.req.Now = e.p.r.Clock().Now()
	if e.p.crowd.surrounds(o.RefreshFrom, e.req.Now) {
		o.Result = kv.Crowded
	}
	// Write above all existing versions in the span, because an earlier attempt may have written and deleted the same keys.
	newest, err := e.c.NewestInSpan(o.Key, o.EndKey, e.req.Now)
	if err != nil {
		return err
	}
	ts := max(e.req.Now, newest.Next())
	if err := e.covered(ts); err != nil {
		return err
	}
	return e.eachRow(o, func(key keys.Key, value []byte) error {
		mvcc.Put(e.write(), key, ts, value, mvcc.Newest{}, &e.req.Stats)
		return nil
	})
}

// eachRow calls put for each key-value pair in o.Value, which has the format of kv.Rows.
func (e *evaluation) eachRow(o *kv.Op, put func(key keys.Key, value []byte) error) error {
	rows := kv.Rows{Buf: o.Value}
	for pos := 0; pos < len(o.Value); {
		key, value, _, next, ok := rows.Next(pos)
		if !ok || !o.Span().Contains(key) {
			return fmt.Errorf("participant: malformed rows at byte %d of %d", pos, len(o.Value))
		}
		if err := put(key, value); err != nil {
			return err
		}
		pos = next
	}
	return e.wrote()
}

// fill evaluates an OpFill, which copies rows from a template database into its copy-on-write clone, called a branch (package kv/branch).
// It writes only keys that have no version in the branch yet. It can ignore intents, because a transaction copies a key's row into the
// branch before it writes an intent there.
func (e *evaluation) fill(o *kv.Op) error {
	if e.b.Txn != nil {
		return errNoTxn
	}
	err := e.eachRow(o, func(key keys.Key, value []byte) error {
		n, err := e.c.Newest(key)
		if err == nil && n.TS == 0 {
			mvcc.Put(e.write(), key, o.TS, value, n, &e.req.Stats)
		}
		return err
	})
	// Fail if this request could bring back a deleted row. The request skips each key that has a tombstone, but garbage collection may have
	// removed a tombstone while the request was delayed. The sender guarantees that all tombstones of these keys are above o.RefreshFrom.
	// So none is missing if the GC threshold is below that timestamp. The threshold must be checked after the keys are read, because
	// garbage collection may run concurrently.
	if threshold := e.p.r.GCThreshold(); err == nil && o.RefreshFrom <= threshold {
		return &kv.BeforeGCError{TS: o.RefreshFrom, Threshold: threshold}
	}
	return err
}

var errNoCache = errors.New("participant: only the leaseholder has a timestamp cache")

// lastRead evaluates an OpLastRead, which returns a timestamp at or above all reads of a key, from the timestamp cache.
func (e *evaluation) lastRead(o *kv.Op) error {
	if e.req.Cache == nil {
		return errNoCache
	}
	o.TS, _ = e.req.Cache.GetPoint(o.Key)
	return nil
}

// noteRead evaluates an OpNoteRead, which adds a span to the timestamp cache without reading it. If the flag o.Commit is set, it first
// makes sure that no uncommitted write in the span can still commit at or below the read timestamp.
func (e *evaluation) noteRead(o *kv.Op) error {
	if e.req.Cache == nil {
		return errNoCache
	}
	if o.Commit {
		if err := e.passSpillsUpTo(o.Span(), e.req.ReadTS); err != nil {
			return err
		}
	}
	if o.Commit && !e.req.NoIntents {
		var undecided []kv.Conflict
		err := mvcc.ScanIntents(e.c, o.Key, o.EndKey, func(i *mvcc.Intent) bool {
			if len(i.Writes) > 0 && e.p.committedFor(i) == nil && e.mayCommit(i) {
				undecided = append(undecided, i.Conflict())
			}
			return len(undecided) < manyIntents
		})
		if err != nil {
			return err
		}
		if undecided != nil {
			e.st.undecided, e.st.pushTS = undecided, e.outOfTheWay()
			return replica.ErrConflict
		}
	}
	noteRead(e.req.Cache, o.Span(), e.readUpTo(), e.reader())
	return nil
}

// deleteRange evaluates an OpDeleteRange.
func (e *evaluation) deleteRange(o *kv.Op) error {
	if e.b.Txn != nil {
		return errNoTxn
	}
	if err := e.checkDecided(o.Span()); err != nil {
		return err
	}
	newest, err := e.c.NewestInSpan(o.Key, o.EndKey, e.req.Now)
	if err != nil {
		return err
	}
	ts := max(e.req.Now, newest.Next(), e.deletedRead().Next())
	if err := e.inTime(o, ts); err != nil {
		return err
	}
	mvcc.DeleteRange(e.write(), o.Key, o.EndKey, ts, &e.req.Stats)
	o.TS = ts
	return e.wrote()
}

// deletedRead returns a timestamp at or above the last read of any span that the batch deletes with OpDeleteRange. It is computed only once
// for the batch, because the look-up of a span in the timestamp cache is expensive.
func (e *evaluation) deletedRead() hlc.Timestamp {
	if e.spansRead != 0 {
		return e.spansRead
	}
	var all keys.Span
	for i := range e.b.Ops {
		o := &e.b.Ops[i]
		if o.Kind != kv.OpDeleteRange {
			continue
		}
		if all.Start == nil || bytes.Compare(o.Key, all.Start) < 0 {
			all.Start = o.Key
		}
		if bytes.Compare(o.EndKey, all.End) > 0 {
			all.End = o.EndKey
		}
	}
	e.spansRead, _ = e.req.Cache.GetSpan(all.Start, all.End)
	return e.spansRead
}

// clear evaluates an OpClear, which removes the keys of a span together with all their versions.
func (e *evaluation) clear(o *kv.Op) error {
	if e.b.Txn != nil {
		return errNoTxn
	}
	if err := e.checkDecided(o.Span()); err != nil {
		return err
	}
	return mvcc.DropSpan(e.p.r.Engine(), e.write(), o.Span(), &e.req.Stats)
}

// gc evaluates an OpGC, a request of the garbage collector. It removes the listed versions. If the operation has an end key, it removes the
// keys that range tombstones cover instead. It also removes old transaction records in its span.
func (e *evaluation) gc(o *kv.Op) error {
	if o.GC == nil || o.GC.Threshold > e.p.r.GCThreshold() {
		return errors.New("participant: garbage collection above the range's threshold")
	}
	if len(o.GC.Keys) > 0 {
		return mvcc.CollectGarbage(e.c, e.write(), o.GC.Keys, &e.req.Stats)
	}
	if o.EndKey == nil {
		return nil
	}
	if err := e.gcRecords(o); err != nil {
		return err
	}
	span, ok, err := mvcc.FindDropped(e.c, o.Key, o.EndKey, o.GC.Threshold, o.GC.Pins)
	if err != nil || !ok {
		return err
	}
	// Garbage collection has found the span empty, and is about to remove it physically. But a write could arrive in between, for example
	// if the span belongs to a table that was only emptied and is still in use. So restart the request with a latch on the whole span, and
	// check again under that latch.
	latched := func(s keys.Span) bool { return bytes.Equal(s.Start, span.Start) && bytes.Equal(s.End, span.End) }
	if !slices.ContainsFunc(e.req.ReadSpans, latched) {
		e.req.ReadSpans = append(e.req.ReadSpans[:0], span)
		return replica.ErrWiden
	}
	o.Found = true // there may be more to remove
	return mvcc.DropSpan(e.p.r.Engine(), e.write(), span, &e.req.Stats)
}
