package stats

import (
	"math"

	"github.com/spanlite/spanlite/sql/catalog"
)

// A table without statistics, which is a nil *Table, has the estimated size 0.

const (
	// rowOverheadBytes is the estimated size of a row's key and version.
	rowOverheadBytes = 24
	// indexOverheadBytes is like rowOverheadBytes for an index entry, without its values.
	indexOverheadBytes = 16
	// unknownWidth is the assumed size of a value without statistics.
	unknownWidth = 8
)

// Bytes estimates the size of the table without its indexes.
func (t *Table) Bytes() float64 {
	if t == nil {
		return 0
	}
	return t.Rows * (t.AvgRowBytes + rowOverheadBytes)
}

// IndexBytes estimates the size of an index of the table, whose descriptor is d. An entry has the keys, the included columns and, in a
// secondary index, the primary key.
func (t *Table) IndexBytes(d *catalog.Table, x *catalog.Index) float64 {
	if t == nil {
		return 0
	}
	entry := float64(indexOverheadBytes)
	add := func(c *Column) {
		if c == nil {
			entry += unknownWidth
		} else {
			entry += c.AvgWidth * (1 - c.NullFrac)
		}
	}
	for i := range x.Columns {
		if k := &x.Columns[i]; k.Num == 0 {
			add(t.Expression(d, k))
		} else {
			add(t.Columns[k.Num])
		}
	}
	for _, num := range x.Include {
		add(t.Columns[num])
	}
	if x.ID != d.Primary.ID {
		for i := range d.Primary.Columns {
			add(t.Columns[d.Primary.Columns[i].Num])
		}
	}
	return t.Rows * math.Round(entry)
}
