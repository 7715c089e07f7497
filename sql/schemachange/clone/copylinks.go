package clone

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/schemachange/table"
	"github.com/spanlite/spanlite/sql/schemachange/tabledef"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file links a copied table to the other tables of the database. Their rows and privileges may have changed since the time of
// the origin, so each link is verified as if a statement added it.

// link adds the foreign keys between the copies and other tables, and attaches a partition to its parent.
func (c *tableCopy) link() error {
	for pruned := range c.eachTable {
		t := c.catalog.ByID(pruned.ID).(*catalog.Table)
		for _, fk := range t.ForeignKeys {
			// The parts of a foreign key follow from it.
			if !c.chosen[fk.RefTable] && (fk.Parent == 0 || !c.chosen[t.Parent]) {
				if err := c.linkForeignKey(t, fk); err != nil {
					return err
				}
			}
		}
		if err := c.linkInbound(t); err != nil {
			return err
		}
		for _, id := range t.InheritsFrom {
			if !c.chosen[id] {
				c.x.Notice(sqlstate.SuccessfulCompletion, "table %q no longer inherits from %q", t.Name, c.nameOf(id))
			}
		}
	}
	return c.attach()
}

// linkInbound adds the foreign keys of other tables that referenced t. A table that is restored beside its original gets none.
func (c *tableCopy) linkInbound(t *catalog.Table) error {
	if !c.past && c.renamed {
		return nil
	}
	for _, in := range t.Inbound {
		from, ok := c.catalog.ByID(in.Table).(*catalog.Table)
		if !ok || c.chosen[from.ID] {
			continue
		}
		if fk := from.ForeignKeyByOID(in.Constraint); fk != nil && fk.Parent == 0 {
			if err := c.linkForeignKey(from, *fk); err != nil {
				return err
			}
		}
	}
	return nil
}

// tableFor returns the copy or the counterpart of a table of the origin, or nil.
func (c *tableCopy) tableFor(t *catalog.Table) *catalog.Table {
	if t == nil {
		return nil
	}
	if c.chosen[t.ID] {
		return c.x.Catalog.Table(c.ids[t.ID])
	}
	now, _ := c.counterpart(t).(*catalog.Table)
	if now != nil && (now.Materialized() || now.Temporary()) {
		return nil
	}
	return now
}

// columnsFor returns the numbers that columns of a table of the origin have in its counterpart. ok is false if one is missing.
func (c *tableCopy) columnsFor(was, is *catalog.Table, nums []catalog.AttNum) (now []catalog.AttNum, ok bool) {
	for _, num := range nums {
		col := is.Column(num)
		if !c.past || was.Lineage() != is.Lineage() {
			col, _, _ = is.ColumnByName(was.Column(num).Name)
		}
		if col == nil || col.Dropped {
			return nil, false
		}
		now = append(now, col.Num)
	}
	return now, true
}

// linkForeignKey adds a foreign key of a table of the origin, or tells the client why it cannot.
func (c *tableCopy) linkForeignKey(from *catalog.Table, fk catalog.ForeignKey) error {
	why, err := c.addForeignKey(from, fk)
	if why != "" && err == nil {
		c.x.Notice(sqlstate.SuccessfulCompletion, "foreign key %q of table %q is left out, because %s", fk.Name, from.Name, why)
	}
	return err
}

// addForeignKey returns the reason as a clause if it has not added the foreign key.
func (c *tableCopy) addForeignKey(from *catalog.Table, fk catalog.ForeignKey) (why string, err error) {
	x := c.x
	to, _ := c.catalog.ByID(fk.RefTable).(*catalog.Table)
	t, ref := c.tableFor(from), c.tableFor(to)
	switch {
	case t == nil || c.past && !c.chosen[from.ID] && t.Lineage() != from.Lineage():
		return "that table does not exist", nil
	case ref == nil:
		return `table "` + c.nameOf(fk.RefTable) + `" does not exist`, nil
	case !c.chosen[from.ID] && !x.Owns(&t.Header):
		return "another role owns that table", nil
	case !c.chosen[to.ID] && !c.mayReference(to, ref, fk.RefColumns):
		return `the privilege REFERENCES on table "` + ref.Name + `" is missing`, nil
	}
	if t, err = x.MutableTable(t.ID); err != nil {
		return "", err
	}
	if ref, err = x.MutableTable(ref.ID); err != nil {
		return "", err
	}
	if change.ConstraintNamed(t, fk.Name) {
		return "that table has a constraint with this name", nil
	}
	if !c.retarget(&fk, from, to, t, ref) {
		return "its columns or the referenced key have changed", nil
	}
	if !fk.NotValid {
		err := x.EachLeaf(t, func(leaf *catalog.Table) error {
			part := fk
			part.Columns = leaf.NumsOf(t, fk.Columns)
			return backfill.ValidateForeignKey(x.Ctx, x.Rows(), leaf, &part)
		})
		if sqlstate.CodeOf(err) == sqlstate.ForeignKeyViolation {
			return "some rows violate it", nil
		} else if err != nil {
			return "", err
		}
	}
	if c.lacksRole(from.Owner) {
		c.disarmForeignKey(t, &fk)
	}
	if fk.OID, err = x.NewID(); err != nil {
		return "", err
	}
	before := catalog.Clone(t)
	t.ForeignKeys = append(t.ForeignKeys, fk)
	ref.Inbound = append(ref.Inbound, catalog.InboundKey{Table: t.ID, Constraint: fk.OID})
	for _, changed := range []*catalog.Table{t, ref} {
		if err := x.Catalog.Put(x.Ctx, changed); err != nil {
			return "", err
		}
	}
	return "", table.PassDown(x, before)
}

// mayReference reports whether the user may reference columns of a table of the origin in its counterpart.
func (c *tableCopy) mayReference(was, is *catalog.Table, nums []catalog.AttNum) bool {
	nums, _ = c.columnsFor(was, is, nums)
	return c.x.Holds(is, catalog.PrivReferences) || len(nums) > 0 && !slices.ContainsFunc(nums, func(num catalog.AttNum) bool {
		have, _ := c.x.Catalog.Rights().ColumnPrivileges(c.x.Session.UserID(), is, num)
		return have&catalog.PrivReferences == 0
	})
}

// retarget changes a foreign key between the tables from and to of the origin into one between t and ref. It reports whether these
// have suitable columns and a unique index.
func (c *tableCopy) retarget(fk *catalog.ForeignKey, from, to, t, ref *catalog.Table) bool {
	var own, set, referenced bool
	fk.Columns, own = c.columnsFor(from, t, fk.Columns)
	fk.SetColumns, set = c.columnsFor(from, t, fk.SetColumns)
	fk.RefColumns, referenced = c.columnsFor(to, ref, fk.RefColumns)
	if !own || !set || !referenced {
		return false
	}
	for i, num := range fk.Columns {
		if tabledef.KeyTypes(fk.Name, t.Column(num), ref.Column(fk.RefColumns[i])) != nil {
			return false
		}
	}
	ix := tabledef.KeyFor(c.x, ref, fk, false)
	if ix == nil {
		return false
	}
	fk.Parent, fk.RefTable, fk.RefIndex, fk.Orders = 0, ref.ID, ix.OID, tabledef.ReferenceOrders(c.x, ref, ix, fk.RefColumns)
	return true
}

// attach makes a dropped partition a partition of its parent again, unless it has a new name.
func (c *tableCopy) attach() error {
	x := c.x
	was, ok := c.catalog.ByID(c.root.Parent).(*catalog.Table)
	if !ok {
		return nil
	}
	parent := c.tableFor(was)
	if !c.past || c.renamed || parent == nil || parent.Lineage() != was.Lineage() || !x.Owns(&parent.Header) {
		x.Notice(sqlstate.SuccessfulCompletion, "table %q is no longer a partition of %q", c.name, was.Name)
		return nil
	}
	bound, err := c.boundOf(was, parent)
	if err != nil {
		return err
	}
	// The parent passes its triggers down again.
	for _, g := range c.root.Triggers {
		if g.Parent != 0 {
			if err := table.DropTriggerPart(x, c.ids[c.root.ID], c.ids[g.OID]); err != nil {
				return err
			}
		}
	}
	t := x.Catalog.Table(c.ids[c.root.ID])
	name := ast.ObjectName{Pos: ast.NoPos, Schema: x.Catalog.SchemaName(t.Schema), Name: t.Name}
	err = table.ReattachPartition(x, parent.ID, &ast.AlterAction{Pos: ast.NoPos, Kind: ast.AttachPartition, Ref: name, Bound: bound})
	if e, ok := err.(*sqlstate.Error); ok {
		return e.WithHint("With AS and a name, the partition comes back as a table of its own.")
	}
	return err
}

// boundOf returns the syntax of the bound of a partition.
func (c *tableCopy) boundOf(was, parent *catalog.Table) (_ *ast.PartitionBound, err error) {
	p := was.PartitionOf(c.root.ID)
	exprs := func(values []catalog.BoundValue, list bool) (out []ast.Expr) {
		for i, v := range values {
			if list {
				i = 0
			}
			t := parent.Partitioning.Keys[i].Type
			switch {
			case v.Kind == catalog.BoundIsMin:
				out = append(out, &ast.ColumnRef{Pos: ast.NoPos, Parts: []string{"minvalue"}})
			case v.Kind == catalog.BoundIsMax:
				out = append(out, &ast.ColumnRef{Pos: ast.NoPos, Parts: []string{"maxvalue"}})
			case v.Value == nil:
				out = append(out, &ast.Null{Pos: ast.NoPos})
			case err == nil:
				var d types.Datum
				if d, err = rowenc.DecodeMissing(t, c.newValue(was.Partitioning.Keys[i].Type.OID, v.Value)); err == nil {
					out = append(out, &ast.String{Pos: ast.NoPos, Value: string(types.AppendText(nil, t, d, types.DefaultSettings()))})
				}
			}
		}
		return out
	}
	b := &ast.PartitionBound{Pos: ast.NoPos, Default: p.Default, Modulus: int(p.Modulus), Remain: int(p.Remainder)}
	b.In, b.From, b.To = exprs(p.Values, true), exprs(p.From, false), exprs(p.To, false)
	return b, err
}
