package builtins

import (
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// fuzzyFunctions returns the functions of the extension fuzzystrmatch, except those for Metaphone.
func fuzzyFunctions() []*expr.Function {
	code := func(ec *ctx, a datum) (datum, error) { return str(soundex(a.Str())), ec.Step(len(a.Bytes())) }
	return extension("fuzzystrmatch",
		fnN("levenshtein", int4, args(text, text), levenshtein),
		fnN("levenshtein", int4, args(text, text, int4, int4, int4), levenshtein),
		fnN("levenshtein_less_equal", int4, args(text, text, int4), levenshteinUpTo),
		fnN("levenshtein_less_equal", int4, args(text, text, int4, int4, int4, int4), levenshteinUpTo),
		fn1("soundex", text, text, code), fn1("text_soundex", text, text, code),
		fn2("difference", int4, text, text, func(ec *ctx, a, b datum) (datum, error) {
			var x, y [soundexLen]byte
			copy(x[:], soundex(a.Str()))
			copy(y[:], soundex(b.Str()))
			same := int64(0)
			for i := range x {
				if x[i] == y[i] {
					same++
				}
			}
			return types.NewInt(same), ec.Step(len(a.Bytes()) + len(b.Bytes()))
		}),
	)
}

// levenshteinCharsMax is PostgreSQL's limit for the length of both texts.
const levenshteinCharsMax = 255

// levenshtein returns the lowest cost of changing one text into another. The costs of an insertion, a deletion and a substitution can
// follow the texts.
func levenshtein(ec *ctx, a []datum) (datum, error) {
	insert, remove, substitute := int32(1), int32(1), int32(1)
	if len(a) > 2 {
		insert, remove, substitute = int32(a[2].Int()), int32(a[3].Int()), int32(a[4].Int())
	}
	m, n := utf8.RuneCountInString(a[0].Str()), utf8.RuneCountInString(a[1].Str())
	switch {
	case m == 0 || n == 0:
		return types.NewInt(int64(int32(m)*remove + int32(n)*insert)), ec.Step(m + n)
	case max(m, n) > levenshteinCharsMax:
		return null, errArgument("levenshtein argument exceeds maximum length of %d characters", levenshteinCharsMax)
	}
	from := []rune(a[0].Str())
	costs := make([]int32, m+1) // of changing each prefix of from into the part of the other text that has been read
	for i := range costs {
		costs[i] = int32(i) * remove
	}
	for _, to := range a[1].Str() {
		diagonal := costs[0]
		costs[0] += insert
		for i, char := range from {
			if char != to {
				diagonal += substitute
			}
			diagonal, costs[i+1] = costs[i+1], min(diagonal, costs[i+1]+insert, costs[i]+remove)
		}
	}
	return types.NewInt(int64(costs[m])), ec.Step(m * n)
}

// levenshteinUpTo is like levenshtein, but its last argument is a bound. A higher cost may be reported as the bound plus 1.
func levenshteinUpTo(ec *ctx, a []datum) (datum, error) {
	bound := a[len(a)-1].Int()
	d, err := levenshtein(ec, a[:len(a)-1])
	if err == nil && bound >= 0 && d.Int() > bound && a[0].Str() != "" && a[1].Str() != "" {
		return types.NewInt(bound + 1), nil
	}
	return d, err
}

const soundexLen = 4

// soundex returns the first ASCII letter of a text, and digits for the sounds of the following consonants.
func soundex(s string) string {
	const sounds = "01230120022455012623010202" // of A to Z
	var code []byte
	before := byte(0)
	for i := 0; i < len(s) && len(code) < soundexLen; i++ {
		upper := s[i] &^ 0x20
		sound := s[i] // as in PostgreSQL, a digit counts as the sound with its number
		if 'A' <= upper && upper <= 'Z' {
			if sound = sounds[upper-'A']; code == nil {
				code = append(code, upper)
			} else if sound != before && sound != '0' {
				code = append(code, sound)
			}
		}
		before = sound
	}
	if code == nil {
		return ""
	}
	return (string(code) + "000")[:soundexLen]
}
