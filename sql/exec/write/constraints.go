package write

import (
	"cmp"
	"errors"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// complete computes generated columns and checks the constraints on a single row. It checks policies before that. They apply only
// to rows that the statement itself writes.
func (c *change) complete() error {
	w, row := c.to.w, c.row
	policies, generated := c.to.updatePolicies, w.plan.Generated
	switch c.from {
	case nil:
		policies = c.to.insertPolicies
	case c.to:
		generated = c.to.regenerated
	}
	if err := w.plan.Refusals.Row.Of(w.r.owner); err != nil {
		return err
	}
	if len(w.plan.Generated) > 0 {
		defer clearVirtual(w.t, row)
	}
	if err := assign(w.r.Eval, row, generated, row); err != nil {
		return err
	}
	if err := w.checkPolicies(policies, row, "new row", ""); err != nil {
		return err
	}
	for i := range w.t.Columns {
		if c := &w.t.Columns[i]; row[i].IsNull() && c.RejectsNull() {
			return w.tableError(w.withRow(sqlstate.New(sqlstate.NotNullViolation,
				"null value in column %q of relation %q violates not-null constraint", c.Name, w.t.Name), row), c.Name, "")
		}
	}
	for _, k := range w.plan.Checks {
		d, err := k.Expr.Eval(w.r.Eval, row)
		if err != nil {
			return err
		}
		if !d.IsNull() && !d.Bool() {
			return w.tableError(w.withRow(sqlstate.New(sqlstate.CheckViolation,
				"new row for relation %q violates check constraint %q", w.t.Name, k.Name), row), "", k.Name)
		}
	}
	return w.withinBounds(row)
}

// clearVirtual sets the virtual columns of a row to NULL, as they are stored.
func clearVirtual(t *catalog.Table, row types.Row) {
	for i := range t.Columns {
		if t.Columns[i].Virtual {
			row[i] = types.Null
		}
	}
}

// checkViews checks a row against the conditions of the views WITH CHECK OPTION through which the statement writes. As the SQL
// standard requires, this happens after the check of the keys. So a row that ON CONFLICT rejects is not checked.
func (c *change) checkViews() error {
	if c.to == nil {
		return nil
	}
	w, row := c.to.w, c.row
	for _, k := range c.to.views {
		d, err := k.Expr.Eval(w.r.Eval, row)
		if err != nil {
			return err
		}
		if d.IsNull() || !d.Bool() {
			return w.withRow(sqlstate.New(sqlstate.WithCheckOptionViolation, "new row violates check option for view %q", k.Name), row)
		}
	}
	return nil
}

// checkPolicies checks a row against conditions of row-level security. rowName stands for the row in error messages, as in "new
// row". clause is " (USING expression)" for an existing row, and empty for a new one.
func (w *writer) checkPolicies(checks []plan.Check, row types.Row, rowName, clause string) error {
	violation, err := w.policyViolation(checks, row, rowName, clause)
	return cmp.Or(err, violation)
}

// policyViolation is like checkPolicies, but separates the violation from the errors of the evaluation.
func (w *writer) policyViolation(checks []plan.Check, row types.Row, rowName, clause string) (violation, err error) {
	for _, k := range checks {
		d, err := k.Expr.Eval(w.r.Eval, row)
		if err != nil {
			return nil, err
		}
		if d.IsNull() || !d.Bool() {
			name := ""
			if k.Name != "" {
				name = " \"" + k.Name + "\""
			}
			t := w.t
			if w.plan.Whole != nil {
				t = w.plan.Whole // the policies belong to the table that the statement names
			}
			return sqlstate.New(sqlstate.InsufficientPrivilege,
				"%s violates row-level security policy%s%s for table %q", rowName, name, clause, t.Name), nil
		}
	}
	return nil, nil
}

// tableError sets the fields of an error that name the schema, table, column and constraint.
func (w *writer) tableError(e *sqlstate.Error, column, constraint string) error {
	return tableError(w.r, w.t, e, column, constraint)
}

func tableError(r *State, t *catalog.Table, e *sqlstate.Error, column, constraint string) error {
	e.Schema, e.Table, e.Column, e.Constraint = r.Host.SchemaName(t.Schema), t.Name, column, constraint
	return e
}

// WrittenByFunction reports whether a function or trigger has written a row after the sequence number since. The statement itself must
// not have changed the row yet.
func (r *State) WrittenByFunction(key []byte, since uint32) (bool, error) {
	if r.ForeignWrites() == 0 {
		return false, nil
	}
	own, err := r.Txn.OwnWrites(r.Ctx, key, since)
	return own.Changed > since, err
}

// checkOld returns an error if a publication forbids a change, or if a function or trigger has changed the old row since it was read.
// To write the row would undo their change, and leave wrong entries in the indexes.
func (p *pipeline) checkOld(c *change) error {
	if c.from == nil || c.vacated {
		return nil
	}
	w := c.from.w
	if err := w.plan.Faults.Err(w.t, c.event()); err != nil || p.r.ForeignWrites() == p.readAt {
		return err
	}
	value, ok, err := p.r.WithWrites().Get(p.r.Ctx, c.key, lockFor(false))
	changed := !ok
	if ok && err == nil {
		changed, err = c.differsFrom(value)
	}
	if !changed && err == nil {
		changed, err = p.r.WrittenByFunction(c.key, p.began.seq)
	}
	switch {
	case err != nil || !changed:
		return err
	case p.r.Plan.Kind == plan.KindMerge && !c.moves():
		return errAlreadyModified("updated or deleted")
	case c.from != c.to:
		return errAlreadyModified("deleted")
	}
	return errAlreadyModified("updated")
}

// errRowGone means that the old row of a change counts as deleted by another transaction.
var errRowGone = errors.New("write: the row is gone")

// checkNotGone returns errRowGone if another transaction has updated a row since the snapshot, and a function of the statement has then
// deleted it. PostgreSQL follows the update, finds no row at its end, and skips the change. Without the update, checkOld fails instead.
func (p *pipeline) checkNotGone(key []byte) error {
	r := p.r
	if key == nil || r.ForeignWrites() == 0 || r.Txn.Isolation() != kv.ReadCommitted {
		return nil
	}
	if deleted, err := r.DeletedSinceMark(key); !deleted || err != nil {
		return err
	}
	return r.AtSnapshot().AtNewest().GetMany(r.Ctx, [][]byte{key}, txn.Locking{}, func(_ int, _ []byte, ts hlc.Timestamp) error {
		if ts > p.began.ts {
			return errRowGone
		}
		return nil
	})
}

// errAlreadyModified is the error for a row that a trigger or a function has changed before its statement could. change is "updated"
// or "deleted".
func errAlreadyModified(change string) error {
	return sqlstate.New(sqlstate.TriggeredDataChange, "tuple to be %s was already modified by an operation triggered by the current command", change).
		WithHint("Consider using an AFTER trigger instead of a BEFORE trigger to propagate changes to other rows.")
}

// changesKeys reports whether two versions of a row differ in a key that a foreign key may reference (catalog.Table.InKey).
func changesKeys(t *catalog.Table, old, row types.Row) bool {
	for ord := range t.Columns {
		if !types.Identical(old[ord], row[ord]) && t.InKey(t.Columns[ord].Num) {
			return true
		}
	}
	return false
}
