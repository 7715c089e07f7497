package verify

// These tests plant one fault in each plan. The tests of the optimizer show that the verifier accepts correct plans.

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// builder makes nodes with one column, and numbers them.
type builder struct{ nodes int }

func (b *builder) base(t *types.T) plan.PhysBase {
	b.nodes++
	return plan.PhysBase{ID: b.nodes - 1, Cols: []plan.PhysCol{{Name: "c", T: t}}}
}

func (b *builder) value(e expr.Expr) plan.PhysNode {
	return &plan.PValues{PhysBase: b.base(e.Type()), Rows: [][]expr.Expr{{e}}}
}

// project evaluates e over a row with one integer.
func (b *builder) project(e expr.Expr) plan.PhysNode {
	return &plan.PProject{PhysBase: b.base(e.Type()), Input: b.value(one), Exprs: []expr.Expr{e}}
}

func (b *builder) union(inputs ...plan.PhysNode) plan.PhysNode {
	return &plan.PAppend{PhysBase: b.base(types.Int4), Inputs: inputs}
}

func (b *builder) memoize(input plan.PhysNode, keys ...expr.Expr) plan.PhysNode {
	return &plan.PMemoize{PhysBase: b.base(types.Int4), Input: input, Keys: keys}
}

// scalar returns a subquery with the ID 0.
func scalar(n plan.PhysNode, correlated bool) expr.Expr {
	return &expr.Subquery{Kind: expr.SubScalar, T: types.Int4, Plan: &plan.Subplan{Phys: n}, Correlated: correlated}
}

var (
	one   = expr.NewConst(types.Int4, types.NewInt(1))
	outer = &expr.OuterRef{Level: 1, T: types.Int4, Name: "x"}
)

func TestPlantedFaults(t *testing.T) {
	for name, c := range map[string]struct {
		root func(b *builder) plan.PhysNode
		// want is a part of the complaint, or empty for a correct plan.
		want string
	}{
		"cached correlated subquery": {
			root: func(b *builder) plan.PhysNode { return b.project(scalar(b.memoize(b.value(outer), outer), true)) },
		},
		"uncorrelated subquery with two readers": {
			root: func(b *builder) plan.PhysNode {
				s := scalar(b.value(one), false)
				return b.union(b.project(s), b.project(s))
			},
		},
		"missing column": {
			func(b *builder) plan.PhysNode { return b.project(&expr.ColumnRef{Ordinal: 1, T: types.Int4}) },
			"no column 1",
		},
		"column of another type": {
			func(b *builder) plan.PhysNode { return b.project(&expr.ColumnRef{T: types.Text}) },
			"column 0 has type",
		},
		"shared node": {
			func(b *builder) plan.PhysNode {
				n := b.value(one)
				return b.union(n, n)
			},
			"occurs twice",
		},
		"correlated subquery with two readers": {
			func(b *builder) plan.PhysNode {
				s := scalar(b.value(outer), true)
				return b.union(b.project(s), b.project(s))
			},
			"also runs the correlated subquery",
		},
		"two plans for one ID": {
			func(b *builder) plan.PhysNode {
				return b.union(b.project(scalar(b.value(outer), true)), b.project(scalar(b.value(outer), true)))
			},
			"two subqueries have the ID",
		},
		"stored result that depends on the outer row": {
			func(b *builder) plan.PhysNode { return b.project(scalar(b.value(outer), false)) },
			"x refers to outer row 1 of 0",
		},
		"cache without its key": {
			func(b *builder) plan.PhysNode { return b.project(scalar(b.memoize(b.value(outer)), true)) },
			"x is not a key of the cache",
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := new(builder)
			p := &plan.Physical{Root: c.root(b), Subqueries: 1}
			p.Nodes = b.nodes
			if c.want == "" {
				Plan(p)
				return
			}
			defer func() { require.Contains(t, fmt.Sprint(recover()), c.want) }()
			Plan(p)
		})
	}
}
