package change

import (
	"cmp"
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

// VerifyDependencies makes the checks above for the changes of a statement, and refuses cycles. start is the catalog snapshot at
// the start of the statement.
func (x *Txn) VerifyDependencies(start *catalog.Snapshot, changes *catalog.ChangeSet) error {
	var needed []catalog.Dependency
	var reduced []catalog.ID
	for was, is := range changes.All {
		if was != nil && removesParts(was, is) && !x.Catalog.Temps().IsPrivate(was.Head().ID) {
			reduced = append(reduced, was.Head().ID)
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
		had := AllDependencies(was)
		for _, dep := range AllDependencies(is) {
			if !slices.ContainsFunc(had, func(h catalog.Dependency) bool { return h.ID == dep.ID && slices.Equal(h.Columns, dep.Columns) }) {
				needed = dependOn(needed, dep.ID, dep.Columns...)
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

// removesParts reports whether a change drops an object or a column, or changes the type of a column.
func removesParts(was, is catalog.Descriptor) bool {
	var all catalog.Dependency
	if t, ok := was.(*catalog.Table); ok {
		for _, c := range t.Columns {
			if !c.Dropped {
				all.Columns = append(all.Columns, c.Num)
			}
		}
	}
	return !satisfies(is, was, all)
}

// lockNeeded locks the objects that the transaction has not changed itself. It reports whether they are still as in start.
func (x *Txn) lockNeeded(needed []catalog.Dependency, start *catalog.Snapshot, changes *catalog.ChangeSet) (bool, error) {
	slices.SortFunc(needed, func(a, b catalog.Dependency) int { return int(a.ID) - int(b.ID) })
	for _, dep := range needed {
		was := cmp.Or(start.ByID(dep.ID), x.Node.Config.Source.Snapshot().ByID(dep.ID)) // start may lack a new object of another node
		if _, own := changes.Own(dep.ID); own || was == nil {
			continue
		}
		is, err := x.Catalog.Shared(x.Ctx, dep.ID)
		if err != nil || !satisfies(is, was, dep) {
			return false, err
		}
		if err := x.Attempt.Recheck(x, dep.ID); err != nil {
			return false, err
		}
	}
	return true, nil
}

// noNewDependents reports whether the transaction's changes leave intact what others have come to depend on since start. reduced
// are the objects that have lost parts.
func (x *Txn) noNewDependents(start *catalog.Snapshot, reduced []catalog.ID, changes *catalog.ChangeSet) (bool, error) {
	if err := x.Node.Config.Source.RefreshIfBehind(x.Ctx); err != nil {
		return false, err
	}
	for d := range catalog.Referring[catalog.Descriptor](x.Node.Config.Source.Snapshot(), reduced...) {
		h := d.Head()
		if _, own := changes.Own(h.ID); own {
			continue
		}
		if old := start.ByID(h.ID); old != nil && old.Head().Version == h.Version {
			continue
		}
		for _, dep := range AllDependencies(d) {
			if is, own := changes.Own(dep.ID); own && !satisfies(is, x.Node.Config.Source.Snapshot().ByID(dep.ID), dep) {
				return false, nil
			}
		}
	}
	return true, nil
}

// satisfies reports whether a version of an object has all that a dependency needs of the earlier version was. is is nil if the
// object has been dropped.
func satisfies(is, was catalog.Descriptor, dep catalog.Dependency) bool {
	now, isTable := is.(*catalog.Table)
	old, wasTable := was.(*catalog.Table)
	if !isTable || !wasTable {
		return is != nil
	}
	return !slices.ContainsFunc(dep.Columns, func(num catalog.AttNum) bool {
		if num <= 0 || old.Column(num) == nil {
			return false
		}
		c, typ := now.Column(num), old.Column(num).Type
		return c == nil || c.Dropped || c.Type.OID != typ.OID || c.Type.Typmod != typ.Typmod
	})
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
		if source.Snapshot() == searched {
			return found, nil
		}
	}
}
