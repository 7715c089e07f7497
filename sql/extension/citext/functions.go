package citext

import (
	"maps"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// operators returns LIKE, the regular expression operators, and those of the operator class citext_pattern_ops.
func operators() []*expr.Operator {
	var ops []*expr.Operator
	for _, c := range patternComparisons {
		ops = append(ops, expr.OperatorFor(c.operator, "", expr.Func2(c.function, types.Bool, citext, citext, c.holds)))
	}
	for _, name := range []string{"~~", "~~*", "~", "~*"} {
		for _, right := range []*types.T{citext, types.Text} {
			ops = append(ops, matchOperator(name, "!"+name, right), matchOperator("!"+name, name, right))
		}
	}
	return ops
}

// matchFunctions has the names of the functions behind LIKE and the regular expression operators.
var matchFunctions = map[string]string{"~~": "texticlike", "!~~": "texticnlike", "~": "texticregexeq", "!~": "texticregexne"}

// matchFunction returns the function of an operator for LIKE or regular expressions. It calls the case-insensitive operator for text,
// whose name ends with *.
func matchFunction(operator string, right *types.T) *expr.Function {
	operator = strings.TrimSuffix(operator, "*")
	forText, _ := builtins.Registry().FindOperator(operator+"*", types.Text, types.Text)
	return forText.Fn.Wrap(func(f *expr.Function) *expr.Function {
		return expr.Func2(matchFunctions[operator], types.Bool, citext, right, f.Fn2)
	})
}

func matchOperator(name, negator string, right *types.T) *expr.Operator {
	o := expr.OperatorFor(name, "", matchFunction(name, right))
	o.Negator = negator
	return o
}

// patternComparisons are the functions and operators that compare the bytes of texts in lower case.
var patternComparisons = []comparison{
	{"citext_pattern_lt", "~<~", expr.CmpLT}, {"citext_pattern_le", "~<=~", expr.CmpLE},
	{"citext_pattern_gt", "~>~", expr.CmpGT}, {"citext_pattern_ge", "~>=~", expr.CmpGE},
}

type comparison struct {
	function, operator string
	op                 expr.CompareOp
}

func (c comparison) holds(_ *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
	return types.NewBool(c.op.Holds(compareLower(a, b))), nil
}

func compareLower(a, b types.Datum) int {
	return strings.Compare(strings.ToLower(a.Str()), strings.ToLower(b.Str()))
}

// comparisons returns the functions behind the operators and operator classes of citext.
func comparisons() []*expr.Function {
	var fs []*expr.Function
	for _, c := range slices.Concat(patternComparisons, []comparison{
		{"citext_eq", "=", expr.CmpEQ}, {"citext_ne", "<>", expr.CmpNE}, {"citext_lt", "<", expr.CmpLT},
		{"citext_le", "<=", expr.CmpLE}, {"citext_gt", ">", expr.CmpGT}, {"citext_ge", ">=", expr.CmpGE},
	}) {
		fs = append(fs, expr.Func2(c.function, types.Bool, citext, citext, c.holds))
	}
	for _, name := range []string{"citext_cmp", "citext_pattern_cmp"} {
		fs = append(fs, expr.Func2(name, types.Int4, citext, citext, func(_ *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
			return types.NewInt(int64(compareLower(a, b))), nil
		}))
	}
	for name, sign := range map[string]int{"citext_smaller": -1, "citext_larger": 1} {
		fs = append(fs, expr.Func2(name, citext, citext, citext, func(_ *expr.EvalContext, a, b types.Datum) (types.Datum, error) {
			if compareLower(a, b)*sign > 0 {
				return a, nil
			}
			return b, nil
		}))
	}
	hash := func(a types.Datum, seed int64) uint64 {
		return types.StableHash(types.Text, types.NewString(strings.ToLower(a.Str())), uint64(seed))
	}
	return append(fs,
		expr.Func1("citext_hash", types.Int4, citext, func(_ *expr.EvalContext, a types.Datum) (types.Datum, error) {
			return types.NewInt(int64(int32(hash(a, 0)))), nil
		}),
		expr.Func2("citext_hash_extended", types.Int8, citext, types.Int8, func(_ *expr.EvalContext, a, seed types.Datum) (types.Datum, error) {
			return types.NewInt(int64(hash(a, seed.Int()))), nil
		}))
}

func functions() []*expr.Function {
	var matches []*expr.Function
	for _, operator := range slices.Sorted(maps.Keys(matchFunctions)) {
		matches = append(matches, matchFunction(operator, citext), matchFunction(operator, types.Text))
	}
	return slices.Concat(comparisons(), matches, builtins.MinMax(citext), regexpFunctions(), stringFunctions())
}
