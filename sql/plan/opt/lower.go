package opt

import (
	"fmt"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// layout maps columns to their positions in a row.
type layout map[plan.ColID]int

func layoutOf(cols []plan.PhysCol) layout {
	l := make(layout, len(cols))
	for i, c := range cols {
		if c.ID == plan.NoCol {
			continue
		}
		if _, ok := l[c.ID]; !ok {
			l[c.ID] = i
		}
	}
	return l
}

// positions returns the position of each column, or -1 if it has none.
func (l layout) positions(ids []plan.ColID) []int {
	out := make([]int, len(ids))
	for i, id := range ids {
		out[i] = -1
		if at, ok := l[id]; ok && id != plan.NoCol {
			out[i] = at
		}
	}
	return out
}

// concat returns the layout of a left row followed by a right row.
func concat(l, r []plan.PhysCol) layout {
	out := layoutOf(l)
	for i, c := range r {
		if _, ok := out[c.ID]; !ok && c.ID != plan.NoCol {
			out[c.ID] = len(l) + i
		}
	}
	return out
}

// lower replaces the columns in an expression by positions in a row with the given layout. Columns that are not in the layout
// become references to outer rows. The result for nil is nil.
func (o *optimizer) lower(e expr.Expr, lay layout) expr.Expr {
	if e == nil {
		return nil
	}
	return expr.Transform(e, func(e expr.Expr) expr.Expr {
		switch e := e.(type) {
		case *expr.ColumnRef:
			id := plan.ColID(e.Ordinal)
			if pos, ok := lay[id]; ok {
				return &expr.ColumnRef{Ordinal: pos, T: e.T, Name: e.Name}
			}
			for i := len(o.outer) - 1; i >= 0; i-- {
				if pos, ok := o.outer[i][id]; ok {
					return &expr.OuterRef{Level: len(o.outer) - i, Ordinal: pos, T: e.T, Name: e.Name}
				}
			}
			panic(fmt.Sprintf("opt: column %d (%s) is not produced by any input", id, e.Name))
		case *expr.Subquery:
			return o.lowerSubquery(e, lay)
		}
		if o.constantsFail && o.failure == nil {
			o.failure = expr.ConstantError(o.cfg.Eval, e)
		}
		return e
	})
}

// lowerUnevaluated is like lower, but does not evaluate constant expressions to find their errors.
func (o *optimizer) lowerUnevaluated(e expr.Expr, lay layout) expr.Expr {
	defer func(outer bool) { o.constantsFail = outer }(o.constantsFail)
	o.constantsFail = false
	return o.lower(e, lay)
}

// lowerFolded is like lower for an expression that has not been normalized.
func (o *optimizer) lowerFolded(e expr.Expr, lay layout) expr.Expr {
	if e == nil {
		return nil
	}
	return o.lower(o.rules.fold(e), lay)
}

func (o *optimizer) lowerAll(es []expr.Expr, lay layout) []expr.Expr {
	return plan.MapAll(es, func(e expr.Expr) expr.Expr { return o.lower(e, lay) })
}

// lowerSubquery plans a subquery in an expression over rows with the given layout.
//
// The optimizer copies expressions freely: into each partition, each side of an OR, each alternative and each recheck. The executor
// keeps one state for each ID, so only planSubquery assigns IDs, and each ID has exactly one plan. A correlated plan refers to
// positions in its outer rows, so each copy gets its own. An uncorrelated query must run only once, because it may be volatile. So its
// copies share the first plan.
func (o *optimizer) lowerSubquery(s *expr.Subquery, lay layout) expr.Expr {
	identity := subqueryKey{id: s.ID}
	if s.Correlated {
		identity.query = s.Plan.(*plan.Subplan)
	}
	return o.lowerCopy(s, identity, lay)
}

// subqueryKey identifies the copies of a subquery that return the same rows, provided that they are uncorrelated.
type subqueryKey struct {
	// id is the ID in the logical plan.
	id int
	// query is set if the binder has found outer references. Rules may have replaced them by other constants in each copy.
	query *plan.Subplan
}

// sharedSubquery is the plan of an uncorrelated subquery, and its share of effort.nodes.
type sharedSubquery struct {
	query *expr.Subquery
	nodes int
}

// lowerCopy is lowerSubquery for one of the copies with an identity.
func (o *optimizer) lowerCopy(s *expr.Subquery, identity subqueryKey, lay layout) expr.Expr {
	sp := s.Plan.(*plan.Subplan)
	rows := o.evaluations
	defer o.evaluating(0)()
	known := o.uncorrelated[identity]
	planned := known.query
	if planned != nil && planned.Kind == s.Kind {
		// Each walk over the whole plan visits the shared part once for each copy. So it counts like a copy, which bounds these walks.
		o.countNodes(known.nodes)
	} else {
		root, before := sp.Root, o.effort.nodes
		if !sp.Normal {
			root = o.rules.normalize(root, nil)
		}
		var each *phys
		planned, each = o.planSubquery(s, root, lay)
		if hashed := o.hashedExists(s, root, each, rows, lay); hashed != nil {
			return hashed
		}
		if !planned.Correlated {
			if o.uncorrelated == nil {
				o.uncorrelated = make(map[subqueryKey]sharedSubquery)
			}
			o.uncorrelated[identity] = sharedSubquery{planned, o.effort.nodes - before}
		}
	}
	out := *planned
	if s.Test == nil {
		return &out
	}
	// Test is evaluated over the values that it needs of the outer row, followed by the columns of the subquery.
	own := make(layout, len(sp.Cols))
	for i, id := range sp.Cols {
		own[id] = i
	}
	test := make(layout)
	comparison := o.extractOperands(s.Test, plan.SetOf(sp.Cols), func(id plan.ColID, operand expr.Expr) {
		test[id] = len(out.Left)
		out.Left = append(out.Left, o.lower(operand, lay))
	})
	plan.FreeOf(comparison, func(id plan.ColID) {
		if _, ok := own[id]; ok {
			return
		}
		if _, ok := test[id]; ok {
			return
		}
		test[id] = len(out.Left)
		out.Left = append(out.Left, o.lower(o.md.Ref(id), lay))
	})
	for id, i := range own {
		test[id] = len(out.Left) + i
	}
	out.Test = o.lower(comparison, test)
	return &out
}

// planSubquery returns s with a physical plan and a new ID, but without its comparison. root is the normalized query. each is the plan
// for one outer row, without a cache.
func (o *optimizer) planSubquery(s *expr.Subquery, root plan.Node, lay layout) (planned *expr.Subquery, each *phys) {
	cols := s.Plan.(*plan.Subplan).Cols
	o.outer = append(o.outer, lay)
	if s.Kind == expr.SubExists {
		each = o.plan(root, &request{cols: plan.ColSet{}, limit: 1})
	} else {
		each = o.arrange(o.plan(root, &request{cols: plan.SetOf(cols)}), cols)
	}
	node := o.memoize(each, root, 0, s.Kind == expr.SubExists).node
	o.outer = o.outer[:len(o.outer)-1]
	o.subqueries++
	return &expr.Subquery{
		Kind: s.Kind, T: s.T, ID: o.subqueries - 1, Plan: &plan.Subplan{Cols: cols, Normal: true, Phys: node},
		// A query that reads a working table has another result in each iteration, as if it read an outer row.
		Correlated: len(plan.FreeColumns(root)) > 0 || readsWorkTable(node),
	}, each
}

// extractOperands replaces operands in the comparison with a subquery by new columns, and passes both to define. So a volatile operand
// is evaluated once, and not for each row of the subquery. And no subquery remains in Test, where expr.Walk would miss it. right has
// the columns of the subquery.
func (o *optimizer) extractOperands(e expr.Expr, right plan.ColSet, define func(plan.ColID, expr.Expr)) expr.Expr {
	switch {
	case !expr.Has(e, expr.Immovable):
		return e
	case !plan.Mentions(e, right):
		id := o.md.NewColumn(plan.Column{Name: "?column?", T: e.Type()})
		define(id, e)
		return o.md.Ref(id)
	}
	return e.WithChildren(plan.MapAll(e.Children(), func(e expr.Expr) expr.Expr { return o.extractOperands(e, right, define) }))
}
