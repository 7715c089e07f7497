package utility

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// LockTables executes LOCK TABLE.
func (u *Runner) LockTables(st *ast.Lock) error {
	if !u.State.Txn.InBlock() {
		return sqlstate.New(sqlstate.NoActiveSQLTransaction, "LOCK TABLE can only be used in transaction blocks")
	}
	if u.State.InRecovery() && !slices.Contains([]string{"ACCESS SHARE", "ROW SHARE", "ROW EXCLUSIVE"}, st.Mode) {
		return session.ReadOnlyError("LOCK TABLE")
	}
	u.State.EnsureTxnWithoutSnapshot()
	level, err := change.LevelNamed(st.Mode)
	if err != nil {
		return err
	}
	for _, t := range st.Tables {
		if err := u.lockNamed(st, level, bind.ObjectName(t.Name), t.Only); err != nil {
			return err
		}
	}
	return u.State.CatchUpAfterLock(u.State.Ctx)
}

// lockNamed locks the relation with a name. The previous holder of the lock may rename or change it, so lockNamed repeats its work until the
// name still has the version that it has locked.
func (u *Runner) lockNamed(st *ast.Lock, level change.Level, name catalog.Name, only bool) error {
	var tried catalog.Relation
	var failure error
	for range query.RetriesMax {
		l := &relationLocker{u: u, st: st, level: level, views: map[catalog.ID]bool{}}
		rel, err := u.State.Catalog().ResolveRelation(u.State.Ctx, name)
		switch {
		case err != nil:
			return err
		case !lockable(rel):
			return notLockable(rel)
		case tried != nil && rel.Head().ID == tried.Head().ID && rel.Head().Version == tried.Head().Version:
			u.State.UseRole() // the session may have lost its role or its privilege during the wait
			return cmp.Or(failure, l.authorize(rel, u.State.UserID))
		}
		if tried, failure = rel, l.lock(rel, only, u.State.UserID); failure != nil && sqlstate.CodeOf(failure) != sqlstate.UndefinedTable {
			return failure
		}
	}
	return catalog.ErrBeingChanged()
}

// relationLocker acquires the locks for one relation of a LOCK TABLE statement.
type relationLocker struct {
	u     *Runner
	st    *ast.Lock
	level change.Level
	// views are the views that have been visited. A view can depend on itself, so each is visited only once.
	views map[catalog.ID]bool
}

// authorize returns an error unless role has a privilege that permits the lock.
func (l *relationLocker) authorize(rel catalog.Relation, role catalog.ID) error {
	coll := l.u.State.Txn.Catalog
	sufficient := privilegesToLock(l.st.Mode)
	// The nodes use the tables of a bundled extension on behalf of all roles. A role that may write its own rows must not stop them.
	if e := catalog.MemberOf(coll, rel.Head().ID); e != nil && catalog.FindAvailableExtension(e.Name) != nil && l.level > change.RowExclusiveLock {
		sufficient = catalog.PrivMaintain
	}
	if have, _ := coll.Rights().Privileges(role, rel); have&sufficient == 0 {
		return catalog.PermissionDenied(rel)
	}
	return nil
}

// lock locks a table with its partitions, or a view and all relations that it reads. role must have a privilege that permits the lock.
// For the relations that a view reads, role is the view's owner, or the current role if the view has security_invoker.
func (l *relationLocker) lock(rel catalog.Relation, only bool, role catalog.ID) error {
	coll := l.u.State.Txn.Catalog
	if err := l.authorize(rel, role); err != nil {
		return err
	}
	switch r := rel.(type) {
	case *catalog.Table:
		tables := []*catalog.Table{r}
		if !only {
			tables = coll.WithChildren(r)
		}
		for _, t := range tables {
			if err := l.u.Schema.LockTable(l.u.State.SchemaContext(), coll, t.ID, l.level, l.st.NoWait); err != nil {
				return err
			}
		}
	case *catalog.View:
		if l.views[r.ID] {
			return nil
		}
		l.views[r.ID] = true
		if err := l.u.Schema.LockTable(l.u.State.SchemaContext(), coll, r.ID, l.level, l.st.NoWait); err != nil {
			return err
		}
		r, _ = coll.ByID(r.ID).(*catalog.View)
		if r == nil { // the view may have changed during the wait
			return sqlstate.New(sqlstate.UndefinedTable, "relation %q does not exist", rel.Head().Name)
		}
		role = r.OwnerID()
		if r.IsSet("security_invoker") {
			role = l.u.State.UserID
		}
		for _, d := range r.DependsOn {
			if below, ok := coll.ByID(d.ID).(catalog.Relation); ok && lockable(below) {
				if err := l.lock(below, false, role); err != nil {
					return err
				}
			}
		}
	}
	return nil // system catalogs are computed separately for each reader
}

// privilegesToLock returns a set of privileges. Any one of them is sufficient to lock a table in the given mode.
func privilegesToLock(mode string) uint32 {
	const allModes = catalog.PrivMaintain | catalog.PrivUpdate | catalog.PrivDelete | catalog.PrivTruncate
	switch mode {
	case "ACCESS SHARE":
		return allModes | catalog.PrivInsert | catalog.PrivSelect
	case "ROW SHARE", "ROW EXCLUSIVE":
		return allModes | catalog.PrivInsert
	}
	return allModes
}

// lockable reports whether LOCK TABLE supports a relation.
func lockable(rel catalog.Relation) bool {
	t, isTable := rel.(*catalog.Table)
	return isTable && !t.Materialized() || !isTable && rel.DescKind() != catalog.KindSequence
}

func notLockable(rel catalog.Relation) error {
	return sqlstate.New(sqlstate.WrongObjectType, "cannot lock relation \"%s\"", rel.Head().Name).
		WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
}
