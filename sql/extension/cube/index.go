package cube

import (
	"encoding/binary"
	"math"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
)

// gistOps has a key for each of the first dimensions of a cube:
//
//	+----------------+------------+--------------------------------------------------+
//	| dimension (u8) | shape (u8) | lower bound (sortable u64), unless unbounded     |
//	+----------------+------------+--------------------------------------------------+
//
// Each of its operators implies that the two cubes overlap in their common dimensions. A search finds the rows that may overlap in
// each dimension, and intersects them. It is exact for points. Keys have no upper bound, so && and @> also find all extended
// cubes that end before the argument.
var gistOps = &inverted.Class{Name: "gist_cube_ops", Method: catalog.MethodGiST, Default: true, Operators: []string{"=", "&&", "@>", "<@"},
	Type: Type, Takes: func(t *types.T) bool { return t.OID == Type.OID }, Keys: addKeys, Search: search}

// indexedDimensions is enough for places on the earth. Each dimension costs an entry for each row, and a scan for each search.
const indexedDimensions = 3

// The shapes of a cube in one dimension.
const (
	flat      = iota // both bounds are equal
	extended         // the bounds differ
	unbounded        // the cube lacks the dimension or has NaN there, so it can satisfy any condition
)

func shapeOf(c Cube, dimension int) byte {
	switch low, high := c.Bounds(dimension); {
	case dimension >= c.Dimensions() || math.IsNaN(low):
		return unbounded
	case low == high:
		return flat
	}
	return extended
}

// sortableBits maps x to an integer and keeps the order. x is not NaN.
func sortableBits(x float64) uint64 {
	if x < 0 {
		return ^math.Float64bits(x)
	}
	return math.Float64bits(x) | 1<<63 // the same for -0 and 0
}

func key(dimension int, shape byte, low uint64) []byte {
	if shape == unbounded {
		return []byte{byte(dimension), shape}
	}
	return binary.BigEndian.AppendUint64([]byte{byte(dimension), shape}, low)
}

func addKeys(set *inverted.KeySet, _ *types.T, d types.Datum) error { return set.Add(keys(d)...) }

func keys(d types.Datum) [][]byte {
	out := make([][]byte, indexedDimensions)
	for i := range out {
		low, _ := Of(d).Bounds(i)
		out[i] = key(i, shapeOf(Of(d), i), sortableBits(low))
	}
	return out
}

func search(c inverted.Condition) inverted.Search {
	var parts []inverted.Search
	for i := range indexedDimensions {
		if shapeOf(Of(c.Arg), i) == unbounded {
			continue
		}
		low, high := Of(c.Arg).Bounds(i)
		from, to := sortableBits(low), sortableBits(high)+1
		flatRows := inverted.Between(key(i, flat, from), key(i, flat, to))
		if c.Op == "&&" || c.Op == "@>" {
			from = 0
		}
		parts = append(parts, inverted.Any(flatRows, inverted.Between(key(i, extended, from), key(i, extended, to)), inverted.Key(key(i, unbounded, 0))))
	}
	return inverted.All(parts...)
}
