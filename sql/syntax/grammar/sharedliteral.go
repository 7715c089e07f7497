package grammar

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// A literal takes its type from the other operand of its comparison. In '0.1' BETWEEN r AND n, it is a real for one comparison and a numeric for
// the other. A stored tree has one constant for each literal, so this file gives each comparison its own copy, as PostgreSQL does.

// copyOfLiteral returns a copy of e if it is a string literal, with or without COLLATE. Otherwise it returns nil.
func copyOfLiteral(e ast.Expr) ast.Expr {
	switch e := e.(type) {
	case *ast.String:
		return new(*e)
	case *ast.Collate:
		if x := copyOfLiteral(e.X); x != nil {
			c := *e
			c.X = x
			return &c
		}
	}
	return nil
}

func compareLiteral(literal ast.Expr, op string, other ast.Expr, at ast.Pos) ast.Expr {
	return &ast.Binary{Pos: at, Op: ast.Operator{Name: op}, L: copyOfLiteral(literal), R: other}
}

// expandBetween returns the two comparisons of a BETWEEN that tests a literal. It returns other expressions unchanged.
func expandBetween(b *ast.Between) ast.Expr {
	switch {
	case b.Symmetric || copyOfLiteral(b.X) == nil:
		return b
	case b.Not:
		return &ast.Or{Pos: b.Pos, Args: []ast.Expr{compareLiteral(b.X, "<", b.Low, b.OpPos), compareLiteral(b.X, ">", b.High, b.OpPos)}}
	}
	return &ast.And{Pos: b.Pos, Args: []ast.Expr{compareLiteral(b.X, ">=", b.Low, b.OpPos), compareLiteral(b.X, "<=", b.High, b.OpPos)}}
}
