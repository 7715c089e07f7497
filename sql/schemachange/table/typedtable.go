package table

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A typed table (CREATE TABLE ... OF type) has the columns of a composite type. They change only with the type, by ALTER TYPE ...
// CASCADE.

// typeOfTable returns the composite type that OF names.
func typeOfTable(x *change.Txn, n *ast.TypeName) (*catalog.Type, error) {
	t, err := x.UsableType(n)
	if err != nil {
		return nil, err
	}
	of, ok := x.Catalog.ByID(catalog.ID(t.OID)).(*catalog.Type)
	if !ok || of.Composite == nil {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "type %s is not a composite type", t.Plain())
	}
	if x.Changed(of.ID) || x.Catalog.Temps().IsPrivate(of.ID) {
		return of, nil
	}
	// ALTER TYPE must either find the new table, or end before it takes the attributes.
	now, err := x.Catalog.Shared(x.Ctx, of.ID)
	if err != nil {
		return nil, err
	}
	if of, ok = now.(*catalog.Type); !ok {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", t.Name)
	}
	return of, nil
}

// typedElements returns the elements of a typed table: the attributes of the type, with the options that the statement gives
// them, and the statement's constraints.
func typedElements(x *change.Txn, of *catalog.Type, elements []ast.TableElement) ([]ast.TableElement, error) {
	out, err := tabledef.AttributeDefs(x, of)
	if err != nil {
		return nil, err
	}
	columns := map[string]*ast.ColumnDef{}
	for _, el := range out {
		def := el.(*ast.ColumnDef)
		columns[def.Name] = def
	}
	given := map[string]bool{}
	for _, el := range elements {
		own, ok := el.(*ast.ColumnDef)
		if !ok {
			out = append(out, el)
			continue
		}
		def := columns[own.Name]
		switch {
		case given[own.Name]:
			return nil, sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", own.Name)
		case def == nil:
			return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", own.Name)
		}
		given[own.Name] = true
		for _, k := range own.Constraints {
			switch k.Kind {
			case ast.ConstraintIdentity:
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "identity columns are not supported on typed tables")
			case ast.ConstraintGenerated:
				return nil, sqlstate.New(sqlstate.FeatureNotSupported, "generated columns are not supported on typed tables")
			}
		}
		def.Constraints = own.Constraints
	}
	return out, nil
}

// setType executes ALTER TABLE ... OF.
func (a *Alteration) setType(n *ast.TypeName) error {
	x, t := a.Txn, a.T
	of, err := typeOfTable(x, n)
	if err != nil {
		return err
	}
	if len(t.InheritsFrom) > 0 || t.Parent != 0 {
		return sqlstate.New(sqlstate.WrongObjectType, "typed tables cannot inherit")
	}
	refuse := func(format string, args ...any) error {
		return sqlstate.New(sqlstate.DatatypeMismatch, format, args...)
	}
	var columns []*catalog.Column
	for _, c := range t.Live {
		columns = append(columns, c)
	}
	for _, want := range of.Composite.Columns {
		if want.Dropped {
			continue
		}
		if len(columns) == 0 {
			return refuse("table is missing column %q", want.Name)
		}
		c := columns[0]
		columns = columns[1:]
		if c.Name != want.Name {
			return refuse("table has column %q where type requires %q", c.Name, want.Name)
		}
		if !c.Type.Same(want.Type) || c.Type.Typmod != want.Type.Typmod || c.ValueType().CollationOf() != want.ValueType().CollationOf() {
			return refuse("table %q has different type for column %q", t.Name, c.Name)
		}
	}
	if len(columns) > 0 {
		return refuse("table has extra column %q", columns[0].Name)
	}
	t.OfType = of.ID
	return nil
}

// TypedTables returns the tables of a composite type. Without cascade, it returns an error if there are any.
func TypedTables(x *change.Txn, of *catalog.Type, cascade bool) ([]catalog.ID, error) {
	tables, err := x.LockFound(func() (tables []*catalog.Table, _ error) {
		for t := range catalog.Referring[*catalog.Table](x.Catalog, of.ID) {
			if t.OfType == of.ID {
				tables = append(tables, t)
			}
		}
		if tables != nil && !cascade {
			return nil, sqlstate.New(sqlstate.DependentObjectsStillExist, "cannot alter type %q because it is the type of a typed table", of.Name).
				WithHint("Use ALTER ... CASCADE to alter the typed tables too.")
		}
		return tables, x.RequireChildren(tables)
	})
	return lists.Map(tables, func(t *catalog.Table) catalog.ID { return t.ID }), err
}

// AlterTyped repeats an action of ALTER TYPE on the tables of the type.
func AlterTyped(x *change.Txn, tables []catalog.ID, act *ast.AlterAction) error {
	for _, id := range tables {
		if err := ApplyActions(x, &ast.AlterTable{Pos: ast.NoPos, Actions: []*ast.AlterAction{act}}, id, fromType); err != nil {
			return err
		}
	}
	return nil
}
