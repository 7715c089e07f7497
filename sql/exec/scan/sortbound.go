package scan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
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
// Like the keys of a hash join (run.Hint.Keys), the condition is only a hint, and EXPLAIN ANALYZE does not use it. It raises an
// error only if computing the sort key would raise one too.

// acceptBound adds the bound of a sort to the conditions that the scan pushes down, if that is possible.
func (s *scanOp) acceptBound(b *run.SortBound) bool {
	if b.Key == nil || b.Worst.IsNull() || s.push.abandoned || b.Key.Type().Family != types.FamFloat && b.Key.Type().Family != types.FamInt {
		return false
	}
	if s.searches() && (s.planned.Covering || s.dec.WantsExcerpts) {
		return false // the leaseholder of the rows would not have the key
	}
	worse := ">"
	if b.Order.Desc {
		worse = "<"
	}
	isWorse, err := s.r.remote.Registry.Compare(s.r.Eval.Settings, worse, b.Key, expr.NewConst(b.Key.Type(), b.Worst))
	if err != nil {
		return false
	}
	bound := &expr.IsTruth{Arg: isWorse, Want: expr.IsTrue, Not: true}
	if s.r.push(s.actual, append(slices.Clone(s.actual.Filter), bound), nil, run.TopN{}) == nil {
		return false
	}
	s.push.setBound(bound)
	s.parallel.replaceProgram()
	return true
}
