package partitioning

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// These tests check Select with random rows: a partition that Select excludes must not contain a row that satisfies the
// conditions. Tables, conditions and rows use few distinct values, so that many of them are equal to partition bounds.

const values = 6

// randomTable returns a partitioned table with random partitions that do not overlap.
func randomTable(t *testing.T, rnd *rand.Rand, strategy byte, keys int) *catalog.Table {
	table := &catalog.Table{Partitioning: &catalog.Partitioning{Strategy: strategy}}
	p := table.Partitioning
	for range keys {
		p.Keys = append(p.Keys, catalog.IndexColumn{Num: 1, Type: types.Int4})
	}
	value := func() catalog.BoundValue {
		return catalog.BoundValue{Value: rowenc.EncodeMissing(types.Int4, types.NewInt(rnd.Int64N(values)))}
	}
	end := func(open catalog.BoundKind) []catalog.BoundValue {
		out := make([]catalog.BoundValue, keys)
		for i := range out {
			if out[i] = value(); rnd.IntN(5) == 0 {
				for ; i < keys; i++ {
					out[i] = catalog.BoundValue{Kind: open}
				}
				break
			}
		}
		return out
	}
	for id := range catalog.ID(12) {
		part := catalog.Partition{Table: id + 1}
		switch strategy {
		case catalog.PartitionByRange:
			part.From, part.To = end(catalog.BoundIsMin), end(catalog.BoundIsMax)
			if empty, _, err := Empty(table, &part, nil); empty || err != nil {
				require.NoError(t, err)
				continue
			}
		case catalog.PartitionByList:
			if part.Values = []catalog.BoundValue{value()}; rnd.IntN(6) == 0 {
				part.Values = append(part.Values, catalog.BoundValue{})
			}
		default:
			part.Modulus = 4
			part.Remainder = rnd.Int32N(4)
		}
		at, clash, err := Place(table, &part, nil)
		require.NoError(t, err)
		if clash == nil {
			p.Partitions = append(p.Partitions[:at:at], append([]catalog.Partition{part}, p.Partitions[at:]...)...)
		}
	}
	if strategy != catalog.PartitionByHash && rnd.IntN(2) == 0 {
		p.Partitions = append(p.Partitions, catalog.Partition{Table: 99, Default: true})
	}
	return table
}

func randomConds(rnd *rand.Rand, keys int) []Cond {
	ops := []expr.CompareOp{expr.CmpEQ, expr.CmpEQ, expr.CmpLT, expr.CmpLE, expr.CmpGT, expr.CmpGE}
	conds := make([]Cond, rnd.IntN(4))
	for i := range conds {
		c := &conds[i]
		c.Key, c.Op, c.Values = rnd.IntN(keys), ops[rnd.IntN(len(ops))], []types.Datum{types.NewInt(rnd.Int64N(values))}
		if c.Op == expr.CmpEQ {
			switch rnd.IntN(8) {
			case 0:
				c.IsNull, c.Values = true, nil
			case 1:
				c.Values = append(c.Values, types.NewInt(rnd.Int64N(values)))
			}
		}
	}
	return conds
}

func TestSelectKeepsWhatSatisfies(t *testing.T) {
	seed := rand.Uint64()
	t.Log("seed", seed)
	rnd := rand.New(rand.NewPCG(seed, 0))
	left := 0
	for range 3000 {
		strategy := []byte{catalog.PartitionByRange, catalog.PartitionByList, catalog.PartitionByHash}[rnd.IntN(3)]
		keys := 1 + rnd.IntN(3)
		if strategy == catalog.PartitionByList {
			keys = 1
		}
		table := randomTable(t, rnd, strategy, keys)
		s, err := Of(table)
		require.NoError(t, err)
		conds := randomConds(rnd, keys)
		wanted := s.Select(conds)
		for _, w := range wanted {
			if !w {
				left++
			}
		}
	rows:
		for range 100 {
			key := make([]types.Datum, keys)
			for i := range key {
				if key[i] = types.NewInt(rnd.Int64N(values)); rnd.IntN(8) == 0 {
					key[i] = types.Null
				}
			}
			for _, c := range conds {
				if !c.satisfies(key[c.Key]) {
					continue rows
				}
			}
			if at := s.Find(key); at >= 0 {
				require.Truef(t, wanted[at], "row %v is in partition %d of %+v, which %+v leaves out", key, at, table.Partitioning.Partitions, conds)
			}
		}
	}
	require.Greater(t, left, 1000, "partitions left out")
}

// TestRangePartitionsAreInOrder checks that the positions of the partitions ascend if rows are visited in key order.
func TestRangePartitionsAreInOrder(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 1))
	for range 300 {
		s, err := Of(randomTable(t, rnd, catalog.PartitionByRange, 1))
		require.NoError(t, err)
		last := -1
		for v := range int64(values) {
			if at := s.Find([]types.Datum{types.NewInt(v)}); at >= 0 && at != s.def {
				require.GreaterOrEqual(t, at, last)
				last = at
			}
		}
	}
}
