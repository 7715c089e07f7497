package catalog

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// TestSameRules checks that no two of these locales count as the same. A template or a backup with one of them has other index keys than the next.
func TestSameRules(t *testing.T) {
	locales := []DatabaseLocale{
		{},
		{Provider: CollationBuiltin, Locale: "C"},
		{Provider: CollationBuiltin, Locale: "C.UTF-8"},
		{Provider: CollationBuiltin, Locale: UnicodeFast},
		{Provider: CollationICU, Locale: "de"},
	}
	for i, a := range locales {
		for j, b := range locales {
			require.Equal(t, i == j, a.SameRules(b), "%v and %v", a, b)
		}
	}
}
