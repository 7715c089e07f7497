package change

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/types"
)

// A statement finds dependencies in the catalog snapshot, which lacks the uncommitted changes of other transactions. So one
// transaction could create a view while another drops its table. Both verify their work at the end of the statement:
//
//   - The creator locks the descriptors that it newly depends on in shared mode, and checks that they are still as it needs them.
//   - The other has waited for this lock when it changed the descriptor. It checks the dependencies that have appeared since.
//
// A statement that fails a check starts over, or fails with 40001 if its transaction cannot.
//
// Each ID in a descriptor counts as a dependency here, whichever field has it. So a new kind of reference needs no code in this file.
// A composite type inside of another type has no such ID, so storedRows lists these types.

// AllDependencies returns the dependencies of an object and of all its parts.
func AllDependencies(d catalog.Descriptor) (deps []catalog.Dependency) {
	deps = WithDependencies(deps, Dependencies(d))
	eachRowExpr(d, func(e *catalog.Expr, _ *catalog.Table, _ *types.T) { deps = WithDependencies(deps, e.DependsOn) })
	for _, k := range KeptBy(d) {
		deps = WithDependencies(deps, *k.deps)
	}
	if seq, ok := d.(*catalog.Sequence); ok && seq.OwnedBy.Table != 0 {
		deps = dependOn(deps, seq.OwnedBy.Table, seq.OwnedBy.Column)
	}
	if t := catalog.Written(d); t != nil {
		for i := range t.Triggers {
			deps = dependOn(deps, t.Triggers[i].Function)
		}
	}
	return deps
}

// use is one dependency of a descriptor.
type use struct {
	id     catalog.ID
	column catalog.AttNum // 0 for the whole object
	// index is the OID of the index that has the dependency, or the table's for a partition key. So each new index counts as a new dependency,
	// also on an existing column. A key forbids DROP ATTRIBUTE, which a plain column allows.
	index catalog.ID
}

// allAttributes is the column of a dependency that needs a composite type exactly as it is. Even a new attribute can change the encoding of a
// key, for example by its collation.
const allAttributes catalog.AttNum = math.MinInt16

// storedRows returns the composite types whose values a table or a type can store, at any depth. It adds those from which an index can
// compute its entries: a new attribute changes the result of "f(x) IS NOT NULL".
func storedRows(c *catalog.Collection, d catalog.Descriptor) (uses []use) {
	add := func(stored *types.T, index catalog.ID) {
		stored.ContainsFunc(func(t *types.T) bool {
			if t.Kind == 'c' {
				uses = append(uses, use{catalog.ID(t.OID), allAttributes, index})
			}
			return false
		})
	}
	for _, col := range columnsOf(d) {
		if !col.Dropped {
			add(col.Type, 0)
		}
	}
	t, ok := d.(*catalog.Table)
	if !ok {
		return uses
	}
	addKeys := func(keys []catalog.IndexColumn, index catalog.ID) {
		for _, k := range keys {
			if col := t.Column(k.Num); col != nil {
				add(col.Type, index)
			} else if k.Type != nil {
				add(k.Type, index)
			}
		}
	}
	for ix := range t.AllIndexes {
		addKeys(ix.Columns, ix.OID)
		for _, e := range ix.Expressions() {
			for _, input := range inputTypes(c, t, e) {
				add(input, ix.OID)
			}
		}
	}
	if t.Partitioning != nil {
		addKeys(t.Partitioning.Keys, t.ID)
	}
	return uses
}

// inputTypes returns the types of the columns of an expression over a row of t, and the user-defined types of its constants and routines.
func inputTypes(c *catalog.Collection, t *catalog.Table, e *catalog.Expr) (list []*types.T) {
	for _, num := range e.Columns {
		if col := t.Column(num); col != nil {
			list = append(list, col.Type)
		}
	}
	for _, dep := range e.DependsOn {
		for _, id := range catalog.UsedByRoutine(c, dep.ID) {
			if typ := c.TypeByOID(types.OID(id)); typ != nil {
				list = append(list, typ)
			}
		}
	}
	return list
}

// newDependencies returns the objects and columns that the new version of a descriptor uses, and the old version does not. was is nil for a
// new object. The IDs may also be those of parts, such as an index or a row type, or of the objects of an extension.
func newDependencies(c *catalog.Collection, was, is catalog.Descriptor) (deps []catalog.Dependency) {
	usesOf := func(d catalog.Descriptor) []use {
		uses := storedRows(c, d)
		ids, attributes := catalog.ReferencesAndAttributes(d)
		for _, id := range ids {
			uses = append(uses, use{id: id})
		}
		for _, dep := range AllDependencies(d) {
			for _, num := range dep.Columns {
				uses = append(uses, use{id: dep.ID, column: num})
			}
		}
		for _, a := range attributes {
			uses = append(uses, use{id: catalog.ID(a.Type), column: catalog.AttNum(a.Num)})
		}
		return uses
	}
	known := map[use]bool{}
	for id := range catalog.IDs(is) {
		known[use{id: id}] = true
	}
	if was != nil {
		for _, u := range usesOf(was) {
			known[u] = true
		}
	}
	for _, u := range usesOf(is) {
		if !known[u] {
			known[u], deps = true, dependOn(deps, u.id, u.column)
		}
	}
	return deps
}

// ownerIn returns the descriptor to which an ID belongs, or nil if the snapshot has none. The ID of a part, such as an index, belongs to its
// table or type. The ID of an extension's function or type belongs to that extension in the given database.
func ownerIn(s *catalog.Snapshot, id, database catalog.ID) catalog.Descriptor {
	name := catalog.ExtensionWith(id)
	if name == "" {
		return cmp.Or(s.ByID(id), s.Owner(id))
	}
	for e := range catalog.Named[*catalog.Extension](s, database, name) {
		if e.Database == database && e.Name == name {
			return e
		}
	}
	return nil
}

// VerifyDependencies makes the checks above for the changes of a statement, and refuses cycles. start is the catalog snapshot at
// the start of the statement.
func (x *Txn) VerifyDependencies(start *catalog.Snapshot, changes *catalog.ChangeSet) error {
	needed := map[catalog.ID][]catalog.Dependency{} // by the object to lock
	var reduced []catalog.Descriptor
	for was, is := range changes.All {
		if was != nil && removesParts(was, is) && !x.Catalog.Temps().IsPrivate(was.Head().ID) {
			reduced = append(reduced, was)
		}
		if is == nil {
			continue
		}
		// An object that this statement has created cannot close a cycle, because nothing refers to it.
		if was != nil {
			if err := x.Catalog.CheckAcyclic(x.Ctx, was, is); err != nil {
				return err
			}
		}
		for _, dep := range newDependencies(x.Catalog, was, is) {
			object, exists := x.usedObject(start, changes, dep.ID, is.Head().Database)
			if !exists {
				return errConflict(x.Catalog.Txn())
			}
			if object >= catalog.FirstUserID {
				needed[object] = append(needed[object], dep)
			}
		}
	}
	ok, err := x.lockNeeded(needed, start, changes)
	if ok && err == nil {
		err = changes.LockReferencedRoles(x.Ctx)
	}
	if ok && err == nil && len(reduced) > 0 {
		ok, err = x.noNewDependents(start, reduced, changes)
	}
	if !ok && err == nil {
		return errConflict(x.Catalog.Txn())
	}
	return err
}

// usedObject returns the object that a statement must lock because it has stored an ID, or 0 if it needs no lock. exists is false if
// another transaction may have dropped the object during the statement.
func (x *Txn) usedObject(start *catalog.Snapshot, changes *catalog.ChangeSet, id, database catalog.ID) (object catalog.ID, exists bool) {
	present := x.Node.Config.Source.Snapshot()
	switch d := cmp.Or(ownerIn(start, id, database), ownerIn(present, id, database)).(type) { // start may lack a new object of another node
	case nil:
		// The transaction may have created the object. Otherwise the ID is an arbitrary constant, as in '1234567'::regclass, or its object has
		// come and gone since start. The latter is impossible if the catalog has not changed.
		return 0, changes.HasCreated(id) || x.Catalog.ExtensionOf(x.Ctx, id) != nil || !present.Changed(start)
	case *catalog.Role, *catalog.Database: // LockReferencedRoles protects roles, and the session protects its database
		return 0, true
	case *catalog.Schema:
		if changes.HasShared(d.ID) { // usually so, which saves a round trip
			return 0, true
		}
		return d.ID, true
	default:
		return d.Head().ID, true
	}
}

// columnsOf returns the columns of a table or the attributes of a composite type. It returns nil for other objects.
func columnsOf(d catalog.Descriptor) []catalog.Column {
	switch d := d.(type) {
	case *catalog.Table:
		return d.Columns
	case *catalog.Type:
		if d.Composite != nil {
			return d.Composite.Columns
		}
	}
	return nil
}

// removesParts reports whether a change drops an object, an index or a column, or changes the type of a column or a composite type.
func removesParts(was, is catalog.Descriptor) bool {
	all := catalog.Dependency{Columns: lists.Map(columnsOf(was), func(c catalog.Column) catalog.AttNum { return c.Num })}
	if _, isType := was.(*catalog.Type); isType {
		all.Columns = append(all.Columns, allAttributes)
	}
	return len(droppedIndexes(was, is)) > 0 || !satisfies(is, was, all)
}

// sameAttribute reports whether two versions of a column have the same encoding.
func sameAttribute(a, b catalog.Column) bool {
	return a.Num == b.Num && a.Dropped == b.Dropped && (a.Dropped || a.Type.OID == b.Type.OID && a.Type.Typmod == b.Type.Typmod && a.Collation == b.Collation)
}

// droppedIndexes returns the indexes that a change of a table removes.
func droppedIndexes(was, is catalog.Descriptor) (dropped []*catalog.Index) {
	old, wasTable := was.(*catalog.Table)
	now, isTable := is.(*catalog.Table)
	if !wasTable || !isTable {
		return nil
	}
	for ix := range old.AllIndexes {
		if now.IndexByOID(ix.OID) == nil {
			dropped = append(dropped, ix)
		}
	}
	return dropped
}

// lockNeeded locks the objects that the transaction has not changed itself. It reports whether they still satisfy the dependencies on
// their versions in start.
func (x *Txn) lockNeeded(needed map[catalog.ID][]catalog.Dependency, start *catalog.Snapshot, changes *catalog.ChangeSet) (bool, error) {
	before := x.Node.Config.Source.Snapshot()
	for _, id := range slices.Sorted(maps.Keys(needed)) {
		if _, own := changes.Own(id); own {
			continue
		}
		was := cmp.Or(start.ByID(id), before.ByID(id))
		is, err := x.Catalog.Shared(x.Ctx, id)
		if err != nil || slices.ContainsFunc(needed[id], func(dep catalog.Dependency) bool { return !satisfies(is, was, dep) }) {
			return false, err
		}
		if err := x.Attempt.Recheck(x, id); err != nil {
			return false, err
		}
	}
	return true, nil
}

// noNewDependents reports whether the transaction's changes leave intact what others have come to depend on since start. reduced
// are the earlier versions of the objects that have lost parts.
func (x *Txn) noNewDependents(start *catalog.Snapshot, reduced []catalog.Descriptor, changes *catalog.ChangeSet) (bool, error) {
	if err := x.Node.Config.Source.RefreshIfBehind(x.Ctx); err != nil {
		return false, err
	}
	present := x.Node.Config.Source.Snapshot()
	var ids []catalog.ID
	for _, d := range reduced {
		ids = slices.AppendSeq(append(ids, catalog.Holders(present, d.Head().ID)...), catalog.IDs(d))
		if e, ok := d.(*catalog.Extension); ok { // the IDs of its objects are the same in all databases, and are not its parts
			ids = append(ids, e.Database)
		}
	}
	for d := range catalog.Referring[catalog.Descriptor](present, ids...) {
		h := d.Head()
		old := start.ByID(h.ID)
		if _, own := changes.Own(h.ID); own || old != nil && old.Head().Version == h.Version {
			continue
		}
		for _, dep := range newDependencies(x.Catalog, old, d) {
			was := ownerIn(present, dep.ID, h.Database)
			if was == nil {
				continue
			}
			if is, own := changes.Own(was.Head().ID); own && !satisfies(is, was, dep) {
				return false, nil
			}
		}
	}
	return true, nil
}

// satisfies reports whether a version of an object has all that a dependency needs of the earlier version was. is is nil if the object has
// been dropped. A query that uses columns may also rely on the index of a constraint without storing its ID. For example, GROUP BY relies
// on a primary key.
func satisfies(is, was catalog.Descriptor, dep catalog.Dependency) bool {
	usesColumns := slices.ContainsFunc(dep.Columns, func(num catalog.AttNum) bool { return num > 0 })
	needs := func(ix *catalog.Index) bool { return ix.OID == dep.ID || ix.Constraint != 0 && usesColumns }
	if is == nil || slices.ContainsFunc(droppedIndexes(was, is), needs) {
		return false
	}
	if slices.Contains(dep.Columns, allAttributes) {
		return slices.EqualFunc(columnsOf(was), columnsOf(is), sameAttribute)
	}
	now := map[catalog.AttNum]catalog.Column{}
	for _, c := range columnsOf(is) {
		now[c.Num] = c
	}
	for _, old := range columnsOf(was) {
		if !old.Dropped && !sameAttribute(old, now[old.Num]) && slices.Contains(dep.Columns, old.Num) {
			return false
		}
	}
	return true
}

// LockFound locks the descriptors of the relations that find returns. While it waits for a lock, another transaction may give a
// table a child or a foreign key, or create a function with its row type. So LockFound calls find again, until find has searched
// a catalog snapshot that is newer than all these locks.
func (x *Txn) LockFound[R catalog.Relation](find func() ([]R, error)) ([]R, error) {
	source, locked := x.Node.Config.Source, map[catalog.ID]bool{}
	for {
		searched := source.Snapshot()
		found, err := find()
		if err != nil {
			return nil, err
		}
		mayBeBehind := false
		// The ascending order avoids deadlocks.
		for _, id := range slices.Sorted(slices.Values(lists.Map(found, func(r R) catalog.ID { return r.Head().ID }))) {
			if locked[id] {
				continue
			}
			if _, err := x.Attempt.Mutable(x, id); err != nil {
				return nil, err
			}
			locked[id], mayBeBehind = true, mayBeBehind || !x.Catalog.Temps().IsPrivate(id)
		}
		if !mayBeBehind {
			return found, nil
		}
		// The creator of a function holds only a shared lock on the descriptor, so the version does not show that the snapshot is behind.
		if err := source.RefreshIfBehind(x.Ctx); err != nil {
			return nil, err
		}
		if !source.Snapshot().Changed(searched) {
			return found, nil
		}
	}
}
