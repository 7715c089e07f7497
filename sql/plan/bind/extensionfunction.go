package bind

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
)

// volatilities converts catalog.Function.Volatility.
var volatilities = map[byte]expr.Volatility{'i': expr.Immutable, 's': expr.Stable, 'v': expr.Volatile}

// alteredFunction returns the descriptor of a function of an extension, if GRANT or ALTER FUNCTION has changed it. Otherwise it returns
// nil.
func (b *binder) alteredFunction(fn *expr.Function) (*catalog.Function, error) {
	if !catalog.IsExtensionObject(catalog.ID(fn.OID)) {
		return nil, nil
	}
	e, err := b.cat.LookupExtension(b.ctx, b.pc.Registry.FunctionByOID(fn.OID).Extension)
	if e == nil {
		return nil, err
	}
	return e.AlteredFunction(catalog.ID(fn.OID)), nil
}

// applyAltered checks the privilege to execute a function of an extension, and gives the call the function's present volatility. It
// does nothing for other functions.
func (b *binder) applyAltered(c *expr.Call) error {
	f, err := b.alteredFunction(c.Fn)
	if f == nil {
		return err
	}
	if v := volatilities[f.Volatility]; v != c.Fn.Volatility {
		copied := *c.Fn
		copied.Volatility, c.Fn = v, &copied
		b.callsMayWrite = b.callsMayWrite || v == expr.Volatile
	}
	return b.mayExecute(f)
}
