package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// Options has the settings with which a transaction begins.
type Options struct {
	Isolation kv.Isolation
	// ReadOnly makes writes and locking reads fail with ErrReadOnly.
	ReadOnly bool
	// Name describes the transaction to others that wait for it: the application name and the statement.
	Name string
	// Session is the id of the session that runs the transaction; see Info.
	Session uint64
	// ForClient says that a client may ask for the transaction's Number. Only such transactions count in DB.RunningAt.
	ForClient bool
	// AsOf, if set, is the timestamp of all reads. The transaction is then read-only.
	AsOf hlc.Timestamp
	// AnyReplica lets the nearest replica serve the reads at AsOf.
	AnyReplica bool
	// LockTimeout limits each wait for a lock. 0 means no limit.
	LockTimeout time.Duration
	// Reserve is called before the buffered writes need n more bytes. The memory is reserved until the end of the transaction. If
	// Reserve returns an error, the write fails. May be nil.
	Reserve func(n int64) error
}

// reserveBytes is the maximum size of the write buffer beyond the memory that Options.Reserve has granted. So a small transaction
// never calls Reserve, and a large one calls it rarely.
const reserveBytes = 256 << 10

// ErrReadOnly means that a read-only transaction has tried to write or to lock what it reads. The session normally refuses such
// statements earlier (25006).
var ErrReadOnly = errors.New("txn: write in a read-only transaction")

// ErrFinished means that the transaction has already ended.
var ErrFinished = errors.New("txn: transaction has ended")

// status is the status of the transaction as its coordinator knows it.
type status uint8

const (
	statusOpen status = iota
	statusCommitted
	statusAborted
	// statusAmbiguous means that the commit was sent, and that its outcome is unknown.
	statusAmbiguous
	// statusPrepared means that FinishPrepared will decide the outcome.
	statusPrepared
)

// Txn is one transaction. DB.Begin creates it, and Commit or Rollback ends it. After Close, it must not be used. One goroutine at
// a time may use a Txn.
type Txn struct {
	db     *DB
	opts   Options
	meta   kv.TxnMeta
	status status

	buf writeBuffer
	// reserved is the memory that Options.Reserve has granted, in bytes.
	reserved int64
	locks    lockSet
	reads    readSet
	// aside is set by ReadAside.
	aside bool
	// forked is true if this is a fork of a transaction.
	forked bool
	// spilled has the keys of intents that were written before the commit.
	spilled intentSet
	inserts unverifiedInserts
	// claims are in the order of their writes.
	claims      []claim
	entry       registryEntry
	heartbeat   *heartbeat
	savepoints  savepointList
	baselines   []*baseline
	writes      int // number of calls of Put, Delete and Update
	lockTimeout int64
	trace       *kv.Trace
	deadline    hlc.Timestamp // last permitted commit timestamp; zero means none
	floor       atomic.Uint64 // first permitted commit timestamp (CommitNotBefore)
	committer   committer
	commitTS    hlc.Timestamp
	resolution  Resolution

	mem arena // memory for the keys of locks and reads
	// stepMem has the keys of reads that only matter for one snapshot, at levels below SERIALIZABLE.
	stepMem arena

	snapshot snapshot

	scratch scratch
}

// scratch has the buffers that the requests of a transaction reuse.
type scratch struct {
	// batch is reused by every request of the transaction.
	batch    kv.Batch
	spillOps []kv.Op   // reused by spill
	rows     kv.Rows   // reused by scans that must be merged with the buffer
	parts    []kv.Rows // reused by ScanMany
	value    []byte    // value of the last Get
}

// snapshot is the state of reading at ReadTS.
type snapshot struct {
	observed kv.Observations
	// observing is used instead of the field observed while Newest runs. Otherwise it is nil.
	observing *kv.Observations
	// used is true if the transaction has read or locked something at ReadTS, so that ReadTS cannot move freely.
	used bool
	// taken is true if a statement has taken a snapshot, even if it has read nothing.
	taken bool
	// held is true if HoldSnapshot has been called for this snapshot.
	held bool
	// stale is true if StepStale has taken the snapshot.
	stale bool
	// settleNext makes the next read call Settle first.
	settleNext bool
}

// Begin starts a transaction. It sends nothing.
func (db *DB) Begin(opts Options) *Txn {
	t := db.pool.Get().(*Txn)
	db.metrics.Begun.Add(1)
	t.opts, t.reserved = opts, 0
	t.lockTimeout = opts.LockTimeout.Microseconds()
	t.status = statusOpen
	now := opts.AsOf
	if now.IsZero() {
		now = db.cfg.Clock.Now()
	}
	t.meta = kv.TxnMeta{
		ID: db.newID(), StartTS: now, Isolation: opts.Isolation, GatewayNode: db.cfg.Node,
		IgnoredSeqs: t.meta.IgnoredSeqs[:0],
	}
	t.setReadTS(now)
	if !opts.AsOf.IsZero() {
		t.SetAsOf(now)
	}
	return t
}

// SetAsOf sets Options.AsOf. The transaction may have locks, but it must have neither writes nor reads that matter.
func (t *Txn) SetAsOf(ts hlc.Timestamp) {
	t.opts.AsOf, t.opts.ReadOnly = ts, true
	t.setReadTS(ts)
	t.meta.UncertaintyLimit = ts
}

// setReadTS takes a snapshot at a timestamp of this node's clock. Values up to the maximum clock offset above it may have been
// written before the snapshot was taken.
func (t *Txn) setReadTS(ts hlc.Timestamp) {
	t.meta.ReadTS = ts
	t.meta.WriteTS = max(t.meta.WriteTS, ts)
	t.meta.UncertaintyLimit = ts.Add(t.db.cfg.Clock.MaxOffset())
	t.snapshot.observations().Reset(ts)
}

func (s *snapshot) observations() *kv.Observations {
	if s.observing != nil {
		return s.observing
	}
	return &s.observed
}

// moveReadTS moves the snapshot forward. The end of the uncertainty interval stays the same, because a value above it was
// certainly written after the snapshot was first taken.
func moveReadTS(m *kv.TxnMeta, ts hlc.Timestamp) {
	m.ReadTS = ts
	m.WriteTS = max(m.WriteTS, ts)
	m.UncertaintyLimit = max(m.UncertaintyLimit, ts)
}

// Close releases the Txn's memory. If the transaction is still open, it is rolled back in the background. Close of a nil Txn does
// nothing.
func (t *Txn) Close() {
	if t == nil {
		return
	}
	if t.status == statusOpen {
		t.Rollback(context.Background())
	}
	if t.status == statusAmbiguous {
		return // a late message may still refer to the memory
	}
	t.reset()
	t.db.pool.Put(t)
}

func (t *Txn) reset() {
	t.buf.reset()
	if cap(t.buf.tail) > entriesKept {
		t.buf.tail = nil
	}
	if t.claims = claimsUpTo(t.claims, 0); cap(t.claims) > entriesKept {
		t.claims = nil
	}
	t.locks.forget()
	t.reads.reset()
	t.spilled.reset()
	t.mem.reset()
	t.stepMem.reset()
	t.snapshot.used, t.snapshot.settleNext, t.locks.requested, t.aside, t.snapshot.stale = false, false, false, false, false
	t.entry = registryEntry{}
	t.savepoints, t.writes, t.snapshot.taken, t.snapshot.held = t.savepoints[:0], 0, false, false
	t.trace, t.deadline, t.locks.validUntil, t.locks.verifiedAt = nil, 0, 0, 0
	t.committer.staging, t.commitTS, t.resolution = notStaged, 0, Resolution{}
	t.committer.end = kv.EndTxn{}
	t.floor.Store(0)
	t.scratch.batch, t.scratch.spillOps = kv.Batch{Ops: t.scratch.batch.Ops[:0]}, nil
	if cap(t.scratch.rows.Buf) > 1<<20 {
		t.scratch.rows = kv.Rows{}
	}
	if cap(t.scratch.parts) > partsKept {
		t.scratch.parts = nil
	}
	if cap(t.scratch.value) > 64<<10 {
		t.scratch.value = nil
	}
	t.meta.IgnoredSeqs = t.meta.IgnoredSeqs[:0]
}

// ID returns the transaction's id.
func (t *Txn) ID() kv.TxnID { return t.meta.ID }

// Meta returns the transaction's metadata for participants.
func (t *Txn) Meta() *kv.TxnMeta { return &t.meta }

// ReadTimestamp returns the timestamp of reads.
func (t *Txn) ReadTimestamp() hlc.Timestamp { return t.meta.ReadTS }

// CommitTimestamp returns the commit timestamp, or zero if the transaction has not committed.
func (t *Txn) CommitTimestamp() hlc.Timestamp { return t.commitTS }

// Used reports whether the transaction has read, locked or written anything.
func (t *Txn) Used() bool {
	return t.snapshot.used || t.locks.requested || t.buf.len() > 0 || !t.spilled.empty()
}

// HasWrites reports whether the transaction has written anything.
func (t *Txn) HasWrites() bool { return t.buf.len() > 0 || !t.spilled.empty() }

// Traceless reports whether the transaction has no writes and no locks, and is unknown to other transactions. Its commit sends
// nothing.
func (t *Txn) Traceless() bool { return !t.HasWrites() && !t.entry.registered }

// Writes returns the number of writes so far. For a nil Txn, it returns 0.
func (t *Txn) Writes() int {
	if t == nil {
		return 0
	}
	return t.writes
}

// Open reports whether the transaction has not ended yet.
func (t *Txn) Open() bool { return t.status == statusOpen }

// Isolation returns the isolation level.
func (t *Txn) Isolation() kv.Isolation { return t.meta.Isolation }

// SetIsolation changes the isolation level. It may only be called before the first use.
func (t *Txn) SetIsolation(i kv.Isolation) { t.opts.Isolation, t.meta.Isolation = i, i }

// SetLockTimeout limits each later wait for a lock. 0 means no limit.
func (t *Txn) SetLockTimeout(d time.Duration) { t.lockTimeout = d.Microseconds() }

// SetTrace makes the transaction count the costs of its requests in tr. nil ends this.
func (t *Txn) SetTrace(tr *kv.Trace) { t.trace = tr }

// SetReadOnly forbids or permits writes and locking reads.
func (t *Txn) SetReadOnly(readOnly bool) { t.opts.ReadOnly = readOnly }

// SetSiblings sets the transactions that cannot continue while this one waits, for the detection of deadlocks (kv.TxnMeta). The
// Txn keeps the slice.
func (t *Txn) SetSiblings(ids []kv.TxnID) { t.meta.Siblings = ids }

// ReadFor says that this read-only transaction reads for another one, which waits for it. It then counts as the older one, so
// it moves the intents of the other out of its way, also at SERIALIZABLE. It must be called before the first read.
func (t *Txn) ReadFor(other *Txn) {
	t.meta.StartTS = min(t.meta.StartTS, other.meta.StartTS-1)
	t.meta.Siblings = append([]kv.TxnID{other.meta.ID}, other.meta.Siblings...)
}

// SetWindow limits the commit timestamp. A commit after the end of the window fails with a *kv.RetryError whose reason is
// kv.RetryLate. The transaction then stays open and can be committed with another window. The commit timestamp is also not before
// the start of the window, except at SERIALIZABLE. At this level, all reads would have to be valid at the later timestamp.
func (t *Txn) SetWindow(from, until hlc.Timestamp) {
	t.deadline = until
	if t.meta.Isolation != kv.Serializable {
		t.meta.WriteTS = max(t.meta.WriteTS, from)
	}
}

// CommitNotBefore says that the writes depend on something that exists since ts, but that no read of the transaction covers. Examples
// are the definition of a table and a number of a sequence. The transaction then commits at ts or later, so each snapshot with its
// writes also has their premises. At SERIALIZABLE, the commit fails if a read has changed before ts.
//
// The clock of the node must have reached ts. CommitNotBefore is safe for concurrent use.
func (t *Txn) CommitNotBefore(ts hlc.Timestamp) {
	for old := t.floor.Load(); old < uint64(ts) && !t.floor.CompareAndSwap(old, uint64(ts)); {
		old = t.floor.Load()
	}
}

// StepStatement starts a new statement. At READ COMMITTED, it takes a new snapshot. At other levels, it does so only if nothing
// was read yet, because the snapshot is taken by the first statement and not by BEGIN. It reports whether it has taken one.
func (t *Txn) StepStatement() bool {
	if t.status != statusOpen || !t.opts.AsOf.IsZero() || t.meta.Isolation != kv.ReadCommitted && t.snapshot.used {
		return false
	}
	t.setReadTS(t.db.cfg.Clock.Now())
	t.snapshot.taken, t.snapshot.used, t.snapshot.held, t.snapshot.stale = true, false, false, false
	if t.meta.Isolation != kv.Serializable {
		t.reads.reset()
		t.stepMem.reset()
	}
	return true
}

// StepStale is like StepStatement, but a new snapshot is at ts, which is in the past. Its reads are never uncertain, and the nearest
// replica may serve them. A transaction with writes or locks takes a snapshot of the present instead.
func (t *Txn) StepStale(ts hlc.Timestamp) {
	if t.StepStatement() && !t.Used() {
		t.meta.ReadTS, t.meta.UncertaintyLimit, t.snapshot.stale = ts, ts, true
	}
}

// FixSnapshot keeps later statements from taking a new snapshot if a statement has taken one, even if it has read nothing. It
// does nothing at READ COMMITTED. Before the call, the first statement may still move the snapshot instead of failing. Callers
// use FixSnapshot when that statement ends, or starts another one.
func (t *Txn) FixSnapshot() {
	if t.snapshot.taken && t.meta.Isolation != kv.ReadCommitted {
		t.snapshot.used = true
	}
}

// Savepoint is a position in a transaction's writes and locks.
type Savepoint struct{ seq uint32 }

// Savepoint creates a savepoint at the current position. Release or the end of the transaction removes it.
func (t *Txn) Savepoint() Savepoint {
	t.savepoints = append(t.savepoints, t.meta.Seq)
	return Savepoint{t.meta.Seq}
}

// Release removes a savepoint and keeps all later writes.
func (t *Txn) Release(s Savepoint) {
	after := sort.Search(len(t.savepoints), func(i int) bool { return t.savepoints[i] > s.seq })
	if after == 0 || t.savepoints[after-1] != s.seq {
		return // Restart has removed it
	}
	t.savepoints = slices.Delete(t.savepoints, after-1, after)
	if len(t.savepoints) == 0 {
		t.buf.clearUndo()
	} else {
		t.buf.trimUndo(s.seq, t.savepoints.last())
	}
}

// savepointList has the sequence numbers of the open savepoints, in ascending order.
type savepointList []uint32

// last returns the sequence number of the latest savepoint, or zero for an empty list. No rollback can restore a write with a higher
// number, so such a write can be dropped once it is overwritten.
func (l savepointList) last() uint32 {
	if n := len(l); n > 0 {
		return l[n-1]
	}
	return 0
}

// RollbackTo undoes the writes and releases the locks since the savepoint. The savepoint stays.
func (t *Txn) RollbackTo(ctx context.Context, s Savepoint) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	t.FixSnapshot() // a statement that has failed keeps its snapshot
	if s.seq < t.inserts.first {
		t.abandonInserts()
	}
	t.buf.rollback(s.seq)
	t.claims = claimsUpTo(t.claims, s.seq)
	if t.meta.Seq == s.seq {
		return nil
	}
	if !t.spilled.empty() {
		t.meta.IgnoredSeqs = append(t.meta.IgnoredSeqs, kv.SeqRange{From: s.seq + 1, To: t.meta.Seq})
	}
	return t.UnlockSince(ctx, s.seq)
}

// nextSeq returns the sequence number for a write or a lock.
func nextSeq(m *kv.TxnMeta) uint32 {
	m.Seq++
	return m.Seq
}

// Put adds a write to the buffer. It copies key and value. It sends a request only if the buffer is too large.
func (t *Txn) Put(ctx context.Context, key, value []byte) error {
	if value == nil {
		value = []byte{}
	}
	return t.write(ctx, bufferedWrite{key: key, value: value})
}

// Amend is like Put for a write that only adds metadata to earlier writes of the transaction. It does not count for Writes and
// WroteSince.
func (t *Txn) Amend(ctx context.Context, key, value []byte) error {
	old, _ := t.buf.get(key)
	return t.write(ctx, bufferedWrite{key: key, value: value, amendment: true, amendedSeq: old.changeSeq()})
}

// Delete adds a deletion to the buffer.
func (t *Txn) Delete(ctx context.Context, key []byte) error {
	return t.write(ctx, bufferedWrite{key: key})
}

// Add is like Put, for a key that the caller knows to be absent, such as the index entry of a new row. The commit may then write the
// key without a read. Nothing verifies the absence, and only statistics depend on it.
func (t *Txn) Add(ctx context.Context, key, value []byte) error {
	if value == nil {
		value = []byte{}
	}
	return t.write(ctx, bufferedWrite{key: key, value: value, blind: true})
}

// Remove is the counterpart of Add. It is like Delete, for a key that the caller knows to exist.
func (t *Txn) Remove(ctx context.Context, key []byte) error {
	return t.write(ctx, bufferedWrite{key: key, blind: true})
}

// admit checks that the transaction may add a write of size bytes to the buffer, and reserves the memory.
func (t *Txn) admit(size int64) error {
	switch {
	case t.status != statusOpen:
		return ErrFinished
	case t.opts.ReadOnly:
		return ErrReadOnly
	case size > rowBytesMax:
		return &kv.TooLargeError{What: "row", Size: size, Limit: rowBytesMax}
	}
	if t.opts.Reserve != nil {
		need := t.buf.size + t.buf.undoSize + t.inserts.spillingBytes + size - t.reserved
		if need > reserveBytes {
			if err := t.opts.Reserve(need); err != nil {
				return err
			}
			t.reserved += need
		}
	}
	return nil
}

func (t *Txn) write(ctx context.Context, w bufferedWrite) error {
	if err := t.buffer(w); err != nil {
		return err
	}
	return t.spillIfFull(ctx)
}

// buffer gives w the next sequence number, and adds a copy to the buffer.
func (t *Txn) buffer(w bufferedWrite) error {
	t.db.registry.add(t)
	if err := t.admit(int64(len(w.key) + len(w.value))); err != nil {
		return err
	}
	if !w.amendment {
		t.writes++
	}
	w.seq = nextSeq(&t.meta)
	t.buf.put(w, t.savepoints)
	return nil
}

func (t *Txn) spillIfFull(ctx context.Context) error {
	limit := bufferWritesMax
	if !t.spilled.empty() || t.inserts.first != 0 {
		limit = bufferWritesSpilled
	}
	switch {
	case t.buf.size <= t.db.cfg.BufferBytesMax && t.buf.len() < limit:
		return nil
	case t.inserts.ownsBuffer:
		return t.spillInBackground(ctx)
	}
	return t.spill(ctx)
}

// bufferWritesMax is the number of writes at which the buffer spills, however small they are. Until then, each updated row
// also takes a lock in the memory of its leaseholder.
const bufferWritesMax = 50_000

// bufferWritesSpilled is the same limit for a transaction that needs intents anyway. A large buffer has no further benefit then,
// and a small one stays in the processor's cache.
const bufferWritesSpilled = spillersMax * intentBatchOps

// rowBytesMax is the maximum size of a key-value pair, because it must fit into a log entry.
const rowBytesMax = 16 << 20

// newBatch returns the Txn's batch with n operations, all zero.
func (t *Txn) newBatch(n int) *kv.Batch {
	b := &t.scratch.batch
	b.Header = t.header()
	if cap(b.Ops) < n {
		b.Ops = make([]kv.Op, n)
		return b
	}
	b.Ops = b.Ops[:n]
	clear(b.Ops)
	return b
}

// extraBatch is like newBatch, but leaves the results in the Txn's batch intact.
func (t *Txn) extraBatch(n int) *kv.Batch {
	return &kv.Batch{Header: t.header(), Ops: make([]kv.Op, n)}
}

func (t *Txn) header() kv.Header {
	return kv.Header{Txn: &t.meta, GatewayNode: t.db.cfg.Node, LockTimeoutMicros: t.lockTimeout, Trace: t.trace, Observations: t.snapshot.observations()}
}

// send executes a batch of the transaction. If a read is uncertain, it moves the snapshot forward and tries again.
func (t *Txn) send(ctx context.Context, b *kv.Batch) error {
	if err := t.VerifyClaims(ctx); err != nil {
		return err
	}
	return t.sendNow(ctx, b)
}

// sendNow is like send, but leaves the claims to the caller.
func (t *Txn) sendNow(ctx context.Context, b *kv.Batch) error {
	if err := t.inserts.awaitSpill(ctx); err != nil {
		return err
	}
	if t.snapshot.settleNext && t.snapshot.observing == nil && t.reads.empty() {
		if err := t.Settle(ctx); err != nil {
			return err
		}
	}
	// Only scans have Rows. If an attempt fails, its rows must be removed. The first scan may append to existing rows, so
	// remember their number. The Rows of further scans are empty before the attempt.
	rows := b.Ops[0].Rows
	var base kv.Rows
	if rows != nil {
		base = *rows
	}
	b.AnyReplica = (t.snapshot.stale || t.opts.AnyReplica) && t.meta.UncertaintyLimit <= t.meta.ReadTS && t.spilled.empty() && kv.PlainReads(b.Ops)
	b.Fresh = !t.snapshot.used && !t.snapshot.stale && t.opts.AsOf.IsZero() && kv.PlainReads(b.Ops)
	if t.forked {
		b.Wait = kv.WaitError
		return t.db.cfg.Sender.Send(ctx, b)
	}
	for range uncertainRetriesMax {
		b.Observed = 0
		err := t.db.cfg.Sender.Send(ctx, b)
		u, uncertain := errors.AsType[*kv.UncertaintyError](err)
		if !uncertain {
			if err == nil && b.Fresh && b.Observed > t.meta.ReadTS {
				moveReadTS(&t.meta, min(b.Observed, t.meta.UncertaintyLimit))
			}
			return t.failed(err)
		}
		// b may be t.scratch.batch, which is needed again. So the refresh in moveUp uses a separate batch.
		if err := t.moveUp(ctx, max(u.ValueTS, t.meta.ReadTS.Next()), kv.RetryUncertain, kv.Conflict{Key: u.Key}); err != nil {
			return err
		}
		if rows != nil {
			rows.Buf, rows.Count = rows.Buf[:len(base.Buf)], base.Count
			for i := range b.Ops[1:] {
				b.Ops[1+i].Rows.Reset()
			}
		}
	}
	return &kv.RetryError{Reason: kv.RetryUncertain, RetryTS: t.db.cfg.Clock.Now()}
}

// uncertainRetriesMax limits how often one request moves the snapshot. Each move goes past one value in the uncertainty interval.
// The interval is finite, but can contain many values.
const uncertainRetriesMax = 100

// failed returns err. If err means that another transaction has aborted this one, failed also ends the work for this transaction.
func (t *Txn) failed(err error) error {
	if err == nil {
		return nil
	}
	if a, ok := errors.AsType[*kv.TxnAbortedError](err); ok && a.ID == t.meta.ID {
		t.abandon()
	}
	return err
}

// abandon ends the coordinator's work for a transaction that was aborted.
func (t *Txn) abandon() {
	if t.status == statusOpen {
		t.status = statusAborted
		t.db.metrics.Aborted.Add(1)
		if t.meta.Anchor != nil && t.spilled.empty() {
			// The transaction that aborted this one has left a record. Remove it soon.
			t.db.submit(cleanup{meta: detachedMeta(&t.meta), status: kv.TxnAborted, record: true})
		}
		t.releaseAsync()
	}
}

// Restart starts the transaction again after cause, which must be Retryable. The transaction then has a later snapshot and an
// empty buffer. It keeps its id, with the next epoch, and its locks, unless it was aborted or has ended with a deadlock. It
// always keeps its age, so that it eventually wins each conflict.
func (t *Txn) Restart(ctx context.Context, cause error) error {
	t.db.metrics.Restarts.Add(1)
	now := t.db.cfg.Clock.Now()
	if r, ok := errors.AsType[*kv.RetryError](cause); ok {
		now = max(now, r.RetryTS)
	}
	start := t.meta.StartTS
	_, deadlock := errors.AsType[*kv.DeadlockError](cause)
	if t.status == statusOpen && !deadlock {
		// The transaction keeps its id. Its locks stay, and intents of the earlier epoch are void.
		t.abandonInserts()
		t.buf.reset()
		t.claims = claimsUpTo(t.claims, 0)
		t.reads.reset()
		for i := range t.locks.keys {
			// Reads under these locks no longer count (I13).
			t.locks.keys[i].ReadTS = hlc.Max
		}
		t.snapshot.used, t.snapshot.held, t.deadline, t.committer.staging = false, false, 0, notStaged
		t.savepoints = t.savepoints[:0]
		t.meta.Epoch++
		t.meta.IgnoredSeqs = t.meta.IgnoredSeqs[:0]
		if t.spilled.empty() {
			t.meta.Anchor = nil
		}
		t.meta.WriteTS = 0
		t.setReadTS(now)
		return nil
	}
	if t.status == statusOpen {
		t.Rollback(ctx)
	}
	if t.status == statusAmbiguous {
		return fmt.Errorf("txn: restart of a transaction whose outcome is unknown")
	}
	t.reset()
	t.status = statusOpen
	t.meta = kv.TxnMeta{ID: t.db.newID(), StartTS: start, Isolation: t.opts.Isolation, GatewayNode: t.db.cfg.Node, Siblings: t.meta.Siblings}
	t.setReadTS(now)
	return nil
}

// Rollback ends the transaction without effect. If ctx has ended, or if it would take long, the locks and intents are released in
// the background.
func (t *Txn) Rollback(ctx context.Context) {
	if t.status != statusOpen {
		return
	}
	t.status = statusAborted
	t.db.metrics.Aborted.Add(1)
	t.release(ctx)
}
