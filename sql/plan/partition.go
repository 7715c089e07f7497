package plan

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
)

// PartitionLevel is one partitioned table on the path from the root table to the partition of a row.
type PartitionLevel struct {
	Table *catalog.Table
	// Keys is the partition key, as expressions over the row.
	Keys []expr.Expr
	// Refusals says which roles must not evaluate Keys.
	Refusals Refusals
	// At is the position of a partition in Table's list of partitions. This partition is the statement's target or contains it.
	// At is only set in TargetWrite.Above.
	At int
	// Bound has the positions of the partitions that the plan includes. It is only set in TargetWrite.Levels.
	Bound []int
	// Ords has the row's ordinal for each column of Table, or -1 if the row does not have the column.
	Ords []int
	// ToDetaching says that rows still go to a partition that is being detached, because the transaction still reads it.
	ToDetaching bool
}

// Divided reports whether the relation's rows are read from the relations in Partitions.
func (r *Relation) Divided() bool { return r.Table.Partitioned() || len(r.Partitions) > 0 }

// Inherited reports whether the relation also has the rows of tables that inherit from its table. The unique keys and the
// statistics of the table then do not apply to all rows.
func (r *Relation) Inherited() bool { return len(r.Partitions) > 0 && !r.Table.Partitioned() }

// Partition returns the relation of a partition. It has the hidden columns that the statement uses of the partitioned table.
func (r *Relation) Partition(i int) *Relation {
	c := *r.Partitions[i]
	c.hidden = r.hidden
	return &c
}

// ForPart returns the target for one partition. It combines part with the policy checks, view checks and RETURNING list of the
// statement.
func (w *TargetWrite) ForPart(part *TargetWrite) *TargetWrite {
	out, rel := *part, *part.Rel
	rel.hidden = w.Rel.hidden
	out.Rel, out.RowChecks, out.ViewChecks, out.Returning = &rel, w.RowChecks, w.ViewChecks, w.Returning
	return &out
}
