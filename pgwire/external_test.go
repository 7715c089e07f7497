package pgwire

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestBearerToken(t *testing.T) {
	const malformed = "!"
	for message, want := range map[string]string{
		"n,,|auth=Bearer abc||":         "abc",
		"y,,|host=x|auth=bearer  abc||": "abc",
		"n,,|auth=||":                   "",
		"n,,|auth=Basic abc||":          "",
		"p=x,,|auth=Bearer abc||":       malformed,
		"n,a=ada,|auth=Bearer abc||":    malformed,
		"n,,|auth=Bearer abc|":          malformed,
		"n,,|auth=Bearer abc|auth=||":   malformed,
		"n,,|auth=Bearer abc||more=1||": malformed,
		"n,,|host=x||":                  malformed,
		"":                              malformed,
	} {
		got, err := bearerToken(strings.ReplaceAll(message, "|", oauthSeparator))
		if err != nil {
			got = malformed
		}
		require.Equal(t, want, got, message)
	}
}

func FuzzBearerToken(f *testing.F) {
	f.Add("n,,\x01auth=Bearer abc\x01\x01")
	f.Fuzz(func(t *testing.T, message string) {
		token, _ := bearerToken(message)
		require.Contains(t, message, token)
	})
}
