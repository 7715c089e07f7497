package storedtree

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// A stored tree has one constant for each literal. But in '0.1' IN (r, n), the literal is a real for one comparison and a numeric for the
// other. This file gives each comparison its own constant, or refuses the expression.

// listPart has the positions of some items in the list of IN.
type listPart struct {
	items []int
	// literal is the left operand as this part has converted it, if it is a literal.
	literal *expr.Const
}

// NoteListPart records that some items of e have just been compared with its left operand. It does nothing if n is nil.
func (n *Notes) NoteListPart(e *ast.In, items []int) {
	if n == nil {
		return
	}
	part := listPart{items: items}
	if c, ok := n.Exprs[withoutCollate(e.X)].(*expr.Const); ok && c.Converted != nil && !c.Value.IsNull() {
		part.literal = &expr.Const{T: c.T, Value: c.Value, Converted: new(*c.Converted)}
	}
	// The binder may bind an expression again, for example in GROUP BY.
	earlier := slices.DeleteFunc(n.lists[e], func(p listPart) bool { return p.items[0] == items[0] })
	n.lists[e] = append(earlier, part)
}

func withoutCollate(e ast.Expr) ast.Expr {
	if c, ok := e.(*ast.Collate); ok {
		return withoutCollate(c.X)
	}
	return e
}

// separateComparisons replaces 'x' IN (a, b) by 'x' IN (a) OR 'x' IN (b), if the parts of the list convert the literal to different types.
func (r resolver) separateComparisons(e ast.Expr) ast.Expr {
	in, _ := e.(*ast.In)
	parts := r.lists[in]
	if len(parts) < 2 || parts[0].literal == nil ||
		!slices.ContainsFunc(parts, func(p listPart) bool { return p.literal.Converted.T.OID != parts[0].literal.Converted.T.OID }) {
		return e
	}
	tests := lists.Map(parts, func(p listPart) ast.Expr {
		test := *in
		test.X, test.List = r.copyOperand(in.X, p.literal), lists.Map(p.items, func(i int) ast.Expr { return in.List[i] })
		return &test
	})
	if in.Not {
		return &ast.And{Pos: in.Pos, Args: tests}
	}
	return &ast.Or{Pos: in.Pos, Args: tests}
}

// copyOperand copies a literal with its COLLATE clauses, and notes bound as its bound form.
func (r resolver) copyOperand(e ast.Expr, bound *expr.Const) ast.Expr {
	switch e := e.(type) {
	case *ast.Collate:
		c := *e
		c.X = r.copyOperand(e.X, bound)
		return &c
	case *ast.String:
		c := new(*e)
		r.Exprs[c] = bound
		return c
	}
	return e
}

// checkSharedLiterals refuses a literal that its comparisons convert to different types, because no single constant can stand for it.
// This concerns only rows and BETWEEN SYMMETRIC. The parser separates the comparisons of BETWEEN (sql/syntax/grammar/sharedliteral.go).
func (r resolver) checkSharedLiterals(tree ast.Node) (err error) {
	ast.EachNode(tree, func(node any) {
		shared := false
		switch n := node.(type) {
		case *ast.In:
			shared = ast.Is[*ast.Row](n.X) && r.hasSharedLiteral(n.X, n.List)
		case *ast.Between:
			shared = r.hasSharedLiteral(n.X, []ast.Expr{n.Low, n.High})
		}
		if shared {
			err = sqlstate.Unsupported("a stored expression that compares one literal with values of different types").WithHint("Cast the literal.")
		}
	})
	return err
}

// hasSharedLiteral reports whether x, or a field of it, is a literal for which others have different types.
func (r resolver) hasSharedLiteral(x ast.Expr, others []ast.Expr) bool {
	switch x := x.(type) {
	case *ast.Collate:
		return r.hasSharedLiteral(x.X, others)
	case *ast.String:
		seen := map[types.OID]bool{}
		for _, other := range others {
			switch bound := r.Exprs[other]; {
			case bound == nil:
			case bound.Type().Category == types.CatString || bound.Type().OID == types.OIDUnknown: // the literal stays a string
				seen[types.OIDText] = true
			default:
				seen[bound.Type().Basic().OID] = true
			}
		}
		return len(seen) > 1
	case *ast.Row:
		for i, field := range x.Elems {
			var column []ast.Expr
			for _, other := range others {
				if row, ok := other.(*ast.Row); ok && i < len(row.Elems) {
					column = append(column, row.Elems[i])
				}
			}
			if r.hasSharedLiteral(field, column) {
				return true
			}
		}
	}
	return false
}
