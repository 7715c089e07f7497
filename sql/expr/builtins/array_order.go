package builtins

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/types/collate"
)

// arrayOrderFunctions returns the functions that change the order of the items of an array. An item is an element, or a subarray if
// there are several dimensions.
func arrayOrderFunctions() []*expr.Function {
	f := []*expr.Function{
		fn1("array_reverse", anyarray, anyarray, func(ec *ctx, a datum) (datum, error) {
			return reorder(ec, a.Array(), func(items []int) ([]int, error) {
				slices.Reverse(items)
				return items, nil
			})
		}),
		expr.Nondeterministic(fn1("array_shuffle", anyarray, anyarray, func(ec *ctx, a datum) (datum, error) {
			return reorder(ec, a.Array(), func(items []int) ([]int, error) { return drawItems(ec, items, len(items)) })
		})),
		expr.Nondeterministic(fn2("array_sample", anyarray, anyarray, int4, arraySample)),
	}
	for n := range 3 {
		params := args(anyarray, boolean, boolean)[: n+1 : n+1]
		plain := collated(expr.SortsElements, "spanlite_array_sort", fnN("array_sort", anyarray, params, func(ec *ctx, a []datum) (datum, error) {
			return arraySort(ec, a[0].Array(), a[0].Array().Elems, a[1:])
		}))
		if n > 0 {
			named(plain, []string{"array", "descending", "nulls_first"}[:n+1]...)
		}
		f = append(f, plain, fnN("spanlite_array_sort", anyarray, append(params, text), func(ec *ctx, a []datum) (datum, error) {
			keys, err := collationKeys(ec, a[0].Array().Elems, a[n+1].Str())
			if err != nil {
				return null, err
			}
			return arraySort(ec, a[0].Array(), keys, a[1:n+1])
		}))
	}
	return f
}

func itemCount(a *types.Array) int {
	if len(a.Dims) == 0 {
		return 0
	}
	return int(a.Dims[0].Len)
}

// reorder returns an array with the items whose positions choose returns. choose gets all positions in order, and may change them.
func reorder(ec *ctx, a *types.Array, choose func(items []int) ([]int, error)) (datum, error) {
	if err := roomForArray(ec, 2*len(a.Elems)); err != nil {
		return null, err
	}
	items := make([]int, itemCount(a))
	for i := range items {
		items[i] = i
	}
	items, err := choose(items)
	if err != nil || len(items) == 0 {
		return newArray(&types.Array{Elem: a.Elem}), err
	}
	width := len(a.Elems) / itemCount(a)
	out := &types.Array{Elem: a.Elem, Dims: slices.Clone(a.Dims), Elems: make([]datum, 0, len(items)*width)}
	out.Dims[0].Len = int32(len(items))
	for _, i := range items {
		out.Elems = append(out.Elems, a.Elems[i*width:][:width]...)
		if err := ec.Step(width); err != nil {
			return null, err
		}
	}
	return newArray(out), nil
}

// drawItems returns n items in random order. As in PostgreSQL, setseed has no effect on it.
func drawItems(ec *ctx, items []int, n int) ([]int, error) {
	for i := range n {
		j := i + rand.IntN(len(items)-i)
		items[i], items[j] = items[j], items[i]
		if err := ec.Step(10); err != nil {
			return nil, err
		}
	}
	return items[:n], nil
}

func arraySample(ec *ctx, a, size datum) (datum, error) {
	n := int(size.Int())
	if have := itemCount(a.Array()); n < 0 || n > have {
		return null, errArgument("sample size must be between 0 and %d", have)
	}
	out, err := reorder(ec, a.Array(), func(items []int) ([]int, error) { return drawItems(ec, items, n) })
	if err == nil && n > 0 {
		out.Array().Dims[0].Lower = 1
	}
	return out, err
}

// arraySort sorts the items of a by keys, which has a value for each element. options are the arguments descending and nulls_first.
func arraySort(ec *ctx, a *types.Array, keys, options []datum) (datum, error) {
	if itemCount(a) < 2 {
		return newArray(a), nil
	}
	if t := uncomparable(a.Elem, a.Elems[0]); t != nil {
		e := errNoComparison(t)
		if len(a.Dims) == 1 && a.Elem.OID != types.OIDRecord {
			e = errNoComparison(a.Elem)
			e.Code = sqlstate.FeatureNotSupported
		}
		return null, e
	}
	descending := len(options) > 0 && options[0].Bool()
	nullsFirst := len(options) > 0 && options[len(options)-1].Bool()
	width := len(keys) / itemCount(a)
	return reorder(ec, a, func(items []int) (_ []int, err error) {
		slices.SortFunc(items, func(i, j int) int {
			if err != nil {
				return 0 // this ends the sort quickly
			}
			x, y := keys[i*width:][:width], keys[j*width:][:width]
			_, size := x[0].Large()
			err = ec.Step(10*width + int(size))
			c, invert := slices.CompareFunc(x, y, types.CompareNulls), descending
			if len(a.Dims) == 1 && x[0].IsNull() != y[0].IsNull() {
				invert = nullsFirst
			}
			if invert {
				c = -c
			}
			return cmp.Or(c, i-j)
		})
		return items, err
	})
}

// collationKeys returns the keys of texts in the order of a locale.
func collationKeys(ec *ctx, texts []datum, locale string) ([]datum, error) {
	size := int64(len(texts)) * null.Size()
	if err := checkRoom(ec, size); err != nil {
		return nil, err
	}
	keys := make([]datum, len(texts))
	for i, d := range texts {
		if d.IsNull() {
			continue
		}
		if d.Family() != types.FamString && d.Family() != types.FamBpchar {
			return nil, sqlstate.Unsupported("this order by a collation")
		}
		s := d.Str()
		if d.Family() == types.FamBpchar {
			s = strings.TrimRight(s, " ")
		}
		if err := cmp.Or(ec.Step(100+10*len(s)), checkRoom(ec, size+16*int64(len(s)))); err != nil {
			return nil, err
		}
		keys[i] = types.NewBytes(collate.AppendKey(nil, locale, s))
		size += int64(len(keys[i].Bytes()))
	}
	return keys, nil
}

// uncomparable returns t or the type of a field in its value d, if this type has no order. Otherwise it returns nil.
func uncomparable(t *types.T, d datum) *types.T {
	if d.Family() != types.FamRecord {
		if t.Orderable() {
			return nil
		}
		return t
	}
	for i, field := range d.Record().Fields {
		if found := uncomparable(d.Record().FieldType(t, i), field); found != nil {
			return found
		}
	}
	return nil
}

func errNoComparison(t *types.T) *sqlstate.Error {
	return errf(sqlstate.UndefinedFunction, "could not identify a comparison function for type %s", t.Plain())
}
