package mvcc

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// TestDroppedNeighbours checks that dropped spans are joined across empty gaps, but not across a version or a young tombstone.
func TestDroppedNeighbours(t *testing.T) {
	h := newHistory(t)
	h.do(func(_ *Cursor, w *storage.Batch) {
		for _, k := range []string{"a", "c", "d", "f", "g", "i", "k"} {
			Put(w, keys.Key(k), 5, []byte("v"), Newest{}, &h.stats)
		}
		for span, ts := range map[string]hlc.Timestamp{"ab": 10, "cd": 11, "de": 12, "gh": 10, "ij": 30, "kl": 10} {
			DeleteRange(w, keys.Key(span[:1]), keys.Key(span[1:]), ts, &h.stats)
		}
	})
	var found []string
	for {
		span, ok, err := FindDropped(NewCursor(h.e, noSpills), keys.Key("a"), keys.Key("z"), 20, nil)
		require.NoError(t, err)
		if !ok {
			break
		}
		found = append(found, string(span.Start)+string(span.End))
		h.do(func(_ *Cursor, w *storage.Batch) { require.NoError(t, DropSpan(h.e, w, span, &h.stats)) })
	}
	require.Equal(t, []string{"ae", "gh", "kl"}, found)
	left, err := ComputeStats(h.e, keys.Key("a"), keys.Key("z"))
	require.NoError(t, err)
	require.Equal(t, left, h.stats)
}
