package txn

import (
	"cmp"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// Delegation lets another node continue a transaction for one statement, so that the statement can run next to its data. The copy of the
// transaction on that node is the delegate. It has the same ID and names the same gateway, so leaseholders cannot tell the delegate from
// the original. See "Delegates" in DESIGN.md.
//
//	gateway                        other node
//	Export ───────── Code ───────> Begin
//	                               the delegate reads, locks and buffers writes
//	Join <────────── Code ──────── Finish
//	Discard <─── or no answer ──── Abandon
//
// The gateway must not use its transaction between Export and Join or Discard.
type Delegation struct {
	role      Role
	meta      kv.TxnMeta
	binding   binding
	certainty certainty
	excluded  excludeResult
	// observed is a reading of the clock of the node that runs the statement, or zero. It was taken after the transaction's snapshot, and
	// shortens the uncertainty interval on that node (kv.Observations). If the reading is 102, a version at 104 on that node was written
	// after the snapshot was taken, so reads can ignore it.
	observed hlc.Timestamp
	// floor is the earliest timestamp at which the transaction may commit (Txn.CommitNotBefore).
	floor  hlc.Timestamp
	number Number
	// undoable is true if the gateway's transaction has a savepoint. The transaction may then continue after the statement has failed.
	undoable bool
	reads    readSet
	// In the request from the gateway, the field writes holds the transaction's whole write buffer, and the field locks is empty. In the
	// other node's answer, both hold only what the statement has added. The field written is the number of writes that the statement has
	// made.
	writes  []bufferedWrite
	written int
	locks   []kv.LockedKey
}

// Role says what a delegate may do. A delegate is the copy of a transaction that runs one statement on another node.
type Role uint8

const (
	// In the role SharedReader, a node may only read, at a snapshot that can no longer move (Txn.Settle). Several nodes may run parts of
	// one statement in this role at the same time.
	SharedReader Role = iota
	// In the role SoleReader, a node may read for the gateway's transaction, and may move its snapshot forward. Only one node at a time has
	// this role.
	SoleReader
	// In the role SoleWriter, a node may read, lock and write rows for the gateway's transaction, and may move its snapshot forward. Only
	// one node at a time has this role.
	SoleWriter
)

const (
	// exportedBytesMax and exportedReadsMax limit the write buffer and the read set of a transaction that sends a statement to another
	// node. Each such request carries the writes and reads of all earlier statements. Without limits, the cost of a long transaction would
	// be quadratic.
	exportedBytesMax, exportedReadsMax = 64 << 10, 1000
	// delegateBytesMax is the maximum size of the write buffer of a transaction that runs on behalf of another node. Beyond it, the gateway
	// must run the statement itself.
	delegateBytesMax = 4 << 20
	// delegateSeqs is the maximum number of writes and lock requests of a statement that runs on behalf of another node. Each of them uses
	// one of the transaction's sequence numbers. Thanks to the limit, the gateway knows which numbers the statement can have used, even if
	// the answer is lost.
	delegateSeqs = 1 << 15
	// discardedSeqs protects a transaction's locks from a statement that it has sent to another node, and has then given up on
	// (Delegation.Discard). The gateway runs the statement again, and locks the same rows. The first run may still be going on, and could
	// release these locks when it ends.
	//
	// So the transaction advances its sequence number by discardedSeqs, which is more than the first run can use. Leaseholders ignore a
	// request to release locks if they have already seen a higher sequence number from the same transaction.
	discardedSeqs = 4 * delegateSeqs
)

// delegateOptions are the additional Options of a delegate, the copy of a transaction that runs one statement on another node.
type delegateOptions struct {
	// base is the last sequence number that the transaction had used on its gateway before this statement.
	base   uint32
	role   Role
	refuse func() error
}

// checkDelegate returns an error if t runs a statement on behalf of another node, and may not write or lock any more. Either that node has
// permitted only reads (type Role), or t has reached a size limit. checkDelegate is called before each write and lock.
func checkDelegate(t *Txn) error {
	d := &t.opts.delegate
	if t.entry.delegate && (d.role != SoleWriter || t.meta.Seq-d.base >= delegateSeqs || len(t.locks.keys) > delegateSeqs || t.buf.size > delegateBytesMax) {
		return d.refuse()
	}
	return nil
}

// DelegateBase is a transaction's sequence number at the start of a statement. Each write or lock raises the sequence number, so the
// difference at the end shows how much the statement has written and locked. The gateway uses this to decide whether the statement is small
// enough to run on another node next time.
type DelegateBase uint32

// ExceededBy reports whether a statement has written or locked too much to run on another node. The receiver is the sequence number that
// the transaction t had before the statement began.
func (b DelegateBase) ExceededBy(t *Txn) bool {
	since := uint32(b)
	return !t.stored.empty() || t.meta.Seq > since && t.meta.Seq-since >= delegateSeqs || len(t.locks.keys) > delegateSeqs || t.buf.size > delegateBytesMax
}

// MayDelegate reports whether t can continue on another node for one statement. For this, its state must be small and simple enough to be
// sent there (Delegation.Export).
func MayDelegate(t *Txn) bool {
	r := &t.reads
	return t.status == statusOpen && t.opts.AsOf.IsZero() && !t.snapshot.stale && t.stored.empty() && t.bulk.first == 0 && !t.HasClaims() &&
		t.buf.size <= exportedBytesMax && len(r.spans)+len(r.locked)+len(r.lagging) <= exportedReadsMax && t.meta.Seq < 1<<30
}

// Export stores the state of t in d, so that the given node can continue the transaction for one statement. d refers to the memory of t.
func (d *Delegation) Export(t *Txn, node keys.NodeID, role Role) {
	if role == SoleWriter {
		t.db.registry.add(t) // waiters for the delegate's locks ask this node
	}
	*d = Delegation{
		role: role, meta: t.meta, binding: t.snapshot.binding, certainty: t.snapshot.certainty, observed: t.snapshot.observed.Get(node),
		excluded: t.late.excludeResult, floor: t.floor.Load(), number: t.entry.number, undoable: len(t.savepoints) > 0,
	}
	if n := t.buf.len(); n > 0 {
		d.writes = slices.AppendSeq(make([]bufferedWrite, 0, n), t.buf.all)
	}
	if role != SharedReader {
		d.reads = t.reads
	}
}

// Begin creates the delegate: a copy of the gateway's transaction, which runs the statement on this node. The copy takes over the memory of
// d. Some work is possible only on the gateway. If the statement needs such work, the copy calls the callback refuse, and the statement
// fails with the callback's error. The caller must end the copy with Delegation.Finish, Abandon or CommitPermit.Commit before it closes the
// copy.
func (d *Delegation) Begin(db *DB, opts Options, refuse func() error) *Txn {
	t := db.pool.Get().(*Txn)
	db.cfg.Clock.NoteClient()
	opts.Isolation, opts.delegate = d.meta.Isolation, delegateOptions{d.meta.Seq, d.role, refuse}
	t.opts, t.reserved, t.status, t.meta = opts, 0, statusOpen, d.meta
	t.entry = registryEntry{delegate: true, number: d.number}
	t.snapshot.binding, t.snapshot.certainty, t.late.excludeResult = d.binding, d.certainty, d.excluded
	t.snapshot.observed.Reset(cmp.Or(d.observed, db.Now()))
	t.floor.Store(d.floor)
	t.reads.assign(&d.reads)
	for _, w := range d.writes {
		t.buf.adopt(w, nil)
	}
	if d.undoable {
		t.Savepoint()
	}
	if d.role == SoleWriter {
		db.registry.addDelegate(t)
	}
	return t
}

// Finish ends t, the copy of a transaction that has run a statement for another gateway. It stores the statement's writes, reads and locks
// in d, for the answer to the gateway. The locks stay held. t must have no postponed checks (HasClaims). d is valid until t is closed.
func (d *Delegation) Finish(t *Txn) {
	invariant.Check(t.stored.empty() && !t.HasClaims(), "a delegate has stored writes or claims, which its gateway cannot join")
	*d = Delegation{
		role: t.opts.delegate.role, meta: t.meta, binding: t.snapshot.binding, certainty: t.snapshot.certainty, observed: t.snapshot.observed.Own(),
		excluded: t.late.excludeResult, floor: t.floor.Load(), written: t.writes, locks: t.locks.keys,
	}
	if t.meta.Isolation != kv.ReadCommitted { // at this level, the snapshot ends with the statement, or is settled
		d.reads = t.reads
	}
	for w := range t.buf.all {
		if w.seq > t.opts.delegate.base {
			d.writes = append(d.writes, w)
		}
	}
	t.status = statusAborted
}

// ReadsOutliveError reports whether the reads of a statement on another node must return to the gateway even if the statement fails. This
// is so at SERIALIZABLE if the transaction has a savepoint. The client can then roll back to it, and act on what the error has revealed. So
// the commit must verify these reads.
func (d *Delegation) ReadsOutliveError() bool {
	return d.undoable && d.meta.Isolation == kv.Serializable && !invariant.Mutated(invariant.ForgetFailedReads)
}

// Undo ends t, the copy of a transaction whose statement for another gateway has failed. It rolls back the statement's writes and locks,
// and stores only its reads in d, for the answer to the gateway. If Undo returns an error, the caller must call Abandon.
func (d *Delegation) Undo(ctx context.Context, t *Txn) error {
	err := t.RollbackTo(ctx, Savepoint{seq: t.opts.delegate.base})
	if err == nil {
		d.Finish(t)
	}
	return err
}

// Abandon ends t, the copy of a transaction that has run a statement for another gateway, and drops the statement's work. It tries to
// release the statement's locks.
func Abandon(ctx context.Context, t *Txn) {
	if t.status == statusOpen {
		invariant.Check(t.meta.Seq-t.opts.delegate.base < discardedSeqs, "a delegate could release the locks that its gateway takes after Discard")
		t.locks.dependencies = nil
		t.reads.reset()                              // nobody has seen their results
		_ = t.UnlockSince(ctx, t.opts.delegate.base) // otherwise, the locks last as long as the transaction
		t.status = statusAborted
	}
}

// Join merges the work of a statement that has run on another node into the gateway's transaction t. d is that node's answer (Finish), and
// t takes over its memory. If Join returns false, the caller must call Discard.
func (d *Delegation) Join(t *Txn, node keys.NodeID) bool {
	if d.role == SharedReader {
		for _, s := range d.reads.spans {
			t.reading(Snapshot{}).noteRead(s.Start, s.End)
		}
		return d.meta.ReadTS == t.meta.ReadTS
	}
	size := 0
	for _, w := range d.writes {
		size += entryOverhead + len(w.key) + len(w.value)
	}
	if size > 0 && t.admit(int64(size), !t.opts.ReadOnly) != nil {
		return false
	}
	slices.SortFunc(d.writes, func(a, b bufferedWrite) int { return cmp.Compare(a.seq, b.seq) }) // the order of the undo list
	for _, w := range d.writes {
		t.buf.adopt(w, t.savepoints)
	}
	t.writes += d.written
	if len(d.locks) > 0 {
		t.requestLocks()
		t.locks.change(func(l []kv.LockedKey) []kv.LockedKey { return append(l, d.locks...) })
	}
	t.meta.ReadTS, t.meta.WriteTS, t.meta.UncertaintyLimit, t.meta.Seq = d.meta.ReadTS, d.meta.WriteTS, d.meta.UncertaintyLimit, d.meta.Seq
	t.snapshot.binding, t.snapshot.certainty, t.late.excludeResult = d.binding, d.certainty, d.excluded
	t.snapshot.observed.Note(node, d.observed)
	t.reads.assign(&d.reads)
	t.CommitNotBefore(d.floor)
	return true
}

// Discard is called on the gateway when the result of a writing statement that it has sent to another node is lost or unusable. The
// transaction t continues as if the statement had not been sent, even if it is still running there. d is the other node's answer, or zero
// if there is none. Discard tries to release the statement's locks: those that the answer lists, and any others within the given key spans.
func (d *Delegation) Discard(ctx context.Context, t *Txn, spans []keys.Span) {
	for _, l := range d.locks {
		spans = append(spans, keys.Span{Start: l.Key})
	}
	ops := make([]kv.Op, len(spans))
	for i, s := range spans {
		ops[i] = kv.Op{Kind: kv.OpUnlock, Key: s.Start, EndKey: s.End, UnlockFrom: t.meta.Seq + 1}
	}
	t.meta.Seq += discardedSeqs // see locktable.Table.ReleaseSince
	unlockBriefly(ctx, t, ops)
}

// Code encodes or decodes d.
func (d *Delegation) Code(c *kv.Coder) {
	c.TxnMeta(&d.meta)
	kv.CodeInts(c, (*uint8)(&d.role), (*uint8)(&d.binding), (*uint8)(&d.certainty))
	kv.CodeInts(c, &d.observed, &d.floor, &d.excluded.excludedAbove)
	kv.CodeInts(c, &d.number)
	kv.CodeInts(c, &d.written)
	c.Bools(&d.undoable, &d.excluded.possible)
	d.reads.code(c)
	for i := range kv.CodeList(c, &d.writes) {
		w := &d.writes[i]
		c.Bytes(&w.key)
		c.Bytes(&w.value)
		kv.CodeInts(c, &w.seq, &w.Amended, &w.Replaced)
		c.Bools(&w.ifAbsent, &w.blind, &w.Amendment)
	}
	for i := range kv.CodeList(c, &d.locks) {
		l := &d.locks[i]
		c.Bytes((*[]byte)(&l.Key))
		kv.CodeInts(c, &l.Strength)
		kv.CodeInts(c, &l.Seq)
		kv.CodeInts(c, &l.ReadTS, &l.Until)
	}
}

// assign makes r a copy of from. They share their keys.
func (r *readSet) assign(from *readSet) {
	r.reset()
	r.spans, r.locked, r.lagging = append(r.spans, from.spans...), append(r.locked, from.locked...), append(r.lagging, from.lagging...)
	r.inserted, r.coarse = from.inserted, from.coarse
}

func (r *readSet) code(c *kv.Coder) {
	kv.CodeInts(c, &r.inserted)
	c.Bools(&r.coarse)
	for i := range kv.CodeList(c, &r.spans) {
		c.Span(&r.spans[i])
	}
	for i := range kv.CodeList(c, &r.locked) {
		c.Bytes((*[]byte)(&r.locked[i].key))
		kv.CodeInts(c, &r.locked[i].seq)
	}
	for i := range kv.CodeList(c, &r.lagging) {
		c.Span(&r.lagging[i].span)
		kv.CodeInts(c, &r.lagging[i].upTo)
		c.Bools(&r.lagging[i].locked)
	}
}

// LeftNode reports whether t has sent a read to another node since it took its current snapshot.
func LeftNode(t *Txn) bool { return t.snapshot.observed.Any() }
