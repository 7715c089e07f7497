package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// CastLookup finds user-defined casts.
type CastLookup interface {
	// HasCasts reports whether there may be user-defined casts.
	HasCasts() bool
	// CastBetween returns the user-defined cast between two types, nil if there is none.
	CastBetween(source, target catalog.ID) *catalog.Cast
}

// User-defined casts apply without being written only in the statements of clients and in function bodies that are strings
// (Context.ImplicitCasts). Stored trees have all of them: writeCasts adds those that the statement did not write. In a stored tree,
// an ast.Cast has the method and the function of its user-defined cast, or is built in. So neither a new cast nor DROP CAST changes
// the meaning of a view or default.

// implicitCasts implements expr.Casts for the expressions of a statement that are not stored.
type implicitCasts struct{ b *binder }

func (c implicitCasts) Find(from, to types.OID) *expr.UserCast {
	b := c.b
	if b.trusted || b.viewDepth > 0 || b.scope != nil {
		return nil
	}
	k := b.cat.CastBetween(catalog.ID(from), catalog.ID(to))
	if k == nil {
		return nil
	}
	return &expr.UserCast{Context: types.CastContext(k.Context), Apply: func(e expr.Expr, to *types.T, context types.CastContext) (expr.Expr, error) {
		if !b.pc.QualifyTypes {
			b.use(k.ID)
		} else if b.pc.Notes != nil {
			b.pc.Notes.casts[unconverted(e)] = &ast.Cast{Pos: ast.NoPos, Type: typeName(to), Method: k.Method, OID: ast.OID(k.Function)}
		}
		return b.userCast(k.Method, k.Function, e, to, context)
	}}
}

// AssignsByUserCast reports whether an assignment converts between two types with a user-defined cast.
func AssignsByUserCast(cat CastLookup, from, to *types.T) bool {
	source, target := from.Basic().OID, to.Basic().OID
	if !cat.HasCasts() || types.HasCast(source, target) {
		return false
	}
	k := cat.CastBetween(catalog.ID(source), catalog.ID(target))
	return k != nil && types.CastContext(k.Context) != types.CastExplicit
}

// CastTo returns e with a written cast to a type without its modifier.
func CastTo(e ast.Expr, t *types.T) ast.Expr {
	return &ast.Cast{Pos: e.Position(), X: e, Type: typeName(t)}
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

// typeName returns the name of a type without its modifier, for a stored tree.
func typeName(t *types.T) *ast.TypeName {
	n := &ast.TypeName{Pos: ast.NoPos}
	of := t
	if t.IsArray() && t.Elem != nil {
		of, n.ArrayBounds = t.Elem, []int32{-1}
	}
	n.Name = ast.ObjectName{Pos: ast.NoPos, Schema: catalog.PgCatalogName, Name: of.Name}
	if of.Schema != "" {
		n.Name.Schema = of.Schema
	}
	resolveType(n, t)
	return n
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

// castInSelectList lets writeCasts put a user-defined cast into the select list of q. The cast converts column, which is the i-th
// result of q. castInSelectList does nothing if other clauses of q may refer to this result, because they need its original type.
func (n *Notes) castInSelectList(column expr.Expr, q *ast.Select, i int) {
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

// userCast returns x, converted by a user-defined cast to the type to, or to a domain over its target type. method and function are
// those of catalog.Cast.
func (b *binder) userCast(method byte, function catalog.ID, x expr.Expr, to *types.T, context types.CastContext) (expr.Expr, error) {
	s := b.pc.Eval.Settings // without user-defined casts
	convert := func(x expr.Expr, to *types.T) (expr.Expr, error) {
		y, ok, err := expr.Coerce(s, x, to, types.CastExplicit)
		if err == nil && !ok {
			err = sqlstate.New(sqlstate.CannotCoerce, "cannot cast type %s to %s", x.Type().Plain(), to.Plain())
		}
		return y, err
	}
	x = expr.Undomained(x)
	switch method {
	case 'i':
		text, err := convert(x, types.Text)
		if err != nil {
			return nil, err
		}
		return convert(text, to)
	case 'b':
		return convert(expr.Relabel(x, to.Basic().WithTypmod(-1)), to)
	}
	f, err := b.cat.FunctionByID(function)
	if err != nil {
		return nil, err
	}
	fn := b.pc.Registry.FunctionByOID(types.OID(function))
	if f != nil {
		b.use(function)
		if err := b.mayExecute(f); err != nil {
			return nil, err
		}
		if fn, err = b.userFunction(f); err != nil {
			return nil, err
		}
	}
	if fn == nil {
		return nil, errNoObject(ast.OID(function))
	}
	args := []expr.Expr{x, expr.NewConst(types.Int4, types.NewInt(int64(to.Typmod))), expr.NewConst(types.Bool, types.NewBool(context == types.CastExplicit))}
	c, err := expr.CallOf(s, fn, args[:len(fn.Args)])
	if err == nil {
		err = b.applyAltered(c)
	}
	if err != nil {
		return nil, err
	}
	var y expr.Expr = c
	if f != nil {
		y = b.inlineOrCall(f, c)
	}
	return convert(y, to)
}

// writtenCast binds an explicit cast if it is user-defined. Otherwise it returns nil.
func (b *binder) writtenCast(e *ast.Cast, x expr.Expr, to *types.T) (expr.Expr, error) {
	from, target := x.Type().Basic().OID, to.Basic().OID
	switch {
	case e.Method != 0:
		return b.userCast(e.Method, catalog.ID(e.OID), x, to, types.CastExplicit)
	case e.Builtin || from == types.OIDUnknown || types.HasCast(from, target) || !b.cat.HasCasts():
		return nil, nil
	}
	k := b.cat.CastBetween(catalog.ID(from), catalog.ID(target))
	if k == nil {
		return nil, nil
	}
	if b.pc.QualifyTypes {
		e.Method, e.OID = k.Method, ast.OID(k.Function)
	} else {
		b.use(k.ID)
	}
	return b.userCast(k.Method, k.Function, x, to, types.CastExplicit)
}
