package opt

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
)

// A vector index serves ORDER BY column <-> value LIMIT n. The plan keeps its sort, and the scan below it returns only the nearest
// rows (plan.PSort.Nearest). This is not a rule of package rule, because the index is approximate and can change an answer.
//
// Indexes on points and on trigrams serve such a query in the same way. They are exact, and belong to rule.RangeSearches and rule.InvertedIndexes.

const (
	costGraphSearch = 8.0    // searching a vector index, without the look-ups of its rows
	costCandidate   = 0.5    // finding one more candidate in it
	costSimilarity  = 0.2    // comparing the trigrams of two texts
	costElement     = 0.0002 // reading one element of a vector, and adding it to a distance
)

// nearest is a distance by which a top-N sort orders the rows of a table.
type nearest struct {
	// distance is an expression over the columns of scan. distance.Args[query] is the same for all rows.
	distance *expr.Call
	query    int
	scan     *plan.Scan
	conds    []expr.Expr
	// rows is the estimated number of rows that the scan must return. rowCost is the cost of one distance.
	rows, rowCost float64
	// points and inverted say that indexes of these kinds may be used.
	points, inverted bool
}

// planNearest returns the cheaper of two plans: exact, which sorts all rows of the input, or a sort of the candidates from an index.
func (o *optimizer) planNearest(input plan.Node, req *request, exact *phys, count, offset expr.Expr) *phys {
	if _, sorts := exact.node.(*plan.PSort); !sorts || count == nil || len(req.order) == 0 ||
		req.order[0].Desc || req.order[0].NullsFirst || o.cfg.Disable.VectorScan {
		return exact
	}
	near := findNearest(input, o.md.Ref(req.order[0].ID), nil)
	if near == nil {
		return exact
	}
	isPoint := func(t *types.T) bool { return t != nil && t.OID == types.Point.OID }
	op := near.distance.Op
	near.points = isPoint(op.Left) && isPoint(op.Right) && op.Strategy() == "<->" && !op.UserDefined && o.applies(rule.RangeSearches)
	near.inverted = !op.UserDefined && o.applies(rule.InvertedIndexes)
	if !near.isIndexed(near.scan.Rel) || plan.TraitsOf(input).Any(expr.Unrepeatable) {
		return exact
	}
	scanned := o.est.tableRows(near.scan.Rel) * o.est.conjunction(near.conds)
	near.rows = req.limit * max(scanned/exact.rows(), 1)

	outer := o.nearest
	o.nearest = near
	p := o.sortPhys(o.plan(input, req), req.order, count, offset)
	o.nearest = outer
	sort, sorts := p.node.(*plan.PSort)
	if !sorts || p.cost()+p.rows()*near.rowCost >= exact.cost()+exact.rows()*near.rowCost {
		return exact
	}
	sort.Nearest, sort.Prefix = true, 0
	return p
}

// findNearest follows a sort key down to the table whose columns it uses. It passes only monotonic nodes: omitting a row of the
// table must only remove rows from their result. conds are the conditions directly above n.
func findNearest(n plan.Node, key expr.Expr, conds []expr.Expr) *nearest {
	switch n := n.(type) {
	case *plan.Project:
		return findNearest(n.Input, plan.Substitute(key, func(id plan.ColID) expr.Expr {
			if i := slices.IndexFunc(n.Items, func(it plan.Item) bool { return it.ID == id }); i >= 0 {
				return n.Items[i].Expr
			}
			return nil
		}), nil)
	case *plan.Filter:
		return findNearest(n.Input, key, n.Conds)
	case *plan.Join:
		left, right := plan.Mentions(key, plan.ColumnsOf(n.Left)), plan.Mentions(key, plan.ColumnsOf(n.Right))
		switch {
		case left && !right && n.Kind != plan.FullJoin && n.Kind != plan.RightJoin:
			return findNearest(n.Left, key, nil)
		case right && !left && n.Kind == plan.InnerJoin:
			// With LATERAL, the distance can be from another value for each left row. One search cannot serve them all.
			if near := findNearest(n.Right, key, nil); near != nil && !plan.Mentions(near.distance, plan.ColumnsOf(n.Left)) {
				return near
			}
		}
	case *plan.Scan:
		call, ok := key.(*expr.Call)
		if !ok || call.Op == nil || len(call.Args) != 2 || n.Rel.Table == nil {
			return nil
		}
		own := plan.ColumnsOf(n)
		if query := slices.IndexFunc(call.Args, func(e expr.Expr) bool { return isFixed(e, own) }); query >= 0 {
			return &nearest{distance: call, query: query, scan: n, conds: conds}
		}
	}
	return nil
}

// isIndexed reports whether a table or one of its partitions has an index for the distance. It sets rowCost.
func (near *nearest) isIndexed(rel *plan.Relation) bool {
	if rel.Divided() {
		return slices.ContainsFunc(rel.Partitions, near.isIndexed)
	}
	for x := range rel.Table.AllIndexes {
		if near.isServedBy(rel, x) {
			switch {
			case x.Vector():
				near.rowCost = costElement * float64(vectorindex.Dimensions(x.Columns[0].Type))
			case x.Inverted():
				near.rowCost = costSimilarity
			default:
				near.rowCost = costCond
			}
			return true
		}
	}
	return false
}

func (near *nearest) isServedBy(rel *plan.Relation, x *catalog.Index) bool {
	call, m := near.distance, keyMatcher{rel: rel, x: x}
	if len(x.Columns) == 0 || !x.State.Readable() || !m.is(stripRelabel(call.Args[1-near.query]), 0) {
		return false
	}
	first := &x.Columns[0]
	switch {
	case x.Inverted():
		class, op := inverted.ClassOf(x.Method, first), [2]string{call.Op.Commutator, call.Op.Strategy()}[near.query]
		return near.inverted && call.Fn.Extension == class.Extension() && slices.Contains(class.Distances, op)
	case !x.Vector():
		return near.points && x.StoredAsBTree() && !first.Desc && first.Expr == nil && rowenc.Of(rel.Table).Holds(x, rel.Table.MustOrdinal(first.Num))
	}
	class := vectorindex.ClassOf(x.Method, first)
	return call.Op.Strategy() == class.Operator && call.Fn.Extension == class.Extension() && class.Takes(call.Args[near.query].Type())
}

// nearestPath returns the cheapest path through an index for the distance, and the number of its rows that satisfy conds. other is the best path
// without such an index, and rows is its number of rows. nearestPath returns nil unless it finds a cheaper path.
func (o *optimizer) nearestPath(rel *plan.Relation, conds []expr.Expr, other *path, rows float64) (best *path, bestRows float64) {
	near := o.nearest
	if near == nil {
		return nil, 0
	}
	least := other.cost + sortCost(rows) + rows*near.rowCost
	for x := range rel.Table.AllIndexes {
		if !near.isServedBy(rel, x) || x.Predicate != nil && !o.indexes.impliesPredicate(rel, x, conds) {
			continue
		}
		// A candidate may have changed, so the scan tests all conditions. Those of the predicate remove few rows.
		sel := o.est.conjunction(conds)
		if x.Predicate != nil {
			sel = min(sel/o.est.conjunction(expr.Conjuncts(rel.IndexPredicates[x.ID])), 1)
		}
		p := &path{index: x, rows: near.rows / max(sel, 1e-9), bounds: &plan.Bounds{Near: &plan.Near{Distance: near.distance, Query: near.query}}}
		p.startup = costGraphSearch + p.rows*costCandidate
		switch all := o.est.tableRows(rel); {
		case x.Inverted():
			p.rows = max(p.rows, all*selMatch)
		case near.points: // the search reads a strip of the plane
			p.startup = 4*costSeek + 2*math.Sqrt(p.rows*all)*costScanRow
		}
		p.cost = p.startup + p.rows*(costLookup+costCond*float64(len(conds)))
		if p.cost < least {
			best, least = p, p.cost
		}
	}
	return best, min(rows, near.rows)
}
