package collate

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrder(t *testing.T) {
	for locale, want := range map[string][]string{
		"":               {"", " ", "-", "1", "10", "2", "a", "A", "á", "ä", "ab", "z", "Z"},
		"en-US":          {"co-op", "coop", "coöp"},
		"sv":             {"a", "z", "å", "ä", "ö"},
		"de":             {"a", "ä", "o", "ö", "z"},
		"da":             {"z", "æ", "ø", "å"},
		"en-u-kn-true":   {"a1", "a2", "a10"},
		"no such locale": {"a", "B", "c"},
	} {
		got := slices.Clone(want)
		slices.Reverse(got)
		slices.SortFunc(got, func(a, b string) int { return bytes.Compare(AppendKey(nil, locale, a), AppendKey(nil, locale, b)) })
		require.Equal(t, want, got, locale)
	}
}

func TestText(t *testing.T) {
	for _, s := range []string{"", "a", "ä\x01 b", strings.Repeat("long ", 10000)} {
		require.Equal(t, s, string(Text(AppendKey([]byte("x"), "de", s))))
	}
	require.Nil(t, Text([]byte("\x00\x00\x00\x00\x00\x00\xff")))
	require.Nil(t, Text(nil))
}

func TestSupports(t *testing.T) {
	for _, l := range []string{"", "en", "de-AT", "de_AT", "en-US-u-va-posix", "en-u-kn-true", "nonsense", "@colStrength=primary", "und-u-ks-level1",
		"@colStrength=primary;colCaseLevel=yes", "@colNumeric=yes"} {
		require.True(t, Supports(l), l)
	}
	for _, l := range []string{"@colNumeric=lower", "en-u-kr-latn-digit", "en-u-co-phonebk", "de@collation=unknown", "@colStrength=none"} {
		require.False(t, Supports(l), l)
	}
}

func TestWeights(t *testing.T) {
	equal := func(locale, a, b string) bool {
		return bytes.Equal(AppendWeights(nil, locale, a), AppendWeights(nil, locale, b))
	}
	for _, locale := range []string{"und-u-ks-level2", "@colStrength=secondary"} {
		require.True(t, equal(locale, "abc", "ABC"))
		require.True(t, equal(locale, "ὀδυσσεύς", "ὈΔΥΣΣΕΎΣ"))
		require.False(t, equal(locale, "côte", "cote"))
	}
	require.True(t, equal("", "\u00e4", "a\u0308"))
	require.False(t, equal("", "a", "A"))
	require.True(t, equal("@colStrength=primary", "CÔTE", "cote"))
	require.True(t, equal("@colStrength=primary;colCaseLevel=yes", "côté", "cote"))
	require.False(t, equal("@colStrength=primary;colCaseLevel=yes", "Cote", "cote"))
}
