package schemachange

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

func (x *statement) createComposite(stmt *ast.CreateComposite) error {
	t, err := x.newType(stmt.Name)
	if err != nil {
		return err
	}
	t.Composite = &catalog.Composite{}
	if t.Composite.RelOID, err = x.newID(); err != nil {
		return err
	}
	for _, c := range stmt.Columns {
		if t.Attribute(c.Name) != nil {
			return sqlstate.New(sqlstate.DuplicateColumn, "column %q specified more than once", c.Name)
		}
		if err := x.addAttribute(t, &ast.ColumnDef{Pos: c.Pos, Name: c.Name, Type: c.Type, Collation: c.Collation}); err != nil {
			return err
		}
	}
	return x.coll.Put(x.ctx, t)
}

// notComposite returns an error if a statement about another kind of relation names a composite type.
func (x *statement) notComposite(name catalog.Name, kind ast.ObjectKind) error {
	t, err := x.coll.LookupComposite(x.ctx, name)
	if t == nil || err != nil {
		return err
	}
	if kind != ast.ObjectTable {
		return sqlstate.New(sqlstate.WrongObjectType, "%q is not %s", t.Name, article(strings.ToLower(kind.String())))
	}
	return sqlstate.New(sqlstate.WrongObjectType, "%q is a composite type", t.Name).WithHint("Use ALTER TYPE instead.")
}

func article(noun string) string {
	if strings.HasPrefix(noun, "i") {
		return "an " + noun
	}
	return "a " + noun
}

func (x *statement) attributeType(n *ast.TypeName) (*types.T, error) {
	if serialTypes[n.Name.Name] != nil && n.Name.Schema == "" {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "type %q does not exist", n.Name.Name).At(int(n.Pos))
	}
	return x.usableType(n)
}

func (x *statement) addAttribute(t *catalog.Type, def *ast.ColumnDef) error {
	typ, err := x.attributeType(def.Type)
	if err != nil {
		return err
	}
	collation, err := bind.Collation(x.ctx, x.coll, def.Collation, typ)
	if err != nil {
		return unplaced(err)
	}
	cols := t.Composite.Columns
	if len(cols) >= columnLimit {
		return sqlstate.New(sqlstate.TooManyColumns, "tables can have at most %d columns", columnLimit)
	}
	t.Composite.Columns = append(cols, catalog.Column{
		Num: catalog.AttNum(len(cols) + 1), Name: def.Name, Type: typ, Collation: collation})
	return nil
}

// mutableComposite returns a composite type for modification.
func (x *statement) mutableComposite(n ast.ObjectName) (*catalog.Type, error) {
	name := bind.ObjectName(n)
	old, err := x.coll.LookupComposite(x.ctx, name)
	if err != nil {
		return nil, err
	}
	if old == nil {
		if rel, err := x.coll.ResolveRelation(x.ctx, name); err != nil {
			return nil, unplaced(err)
		} else {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "%q is not a composite type", rel.Head().Name)
		}
	}
	if err := x.requireOwner(old); err != nil {
		return nil, err
	}
	d, err := x.mutable(old.ID)
	if err != nil {
		return nil, err
	}
	return d.(*catalog.Type), x.requireOwner(d)
}

// alterComposite executes ALTER TYPE ... ADD, DROP and ALTER ATTRIBUTE.
func (x *statement) alterComposite(stmt *ast.AlterComposite) error {
	t, err := x.mutableComposite(stmt.Name)
	if err != nil {
		return err
	}
	for _, act := range stmt.Actions {
		tables, err := x.typedTables(t, act.Cascade)
		if err != nil {
			return err
		}
		switch act.Kind {
		case ast.AddColumn:
			if t.Attribute(act.Column.Name) != nil {
				return sqlstate.New(sqlstate.DuplicateColumn, "column %q of relation %q already exists", act.Column.Name, t.Name)
			}
			err = x.addAttribute(t, act.Column)
		case ast.DropColumn:
			err = x.dropAttribute(t, act)
		case ast.AlterColumnType:
			err = x.attributeTypeChange(t, act)
		}
		if err == nil {
			err = x.alterTyped(tables, act)
		}
		if err != nil {
			return err
		}
	}
	return x.coll.Put(x.ctx, t)
}

func (x *statement) dropAttribute(t *catalog.Type, act *ast.AlterAction) error {
	c := t.Attribute(act.Name)
	if c == nil {
		if act.IfExists {
			x.notice(sqlstate.SuccessfulCompletion, "column %q of relation %q does not exist, skipping", act.Name, t.Name)
			return nil
		}
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", act.Name, t.Name)
	}
	return x.forgetAttribute(t, c, act.Cascade)
}

func (x *statement) forgetAttribute(t *catalog.Type, c *catalog.Column, cascade bool) error {
	if err := x.dropAttributeUsers(t, c, cascade); err != nil {
		return err
	}
	if err := x.notInKeys(types.OID(t.ID)); err != nil {
		return err
	}
	// The dropped attribute keeps its position, so that its number is never used again.
	*c = catalog.Column{Num: c.Num, Name: droppedName(c.Num), Type: types.Int4, Dropped: true}
	return nil
}

// removeAttribute removes an attribute of a composite type or a constraint of a domain. The type itself stays.
func (x *statement) removeAttribute(p part) error {
	d, err := x.mutable(p.obj.Head().ID)
	if err != nil {
		return err
	}
	t := d.(*catalog.Type)
	if p.kind == checkPart {
		t.Domain.Checks = slices.DeleteFunc(t.Domain.Checks, func(k catalog.Check) bool { return k.OID == p.id })
		return x.coll.Put(x.ctx, t)
	}
	if err := x.forgetAttribute(t, &t.Composite.Columns[p.column-1], true); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, t)
}

func (x *statement) attributeTypeChange(t *catalog.Type, act *ast.AlterAction) error {
	c := t.Attribute(act.Name)
	if c == nil {
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", act.Name, t.Name)
	}
	typ, err := x.attributeType(act.Type)
	if err != nil {
		return unplaced(err)
	}
	if where := x.storedRow(types.OID(t.ID)); where != "" {
		return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type %q because column \"%s\" uses it", t.Name, where)
	}
	users := x.attributeUsers(t, t.ID, c)
	for _, u := range users {
		if u.kind == wholeObject {
			return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter type of a column used by a view or rule").
				WithDetail("rule _RETURN on %s depends on column %q", x.describe(u.obj), c.Name)
		}
	}
	collation, err := bind.Collation(x.ctx, x.coll, act.Collation, typ)
	if err != nil {
		return unplaced(err)
	}
	c.Type, c.Collation = typ, collation
	return nil
}

// storedRow returns a column or index key that stores values of a row type, also inside arrays and other rows. The result has the
// form table.column. It is empty if there is none.
func (x *statement) storedRow(id types.OID) string {
	for d := range x.coll.All {
		t, ok := d.(*catalog.Table)
		if !ok {
			continue
		}
		for i := len(t.Columns) - 1; i >= 0; i-- { // PostgreSQL reports the last one
			if c := &t.Columns[i]; !c.Dropped && c.Type.Contains(id) {
				return t.Name + "." + c.Name
			}
		}
		for ix := range t.AllIndexes {
			for _, k := range ix.Columns {
				if k.Expr == nil || !k.Type.Contains(id) {
					continue
				}
				name := "expr"
				if e, err := x.tree(t, k.Expr); err == nil {
					name = labelOf(e)
				}
				return ix.Name + "." + name
			}
		}
	}
	return ""
}

// rowsNotStored returns an error if a column stores rows of the table's type. Changing the table would require rewriting these
// values.
func (x *statement) rowsNotStored(t *catalog.Table) error {
	if t.TypeOID == 0 {
		return nil
	}
	where := x.storedRow(types.OID(t.TypeOID))
	if where == "" {
		return nil
	}
	return sqlstate.New(sqlstate.FeatureNotSupported, "cannot alter table %q because column \"%s\" uses its row type", t.Name, where)
}

// notInKeys returns an error if the keys of an index or of partitions contain values of a row type. Dropping an attribute could
// change their order.
func (x *statement) notInKeys(rows types.OID) error {
	for d := range x.coll.All {
		t, ok := d.(*catalog.Table)
		if !ok {
			continue
		}
		if p := t.Partitioning; p != nil && slices.ContainsFunc(p.Keys, func(k catalog.IndexColumn) bool { return k.Type.Contains(rows) }) {
			return sqlstate.Unsupported("dropping a column of a type whose values are the partition key of table %q", t.Name)
		}
		for ix := range t.AllIndexes {
			for i := range ix.Columns {
				k := ix.Columns[i].Type
				if c := t.Column(ix.Columns[i].Num); c != nil {
					k = c.Type
				}
				if k != nil && k.Contains(rows) {
					return sqlstate.Unsupported("dropping a column of a type whose values are keys of index %q of table %q", ix.Name, t.Name).
						WithHint("Drop the index or its constraint first, and create it again afterwards.")
				}
			}
		}
	}
	return nil
}

// retype updates the descriptors that use a row type changed by this statement, because each column stores a copy of its type's
// attributes.
func (x *statement) retype() error {
	for {
		users := x.coll.HoldersOfChanged()
		if len(users) == 0 {
			return nil
		}
		for _, id := range users {
			d, err := x.mutable(id)
			if err != nil {
				return err
			}
			if err := x.coll.Put(x.ctx, d); err != nil {
				return err
			}
		}
	}
}

// commentAttribute executes COMMENT ON COLUMN for a composite type.
func (x *statement) commentAttribute(stmt *ast.Comment, text string) error {
	t, err := x.mutableComposite(stmt.Object)
	if err != nil {
		return err
	}
	c := t.Attribute(stmt.Part)
	if c == nil {
		return sqlstate.New(sqlstate.UndefinedColumn, "column %q of relation %q does not exist", stmt.Part, t.Name)
	}
	c.Comment = text
	return x.coll.Put(x.ctx, t)
}

// renameAttribute executes ALTER TYPE ... RENAME ATTRIBUTE.
func (x *statement) renameAttribute(stmt *ast.Rename) error {
	t, err := x.mutableComposite(stmt.Object)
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
	tables, err := x.typedTables(t, stmt.Cascade)
	if err != nil {
		return err
	}
	c.Name = stmt.New
	if err := x.coll.Put(x.ctx, t); err != nil {
		return err
	}
	for _, id := range tables {
		if err := x.renameColumns(x.coll.Table(id), stmt.Old, stmt.New); err != nil {
			return err
		}
	}
	return nil
}
