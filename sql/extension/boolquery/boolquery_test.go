package boolquery

// These tests use a language whose operands are the letters a to c, so that they can try all sets of operands.

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/inverted/invertedtest"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

var letters = &Syntax{Spaces: " ", Operand: func(s string, _ *types.Meter) (Operand, string, error) {
	if s == "" || s[0] < 'a' || s[0] > 'c' {
		return Operand{}, "", SyntaxError()
	}
	return Operand{Text: s[:1], Code: s[:1]}, s[1:], nil
}}

var sets = []string{"", "a", "b", "c", "ab", "ac", "bc", "abc"}

// setsOf returns the sets for which a query holds.
func setsOf(q Query) []string {
	return slices.DeleteFunc(slices.Clone(sets), func(set string) bool {
		holds, _ := q.Holds(func(code []byte) (bool, error) { return strings.Contains(set, string(code)), nil })
		return !holds
	})
}

func TestQuery(t *testing.T) {
	for _, c := range []struct{ in, text, sets string }{
		{" ( a ) ", "a", "a ab ac abc"},
		{"a|b&c", "a | b & c", "a ab ac bc abc"},
		{"(a|b)&c", "( a | b ) & c", "ac bc abc"},
		{"a|b|c", "( a | b ) | c", "a b c ab ac bc abc"},
		{"a&(b&c)", "a & b & c", "abc"},
		{"!a&b", "!a & b", "b bc"},
		{"c&!(a&b)", "c & !( a & b )", "c ac bc"},
		{"!!a", "!( !a )", "a ab ac abc"},
	} {
		q, err := letters.Parse(c.in, nil)
		if err != nil {
			t.Fatalf("%s: %v", c.in, err)
		}
		if text, sets := string(Format(nil, q)), strings.Join(setsOf(q), " "); text != c.text || sets != c.sets {
			t.Errorf("%s: is %s and holds for %s, want %s and %s", c.in, text, sets, c.text, c.sets)
		}
	}
}

func TestDeepQuery(t *testing.T) {
	for _, repeated := range []string{"(", "!", "a|"} {
		_, err := letters.Parse(strings.Repeat(repeated, 500_000)+"a", nil)
		if sqlstate.CodeOf(err) != sqlstate.StatementTooComplex {
			t.Errorf("%s: got %v", repeated, err)
		}
	}
}

// FuzzParse checks that the text of a query has the same meaning, and that a search misses nothing.
func FuzzParse(f *testing.F) {
	for _, seed := range []string{"a", "a|!b&(c|a)", "!(a|b)&c", "a&(b&c)|b", "((a)", "a b"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		q, err := letters.Parse(text, nil)
		if err != nil {
			return
		}
		again, err := letters.Parse(string(Format(nil, q)), nil)
		if err != nil || !slices.Equal(setsOf(q), setsOf(again)) {
			t.Fatalf("%s has another meaning: %v", Format(nil, q), err)
		}
		for _, set := range setsOf(q) {
			if !invertedtest.Finds(Query(q).Search(inverted.Key), bytes.Split([]byte(set), nil)) {
				t.Errorf("the search misses %q", set)
			}
		}
	})
}
