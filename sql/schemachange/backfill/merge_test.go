package backfill

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// memoryFile is a TempFile that holds at most room bytes.
type memoryFile struct {
	data   []byte
	room   int
	closed bool
}

func (f *memoryFile) Write(b []byte) (int, error) {
	if len(f.data)+len(b) > f.room {
		return 0, errors.New("no space")
	}
	f.data = append(f.data, b...)
	return len(b), nil
}

func (f *memoryFile) ReadAt(b []byte, offset int64) (int, error) {
	return bytes.NewReader(f.data).ReadAt(b, offset)
}

func (f *memoryFile) Close() error {
	f.closed = true
	return nil
}

// TestMergeOrder checks that the portions of a merge ascend. The store of the other tests also accepts keys that are out of order.
func TestMergeOrder(t *testing.T) {
	const runs, pairsEach = 4, 250
	f := runFile{file: &memoryFile{room: 2 * writeBytes}}
	value := make([]byte, 3*writeBytes/2/(runs*pairsEach))
	for numbers := range slices.Chunk(rand.New(rand.NewPCG(1, 2)).Perm(runs*pairsEach), pairsEach) {
		var b sortBuffer
		for _, i := range numbers {
			b.add([]byte{byte(i >> 8), byte(i)}, value)
		}
		require.NoError(t, f.add(&b))
	}
	i := 0
	require.NoError(t, f.merge(func(portion []byte) error {
		rows := kv.Rows{Buf: portion}
		for key, _, _, next, ok := rows.Next(0); ok; key, _, _, next, ok = rows.Next(next) {
			require.Equal(t, []byte{byte(i >> 8), byte(i)}, []byte(key))
			i++
		}
		return nil
	}))
	require.Equal(t, runs*pairsEach, i)
}

// noMemory keeps the buffers of a Writer at their first size.
type noMemory struct{ types.Memory }

func (noMemory) Room(int64) error { return errors.New("no memory") }

// TestWriterSorts writes more pairs than the buffers hold, in random order. All must arrive, however little temporary space there
// is.
func TestWriterSorts(t *testing.T) {
	const pairs = 500
	value := make([]byte, 5*writeBytes/2/pairs)
	for name, room := range map[string]int{"all runs fit": 4 * writeBytes, "one run fits": 3 * writeBytes / 2, "no run fits": 0} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.tempBytes, h.ec.Settings.Meter = room, &types.Meter{Memory: noMemory{}}
			span := h.t.IndexSpan(h.ix)
			w := NewWriter(t.Context(), h, h.t, h.ix)
			defer w.Close()
			var want, got []string
			for _, i := range rand.New(rand.NewPCG(1, 2)).Perm(pairs) {
				key := append(slices.Clone(span.Start), byte(i>>8), byte(i))
				require.NoError(t, w.Put(t.Context(), h.ix, key, value))
				want = append(want, string(key))
			}
			require.Equal(t, name == "all runs fit", h.guarded == nil, "nothing is sent before the merge")
			_, err := w.Finish(t.Context())
			require.NoError(t, err)
			require.NoError(t, catalog.ScanAll(t.Context(), h.txn, span, func(key, v []byte) error {
				require.Len(t, v, len(value))
				got = append(got, string(key))
				return nil
			}))
			slices.Sort(want)
			require.Equal(t, want, got)
			require.NotEmpty(t, h.files)
			for _, f := range h.files {
				require.True(t, f.closed)
			}
		})
	}
}
