package sql

import (
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements the interface between a session and package schemachange.

// schemaSession implements schemachange.Session.
type schemaSession Session

// Catalog implements schemachange.Session.
func (s *schemaSession) Catalog() *catalog.Collection { return (*Session)(s).collection() }

// Within implements schemachange.Session. It changes the search path setting, because every collection takes its path from there.
func (s *schemaSession) Within(schema *catalog.Schema, fn func() error) error {
	session := (*Session)(s)
	return session.within(session.withRole(schema.OwnerID(), fixedRole, s.frame), nil, func() error {
		path := s.vars.SearchPath
		defer func() {
			s.vars.SearchPath = path
			s.Catalog()
		}()
		s.vars.SearchPath = append([]string{schema.Name}, path...)
		s.Catalog()
		return fn()
	})
}

// Maintain implements schemachange.Session.
func (s *schemaSession) Maintain(owner catalog.ID, fn func() error) error {
	return (*Session)(s).maintain(owner, fn)
}

// TempFile implements schemachange.Session.
func (s *schemaSession) TempFile() (backfill.TempFile, error) { return s.temp.NewFile() }

// With implements schemachange.Session.
func (s *schemaSession) With(settings []catalog.Param, fn func() error) error {
	return (*Session)(s).within(s.frame, settings, func() error {
		s.Catalog() // applies the new search path
		return fn()
	})
}

// Restricted implements schemachange.Session.
func (s *schemaSession) Restricted() bool { return s.limits&restricted != 0 }

// Notice implements schemachange.Session.
func (s *schemaSession) Notice(e *sqlstate.Error) { (*Session)(s).notice(e) }

// PlanContext implements schemachange.Session. The context has no privilege checks: the relations of a view are checked when the
// view is used, with the privileges of its owner.
func (s *schemaSession) PlanContext() *bind.Context {
	pc := (*Session)(s).planContext((*Session)(s).collection(), nil)
	pc.Privileges, pc.Policies, pc.ImplicitCasts = nil, nil, true
	return pc
}

// Parameters implements schemachange.Session.
func (s *schemaSession) Parameters() ([]*types.T, *bind.RoutineScope) {
	return slices.Clone(s.fillArguments.Types), s.fillArguments.Scope
}

// EvalContext implements schemachange.Session.
func (s *schemaSession) EvalContext() *expr.EvalContext { return (*Session)(s).evalContext(nil) }

// UserID implements schemachange.Session.
func (s *schemaSession) UserID() catalog.ID { return s.userID }

// SessionUserID implements schemachange.Session.
func (s *schemaSession) SessionUserID() catalog.ID { return s.sessionUserID }

// Alone implements schemachange.Session.
func (s *schemaSession) Alone() bool { return s.txn.block == blockNone }

// BeforeSeparateCommit implements schemachange.Session.
func (s *schemaSession) BeforeSeparateCommit() { (*Session)(s).auditRunning() }

// ClaimTransaction implements schemachange.Session.
func (s *schemaSession) ClaimTransaction() bool { return s.txn.claim() }

// Fill implements schemachange.Session.
func (s *schemaSession) Fill(ctx context.Context, t *catalog.Table, st *ast.Insert) error {
	fill := func() error {
		outer := s.filling
		s.filling = t.ID
		defer func() { s.filling = outer }()
		return s.insert(ctx, t, st)
	}
	if t.Materialized() {
		return s.Maintain(t.OwnerID(), fill)
	}
	return fill()
}

// Fire implements schemachange.Session.
func (s *schemaSession) Fire(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType) error {
	if s.args.subscriber {
		return s.Maintain(t.OwnerID(), func() error { return s.fire(t, g, event) })
	}
	return s.fire(t, g, event)
}

func (s *schemaSession) fire(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType) error {
	(*Session)(s).evalContext(nil)
	e := &exec.TriggerEvent{Table: t, Trigger: g, Event: event}
	triggers := (*Session)(s).routines
	if g.When != nil {
		if wants, err := triggers.Wants(e); err != nil || !wants {
			return err
		}
	}
	_, err := triggers.Fire(e)
	return err
}

// FireEvent implements schemachange.Session.
func (s *schemaSession) FireEvent(f *catalog.Function, e *catalog.Event) error {
	(*Session)(s).evalContext(nil)
	in := s.frame
	in.event = e
	return (*Session)(s).within(in, nil, func() error { return s.routines.FireEvent(f, e) })
}

// insert runs the INSERT that fills a new table.
func (s *schemaSession) insert(ctx context.Context, t *catalog.Table, st *ast.Insert) error {
	session, args := (*Session)(s), s.fillArguments
	c, err := session.enterQuery(st, func(bool) (*compiled, error) { return session.bindWith(st, args, false) })
	if err != nil {
		return err
	}
	mem := exec.NewMonitor(session.memory, 0)
	defer mem.Close()
	x := session.observe(session.execContext(args.Values, mem), c, s.handling.text)
	// At SERIALIZABLE, a bulk load would fail whenever others write the tables that the query reads.
	var bulk *bulkTxn
	if s.txn.isolation == kv.ReadCommitted && !c.plan.CallsMayWrite && !slices.ContainsFunc(c.plan.CTEs, func(w *plan.PCTE) bool { return w.Modifies }) {
		bulk = session.bulkFor(t)
	}
	if bulk != nil {
		defer bulk.loader.Close()
		x.Txn = bulk
	}
	n, err := exec.Run(ctx, c.plan, x, nil)
	if err != nil {
		return err
	}
	session.filled = &n
	if bulk != nil {
		return bulk.loader.Finish()
	}
	return nil
}
