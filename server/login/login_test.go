package login

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestVerifier(t *testing.T) {
	c, err := parseVerifier("SCRAM-SHA-256$4096:QnCBpPxqlZFYvkC5JCXLcg==$V9hYVBkhPrWxeHPGPk3MdHSSYlNvqfJwJpbHpAXQ8XA=:GRwhRSnSGDgEu5xIx7sg5XBUNnd8rdiA4DqwTBGOhNw=")
	require.NoError(t, err)
	require.Equal(t, 4096, c.Iters)
	require.Len(t, c.Salt, 16)
	for _, bad := range []string{"", "md5abc", "SCRAM-SHA-256$0:AA==$AA==:AA==", "SCRAM-SHA-256$4096:AA==$AA==:AA==", "SCRAM-SHA-256$4096$x:y"} {
		_, err := parseVerifier(bad)
		require.Error(t, err, bad)
	}
}
