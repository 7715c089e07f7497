package builtins

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

func newArray(a *types.Array) datum { return types.NewArrayDatum(a) }

// elemOf returns the element type of a call's array result.
func elemOf(c *expr.Call) *types.T {
	if c.T.Elem != nil {
		return c.T.Elem
	}
	return text
}

var errNotOneDim = sqlstate.New(sqlstate.DataException, "argument must be empty or one-dimensional array")

// arrayAppend adds an element at the end of an array, or at its front. The lower bound stays, and a NULL array counts as empty.
func arrayAppend(ec *ctx, c *expr.Call, arr, elem datum, front bool) (datum, error) {
	out := &types.Array{Elem: elemOf(c), Dims: []types.ArrayDim{{Len: 1, Lower: 1}}}
	if arr.IsNull() || arr.ArrayLen() == 0 {
		out.Elems = []datum{elem}
		return newArray(out), nil
	}
	a := arr.Array()
	if len(a.Dims) > 1 {
		return null, errNotOneDim
	}
	if err := roomForArray(ec, len(a.Elems)+1); err != nil {
		return null, err
	}
	out.Dims[0] = types.ArrayDim{Len: a.Dims[0].Len + 1, Lower: a.Dims[0].Lower}
	if front && a.Dims[0].Lower == math.MinInt32 {
		return null, errf(sqlstate.NumericOutOfRange, "integer out of range")
	}
	if _, err := types.CheckDims(out.Dims); err != nil {
		return null, err
	}
	out.Elems = make([]datum, 0, len(a.Elems)+1)
	if front {
		out.Elems = append(append(out.Elems, elem), a.Elems...)
	} else {
		out.Elems = append(append(out.Elems, a.Elems...), elem)
	}
	return newArray(out), nil
}

// arrayCat joins two arrays along their first dimension. An array with one dimension less becomes a single slice of the other.
func arrayCat(ec *ctx, x, y datum) (datum, error) {
	switch {
	case x.IsNull():
		return y, nil
	case y.IsNull():
		return x, nil
	}
	a, b := x.Array(), y.Array()
	switch {
	case len(a.Dims) == 0:
		return y, nil
	case len(b.Dims) == 0:
		return x, nil
	}
	if err := roomForArray(ec, len(a.Elems)+len(b.Elems)); err != nil {
		return null, err
	}
	out := &types.Array{Elem: a.Elem, Elems: slices.Concat(a.Elems, b.Elems)}
	mismatch := func(detail string) (datum, error) {
		return null, errf(sqlstate.ArraySubscriptError, "cannot concatenate incompatible arrays").WithDetail("%s", detail)
	}
	sameTail := func(p, q []types.ArrayDim) bool {
		return slices.EqualFunc(p, q, func(x, y types.ArrayDim) bool { return x.Len == y.Len })
	}
	switch d := len(a.Dims) - len(b.Dims); d {
	case 0:
		if !sameTail(a.Dims[1:], b.Dims[1:]) {
			return mismatch("Arrays with differing element dimensions are not compatible for concatenation.")
		}
		out.Dims = slices.Clone(a.Dims)
		out.Dims[0].Len += b.Dims[0].Len
	case 1:
		if !sameTail(a.Dims[1:], b.Dims) {
			return mismatch("Arrays with differing dimensions are not compatible for concatenation.")
		}
		out.Dims = slices.Clone(a.Dims)
		out.Dims[0].Len++
	case -1:
		if !sameTail(a.Dims, b.Dims[1:]) {
			return mismatch("Arrays with differing dimensions are not compatible for concatenation.")
		}
		out.Dims = slices.Clone(b.Dims)
		out.Dims[0].Len++
	default:
		return mismatch("Arrays of " + strconv.Itoa(len(a.Dims)) + " and " + strconv.Itoa(len(b.Dims)) + " dimensions are not compatible for concatenation.")
	}
	if _, err := types.CheckDims(out.Dims); err != nil {
		return null, err
	}
	return newArray(out), nil
}

// arrayContains reports whether a contains each element of b.
func arrayContains(ec *ctx, a, b datum) (datum, error) {
	for x := range b.ArrayElems() {
		if err := ec.Step(a.ArrayLen()); err != nil {
			return null, err
		}
		if !hasElement(a, x) {
			return types.False, nil
		}
	}
	return types.True, nil
}

// hasElement is false for NULL.
func hasElement(array, x datum) (found bool) {
	if !x.IsNull() {
		found, _ = array.ArrayHas(x)
	}
	return found
}

func arrayOverlaps(ec *ctx, a, b datum) (datum, error) {
	if a.ArrayLen() > b.ArrayLen() { // the inner loop is the faster one
		a, b = b, a
	}
	for x := range a.ArrayElems() {
		if err := ec.Step(b.ArrayLen()); err != nil {
			return null, err
		}
		if hasElement(b, x) {
			return types.True, nil
		}
	}
	return types.False, nil
}

// arrayPosition implements array_position(array, element [, start]). NULL finds NULL.
func arrayPosition(_ *ctx, a []datum) (datum, error) {
	if a[0].IsNull() {
		return null, nil
	}
	arr := a[0].Array()
	if len(arr.Dims) > 1 {
		return null, errf(sqlstate.FeatureNotSupported, "searching for elements in multidimensional arrays is not supported")
	}
	if len(arr.Dims) == 0 {
		return null, nil
	}
	from := int64(arr.Dims[0].Lower)
	if len(a) > 2 {
		if a[2].IsNull() {
			return null, errf(sqlstate.NullValueNotAllowed, "initial position must not be null")
		}
		from = a[2].Int()
	}
	for i, e := range arr.Elems {
		at := int64(arr.Dims[0].Lower) + int64(i)
		if at >= from && types.CompareNulls(e, a[1]) == 0 {
			return types.NewInt(at), nil
		}
	}
	return null, nil
}

// arrayText implements array_to_string: it joins the texts of the elements with a separator. It replaces NULLs by nullText, or
// skips them if nullText is NULL.
func arrayText(ec *ctx, a *types.Array, sep string, nullText datum) (datum, error) {
	parts := len(a.Elems)
	for _, e := range a.Elems {
		if e.IsNull() && nullText.IsNull() {
			parts--
		}
	}
	if err := checkRoom(ec, int64(parts-1)*int64(len(sep))); err != nil {
		return null, err
	}
	var out []byte
	first := true
	for _, e := range a.Elems {
		if e.IsNull() && nullText.IsNull() {
			continue
		}
		if !first {
			out = longbytes.AppendString(out, sep)
		}
		first = false
		if e.IsNull() {
			out = longbytes.Append(out, nullText.Bytes())
		} else {
			var err error
			if out, err = types.AppendLongText(out, a.Elem, e, ec.Settings); err != nil {
				return null, err
			}
		}
		if err := checkSize(ec, int64(len(out))); err != nil {
			return null, err
		}
	}
	return types.NewBytes(out), nil
}

// arrayFill implements array_fill(value, lengths [, lower bounds]).
func arrayFill(ec *ctx, c *expr.Call, a []datum) (datum, error) {
	if a[1].IsNull() || len(a) > 2 && a[2].IsNull() {
		return null, errf(sqlstate.NullValueNotAllowed, "dimension array or low bound array cannot be null")
	}
	dims := a[1].Array()
	if len(dims.Dims) > 1 {
		return null, errf(sqlstate.ArraySubscriptError, "wrong number of array subscripts").
			WithDetail("Dimension array must be one dimensional.")
	}
	out := &types.Array{Elem: elemOf(c)}
	for i, d := range dims.Elems {
		if d.IsNull() {
			return null, errf(sqlstate.NullValueNotAllowed, "dimension values cannot be null")
		}
		dim := types.ArrayDim{Len: int32(d.Int()), Lower: 1}
		if len(a) > 2 {
			low := a[2].Array().Elems
			if len(low) != len(dims.Elems) {
				return null, errf(sqlstate.ArraySubscriptError, "wrong number of array subscripts").
					WithDetail("Low bound array has different size than dimensions array.")
			}
			dim.Lower = int32(low[i].Int())
		}
		out.Dims = append(out.Dims, dim)
	}
	n, err := types.CheckDims(out.Dims)
	if err != nil {
		return null, err
	}
	if n == 0 {
		return newArray(&types.Array{Elem: out.Elem}), nil
	}
	if err := checkRoom(ec, int64(n)*a[0].Size()); err != nil {
		return null, err
	}
	out.Elems = make([]datum, n)
	for i := range out.Elems {
		out.Elems[i] = a[0]
	}
	return newArray(out), ec.Step(len(out.Elems))
}

func arrayFunctions() []*expr.Function {
	dim := func(f func(types.ArrayDim) int64) func(*ctx, datum, datum) (datum, error) {
		return func(_ *ctx, a, b datum) (datum, error) {
			dims, n := a.ArrayDims(), b.Int()
			if n < 1 || n > int64(len(dims)) {
				return null, nil
			}
			return types.NewInt(f(dims[n-1])), nil
		}
	}
	appendFn := func(ec *ctx, c *expr.Call, a []datum) (datum, error) { return arrayAppend(ec, c, a[0], a[1], false) }
	prependFn := func(ec *ctx, c *expr.Call, a []datum) (datum, error) { return arrayAppend(ec, c, a[1], a[0], true) }
	toString := func(ec *ctx, a []datum) (datum, error) {
		if a[0].IsNull() || a[1].IsNull() {
			return null, nil
		}
		nullText := null
		if len(a) > 2 {
			nullText = a[2]
		}
		return arrayText(ec, a[0].Array(), a[1].Str(), nullText)
	}
	return []*expr.Function{
		fn2("array_length", int4, anyarray, int4, dim(func(d types.ArrayDim) int64 { return int64(d.Len) })),
		fn2("array_lower", int4, anyarray, int4, dim(func(d types.ArrayDim) int64 { return int64(d.Lower) })),
		fn2("array_upper", int4, anyarray, int4, dim(func(d types.ArrayDim) int64 { return int64(d.Lower+d.Len) - 1 })),
		fn1("array_ndims", int4, anyarray, func(_ *ctx, a datum) (datum, error) {
			if n := len(a.ArrayDims()); n > 0 {
				return types.NewInt(int64(n)), nil
			}
			return null, nil
		}),
		fn1("array_dims", text, anyarray, func(_ *ctx, a datum) (datum, error) {
			var b strings.Builder
			for _, d := range a.ArrayDims() {
				b.WriteString("[" + strconv.Itoa(int(d.Lower)) + ":" + strconv.Itoa(int(d.Lower+d.Len-1)) + "]")
			}
			if b.Len() == 0 {
				return null, nil
			}
			return str(b.String()), nil
		}),
		fn1("cardinality", int4, anyarray, func(_ *ctx, a datum) (datum, error) { return types.NewInt(int64(a.ArrayLen())), nil }),
		nullable(with(expr.Properties{Appends: expr.AppendsElement}, fnC("array_append", anycompatiblearr, args(anycompatiblearr, anycompatible), appendFn))),
		nullable(fnC("array_prepend", anycompatiblearr, args(anycompatible, anycompatiblearr), prependFn)),
		nullable(with(expr.Properties{Appends: expr.AppendsArray}, fn2("array_cat", anycompatiblearr, anycompatiblearr, anycompatiblearr, arrayCat))),
		nullable(collated(expr.MatchesElements, "", fnN("array_position", int4, args(anycompatiblearr, anycompatible), arrayPosition))),
		nullable(collated(expr.MatchesElements, "", fnN("array_position", int4, args(anycompatiblearr, anycompatible, int4), arrayPosition))),
		nullable(collated(expr.MatchesElements, "", fn2("array_positions", types.Int4Array, anycompatiblearr, anycompatible, func(_ *ctx, a, b datum) (datum, error) {
			if a.IsNull() {
				return null, nil
			}
			arr := a.Array()
			if len(arr.Dims) > 1 {
				return null, errf(sqlstate.FeatureNotSupported, "searching for elements in multidimensional arrays is not supported")
			}
			var out []datum
			for i, e := range arr.Elems {
				if types.CompareNulls(e, b) == 0 {
					out = append(out, types.NewInt(int64(arr.Dims[0].Lower)+int64(i)))
				}
			}
			return newArray(types.NewArray(int4, out)), nil
		}))),
		nullable(collated(expr.EditsElements, "spanlite_array_remove", fn2("array_remove", anycompatiblearr, anycompatiblearr, anycompatible, func(_ *ctx, a, b datum) (datum, error) {
			return removeElements(a, equalTo(b))
		}))),
		nullable(collated(expr.EditsElements, "spanlite_array_replace", fnN("array_replace", anycompatiblearr, args(anycompatiblearr, anycompatible, anycompatible), func(_ *ctx, a []datum) (datum, error) {
			return replaceElements(a[0], equalTo(a[1]), a[2]), nil
		}))),
		stable(fnN("array_to_string", text, args(anyarray, text), toString)),
		stable(nullable(fnN("array_to_string", text, args(anyarray, text, text), toString))),
		nullable(fnC("array_fill", anyarray, args(anyelement, types.Int4Array), arrayFill)),
		nullable(fnC("array_fill", anyarray, args(anyelement, types.Int4Array, types.Int4Array), arrayFill)),
		fn2("trim_array", anyarray, anyarray, int4, func(_ *ctx, a, b datum) (datum, error) {
			arr, n := a.Array(), b.Int()
			have := int64(0)
			if len(arr.Dims) > 0 {
				have = int64(arr.Dims[0].Len)
			}
			if n < 0 || n > have {
				return null, errf(sqlstate.ArraySubscriptError, "number of elements to trim must be between 0 and %d", have)
			}
			if have == 0 {
				return a, nil
			}
			return newArray(arr.Slice([]types.Bounds{{Upper: arr.Dims[0].Lower + int32(have-n) - 1, HasUpper: true}})), nil
		}),
	}
}

func arrayOperators() []*expr.Operator {
	matches := expr.Properties{UsesCollation: expr.MatchesElements}
	nullableOp := func(o *expr.Operator) *expr.Operator {
		o.Fn.NotStrict = true
		return o
	}
	appends := nullableOp(op2C("||", anycompatiblearr, anycompatible, anycompatiblearr, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
		return arrayAppend(ec, c, a[0], a[1], false)
	}))
	appends.Fn.Appends = expr.AppendsElement
	return []*expr.Operator{
		nullableOp(op2("||", anycompatiblearr, anycompatiblearr, anycompatiblearr, arrayCat)),
		appends,
		nullableOp(op2C("||", anycompatible, anycompatiblearr, anycompatiblearr, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			return arrayAppend(ec, c, a[1], a[0], true)
		})),
		commutes("<@", opWith(matches, op2("@>", anyarray, anyarray, boolean, func(ec *ctx, a, b datum) (datum, error) {
			return arrayContains(ec, a, b)
		}))),
		commutes("@>", opWith(matches, op2("<@", anyarray, anyarray, boolean, func(ec *ctx, a, b datum) (datum, error) {
			return arrayContains(ec, b, a)
		}))),
		commutes("&&", opWith(matches, op2("&&", anyarray, anyarray, boolean, func(ec *ctx, a, b datum) (datum, error) {
			return arrayOverlaps(ec, a, b)
		}))),
	}
}

func enumFunctions() []*expr.Function {
	label := func(c *expr.Call, i int) (datum, error) {
		l := c.Args[0].Type().NewestLabels()
		if len(l) == 0 {
			return null, nil
		}
		if i < 0 {
			i += len(l)
		}
		return types.NewInt(l[i].Order), nil
	}
	rng := func(_ *ctx, c *expr.Call, a []datum) (datum, error) {
		t := c.Args[0].Type()
		var out []datum
		for _, l := range t.NewestLabels() {
			if len(a) > 1 && (!a[0].IsNull() && l.Order < a[0].Int() || !a[1].IsNull() && l.Order > a[1].Int()) {
				continue
			}
			out = append(out, types.NewInt(l.Order))
		}
		return newArray(types.NewArray(t, out)), nil
	}
	return []*expr.Function{
		stable(nullable(fnC("enum_first", anyenum, args(anyenum), func(_ *ctx, c *expr.Call, _ []datum) (datum, error) { return label(c, 0) }))),
		stable(nullable(fnC("enum_last", anyenum, args(anyenum), func(_ *ctx, c *expr.Call, _ []datum) (datum, error) { return label(c, -1) }))),
		stable(nullable(fnC("enum_range", anyarray, args(anyenum), rng))),
		stable(nullable(fnC("enum_range", anyarray, args(anyenum, anyenum), rng))),
	}
}

// equalTo returns a test for elements that are not distinct from d.
func equalTo(d datum) func(datum) bool {
	return func(e datum) bool { return types.CompareNulls(e, d) == 0 }
}

// removeElements returns an array without the elements that match. The array may be NULL.
func removeElements(a datum, matches func(datum) bool) (datum, error) {
	if a.IsNull() {
		return null, nil
	}
	arr := a.Array()
	if len(arr.Dims) > 1 {
		return null, errf(sqlstate.FeatureNotSupported, "removing elements from multidimensional arrays is not supported")
	}
	out := types.NewArray(arr.Elem, slices.DeleteFunc(slices.Clone(arr.Elems), matches))
	if len(out.Dims) > 0 {
		out.Dims[0].Lower = arr.Dims[0].Lower
	}
	return newArray(out), nil
}

// replaceElements returns an array with another value for the elements that match. The array may be NULL.
func replaceElements(a datum, matches func(datum) bool, with datum) datum {
	if a.IsNull() {
		return null
	}
	out := *a.Array()
	out.Elems = slices.Clone(out.Elems)
	for i, e := range out.Elems {
		if matches(e) {
			out.Elems[i] = with
		}
	}
	return newArray(&out)
}
