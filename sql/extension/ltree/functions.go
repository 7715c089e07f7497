package ltree

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/types"
)

// lcaArgsMax is the greatest number of arguments of lca.
const lcaArgsMax = 8

func functions() []*expr.Function {
	fs := slices.Concat(extension.ComparisonFunctions(pathType, compare), partFunctions())
	fs = append(fs,
		expr.Func1("nlevel", types.Int4, pathType, func(_ *expr.EvalContext, p types.Datum) (types.Datum, error) {
			return types.NewInt(int64(pathOf(p).levels())), nil
		}),
		expr.Func1("ltree2text", types.Text, pathType, func(_ *expr.EvalContext, p types.Datum) (types.Datum, error) {
			return types.NewBytes(appendText(nil, p.Bytes())), nil
		}),
		expr.Func1("text2ltree", pathType, types.Text, textToPath),
		expr.Func1("lca", pathType, types.ArrayOf(pathType), func(ec *expr.EvalContext, array types.Datum) (types.Datum, error) {
			paths, err := elements(ec, array)
			if err != nil {
				return types.Null, err
			}
			return lca(ec, paths)
		}))
	for n := 2; n <= lcaArgsMax; n++ {
		fs = append(fs, expr.FuncN("lca", pathType, slices.Repeat([]*types.T{pathType}, n), lca))
	}
	fs = append(fs, extension.SendFunction("ltree_send", pathType), extension.SendFunction("lquery_send", patternType),
		extension.SendFunction("ltxtq_send", textQueryType))
	// An operator with ^ has the same function as the one without it.
	distinct := slices.DeleteFunc(operators(), func(o *expr.Operator) bool { return o.Name[0] == '^' })
	return append(fs, extension.OperatorFunctions(distinct)...)
}

func textToPath(ec *expr.EvalContext, text types.Datum) (types.Datum, error) {
	p, err := parsePath(text.Str(), ec.Meter)
	return types.NewBytes(p), err
}

func lca(ec *expr.EvalContext, paths []types.Datum) (types.Datum, error) {
	p, ok, err := lowestCommonAncestor(paths, ec.Meter)
	if !ok {
		return types.Null, err
	}
	return p.datum(), nil
}

func compare(a, b types.Datum) int { return pathOf(a).compare(pathOf(b)) }

// partFunctions returns the functions that extract or find a part of a path.
func partFunctions() []*expr.Function {
	subltree := func(_ *expr.EvalContext, a []types.Datum) (types.Datum, error) {
		p, err := pathOf(a[0]).slice(intAt(a, 1, 0), intAt(a, 2, 0))
		return p.datum(), err
	}
	subpath := func(_ *expr.EvalContext, a []types.Datum) (types.Datum, error) {
		p, err := pathOf(a[0]).subpath(intAt(a, 1, 0), intAt(a, 2, levelsMax))
		return p.datum(), err
	}
	index := func(ec *expr.EvalContext, a []types.Datum) (types.Datum, error) {
		i, err := pathOf(a[0]).index(pathOf(a[1]), intAt(a, 2, 0), ec.Meter)
		return types.NewInt(int64(i)), err
	}
	return []*expr.Function{
		expr.FuncN("subltree", pathType, []*types.T{pathType, types.Int4, types.Int4}, subltree),
		expr.FuncN("subpath", pathType, []*types.T{pathType, types.Int4, types.Int4}, subpath),
		expr.FuncN("subpath", pathType, []*types.T{pathType, types.Int4}, subpath),
		expr.FuncN("index", types.Int4, []*types.T{pathType, pathType, types.Int4}, index),
		expr.FuncN("index", types.Int4, []*types.T{pathType, pathType}, index),
	}
}

// intAt returns the i-th argument, or missing if there are fewer arguments.
func intAt(args []types.Datum, i, missing int) int {
	if i >= len(args) {
		return missing
	}
	return int(args[i].Int())
}
