package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A sort with a limit can tell the scan below it which rows it no longer needs. This is done if the first key is a number that is
// computed from the row, as in a search for the nearest vectors:
//
//	SELECT id FROM item ORDER BY embedding <-> $1 LIMIT 10
//
// Once the sort has ten rows within a distance of 0.3, the scan adds "(embedding <-> $1 > 0.3) IS NOT TRUE" to the conditions that it
// pushes down. So leaseholders and idle processors compute the distances, and few vectors reach the sort.
//
// Like the keys of a hash join (joinkeys.go), the condition is only a hint, and EXPLAIN ANALYZE does not use it. It raises an
// error only if computing the sort key would raise one too.

// offerBound passes the first key of the worst row that the sort still needs to the scan, if that is possible.
func (s *sortOp) offerBound(worst types.Datum) {
	scan, key := s.computedKey()
	if scan == nil || scan.push.abandoned || worst.IsNull() || !s.r.c.PushDown {
		return
	}
	worse := ">"
	if s.n.Keys[0].Desc {
		worse = "<"
	}
	isWorse, err := s.r.c.Remote.registry.Compare(s.r.ec.Settings, worse, key, expr.NewConst(key.Type(), worst))
	if err != nil {
		return
	}
	bound := &expr.IsTruth{Arg: isWorse, Want: expr.IsTrue, Not: true}
	if s.r.push(scan.actual, append(slices.Clone(scan.actual.Filter), bound), nil, topN{}) != nil {
		scan.push.setBound(bound)
		scan.parallel.replaceProgram()
	}
}

// computedKey returns the scan below the sort and the expression for the first key. The scan is nil if it cannot use a bound.
func (s *sortOp) computedKey() (*scanOp, expr.Expr) {
	project, ok := s.in.(*projectOp)
	if !ok {
		return nil, nil
	}
	key := project.exprs[s.n.Keys[0].Ord]
	scan, ok := project.in.(*scanOp)
	if !ok || scan.searches() && (scan.planned.Covering || scan.dec.wantsExcerpts) {
		return nil, nil // the leaseholder of the rows would not have the key
	}
	if scan.rescans.active || scan.planned.Limit > 0 || scan.planned.Index.Vector() ||
		!pushable(scan.actual, true) || plan.Is[*expr.ColumnRef](key) || key.Type().Family != types.FamFloat && key.Type().Family != types.FamInt {
		return nil, nil
	}
	for i, e := range project.exprs {
		if i != s.n.Keys[0].Ord && !plan.Is[*expr.ColumnRef](e) {
			return nil, nil // evaluating e could fail, and discarding the row would hide this error
		}
	}
	return scan, key
}
