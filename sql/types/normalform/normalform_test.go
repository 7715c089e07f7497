package normalform

import (
	"errors"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/text/unicode/norm"
)

// Without long runs of marks, both ways of conversion must agree with the library, also across the ends of pieces.
func TestAgreesWithLibrary(t *testing.T) {
	chars := []rune("aeoêǖ\u0301\u0302\u0304\u0308\u031b\u0323\u0344\u0345α\u0f73\u0dd9\u0dcf\u0dca\u1100\u1161\u11a8가\u3150か\uff9eﬁ\u212b")
	random := rand.New(rand.NewPCG(1, 2))
	var text strings.Builder
	for text.Len() < 10*pieceBytes {
		for range 8 {
			text.WriteRune(chars[random.IntN(len(chars))])
		}
		text.WriteByte('e')
	}
	proceed := func(int64) error { return nil }
	for _, form := range []norm.Form{norm.NFC, norm.NFD, norm.NFKC, norm.NFKD} {
		for _, s := range []string{"", text.String(), "\u034f" + text.String()} {
			got, err := String(form, s, proceed)
			require.NoError(t, err)
			require.True(t, got == form.String(s), "form %d of %.20q", form, s)
		}
	}
}

func TestLongTextsAreInterrupted(t *testing.T) {
	stop := errors.New("stop")
	for _, repeated := range []string{"a", "\u0301\u0323"} {
		_, err := String(norm.NFC, strings.Repeat(repeated, 2*pieceBytes), func(int64) error { return stop })
		require.ErrorIs(t, err, stop)
	}
}
