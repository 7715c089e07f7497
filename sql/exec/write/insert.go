package write

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
)

// insertOp inserts the rows of its input.
type insertOp struct {
	changeOp
	n *plan.PInsert
}

// NewInsert returns the operator for INSERT and COPY.
func NewInsert(r *State, in run.Operator, n *plan.PInsert) Operator {
	targetFor := func(n *plan.PInsert) *target {
		if c := n.Conflict; c != nil {
			return r.newTarget(&n.TableWrite, c.Set, c.RowChecks)
		}
		return r.newTarget(&n.TableWrite, nil, nil)
	}
	o := &insertOp{n: n}
	o.pipeline = pipeline{r: r, root: targetFor(n)}
	for _, p := range n.Parts {
		o.addPart(targetFor(p))
	}
	events := catalog.TriggerInsert
	if o.updates() {
		events |= catalog.TriggerUpdate
		r.Hide = r.Hide || r.mayReread()
	}
	o.init(n, in, events)
	if list, ok := n.Input.(*plan.PValues); ok && len(list.Rows) > run.ValuesBatchRows(r.State) && r.mayReread() {
		r.Hide = true // later rows of the list are computed after the first writes
	}
	if n.Conflict != nil {
		o.resolveConflicts(n)
	}
	return o
}

// updates reports whether the statement has ON CONFLICT DO UPDATE.
func (o *insertOp) updates() bool { return o.n.Conflict != nil && o.n.Conflict.DoUpdate }

func (o *insertOp) Execute() error {
	events := []catalog.TriggerType{catalog.TriggerInsert}
	if o.updates() {
		events = append(events, catalog.TriggerUpdate)
	}
	if err := o.start(events...); err != nil {
		return err
	}
	if o.batches && o.r.mayClaim(o.n) {
		o.r.keyCheck = checkByClaim
	}
	if _, isList := o.n.Input.(*plan.PValues); isList {
		return o.finishKeys(o.end(o.insertAll(o.in)))
	}
	defer o.input.Reset()
	return o.finishKeys(o.end(o.eachPortion(func() error { return o.insertAll(&run.StoredRows{Store: o.input}) })))
}

// insertAll inserts the rows of an operator.
func (o *insertOp) insertAll(rows run.Operator) error {
	for {
		b, err := rows.Next()
		if b == nil || err != nil {
			return err
		}
		o.maybeCheckBySpill()
		for k := range b.Len() {
			row, at := o.newRow(o.root), b.RowAt(k)
			for ord, c := range o.n.From {
				if c >= 0 {
					row[ord] = b.Cols[c].Get(at)
				}
			}
			if _, err := o.apply(change{to: o.root, row: row}); err != nil {
				return err
			}
		}
		if err := cmp.Or(o.flush(), o.r.Canceled()); err != nil {
			return err
		}
	}
}
