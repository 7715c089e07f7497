package bind

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// subplan binds a subquery in an expression. It may refer to columns of the enclosing queries.
func (b *binder) subplan(q *ast.Select) (*plan.Subplan, *boundQuery, error) {
	if b.level != nil {
		defer b.enterLoop(b.level.items)()
	}
	bq, err := b.query(q, queryOptions{})
	if err != nil {
		return nil, nil, err
	}
	sp := &plan.Subplan{Root: bq.node}
	for _, c := range bq.cols {
		sp.Cols = append(sp.Cols, c.id)
	}
	return sp, bq, nil
}

func (b *binder) newSubquery(kind expr.SubqueryKind, sp *plan.Subplan, t *types.T) *expr.Subquery {
	s := &expr.Subquery{Kind: kind, Plan: sp, T: t, ID: b.md.Subqueries}
	b.md.Subqueries++
	s.Correlated = len(plan.FreeColumns(sp.Root)) > 0
	return s
}

func (b *binder) scalarSubquery(e *ast.Subquery) (expr.Expr, error) {
	sp, bq, err := b.subplan(e.Query)
	if err != nil {
		return nil, err
	}
	if len(bq.cols) != 1 {
		return nil, errorf(sqlstate.SyntaxError, e.Pos, "subquery must return only one column")
	}
	if b.level.subqueryNames == nil {
		b.level.subqueryNames = map[*ast.Subquery]string{}
	}
	b.level.subqueryNames[e] = bq.cols[0].name
	return b.newSubquery(expr.SubScalar, sp, b.md.Columns[sp.Cols[0]].T), nil
}

// in_ binds [NOT] IN.
func (b *binder) in_(e *ast.In) (expr.Expr, error) {
	if e.Query != nil {
		return b.quantifiedQuery(e.Not, e.X, e.Query, e.OpPos, func(l, r expr.Expr) (expr.Expr, error) { return b.inTest(e, l, r) })
	}
	x, err := b.expr(e.X)
	if err != nil {
		return nil, err
	}
	list, err := b.exprs(e.List)
	if err != nil {
		return nil, err
	}
	for i, it := range list {
		// With several literals, PostgreSQL compares with an array of regclass. With one, it reads the literal as an oid.
		if len(list) > 1 && x.Type().IsReg() && it.Type().OID == types.OIDUnknown {
			if list[i], _, err = expr.Coerce(b.s, it, x.Type(), types.CastImplicit); err != nil {
				return nil, at(err, e.List[i].Position())
			}
		}
	}
	registry := b.implied(&e.Implied)
	typed := newInList(b.s, x, list, e.List, ownColumns{b.level, b.md, b.pc.Routine})
	if err := typed.convert(b.s); err != nil {
		return nil, at(err, e.Pos)
	}
	b.pc.Notes.NoteSharedItems(e, typed.shared)
	var tests []expr.Expr
	for _, part := range typed.parts() {
		test, err := typed.test(b.s, registry, part, e.Not)
		if err != nil {
			return nil, at(err, e.Pos)
		}
		tests = append(tests, test)
		b.pc.Notes.NoteListPart(e, part)
	}
	switch {
	case len(tests) == 1:
		return tests[0], nil
	case e.Not:
		return expr.NewAnd(b.s, tests...)
	}
	return expr.NewOr(b.s, tests...)
}

// inTest compares l with a row of the query of [NOT] IN. The result must be true for any row, or for all rows with NOT.
func (b *binder) inTest(e *ast.In, l, r expr.Expr) (expr.Expr, error) {
	user := false
	registry := b.pc.Registry.WithUserOperators(func(name string, left, right *types.T) (*expr.Operator, error) {
		o, err := b.impliedOperator(&e.Implied, name, left, right)
		user = user || o != nil
		return o, err
	})
	test, err := b.op(registry, "=", l, r, e.OpPos)
	switch {
	case err != nil || !e.Not:
		return test, err
	case user: // <> need not be the opposite of a user-defined =
		if test, err = expr.ToBool(b.s, test, "NOT"); err != nil {
			return nil, at(err, e.OpPos)
		}
		return &expr.BoolOp{Op: expr.Not, Args: []expr.Expr{test}}, nil
	}
	return b.op(b.pc.Registry, "<>", l, r, e.OpPos)
}

// quantified binds op ANY / op ALL.
func (b *binder) quantified(e *ast.Quantified) (expr.Expr, error) {
	if e.Query != nil {
		return b.quantifiedQuery(e.All, e.X, e.Query, e.Pos, func(l, r expr.Expr) (expr.Expr, error) { return b.operator(&e.Op, l, r, e.Pos) })
	}
	x, arr, err := b.operands(e.X, e.Array)
	if err != nil {
		return nil, err
	}
	elem, err := expr.ElementOf(arr)
	if err != nil {
		return nil, at(err, e.Pos)
	}
	o, err := b.userOperator(&e.Op, x, elem)
	if err != nil {
		return nil, at(err, e.Pos)
	}
	if o != nil {
		if err := b.mayApply(o); err != nil {
			return nil, err
		}
		r, err := expr.ScalarArrayOf(b.s, o, x, arr, e.All)
		return r, at(err, e.Pos)
	}
	r, err := operatorUse{b, &e.Op}.registry().NewScalarArray(b.s, e.Op.Name, x, arr, e.All)
	return r, at(b.inSchema(&e.Op, r, err, x, elem), e.Pos)
}

// quantifiedQuery binds x op ANY|ALL (query). In the logical plan, Left of the expr.Subquery is empty, and Test compares ColIDs
// of the enclosing query with those of the subquery. So the optimizer can use Test as a join condition without changes. Lowering
// the plan fills in Left.
func (b *binder) quantifiedQuery(all bool, x ast.Expr, q *ast.Select, pos ast.Pos, compare func(l, r expr.Expr) (expr.Expr, error)) (expr.Expr, error) {
	var left []expr.Expr
	var err error
	if row, ok := x.(*ast.Row); ok {
		left, err = b.rowFields(row)
	} else {
		var l expr.Expr
		l, err = b.expr(x)
		left = []expr.Expr{l}
		if r, ok := l.(*expr.RowExpr); ok && !r.WholeRow {
			left = r.Fields
		}
	}
	if err != nil {
		return nil, err
	}
	sp, bq, err := b.subplan(q)
	if err != nil {
		return nil, err
	}
	switch {
	case len(bq.cols) < len(left):
		return nil, errorf(sqlstate.SyntaxError, pos, "subquery has too few columns")
	case len(bq.cols) > len(left):
		return nil, errorf(sqlstate.SyntaxError, pos, "subquery has too many columns")
	}
	right := make([]expr.Expr, len(left))
	for i, c := range bq.cols {
		right[i] = b.ref(c.id, ast.NoPos)
	}
	test, err := compare(rowOf(left), rowOf(right))
	if err != nil {
		return nil, err
	}
	if err := expr.CheckRowComparison(test); err != nil {
		return nil, at(err, pos)
	}
	kind := expr.SubAny
	if all {
		kind = expr.SubAll
	}
	s := b.newSubquery(kind, sp, types.Bool)
	s.Test = test
	return s, nil
}

func rowOf(fields []expr.Expr) expr.Expr {
	if len(fields) == 1 {
		return fields[0]
	}
	return expr.NewRow(fields, nil)
}

// rowSubquery binds (a, b) op (SELECT x, y ...).
func (b *binder) rowSubquery(e *ast.Binary, row *ast.Row, sub *ast.Subquery) (expr.Expr, error) {
	left, err := b.rowFields(row)
	if err != nil {
		return nil, err
	}
	sp, bq, err := b.subplan(sub.Query)
	if err != nil {
		return nil, err
	}
	if len(bq.cols) != len(left) {
		what := "few"
		if len(bq.cols) > len(left) {
			what = "many"
		}
		return nil, errorf(sqlstate.SyntaxError, e.Pos, "subquery has too %s columns", what)
	}
	return b.operator(&e.Op, rowOf(left), rowOf(b.rowValue(sp, bq)), e.Pos)
}

// rowValue returns the fields of a subquery that produces a single record.
func (b *binder) rowValue(sp *plan.Subplan, bq *boundQuery) []expr.Expr {
	fields := lists.Map(bq.cols, func(c outCol) types.Field { return types.Field{Name: c.name, Type: b.md.Columns[c.id].T} })
	rec := b.newSubquery(expr.SubRow, sp, types.NewRecord(fields))
	values := make([]expr.Expr, len(fields))
	for i, f := range rec.T.Fields {
		values[i] = &expr.FieldSelect{Arg: rec, Index: i, T: f.Type, Name: f.Name}
	}
	return values
}
