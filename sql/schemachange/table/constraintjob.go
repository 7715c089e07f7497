package table

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// A CHECK or FOREIGN KEY constraint is added online in three steps:
//
//   1. The constraint is added as NOT VALID. New writes must satisfy it.
//   2. AwaitEnforcement waits until no transaction writes without the constraint. Then the rows are verified as of a later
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
func unvalidated(e *change.Node, j *job.Job) (*catalog.Table, *catalog.Check, *catalog.ForeignKey, error) {
	t, _ := e.Config.Source.Snapshot().ByID(j.Table).(*catalog.Table)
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
func validateConstraint(ctx context.Context, e *change.Node, j *job.Job, memory change.Share) error {
	for {
		t, check, fk, err := unvalidated(e, j)
		if err != nil || check == nil && fk == nil {
			return err
		}
		var refID catalog.ID
		if fk != nil && fk.RefTable != t.ID {
			refID = fk.RefTable
		}
		if err := e.AwaitEnforcement(ctx, t.ID, refID, j.LockTimeout); err != nil {
			return err
		}
		ref := t
		if refID != 0 {
			if ref, _ = e.Config.Source.Snapshot().ByID(refID).(*catalog.Table); ref == nil {
				return errConstraintGone()
			}
		}
		x := e.WorkOn(ctx, t, e.Config.DB.Now(), memory)
		if fk != nil {
			err = backfill.ValidateForeignKey(x.Ctx, x.Rows(), t, fk)
		} else {
			a := &Alteration{Txn: x, T: t, old: t}
			if err = a.verifyLater(check.Name); err == nil {
				err = backfill.Validate(x.Ctx, x.Rows(), t, &a.check)
			}
		}
		if err == nil {
			err = markValid(ctx, e, j, t, ref)
		}
		more, err := afterStep(ctx, e, err, func() (bool, error) {
			_, check, fk, err := unvalidated(e, j)
			return check == nil && fk == nil, err
		})
		if !more || err != nil {
			return err
		}
	}
}

// markValid marks the constraint as valid. If the rows have been rewritten since they were verified, it returns without a change,
// and the caller verifies them again.
func markValid(ctx context.Context, e *change.Node, j *job.Job, was, refWas *catalog.Table) error {
	return runStep(ctx, e, j, func(x *change.Txn, t *catalog.Table) (err error) {
		check, fk := constraintOf(t, j.Object)
		switch {
		case check != nil:
			check.NotValid = false
		case fk != nil:
			ref := t
			if fk.RefTable != t.ID {
				if ref, err = x.LockTable(fk.RefTable); err != nil {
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
		if err := x.Catalog.Txn().Delete(x.Ctx, j.Key()); err != nil {
			return err
		}
		return x.Catalog.Put(x.Ctx, t)
	})
}

// sameData reports whether two versions of a table use the same data.
func sameData(a, b *catalog.Table) bool {
	return a.Primary.ID == b.Primary.ID && slices.EqualFunc(a.Indexes, b.Indexes, func(x, y catalog.Index) bool { return x.ID == y.ID })
}

// removeConstraint drops a violated constraint that the job's statement has added.
func removeConstraint(x *change.Txn, t *catalog.Table, oid catalog.ID) error {
	switch check, fk := constraintOf(t, oid); {
	case check != nil && check.NotValid:
		RemovePart(t, change.CheckPart, oid)
	case fk != nil && fk.NotValid:
		if err := DropForeignKey(x, t, *fk); err != nil {
			return err
		}
	default:
		return nil
	}
	return x.Catalog.Put(x.Ctx, t)
}
