package catalog

import "slices"

// The partitioning strategies have the values of pg_partitioned_table.partstrat. They are stored.
const (
	PartitionByRange byte = 'r'
	PartitionByList  byte = 'l'
	PartitionByHash  byte = 'h'
)

// Partitioning contains the partition key and bounds of a partitioned table. Such a table has no rows. Its partitions are tables
// with their own key prefixes, so they can be dropped, attached and detached without changing rows. All bounds are stored here,
// so this descriptor alone determines where a row belongs.
type Partitioning struct {
	Strategy byte `d:"1"`
	// Keys is the partition key. Only the column or expression, collation and operator class of each IndexColumn are used.
	Keys []IndexColumn `d:"2"`
	// Partitions are in the order of their bounds. The default partition is last.
	Partitions []Partition `d:"3"`
}

// Partition is the bound of one partition.
type Partition struct {
	Table   ID   `d:"1"`
	Default bool `d:"2"`
	// Values are the values of a list partition.
	Values []BoundValue `d:"3"`
	// From and To are the bounds of a range partition, with a value for each key. To is exclusive.
	From []BoundValue `d:"4"`
	To   []BoundValue `d:"5"`
	// Modulus and Remainder define a hash partition.
	Modulus   int32 `d:"6"`
	Remainder int32 `d:"7"`
	// Detaching means that DETACH PARTITION CONCURRENTLY has begun. Queries on the parent ignore the partition, but schema changes
	// still apply to it.
	Detaching bool `d:"8"`
}

// BoundKind is the kind of a BoundValue.
type BoundKind byte

// The kinds of bound values. The numbers are stored.
const (
	BoundIsValue BoundKind = 0
	BoundIsMin   BoundKind = 1 // MINVALUE
	BoundIsMax   BoundKind = 2 // MAXVALUE
)

// BoundValue is a value in the bound of a partition. It has the type of the partition key, in the encoding of
// rowenc.EncodeMissing. nil is NULL.
type BoundValue struct {
	Kind  BoundKind `d:"1"`
	Value []byte    `d:"2"`
}

// Partitioned reports whether the table is partitioned.
func (t *Table) Partitioned() bool { return t.Partitioning != nil }

// PartitionOf returns the partition of t that is the table with the ID, or nil.
func (t *Table) PartitionOf(id ID) *Partition {
	if at := t.PositionOf(id); at >= 0 {
		return &t.Partitioning.Partitions[at]
	}
	return nil
}

// PositionOf returns the position of a table among the partitions of t, or -1 if it is none of them.
func (t *Table) PositionOf(id ID) int {
	for i := 0; t.Partitioning != nil && i < len(t.Partitioning.Partitions); i++ {
		if t.Partitioning.Partitions[i].Table == id {
			return i
		}
	}
	return -1
}

// DefaultPartition returns the ID of the default partition, or 0 if there is none.
func (t *Table) DefaultPartition() ID {
	if t.Partitioning != nil {
		if n := len(t.Partitioning.Partitions); n > 0 && t.Partitioning.Partitions[n-1].Default {
			return t.Partitioning.Partitions[n-1].Table
		}
	}
	return 0
}

// InPartitionKey reports whether a column is in the partition key, and whether it is part of an expression there.
func (t *Table) InPartitionKey(num AttNum) (in, byExpr bool) {
	if t.Partitioning == nil {
		return false, false
	}
	for _, k := range t.Partitioning.Keys {
		if k.Num == num {
			return true, false
		}
		if k.Expr != nil && slices.Contains(k.Expr.Columns, num) {
			return true, true
		}
	}
	return false, false
}

// ColumnsIn returns, for each column of other, the ordinal of the column with the same name in t, or -1 if there is none. One of
// the tables is a partition of the other one. The order of their columns may differ if the partition was attached.
func (t *Table) ColumnsIn(other *Table) []int {
	out := make([]int, len(other.Columns))
	for i := range other.Columns {
		c := &other.Columns[i]
		out[i] = -1
		if c.Dropped {
			continue
		}
		if i < len(t.Columns) && t.Columns[i].Name == c.Name && !t.Columns[i].Dropped {
			out[i] = i
		} else if _, ord, ok := t.ColumnByName(c.Name); ok {
			out[i] = ord
		}
	}
	return out
}

// NumsOf returns the numbers that the given columns of parent have in its partition t.
func (t *Table) NumsOf(parent *Table, nums []AttNum) []AttNum {
	out := make([]AttNum, len(nums))
	for i, n := range nums {
		if c, _, ok := t.ColumnByName(parent.Column(n).Name); ok {
			out[i] = c.Num
		}
	}
	return out
}

// ReadsDetaching reports whether the transaction still reads a partition of a table that is being detached. It does if it needs
// repeatable reads and has used the table before the detach began.
func (c *Collection) ReadsDetaching(id ID) bool {
	for _, u := range c.Locks.used {
		if u.t.ID != id || !u.t.Partitioned() || !c.Locks.outdated(u) {
			continue
		}
		if now := c.Table(u.t.ID); now != nil && slices.ContainsFunc(now.Partitioning.Partitions, func(p Partition) bool {
			before := u.t.PartitionOf(p.Table)
			return p.Detaching && before != nil && !before.Detaching
		}) {
			return true
		}
	}
	return false
}
