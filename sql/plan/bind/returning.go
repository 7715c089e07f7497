package bind

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// The rows old and new of RETURNING have their own columns (plan.RowVersion), which the executor fills for each change. They are FROM
// items like the nullable side of an outer join, and are only added if the list contains their names.

// returning binds the RETURNING clause of a statement over the columns of items. Except for MERGE, the first item is the target t.
func (b *binder) returning(w *plan.TargetWrite, t *writeTarget, stmt ast.Statement, items []*nsItem) ([]outCol, error) {
	c, _ := changeOf(stmt)
	if s, ok := stmt.(*ast.Merge); ok {
		c = change{table: s.Table, returning: s.Returning, versions: s.Versions}
	}
	if c.returning == nil {
		return nil, nil
	}
	versions, err := b.rowVersions(&c, items)
	if err != nil {
		return nil, err
	}
	items = slices.Clone(items)
	for _, v := range versions {
		it, err := b.versionItem(w, t, c.table, v)
		if err != nil {
			return nil, err
		}
		items = append(items, it)
	}
	lv := b.level
	defer lv.see(items...)()
	var cols []outCol
	err = b.in(inReturning, func() error {
		list := c.returning
		if b.scope != nil && b.scope.returning != nil && lv.parent == nil {
			r := b.scope.returning
			if lv.items, err = b.ruleItems(w, t, &c, r); err != nil {
				return err
			}
			defer b.enterScope(r.scope)()
			list = r.list
		}
		cols, err = b.returningList(w, list)
		return err
	})
	if err != nil {
		return nil, err
	}
	return cols, b.readOldXmin(w, stmt)
}

// returningList binds the expressions of RETURNING.
func (b *binder) returningList(w *plan.TargetWrite, list []*ast.Target) (cols []outCol, err error) {
	ts, err := b.targets(list)
	if err != nil {
		return nil, err
	}
	if len(ts) == 0 {
		return nil, errorf(sqlstate.SyntaxError, list[0].Expr.Position(), "RETURNING must have at least one column")
	}
	for _, t := range ts {
		x := expr.ToKnown(b.s, t.x)
		col := plan.Column{Name: t.name, T: x.Type()}
		if ref, ok := x.(*expr.ColumnRef); ok {
			src := b.md.Columns[ref.Ordinal]
			col = plan.Column{Name: t.name, T: src.T, Rel: src.Rel, Ord: src.Ord, View: src.View, ViewNum: src.ViewNum}
		}
		if v, ok := b.shown[x]; ok {
			col.View, col.ViewNum = v.view, v.num
		}
		id := b.newColumn(col)
		w.Returning = append(w.Returning, plan.Item{ID: id, Expr: x})
		cols = append(cols, outCol{name: t.name, id: id})
	}
	return cols, nil
}

// rowVersions returns those of the rows old and new that the RETURNING list of c may use. A FROM item hides a row with its default name.
func (b *binder) rowVersions(c *change, items []*nsItem) ([]*ast.RowVersion, error) {
	var all []*ast.RowVersion
	listed := func(isNew bool) bool {
		return slices.ContainsFunc(all, func(v *ast.RowVersion) bool { return v.New == isNew })
	}
	taken := func(name string) bool {
		return slices.ContainsFunc(items, func(it *nsItem) bool { return it.relVisible && it.name == name }) ||
			slices.ContainsFunc(all, func(v *ast.RowVersion) bool { return v.Name == name })
	}
	for _, v := range c.versions {
		if listed(v.New) {
			return nil, errorf(sqlstate.SyntaxError, v.Pos, "%s cannot be specified multiple times", strings.ToUpper(v.DefaultName()))
		}
		if v.Name != "" && taken(v.Name) {
			return nil, errorf(sqlstate.DuplicateAlias, v.Pos, "table name %q specified more than once", v.Name)
		}
		all = append(all, v)
	}
	for _, v := range []*ast.RowVersion{{}, {New: true}} {
		if v.Name = v.DefaultName(); !listed(v.New) && !taken(v.Name) {
			all = append(all, v)
		}
	}
	used := map[string]bool{}
	ast.EachNode(c.returning, func(node any) {
		switch n := node.(type) {
		case *ast.ColumnRef:
			used[n.Parts[0]] = true
		case *ast.Star:
			used[strings.Join(n.Parts, ".")] = true
		}
	})
	all = slices.DeleteFunc(all, func(v *ast.RowVersion) bool { return v.Name == "" || !used[v.Name] })
	if b.storing() {
		b.pc.Notes.Versions[c.returning[0]] = all
	}
	return all, nil
}

// rowVersion returns the row old or new of w, which it adds if necessary.
func (b *binder) rowVersion(w *plan.TargetWrite, isNew bool) *plan.RowVersion {
	v := &w.OldRow
	if isNew {
		v = &w.NewRow
	}
	if *v == nil {
		rel := *w.Rel
		rel.Cols = b.newRow(w.Rel)
		rel.SetHidden(plan.RowKeyOrd, plan.NoCol)
		rel.SetHidden(plan.RowValueOrd, plan.NoCol)
		for _, c := range catalog.SystemColumns {
			ord := int(c.Num)
			rel.SetHidden(ord, b.newColumn(plan.Column{Name: c.Name, T: plan.HiddenType(ord), Rel: &rel, Ord: ord}))
		}
		*v = &plan.RowVersion{Rel: &rel, Present: b.newColumn(plan.Column{Name: "present", T: types.Bool})}
	}
	return *v
}

// versionItem returns the FROM item for the row old or new of the target te.
func (b *binder) versionItem(w *plan.TargetWrite, t *writeTarget, te *ast.TableRef, v *ast.RowVersion) (*nsItem, error) {
	row := b.rowVersion(w, v.New)
	it, err := t.item(b, te, row.Rel.Cols, row.Rel)
	if err != nil {
		return nil, err
	}
	if t.instead != nil && t.views == nil {
		it.view, it.source = true, t.instead
	}
	b.asVersion(it, v.Name, row)
	return it, nil
}

// asVersion turns the item for a row into that of a row version. Its computed columns become NULL if the version does not exist.
func (b *binder) asVersion(it *nsItem, name string, row *plan.RowVersion) {
	it.name, it.table, it.schema, it.colsVisible, it.version = name, name, 0, false, true
	it.side = &optionalSide{present: row.Present}
	for _, c := range it.cols {
		compute := b.computed[c.id]
		if compute == nil {
			continue
		}
		b.compute(c.id, func() (expr.Expr, error) {
			x, err := compute()
			if err != nil {
				return nil, err
			}
			return &expr.Case{Whens: []expr.When{{Cond: b.md.Ref(row.Present), Result: x}}, Else: &expr.Const{T: x.Type()}, T: x.Type()}, nil
		})
	}
}

// readOldXmin makes the statement read the xmin of its rows, if RETURNING shows that of the old row.
func (b *binder) readOldXmin(w *plan.TargetWrite, stmt ast.Statement) error {
	if w.OldRow == nil {
		return nil
	}
	xmin := plan.SetOf([]plan.ColID{w.OldRow.Rel.Hidden(plan.XminOrd)})
	if !slices.ContainsFunc(w.Returning, func(it plan.Item) bool { return plan.Mentions(it.Expr, xmin) }) {
		return nil
	}
	if s, ok := stmt.(*ast.Insert); !ok {
		b.hidden(w.Rel, plan.XminOrd)
	} else if s.OnConflict != nil && s.OnConflict.DoUpdate {
		return sqlstate.Unsupported("xmin of the old row in ON CONFLICT DO UPDATE")
	}
	return nil
}

// ruleItems returns the FROM items for the RETURNING list of a statement that a rule has replaced by the command c. The list of the
// command computes their columns. For the rows old and new, it does so from these versions of the command's target t.
func (b *binder) ruleItems(w *plan.TargetWrite, t *writeTarget, c *change, r *returningRule) ([]*nsItem, error) {
	own := b.level.items
	item := func(target *nsItem) (*nsItem, error) {
		items := append([]*nsItem{target}, own[1:]...)
		for i, it := range items {
			if it.version && target != own[0] { // as in PostgreSQL, the statement's choice of a version replaces that of the command
				same := *target
				same.name, same.colsVisible = it.name, false
				items[i] = &same
			}
		}
		defer b.level.see(items...)()
		cols, err := b.ruleReturns(r, c.returning)
		if err != nil {
			return nil, err
		}
		defer b.enterScope(r.scope)()
		replaced, err := b.targetAt(&r.change, r.rel)
		if err != nil {
			return nil, err
		}
		for ord, c := range replaced.table.Live { // the client needs the privilege to read the columns that it gets
			b.showsAs(cols[ord], replaced.access, c.Num)
		}
		it, err := replaced.item(b, r.change.table, cols, nil)
		if err == nil && it.source == nil {
			it.source = r.rel // for the type of the whole row
		}
		return it, err
	}
	it, err := item(own[0])
	if err != nil {
		return nil, err
	}
	items := []*nsItem{it}
	versions, err := b.rowVersions(&r.change, items)
	if err != nil {
		return nil, err
	}
	for _, v := range versions {
		row := b.rowVersion(w, v.New)
		target, err := t.item(b, c.table, row.Rel.Cols, row.Rel)
		if err != nil {
			return nil, err
		}
		target.view = own[0].view
		if it, err = item(target); err != nil {
			return nil, err
		}
		b.asVersion(it, v.Name, row)
		items = append(items, it)
	}
	return items, nil
}

// versionOrVariable decides whether name.column refers to a row version or to a variable of the routine. It returns nil for the
// variable: a field of a record such as NEW in a trigger, or a variable of a function or block with that name.
//
// In PL/pgSQL, PostgreSQL 18 calls such a name ambiguous. Here the variable wins, so that earlier triggers keep their meaning.
func (b *binder) versionOrVariable(it *nsItem, column string) *nsItem {
	if it == nil || !it.version {
		return it
	}
	r := b.pc.Routine
	n := r.param("", it.name)
	isField := n > 0 && n <= len(b.params.Types) && b.params.Types[n-1] != nil &&
		(column == "*" || slices.ContainsFunc(b.params.Types[n-1].Fields, func(f types.Field) bool { return f.Name == column }))
	if !isField && r.param(it.name, column) == 0 {
		return it
	}
	if _, found := it.find(column); r.Conflicts == ColumnsFirst && (found > 0 || column == "*") {
		return it
	}
	return nil
}
