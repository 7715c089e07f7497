package builtins

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the functions of PostgreSQL's extension citext, and its operators except for the ordinary comparisons.

// citextOperators returns LIKE, the regular expression operators, and those of the operator class citext_pattern_ops.
// They are defined even if the extension is not installed. This does no harm, because there are then no values of type citext.
func citextOperators() []*expr.Operator {
	var ops []*expr.Operator
	for _, c := range citextPatternComparisons {
		ops = append(ops, op2(c.operator, types.Citext, types.Citext, boolean, c.holds))
	}
	for _, name := range []string{"~~", "!~~", "~~*", "!~~*", "~", "!~", "~*", "!~*"} {
		match, not := likeFn, strings.HasPrefix(name, "!")
		negator := negatedLike[name]
		if !strings.Contains(name, "~~") {
			match, negator = matchFn, "!"+name
			if not {
				negator = name[1:]
			}
		}
		for _, r := range args(types.Citext, text) {
			o := op2(name, types.Citext, r, boolean, match(true, not))
			o.Negator = negator
			ops = append(ops, o)
		}
	}
	return ops
}

// citextPatternComparisons are the functions and operators that compare the bytes of texts in lower case.
var citextPatternComparisons = []citextComparison{
	{"citext_pattern_lt", "~<~", expr.CmpLT}, {"citext_pattern_le", "~<=~", expr.CmpLE},
	{"citext_pattern_gt", "~>~", expr.CmpGT}, {"citext_pattern_ge", "~>=~", expr.CmpGE},
}

type citextComparison struct {
	function, operator string
	op                 expr.CompareOp
}

func (c citextComparison) holds(_ *ctx, a, b datum) (datum, error) {
	return types.NewBool(c.op.Holds(compareCaseless(a, b))), nil
}

func compareCaseless(a, b datum) int {
	return strings.Compare(strings.ToLower(a.Str()), strings.ToLower(b.Str()))
}

// citextComparisons returns the functions behind the operators and operator classes of citext.
func citextComparisons() []*expr.Function {
	citext := types.Citext
	var fs []*expr.Function
	for _, c := range citextPatternComparisons {
		fs = append(fs, fn2(c.function, boolean, citext, citext, c.holds))
	}
	for _, name := range []string{"citext_cmp", "citext_pattern_cmp"} {
		fs = append(fs, fn2(name, int4, citext, citext, func(_ *ctx, a, b datum) (datum, error) {
			return types.NewInt(int64(compareCaseless(a, b))), nil
		}))
	}
	for name, sign := range map[string]int{"citext_smaller": -1, "citext_larger": 1} {
		fs = append(fs, fn2(name, citext, citext, citext, func(_ *ctx, a, b datum) (datum, error) {
			if compareCaseless(a, b)*sign > 0 {
				return a, nil
			}
			return b, nil
		}))
	}
	hash := func(a datum, seed int64) uint64 {
		return types.StableHash(text, str(strings.ToLower(a.Str())), uint64(seed))
	}
	return append(fs,
		fn1("citext_hash", int4, citext, func(_ *ctx, a datum) (datum, error) { return types.NewInt(int64(int32(hash(a, 0)))), nil }),
		fn2("citext_hash_extended", int8, citext, int8, func(_ *ctx, a, seed datum) (datum, error) {
			return types.NewInt(int64(hash(a, seed.Int()))), nil
		}))
}

var noWord = regexp.MustCompile(`[^a-zA-Z_0-9]`)

// literalPattern returns a regular expression that matches exactly the text s.
func literalPattern(s string) datum { return str(noWord.ReplaceAllString(s, `\$0`)) }

// citextFunctions returns the functions of the extension. They call the corresponding functions for text.
func citextFunctions() []*expr.Function {
	citext := types.Citext
	regexps := regexpFunctions()
	ofText := func(name string, n int) *expr.Function {
		i := slices.IndexFunc(regexps, func(f *expr.Function) bool {
			return f.Name == name && len(f.Args) == n && !slices.Contains(f.Args, int4)
		})
		return regexps[i]
	}
	// caseless returns the arguments for a text function, with flags that ignore case at position flagsAt.
	caseless := func(a []datum, flagsAt int) []datum {
		b := make([]datum, flagsAt+1)
		for i := range a {
			b[i] = types.NewBytes(a[i].Bytes())
		}
		switch {
		case len(a) == flagsAt:
			b[flagsAt] = str("i")
		case !strings.Contains(a[flagsAt].Str(), "c"):
			b[flagsAt] = str(a[flagsAt].Str() + "i")
		}
		return b
	}
	var fs []*expr.Function
	for _, name := range []string{"regexp_match", "regexp_matches", "regexp_replace", "regexp_split_to_array", "regexp_split_to_table"} {
		more := args()
		if name == "regexp_replace" {
			more = args(text)
		}
		flagsAt := 2 + len(more)
		base := ofText(name, flagsAt+1)
		for _, flags := range [][]*types.T{nil, args(text)} {
			as := slices.Concat(args(citext, citext), more, flags)
			if base.Set != nil {
				fs = append(fs, setFn(name, base.Ret, as, func(ec *ctx, c *expr.Call, a []datum) (expr.SetIter, error) {
					return base.Set(ec, c, caseless(a, flagsAt))
				}))
				continue
			}
			fs = append(fs, fnC(name, base.Ret, as, func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
				return base.FnN(ec, c, caseless(a, flagsAt))
			}))
		}
	}
	replace, split := ofText("regexp_replace", 4), ofText("regexp_split_to_array", 3)
	return extension("citext", append(append(fs, citextComparisons()...),
		fn2("strpos", int4, citext, citext, func(_ *ctx, a, b datum) (datum, error) {
			s := strings.ToLower(a.Str())
			i := strings.Index(s, strings.ToLower(b.Str()))
			if i < 0 {
				return types.NewInt(0), nil
			}
			return types.NewInt(int64(charLen(s[:i])) + 1), nil
		}),
		fnC("replace", text, args(citext, citext, citext), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			return replace.FnN(ec, c, []datum{types.NewBytes(a[0].Bytes()), literalPattern(a[1].Str()), types.NewBytes(a[2].Bytes()), str("gi")})
		}),
		fnC("split_part", text, args(citext, citext, int4), func(ec *ctx, c *expr.Call, a []datum) (datum, error) {
			parts, err := split.FnN(ec, c, []datum{types.NewBytes(a[0].Bytes()), literalPattern(a[1].Str()), str("i")})
			if err != nil || a[2].Int() < 1 || a[2].Int() > int64(len(parts.Array().Elems)) {
				return null, err
			}
			return parts.Array().Elems[a[2].Int()-1], nil
		}),
		fnN("translate", text, args(citext, citext, text), func(ec *ctx, a []datum) (datum, error) {
			d, err := translate(ec, a[0].Str(), strings.ToLower(a[1].Str()), a[2].Str())
			if err != nil {
				return null, err
			}
			return translate(ec, d.Str(), strings.ToUpper(a[1].Str()), a[2].Str())
		}),
	)...)
}
