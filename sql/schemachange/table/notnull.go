package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the actions of ALTER TABLE on NOT NULL constraints (catalog.NotNullConstraint). An action that recurses tells a child
// only the column. The child takes the name and the validity from its parents, which have already changed.

const (
	hintInherit  = "You might need to make the existing constraint inheritable using ALTER TABLE ... ALTER CONSTRAINT ... INHERIT."
	hintValidate = "You might need to validate it using ALTER TABLE ... VALIDATE CONSTRAINT."
)

// newNotNull gives a column a NOT NULL constraint. If it is valid, finish verifies the rows.
func (a *Alteration) newNotNull(c *catalog.Column, k catalog.NotNullConstraint, valid bool) error {
	if valid {
		a.check.NotNull = append(a.check.NotNull, c.Num)
	}
	return tabledef.AddNotNull(a.Txn, a.T, c, k, valid)
}

// validateNotNull makes the constraint of a column valid. If it was not, finish verifies the rows.
func (a *Alteration) validateNotNull(c *catalog.Column) {
	if !c.NotNull {
		c.NotNull, a.check.NotNull = true, append(a.check.NotNull, c.Num)
	}
}

// leavesChildren reports whether the statement has ONLY, and the table has children.
func (a *Alteration) leavesChildren() bool { return a.only && len(a.T.ChildrenOf()) > 0 }

func (a *Alteration) errNoInherit(code sqlstate.Code, c *catalog.Column) *sqlstate.Error {
	return sqlstate.New(code, "cannot change NO INHERIT status of NOT NULL constraint %q on relation %q", c.Required.Name, a.T.Name)
}

func (a *Alteration) errNotValid(c *catalog.Column) error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "incompatible NOT VALID constraint %q on relation %q", c.Required.Name, a.T.Name).
		WithHint(hintValidate)
}

// inheritedNotNull returns the constraint that a column gets from the table's parents, and whether it must be valid.
func (a *Alteration) inheritedNotNull(c *catalog.Column) (k catalog.NotNullConstraint, valid bool) {
	for _, from := range slices.Backward(catalog.NotNullParents(a.Txn.Catalog, a.T, c.Name)) {
		k, valid = catalog.NotNullConstraint{Name: from.Required.Name, NotLocal: true}, valid || from.NotNull
	}
	return k, valid
}

// setNotNull executes SET NOT NULL.
func (a *Alteration) setNotNull(c *catalog.Column, _ *ast.AlterAction) error {
	k, valid := catalog.NotNullConstraint{NoInherit: a.leavesChildren()}, true
	if a.cause == FromParent {
		k, valid = a.inheritedNotNull(c)
	}
	switch {
	case !c.RejectsNull() && k.NoInherit && a.T.Partitioned():
		return errChildrenToo().WithHint(hintWithoutOnly)
	case !c.RejectsNull():
		return a.newNotNull(c, k, valid)
	case c.Required.NoInherit && !a.only:
		return a.errNoInherit(sqlstate.FeatureNotSupported, c)
	case !c.NotNull && c.PassesNotNull() && a.leavesChildren():
		return errValidateChildren()
	}
	c.Required.NotLocal = c.Required.NotLocal && a.cause == FromParent
	if valid {
		a.validateNotNull(c)
	}
	return nil
}

// addNotNull executes ADD NOT NULL. If the action has recursed, it may have several columns.
func (a *Alteration) addNotNull(def *ast.TableConstraint) error {
	for _, name := range def.Columns {
		one := *def
		one.Columns = []ast.Name{name}
		c, err := tabledef.NotNullColumn(a.T, &one)
		if err != nil {
			return err
		}
		k, valid := catalog.NotNullConstraint{Name: def.Name, NoInherit: def.NoInherit}, !def.NotValid
		if a.cause == FromParent {
			k, valid = a.inheritedNotNull(c)
		}
		if err := a.mergeNotNull(c, k, valid); err != nil {
			return err
		}
	}
	return nil
}

// mergeNotNull adds a constraint to a column, or merges it with the one that the column has.
func (a *Alteration) mergeNotNull(c *catalog.Column, k catalog.NotNullConstraint, valid bool) error {
	switch have := &c.Required; {
	case !c.RejectsNull() && !k.NoInherit && a.leavesChildren():
		return errChildrenToo()
	case !c.RejectsNull():
		return a.newNotNull(c, k, valid)
	case have.NoInherit != k.NoInherit:
		return a.errNoInherit(sqlstate.ObjectNotInPrereqState, c).WithHint(hintInherit)
	case valid && !c.NotNull:
		return a.errNotValid(c)
	case !k.NotLocal && k.Name != "" && k.Name != have.Name:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot create not-null constraint %q on column %q of table %q", k.Name, c.Name, a.T.Name).
			WithDetail("A not-null constraint named %q already exists for this column.", have.Name)
	default:
		have.NotLocal = have.NotLocal && k.NotLocal
		return nil
	}
}

// keyNotNull makes the columns of a new primary key NOT NULL. Like PostgreSQL, it examines the existing constraints of all columns
// before it adds any.
func (a *Alteration) keyNotNull(columns []string) error {
	for _, name := range columns {
		if err := a.checkKeyColumn(name); err != nil {
			return err
		}
	}
	for _, name := range columns {
		c, err := tabledef.NotNullColumn(a.T, tabledef.NotNullOn(name))
		if err != nil {
			return err
		}
		if c.RejectsNull() {
			continue
		}
		if !a.only {
			if err := mergesBelow(a.Txn, a.T, name); err != nil {
				return err
			}
		}
		if err := a.newNotNull(c, catalog.NotNullConstraint{}, true); err != nil {
			return err
		}
	}
	return nil
}

// checkKeyColumn returns an error if a column's NOT NULL constraint is too weak for a primary key. If the column has none and the
// statement has ONLY, each child must have one.
func (a *Alteration) checkKeyColumn(name string) error {
	if c, _, ok := a.T.ColumnByName(name); ok && c.RejectsNull() {
		return fitsPrimaryKey(a.T, c)
	}
	if !a.only {
		return nil
	}
	for _, id := range slices.Sorted(slices.Values(a.T.ChildrenOf())) {
		child, err := a.Txn.LockTable(id)
		if err != nil {
			return err
		}
		own, _, ok := child.ColumnByName(name)
		if !ok || !own.RejectsNull() {
			return sqlstate.New(sqlstate.InternalError, "column %q of table %q is not marked NOT NULL", name, child.Name)
		}
		if err := fitsPrimaryKey(child, own); err != nil {
			return err
		}
	}
	return nil
}

// mergesBelow returns an error if a descendant of t declares a NOT NULL constraint that conflicts with a valid one of t. The recursion
// would find this too, but PostgreSQL reports it before any fault of the key.
func mergesBelow(x *change.Txn, t *catalog.Table, column string) error {
	for _, child := range x.Catalog.WithChildren(t)[1:] {
		if own, _, ok := child.ColumnByName(column); ok && own.RejectsNull() && !own.Required.NotLocal {
			below := Alteration{Txn: x, T: child}
			if err := below.mergeNotNull(new(*own), catalog.NotNullConstraint{NotLocal: true}, true); err != nil {
				return err
			}
		}
	}
	return nil
}

// fitsPrimaryKey returns an error if the NOT NULL constraint of a column is too weak for a primary key.
func fitsPrimaryKey(t *catalog.Table, c *catalog.Column) error {
	mark, hint := "NOT VALID", hintValidate
	if c.Required.NoInherit {
		mark, hint = "NO INHERIT", hintInherit
	} else if c.NotNull {
		return nil
	}
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot create primary key on column %q", c.Name).
		WithDetail("The constraint %q on column %q of table %q, marked %s, is incompatible with a primary key.", c.Required.Name, c.Name, t.Name, mark).
		WithHint("%s", hint)
}

// passesNotNull reports whether the child must add or validate the NOT NULL constraint of a column.
func (r *recursion) passesNotNull(column string) bool {
	now, _, ok := r.x.Catalog.Table(r.before.ID).ColumnByName(column)
	if !ok || !now.PassesNotNull() {
		return false
	}
	was, _, ok := r.before.ColumnByName(column)
	own, _, has := r.child.ColumnByName(column)
	return !ok || !was.PassesNotNull() || was.Required.OID != now.Required.OID || was.NotNull != now.NotNull || has && !own.RejectsNull()
}

func recurseSetNotNull(r *recursion, act *ast.AlterAction) (bool, error) {
	return !r.stmt.Only && r.passesNotNull(act.Name), nil
}

// recurseAddNotNull passes on the NOT NULL constraints that ADD CONSTRAINT has declared, or added for a primary key.
func recurseAddNotNull(r *recursion, act *ast.AlterAction) (bool, error) {
	var columns []ast.Name
	switch t := r.x.Catalog.Table(r.before.ID); act.Table.Kind {
	case ast.ConstraintNotNull:
		columns = slices.Clone(act.Table.Columns)
	case ast.ConstraintPrimaryKey:
		for _, c := range t.PrimaryKey().Columns {
			columns = append(columns, ast.Name{Pos: ast.NoPos, Text: t.Column(c.Num).Name})
		}
	}
	columns = slices.DeleteFunc(columns, func(n ast.Name) bool { return !r.passesNotNull(n.Text) })
	act.Table = &ast.TableConstraint{Pos: ast.NoPos, Kind: ast.ConstraintNotNull, Columns: columns}
	return !r.stmt.Only && len(columns) > 0, nil
}

// provenNotNull reports whether a valid check constraint has kept NULL out of a column so far. The constraint says nothing
// about the values of a new expression.
func (a *Alteration) provenNotNull(num catalog.AttNum) bool {
	var proves func(e ast.Expr) bool
	proves = func(e ast.Expr) bool {
		switch e := e.(type) {
		case *ast.And:
			return slices.ContainsFunc(e.Args, proves)
		case *ast.IsNull:
			ref, ok := e.X.(*ast.ColumnRef)
			return ok && e.Not && slices.Equal(ref.Parts, []string{a.old.Column(num).Name})
		}
		return false
	}
	return !slices.Contains(a.generated, num) && slices.ContainsFunc(a.old.Checks, func(k catalog.Check) bool {
		if k.NotValid || !slices.Contains(k.Expr.Columns, num) {
			return false
		}
		e, err := a.Txn.StoredTree(a.old, &k.Expr)
		return err == nil && proves(e) // after an error, the caller verifies the rows
	})
}

// dropNotNull executes DROP NOT NULL.
func (a *Alteration) dropNotNull(c *catalog.Column, _ *ast.AlterAction) error {
	switch {
	case !c.RejectsNull():
		return nil
	case c.Identity != 0:
		return a.errIdentity(c)
	case a.cause != FromParent && a.T.Parent != 0 && len(catalog.NotNullParents(a.Txn.Catalog, a.T, c.Name)) > 0:
		return invalidDefinition("column %q is marked NOT NULL in parent table", c.Name)
	}
	return a.removeNotNull(c)
}

// removeNotNull drops the NOT NULL constraint of a column.
func (a *Alteration) removeNotNull(c *catalog.Column) error {
	if a.cause != FromParent && len(catalog.NotNullParents(a.Txn.Catalog, a.T, c.Name)) > 0 {
		return errDropInherited(a.T, c.Required.Name)
	}
	has := func(ix *catalog.Index) bool {
		return slices.ContainsFunc(ix.Columns, func(k catalog.IndexColumn) bool { return k.Num == c.Num })
	}
	if pk := a.T.PrimaryKey(); pk != nil && has(pk) {
		return invalidDefinition("column %q is in a primary key", c.Name)
	}
	for ix := range a.T.AllIndexes {
		if ix.ReplicaIdentity && has(ix) {
			return invalidDefinition("column %q is in index used as replica identity", c.Name)
		}
	}
	if c.Identity != 0 {
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is an identity column", c.Name, a.T.Name)
	}
	c.NotNull, c.Required = false, catalog.NotNullConstraint{}
	return nil
}

// recurseDropNotNull treats the constraint like recurseDropColumn treats a column.
func recurseDropNotNull(r *recursion, act *ast.AlterAction) (bool, error) {
	was, _, existed := r.before.ColumnByName(act.Name)
	own, _, ok := r.child.ColumnByName(act.Name)
	switch {
	case !existed || !was.PassesNotNull() || !ok || !own.Required.NotLocal:
		return false, nil
	case r.stmt.Only:
		return false, r.disinherit(func(t *catalog.Table) { keepOwn(r.x, t) })
	}
	return r.partitioned != nil || len(catalog.NotNullParents(r.x.Catalog, r.child, act.Name)) == 0, nil
}

// setInherit executes ALTER CONSTRAINT ... INHERIT and NO INHERIT.
func (a *Alteration) setInherit(c *catalog.Column, inherit bool) error {
	switch name := c.Required.Name; {
	case inherit:
	case a.T.Partitioned():
		return sqlstate.New(sqlstate.FeatureNotSupported, "not-null constraint %q on partitioned table %q cannot be NO INHERIT", name, a.T.Name)
	case len(catalog.NotNullParents(a.Txn.Catalog, a.T, c.Name)) > 0:
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "cannot alter inherited constraint %q on relation %q", name, a.T.Name)
	}
	c.Required.NoInherit = !inherit
	return nil
}

// recurseSetInherit gives the children the constraint of the column c, or makes it their own. ONLY has no effect.
func recurseSetInherit(r *recursion, act *ast.AlterAction, c *catalog.Column) (bool, error) {
	if own, _, ok := r.child.ColumnByName(c.Name); ok && act.Table.NoInherit && !c.Required.NoInherit {
		return false, r.disinherit(func(t *catalog.Table) { t.Column(own.Num).Required.NotLocal = false })
	}
	*act = ast.AlterAction{Pos: act.Pos, Kind: ast.AlterColumnSetNotNull, Name: c.Name}
	return r.passesNotNull(c.Name), nil
}
