package sysfunc

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// hiddenByBuiltin reports whether an unqualified call with the first n parameters of f finds a built-in function instead of f. n can
// exceed the number of parameters.
func hiddenByBuiltin(ctx context.Context, host Host, coll *catalog.Collection, f *catalog.Function, n int) bool {
	params := f.Inputs()
	params = params[:min(n, len(params))]
	same := func(b *expr.Function) bool {
		return len(params) <= len(b.Args) && len(params) >= len(b.Args)-len(b.Defaults) &&
			slices.EqualFunc(b.Args[:len(params)], params, isTypeOf)
	}
	if !slices.ContainsFunc(host.Registry().Functions(f.Name), same) {
		return false
	}
	path, err := coll.SearchSchemas(ctx, false)
	return err != nil || !slices.Contains(catalog.SchemasBeforeCatalog(path), types.OID(f.Schema))
}

// hiddenByUser reports whether the search path finds a user-defined function before the built-in function b.
func hiddenByUser(ctx context.Context, coll *catalog.Collection, b *expr.Function) bool {
	if slices.Index(coll.Path.Schemas, catalog.PgCatalogName) <= 0 {
		return false
	}
	path, err := coll.SearchSchemas(ctx, false)
	if err != nil {
		return true
	}
	early := catalog.SchemasBeforeCatalog(path)
	found, err := coll.Functions(ctx, "", b.Name)
	return err != nil || slices.ContainsFunc(found, func(f *catalog.Function) bool {
		params := f.Inputs()
		if len(params) > len(b.Args) && params[len(b.Args)].Default != nil {
			params = params[:len(b.Args)]
		}
		return slices.Contains(early, types.OID(f.Schema)) && slices.EqualFunc(b.Args, params, isTypeOf)
	})
}

func isTypeOf(t *types.T, p catalog.FunctionParam) bool { return t.Same(p.Type) }
