package scan

import (
	"bytes"
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// These tests seek in a sorted list of keys with integer columns.

// encoded returns a key column. A negative number stands for NULL.
func encoded(n int) []byte {
	d := types.NewInt(int64(n))
	if n < 0 {
		d = types.Null
	}
	key, _ := rowenc.AppendKey(nil, types.Int4, d, false, false)
	return key
}

func keyOf(columns ...int) []byte {
	key := keys.IndexPrefix(nil, 1, 1)
	for _, n := range columns {
		key = append(key, encoded(n)...)
	}
	return key
}

func anyValue() (c keyColumn) {
	t := &catalog.Table{Columns: []catalog.Column{{Num: 1, Type: types.Int4}}}
	t.Primary.Columns = []catalog.IndexColumn{{Num: 1, Type: types.Int4}}
	c.from, c.to = rowenc.KeyRange(true)
	c.shape = rowenc.Of(t).KeyShape(&t.Primary, 0)
	return c
}

func series(from, to, step int) (c keyColumn) {
	for n := from; n <= to; n += step {
		c.values = append(c.values, encoded(n))
	}
	return c
}

// seekAll returns the keys that a leaseholder finds in pages of the given size, and counts its reads and their rows.
func seekAll(t *testing.T, set *keySet, index [][]byte, pageRows int64) (found [][]byte, reads, rows int) {
	f, err := decodeSeekFilter(seekFilter{set}.Encode(nil))
	require.NoError(t, err)
	read := func(s keys.Span, n int64, dst *kv.Rows) (resume keys.Key, _ error) {
		from, _ := slices.BinarySearchFunc(index, s.Start, bytes.Compare)
		to, _ := slices.BinarySearchFunc(index, s.End, bytes.Compare)
		for reads++; from < to && int64(dst.Count) < n; rows++ {
			if set.reverse {
				to--
				dst.Append(index[to], nil, 1)
				resume = index[to]
			} else {
				dst.Append(index[from], nil, 1)
				resume, from = keys.Next(index[from]), from+1
			}
		}
		if int64(dst.Count) < n {
			resume = nil
		}
		return resume, nil
	}
	var out kv.Rows
	for w := (walk{set: set, rest: keys.Span{Start: set.edge(keyOf(), 0, false), End: set.edge(keyOf(), 0, true)}}); !w.done(); {
		var page kv.Rows
		resume, err := f.(seekFilter).Seek(w.rest, pageRows, 0, read, &page)
		require.NoError(t, err)
		require.NoError(t, w.take(&page, resume, &out))
	}
	for key, _, _, pos, ok := out.Next(0); ok; key, _, _, pos, ok = out.Next(pos) {
		found = append(found, key)
	}
	return found, reads, rows
}

// TestSeekFindsMembers compares random sets with a test of each key.
func TestSeekFindsMembers(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 1000 {
		set := &keySet{reverse: r.IntN(2) == 0}
		for range 1 + r.IntN(3) {
			c, n := anyValue(), 252+r.IntN(5)
			switch r.IntN(3) {
			case 0:
				c = series(n, n+r.IntN(6), 1+r.IntN(3))
				if r.IntN(4) == 0 {
					c.values = append(c.values, encoded(-1))
				}
			case 1:
				c.from, c.to = encoded(n), keys.PrefixEnd(encoded(n+r.IntN(3)))
			}
			set.columns = append(set.columns, c)
		}
		set.distinct = r.IntN(2) * r.IntN(len(set.columns)+1)
		var index, want [][]byte
		groups := map[string]string{}
		for id := range r.IntN(200) {
			value := func() int { return []int{-1, 253, 254, 255, 256, 258}[r.IntN(6)] }
			row, member := []int{value(), value(), value(), id}, true
			for i, c := range set.columns {
				v := encoded(row[i])
				_, listed := slices.BinarySearchFunc(c.values, v, bytes.Compare)
				member = member && (listed || bytes.Compare(c.from, v) <= 0 && bytes.Compare(v, c.to) < 0)
			}
			key := keyOf(row...)
			if index = append(index, key); member {
				want, groups[string(key)] = append(want, key), string(keyOf(row[:cmp.Or(set.distinct, 4)]...))
			}
		}
		slices.SortFunc(index, bytes.Compare)
		if slices.SortFunc(want, bytes.Compare); set.reverse {
			slices.Reverse(want)
		}
		want = slices.CompactFunc(want, func(a, b []byte) bool { return groups[string(a)] == groups[string(b)] })
		got, _, _ := seekAll(t, set, index, r.Int64N(20))
		require.Equal(t, want, got, "%+v", set)
	}
}

// TestSeekWork checks that the work depends neither on the size of the groups nor on the number of combinations.
func TestSeekWork(t *testing.T) {
	for name, c := range map[string]struct {
		groups             int
		set                keySet
		found, reads, rows int
	}{
		"second column": {5, keySet{columns: []keyColumn{anyValue(), series(777, 777, 1)}}, 5, 12, 200},
		"distinct":      {5, keySet{columns: []keyColumn{anyValue()}, distinct: 1}, 5, 6, 40},
		"two lists":     {10000, keySet{columns: []keyColumn{series(1, 3000, 1), series(1, 3000, 1)}}, 12000, 40, 15000},
		"dense groups":  {25000, keySet{columns: []keyColumn{anyValue()}, distinct: 1}, 25000, 110, 50000},
	} {
		var index [][]byte
		for i, size := 0, 50000/c.groups; i < 50000; i++ {
			index = append(index, keyOf(i/size, i%size))
		}
		for _, c.set.reverse = range []bool{false, true} {
			found, reads, rows := seekAll(t, &c.set, index, 0)
			require.Equal(t, c.found, len(found), name)
			require.LessOrEqual(t, reads, c.reads, name)
			require.LessOrEqual(t, rows, c.rows, name)
		}
	}
}
