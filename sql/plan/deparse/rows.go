package deparse

import "github.com/spanlite/spanlite/sql/syntax/ast"

// splitRows returns e as comparisons of columns if it compares rows of the form ROW(...). It returns all other expressions as
// they are, including ROW(...) < ROW(...), which has no simpler form.
func splitRows(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.Binary:
		l, r := rowsOf(e.L, e.R)
		if l == nil || len(l) > 1 && e.Op.Name != "=" && e.Op.Name != "<>" && e.Op.Name != "!=" {
			return e
		}
		return combine(e.Op.Name == "=", len(l), func(i int) ast.Expr { return &ast.Binary{Op: e.Op, L: l[i], R: r[i]} })
	case *ast.IsDistinct:
		l, r := rowsOf(e.L, e.R)
		if l == nil {
			return e
		}
		var distinct ast.Expr = &ast.IsDistinct{L: l[0], R: r[0], Implied: e.Implied}
		for i := 1; i < len(l); i++ { // PostgreSQL nests these
			distinct = &ast.Or{Args: []ast.Expr{distinct, &ast.IsDistinct{L: l[i], R: r[i], Implied: e.Implied}}}
		}
		if e.Not {
			return &ast.Not{X: distinct}
		}
		return distinct
	case *ast.In:
		op := ast.Operator{Name: "="}
		if e.Not {
			op.Name = "<>"
		}
		for _, x := range e.List {
			if l, _ := rowsOf(e.X, x); l == nil {
				return e
			}
		}
		if e.Query != nil {
			return e
		}
		return combine(e.Not, len(e.List), func(i int) ast.Expr {
			if len(e.Operators) == 0 {
				return splitRows(&ast.Binary{Op: op, L: e.X, R: e.List[i]})
			}
			l, r := rowsOf(e.X, e.List[i])
			return combine(!e.Not, len(l), func(j int) ast.Expr { return &ast.In{X: l[j], List: r[j : j+1], Not: e.Not, Implied: e.Implied} })
		})
	}
	return e
}

// isRow reports whether e is ROW(...), with or without casts.
func isRow(e ast.Expr) bool {
	if c, ok := e.(*ast.Cast); ok {
		return isRow(c.X)
	}
	return ast.Is[*ast.Row](e)
}

// rowsOf returns the columns of two rows of the same length, or nil if l and r are anything else.
func rowsOf(l, r ast.Expr) (left, right []ast.Expr) {
	a, isLeft := l.(*ast.Row)
	b, isRight := r.(*ast.Row)
	if !isLeft || !isRight || len(a.Elems) != len(b.Elems) || len(a.Elems) == 0 {
		return nil, nil
	}
	return a.Elems, b.Elems
}

// combine joins n expressions by AND or OR.
func combine(and bool, n int, at func(int) ast.Expr) ast.Expr {
	args := make([]ast.Expr, n)
	for i := range args {
		args[i] = at(i)
	}
	switch {
	case n == 1:
		return args[0]
	case and:
		return &ast.And{Args: args}
	}
	return &ast.Or{Args: args}
}
