package storage

import (
	"encoding/binary"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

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

// TestFlushForReaders checks that full memtables do not pile up after a start, and that the memtable still reaches its size.
func TestFlushForReaders(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const memTableBytes = 16 << 20
		e, err := Open(Options{FS: vfs.NewMem(), Dir: "state", MemTableBytes: memTableBytes})
		require.NoError(t, err)
		defer func() { require.NoError(t, e.Close()) }()
		random := rand.New(rand.NewPCG(1, 1))
		for range 1500 {
			putRandom(t, e, random)
			e.FlushForReaders(e.Metrics())
			synctest.Wait()
			require.EqualValues(t, 1, e.Metrics().MemTables)
		}
		m := e.Metrics()
		require.EqualValues(t, memTableBytes, m.MemTableBytes)
		require.LessOrEqual(t, m.Flushes, int64(8))
	})
}

// TestFlushForScansOfChanges checks that scans which pass many unchanged keys cause a flush, but not a series of them.
func TestFlushForScansOfChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e, err := Open(Options{FS: vfs.NewMem(), Dir: "state"})
		require.NoError(t, err)
		defer func() { require.NoError(t, e.Close()) }()
		random := rand.New(rand.NewPCG(1, 1))
		flushes := func(unchanged int) int64 {
			before := e.Metrics().Flushes
			putRandom(t, e, random)
			e.NoteUnchanged(unchanged)
			e.FlushForReaders(e.Metrics())
			synctest.Wait()
			return e.Metrics().Flushes - before
		}
		flushes(0) // the memtables of the start
		require.EqualValues(t, 0, flushes(unchangedMax-1))
		require.EqualValues(t, 1, flushes(1))
		require.EqualValues(t, 0, flushes(unchangedMax))
		time.Sleep(unchangedPause)
		require.EqualValues(t, 1, flushes(0))
	})
}
