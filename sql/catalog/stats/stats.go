package stats

import (
	"sort"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// Table contains the statistics of one table. It is immutable after publication.
type Table struct {
	ID   catalog.ID
	Rows float64
	// AvgRowBytes is the average size of a row's value in bytes.
	AvgRowBytes float64
	// Columns contains the statistics of the columns, by column number. Other packages use the method Column.
	Columns map[catalog.AttNum]*Column
	// expressions contains the statistics of indexed expressions. See Expression.
	expressions map[fingerprint]*Column
	// Groups and Dependencies are statistics about combinations of columns. CREATE STATISTICS requests them.
	Groups       []Group
	Dependencies []Dependency
	// CollectedAt is in microseconds since 2000-01-01 UTC.
	CollectedAt int64
}

// Column returns the statistics of a column, or nil. It ignores statistics from before a change of the column's type, because the
// operators of the new type cannot read their values.
func (t *Table) Column(column *catalog.Column) *Column {
	if c := t.Columns[column.Num]; c != nil && c.Type.SameShape(column.Type) {
		return c
	}
	return nil
}

// Column contains the statistics of one column.
type Column struct {
	// Type is the type of the values in Common and Histogram.
	Type     *types.T
	NullFrac float64
	// Distinct is the estimated number of distinct values, not counting NULL.
	Distinct float64
	AvgWidth float64
	// Common are the most common values with their frequencies.
	Common []CommonValue
	// Histogram are the bounds of buckets with equal numbers of rows, in ascending order. It does not include the common values.
	Histogram []types.Datum
	// Correlation says how well the order of the column's values matches the order of the primary key, from -1 to 1.
	Correlation float64
	// Lexemes are the most common lexemes of documents, in ascending order. rareFreq is the assumed frequency of any other lexeme.
	Lexemes  []Lexeme
	rareFreq float64
	// lexemeParts replaces Lexemes in merged statistics. Merging the lists would take too long for each plan.
	lexemeParts []partColumn
}

// CommonValue is a common value with its frequency: the fraction of all rows that have it.
type CommonValue struct {
	Value types.Datum
	Freq  float64
}

// commonFreq returns the total frequency of the common values.
func (c *Column) commonFreq() float64 {
	f := 0.0
	for _, v := range c.Common {
		f += v.Freq
	}
	return f
}

// Equal estimates the fraction of rows in which the column equals v.
func (c *Column) Equal(v types.Datum) float64 {
	if v.IsNull() {
		return 0
	}
	for _, m := range c.Common {
		if m.Value.Family() == v.Family() && types.Equal(m.Value, v) {
			return m.Freq
		}
	}
	return c.equalUncommon()
}

// EqualRarest estimates the fraction of rows that have the least common value.
func (c *Column) EqualRarest() float64 {
	if n := len(c.Common); n > 0 && c.Distinct <= float64(n) {
		return c.Common[n-1].Freq
	}
	return c.equalUncommon()
}

// equalUncommon estimates the fraction of rows that have a value that is not among the common ones.
func (c *Column) equalUncommon() float64 {
	rest := 1 - c.NullFrac - c.commonFreq()
	return max(rest, 0) / max(c.Distinct-float64(len(c.Common)), 1)
}

// EqualUnknown estimates the fraction of rows in which the column equals an unknown value.
func (c *Column) EqualUnknown() float64 {
	return (1 - c.NullFrac) / max(c.Distinct, 1)
}

// Below estimates the fraction of rows in which the column is less than v or, with orEqual, less than or equal to v.
func (c *Column) Below(v types.Datum, orEqual bool) float64 {
	if v.IsNull() {
		return 0
	}
	f := 0.0
	for _, m := range c.Common {
		if m.Value.Family() != v.Family() {
			return 1.0 / 3
		}
		if cmp := types.Compare(m.Value, v); cmp < 0 || cmp == 0 && orEqual {
			f += m.Freq
		}
	}
	rest := max(1-c.NullFrac-c.commonFreq(), 0)
	if n := len(c.Histogram); n > 1 && c.Histogram[0].Family() == v.Family() {
		i := sort.Search(n, func(i int) bool { return types.Compare(c.Histogram[i], v) > 0 })
		switch {
		case i == 0:
		case i == n:
			f += rest
		default:
			f += rest * (float64(i-1) + within(c.Histogram[i-1], c.Histogram[i], v)) / float64(n-1)
		}
	} else {
		f += rest / 3
	}
	return min(max(f, 0), 1)
}

// within returns the relative position of v between lo and hi. It interpolates numbers linearly.
func within(lo, hi, v types.Datum) float64 {
	var l, h, x float64
	switch v.Family() {
	case types.FamInt:
		l, h, x = float64(lo.Int()), float64(hi.Int()), float64(v.Int())
	case types.FamFloat:
		l, h, x = lo.Float(), hi.Float(), v.Float()
	default:
		return 0.5
	}
	if h <= l {
		return 0.5
	}
	return min(max((x-l)/(h-l), 0), 1)
}
