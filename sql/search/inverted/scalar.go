package inverted

import (
	"maps"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// ScalarClasses returns default operator classes whose only key is the value itself. With them, an index can combine ordinary
// columns with those of other classes. named maps the name of each class to its type.
func ScalarClasses(method string, named map[string]*types.T) []*Class {
	var out []*Class
	for _, name := range slices.Sorted(maps.Keys(named)) {
		takes := catalog.IndexedAs(named[name])
		class := &Class{Name: name, Method: method, Type: named[name], Default: true, Scalar: true, Keys: scalarKeys, Search: scalarSearch,
			Takes: func(t *types.T) bool { return catalog.IndexedAs(t) == takes }}
		if !hasCollation(named[name]) {
			class.Operators = []string{"=", "<", "<=", ">", ">="}
		}
		out = append(out, class)
	}
	return out
}

// hasCollation reports whether the equality of values depends on a collation. The collation of a condition can differ from that of
// the index, so such values have no keys.
func hasCollation(t *types.T) bool { return t.Category == types.CatString }

func scalarKeys(set *KeySet, t *types.T, d types.Datum) error {
	if hasCollation(t) {
		return nil
	}
	return set.Add(scalarKey(t, d))
}

func scalarKey(t *types.T, d types.Datum) []byte {
	k, err := rowenc.AppendKey(nil, t, d, false, false)
	if err != nil {
		panic("inverted: no key for type " + t.String()) // Takes rejects such types
	}
	return k
}

func scalarSearch(c Condition) Search {
	if !fits(c.Column, c.Arg) {
		return Everything
	}
	k := scalarKey(c.Column, c.Arg)
	after := append(slices.Clip(k), 0)
	switch c.Op {
	case "<":
		return Between(nil, k)
	case "<=":
		return Between(nil, after)
	case ">":
		return Between(after, nil)
	case ">=":
		return Between(k, nil)
	}
	return Key(k)
}

// fits reports whether a value is in the range of the type t. Integers of different sizes are compared without a conversion.
func fits(t *types.T, d types.Datum) bool {
	switch t.OID {
	case types.OIDInt2:
		return d.Int() >= math.MinInt16 && d.Int() <= math.MaxInt16
	case types.OIDInt4:
		return d.Int() >= math.MinInt32 && d.Int() <= math.MaxInt32
	}
	return true
}
