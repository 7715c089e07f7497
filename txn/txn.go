package txn

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/txn/temporary"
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
	// ForClient is true if the transaction runs for an SQL client, which may ask for its PostgreSQL-style id (type Number). DB.RunningAt
	// lists only such transactions.
	ForClient bool
	// KeepsDependencies lets a statement end although it has read a value from a commit that is not replicated yet, and may still be lost.
	// The transaction's own commit then checks that the other commit has succeeded (dependency.go, Txn.VerifyKeys). So this Txn must commit
	// its writes itself, and must not hand them to another node.
	KeepsDependencies bool
	// AsOf, if set, is the timestamp of all reads. The transaction is then read-only.
	AsOf hlc.Timestamp
	// AnyReplica lets the nearest replica serve the reads at AsOf.
	AnyReplica bool
	// LocalReplica lets follower replicas on this node serve the transaction's non-locking reads, if the leaseholder permits them to serve
	// current reads (a read lease). It also lets them request this permission.
	LocalReplica bool
	// NoJointCommit makes a commit in several ranges use intents, even if one store leads all of them.
	NoJointCommit bool
	// LockTimeout limits each wait for a lock. 0 means no limit.
	LockTimeout time.Duration
	// BufferKeys is the number of buffered keys at which the writes are sent to their ranges before the commit (spill.go). 0 means
	// DefaultBufferKeys.
	BufferKeys int
	// Reserve is a callback for memory accounting. It is called before the write buffer grows by n more bytes, which stay reserved until
	// the end of the transaction. If it returns an error, the write fails. May be nil.
	Reserve func(n int64) error
	// Temporary stores the keys and values of the session's temporary objects (temporary.go). May be nil.
	Temporary *temporary.Store
	// Sequences tells the commit when the counters of SQL sequences were last raised. A SERIALIZABLE transaction can commit at a timestamp
	// in the past. But it may have inserted a number that another session has drawn from a sequence, and must not commit below the write of
	// that sequence's counter. Otherwise a backup could contain the row together with the old counter, which would return the same number
	// again. The field is nil if there is no client.
	Sequences Sequences
	// PlanCatalog can forbid a move of the snapshot above READ COMMITTED. It is nil if the transaction runs no plans of SQL.
	PlanCatalog PlanCatalog

	delegate delegateOptions
	// AsOfMoves is true if the caller may give each query its own historical read timestamp, with Txn.SetAsOf. At READ COMMITTED, a
	// suspended query, such as a cursor, then keeps the timestamp with which it began.
	AsOfMoves bool
}

// reserveBytes is how far the write buffer may grow beyond the memory that the transaction has reserved through the callback
// Options.Reserve. So a small transaction never calls this callback, and a large one calls it rarely.
const reserveBytes = 256 << 10

// ErrReadOnly means that a read-only transaction has tried to write, or to lock rows. The session normally refuses such statements earlier,
// with SQLSTATE 25006.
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

	buf  writeBuffer
	temp temporaryWrites
	// reserved is the memory that Options.Reserve has granted, in bytes.
	reserved int64
	locks    lockSet
	reads    readSet
	late     lateCommits
	// parent is the original transaction if this Txn is a read-only copy for another goroutine (Txn.Fork). Otherwise it is nil.
	parent *Txn
	stored storedWrites
	bulk   bulkWrites
	// claims lists the postponed uniqueness checks of inserted keys, in the order of their writes (claim.go).
	claims     []claim
	entry      registryEntry
	heartbeat  *heartbeat
	savepoints savepointList
	marks      []*mark
	writes     int // number of writes, without amendments
	trace      *kv.Trace
	deadline   hlc.Timestamp // last permitted commit timestamp; zero means none
	floor      hlc.Maximum   // first permitted commit timestamp (CommitNotBefore)
	committer  committer
	commitTS   hlc.Timestamp

	mem arena // memory for the keys of locks and reads

	// snapshot is the snapshot of the running query. The field depth is the number of nested calls of SQL functions and triggers that are
	// running (calls.go).
	snapshot *snapshotState
	depth    int

	scratch scratch
}

// scratch holds the buffers that the requests of a transaction reuse, to save allocations.
type scratch struct {
	// batch is reused by every request of the transaction.
	batch    kv.Batch
	spillOps []kv.Op    // reused by spill
	parts    []kv.Rows  // stored rows of each page of ReadSpans
	value    []byte     // value for KeyOptions.Borrow
	meta     kv.TxnMeta // the transaction for a read at another snapshot
}

// Begin starts a transaction. It sends nothing.
func (db *DB) Begin(opts Options) *Txn {
	t := db.pool.Get().(*Txn)
	db.metrics.Begun.Add(1)
	t.opts, t.reserved = opts, 0
	t.status = statusOpen
	now := opts.AsOf
	if now.IsZero() {
		now = db.cfg.Clock.Now()
	}
	t.meta = kv.TxnMeta{
		ID: db.newID(), StartTS: now, Isolation: opts.Isolation, GatewayNode: db.cfg.Node,
	}
	if opts.ForClient {
		db.cfg.Clock.NoteClient()
	}
	if t.setReadTS(now); opts.AsOf.IsZero() {
		db.skipHiddenWrites(&t.meta, &t.opts, 0)
		t.meta.StartTS = t.meta.ReadTS
	} else {
		t.SetAsOf(now)
	}
	return t
}

// SetAsOf makes the transaction read-only, and makes all further reads use the timestamp ts (Options.AsOf). The transaction may hold locks,
// but it must have no writes. Its earlier reads are not verified at ts, so the caller must not rely on them.
func (t *Txn) SetAsOf(ts hlc.Timestamp) {
	t.opts.AsOf, t.opts.ReadOnly = ts, true
	t.setReadTS(ts)
	t.meta.UncertaintyLimit = ts
}

// setReadTS takes a snapshot at ts, a timestamp of this node's clock. Other clocks may be ahead, so a version up to Clock.Latest(ts) may
// have been written before the snapshot was taken. So Clock.Latest(ts) becomes the end of the uncertainty interval.
func (t *Txn) setReadTS(ts hlc.Timestamp) {
	t.meta.ReadTS = ts
	t.meta.WriteTS = max(t.meta.WriteTS, ts)
	t.meta.UncertaintyLimit = t.db.cfg.Clock.Latest(ts)
	t.snapshot.observed.Reset(ts)
}

// moveReadTS moves the snapshot forward to ts. The uncertainty interval does not move along, so it only gets shorter. A value above its
// original end was certainly written after the snapshot was first taken.
func moveReadTS(m *kv.TxnMeta, ts hlc.Timestamp) {
	if ts < m.ReadTS {
		invariant.Failf("the snapshot of %s moves back from %s to %s", m.ID, m.ReadTS, ts)
	}
	m.ReadTS = ts
	m.WriteTS = max(m.WriteTS, ts)
	m.UncertaintyLimit = max(m.UncertaintyLimit, ts)
}

// Close releases the Txn's memory. If the transaction is still open, Close rolls it back. Close of a nil Txn does nothing.
func (t *Txn) Close() {
	if t == nil {
		return
	}
	if t.status == statusOpen {
		t.Rollback(context.Background())
	}
	t.temp.end(t.opts.Temporary, false)
	if t.opts.delegate.role == SoleWriter {
		t.db.registry.removeDelegate(t)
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
	t.endCalls()
	t.reads.reset()
	t.stored.reset()
	t.mem.reset()
	t.snapshot.mem.reset()
	t.snapshot.binding, t.snapshot.certainty, t.snapshot.stale, t.snapshot.shared = provisional, open, false, false
	t.entry, t.locks.requested = registryEntry{}, false
	t.endMarks()
	t.writes, t.late = 0, lateCommits{}
	t.trace, t.deadline, t.locks.validUntil, t.locks.verifiedAt = nil, 0, 0, 0
	t.committer.staging, t.commitTS = notStaged, 0
	t.committer.end = kv.EndTxn{}
	t.floor.Store(0)
	t.scratch.batch, t.scratch.spillOps = kv.Batch{Ops: t.scratch.batch.Ops[:0]}, nil
	if parts := t.scratch.parts; len(parts) > partsKept || len(parts) > 0 && cap(parts[0].Buf) > 1<<20 {
		t.scratch.parts = nil
	}
	if cap(t.scratch.value) > 64<<10 {
		t.scratch.value = nil
	}
}

// ID returns the transaction's id.
func (t *Txn) ID() kv.TxnID { return t.meta.ID }

// Meta returns the transaction's metadata, which its requests carry to the leaseholders.
func (t *Txn) Meta() *kv.TxnMeta { return &t.meta }

// ReadTimestamp returns the timestamp of reads.
func (t *Txn) ReadTimestamp() hlc.Timestamp { return t.meta.ReadTS }

// CommitTimestamp returns the commit timestamp, or zero if the transaction has not committed.
func (t *Txn) CommitTimestamp() hlc.Timestamp { return t.commitTS }

// Used reports whether the transaction has read, locked or written anything.
func (t *Txn) Used() bool {
	return t.snapshot.binding == fixed || t.locks.requested || t.buf.len() > 0 || !t.stored.empty() || t.WroteTemporary()
}

// HasWrites reports whether the transaction has written any keys other than those of temporary tables.
func (t *Txn) HasWrites() bool { return t.buf.len() > 0 || !t.stored.empty() }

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

// SetIsolation changes the isolation level. It may only be called before the transaction has read, locked or written anything (Txn.Used).
func (t *Txn) SetIsolation(i kv.Isolation) { t.opts.Isolation, t.meta.Isolation = i, i }

// SetLockTimeout limits each later wait for a lock. 0 means no limit.
func (t *Txn) SetLockTimeout(d time.Duration) { t.opts.LockTimeout = d }

// SetBufferKeys sets Options.BufferKeys.
func (t *Txn) SetBufferKeys(n int) { t.opts.BufferKeys = n }

// SetTrace makes the transaction record the costs of its requests in tr. A nil tr stops the recording.
func (t *Txn) SetTrace(tr *kv.Trace) { t.trace = tr }

// SetReadOnly forbids or permits writes and locking reads.
func (t *Txn) SetReadOnly(readOnly bool) { t.opts.ReadOnly = readOnly }

// SetSiblings lists the other transactions of the same session, such as those that hold its advisory locks. They cannot continue while this
// transaction waits, so the deadlock detector must know them (kv.TxnMeta.Siblings). The Txn keeps the slice.
func (t *Txn) SetSiblings(ids []kv.TxnID) { t.meta.Siblings = ids }

// SetWindow restricts the commit timestamp to the interval [from, until]. If the commit would be later, it fails with a *kv.RetryError
// whose reason is kv.RetryLate. The transaction then stays open, and can be committed with another interval.
//
// A SERIALIZABLE transaction ignores the lower bound. It can move to a later timestamp only if its reads are still valid there, so the
// bound could make it fail.
func (t *Txn) SetWindow(from, until hlc.Timestamp) {
	t.deadline = until
	if t.meta.Isolation != kv.Serializable {
		t.meta.WriteTS = max(t.meta.WriteTS, from)
	}
}

// CommitNotBefore makes the transaction commit at ts or later. Call it if the writes depend on something that exists only since ts, and
// that is not in the read set. Examples are the definition of a table and a number from a sequence. Each snapshot that sees the writes then
// also sees what they depend on. At SERIALIZABLE, the commit fails if one of the reads has changed before ts.
//
// The clock of the node must have reached ts. CommitNotBefore is safe for concurrent use.
func (t *Txn) CommitNotBefore(ts hlc.Timestamp) { t.floor.Raise(ts) }

// Savepoint is a position in a transaction's writes and locks.
type Savepoint struct{ seq uint32 }

// Savepoint creates a savepoint after the transaction's latest write. The savepoint lasts until Txn.Release, or until the transaction ends.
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
	t.temp.release(s.seq, t.savepoints)
	if len(t.savepoints) == 0 {
		t.buf.clearUndo()
	} else {
		t.buf.trimUndo(s.seq, t.savepoints.last())
	}
}

// savepointList holds the sequence numbers of the open savepoints, in ascending order.
type savepointList []uint32

// last returns the sequence number of the latest savepoint, or zero for an empty list. The write buffer uses it to decide whether to keep
// an overwritten value. If that value was written after the latest savepoint, no rollback can bring it back, so it can be dropped.
func (l savepointList) last() uint32 {
	if n := len(l); n > 0 {
		return l[n-1]
	}
	return 0
}

// before returns the latest savepoint that precedes the write or lock with the sequence number seq, or zero if there is none.
func (l savepointList) before(seq uint32) uint32 {
	n, _ := slices.BinarySearch(l, seq)
	return l[:n].last()
}

// RollbackTo undoes the writes and releases the locks since the savepoint. The savepoint stays.
//
// After ctx has ended, RollbackTo continues for concludeWait, and a proposal at this node can take one more second. If that is too short,
// RollbackTo returns an error. The writes are then already ignored, and later savepoints are invalid. The locks stay until the next RollbackTo
// or the end of the transaction.
func (t *Txn) RollbackTo(ctx context.Context, s Savepoint) error {
	if t.status != statusOpen {
		return ErrFinished
	}
	t.FixSnapshot() // a statement that has failed keeps its snapshot
	if s.seq < t.bulk.first {
		t.abandonBulk()
	}
	t.buf.rollback(s.seq)
	for _, m := range t.marks {
		if m.at.seq > s.seq {
			m.past = nil
		}
	}
	t.temp.rollback(t.opts.Temporary, s.seq)
	t.claims = claimsUpTo(t.claims, s.seq)
	t.locks.dependencies = slices.DeleteFunc(t.locks.dependencies, func(p kv.LockedKey) bool { return p.Seq > s.seq })
	if t.meta.Seq == s.seq {
		return nil
	}
	ctx, cancel := withGrace(ctx)
	defer cancel()
	if t.stored.lastSeq > s.seq {
		// Wait for any writes that are being sent in the background. There can be such writes if a SQL function rolls back to its own
		// savepoint in the middle of a large statement. If the rollback reached a range first, the range would refuse the statement's
		// writes. The error can be ignored here, because collectSpill reports any failure of these writes to the statement.
		_ = t.bulk.awaitSpill(ctx)
		if err := t.rollBackStored(ctx, s.seq); err != nil {
			return err
		}
	}
	return t.UnlockSince(ctx, s.seq)
}

// nextSeq returns the sequence number for a write or a lock.
func nextSeq(m *kv.TxnMeta) uint32 {
	m.Seq++
	return m.Seq
}

// newBatch returns the transaction's reusable batch, with n operations that are all zero. This overwrites the results of the previous
// request in that batch.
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

// extraBatch allocates a separate batch with n operations. Use it instead of newBatch while the results in the transaction's reusable batch
// are still needed.
func (t *Txn) extraBatch(n int) *kv.Batch {
	return &kv.Batch{Header: t.header(), Ops: make([]kv.Op, n)}
}

func (t *Txn) header() kv.Header {
	return kv.Header{Txn: &t.meta, GatewayNode: t.meta.GatewayNode, LockTimeoutMicros: t.opts.LockTimeout.Microseconds(), Trace: t.trace, Observations: &t.snapshot.observed}
}

// failed inspects the error of a request, and returns it unchanged. If the error says that another transaction has aborted t, this method
// marks t as aborted, and starts to release its locks and intents.
func (t *Txn) failed(err error) error {
	if err == nil {
		return nil
	}
	if a, ok := errors.AsType[*kv.TxnAbortedError](err); ok && a.ID == t.meta.ID {
		t.abandon()
	}
	return err
}

// abandon marks an open transaction as aborted, after the coordinator has learned that it can no longer commit. Its locks and intents are
// released in the background.
func (t *Txn) abandon() {
	if t.status == statusOpen {
		t.status = statusAborted
		t.db.metrics.Aborted.Add(1)
		if t.meta.Anchor != nil && t.stored.empty() {
			// Another transaction has aborted t, and has left an ABORTED record. The record only tells others what to do with t's stored
			// writes, and there are none. So remove it in the background.
			t.db.submit(cleanup{meta: detachedMeta(&t.meta), status: kv.TxnAborted, record: true})
		}
		t.releaseAsync()
	}
}

// Restart starts the transaction again after the error cause, for which Retryable must be true. The transaction then has a later snapshot
// and an empty write buffer.
//
// The restarted transaction usually keeps its id and its locks, and increments its epoch, which numbers the attempts. If it was aborted or
// was the victim of a deadlock, it gets a new id and has no locks. It always keeps its start timestamp. So after enough restarts it is the
// oldest transaction, and wins each conflict.
func (t *Txn) Restart(ctx context.Context, cause error) error {
	t.db.metrics.Restarts.Add(1)
	t.temp.end(t.opts.Temporary, false)
	now := t.db.cfg.Clock.Now()
	if r, ok := errors.AsType[*kv.RetryError](cause); ok {
		now = max(now, r.RetryTS)
	}
	start := t.meta.StartTS
	_, deadlock := errors.AsType[*kv.DeadlockError](cause)
	if t.status == statusOpen && !deadlock {
		// The transaction keeps its id and its locks. It gets a new epoch, so the intents of the earlier attempt no longer count.
		t.abandonBulk()
		t.buf.reset()
		t.claims, t.locks.dependencies = claimsUpTo(t.claims, 0), nil
		t.reads.reset()
		for i := range t.locks.keys {
			// Mark this lock as left over from the previous attempt, by setting its ReadTS to hlc.Max. A commit normally verifies that no
			// locked row has changed since it was read, because a failover can lose locks (I13 in ARCHITECTURE.md). The commit skips marked
			// locks, because the new attempt does not rely on the reads of the previous one.
			t.locks.keys[i].ReadTS = hlc.Max
		}
		t.snapshot.renew(min(t.snapshot.binding, taken))
		t.deadline, t.committer.staging, t.late = 0, notStaged, lateCommits{}
		t.endMarks()
		t.meta.Epoch++
		if t.stored.rollback(0); t.meta.Spilled { // spilled versions have no epoch
			t.meta.Ignore(kv.SeqRange{To: t.meta.Seq})
		}
		if t.stored.empty() {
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
