package auth

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNormalizePassword(t *testing.T) {
	for password, want := range map[string]string{
		"plain":      "plain",
		"I\u00adX":   "IX",
		"\u2168":     "IX",
		"a\u200bb":   "a b",
		"a\u1806b":   "ab",
		"\u00ad":     "\u00ad",
		"\U0001f21a": "\U0001f21a", // unassigned in Unicode 3.2, unlike its normal form
	} {
		require.Equal(t, want, normalizePassword(password))
	}
	accents := strings.Repeat("\u0301", 40)
	require.Equal(t, "\u1ea1"+accents, normalizePassword("a"+accents+"\u0323"))
}
