package cube

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

type (
	ctx   = expr.EvalContext
	datum = types.Datum
)

func operators() []*expr.Operator {
	comparison := func(op expr.CompareOp, function string) *expr.Operator {
		return expr.OperatorFor(op.String(), op.Commuted().String(), predicate(function, func(a, b Cube) bool { return op.Holds(compare(a, b)) }))
	}
	return []*expr.Operator{
		comparison(expr.CmpEQ, "cube_eq"), comparison(expr.CmpNE, "cube_ne"),
		comparison(expr.CmpLT, "cube_lt"), comparison(expr.CmpLE, "cube_le"),
		comparison(expr.CmpGT, "cube_gt"), comparison(expr.CmpGE, "cube_ge"),
		expr.OperatorFor("&&", "&&", predicate("cube_overlap", overlaps)),
		expr.OperatorFor("@>", "<@", predicate("cube_contains", contains)),
		expr.OperatorFor("<@", "@>", predicate("cube_contained", func(a, b Cube) bool { return contains(b, a) })),
		expr.OperatorFor("<->", "<->", binaryFunc("cube_distance", types.Float8, types.NewFloat, Distance)),
		expr.OperatorFor("<#>", "<#>", binaryFunc("distance_taxicab", types.Float8, types.NewFloat, taxicab)),
		expr.OperatorFor("<=>", "<=>", binaryFunc("distance_chebyshev", types.Float8, types.NewFloat, chebyshev)),
		expr.OperatorFor("->", "", expr.Func2("cube_coord", types.Float8, Type, types.Int4, coordinateAt)),
		expr.OperatorFor("~>", "", expr.Func2("cube_coord_llur", types.Float8, Type, types.Int4, boundAt)),
	}
}

func functions() []*expr.Function {
	float, floats := types.Float8, types.ArrayOf(types.Float8)
	bound := func(name string, upper bool) *expr.Function {
		return expr.Func2(name, float, Type, types.Int4, func(_ *ctx, c, n datum) (datum, error) {
			return types.NewFloat(Of(c).bound(int(n.Int())-1, upper)), nil
		})
	}
	all := []*expr.Function{
		expr.Func1("cube", Type, float, func(_ *ctx, x datum) (datum, error) { return Point(x.Float()).Datum(), nil }),
		expr.Func2("cube", Type, float, float, func(_ *ctx, x, y datum) (datum, error) { return addDimension(Point(), x.Float(), y.Float()) }),
		expr.Func1("cube", Type, floats, pointOfArray),
		expr.Func2("cube", Type, floats, floats, cubeOfArrays),
		expr.Func2("cube", Type, Type, float, func(_ *ctx, c, x datum) (datum, error) { return addDimension(Of(c), x.Float(), x.Float()) }),
		expr.FuncN("cube", Type, []*types.T{Type, float, float}, func(_ *ctx, a []datum) (datum, error) {
			return addDimension(Of(a[0]), a[1].Float(), a[2].Float())
		}),
		expr.FuncN("cube_enlarge", Type, []*types.T{Type, float, types.Int4}, func(_ *ctx, a []datum) (datum, error) {
			return Of(a[0]).Enlarge(a[1].Float(), int(a[2].Int())).Datum(), nil
		}),
		expr.Func2("cube_subset", Type, Type, types.ArrayOf(types.Int4), subset),
		unaryFunc("cube_dim", types.Int4, types.NewInt, func(c Cube) int64 { return int64(c.Dimensions()) }),
		unaryFunc("cube_is_point", types.Bool, types.NewBool, Cube.IsPoint),
		unaryFunc("cube_size", float, types.NewFloat, Cube.volume),
		binaryFunc("cube_cmp", types.Int4, types.NewInt, func(a, b Cube) int64 { return int64(compare(a, b)) }),
		binaryFunc("cube_union", Type, Cube.Datum, func(a, b Cube) Cube { return combine(a, b, lesser, greater) }),
		binaryFunc("cube_inter", Type, Cube.Datum, func(a, b Cube) Cube { return combine(a, b, greater, lesser) }),
		bound("cube_ll_coord", false), bound("cube_ur_coord", true),
	}
	return append(all, extension.OperatorFunctions(operators())...)
}

// unaryFunc defines a function of one cube. wrap converts the result of f to the type ret.
func unaryFunc[R any](name string, ret *types.T, wrap func(R) datum, f func(Cube) R) *expr.Function {
	return expr.Func1(name, ret, Type, func(_ *ctx, c datum) (datum, error) { return wrap(f(Of(c))), nil })
}

// binaryFunc is like unaryFunc for two cubes.
func binaryFunc[R any](name string, ret *types.T, wrap func(R) datum, f func(a, b Cube) R) *expr.Function {
	return expr.Func2(name, ret, Type, Type, func(_ *ctx, a, b datum) (datum, error) { return wrap(f(Of(a), Of(b))), nil })
}

func predicate(name string, f func(a, b Cube) bool) *expr.Function {
	return binaryFunc(name, types.Bool, types.NewBool, f)
}

func errSubscript(format string, args ...any) error {
	return sqlstate.New(sqlstate.ArraySubscriptError, format, args...)
}

// elements returns the elements of an array with one element for each dimension. tooLong is the error message if it has too many.
func elements[E any](array datum, get func(datum) E, tooLong string) ([]E, error) {
	elems := array.Array().Elems
	if len(elems) > dimensionsMax {
		return nil, errTooLarge(tooLong)
	}
	out := make([]E, len(elems))
	for i, e := range elems {
		if e.IsNull() {
			return nil, errSubscript("cannot work with arrays containing NULLs")
		}
		out[i] = get(e)
	}
	return out, nil
}

func pointOfArray(_ *ctx, array datum) (datum, error) {
	coordinates, err := elements(array, datum.Float, "array is too long")
	return Point(coordinates...).Datum(), err
}

func cubeOfArrays(_ *ctx, a, b datum) (datum, error) {
	first, err := elements(a, datum.Float, "can't extend cube")
	if err != nil {
		return types.Null, err
	}
	if len(first) != len(b.Array().Elems) {
		return types.Null, errSubscript("UR and LL arrays must be of same length")
	}
	second, err := elements(b, datum.Float, "can't extend cube")
	if err != nil {
		return types.Null, err
	}
	return fromCorners(first, second).Datum(), nil
}

// addDimension returns c with another dimension, in which the corners have the given coordinates.
func addDimension(c Cube, first, second float64) (datum, error) {
	n := c.Dimensions()
	if n == dimensionsMax {
		return types.Null, errTooLarge("can't extend cube")
	}
	return build(n+1, func(i int) (float64, float64) {
		if i == n {
			return first, second
		}
		return c.corners(i)
	}).Datum(), nil
}

// subset returns a cube with the chosen dimensions, which are numbered from 1.
func subset(_ *ctx, d, array datum) (datum, error) {
	c := Of(d)
	chosen, err := elements(array, datum.Int, "array is too long")
	if err != nil {
		return types.Null, err
	}
	for _, n := range chosen {
		if n < 1 || n > int64(c.Dimensions()) {
			return types.Null, errSubscript("Index out of bounds")
		}
	}
	return build(len(chosen), func(i int) (float64, float64) { return c.corners(int(chosen[i]) - 1) }).Datum(), nil
}

// coordinateAt implements cube -> n. The numbers 1, 2, ... select the coordinates of the first corner, and then those of the second.
func coordinateAt(_ *ctx, d, number datum) (datum, error) {
	c, i := Of(d), int(number.Int())-1
	if i < 0 || i >= 2*c.Dimensions() {
		return types.Null, errSubscript("cube index %d is out of bounds", number.Int())
	}
	if c.IsPoint() {
		i %= c.Dimensions()
	}
	return types.NewFloat(c.coordinate(i)), nil
}

// boundAt implements cube ~> n. The number 2k-1 selects the lower bound of dimension k, and 2k the upper one. A negative number
// negates the result.
func boundAt(_ *ctx, d, number datum) (datum, error) {
	n, sign := int(number.Int()), 1.0
	if n == 0 {
		return types.Null, errSubscript("zero cube index is not defined")
	} else if n < 0 {
		n, sign = -n, -1
	}
	return types.NewFloat(sign * Of(d).bound((n-1)/2, n%2 == 0)), nil
}
