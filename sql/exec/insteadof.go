package exec

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// insteadOp calls the INSTEAD OF triggers of a view for each row.
type insteadOp struct {
	changeOp
	n *plan.PInsteadOf
}

func newInsteadOf(r *run, in operator, n *plan.PInsteadOf) *insteadOp {
	return &insteadOp{n: n, changeOp: changeOp{r: r, in: in, w: &writer{r: r, w: &n.TableWrite, t: n.Table}, ret: newReturning(r, n.Returning, n.Types())}}
}

func (o *insteadOp) execute() error {
	if err := o.w.aroundStatement(o.n.Set, o.n.Event); err != nil {
		return err
	}
	// The triggers may write tables that the view reads, so read all rows first.
	store := newPagedStore(o.r, o.n.Input.Phys().Types())
	defer store.reset()
	if err := store.addAll(o.in); err != nil {
		return err
	}
	var in types.Row
	for i := range store.len() {
		in = store.row(in[:0], i)
		if err := o.change(in); err != nil {
			return err
		}
		if err := o.r.canceled(); err != nil {
			return err
		}
	}
	return nil
}

// change calls the triggers for one row.
func (o *insteadOp) change(in types.Row) error {
	width := len(o.w.t.Columns)
	var old types.Row
	if o.n.Old != nil {
		old = raised(o.n.Old, in)
	}
	row := old
	if o.n.Event != catalog.TriggerDelete {
		row = make(types.Row, width)
		copy(row, old)
		if err := assign(o.r.ec, row, o.n.Set, in); err != nil {
			return err
		}
	}
	for g := range o.w.t.TriggersFor(catalog.TriggerInstead|catalog.TriggerRow|o.n.Event, o.r.c.Replica) {
		now := row
		if o.n.Event == catalog.TriggerDelete {
			now = nil
		}
		next, err := o.r.c.Triggers.Fire(&TriggerEvent{Table: o.w.t, Trigger: g, Event: o.n.Event, Old: old, Row: now})
		if err != nil || next == nil {
			return err
		}
		if now != nil {
			row = next
		}
	}
	if o.n.Event != catalog.TriggerDelete {
		if err := o.w.checkViews(o.n.ViewChecks, row); err != nil {
			return err
		}
	}
	o.affected++
	if o.ret == nil {
		return nil
	}
	return o.ret.add(o.n.Returning, append(row[:width:width], in...))
}
