package utility

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// Changefeeds plans change feeds. Package server/changefeed implements it.
type Changefeeds interface {
	// Plan checks a statement and the privileges of a role on its tables, and returns its job. timeOf evaluates a time as in AS OF
	// SYSTEM TIME.
	Plan(ctx context.Context, coll *catalog.Collection, role catalog.ID, st *ast.CreateChangefeed, tables []*catalog.Table, timeOf func(ast.Expr) (hlc.Timestamp, error)) (job.Spec, error)
	// Redact returns a copy of a valid statement without secrets.
	Redact(st *ast.CreateChangefeed) *ast.CreateChangefeed
}

// ChangefeedColumns are the result columns of CREATE CHANGEFEED.
var ChangefeedColumns = []session.Column{{Name: "job", Type: types.Int8}}

// CreateChangefeed executes CREATE CHANGEFEED. The feed starts when the transaction commits.
func (u *Runner) CreateChangefeed(st *ast.CreateChangefeed, formats []int16) error {
	u.State.EnsureTxn()
	if err := u.requireRole(catalog.RoleCreateChangefeed, "create change feeds"); err != nil {
		return err
	}
	if err := u.requireListed(settings.ChangefeedSinks, st.Sink); err != nil {
		return err
	}
	if slices.ContainsFunc(st.Options, func(o ast.Option) bool { return o.Name == "cursor" }) {
		if err := u.requireRole(catalog.RoleReadPast, "read the past"); err != nil {
			return err
		}
	}
	tables := make([]*catalog.Table, len(st.Tables))
	for i, name := range st.Tables {
		var err error
		if tables[i], err = u.State.Txn.Catalog.ResolveTable(u.State.Ctx, bind.ObjectName(name)); err != nil {
			return err
		}
	}
	spec, err := u.Changefeeds.Plan(u.State.Ctx, u.State.Txn.Catalog, u.State.UserID, st, tables, u.Past.Timestamp)
	if err != nil {
		return err
	}
	spec.Creator = u.State.UserID
	id, err := u.Jobs.Create(u.State.Ctx, u.State.Txn.Catalog, spec)
	if err != nil {
		return err
	}
	u.Recorder.Audit(&parser.Statement{AST: u.Changefeeds.Redact(st)})
	return u.State.Client.SendRows(ChangefeedColumns, formats, []types.Row{{types.NewInt(int64(id))}})
}

// ControlJob executes PAUSE JOB, RESUME JOB and CANCEL JOB. They take effect when the transaction commits.
func (u *Runner) ControlJob(source *parser.Statement) error {
	st := source.AST.(*ast.ControlJob)
	u.State.EnsureTxn()
	// Check before the change locks the job. Its kind and creator never change.
	j, err := u.Jobs.Read(u.State.Ctx, u.State.Txn.Catalog.Txn(), uint64(st.Job))
	if sqlstate.CodeOf(err) == sqlstate.UndefinedObject {
		j = new(job.Job) // only a superuser learns that it is missing
	} else if err != nil {
		return err
	}
	if !Controls(u.State.Txn.Catalog.Rights(), u.State.UserID, j) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to control jobs").
			WithDetail("Other roles may control only their own backups, schedules and change feeds.")
	}
	err = u.Jobs.Change(u.State.Ctx, u.State.Txn.Catalog, uint64(st.Job), func(j *job.Job) error {
		switch {
		case j.Kind == job.Subscription:
			return sqlstate.New(sqlstate.WrongObjectType, "job %d belongs to a subscription", j.ID).
				WithHint("Use ALTER SUBSCRIPTION or DROP SUBSCRIPTION.")
		case st.Action == "PAUSE":
			return j.SetStatus(job.Paused)
		case st.Action == "RESUME":
			return j.SetStatus(job.Running)
		}
		return j.SetStatus(job.Cancelling)
	})
	if err == nil {
		u.Recorder.Audit(source)
	}
	return err
}
