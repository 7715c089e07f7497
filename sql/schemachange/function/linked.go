package function

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// linkFunction completes a function in the language c. No code is loaded. The function is an alias for a function of an extension
// (expr.Function.Symbol), with its own volatility or row type.
func linkFunction(x *change.Txn, f *catalog.Function, stmt *ast.CreateFunction) error {
	f.Library = stmt.Body
	f.Body = cmp.Or(f.Body, f.Name) // the name is the default symbol
	linked := x.Session.PlanContext().Registry.Linked(f.Library, f.Body, f.InputTypes())
	if linked == nil || f.Window || !returnsLike(f, linked) {
		return change.UnsupportedAt(stmt.Pos, "a function in language c")
	}
	return putFunction(x, f, stmt.OrReplace)
}

// returnsLike reports whether f declares a result that linked can compute.
func returnsLike(f *catalog.Function, linked *expr.Function) bool {
	if linked.Kind == expr.SetFunction {
		return f.ReturnsSet && f.Result.Family == types.FamRecord && !f.Result.IsDomain()
	}
	return !f.ReturnsSet && f.Result.Same(linked.Ret)
}
