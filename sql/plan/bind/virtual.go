package bind

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A virtual generated column is NULL in the rows of its table. In a FROM item, it is a computed column, so each reference becomes the
// expression. The optimizer and the executor see only the other columns. Until the collations have been derived, an expr.Cast
// around the expression names the column.

// expandVirtual makes the virtual columns of an item for a row of t computed. A statement that is only stored keeps its references.
func (b *binder) expandVirtual(it *nsItem, t *catalog.Table) *nsItem {
	if t == nil || b.storing() || !t.HasVirtual() {
		return it
	}
	row := &nsItem{name: t.Name, rel: it.rel, relVisible: true, colsVisible: true, cols: slices.Clone(it.cols)}
	for i := range it.cols {
		c := t.Column(catalog.AttNum(it.cols[i].num))
		if !c.Virtual || c.Generated == nil || c.Generated.SQL == "" { // CREATE TABLE may not have set the expression yet
			continue
		}
		if it.cols[i].id == plan.NoCol { // a child that is read through its parent lacks its own columns
			continue
		}
		// A table and its partitions share their columns, but may have different expressions.
		column := b.md.Columns[it.cols[i].id]
		column.View, column.ViewNum = t.ID, c.Num
		id := b.newColumn(column)
		it.cols[i].id = id
		b.compute(id, func() (expr.Expr, error) {
			defer func(outer *guard) { b.guarding = outer }(b.guarding)
			b.guarding = nil // the privilege on the virtual column is enough, also in the subquery of a policy
			x, err := b.generated(t, c, row)
			if err != nil {
				return nil, err
			}
			if it.side != nil && !it.version { // an outer join may have no row for the item
				present := &expr.IsNull{Arg: b.md.Ref(b.presence(it)), Not: true}
				x = &expr.Case{Whens: []expr.When{{Cond: present, Result: x}}, Else: &expr.Const{T: c.Type}, T: c.Type}
			}
			b.md.HasCollations = true
			return &expr.Cast{Arg: x, T: c.Type, Implicit: true, Column: b.md.Ref(id)}, nil
		})
	}
	return it
}

// BindColumn returns the value of a column over a row of its table. The result expects the columns by their ordinals.
func BindColumn(ctx context.Context, pc *Context, t *catalog.Table, num catalog.AttNum) (expr.Expr, error) {
	return bindOverRow(ctx, pc, t, ast.Encode(&ast.RowColumn{Num: int16(num)}), func(_ *binder, x expr.Expr) (expr.Expr, error) { return x, nil })
}

// virtualColumn returns the column whose value e is, or NoCol if e is not a reference to a virtual column.
func virtualColumn(e expr.Expr) plan.ColID {
	if cast, ok := e.(*expr.Cast); ok && cast.Column != nil {
		return plan.ColID(cast.Column.Ordinal)
	}
	return plan.NoCol
}

// columnFor adds a column for the value of x. If x is a virtual column, the client receives its table with the result.
func (b *binder) columnFor(name string, x expr.Expr) plan.ColID {
	col := plan.Column{Name: name, T: x.Type(), Collated: anyCollated(b.md, x)}
	if id := virtualColumn(x); id != plan.NoCol {
		col.View, col.ViewNum = b.md.Columns[id].View, b.md.Columns[id].ViewNum
	}
	return b.newColumn(col)
}
