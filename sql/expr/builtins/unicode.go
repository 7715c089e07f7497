package builtins

import (
	"strings"
	"unicode"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
	"golang.org/x/text/cases"
)

// unicodeFunctions returns the functions about Unicode's tables of characters.
func unicodeFunctions() []*expr.Function {
	version := func(name, v string) *expr.Function {
		return fn0(name, text, func(*ctx) (datum, error) { return str(v[:strings.LastIndexByte(v, '.')]), nil })
	}
	unassigned := func(r rune) bool { return r > unicode.MaxLatin1 && unicode.Is(unicode.Cn, r) }
	return []*expr.Function{
		version("unicode_version", unicode.Version), version("icu_unicode_version", cases.UnicodeVersion),
		collated(expr.ConvertsCase, "spanlite_casefold", textMap("casefold", strings.ToLower).With(expr.ASCIILetters, textMap("casefold", lowerASCII))), // as in PostgreSQL, only the collations of ICU fold more than lower does
		fn1("unicode_assigned", boolean, text, func(ec *ctx, a datum) (datum, error) {
			all := true
			err := eachPiece(ec, a.Str(), func(piece string) { all = all && !strings.ContainsFunc(piece, unassigned) })
			return types.NewBool(all), err
		}),
	}
}
