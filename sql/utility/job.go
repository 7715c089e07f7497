package utility

import (
	"context"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// Changefeeds plans change feeds. Package server/changefeed implements it.
type Changefeeds interface {
	// Plan checks a statement and returns its job. tables are the tables that it names. timeOf evaluates a time as in AS OF SYSTEM
	// TIME.
	Plan(ctx context.Context, coll *catalog.Collection, st *ast.CreateChangefeed, tables []*catalog.Table, timeOf func(ast.Expr) (hlc.Timestamp, error)) (job.Spec, error)
	// Redact returns a copy of a valid statement without secrets.
	Redact(st *ast.CreateChangefeed) *ast.CreateChangefeed
}

// ChangefeedColumns are the result columns of CREATE CHANGEFEED.
var ChangefeedColumns = []session.Column{{Name: "job", Type: types.Int8}}

// CreateChangefeed executes CREATE CHANGEFEED. The feed starts when the transaction commits.
func (u *Runner) CreateChangefeed(st *ast.CreateChangefeed, formats []int16) error {
	u.State.EnsureTxn()
	if !u.State.Txn.Catalog.Rights().IsSuperuser(u.State.UserID) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to create a change feed")
	}
	tables := make([]*catalog.Table, len(st.Tables))
	for i, name := range st.Tables {
		var err error
		if tables[i], err = u.State.Txn.Catalog.ResolveTable(u.State.Ctx, bind.ObjectName(name)); err != nil {
			return err
		}
	}
	spec, err := u.Changefeeds.Plan(u.State.Ctx, u.State.Txn.Catalog, st, tables, u.Past.Timestamp)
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
	if !u.State.Txn.Catalog.Rights().IsSuperuser(u.State.UserID) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to control jobs")
	}
	err := u.Jobs.Change(u.State.Ctx, u.State.Txn.Catalog, uint64(st.Job), func(j *job.Job) error {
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
