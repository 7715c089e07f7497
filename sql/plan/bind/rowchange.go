package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// rowChange describes the changes of a statement to the rows of a relation. It is the input of INSTEAD OF triggers and rules.
type rowChange struct {
	rel *plan.Relation
	// node returns a row for each row that the statement changes.
	node plan.Node
	// old are the columns of the old row by ordinal, nil for INSERT. set are the new values, as expressions over node. Columns
	// that are not in set keep their value, or are NULL for INSERT.
	old []plan.ColID
	set []plan.Computed
}

// change holds the common parts of an INSERT, UPDATE or DELETE.
type change struct {
	event     catalog.TriggerType
	table     *ast.TableRef
	with      *ast.With
	returning []*ast.Target
	versions  []*ast.RowVersion
}

func changeOf(stmt ast.Statement) (change, bool) {
	switch s := stmt.(type) {
	case *ast.Insert:
		return change{catalog.TriggerInsert, s.Table, s.With, s.Returning, s.Versions}, true
	case *ast.Update:
		return change{catalog.TriggerUpdate, s.Table, s.With, s.Returning, s.Versions}, true
	case *ast.Delete:
		return change{catalog.TriggerDelete, s.Table, s.With, s.Returning, s.Versions}, true
	}
	return change{}, false
}

// privilege returns the privilege that a change needs on its target.
func (c *change) privilege() uint32 {
	return map[catalog.TriggerType]uint32{catalog.TriggerInsert: catalog.PrivInsert, catalog.TriggerUpdate: catalog.PrivUpdate,
		catalog.TriggerDelete: catalog.PrivDelete}[c.event]
}

// rowChange binds the row changes of a statement. rel is the target, or a relation below it that has rules or INSTEAD OF triggers
// for the statement. Afterwards, the current level has the FROM items of the statement, with the target first.
func (b *binder) rowChange(stmt ast.Statement, rel catalog.Relation) (*rowChange, *writeTarget, error) {
	c, _ := changeOf(stmt)
	w, err := b.targetAt(&c, rel)
	if err != nil {
		return nil, nil, err
	}
	if s, ok := stmt.(*ast.Insert); ok {
		out, err := b.insertedRows(s, w)
		return out, w, err
	}
	out := &rowChange{}
	r, it, node, err := b.targetRows(w, c.table, map[catalog.TriggerType]byte{catalog.TriggerUpdate: 'w', catalog.TriggerDelete: 'd'}[c.event])
	if err != nil {
		return nil, nil, err
	}
	out.rel, out.old, out.node = r, r.Cols, node
	var where ast.Expr
	var from []ast.TableExpr
	var set []*ast.Assignment
	switch s := stmt.(type) {
	case *ast.Update:
		where, from, set = s.Where, s.From, s.Set
	case *ast.Delete:
		where, from = s.Where, s.Using
	}
	if out.node, err = b.dmlSource(out.node, it, from); err != nil {
		return nil, nil, err
	}
	if out.set, err = b.assignments(w, out.old, set); err != nil {
		return nil, nil, err
	}
	w.access.Updates(w.table, out.set)
	out.node, err = b.dmlWhere(out.node, where)
	return out, w, err
}

// insertedRows implements rowChange for INSERT.
func (b *binder) insertedRows(s *ast.Insert, w *writeTarget) (*rowChange, error) {
	if c := s.OnConflict; c != nil && (c.DoUpdate || len(c.Elems) > 0 || c.Constraint != "") { // DO NOTHING without a conflict target has no effect on a view
		return nil, sqlstate.Unsupported("ON CONFLICT for view %q, which has INSTEAD OF triggers,", w.table.Name)
	}
	r := &plan.Relation{ID: len(b.md.Relations), Source: w.table, Table: w.table, Alias: s.Table.ItemName(), Access: w.access}
	b.md.Relations = append(b.md.Relations, r)
	ins := &plan.Insert{Rel: r}
	if _, err := b.insertRows(ins, w, s); err != nil {
		return nil, err
	}
	out := &rowChange{rel: r, node: ins.Source}
	for ord, id := range ins.From {
		if id != plan.NoCol {
			out.set = append(out.set, plan.Computed{Ord: ord, Expr: b.md.Ref(id)})
		}
	}
	return out, nil
}

// targetAt returns the target of a change that rules or INSTEAD OF triggers of rel replace.
func (b *binder) targetAt(c *change, rel catalog.Relation) (*writeTarget, error) {
	outer := b.instead
	b.instead = rel.Head().ID
	defer func() { b.instead = outer }()
	return b.target(c.table, c.privilege())
}

// after returns the value of a column after the change, nil for NULL.
func (c *rowChange) after(b *binder, ord int) expr.Expr {
	if i := slices.IndexFunc(c.set, func(s plan.Computed) bool { return s.Ord == ord }); i >= 0 {
		return c.set[i].Expr
	}
	if c.old != nil && c.old[ord] != plan.NoCol {
		return b.md.Ref(c.old[ord])
	}
	return nil
}

// insteadOf binds a statement whose target is a view with INSTEAD OF triggers, or a view above it.
func (b *binder) insteadOf(stmt ast.Statement, v *catalog.View) (*boundQuery, error) {
	c, _ := changeOf(stmt)
	rc, w, err := b.rowChange(stmt, v)
	if err != nil {
		return nil, err
	}
	after := func(ord int) expr.Expr { return rc.after(b, ord) }
	if c.event == catalog.TriggerDelete {
		after = nil
	}
	if rc.node, err = b.leaveOut(rc.node, rc.rel.Table, rc.old, after); err != nil {
		return nil, err
	}
	if b.pc.Where != nil {
		if rc.node, err = b.copyWhere(rc.node, rc.rel, after); err != nil {
			return nil, err
		}
	}
	n := &plan.InsteadOf{Rel: rc.rel, Event: c.event, Source: rc.node, Old: rc.old, Set: rc.set}
	n.New = b.newRow(rc.rel)
	if err := b.checkOption(w, &n.TargetWrite); err != nil {
		return nil, err
	}
	it, err := w.item(b, c.table, n.New, rc.rel)
	if err != nil {
		return nil, err
	}
	it.view = true
	items := []*nsItem{it}
	if len(b.level.items) > 1 {
		items = append(items, b.level.items[1:]...)
	}
	cols, err := b.returning(&n.TargetWrite, w, stmt, items)
	if err != nil {
		return nil, err
	}
	return &boundQuery{node: n, cols: cols}, nil
}

// hasInstead reports whether a view has INSTEAD OF triggers for an event.
func hasInstead(v *catalog.View, event catalog.TriggerType) bool {
	return slices.ContainsFunc(v.Triggers, func(g catalog.Trigger) bool { return g.Type.Is(catalog.TriggerInstead | catalog.TriggerRow | event) })
}
