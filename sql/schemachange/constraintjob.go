package schemachange

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A CHECK or FOREIGN KEY constraint is added online in three steps:
//
//   1. The constraint is added as NOT VALID. New writes must satisfy it.
//   2. drain waits until no transaction uses an earlier version of the table. Then the rows are verified as of a later
//      timestamp.
//   3. The constraint becomes valid. Rows changed since step 2 were verified by their writers.
//
// VALIDATE CONSTRAINT executes the last two steps. A job (package job) records the validation.

// constraintOf returns the check constraint or foreign key with an OID. Both results are nil if there is none.
func constraintOf(t *catalog.Table, oid catalog.ID) (*catalog.Check, *catalog.ForeignKey) {
	for i := range t.Checks {
		if t.Checks[i].OID == oid {
			return &t.Checks[i], nil
		}
	}
	return nil, t.ForeignKeyByOID(oid)
}

func errConstraintGone() error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "the constraint was dropped while it was being validated")
}

// unvalidated returns the table of a job and its constraint. If the constraint is already valid, both constraint results are nil.
func (e *Executor) unvalidated(j *job.Job) (*catalog.Table, *catalog.Check, *catalog.ForeignKey, error) {
	t, _ := e.cfg.Source.Snapshot().ByID(j.Table).(*catalog.Table)
	if t == nil {
		return nil, nil, nil, errConstraintGone()
	}
	check, fk := constraintOf(t, j.Object)
	switch {
	case check != nil && !check.NotValid, fk != nil && !fk.NotValid:
		return t, nil, nil, nil
	case check == nil && fk == nil:
		return nil, nil, nil, errConstraintGone()
	}
	return t, check, fk, nil
}

// validateConstraint runs a job of kind job.Constraint.
func (e *Executor) validateConstraint(ctx context.Context, j *job.Job, memory Share) error {
	for {
		t, check, fk, err := e.unvalidated(j)
		if err != nil || check == nil && fk == nil {
			return err
		}
		if err := e.drain(ctx, t.ID); err != nil {
			return err
		}
		ref := t
		if fk != nil && fk.RefTable != t.ID {
			if err := e.drain(ctx, fk.RefTable); err != nil {
				return err
			}
			if ref, _ = e.cfg.Source.Snapshot().ByID(fk.RefTable).(*catalog.Table); ref == nil {
				return errConstraintGone()
			}
		}
		x := e.workOn(ctx, t, e.cfg.DB.Now(), memory)
		if fk != nil {
			err = backfill.ValidateForeignKey(x.ctx, x.rows(), t, fk)
		} else {
			a := &alteration{x: x, t: t, old: t}
			a.check.Checks = []backfill.Check{{Name: check.Name}}
			if err = a.rebind(&a.check.Checks[0]); err == nil {
				err = backfill.Validate(x.ctx, x.rows(), t, &a.check)
			}
		}
		if err == nil {
			err = e.markValid(ctx, j, t, ref)
		}
		more, err := e.afterStep(ctx, err, func() (bool, error) {
			_, check, fk, err := e.unvalidated(j)
			return check == nil && fk == nil, err
		})
		if !more || err != nil {
			return err
		}
	}
}

// markValid marks the constraint as valid. If the rows have been rewritten since they were verified, it returns without a change,
// and the caller verifies them again.
func (e *Executor) markValid(ctx context.Context, j *job.Job, was, refWas *catalog.Table) error {
	return e.transact(ctx, nil, func(x *statement) error {
		txn := x.coll.Txn()
		if err := job.Lock(x.ctx, txn, j); err != nil {
			return err
		}
		t, err := x.lockTable(j.Table)
		if err != nil {
			return err
		}
		check, fk := constraintOf(t, j.Object)
		switch {
		case check != nil:
			check.NotValid = false
		case fk != nil:
			ref := t
			if fk.RefTable != t.ID {
				if ref, err = x.lockTable(fk.RefTable); err != nil {
					return err
				}
			}
			if !sameData(ref, refWas) {
				return nil
			}
			fk.NotValid = false
		default:
			return errConstraintGone()
		}
		if !sameData(t, was) {
			return nil
		}
		if err := txn.Delete(x.ctx, j.Key()); err != nil {
			return err
		}
		return x.coll.Put(x.ctx, t)
	})
}

// sameData reports whether two versions of a table use the same data.
func sameData(a, b *catalog.Table) bool {
	return a.Primary.ID == b.Primary.ID && slices.EqualFunc(a.Indexes, b.Indexes, func(x, y catalog.Index) bool { return x.ID == y.ID })
}

// removeConstraint drops a violated constraint if the job's statement added it. It also deletes the job.
func (e *Executor) removeConstraint(ctx context.Context, j *job.Job) error {
	return e.transact(ctx, nil, func(x *statement) error {
		x.unlocked = true
		if err := job.Lock(x.ctx, x.coll.Txn(), j); err != nil {
			return err
		}
		if err := x.coll.Txn().Delete(x.ctx, j.Key()); err != nil {
			return err
		}
		if j.Flags&job.Drop == 0 {
			return nil
		}
		d, err := x.coll.Mutable(x.ctx, j.Table)
		if d == nil || err != nil {
			return err
		}
		t, ok := d.(*catalog.Table)
		if !ok {
			return job.ErrMalformed
		}
		check, fk := constraintOf(t, j.Object)
		switch {
		case check != nil && check.NotValid:
			t.Checks = slices.DeleteFunc(t.Checks, func(k catalog.Check) bool { return k.OID == j.Object })
		case fk != nil && fk.NotValid:
			gone := *fk
			if err := (&alteration{x: x, t: t}).dropForeignKey(&gone); err != nil {
				return err
			}
		default:
			return nil
		}
		return x.coll.Put(x.ctx, t)
	})
}
