package stats

import "github.com/spanlite/spanlite/sql/catalog"

// Sizes are estimates, because tables can share ranges, and the size of a single table is not measured. A table without statistics,
// which is a nil *Table, has size 0.

const (
	// rowOverheadBytes is the estimated size of a row's key and version.
	rowOverheadBytes = 24
	// indexEntryBytes is the estimated average size of an index entry.
	indexEntryBytes = 32
)

// Bytes estimates the size of the table without its indexes.
func (t *Table) Bytes() float64 {
	if t == nil {
		return 0
	}
	return t.Rows * (t.AvgRowBytes + rowOverheadBytes)
}

// IndexBytes estimates the size of one index of the table.
func (t *Table) IndexBytes() float64 {
	if t == nil {
		return 0
	}
	return t.Rows * indexEntryBytes
}

// AllIndexBytes estimates the size of all indexes of the table, whose descriptor is d.
func (t *Table) AllIndexBytes(d *catalog.Table) float64 {
	count := 0
	for x := range d.AllIndexes {
		if x.OID != 0 {
			count++
		}
	}
	return float64(count) * t.IndexBytes()
}
