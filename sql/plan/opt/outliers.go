package opt

import (
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A plan for all values of its parameters assumes an average value, or a narrow range. The one large tenant among many small ones
// needs another plan. So the plan gets a test for each scan whose size depends on parameters. The test costs much less than a plan.

// outlierRowsMin is the number of rows from which a scan takes much longer than planning.
const outlierRowsMin = 2000

// outlierTests returns plan.Physical.OutlierTests.
func (est *estimator) outlierTests(root plan.PhysNode) (tests []func(params []types.Datum) bool) {
	eachScan(root, func(s *plan.PTableScan) {
		table := est.table(s.Table.ID)
		// A scan with a limit and without a filter stops early for all values.
		if table == nil || s.Bounds == nil || s.Bounds.Ctid || !s.Index.StoredAsBTree() || s.Limit > 0 && s.Filter == nil {
			return
		}
		shares := boundShares(table, s)
		assumed := table.Rows
		for _, b := range shares {
			assumed *= b.assumed
		}
		tolerated := max(skewed*assumed, outlierRowsMin)
		if len(shares) == 0 || tolerated >= table.Rows {
			return
		}
		rows := table.Rows
		tests = append(tests, func(params []types.Datum) bool {
			n := rows
			for i := 0; i < len(shares) && n > tolerated; i++ {
				n *= shares[i].of(params)
			}
			return n > tolerated
		})
	})
	return tests
}

// boundShare is the fraction of a table's rows that are within the bounds on one column.
type boundShare struct {
	assumed float64
	of      func(params []types.Datum) float64
}

// boundShares returns the shares for the bounds of a scan. It returns nil if none of them varies with the parameters, or if one cannot
// be estimated.
func boundShares(table *stats.Table, s *plan.PTableScan) (shares []boundShare) {
	column := func(i int) *stats.Column {
		if key := &s.Index.Columns[i]; key.Expr == nil {
			return table.Column(s.Table.Column(key.Num))
		}
		return nil
	}
	b, varies := s.Bounds, false
	for i, part := range b.Prefix {
		c := column(i)
		if c == nil || len(part.Values) != 1 {
			return nil
		}
		share := boundShare{assumed: c.EqualUnknown()}
		value, isParam := valueOf(part.Values[0])
		switch {
		case isParam && len(c.Common) > 0 && c.Common[0].Freq > skewed*share.assumed:
			varies, share.of = true, func(params []types.Datum) float64 { return c.Equal(value(params)) }
		case value != nil && !isParam:
			share.assumed = c.Equal(value(nil))
			fallthrough
		default:
			share.of = func([]types.Datum) float64 { return share.assumed }
		}
		shares = append(shares, share)
	}
	// The guess for a range with one end is too large for a value to exceed it by much.
	if n := len(b.Prefix); b.Lower != nil && b.Upper != nil && !s.Index.Columns[n].Collated() {
		c := column(n)
		from, fromParam := valueOf(b.Lower.Expr)
		to, toParam := valueOf(b.Upper.Expr)
		if c == nil || from == nil || to == nil || !fromParam && !toParam {
			return nil
		}
		varies, shares = true, append(shares, boundShare{selNarrow, func(params []types.Datum) float64 {
			return c.Below(to(params), true) - c.Below(from(params), false)
		}})
	}
	if !varies {
		return nil
	}
	return shares
}

// valueOf returns a function for the value of a constant or a parameter. It returns nil for other expressions.
func valueOf(e expr.Expr) (value func(params []types.Datum) types.Datum, isParam bool) {
	switch e := stripRelabel(e).(type) {
	case *expr.Const:
		return func([]types.Datum) types.Datum { return e.Value }, false
	case *expr.Param:
		return func(params []types.Datum) types.Datum {
			if e.N > len(params) { // the execution will fail
				return types.Null
			}
			return params[e.N-1]
		}, true
	}
	return nil, false
}
