// Package verify checks the consistency of physical plans. The optimizer calls it for each plan in tests, so a wrong plan fails
// even if the data of the test would hide its effect.
//
// It checks these rules:
//
//   - Each reference to a column, also of an outer row, has a source of the same type. The source has a value (see
//     plan.PTableScan.Unread).
//   - The columns of each node have the types that the node computes.
//   - No two operators share state. Each node occurs once. A subquery's ID has one plan. A correlated subquery or WITH query has one
//     reader.
//   - A stored result depends on no outer row, except through the keys of its cache.
package verify

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Plan panics with a string at the first violation in a plan, as the optimizer does for other inconsistencies.
func Plan(p *plan.Physical) {
	v := &verifier{plan: p, nodes: map[int]bool{}, subqueries: map[int]use{}, ctes: map[*plan.PCTE]bool{}, checked: map[expr.Expr]bool{}}
	v.node(p.Root)
	for _, c := range p.CTEs {
		if c.Modifies {
			v.cte(c)
		}
	}
}

// row describes the values of a row.
type row []column

type column struct {
	t *types.T
	// unread says that the column has no value.
	unread bool
}

// use is the first use of a subquery's ID.
type use struct {
	plan, reader plan.PhysNode
	kind         expr.SubqueryKind
}

// cache is a PMemoize whose input is being verified. keys are the outer columns that it may read, as indexes in verifier.outer
// and ordinals.
type cache struct {
	depth int
	keys  map[[2]int]bool
}

type verifier struct {
	plan *plan.Physical
	// at is the node that is being verified. outer are its outer rows, the nearest last.
	at     plan.PhysNode
	outer  []row
	caches []cache

	nodes      map[int]bool
	subqueries map[int]use
	ctes       map[*plan.PCTE]bool
	checked    map[expr.Expr]bool
}

func (v *verifier) require(ok bool, format string, args ...any) {
	if !ok {
		panic(fmt.Sprintf("invalid plan: %T: %s", v.at, fmt.Sprintf(format, args...)))
	}
}

func rowOf(ts ...*types.T) row {
	r := make(row, len(ts))
	for i, t := range ts {
		r[i].t = t
	}
	return r
}

// sameType reports whether a value of one type is valid for the other. Modifiers, domains and casts without a function do not change
// a value.
func sameType(a, b *types.T) bool {
	a, b = a.Basic(), b.Basic()
	if a.OID == b.OID || a.OID == types.OIDUnknown || b.OID == types.OIDUnknown {
		return true
	}
	if a.IsArray() && b.IsArray() {
		return sameType(a.Elem, b.Elem)
	}
	fn, _, ok := types.FindCast(a, b)
	return a.Family == b.Family && (ok && fn == nil || a.Family == types.FamRecord)
}

// column checks that a row has a value at a position. t is the expected type, or nil for any.
func (v *verifier) column(r row, at int, t *types.T) {
	v.require(at >= 0 && at < len(r), "no column %d in a row of %d", at, len(r))
	v.require(!r[at].unread, "column %d has no value", at)
	v.require(t == nil || sameType(r[at].t, t), "column %d has type %v, not %v", at, r[at].t, t)
}

// pick returns the columns of a row at some positions.
func (v *verifier) pick(r row, positions []int) row {
	out := make(row, len(positions))
	for i, at := range positions {
		v.require(at >= 0 && at < len(r), "no column %d in a row of %d", at, len(r))
		out[i] = r[at]
	}
	return out
}

// same checks that a row has values of exactly the given types.
func (v *verifier) same(r row, ts []*types.T) {
	v.require(len(r) == len(ts), "%d columns instead of %d", len(r), len(ts))
	for i, t := range ts {
		v.column(r, i, t)
	}
}

// exprs checks expressions over a row, and returns the row of their results. It skips nil.
func (v *verifier) exprs(r row, es ...expr.Expr) (results row) {
	for _, e := range es {
		if e == nil {
			continue
		}
		v.checked[e] = true
		results = append(results, column{t: e.Type()})
		expr.Walk(e, func(e expr.Expr) bool {
			switch e := e.(type) {
			case *expr.ColumnRef:
				v.column(r, e.Ordinal, e.T)
			case *expr.OuterRef:
				v.outerRef(e)
			case *expr.Subquery:
				v.subquery(r, e)
			}
			return true
		})
	}
	return results
}

func (v *verifier) outerRef(e *expr.OuterRef) {
	at := len(v.outer) - e.Level
	v.require(e.Level > 0 && at >= 0, "%s refers to outer row %d of %d", e.Name, e.Level, len(v.outer))
	v.column(v.outer[at], e.Ordinal, e.T)
	for _, c := range v.caches {
		v.require(at >= c.depth || c.keys[[2]int{at, e.Ordinal}], "%s is not a key of the cache above it", e.Name)
	}
}

func (v *verifier) subquery(r row, s *expr.Subquery) {
	n := s.Plan.(*plan.Subplan).Phys
	v.require(n != nil && s.ID >= 0 && s.ID < v.plan.Subqueries, "subquery %d has not been planned", s.ID)
	first, seen := v.subqueries[s.ID]
	switch {
	case seen:
		v.require(first.plan == n && first.kind == s.Kind, "two subqueries have the ID %d", s.ID)
		v.require(!s.Correlated || first.reader == v.at, "%T also runs the correlated subquery %d", first.reader, s.ID)
	case s.Correlated:
		v.subqueries[s.ID] = use{n, v.at, s.Kind}
		v.result(s, v.below(r, n))
	default:
		v.subqueries[s.ID] = use{n, v.at, s.Kind}
		v.result(s, v.alone(n))
	}
	if s.Test != nil {
		v.require(!plan.HasSubquery(s.Test), "the test of subquery %d hides another one", s.ID)
		var left row
		for _, e := range s.Left {
			left = append(left, column{t: e.Type()})
		}
		v.exprs(append(left, rowOf(n.Phys().Types()...)...), s.Test)
	}
}

// result checks the rows of a subquery.
func (v *verifier) result(s *expr.Subquery, r row) {
	switch s.Kind {
	case expr.SubExists:
	case expr.SubScalar:
		v.same(r, []*types.T{s.T})
	default:
		v.same(r, make([]*types.T, len(s.Plan.(*plan.Subplan).Cols)))
	}
}

// below checks a plan that runs for each outer row r.
func (v *verifier) below(r row, n plan.PhysNode) row {
	v.outer = append(v.outer, r)
	defer func() { v.outer = v.outer[:len(v.outer)-1] }()
	return v.node(n)
}

// alone checks a plan whose result is stored for all outer rows.
func (v *verifier) alone(n plan.PhysNode) row {
	defer func(outer []row, caches []cache) { v.outer, v.caches = outer, caches }(v.outer, v.caches)
	v.outer, v.caches = nil, nil
	return v.node(n)
}

func (v *verifier) cte(c *plan.PCTE) {
	if v.ctes[c] {
		v.require(!c.Correlated, "the correlated query %s has two readers", c.Name)
		return
	}
	v.ctes[c] = true
	check := v.alone
	if c.Correlated {
		check = v.node
	}
	for _, n := range []plan.PhysNode{c.Plan, c.Rec} {
		if n == nil {
			continue
		}
		if r := check(n); len(c.Types) > 0 {
			v.same(r, c.Types)
		}
	}
}

// node checks a plan and returns its row.
func (v *verifier) node(n plan.PhysNode) row {
	defer func(at plan.PhysNode) { v.at = at }(v.at)
	v.at = n
	b := n.Phys()
	v.require(b.ID < v.plan.Nodes && !v.nodes[b.ID], "node %d occurs twice", b.ID)
	v.nodes[b.ID] = true
	r := slices.Clone(v.compute(n))
	plan.EachPhysExpr(n, func(e expr.Expr) { v.require(v.checked[e], "the verifier omits an expression %T", e) })
	v.require(len(r) == len(b.Cols), "computes %d columns instead of %d", len(r), len(b.Cols))
	for i, c := range b.Cols {
		v.require(sameType(r[i].t, c.T), "computes %v for column %s of type %v", r[i].t, c.Name, c.T)
		r[i].t = c.T
	}
	return r
}

// compute checks the expressions and inputs of a node, and returns the row that they give.
func (v *verifier) compute(n plan.PhysNode) row {
	declared := rowOf(n.Phys().Types()...)
	switch n := n.(type) {
	case *plan.PTableScan:
		return v.scan(n, declared)
	case *plan.PVirtualScan:
		v.exprs(nil, append(slices.Clip(n.Values), n.Array)...)
		v.exprs(declared, n.Filter...)
		return stored(n.Rel.Cols(), n.Ords, declared)
	case *plan.PValues:
		for _, values := range n.Rows {
			v.same(v.exprs(nil, values...), n.Types())
		}
	case *plan.PFuncScan:
		v.funcs(nil, n.Funcs)
	case *plan.PProjectSet:
		in := v.node(n.Input)
		v.funcs(in, n.Funcs)
		return append(in, declared[min(len(in), len(declared)):]...)
	case *plan.PFilter:
		in := v.node(n.Input)
		if n.Once {
			v.exprs(nil, n.Conds...)
		} else {
			v.exprs(in, n.Conds...)
		}
		return in
	case *plan.PProject:
		return v.project(v.node(n.Input), n.Exprs)
	case *plan.PHashJoin:
		l, r := v.node(n.Left), v.node(n.Right)
		v.keys(v.exprs(l, n.LeftKeys...), v.exprs(r, n.RightKeys...))
		return v.join(n.Kind, l, r, n.On, n.Out)
	case *plan.PMergeJoin:
		l, r := v.node(n.Left), v.node(n.Right)
		v.keys(v.exprs(l, n.LeftKeys...), v.exprs(r, n.RightKeys...))
		return v.join(n.Kind, l, r, n.On, n.Out)
	case *plan.PNestLoop:
		l := v.node(n.Left)
		if n.Lateral {
			return v.join(n.Kind, l, v.below(l, n.Right), n.On, n.Out)
		}
		return v.join(n.Kind, l, v.node(n.Right), n.On, n.Out)
	case *plan.PLookupJoin:
		l := v.node(n.Left)
		v.exprs(l, n.Keys...)
		return v.join(n.Kind, l, stored(n.Table.Columns, n.Ords, rowOf((&plan.PhysBase{Cols: n.RightCols}).Types()...)), n.On, n.Out)
	case *plan.PMemoize:
		return v.memoize(n)
	case *plan.PAggregate:
		in := v.node(n.Input)
		out := v.exprs(in, n.Keys...)
		for i := range n.Aggs {
			out = append(out, v.call(in, &n.Aggs[i]))
		}
		if n.GroupingID {
			out = append(out, declared[len(declared)-1])
		}
		v.exprs(out, n.Having...)
		return out
	case *plan.PWindow:
		out := v.node(n.Input)
		in := slices.Clip(out)
		v.columns(in, n.Partition)
		v.order(in, n.OrderBy)
		for _, f := range n.Funcs {
			v.exprs(nil, f.Offset[:]...)
			out = append(out, v.call(in, f.Call))
		}
		return out
	case *plan.PSort:
		v.exprs(nil, n.LimitCount, n.LimitOffset)
		return v.order(v.node(n.Input), n.Keys)
	case *plan.PLimit:
		v.exprs(nil, n.Count, n.Offset)
		return v.order(v.node(n.Input), n.TieKeys)
	case *plan.PDistinct:
		return v.columns(v.node(n.Input), n.On)
	case *plan.PAppend:
		for _, in := range n.Inputs {
			v.same(v.node(in), n.Types())
		}
		if n.Prune != nil {
			v.require(len(n.Prune.At) == len(n.Inputs), "prunes %d of %d inputs", len(n.Prune.At), len(n.Inputs))
			for _, c := range n.Prune.Conds {
				v.exprs(nil, append(slices.Clip(c.Values), c.Array)...)
			}
		}
		v.order(declared, n.Order)
	case *plan.PSetOp:
		v.same(v.node(n.Left), n.Types())
		v.same(v.node(n.Right), n.Types())
	case *plan.PCTEScan:
		v.cte(n.CTE)
		return rowOf(n.CTE.Types...)
	case *plan.PWorkTable:
		return rowOf(n.CTE.Types...)
	case *plan.PLockRows:
		return v.lockRows(n)
	default:
		return v.write(n, v.node(n.Kids()[0]))
	}
	return declared
}

// stored returns the row with the columns of a relation at some ordinals. declared provides the types of columns that the relation
// lacks.
func stored(cols []catalog.Column, ords []int, declared row) row {
	out := make(row, len(ords))
	for i, ord := range ords {
		switch {
		case ord >= 0:
			out[i].t = cols[ord].Type
		case i < len(declared):
			out[i] = declared[i]
		}
	}
	return out
}

func (v *verifier) scan(n *plan.PTableScan, declared row) row {
	r := stored(n.Table.Columns, n.Ords, declared)
	v.exprs(r, n.Filter...)
	if b := n.Bounds; b != nil {
		b.EachValue(func(e expr.Expr) { v.exprs(nil, e) })
		if b.Keys != nil {
			b.Keys.Map(func(e expr.Expr) expr.Expr { v.exprs(nil, e); return e })
			v.exprs(rowOf((&plan.PhysBase{Cols: b.AnsweredCols}).Types()...), b.Answered...)
		}
		if b.Sample != nil {
			v.exprs(rowOf(n.Table.Column(n.Table.Primary.Columns[0].Num).Type), b.Sample.Test)
		}
		if b.Near != nil {
			v.exprs(r, b.Near.Distance)
		}
	}
	for i, unread := range n.Unread {
		r[i].unread = unread
	}
	return r
}

// project returns the results of a projection. It may pass on a column without a value.
func (v *verifier) project(in row, es []expr.Expr) (out row) {
	for _, e := range es {
		if ref, ok := e.(*expr.ColumnRef); ok && v.pick(in, []int{ref.Ordinal})[0].unread {
			v.checked[e] = true
			out = append(out, in[ref.Ordinal])
			continue
		}
		out = append(out, v.exprs(in, e)...)
	}
	return out
}

func (v *verifier) funcs(r row, funcs []plan.PFunc) {
	for _, f := range funcs {
		v.exprs(r, f.Call)
	}
}

func (v *verifier) call(r row, c *plan.AggCall) column {
	c.EachExpr(func(e expr.Expr) { v.exprs(r, e) })
	return column{t: c.Call.T}
}

// keys checks that the keys of a join can be compared.
func (v *verifier) keys(l, r row) {
	v.require(slices.EqualFunc(l, r, func(a, b column) bool { return a.t.Family == b.t.Family }), "the keys of the sides differ")
}

func (v *verifier) join(kind plan.JoinKind, l, r row, on []expr.Expr, out []int) row {
	both := slices.Concat(l, r)
	v.exprs(both, on...)
	if kind == plan.SemiJoin || kind == plan.AntiJoin {
		return v.pick(l, out)
	}
	return v.pick(both, out)
}

// columns checks that r has values at some positions, and returns it.
func (v *verifier) columns(r row, positions []int) row {
	for _, at := range positions {
		v.column(r, at, nil)
	}
	return r
}

// order is like columns for sort keys.
func (v *verifier) order(r row, keys []plan.POrder) row {
	for _, k := range keys {
		v.column(r, k.Ord, nil)
	}
	return r
}

func (v *verifier) memoize(n *plan.PMemoize) row {
	v.exprs(nil, n.Keys...)
	c := cache{depth: len(v.outer), keys: map[[2]int]bool{}}
	for _, k := range n.Keys {
		if ref, ok := k.(*expr.OuterRef); ok {
			c.keys[[2]int{len(v.outer) - ref.Level, ref.Ordinal}] = true
		}
	}
	v.caches = append(v.caches, c)
	defer func() { v.caches = v.caches[:len(v.caches)-1] }()
	return v.node(n.Input)
}
