package exec

import (
	"fmt"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// build creates the operators of a plan.
func (r *run) build(n plan.PhysNode) (operator, error) {
	op, err := r.buildNode(n)
	if err != nil || r.stats == nil {
		return op, err
	}
	timed := &timedOp{op: op, s: &r.stats[n.Phys().ID]}
	if s, ok := op.(*scanOp); ok {
		s.counts.stats = timed.s
	}
	if d, ok := op.(dmlOperator); ok {
		return &timedDML{timedOp: *timed, d: d}, nil
	}
	return timed, nil
}

func (r *run) buildAll(ns ...plan.PhysNode) ([]operator, error) {
	ops := make([]operator, len(ns))
	for i, n := range ns {
		op, err := r.build(n)
		if err != nil {
			return nil, err
		}
		ops[i] = op
	}
	return ops, nil
}

func (r *run) buildNode(n plan.PhysNode) (operator, error) {
	if n, ok := n.(*plan.PAppend); ok {
		a := appendOp{r: r, n: n, ins: make([]operator, len(n.Kids()))}
		if n.Order != nil {
			return &mergeAppendOp{appendOp: a, merge: merger{r: r, keys: n.Order, out: newBatch(n.Types())}}, nil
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
	switch n.(type) {
	case *plan.PSort, *plan.PAggregate, *plan.PWindow, *plan.PSetOp, *plan.PInsert, *plan.PUpdate, *plan.PDelete, *plan.PMerge, *plan.PInsteadOf:
		if stopsEarly(n) {
			break
		}
		for _, op := range in {
			readsAll(op)
		}
	case *plan.PHashJoin:
		readsAll(in[1])
	}
	switch n := n.(type) {
	case *plan.PTableScan:
		return r.buildScan(n), nil
	case *plan.PVirtualScan:
		if v, ok := n.Rel.(*catalog.Virtual); ok && v.Stream != nil {
			return &streamScanOp{r: r, n: n}, nil
		}
		return &virtualScanOp{r: r, n: n}, nil
	case *plan.PValues:
		return newValues(r, n), nil
	case *plan.PFuncScan:
		return newFuncScan(r, n), nil
	case *plan.PFilter:
		return r.newFilter(n, in[0]), nil
	case *plan.PProject:
		return newProject(r, in[0], n.Exprs), nil
	case *plan.PProjectSet:
		return newProjectSet(r, in[0], n), nil
	case *plan.PHashJoin:
		return newHashJoin(r, n, in[0], in[1]), nil
	case *plan.PMergeJoin:
		return newMergeJoin(r, n, in[0], in[1]), nil
	case *plan.PMemoize:
		return newMemoize(r, in[0], n), nil
	case *plan.PNestLoop:
		return newNestLoop(r, n, in[0], in[1]), nil
	case *plan.PLookupJoin:
		return newLookupJoin(r, n, in[0]), nil
	case *plan.PAggregate:
		a := newAgg(r, in[0], n)
		if s := scanOf(in[0]); s != nil && r.c.PushDown && mergeable(n) {
			s.push.agg = a
		}
		return a, nil
	case *plan.PSort:
		return newSort(r, in[0], n), nil
	case *plan.PLimit:
		l := &limitOp{r: r, in: in[0], count: n.Count, offset: n.Offset, ties: n.TieKeys, keepsSkipped: n.KeepsSkipped}
		if p, ok := in[0].(*projectOp); ok && p.effects && n.TieKeys == nil {
			l.project = p
		}
		if c, ok := n.Count.(*expr.Const); ok && n.Offset == nil && !c.Value.IsNull() && c.Value.Int() == 1 {
			demand{onlyFirst: true}.tell(in[0])
		}
		return l, nil
	case *plan.PDistinct:
		return &distinctOp{r: r, in: in[0], on: n.On, ts: n.Types(), sorted: n.Sorted}, nil
	case *plan.PSetOp:
		return &setOp{r: r, n: n, left: in[0], right: in[1]}, nil
	case *plan.PWindow:
		return newWindow(r, in[0], n), nil
	case *plan.PCTEScan:
		return &cteScanOp{s: r.cte(n.CTE)}, nil
	case *plan.PWorkTable:
		return &workTableOp{s: r.cte(n.CTE)}, nil
	case *plan.PLockRows:
		return newLockRows(r, in[0], n), nil
	case *plan.PInsert:
		return newInsert(r, in[0], n), nil
	case *plan.PUpdate:
		return newUpdate(r, in[0], n), nil
	case *plan.PDelete:
		return newDelete(r, in[0], n), nil
	case *plan.PMerge:
		return newMerge(r, in[0], n), nil
	case *plan.PInsteadOf:
		return newInsteadOf(r, in[0], n), nil
	}
	return nil, fmt.Errorf("no operator for %T", n)
}

// scanOf returns op as a scan, looking through timers and one-time filters. It returns nil for other operators.
func scanOf(op operator) *scanOp {
	switch op := op.(type) {
	case *timedOp:
		return scanOf(op.op)
	case *onceOp:
		return scanOf(op.in)
	}
	s, _ := op.(*scanOp)
	return s
}
