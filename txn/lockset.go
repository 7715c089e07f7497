package txn

import (
	"bytes"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// lockSet lists the row locks that a transaction holds. The locks themselves are in the memory of the leaseholders.
type lockSet struct {
	// keys lists the locks in the order of their sequence numbers. Changes must hold mu, because DB.LocksIn reads the slice from another
	// goroutine.
	keys []kv.LockedKey
	mu   sync.Mutex
	// requested is true once the transaction has asked for a lock.
	requested bool
	// The flag early is true once the transaction has sent a read that need not wait for unreplicated commits (kv.Header.Early). The field
	// dependencies lists the locked keys whose values the transaction has read from such commits, which may still be lost (dependency.go).
	early        bool
	dependencies []kv.LockedKey
	// validUntil is a deadline for the commit. Until this time, no other transaction can get the locks that committer.verifyLocks has
	// checked, even if a leaseholder fails. The deadline does not cover the locks in the range of a one-phase commit, because the commit
	// request checks those itself.
	validUntil hlc.Timestamp
	// verifiedAt is the last time at which the leaseholders have checked, key by key, that the transaction has not lost its locks
	// (verifyEach). It is zero if they have not.
	verifiedAt hlc.Timestamp
}

// has reports whether the transaction is known to have an equal or stronger lock on key. For speed, it searches only the most recent locks,
// and may miss an older one. The caller then requests the lock a second time, which is harmless.
func (s *lockSet) has(key []byte, strength kv.LockStrength) bool {
	for i := len(s.keys) - 1; i >= 0 && i >= len(s.keys)-lockSearchMax; i-- {
		if l := &s.keys[i]; l.Strength >= strength && bytes.Equal(l.Key, key) {
			return true
		}
	}
	return false
}

func (s *lockSet) any() bool { return len(s.keys) > 0 }

// change replaces the list of locks by the result of the given function. It holds the mutex, because DB.LocksIn may read the list at the
// same time.
func (s *lockSet) change(change func([]kv.LockedKey) []kv.LockedKey) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.keys = change(s.keys)
}

// forget empties the set. The locks were released, or the background cleanup will release them.
func (s *lockSet) forget() {
	s.early, s.dependencies = false, s.dependencies[:0]
	s.change(func(l []kv.LockedKey) []kv.LockedKey {
		clear(l)
		return l[:0]
	})
}

// within returns copies of the first heldLocksMax locks in spans. It is safe for concurrent use.
func (s *lockSet) within(info *Info, spans []keys.Span) (held []HeldLock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.keys {
		l := &s.keys[i]
		if len(held) == heldLocksMax {
			break
		}
		if slices.ContainsFunc(spans, func(s keys.Span) bool { return s.Contains(l.Key) }) {
			held = append(held, HeldLock{*info, kv.LockedKey{Key: keys.Clone(l.Key), Strength: l.Strength, Seq: l.Seq, Until: l.Until}})
		}
	}
	return held
}

// spans returns copies of the spans in which the transaction has in-memory locks. If there are many locks, it returns at most one span for
// each table index. Many spans would be slow to release, because a leaseholder goes through all the locks for each span.
func (s *lockSet) spans() []keys.Span {
	many := len(s.keys) > unlockSpansMax
	var spans []keys.Span
	for i := 0; i < len(s.keys); {
		low := s.keys[i].Key
		high := low
		for i++; many && i < len(s.keys) && sameTable(low, s.keys[i].Key); i++ {
			switch key := s.keys[i].Key; {
			case bytes.Compare(key, low) < 0:
				low = key
			case bytes.Compare(key, high) > 0:
				high = key
			}
		}
		s := keys.Span{Start: low}
		if !bytes.Equal(low, high) {
			s.End = keys.Next(high)
		}
		spans = append(spans, s)
	}
	if many {
		return cloneSpans(joinSpans(spans, 1))
	}
	return cloneSpans(joinSpans(spans, unlockSpansMax))
}

// relyOn prepares writes so that their leaseholders can detect a row lock that was lost in a failover (I13). Suppose that the transaction
// has locked k, and has read the version k@10. The write of k then carries the lock's strength and the timestamp 10. If k has a newer
// version when the write arrives, another transaction has got past the lock.
//
// If a key was locked several times, its write gets the greatest strength and the earliest timestamps.
//
// relyOn ignores three kinds of locks. The first are locks from before a Restart. The second are locks FOR KEY SHARE, because they permit
// updates by others. The third matter only if the writes are sent before the commit (spill): locks that were taken after the write of their
// key. A rollback could release such a lock and keep the write.
func (s *lockSet) relyOn(writes []kv.Op, spill bool) {
	f := writeFinder{writes: writes}
	for i := range s.keys {
		l := &s.keys[i]
		if l.ReadTS == hlc.Max || l.Strength == kv.LockKeyShare {
			continue
		}
		at, written := f.find(l.Key)
		if !written || spill && l.Seq > writes[at].Seq {
			continue
		}
		if o := &writes[at]; o.Lock == kv.LockNone {
			o.Lock, o.TS, o.Until = l.Strength, l.ReadTS, l.Until
		} else {
			o.Lock, o.TS, o.Until = max(l.Strength, o.Lock), min(l.ReadTS, o.TS), min(l.Until, o.Until)
		}
	}
}

// markExclusive flags each write whose key the transaction had locked FOR UPDATE (Lineage.UnderLockUpdate). A lock FOR KEY SHARE conflicts
// with such a write, but not with an ordinary update. The flag lets a later read FOR KEY SHARE tell the two apart (Read.Exclusive).
func (s *lockSet) markExclusive(writes []kv.Op) {
	f := writeFinder{writes: writes}
	for i := range s.keys {
		if l := &s.keys[i]; l.Strength == kv.LockUpdate && l.ReadTS != hlc.Max {
			if at, written := f.find(l.Key); written && l.Seq < writes[at].Lineage.Changed(writes[at].Seq) {
				writes[at].Lineage.UnderLockUpdate = true
			}
		}
	}
}

// markSuperseded saves memory on the leaseholders when a large transaction sends its writes before the commit. Each such write is stored as
// an uncommitted version that itself locks its key, so the in-memory lock is usually redundant. markSuperseded flags the writes whose
// in-memory locks the leaseholder may drop (kv.Op.UnlockFrom).
//
// The stored version cannot replace an in-memory lock of greater strength (kv.Op.SpilledStrength). It also cannot replace a lock if a
// savepoint lies between the lock and the write. A rollback to that savepoint would remove the version, but must keep the lock.
func (s *lockSet) markSuperseded(writes []kv.Op, open savepointList) {
	for i := range writes {
		writes[i].UnlockFrom = open.before(writes[i].Seq) + 1
	}
	f := writeFinder{writes: writes}
	for i := range s.keys {
		l := &s.keys[i]
		if at, written := f.find(l.Key); written {
			o := &writes[at]
			if l.Seq < o.UnlockFrom && !invariant.Mutated(invariant.DropEarlierLocks) || l.Strength > o.SpilledStrength() {
				o.UnlockFrom = 0
			}
		}
	}
}

// on returns the transaction's locks on the keys of the given writes. It omits the locks that do not protect these writes: locks FOR KEY
// SHARE, and locks from before a restart of the transaction (see lockSet.relyOn).
func (s *lockSet) on(writes []kv.Op) []kv.LockedKey {
	f := writeFinder{writes: writes}
	return slices.DeleteFunc(slices.Clone(s.keys), func(l kv.LockedKey) bool {
		_, written := f.find(l.Key)
		return !written || l.ReadTS == hlc.Max || l.Strength == kv.LockKeyShare
	})
}

// split divides the locks by range. It returns the locks within the range r, and copies of the keys of all other locks.
func (s *lockSet) split(r *kv.RangeDescriptor) (own []kv.LockedKey, foreign []keys.Span) {
	for i := range s.keys {
		if l := &s.keys[i]; r.Contains(l.Key) {
			own = append(own, *l)
		} else {
			foreign = append(foreign, keys.Span{Start: keys.Clone(l.Key)})
		}
	}
	return own, foreign
}

// commitDeadline returns the last timestamp at which the transaction may commit. There are two limits: the given deadline, and the time
// until which the leaseholders guarantee the transaction's locks. The earlier limit applies. In the parameter and in the result, zero means
// no limit.
func (s *lockSet) commitDeadline(deadline hlc.Timestamp) hlc.Timestamp {
	if s.validUntil != hlc.Max && (deadline == 0 || s.validUntil <= deadline) {
		return s.validUntil - 1
	}
	return deadline
}
