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
	old, now, err := o.w.instead(o.n.Event, o.n.Old, o.n.Set, in)
	if old.row == nil && now.row == nil || err != nil {
		return err
	}
	o.affected++
	return o.ret.addChange(in, old, now)
}

// instead calls the INSTEAD OF triggers of a view for the input row in. from has the input positions of the old row. Both results have
// no row if a trigger skips the change.
func (w *writer) instead(event catalog.TriggerType, from []int, set []plan.Computed, in types.Row) (_, _ rowVersion, err error) {
	var old, row types.Row
	if event != catalog.TriggerInsert {
		old = raised(from, in)
	}
	if event != catalog.TriggerDelete {
		row = make(types.Row, len(w.t.Columns))
		copy(row, old)
		if err := assign(w.r.ec, row, set, in); err != nil {
			return rowVersion{}, rowVersion{}, err
		}
	}
	for g := range w.t.TriggersFor(catalog.TriggerInstead|catalog.TriggerRow|event, w.r.c.Replica) {
		next, err := w.r.c.Triggers.Fire(&TriggerEvent{Table: w.t, Trigger: g, Event: event, Old: old, Row: row})
		if err != nil || next == nil {
			return rowVersion{}, rowVersion{}, err
		}
		if row != nil {
			row = next[:len(row)]
		}
	}
	if row != nil {
		err = w.checkViews(w.w.ViewChecks, row)
	}
	return rowVersion{w: w, n: w.w, row: old}, rowVersion{w: w, n: w.w, row: row}, err
}

// mergeInstead performs the actions of MERGE with the INSTEAD OF triggers of a view.
func (o *mergeOp) mergeInstead(store *rowStore) error {
	var in types.Row
	for i := range store.len() {
		if err := o.r.canceled(); err != nil {
			return err
		}
		in = store.row(in[:0], i)
		a, err := o.choose(o.match(in), in)
		if err != nil {
			return err
		}
		if a == nil || a.Event == 0 {
			o.stats.Skipped++
			continue
		}
		old, now, err := o.w.instead(a.Event, o.n.Old, a.Set, in)
		if err == nil {
			err = o.report(a.Event, in, old, now)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
