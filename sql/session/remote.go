package session

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// A remote executor is a session without a client, which runs statements for sessions of other nodes (package remote).

// ErrNeedsGateway ends the statement of a remote executor, so that the gateway runs it. Clients never see it.
var ErrNeedsGateway = sqlstate.New(sqlstate.QueryCanceled, "the statement needs the session on its gateway")

// RequireGateway precedes each use of state that a remote executor lacks, and each effect that it cannot pass on. In a remote executor, it
// cancels the statement, so no exception handler can hide the error. Another session only counts the call, so that it keeps the next
// execution, too.
func (s *State) RequireGateway() error {
	if !s.Args.RemoteExecutor {
		s.Effects.NeededGateway++
		return nil
	}
	s.Ctx.Cancel(ErrNeedsGateway)
	return ErrNeedsGateway
}

// ContinueTxn makes a delegate the transaction of a remote executor. gatewayUses is as in catalog.Locks.Delegate.
func (s *State) ContinueTxn(d *txn.Delegation, gatewayUses []catalog.Use) *txn.Txn {
	t, refuse := &s.Txn, s.RequireGateway
	t.KV = d.Begin(s.Node.DB, txn.Options{Reserve: s.reserveWrites, LocalReplica: s.FastPaths(), PlanCatalog: planCatalog{s}}, refuse)
	t.Block, t.Isolation, t.Statements, t.Queried = BlockOpen, t.KV.Isolation(), 1, true
	t.freshness = freshness{mayRead: true, freshFor: t.Begun} // the gateway has chosen the snapshot
	s.attachCatalog()
	t.Catalog.Locks.Delegate(gatewayUses, refuse)
	return s.EnsureTxn()
}
