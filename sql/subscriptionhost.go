package sql

import (
	"cmp"
	"context"
	"io"
	"math/rand/v2"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/lists"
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

// newJobPID returns a process ID for the session of a job. It has zeros where that of a client has the slot of its node.
func newJobPID() uint32 { return 1 + rand.Uint32N(1<<21-1) }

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
		User: owner.Name, Database: db.Head().Name, PID: newJobPID(), Subscriber: true,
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
	if err := a.s.Query("BEGIN"); err != nil {
		return nil, err
	}
	a.s.state.EnsureTxn()
	return a.s.state.Txn.Catalog, nil
}

func (a *applySession) Defers() bool { return a.s.state.Txn.Deferred.Pending() }

func (a *applySession) FireDeferred(tables []*catalog.Table) error {
	s := a.s
	if !slices.ContainsFunc(tables, func(t *catalog.Table) bool { return s.state.Txn.Deferred.PendingOn(t.ID) }) {
		return nil
	}
	s.beginStatement()
	defer s.state.Ctx.Finish()
	return s.executor.CheckDeferred((*write.Deferred).Check)
}

// applyRole returns the role as which a subscription writes a table. The statement evaluates expressions of the table and of all its
// partitions.
func applyRole(coll *catalog.Collection, t *catalog.Table) catalog.ID {
	return coll.Rights().LeastPrivileged(lists.Map(coll.WithPartitions(t), (*catalog.Table).OwnerID)...)
}

func (a *applySession) Prepare(t *catalog.Table, text string, params []*types.T) (subscription.Statement, error) {
	st, err := parser.ParseOne(text)
	if err != nil {
		return nil, err
	}
	s, ps := a.s, &preparedStatement{text: text, stmt: &st, declared: params}
	role, generation := s.state.LoginUserID, uint64(0)
	if t != nil {
		role, ps.exemptTable = 0, t.ID
	}
	return func(formats []int16, values [][]byte) error {
		if err := s.Ended(); err != nil {
			return err
		}
		s.recorder.BeginActivity(text)
		defer s.endActivity()
		s.beginStatement()
		defer s.state.Ctx.Finish()
		if coll := s.state.Catalog(); t != nil && (role == 0 || generation != coll.Generation()) {
			generation = coll.Generation()
			role = applyRole(coll, cmp.Or(coll.Table(t.ID), t))
		}
		// The frame also covers the conversion of the values, which evaluates the checks of domains.
		frame := s.state.WithRole(role, session.Restricted, s.state.Frame)
		frame.Applying = true
		return s.state.Within(frame, nil, func() error {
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

// applyTriggers implements write.Triggers for an applySession. Each trigger runs in a security-restricted operation, also at the
// commit.
type applyTriggers struct {
	next  write.Triggers
	state *session.State
}

// role returns the role of a trigger. For a change of the subscription, it is the owner of the table for which the trigger was
// created. For a statement of a function, it is the role of this statement.
func (a applyTriggers) role(e *write.TriggerEvent) catalog.ID {
	if e.Role != 0 || !a.state.Applying {
		return cmp.Or(e.Role, a.state.UserID)
	}
	t := e.Table
	for g := e.Trigger; g.Parent != 0; {
		parent := a.state.Catalog().Table(t.Parent)
		if parent == nil {
			break
		}
		i := slices.IndexFunc(parent.Triggers, func(above catalog.Trigger) bool { return above.OID == g.Parent })
		if i < 0 {
			break
		}
		t, g = parent, &parent.Triggers[i]
	}
	return t.OwnerID()
}

func (a applyTriggers) PinRole(e *write.TriggerEvent) { e.Role = a.role(e) }

// run runs fn as the role of a trigger. Code of another role may have changed the settings, such as the search path, and could
// thereby choose the functions that the trigger calls. So a change of the role resets them until fn returns.
func (a applyTriggers) run(e *write.TriggerEvent, fn func() error) error {
	s, role := a.state, a.role(e)
	if role == s.UserID {
		return s.Maintain(role, fn)
	}
	return s.Maintain(role, func() error {
		s.Vars.ResetAll()
		s.SetPath(s.Txn.Catalog)
		return fn()
	})
}

func (a applyTriggers) Wants(e *write.TriggerEvent) (wants bool, err error) {
	err = a.run(e, func() error {
		wants, err = a.next.Wants(e)
		return err
	})
	return wants, err
}

func (a applyTriggers) Reads(e *write.TriggerEvent, ord int) bool {
	return a.next.Reads(e, ord)
}

func (a applyTriggers) Fire(e *write.TriggerEvent) (row types.Row, err error) {
	err = a.run(e, func() error {
		row, err = a.next.Fire(e)
		return err
	})
	return row, err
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
