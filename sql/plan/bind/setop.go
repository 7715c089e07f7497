package bind

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file binds UNION, INTERSECT and EXCEPT.

var setOpNames = [...]string{ast.Union: "UNION", ast.Intersect: "INTERSECT", ast.Except: "EXCEPT"}

// operand binds one side of a set operation. Its string literals get the type of the other side, except in VALUES.
func (b *binder) operand(q ast.QueryBody) (*boundQuery, error) {
	_, values := q.(*ast.Values)
	return b.body(q, queryOptions{keepUnknown: !values})
}

func (b *binder) setOp(s *ast.SetOp) (*boundQuery, error) {
	l, err := b.operand(s.Left)
	if err != nil {
		return nil, err
	}
	r, err := b.operand(s.Right)
	if err != nil {
		return nil, err
	}
	return b.combine(s, l, r)
}

// combine builds the set operation of two bound queries and converts their columns to common types.
func (b *binder) combine(s *ast.SetOp, l, r *boundQuery) (*boundQuery, error) {
	name := setOpNames[s.Kind]
	if len(l.cols) != len(r.cols) {
		return nil, errorf(sqlstate.SyntaxError, columnPos(s.Right, 0), "each %s query must have the same number of columns", name)
	}
	out := &plan.SetOp{Kind: plan.SetOpKind(s.Kind), All: s.All}
	bq := &boundQuery{node: out}
	ts := make([]*types.T, len(l.cols))
	for i := range l.cols {
		t, err := expr.CommonTypeOf(name, b.md.Columns[l.cols[i].id].T, b.md.Columns[r.cols[i].id].T)
		if err != nil {
			return nil, at(err, columnPos(s.Right, i))
		}
		if !s.All || s.Kind != ast.Union {
			if !t.Equatable() {
				return nil, errorf(sqlstate.UndefinedFunction, columnPos(s.Left, i), "could not identify an equality operator for type %s", t.Plain())
			}
		}
		ts[i] = t
		id := b.newColumn(plan.Column{Name: l.cols[i].name, T: t, Collated: b.md.Columns[l.cols[i].id].Collated || b.md.Columns[r.cols[i].id].Collated})
		if b.positions.SetOps == nil {
			b.positions.SetOps = map[plan.ColID]ast.Pos{}
		}
		b.positions.SetOps[id] = columnPos(s.Right, i)
		out.Cols = append(out.Cols, id)
		bq.cols = append(bq.cols, outCol{name: l.cols[i].name, id: id})
	}
	var err error
	if out.Left, out.LeftCols, err = b.convert(s.Kind, l, ts, s.Left.Position()); err != nil {
		return nil, err
	}
	if out.Right, out.RightCols, err = b.convert(s.Kind, r, ts, s.Right.Position()); err != nil {
		return nil, err
	}
	return bq, nil
}

// columnPos returns the position of a query's column in its select list. As in PostgreSQL, a column of VALUES has none.
func columnPos(q ast.QueryBody, i int) ast.Pos {
	switch q := q.(type) {
	case *ast.SelectCore:
		if i < len(q.Targets) {
			return location(q.Targets[i].Expr)
		}
	case *ast.Values:
		return ast.NoPos
	}
	return q.Position()
}

// convert adds a projection that converts the columns of a query to the given types.
func (b *binder) convert(kind ast.SetOpKind, q *boundQuery, ts []*types.T, pos ast.Pos) (plan.Node, []plan.ColID, error) {
	p := &plan.Project{Input: q.node}
	var ids []plan.ColID
	for i, c := range q.cols {
		ref := b.md.Ref(c.id)
		// An untyped literal is converted directly.
		src := expr.Expr(ref)
		if lit := unknownSource(q.node, c.id); lit != nil {
			src = lit
		}
		x, ok, err := expr.Coerce(b.s, src, ts[i], types.CastImplicit)
		if err != nil {
			return nil, nil, at(err, pos)
		}
		if !ok {
			return nil, nil, errorf(sqlstate.CannotCoerce, pos, "%s could not convert type %s to %s", setOpNames[kind], ref.T, ts[i])
		}
		if kind != ast.Union && ts[i].OID == types.OIDTid {
			if err := b.requireRowTid(&x); err != nil {
				return nil, nil, err
			}
		}
		id := b.newColumn(plan.Column{Name: c.name, T: ts[i]})
		p.Items = append(p.Items, plan.Item{ID: id, Expr: x})
		ids = append(ids, id)
	}
	return p, ids, nil
}

// unknownSource returns the expression of a column if it is a literal or parameter whose type is still unknown. Otherwise it
// returns nil.
func unknownSource(n plan.Node, id plan.ColID) expr.Expr {
	switch n := n.(type) {
	case *plan.Limit, *plan.Sort, *plan.Distinct, *plan.LockRows, *plan.ProjectSet:
		return unknownSource(n.Inputs()[0], id)
	case *plan.Project:
		for _, it := range n.Items {
			if it.ID != id || it.Expr.Type().OID != types.OIDUnknown {
				continue
			}
			switch x := it.Expr.(type) {
			case *expr.Const, *expr.Param:
				return x
			case *expr.ColumnRef:
				return unknownSource(n.Input, plan.ColID(x.Ordinal))
			}
		}
	}
	return nil
}
