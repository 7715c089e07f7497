package opt

import (
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// joining holds what all methods for joining two inputs have in common.
type joining struct {
	kind      plan.JoinKind
	on        []expr.Expr
	nullAware bool
	// The equality conds[i] is lk[i] = rk[i]. rest are the other conditions.
	lk, rk, conds, rest []expr.Expr
	rows                float64
	// need are the columns that the nodes above read.
	need plan.ColSet
}

func (o *optimizer) newJoining(kind plan.JoinKind, l, r *phys, on []expr.Expr, need plan.ColSet) *joining {
	j := &joining{kind: kind, on: on, need: need, rows: joinRows(kind, l.rows(), r.rows(), o.est.conjunction(on))}
	j.equiKeys(l, r)
	return j
}

// onlyLeft reports whether the join is a semi or anti join.
func (j *joining) onlyLeft() bool { return j.kind == plan.SemiJoin || j.kind == plan.AntiJoin }

// flipped returns the inner join with exchanged sides.
func (j *joining) flipped() *joining {
	f := *j
	f.lk, f.rk = j.rk, j.lk
	return &f
}

// equiKeys splits the conditions into equalities between the sides and other conditions.
func (j *joining) equiKeys(l, r *phys) {
	side := func(e expr.Expr) int { // 1 is left, 2 right, 0 neither, 3 both
		s := 0
		plan.FreeOf(e, func(id plan.ColID) {
			if l.has(id) {
				s |= 1
			}
			if r.has(id) {
				s |= 2
			}
		})
		return s
	}
	for _, e := range j.on {
		c, ok := plan.Equality(e)
		if ok && c.Args[0].Type().Family == c.Args[1].Type().Family && !expr.Has(c, expr.Immovable) {
			a, b := side(c.Args[0]), side(c.Args[1])
			switch {
			case a == 1 && b == 2:
				j.lk, j.rk, j.conds = append(j.lk, c.Args[0]), append(j.rk, c.Args[1]), append(j.conds, c)
				continue
			case a == 2 && b == 1:
				j.lk, j.rk, j.conds = append(j.lk, c.Args[1]), append(j.rk, c.Args[0]), append(j.conds, c)
				continue
			}
		}
		j.rest = append(j.rest, e)
	}
}

// bestJoin returns the cheapest inner join of two plans.
func (o *optimizer) bestJoin(l, r *phys, rl *leaf, on []expr.Expr, need plan.ColSet) *phys {
	a := (&goal{o: o, fraction: 1}).alternatives(0)
	j := o.newJoining(plan.InnerJoin, l, r, on, need)
	o.joinMethods(a, j, []*phys{l}, []*phys{r}, rl)
	o.mergeJoins(a, j, []*phys{l}, []*phys{r})
	return cheapest(a.list)
}

// joinMethods adds the ways to join one of the plans ls with one of rs, except merge joins (see mergeJoins). rl describes the
// right side if that is a single leaf.
func (o *optimizer) joinMethods(a *alternatives, j *joining, ls, rs []*phys, rl *leaf) {
	l, r := cheapest(ls), cheapest(rs)
	if len(j.lk) > 0 && !(j.nullAware && (len(j.lk) != 1 || len(j.rest) > 0)) {
		for _, l := range ls {
			o.hashJoin(a, j, l, r)
		}
	}
	// A lookup join tests all conditions at once. Conditions that must come after a barrier are tested above the join, which is
	// only possible for an inner join.
	early, late := j.on, []expr.Expr(nil)
	if rl != nil && rl.barrier {
		early, late = partition(j.on, leakproof)
	}
	if rl != nil && rl.virtual {
		if !j.nullAware && (j.kind == plan.InnerJoin || j.kind == plan.LeftJoin) && late == nil {
			if p := o.catalogLookup(j.kind, l, rl, j.on, j.need); p != nil {
				a.add(p)
			}
		}
	} else if rl != nil && rl.whole != nil {
		if !j.nullAware && (j.kind == plan.InnerJoin || j.kind == plan.LeftJoin) {
			if p := o.partitionLookup(j, l, rl); p != nil {
				a.add(p)
			}
		}
	} else if rl != nil && rl.scan != nil && !j.nullAware && j.kind != plan.FullJoin && (late == nil || j.kind == plan.InnerJoin) {
		ways := o.lookups(l, rl, early, j.need)
		for _, w := range ways {
			for _, l := range ls {
				o.lookupJoin(a, j, l, rl, w, late)
			}
		}
		if p := o.firstMatch(j, l, rl, ways); p != nil {
			a.add(p)
		}
	}
	if rl != nil {
		if p := o.searchJoin(j, l, rl); p != nil {
			a.add(p)
		}
	}
	// Do not consider a nested loop if there are equality keys. It would be slightly faster for a few rows, but extremely slow if
	// there are more rows than estimated.
	noKeys := len(j.lk) == 0 || o.cfg.Disable.HashJoin && o.cfg.Disable.MergeJoin
	if len(a.list) == 0 || j.kind != plan.FullJoin && (noKeys || oneAtMost(l.node) || oneAtMost(r.node)) {
		o.nestLoop(a, j, l, r)
	}
	if rl != nil {
		if p := o.secondAttempt(func() *phys { return o.parameterizedJoin(j, l, rl, r.cost()) }); p != nil {
			a.add(p)
		}
	}
}

func (o *optimizer) hashJoin(a *alternatives, j *joining, l, r *phys) {
	startup := r.cost() + r.rows()*costHashBuild + l.base().Startup
	cost := startup + l.cost() - l.base().Startup + l.rows()*costHashProbe + j.rows*costOutRow
	cost = o.perturbCost(cost, l.cost()+r.cost())
	if o.cfg.Disable.HashJoin {
		cost += costDisabled
	}
	order := keptOrder(j.kind, l, j.lk, j.rk)
	if !a.accepts(startup, cost, j.rows, order) {
		return
	}
	node := &plan.PHashJoin{Kind: j.kind, Left: l.node, Right: r.node, NullAware: j.nullAware}
	node.LeftKeys, node.RightKeys = o.lowerAll(j.lk, l.layout()), o.lowerAll(j.rk, r.layout())
	both := concat(l.cols(), r.cols())
	node.KeyConds, node.On = o.lowerAll(j.conds, both), o.lowerAll(j.rest, both)
	node.PhysBase, node.Out = o.joinBase(j, l, r.cols(), startup, cost)
	a.add(&phys{node: node, order: order})
}

func (o *optimizer) nestLoop(a *alternatives, j *joining, l, r *phys) {
	startup := l.base().Startup + r.cost()
	cost := l.cost() + r.cost() + l.rows()*r.rows()*(costCond*float64(1+len(j.on))) + j.rows*costOutRow
	cost = o.perturbCost(cost, l.cost()+r.cost())
	if o.cfg.Disable.NestLoop {
		cost += costDisabled
	}
	order := keptOrder(j.kind, l, j.lk, j.rk)
	if !a.accepts(startup, cost, j.rows, order) {
		return
	}
	node := &plan.PNestLoop{Kind: j.kind, Left: l.node, Right: r.node}
	both := concat(l.cols(), r.cols())
	if j.nullAware && len(j.on) > 0 {
		// For x NOT IN, a comparison that returns NULL also excludes the row.
		node.On = []expr.Expr{&expr.IsTruth{Arg: o.lower(expr.Conjunction(j.on), both), Want: expr.IsFalse, Not: true}}
	} else {
		node.On = o.lowerAll(j.on, both)
	}
	node.PhysBase, node.Out = o.joinBase(j, l, r.cols(), startup, cost)
	a.add(&phys{node: node, order: order})
}

// joinBase returns the PhysBase of a join, and the positions of its columns (see outColumns). r are the columns of the right side.
func (o *optimizer) joinBase(j *joining, l *phys, r []plan.PhysCol, startup, cost float64) (plan.PhysBase, []int) {
	cols, out := outColumns(j.kind, l, r, j.need)
	return o.baseOf(cols, j.rows, startup, cost), out
}

// oneAtMost reports whether a node can never return more than one row. It does not rely on statistics.
func oneAtMost(n plan.PhysNode) bool {
	switch n := n.(type) {
	case *plan.PProject:
		return oneAtMost(n.Input)
	case *plan.PFilter:
		return oneAtMost(n.Input)
	case *plan.PAggregate:
		return n.Strategy == plan.AggPlain && len(n.Sets) == 0
	case *plan.PTableScan:
		return n.Index.Unique && n.SingleKey()
	}
	return false
}

// keysPerBatch estimates the number of keys that are looked up for this number of left rows. Equal keys in a batch are looked up
// once.
func (est *estimator) keysPerBatch(rows float64, keys []expr.Expr) float64 {
	distinct := 1.0
	for _, k := range keys {
		ref, ok := k.(*expr.ColumnRef)
		if !ok {
			return rows
		}
		distinct *= est.distinct(plan.ColID(ref.Ordinal), rows)
	}
	batch := min(rows, types.BatchSize)
	return rows / batch * min(batch, distinct*(1-math.Exp(-batch/distinct)))
}
