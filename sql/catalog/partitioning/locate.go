package partitioning

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// Locate finds the partition that would contain a key of a unique index x of a partitioned table. It returns the partition, its
// part of the index, and the numbers of the key's columns in the partition. All are nil if no partition accepts the key. values
// are in the order of columns. table returns a table by ID. A partition that is being detached accepts no key.
func Locate(t *catalog.Table, x *catalog.Index, columns []catalog.AttNum, values []types.Datum, table func(catalog.ID) *catalog.Table) (*catalog.Table, *catalog.Index, []catalog.AttNum, error) {
	return locate(t, x, columns, values, table, false)
}

// LocateAny is like Locate, but also finds partitions that are being detached.
func LocateAny(t *catalog.Table, x *catalog.Index, columns []catalog.AttNum, values []types.Datum, table func(catalog.ID) *catalog.Table) (*catalog.Table, *catalog.Index, []catalog.AttNum, error) {
	return locate(t, x, columns, values, table, true)
}

func locate(t *catalog.Table, x *catalog.Index, columns []catalog.AttNum, values []types.Datum, table func(catalog.ID) *catalog.Table, detaching bool) (*catalog.Table, *catalog.Index, []catalog.AttNum, error) {
	for t.Partitioned() {
		s, err := Of(t)
		if err != nil {
			return nil, nil, nil, err
		}
		key := make([]types.Datum, len(t.Partitioning.Keys))
		for i, k := range t.Partitioning.Keys {
			key[i] = values[slices.Index(columns, k.Num)] // a unique index includes the complete partition key
		}
		at := s.Find(key)
		if at < 0 || t.Partitioning.Partitions[at].Detaching && !detaching {
			return nil, nil, nil, nil
		}
		part := table(t.Partitioning.Partitions[at].Table)
		if part == nil {
			return nil, nil, nil, fmt.Errorf("partitioning: partition %d of table %q does not exist or cannot be read", t.Partitioning.Partitions[at].Table, t.Name)
		}
		up := x.OID
		x = nil
		for px := range part.AllIndexes {
			if px.Parent == up {
				x = px
			}
		}
		if x == nil {
			return nil, nil, nil, fmt.Errorf("partitioning: partition %q has no part of a unique index of table %q", part.Name, t.Name)
		}
		t, columns = part, part.NumsOf(t, columns)
	}
	return t, x, columns, nil
}
