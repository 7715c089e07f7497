package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
)

// In PostgreSQL, FOR UPDATE skips a row that its own statement has already changed. PostgreSQL runs a WITH query that writes when its rows
// are first read, so the order of the readers decides:
//
//	WITH l AS (SELECT ... FOR UPDATE), w AS (UPDATE ... RETURNING *)
//	TABLE w UNION ALL TABLE l    l skips the rows of w
//	TABLE l UNION ALL TABLE w    l returns their old versions
//
// Our executor runs w before the main query in both cases. So it asks the plan whether PostgreSQL would have run w before the lock.

// WritesBeforeLock reports whether PostgreSQL runs a part of the statement before a locking clause. writer is p.Root or the plan of a WITH
// query. lock is that of a scan, or of the first target of a PLockRows.
//
// Without LATERAL, the order of the two sides of a join depends on PostgreSQL's plan. The result is then false. Applications use
// "FROM l, w" to get the old and the new version of a row.
func (p *Physical) WritesBeforeLock(writer PhysNode, lock *RowLock) bool {
	o := lockOrder{writer: writer, lock: lock, runs: make(map[*PCTE]bool)}
	ran := o.visit(p.Root, false)
	for _, c := range slices.Backward(p.CTEs) {
		if c.Modifies {
			ran = o.visitCTE(c, ran) || ran
		}
	}
	return o.writerFirst
}

// lockOrder visits a plan in the order in which PostgreSQL would run it.
type lockOrder struct {
	writer PhysNode
	lock   *RowLock
	// runs has the result of visit for each WITH query that has been visited.
	runs        map[*PCTE]bool
	writerFirst bool
}

// visit reports whether n runs the writer. ranBefore says that the writer has run before n begins.
func (o *lockOrder) visit(n PhysNode, ranBefore bool) (runs bool) {
	_, inOrder := n.(*PAppend)
	if loop, ok := n.(*PNestLoop); ok {
		inOrder = loop.Lateral
	}
	for _, k := range n.Kids() {
		runs = o.visit(k, ranBefore || inOrder && runs) || runs
	}
	runs = runs || n == o.writer
	EachSubquery(n, func(s *expr.Subquery) { runs = o.visit(s.Plan.(*Subplan).Phys, ranBefore || runs) || runs })
	var lock *RowLock
	switch n := n.(type) {
	case *PCTEScan:
		runs = o.visitCTE(n.CTE, ranBefore) || runs
	case *PTableScan:
		lock = n.Lock
	case *PLockRows:
		lock = &n.Targets[0].RowLock
	}
	if lock == o.lock {
		o.writerFirst = ranBefore || runs
	}
	return runs
}

// visitCTE is like visit for a WITH query. Only its first reader runs it.
func (o *lockOrder) visitCTE(c *PCTE, ranBefore bool) bool {
	if _, visited := o.runs[c]; !visited {
		runs := o.visit(c.Plan, ranBefore)
		o.runs[c] = c.Rec != nil && o.visit(c.Rec, ranBefore || runs) || runs
	}
	return o.runs[c]
}
