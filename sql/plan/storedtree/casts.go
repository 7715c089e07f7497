package storedtree

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// NoteCast records that a user-defined cast, which the statement does not write, converts e to a type.
func (n *Notes) NoteCast(e expr.Expr, to *types.T, k *catalog.Cast) {
	n.casts[unconverted(e)] = &ast.Cast{Pos: ast.NoPos, Type: TypeName(to), Method: k.Method, OID: ast.OID(k.Function)}
}

// CastInSelectList lets writeCasts put a user-defined cast into the select list of q. The cast converts column, which is the i-th
// result of q. CastInSelectList does nothing if other clauses of q may refer to this result, because they need its original type.
func (n *Notes) CastInSelectList(column expr.Expr, q *ast.Select, i int) {
	if n == nil || n.casts[column] == nil {
		return
	}
	core, ok := q.Body.(*ast.SelectCore)
	if !ok || len(q.OrderBy) > 0 || core.Distinct || len(core.DistinctOn) > 0 || len(core.GroupBy) > 0 || i >= len(core.Targets) {
		return
	}
	if slices.ContainsFunc(core.Targets[:i+1], func(t *ast.Target) bool { return ast.Is[*ast.Star](t.Expr) }) {
		return
	}
	if item := n.Exprs[core.Targets[i].Expr]; item != nil && n.casts[unconverted(item)] == nil {
		n.casts[unconverted(item)] = n.casts[column]
		delete(n.casts, column)
	}
}

// writeCasts adds the user-defined casts to a syntax tree that the statement did not write. The tree must have been bound with
// notes. If there is no place for a cast in the tree, writeCasts returns an error.
func writeCasts(notes *Notes, tree ast.Node) error {
	if len(notes.casts) == 0 {
		return nil
	}
	ast.ReplaceExprs(tree, func(e ast.Expr) ast.Expr {
		x := notes.Exprs[e]
		if x == nil {
			return e
		}
		c := notes.casts[unconverted(x)]
		if c == nil {
			return e
		}
		delete(notes.casts, unconverted(x))
		c.X = e
		return c
	})
	for _, c := range notes.casts {
		return sqlstate.Unsupported("a stored statement that converts a column to type %s without writing the cast", c.Type.Name.Name)
	}
	return nil
}

// unconverted returns e without the conversions that the statement does not write.
func unconverted(e expr.Expr) expr.Expr {
	for {
		c, ok := e.(*expr.Cast)
		if !ok || !c.Implicit {
			return e
		}
		e = c.Arg
	}
}

// TypeName returns the name of a type without its modifier, for a stored tree.
func TypeName(t *types.T) *ast.TypeName {
	n := &ast.TypeName{Pos: ast.NoPos}
	of := t
	if t.IsArray() && t.Elem != nil {
		of, n.ArrayBounds = t.Elem, []int32{-1}
	}
	n.Name = ast.ObjectName{Pos: ast.NoPos, Schema: catalog.PgCatalogName, Name: of.Name}
	if of.Schema != "" {
		n.Name.Schema = of.Schema
	}
	IdentifyType(n, t)
	return n
}
