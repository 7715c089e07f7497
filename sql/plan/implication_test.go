package plan

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// TestImplies compares Implies with the truth tables of random conditions. It may miss an implication, but must not invent one.
func TestImplies(t *testing.T) {
	rng, settings := rand.New(rand.NewPCG(1, 2)), types.DefaultSettings()
	var condition func(depth int) expr.Expr
	condition = func(depth int) expr.Expr {
		column := &expr.ColumnRef{Ordinal: rng.IntN(2), T: types.Int4}
		switch n := rng.IntN(6); {
		case n == 0:
			return &expr.IsNull{Arg: column, Not: rng.IntN(2) == 0}
		case n == 1 && depth > 0:
			return &expr.BoolOp{Op: expr.And, Args: []expr.Expr{condition(depth - 1), condition(depth - 1)}}
		case n == 2 && depth > 0:
			return &expr.BoolOp{Op: expr.Or, Args: []expr.Expr{condition(depth - 1), condition(depth - 1)}}
		}
		operator := []string{"<", "<=", "=", "<>", ">=", ">"}[rng.IntN(6)]
		e, err := builtins.Registry().Compare(settings, operator, column, expr.NewConst(types.Int4, types.NewInt(1+rng.Int64N(2))))
		require.NoError(t, err)
		return e
	}
	values := []types.Datum{types.Null, types.NewInt(0), types.NewInt(1), types.NewInt(2), types.NewInt(3)}
	ec := expr.NewEvalContext(t.Context(), settings)
	holds := func(e expr.Expr, row types.Row) bool {
		d, err := e.Eval(ec, row)
		require.NoError(t, err)
		return !d.IsNull() && d.Bool()
	}
	found := 0
	for range 5000 {
		cond, pred := condition(2), condition(2)
		if !Implies(cond, pred) {
			continue
		}
		found++
		for _, a := range values {
			for _, b := range values {
				row := types.Row{a, b}
				require.True(t, !holds(cond, row) || holds(pred, row), "%s does not imply %s for %v", expr.Key(cond), expr.Key(pred), row)
			}
		}
	}
	require.Greater(t, found, 100)
}
