package bind

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// refusable calls bind, which binds an expression for the writes of t. It records in refusals which roles must not evaluate the
// result. The result is a placeholder if no role may.
func (b *binder) refusable(t *catalog.Table, refusals *plan.Refusals, bind func() (expr.Expr, error)) (expr.Expr, error) {
	var own error // for the role of the statement
	if outer := b.pc; !outer.Auth.Skips(MayExecute) {
		pc := *outer
		pc.Auth.MayExecute = func(f *catalog.Function, role catalog.ID) error {
			own = cmp.Or(own, outer.Auth.MayExecute(f, role))
			for i := range t.ForeignKeys {
				from, _ := b.declaredKey(t, &t.ForeignKeys[i])
				refusals.Add(from.OwnerID(), outer.Auth.MayExecute(f, cmp.Or(role, from.OwnerID())))
			}
			return nil
		}
		b.pc = &pc
		defer func() { b.pc = outer }()
	}
	x, err := bind()
	switch {
	case err != nil && (!b.referencing || !isFaultOfExpression(err)):
		return nil, err
	case err == nil && (b.referencing || own == nil):
		refusals.Add(0, own)
		return x, nil
	}
	// Unless the table is Referencing, the planner evaluates constant parts as the role of the statement. So it must not see x.
	refusals.Add(plan.AnyRole, cmp.Or(err, own))
	return expr.NewNull(), nil
}

// isFaultOfExpression reports whether binding has failed because of the expression, and not because of the state of the session
// or the cluster.
func isFaultOfExpression(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.StatementTooComplex || code != sqlstate.InternalError && !code.Transient() && code[:2] != "40"
}
