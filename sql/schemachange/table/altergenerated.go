package table

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the actions of ALTER TABLE on generated columns.

func (a *Alteration) errNotGenerated(c *catalog.Column) *sqlstate.Error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "column %q of relation %q is not a generated column", c.Name, a.T.Name)
}

// errVirtual is the error for an action that a virtual column lacks. where limits this to some tables, or is empty.
func (a *Alteration) errVirtual(c *catalog.Column, action, where string) error {
	return sqlstate.New(sqlstate.FeatureNotSupported, "ALTER TABLE / %s is not supported for virtual generated columns%s", action, where).
		WithDetail("Column %q of relation %q is a virtual generated column.", c.Name, a.T.Name)
}

// setExpression executes SET EXPRESSION.
func (a *Alteration) setExpression(c *catalog.Column, act *ast.AlterAction) error {
	publishes := func(m *catalog.PublicationMember) bool { return m.Object == a.T.ID }
	// PostgreSQL adds constraints after this action, so a check that the same statement adds does not count.
	existed := func(k catalog.Check) bool {
		return slices.ContainsFunc(a.old.Checks, func(old catalog.Check) bool { return old.OID == k.OID })
	}
	switch {
	case c.Generated == nil:
		return a.errNotGenerated(c)
	case c.Virtual && slices.ContainsFunc(a.T.Checks, existed):
		return a.errVirtual(c, "SET EXPRESSION", " in tables with check constraints")
	case c.Virtual && slices.ContainsFunc(slices.Collect(catalog.Referring[*catalog.PublicationMember](a.Txn.Catalog, a.T.ID)), publishes):
		return a.errVirtual(c, "SET EXPRESSION", " in tables that are part of a publication")
	case !c.Virtual:
		if err := rowsNotStored(a.Txn, a.T, true); err != nil {
			return err
		}
		a.converted = append(a.converted, c.Num)
	}
	if err := tabledef.SetGenerated(a.Txn, a.T, c, act.Expr); err != nil {
		return change.WithoutPosition(err)
	}
	if err := a.redefineUsers(c); err != nil {
		return err
	}
	// A check that this statement has added was bound with the old expression of a virtual column.
	if err := a.rebindPendingChecks(); err != nil {
		return err
	}
	return a.regenerate(c)
}

// regenerate makes finish store the new values of a generated column, unless it is virtual, and verify its constraints.
func (a *Alteration) regenerate(c *catalog.Column) error {
	a.generated = append(a.generated, c.Num)
	if !c.Virtual {
		a.rewrite = true
		a.reason |= catalog.RewriteDefault
	}
	if c.NotNull {
		a.check.NotNull = append(a.check.NotNull, c.Num)
	}
	for _, k := range a.T.Checks {
		if !k.NotValid && slices.Contains(k.Expr.Columns, c.Num) {
			if err := a.verifyLater(k.Name); err != nil {
				return err
			}
		}
	}
	return nil
}

// bindGenerated returns the value of a generated column, over the new version of the table.
func (a *Alteration) bindGenerated(c *catalog.Column) (expr.Expr, error) {
	bound, err := a.Txn.BindStored(a.T, "column generation expressions", c.Generated.SQL)
	if err != nil {
		return nil, err
	}
	e, err := expr.NewAssignment(a.Txn.Session.EvalContext().Settings, bound[0], c.Type, c.Name)
	if err != nil {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "generation expression for column %q cannot be cast automatically to type %s", c.Name, c.Type.Plain())
	}
	return e, nil
}

// retypeVirtual completes SET DATA TYPE for a virtual column.
func (a *Alteration) retypeVirtual(c *catalog.Column) error {
	if err := tabledef.CheckVirtualType(c); err != nil {
		return err
	}
	// The rows have a place for the column, although it is always NULL.
	a.rewrite = a.rewrite || !rowenc.SameWidth(a.old.Column(c.Num).Type, c.Type)
	return a.regenerate(c)
}

func checkDropExpression(a *Alteration, act *ast.AlterAction, p position) error {
	if p.ancestor && p.only || p.withoutPartitions {
		return sqlstate.New(sqlstate.FeatureNotSupported, "ALTER TABLE / DROP EXPRESSION must be applied to child tables too")
	}
	if p.child && a.Txn.Catalog.ColumnParents(a.T, act.Name) > 0 {
		return invalidDefinition("cannot drop generation expression from inherited column")
	}
	return nil
}

// dropExpression executes DROP EXPRESSION.
func (a *Alteration) dropExpression(c *catalog.Column, act *ast.AlterAction) error {
	switch {
	case c.Virtual:
		return a.errVirtual(c, "DROP EXPRESSION", "")
	case c.Generated == nil:
		return a.Txn.IfExists(act.IfExists, a.errNotGenerated(c))
	}
	c.Generated, c.DefaultOID = nil, 0
	return nil
}
