package datatype

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CreateComposite runs CREATE TYPE ... AS.
func CreateComposite(x *change.Txn, stmt *ast.CreateComposite) error {
	t, err := newType(x, stmt.Name)
	if err != nil {
		return err
	}
	t.Composite = &catalog.Composite{}
	if t.Composite.RelOID, err = x.NewID(); err != nil {
		return err
	}
	for _, c := range stmt.Columns {
		if t.Attribute(c.Name) != nil {
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", c.Name)
		}
		if err := addAttribute(x, t, &ast.ColumnDef{Pos: c.Pos, Name: c.Name, Type: c.Type, Collation: c.Collation}); err != nil {
			return err
		}
	}
	return x.Catalog.Put(x.Ctx, t)
}

func attributeType(x *change.Txn, n *ast.TypeName) (*types.T, error) {
	if tabledef.SerialTypes[n.Name.Name] != nil && n.Name.Schema == "" {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", n.Name.Name).At(int(n.Pos))
	}
	return x.UsableType(n)
}

func addAttribute(x *change.Txn, t *catalog.Type, def *ast.ColumnDef) error {
	typ, err := attributeType(x, def.Type)
	if err != nil {
		return err
	}
	collation, err := bind.Collation(x.Ctx, x.Catalog, def.Collation, typ)
	if err != nil {
		return change.WithoutPosition(err)
	}
	cols := t.Composite.Columns
	if len(cols) >= tabledef.ColumnLimit {
		return sqlstate.New(sqlstate.TooManyColumns, "tables can have at most %d columns", tabledef.ColumnLimit)
	}
	t.Composite.Columns = append(cols, catalog.Column{
		Num: catalog.AttNum(len(cols) + 1), Name: def.Name, Type: typ, Collation: collation})
	return nil
}

// mutableComposite returns a composite type for modification.
func mutableComposite(x *change.Txn, n ast.ObjectName) (*catalog.Type, error) {
	name := bind.ObjectName(n)
	old, err := x.Catalog.LookupComposite(x.Ctx, name)
	if err != nil {
		return nil, err
	}
	if old == nil {
		rel, err := x.Relation(n)
		if err != nil {
			return nil, err
		}
		return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a composite type", rel.Head().Name)
	}
	if err := x.RequireOwner(old); err != nil {
		return nil, err
	}
	d, err := x.Mutable(old.ID)
	if err != nil {
		return nil, err
	}
	return d.(*catalog.Type), x.RequireOwner(d)
}

// AlterComposite executes ALTER TYPE ... ADD, DROP and ALTER ATTRIBUTE.
func AlterComposite(x *change.Txn, stmt *ast.AlterComposite) error {
	t, err := mutableComposite(x, stmt.Name)
	if err != nil {
		return err
	}
	for _, act := range stmt.Actions {
		tables, err := table.TypedTables(x, t, act.Cascade)
		if err != nil {
			return err
		}
		switch act.Kind {
		case ast.AddColumn:
			if t.Attribute(act.Column.Name) != nil {
				return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", act.Column.Name, t.Name)
			}
			err = addAttribute(x, t, act.Column)
		case ast.DropColumn:
			err = dropAttribute(x, t, act)
		case ast.AlterColumnType:
			err = attributeTypeChange(x, t, act)
		}
		if err == nil {
			err = table.AlterTyped(x, tables, act)
		}
		if err != nil {
			return err
		}
	}
	return x.Catalog.Put(x.Ctx, t)
}

func dropAttribute(x *change.Txn, t *catalog.Type, act *ast.AlterAction) error {
	c := t.Attribute(act.Name)
	if c == nil {
		return x.IfExists(act.IfExists, change.ErrNoColumn(act.Name, t.Name))
	}
	return forgetAttribute(x, t, c, act.Cascade)
}

func forgetAttribute(x *change.Txn, t *catalog.Type, c *catalog.Column, cascade bool) error {
	if err := dropAttributeUsers(x, t, c, cascade); err != nil {
		return err
	}
	if err := table.NotInKeys(x, types.OID(t.ID)); err != nil {
		return err
	}
	// The dropped attribute keeps its position, so that its number is never used again.
	*c = catalog.Column{Num: c.Num, Name: table.DroppedName(c.Num), Type: types.Int4, Dropped: true}
	return nil
}

// RemoveAttribute removes an attribute of a composite type or a constraint of a domain. The type itself stays.
func RemoveAttribute(x *change.Txn, p change.Part) error {
	return change.Edit(x, p.Obj.Head().ID, func(t *catalog.Type) error {
		if p.Kind == change.CheckPart {
			t.Domain.Checks = slices.DeleteFunc(t.Domain.Checks, func(k catalog.Check) bool { return k.OID == p.ID })
			return nil
		}
		return forgetAttribute(x, t, &t.Composite.Columns[p.Column-1], true)
	})
}

func attributeTypeChange(x *change.Txn, t *catalog.Type, act *ast.AlterAction) error {
	c := t.Attribute(act.Name)
	if c == nil {
		return change.ErrNoColumn(act.Name, t.Name)
	}
	typ, err := attributeType(x, act.Type)
	if err != nil {
		return change.WithoutPosition(err)
	}
	if where := table.StoredRow(x, types.OID(t.ID)); where != "" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type %q because column \"%s\" uses it", t.Name, where)
	}
	users := table.AttributeUsers(x, t, t.ID, c)
	for _, u := range users {
		if u.Kind == change.WholeObject {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a view or rule").
				WithDetail("rule _RETURN on %s depends on column %q", x.Describe(u.Obj), c.Name)
		}
	}
	collation, err := bind.Collation(x.Ctx, x.Catalog, act.Collation, typ)
	if err != nil {
		return change.WithoutPosition(err)
	}
	c.Type, c.Collation = typ, collation
	return nil
}

// Retype updates the descriptors that use a row type changed by this statement, because each column stores a copy of its type's
// attributes.
func Retype(x *change.Txn) error {
	for {
		users := x.Catalog.HoldersOfChanged()
		if len(users) == 0 {
			return nil
		}
		for _, id := range users {
			if err := x.Touch(id); err != nil {
				return err
			}
		}
	}
}

// CommentAttribute executes COMMENT ON COLUMN for a composite type.
func CommentAttribute(x *change.Txn, stmt *ast.Comment, text string) error {
	t, err := mutableComposite(x, stmt.Object)
	if err != nil {
		return err
	}
	c := t.Attribute(stmt.Part)
	if c == nil {
		return change.ErrNoColumn(stmt.Part, t.Name)
	}
	c.Comment = text
	return x.Catalog.Put(x.Ctx, t)
}

// RenameAttribute executes ALTER TYPE ... RENAME ATTRIBUTE.
func RenameAttribute(x *change.Txn, stmt *ast.Rename) error {
	t, err := mutableComposite(x, stmt.Object)
	if err != nil {
		return err
	}
	c := t.Attribute(stmt.Old)
	if c == nil {
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q does not exist", stmt.Old)
	}
	if t.Attribute(stmt.New) != nil {
		return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", stmt.New, t.Name)
	}
	tables, err := table.TypedTables(x, t, stmt.Cascade)
	if err != nil {
		return err
	}
	c.Name = stmt.New
	if err := x.Catalog.Put(x.Ctx, t); err != nil {
		return err
	}
	for _, id := range tables {
		if err := table.RenameColumns(x, x.Catalog.Table(id), stmt.Old, stmt.New); err != nil {
			return err
		}
	}
	return nil
}

// dropAttributeUsers drops the objects that depend on an attribute. Without cascade, it returns an error if there are any.
func dropAttributeUsers(x *change.Txn, t *catalog.Type, c *catalog.Column, cascade bool) error {
	d := x.NewDropper()
	d.VisitAll(table.AttributeUsers(x, t, t.ID, c))
	return d.Run(cascade, x.DescribeColumn(t, c.Name))
}
