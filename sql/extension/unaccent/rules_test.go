package unaccent

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/search/textsearch/language"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

func replace(r *rules, text string) (string, error) {
	lexemes, answer, err := r.lookup(nil, text, func(int) error { return nil })
	if answer == language.Changed {
		text = lexemes[0].Word
	}
	return text, err
}

func rulesOf(text string) *rules {
	r, _ := readRules(textsearch.File{Text: text}, func(int) error { return nil })
	return r
}

func TestRules(t *testing.T) {
	r := rulesOf("s z\nsch sh\nsch ignored\n-\n\nthree words here\nx xxxxxxxx\n")
	text, err := replace(r, "schon-sc three")
	require.NoError(t, err)
	require.Equal(t, "shonzc three", text)
	_, err = replace(r, strings.Repeat("x", 1000))
	require.Equal(t, sqlstate.ProgramLimitExceeded, sqlstate.CodeOf(err))
}

// TestRulesStay checks that the built-in rules do not change, because indexes contain their results.
func TestRulesStay(t *testing.T) {
	var all strings.Builder
	for c := rune(1); c <= 0xffff; c++ {
		if utf8.ValidRune(c) {
			all.WriteRune(c)
		}
	}
	text, err := replace(builtinRules(), all.String())
	require.NoError(t, err)
	require.Equal(t, "dcf6741092c2b3c5", fmt.Sprintf("%.8x", sha256.Sum256([]byte(text))))
}

func FuzzRules(f *testing.F) {
	f.Add("é e\nab\n", "abé")
	f.Fuzz(func(_ *testing.T, rules, text string) { _, _ = replace(rulesOf(rules), text) })
}
