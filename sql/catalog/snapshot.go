package catalog

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/google/btree"

	"github.com/spanlite/spanlite/kv/hlc"
)

// Snapshot is an immutable copy of the whole catalog. Its methods are safe for concurrent use. Callers must not modify the
// descriptors in it.
type Snapshot struct {
	// AsOf is the timestamp up to which the snapshot is complete.
	AsOf hlc.Timestamp
	// logRead is the timestamp after which the next update reads the changes of the catalog. If it is 0, the update compares all.
	logRead hlc.Timestamp

	// trees is a *snapshotTrees, which treesOf returns. The field hides this type from the compiler. Otherwise each of the hundred packages
	// that can reach a Snapshot would compile the six generic B-trees again, which takes a sixth of the time of the whole build. For the same
	// reason, the small methods that use the trees must not be inlined.
	trees any
	// unreadable are the descriptors of type *Unreadable. The slice is never modified.
	unreadable []*Unreadable
	// visits is the result of Visits. All snapshots that derive from one another share it.
	visits *atomic.Int64
	// bytes is the sum of the sizes of all descriptors.
	bytes int
	// replaced has the tables whose rows have new keys, until Date is called.
	replaced []*Table
	// undated has the tables with a new ValidFrom, until Date is called.
	undated []*Table
	// undatedRevisions has the databases whose revision.validFrom waits for Date.
	undatedRevisions []ID
	// changedBy is a time at which all changes in the snapshot had committed, except those of temporary objects.
	changedBy hlc.Timestamp
	// privateChanges is the source of revision.number for private objects.
	privateChanges uint64
}

// snapshotTrees has the descriptors of a Snapshot, and its indexes.
type snapshotTrees struct {
	// cloning serializes the calls of clone, because a B-tree notes that it is shared.
	cloning sync.Mutex

	byID  *btree.BTreeG[idItem]
	names *btree.BTreeG[nameItem]
	// owners maps the OIDs of parts to the descriptors that contain them. Parts are indexes, constraints, row types, array types
	// and defaults.
	owners *btree.BTreeG[partItem]
	// references is the index of references.go. revisions has an item for each database (revision.go).
	references *btree.BTreeG[reference]
	revisions  *btree.BTreeG[revision]
	// branches has an item for each database that is a branch (branch.go).
	branches *btree.BTreeG[branchItem]
}

// treesOf is no method, because the signature of a method would make the type reachable (see Snapshot.trees).
func treesOf(s *Snapshot) *snapshotTrees { return s.trees.(*snapshotTrees) }

// clone returns a copy that shares its nodes with t until either changes.
func (t *snapshotTrees) clone() *snapshotTrees {
	t.cloning.Lock()
	defer t.cloning.Unlock()
	return &snapshotTrees{byID: t.byID.Clone(), names: t.names.Clone(), owners: t.owners.Clone(), references: t.references.Clone(),
		revisions: t.revisions.Clone(), branches: t.branches.Clone()}
}

// idItem repeats the ID, so that a search does not touch the descriptors on its way.
type idItem struct {
	id   ID
	desc Descriptor
}

type nameItem struct {
	nameKey
	nameTarget
}

type partItem struct {
	part  ID
	owner ID
}

const btreeDegree = 32

// NewSnapshot returns an empty snapshot.
func NewSnapshot() *Snapshot {
	return &Snapshot{visits: new(atomic.Int64), trees: &snapshotTrees{
		byID:       btree.NewG(btreeDegree, func(a, b idItem) bool { return a.id < b.id }),
		names:      btree.NewG(btreeDegree, func(a, b nameItem) bool { return a.nameKey.less(b.nameKey) }),
		owners:     btree.NewG(btreeDegree, func(a, b partItem) bool { return cmp.Less(a.part, b.part) }),
		references: btree.NewG(btreeDegree, reference.less),
		revisions:  btree.NewG(btreeDegree, func(a, b revision) bool { return a.database < b.database }),
		branches:   btree.NewG(btreeDegree, func(a, b branchItem) bool { return a.last < b.last }),
	}}
}

// ByID returns the descriptor with the ID, or nil if there is none.
//
//go:noinline
func (s *Snapshot) ByID(id ID) Descriptor {
	it, _ := treesOf(s).byID.Get(idItem{id: id})
	return it.desc
}

// Owner returns the descriptor that contains the index, constraint, row type, array type or default with the OID, or nil if there
// is none.
func (s *Snapshot) Owner(part ID) Descriptor {
	if it, ok := treesOf(s).owners.Get(partItem{part: part}); ok {
		return s.ByID(it.owner)
	}
	return nil
}

// Visits returns the number of descriptors that All and searches have visited, in s and in the snapshots before and after it.
func (s *Snapshot) Visits() int64 { return s.visits.Load() }

// All calls yield for every descriptor that is not private, in order of ID. Its cost grows with the cluster, so statements should use Referring.
func (s *Snapshot) All(yield func(Descriptor) bool) {
	s.withPrivate(func(d Descriptor) bool { return d.Head().local.private || yield(d) })
}

func (s *Snapshot) withPrivate(yield func(Descriptor) bool) {
	s.visits.Add(int64(s.Len()))
	treesOf(s).byID.Ascend(func(it idItem) bool { return yield(it.desc) })
}

// Date tells s a time at which all its descriptors had committed. It must be called before other goroutines use s.
//
// Table.ValidFrom is chosen before the commit, but the writes of the transaction itself appear only with the commit. So users of a
// table with a new ValidFrom need a snapshot from this time on.
func (s *Snapshot) Date(now hlc.Timestamp) {
	for _, t := range s.undated {
		t.rt.committedBy = now
	}
	for _, database := range s.undatedRevisions {
		s.changedBy = now
		if r, ok := treesOf(s).revisions.Get(revision{database: database}); ok {
			r.validFrom = now
			treesOf(s).revisions.ReplaceOrInsert(r)
		}
	}
	s.undated, s.replaced, s.undatedRevisions = nil, nil, nil
}

// DateReplaced makes the tables with other keys or partitions unreadable below now, where readers would miss rows. A standby calls it
// before Date, because the changes of its primary do not wait for its readers.
func (s *Snapshot) DateReplaced(now hlc.Timestamp) {
	for _, t := range s.replaced {
		t.rt.replacedBy = now
	}
}

// hasSameKeys reports whether queries on two versions of a table read the same primary indexes.
func hasSameKeys(a, b *Table) bool {
	samePartition := func(p, q Partition) bool { return p.Table == q.Table && p.Detaching == q.Detaching }
	return a.Primary.ID == b.Primary.ID && slices.Equal(a.InheritedBy, b.InheritedBy) &&
		(!a.Partitioned() || !b.Partitioned() || slices.EqualFunc(a.Partitioning.Partitions, b.Partitioning.Partitions, samePartition))
}

// MemoryBytes returns the estimated memory of the descriptors, and of their indexes in s.
func (s *Snapshot) MemoryBytes() int64 {
	const entryBytes = 1000
	return decodedFactor*int64(s.bytes) + entryBytes*int64(s.Len())
}

// Len returns the number of descriptors.
//
//go:noinline
func (s *Snapshot) Len() int { return treesOf(s).byID.Len() }

func (s *Snapshot) name(k nameKey) (nameTarget, bool) {
	it, ok := treesOf(s).names.Get(nameItem{nameKey: k})
	return it.nameTarget, ok
}

// SnapshotEdit creates a new Snapshot from an existing one and a set of changes.
type SnapshotEdit struct {
	s *Snapshot
	// base is the Snapshot before the changes.
	base *Snapshot
	// put are the new descriptors.
	put map[ID]bool
}

// Edit returns a SnapshotEdit that starts with the contents of s. It does not modify s.
func (s *Snapshot) Edit() *SnapshotEdit {
	return &SnapshotEdit{
		s: &Snapshot{
			AsOf:       s.AsOf,
			logRead:    s.logRead,
			trees:      treesOf(s).clone(),
			unreadable: s.unreadable,
			visits:     s.visits,
			bytes:      s.bytes,
			changedBy:  s.changedBy,

			privateChanges: s.privateChanges,
		},
		base: s,
		put:  map[ID]bool{},
	}
}

// Put adds a descriptor or replaces an older version of it. The edit takes ownership of d.
func (e *SnapshotEdit) Put(d Descriptor) {
	id := d.Head().ID
	old := e.s.ByID(id)
	if old != nil {
		e.unlink(old)
	}
	switch d := d.(type) {
	case *Type:
		d.t = nil
	case *View:
		d.lockable = new(standIn)
	case *Sequence:
		d.lockable = new(standIn)
	case *Table:
		d.rt = newTableRuntime()
	}
	if was := Lockable(old); was != nil && Lockable(d) != nil {
		Lockable(d).setPrevious(was)
	}
	if t, ok := d.(*Table); ok {
		if old, ok := old.(*Table); ok && old.ValidFrom == t.ValidFrom {
			t.rt.committedBy = old.rt.committedBy
		} else if t.ValidFrom != 0 {
			e.s.undated = append(e.s.undated, t)
		}
		if old, ok := old.(*Table); ok && hasSameKeys(old, t) {
			t.rt.replacedBy = old.rt.replacedBy
			t.noteIndexesOf(old)
		} else {
			e.s.replaced = append(e.s.replaced, t)
		}
	}
	e.put[id] = true
	e.s.bytes += sizeOf(d) - sizeOf(old)
	treesOf(e.s).byID.ReplaceOrInsert(idItem{id, d})
	e.noteUnreadable(id, d)
	if old != nil && old.Head().local.private != d.Head().local.private {
		e.revise(old, nil)
		e.revise(nil, d)
	} else {
		e.revise(old, d)
	}
	e.reindex(old, d)
	e.noteBranch(old, d)
	names, parts := namesOf(d)
	for _, n := range names {
		treesOf(e.s).names.ReplaceOrInsert(n)
	}
	for _, p := range parts {
		treesOf(e.s).owners.ReplaceOrInsert(partItem{part: p, owner: id})
	}
}

// Remove removes a descriptor.
func (e *SnapshotEdit) Remove(id ID) {
	if old := e.s.ByID(id); old != nil {
		e.unlink(old)
		e.s.bytes -= sizeOf(old)
		treesOf(e.s).byID.Delete(idItem{id: id})
		delete(e.put, id)
		e.noteUnreadable(id, nil)
		e.revise(old, nil)
		e.reindex(old, nil)
		e.noteBranch(old, nil)
	}
}

func (e *SnapshotEdit) unlink(old Descriptor) {
	names, parts := namesOf(old)
	for _, n := range names {
		// Another descriptor may already use the name.
		if cur, ok := treesOf(e.s).names.Get(n); ok && cur.nameTarget == n.nameTarget {
			treesOf(e.s).names.Delete(n)
		}
	}
	for _, p := range parts {
		treesOf(e.s).owners.Delete(partItem{part: p})
	}
}

// Finish resolves the types of columns and returns the new snapshot, which is complete up to asOf.
func (e *SnapshotEdit) Finish(asOf hlc.Timestamp) *Snapshot {
	e.s.AsOf = max(e.s.AsOf, asOf)
	e.quarantineCycles()
	e.resolveTypes()
	return e.s
}

// namesOf returns the names of a descriptor and the OIDs of its parts.
func namesOf(d Descriptor) (names []nameItem, parts []ID) {
	h := d.Head()
	name := func(k nameKey) { names = append(names, nameItem{k, nameTarget{id: h.ID}}) }
	part := func(id ID) {
		if id != 0 {
			parts = append(parts, id)
		}
	}
	switch d := d.(type) {
	case *Database:
		name(nameKey{0, ClassDatabase, h.Name})
	case *Role:
		name(nameKey{0, classRole, h.Name})
	case *Schema:
		name(nameKey{h.Database, ClassSchema, h.Name})
	case *Table:
		name(nameKey{h.Schema, classRelation, h.Name})
		for x := range d.AllIndexes {
			if !x.Hidden {
				names = append(names, nameItem{nameKey{h.Schema, classRelation, x.Name}, nameTarget{x.OID, h.ID}})
			}
			part(x.OID)
			part(x.ConstraintOID)
		}
		part(d.TypeOID)
		part(d.TypeArray)
		for i := range d.Checks {
			part(d.Checks[i].OID)
		}
		for i := range d.ForeignKeys {
			part(d.ForeignKeys[i].OID)
		}
		for i := range d.Policies {
			part(d.Policies[i].OID)
		}
		for i := range d.Triggers {
			part(d.Triggers[i].OID)
			if k := d.Triggers[i].Constraint; k != nil {
				part(k.OID)
			}
		}
		for i := range d.Rules {
			part(d.Rules[i].OID)
		}
		for i := range d.Statistics {
			part(d.Statistics[i].OID)
		}
		for i := range d.Columns {
			part(d.Columns[i].DefaultOID)
			part(d.Columns[i].Required.OID)
		}
	case *View:
		name(nameKey{h.Schema, classRelation, h.Name})
		part(d.TypeOID)
		part(d.TypeArray)
		for i := range d.Columns {
			part(d.Columns[i].DefaultOID)
		}
		for i := range d.Triggers {
			part(d.Triggers[i].OID)
		}
		for i := range d.Rules {
			part(d.Rules[i].OID)
		}
	case *Sequence:
		name(nameKey{h.Schema, classRelation, h.Name})
	case *Function:
		name(d.nameKey())
	case *Extension:
		name(nameKey{h.Database, ClassExtension, h.Name})
	case *Collation:
		name(nameKey{h.Schema, ClassCollation, h.Name})
	case *TextSearchConfig:
		name(nameKey{h.Schema, classTextSearchConfig, h.Name})
	case *TextSearchDict:
		name(nameKey{h.Schema, classTextSearchDict, h.Name})
	case *Operator:
		name(d.nameKey())
	case *OperatorGroup:
		name(d.nameKey())
		for _, m := range d.Members {
			part(m.OID)
		}
	case *Subscription:
		name(nameKey{h.Database, ClassSubscription, h.Name})
	case *Cast:
		name(castKey(h.Database, d.Source, d.Target))
	case *EventTrigger:
		name(nameKey{h.Database, ClassEventTrigger, h.Name})
	case *LanguageGrants:
		name(nameKey{h.Database, ClassLanguage, h.Name})
	case *ParameterGrants:
		name(nameKey{0, ClassParameter, h.Name})
	case *Publication:
		name(nameKey{h.Database, ClassPublication, h.Name})
	case *PublicationMember:
		name(memberKey(d.Object, d.Publication))
	case *Unreadable:
		return d.names, d.parts
	case *Type:
		name(nameKey{h.Schema, classRelation, h.Name})
		part(d.ArrayOID)
		for i := range d.Labels {
			part(d.Labels[i].OID)
		}
		if d.Domain != nil {
			part(d.Domain.Required.OID)
			for i := range d.Domain.Checks {
				part(d.Domain.Checks[i].OID)
			}
		}
		if d.Composite != nil {
			part(d.Composite.RelOID)
		}
		if m := d.Range; m != nil {
			names = append(names, nameItem{nameKey{h.Schema, classRelation, m.Multirange}, nameTarget{m.MultirangeOID, h.ID}})
			part(m.MultirangeOID)
			part(m.MultirangeArray)
		}
	}
	return names, parts
}

func newTableRuntime() *tableRuntime {
	return &tableRuntime{locks: newTableLocks()}
}

// Changed reports whether s and old contain different descriptors.
func (s *Snapshot) Changed(old *Snapshot) bool { return s.trees != old.trees }
