package schemalock

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// drainWait is how long a node waits for its conflicting transactions to end before it answers a lock request. If they remain, the
	// owner of the lock sends the request again.
	drainWait = 2 * time.Second
	// callSlack is added to drainWait to get the timeout of a lock request, so that the reply has time to arrive.
	callSlack = 3 * time.Second
	// retryPause is the pause before the next call to a node that cannot be reached.
	retryPause = 250 * time.Millisecond
	// checkInterval is how often a node asks the owner of a schema lock whether the lock still exists.
	checkInterval = 2 * time.Second
)

// lockRequest is the request of callLock.
type lockRequest struct {
	lockID
	// Version is the newest version of the table's descriptor, so that the receiver can tell whether its catalog is out of date. The
	// version cannot change, because the sender has locked the descriptor.
	Version uint32 `json:"version,omitempty"`
	// Siblings lists the other transactions of the same session, for deadlock detection (kv.TxnMeta.Siblings).
	Siblings []kv.TxnID `json:"siblings,omitempty"`
	NoWait   bool       `json:"no_wait,omitempty"`
	// Pause and Yields are as in change.SchemaLockRequest.
	Pause  time.Duration `json:"pause,omitempty"`
	Yields bool          `json:"yields,omitempty"`
}

// lockReply is the reply to callLock.
type lockReply struct {
	// Starting is true if the node does not serve clients yet.
	Starting bool `json:"starting,omitempty"`
	// Drained is true if the transactions for which the caller waits have ended.
	Drained bool `json:"drained"`
	// Now is the node's clock after these transactions have ended, or 0. Calls carry no clock of their own, and the grant of a lock must have a
	// later timestamp than the uses before it (catalog.Locks.AdoptUses).
	Now hlc.Stamp `json:"now,omitempty"`
	// Yield is true if the table lock is part of a deadlock that can be resolved without an abort. The requesting node must then release
	// the lock, let the blocked transactions proceed, and request it again.
	Yield bool `json:"yield,omitempty"`
	// Deadlock is set if the transaction with the lock must be aborted to end a deadlock.
	Deadlock *kv.DeadlockError `json:"deadlock,omitempty"`
}

// SchemaLock implements change.Peers.
func (m *Manager) SchemaLock(ctx context.Context, req change.SchemaLockRequest) (func(context.Context), error) {
	id := m.locks.take(&req, m.cfg.Node, m.cfg.Clock.Physical())
	request := lockRequest{lockID: id, Siblings: req.Holder.Siblings, NoWait: req.NoWait, Pause: req.Pause, Yields: req.Yields}
	if t := tableIn(m.catalog, req.Table); t != nil {
		request.Version = t.Version
	}
	began := time.Now()
	givesUp := func() bool { return req.NoWait || req.Pause > 0 && time.Since(began) >= req.Pause }
	targets, err := m.atAllUsers(ctx, req, func(ctx context.Context, to keys.NodeID) error {
		return m.drainedAt(ctx, to, req.Table, callLock, request, givesUp)
	})
	return func(ctx context.Context) { m.liftEverywhere(ctx, id, targets) }, err
}

// atAllUsers calls f concurrently for each other node that may be running statements with its cached catalog, and returns these nodes. They
// are the live nodes, plus the nodes that seem dead but whose catalog lease has not expired. To save time, the calls for the live nodes
// start while the list of leases is still being read. All calls run through req.AwaitAll.
func (m *Manager) atAllUsers(ctx context.Context, req change.SchemaLockRequest, f func(context.Context, keys.NodeID) error) ([]keys.NodeID, error) {
	calls := func(nodes []keys.NodeID) (waits []func(context.Context) error) {
		for _, to := range nodes {
			waits = append(waits, func(ctx context.Context) error { return f(ctx, to) })
		}
		return waits
	}
	live := m.cfg.AddLive(nil)
	var others []keys.NodeID
	err := req.AwaitAll(ctx, append(calls(live), func(ctx context.Context) error {
		users, err := m.CatalogUsers(ctx, m.catalog)
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
		others = slices.DeleteFunc(users, func(n keys.NodeID) bool { return slices.Contains(live, n) })
		return req.AwaitAll(ctx, calls(others)...)
	})...)
	return append(live, others...), err
}

// maybeUses reports whether an unreachable node may still use its cached catalog, so that a schema change must wait for it. The result is
// false if the node's catalog lease has ended, or if the node is not alive and has no catalog lease.
func (m *Manager) maybeUses(ctx context.Context, src *lease.Source, node keys.NodeID) (bool, error) {
	if ended, err := src.Ended(ctx, node); ended || err != nil {
		return false, err
	}
	users, err := m.CatalogUsers(ctx, src)
	return slices.Contains(users, node), err
}

func (m *Manager) hasLease(ctx context.Context, node keys.NodeID) (bool, error) {
	holders, err := m.catalog.Holders(ctx)
	return slices.ContainsFunc(holders, func(h lease.Holder) bool { return h.Node == node }), err
}

// drainRequest asks a node to wait until some of its transactions have ended. Two RPCs use it. callDrained waits for the transactions that
// use a table. callWriters waits for the transactions that write in a database, and passes the database's ID in the field Table.
type drainRequest struct {
	catalog.Users
	// Serializable selects which transactions of the database the receiver waits for, in the RPC callWriters. If it is true, the receiver
	// waits for older SERIALIZABLE transactions that may write (Config.Serializable). If it is false, it waits for the transactions whose
	// changes a new replication slot would miss (Config.Writers).
	Serializable bool `json:"serializable,omitempty"`
	// The remaining fields identify the transaction on whose behalf the node waits, for deadlock detection. Txn is zero if background work
	// is waiting.
	Txn      kv.TxnID      `json:"txn"`
	Began    hlc.Timestamp `json:"began"`
	Gateway  keys.NodeID   `json:"gateway"`
	Siblings []kv.TxnID    `json:"siblings,omitempty"`
	Yields   bool          `json:"yields,omitempty"`
}

func (m *Manager) drainRequest(users catalog.Users, w catalog.Waiter) drainRequest {
	return drainRequest{Users: users, Txn: w.Txn.ID, Began: w.Txn.StartTS, Gateway: m.cfg.Node, Siblings: w.Txn.Siblings, Yields: w.Yields}
}

// waiter returns the transaction on whose behalf req waits, in the form that the deadlock detector needs.
func (m *Manager) waiter(req drainRequest) catalog.Waiter {
	txn := kv.TxnMeta{ID: req.Txn, StartTS: req.Began, GatewayNode: req.Gateway, Siblings: req.Siblings}
	return catalog.Waiter{Txn: txn, Waits: m.cfg.Waits, Yields: req.Yields}
}

// Drain implements change.Peers.
func (m *Manager) Drain(ctx context.Context, users catalog.Users, w catalog.Waiter) error {
	request := m.drainRequest(users, w)
	_, err := m.atAllUsers(ctx, change.SchemaLockRequest{}, func(ctx context.Context, to keys.NodeID) error {
		return m.drainedAt(ctx, to, users.Table, callDrained, request, func() bool { return false })
	})
	return err
}

// Expect implements change.Peers.
func (m *Manager) Expect(ctx context.Context, id kv.TxnID, deadline hlc.Timestamp) error {
	_, err := m.atAllUsers(ctx, change.SchemaLockRequest{}, func(ctx context.Context, to keys.NodeID) error {
		return m.drainedAt(ctx, to, 0, callExpect, lease.Expectation{Txn: id, Deadline: deadline}, func() bool { return false })
	})
	return err
}

// takeUpRequest is the request of callTakeUp.
type takeUpRequest struct {
	Txn  kv.TxnID                   `json:"txn"`
	Rows map[catalog.ID]catalog.Row `json:"rows,omitempty"`
	// Settle is as in change.Peers.TakeUp.
	Settle bool `json:"settle,omitempty"`
}

// TakeUp implements change.Peers.
//
// A statement that has begun just before its node got a REVOKE can still see commits until the end of its uncertainty interval. If the client
// wrote a secret at once after the REVOKE, that statement could read it. So with settle, each node first lets its clock uncertainty pass.
func (m *Manager) TakeUp(ctx context.Context, committed kv.TxnID, rows map[catalog.ID]catalog.Row, settle bool) error {
	certain := time.Now().Add(m.cfg.Clock.UncertainFor())
	_, err := m.atAllUsers(ctx, change.SchemaLockRequest{}, func(ctx context.Context, to keys.NodeID) error {
		return m.drainedAt(ctx, to, 0, callTakeUp, takeUpRequest{committed, rows, settle}, func() bool { return false })
	})
	if err != nil {
		return err
	}
	m.locks.disown(committed)
	if left := time.Until(certain); settle && left > 0 && !m.cfg.Clock.Alone() {
		return kv.Sleep(ctx, left)
	}
	return nil
}

// drainedAt waits until the transactions on another node that conflict with a schema change have ended. It repeats an RPC until the node
// confirms this. It also succeeds if the node has lost its catalog lease. It returns catalog.ErrBusy if conflicting transactions remain and
// the callback givesUp returns true.
func (m *Manager) drainedAt(ctx context.Context, to keys.NodeID, table catalog.ID, name string, request any, givesUp func() bool) error {
	var failure error
	for {
		reply, err := peer.CallWithin[lockReply](ctx, drainWait+callSlack, m.cfg.Call, to, name, request)
		if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
			<-ctx.Done() // the call can notice the deadline before ctx does, which is no failure of the node
		}
		if err == nil && reply.Now != 0 {
			err = m.cfg.Clock.Receive(reply.Now)
		}
		switch {
		case err == nil && reply.Drained:
			return nil
		case err == nil && reply.Deadlock != nil:
			return reply.Deadlock
		case err == nil && !reply.Starting:
			if reply.Yield || givesUp() {
				return catalog.ErrBusy
			}
			failure = nil
			if ctx.Err() == nil {
				continue
			}
		case ctx.Err() == nil:
			// The other node does not answer, or it is starting. The schema change may skip that node if it holds no catalog lease, because
			// a node cannot use any table without this lease. The node cannot miss the table lock later either: when it gets a lease, it
			// first asks this node for its locks (Manager.Acquired).
			uses, useErr := m.maybeUses(ctx, m.catalog, to)
			if err == nil {
				err = peer.ErrStarting
				uses, useErr = m.hasLease(ctx, to)
			}
			if useErr == nil && !uses {
				return nil
			}
			failure = err
			_ = kv.Sleep(ctx, retryPause)
			if ctx.Err() == nil {
				continue
			}
		}
		if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
			return context.Cause(ctx)
		}
		if failure != nil {
			return sqlstate.New(sqlstate.CannotConnectNow, "node %d does not answer", to).
				WithDetail("The schema change has to wait for its transactions: %v.", failure).
				WithHint("Try again when the node has come back, or has been silent for some time.")
		}
		return catalog.LockTimeout(table)
	}
}

// unlockRequest is the request of callUnlock.
type unlockRequest struct {
	lockID
	// HeldAt is a reading of the owner's clock from just before the release began on the other nodes (catalog.TableLock.Unlock).
	HeldAt hlc.Stamp `json:"held_at"`
}

// liftEverywhere releases a cluster-wide table lock that a schema change on this node has taken. It sends the release to the given nodes,
// which were asked to lock the table. It also sends the release to all other live nodes, because a node that has started in the meantime
// has copied the lock. A node that misses the message learns of the release when it next polls this node.
func (m *Manager) liftEverywhere(ctx context.Context, id lockID, targets []keys.NodeID) {
	if !m.locks.owns(id) {
		return // TakeUp has released it
	}
	defer m.locks.forget(id)
	request := unlockRequest{id, m.cfg.Clock.Stamp()}
	var wg sync.WaitGroup
	for _, to := range m.cfg.AddLive(slices.Clone(targets)) {
		wg.Go(func() {
			if _, err := peer.Call[peer.None](ctx, m.cfg.Call, to, callUnlock, request); err != nil && ctx.Err() == nil && !m.cfg.Silent(to) {
				m.cfg.Logger.Warn("another node was not told of the end of a schema change, so it keeps the table locked until it asks", "other", to, "table", id.Table, "error", err)
			}
		})
	}
	wg.Wait()
}
