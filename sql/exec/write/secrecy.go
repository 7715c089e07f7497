package write

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// The details of constraint errors show values of the row. A role that may write a table may not always read it. So details omit
// the values that the role may not see, as in PostgreSQL.

// maySelect reports whether the role may see all of the given columns.
func (r *State) maySelect(t *catalog.Table, nums ...catalog.AttNum) bool {
	return !r.Host.HidesRows(t) && !slices.ContainsFunc(nums, func(num catalog.AttNum) bool { return !r.Host.MaySelect(t, num) })
}

// withRow adds the detail "Failing row contains (...)" to an error. If the role may not see all columns, the detail lists the
// names and values of the visible ones. Columns that the statement itself has written are visible.
func (w *writer) withRow(e *sqlstate.Error, row types.Row) *sqlstate.Error {
	t := w.t
	if named := w.named; named != nil && named.ID != t.ID { // the detail has the columns of the table that the statement names
		t, row = named, raised(t.ColumnsIn(named), row)
	}
	if w.r.Host.HidesRows(t) {
		return e
	}
	if row = slices.Clone(row); w.r.LoadValues(row, run.All) != nil {
		return e
	}
	var names, values []string
	hidden := !w.r.maySelect(t, 0)
	for i := range t.Columns {
		c := &t.Columns[i]
		if c.Dropped || c.Hidden {
			continue
		}
		a := w.plan.Access
		written := a != nil && (slices.Contains(a.Inserted, c.Num) || slices.Contains(a.Updated, c.Num))
		if hidden && !written && !w.r.maySelect(t, c.Num) {
			continue
		}
		names = append(names, c.Name)
		values = append(values, w.valueText(c, row[i]))
	}
	switch {
	case !hidden:
		return e.WithDetail("Failing row contains (%s).", strings.Join(values, ", "))
	case names == nil:
		return e
	}
	return e.WithDetail("Failing row contains (%s) = (%s).", strings.Join(names, ", "), strings.Join(values, ", "))
}

// valueText formats a value for an error detail. It truncates long values.
func (w *writer) valueText(c *catalog.Column, d types.Datum) string {
	if c.Virtual {
		return "virtual"
	}
	if d.IsNull() {
		return "null"
	}
	return types.ShownText(c.Type, d, w.r.Eval.Settings, maxDetailBytes)
}

// withKey adds the detail "Key (...)=(...) reason" to an error if the role may see the key. Otherwise it adds fallback as the
// detail, if this is not empty.
func (r *State) withKey(e *sqlstate.Error, t *catalog.Table, nums []catalog.AttNum, key, reason, fallback string) *sqlstate.Error {
	if r.maySelect(t, nums...) {
		return e.WithDetail("Key %s %s", key, reason)
	}
	if fallback == "" {
		return e
	}
	return e.WithDetail("%s", fallback)
}

// maxDetailBytes is the maximum length of a value in an error detail, as in PostgreSQL.
const maxDetailBytes = 64
