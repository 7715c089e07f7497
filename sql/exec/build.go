package exec

import (
	"fmt"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// build creates the operators of a plan.
func (r *execution) build(n plan.PhysNode) (run.Operator, error) {
	op, err := r.buildNode(n)
	if _, received := n.(*Received); err != nil || r.Stats == nil || received {
		return op, err
	}
	timed := &timedOp{op: op, s: &r.Stats[n.Phys().ID]}
	if d, ok := op.(write.Operator); ok {
		return &timedWrite{timedOp: *timed, d: d}, nil
	}
	return timed, nil
}

func (r *execution) buildAll(ns ...plan.PhysNode) ([]run.Operator, error) {
	ops := make([]run.Operator, len(ns))
	for i, n := range ns {
		op, err := r.build(n)
		if err != nil {
			return nil, err
		}
		ops[i] = op
	}
	return ops, nil
}

func (r *execution) buildNode(n plan.PhysNode) (run.Operator, error) {
	if n, ok := n.(*plan.PAppend); ok {
		a := appendOp{r: r, n: n, ins: make([]run.Operator, len(n.Kids()))}
		if n.Order != nil {
			return &mergeAppendOp{appendOp: a, merge: merger{r: &r.State, keys: n.Order, out: run.NewBatch(n.Types())}}, nil
		}
		return &a, nil
	}
	if n, ok := n.(*plan.PSort); ok && n.Nearest {
		return &nearestOp{r: r, n: n}, nil
	}
	in, err := r.buildAll(n.Kids()...)
	if err != nil {
		return nil, err
	}
	switch n := n.(type) {
	case *plan.PTableScan:
		return r.buildScan(n), nil
	case *plan.PVirtualScan:
		if v, ok := n.Rel.(*catalog.Virtual); ok && v.Stream != nil {
			return &streamScanOp{r: &r.State, n: n}, nil
		}
		return &virtualScanOp{r: &r.scans, n: n}, nil
	case *Received:
		return &receivedOp{n: n, rest: in}, nil
	case *plan.PValues:
		return newValues(&r.State, n), nil
	case *plan.PFuncScan:
		return newFuncScan(&r.State, n), nil
	case *plan.PFilter:
		return r.newFilter(n, in[0]), nil
	case *plan.PProject:
		return newProject(r, in[0], n), nil
	case *plan.PProjectSet:
		return newProjectSet(&r.State, in[0], n), nil
	case *plan.PHashJoin:
		return newHashJoin(&r.State, n, in[0], in[1]), nil
	case *plan.PMergeJoin:
		return newMergeJoin(&r.State, n, in[0], in[1]), nil
	case *plan.PMemoize:
		return newMemoize(&r.State, in[0], n), nil
	case *plan.PNestLoop:
		return newNestLoop(r, n, in[0], in[1]), nil
	case *plan.PLookupJoin:
		return newLookupJoin(&r.State, n, in[0]), nil
	case *plan.PAggregate:
		a := newAgg(&r.State, in[0], n)
		if scan.Mergeable(n) {
			in[0].Accept(run.Hint{Groups: a})
		}
		return a, nil
	case *plan.PSort:
		return newSort(&r.State, in[0], n), nil
	case *plan.PLimit:
		return &limitOp{r: &r.State, in: in[0], n: n}, nil
	case *plan.PDistinct:
		return &distinctOp{r: &r.State, in: in[0], on: n.On, ts: n.Types(), sorted: n.Sorted}, nil
	case *plan.PSetOp:
		return &setOp{r: &r.State, n: n, left: in[0], right: in[1]}, nil
	case *plan.PWindow:
		return newWindow(&r.State, in[0], n), nil
	case *plan.PCTEScan:
		return &cteScanOp{s: r.cte(n.CTE)}, nil
	case *plan.PWorkTable:
		return &workTableOp{s: r.cte(n.CTE)}, nil
	case *plan.PLockRows:
		return newLockRows(r, in[0], n), nil
	case *plan.PInsert:
		return write.NewInsert(&r.writes, in[0], n), nil
	case *plan.PUpdate:
		return write.NewUpdate(&r.writes, in[0], n), nil
	case *plan.PDelete:
		return write.NewDelete(&r.writes, in[0], n), nil
	case *plan.PMerge:
		return write.NewMerge(&r.writes, in[0], n), nil
	case *plan.PInsteadOf:
		return write.NewInsteadOf(&r.writes, in[0], n), nil
	}
	return nil, fmt.Errorf("no operator for %T", n)
}

// buildScan creates the operators of a scan. Conditions with side effects are tested above the scan, after all others.
func (r *execution) buildScan(n *plan.PTableScan) run.Operator {
	var late []expr.Expr
	if n.Lock == nil && slices.ContainsFunc(n.Filter, r.Plan.Effects().In) {
		early := *n
		early.Filter, early.Unread = nil, nil
		for _, e := range n.Filter {
			if expr.Has(e, r.Plan.Effects()) {
				late = append(late, e)
			} else {
				early.Filter = append(early.Filter, e)
			}
		}
		n = &early
	}
	op := scan.New(&r.scans, n)
	if late != nil || r.Plan.Traits.Any(expr.MayWrite) { // functions must not run for rows that a LIMIT cuts off
		op = &eachRowOp{r: r, in: op, conds: late, stats: r.Stat(n)}
	}
	return op
}
