package replica

import (
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/latch"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tscache"
	"github.com/spanlite/spanlite/raftgroup"
)

// The participant returns these errors to the replica. Send never returns them.
var (
	// ErrConflict says that evaluation has to wait. The participant has noted for what.
	ErrConflict = errors.New("replica: request has to wait")
	// ErrWiden says that evaluation also needs read latches on Request.ReadSpans.
	ErrWiden = errors.New("replica: request needs more latches")
)

// Request is a batch that the replica is processing. Requests are pooled, so nothing may keep a reference after
// Participant.Finish.
type Request struct {
	Replica *Replica
	Batch   *kv.Batch
	// Lease is the lease under which the request is served. The group accepts the proposal only in its Term (I9).
	Lease raftgroup.Lease
	// Cache is the timestamp cache of that lease. It is nil for a read without the lease, which has no latches and never waits.
	Cache *tscache.Cache
	// Cached says that a read without the lease may use the row cache.
	Cached bool
	// Now is the time of the clock when the request arrived. It is zero for plain transactional reads, which do not need it.
	Now hlc.Timestamp
	// ReadTS is the timestamp of the batch's reads.
	ReadTS hlc.Timestamp
	// NoIntents says that the range has no intents.
	NoIntents bool
	// Spills is the result of Replica.Spills from before the first read.
	Spills *mvcc.Spills

	// ReadSpans are additional spans to latch for reading. The participant sets them when it returns ErrWiden.
	ReadSpans []keys.Span
	// Resolves says that a one-phase commit also turns intents into versions. It then keeps its order with all other requests. The
	// participant sets it when it returns ErrWiden.
	Resolves bool
	// Stats is the change that the writes make to the range's statistics. The participant sets it.
	Stats Stats
	// SpillChanges are replicated with the writes. The participant sets them.
	SpillChanges []mvcc.SpillChange
	// Outcomes has the transactions that the writes commit here. The participant sets it, and all replicas remember them. It may
	// be set only if there are writes.
	Outcomes []outcome.Commit
	// Filtered is the number of rows that scans have passed to filters. The participant sets it.
	Filtered int
	// State is the participant's state for the request. It remains when the Request is reused.
	State any

	// sequenced says that the participant has received the request.
	sequenced bool
	snapshot  *storage.Snapshot
	writes    *storage.Batch
	latches   []latch.Latch
	guard     *latch.Guard
	keyBuf    []byte
	trigger   []byte
	// passed has the undecided versions for which the request has not waited. early is set by ReleaseEarly.
	passed []*Undecided
	early  *earlyCommit
	// recall is set while the request holds latches, if followers have read leases for its writes.
	recall recall
	// proposed is the size of the proposed writes in bytes.
	proposed int
	// keep says that a command in the log still refers to the request's memory.
	keep bool
	// joint is set for a part of a joint commit.
	joint *joint
}

func newRequest(r *Replica, b *kv.Batch) *Request {
	req, ok := r.cfg.Pools.requests.Get().(*Request)
	if !ok {
		req = new(Request)
	}
	req.Replica, req.Batch = r, b
	return req
}

// recycle returns the request to the pool.
func (req *Request) recycle() {
	if req.keep {
		return // not reused but garbage collected
	}
	if req.writes != nil {
		req.writes.Close()
	}
	clear(req.latches)
	if cap(req.keyBuf) > 64<<10 {
		req.keyBuf = nil
	}
	pools := req.Replica.cfg.Pools
	*req = Request{State: req.State, latches: req.latches[:0], keyBuf: req.keyBuf[:0], ReadSpans: req.ReadSpans[:0],
		Outcomes: req.Outcomes[:0], trigger: req.trigger[:0]}
	pools.requests.Put(req)
}

// Reader returns the state that the request reads.
func (req *Request) Reader() storage.Reader {
	if req.snapshot != nil {
		return req.snapshot
	}
	return req.Replica.cfg.Engine
}

// Writes returns the batch for the request's writes. It is empty when Evaluate is called.
func (req *Request) Writes() *storage.Batch {
	if req.writes == nil {
		req.writes = req.Replica.cfg.Engine.NewSizedBatch(writeBytes(req.Batch))
	}
	return req.writes
}

// writeBytes estimates the size of the writes of b, so that a large batch need not be copied as it grows.
func writeBytes(b *kv.Batch) (n int) {
	overhead := 96 // of an intent
	if b.Txn != nil && b.Txn.Spilled {
		overhead = 32
	}
	for i := range b.Ops {
		if o := &b.Ops[i]; o.Kind.IsWrite() {
			n += len(o.Key) + len(o.Value) + overhead
		}
	}
	return n
}

// IndexedWrites is like Writes, but later operations can read the writes of earlier ones. It must be called before Writes.
func (req *Request) IndexedWrites() *storage.Batch {
	if req.writes != nil {
		req.writes.Close()
	}
	req.writes = req.Replica.cfg.Engine.NewIndexedBatch()
	return req.writes
}

// RecordLatchKey appends the key that stands for a transaction's record in latches and in the timestamp cache. It depends only on
// the transaction's id and not on the place of the record. The timestamp cache also uses it for transactions that end without a
// record. The key lies outside of the global key space.
func RecordLatchKey(dst []byte, id kv.TxnID) keys.Key {
	return append(append(dst, 0x04), id[:]...)
}

// everything is the latch span for operations on the range itself. It covers all keys.
var everything = keys.Span{Start: keys.Key{}, End: keys.Key{0xff, 0xff}}

// backfills is a latch span outside of the global key space. Each kv.OpPutRows latches a key in it, and reads of the history latch
// all of it. So these wait for each other, while backfills with overlapping spans do not.
var backfills = keys.Span{Start: keys.Key{0x03}, End: keys.Key{0x04}}

// collections is a latch outside of the global key space. Each kv.OpGC holds it, so that neither another one nor a split counts the
// versions that it is removing.
var collections = keys.Span{Start: keys.Key{0x01}}

// declare sets the latches of the batch. If the batch has writes, it copies the keys, because the latches of a command with an
// unknown outcome remain after the caller has reused its memory.
func (req *Request) declare(write bool) {
	ops, keyBytes := req.Batch.Ops, 0
	for i := 0; write && i < len(ops); i++ {
		keyBytes += len(ops[i].Key) + len(ops[i].EndKey)
	}
	req.latches, req.keyBuf = slices.Grow(req.latches[:0], len(ops)), slices.Grow(req.keyBuf[:0], keyBytes)
	for i := range ops {
		o := &ops[i]
		l := latch.Latch{Span: keys.Span{Start: o.Key, End: o.EndKey}}
		switch how := o.Kind.Latching(); how {
		case kv.LatchReadKey:
			if o.EndKey != nil {
				continue // the operation concerns a transaction and not single intents
			}
		case kv.LatchScan:
			if o.Mode == kv.ScanKeys && !write {
				for _, key := range o.KeysInSpan() {
					req.latches = append(req.latches, latch.Latch{Span: keys.Span{Start: key}})
				}
				continue
			}
			if o.Mode == kv.ScanHistory {
				req.latches = append(req.latches, latch.Latch{Span: backfills})
			}
		case kv.LatchRead:
			if req.Batch.Wait == kv.WaitSkipLocked {
				req.sequenced = true
				if req.Replica.p.Skip(req, i) {
					continue
				}
			}
		case kv.LatchWrite:
			l.Write = true
		case kv.LatchBackfill:
			// Only reads of the history meet these keys. The other latch delays splits, and the deletion of the keys after a
			// failure.
			req.latches = append(req.latches, latch.Latch{Span: keys.Span{Start: slices.Concat(backfills.Start, o.Key)}, Write: true})
			l.End, l.Write = nil, true
		case kv.LatchOwnRecord:
			if req.Batch.Txn == nil {
				continue
			}
			l = latch.Latch{Span: keys.Span{Start: req.recordKey(req.Batch.Txn.ID)}, Write: true}
		case kv.LatchReadRecord, kv.LatchWriteRecord:
			if o.PushTxn == nil {
				continue
			}
			l = latch.Latch{Span: keys.Span{Start: req.recordKey(o.PushTxn.ID)}, Write: how == kv.LatchWriteRecord}
		case kv.LatchCollect:
			l = latch.Latch{Span: collections, Write: true}
		case kv.LatchTidy:
			req.latches, l.Write = append(req.latches, latch.Latch{Span: collections, Write: true}), true
		case kv.LatchOnDemand:
			continue
		default:
			invariant.Failf("replica: %v has the unknown latches %d", o.Kind, how)
		}
		if write {
			l.Start, l.End = req.copyKey(l.Start), req.copyKey(l.End)
		}
		req.latches = append(req.latches, l)
	}
	if req.joint != nil {
		req.latches = append(req.latches, latch.Latch{Span: jointCommits})
	}
	for _, s := range req.ReadSpans {
		req.latches = append(req.latches, latch.Latch{Span: keys.Span{Start: req.copyKey(s.Start), End: req.copyKey(s.End)}})
	}
}

// times returns the timestamps for the latches of the request. The package comment explains why only plain scans and one-phase
// commits have any.
func (req *Request) times() (t latch.Times) {
	b := req.Batch
	switch {
	case b.Txn == nil || req.Resolves:
	case b.OnePhaseCommit() != nil:
		t.WritesFrom = max(b.Txn.ReadTS, b.Txn.WriteTS)
	case b.Ops[0].Kind == kv.OpScan && b.Ops[0].Mode == kv.ScanRows && plainRows(b.Ops):
		t.ReadsUpTo = max(req.ReadTS, req.Replica.Uncertain(req))
		if invariant.Mutated(invariant.PassCommits) {
			t.ReadsUpTo = 1
		}
	}
	return t
}

// plainRows reports whether all operations read the visible versions of rows, without locks.
func plainRows(ops []kv.Op) bool {
	for i := range ops {
		if ops[i].Mode != kv.ScanRows {
			return false
		}
	}
	return kv.PlainReads(ops)
}

func (req *Request) recordKey(id kv.TxnID) keys.Key {
	at := len(req.keyBuf)
	req.keyBuf = RecordLatchKey(req.keyBuf, id)
	return req.keyBuf[at:len(req.keyBuf):len(req.keyBuf)]
}

func (req *Request) copyKey(k keys.Key) keys.Key {
	if k == nil {
		return nil
	}
	at := len(req.keyBuf)
	req.keyBuf = append(req.keyBuf, k...)
	return req.keyBuf[at:len(req.keyBuf):len(req.keyBuf)]
}
