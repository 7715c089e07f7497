package exec

import (
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// rowVersion is a row before or after its change, for RETURNING. row is nil if the change has no such row.
type rowVersion struct {
	// w and n belong to the table or partition that contains the row.
	w   *writer
	n   *plan.TableWrite
	row types.Row
	// xmin and xmax are system columns. xmin is NULL for a row that the statement has written.
	xmin types.Datum
	xmax int64
}

// oldVersion returns a row before its change. in is the input row that contains it.
func oldVersion(w *writer, n *plan.TableWrite, row, in types.Row) rowVersion {
	v := rowVersion{w: w, n: n, row: row}
	if at := n.Versions.Xmin; n.Returning != nil && at >= 0 {
		v.xmin = in[at]
	}
	return v
}

// appendColumns appends the columns with the given ordinals, see plan.PRowVersions.
func (v *rowVersion) appendColumns(full types.Row, ords []int) (_ types.Row, err error) {
	for i, ord := range ords {
		switch {
		case v.row == nil:
			full = append(full, types.Null)
		case ord >= 0:
			full = append(full, v.row[ord])
		case ord == plan.PresentOrd:
			full = append(full, types.NewBool(true))
		case ord == plan.XminOrd && !v.xmin.IsNull():
			full = append(full, v.xmin)
		default:
			if full, err = v.w.appendSystem(full, ords[i:i+1], v.row, v.xmax); err != nil {
				return nil, err
			}
		}
	}
	return full, nil
}

// appendReturned appends the input of RETURNING for one change, see plan.TableWrite.Returning. One of the versions may be the zero
// value. in is the input row of the statement.
func appendReturned(full, in types.Row, old, now rowVersion) (_ types.Row, err error) {
	shown := &now
	switch {
	case now.row == nil:
		shown, now.n = &old, old.n
	case old.row == nil:
		old.n = now.n
	}
	if full, err = shown.appendColumns(append(append(full, shown.row...), in...), shown.n.System); err != nil {
		return nil, err
	}
	if full, err = old.appendColumns(full, old.n.Versions.Old); err != nil {
		return nil, err
	}
	return now.appendColumns(full, now.n.Versions.New)
}

// addChange evaluates RETURNING for one change. more are the values at the end of its input.
func (t *returning) addChange(in types.Row, old, now rowVersion, more ...types.Datum) (err error) {
	if t == nil {
		return nil
	}
	if t.input, err = appendReturned(t.input[:0], in, old, now); err != nil {
		return err
	}
	t.input = append(t.input, more...)
	if now.row == nil {
		return t.add(old.n.Returning, t.input)
	}
	return t.add(now.n.Returning, t.input)
}
