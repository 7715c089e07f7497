package rowenc

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// GiST and SP-GiST indexes store ranges in interval trees. The tree has no stored nodes and needs no balancing, so writers do not
// conflict. The idea is that of the relational interval tree (Kriegel, Pötke and Seidl, 2000), applied to the bits of keys. It
// therefore works for all subtypes.
//
// The key of a bound (rangekey.go) is a cut: a position between two values. Read as binary fractions, all cuts form a binary trie.
// A range belongs to the node at which the paths to its two cuts fork. The centre of a node is the start of its right half. All
// ranges of a node contain its centre, so one comparison decides whether they overlap a query:
//
//	          upper > l?         all overlap          lower < h?
//	centres ---+-----+--+--[---+-+--+---+-+---+--)--+---+--------+---
//	                       l                     h
//
// Outside of the query, only the nodes on the paths to l and h can have matches. The ranges of each node are stored twice, in the
// order of their lower and of their upper bounds. So a search reads at most one span for each bit of l and h, and each entry in
// these spans is a match (rangesearch.go). A multirange is stored as the smallest range that contains it.
//
// In the ordinary entry of a row, a column with a tree begins with the centre of the node, which is empty for an empty range:
//
//	marker | centre, escaped like bytes | key of the range or multirange
//
// If the index begins with the columns of a tree, the ordinary entries are that tree's order by lower bounds. All other orders have
// side entries, which follow the ordinary ones:
//
//	index prefix | firstSide + number of the order | columns of the group | marker | centre | cut | primary key
//
// Their values have the primary key and no other columns.

// firstSide is greater than the markers with which ordinary entries begin.
const firstSide = 0x10

// cutBytesMax bounds the depth of a tree. Ranges whose bounds agree in so many bytes share a node.
const cutBytesMax = 64

// cut is the key of a bound. A key of more than cutBytesMax bytes is shortened, which widens its range. It then ends with 0 for a
// lower bound, and with 1 for an upper bound.
type cut []byte

func (c cut) shortened() bool { return len(c) > cutBytesMax }

// bit reports whether the path to the cut turns right at a level.
func (c cut) bit(level int) bool { return c[level/8]&(0x80>>(level%8)) != 0 }

// levels returns the levels deeper than from at which other cuts can leave the path to c. The first byte of a cut has only
// two significant bits, and the last byte of a finite one has only one.
func (c cut) levels(from int) []int {
	var out []int
	for level := max(from+1, 6); level < 8*len(c); level++ {
		if len(c) == 1 || level/8 < len(c)-1 || level%8 == 7 {
			out = append(out, level)
		}
	}
	return out
}

// centre returns the centre of the node at a level of the path to c. Its last byte is not 0, so that centres have the order of
// their bytes.
func (c cut) centre(level int) []byte {
	out := bytes.Clone(c[:level/8+1])
	bit := byte(0x80) >> (level % 8)
	out[level/8] = out[level/8]&^(bit-1) | bit
	return out
}

// interval is a range that is not empty. Invariant: lower < upper, and neither is a prefix of the other.
type interval struct{ lower, upper cut }

func intervalOf(subtype *types.T, r *types.Range) (v interval, err error) {
	v = interval{cut{rangeBelow}, cut{rangeAbove}}
	if !r.Lower.IsNull() {
		if v.lower, err = appendRangeEnd(nil, subtype, r.Lower, !r.LowerInc); err != nil {
			return v, err
		}
	}
	if !r.Upper.IsNull() {
		if v.upper, err = appendRangeEnd(nil, subtype, r.Upper, r.UpperInc); err != nil {
			return v, err
		}
	}
	if v.lower.shortened() {
		v.lower = append(v.lower[:cutBytesMax], 0)
	}
	if v.upper.shortened() {
		v.upper = append(v.upper[:cutBytesMax], 1)
	}
	return v, nil
}

// hullOf returns the smallest interval that contains ranges. They are in ascending order, and there is at least one.
func hullOf(subtype *types.T, rs []types.Range) (interval, error) {
	first, last := &rs[0], &rs[len(rs)-1]
	return intervalOf(subtype, &types.Range{Lower: first.Lower, LowerInc: first.LowerInc, Upper: last.Upper, UpperInc: last.UpperInc})
}

// fork returns the level of the interval's node.
func (v interval) fork() int {
	i := 0
	for v.lower[i] == v.upper[i] {
		i++
	}
	return 8*i + bits.LeadingZeros8(v.lower[i]^v.upper[i])
}

func (v interval) centre() []byte { return v.lower.centre(v.fork()) }

// appendNode appends the start of the keys of a node.
func appendNode(dst, centre []byte) []byte { return appendEscaped(append(dst, markValue), centre) }

// appendTreeKey appends a key column that has a tree. d is not NULL.
func appendTreeKey(dst []byte, t *types.T, d types.Datum) ([]byte, error) {
	var centre []byte
	if rs := types.RangesOf(d); len(rs) > 0 {
		v, err := hullOf(t.Basic().Ranges.Subtype, rs)
		if err != nil {
			return nil, err
		}
		centre = v.centre()
	}
	return appendKeyValue(appendNode(dst, centre), t, kindOf(t), d)
}

// skipTreeKey returns the length of the centre and the range at the start of b.
func skipTreeKey(b []byte, t *types.T) (int, error) {
	centre, err := skipEscaped(b, false)
	if err != nil {
		return 0, err
	}
	n, err := skipRanges(b[centre:], t.Basic(), false)
	return centre + n, err
}

// treeLayout says where the entries of a tree are.
type treeLayout struct {
	catalog.RangeTree
	// byLower and byUpper are the prefixes of the two orders. byUpper is nil if an exclusion constraint leaves at most one range in
	// each node. A search then reads whole nodes.
	byLower, byUpper []byte
	// ordinary says that the ordinary entries serve as the order by lower bounds.
	ordinary bool
}

func treeLayouts(x *catalog.Index, prefix []byte) []treeLayout {
	var out []treeLayout
	for i, tree := range x.Trees() {
		side := func(n int) []byte { return append(slices.Clone(prefix), byte(firstSide+2*i+n)) }
		l := treeLayout{RangeTree: tree, byLower: side(0), byUpper: side(1)}
		n := len(tree.Group)
		l.ordinary = tree.Column == n && (n == 0 || tree.Group[n-1] == n-1) // the index begins with the group and the column
		if l.ordinary {
			l.byLower = prefix
			if column, ok := disjointColumn(x); ok && column == tree.Column {
				l.byUpper = nil
			}
		}
		out = append(out, l)
	}
	return out
}

// appendColumns appends the key columns at some positions of an index. values has the values by position.
func (l *indexLayout) appendColumns(dst []byte, positions []int, values []types.Datum) (_ []byte, err error) {
	for _, i := range positions {
		if dst, err = l.cols[i].append(dst, values[i]); err != nil {
			return nil, err
		}
	}
	return dst, nil
}

// SideEntries returns the keys of the side entries of a row, and their common value. values are the values of the index columns.
// Only indexes with trees have side entries.
func (c *Codec) SideEntries(x *catalog.Index, values []types.Datum, row types.Row) (entries [][]byte, value []byte, err error) {
	l := c.index(x)
	if l.trees == nil {
		return nil, nil, nil
	}
	pk, err := c.appendPrimary(nil, row)
	if err != nil {
		return nil, nil, err
	}
	null := func(i int) bool { return values[i].IsNull() }
	for i := range l.trees {
		t := &l.trees[i]
		if null(t.Column) || slices.ContainsFunc(t.Group, null) {
			continue // no search finds NULLs
		}
		var v interval
		var centre []byte
		if rs := types.RangesOf(values[t.Column]); len(rs) > 0 {
			if v, err = hullOf(l.subtype(t.Column), rs); err != nil {
				return nil, nil, err
			}
			centre = v.centre()
		}
		node, err := l.appendColumns(nil, t.Group, values)
		if err != nil {
			return nil, nil, err
		}
		node = appendNode(node, centre)
		if !t.ordinary {
			entries = append(entries, slices.Concat(t.byLower, node, v.lower, pk))
		}
		if t.byUpper != nil && centre != nil {
			entries = append(entries, slices.Concat(t.byUpper, node, v.upper, pk))
		}
	}
	return entries, append(binary.AppendUvarint([]byte{entryVersion}, uint64(len(pk))), pk...), nil
}

// subtype returns the type of the bounds in a column of ranges or multiranges.
func (l *indexLayout) subtype(column int) *types.T { return l.cols[column].t.Basic().Ranges.Subtype }
