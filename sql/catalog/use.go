package catalog

import (
	"slices"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// tableRuntime contains the mutable state of a published table version.
type tableRuntime struct {
	// superseded means that the version was replaced or the table was dropped.
	superseded atomic.Bool
	// users contains the number of transactions that use this version, by their strongest mode.
	//
	// To wait until nobody uses the version, a transaction first locks the table or supersedes the version, and then reads users.
	// To use the version, begin first increments users, and then reads the locks and superseded. At least one of them therefore
	// sees the other's change (Dekker's algorithm). This requires sequentially consistent atomics, which Go's are.
	//
	// To change to a stronger mode, a transaction is first added to the new mode and then removed from the old one. Readers sum
	// up from weak to strong modes, so they never miss this transaction. A change to a weaker mode requires locks.mu, which
	// readers hold.
	users [useModes]atomic.Int64
	// committedBy is a time at which the table's ValidFrom had committed, or zero. Snapshot.Date sets it.
	committedBy hlc.Timestamp
	// replacedBy is set by Snapshot.DateReplaced.
	replacedBy hlc.Timestamp
	// lessIndexed describes the last versions that had the same rows and lacked an index, oldest first. Only their fields Primary,
	// Indexes and ValidFrom are set.
	lessIndexed []*Table
	// standsIn means that the table stands for a view or a sequence (Lockable).
	standsIn bool
	// locks are the locks on the table. All versions share them.
	locks *tableLocks
	// previous is the version before this one, if transactions may still use it. A change waits only for the users with which its
	// lock conflicts, so the others continue with their version.
	previous atomic.Pointer[Table]
	// aux caches objects that other packages derive from the table, such as row codecs.
	aux auxCache
}

type auxCache [auxSlots]atomic.Pointer[any]

// tableCopy is the state of a modified copy of a version.
type tableCopy struct {
	original *Table
	// aux is separate, because a cached object may point into the Table for which it was built.
	aux auxCache
}

// original returns the version of which t is a copy, or else t.
func (t *Table) original() *Table {
	if t.copied != nil {
		return t.copied.original
	}
	return t
}

// standFor makes t, a modified copy of a version, share the users and locks of this version.
func (t *Table) standFor(version *Table, validFrom hlc.Timestamp) {
	t.copied, t.rt, t.ValidFrom = &tableCopy{original: version.original()}, version.rt, validFrom
}

// begin registers the transaction of l as a user. It returns false if the transaction may not use the version now.
func (t *Table) begin(l *Locks, mode UseMode) bool {
	t.rt.users[mode].Add(1)
	// The order matters, because a change supersedes the version before it releases its lock.
	if t.Admits(l, mode) && !t.Superseded() {
		return true
	}
	t.rt.end(mode)
	return false
}

func (r *tableRuntime) end(mode UseMode) {
	r.users[mode].Add(-1)
	r.locks.left.raise()
}

// weaken changes the mode of a user to a weaker one.
func (r *tableRuntime) weaken(from, to UseMode) {
	r.locks.mu.Lock()
	defer r.locks.mu.Unlock()
	r.users[to].Add(1)
	r.users[from].Add(-1)
	r.locks.left.raise()
}

// count returns the number of users in the given mode or a stronger one.
func (r *tableRuntime) count(from UseMode) (n int64) {
	r.locks.mu.Lock()
	defer r.locks.mu.Unlock()
	for m := from; m < useModes; m++ {
		n += r.users[m].Load()
	}
	return n
}

// Supersede marks the version as replaced. This is final. Its users continue, but cannot change to a stronger mode.
func (t *Table) Supersede() { t.rt.superseded.Store(true) }

// Superseded reports whether a newer version has replaced t.
func (t *Table) Superseded() bool { return t.rt != nil && t.rt.superseded.Load() }

// Users returns the number of transactions that use this version.
func (t *Table) Users() int64 { return t.rt.count(UseDefinition) }

// standIn provides the Table that has the users and locks of a view or a sequence. Only a descriptor in a Snapshot has one. A Table is large, so
// it is made at the first use.
type standIn struct{ table atomic.Pointer[Table] }

// get returns the table for the relation with the header h. It returns nil if s is nil.
func (s *standIn) get(h *Header) *Table {
	if s == nil {
		return nil
	}
	if s.table.Load() == nil {
		s.table.CompareAndSwap(nil, &Table{Header: *h, rt: &tableRuntime{standsIn: true, locks: newTableLocks()}})
	}
	return s.table.Load()
}

// Lockable returns the table that has the users and locks of a committed relation: the table itself, or one that stands for a
// view or a sequence. It returns nil for other objects.
func Lockable(d Descriptor) *Table {
	switch d := d.(type) {
	case *Table:
		return d
	case *View:
		return d.lockable.get(&d.Header)
	case *Sequence:
		return d.lockable.get(&d.Header)
	}
	return nil
}

// setPrevious records that old is the version before t, if transactions may still use old.
func (t *Table) setPrevious(old *Table) {
	if old != nil && old.rt != nil {
		t.rt.locks = old.rt.locks
	}
	for old != nil && old.Superseded() && old.Users() == 0 {
		old = old.rt.previous.Load()
	}
	if old == nil || old.rt == nil {
		return
	}
	// Remove unused versions. Superseded versions get no new users.
	for b := old.rt.previous.Load(); b != nil && b.Users() == 0; {
		b = b.rt.previous.Load()
		old.rt.previous.Store(b)
	}
	t.rt.previous.Store(old)
}

// ReadableFrom returns the earliest snapshot that has the complete data of the version. It is zero if each snapshot has them.
func (t *Table) ReadableFrom() hlc.Timestamp {
	switch {
	case !t.InRanges():
		return 0
	case t.rt == nil:
		return t.ValidFrom
	case t.copied != nil:
		return max(t.ValidFrom, t.rt.replacedBy)
	}
	return max(t.ValidFrom, t.rt.committedBy, t.rt.replacedBy)
}

// Freeze marks a table that txn fills anew, where PostgreSQL would show the new rows to all snapshots. An earlier snapshot would find the table
// empty. A new ValidFrom makes it move past the commit of txn (Snapshot.Date), or fail with 40001.
func (t *Table) Freeze(txn Txn) { t.ValidFrom = max(t.ValidFrom+1, txn.ReadTimestamp()) }

// lessIndexedMax is the number of new indexes of one table that a snapshot can outlive. It bounds the memory of a table whose indexes
// are rebuilt again and again.
const lessIndexedMax = 32

// noteIndexesOf sets lessIndexed. old is the previous version, which has the same primary index.
func (t *Table) noteIndexesOf(old *Table) {
	known := old.rt.lessIndexed
	if old.ValidFrom == t.ValidFrom {
		t.rt.lessIndexed = known
	} else if slices.ContainsFunc(t.Indexes, func(ix Index) bool { return isNewIndex(&ix, old.Indexes) }) {
		known = slices.Clip(known[max(len(known)-lessIndexedMax+1, 0):])
		t.rt.lessIndexed = append(known, &Table{Primary: old.Primary, Indexes: old.Indexes, ValidFrom: old.ReadableFrom()})
	}
}

// isNewIndex reports whether queries can read ix, but not with the indexes of an earlier version.
func isNewIndex(ix *Index, earlier []Index) bool {
	return ix.State.Readable() && !slices.ContainsFunc(earlier, func(was Index) bool { return was.ID == ix.ID && was.State.Readable() })
}

// WithIndexesAt returns t without the indexes whose entries a snapshot at ts lacks. It returns t itself if there are none, or if the
// snapshot lacks the rows too. t may be nil.
func (t *Table) WithIndexesAt(ts hlc.Timestamp) *Table {
	if t != nil && t.rt != nil && t.ReadableFrom() > ts && t.rt.replacedBy <= ts {
		for _, earlier := range slices.Backward(t.rt.lessIndexed) {
			if earlier.ValidFrom <= ts {
				return t.WithIndexesOf(earlier)
			}
		}
	}
	return t
}

// outdated reports whether a transaction that keeps its snapshot reads a version that has been replaced since.
func (l *Locks) outdated(u tableUse) bool {
	return u.mode >= UseRead && u.t.Superseded() && l.meta().Isolation != kv.ReadCommitted
}

// ReadsOutdated reports whether AsFirstRead may return other tables than it gets.
func (l *Locks) ReadsOutdated() bool { return slices.ContainsFunc(l.used, l.outdated) }

// AsFirstRead returns a table as the queries of the transaction should see it. CREATE INDEX does not wait for readers, and the
// snapshot of such a reader lacks the entries of the index. So the result has no readable indexes that are newer than the version
// which the transaction has read first. To read it, the transaction need not move its snapshot.
func (l *Locks) AsFirstRead(t *Table) *Table {
	i := slices.IndexFunc(l.used, func(u tableUse) bool { return t != nil && u.t.ID == t.ID && l.outdated(u) })
	if i < 0 {
		return t
	}
	first := l.used[i].t
	if l.Alters(t.ID) || first.Primary.ID != t.Primary.ID {
		return t
	}
	if seen := l.asFirstRead[t]; seen != nil {
		return seen
	}
	seen := t.WithIndexesOf(first)
	if l.asFirstRead == nil {
		l.asFirstRead = map[*Table]*Table{}
	}
	l.asFirstRead[t] = seen
	return seen
}

// WithIndexesOf returns t without the readable indexes that an earlier version lacks. earlier may be nil. If it has the same rows, a
// snapshot that can read it can also read the result.
func (t *Table) WithIndexesOf(earlier *Table) *Table {
	if earlier == t {
		return t
	}
	var old []Index
	validFrom := t.ReadableFrom()
	if earlier != nil && earlier.Primary.ID == t.Primary.ID {
		old, validFrom = earlier.Indexes, earlier.ReadableFrom()
	}
	seen := new(*t)
	seen.standFor(t, validFrom)
	seen.Indexes = slices.Clone(t.Indexes)
	for i := range seen.Indexes {
		if ix := &seen.Indexes[i]; isNewIndex(ix, old) {
			ix.State = IndexValidating
		}
	}
	return seen
}
