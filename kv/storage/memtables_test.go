package storage

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"
)

// putRandom commits 100 random keys, which take about 16 kB in a memtable.
func putRandom(t testing.TB, e *Engine, random *rand.Rand) {
	commit(t, e, func(b *Batch) {
		for range 100 {
			b.Put(binary.BigEndian.AppendUint64(nil, random.Uint64()), make([]byte, 100))
		}
	})
}

// TestFlushSmallMemTables checks that full memtables do not pile up after a start, and that the memtable still reaches its size.
func TestFlushSmallMemTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memTableBytes = 16 << 20
		e, err := Open(Options{FS: vfs.NewMem(), Dir: "state", MemTableBytes: memTableBytes})
		require.NoError(t, err)
		defer func() { require.NoError(t, e.Close()) }()
		random := rand.New(rand.NewPCG(1, 1))
		for range 1500 {
			putRandom(t, e, random)
			e.FlushSmallMemTables(e.Metrics())
			synctest.Wait()
			require.EqualValues(t, 1, e.Metrics().MemTables)
		}
		m := e.Metrics()
		require.EqualValues(t, memTableBytes, m.MemTableBytes)
		require.LessOrEqual(t, m.Flushes, int64(8))
	})
}
