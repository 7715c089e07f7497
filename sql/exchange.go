package sql

import (
	"cmp"
	"context"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/remote"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file connects sessions with package remote.

// ServeExchange runs a request that a session of another node has sent, and appends the answer to reply. request is valid only during
// the call.
func (srv *Server) ServeExchange(ctx context.Context, from keys.NodeID, request, reply []byte) []byte {
	return srv.remote.Serve(ctx, from, request, reply)
}

// newRemoteExecutor implements remote.Config.NewRemoteExecutor. A remote executor counts against no limit of connections.
func (srv *Server) newRemoteExecutor(ctx context.Context, args session.Args) (remote.Session, error) {
	state, err := session.New(ctx, srv.node, args, session.Silent())
	if err != nil {
		return remote.Session{}, err
	}
	return srv.assemble(state).remoteParts(), nil
}

// RequireGateway is session.State.RequireGateway, for system functions.
func (s *Session) RequireGateway() error { return s.state.RequireGateway() }

func (s *Session) remoteParts() remote.Session {
	return remote.Session{
		State: s.state, Planner: s.planner, Executor: s.executor, Do: s.do, UnnamedCursors: &s.routines.UnnamedCursors,
		Notify: func(channel, payload string) error { return s.host.Notify(channel, payload) }, TakeNotifications: s.notifications.Take,
		CloseCursors: func() bool {
			open := len(s.portals.named) > 0
			s.portals.closeCursors()
			return open
		},
	}
}

// remoteStatement describes a statement for other nodes. ps may be nil.
func (s *Session) remoteStatement(text string, ps *preparedStatement, c *query.Plan, params []types.Datum) remote.Statement {
	st := remote.Statement{Text: text, Generic: c, Chosen: c, Params: params, HasCursors: s.portals.hasCursors()}
	if ps != nil {
		st.Declared, st.Generic = ps.declared, cmp.Or(ps.compiled, c)
	}
	return st
}

// hasCursors reports whether a portal other than the running one is open, such as a cursor.
func (ps *portals) hasCursors() bool {
	for _, p := range ps.named {
		if !p.executing {
			return true
		}
	}
	return ps.unnamed.open && ps.unnamed.run != nil && !ps.unnamed.executing
}

// explainedStatement returns the statement of an EXPLAIN, or nil if it must run on this node.
func (s *Session) explainedStatement(p *portal, ps *preparedStatement, c *query.Plan, params []types.Datum) *remote.Statement {
	source := p.stmt
	if ps != nil && ps.compiled != nil {
		source = ps.stmt
	} else if e, ok := source.AST.(*ast.Explain); !ok || !bind.Handles(e.Statement) {
		return nil
	}
	if !p.open || !s.remote.Enabled() { // the portal of a routine is not open
		return nil
	}
	st := s.remoteStatement(source.Text, ps, c, params)
	st.Explained = true
	return &st
}

// runRemotely lets other nodes work for a portal. If they have run the whole statement, it sends the result, and done is true. Otherwise
// rest is as in query.OpenOptions. The portal has a plan, or its statement is DO.
func (s *Session) runRemotely(p *portal, rowsMax int64, x execution) (rest *plan.Physical, done bool, err error) {
	if !s.remote.Enabled() || rowsMax != 0 && p.columns != nil || s.recorder.Explains() {
		return nil, false, nil
	}
	var st remote.Statement
	if p.compiled != nil {
		st = s.remoteStatement(p.stmt.Text, p.ps, p.compiled, p.params)
	} else {
		s.state.EnsureTxn()
		st = s.remoteStatement(p.stmt.Text, nil, remote.DoPlan(s.state.Database, p.stmt.Text), nil)
	}
	st.Ends = x.endsTransaction(&s.state.Txn) && s.state.IsFirst() && s.srv.cfg.BeforeCommit.idle() && s.state.Args.BeforeCommit == nil &&
		!s.notifications.Pending()
	out, err := s.remote.Run(&st)
	if !out.Done || err != nil {
		return out.Rest, false, err
	}
	if p.done, p.tag = true, query.PlanTag(st.Chosen.Plan, out.Count, out.Count); st.Chosen.Call {
		p.tag = session.Tag{Name: p.stmt.AST.Tag()}
	}
	if out.Committed {
		s.portals.closeCursors()
		s.block.committed(true, false)
	}
	sink, err := s.beginRows(p.columns, p.formats)
	if err == nil {
		err = s.sendReceived(sink, out.Batches)
	}
	switch {
	case err != nil:
		return nil, true, err
	case out.Committed:
		return nil, true, s.state.Client.Complete(p.tag)
	}
	return nil, true, s.finishStatement(p.tag, x)
}

// runAnywhere is like query.Executor.Run for a portal, but may use other nodes.
func (s *Session) runAnywhere(p *portal, text string, sink exec.Sink) (int64, error) {
	if s.remote.Enabled() && !s.recorder.Explains() {
		st := s.remoteStatement(p.stmt.Text, p.ps, p.compiled, p.params)
		switch out, err := s.remote.Run(&st); {
		case err != nil:
			return 0, err
		case out.Done:
			return out.Count, s.sendReceived(sink, out.Batches)
		case out.Rest != nil:
			return s.executor.Run(&query.Plan{Plan: out.Rest}, p.params, text, sink, query.RunOptions{})
		}
	}
	return s.executor.Run(p.compiled, p.params, text, sink, query.RunOptions{})
}

// sendReceived sends the rows of a statement that another node has finished.
func (s *Session) sendReceived(sink exec.Sink, batches []*types.Batch) error {
	s.state.Txn.Reading = false // no read follows, so BeforeOutput need not settle the snapshot
	for _, b := range batches {
		if err := sink.Rows(b); err != nil {
			return err
		}
	}
	return nil
}
