package exec

import (
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// appendOp returns the rows of its inputs one after the other. It implements UNION ALL and scans of partitioned tables.
type appendOp struct {
	run.NoHints
	r *execution
	n *plan.PAppend
	// ins holds the inputs that have been opened so far. A query may need only a few of many partitions.
	ins    []run.Operator
	wanted run.Demand
	appendRun
}

// appendRun is the state of one run.
type appendRun struct {
	next int
	open bool
	// skip marks the partitions that the current run does not read.
	skip []bool
}

// input builds input i if necessary, and opens it.
func (a *appendOp) input(i int) (run.Operator, error) {
	if a.ins[i] == nil {
		var err error
		if a.ins[i], err = a.r.build(a.n.Kids()[i]); err != nil {
			return nil, err
		}
	}
	a.ins[i].Want(a.wanted)
	return a.ins[i], a.ins[i].Open()
}

func (a *appendOp) Open() error {
	a.appendRun = appendRun{skip: a.skip[:0]}
	if a.n.Prune == nil {
		return nil
	}
	wanted, err := selectPartitions(a.r.Eval, a.n.Prune)
	if err != nil {
		return err
	}
	for _, at := range a.n.Prune.At {
		a.skip = append(a.skip, !wanted[at])
	}
	return nil
}

func (a *appendOp) Want(d run.Demand) { a.wanted.Update(d.Uncounted()) }

func (a *appendOp) Close() {
	a.wanted = run.Demand{}
	for _, in := range a.ins {
		if in != nil {
			in.Close()
		}
	}
}

func (a *appendOp) Next() (*types.Batch, error) {
	for a.next < len(a.ins) {
		if a.skip != nil && a.skip[a.next] {
			a.next++
			continue
		}
		if !a.open {
			if _, err := a.input(a.next); err != nil {
				return nil, err
			}
			a.open = true
		}
		b, err := a.ins[a.next].Next()
		if b != nil || err != nil {
			return b, err
		}
		a.next++
		a.open = false
	}
	return nil, nil
}

// selectPartitions marks the partitions that an execution has to read, based on the present values of parameters and outer rows.
func selectPartitions(ec *expr.EvalContext, p *plan.PartitionPrune) ([]bool, error) {
	scheme, err := partitioning.Of(p.Table)
	if err != nil {
		return nil, err
	}
	conds := make([]partitioning.Cond, len(p.Conds))
	for i, c := range p.Conds {
		conds[i] = partitioning.Cond{Key: c.Key, Op: c.Op, IsNull: c.IsNull}
		for _, e := range c.Values {
			d, err := e.Eval(ec, nil)
			if err != nil {
				return nil, err
			}
			conds[i].Values = append(conds[i].Values, d)
		}
		if c.Array != nil {
			d, err := c.Array.Eval(ec, nil)
			if err != nil {
				return nil, err
			}
			if !d.IsNull() {
				conds[i].Values = d.Array().Elems
			}
		}
	}
	return scheme.Select(conds), nil
}

// mergeAppendOp merges the rows of partitions that are sorted in the same way.
type mergeAppendOp struct {
	appendOp
	merge   merger
	started bool
}

// mergeFirstRows is the size of the first batch of a mergeAppendOp. It is small, because a LIMIT often stands above.
const mergeFirstRows = 16

func (m *mergeAppendOp) Open() error {
	m.merge.heads, m.merge.rowsMax, m.started = nil, mergeFirstRows, false
	return m.appendOp.Open()
}

func (m *mergeAppendOp) Next() (*types.Batch, error) {
	if !m.started {
		m.started = true
		for i := range m.ins {
			if m.skip != nil && m.skip[i] {
				continue
			}
			in, err := m.input(i)
			if err != nil {
				return nil, err
			}
			if err := m.merge.add(&mergeHead{in: in}); err != nil {
				return nil, err
			}
		}
		m.merge.start()
	}
	return m.merge.next()
}
