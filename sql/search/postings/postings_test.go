package postings

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"weak"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
)

// entriesOf returns the entries of a list, and checks its invariants.
func entriesOf(t *testing.T, l List) map[string]string {
	require.Equal(t, Size(l.Blocks), l.Bytes())
	all, last := map[string]string{}, ""
	for _, b := range l.Blocks {
		require.NotEmpty(t, b)
		for len(b) > 0 {
			var row, value []byte
			row, value, b = b.Cut()
			require.Greater(t, string(row), last)
			last, all[string(row)] = string(row), string(value)
		}
	}
	return all
}

// TestAgainstMap makes the same random changes to a list and to a map. Earlier copies of the list must not change.
func TestAgainstMap(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 1))
	randomRow := func() string { return fmt.Sprintf("%04d", rng.IntN(2000)) }
	var l List
	want := map[string]string{}
	for step := range 300 {
		before, wantBefore := l, maps.Clone(want)
		changed := map[string][]byte{}
		for range rng.IntN(1 << rng.IntN(10)) {
			row := randomRow()
			if changed[row] = nil; rng.IntN(3) > step/100 {
				changed[row] = []byte(strings.Repeat("v", rng.IntN(1<<rng.IntN(9))))
			}
		}
		var changes []Change
		for _, row := range slices.Sorted(maps.Keys(changed)) {
			changes = append(changes, Change{[]byte(row), changed[row]})
			if want[row] = string(changed[row]); changed[row] == nil {
				delete(want, row)
			}
		}
		l.Apply(changes)
		if end := randomRow(); rng.IntN(30) == 0 {
			l.Truncate([]byte(end))
			require.LessOrEqual(t, string(l.End), end)
			maps.DeleteFunc(want, func(row, _ string) bool { return row >= string(l.End) })
		}
		require.Equal(t, want, entriesOf(t, l))
		require.Equal(t, wantBefore, entriesOf(t, before))
	}
}

func TestSingleInsertsFillBlocks(t *testing.T) {
	var l List
	for i := range 2000 {
		l.Apply([]Change{{fmt.Appendf(nil, "%04d", 2000-i), []byte("v")}})
	}
	require.Less(t, len(l.Blocks), 2*2000*len(" 0000 v")/BlockBytes+2)
}

// longList returns a complete list of n entries.
func longList(n int) (l List) {
	var b Builder
	for i := range n {
		b.Add(fmt.Appendf(nil, "%06d", i), nil)
	}
	l.Extend(b.Blocks(), nil)
	return l
}

func TestTruncateFreesBlocks(t *testing.T) {
	l := longList(1000)
	last := weak.Make(&l.Blocks[len(l.Blocks)-1][0])
	l.Truncate([]byte("000200"))
	runtime.GC()
	require.Nil(t, last.Value())
	require.NotEmpty(t, entriesOf(t, l))
}

func FuzzCut(f *testing.F) {
	f.Add([]byte(Block(nil).Append([]byte("row"), make([]byte, 200)).Append([]byte("s"), nil)))
	f.Fuzz(func(t *testing.T, data []byte) {
		row, value, _ := Block(data).Cut()
		if row != nil {
			again, valueAgain, rest := Block(nil).Append(row, value).Cut()
			require.Equal(t, [][]byte{row, value, {}}, [][]byte{again, valueAgain, rest})
		}
	})
}

type account struct{ used, limit int64 }

func (a *account) Shrink(n int64) { a.used -= n }

func (a *account) Grow(n int64) error {
	if a.used+n > a.limit {
		return errors.New("out of memory")
	}
	a.used += n
	return nil
}

func TestCacheTruncatesLongList(t *testing.T) {
	c := NewCache(40_000, &account{limit: 1 << 20})
	c.Put([]byte("a"), longList(4000))
	l, _ := c.Get([]byte("a"))
	require.InDelta(t, c.ListBytesMax(), l.Bytes(), 2*BlockBytes)
	require.False(t, l.Complete)
	require.Equal(t, fmt.Sprintf("%06d", len(entriesOf(t, l))), string(l.End))
}

func TestCache(t *testing.T) {
	mem := &account{limit: 1 << 20}
	c := NewCache(35_000, mem)
	put := func(key string, at hlc.Timestamp, size int) {
		l := List{At: at}
		l.Extend([]Block{make(Block, size)}, nil)
		c.Put([]byte(key), l)
	}
	at := func(key string) hlc.Timestamp {
		l, _ := c.Get([]byte(key))
		return l.At
	}
	put("a", 2, 10_000)
	put("b", 2, 10_000)
	put("c", 2, 10_000)
	put("a", 1, 10_000)
	require.EqualValues(t, 2, at("a"), "an older list does not replace a newer one")
	put("d", 2, 10_000)
	require.Zero(t, at("b"), "the least recently used list is evicted")
	put("e", 2, 40_000)
	require.Zero(t, at("e"))
	require.NotZero(t, at("c"), "a list that is too large evicts nothing")

	mem.limit = 0
	put("a", 3, 10_000)
	require.Zero(t, at("a"))
	c.Remove([]byte("c"))
	c.Remove([]byte("d"))
	require.Zero(t, mem.used)
}

func TestAddBlock(t *testing.T) {
	var b Builder
	b.Add([]byte("a"), []byte("1"))
	block := Block(nil).Append([]byte("b"), []byte("2")).Append([]byte("c"), nil)
	require.False(t, b.AddBlock(block[:len(block)-1]))
	require.True(t, b.AddBlock(block))
	clear(block)
	b.Add([]byte("d"), []byte("4"))
	var l List
	l.Extend(b.Blocks(), nil)
	require.Equal(t, map[string]string{"a": "1", "b": "2", "c": "", "d": "4"}, entriesOf(t, l))
}
