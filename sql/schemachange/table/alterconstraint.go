package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the actions of ALTER TABLE on constraints.

func checkAddConstraint(a *Alteration, act *ast.AlterAction, p position) error {
	k, t := act.Table, a.T
	if k.Kind == ast.ConstraintCheck && !k.NoInherit && (p.withoutPartitions || p.ancestor && p.only) {
		return invalidDefinition("constraint must be added to child tables too")
	}
	switch {
	case !t.Partitioned():
	case k.Kind == ast.ConstraintCheck && k.NoInherit:
		return invalidDefinition("cannot add NO INHERIT constraint to partitioned table %q", t.Name)
	case k.Kind == ast.ConstraintForeignKey && p.only:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot use ONLY for foreign key on partitioned table %q referencing relation %q", t.Name, k.References.Table.Name)
	case k.Kind == ast.ConstraintForeignKey && k.NotValid:
		return sqlstate.New(sqlstate.WrongObjectType, "cannot add NOT VALID foreign key on partitioned table %q referencing relation %q", t.Name, k.References.Table.Name).
			WithDetail("This feature is not yet supported on partitioned tables.")
	case k.Kind == ast.ConstraintPrimaryKey && p.withoutPartitions:
		for _, c := range k.Columns {
			if err := a.partsNotNull(c.Text); err != nil {
				return err
			}
		}
	}
	return nil
}

// lockOfConstraint lets readers continue while a foreign key is added.
func lockOfConstraint(act *ast.AlterAction) change.Level {
	if act.Table.Kind == ast.ConstraintForeignKey {
		return change.ShareRowExclusiveLock
	}
	return 0
}

func applyAddConstraint(a *Alteration, act *ast.AlterAction) error { return a.addConstraint(act.Table) }

func (a *Alteration) addConstraint(k *ast.TableConstraint) error {
	x, t := a.Txn, a.T
	if k.UsingIndex != "" {
		return a.useIndex(k)
	}
	switch k.Kind {
	case ast.ConstraintPrimaryKey:
		return a.addPrimaryKey(k)
	case ast.ConstraintUnique:
		if err := tabledef.AddKey(x, t, k); err != nil {
			return err
		}
		a.indexes = append(a.indexes, t.Indexes[len(t.Indexes)-1].OID)
	case ast.ConstraintCheck:
		name, err := tabledef.AddCheck(x, t, k.Name, k.Expr, k.NoInherit, k.NotValid)
		if err != nil || k.NotValid {
			return err
		}
		return a.verifyLater(name)
	case ast.ConstraintForeignKey:
		a.references = append(a.references, k)
	case ast.ConstraintExclude:
		if err := tabledef.AddExclusion(x, t, k); err != nil {
			return err
		}
		a.indexes = append(a.indexes, t.Indexes[len(t.Indexes)-1].OID)
	}
	return nil
}

// addPrimaryKey adds a primary key. The rows are clustered by the new key if that is possible.
func (a *Alteration) addPrimaryKey(k *ast.TableConstraint) error {
	t := a.T
	if t.PrimaryKey() != nil {
		return tabledef.MultiplePrimaryKeys(t)
	}
	hadNull := map[catalog.AttNum]bool{}
	for i := range t.Columns {
		hadNull[t.Columns[i].Num] = !t.Columns[i].NotNull
	}
	if err := tabledef.AddKey(a.Txn, t, k); err != nil {
		return err
	}
	pk := t.PrimaryKey()
	for _, c := range pk.Columns {
		if hadNull[c.Num] {
			a.check.NotNull = append(a.check.NotNull, c.Num)
		}
	}
	if !pk.CanCluster() {
		a.indexes = append(a.indexes, pk.OID)
		return nil
	}
	a.cluster(*pk)
	return nil
}

// cluster makes pk the primary index, so that the rows are stored in its order. It replaces the hidden row ID.
func (a *Alteration) cluster(pk catalog.Index) {
	pk.Columns = slices.Clone(pk.Columns)
	for i := range pk.Columns {
		pk.Columns[i].Order = catalog.TextOrder{}
	}
	a.T.Primary = pk
	a.T.Columns = slices.DeleteFunc(a.T.Columns, func(c catalog.Column) bool { return c.Num == catalog.RowIDNum })
	a.rewrite = true
}

func checkDropConstraint(a *Alteration, act *ast.AlterAction, p position) error {
	t := a.T
	isCheck := t.CheckByName(act.Name) != nil
	if p.child {
		ix := t.IndexByName(act.Name)
		if isCheck && a.Txn.Catalog.CheckParents(t, act.Name) > 0 || ix != nil && ix.Constraint != 0 && ix.Parent != 0 ||
			slices.ContainsFunc(t.ForeignKeys, func(fk catalog.ForeignKey) bool { return fk.Name == act.Name && fk.Parent != 0 }) {
			return invalidDefinition("cannot drop inherited constraint %q of relation %q", act.Name, t.Name)
		}
	}
	if isCheck && p.withoutPartitions {
		return errConstraintOfPartitions()
	}
	return nil
}

func errConstraintOfPartitions() error {
	return invalidDefinition("cannot remove constraint from only the partitioned table when partitions exist").WithHint(hintWithoutOnly)
}

// recurseToConstraintPart applies an action to a partition's part of the constraint, which can have another name.
func recurseToConstraintPart(r *recursion, act *ast.AlterAction) (bool, error) {
	if r.partitioned == nil {
		return false, nil
	}
	act.Name = partConstraint(r.before, r.child, act.Name)
	return act.Name != "", nil
}

// recurseDropConstraint treats an inherited check like recurseDropColumn treats a column. Tables inherit no other constraints.
func recurseDropConstraint(r *recursion, act *ast.AlterAction) (bool, error) {
	if r.partitioned != nil {
		return recurseToConstraintPart(r, act)
	}
	own := r.child.CheckByName(act.Name)
	switch {
	case own == nil:
		return false, nil
	case !r.stmt.Only:
		return own.NotLocal && r.x.Catalog.CheckParents(r.child, act.Name) == 0, nil
	case slices.ContainsFunc(r.before.Checks, func(k catalog.Check) bool { return k.Name == act.Name && !k.NoInherit }):
		return false, r.disinherit(func(t *catalog.Table) { t.CheckByName(act.Name).NotLocal = false })
	}
	return false, nil
}

func checkValidate(a *Alteration, act *ast.AlterAction, p position) error {
	if p.ancestor && p.only && slices.ContainsFunc(a.T.Checks, func(k catalog.Check) bool { return k.Name == act.Name && k.NotValid && !k.NoInherit }) {
		return invalidDefinition("constraint must be validated on child tables too")
	}
	return nil
}

// validate executes VALIDATE CONSTRAINT.
func (a *Alteration) validate(act *ast.AlterAction) (err error) {
	switch k, fk := a.T.CheckByName(act.Name), a.T.ForeignKeyByName(act.Name); {
	case k == nil && fk == nil:
		return undefinedConstraint(a.T, act.Name)
	case k != nil && k.NotValid:
		k.NotValid = false
		if a.rows, err = a.Txn.RowsToValidate(a.old, 0); err != nil {
			return err
		}
		return a.verifyLater(k.Name)
	case k == nil && fk.NotValid:
		fk.NotValid = false
		rows, err := a.Txn.RowsToValidate(a.old, fk.RefTable)
		if err != nil {
			return err
		}
		return backfill.ValidateForeignKey(a.Txn.Ctx, rows, a.old, fk)
	}
	return nil
}

func undefinedConstraint(t *catalog.Table, name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", name, t.Name)
}

func recurseValidate(r *recursion, act *ast.AlterAction) (bool, error) {
	if r.partitioned != nil {
		return recurseToConstraintPart(r, act)
	}
	return !r.stmt.Only && r.child.CheckByName(act.Name) != nil, nil
}

// alterConstraint executes ALTER CONSTRAINT, which changes when a foreign key is checked.
func (a *Alteration) alterConstraint(act *ast.AlterAction) error {
	t := a.T
	if fk := t.ForeignKeyByName(act.Name); fk != nil {
		if up := a.Txn.Catalog.Table(t.Parent); fk.Parent != 0 && up != nil && a.origin != FromParent {
			return sqlstate.New(sqlstate.InternalError, "cannot alter constraint %q on relation %q", fk.Name, t.Name).
				WithDetail("Constraint %q is derived from constraint %q of relation %q.", fk.Name, up.ForeignKeyByOID(fk.Parent).Name, up.Name).
				WithHint("You may alter the constraint it derives from instead.")
		}
		d := act.Table.Deferral
		fk.Deferrable, fk.Deferred = d.Deferrable || d.Deferred, d.Deferred
		return nil
	}
	if change.ConstraintNamed(t, act.Name) {
		return sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a foreign key constraint", act.Name, t.Name)
	}
	return undefinedConstraint(t, act.Name)
}
