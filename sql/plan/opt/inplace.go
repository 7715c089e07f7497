package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
)

// writeInPlace marks an UPDATE or DELETE that can write each row before it reads the next one. Otherwise the executor reads and locks
// all rows first, to avoid the Halloween problem. In-place writes are safe if the only read of the table is one pass over an index in
// which no row moves. Each write is then behind the scan.
func (o *optimizer) writeInPlace(root plan.PhysNode) {
	switch n := root.(type) {
	case *plan.PUpdate:
		s := singlePasses(n.Input, map[catalog.ID]*plan.PTableScan{})[n.Table.ID]
		n.InPlace = n.Parts == nil && s != nil && !n.KeyChanged && o.reads[n.Table.ID] == 1 && !movesIn(n, s)
	case *plan.PDelete:
		scans := singlePasses(n.Input, map[catalog.ID]*plan.PTableScan{})
		rereads := func(d *plan.PDelete) bool {
			reads := o.reads[d.Table.ID]
			return reads > 1 || reads == 1 && scans[d.Table.ID] == nil
		}
		n.InPlace = len(scans) > 0 && !rereads(n) && !slices.ContainsFunc(n.Parts, rereads)
	}
}

// singlePasses adds scans of B-trees that n runs only once to scans, by their tables. It returns scans.
func singlePasses(n plan.PhysNode, scans map[catalog.ID]*plan.PTableScan) map[catalog.ID]*plan.PTableScan {
	switch n := n.(type) {
	case *plan.PTableScan:
		if !n.Index.Inverted() && !n.FindsNearest() {
			scans[n.Table.ID] = n
		}
	case *plan.PProject, *plan.PFilter, *plan.PSort, *plan.PLockRows, *plan.PAppend, *plan.PHashJoin, *plan.PMergeJoin, *plan.PLookupJoin:
		for _, kid := range n.Kids() {
			singlePasses(kid, scans)
		}
	}
	return scans
}

// movesIn reports whether an update that keeps the unique keys may move a row in the index of a scan.
func movesIn(n *plan.PUpdate, s *plan.PTableScan) bool {
	return slices.ContainsFunc(s.Index.Columns, func(c catalog.IndexColumn) bool {
		assigns := func(a plan.Computed) bool { return a.Ord == n.Table.MustOrdinal(c.Num) }
		return c.Expr != nil || slices.ContainsFunc(n.Set, assigns) || slices.ContainsFunc(n.Generated, assigns)
	})
}
