package bind

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// functionStyleCast binds name(text) as a cast to the type of an extension, if no single function fits the call. It returns nil if
// the call is not such a cast. expr.Registry.Call does the same for the types that need no catalog.
func (b *binder) functionStyleCast(e *ast.FuncCall, args []expr.Expr, opt expr.CallOptions) (expr.Expr, error) {
	if len(args) != 1 || len(e.Args) != 1 || opt.Variadic || opt.ArgNames != nil || types.ExtensionType(e.Name.Name) == nil {
		return nil, nil
	}
	_, constant := args[0].(*expr.Const) // a parameter of unknown type is not a literal
	if from := args[0].Type(); !(constant && from.OID == types.OIDUnknown) && from.Category != types.CatString {
		return nil, nil
	}
	t, err := b.cat.LookupType(b.ctx, ObjectName(e.Name))
	if t == nil || err != nil || t.Definition == nil {
		return nil, err
	}
	cast := &ast.Cast{Pos: e.Pos, X: e.Args[0], Type: &ast.TypeName{Pos: e.Pos, Name: e.Name}}
	b.useTypeName(cast.Type, t)
	b.pc.Notes.NoteMeaning(e, cast)
	x, err := expr.NewCast(b.s, args[0], t)
	return x, at(err, e.Args[0].Position())
}
