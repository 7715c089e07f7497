package participant

import (
	"context"
	"encoding/binary"
	"errors"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/replica"
	"github.com/spanlite/spanlite/txn/locktable"
)

// request is the participant's state for one replica.Request. It is reused together with the Request.
type request struct {
	waiter  locktable.Waiter
	waiting bool // waiter is in a queue
	// watched keeps the uniqueness checks of an INSERT from waiting for ever. Such a check waits for any transaction that is writing its
	// key, and then the request starts again. A contended key always has a next writer, so each check may wait only once (lockIfAbsent).
	// The field holds the number of operations at the start of the batch that will not wait again.
	watched int
	// intent is the intent to wait for if it could not be added to the lock table.
	intent *kv.Conflict
	// met lists all intents that a scan has run into, if there were several. While the request waits for the first one, it pushes the
	// transactions of all of them.
	met []kv.Conflict
	// search is set if the request must wait until the gateways have reported the locks that were lost with the previous leaseholder
	// (lostlocks.go).
	search *lockSearch
	// suspects lists old locks that requests with NOWAIT or SKIP LOCKED have met, and whose holders may be dead. This request must check
	// whether these holders are alive before it takes its own locks (suspects.go). The flag tookSuspects ensures that it does so only once.
	suspects     *suspects
	tookSuspects bool
	// The field refused holds the error of a refresh (the verification of earlier reads) that has met another transaction's uncommitted
	// write. The request pushes that writer to a later timestamp, and tries again. The field asked lists the writers that it has already
	// pushed, so that it pushes each only once.
	refused *kv.RefreshFailedError
	asked   []kv.TxnID
	// undecided lists the uncommitted writes whose transactions the request must push at once, without waiting in the lock table.
	// waitingSince is the time of the request's first such push.
	undecided    []kv.Conflict
	waitingSince hlc.Timestamp
	// pushTS is the timestamp above which this request pushes the writers in its way. A non-locking read or a refresh can ignore a write
	// that commits above it.
	pushTS hlc.Timestamp

	// awaited is the key for whose lock a locking scan has last waited, or nil.
	awaited keys.Key

	// self is a made-up transaction that represents a non-transactional request in the queues of the lock table. Its ID is zero until it is
	// needed.
	self kv.TxnMeta

	// widened is true if a commit has started again with additional latches on its reads and locked keys (Request.ReadSpans), so that it
	// can verify them.
	widened bool
	// locks[i] is the status of the transaction's lock on the key that operation i of the batch writes. Participant.Sequence sets it before
	// the evaluation.
	locks []locktable.Status
	// newest[i] is the newest version of operation i's key.
	newest []mvcc.Newest
	// passed marks the locking reads of the batch that skip their rows, and so neither lock nor read them. passed[i] is zero if operation i
	// is an ordinary read. It is hlc.Max if the row is locked and the read has SKIP LOCKED. Any other value is the timestamp at which the
	// row was deleted or replaced (endBeforeWait).
	passed []hlc.Timestamp
	// bases[i] is the position in Op.Rows at which the results of operation i begin. If the evaluation starts again, it first truncates the
	// rows to this position.
	bases   []base
	started bool

	get  mvcc.ReadOptions
	scan versionReader
	rows kv.Rows
	key  []byte
	key2 []byte

	aftermath
}

// aftermath records what the evaluation of a request has done to transactions, such as ending one or resolving its intents. After the
// request's writes are applied, Participant.Finish uses it to release locks and to remember outcomes.
type aftermath struct {
	ended    bool // the transaction has ended in this range
	status   kv.TxnStatus
	resolved []resolved
	removed  []removed // committed transactions whose records are removed
}

type base struct{ buf, count int }

// resolved describes intents that a request has turned into versions or removed. Once the request's writes are applied, Participant.Finish
// releases the corresponding locks.
type resolved struct {
	txn    *kv.TxnMeta // refers to the memory of the request
	span   keys.Span
	status kv.TxnStatus
	// spilled is true if the request has committed or aborted the provisional versions of a large transaction (spills.go), and not intents.
	spilled bool
}

type removed struct {
	id kv.TxnID
	ts hlc.Timestamp
}

func stateOf(req *replica.Request) *request {
	if st, ok := req.State.(*request); ok {
		return st
	}
	st := new(request)
	req.State = st
	return st
}

// begin initializes the state for the operations of b. It stores the position in Op.Rows at which each operation's results will start.
// Later calls for the same request do nothing.
func (st *request) begin(b *kv.Batch) {
	if st.started {
		return
	}
	st.started = true
	st.bases = st.bases[:0]
	st.passed = st.passed[:0]
	for i := range b.Ops {
		var at base
		if r := b.Ops[i].Rows; r != nil {
			at = base{len(r.Buf), r.Count}
		}
		st.bases = append(st.bases, at)
		st.passed = append(st.passed, 0)
	}
}

func (st *request) reset() {
	st.waiting, st.intent, st.refused, st.search, st.pushTS = false, nil, nil, nil, 0
	st.suspects, st.tookSuspects = nil, false
	st.self.ID, st.widened, st.started, st.watched, st.awaited = kv.TxnID{}, false, false, 0, nil
	st.ended, st.asked = false, nil
	clear(st.resolved)
	st.resolved, st.removed = st.resolved[:0], st.removed[:0]
	st.met, st.undecided, st.waitingSince = nil, nil, 0
	st.locks, st.newest = st.locks[:0], st.newest[:0]
	st.get, st.scan = mvcc.ReadOptions{}, versionReader{}
	if cap(st.rows.Buf) > 256<<10 {
		st.rows = kv.Rows{}
	}
	st.rows.Reset()
}

// rewind removes the rows of a failed evaluation, because the sender may use the same buffers for another attempt.
func (st *request) rewind(b *kv.Batch) {
	if !st.started {
		return
	}
	for i := range st.bases {
		if r := b.Ops[i].Rows; r != nil {
			r.Buf, r.Count = r.Buf[:st.bases[i].buf], st.bases[i].count
		}
	}
}

// identity returns the transaction that represents the request in the queues of the lock table. For a non-transactional request, it makes
// one up.
func (st *request) identity(req *replica.Request) *kv.TxnMeta {
	if t := req.Batch.Txn; t != nil {
		return t
	}
	if st.self.ID == (kv.TxnID{}) {
		st.self = kv.TxnMeta{StartTS: req.Now, ReadTS: req.ReadTS, WriteTS: req.ReadTS}
		binary.BigEndian.PutUint64(st.self.ID[8:], rand.Uint64())
		binary.BigEndian.PutUint64(st.self.ID[:8], ^uint64(0))
	}
	return &st.self
}

func writeStrength(o *kv.Op) kv.LockStrength {
	if o.Lock != kv.LockNone {
		return o.Lock
	}
	return kv.LockUpdate
}

// Skip implements replica.Sequencer. It lets a read with SKIP LOCKED skip a locked row without first waiting for the row's latch. This
// matters for a job queue. The worker that has a job holds the latch of its row while its commit is replicated. The other workers would
// wait for that latch, only to find that the job is done.
//
// Skip returns false if the lock belongs to an old transaction, which may be dead. The read then takes the normal path
// (Participant.Sequence). That path skips the row too, but also notes the holder for a later check (suspects.go).
func (p *Participant) Skip(req *replica.Request, i int) bool {
	b, st := req.Batch, stateOf(req)
	st.begin(b)
	if o := &b.Ops[i]; o.Kind == kv.OpGet && o.Lock != kv.LockNone && !o.IfAbsent && b.Txn != nil {
		if began, blocked := p.locks.ConflictingHolder(o.Key, b.Txn.ID, o.Lock); blocked && !p.isOld(began) {
			st.passed[i] = hlc.Max
		}
	}
	return st.passed[i] == hlc.Max
}

// Sequence takes the row locks that the request asks for, and checks that no lock of another transaction conflicts with its writes. It
// returns false if the request must wait first. It implements replica.Sequencer.
func (p *Participant) Sequence(req *replica.Request) (bool, error) {
	b := req.Batch
	p.crowd.note(b)
	if awaitsReceipts(req) {
		return false, nil
	}
	if len(b.Ops) == 1 && b.Ops[0].Kind == kv.OpGet && b.Ops[0].Lock == kv.LockNone {
		return true, nil
	}
	st := stateOf(req)
	st.begin(b)
	st.pushTS = 0
	if s := p.search.Load(); s != nil && usesLocks(b) {
		st.search = s
		return false, nil
	}
	if b.Wait != kv.WaitBlock && locksRows(b) && p.takeSuspects(st) {
		return false, nil
	}
	st.locks = slices.Grow(st.locks[:0], len(b.Ops))[:len(b.Ops)]
	clear(st.locks)
	var c *mvcc.Cursor // for passSpilledLock
	if len(req.Spills.Pending()) > 0 {
		c = p.cursor(req, p.r.Engine())
		defer c.Close()
	}
	until := hlc.Timestamp(0)
	for i := range b.Ops {
		ok, err := true, error(nil)
		switch o := &b.Ops[i]; {
		case o.Kind == kv.OpGet && o.Lock != kv.LockNone && b.Txn != nil && st.passed[i] == 0:
			if until == 0 && !o.IfAbsent {
				until = p.guarantee(b.Txn.ID, req.Lease.Until)
			}
			if ok, err = p.sequenceLock(req, c, i, until); p.suspectHolder(err) && b.Wait == kv.WaitSkipLocked {
				ok, st.passed[i] = true, hlc.Max
			}
		case o.Kind.RowUse() == kv.WritesRow:
			ok, err = p.sequenceWrite(req, c, i)
		}
		if !ok {
			return false, err
		}
	}
	return true, nil
}

// sequenceLock takes the row lock for the locking read at index i of the batch. It returns false if the request must wait. The last
// parameter is the time up to which the leaseholder guarantees the lock. The answer reports this time in Op.Until.
func (p *Participant) sequenceLock(req *replica.Request, c *mvcc.Cursor, i int, until hlc.Timestamp) (ok bool, err error) {
	b, st, o := req.Batch, stateOf(req), &req.Batch.Ops[i]
	if err := p.checkAlive(b.Txn); err != nil {
		return false, err
	}
	if st.passed[i], err = p.endBeforeWait(req, o); st.passed[i] != 0 || err != nil {
		return err == nil, err
	}
	if ok, err = p.passSpilledLock(req, c, o, o.Key, b.Wait); !ok || o.IfAbsent { // lockIfAbsent must read the key first
		return ok, err
	}
	if ok, err = p.acquire(st, b, o, o.Key); ok {
		o.Until = until
	}
	st.waiting = !ok && err == nil
	return ok, err
}

// sequenceWrite checks that no lock of another transaction conflicts with the write at index i. If one does, it queues the request for that
// lock, and returns false. The insert of a large statement does not queue here, because refuseOrLock must first read its key.
func (p *Participant) sequenceWrite(req *replica.Request, c *mvcc.Cursor, i int) (ok bool, err error) {
	b, st, o := req.Batch, stateOf(req), &req.Batch.Ops[i]
	st.locks[i] = p.locks.Check(o.Key, b.Txn, o.Lock)
	if s := &st.locks[i]; s.Held && s.ReadKnown {
		return true, nil // the locking read has passed the spilled versions
	}
	if ok, err = p.passSpilledLock(req, c, o, o.Key, writeWait(b)); !ok || st.locks[i].Free || isSpilledInsert(b.Txn, o) {
		return ok, err
	}
	return p.acquireForWrite(req, o)
}

// acquireForWrite requests the lock that the write o needs. It reports whether the lock was granted.
func (p *Participant) acquireForWrite(req *replica.Request, o *kv.Op) (ok bool, err error) {
	st := stateOf(req)
	ok, err = p.locks.Acquire(&st.waiter, o.Key, st.identity(req), writeStrength(o), o.Seq, writeWait(req.Batch))
	st.waiting = !ok && err == nil
	return ok, err
}

// acquire requests the lock that the locking read o wants on key. It reports whether the lock was granted.
func (p *Participant) acquire(st *request, b *kv.Batch, o *kv.Op, key keys.Key) (bool, error) {
	if o.NoWrite {
		return p.locks.AcquireNoWrite(&st.waiter, key, b.Txn, o.Lock, o.Seq, b.Wait)
	}
	return p.locks.Acquire(&st.waiter, key, b.Txn, o.Lock, o.Seq, b.Wait)
}

// writeWait returns the policy by which the batch's writes wait for locks. SKIP LOCKED does not apply, because a write cannot be skipped.
func writeWait(b *kv.Batch) kv.WaitPolicy {
	if b.Wait == kv.WaitError {
		return kv.WaitError
	}
	return kv.WaitBlock
}

// checkAlive returns an error if the transaction is known to have ended (I11).
func (p *Participant) checkAlive(t *kv.TxnMeta) error {
	if out, ok := p.ended(t.ID); ok {
		if out.Status() == kv.TxnAborted {
			return &kv.TxnAbortedError{ID: t.ID, Reason: "it was aborted before"}
		}
		return &kv.TxnAbortedError{ID: t.ID, Reason: "it has been committed"}
	}
	return nil
}

// Wait blocks a request that has run into a lock, an intent or a similar obstacle. It returns when the obstacle may be gone, so that the
// request can start again. It implements replica.Sequencer.
func (p *Participant) Wait(ctx context.Context, req *replica.Request) error {
	st := stateOf(req)
	met := st.met
	st.met = nil
	switch {
	case st.search != nil:
		s := st.search
		st.search = nil
		return s.wait(ctx)
	case st.suspects != nil:
		return p.pushSuspects(ctx, req, st)
	case st.waiting:
		st.waiting = false
		return p.waitInQueue(ctx, req, st, met)
	case st.undecided != nil:
		return p.pushUndecided(ctx, req, st)
	case st.refused != nil:
		return p.moveRefused(ctx, req, st)
	case st.intent != nil:
		c := st.intent
		st.intent = nil
		return p.waitUnlisted(ctx, req, st, c)
	case awaitsReceipts(req):
		return p.awaitReceipts(ctx, req, st)
	}
	return ctx.Err()
}

// errPassed ends a read's wait for a lock or an intent, because the read can continue without it. Either a push has moved the writer above
// the read's timestamp, or the row that the read wants was deleted.
var errPassed = errors.New("participant: the read can pass the intent")

// waitInQueue waits in the lock table's queue, and pushes the blocking transaction from time to time. If a scan has run into several
// intents, the caller passes all of them, and the first push includes all their transactions.
func (p *Participant) waitInQueue(ctx context.Context, req *replica.Request, st *request, met []kv.Conflict) error {
	err := st.waiter.Wait(ctx, locktable.WaitOptions{
		LockTimeout: time.Duration(req.Batch.LockTimeoutMicros) * time.Microsecond,
		Push: func(ctx context.Context, b locktable.Blocker) (err error) {
			var passed bool
			switch {
			case p.endedInQueue(req, b.Key):
				passed = true
			case len(met) > 1:
				passed, err = p.pushAll(ctx, req, st, met)
			default:
				passed, err = p.push(ctx, req, st, b)
			}
			if met = nil; passed && err == nil {
				return errPassed
			}
			return err
		},
		PushAfter: p.cfg.PushAfter,
		PushMax:   p.cfg.PushMax,
	})
	if err == errPassed {
		return nil
	}
	return err
}

// Finish runs after a request has been applied or has failed. It releases the locks of the transactions that the request has ended or
// resolved. It implements replica.Sequencer.
func (p *Participant) Finish(req *replica.Request, err error) {
	st, ok := req.State.(*request)
	if !ok {
		return
	}
	if st.self.ID != (kv.TxnID{}) {
		p.locks.ReleaseTxn(st.self.ID)
	}
	if err != nil {
		st.rewind(req.Batch)
	}
	if err == nil {
		if st.ended {
			t := req.Batch.Txn
			switch {
			case len(req.Outcomes) > 0: // the replica remembers the outcome
			case st.status == kv.TxnCommitted:
				p.finish(t.ID, t.WriteTS)
			default:
				p.finish(t.ID, 0)
			}
			switch {
			case t.Spilled && p.r.Spills().IsPending(t.ID):
				// Keep the locks until the range has decided the provisional versions. Participant.applied then releases both together.
				// A waiter that woke up now would find the other rows still locked, and fail with NOWAIT or skip them.
			case st.status == kv.TxnCommitted:
				p.heldUntilCommit(t, everything)
				p.locks.ReleaseCommitted(t, p.r.Clock().Peek())
			default:
				p.locks.ReleaseTxn(t.ID)
			}
		}
		for i := range st.resolved {
			p.applied(&st.resolved[i])
		}
		p.reportCrowd(req.Batch)
		p.releaseSpilled(req.Batch)
		for _, r := range st.removed {
			p.finish(r.id, r.ts)
		}
	}
	st.reset()
}

// applied updates the leaseholder's memory after a resolution of intents has been applied. It releases the transaction's locks on these
// keys, which wakes the waiting requests.
func (p *Participant) applied(r *resolved) {
	id := r.txn.ID
	p.resolutions.Add(1)
	if r.status == kv.TxnAborted {
		p.finish(id, 0)
	}
	if r.status == kv.TxnCommitted && r.span.End != nil && !r.txn.Spilled && !r.spilled {
		p.markLargeCommitted(r.txn) // the transaction has more intents
	}
	p.committed.resolved(id, r.span, p.r.Clock().Peek().Add(-p.cfg.ExpireAfter))
	if r.status.Final() && !r.spilled {
		p.progress.forget(id)
		p.kept.remove(id, r.span)
		if r.span.IsPoint() {
			p.r.Doubts().Remove(id, r.span.Start)
		}
	}
	switch {
	case r.status == kv.TxnCommitted:
		p.heldUntilCommit(r.txn, r.span)
		p.locks.ReleaseResolved(r.txn, r.span, p.r.Clock().Peek())
	case r.span.End == nil:
		p.locks.ReleaseKey(id, r.span.Start)
	default:
		p.locks.ReleaseSpan(id, r.span, 0)
	}
}
