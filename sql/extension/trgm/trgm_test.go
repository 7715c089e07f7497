package trgm

import (
	"errors"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/trigram"
	"github.com/spanlite/spanlite/sql/types"
)

var errLimit = errors.New("limit")

// limitedMemory has room for this number of bytes.
type limitedMemory int64

func (m limitedMemory) Made(_ *byte, n int64) error { return m.Room(n) }

func (m limitedMemory) Room(n int64) error {
	if n > int64(m) {
		return errLimit
	}
	return nil
}

func TestSimilarityIsMetered(t *testing.T) {
	var distinct strings.Builder
	for r := '\u4e00'; r < '\u9000'; r++ {
		distinct.WriteRune(r)
	}
	meter := &types.Meter{Memory: limitedMemory(1 << 20)}
	_, err := trigram.Similarity("a", distinct.String(), meter)
	require.ErrorIs(t, err, errLimit)
	_, err = wordSimilarity("b", strings.Repeat("a ", 1<<18), meter)
	require.ErrorIs(t, err, errLimit)
}

func TestLongArgumentsAreNotSearched(t *testing.T) {
	long := types.NewString(strings.Repeat("abc", searchBytesMax))
	similar := types.NewArrayDatum(types.NewArray(types.Text, []types.Datum{long, types.NewString("0.3")}))
	for _, c := range []inverted.Condition{
		{Op: "=", ArgType: types.Text, Arg: long},
		{Op: "~~", ArgType: types.Text, Arg: long},
		{Op: "%", ArgType: types.TextArray, Arg: similar},
	} {
		require.True(t, search(c).IsEverything(), c.Op)
	}
}
