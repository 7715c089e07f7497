package opt

import (
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// Cost constants. As in PostgreSQL, 1 is the cost of a sequential page read. This corresponds to about 10 microseconds here.
const (
	costScanRow    = 0.01   // reading and decoding the next row of a scan
	costCond       = 0.0025 // evaluating one condition or computed column for one row
	costSeek       = 0.25   // positioning an iterator
	costLookup     = 0.3    // looking up one row by key
	costNextLookup = 0.04   // looking up the row after the previous one
	costHashBuild  = 0.015  // adding one row to a hash table
	costHashProbe  = 0.01   // looking up one row in a hash table
	costMergeRow   = 0.002  // reading one row in a merge join
	costSort       = 0.05   // starting a sort; so an index provides the order even if few rows are expected
	costSortRow    = 0.004  // sorting one row, times log2(rows)
	costOutRow     = 0.005  // returning one row from a join
	costRun        = 1.0    // running a subquery or lateral side for one outer row
	costMemo       = 0.03   // returning one cached result
	costVirtualRow = 0.1    // computing one row of a catalog relation
	costBatchRead  = 0.2    // reading one row in a batch of lookups by primary key
	costBatchSeek  = 0.35   // finding one key in a batch of index lookups, without its rows
)

// scatteredLookups is the number of rows of a span whose look-ups always have the full cost. The first batches of a scan are small.
const scatteredLookups = 1000

// defaultRows is the assumed size of a table without statistics.
const defaultRows = 1000

// callCost returns the cost of the expensive functions in an expression, for one row.
func callCost(e expr.Expr) (cost float64) {
	expr.Walk(e, func(e expr.Expr) bool {
		if c, ok := e.(*expr.Call); ok && c.Fn != nil {
			cost += costCond * c.Fn.Cost
		}
		return true
	})
	return cost
}

// filterCost returns the cost of testing one row of a path with the conditions that its index does not answer.
func (p *path) filterCost(conds []expr.Expr) float64 {
	cost := costCond * float64(max(len(conds)-len(p.used), 0))
	for i, c := range conds {
		if !p.used[i] {
			cost += callCost(c)
		}
	}
	return cost
}

// testCost returns the cost of evaluating lowered expressions for one row.
func testCost(es []expr.Expr) float64 {
	cost := costCond * float64(len(es))
	for _, e := range es {
		cost += callCost(e)
		expr.Walk(e, func(e expr.Expr) bool {
			if s, ok := e.(*expr.Subquery); ok && s.Correlated {
				cost += runCost(s.Plan.(*plan.Subplan).Phys)
			}
			return true
		})
	}
	return cost
}

func sortCost(rows float64) float64 {
	return costSort + costSortRow*rows*math.Log2(max(rows, 2))
}

// sorting returns the cost of sorting this number of rows.
func (o *optimizer) sorting(rows float64) float64 {
	cost := o.perturbCost(sortCost(rows), 0)
	if o.cfg.Disable.Sort {
		cost += costDisabled
	}
	return cost
}
