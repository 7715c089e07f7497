package write

import (
	"cmp"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// returning evaluates RETURNING.
type returning struct {
	// emit receives each result, which is valid during the call. It is nil if there is no RETURNING.
	emit func(types.Row) error
	// updatedXmax is the system column xmax of an updated row.
	updatedXmax int64
	// input and result are scratch memory.
	input, result types.Row
}

// add evaluates RETURNING for a change. plan.TableWrite.Returning describes the input of its expressions. action is the result of
// merge_action().
func (t *returning) add(c *change, action string) error {
	if t.emit == nil {
		return nil
	}
	old, now := rowVersion{w: cmp.Or(c.from, c.to).w, row: c.old}, rowVersion{w: cmp.Or(c.to, c.from).w, row: c.row}
	if at := old.w.plan.Versions.Xmin; at >= 0 {
		old.xmin = c.input[at]
	}
	shown := &now
	if c.to == nil {
		shown = &old
	} else if c.from != nil {
		now.xmax = t.updatedXmax
	}
	t.input = append(append(t.input[:0], shown.row...), c.input...)
	err := cmp.Or(t.addColumns(shown, shown.w.plan.System), t.addColumns(&old, old.w.plan.Versions.Old), t.addColumns(&now, now.w.plan.Versions.New))
	if err != nil {
		return err
	}
	t.input, t.result = append(t.input, types.NewString(action)), t.result[:0]
	for _, e := range shown.w.plan.Returning {
		d, err := e.Eval(shown.w.r.Eval, t.input)
		if err != nil {
			return err
		}
		t.result = append(t.result, d)
	}
	return t.emit(t.result)
}

// rowVersion is a row before or after its change. row is nil if the change has no such row.
type rowVersion struct {
	w   *writer
	row types.Row
	// xmin and xmax are system columns. xmin is NULL for a row that the statement has written.
	xmin types.Datum
	xmax int64
}

// addColumns appends the columns with the given ordinals to t.input, see plan.PRowVersions.
func (t *returning) addColumns(v *rowVersion, ords []int) error {
	for _, ord := range ords {
		d := types.Null
		switch {
		case v.row == nil:
		case ord >= 0:
			d = v.row[ord]
		case ord == plan.PresentOrd:
			d = types.NewBool(true)
		case ord == plan.XminOrd && !v.xmin.IsNull():
			d = v.xmin
		case ord == plan.XminOrd:
			d = types.NewInt(int64(v.w.r.AtSnapshot().XID()))
		case ord == plan.XmaxOrd:
			d = types.NewInt(v.xmax)
		default:
			key, err := v.w.codec.AppendRowKey(nil, v.row)
			if err != nil {
				return err
			}
			d = v.w.codec.Hidden(ord, key)
		}
		t.input = append(t.input, d)
	}
	return nil
}
