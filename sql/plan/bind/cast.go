package bind

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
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
// (Context.ImplicitCasts). Stored trees have all of them: package storedtree adds those that the statement did not write. In a stored tree,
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
		if b.storing() {
			b.pc.Notes.NoteCast(e, to, k)
		} else {
			b.use(k.ID)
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
	return &ast.Cast{Pos: e.Position(), X: e, Type: storedtree.TypeName(t)}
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
		return nil, storedtree.ErrNoObject(ast.OID(function))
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

// assignArgument converts the argument of EXECUTE for parameter n. An assignment refuses a text that is too long, which a cast would cut.
func assignArgument(s *types.Settings, x expr.Expr, to *types.T, n int) (expr.Expr, error) {
	y, ok, err := expr.Coerce(s, x, to, types.CastAssignment)
	if err == nil && !ok {
		err = sqlstate.New(sqlstate.DatatypeMismatch, "parameter $%d of type %s cannot be coerced to the expected type %s", n, x.Type().Plain(), to.Plain()).
			WithHint("You will need to rewrite or cast the expression.")
	}
	return y, err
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
	if b.storing() {
		e.Method, e.OID = k.Method, ast.OID(k.Function)
	} else {
		b.use(k.ID)
	}
	return b.userCast(k.Method, k.Function, x, to, types.CastExplicit)
}
