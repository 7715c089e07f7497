package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A table that inherits has every column, check constraint and NOT NULL constraint of its parents. All statements that change a parent maintain this
// invariant. If the last parent drops a column or constraint, the table drops it too if NotLocal is set, and otherwise keeps it.

// inheritanceParent returns a table from which another table can inherit.
func inheritanceParent(x *change.Txn, name ast.ObjectName, temporary bool) (*catalog.Table, error) {
	rel, err := x.Relation(name)
	if err != nil {
		return nil, err
	}
	t, ok := rel.(*catalog.Table)
	switch {
	case !ok || t.Materialized():
		return nil, sqlstate.New(sqlstate.WrongObjectType, "inherited relation %q is not a table or foreign table", rel.Head().Name)
	case t.Partitioned():
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot inherit from partitioned table %q", t.Name)
	case t.Parent != 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot inherit from partition %q", t.Name)
	case t.Temporary() && !temporary:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot inherit from temporary relation %q", t.Name)
	}
	if err := x.RequireOwner(t); err != nil {
		return nil, err
	}
	return x.AtLevel(change.ShareUpdateExclusiveLock).MutableTable(t.ID) // the columns and constraints may change during the wait for the lock
}

func inheritedTwice(parent catalog.Relation) error {
	return sqlstate.New(sqlstate.DuplicateTable, "relation %q would be inherited from more than once", parent.Head().Name)
}

// conflicts has the columns of a new table whose parents have different defaults or generation expressions, with the first of these.
// The new table has to declare its own.
type conflicts map[string]*catalog.Expr

// inheritAll copies the columns and check constraints of the parents to a new table.
func inheritAll(x *change.Txn, t *catalog.Table, names []ast.ObjectName) (conflicts, error) {
	m := conflicts{}
	for _, n := range names {
		rel, err := x.Relation(n)
		if err != nil {
			return nil, err
		}
		if slices.Contains(t.InheritsFrom, rel.Head().ID) {
			return nil, inheritedTwice(rel)
		}
		t.InheritsFrom = append(t.InheritsFrom, rel.Head().ID)
	}
	var parents []*catalog.Table
	for i, n := range names {
		p, err := inheritanceParent(x, n, t.Temporary())
		if err != nil {
			return nil, err
		}
		t.InheritsFrom[i], parents = p.ID, append(parents, p)
	}
	for _, p := range parents {
		for _, c := range p.Live {
			if err := inheritColumn(x, t, p, c, m); err != nil {
				return nil, err
			}
		}
		for i := range t.Columns { // the generation expressions may refer to columns that were added after them
			if c, _, ok := p.ColumnByName(t.Columns[i].Name); ok && c.Generated != nil && t.Columns[i].Generated == c.Generated {
				t.Columns[i].Generated = tabledef.Moved(c.Generated, p, t)
			}
		}
	}
	for _, p := range parents {
		for _, k := range p.Checks {
			if k.NoInherit {
				continue
			}
			k.Expr = *tabledef.Moved(&k.Expr, p, t)
			if own := t.CheckByName(k.Name); own != nil {
				if own.Expr.SQL != k.Expr.SQL {
					return nil, sqlstate.New(sqlstate.DuplicateObject, "check constraint name %q appears multiple times but with different expressions", k.Name)
				}
				own.NotEnforced = own.NotEnforced && k.NotEnforced
				own.NotValid = own.NotEnforced
				continue
			}
			if err := x.NewIDs(&k.OID); err != nil {
				return nil, err
			}
			k.NotLocal, k.NotValid, k.Comment = true, k.NotEnforced, ""
			t.Checks = append(t.Checks, k)
		}
	}
	return m, nil
}

// inheritColumn adds a column of a parent to a new table, or merges it with the column of an earlier parent.
func inheritColumn(x *change.Txn, t, p *catalog.Table, c *catalog.Column, m conflicts) error {
	own := asInherited(c)
	have, _, ok := t.ColumnByName(c.Name)
	if !ok {
		own.Options, own.StatTarget, own.NotLocal = nil, 0, true
		return appendInherited(x, t, own)
	}
	x.Notice(sqlstate.SuccessfulCompletion, "merging multiple inherited definitions of column %q", c.Name)
	if err := tabledef.SameColumnType(x, "inherited column", have, &own); err != nil {
		return err
	}
	if (have.Generated != nil) != (own.Generated != nil) || have.Virtual != own.Virtual {
		return sqlstate.New(sqlstate.DatatypeMismatch, "inherited column %q has a generation conflict", c.Name)
	}
	if a, b := have.StorageMode(), own.StorageMode(); a != b {
		return tabledef.StorageConflict("inherited column", c.Name, a, b)
	}
	if !have.NotNull {
		have.NotNull, have.Required = own.NotNull, own.Required
	}
	switch {
	case own.Generated != nil:
		if have.Generated.SQL != tabledef.Moved(own.Generated, p, t).SQL {
			m[c.Name] = have.Generated
		}
	case own.Default == nil:
	case have.Default == nil:
		have.Default = own.Default
		return x.NewIDs(&have.DefaultOID)
	case have.Default.SQL != own.Default.SQL:
		m[c.Name] = have.Default
	}
	return nil
}

// asInherited returns a column as a new child inherits it. Identity values are generated only for rows inserted through the parent.
func asInherited(c *catalog.Column) catalog.Column {
	own := *c
	own.NotNull, own.Required, own.StatTarget, own.Options = c.PassesNotNull(), catalog.NotNullConstraint{}, 0, nil
	if own.NotNull {
		own.Required = catalog.NotNullConstraint{Name: c.Required.Name, NotLocal: true}
	}
	if own.Identity != 0 {
		own.Identity, own.Sequence, own.Default = 0, 0, nil
	}
	return own
}

// appendInherited adds a copy of a parent's column to a new table.
func appendInherited(x *change.Txn, t *catalog.Table, c catalog.Column) (err error) {
	c.Num, c.Comment, c.Missing, c.DefaultOID = catalog.AttNum(len(t.Columns)+1), "", nil, 0
	if c.Default != nil || c.Generated != nil {
		c.DefaultOID, err = x.NewID()
	}
	t.Columns = append(t.Columns, c)
	return err
}

// noteMerged announces that a new table declares a column which it also inherits. seq is the number of columns that were declared
// before.
func noteMerged(x *change.Txn, t *catalog.Table, name string, seq int) {
	c, ord, ok := t.ColumnByName(name)
	switch {
	case !ok || !c.NotLocal:
	case ord == seq:
		x.Notice(sqlstate.SuccessfulCompletion, "merging column %q with inherited definition", name)
	default:
		x.Tell("NOTICE", sqlstate.New(sqlstate.SuccessfulCompletion, "moving and merging column %q with inherited definition", name).
			WithDetail("User-specified column moved to the position of the inherited column."))
	}
}

// check returns an error if a new table inherits conflicting defaults and does not replace them.
func (m conflicts) check(t *catalog.Table) error {
	for _, c := range t.Live {
		e := m[c.Name]
		switch {
		case e == nil:
		case c.Generated != nil && c.Generated == e:
			return sqlstate.New(sqlstate.InvalidColumnDefinition, "column %q inherits conflicting generation expressions", c.Name).
				WithHint("To resolve the conflict, specify a generation expression explicitly.")
		case c.Default == e:
			return sqlstate.New(sqlstate.InvalidColumnDefinition, "column %q inherits conflicting default values", c.Name).
				WithHint("To resolve the conflict, specify a default explicitly.")
		}
	}
	return nil
}

// joinParents adds a table to the lists of its parents.
func joinParents(x *change.Txn, t *catalog.Table, parents []catalog.ID) error {
	for _, id := range parents {
		if err := x.AtLevel(change.ShareUpdateExclusiveLock).UpdateTable(id, func(p *catalog.Table) {
			at, _ := slices.BinarySearch(p.InheritedBy, t.ID)
			p.InheritedBy = slices.Insert(p.InheritedBy, at, t.ID)
		}); err != nil {
			return err
		}
	}
	return nil
}

// LeaveParent removes a table from the list of a parent.
func LeaveParent(x *change.Txn, id, parent catalog.ID) error {
	return x.AtLevel(change.ShareUpdateExclusiveLock).UpdateTable(parent, func(p *catalog.Table) {
		p.InheritedBy = slices.DeleteFunc(p.InheritedBy, func(c catalog.ID) bool { return c == id })
	})
}

// changesParents returns an error if ALTER TABLE ... INHERIT and NO INHERIT are not possible.
func (a *Alteration) changesParents() error {
	if a.T.Parent != 0 {
		return sqlstate.New(sqlstate.WrongObjectType, "cannot change inheritance of a partition")
	}
	return nil
}

// addParent executes ALTER TABLE ... INHERIT.
func (a *Alteration) addParent(act *ast.AlterAction) error {
	x, t := a.Txn, a.T
	if err := a.changesParents(); err != nil {
		return err
	}
	if t.Partitioned() {
		return sqlstate.New(sqlstate.WrongObjectType, "cannot change inheritance of partitioned table")
	}
	p, err := inheritanceParent(x, act.Ref, t.Temporary())
	if err != nil {
		return err
	}
	if slices.Contains(t.InheritsFrom, p.ID) {
		return inheritedTwice(p)
	}
	if x.Catalog.IsOrInherits(p.ID, t.ID) {
		return catalog.CircularInheritance(&t.Header, &p.Header)
	}
	for _, g := range t.Triggers {
		if g.Type&catalog.TriggerRow != 0 && (g.OldTable != "" || g.NewTable != "") {
			return sqlstate.New(sqlstate.FeatureNotSupported, "trigger %q prevents table %q from becoming an inheritance child", g.Name, t.Name).
				WithDetail("ROW triggers with transition tables are not supported in inheritance hierarchies.")
		}
	}
	if err := hasAllOf(x, p, t); err != nil {
		return err
	}
	t.InheritsFrom = append(slices.Clip(t.InheritsFrom), p.ID)
	return joinParents(x, t, []catalog.ID{p.ID})
}

// dropParent executes ALTER TABLE ... NO INHERIT.
func (a *Alteration) dropParent(act *ast.AlterAction) error {
	x, t := a.Txn, a.T
	if err := a.changesParents(); err != nil {
		return err
	}
	p, err := x.Catalog.ResolveTable(x.Ctx, bind.ObjectName(act.Ref))
	if err != nil {
		return change.WithoutPosition(err)
	}
	if !slices.Contains(t.InheritsFrom, p.ID) {
		return sqlstate.New(sqlstate.UndefinedTable, "relation %q is not a parent of relation %q", p.Name, t.Name)
	}
	t.InheritsFrom = slices.DeleteFunc(slices.Clone(t.InheritsFrom), func(id catalog.ID) bool { return id == p.ID })
	keepOwn(x, t)
	return LeaveParent(x, t.ID, p.ID)
}

// keepOwn marks the columns and constraints of t as its own if no parent has them any more. It reports whether there were any.
func keepOwn(x *change.Txn, t *catalog.Table) (changed bool) {
	for _, c := range t.Live {
		if c.NotLocal && x.Catalog.ColumnParents(t, c.Name) == 0 {
			c.NotLocal, changed = false, true
		}
		if c.Required.NotLocal && len(catalog.NotNullParents(x.Catalog, t, c.Name)) == 0 {
			c.Required.NotLocal, changed = false, true
		}
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; (k.NotLocal || k.Inherited) && x.Catalog.CheckParents(t, k.Name) == 0 {
			k.NotLocal, k.Inherited, changed = false, false, true
		}
	}
	return changed
}

// storeOwn applies keepOwn to a child in the catalog. It needs no lock and no privilege if nothing changes.
func storeOwn(x *change.Txn, id catalog.ID) error {
	if !keepOwn(x, catalog.Clone(x.Catalog.Table(id))) {
		return nil
	}
	if _, err := x.Child(id, x.RequireOwner); err != nil {
		return err
	}
	return x.UpdateTable(id, func(t *catalog.Table) { keepOwn(x, t) })
}

// alterDescendants repeats the actions of ALTER TABLE on the tables that inherit from a table. before is the table as it was
// before the statement.
func alterDescendants(x *change.Txn, stmt *ast.AlterTable, before *catalog.Table) error {
	dropsColumn := slices.ContainsFunc(stmt.Actions, func(act *ast.AlterAction) bool { return act.Kind == ast.DropColumn })
	for _, id := range x.Descendants(before.ID) {
		r := recursion{x: x, stmt: stmt, before: before}
		if err := r.alterChild(id, stmt.Actions); err != nil {
			return err
		}
		if err := inheritChecks(x, id, before); err != nil {
			return err
		}
		if dropsColumn { // a child that keeps the column also keeps its constraints, and the columns that are generated from it
			if err := storeOwn(x, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// inheritChecks adds the check constraints that the parents of a table have and the table lacks. root is the table that the
// statement names, as it was before the statement.
func inheritChecks(x *change.Txn, id catalog.ID, root *catalog.Table) error {
	now := x.Catalog.Table(root.ID)
	var a *Alteration
	for _, p := range x.Catalog.ParentsOf(x.Catalog.Table(id)) {
		for _, k := range p.Checks {
			if k.NoInherit || root.CheckByName(k.Name) != nil || now.CheckByName(k.Name) == nil {
				continue // the statement has not added it
			}
			if a == nil {
				_, err := x.Child(id, x.RequireOwner)
				if err != nil {
					return err
				}
				if a, err = alteration(x, id); err != nil {
					return err
				}
			}
			k.Expr = *tabledef.Moved(&k.Expr, p, a.T)
			if own := a.T.CheckByName(k.Name); own != nil {
				if err := tabledef.MergeCheck(x, a.T, own, &k, false); err != nil {
					return err
				}
				continue
			}
			if change.ConstraintNamed(a.T, k.Name) {
				return tabledef.DuplicateConstraint(a.T, k.Name)
			}
			k.NotLocal = true
			if err := a.addCheckCopy(k); err != nil {
				return err
			}
		}
	}
	if a == nil {
		return nil
	}
	return a.finish()
}
