package rowenc

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// Search looks for the ranges or networks in a column of an index that are related to an argument.
type Search struct {
	// Column is the position of the column in the index.
	Column int
	// Group are the positions of columns that must have given values. For ranges, this is the group of a tree. For networks, these
	// are all columns before Column. Values has the values by position.
	Group  []int
	Values []types.Datum
	// Op is the operator, with the column as its left operand.
	Op string
}

// RangeSpans returns spans with the entries of all rows for which the column is related to a range or multirange by &&, @> or <@.
// arg is the result of types.RangesOf. The spans are in ascending order, and have at most one entry of each row. They may have
// entries of rows that do not match.
func (c *Codec) RangeSpans(m *types.Meter, x *catalog.Index, s Search, arg []types.Range) ([]keys.Span, error) {
	l := c.index(x)
	at := slices.IndexFunc(l.trees, func(t treeLayout) bool { return t.Column == s.Column && slices.Equal(t.Group, s.Group) })
	if at < 0 {
		return nil, fmt.Errorf("rowenc: index %q has no such tree", x.Name)
	}
	tree := &l.trees[at]
	w := treeWalk{wholeNodes: tree.byUpper == nil}
	if err := w.search(l.subtype(s.Column), s.Op, arg); err != nil {
		return nil, err
	}
	group, err := l.appendColumns(nil, s.Group, s.Values)
	if err != nil {
		return nil, err
	}
	out, err := appendSpans(m, nil, slices.Concat(tree.byLower, group), w.byLower)
	if err != nil {
		return nil, err
	}
	return appendSpans(m, out, slices.Concat(tree.byUpper, group), w.byUpper)
}

// appendSpans puts a prefix before the keys of spans, and appends them in ascending order. It omits empty spans.
func appendSpans(m *types.Meter, dst []keys.Span, prefix []byte, spans []keys.Span) ([]keys.Span, error) {
	if err := m.Room(2 * int64(len(prefix)) * int64(len(spans))); err != nil {
		return nil, err
	}
	slices.SortFunc(spans, func(a, b keys.Span) int { return bytes.Compare(a.Start, b.Start) })
	dst = slices.Grow(dst, len(spans))
	for _, s := range spans {
		if err := m.Step(len(prefix)); err != nil {
			return nil, err
		}
		if bytes.Compare(s.Start, s.End) < 0 {
			dst = append(dst, keys.Span{Start: slices.Concat(prefix, s.Start), End: slices.Concat(prefix, s.End)})
		}
	}
	return dst, nil
}

// treeWalk collects the spans of a search in the two orders of a tree. Their keys begin with the node.
type treeWalk struct {
	byLower, byUpper []keys.Span
	// wholeNodes says that the tree has no order by upper bounds.
	wholeNodes bool
}

// searchedRangesMax is the number of ranges in a multirange that && looks for one by one. With more, it looks for their hull.
const searchedRangesMax = 64

func (w *treeWalk) search(subtype *types.T, op string, arg []types.Range) error {
	empty := nodeAt(nil)
	if op == "<@" {
		w.lower(empty, empty.end())
	}
	if len(arg) == 0 {
		if op == "@>" {
			w.lower(empty, []byte{markValue + 1})
		}
		return nil
	}
	hull, err := hullOf(subtype, arg)
	switch {
	case err != nil:
		return err
	case op == "@>":
		w.containing(hull)
	case op == "<@":
		w.within(hull)
	case len(arg) == 1 || len(arg) > searchedRangesMax:
		w.overlapping([]interval{hull})
	default:
		parts, err := separateIntervals(subtype, arg)
		if err != nil {
			return err
		}
		w.overlapping(parts)
	}
	return nil
}

// separateIntervals returns the intervals of a multirange. It joins those that touch because their cuts are shortened.
func separateIntervals(subtype *types.T, rs []types.Range) ([]interval, error) {
	var out []interval
	for i := range rs {
		v, err := intervalOf(subtype, &rs[i])
		if err != nil {
			return nil, err
		}
		if n := len(out); n > 0 && bytes.Compare(out[n-1].upper, v.lower) >= 0 {
			out[n-1].upper = v.upper
		} else {
			out = append(out, v)
		}
	}
	return out, nil
}

// overlapping finds the ranges that overlap one of parts. These are in ascending order, with gaps between them.
func (w *treeWalk) overlapping(parts []interval) {
	// A node whose centre is in a gap has matches only if its ranges reach one of the two neighbouring parts. Only the node of the gap
	// itself can reach both, so it is read whole. The nodes above it have their centres outside of the gap.
	above := 0 // the level of the node of the last gap
	for i, v := range parts {
		for _, level := range v.lower.levels(above) {
			if v.lower.bit(level) {
				n := nodeAt(v.lower.centre(level))
				w.upper(n, n.above(v.lower), n.end())
			}
		}
		w.lower(v.inside())
		above = 0
		if i+1 < len(parts) {
			gap := interval{v.upper, parts[i+1].lower}
			n := nodeAt(gap.centre())
			w.lower(n, n.end())
			above = gap.fork()
		}
		for _, level := range v.upper.levels(above) {
			if !v.upper.bit(level) {
				n := nodeAt(v.upper.centre(level))
				w.lower(n, n.below(v.upper))
			}
		}
	}
}

// containing finds the ranges that contain v. They belong to its node or to one above it.
func (w *treeWalk) containing(v interval) {
	fork := v.fork()
	for _, level := range v.lower.levels(0) {
		if level > fork {
			break
		}
		if n := nodeAt(v.lower.centre(level)); v.lower.bit(level) {
			w.upper(n, n.from(v.upper), n.end())
		} else {
			w.lower(n, n.through(v.lower))
		}
	}
}

// within finds the ranges that lie within v. Their centres are inside of v. Only the nodes on the paths to the ends of v also have
// other ranges.
func (w *treeWalk) within(v interval) {
	fork := v.fork()
	start, end := v.inside()
	for _, level := range slices.Backward(v.lower.levels(fork - 1)) {
		if !v.lower.bit(level) {
			n := nodeAt(v.lower.centre(level))
			w.lower(start, n)
			start = n.from(v.lower)
		}
	}
	for _, level := range v.upper.levels(fork) {
		if v.upper.bit(level) {
			n := nodeAt(v.upper.centre(level))
			w.lower(start, n)
			w.upper(n, n, n.through(v.upper))
			start = n.end()
		}
	}
	w.lower(start, end)
}

// inside returns the span of the nodes whose centres are inside of v.
func (v interval) inside() (start, end []byte) { return nodeAt(v.lower).end(), nodeAt(v.upper).end() }

// lower adds a span of the order by lower bounds.
func (w *treeWalk) lower(start, end []byte) {
	w.byLower = append(w.byLower, keys.Span{Start: start, End: end})
}

// upper adds a span of a node in the order by upper bounds.
func (w *treeWalk) upper(n node, start, end []byte) {
	if w.wholeNodes {
		w.lower(n, n.end())
	} else {
		w.byUpper = append(w.byUpper, keys.Span{Start: start, End: end})
	}
}

// node is the common prefix of the keys of a node. Its methods return the limits of spans in it. If a cut is shortened, the spans
// include all bounds that begin like it.
type node []byte

func nodeAt(centre []byte) node { return appendNode(nil, centre) }

func (n node) end() []byte { return keys.PrefixEnd(keys.Key(n)) }

// from returns the start of the bounds that are at least c, and through the end of those that are at most c.
func (n node) from(c cut) []byte    { return slices.Concat([]byte(n), c[:min(len(c), cutBytesMax)]) }
func (n node) through(c cut) []byte { return keys.PrefixEnd(n.from(c)) }

// above returns the start of the bounds that are greater than c.
func (n node) above(c cut) []byte {
	if c.shortened() {
		return n.from(c)
	}
	return n.through(c)
}

// below returns the end of the bounds that are less than c.
func (n node) below(c cut) []byte {
	if c.shortened() {
		return n.through(c)
	}
	return n.from(c)
}

// NetworkSpans is like RangeSpans for an ascending column of the type inet or cidr, and the operators <<, <<=, >>, >>= and &&. It
// needs no tree. The subnetworks of a network follow it in the order of keys, and there is one possible supernetwork for each length.
func (c *Codec) NetworkSpans(m *types.Meter, x *catalog.Index, s Search, arg types.Datum) ([]keys.Span, error) {
	length, addr := int(arg.Bytes()[0]), arg.Bytes()[1:]
	// network returns the start of the keys of the network with so many bits of the address.
	network := func(length int) []byte {
		key := appendInetKey([]byte{markValue}, append([]byte{byte(length)}, addr...))
		return key[:len(key)-len(addr)]
	}
	var spans []keys.Span
	if s.Op != "<<" && s.Op != "<<=" {
		for shorter := range length {
			spans = append(spans, keys.Span{Start: network(shorter), End: keys.PrefixEnd(network(shorter))})
		}
	}
	own := keys.Span{Start: network(length), End: keys.PrefixEnd(network(length))}
	if s.Op != ">>" && s.Op != ">>=" {
		last := network(length)[:2+len(addr)]
		for bit := length; bit < 8*len(addr); bit++ {
			last[2+bit/8] |= 0x80 >> (bit % 8)
		}
		own.End = keys.PrefixEnd(last)
	}
	l := c.index(x)
	prefix, err := l.appendColumns(slices.Clone(l.prefix), s.Group, s.Values)
	if err != nil {
		return nil, err
	}
	return appendSpans(m, nil, prefix, append(spans, own))
}

// PointSpans is like NetworkSpans for a column of the type point, and the operators <<, >> and <@ with a box. It narrows only the
// coordinate x, with which the key begins. The bits of a float ascend with its magnitude, and all negative ones follow the others.
func (c *Codec) PointSpans(m *types.Meter, x *catalog.Index, s Search, arg types.Datum) ([]keys.Span, error) {
	coordinate := func(i int) float64 { return math.Float64frombits(binary.BigEndian.Uint64(arg.Bytes()[8*i:])) }
	low, high := math.Inf(-1), math.Inf(1)
	switch s.Op {
	case "<<":
		high = coordinate(0)
	case ">>":
		low = coordinate(0)
	default: // a box has its upper right corner first
		low, high = coordinate(2), coordinate(0)
	}
	l := c.index(x)
	prefix, err := l.appendColumns(slices.Clone(l.prefix), s.Group, s.Values)
	if err != nil {
		return nil, err
	}
	positive, negative := coordinateSpans(low, high)
	return appendSpans(m, nil, prefix, []keys.Span{positive, negative})
}

// coordinateSpans returns the keys of the points whose x is from low to high, without a prefix. Either span may be empty.
func coordinateSpans(low, high float64) (positive, negative keys.Span) {
	key := func(f float64) []byte {
		k := appendEscaped([]byte{markValue}, binary.BigEndian.AppendUint64(nil, math.Float64bits(f)))
		return k[:len(k)-2] // without the terminator
	}
	if high >= 0 {
		positive = keys.Span{Start: key(max(low, 0)), End: keys.PrefixEnd(key(math.Abs(high)))}
	}
	if low <= 0 {
		negative = keys.Span{Start: key(min(high, math.Copysign(0, -1))), End: keys.PrefixEnd(key(-math.Abs(low)))}
	}
	return positive, negative
}

// DirectedSpan is a span with the direction in which to read it.
type DirectedSpan struct {
	keys.Span
	Reverse bool
}

// SpansOutwards divides an index that begins with a column of the type point. Within each span, the points get further away from the
// coordinate from. The spans leave out NULL, and the points whose x is NaN.
func (c *Codec) SpansOutwards(x *catalog.Index, from float64) (spans []DirectedSpan) {
	add := func(s keys.Span, reverse bool) {
		if prefix := c.index(x).prefix; s.Start != nil {
			spans = append(spans, DirectedSpan{keys.Span{Start: slices.Concat(prefix, s.Start), End: slices.Concat(prefix, s.End)}, reverse})
		}
	}
	positive, negative := coordinateSpans(from, math.Inf(1))
	add(positive, false)
	add(negative, true)
	positive, negative = coordinateSpans(math.Inf(-1), math.Nextafter(from, math.Inf(-1)))
	add(positive, true)
	add(negative, false)
	return spans
}
