package sql

import (
	"context"
	"io"
	"math/rand/v2"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/replication/subscription"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements the interface between sessions and package subscription.

// SubscriptionWorker returns the worker for the jobs of subscriptions.
func (srv *Server) SubscriptionWorker() job.Worker {
	return subscription.Worker{DB: subscriptionHost{srv}}
}

// subscriptionHost implements subscription.Database.
type subscriptionHost struct{ srv *Server }

// Subscription implements subscription.Database.
func (h subscriptionHost) Subscription(ctx context.Context, job uint64) (*catalog.Subscription, error) {
	if err := h.srv.cfg.Catalog.Refresh(ctx); err != nil {
		return nil, err
	}
	for d := range h.srv.cfg.Catalog.Snapshot().All {
		if sub, ok := d.(*catalog.Subscription); ok && sub.Job == job {
			return sub, nil
		}
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "no subscription has job %d", job)
}

// applySettings override what the owners of the database and the subscription may have stored as defaults.
var applySettings = []session.Setting{
	{Name: "session_replication_role", Value: "replica"}, {Name: "search_path", Value: ""}, {Name: "role", Value: "none"}, {Name: "row_security", Value: "on"},
	{Name: "default_transaction_isolation", Value: "read committed"}, {Name: "default_transaction_read_only", Value: "off"}, {Name: "default_transaction_deferrable", Value: "off"},
	{Name: "statement_timeout", Value: "0"}, {Name: "lock_timeout", Value: "0"}, {Name: "transaction_timeout", Value: "0"},
	{Name: "DateStyle", Value: "ISO"}, {Name: "IntervalStyle", Value: "postgres"},
}

// applyPIDs is the number of process IDs for the sessions of subscriptions. Those of clients are larger, because they begin with
// the number of their node.
const applyPIDs = 1 << 21

// Open implements subscription.Database.
func (h subscriptionHost) Open(ctx context.Context, sub *catalog.Subscription) (subscription.Session, error) {
	snapshot := h.srv.cfg.Catalog.Snapshot()
	db := snapshot.ByID(sub.Database)
	owner, _ := snapshot.ByID(sub.OwnerID()).(*catalog.Role)
	if db == nil || owner == nil || !owner.Superuser {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "the owner of subscription %q must be a superuser", sub.Name)
	}
	a := new(applySession)
	args := session.Args{
		User: owner.Name, Database: db.Head().Name, PID: 1 + rand.Uint32N(applyPIDs-1), Subscriber: true,
		Settings: append([]session.Setting{{Name: "application_name", Value: sub.Name}}, applySettings...),
	}
	client := session.Silent()
	a.client.CopyStream, client.CopyStream = client.CopyStream, &a.client
	var err error
	if a.s, err = h.srv.NewSession(ctx, args, client); err != nil {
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

func (a *applySession) PID() uint32          { return a.s.state.Args.PID }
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
	a.s.state.EnsureTxn()
	return a.s.state.Txn.Catalog, nil
}

func (a *applySession) Prepare(t *catalog.Table, text string, params []*types.T) (subscription.Statement, error) {
	st, err := parser.ParseOne(text)
	if err != nil {
		return nil, err
	}
	s, ps := a.s, &preparedStatement{text: text, stmt: &st, declared: params}
	role := s.state.LoginUserID
	if t != nil {
		role, ps.exemptTable = t.OwnerID(), t.ID
	}
	return func(formats []int16, values [][]byte) error {
		if err := s.Ended(); err != nil {
			return err
		}
		s.recorder.BeginActivity(text)
		defer s.endActivity()
		s.beginStatement()
		defer s.state.Ctx.Finish()
		// The frame also covers the conversion of the values, which evaluates the checks of domains.
		return s.state.Maintain(role, func() error {
			if ps.compiled == nil && bind.Handles(st.AST) {
				if err := s.prepared.compile(ps); err != nil {
					return err
				}
			}
			if err := s.bind(ps, nil, formats, values, nil); err != nil {
				return err
			}
			defer s.portals.close(&s.portals.unnamed)
			return s.advancePortal(&s.portals.unnamed, 0, execution{extended: true})
		})
	}, nil
}

// applyClient provides the data of COPY for an applySession.
type applyClient struct {
	session.CopyStream
	input  io.Reader
	buffer []byte
}

// copyBufferBytes is the size of the pieces in which a subscription's COPY reads its input.
const copyBufferBytes = 256 << 10

func (c *applyClient) CopyIn(bool, int) (session.CopySource, error) { return c, nil }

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
