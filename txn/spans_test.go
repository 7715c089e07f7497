package txn

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// TestStoredWritesCover checks that the spans cover each spilled key, while savepoints come and go, and that their number stays small.
func TestStoredWritesCover(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	var s storedWrites
	var open savepointList
	var written []kv.Op
	for seq := uint32(1); seq < 300; seq++ {
		op := kv.Op{Key: fmt.Appendf(keys.TablePrefix(nil, keys.FirstUserTable), "%d%09d", r.IntN(3), r.IntN(1000)), Seq: seq}
		written = append(written, op)
		s.addSpill([]kv.Op{op}, open)
		for _, w := range written {
			require.True(t, s.mayHaveSpilled(w.Span(), w.Seq-1))
			require.True(t, w.Span().OverlapsAny(s.spilledFrom(w.Seq)))
		}
		require.False(t, s.mayHaveSpilled(op.Span(), seq))
		require.Less(t, len(s.spills), 6)
		open = append(open[:min(len(open), r.IntN(3))], seq)
	}
}
