package inverted

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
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

func indexOf(class string, t *types.T) *catalog.Index {
	return &catalog.Index{Method: catalog.MethodGIN, Columns: []catalog.IndexColumn{{OpClass: class, Type: t}}}
}

func TestKeysAreMetered(t *testing.T) {
	elements := strings.Repeat("1,", 50_000) + "1"
	for class, c := range map[string]struct {
		t    *types.T
		text string
	}{
		"array_ops":      {types.ArrayOf(types.Int4), "{" + elements + "}"},
		"jsonb_ops":      {types.JSONB, "[" + elements + "]"},
		"jsonb_path_ops": {types.JSONB, `{"a": [` + elements + "]}"},
	} {
		values := []types.Datum{datum(t, c.t, c.text)}
		for _, m := range []*types.Meter{{Memory: limitedMemory(1 << 20)}, {Interrupted: func() error { return errLimit }}} {
			_, err := Keys(m, indexOf(class, c.t), values)
			require.ErrorIs(t, err, errLimit, class)
		}
	}
}

// Each key of this document would repeat the long name.
func TestSearchesWithLongPathsAreSmall(t *testing.T) {
	name, x := strings.Repeat("a", 100_000), indexOf("jsonb_ops", types.JSONB)
	document := datum(t, types.JSONB, `{"`+name+`": [`+strings.Repeat("1,", 1000)+"1]}")
	require.Less(t, Find(x, 0, "@>", types.JSONB, document).Keys(), 20)
	path := types.NewString("$." + name + strings.Repeat(" ? (@ == 1)", 100))
	require.Zero(t, Find(x, 0, "@?", types.Text, path).Keys())
}

func TestAtLeast(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var all [][]byte
	for size := range 2 * atLeastKeysMax {
		all = append(all, []byte{byte(size)})
		for n := 1; n <= len(all); n += 1 + size/8 {
			search := AtLeast(n, all)
			require.Less(t, search.Keys(), 4000)
			has := slices.Clone(all)
			random.Shuffle(len(has), func(i, j int) { has[i], has[j] = has[j], has[i] })
			require.True(t, finds(search, has[:n]), "%d of %d", n, len(all))
			require.False(t, len(all) <= atLeastKeysMax && finds(search, has[:n-1]), "%d of %d", n, len(all))
		}
	}
}
