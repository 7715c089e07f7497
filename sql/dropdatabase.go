package sql

import (
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/host"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file keeps DROP DATABASE from removing a database that sessions use. The statement does not see a session that logs in just
// before its commit, or whose node does not answer. Such a session ends with its next statement.

// DROP DATABASE waits for other sessions to end, because a session may briefly outlive its client. The timeout is PostgreSQL's.
const (
	vacateTimeout = 5 * time.Second
	vacatePollMax = 100 * time.Millisecond
)

// Vacate implements change.Session.
func (d *ddl) Vacate(ctx context.Context, db *catalog.Header, force bool) error {
	deadline := time.Now().Add(vacateTimeout)
	// A rollback cannot bring back the sessions that FORCE has ended, and new ones could log in before the commit.
	if !d.state.Txn.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "DROP DATABASE cannot run inside a transaction block")
	}
	for pause := time.Millisecond; ; pause = min(2*pause, vacatePollMax) {
		sessions, err := d.srv.sessionsOf(ctx, db.ID)
		if err != nil {
			return err
		}
		// A session that has just left may have dropped this session's database.
		if err := d.state.CheckDatabase(); err != nil {
			return err
		}
		prepared, err := d.srv.host.PreparedTransactions(ctx)
		if err != nil {
			return err
		}
		prepared = slices.DeleteFunc(prepared, func(p *catalog.Prepared) bool { return p.Database != db.ID })
		switch {
		case len(sessions)+len(prepared) == 0:
			return nil
		case force && len(prepared) > 0:
			return usedBy(sqlstate.New(sqlstate.ObjectInUse, "database %q is being used by prepared transactions", db.Name), 0, len(prepared))
		case time.Now().After(deadline):
			return usedBy(sqlstate.New(sqlstate.ObjectInUse, "database %q is being accessed by other users", db.Name), len(sessions), len(prepared))
		case force:
			if err := d.terminateAll(sessions); err != nil {
				return err
			}
		}
		if err := kv.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// sessionsOf returns the sessions that are connected to a database, on all nodes that answer.
func (srv *Server) sessionsOf(ctx context.Context, db catalog.ID) ([]observe.Activity, error) {
	others, err := srv.cfg.Cluster.AllSessions(ctx)
	if err != nil {
		return nil, err
	}
	var all []observe.Activity
	srv.eachSession(func(s *Session) {
		if s.state.Database == db {
			all = append(all, s.activity())
		}
	})
	// The node's own maintenance has no process ID.
	return slices.DeleteFunc(append(all, others...), func(a observe.Activity) bool { return a.DatabaseID != db || a.PID == 0 }), nil
}

// usedBy adds the detail that says what uses a database.
func usedBy(e *sqlstate.Error, sessions, prepared int) error {
	if sessions > 0 && prepared > 0 {
		return e.WithDetail("There are %d other session(s) and %d prepared transaction(s) using the database.", sessions, prepared)
	}
	n, what := sessions, "other session"
	if prepared > 0 {
		n, what = prepared, "prepared transaction"
	}
	if n == 1 {
		return e.WithDetail("There is 1 %s using the database.", what)
	}
	return e.WithDetail("There are %d %ss using the database.", n, what)
}

// terminateAll ends sessions on any node. It ends none unless the user may end all of them.
func (d *ddl) terminateAll(sessions []observe.Activity) error {
	for i := range sessions {
		if err := host.MaySignal(d.state.Catalog(), d.state.UserID, sessions[i].UserID).Refusal(true); err != nil {
			return err
		}
	}
	for i := range sessions {
		d.srv.host.SendSignal(d.state, sessions[i].PID, true)
	}
	return nil
}
