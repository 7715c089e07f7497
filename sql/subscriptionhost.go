package sql

import (
	"context"
	"io"
	"math/rand/v2"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/replication/subscription"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements the interface between sessions and package subscription.

// SubscriptionWorker returns the worker for the jobs of subscriptions.
func (srv *Server) SubscriptionWorker() job.Worker {
	return subscription.Worker{DB: (*subscriptionHost)(srv)}
}

// subscriptionHost implements subscription.Database.
type subscriptionHost Server

// Subscription implements subscription.Database.
func (h *subscriptionHost) Subscription(ctx context.Context, job uint64) (*catalog.Subscription, error) {
	if err := h.cfg.Catalog.Refresh(ctx); err != nil {
		return nil, err
	}
	for d := range h.cfg.Catalog.Snapshot().All {
		if sub, ok := d.(*catalog.Subscription); ok && sub.Job == job {
			return sub, nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "no subscription has job %d", job)
}

// applySettings override what the owners of the database and the subscription may have stored as defaults.
var applySettings = []Setting{
	{"session_replication_role", "replica"}, {"search_path", ""}, {"role", "none"}, {"row_security", "off"},
	{"default_transaction_isolation", "read committed"}, {"default_transaction_read_only", "off"}, {"default_transaction_deferrable", "off"},
	{"statement_timeout", "0"}, {"lock_timeout", "0"}, {"transaction_timeout", "0"},
	{"DateStyle", "ISO"}, {"IntervalStyle", "postgres"},
}

// applyPIDs is the number of process IDs for the sessions of subscriptions. Those of clients are larger, because they begin with
// the number of their node.
const applyPIDs = 1 << 21

// Open implements subscription.Database.
func (h *subscriptionHost) Open(ctx context.Context, sub *catalog.Subscription) (subscription.Session, error) {
	snapshot := h.cfg.Catalog.Snapshot()
	db := snapshot.ByID(sub.Database)
	owner, _ := snapshot.ByID(sub.OwnerID()).(*catalog.Role)
	if db == nil || owner == nil || !owner.Superuser {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the owner of subscription %q must be a superuser", sub.Name)
	}
	a := new(applySession)
	args := SessionArgs{
		User: owner.Name, Database: db.Head().Name, PID: 1 + rand.Uint32N(applyPIDs-1), subscriber: true,
		Settings: append([]Setting{{"application_name", sub.Name}}, applySettings...),
	}
	var err error
	if a.s, err = (*Server)(h).NewSession(ctx, args, &a.client); err != nil {
		return nil, err
	}
	a.unwatch = context.AfterFunc(ctx, a.s.Terminate)
	return a, nil
}

// applySession implements subscription.Session.
type applySession struct {
	s       *Session
	client  applyClient
	unwatch func() bool
}

func (a *applySession) PID() uint32          { return a.s.args.PID }
func (a *applySession) SetInput(r io.Reader) { a.client.input = r }
func (a *applySession) Commit() error        { return a.s.Query("COMMIT") }

func (a *applySession) Close() {
	a.unwatch()
	a.s.Close()
}

func (a *applySession) Begin() (*catalog.Collection, error) {
	if err := a.s.Ended(); err != nil {
		return nil, err
	}
	// A deferred trigger would fire at the commit, outside of the frame of its table's owner.
	if err := a.s.Query("BEGIN; SET CONSTRAINTS ALL IMMEDIATE"); err != nil {
		return nil, err
	}
	a.s.ensureTxn()
	return a.s.txn.coll, nil
}

func (a *applySession) Prepare(role catalog.ID, text string, params []*types.T) (subscription.Statement, error) {
	st, err := parser.ParseOne(text)
	if err != nil {
		return nil, err
	}
	s, ps := a.s, &preparedStatement{text: text, stmt: &st, declared: params, replicated: true}
	return func(formats []int16, values [][]byte) error {
		if err := s.Ended(); err != nil {
			return err
		}
		s.beginActivity(text)
		defer s.endActivity()
		s.beginStatement()
		defer s.ctx.finish()
		// The frame also covers the conversion of the values, which evaluates the checks of domains.
		return s.maintain(role, func() error {
			if ps.compiled == nil && bind.Handles(st.AST) {
				if err := s.compile(ps); err != nil {
					return err
				}
			}
			if err := s.bind(ps, nil, formats, values, nil); err != nil {
				return err
			}
			defer s.closePortal(&s.unnamedPortal)
			return s.advancePortal(&s.unnamedPortal, 0, execution{extended: true})
		})
	}, nil
}

// compileReplicated returns the plan for a change of a subscription. No other session may use it, so it is not cached.
func (s *Session) compileReplicated(ps *preparedStatement) (*compiled, error) {
	// Rows must be found by their keys, even if the statistics date from before the copy.
	defer func(p settings.Planner) { s.vars.Planner = p }(s.vars.Planner)
	s.vars.Planner.NoSeqScan, s.vars.Planner.NoHashJoin, s.vars.Planner.NoMergeJoin = true, true, true
	s.vars.Planner.NoIndexScan, s.vars.Planner.NoNestLoop = false, false
	coll := s.collection()
	pc := s.planContext(coll, ps.declared)
	pc.NoRules, pc.SetsIdentity = true, true
	c, err := s.optimize(coll, pc, ps.stmt.AST)
	if err == nil {
		c.plan.NoStatementTriggers = true
	}
	return c, err
}

// applyClient is the Client of an applySession. It discards all output, and provides the data of COPY.
type applyClient struct {
	input  io.Reader
	buffer []byte
}

// copyBufferBytes is the size of the pieces in which a subscription's COPY reads its input.
const copyBufferBytes = 256 << 10

func (c *applyClient) CopyIn(bool, int) (CopySource, error) { return c, nil }

// Next implements CopySource.
func (c *applyClient) Next() ([]byte, error) {
	if c.buffer == nil {
		c.buffer = make([]byte, copyBufferBytes)
	}
	n, err := c.input.Read(c.buffer)
	if n > 0 {
		err = nil
	}
	return c.buffer[:n], err
}

func (*applyClient) BeginRows([]Column, []int16) error   { return nil }
func (*applyClient) Batch(*types.Batch, int, int) error  { return nil }
func (*applyClient) Row(types.Row) error                 { return nil }
func (*applyClient) Complete(Tag) error                  { return nil }
func (*applyClient) Suspended() error                    { return nil }
func (*applyClient) Empty() error                        { return nil }
func (*applyClient) Notice(*sqlstate.Error)              {}
func (*applyClient) ParameterStatus(string, string)      {}
func (*applyClient) Notification(uint32, string, string) {}
func (*applyClient) CopyOut(bool, int) error             { return nil }
func (*applyClient) CopyData([]byte) error               { return nil }
func (*applyClient) CopyDone() error                     { return nil }
func (*applyClient) CopyBoth() (Duplex, error) {
	return nil, sqlstate.Unsupported("replication in a subscription")
}
func (*applyClient) Mark() OutputMark                           { return OutputMark{} }
func (*applyClient) Rewind(OutputMark) bool                     { return true }
func (*applyClient) Output(_, _ OutputMark) (_ []byte, ok bool) { return nil, true }
func (*applyClient) Resend([]byte)                              {}
func (*applyClient) SetConversion(*types.Settings)              {}
func (*applyClient) SyncFollows() bool                          { return false }

// Jobs implements schemachange.Session.
func (s *schemaSession) Jobs() *job.Runner { return s.srv.cfg.Jobs }

// Subscription implements system.SubscriptionHost.
func (h *viewHost) Subscription(ctx context.Context, coll *catalog.Collection, sub *catalog.Subscription) (*system.Subscription, error) {
	j, err := h.srv.cfg.Jobs.Read(ctx, coll.Txn(), sub.Job)
	if err != nil || j.Status.Ended() { // it has just been dropped
		return nil, err
	}
	r, err := subscription.Decode(j)
	if err != nil {
		return nil, err
	}
	return &system.Subscription{
		Enabled: j.Status == job.Running, Binary: r.Binary, DisableOnError: r.DisableOnError, Connection: r.Connection, Slot: r.Slot,
		SynchronousCommit: r.SynchronousCommit, Publications: r.Publications, Applied: uint64(r.Applied), Skip: uint64(r.Skip),
		PID: r.PID, Sent: r.Sent, Received: r.Received, ApplyErrors: r.ApplyErrors, CopyErrors: r.CopyErrors,
	}, nil
}

// SubscribedTables implements system.SubscriptionHost.
func (h *viewHost) SubscribedTables(ctx context.Context, coll *catalog.Collection, sub *catalog.Subscription) ([]system.SubscribedTable, error) {
	states, err := subscription.Tables(ctx, coll.Txn(), sub.Job)
	var tables []system.SubscribedTable
	for id, s := range states {
		tables = append(tables, system.SubscribedTable{ID: id, Ready: s.Ready, Since: uint64(s.Since)})
	}
	return tables, err
}
