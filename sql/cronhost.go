package sql

import (
	"context"
	"fmt"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension/pgcron"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings/hba"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements the interface between sessions and package pgcron.

// CronWorker returns the worker for the schedulers of SQL.
func (srv *Server) CronWorker() job.Worker {
	return &pgcron.Worker{DB: srv.node.CatalogDB(), Catalog: srv.cfg.Catalog, Clock: srv.node.Clock, Open: srv.openCron}
}

// Jobs implements pgcron.Caller.
func (s *Session) Jobs() (*job.Runner, *catalog.Collection, catalog.ID) {
	s.state.EnsureTxn()
	return s.srv.cfg.Jobs, s.state.Txn.Catalog, s.state.UserID
}

// schedulerSettings keep the code of users out of the sessions of a scheduler.
var schedulerSettings = []session.Setting{
	{Name: "search_path", Value: ""}, {Name: "session_replication_role", Value: "replica"}, {Name: "spanlite.run_user_code", Value: "off"},
}

func (srv *Server) openCron(ctx context.Context, login pgcron.Login) (_ pgcron.Session, err error) {
	args := session.Args{User: RootUser, Database: login.Database, Maintenance: true, BuiltinSettings: true, Settings: schedulerSettings}
	if !login.Scheduler {
		if err := checkAccessRules(srv.cfg.Catalog, login); err != nil {
			return nil, err
		}
		args = session.Args{
			User: login.User, Database: login.Database, PID: newJobPID(), BeforeCommit: login.BeforeCommit,
			Settings: []session.Setting{{Name: "application_name", Value: "pg_cron"}},
		}
	}
	c, client := new(cronSession), session.Silent()
	c.results.Results, client.Results = client.Results, &c.results
	if args.Maintenance {
		client.OutputBuffer = noRewind{client.OutputBuffer, &c.results}
	}
	if c.s, err = srv.NewSession(ctx, args, client); err != nil {
		return nil, err
	}
	c.unwatch = context.AfterFunc(ctx, c.s.Terminate)
	return c, nil
}

// checkAccessRules keeps a role from reaching a database through a job if it cannot log in there.
func checkAccessRules(source catalog.Source, login pgcron.Login) error {
	text := catalog.SystemSetting(source.Snapshot().ByID(catalog.ClusterSettings), hba.Setting)
	if strings.TrimSpace(text) == "" || login.User == RootUser { // the built-in rules admit all roles, and no rule excludes root
		return nil
	}
	rules, err := hba.Parse(text)
	if err != nil || rules.Admit(login.User, login.Database, catalog.NewCollection(source, nil, nil).MemberByName) {
		return err
	}
	return sqlstate.New(sqlstate.InvalidAuthorizationSpec, "pg_hba.conf rejects connection for user \"%s\", database \"%s\"", login.User, login.Database)
}

// cronSession implements pgcron.Session.
type cronSession struct {
	s       *Session
	results cronResults
	unwatch func() bool
}

func (c *cronSession) Identity() (pid uint32, role, database catalog.ID) {
	return c.s.state.Args.PID, c.s.state.LoginUserID, c.s.state.Database
}

func (c *cronSession) Txn() catalog.Txn { return c.s.state.Txn.Catalog.Txn() }

func (c *cronSession) Close() {
	c.unwatch()
	c.s.Close()
}

func (c *cronSession) Query(text string) ([][]string, error) {
	c.results.keep, c.results.rows = true, nil
	err := c.s.Query(text)
	return c.results.rows, err
}

func (c *cronSession) Run(text string) (string, error) {
	if err := c.s.Query(text); err != nil {
		return "", err
	}
	switch status, err := c.s.Sync(); {
	case err != nil:
		return "", err
	case status != TxnIdle:
		return "", sqlstate.New(sqlstate.ActiveSQLTransaction, "the command has left a transaction open, which is rolled back")
	}
	switch tag := c.results.tag; {
	case !tag.HasCount:
		return tag.Name, nil
	case tag.Name != "SELECT":
		return fmt.Sprint(tag.Name, " ", tag.Count), nil
	case tag.Count == 1:
		return "1 row", nil
	default:
		return fmt.Sprint(tag.Count, " rows"), nil
	}
}

// cronResults notes the last tag. If keep is set, it also collects rows of texts.
type cronResults struct {
	session.Results
	tag  session.Tag
	keep bool
	rows [][]string
}

func (r *cronResults) Complete(tag session.Tag) error {
	r.tag = tag
	return nil
}

func (r *cronResults) Batch(b *types.Batch, from, to int) error {
	for i := from; i < to && r.keep; i++ {
		_ = r.Row(b.ReadRow(nil, b.RowAt(i))) // never fails
	}
	return nil
}

func (r *cronResults) Row(row types.Row) error {
	if !r.keep {
		return nil
	}
	texts := make([]string, len(row))
	for i, d := range row {
		if !d.IsNull() {
			texts[i] = strings.Clone(d.Str())
		}
	}
	r.rows = append(r.rows, texts)
	return nil
}

// noRewind keeps a session from repeating a statement whose rows have been collected.
type noRewind struct {
	session.OutputBuffer
	results *cronResults
}

func (n noRewind) Rewind(session.OutputMark) bool { return n.results.rows == nil }
