package rowenc

import (
	"bytes"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// These tests put the entries of random rows into a sorted list, and compare the rows in the spans of a search with those that
// satisfy its operator.

// modelIndex is an index on (r) of a table (id, r). The id of a row is its position in values.
type modelIndex struct {
	codec   *Codec
	x       *catalog.Index
	values  []types.Datum
	entries []modelEntry
}

type modelEntry struct {
	key []byte
	id  int
}

func newModelIndex(t *testing.T, typ *types.T, exclude string, values []types.Datum) *modelIndex {
	table := &catalog.Table{
		ID:      100,
		Columns: []catalog.Column{{Num: 1, Type: types.Int4}, {Num: 2, Type: typ}},
		Primary: catalog.Index{ID: 1, Unique: true, Columns: []catalog.IndexColumn{{Num: 1, Type: types.Int4}}},
		Indexes: []catalog.Index{{ID: 2, Method: catalog.MethodGiST, Columns: []catalog.IndexColumn{{Num: 2, Type: typ, Exclude: exclude}}}},
	}
	m := &modelIndex{x: &table.Indexes[0], values: values}
	m.x.SetTrees()
	m.codec = Of(table)
	for id, d := range values {
		row := types.Row{types.NewInt(int64(id)), d}
		rowKey, err := m.codec.AppendRowKey(nil, row)
		require.NoError(t, err)
		add := func(key, value []byte) {
			found, err := m.codec.RowKeyOfEntry(nil, m.x, key, value)
			require.NoError(t, err)
			require.Equal(t, rowKey, found)
			m.entries = append(m.entries, modelEntry{key, id})
		}
		key, value, _, err := m.codec.Entry(nil, nil, m.x, row[1:], row)
		require.NoError(t, err)
		add(key, value)
		sides, value, err := m.codec.SideEntries(m.x, row[1:], row)
		require.NoError(t, err)
		for _, key := range sides {
			add(key, value)
		}
	}
	slices.SortFunc(m.entries, func(a, b modelEntry) int { return bytes.Compare(a.key, b.key) })
	return m
}

// scan returns the rows of the entries in a span.
func (m *modelIndex) scan(start, end []byte) (ids []int) {
	at, _ := slices.BinarySearchFunc(m.entries, start, func(e modelEntry, key []byte) int { return bytes.Compare(e.key, key) })
	for ; at < len(m.entries) && bytes.Compare(m.entries[at].key, end) < 0; at++ {
		ids = append(ids, m.entries[at].id)
	}
	return ids
}

// check verifies that spans have each matching row once. It returns the number of other rows in them.
func (m *modelIndex) check(t *testing.T, spans []keys.Span, matches func(types.Datum) bool) (surplus int) {
	seen := make([]int, len(m.values))
	for i, s := range spans {
		if i > 0 && bytes.Compare(spans[i-1].End, s.Start) > 0 {
			t.Fatalf("span %d overlaps the previous one", i)
		}
		for _, id := range m.scan(s.Start, s.End) {
			seen[id]++
		}
	}
	for id, d := range m.values {
		want := matches(d)
		if seen[id] > 1 || want && seen[id] == 0 {
			t.Fatalf("found %s %d times", types.AppendText(nil, m.x.Columns[0].Type, d, &types.Settings{}), seen[id])
		}
		if !want {
			surplus += seen[id]
		}
	}
	return surplus
}

var rangeOperators = map[string]func(a, b []types.Range) bool{
	"&&": types.OverlapAny,
	"@>": func(a, b []types.Range) bool { return len(types.DifferenceOf(b, a)) == 0 },
	"<@": func(a, b []types.Range) bool { return len(types.DifferenceOf(a, b)) == 0 },
}

// rangeSource makes random ranges of one type.
type rangeSource struct {
	of    *types.RangeOf
	bound func() types.Datum
	// shortened says that the keys of some bounds are longer than cutBytesMax.
	shortened bool
}

func rangeSources(rng *rand.Rand) map[string]rangeSource {
	out := map[string]rangeSource{}
	for _, sub := range []*types.T{types.Int4, types.Int8, types.Float8, types.NumericT, types.UUID, types.IntervalT} {
		r, _ := types.NewRange(sub, false, types.T{OID: 20000}, types.T{OID: 20001})
		out[sub.Name] = rangeSource{of: r.Ranges, bound: func() types.Datum { return randomDatum(rng, sub) }}
	}
	out["dense"] = rangeSource{of: types.Int4Range.Ranges, bound: func() types.Datum { return types.NewInt(int64(rng.IntN(600) - 300)) }}
	text, _ := types.NewRange(types.Text, false, types.T{OID: 20000}, types.T{OID: 20001})
	out["long"] = rangeSource{of: text.Ranges, shortened: true, bound: func() types.Datum {
		return types.NewString(strings.Repeat("m", cutBytesMax-8+rng.IntN(8)) + string(randomBytes(rng, "amz")))
	}}
	return out
}

func (s rangeSource) value(rng *rand.Rand, t *types.T) types.Datum {
	one := func() types.Range {
		for {
			r := types.Range{Lower: s.bound(), Upper: s.bound(), LowerInc: rng.IntN(2) == 0, UpperInc: rng.IntN(2) == 0}
			for range rng.IntN(30) { // most ranges are short
				if d := s.bound(); types.Compare(r.Lower, d) <= 0 && types.Compare(d, r.Upper) < 0 {
					r.Upper = d
				}
			}
			switch rng.IntN(40) {
			case 0:
				r.Lower = types.Null
			case 1:
				r.Upper = types.Null
			case 2:
				r.Lower, r.Upper = types.Null, types.Null
			case 3, 4:
				r.Upper = r.Lower
			}
			if r, err := s.of.MakeRange(r); err == nil {
				return r
			}
		}
	}
	if t.IsRange() {
		r := one()
		return types.NewRangeDatum(&r)
	}
	var rs []types.Range
	for range rng.IntN(5) {
		rs = append(rs, one())
	}
	return types.NewMultirangeOf(rs)
}

func (s rangeSource) values(rng *rand.Rand, t *types.T, n int) (out []types.Datum) {
	for range n {
		out = append(out, s.value(rng, t))
	}
	return out
}

func TestRangeSpans(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	for name := range rangeSources(nil) {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			s := rangeSources(rng)[name]
			for _, typ := range []*types.T{s.of.Range, s.of.Multirange} {
				m := newModelIndex(t, typ, "", s.values(rng, typ, 200))
				for range 100 {
					arg := types.RangesOf(s.value(rng, pick(rng, s.of.Range, s.of.Multirange)))
					for op, holds := range rangeOperators {
						spans, err := m.codec.RangeSpans(nil, m.x, Search{Op: op}, arg)
						require.NoError(t, err)
						surplus := m.check(t, spans, func(d types.Datum) bool { return holds(types.RangesOf(d), arg) })
						if op == "&&" && typ.IsRange() && len(arg) == 1 && !s.shortened {
							require.Zero(t, surplus, "the search for overlapping ranges is exact")
						}
					}
				}
			}
		})
	}
}

// TestExclusionSpans adds random ranges to an exclusion constraint. The spans must show each conflict.
func TestExclusionSpans(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	for name := range rangeSources(nil) {
		t.Run(name, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			s := rangeSources(rng)[name]
			for range 10 {
				m := newModelIndex(t, s.of.Range, "&&", nil)
				for _, d := range s.values(rng, s.of.Range, 40) {
					overlaps := func(other types.Datum) bool { return types.OverlapAny(types.RangesOf(d), types.RangesOf(other)) }
					found, err := m.codec.RangeSpans(nil, m.x, Search{Op: "&&"}, types.RangesOf(d))
					require.NoError(t, err)
					m.check(t, found, overlaps)
					conflict := slices.ContainsFunc(m.neighbours(t, d), overlaps)
					require.Equal(t, slices.ContainsFunc(m.values, overlaps), conflict)
					if !conflict {
						m = newModelIndex(t, s.of.Range, "&&", append(m.values, d))
					}
				}
			}
		})
	}
}

// neighbours returns the values that the check of an exclusion constraint compares with d.
func (m *modelIndex) neighbours(t *testing.T, d types.Datum) (out []types.Datum) {
	spans, err := m.codec.ExclusionSpans(m.x, []types.Datum{d})
	require.NoError(t, err)
	for _, s := range spans {
		ids := m.scan(s.Start, s.End)
		for i, id := range ids {
			if (!s.First || i == 0) && (!s.Last || i == len(ids)-1) {
				out = append(out, m.values[id])
			}
		}
	}
	return out
}

func TestNetworkSpans(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	random := func() types.Datum {
		addr := make([]byte, pick(rng, 4, 4, 16))
		for i := range addr {
			addr[i] = pick[byte](rng, 0, 0, 0, 129, 255)
		}
		return types.NewBytesOf(types.FamInet, append([]byte{byte(rng.IntN(8*len(addr) + 1))}, addr...))
	}
	contains := func(a, b types.Datum) bool {
		x, y := a.Bytes(), b.Bytes()
		for bit := range int(x[0]) {
			if len(x) != len(y) || (x[1+bit/8]^y[1+bit/8])&(0x80>>(bit%8)) != 0 {
				return false
			}
		}
		return len(x) == len(y) && x[0] <= y[0]
	}
	var values []types.Datum
	for range 300 {
		values = append(values, random())
	}
	m := newModelIndex(t, types.Inet, "", values)
	for range 200 {
		arg := random()
		for op, holds := range map[string]func(types.Datum) bool{
			"<<=": func(d types.Datum) bool { return contains(arg, d) },
			">>=": func(d types.Datum) bool { return contains(d, arg) },
			"&&":  func(d types.Datum) bool { return contains(d, arg) || contains(arg, d) },
		} {
			spans, err := m.codec.NetworkSpans(nil, m.x, Search{Op: op}, arg)
			require.NoError(t, err)
			require.Zero(t, m.check(t, spans, holds), op)
		}
	}
}
