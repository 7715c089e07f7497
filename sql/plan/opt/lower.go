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

// positions returns the position of each column, or -1 for NoCol.
func (l layout) positions(ids []plan.ColID) []int {
	out := make([]int, len(ids))
	for i, id := range ids {
		out[i] = -1
		if id != plan.NoCol {
			out[i] = l[id]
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
func (o *optimizer) lowerSubquery(s *expr.Subquery, lay layout) expr.Expr {
	sp := s.Plan.(*plan.Subplan)
	root := sp.Root
	if !sp.Normal {
		root = o.rules.normalize(root, nil)
	}
	rows := o.evaluations
	defer o.evaluating(0)()
	o.outer = append(o.outer, lay)
	req := &request{cols: plan.SetOf(sp.Cols)}
	if s.Kind == expr.SubExists {
		req.cols, req.limit = plan.ColSet{}, 1
	}
	ph := o.plan(root, req)
	if s.Kind != expr.SubExists {
		ph = o.arrange(ph, sp.Cols)
	}
	each := ph
	ph = o.memoize(ph, root, 0, s.Kind == expr.SubExists)
	o.outer = o.outer[:len(o.outer)-1]
	if hashed := o.hashedExists(s, root, each, rows, lay); hashed != nil {
		return hashed
	}
	out := *s
	out.Plan = &plan.Subplan{Cols: sp.Cols, Normal: true, Phys: ph.node}
	// A query that reads a working table has another result in each iteration, as if it read an outer row.
	out.Correlated = len(plan.FreeColumns(root)) > 0 || readsWorkTable(ph.node)
	if s.Test == nil {
		return &out
	}
	// Test is evaluated over the values that it needs of the outer row, followed by the columns of the subquery.
	own := make(layout, len(sp.Cols))
	for i, id := range sp.Cols {
		own[id] = i
	}
	test := make(layout)
	out.Left = nil
	comparison := o.extractVolatile(s.Test, plan.SetOf(sp.Cols), func(id plan.ColID, operand expr.Expr) {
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

// extractVolatile replaces the volatile operands in the comparison with a subquery by new columns, and passes both to define. So an
// operand is evaluated once, and not for each row of the subquery. right has the columns of the subquery.
func (o *optimizer) extractVolatile(e expr.Expr, right plan.ColSet, define func(plan.ColID, expr.Expr)) expr.Expr {
	switch {
	case !plan.Contains(e, callsVolatile):
		return e
	case !plan.Mentions(e, right):
		id := o.md.NewColumn(plan.Column{Name: "?column?", T: e.Type()})
		define(id, e)
		return o.md.Ref(id)
	}
	return e.WithChildren(plan.MapAll(e.Children(), func(e expr.Expr) expr.Expr { return o.extractVolatile(e, right, define) }))
}
