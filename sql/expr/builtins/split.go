package builtins

import (
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// splitText splits a text as string_to_array(s, sep [, nullText]) does. If sep is NULL, it splits the text into characters. If sep is
// empty, it does not split. Fields that equal nullText become NULL. cut finds the separator, as strings.Cut does.
func splitText(ec *ctx, a []datum, cut func(s, sep string) (before, after string, found bool)) ([]datum, error) {
	s, sep, nullText := a[0], a[1], null
	if len(a) > 2 {
		nullText = a[2]
	}
	rest, more := s.Str(), s.Str() != ""
	var out []datum
	for more {
		var part string
		switch {
		case sep.IsNull():
			_, n := utf8.DecodeRuneInString(rest)
			part, rest = rest[:n], rest[n:]
			more = rest != ""
		case sep.Str() == "":
			part, more = rest, false
		default:
			part, rest, more = cut(rest, sep.Str())
		}
		d := str(part)
		if !nullText.IsNull() && part == nullText.Str() {
			d = null
		}
		out = append(out, d)
		if len(out)%64 == 0 {
			if err := ec.Step(64 * 10); err != nil {
				return nil, err
			}
			if err := roomForElements(ec, len(out)); err != nil {
				return nil, err
			}
		}
	}
	return out, nil
}

func splitFunctions() []*expr.Function {
	toArray := func(ec *ctx, a []datum) (datum, error) {
		if a[0].IsNull() {
			return null, nil
		}
		parts, err := splitText(ec, a, strings.Cut)
		return types.NewArrayDatum(types.NewArray(text, parts)), err
	}
	toTable := func(ec *ctx, _ *expr.Call, a []datum) (expr.SetIter, error) {
		parts, err := splitText(ec, a, strings.Cut)
		return newSliceIter(parts), err
	}
	return []*expr.Function{
		nullable(collated(expr.SearchesText, "spanlite_string_to_array", fnN("string_to_array", textArray, args(text, text), toArray))),
		nullable(collated(expr.SearchesText, "spanlite_string_to_array", fnN("string_to_array", textArray, args(text, text, text), toArray))),
		nullable(collated(expr.SearchesText, "", setFn("string_to_table", text, args(text, text), toTable))),
		nullable(collated(expr.SearchesText, "", setFn("string_to_table", text, args(text, text, text), toTable))),
	}
}

var errZeroField = errArgument("field position must not be zero")
