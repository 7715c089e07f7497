package schemachange

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A table that inherits has every column and check constraint of its parents. All statements that change a parent maintain this
// invariant. If the last parent drops a column or constraint, the table drops it too if NotLocal is set, and otherwise keeps it.

// inheritanceParent returns a table from which another table can inherit.
func (x *statement) inheritanceParent(name ast.ObjectName, temporary bool) (*catalog.Table, error) {
	rel, err := x.coll.ResolveRelation(x.ctx, bind.ObjectName(name))
	if err != nil {
		return nil, unplaced(err)
	}
	t, ok := rel.(*catalog.Table)
	switch {
	case !ok || t.Materialized():
		return nil, sqlstate.New(sqlstate.WrongObjectType, "inherited relation %q is not a table or foreign table", rel.Head().Name)
	case t.Partitioned():
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot inherit from partitioned table %q", t.Name)
	case t.Parent != 0:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot inherit from partition %q", t.Name)
	case t.Persistence == 't' && !temporary:
		return nil, sqlstate.New(sqlstate.WrongObjectType, "cannot inherit from temporary relation %q", t.Name)
	}
	if err := x.requireOwner(t); err != nil {
		return nil, err
	}
	return x.mutableTable(t.ID) // the columns and constraints may change during the wait for the lock
}

func inheritedTwice(parent *catalog.Table) error {
	return sqlstate.New(sqlstate.DuplicateTable, "relation %q would be inherited from more than once", parent.Name)
}

// mergedColumns are the inherited columns of a new table.
type mergedColumns struct {
	// conflicts are columns whose parents have different defaults or generation expressions. The new table has to declare its
	// own.
	conflicts map[string]*catalog.Expr
}

// inheritAll copies the columns and check constraints of the parents to a new table.
func (x *statement) inheritAll(t *catalog.Table, names []ast.ObjectName) (*mergedColumns, error) {
	m := &mergedColumns{conflicts: map[string]*catalog.Expr{}}
	var parents []*catalog.Table
	for _, n := range names {
		p, err := x.inheritanceParent(n, t.Persistence == 't')
		if err != nil {
			return nil, err
		}
		if slices.Contains(t.InheritsFrom, p.ID) {
			return nil, inheritedTwice(p)
		}
		t.InheritsFrom, parents = append(t.InheritsFrom, p.ID), append(parents, p)
	}
	for _, p := range parents {
		for _, c := range p.Live {
			if err := x.inheritColumn(t, p, c, m); err != nil {
				return nil, err
			}
		}
		for i := range t.Columns { // the generation expressions may refer to columns that were added after them
			if c, _, ok := p.ColumnByName(t.Columns[i].Name); ok && c.Generated != nil && t.Columns[i].Generated == c.Generated {
				t.Columns[i].Generated = moved(c.Generated, p, t)
			}
		}
	}
	for _, p := range parents {
		for _, k := range p.Checks {
			if k.NoInherit {
				continue
			}
			k.Expr = *moved(&k.Expr, p, t)
			if i := slices.IndexFunc(t.Checks, func(o catalog.Check) bool { return o.Name == k.Name }); i >= 0 {
				if t.Checks[i].Expr.SQL != k.Expr.SQL {
					return nil, sqlstate.New(sqlstate.DuplicateObject, "check constraint name %q appears multiple times but with different expressions", k.Name)
				}
				continue
			}
			var err error
			if k.OID, err = x.newID(); err != nil {
				return nil, err
			}
			k.NotLocal, k.NotValid, k.Comment = true, false, ""
			t.Checks = append(t.Checks, k)
		}
	}
	return m, nil
}

// inheritColumn adds a column of a parent to a new table, or merges it with the column of an earlier parent.
func (x *statement) inheritColumn(t, p *catalog.Table, c *catalog.Column, m *mergedColumns) error {
	own := *c
	if own.Identity != 0 { // identity is not inherited
		own.Identity, own.Sequence, own.Default = 0, 0, nil
	}
	have, _, ok := t.ColumnByName(c.Name)
	if !ok {
		own.Num, own.Comment, own.Missing, own.Options, own.StatTarget, own.NotLocal = catalog.AttNum(len(t.Columns)+1), "", nil, nil, 0, true
		own.DefaultOID = 0
		if own.Default != nil || own.Generated != nil {
			var err error
			if own.DefaultOID, err = x.newID(); err != nil {
				return err
			}
		}
		t.Columns = append(t.Columns, own)
		return nil
	}
	x.notice(sqlstate.SuccessfulCompletion, "merging multiple inherited definitions of column %q", c.Name)
	if err := x.sameColumnType("inherited column", have, &own); err != nil {
		return err
	}
	if (have.Generated != nil) != (own.Generated != nil) {
		return sqlstate.New(sqlstate.DatatypeMismatch, "inherited column %q has a generation conflict", c.Name)
	}
	if a, b := have.StorageMode(), own.StorageMode(); a != b {
		return storageConflict("inherited column", c.Name, a, b)
	}
	have.NotNull = have.NotNull || own.NotNull
	switch {
	case own.Generated != nil:
		if have.Generated.SQL != moved(own.Generated, p, t).SQL {
			m.conflicts[c.Name] = have.Generated
		}
	case own.Default == nil:
	case have.Default == nil:
		have.Default = own.Default
		var err error
		if have.DefaultOID, err = x.newID(); err != nil {
			return err
		}
	case have.Default.SQL != own.Default.SQL:
		m.conflicts[c.Name] = have.Default
	}
	return nil
}

// sameColumnType returns an error if two definitions of a column cannot be merged.
func (x *statement) sameColumnType(what string, a, b *catalog.Column) error {
	if !a.Type.Same(b.Type) || a.Type.Typmod != b.Type.Typmod {
		return sqlstate.New(sqlstate.DatatypeMismatch, "%s %q has a type conflict", what, a.Name).
			WithDetail("%s versus %s", types.FormatType(a.Type, a.Type.Typmod, true), types.FormatType(b.Type, b.Type.Typmod, true))
	}
	if ca, cb := a.ValueType().CollationOf(), b.ValueType().CollationOf(); ca != cb {
		name := func(id types.OID) string {
			if c := x.coll.CollationByID(catalog.ID(id)); c != nil {
				return c.Name
			}
			return "default"
		}
		return sqlstate.New(sqlstate.CollationMismatch, "%s %q has a collation conflict", what, a.Name).WithDetail("\"%s\" versus \"%s\"", name(ca), name(cb))
	}
	return nil
}

func storageConflict(what, column string, a, b byte) error {
	return sqlstate.New(sqlstate.DatatypeMismatch, "%s %q has a storage parameter conflict", what, column).
		WithDetail("%s versus %s", strings.ToUpper(nameOf(storageModes, a)), strings.ToUpper(nameOf(storageModes, b)))
}

// noteMerged announces that a new table declares a column which it also inherits. seq is the number of columns that were declared
// before.
func (x *statement) noteMerged(t *catalog.Table, name string, seq int) {
	c, ord, ok := t.ColumnByName(name)
	switch {
	case !ok || !c.NotLocal:
	case ord == seq:
		x.notice(sqlstate.SuccessfulCompletion, "merging column %q with inherited definition", name)
	default:
		x.tell("NOTICE", sqlstate.New(sqlstate.SuccessfulCompletion, "moving and merging column %q with inherited definition", name).
			WithDetail("User-specified column moved to the position of the inherited column."))
	}
}

// mergeDeclared merges the declaration of a column with the inherited one, which it replaces in t.
func (x *statement) mergeDeclared(inherited, col *catalog.Column, generated bool) error {
	if err := x.sameColumnType("column", inherited, col); err != nil {
		return err
	}
	if mode := inherited.StorageMode(); col.Storage != 0 && col.Storage != mode {
		return storageConflict("column", col.Name, mode, col.Storage)
	}
	refuse := func(format string) *sqlstate.Error {
		return sqlstate.New(sqlstate.InvalidColumnDefinition, format, col.Name)
	}
	if inherited.Generated != nil {
		switch {
		case generated:
			return refuse("child column %q specifies generation expression").
				WithHint("Omit the generation expression in the definition of the child table column to inherit the generation expression from the parent table.")
		case col.Identity != 0:
			return refuse("column %q inherits from generated column but specifies identity")
		case col.Default != nil:
			return refuse("column %q inherits from generated column but specifies default")
		}
		col.Generated, col.DefaultOID = inherited.Generated, inherited.DefaultOID
	}
	if col.Default == nil && !generated && col.Generated == nil {
		col.Default, col.DefaultOID = inherited.Default, inherited.DefaultOID
	}
	col.NotNull = col.NotNull || inherited.NotNull
	col.Storage, col.Compression = inherited.Storage, cmp.Or(col.Compression, inherited.Compression)
	*inherited = *col
	return nil
}

// settled returns an error if a new table inherits conflicting defaults and does not replace them.
func (m *mergedColumns) settled(t *catalog.Table) error {
	for _, c := range t.Live {
		e := m.conflicts[c.Name]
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
func (x *statement) joinParents(t *catalog.Table, parents []catalog.ID) error {
	for _, id := range parents {
		p, err := x.mutableTable(id)
		if err != nil {
			return err
		}
		at, _ := slices.BinarySearch(p.InheritedBy, t.ID)
		p.InheritedBy = slices.Insert(p.InheritedBy, at, t.ID)
		if err := x.coll.Put(x.ctx, p); err != nil {
			return err
		}
	}
	return nil
}

// leaveParent removes a table from the list of a parent.
func (x *statement) leaveParent(id, parent catalog.ID) error {
	p, err := x.mutableTable(parent)
	if err != nil {
		return err
	}
	p.InheritedBy = slices.DeleteFunc(p.InheritedBy, func(c catalog.ID) bool { return c == id })
	return x.coll.Put(x.ctx, p)
}

// changesParents returns an error if ALTER TABLE ... INHERIT and NO INHERIT are not possible.
func (a *alteration) changesParents() error {
	switch {
	case a.t.Parent != 0:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot change inheritance of a partition")
	case a.t.Partitioned():
		return sqlstate.New(sqlstate.WrongObjectType, "cannot change inheritance of partitioned table")
	}
	return nil
}

// addParent executes ALTER TABLE ... INHERIT.
func (a *alteration) addParent(name ast.ObjectName) error {
	x, t := a.x, a.t
	if err := a.changesParents(); err != nil {
		return err
	}
	p, err := x.inheritanceParent(name, t.Persistence == 't')
	if err != nil {
		return err
	}
	if slices.Contains(t.InheritsFrom, p.ID) {
		return inheritedTwice(p)
	}
	if x.coll.IsOrInherits(p.ID, t.ID) {
		return catalog.CircularInheritance(&t.Header, &p.Header)
	}
	for _, g := range t.Triggers {
		if g.Type&catalog.TriggerRow != 0 && (g.OldTable != "" || g.NewTable != "") {
			return sqlstate.New(sqlstate.FeatureNotSupported, "trigger %q prevents table %q from becoming an inheritance child", g.Name, t.Name).
				WithDetail("ROW triggers with transition tables are not supported in inheritance hierarchies.")
		}
	}
	if err := x.hasAllOf(p, t); err != nil {
		return err
	}
	t.InheritsFrom = append(slices.Clip(t.InheritsFrom), p.ID)
	return x.joinParents(t, []catalog.ID{p.ID})
}

// dropParent executes ALTER TABLE ... NO INHERIT.
func (a *alteration) dropParent(name ast.ObjectName) error {
	x, t := a.x, a.t
	if err := a.changesParents(); err != nil {
		return err
	}
	p, err := x.coll.ResolveTable(x.ctx, bind.ObjectName(name))
	if err != nil {
		return unplaced(err)
	}
	if !slices.Contains(t.InheritsFrom, p.ID) {
		return sqlstate.New(sqlstate.UndefinedTable, "relation %q is not a parent of relation %q", p.Name, t.Name)
	}
	t.InheritsFrom = slices.DeleteFunc(slices.Clone(t.InheritsFrom), func(id catalog.ID) bool { return id == p.ID })
	x.keepOwn(t)
	return x.leaveParent(t.ID, p.ID)
}

// keepOwn marks the columns and constraints of t as its own if no parent has them any more.
func (x *statement) keepOwn(t *catalog.Table) {
	for i := range t.Columns {
		if c := &t.Columns[i]; c.NotLocal && !c.Dropped && x.coll.ColumnParents(t, c.Name) == 0 {
			c.NotLocal = false
		}
	}
	for i := range t.Checks {
		if k := &t.Checks[i]; k.NotLocal && x.coll.CheckParents(t, k.Name) == 0 {
			k.NotLocal = false
		}
	}
}

// descendants returns the tables that inherit from a table, each after all of its parents.
func (x *statement) descendants(id catalog.ID) []catalog.ID {
	var out []catalog.ID
	seen := map[catalog.ID]bool{}
	var visit func(id catalog.ID)
	visit = func(id catalog.ID) {
		if seen[id] {
			return
		}
		seen[id] = true
		if t := x.coll.Table(id); t != nil {
			for _, c := range slices.Backward(t.InheritedBy) {
				visit(c)
			}
		}
		out = append(out, id)
	}
	visit(id)
	slices.Reverse(out)
	return out[1:]
}

// alterDescendants repeats the actions of ALTER TABLE on the tables that inherit from a table. before is the table as it was
// before the statement.
func (x *statement) alterDescendants(stmt *ast.AlterTable, before *catalog.Table) error {
	defer func(was bool) { x.inheriting = was }(x.inheriting)
	x.inheriting = true
	var actions []*ast.AlterAction
	for _, act := range stmt.Actions {
		if act.Kind != ast.AddConstraint || act.Table.Kind != ast.ConstraintPrimaryKey {
			actions = append(actions, act)
			continue
		}
		for _, c := range act.Table.Columns { // the key is not inherited, but NOT NULL is
			actions = append(actions, &ast.AlterAction{Kind: ast.AlterColumnSetNotNull, Name: c.Text})
		}
	}
	for _, id := range x.descendants(before.ID) {
		if x.coll.Table(id) == nil {
			return errUnreadableChild(id)
		}
		own := *stmt
		own.Only = true
		r := recursion{x: x, stmt: stmt, before: before}
		var err error
		if own.Actions, err = r.actionsFor(id, actions); err != nil {
			return err
		}
		if len(own.Actions) > 0 {
			if err := x.alterChild(&own, id); err != nil {
				return err
			}
		}
		if err := x.inheritChecks(id, before); err != nil {
			return err
		}
	}
	return nil
}

// nowOwn calls mark, which marks a column or constraint of a table as its own.
func (x *statement) nowOwn(id catalog.ID, mark func(t *catalog.Table)) error {
	if _, err := x.child(id, x.requireOwner); err != nil {
		return err
	}
	t, err := x.mutableTable(id)
	if err != nil {
		return err
	}
	mark(t)
	return x.coll.Put(x.ctx, t)
}

// inheritChecks adds the check constraints that the parents of a table have and the table lacks. root is the table that the
// statement names, as it was before the statement.
func (x *statement) inheritChecks(id catalog.ID, root *catalog.Table) error {
	now := x.coll.Table(root.ID)
	isNew := func(k catalog.Check) bool {
		same := func(o catalog.Check) bool { return o.Name == k.Name }
		return !slices.ContainsFunc(root.Checks, same) && slices.ContainsFunc(now.Checks, same)
	}
	var a *alteration
	for _, p := range x.coll.ParentsOf(x.coll.Table(id)) {
		for _, k := range p.Checks {
			if k.NoInherit || !isNew(k) {
				continue
			}
			if a == nil {
				_, err := x.child(id, x.requireOwner)
				if err != nil {
					return err
				}
				if a, err = x.alteration(id); err != nil {
					return err
				}
			}
			k.Expr = *moved(&k.Expr, p, a.t)
			if i := slices.IndexFunc(a.t.Checks, func(o catalog.Check) bool { return o.Name == k.Name }); i >= 0 {
				if err := x.mergeCheck(a.t, &a.t.Checks[i], &k, false); err != nil {
					return err
				}
				continue
			}
			if constraintNamed(a.t, k.Name) {
				return duplicateConstraint(a.t, k.Name)
			}
			var err error
			if k.OID, err = x.newID(); err != nil {
				return err
			}
			k.NotLocal, k.Comment = true, ""
			a.t.Checks = append(a.t.Checks, k)
			if !k.NotValid {
				a.check.Checks = append(a.check.Checks, backfill.Check{Name: k.Name})
				if err := a.rebind(&a.check.Checks[len(a.check.Checks)-1]); err != nil {
					return err
				}
			}
		}
	}
	if a == nil {
		return nil
	}
	return a.finish()
}

// mergeCheck verifies that a new constraint can be merged with the existing one of the same name. declared says that the
// statement declares the new constraint for t itself. Otherwise t inherits it.
func (x *statement) mergeCheck(t *catalog.Table, have, add *catalog.Check, declared bool) error {
	refuse := func(why string) error {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "constraint %q conflicts with "+why+" on relation %q", add.Name, t.Name)
	}
	switch {
	case have.Expr.SQL != add.Expr.SQL || declared && !have.NotLocal && !have.Inherited:
		return duplicateConstraint(t, add.Name)
	case have.NoInherit:
		return refuse("non-inherited constraint")
	case add.NoInherit:
		return refuse("inherited constraint")
	case have.NotValid && !add.NotValid:
		return refuse("NOT VALID constraint")
	}
	if declared {
		have.NotLocal = false
	}
	x.notice(sqlstate.SuccessfulCompletion, "merging constraint %q with inherited definition", add.Name)
	return nil
}
