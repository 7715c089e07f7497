package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// eachRowOp filters rows by conditions with side effects. It tests a row only when its reader asks for one. For example, WHERE
// pg_try_advisory_lock(id) LIMIT 1 takes only one lock.
type eachRowOp struct {
	r     *run
	in    operator
	conds []expr.Expr
	stats *NodeStats
	b     *types.Batch // current input batch, of which k rows have been tested
	k     int
	out   types.Batch
}

func (o *eachRowOp) Open() error {
	o.b = nil
	return o.in.Open()
}

func (o *eachRowOp) Close() { o.in.Close() }

func (o *eachRowOp) Next() (*types.Batch, error) {
	for {
		if o.b == nil || o.k == o.b.Len() {
			var err error
			if o.b, err = o.in.Next(); o.b == nil || err != nil {
				return nil, err
			}
			o.k = 0
			continue
		}
		o.out.Cols, o.out.N = o.b.Cols, o.b.N
		o.out.Sel = append(o.out.SelBuffer(), uint16(o.b.RowAt(o.k)))
		o.k++
		if err := filterBatch(o.r.ec, o.conds, &o.out); err != nil {
			return nil, err
		}
		if o.out.Len() > 0 {
			return &o.out, nil
		}
		if o.stats != nil {
			o.stats.Removed++
		}
		if err := o.r.canceled(); err != nil {
			return nil, err
		}
	}
}

func (r *run) newFilter(n *plan.PFilter, in operator) operator {
	if n.Once {
		return &onceOp{r: r, in: in, conds: n.Conds}
	}
	if slices.ContainsFunc(n.Conds, r.plan.Effects().In) {
		return &eachRowOp{r: r, in: in, conds: n.Conds, stats: r.stat(n)}
	}
	return &filterOp{r: r, in: in, n: n, stats: r.stat(n), rescans: rescans{mayFail: true}, rehearsals: conditionRehearsals(r, n.Conds)}
}

// buildScan creates the operators of a scan. Conditions with side effects are tested above the scan, after all others.
func (r *run) buildScan(n *plan.PTableScan) operator {
	var late []expr.Expr
	if n.Lock == nil && slices.ContainsFunc(n.Filter, r.plan.Effects().In) {
		early := *n
		early.Filter, early.Unread = nil, nil
		for _, e := range n.Filter {
			if expr.Has(e, r.plan.Effects()) {
				late = append(late, e)
			} else {
				early.Filter = append(early.Filter, e)
			}
		}
		n = &early
	}
	s := newScan(r, n)
	var op operator = s
	if r.plan.CallsMayWrite {
		op = &readFirst{operator: s, run: r, ts: n.Types()}
	}
	if late != nil {
		s.counts.stats = r.stat(n)
		op = &eachRowOp{r: r, in: op, conds: late, stats: s.counts.stats}
	}
	return op
}

// lastEffects looks at the projections on top of a plan. It returns the lowest one with side effects, and the operator and plan
// below it. The caller can read that part in advance, and must evaluate the projections row by row. If no projection has side
// effects, last is nil and the whole plan can be read in advance.
func lastEffects(op operator, n plan.PhysNode) (last *projectOp, in operator, from plan.PhysNode) {
	in, from = op, n
	for {
		p, ok := op.(*projectOp)
		if !ok || slices.ContainsFunc(p.exprs, expr.ReadsTables.In) {
			return last, in, from
		}
		op, n = p.in, n.(*plan.PProject).Input
		if p.effects {
			last, in, from = p, op, n
		}
	}
}

// storedOp returns the rows of a store.
type storedOp struct{ storeReader }

func (o *storedOp) Open() error                 { return nil }
func (o *storedOp) Next() (*types.Batch, error) { return o.storeReader.Next(), nil }
func (o *storedOp) Close()                      {}
