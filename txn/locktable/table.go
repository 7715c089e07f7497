package locktable

import (
	"bytes"
	"cmp"
	"hash/maphash"
	"iter"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Table holds the row locks of one range, and the queues of their waiters. It is safe for concurrent use.
type Table struct {
	graph *Graph
	seed  maphash.Seed

	mu struct {
		sync.Mutex
		// keys maps the hash of a locked key to a chain of lock states. The map is not keyed by the key itself, because that would need a
		// new string for each lock. This way, a lock state keeps its key in a reused buffer, and taking a lock usually allocates nothing.
		keys map[uint64]*keyState
		txns map[kv.TxnID]*txnState
		// spans holds the compact lists of row locks (spanLock), in key order. Their key ranges do not overlap. spanHint is the index that
		// the last search has found, which the next search tries first.
		spans    []*spanLock
		spanHint int
		locks    int // number of holders of all keys, and of covered rows
		// closed is the error of Acquire while the replica has no lease.
		closed error
		// since is the time from which the table has lost no locks. It is the start of the lease, or a later time at which locks of
		// possibly running transactions were dropped.
		since hlc.Timestamp
		// guaranteed is the latest time until which any transaction was promised that it keeps its locks (Guarantee, Import).
		guaranteed hlc.Timestamp
		memory     Memory
		// steps counts the waiters that were examined or woken by a timer, for tests.
		steps int

		freeKeys  *keyState
		freeTxns  *txnState
		freeQueue *queue
		free      int // number of states in freeKeys
	}
}

// keyState is the lock state of one key. It exists while the key has holders or waiters.
type keyState struct {
	hash    uint64
	key     []byte
	next    *keyState // next state with the same hash, or in the free list
	holders []holder  // in descending order of rank (holders.go)
	// positions maps each transaction to its index in holders. It is nil unless the key has many holders.
	positions map[kv.TxnID]int
	queue     *queue // nil if no request waits
	// firstHolder and shortKey are inline backing arrays for the slices keyState.holders and keyState.key. So a typical lock needs only one
	// allocation.
	firstHolder [1]holder
	shortKey    [24]byte
}

// holder is a transaction that has a lock or an intent on a key.
type holder struct {
	txn *txnState
	// strength is the strongest lock that the transaction has on the key.
	strength kv.LockStrength
	// intent is true if txn has a durable intent on the key.
	intent bool
	// seq[s-1] is the transaction's sequence number at which it has taken the lock strength s on this key, or 0. A rollback to a savepoint
	// releases the strengths that were taken after the savepoint.
	seq [kv.LockUpdate]uint32
	// writeSeq is the sequence number at which the transaction has locked the key in order to write it, or 0.
	writeSeq uint32
	rowState
	// since identifies the lease under which the transaction first locked this key, usually by the start time of that lease
	// (Table.mu.since). A failover can lose a lock, and the transaction may then lock the key again. This field lets Table.Verify
	// distinguish the second lock from the original one.
	since hlc.Timestamp
	// heldIdx is the index of this key in txn.held.
	heldIdx int
}

// rowState records what the holder of a row lock has read under the lock, and whether it has written the row.
type rowState struct {
	// readTS is the timestamp of the key's newest version at the time when the lock was taken. It is valid only if the flag readKnown is
	// set.
	readTS    hlc.Timestamp
	readKnown bool
	// deleted is true if the newest version was a tombstone when the lock was taken (Read.Deleted).
	deleted bool
	// bare is true if the key had no intent when the lock was taken, and the transaction has not tried to write one since. The first write
	// then need not look for an intent.
	bare bool
	// written is 0 if the transaction has not written the key. Otherwise it is 1 plus the transaction's epoch (its restart count) at the
	// last write.
	written uint32
}

// txnState is the state of a transaction in the table. It exists while the transaction has a lock or waits.
type txnState struct {
	meta  kv.TxnMeta // Anchor is a copy; IgnoredSeqs, Siblings and Spilled are zero
	held  []*keyState
	waits []*Waiter
	// The field covered counts the transaction's row locks that are stored in a compact form (spanLock). The field ascending counts how
	// many of its most recent ordinary locks were taken in key order. That count decides when to switch to the compact form.
	covered, ascending int
	// pinned is true while a loop releases the transaction's locks one by one. A txnState is normally recycled as soon as its last lock is
	// gone. The flag delays this until the loop has ended.
	pinned bool
	// guaranteed is an upper bound on the time until which the transaction was promised that it keeps its locks (Table.Guarantee).
	guaranteed hlc.Timestamp
	next       *txnState // next state in the free list
}

func (x *txnState) locks() int { return len(x.held) + x.covered }

// New returns an empty Table that accepts requests. All tables of the process share graph.
func New(graph *Graph) *Table {
	t := &Table{graph: graph, seed: maphash.MakeSeed()}
	t.mu.keys = make(map[uint64]*keyState)
	t.mu.txns = make(map[kv.TxnID]*txnState)
	return t
}

// Acquire requests a lock on key for txn, with the sequence number seq. Acquire never blocks. There are three results:
//   - The lock is granted, or txn had it already: Acquire returns true.
//   - Another transaction is in the way, and policy is WaitBlock: Acquire returns false and adds w to the queue. The caller must then call
//     w.Wait or w.Cancel.
//   - Another transaction is in the way, and policy is WaitError or WaitSkipLocked: Acquire returns false and a LockNotAvailableError.
//
// Acquire returns a TooLargeError if there are too many locks. After Table.Clear, it returns the error that was passed to that method.
//
// With LockNoKeyUpdate and LockUpdate, the table also notes that txn intends to write the key. Uniqueness checks wait for such transactions
// (Table.WatchWriters).
func (t *Table) Acquire(w *Waiter, key keys.Key, txn *kv.TxnMeta, s kv.LockStrength, seq uint32, policy kv.WaitPolicy) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own, err := t.acquireLocked(w, key, txn, s, seq, policy, false)
	return own != nil, err
}

// AcquireNoWrite is like Acquire, for a transaction that does not intend to write the key, as in SELECT FOR UPDATE. Requests that wait only
// for the writers of a key (Table.WatchWriters) ignore such a lock. If no holder conflicts, the lock is granted even if other requests are
// queued.
func (t *Table) AcquireNoWrite(w *Waiter, key keys.Key, txn *kv.TxnMeta, s kv.LockStrength, seq uint32, policy kv.WaitPolicy) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own, err := t.acquireLocked(w, key, txn, s, seq, policy, true)
	return own != nil, err
}

// AcquireRead locks a key like Acquire. It also stores in the lock which version the transaction has read, so that a later write need not
// read the key again. The caller must have read the key under the latch that it still holds.
func (t *Table) AcquireRead(w *Waiter, key keys.Key, txn *kv.TxnMeta, s kv.LockStrength, seq uint32, policy kv.WaitPolicy, read Read) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own, err := t.acquireLocked(w, key, txn, s, seq, policy, false)
	if own != nil {
		t.noteReadLocked(own, read)
	}
	return own != nil, err
}

// Read describes the version that a transaction has read under its lock. While the lock lasts, a write of the key can use this instead of
// reading the key again (I13).
type Read struct {
	// TS is the timestamp of the newest version, or zero if there is none.
	TS hlc.Timestamp
	// Deleted is true if this version is a tombstone. The flag is lost when the lock is handed to another leaseholder, which only makes the
	// range's statistics inexact.
	Deleted bool
	// Bare is true if the key had no intent at all, not even one of a transaction that has ended.
	Bare bool
	// Until is the end of the lease under which the key was read, or an earlier time.
	Until hlc.Timestamp
}

// noteReadLocked stores in a lock which version of the key its holder has read, so that a later write need not read the key again. It
// stores nothing if the read was made under an earlier lease. The lock may have been lost with that lease, and other transactions may have
// written the key since.
func (t *Table) noteReadLocked(h *rowState, r Read) {
	if r.Until > t.mu.since {
		h.readTS, h.deleted, h.readKnown, h.bare = r.TS, r.Deleted, true, r.Bare
	}
}

// acquireLocked implements Acquire and its variants. It returns the state of the lock, or nil if the lock was not granted. The flag named
// passes is true if the transaction does not intend to write the key (AcquireNoWrite). Such a request may also overtake waiting requests.
func (t *Table) acquireLocked(w *Waiter, key keys.Key, txn *kv.TxnMeta, s kv.LockStrength, seq uint32, policy kv.WaitPolicy, passes bool) (*rowState, error) {
	if t.mu.closed != nil {
		return nil, t.mu.closed
	}
	writes := !passes && s >= kv.LockNoKeyUpdate
	if l, i := t.ownSpanLocked(key, txn.ID, s); l != nil && (l.writes || !writes) {
		l.txn.update(txn)
		return &l.rows[i].rowState, nil
	}
	h := maphash.Bytes(t.seed, key)
	var own *holder
	if k := t.findLocked(h, key); k == nil {
		if t.fullLocked(txn.ID) {
			return nil, t.graph.fullError()
		}
		x := t.txnLocked(txn)
		if row := t.maybeCoverLocked(key, spanMode{x, t.mu.since, s, writes}, max(seq, 1)); row != nil {
			return row, nil
		}
		own = t.holdLocked(t.newKeyLocked(h, key), x, s, max(seq, 1))
	} else if own = k.holder(txn.ID); own != nil && own.strength >= s {
		own.txn.update(txn)
	} else {
		r := demand{id: txn.ID, strength: s, upgrade: own != nil, ticket: newcomer}
		if passes && k.nextBlocker(&r, 0) >= 0 || !passes && k.blocker(&r) != nil {
			return nil, t.enqueueLocked(w, k, txn, r, seq, policy)
		}
		if own == nil && t.fullLocked(txn.ID) {
			return nil, t.graph.fullError()
		}
		own = t.holdLocked(k, t.txnLocked(txn), s, max(seq, 1))
	}
	if writes && own.writeSeq == 0 {
		own.writeSeq = max(seq, 1)
	}
	return &own.rowState, nil
}

// weight returns how much a lock on key counts against the limit on locks (GraphConfig.MaxLocks). A long key needs more memory, and so
// counts as several locks.
func weight(key keys.Key) int { return 1 + len(key)/LockBytes }

func (t *Table) countLocked(n int) {
	t.mu.locks += n
	t.graph.locks.Add(int64(n))
}

// fullLocked reports whether the transaction can take no more locks.
func (t *Table) fullLocked(id kv.TxnID) bool {
	held := 0
	if x := t.mu.txns[id]; x != nil {
		held = x.locks()
	}
	return t.graph.full(held)
}

// Watch queues w to wait until no other transaction has an intent on key. It takes no lock; non-locking reads wait this way. txn is the
// waiting transaction.
//
// Watch considers only the intents that requests have found on disk and added to the table (AddDiscovered). If there is none, it returns
// false and does not queue w.
func (t *Table) Watch(w *Waiter, key keys.Key, txn *kv.TxnMeta) (bool, error) {
	return t.watch(w, key, txn, demand{id: txn.ID}, kv.WaitBlock)
}

// WatchWriters queues w to wait for the other transactions that are writing key, without taking a lock. These are the transactions with an
// intent on the key, as for Table.Watch, and also those that have locked the key in order to write it. If policy is not WaitBlock, it
// returns a LockNotAvailableError instead of queueing w.
func (t *Table) WatchWriters(w *Waiter, key keys.Key, txn *kv.TxnMeta, policy kv.WaitPolicy) (bool, error) {
	return t.watch(w, key, txn, demand{id: txn.ID, writers: true}, policy)
}

func (t *Table) watch(w *Waiter, key keys.Key, txn *kv.TxnMeta, r demand, policy kv.WaitPolicy) (bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.closed != nil {
		return false, t.mu.closed
	}
	k := t.findLocked(maphash.Bytes(t.seed, key), key)
	if k == nil || k.blocker(&r) == nil {
		return false, nil
	}
	err := t.enqueueLocked(w, k, txn, r, 0, policy)
	return err == nil, err
}

// Status is the result of Check.
type Status struct {
	// Free is true if the transaction has the lock or could get it now.
	Free bool
	// Held is true if the transaction has the lock, with the requested or a greater strength.
	Held bool
	// ReadKnown is true if the lock has recorded the timestamp of the key's newest version, which is then in Status.ReadTS. The lock has
	// kept other writers away since, so the caller need not read the key again.
	ReadKnown bool
	// Deleted is true if the version at ReadTS is a tombstone (Read.Deleted).
	Deleted bool
	ReadTS  hlc.Timestamp
	// Bare is true if the key is known to have no intent, so that the write need not look for one. For each lock, Table.Check sets Bare at
	// most once, because its caller then writes an intent on the key.
	Bare bool
	// Since is at or after the start of the lease under which the lock was taken.
	Since hlc.Timestamp
	// Contended is true if other requests wait for the lock.
	Contended bool
}

// Check returns the status of a lock of strength s on key, without taking the lock. txn is the transaction that is about to write key, or
// nil for a non-transactional request.
//
// A writer that does not know which lock strength it needs passes LockNone as s. If the transaction already holds LockNoKeyUpdate on the
// key, Check treats that lock as sufficient. Otherwise Check tests for the strongest lock, LockUpdate, because the write may change a
// column to which a foreign key refers.
//
// If Status.Free is true and the caller holds the write latch on key, the caller may write without a lock. This is safe even if another
// transaction takes the lock meanwhile. That transaction must wait for the latch before it reads the key, and so sees the write.
func (t *Table) Check(key keys.Key, txn *kv.TxnMeta, s kv.LockStrength) Status {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.mu.keys)+len(t.mu.spans) == 0 {
		return Status{Free: true}
	}
	enough := s
	if s == kv.LockNone {
		s, enough = kv.LockUpdate, kv.LockNoKeyUpdate
	}
	if txn != nil {
		if l, i := t.ownSpanLocked(key, txn.ID, enough); l != nil {
			return l.rows[i].write(txn, l.since, false)
		}
	}
	k := t.findLocked(maphash.Bytes(t.seed, key), key)
	if k == nil {
		return Status{Free: true}
	}
	var id kv.TxnID
	upgrade, contended := false, k.queue != nil
	if txn != nil {
		id = txn.ID
		if own := k.holder(id); own != nil {
			if own.strength >= enough {
				return own.write(txn, own.since, contended)
			}
			upgrade = true
		}
	}
	return Status{Free: !k.blocked(id, s, upgrade), Contended: contended}
}

// ConflictingHolder reports whether a transaction other than the given one holds a lock on key that conflicts with the strength s. If so,
// it also returns the start timestamp of that transaction.
func (t *Table) ConflictingHolder(key keys.Key, id kv.TxnID, s kv.LockStrength) (began hlc.Timestamp, found bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if k := t.findLocked(maphash.Bytes(t.seed, key), key); k != nil {
		if i := k.nextBlocker(&demand{id: id, strength: s}, 0); i >= 0 {
			return k.holders[i].txn.meta.StartTS, true
		}
	}
	return 0, false
}

// status returns the status of an existing lock.
func (h *rowState) status(since hlc.Timestamp) Status {
	return Status{Free: true, Held: true, ReadKnown: h.readKnown, ReadTS: h.readTS, Deleted: h.deleted, Since: since}
}

// write records that txn is writing the locked key, and returns the status of the lock from before this write.
func (h *rowState) write(txn *kv.TxnMeta, since hlc.Timestamp, contended bool) Status {
	st := h.status(since)
	st.Bare, st.Contended = h.bare, contended
	h.written, h.bare = txn.Epoch+1, false
	return st
}

// DropSpan removes all locks in span and ends the waits for them with err, because the range no longer has the keys.
func (t *Table) DropSpan(span keys.Span, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.releaseCoveredLocked(nil, span, 0)
	var found []*keyState
	for _, k := range t.mu.keys {
		for ; k != nil; k = k.next {
			if span.Contains(k.key) {
				found = append(found, k)
			}
		}
	}
	for _, k := range found {
		for _, w := range k.queue.all() {
			t.unlinkLocked(w)
			w.finishLocked(err)
		}
		for len(k.holders) > 0 {
			t.dropLocked(k, k.holders[0].txn.meta.ID)
		}
		t.maybeFreeKeyLocked(k)
	}
}

// SetReadTS stores in the transaction's lock on key which version it has read under that lock. A later write then need not read the key
// again. SetReadTS does nothing if the transaction has no lock on the key.
func (t *Table) SetReadTS(id kv.TxnID, key keys.Key, read Read) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l, i := t.ownSpanLocked(key, id, kv.LockNone); l != nil {
		t.noteReadLocked(&l.rows[i].rowState, read)
	} else if k := t.findLocked(maphash.Bytes(t.seed, key), key); k != nil {
		if h := k.holder(id); h != nil {
			t.noteReadLocked(&h.rowState, read)
		}
	}
}

// AddDiscovered adds an intent that a request has found on disk to the lock table, so that requests can queue for it. The parameter holder
// is the intent's transaction. The caller holds the latch on key, so the intent cannot be resolved in the meantime.
func (t *Table) AddDiscovered(key keys.Key, holder *kv.TxnMeta) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.closed != nil || t.fullLocked(holder.ID) {
		return // requests will meet the intent itself
	}
	k := t.keyLocked(key)
	own := k.holder(holder.ID)
	if own == nil {
		own = t.holdLocked(k, t.txnLocked(holder), kv.LockUpdate, 0)
	}
	own.txn.update(holder) // the lock may be older than the anchor
	own.intent = true
	k.reorder(own)
}

// Keep adds a lock that is also stored on disk, for a prepared transaction. Such a lock must not be refused, so Keep ignores the maximum
// number of locks.
func (t *Table) Keep(key keys.Key, txn *kv.TxnMeta, s kv.LockStrength) {
	t.mu.Lock()
	defer t.mu.Unlock()
	k := t.keyLocked(key)
	x := t.txnLocked(txn)
	if own := k.holder(txn.ID); own == nil || own.strength < s {
		t.holdLocked(k, x, s, 1)
	}
}

// ReleaseTxn releases all locks of the transaction and grants them to waiting requests.
func (t *Table) ReleaseTxn(id kv.TxnID) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.mu.txns[id]; x != nil {
		t.releaseTxnLocked(x)
	}
}

func (t *Table) releaseTxnLocked(x *txnState) {
	id := x.meta.ID
	x.pinned = true
	t.releaseCoveredLocked(x, everything, 0)
	t.releaseManyLocked(x, everything)
	for len(x.held) > 0 {
		k := x.held[len(x.held)-1]
		t.dropLocked(k, id)
		t.grantLocked(k)
	}
	x.pinned = false
	t.maybeFreeTxnLocked(x)
}

// ReleaseKey releases the transaction's lock and discovered intent on key.
func (t *Table) ReleaseKey(id kv.TxnID, key keys.Key) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.mu.keys)+len(t.mu.spans) == 0 {
		return
	}
	k := t.findLocked(maphash.Bytes(t.seed, key), key)
	if k == nil || k.holder(id) == nil {
		return
	}
	t.dropLocked(k, id)
	t.grantLocked(k)
}

// AddSpilled adds a lock on key for a large transaction that has stored a provisional version of the key before its commit. Such a version
// locks its key without an entry in the lock table, but other requests need an entry to queue behind. The parameter seqs has the sequence
// number at which each lock strength was taken, as in Lock.Seqs. AddSpilled ignores other holders and the maximum number of locks.
func (t *Table) AddSpilled(key keys.Key, txn *kv.TxnMeta, seqs [kv.LockUpdate]uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for i, seq := range seqs {
		if seq != 0 && t.mu.closed == nil {
			h := t.holdLocked(t.keyLocked(key), t.txnLocked(txn), kv.LockStrength(i+1), 0)
			h.seq[i], h.writeSeq = min(cmp.Or(h.seq[i], seq), seq), min(cmp.Or(h.writeSeq, seq), seq)
		}
	}
}

// Supersede removes the in-memory locks on keys that a large transaction has written before its commit. These provisional (spilled)
// versions lock their keys themselves, so the transaction can write any number of rows without filling the table. The parameter versions
// yields each key with the lock strength of its version. A lock stays if it is stronger than its version, or if a request waits for it.
func (t *Table) Supersede(id kv.TxnID, versions iter.Seq2[keys.Key, kv.LockStrength]) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.mu.txns[id] == nil {
		return
	}
	for key, strength := range versions {
		if l, i := t.ownSpanLocked(key, id, kv.LockNone); l != nil && l.strength <= strength {
			t.uncoverLocked(l, i)
			t.removeIfSparseLocked(l)
			continue
		}
		k := t.findLocked(maphash.Bytes(t.seed, key), key)
		if k != nil && k.queue == nil && k.holder(id) != nil && k.holder(id).strength <= strength {
			t.dropLocked(k, id)
			t.maybeFreeKeyLocked(k)
		}
	}
}

// ReleaseSpan releases the transaction's locks in span. If fromSeq is positive, it releases only what was taken at this sequence
// number or later. A key that had a weaker lock before keeps it.
func (t *Table) ReleaseSpan(id kv.TxnID, span keys.Span, fromSeq uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.mu.txns[id]; x != nil {
		t.releaseSpanLocked(x, span, fromSeq)
	}
}

// ReleaseSince releases the transaction's locks in span that were taken at the sequence number fromSeq or later, like ReleaseSpan. But it
// ignores a stale request, whose sequence number is below one that the table has already seen from this transaction.
//
// A stale request arises if the gateway sends a statement to another node, and then gives up on that node (txn.Delegation.Discard). That
// node may still try to release the statement's locks. But the gateway may have taken the same locks again, and relies on them.
func (t *Table) ReleaseSince(txn *kv.TxnMeta, span keys.Span, fromSeq uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.mu.txns[txn.ID]; x != nil && x.meta.Seq <= txn.Seq {
		t.releaseSpanLocked(x, span, fromSeq)
	}
}

func (t *Table) releaseSpanLocked(x *txnState, span keys.Span, fromSeq uint32) {
	x.pinned = true
	t.releaseCoveredLocked(x, span, fromSeq)
	if fromSeq == 0 && !span.IsPoint() {
		t.releaseManyLocked(x, span)
	}
	t.eachHeldLocked(x, span, func(k *keyState) { t.releaseSinceLocked(k, x.meta.ID, fromSeq) })
	x.pinned = false
	t.maybeFreeTxnLocked(x)
}

// everything is the span of all keys.
var everything = keys.Span{Start: keys.Key{}, End: keys.Key{0xff, 0xff}}

// releaseMany is how many locks a transaction must hold before the table considers releasing them by rebuilding its hash map, which can be
// faster than deleting them one by one (releaseManyLocked).
const releaseMany = 1 << 14

// releaseManyLocked is a fast path for releasing very many locks of the transaction x in span. It applies only if these locks are a large
// part of the table, and handles only keys without other holders or waiters. It builds a new map with the remaining locks, which is faster
// than removing a million locks one by one.
func (t *Table) releaseManyLocked(x *txnState, span keys.Span) {
	if len(x.held) < releaseMany {
		return
	}
	goes := func(k *keyState) bool { return len(k.holders) == 1 && k.queue == nil && span.Contains(k.key) }
	gone := 0
	for _, k := range x.held {
		if goes(k) {
			gone += weight(k.key)
		}
	}
	if gone < t.mu.locks/4 {
		return
	}
	kept := x.held[:0]
	for _, k := range x.held {
		if goes(k) {
			k.holders = nil
			continue
		}
		k.holder(x.meta.ID).heldIdx = len(kept)
		kept = append(kept, k)
	}
	clear(x.held[len(kept):])
	x.held = kept
	t.countLocked(-gone)
	// Rebuild the map from the lists of keys that the transactions hold. This finds all remaining keys, because each of them has a holder.
	t.mu.keys = make(map[uint64]*keyState, t.mu.locks)
	for _, x := range t.mu.txns {
		for _, k := range x.held {
			if k.holders[0].txn == x { // visit each key once
				k.next = t.mu.keys[k.hash]
				t.mu.keys[k.hash] = k
			}
		}
	}
}

// eachHeldLocked calls fn for each keyState in span on which x has a lock. fn may release the lock.
func (t *Table) eachHeldLocked(x *txnState, span keys.Span, fn func(k *keyState)) {
	if span.IsPoint() {
		// If the span is a single key, look it up directly instead of going through all of the transaction's locks. A rollback to a
		// savepoint may call this method once for each lock.
		if k := t.findLocked(maphash.Bytes(t.seed, span.Start), span.Start); k != nil && k.holder(x.meta.ID) != nil {
			fn(k)
		}
		return
	}
	for i := len(x.held) - 1; i >= 0; i-- {
		if k := x.held[i]; span.Contains(k.key) {
			fn(k)
		}
	}
}

// releaseSinceLocked releases what the transaction has taken on k at the sequence number fromSeq or later.
func (t *Table) releaseSinceLocked(k *keyState, id kv.TxnID, fromSeq uint32) {
	if fromSeq == 0 {
		t.dropLocked(k, id)
		t.grantLocked(k)
		return
	}
	h := k.holder(id)
	keep := kv.LockNone
	for s := kv.LockKeyShare; s <= kv.LockUpdate; s++ {
		if h.seq[s-1] == 0 {
			continue
		}
		if h.seq[s-1] >= fromSeq {
			h.seq[s-1] = 0
		} else {
			keep = s
		}
	}
	if h.writeSeq >= fromSeq {
		h.writeSeq = 0
	}
	switch {
	case h.intent:
		return
	case keep == kv.LockNone:
		t.dropLocked(k, id)
	default:
		h.strength = keep
		k.reorder(h)
	}
	t.grantLocked(k)
}

// Clear removes all locks and ends all waits with err. Until Open is called, Acquire returns err. Callers use Clear when the
// lease is lost or the replica is removed.
func (t *Table) Clear(err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.closed = err
	for _, k := range t.mu.keys {
		for ; k != nil; k = k.next {
			for _, w := range k.queue.all() {
				w.finishLocked(err)
			}
		}
	}
	// Replace the maps instead of removing each entry. This is safe because all waits have ended, so no Waiter uses the old entries any
	// more.
	t.mu.keys = make(map[uint64]*keyState)
	t.mu.txns = make(map[kv.TxnID]*txnState)
	t.graph.locks.Add(-int64(t.mu.locks))
	t.mu.locks, t.mu.spans = 0, nil
	t.mu.memory = Memory{}
}

// Open makes the lock table accept requests again after Clear, under a new lease. The parameter since is the start of that lease. The
// table's list of released locks may be incomplete up to the timestamp forgotten (Memory.Forgotten).
func (t *Table) Open(since, forgotten hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.closed, t.mu.since = nil, since
	t.mu.memory.Forgotten = forgotten
}

// Len returns the number of locks.
func (t *Table) Len() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.locks
}

// Lock describes one lock of a transaction. It is used to hand the lock to another leaseholder, and to display it.
type Lock struct {
	Key      keys.Key
	Txn      kv.TxnMeta
	Strength kv.LockStrength
	Intent   bool
	// ReadTS is the timestamp of the newest version, if ReadKnown is true.
	ReadTS    hlc.Timestamp
	ReadKnown bool
	// Seqs lists the sequence number at which the transaction has taken each lock strength, weakest first. It is 0 for a strength that was
	// not taken.
	Seqs [kv.LockUpdate]uint32
	// Since is at or after the start of the lease under which the key was locked. In the report of a gateway, it is the end of the lock's guarantee.
	Since hlc.Timestamp
}

// Export returns copies of the locks in span, sorted by key. It omits the entries that stand only for an intent (AddDiscovered), because
// intents are stored in the engine anyway.
func (t *Table) Export(span keys.Span) []Lock {
	t.mu.Lock()
	var out []Lock
	for _, k := range t.mu.keys {
		for ; k != nil; k = k.next {
			if !span.Contains(k.key) {
				continue
			}
			for i := range k.holders {
				if h := &k.holders[i]; h.seq != ([kv.LockUpdate]uint32{}) || !h.intent {
					out = append(out, h.export(k.key))
				}
			}
		}
	}
	for l, i := range t.coveredLocked(nil, span) {
		h := l.holder(i)
		out = append(out, h.export(l.key(i)))
	}
	t.mu.Unlock()
	slices.SortFunc(out, func(a, b Lock) int {
		if c := bytes.Compare(a.Key, b.Key); c != 0 {
			return c
		}
		return bytes.Compare(a.Txn.ID[:], b.Txn.ID[:])
	})
	return out
}

func (h *holder) export(key keys.Key) Lock {
	l := Lock{Key: bytes.Clone(key), Txn: h.txn.meta, Strength: h.strength,
		Intent: h.intent, ReadTS: h.readTS, ReadKnown: h.readKnown, Seqs: h.seq, Since: h.since}
	l.Txn.Anchor = bytes.Clone(h.txn.meta.Anchor)
	return l
}

// OldestHolder returns the lowest StartTS of the transactions with locks, or hlc.Max.
func (t *Table) OldestHolder() hlc.Timestamp {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := hlc.Max
	for _, s := range t.mu.txns {
		if s.locks() > 0 {
			oldest = min(oldest, s.meta.StartTS)
		}
	}
	return oldest
}

// OldestSerializable returns the lowest ReadTS of the SERIALIZABLE transactions with locks in span, or hlc.Max.
func (t *Table) OldestSerializable(span keys.Span) hlc.Timestamp {
	t.mu.Lock()
	defer t.mu.Unlock()
	oldest := hlc.Max
	for _, s := range t.mu.txns {
		if s.meta.Isolation == kv.Serializable && s.meta.ReadTS < oldest && t.holdsAnyLocked(s, span) {
			oldest = s.meta.ReadTS
		}
	}
	return oldest
}

func (t *Table) holdsAnyLocked(x *txnState, span keys.Span) bool {
	for range t.coveredLocked(x, span) {
		return true
	}
	return slices.ContainsFunc(x.held, func(k *keyState) bool { return span.Contains(k.key) })
}

// Import adds locks from another lock table (Table.Export). They come from the previous leaseholder after a planned transfer, or from the
// other half of a split or merge. Import drops a lock that conflicts with an existing one. This is safe, because the dropped lock's
// transaction verifies its locks when it commits, as after a failover (I13). The imported locks stay at least until the timestamp in the
// parameter guaranteed, even if the gateways of their transactions seem to be dead (Table.ReleaseExpired).
func (t *Table) Import(locks []Lock, guaranteed hlc.Timestamp) {
	t.mu.Lock()
	t.mu.guaranteed = max(t.mu.guaranteed, guaranteed) // each transaction inherits this when it acquires a lock below
	t.mu.Unlock()
	var w Waiter
	for i := range locks {
		l := &locks[i]
		ok, err := t.Acquire(&w, l.Key, &l.Txn, l.Strength, 1, kv.WaitError)
		if !ok || err != nil {
			continue
		}
		t.mu.Lock()
		if k := t.findLocked(maphash.Bytes(t.seed, l.Key), l.Key); k != nil {
			if h := k.holder(l.Txn.ID); h != nil {
				h.seq, h.since, h.readTS, h.readKnown = l.Seqs, l.Since, l.ReadTS, l.ReadKnown
			}
		}
		t.mu.Unlock()
	}
}

// Waits returns the waiting requests with their keys and blockers, for display.
func (t *Table) Waits() []Wait {
	t.mu.Lock()
	defer t.mu.Unlock()
	var out []Wait
	for _, k := range t.mu.keys {
		for ; k != nil; k = k.next {
			for _, w := range k.queue.all() {
				c := k.conflict(&w.demand)
				out = append(out, Wait{Key: bytes.Clone(k.key), Txn: w.txn.meta, Strength: w.strength, Holder: c.Holder})
			}
		}
	}
	slices.SortStableFunc(out, func(a, b Wait) int { return bytes.Compare(a.Key, b.Key) })
	return out
}

// Wait is one queued request, for display.
type Wait struct {
	Key      keys.Key
	Txn      kv.TxnMeta
	Strength kv.LockStrength
	Holder   kv.TxnMeta
}

// findLocked returns the lock state of key, whose hash is h, or nil if the key is free. If the key is locked in the compact form
// (spanLock), findLocked first converts this lock to an ordinary row lock.
func (t *Table) findLocked(h uint64, key []byte) *keyState {
	k := t.mu.keys[h]
	for k != nil && !bytes.Equal(k.key, key) {
		k = k.next
	}
	if k == nil && len(t.mu.spans) > 0 {
		if l, i := t.coveringLocked(key); l != nil {
			k = t.detachLocked(l, i)
			t.removeIfSparseLocked(l)
		}
	}
	return k
}

// keyLocked returns the state of key, which it creates if necessary.
func (t *Table) keyLocked(key keys.Key) *keyState {
	h := maphash.Bytes(t.seed, key)
	if k := t.findLocked(h, key); k != nil {
		return k
	}
	return t.newKeyLocked(h, key)
}

func (t *Table) newKeyLocked(h uint64, key []byte) *keyState {
	k := t.mu.freeKeys
	if k != nil {
		t.mu.freeKeys = k.next
		t.mu.free--
	} else {
		k = new(keyState)
		k.holders, k.key = k.firstHolder[:0], k.shortKey[:0]
	}
	k.hash, k.key = h, append(k.key[:0], key...)
	k.next = t.mu.keys[h]
	t.mu.keys[h] = k
	return k
}

func (t *Table) maybeFreeKeyLocked(k *keyState) {
	if len(k.holders) > 0 || k.queue != nil {
		return
	}
	if t.mu.keys[k.hash] == k {
		if k.next == nil {
			delete(t.mu.keys, k.hash)
		} else {
			t.mu.keys[k.hash] = k.next
		}
	} else {
		p := t.mu.keys[k.hash]
		for p.next != k {
			p = p.next
		}
		p.next = k.next
	}
	if t.mu.free >= freeMax || weight(k.key) > 1 {
		if len(t.mu.keys) == 0 {
			t.mu.keys = make(map[uint64]*keyState) // maps do not shrink
		}
		return
	}
	k.next = t.mu.freeKeys
	t.mu.freeKeys = k
	t.mu.free++
}

// freeMax limits what a table keeps for reuse: the number of key states, and the capacity of each transaction's list of keys.
const freeMax = 1 << 10

func (t *Table) txnLocked(m *kv.TxnMeta) *txnState {
	x := t.mu.txns[m.ID]
	if x != nil {
		x.update(m)
		x.guaranteed = t.mu.guaranteed
		return x
	}
	x = t.mu.freeTxns
	if x != nil {
		t.mu.freeTxns = x.next
		x.next = nil
	} else {
		x = new(txnState)
	}
	anchor := append(x.meta.Anchor[:0], m.Anchor...)
	x.meta, x.guaranteed = *m, t.mu.guaranteed
	x.meta.Anchor, x.meta.IgnoredSeqs, x.meta.Siblings, x.meta.Spilled = anchor, nil, nil, false
	t.mu.txns[m.ID] = x
	return x
}

// update copies the parts of m that change during a transaction.
func (x *txnState) update(m *kv.TxnMeta) {
	x.meta.Epoch, x.meta.ReadTS, x.meta.WriteTS, x.meta.Seq = m.Epoch, m.ReadTS, m.WriteTS, max(x.meta.Seq, m.Seq)
	if len(x.meta.Anchor) == 0 && len(m.Anchor) > 0 {
		x.meta.Anchor = append(x.meta.Anchor[:0], m.Anchor...)
	}
}

func (t *Table) maybeFreeTxnLocked(x *txnState) {
	if x.locks() > 0 || len(x.waits) > 0 || x.pinned || t.mu.txns[x.meta.ID] != x {
		return
	}
	delete(t.mu.txns, x.meta.ID)
	if cap(x.held) > freeMax {
		x.held = nil
	}
	if weight(x.meta.Anchor) > 1 {
		return
	}
	x.next = t.mu.freeTxns
	t.mu.freeTxns = x
}

// holdLocked gives x a lock on k or strengthens its lock. It returns the holder.
func (t *Table) holdLocked(k *keyState, x *txnState, s kv.LockStrength, seq uint32) *holder {
	h := k.holder(x.meta.ID)
	if h == nil {
		h = k.addHolder(holder{txn: x, heldIdx: len(x.held), since: t.mu.since})
		x.held = append(x.held, k)
		t.countLocked(weight(k.key))
	}
	if s > h.strength {
		// Forget what was read under the weaker lock, which may have allowed other transactions to write the key.
		h.strength, h.readKnown, h.bare = s, false, false
		h = k.reorder(h)
		k.queue.alertLocked()
	}
	if seq > 0 {
		h.seq[s-1] = seq
	}
	return h
}

// dropLocked removes the transaction's lock on k.
func (t *Table) dropLocked(k *keyState, id kv.TxnID) {
	h := k.holder(id)
	x := h.txn
	last := len(x.held) - 1
	if moved := x.held[last]; moved != k {
		x.held[h.heldIdx] = moved
		moved.holder(id).heldIdx = h.heldIdx
	}
	k.removeHolder(h)
	x.held[last] = nil
	x.held = x.held[:last]
	t.countLocked(-weight(k.key))
	t.maybeFreeTxnLocked(x)
}
