package stats

import "github.com/spanlite/spanlite/sql/catalog"

// Stored has the measured sizes of large indexes in bytes, by the IDs of their tables and their own IDs. A size includes the old versions
// of rows. Truncated and dropped indexes are listed until they are collected.
type Stored map[catalog.ID]map[uint32]int64

// Add adds to the size of an index.
func (s Stored) Add(table, index uint32, bytes int64) {
	if s[catalog.ID(table)] == nil {
		s[catalog.ID(table)] = map[uint32]int64{}
	}
	s[catalog.ID(table)][index] += bytes
}

// Size gives the sizes of a table in bytes, as users see them. Each is the measured size, or the estimate if that is higher. The estimate
// also covers small tables, recent writes and the shared rows of a branch.
type Size struct {
	Table *catalog.Table
	// Estimates is nil if the table has no statistics.
	Estimates *Table
	Stored    map[uint32]int64
}

// Rows returns the size without the indexes. It includes what remains of truncated rows and dropped indexes.
func (s Size) Rows() int64 {
	var measured int64
	for _, bytes := range s.Stored {
		measured += bytes
	}
	for i := range s.Table.Indexes {
		measured -= s.Stored[s.Table.Indexes[i].ID]
	}
	return max(measured, int64(s.Estimates.Bytes()))
}

// Index returns the size of an index. The entries of the primary index are the rows, so its size is only an estimate.
func (s Size) Index(x *catalog.Index) int64 {
	estimate := int64(s.Estimates.IndexBytes(s.Table, x))
	if x.ID == s.Table.Primary.ID {
		return estimate
	}
	return max(s.Stored[x.ID], estimate)
}

// Indexes returns the size of all indexes.
func (s Size) Indexes() (sum int64) {
	for x := range s.Table.AllIndexes {
		if x.OID != 0 {
			sum += s.Index(x)
		}
	}
	return sum
}
