package server

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/raftgroup/health"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/internal/sqllayer"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/observe/audit"
	"github.com/spanlite/spanlite/txn"
)

// upper lets a low layer of the node call a higher layer that opens later. For example, a replica asks the transaction layer whether a
// transaction is still running. But replicas must serve other nodes before this node's transaction layer can open. So each pointer is nil
// until its layer is complete.
type upper struct {
	peers atomic.Pointer[peer.Set]
	kv    atomic.Pointer[kvLayer]
	sql   atomic.Pointer[sqllayer.Layer]
}

// Send implements kv.Sender for the replicas, which send batches to other ranges.
func (u *upper) Send(ctx context.Context, b *kv.Batch) error {
	if c := u.kv.Load(); c != nil {
		return c.Dist.Send(ctx, b)
	}
	return peer.ErrStarting
}

// met adds another node to this node's cached list of the cluster's nodes, as soon as the two have completed their handshake. The argument
// is the other node's description of itself. It implements roster.Config.Met.
func (u *upper) met(rec liveness.Record) {
	if c := u.kv.Load(); c != nil {
		c.Registry.Seed([]liveness.Record{rec})
	}
}

// storeOf returns the store of another node, and what the heartbeats say about the stores. It returns false if either is unknown.
func (u *upper) storeOf(node keys.NodeID) (keys.StoreID, store.Liveness, bool) {
	c := u.kv.Load()
	if c == nil {
		return 0, nil, false
	}
	rec, ok := c.Registry.Node(node)
	return rec.Store, c.Store.Host().Liveness(), ok
}

// silent reports whether this node has received heartbeats from another node in the past, but no longer does.
func (u *upper) silent(node keys.NodeID) bool {
	id, stores, ok := u.storeOf(node)
	return ok && stores.StoreSilent(id)
}

// impaired reports whether another node has announced in its heartbeats that it is unfit to lead ranges, for example because its disk
// hangs.
func (u *upper) impaired(node keys.NodeID) bool {
	id, stores, ok := u.storeOf(node)
	return ok && stores.StoreImpaired(id)
}

// unfit reports whether another node is impaired or sick, but still sends heartbeats. Such a node can keep its catalog lease and serve its
// clients.
func (u *upper) unfit(node keys.NodeID) bool {
	return (u.impaired(node) || u.sickFor(node) > 0) && u.kv.Load().SeemsLive(node)
}

// sickFor returns for how long another node has been judged abnormally slow, or zero.
func (u *upper) sickFor(node keys.NodeID) time.Duration {
	if id, stores, ok := u.storeOf(node); ok {
		if v := stores.Health().Verdict(id); v.State == health.Sick {
			return v.For
		}
	}
	return 0
}

// otherNodes returns the nodes that can forward messages to a node that this node cannot reach.
func (u *upper) otherNodes() []keys.NodeID {
	c := u.kv.Load()
	if c == nil {
		return nil
	}
	return c.Registry.Nodes()
}

// heldLocks returns the row locks that the transactions running on this node hold in the given spans. A new leaseholder asks for them to
// rebuild its lock table.
func (u *upper) heldLocks(spans []keys.Span) []txn.HeldLock {
	l := u.sql.Load()
	if l == nil {
		return nil
	}
	return l.DB.LocksIn(spans)
}

// catalog returns the node's source of catalog snapshots, or nil if the SQL layer is not open yet.
func (u *upper) catalog() *lease.Source {
	if l := u.sql.Load(); l != nil {
		return l.Catalog
	}
	return nil
}

// auditLog returns the audit log, or nil if there is none or the SQL layer is not open yet.
func (u *upper) auditLog() *audit.Log {
	if l := u.sql.Load(); l != nil {
		return l.Audit
	}
	return nil
}
