package backfill

import (
	"context"
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
)

// countingStore counts writes, and answers each with result.
type countingStore struct {
	result                           int64
	writes, bytes, running, overlaps atomic.Int64
}

func (s *countingStore) Send(_ context.Context, b *kv.Batch) error {
	s.overlaps.Add(s.running.Add(1) - 1)
	defer s.running.Add(-1)
	runtime.Gosched()
	s.writes.Add(1)
	s.bytes.Add(int64(len(b.Ops[0].Value)))
	b.Ops[0].Result = s.result
	return nil
}

// TestPacerYields counts the writes of some portions, alone and beside small transactions.
func TestPacerYields(t *testing.T) {
	var rows kv.Rows
	for i := 0; len(rows.Buf) < writeBytes; i++ {
		rows.Append([]byte{byte(i >> 8), byte(i)}, make([]byte, 1000), 0)
	}
	for result, want := range map[int64]int64{0: writesInFlight + 1, kv.Crowded: 3 * writesInFlight} {
		p, store := pacer{turn: make(chan struct{}, 1)}, &countingStore{result: result}
		var group errgroup.Group
		for range writesInFlight {
			group.Go(func() error { return p.send(t.Context(), store, rows.Buf) })
		}
		require.NoError(t, group.Wait())
		require.Equal(t, want, store.writes.Load())
		require.EqualValues(t, writesInFlight*len(rows.Buf), store.bytes.Load())
		require.True(t, result == 0 || store.overlaps.Load() == 0)
	}
}
