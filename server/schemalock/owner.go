package schemalock

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

const (
	// drainWait is how long one call waits for the transactions of a node. Then the owner calls again.
	drainWait = 2 * time.Second
	// callSlack is the additional time for such a call.
	callSlack = 3 * time.Second
	// retryPause is the pause before the next call to a node that cannot be reached.
	retryPause = 250 * time.Millisecond
	// checkInterval is the time between two questions to the owner of a schema lock.
	checkInterval = 2 * time.Second
)

// lockRequest is the request of callLock.
type lockRequest struct {
	lockID
	// Siblings has the siblings of the transaction (kv.TxnMeta).
	Siblings []kv.TxnID `json:"siblings,omitempty"`
	NoWait   bool       `json:"no_wait,omitempty"`
}

// lockReply is the reply to callLock.
type lockReply struct {
	// Starting is true if the node does not serve clients yet.
	Starting bool `json:"starting,omitempty"`
	// Drained is true if no transaction on the node uses the table, and none will.
	Drained bool `json:"drained"`
	// Users is the number of transactions that use the table.
	Users int64 `json:"users,omitempty"`
	// Deadlock is set if the transaction with the lock must be aborted to end a deadlock.
	Deadlock *kv.DeadlockError `json:"deadlock,omitempty"`
}

// SchemaLock implements change.Peers.
func (m *Manager) SchemaLock(ctx context.Context, req change.SchemaLockRequest) (func(context.Context), error) {
	if req.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, req.Timeout, errLockTimeout())
		defer cancel()
	}
	id := m.locks.take(&req, m.cfg.Node, m.cfg.Clock.Physical())
	schemaLock := lockRequest{lockID: id, NoWait: req.NoWait}
	if req.Holder != nil {
		schemaLock.Siblings = req.Holder.Siblings
	}
	targets, err := m.CatalogUsers(ctx, m.catalog)
	if err != nil {
		m.locks.forget(id)
		return nil, cmp.Or(context.Cause(ctx), err)
	}
	errs := make([]error, len(targets))
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	for i, to := range targets {
		wg.Go(func() {
			if errs[i] = m.drainedAt(work, to, callLock, schemaLock); errs[i] != nil {
				cancel()
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		// The other calls were cancelled because of the first error.
		if err != nil && !errors.Is(err, context.Canceled) {
			m.liftSoon(id, targets)
			return nil, err
		}
	}
	if err := ctx.Err(); err != nil {
		m.liftSoon(id, targets)
		return nil, context.Cause(ctx)
	}
	return func(ctx context.Context) { m.liftEverywhere(ctx, id, targets) }, nil
}

// liftSoon releases a schema lock of this node in the background.
func (m *Manager) liftSoon(id lockID, targets []keys.NodeID) {
	m.cfg.Spawn(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, drainWait+callSlack)
		defer cancel()
		m.liftEverywhere(ctx, id, targets)
	})
}

// maybeUses reports whether a node that could not be reached may still use the catalog. A node cannot if its catalog lease has
// ended, or if it is not alive and has no catalog lease.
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

// drainID identifies a version of a table.
type drainID struct {
	Table   catalog.ID `json:"table"`
	Version uint32     `json:"version"`
}

// Drain implements change.Peers.
func (m *Manager) Drain(ctx context.Context, table catalog.ID, version uint32) error {
	targets, err := m.CatalogUsers(ctx, m.catalog)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, to := range targets {
		group.Go(func() error { return m.drainedAt(ctx, to, callDrained, drainID{table, version}) })
	}
	return group.Wait()
}

// TakeUp implements change.Peers. It calls Drain, because each node reads the new catalog before it answers such a call. No
// table has the ID 0, so the nodes do not wait for transactions.
func (m *Manager) TakeUp(ctx context.Context) error { return m.Drain(ctx, 0, 0) }

// drainedAt repeats a call to a node until the node answers that no transaction uses the table, or until the node can no longer
// use it.
func (m *Manager) drainedAt(ctx context.Context, to keys.NodeID, name string, id any) error {
	var busy int64
	var failure error
	for {
		reply, err := peer.CallWithin[lockReply](ctx, drainWait+callSlack, m.cfg.Call, to, name, id)
		if deadline, ok := ctx.Deadline(); ok && !time.Now().Before(deadline) {
			<-ctx.Done() // the call can notice the deadline before ctx does, which is no failure of the node
		}
		switch {
		case err == nil && reply.Drained:
			return nil
		case err == nil && reply.Deadlock != nil:
			return reply.Deadlock
		case err == nil && !reply.Starting:
			if f, ok := id.(lockRequest); ok && f.NoWait {
				return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation with OID %d", f.Table)
			}
			busy, failure = reply.Users, nil
			if ctx.Err() == nil {
				continue
			}
		case ctx.Err() == nil:
			// The node does not answer, or it is starting. If it has no catalog lease now, it need not be asked: it will ask this
			// node when it gets one.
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
			return ctx.Err()
		}
		if failure != nil {
			return sqlstate.New(sqlstate.CannotConnectNow, "node %d does not answer", to).
				WithDetail("The schema change has to wait for its transactions: %v.", failure).
				WithHint("Try again when the node has come back, or has been silent for some time.")
		}
		return errLockTimeout().WithDetail("Transactions of node %d kept using the table: %d.", to, busy)
	}
}

func errLockTimeout() *sqlstate.Error {
	return sqlstate.New(sqlstate.LockNotAvailable, "canceling statement due to lock timeout")
}

// liftEverywhere releases a schema lock of this node on the nodes that have it, including those that have started later. A node
// that cannot be reached asks later and learns that the lock was released.
func (m *Manager) liftEverywhere(ctx context.Context, id lockID, targets []keys.NodeID) {
	defer m.locks.forget(id)
	var wg sync.WaitGroup
	for _, to := range m.cfg.AddLive(slices.Clone(targets)) {
		wg.Go(func() {
			if _, err := peer.Call[peer.None](ctx, m.cfg.Call, to, callUnlock, id); err != nil && ctx.Err() == nil && !m.cfg.Silent(to) {
				m.cfg.Logger.Warn("another node was not told of the end of a schema change, so it keeps the table locked until it asks", "other", to, "table", id.Table, "error", err)
			}
		})
	}
	wg.Wait()
}
