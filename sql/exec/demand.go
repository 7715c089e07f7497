package exec

import (
	"cmp"
	"math"

	"github.com/spanlite/spanlite/sql/plan"
)

// demand says how many rows the reader of an operator takes. Without a demand, the reader may stop after any row.
type demand struct {
	// rows is the number of further rows that the reader will certainly take, or 0. all is set if it takes all rows.
	rows int64
	all  bool
	// onlyFirst is set if a LIMIT 1 stands above. Filters and joins in between may still need many rows.
	onlyFirst bool
}

// readsAll tells an operator that its reader takes all of its rows.
func readsAll(op operator) { demand{all: true}.tell(op) }

// stopsEarly reports whether a node returns rows before it has read all of its input, and the planner expects the reader to stop then.
func stopsEarly(n plan.PhysNode) bool {
	switch n := n.(type) {
	case *plan.PTableScan:
		return n.Limit > 0
	case *plan.PSort:
		return n.Prefix > 0 && stopsEarly(n.Input)
	case *plan.PAggregate:
		return n.Strategy == plan.AggSorted && stopsEarly(n.Input)
	case *plan.PWindow, *plan.PProject, *plan.PFilter, *plan.PDistinct, *plan.PLookupJoin, *plan.PHashJoin, *plan.PMergeJoin, *plan.PNestLoop:
		return stopsEarly(n.Kids()[0])
	}
	return false
}

// uncounted returns the demand on the input of an operator that may drop or multiply rows.
func (d demand) uncounted() demand { return demand{all: d.all, onlyFirst: d.onlyFirst} }

// tell passes the demand to an operator, and to the inputs that it reads only as far as its own reader asks.
func (d demand) tell(op operator) {
	if d == (demand{}) {
		return
	}
	switch op := op.(type) {
	case *timedOp:
		d.tell(op.op)
	case *projectOp:
		d.tell(op.in)
	case *onceOp:
		d.tell(op.in)
	case *filterOp:
		d.uncounted().tell(op.in)
	case *eachRowOp:
		d.uncounted().tell(op.in)
	case *distinctOp:
		d.uncounted().tell(op.in)
	case *projectSetOp:
		d.uncounted().tell(op.in)
	case *hashJoinOp:
		d.uncounted().tell(op.leftOp)
	case *nestLoopOp:
		d.uncounted().tell(op.leftOp)
	case *lookupJoinOp:
		op.all = op.all || d.all
		d.uncounted().tell(op.leftOp)
	case *scanOp:
		op.onlyFirst = op.onlyFirst || d.onlyFirst
	case *cteScanOp:
		op.s.all = op.s.all || d.all
	case *lockRowsOp:
		op.all, op.wanted = op.all || d.all, cmp.Or(d.rows, op.wanted)
	case *limitOp:
		op.wanted = cmp.Or(d.rows, op.wanted)
		if d.all {
			op.wanted = math.MaxInt64
		}
	}
}
