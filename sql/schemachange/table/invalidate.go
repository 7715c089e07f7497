package table

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Invalidate marks foreign keys and check constraints as NOT VALID, so that VALIDATE CONSTRAINT verifies the rows again. Rails does this
// after it has loaded fixtures with disabled triggers. Writers obey such constraints as before, so the statement does not block them.
func Invalidate(x *change.Txn, stmt *ast.InvalidateConstraints) error {
	rel, err := x.Relation(stmt.Table)
	switch {
	case err != nil:
		return err
	case rel.DescKind() != catalog.KindVirtual:
		return sqlstate.Unsupported("this update of a table that hides pg_constraint").WithHint("Qualify the table with its schema.")
	case !x.Superuser():
		return change.Denied("permission denied for table pg_constraint")
	}
	x.MarkAuthorized()
	// Fill keeps one row, and counts all of them for the command tag.
	var row types.Row
	if err := x.Session.Fill(x.Ctx, new(catalog.Table), stmt.Query, &row); row == nil || err != nil {
		return err
	}
	for _, d := range row[0].Array().Elems {
		oid := catalog.ID(d.OID())
		t, ok := x.Catalog.Owner(oid).(*catalog.Table)
		if !ok || !invalidate(catalog.Clone(t), oid) {
			return sqlstate.Unsupported("an update of pg_constraint for anything but the foreign keys and check constraints of tables")
		}
		if err := x.AtLevel(change.ShareUpdateExclusiveLock).UpdateTable(t.ID, func(t *catalog.Table) { invalidate(t, oid) }); err != nil {
			return err
		}
	}
	return nil
}

// invalidate marks a foreign key or check constraint as NOT VALID. It reports whether t has one with the OID.
func invalidate(t *catalog.Table, oid catalog.ID) bool {
	for i := range t.Checks {
		if t.Checks[i].OID == oid {
			t.Checks[i].NotValid = true
			return true
		}
	}
	fk := t.ForeignKeyByOID(oid)
	if fk != nil {
		fk.NotValid = true
	}
	return fk != nil
}
