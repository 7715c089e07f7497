package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// skipPaths returns paths that also use the conditions on later columns of an index. plain is the result of matchIndex, which ends at
// the first column without an equality.
func (im *indexMatcher) skipPaths(rel *plan.Relation, plain *path, ss []sarg) (out []*path) {
	x, gap := plain.index, 0
	if !im.applies(rule.SkipScans) || !seekable(x) {
		return nil
	}
	if plain.bounds != nil {
		gap = len(plain.bounds.Prefix)
	}
	for col := gap + 1; col < len(x.Columns); col++ {
		equal, isKey := im.keyOrd(rel, x, col)
		sorted, isSorted := im.orderOrd(rel, x, col)
		if !slices.ContainsFunc(ss, func(s sarg) bool { return isKey && s.ord == equal || isSorted && s.ord == sorted }) {
			continue
		}
		if p := im.matchColumns(rel, x, ss, col); len(p.bounds.Prefix) > col || p.bounds.Lower != nil || p.bounds.Upper != nil {
			out, col = append(out, p), len(p.bounds.Prefix)
		}
	}
	return out
}

// skipJoin joins a table by a skip scan for each left row. It returns nil unless one such scan costs a small part of the whole table.
// Otherwise the join would take quadratic time if there are more left rows than estimated.
func (o *optimizer) skipJoin(j *joining, l *phys, rl *leaf) *phys {
	rel := rl.scan.Rel
	rows := o.est.tableRows(rel)
	if len(j.lk) == 0 || l.rows() > parameterizedRows || rows*costScanRow < parameterizedCost {
		return nil
	}
	ss := o.indexes.sargs(rel, j.on)
	isCheap := func(p *path) bool { return p.seekCost(p.points, rows) < parameterizedShare*rows*costScanRow }
	for x := range rel.Table.AllIndexes {
		if seekable(x) && slices.ContainsFunc(o.indexes.skipPaths(rel, &path{index: x}, ss), isCheap) {
			if p := o.scanForEach(j, l, rl, rl.scan); p != nil && boundedByOuterRow(p.node.(*plan.PNestLoop).Right) {
				return p
			}
			break
		}
	}
	return nil
}

// seekable reports whether a scan can seek from one value of each column of an index to the next.
func seekable(x *catalog.Index) bool {
	return x.StoredAsBTree() && !slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Tree })
}

// keyValues estimates the number of distinct values in a column of an index.
func (im *indexMatcher) keyValues(rel *plan.Relation, x *catalog.Index, col int) float64 {
	if ord, ok := im.keyOrd(rel, x, col); ok {
		if c := im.est.columnStats(rel, ord); c != nil {
			return max(c.Distinct, 1)
		}
	}
	return 200
}

// seekCost returns the cost of finding the given number of key prefixes on a path, in a table with so many rows. Where they are dense, the
// scan steps through the entries instead.
func (p *path) seekCost(prefixes, rows float64) float64 {
	return costSeek*p.regions + min(2*costSeek*prefixes, 1.5*costScanRow*rows*p.regionSel)
}
