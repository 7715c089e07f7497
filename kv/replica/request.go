package replica

import (
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/latch"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/outcome"
	"github.com/spanlite/spanlite/kv/storage"
	"github.com/spanlite/spanlite/kv/tscache"
	"github.com/spanlite/spanlite/raftgroup"
)

// The participant returns these errors to the replica. Send never returns them.
var (
	// ErrConflict means that the request must wait for another transaction before it can be evaluated. The replica then calls
	// Participant.Wait, which already knows what to wait for.
	ErrConflict = errors.New("replica: request has to wait")
	// ErrWiden means that the evaluation also needs read latches on Request.ReadSpans. The replica takes its latches again with these
	// spans, and repeats the evaluation.
	ErrWiden = errors.New("replica: request needs more latches")
)

// Request is a batch that the replica is processing. Requests are pooled, so nothing may keep a reference after
// Participant.Finish.
type Request struct {
	Replica *Replica
	Batch   *kv.Batch
	// Lease is the lease under which the request is served. The Raft group accepts the request's proposal only in the Raft term of this
	// lease (I9).
	Lease raftgroup.Lease
	// Cache is the timestamp cache of the lease under which the request is served. It is nil for a follower read or an inconsistent read,
	// which holds no latches and never waits.
	Cache *tscache.Cache
	// Cached is true if a follower read may use the store's row cache. Otherwise a follower read uses a snapshot of the engine.
	Cached bool
	// Now is the clock reading at the request's arrival. It is zero for non-locking transactional reads, which do not need it.
	Now hlc.Timestamp
	// ReadTS is the timestamp of the batch's reads.
	ReadTS hlc.Timestamp
	// NoIntents says that the range has no intents.
	NoIntents bool
	// Spills holds the outcomes of the large transactions that have written provisional versions in the range. The request needs them to
	// tell whether such a version is committed. The field is set from Replica.Spills before the request's first read.
	Spills *mvcc.Spills

	// ReadSpans are additional spans that the request must latch for reading. The evaluation sets them and returns ErrWiden, so that the
	// replica takes these latches and evaluates again.
	ReadSpans []keys.Span
	// Resolves is true for a one-phase commit that also turns intents into versions. Such a commit must not run concurrently with a scan,
	// which could miss both the removed intent and the new version. An ordinary one-phase commit takes weaker latches, which do not block
	// scans at lower timestamps. So if the evaluation finds such intents, it sets this field and returns ErrWiden. The request then starts
	// again with latches that block all scans.
	Resolves bool
	// Stats is the change that the writes make to the range's statistics. The participant sets it.
	Stats Stats
	// SpillChanges lists the request's changes to the states of large transactions, which write provisional versions before they commit
	// (mvcc.Spills). The participant sets the changes, and they are replicated together with the writes.
	SpillChanges []mvcc.SpillChange
	// Outcomes lists the transactions that the request's writes commit in this range. All replicas remember them, in case a coordinator
	// loses the reply. The participant sets this field, and may do so only if the request has writes.
	Outcomes []outcome.Commit
	// Filtered is the number of rows that scans have passed to filters. The participant sets it.
	Filtered int
	// State is the participant's own state for the request. It is not cleared when the Request returns to its pool, so the participant can
	// reuse the memory.
	State any

	// sequenced is true once the request has reached the transaction protocol (Participant), which may hold locks for it. The replica must
	// then call Participant.Finish.
	sequenced bool
	snapshot  *storage.Snapshot
	writes    *storage.Batch
	latches   []latch.Latch
	guard     *latch.Guard
	keyBuf    []byte
	trigger   []byte
	// These two fields let the commits of a frequently updated row overlap. Such a commit releases its latches as soon as it is in the
	// leader's Raft log, so the next writer can start before the commit is replicated. The field early is set if this request is such a
	// commit (ReleaseEarly). The list passed holds the versions that this request uses although their commits may not be replicated yet.
	passed []*Undecided
	early  *earlyCommit
	// recall identifies the announcement of the request's writes to followers with read leases. It is zero if no follower had to be told.
	// The announcement ends when the request releases its latches.
	recall recall
	// proposed is the size of the proposed writes in bytes.
	proposed int
	// keep is true if the request's command has an unknown outcome, and may still be applied. The command still refers to the request's
	// memory, so the Request must not be reused.
	keep bool
	// joint is the state of the whole commit, if this request is one range's part of a commit in several ranges of the store. Otherwise it
	// is nil.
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

// Reader returns the storage from which the request reads: its snapshot of the engine if it has one, and otherwise the engine itself.
func (req *Request) Reader() storage.Reader {
	if req.snapshot != nil {
		return req.snapshot
	}
	return req.Replica.cfg.Engine
}

// Writes returns the engine batch that collects the request's writes. The batch is empty at the start of each evaluation.
func (req *Request) Writes() *storage.Batch {
	if req.writes == nil {
		req.writes = req.Replica.cfg.Engine.NewSizedBatch(writeBytes(req.Batch))
	}
	return req.writes
}

// writeBytes estimates how many bytes the writes of b take in an engine batch. The engine batch is allocated with this size, so that it
// need not be copied as it grows.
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

// RecordLatchKey appends to dst the pseudo key that represents a transaction's record in latches and in the timestamp cache. The key
// depends only on the transaction's id, so it also works for a transaction that has never stored a record. It differs from all real keys.
func RecordLatchKey(dst []byte, id kv.TxnID) keys.Key {
	return append(append(dst, 0x04), id[:]...)
}

// everything is the latch span for operations on the range itself. It covers all keys.
var everything = keys.Span{Start: keys.Key{}, End: keys.Key{0xff, 0xff}}

// backfills is a span of pseudo keys, which are used only as latches. These latches keep index backfills (kv.OpPutRows) from running
// concurrently with scans of the version history (kv.ScanHistory). Backfills do not block each other. Each backfill request takes a write
// latch on its own key in the span, and each history scan takes a read latch on the whole span.
var backfills = keys.Span{Start: keys.Key{0x03}, End: keys.Key{0x04}}

// collections is a pseudo key that serves only as a latch. Each garbage collection request (kv.OpGC) takes this latch for writing, so it
// cannot overlap with another such request or with a split. Otherwise both operations could count the same removed version, and the range's
// statistics would be wrong.
var collections = keys.Span{Start: keys.Key{0x01}}

// declare computes the latches that the batch needs, and stores them in req.latches. If the batch has writes, declare copies the keys. A
// command with an unknown outcome keeps its latches after Send has returned, when the caller may already reuse the batch's memory.
func (req *Request) declare(write bool) {
	ops, keyBytes := req.Batch.Ops, 0
	for i := 0; write && i < len(ops); i++ {
		keyBytes += len(ops[i].Key) + len(ops[i].EndKey)
	}
	req.latches, req.keyBuf = slices.Grow(req.latches[:0], len(ops)), slices.Grow(req.keyBuf[:0], keyBytes)
	for i := range ops {
		o := &ops[i]
		l := latch.Latch{Start: o.Key, End: o.EndKey}
		switch how := o.Kind.Latching(); how {
		case kv.LatchReadKey:
			if o.EndKey != nil {
				continue // the operation concerns a transaction and not single intents
			}
		case kv.LatchScan:
			if o.Mode == kv.ScanKeys && !write {
				for _, key := range o.KeysInSpan() {
					req.latches = append(req.latches, latch.Latch{Start: key})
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
			// An index backfill writes keys that no query reads yet, so it need not latch its whole span. It takes two small latches
			// instead. The first, on a pseudo key, keeps out readers of the version history such as incremental backups. The second, on the
			// first key that it writes, keeps out operations that latch the whole index or range, such as a split.
			req.latches = append(req.latches, latch.Latch{Start: slices.Concat(backfills.Start, o.Key), Write: true})
			l.End, l.Write = nil, true
		case kv.LatchOwnRecord:
			if req.Batch.Txn == nil {
				continue
			}
			l = latch.Latch{Start: req.recordKey(req.Batch.Txn.ID), Write: true}
		case kv.LatchReadRecord, kv.LatchWriteRecord:
			if o.PushTxn == nil {
				continue
			}
			l = latch.Latch{Start: req.recordKey(o.PushTxn.ID), Write: how == kv.LatchWriteRecord}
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
		req.latches = append(req.latches, latch.Latch{Start: req.copyKey(s.Start), End: req.copyKey(s.End)})
	}
}

// times returns the timestamps with which the request takes its latches. They let a non-locking scan run concurrently with a one-phase
// commit at a higher timestamp. All other requests get zero timestamps, and conflict regardless of time ("Scans beside commits" in the
// package comment).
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
