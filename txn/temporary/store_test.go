package temporary

// These tests compare trees with maps, and count memory and the use of the file.

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

type memoryFile struct {
	data  []byte
	reads int
	full  bool
}

var errFull = errors.New("disk full")

func (f *memoryFile) ReadAt(b []byte, at int64) (int, error) {
	f.reads++
	return copy(b, f.data[at:]), nil
}

func (f *memoryFile) WriteAt(b []byte, at int64) (int, error) {
	if f.full {
		return 0, errFull
	}
	f.data = append(f.data, make([]byte, max(0, int(at)+len(b)-len(f.data)))...)
	return copy(f.data[at:], b), nil
}

func (f *memoryFile) Close() error {
	f.data = nil
	return nil
}

// newStore returns a store with the least memory. At the end, it checks that nothing has leaked.
func newStore(t *testing.T) (*Store, *memoryFile) {
	f, budget := &memoryFile{}, &Budget{}
	s := New(Config{Object: func(k keys.Key) uint32 { return uint32(k[0]) }, NewFile: func() (File, error) { return f, nil }, Budget: budget})
	t.Cleanup(func() {
		s.Close()
		require.Zero(t, budget.used.Load())
		require.Zero(t, len(f.data))
	})
	return s, f
}

func key(i int) []byte { return fmt.Appendf(nil, "k%06d", i) }

func TestTreesAgainstMaps(t *testing.T) {
	s, f := newStore(t)
	r := rand.New(rand.NewPCG(1, 2))
	trees, models := []*Tree{s.Committed().Clone(), s.Committed().Clone(), s.Committed().Clone()}, []map[string]string{{}, {}, {}}
	for step := range 40_000 {
		i, n := r.IntN(3), r.IntN(5000)
		tree, model, k := trees[i], models[i], key(n)
		span := keys.Span{Start: k, End: key(n + r.IntN(1<<r.IntN(12)))}
		f.full = step%1000 > 980
		switch op := r.IntN(1000); {
		case op < 700:
			value := strings.Repeat(fmt.Sprint(step%10), r.IntN(1<<r.IntN(16)))
			if err := tree.Put(k, []byte(value), 1); err == nil {
				model[string(k)] = value
			} else {
				require.True(t, f.full)
			}
		case op < 850:
			require.NoError(t, tree.Delete(k))
			delete(model, string(k))
		case op < 853:
			require.NoError(t, tree.Clear(span))
			maps.DeleteFunc(model, func(k, _ string) bool { return span.Contains([]byte(k)) })
		case op < 858:
			tree.Release()
			trees[i], models[i] = trees[(i+1)%3].Clone(), maps.Clone(models[(i+1)%3])
		case op < 870:
			var got, want []string
			size, reverse := 0, op%2 == 0
			for k, v := range model {
				if size += len(k) + len(v); span.Contains([]byte(k)) {
					want = append(want, k+v)
				}
			}
			if slices.Sort(want); reverse {
				slices.Reverse(want)
			}
			require.NoError(t, tree.Scan(span, reverse, func(k, v []byte, _ hlc.Timestamp) bool {
				got = append(got, string(k)+string(v))
				return true
			}))
			require.True(t, slices.Equal(want, got), "step %d", step)
			require.EqualValues(t, size, tree.Bytes())
		default:
			value, _, err := tree.Get(k)
			want, exists := model[string(k)]
			require.True(t, err == nil && exists == (value != nil) && want == string(value), "step %d", step)
		}
	}
	for _, tree := range trees {
		tree.Release()
	}
}

// TestLargeTable rewrites a table of 20 times the memory in several transactions, and then drops most of it.
func TestLargeTable(t *testing.T) {
	s, f := newStore(t)
	const rows, width = 5000, 1000
	for range 5 {
		tree, err := s.Begin()
		require.NoError(t, err)
		_, err = s.Begin()
		require.ErrorIs(t, err, ErrBusy)
		for i := range rows {
			require.NoError(t, tree.Put(key(i), make([]byte, width), 1))
			require.Less(t, s.pages.bytes, int64(cacheBytesMin+4*leafBytesMax))
		}
		s.End(tree)
		tree.Release()
	}
	require.Less(t, len(f.data), 3*rows*width, "the file has no history")
	f.reads, f.full = 0, true
	require.NoError(t, s.Committed().Clear(keys.Span{Start: key(0), End: key(rows - 500)}))
	require.LessOrEqual(t, f.reads, 4)
	smaller := &memoryFile{full: true}
	s.pages.cfg.NewFile = func() (File, error) { return smaller, nil }
	s.Trim()
	require.NotZero(t, len(f.data))
	smaller.full = false
	s.Trim()
	require.Less(t, len(f.data)+len(smaller.data), 2*500*width)
	for i := rows - 500; i < rows; i++ {
		value, _, err := s.Committed().Get(key(i))
		require.NoError(t, err)
		require.Len(t, value, width)
	}
}

func TestCounters(t *testing.T) {
	s, _ := newStore(t)
	require.False(t, s.Has(key(0)))
	s.Add('k')
	for _, c := range []struct {
		op    kv.Op
		fails bool
		after string
	}{
		{kv.Op{Kind: kv.OpIncrement, Delta: 3}, false, "3"},
		{kv.Op{Kind: kv.OpIncrement, Delta: math.MaxInt64}, true, "3"},
		{kv.Op{Kind: kv.OpIncrement, Delta: -1, Expected: []byte("2")}, false, "3"},
		{kv.Op{Kind: kv.OpIncrement, Delta: -1, Expected: []byte("3")}, false, "2"},
		{kv.Op{Kind: kv.OpCompareAndPut, Value: []byte("9")}, true, "2"},
		{kv.Op{Kind: kv.OpCompareAndPut, Value: []byte("9"), Expected: []byte("2")}, false, "9"},
		{kv.Op{Kind: kv.OpPut, Value: []byte("-1")}, false, "-1"},
		{kv.Op{Kind: kv.OpScan}, true, "-1"},
	} {
		c.op.Key = key(0)
		require.Equal(t, c.fails, s.Apply(&c.op) != nil)
		get := kv.Op{Kind: kv.OpGet, Key: key(0)}
		require.NoError(t, s.Apply(&get))
		require.Equal(t, c.after, string(get.Value))
	}
	s.Remove('k')
	require.False(t, s.Has(key(0)))
}
