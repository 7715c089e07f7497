package rowenc

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// TestTidsAndStamps checks that rows can be looked up by ctid, also after conversion to text and back, and that a stamp does not
// affect the columns.
func TestTidsAndStamps(t *testing.T) {
	rng := rand.New(rand.NewPCG(3, 4))
	for range 300 {
		tab := randomTable(rng)
		c := Of(tab)
		row := randomRow(rng, tab)
		key, err := c.AppendRowKey(nil, row)
		require.NoError(t, err)
		tid := c.Tid(key)
		text := string(types.AppendText(nil, types.Tid, tid, nil))
		again, err := types.ParseText(types.Tid, text, types.DefaultSettings())
		require.NoError(t, err)
		require.True(t, types.Equal(tid, again), text)
		found, err := c.AppendTidKey(nil, tid)
		require.NoError(t, err)
		require.Equal(t, key, found, text)

		value := c.AppendRow(nil, row)
		_, ok, err := c.Stamp(value)
		require.NoError(t, err)
		require.False(t, ok)
		value = AppendStamp(value, 77)
		xid, ok, err := c.Stamp(value)
		require.NoError(t, err)
		require.True(t, ok)
		require.Equal(t, uint32(77), xid)
		got := make(types.Row, len(row))
		require.NoError(t, c.DecodeRow(got, key, value))
		for i := range row {
			if !tab.Columns[i].Dropped {
				requireSame(t, tab.Columns[i].Type, row[i], got[i])
			}
		}
	}
}

// TestShortTids checks that the ctid of a single integer key has the six bytes of PostgreSQL's tid.
func TestShortTids(t *testing.T) {
	for _, typ := range []*types.T{types.Int2, types.Int4, types.Int8} {
		tab := &catalog.Table{Columns: []catalog.Column{{Num: 1, Name: "id", Type: typ}}}
		tab.Primary = catalog.Index{ID: 1, Unique: true, Columns: []catalog.IndexColumn{{Num: 1}}}
		key, err := Of(tab).AppendRowKey(nil, types.Row{types.NewInt(32000)})
		require.NoError(t, err)
		require.Len(t, types.AppendBinary(nil, types.Tid, Of(tab).Tid(key)), 6, typ)
	}
}
