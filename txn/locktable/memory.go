package locktable

import (
	"hash/fnv"
	"hash/maphash"
	"maps"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Memory is the list of locks that a range's lock table has released recently. With this list, a transaction can still commit after its own
// lock was lost in a crash.
//
// Suppose that T has locked k, and that the leaseholder has then died. Before T commits, it asks the new leaseholder to verify the lock
// (Table.Verify). The loss is harmless if no other transaction has had a conflicting lock on k since. The lock table shows the present
// holders, and this list shows the past ones.
//
// The list omits the locks of transactions that were rolled back. It also omits most locks on keys that their holders have written, because
// the new version already reveals the conflict. The exception is a lock FOR UPDATE, which is always listed. It conflicts with a lost lock
// FOR KEY SHARE, whereas an ordinary update does not. So the new version alone would not prove a conflict.
//
// The list moves with the locks, to the next leaseholder or to the other half of a split.
type Memory struct {
	// Forgotten is the time up to which the list of released locks may be incomplete. Suppose that a transaction has lost a lock in a
	// crash, and that this lock was guaranteed until 50 (kv.Op.Until). The transaction may commit only if nobody else has held the lock
	// since 50. The list can show this only if Forgotten is below 50.
	Forgotten hlc.Timestamp
	// Released maps the hash of each key to the strongest lock that was released on that key.
	Released map[uint64]kv.LockStrength
}

// releasedMax is the maximum number of released locks that a Table remembers (Memory.Released), which need about 0.5 MB. At the limit, the
// Table forgets all of them. This only affects transactions that have lost a lock in a crash: they can no longer show that the loss was
// harmless, and must restart.
const releasedMax = 1 << 14

// hashKey returns the hash of a key for Memory.Released. The hash is the same in all processes, because this map is passed to the next
// leaseholder.
func hashKey(key keys.Key) uint64 {
	h := fnv.New64a()
	h.Write(key)
	return h.Sum64()
}

// Verify checks a lock of strength s that txn has taken on key, and that may have been lost in a crash. The parameter until is the time
// before which no other transaction could get that lock (kv.Op.Until). There are three cases:
//   - The lock still exists: Status.Held is true.
//   - The lock is gone, but no other transaction has had a conflicting lock. Verify then takes it again with the sequence number seq,
//     unless seq is 0.
//   - Another transaction has had, or may have had, a conflicting lock: the second result is true.
func (t *Table) Verify(key keys.Key, txn *kv.TxnMeta, s kv.LockStrength, until hlc.Timestamp, seq uint32) (st Status, taken bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if l, i := t.ownSpanLocked(key, txn.ID, s); l != nil && l.since <= until {
		return l.rows[i].status(l.since), false
	}
	h := maphash.Bytes(t.seed, key)
	k := t.findLocked(h, key)
	if k != nil {
		// A lock that the transaction holds now may not be its original lock. A failover may have dropped the original, and the transaction
		// may have locked the key again under the next lease. That is harmless if the next lease began while the original lock was still
		// guaranteed. Otherwise, another transaction may have held the key in between.
		own := k.holder(txn.ID)
		if own != nil && own.strength >= s && own.since <= until {
			return own.status(own.since), false
		}
		for i := range k.holders {
			if o := &k.holders[i]; o != own && o.seq != ([kv.LockUpdate]uint32{}) && s.Conflicts(o.strength) {
				return Status{}, true
			}
		}
	}
	if until <= t.mu.memory.Forgotten || s.Conflicts(t.mu.memory.Released[hashKey(key)]) {
		return Status{}, true
	}
	if seq == 0 {
		return Status{Free: true}, false
	}
	if t.mu.closed != nil || t.fullLocked(txn.ID) {
		return Status{}, true
	}
	if k == nil {
		k = t.newKeyLocked(h, key)
	} else if k.blocked(txn.ID, s, k.holder(txn.ID) != nil) {
		return Status{}, true // a waiting request conflicts
	}
	t.holdLocked(k, t.txnLocked(txn), s, seq)
	return Status{Free: true}, false
}

// Whole reports whether the lock table has kept all its locks since the given timestamp. Locks get lost, for example, when the lease
// changes. If the result is true, a transaction that began at this timestamp still has all locks that it has taken here. The exceptions are
// the locks that it has released, and those that its stored writes have replaced (Table.Supersede).
func (t *Table) Whole(start hlc.Timestamp) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.mu.closed == nil && t.mu.since < start
}

// ReleaseCommitted releases all locks of txn, which has committed.
func (t *Table) ReleaseCommitted(txn *kv.TxnMeta, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.mu.txns[txn.ID]
	if x == nil {
		return
	}
	t.rememberUnwrittenLocked(x, everything, txn, now)
	t.releaseTxnLocked(x)
}

// ReleaseResolved releases the locks of txn in span. The transaction has committed, and its intents there are resolved.
func (t *Table) ReleaseResolved(txn *kv.TxnMeta, span keys.Span, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.mu.txns[txn.ID]
	if x == nil {
		return
	}
	t.rememberUnwrittenLocked(x, span, txn, now)
	t.releaseSpanLocked(x, span, 0)
}

// rememberUnwrittenLocked adds a committed transaction's locks in span to the list of released locks (type Memory). With this list, a
// transaction that has lost a lock in a crash finds out whether others have held the key since. Most locks on written keys are left out,
// because the key's new version reveals that conflict anyway.
func (t *Table) rememberUnwrittenLocked(x *txnState, span keys.Span, txn *kv.TxnMeta, now hlc.Timestamp) {
	t.eachLockLocked(x, span, func(key keys.Key, h holder) {
		// A written key can be left out of the list of released locks only if the write has really produced a new version. After a rollback
		// to a savepoint (txn.IgnoredSeqs), the write may have been undone, so remember the lock in that case too.
		if h.strength == kv.LockUpdate || h.written != txn.Epoch+1 || len(txn.IgnoredSeqs) > 0 {
			t.rememberLocked(key, &h, now)
		}
	})
}

// EachHeld calls fn for the keys in span on which the transaction has a lock. If the transaction has very many locks, EachHeld
// returns false without calling fn.
func (t *Table) EachHeld(id kv.TxnID, span keys.Span, fn func(keys.Key)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.mu.txns[id]
	if x == nil {
		return true
	}
	if x.locks() > releasedMax && !span.IsPoint() {
		return false
	}
	t.eachLockLocked(x, span, func(key keys.Key, _ holder) { fn(key) })
	return true
}

// ReleaseUnwritten releases the locks of a committed transaction on keys in span that it has not written.
func (t *Table) ReleaseUnwritten(id kv.TxnID, span keys.Span, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.mu.txns[id]
	if x == nil {
		return
	}
	if m := &t.mu.memory; x.locks() > releasedMax {
		m.Released, m.Forgotten = nil, max(m.Forgotten, now) // the same result as adding each lock, but faster
	} else {
		t.eachLockLocked(x, span, func(key keys.Key, h holder) { t.rememberLocked(key, &h, now) })
	}
	t.releaseSpanLocked(x, span, 0)
}

// Guarantee records the promise that a transaction keeps its current and future locks until the given time. The table does not release them
// before then, even if the transaction's gateway seems to be dead (Table.ReleaseExpired).
func (t *Table) Guarantee(id kv.TxnID, until hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.guaranteed = max(t.mu.guaranteed, until)
	if x := t.mu.txns[id]; x != nil {
		x.guaranteed = t.mu.guaranteed
	}
}

// Remember adds the locks of a transaction in span to the list of released locks. Call it before weakening locks that others may have relied on.
func (t *Table) Remember(id kv.TxnID, span keys.Span, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.mu.txns[id]; x != nil {
		t.eachLockLocked(x, span, func(key keys.Key, h holder) { t.rememberLocked(key, &h, now) })
	}
}

// Expired reports whether ReleaseExpired would release the locks of a transaction.
func (t *Table) Expired(id kv.TxnID, now hlc.Timestamp) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	x := t.mu.txns[id]
	return x != nil && x.guaranteed < now
}

// ReleaseExpired releases all locks of a transaction whose gateway seems to be dead. The gateway may in fact be alive, and was promised
// that the locks last until a certain time (Table.Guarantee). So ReleaseExpired does nothing unless that time is before expiry. A later commit must verify
// its locks, and then learns that they were released (Table.Verify).
func (t *Table) ReleaseExpired(id kv.TxnID, expiry, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.mu.txns[id]; x != nil && x.guaranteed < expiry {
		t.releaseGoneLocked(x, now)
	}
}

// ReleaseGone releases all locks of a transaction that has ended, and whose outcome is unknown.
func (t *Table) ReleaseGone(id kv.TxnID, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if x := t.mu.txns[id]; x != nil {
		t.releaseGoneLocked(x, now)
	}
}

func (t *Table) releaseGoneLocked(x *txnState, now hlc.Timestamp) {
	t.eachLockLocked(x, everything, func(key keys.Key, h holder) { t.rememberLocked(key, &h, now) })
	t.mu.since = max(t.mu.since, now)
	t.releaseTxnLocked(x)
}

func (t *Table) rememberLocked(key keys.Key, h *holder, now hlc.Timestamp) {
	if h.seq == ([kv.LockUpdate]uint32{}) {
		return // the holder has only an intent, and no lock
	}
	m := &t.mu.memory
	if len(m.Released) >= releasedMax {
		m.Released, m.Forgotten = nil, max(m.Forgotten, now)
	}
	if m.Released == nil {
		m.Released = make(map[uint64]kv.LockStrength)
	}
	hash := hashKey(key)
	if h.strength > m.Released[hash] {
		m.Released[hash] = h.strength
	}
}

// NoteForgotten records that the table's list of released locks (type Memory) may be incomplete up to the given time. The list serves to
// show that no other transaction has held a lock while it was lost in a failover. If the list is incomplete for that period, Table.Verify
// assumes a conflict.
func (t *Table) NoteForgotten(now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.memory.Forgotten = max(t.mu.memory.Forgotten, now)
}

// Memory returns a copy of the table's list of released locks.
func (t *Table) Memory() Memory {
	t.mu.Lock()
	defer t.mu.Unlock()
	m := t.mu.memory
	m.Released = maps.Clone(m.Released)
	return m
}

// Recall replaces the table's list of released locks by the list that the previous leaseholder has handed over.
func (t *Table) Recall(m Memory) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.memory = m
}

// Learn adds the released locks of a range that has just been merged into this one to the table's own list of released locks.
func (t *Table) Learn(m Memory, now hlc.Timestamp) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.mu.since = max(t.mu.since, now) // some locks of the other range may have been lost
	own := &t.mu.memory
	own.Forgotten = max(own.Forgotten, m.Forgotten)
	if own.Released == nil {
		own.Released = m.Released
		return
	}
	for h, s := range m.Released {
		own.Released[h] = max(own.Released[h], s)
	}
}
