package schemachange

import (
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the first steps of online changes: CREATE INDEX and adding a constraint while others use the table. The other
// steps run as a job (indexjob.go, constraintjob.go).

const (
	// smallRows is the maximum size of a table that a statement changes under a schema lock, which is faster. If the lock is not
	// available within smallSchemaLockWait, the change is made online.
	smallRows           = 1000
	smallSchemaLockWait = 250 * time.Millisecond
)

// quickly runs a statement under a schema lock if the table is small. It returns done = false if the table is too large or stays
// in use. The caller then makes the change online.
func (x *statement) quickly(t *catalog.Table, fn func(x *statement) error) (done bool, err error) {
	if small, err := x.small(t); !small || err != nil {
		return err != nil, err
	}
	err = x.e.transact(x.ctx, x.s, func(y *statement) error {
		y.schemaLockWait = smallSchemaLockWait
		return fn(y)
	})
	if tableInUse(err) {
		return false, nil
	}
	return true, err
}

// tableInUse reports whether a schema lock has failed because the table is in use or a node does not answer. An online change can
// wait in both cases.
func tableInUse(err error) bool {
	code := sqlstate.CodeOf(err)
	return code == sqlstate.LockNotAvailable || code == sqlstate.CannotConnectNow
}

// small reports whether a table has at most smallRows rows. A temporary table always counts as small, because it has no other users.
func (x *statement) small(t *catalog.Table) (bool, error) {
	if t.Persistence == 't' {
		return true, nil
	}
	b := kv.Batch{Header: kv.Header{ReadTS: x.e.cfg.DB.Now()}}
	span := t.IndexSpan(&t.Primary)
	b.Ops = []kv.Op{{Kind: kv.OpScan, Key: span.Start, EndKey: span.End, MaxRows: smallRows + 1, Rows: new(kv.Rows)}}
	err := x.e.cfg.DB.Send(x.ctx, &b)
	return err == nil && b.Ops[0].Rows.Count <= smallRows, err
}

// errNotOptimistic ends an optimistic build of an index.
var errNotOptimistic = errors.New("schemachange: the index needs an online build")

// createIndexOptimistically builds an index as if nobody wrote the table, which is the case after a load. This is several times
// faster than an online build. It takes the schema lock only at the end, and then verifies that the rows have not changed. It
// returns done = false if they have, or if the table stays in use. The caller then builds the index online.
func (x *statement) createIndexOptimistically(stmt *ast.CreateIndex) (done bool, err error) {
	attempts := 0
	err = x.e.transact(x.ctx, x.s, func(y *statement) error {
		if attempts++; attempts > 1 {
			return errNotOptimistic
		}
		y.unlocked = true
		t, ix, err := y.defineIndex(stmt)
		if t == nil || err != nil {
			return err
		}
		if y.callsRoutines {
			return errNotOptimistic
		}
		t.Indexes = append(t.Indexes, *ix)
		if err := backfill.Build(y.ctx, y.rows(), t, &t.Indexes[len(t.Indexes)-1]); err != nil {
			return err
		}
		y.unlocked, y.schemaLockWait = false, smallSchemaLockWait
		if _, err := y.mutableTable(t.ID); err != nil {
			if tableInUse(err) {
				return errNotOptimistic
			}
			return err
		}
		return y.coll.Put(y.ctx, t)
	})
	if err == errNotOptimistic {
		return false, nil
	}
	return true, err
}

// begin runs fn, which executes the first step of a job and returns the job. Then it runs the job.
func (x *statement) begin(fn func(y *statement) (*job.Job, error)) error {
	var j *job.Job
	err := x.e.transact(x.ctx, x.s, func(y *statement) (err error) {
		if j != nil {
			x.e.jobs.Release(j) // the job of an earlier attempt
			j = nil
		}
		y.unlocked = true
		j, err = fn(y)
		if j == nil || err != nil {
			return err
		}
		return y.coll.Txn().Put(y.ctx, j.Key(), j.Encode())
	})
	if j == nil {
		return err
	}
	defer x.e.jobs.Release(j)
	if err != nil {
		return err
	}
	return x.e.runJob(x.ctx, j)
}

// errNeedsSession is the error if a job cannot make a change because it calls user-defined functions. These must run in the
// session's transaction, as the owner of the table. Only CREATE INDEX CONCURRENTLY returns the error to the client.
var errNeedsSession = sqlstate.Unsupported("CREATE INDEX CONCURRENTLY with calls of user-defined functions").
	WithHint("Omit CONCURRENTLY. The build then blocks writers.")

// createIndexOnline builds an index while others write. If the index calls user-defined functions, it is built under a schema
// lock instead.
func (x *statement) createIndexOnline(stmt *ast.CreateIndex) error {
	err := x.begin(func(y *statement) (*job.Job, error) {
		t, ix, err := y.defineIndex(stmt)
		if t == nil || err != nil {
			return nil, err
		}
		if y.callsRoutines {
			return nil, errNeedsSession
		}
		t.Indexes = append(t.Indexes, *ix)
		return y.attach(t, 0)
	})
	if err == errNeedsSession && !stmt.Concurrently {
		return x.createIndexLocked(stmt)
	}
	return err
}

// attach sets the state of the last index of t, which is new, to delete-only and returns a job that builds it.
func (x *statement) attach(t *catalog.Table, flags job.Flags) (*job.Job, error) {
	ix := &t.Indexes[len(t.Indexes)-1]
	ix.State = catalog.IndexDeleteOnly
	j, err := x.e.jobs.New(x.ctx, job.Index)
	if err != nil {
		return nil, err
	}
	j.Table, j.Object, j.Flags = t.ID, ix.OID, flags
	return j, x.coll.Put(x.ctx, t)
}

// runsOnline reports whether an action of ALTER TABLE can be executed online. An action that also changes other tables cannot.
func runsOnline(t *catalog.Table, act *ast.AlterAction) bool {
	if t.Partitioned() {
		return false
	}
	switch act.Kind {
	case ast.ValidateConstraint:
		return len(t.InheritedBy) == 0
	case ast.AddConstraint:
		switch k := act.Table; k.Kind {
		case ast.ConstraintUnique:
			return k.UsingIndex == "" && !k.Deferral.Deferrable && !k.Deferral.Deferred
		case ast.ConstraintForeignKey:
			return !k.NotValid
		case ast.ConstraintCheck:
			// If a constraint with this name exists, the new one is merged with it or refused. Neither needs a validation.
			merges := slices.ContainsFunc(t.Checks, func(o catalog.Check) bool { return o.Name == k.Name })
			return !k.NotValid && !merges && len(t.InheritedBy) == 0
		}
	}
	return false
}

// alterOnline executes an action for which runsOnline returns true, while others write. If the constraint calls
// user-defined functions, the action runs under a schema lock instead.
func (x *statement) alterOnline(stmt *ast.AlterTable, id catalog.ID) error {
	err := x.begin(func(y *statement) (*job.Job, error) {
		t, err := y.lockTable(id)
		if err != nil {
			return nil, err
		}
		if err := y.requireOwner(t); err != nil {
			return nil, err
		}
		act := stmt.Actions[0]
		if act.Kind == ast.ValidateConstraint {
			return y.newValidation(t, act.Name)
		}
		k := *act.Table
		k.NotValid = true
		var oid catalog.ID
		switch k.Kind {
		case ast.ConstraintUnique:
			if err := y.addKey(t, &k); err != nil {
				return nil, err
			}
			ix := &t.Indexes[len(t.Indexes)-1]
			ix.Constraint, ix.ConstraintOID = 0, 0 // the index becomes a constraint when it is complete
			return y.attach(t, job.Unique)
		case ast.ConstraintCheck:
			name, err := y.addCheck(t, k.Name, k.Expr, k.NoInherit, true)
			if err != nil {
				return nil, err
			}
			added := slices.IndexFunc(t.Checks, func(k catalog.Check) bool { return k.Name == name })
			if err := y.jobMayValidate(t, &t.Checks[added]); err != nil {
				return nil, err
			}
			oid = t.Checks[added].OID
		default:
			fk, err := y.addForeignKey(t, &k)
			if err != nil {
				return nil, err
			}
			oid = fk.OID
		}
		j, err := y.e.jobs.New(y.ctx, job.Constraint)
		if err != nil {
			return nil, err
		}
		j.Table, j.Object, j.Flags = t.ID, oid, job.Drop
		return j, y.coll.Put(y.ctx, t)
	})
	if err == errNeedsSession {
		return x.alterLocked(stmt, id)
	}
	return err
}

// jobMayValidate checks the privileges to evaluate a constraint. It returns errNeedsSession if a job cannot call its functions. A
// job has the privileges of the table's owner, who may lack some of the session's.
func (x *statement) jobMayValidate(t *catalog.Table, k *catalog.Check) error {
	if _, err := x.bindStored(t, "check constraints", k.Expr.SQL); err != nil {
		return err
	}
	bound, err := x.e.RowHost(x.ctx, x.coll, t, nil).Bind(t, "check constraints", k.Expr.SQL)
	if x.callsRoutines || err != nil || callsRoutines(bound[0]) {
		return errNeedsSession
	}
	return nil
}

// newValidation returns the job of VALIDATE CONSTRAINT, or nil if there is nothing to do.
func (x *statement) newValidation(t *catalog.Table, name string) (*job.Job, error) {
	var oid catalog.ID
	valid, found := false, false
	for i := range t.Checks {
		if k := &t.Checks[i]; k.Name == name {
			oid, valid, found = k.OID, !k.NotValid, true
			if valid {
				continue
			}
			if err := x.jobMayValidate(t, k); err != nil {
				return nil, err
			}
		}
	}
	for i := range t.ForeignKeys {
		if fk := &t.ForeignKeys[i]; fk.Name == name {
			oid, valid, found = fk.OID, !fk.NotValid, true
		}
	}
	if !found {
		if ix := t.IndexByName(name); ix != nil && ix.Constraint != 0 {
			return nil, sqlstate.New(sqlstate.WrongObjectType, "constraint %q of relation %q is not a foreign key or check constraint", name, t.Name)
		}
		return nil, sqlstate.New(sqlstate.UndefinedObject, "constraint %q of relation %q does not exist", name, t.Name)
	}
	if valid {
		return nil, nil
	}
	j, err := x.e.jobs.New(x.ctx, job.Constraint)
	if err != nil {
		return nil, err
	}
	j.Table, j.Object = t.ID, oid
	return j, nil
}
