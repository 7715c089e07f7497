package opt

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// hashedRunsMax limits the cost of a hashed EXISTS, in complete runs of the correlated query. A LIMIT may need far fewer runs than
// estimated.
const hashedRunsMax = 20

// lowerFor is like lowerAll for expressions that will be evaluated for the given number of rows.
func (o *optimizer) lowerFor(rows float64, es []expr.Expr, lay layout) []expr.Expr {
	defer o.evaluating(rows)()
	return o.lowerAll(es, lay)
}

// evaluating sets o.evaluations, and returns the function that restores it.
func (o *optimizer) evaluating(rows float64) (restore func()) {
	before := o.evaluations
	o.evaluations = rows
	return func() { o.evaluations = before }
}

// hashedExists lowers EXISTS (SELECT FROM b WHERE b.k = a.k) as a.k IN (SELECT k FROM b), without NULLs. This query runs only once, and the
// executor finds its rows by their hashes. root is the normalized query of s, and each is its plan for one outer row. hashedExists
// returns nil if the query has another form, or if running it for each of the rows is cheaper.
func (o *optimizer) hashedExists(s *expr.Subquery, root plan.Node, each *phys, rows float64, lay layout) expr.Expr {
	if s.Kind != expr.SubExists || rows < decorrelateRows || !o.applies(rule.HashedExists) || plan.PhysTraits(each.node).Any(expr.Unrepeatable) {
		return nil
	}
	outer := plan.FreeColumns(root)
	query, equalities, ok := o.rules.pullCorrelated(stripForExists(root), outer)
	if !ok || len(equalities) == 0 {
		return nil
	}
	// NULLs have no partners. The executor would compare them with all rows.
	var innerKeys, tests []expr.Expr
	cols := plan.ColSet{}
	for _, e := range equalities {
		c, ok := plan.Equality(e)
		if !ok || !leakproof(c) || c.Args[0].Type().Family != c.Args[1].Type().Family {
			return nil
		}
		in, out := c.Args[0], c.Args[1]
		if plan.Mentions(in, outer) {
			in, out = out, in
		}
		ref, ok := stripRelabel(in).(*expr.ColumnRef)
		if !ok || plan.Mentions(in, outer) || !plan.Is[*expr.ColumnRef](stripRelabel(out)) {
			return nil
		}
		cols.Add(plan.ColID(ref.Ordinal))
		innerKeys, tests = append(innerKeys, &expr.IsNull{Arg: in, Not: true}), append(tests, &expr.IsNull{Arg: out, Not: true})
	}
	ids := slices.Sorted(maps.Keys(cols))
	in := &expr.Subquery{Kind: expr.SubAny, T: types.Bool, Test: expr.Conjunction(equalities),
		Plan: &plan.Subplan{Root: &plan.Distinct{Input: filter(query, innerKeys), On: ids}, Cols: ids, Normal: true}}
	var lowered expr.Expr
	all := o.secondAttempt(func() *phys {
		lowered = o.lowerCopy(in, subqueryKey{s.ID, s.Plan.(*plan.Subplan)}, lay)
		return &phys{node: lowered.(*expr.Subquery).Plan.(*plan.Subplan).Phys}
	})
	loops := rows * (costRun + each.costOfFirst(max(missingShare*each.rows(), 1)))
	if all == nil || all.cost() > min(loops, hashedRunsMax*each.cost()) {
		return nil
	}
	return expr.Conjunction(append(o.lowerAll(tests, lay), lowered))
}
