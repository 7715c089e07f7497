package citext

import (
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the string functions of citext. Most of them call a built-in function for text, with flags that ignore case.

// textFunction returns the built-in function with a name and n arguments, none of which is an integer.
func textFunction(name string, n int) *expr.Function {
	overloads := builtins.Registry().Functions(name)
	return overloads[slices.IndexFunc(overloads, func(f *expr.Function) bool {
		return len(f.Args) == n && !slices.Contains(f.Args, types.Int4)
	})]
}

// inDatabase returns the variant of a function that has the character classes of the database. As in PostgreSQL, the collation of the
// arguments has no effect.
func inDatabase(ec *expr.EvalContext, f *expr.Function) *expr.Function {
	if v, ok := expr.AlphabetVariants[ec.Database.Alphabet]; ok {
		return f.In(v)
	}
	return f
}

func asText(d types.Datum) types.Datum { return types.NewBytes(d.Bytes()) }

func regexpFunctions() []*expr.Function {
	fs := regexpOverloads("regexp_replace", citext, citext, types.Text)
	for _, name := range []string{"regexp_match", "regexp_matches", "regexp_split_to_array", "regexp_split_to_table"} {
		fs = append(fs, regexpOverloads(name, citext, citext)...)
	}
	return fs
}

// regexpOverloads returns a function with the required arguments, and one that also takes flags.
func regexpOverloads(name string, required ...*types.T) (fs []*expr.Function) {
	flagsAt := len(required)
	base := textFunction(name, flagsAt+1)
	set := func(ec *expr.EvalContext, c *expr.Call, a []types.Datum) (expr.SetIter, error) {
		return inDatabase(ec, base).Set(ec, c, ignoreCase(a, flagsAt))
	}
	scalar := func(ec *expr.EvalContext, c *expr.Call, a []types.Datum) (types.Datum, error) {
		return inDatabase(ec, base).FnN(ec, c, ignoreCase(a, flagsAt))
	}
	for _, args := range [][]*types.T{required, append(slices.Clip(required), types.Text)} {
		if base.Set != nil {
			fs = append(fs, expr.SetFunc(name, base.Ret, args, set))
		} else {
			fs = append(fs, expr.FuncCall(name, base.Ret, args, scalar))
		}
	}
	return fs
}

// ignoreCase converts arguments to text. It adds the flag i to the optional argument flagsAt, unless that has the flag c.
func ignoreCase(args []types.Datum, flagsAt int) []types.Datum {
	out := make([]types.Datum, flagsAt+1)
	for i, a := range args {
		out[i] = asText(a)
	}
	switch {
	case len(args) == flagsAt:
		out[flagsAt] = types.NewString("i")
	case !strings.Contains(args[flagsAt].Str(), "c"):
		out[flagsAt] = types.NewString(args[flagsAt].Str() + "i")
	}
	return out
}

func stringFunctions() []*expr.Function {
	regexpReplace, regexpSplit := textFunction("regexp_replace", 4), textFunction("regexp_split_to_array", 3)
	translateText := textFunction("translate", 3).FnN
	replace := func(ec *expr.EvalContext, c *expr.Call, a []types.Datum) (types.Datum, error) {
		return inDatabase(ec, regexpReplace).FnN(ec, c, []types.Datum{asText(a[0]), literalPattern(a[1].Str()), asText(a[2]), types.NewString("gi")})
	}
	splitPart := func(ec *expr.EvalContext, c *expr.Call, a []types.Datum) (types.Datum, error) {
		parts, err := inDatabase(ec, regexpSplit).FnN(ec, c, []types.Datum{asText(a[0]), literalPattern(a[1].Str()), types.NewString("i")})
		if err != nil || a[2].Int() < 1 || a[2].Int() > int64(len(parts.Array().Elems)) {
			return types.Null, err
		}
		return parts.Array().Elems[a[2].Int()-1], nil
	}
	translate := func(ec *expr.EvalContext, c *expr.Call, a []types.Datum) (types.Datum, error) {
		d, err := translateText(ec, c, []types.Datum{asText(a[0]), types.NewString(strings.ToLower(a[1].Str())), a[2]})
		if err != nil {
			return types.Null, err
		}
		return translateText(ec, c, []types.Datum{d, types.NewString(strings.ToUpper(a[1].Str())), a[2]})
	}
	return []*expr.Function{
		expr.Func2("strpos", types.Int4, citext, citext, strpos),
		expr.FuncCall("replace", types.Text, []*types.T{citext, citext, citext}, replace),
		expr.FuncCall("split_part", types.Text, []*types.T{citext, citext, types.Int4}, splitPart),
		expr.FuncCall("translate", types.Text, []*types.T{citext, citext, types.Text}, translate),
	}
}

func strpos(_ *expr.EvalContext, text, substring types.Datum) (types.Datum, error) {
	s := strings.ToLower(text.Str())
	i := strings.Index(s, strings.ToLower(substring.Str()))
	if i < 0 {
		return types.NewInt(0), nil
	}
	return types.NewInt(int64(utf8.RuneCountInString(s[:i])) + 1), nil
}

var nonWordChar = regexp.MustCompile(`[^a-zA-Z_0-9]`)

// literalPattern returns a regular expression that matches exactly the text s.
func literalPattern(s string) types.Datum {
	return types.NewString(nonWordChar.ReplaceAllString(s, `\$0`))
}
