package plan

import (
	"context"

	"github.com/spanlite/spanlite/sql/ast"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// DomainValue is the name for the value in a domain's CHECK constraint.
const DomainValue = "value"

// BindDomainCheck binds a CHECK constraint of a domain over base. The result expects the value in column 0 of its input row.
func BindDomainCheck(ctx context.Context, pc *Context, base *types.T, e ast.Expr) (expr.Expr, error) {
	b := newBinder(ctx, pc)
	id := b.newColumn(Column{Name: DomainValue, T: base})
	b.level = &level{clause: inCheck, aggPos: ast.NoPos, items: []*nsItem{
		{colsVisible: true, cols: []nsCol{{name: DomainValue, id: id}}},
	}}
	x, err := b.expr(e)
	if err != nil {
		return nil, err
	}
	expr.Walk(x, func(x expr.Expr) bool {
		if _, is := x.(*expr.Subquery); is {
			err = errorf(sqlstate.FeatureNotSupported, e.Position(), "cannot use subquery in check constraint")
		}
		return err == nil
	})
	if err != nil {
		return nil, err
	}
	cond, err := expr.ToBool(b.s, x, "CHECK")
	if err == nil && b.checksTypeFunctions() {
		err = b.mayEvaluate(cond)
	}
	if err != nil {
		return nil, err
	}
	if b.collated || base.CollationOf() > types.CollationDefault {
		c := b.newCollations()
		cond, err = c.top(cond), c.err
	}
	return cond, err
}
