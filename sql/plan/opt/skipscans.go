package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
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

// skipsCheaply reports whether the conditions of a join can use an index only by a skip scan, which costs a small part of the whole
// table. With a costly scan for each left row, a wrong estimate of these rows would take quadratic time.
func (im *indexMatcher) skipsCheaply(rel *plan.Relation, on []expr.Expr) (cheap bool) {
	rows := im.est.tableRows(rel)
	if rows*costScanRow < parameterizedCost {
		return false
	}
	ss := im.sargs(rel, on)
	for x := range rel.Table.AllIndexes {
		plain := im.matchIndex(rel, x, ss)
		if plain == nil {
			continue
		}
		if plain.bounds != nil {
			return false
		}
		cheap = cheap || slices.ContainsFunc(im.skipPaths(rel, plain, ss), func(p *path) bool {
			return p.seekCost(p.points, rows) < parameterizedShare*rows*costScanRow
		})
	}
	return cheap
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
