package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// normalize rewrites a logical tree and pushes conds down as far as possible. The result has the same columns, and only rows that
// satisfy conds.
func (nz *normalizer) normalize(n plan.Node, conds []expr.Expr) plan.Node {
	nz.step(100)
	conds = nz.split(conds)
	if len(conds) > 0 && !nz.pushesDown(n) {
		return filter(nz.normalize(n, nil), conds)
	}
	switch n := nz.inlineQueries(n).(type) {
	case *plan.Filter:
		if n.Barrier {
			return nz.normalizeBarrier(n, conds)
		}
		return nz.normalizeFilter(n, conds)
	case *plan.Project:
		return nz.normalizeProject(n, conds)
	case *plan.Join:
		return nz.normalizeJoin(n, conds)
	case *plan.Aggregate:
		return nz.normalizeAggregate(n, conds)
	case *plan.SetOp:
		return nz.normalizeSetOp(n, conds)
	case *plan.Sort:
		c := *n
		c.Input = nz.switchKeys(nz.normalize(n.Input, conds), n.Keys)
		return &c
	case *plan.Distinct:
		on := plan.SetOf(n.On)
		below, above := partition(conds, func(e expr.Expr) bool { return within(e, on, n.Input) })
		c := *n
		c.Input = nz.normalize(n.Input, below)
		return filter(&c, above)
	case *plan.ProjectSet:
		own := plan.ColSet{}
		for _, it := range n.Items {
			own.Add(it.Cols...)
		}
		below, above := partition(conds, func(e expr.Expr) bool { return !plan.Mentions(e, own) })
		c := plan.MapExprs(n, nz.fold).(*plan.ProjectSet)
		c.Input = nz.normalize(n.Input, below)
		return filter(c, above)
	case *plan.Window:
		// A condition on the PARTITION BY columns removes complete partitions, so it can be tested below the window functions.
		part := plan.ColSet{}
		for _, p := range n.Partition {
			if ref, ok := p.(*expr.ColumnRef); ok {
				part.Add(plan.ColID(ref.Ordinal))
			}
		}
		below, above := partition(conds, func(e expr.Expr) bool { return within(e, part, n) })
		c := plan.MapExprs(n, nz.fold).(*plan.Window)
		c.Input = nz.normalize(n.Input, below)
		return filter(nz.rowNumberLimit(c, above), above)
	case *plan.Limit:
		if p := nz.lateSubqueries(n); p != nil {
			return filter(p, conds)
		}
	case *plan.LockRows:
		// Test conditions before locking, to avoid locking rows that are dropped later.
		below, above := partition(conds, expr.Immovable.NotIn)
		c := *n
		c.Input = nz.normalize(n.Input, below)
		return filter(&c, above)
	case *plan.CTEScan:
		if in := nz.inlineWith(n); in != nil {
			return nz.normalize(in, conds)
		}
		return filter(n, conds)
	}
	n = plan.MapInputs(n, func(in plan.Node) plan.Node { return nz.normalize(in, nil) })
	return filter(plan.MapExprs(n, nz.fold), conds)
}

// fold evaluates constant expressions, also in subqueries. If that fails, the statement fails only if the final plan needs the
// value (see lower).
func (nz *normalizer) fold(e expr.Expr) expr.Expr {
	e = expr.Transform(e, func(e expr.Expr) expr.Expr {
		s, ok := e.(*expr.Subquery)
		if !ok {
			return e
		}
		sp := s.Plan.(*plan.Subplan)
		if sp.Normal {
			return e
		}
		c := *s
		c.Plan = &plan.Subplan{Root: nz.normalize(sp.Root, nil), Cols: sp.Cols, Normal: true}
		if c.Test != nil {
			c.Test = nz.fold(c.Test)
		}
		return &c
	})
	e, failed, err := expr.Fold(nz.cfg.Eval, e)
	if err != nil {
		panic(sqlstate.From(err)) // Optimize recovers
	}
	nz.constantsFail = nz.constantsFail || failed
	return e
}

// foldIndexes folds the expressions and predicates of a relation's indexes, so that they match those of the query. It calls no user-defined
// function, because the statement may not use the index at all.
func (nz *normalizer) foldIndexes(r *plan.Relation) {
	for id, e := range r.IndexPredicates {
		r.IndexPredicates[id] = nz.foldBuiltins(e)
	}
	for id, keys := range r.IndexExprs {
		r.IndexExprs[id] = plan.MapAll(keys, nz.foldBuiltins)
	}
}

// foldBuiltins folds the parts of e that call no user-defined code. e may be nil.
func (nz *normalizer) foldBuiltins(e expr.Expr) expr.Expr {
	switch {
	case e == nil:
	case !expr.Has(e, expr.CallsUserCode):
		if folded, _, err := expr.Fold(nz.cfg.Eval, e); err == nil {
			return folded
		}
	case len(e.Children()) > 0:
		return e.WithChildren(plan.MapAll(e.Children(), nz.foldBuiltins))
	}
	return e
}

// split folds conditions, splits conjunctions and drops conditions that are always true.
func (nz *normalizer) split(conds []expr.Expr) []expr.Expr {
	var out []expr.Expr
	for _, c := range conds {
		for _, e := range expr.Conjuncts(nz.dateComparisons(nz.switched(nz.fold(c)))) {
			if k, ok := e.(*expr.Const); ok && k.Value.Bool() {
				continue
			}
			if b, ok := e.(*expr.BoolOp); ok && b.Op == expr.And {
				out = append(out, nz.split(b.Args)...)
				continue
			}
			if r := nz.commonConjuncts(e); r != nil {
				out = append(out, r...)
				continue
			}
			out = append(out, e)
		}
	}
	return out
}

func filter(n plan.Node, conds []expr.Expr) plan.Node {
	if len(conds) == 0 {
		return n
	}
	if f, ok := n.(*plan.Filter); ok {
		if f.Barrier {
			own, above := partition(conds, leakproof)
			if len(own) > 0 {
				f = &plan.Filter{Input: f.Input, Conds: append(f.Conds[:len(f.Conds):len(f.Conds)], own...), Barrier: true}
			}
			if len(above) == 0 {
				return f
			}
			return &plan.Filter{Input: f, Conds: above}
		}
		return &plan.Filter{Input: f.Input, Conds: append(f.Conds[:len(f.Conds):len(f.Conds)], conds...)}
	}
	return &plan.Filter{Input: n, Conds: conds}
}

func partition(es []expr.Expr, pred func(expr.Expr) bool) (yes, no []expr.Expr) {
	for _, e := range es {
		if pred(e) {
			yes = append(yes, e)
		} else {
			no = append(no, e)
		}
	}
	return yes, no
}

// within reports whether e may be moved below n, which groups rows by cols. e must have one result for each group.
func within(e expr.Expr, cols plan.ColSet, n plan.Node) bool {
	if expr.Has(e, expr.Varies|expr.SeesImage) {
		return false
	}
	produced := plan.ColumnsOf(n)
	ok := true
	plan.FreeOf(e, func(id plan.ColID) {
		if produced.Has(id) && !cols.Has(id) {
			ok = false
		}
	})
	return ok
}

func (nz *normalizer) normalizeFilter(n *plan.Filter, conds []expr.Expr) plan.Node {
	// Put the conditions from above last. They may fail for rows that the conditions of a view exclude.
	all := append(nz.split(n.Conds), conds...)
	in := n.Input
	var rest []expr.Expr
	for _, c := range all {
		if j := nz.unnestSubquery(in, c); j != nil {
			in = j
			continue
		}
		rest = append(rest, c)
	}
	rest, in = nz.scalarJoins(in, rest)
	return nz.normalize(in, rest)
}

func (nz *normalizer) normalizeJoin(n *plan.Join, conds []expr.Expr) plan.Node {
	if n.Kind == plan.RightJoin {
		c := *n
		c.Kind, c.Left, c.Right = plan.LeftJoin, n.Right, n.Left
		return nz.normalizeJoin(&c, conds)
	}
	if once, rest := nz.oneTime(conds, n); len(once) > 0 {
		return filter(nz.normalizeJoin(n, rest), once)
	}
	n = nz.reduceOuterJoin(n, conds)
	left, right := plan.ColumnsOf(n.Left), plan.ColumnsOf(n.Right)
	on := nz.split(n.On)
	kind := n.Kind
	out := &plan.Join{Kind: kind, NullAware: n.NullAware}
	var above, toLeft, toRight []expr.Expr
	only := func(e expr.Expr, other plan.ColSet) bool {
		return !expr.Has(e, expr.Varies) && !plan.Mentions(e, other)
	}
	switch kind {
	case plan.InnerJoin:
		all := append(on, conds...)
		all = append(all, nz.transitiveConditions(all)...)
		for _, e := range all {
			switch {
			case expr.Has(e, expr.Varies):
				above = append(above, e)
			case !plan.Mentions(e, right):
				toLeft = append(toLeft, e)
			case !plan.Mentions(e, left):
				toRight = append(toRight, e)
			case plan.HasSubquery(e):
				above = append(above, e)
			default:
				out.On = append(out.On, e)
			}
		}
	case plan.LeftJoin:
		toLeft, above = partition(conds, func(e expr.Expr) bool { return only(e, right) })
		toRight, out.On = partition(on, func(e expr.Expr) bool { return only(e, left) })
		toRight = append(toRight, nz.impliedConditions(toLeft, out.On, left, right)...)
	case plan.FullJoin:
		out.On, above = on, conds
	case plan.SemiJoin:
		toLeft, above = partition(conds, cheap)
		for _, e := range on {
			switch {
			case only(e, right):
				toLeft = append(toLeft, e)
			case only(e, left):
				toRight = append(toRight, e)
			default:
				out.On = append(out.On, e)
			}
		}
	case plan.AntiJoin:
		toLeft, above = partition(conds, cheap)
		toRight, out.On = partition(on, func(e expr.Expr) bool { return only(e, left) && !n.NullAware })
	}
	out.Left = nz.normalize(n.Left, toLeft)
	out.Right = nz.normalize(n.Right, toRight)
	var res plan.Node = out
	if kind == plan.InnerJoin || kind == plan.LeftJoin {
		res = nz.decorrelateLateral(out, left)
	}
	return filter(res, above)
}

// cheap reports whether a condition should be tested as early as possible. A condition that runs a subquery for each row is
// tested after joins have removed rows.
func cheap(e expr.Expr) bool { return !hasSubqueryCorrelated(e) }

var boolTrue = expr.NewConst(types.Bool, types.True)
