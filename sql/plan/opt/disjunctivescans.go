package opt

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// disjunctsMax is the maximum number of conditions in an OR for which disjunctiveScans looks for indexes.
const disjunctsMax = 30

// disjunctiveScans reads a table once for each side of a condition such as a = 1 OR b = 2. Each scan uses an index of its own, and
// leaves out the rows that the previous ones return. It returns nil if best is not more expensive.
func (o *optimizer) disjunctiveScans(n *plan.Scan, conds []expr.Expr, req *request, best *path, rows float64) *phys {
	if !o.applies(rule.DisjunctiveScans) || !o.unlocked {
		return nil
	}
	total := best.cost
	if len(req.order) > 0 && !best.ordered {
		total += sortCost(rows)
	} else if req.limit > 0 {
		total = best.costOfFirst(req.limit, rows)
	}
	for i, c := range conds {
		sides := disjuncts(c)
		if len(sides) < 2 || len(sides) > disjunctsMax || expr.Has(c, expr.Varies) || total < float64(len(sides))*costSeek {
			continue
		}
		if p := o.scanEach(n, slices.Delete(slices.Clone(conds), i, i+1), sides, req, total); p != nil {
			return p
		}
	}
	return nil
}

// disjuncts returns the sides of an OR, or e itself if it is another expression.
func disjuncts(e expr.Expr) []expr.Expr {
	if list, ok := e.(*expr.ScalarArray); ok && list.Op.Compare != expr.CmpEQ { // a single scan serves = ANY
		e = cmp.Or(expandList(list, disjunctsMax), e)
	}
	or, ok := e.(*expr.BoolOp)
	if !ok || or.Op != expr.Or {
		return []expr.Expr{e}
	}
	var out []expr.Expr
	for _, a := range or.Args {
		out = append(out, disjuncts(a)...)
	}
	return out
}

// expandList turns x LIKE ANY ('{a,b}') into x LIKE 'a' OR x LIKE 'b', and ALL into AND. It returns nil unless the operator is built in,
// and the array is a constant with 1 to limit elements. It leaves NULL out of an OR, so the result may be false where e is NULL.
func expandList(e *expr.ScalarArray, limit int) expr.Expr {
	list, ok := e.Right.(*expr.Const)
	if !ok || list.Value.IsNull() || e.Op.Fn.Routine != nil || list.Value.ArrayLen() == 0 || list.Value.ArrayLen() > limit {
		return nil
	}
	out := &expr.BoolOp{Op: expr.Or}
	if e.All {
		out.Op = expr.And
	}
	for d := range list.Value.ArrayElems() {
		if d.IsNull() {
			if e.All {
				return nil
			}
			continue
		}
		args := []expr.Expr{e.Left, expr.NewConst(list.T.Basic().Elem, d)}
		out.Args = append(out.Args, &expr.Call{Op: e.Op, Fn: e.Op.Fn, T: types.Bool, Collation: e.Collation, Args: args})
	}
	switch len(out.Args) {
	case 0:
		return nil
	case 1:
		return out.Args[0]
	}
	return out
}

// scanEach returns the scans for the sides of an OR. The rows of each also satisfy conds. It returns nil if a side has no index, or
// if the scans cost more than the given limit.
func (o *optimizer) scanEach(n *plan.Scan, conds, sides []expr.Expr, req *request, limit float64) *phys {
	cols, _ := o.scanCols(n.Rel, req.cols)
	items := o.passAll(cols)
	all := req.all()
	node := &plan.PAppend{}
	rows, cost := 0.0, 0.0
	for i, side := range sides {
		own := append(slices.Clone(conds), expr.Conjuncts(side)...)
		for _, earlier := range sides[:i] {
			own = append(own, &expr.IsTruth{Arg: earlier, Want: expr.IsTrue, Not: true})
		}
		expected := max(o.est.tableRows(n.Rel)*o.est.conjunction(own[:len(own)-i]), 1)
		best := o.choosePath(o.paths(n, own, all), expected, all)
		if best.bounds == nil {
			return nil
		}
		p := o.partitionRow(o.scanPath(n, own, best, expected, all), items, false)
		node.Inputs = append(node.Inputs, p.node)
		rows += p.rows()
		cost += p.cost()
		if cost >= limit {
			return nil
		}
	}
	if len(req.order) > 0 && cost+sortCost(rows) >= limit {
		return nil
	}
	node.PhysBase = o.baseOf(cols, rows, 0, cost)
	return &phys{node: node}
}

// listedValues derives lists of values from an OR with too many sides for a scan each. For example, (a, b) IN ((1, 2), (3, 4), ...)
// implies a IN (1, 3, ...) and b IN (2, 4, ...). cond is the number of the condition, which must still be tested.
func (im *indexMatcher) listedValues(rel *plan.Relation, or *expr.BoolOp, cond int) []sarg {
	if len(or.Args) <= disjunctsMax || len(expr.Conjuncts(or.Args[0])) < 2 || !im.applies(rule.DisjunctiveScans) {
		return nil
	}
	var lists []sarg
	type listed struct {
		ord   int
		value string
	}
	seen := map[listed]bool{}
	for i, side := range or.Args {
		im.step(100)
		own := slices.DeleteFunc(im.sargs(rel, expr.Conjuncts(side)), func(s sarg) bool { return s.op != expr.CmpEQ || s.values == nil })
		if i == 0 {
			for _, s := range own {
				if bestEqual(lists, s.ord) == nil {
					lists = append(lists, sarg{ord: s.ord, op: expr.CmpEQ, cond: cond, values: []expr.Expr{}})
				}
			}
		}
		lists = slices.DeleteFunc(lists, func(l sarg) bool { return bestEqual(own, l.ord) == nil })
		if len(lists) == 0 {
			return nil
		}
		for k := range lists {
			l := &lists[k]
			for _, v := range bestEqual(own, l.ord).values {
				if key := (listed{l.ord, expr.Key(v)}); !seen[key] {
					seen[key] = true
					l.values = append(l.values, v)
				}
			}
		}
	}
	return lists
}
