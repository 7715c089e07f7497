package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
)

// PartitionChoice says which partitions the binder includes in a statement. A table may have thousands, of which a statement needs one.
//
// Only the optimizer can tell which ones these are. So a statement is planned in passes. The first one binds only the partitions
// that foreign keys may reach. Each pass adds those that it needs, and its plan is valid only if it has found all of them bound. A table
// with n levels takes n+1 passes.
//
// A nil PartitionChoice has all partitions.
type PartitionChoice struct {
	tables map[catalog.ID]*chosenPartitions
	// incomplete means that the present pass has needed a partition that it has not bound.
	incomplete bool
}

// chosenPartitions is the choice for one partitioned table.
type chosenPartitions struct {
	// all includes the partitions at all levels below the table. Otherwise positions has the chosen ones, in ascending order.
	all       bool
	positions []int
	// count is the number of partitions of the table.
	count int
	// bound is set once the present pass has asked for the partitions.
	bound bool
}

func (c *PartitionChoice) of(t *catalog.Table) *chosenPartitions {
	chosen := c.tables[t.ID]
	if chosen == nil {
		if c.tables == nil {
			c.tables = map[catalog.ID]*chosenPartitions{}
		}
		chosen = &chosenPartitions{count: len(t.Partitioning.Partitions)}
		c.tables[t.ID] = chosen
	}
	return chosen
}

// Positions returns the positions in t.Partitioning.Partitions that the binder must include, in ascending order.
func (c *PartitionChoice) Positions(t *catalog.Table) []int {
	count := len(t.Partitioning.Partitions)
	if c != nil {
		if parent := c.tables[t.Parent]; parent != nil && parent.all {
			c.NeedAll(t)
		}
		chosen := c.of(t)
		if chosen.bound = true; !chosen.all {
			valid, _ := slices.BinarySearch(chosen.positions, count) // the table may have changed since the last pass
			return slices.Clone(chosen.positions[:valid])
		}
	}
	all := make([]int, count)
	for i := range all {
		all[i] = i
	}
	return all
}

// Need says that the plan needs the partitions of t for which wanted is true.
func (c *PartitionChoice) Need(t *catalog.Table, wanted []bool) {
	if c == nil || c.of(t).all {
		return
	}
	chosen := c.of(t)
	before := len(chosen.positions)
	for i, w := range wanted {
		if w {
			chosen.positions = append(chosen.positions, i)
		}
	}
	slices.Sort(chosen.positions)
	chosen.positions = slices.Compact(chosen.positions)
	c.incomplete = c.incomplete || len(chosen.positions) > before
}

// NeedAll says that the plan needs all partitions below t. It does nothing if t is not partitioned.
func (c *PartitionChoice) NeedAll(t *catalog.Table) {
	if c == nil || !t.Partitioned() {
		return
	}
	chosen := c.of(t)
	c.incomplete = c.incomplete || chosen.bound && !chosen.all
	chosen.all = true
}

// EndPass reports whether the pass has bound all partitions that it needs. Otherwise the caller must plan the statement again.
func (c *PartitionChoice) EndPass() (complete bool) {
	if c == nil {
		return true
	}
	for _, chosen := range c.tables {
		chosen.bound = false
	}
	complete, c.incomplete = !c.incomplete, false
	return complete
}

// Needed returns the least number of partitions that the next pass binds.
func (c *PartitionChoice) Needed() (n int) {
	for _, chosen := range c.tables {
		if chosen.all {
			n += chosen.count
		} else {
			n += len(chosen.positions)
		}
	}
	return n
}
