package rowenc

import (
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// ExclusionSpan is a part of an index that may contain entries of conflicting rows. If First or Last is set, only the first or
// the last entry must be checked.
type ExclusionSpan struct {
	Start, End  []byte
	First, Last bool
}

// equalities returns the number of leading columns that an exclusion constraint compares with =.
func equalities(x *catalog.Index) int {
	n := slices.IndexFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Exclude != "=" })
	if n < 0 {
		return len(x.Columns)
	}
	return n
}

// disjointColumn returns the position of a range column if the index belongs to an exclusion constraint that compares this column
// with &&, and all others with =.
func disjointColumn(x *catalog.Index) (int, bool) {
	n := equalities(x)
	return n, n == len(x.Columns)-1 && x.Columns[n].Exclude == "&&" && x.Columns[n].Tree && x.Columns[n].Type.Basic().IsRange()
}

// ExclusionLock returns a key that transactions must lock before they write a row with these values. Two transactions that write
// conflicting rows therefore exclude each other. The key has no value.
func (c *Codec) ExclusionLock(x *catalog.Index, values []types.Datum) ([]byte, error) {
	key := c.AppendPrefix(nil, x)
	for i := range equalities(x) {
		var err error
		if key, err = c.AppendKeyColumn(key, x, i, values[i]); err != nil {
			return nil, err
		}
	}
	return key, nil
}

// ExclusionSpans returns the parts of an index that may contain rows that conflict with these values.
//
// A common constraint has columns compared with = and one range column that must not overlap. The entries are in the order of a
// point in each range: the centre of its node in the interval tree. It is sufficient to check the entries
// whose point is inside of the new range, and their neighbours. Other ranges lie beyond these neighbours, because existing rows
// satisfy the constraint. If a statement has written several rows, each is checked. If any two ranges overlap, then so do two
// neighbours, so the conflict is found.
func (c *Codec) ExclusionSpans(x *catalog.Index, values []types.Datum) ([]ExclusionSpan, error) {
	prefix, err := c.ExclusionLock(x, values)
	if err != nil {
		return nil, err
	}
	n, disjoint := disjointColumn(x)
	switch {
	case !disjoint && n == 0:
		return []ExclusionSpan{{Start: prefix, End: c.EntriesEnd(x)}}, nil
	case !disjoint:
		return []ExclusionSpan{{Start: prefix, End: keys.PrefixEnd(prefix)}}, nil
	}
	r, subtype := values[n].Range(), c.index(x).subtype(n)
	if r.Empty {
		return nil, nil
	}
	v, err := intervalOf(subtype, r)
	if err != nil {
		return nil, err
	}
	start, end := v.inside()
	start, end = slices.Concat(prefix, start), slices.Concat(prefix, end)
	first, last := slices.Concat(prefix, nodeAt(nil).end()), append(prefix, markValue+1)
	return []ExclusionSpan{{Start: first, End: start, Last: true}, {Start: start, End: end}, {Start: end, End: last, First: true}}, nil
}

// OverlapSpans is like ExclusionSpans, but is also complete if the existing rows overlap each other. It returns nil if ExclusionSpans
// does not depend on that.
func (c *Codec) OverlapSpans(m *types.Meter, x *catalog.Index, values []types.Datum) ([]keys.Span, error) {
	n, disjoint := disjointColumn(x)
	for _, tree := range c.index(x).trees {
		if disjoint && tree.ordinary && tree.Column == n {
			return c.RangeSpans(m, x, Search{Column: n, Group: tree.Group, Values: values, Op: "&&"}, types.RangesOf(values[n]))
		}
	}
	return nil, nil
}
