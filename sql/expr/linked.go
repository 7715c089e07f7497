package expr

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// CallLinked makes fn call the function that Linked finds. fn is a scalar function in LANGUAGE c.
func (r *Registry) CallLinked(fn *Function, library, symbol string) error {
	return fn.aliasOf(r.Linked(library, symbol, fn.Args), symbol)
}

// Linked returns the function of an extension that CREATE FUNCTION ... LANGUAGE c names, or nil if there is none. library and
// symbol are the strings after AS, such as '$libdir/tablefunc' and 'crosstab'. See Function.Symbol.
func (r *Registry) Linked(library, symbol string, args []*types.T) (found *Function) {
	if part := r.Extensions[strings.TrimPrefix(library, "$libdir/")]; part != nil && symbol != "" {
		part.EachFunction(func(f *Function) {
			if f.Symbol == symbol && slices.EqualFunc(f.Args, args, (*types.T).Same) {
				found = f
			}
		})
	}
	return found
}
