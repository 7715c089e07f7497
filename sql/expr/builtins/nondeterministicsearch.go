package builtins

import (
	"bytes"
	"cmp"
	"iter"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// This file searches texts in a nondeterministic collation. Texts that are equal there can have different lengths. So a search
// compares whole substrings, and never single characters.

// nondeterministicSearchFunctions returns the replacements of LIKE and of the functions that search for a substring
// (expr.Properties.InLocale). Their last argument is the locale.
func nondeterministicSearchFunctions() []*expr.Function {
	toArray := func(ec *ctx, a []datum) (datum, error) {
		if a[0].IsNull() {
			return null, nil
		}
		a, locale := a[:len(a)-1], a[len(a)-1].Str()
		parts, err := nondeterministicSplit(ec, a[0], a[1], locale)
		if len(a) > 2 {
			m := nondeterministicMatcher{ec: ec, value: a[2], locale: locale}
			for i := 0; i < len(parts) && err == nil; i++ {
				if m.matches(parts[i]) {
					parts[i] = null
				}
				err = m.err
			}
		}
		return types.NewArrayDatum(types.NewArray(text, parts)), err
	}
	f := []*expr.Function{
		fnN("spanlite_strpos", int4, args(text, text, text), nondeterministicStrpos),
		fnN("spanlite_replace", text, args(text, text, text, text), nondeterministicReplace),
		fnN("spanlite_split_part", text, args(text, text, int4, text), nondeterministicSplitPart),
		nullable(fnN("spanlite_string_to_array", textArray, args(text, text, text), toArray)),
		nullable(fnN("spanlite_string_to_array", textArray, args(text, text, text, text), toArray)),
	}
	for name, want := range map[string]bool{"spanlite_like": true, "spanlite_not_like": false} {
		for _, t := range args(text, bpchar) {
			f = append(f, fnN(name, boolean, args(t, text, text), func(ec *ctx, a []datum) (datum, error) {
				ok, err := nondeterministicLike(ec, a[0].Str(), a[1].Str(), a[2].Str())
				return types.NewBool(ok == want), err
			}))
		}
	}
	return f
}

// prefixes returns the lengths of the prefixes of s that match, in ascending order. It omits the empty prefix.
func (m *nondeterministicMatcher) prefixes(s string) iter.Seq[int] {
	return func(yield func(int) bool) {
		if m.want == nil {
			m.want = m.weights(m.value)
		}
		for n := 0; n < len(s) && m.err == nil; {
			_, size := utf8.DecodeRuneInString(s[n:])
			n += size
			// Further characters can shorten the weights, but only by those of the few characters that they contract with.
			const contractedMax = 64
			w := m.weights(str(s[:n]))
			if m.err != nil || len(w) > len(m.want)+contractedMax || bytes.Equal(w, m.want) && !yield(n) {
				return
			}
		}
	}
}

// cut is like strings.Cut. It removes the longest of the matches that begin first.
func (m *nondeterministicMatcher) cut(s string) (before, after string, found bool) {
	for start := range s {
		end := start
		for n := range m.prefixes(s[start:]) {
			end = start + n
		}
		if m.err != nil {
			break
		}
		if end > start {
			return s[:start], s[end:], true
		}
	}
	return s, "", false
}

// nondeterministicSplit splits a text as string_to_array does.
func nondeterministicSplit(ec *ctx, s, sep datum, locale string) ([]datum, error) {
	m := nondeterministicMatcher{ec: ec, value: sep, locale: locale}
	parts, err := splitText(ec, []datum{s, sep}, func(s, _ string) (string, string, bool) { return m.cut(s) })
	return parts, cmp.Or(m.err, err)
}

func nondeterministicStrpos(ec *ctx, a []datum) (datum, error) {
	if a[1].Str() == "" {
		return types.NewInt(1), nil
	}
	m := nondeterministicMatcher{ec: ec, value: a[1], locale: a[2].Str()}
	if before, _, found := m.cut(a[0].Str()); found {
		return types.NewInt(int64(charLen(before)) + 1), nil
	}
	return types.NewInt(0), m.err
}

func nondeterministicReplace(ec *ctx, a []datum) (datum, error) {
	parts, err := nondeterministicSplit(ec, a[0], a[1], a[3].Str())
	var out []byte
	for i := 0; i < len(parts) && err == nil; i++ {
		if i > 0 {
			out = append(out, a[2].Str()...)
		}
		out = append(out, parts[i].Str()...)
		err = checkSize(ec, int64(len(out)))
	}
	return types.NewBytes(out), err
}

func nondeterministicSplitPart(ec *ctx, a []datum) (datum, error) {
	n := a[2].Int()
	if n == 0 {
		return null, errZeroField
	}
	parts, err := nondeterministicSplit(ec, a[0], a[1], a[3].Str())
	if n < 0 {
		n += int64(len(parts)) + 1
	}
	if n < 1 || n > int64(len(parts)) {
		return str(""), err
	}
	return parts[n-1], err
}

// nondeterministicLike reports whether s matches a pattern of LIKE. Each run of characters between wildcards is compared as one text.
func nondeterministicLike(ec *ctx, s, pattern, locale string) (bool, error) {
	// ends has the offsets in s at which the pattern so far can end, in ascending order.
	ends := []int{0}
	for pattern != "" && len(ends) > 0 {
		var next []int
		switch pattern[0] {
		case '%':
			if err := checkRoom(ec, 16*int64(len(s))); err != nil {
				return false, err
			}
			for i := range s[ends[0]:] {
				next = append(next, ends[0]+i)
			}
			next, pattern = append(next, len(s)), pattern[1:]
		case '_':
			for _, at := range ends {
				if _, size := utf8.DecodeRuneInString(s[at:]); size > 0 {
					next = append(next, at+size)
				}
			}
			pattern = pattern[1:]
		default:
			if ends[0] == len(s) {
				return false, nil
			}
			literal, rest, err := cutLiteral(ec, pattern)
			if err != nil {
				return false, err
			}
			m := nondeterministicMatcher{ec: ec, value: str(literal), locale: locale}
			for _, at := range ends {
				if at < len(s) && m.matches(str("")) { // the collation ignores all characters of the literal
					next = append(next, at)
				}
				for n := range m.prefixes(s[at:]) {
					next = append(next, at+n)
				}
				if m.err != nil {
					return false, m.err
				}
			}
			slices.Sort(next)
			next, pattern = slices.Compact(next), rest
		}
		if err := ec.Step(len(ends) + len(next)); err != nil {
			return false, err
		}
		ends = next
	}
	return slices.Contains(ends, len(s)), nil
}

// cutLiteral returns the characters before the first wildcard of a pattern, without their escapes, and the rest of the pattern.
func cutLiteral(ec *ctx, pattern string) (literal, rest string, err error) {
	var b strings.Builder
	for ; pattern != "" && pattern[0] != '%' && pattern[0] != '_' && err == nil; pattern = pattern[1:] {
		if pattern[0] == '\\' {
			if pattern = pattern[1:]; pattern == "" {
				return "", "", errLikeEscape
			}
		}
		b.WriteByte(pattern[0])
		err = ec.Step(1)
	}
	return b.String(), pattern, err
}
