package bind

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/collation"
	"github.com/spanlite/spanlite/sql/types"
)

// BindRowCondition binds a stored condition over a row of a table. The result expects the columns by their ordinals.
func BindRowCondition(ctx context.Context, pc *Context, t *catalog.Table, stored string) (expr.Expr, error) {
	return bindOverRow(ctx, pc, t, stored, func(b *binder, x expr.Expr) (expr.Expr, error) { return expr.ToBool(b.s, x, "WHERE") })
}

// StoredCollation returns the collation of a stored expression over a row of a table, or 0 if it has none.
func StoredCollation(ctx context.Context, pc *Context, t *catalog.Table, stored string) (id types.OID, err error) {
	_, err = bindOverRow(ctx, pc, t, stored, func(b *binder, x expr.Expr) (expr.Expr, error) {
		id = collation.Of(b.collations(), x)
		return x, nil
	})
	return id, err
}

func bindOverRow(ctx context.Context, pc *Context, t *catalog.Table, stored string, convert func(*binder, expr.Expr) (expr.Expr, error)) (expr.Expr, error) {
	b := newBinder(ctx, pc)
	cols := b.newRow(&plan.Relation{Source: t, Table: t, Alias: t.Name})
	x, err := b.stored(stored, inCheck, t, b.rowItem(t, t.Name, cols, nil))
	if err != nil {
		return nil, err
	}
	if x, err = convert(b, x); err != nil {
		return nil, err
	}
	if x, err = collation.ApplyToExpr(b.collations(), x); err != nil {
		return nil, err
	}
	return expr.Transform(x, func(e expr.Expr) expr.Expr {
		if ref, ok := e.(*expr.ColumnRef); ok {
			column := *ref
			column.Ordinal = b.md.Columns[ref.Ordinal].Ord
			return &column
		}
		return e
	}), nil
}
