package routine

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A user-defined cast may call any function. So a routine applies it to a variable or result by running SELECT $1::type.

// castKey identifies the plan of a cast by its source and target types, and by Host.PlanKey.
type castKey struct {
	from, to types.OID
	plan     string
}

// castPlan returns the plan that converts its parameter from one type to another. The result has no type modifier.
func (r *Runner) castPlan(from, to *types.T) (Plan, error) {
	key := castKey{from.OID, to.OID, r.host.PlanKey()}
	if p := r.cached.casts[key]; p != nil && r.host.Fresh(p) {
		return p, nil
	}
	pc := r.host.PlanContext()
	pc.ParamTypes = []*types.T{from}
	cast := &ast.Target{Pos: ast.NoPos, Expr: bind.CastTo(&ast.Param{Pos: ast.NoPos, Number: 1}, to)}
	p, err := r.host.Plan(pc, &ast.Select{Pos: ast.NoPos, Body: &ast.SelectCore{Pos: ast.NoPos, Targets: []*ast.Target{cast}}}, "")
	if err != nil {
		return nil, err
	}
	remember(&r.cached.casts, key, p)
	return p, nil
}

// runCast converts d with a result of castPlan.
func (r *Runner) runCast(ec *expr.EvalContext, p Plan, d types.Datum) (out types.Datum, err error) {
	err = r.runQuery(ec, false, p, []types.Datum{d}, func(rows *source) error {
		return rows.each(true, func(row types.Row) error {
			out = row[0]
			return nil
		})
	})
	return out, err
}

// userCast converts a value with a user-defined cast, as in an assignment.
func (x *interpreter) userCast(d types.Datum, from, to *types.T) (types.Datum, error) {
	p, err := x.castPlan(from, to)
	if err != nil {
		return types.Null, err
	}
	var converted types.Datum // a second attempt needs d again
	err = x.asQuery(x.volatile(), p, func() (err error) {
		converted, err = x.runCast(x.ec, p, d)
		return err
	})
	if err != nil {
		return types.Null, err
	}
	return x.convert(converted, to.WithTypmod(-1), to)
}
