package intarray

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// binaryFunc is the implementation of a function with two arguments.
type binaryFunc = func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error)

func functions() []*expr.Function {
	ints := types.ArrayOf(types.Int4)
	fs := []*expr.Function{
		expr.Func1("intset", ints, types.Int4, func(ec *expr.EvalContext, n types.Datum) (types.Datum, error) {
			return arrayOf(ec, []int32{int32(n.Int())})
		}),
		expr.Func2("sort", ints, ints, types.Text, sortBy),
		expr.Func1("sort", ints, ints, sorted(ascending)),
		expr.Func1("sort_asc", ints, ints, sorted(ascending)),
		expr.Func1("sort_desc", ints, ints, sorted(descending)),
		expr.Func1("uniq", ints, ints, uniq),
		expr.FuncN("subarray", ints, []*types.T{ints, types.Int4, types.Int4}, subarray),
		expr.FuncN("subarray", ints, []*types.T{ints, types.Int4}, subarray),
		expr.Func2("_int_same", types.Bool, ints, ints, comparison(sortedListOf, slices.Equal)),
		expr.Func2("_int_different", types.Bool, ints, ints, comparison(sortedListOf, func(a, b []int32) bool { return !slices.Equal(a, b) })),
		expr.Func1("querytree", types.Text, queryType, func(*expr.EvalContext, types.Datum) (types.Datum, error) {
			return types.Null, sqlstate.New(sqlstate.InternalError, "querytree is no longer implemented")
		}),
	}
	return append(fs, extension.OperatorFunctions(operators())...)
}

func operators() []*expr.Operator {
	ints := types.ArrayOf(types.Int4)
	contains := comparison(setOf, func(a, b []int32) bool { return len(merge(a, b, onlyRight)) == 0 })
	overlaps := comparison(setOf, func(a, b []int32) bool { return len(merge(a, b, inBoth)) > 0 })
	union := setOperation(onlyLeft | inBoth | onlyRight)
	return []*expr.Operator{
		expr.OperatorFor("&&", "&&", expr.Func2("_int_overlap", types.Bool, ints, ints, overlaps)),
		expr.OperatorFor("@>", "<@", expr.Func2("_int_contains", types.Bool, ints, ints, contains)),
		expr.OperatorFor("<@", "@>", expr.Func2("_int_contained", types.Bool, ints, ints, swapped(contains))),
		expr.OperatorFor("@@", "~~", expr.Func2("boolop", types.Bool, ints, queryType, satisfies)),
		expr.OperatorFor("~~", "@@", expr.Func2("rboolop", types.Bool, queryType, ints, swapped(satisfies))),
		expr.OperatorFor("#", "", expr.Func1("icount", types.Int4, ints, count)),
		expr.OperatorFor("#", "", expr.Func2("idx", types.Int4, ints, types.Int4, position)),
		expr.OperatorFor("+", "", expr.Func2("intarray_push_elem", ints, ints, types.Int4, withElement(concat))),
		expr.OperatorFor("+", "", expr.Func2("intarray_push_array", ints, ints, ints, concat)),
		expr.OperatorFor("-", "", expr.Func2("intarray_del_elem", ints, ints, types.Int4, remove)),
		expr.OperatorFor("-", "", expr.Func2("intset_subtract", ints, ints, ints, setOperation(onlyLeft))),
		expr.OperatorFor("|", "", expr.Func2("intset_union_elem", ints, ints, types.Int4, withElement(union))),
		expr.OperatorFor("|", "|", expr.Func2("_int_union", ints, ints, ints, union)),
		expr.OperatorFor("&", "&", expr.Func2("_int_inter", ints, ints, ints, setOperation(inBoth))),
	}
}

func swapped(f binaryFunc) binaryFunc {
	return func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) { return f(ec, b, a) }
}

// withElement adapts a function of two arrays, so that its second argument is a single element.
func withElement(f binaryFunc) binaryFunc {
	return func(ec *expr.EvalContext, a, n types.Datum) (types.Datum, error) {
		return f(ec, a, types.NewArrayDatum(types.NewArray(types.Int4, []types.Datum{n})))
	}
}

// listReader is listOf, sortedListOf or setOf.
type listReader func(ec *expr.EvalContext, array types.Datum) ([]int32, error)

func (read listReader) both(ec *expr.EvalContext, a, b types.Datum) (x, y []int32, err error) {
	if x, err = read(ec, a); err == nil {
		y, err = read(ec, b)
	}
	return x, y, err
}

// comparison returns a function that reads two arrays and tests them with holds.
func comparison(read listReader, holds func(a, b []int32) bool) binaryFunc {
	return func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
		x, y, err := read.both(ec, a, b)
		return types.NewBool(err == nil && holds(x, y)), err
	}
}

// setOperation returns a function that treats two arrays as sets and merges them. parts is as in merge.
func setOperation(parts int) binaryFunc {
	return func(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
		x, y, err := listReader(setOf).both(ec, a, b)
		if err != nil {
			return types.Null, err
		}
		return arrayOf(ec, merge(x, y, parts))
	}
}

func concat(ec *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	x, y, err := listReader(listOf).both(ec, a, b)
	if err != nil {
		return types.Null, err
	}
	return arrayOf(ec, append(x, y...))
}

func count(_ *expr.EvalContext, array types.Datum) (types.Datum, error) {
	return types.NewInt(int64(len(array.Array().Elems))), nil
}

// position returns the position of the first element that equals n, or 0.
func position(ec *expr.EvalContext, array, n types.Datum) (types.Datum, error) {
	list, err := listOf(ec, array)
	return types.NewInt(int64(slices.Index(list, int32(n.Int())) + 1)), err
}

func remove(ec *expr.EvalContext, array, n types.Datum) (types.Datum, error) {
	list, err := listOf(ec, array)
	if err != nil {
		return types.Null, err
	}
	return arrayLike(ec, array, slices.DeleteFunc(list, func(e int32) bool { return int64(e) == n.Int() }))
}

// uniq removes adjacent duplicates.
func uniq(ec *expr.EvalContext, array types.Datum) (types.Datum, error) {
	list, err := listOf(ec, array)
	if err != nil {
		return types.Null, err
	}
	return arrayLike(ec, array, slices.Compact(list))
}

// The directions of sort.
const (
	ascending  = "ASC"
	descending = "DESC"
)

func sorted(direction string) func(*expr.EvalContext, types.Datum) (types.Datum, error) {
	return func(ec *expr.EvalContext, array types.Datum) (types.Datum, error) {
		return sortBy(ec, array, types.NewString(direction))
	}
}

func sortBy(ec *expr.EvalContext, array, direction types.Datum) (types.Datum, error) {
	list, err := sortedListOf(ec, array)
	switch {
	case err != nil:
		return types.Null, err
	case strings.EqualFold(direction.Str(), descending):
		slices.Reverse(list)
	case !strings.EqualFold(direction.Str(), ascending) && len(list) > 1:
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, `second parameter must be "ASC" or "DESC"`)
	}
	return arrayLike(ec, array, list)
}

// subarray implements subarray(array, start, length). A negative start counts from the end. A negative length leaves out elements at the
// end, and the length 0 takes all the rest.
func subarray(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	list, err := listOf(ec, args[0])
	if err != nil {
		return types.Null, err
	}
	n := int32(len(list))
	start, end := int32(args[1].Int()), n
	if start > 0 {
		start--
	} else if start < 0 {
		start += n
	}
	if len(args) > 2 {
		if length := int32(args[2].Int()); length > 0 {
			end = min(start+length, n) // an overflow gives an empty array, as in PostgreSQL
		} else {
			end += length
		}
	}
	start = max(start, 0)
	if start >= end {
		return arrayOf(ec, nil)
	}
	return arrayOf(ec, list[start:end])
}
