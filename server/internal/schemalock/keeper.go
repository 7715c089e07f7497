package schemalock

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
)

// keptLock is this node's copy of a cluster-wide table lock (a schema lock). The lock belongs to a transaction on another node, or to a
// prepared transaction.
type keptLock struct {
	id lockID
	// ctx ends when the lock is released.
	ctx    context.Context
	cancel context.CancelFunc

	mu   sync.Mutex
	lock *catalog.TableLock // nil until the table is locked
}

// tableIn returns catalog.Lockable for the newest version of a relation.
func tableIn(src *lease.Source, id catalog.ID) *catalog.Table {
	return catalog.Lockable(src.Snapshot().ByID(id))
}

// handleLock locks a table on this node, on behalf of a schema change that runs on another node. It then waits until no local transaction
// uses the table in a conflicting mode, but for at most drainWait. If such transactions remain, the reply says so, and the other node
// repeats its request.
func (m *Manager) handleLock(ctx context.Context, req lockRequest) (lockReply, error) {
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	k := m.keep(m.catalog, req.lockID)
	if t := tableIn(m.catalog, req.Table); t == nil || t.Version != req.Version {
		if err := m.catalog.Refresh(ctx); err != nil {
			return lockReply{}, err
		}
	}
	k.lockTable(m.catalog)
	wait := drainWait
	if req.NoWait || req.Pause > 0 {
		wait = min(wait, req.Pause)
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	stop := context.AfterFunc(k.ctx, cancel)
	defer stop()
	w := catalog.Waiter{Txn: req.holder(), Waits: m.cfg.Waits, Yields: req.Yields, Tentative: req.Pause > 0}
	w.Txn.Siblings = req.Siblings
	reply := m.awaitUsers(ctx, catalog.Users{Table: req.Table, From: req.From}, w)
	if k.ctx.Err() != nil {
		return lockReply{}, fmt.Errorf("the schema lock on table %d was released", req.Table)
	}
	return reply, nil
}

// awaitUsers waits until this node's transactions that use a table have ended. The second argument selects the table and the transactions.
// If ctx ends first, the reply says that transactions remain, and the requesting node calls again.
func (m *Manager) awaitUsers(ctx context.Context, users catalog.Users, w catalog.Waiter) lockReply {
	t := tableIn(m.catalog, users.Table)
	if t == nil {
		return lockReply{Drained: true}
	}
	err := t.AwaitUsers(ctx, users, w)
	deadlock, _ := errors.AsType[*kv.DeadlockError](err)
	return lockReply{Drained: err == nil, Now: m.cfg.Clock.Stamp(), Deadlock: deadlock, Yield: errors.Is(err, catalog.ErrBusy)}
}

// lockTable enforces another node's schema lock on this node, by locking the table locally. It does nothing if this node's catalog does not
// contain the table, or if the schema lock has already been released.
func (k *keptLock) lockTable(src *lease.Source) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if t := tableIn(src, k.id.Table); t != nil && k.lock == nil && k.ctx.Err() == nil {
		k.lock = t.Lock(k.id.From, k.id.holder(), nil)
	}
}

// keep records a schema lock of another node. If the lock is new here, keep starts a goroutine that releases it in case the owner dies or
// its release message is lost.
func (m *Manager) keep(src *lease.Source, id lockID) *keptLock {
	k, fresh := m.locks.keep(m.ctx, id)
	if fresh {
		m.cfg.Spawn(func(context.Context) { m.watch(src, k) })
	}
	return k
}

// watch keeps a table from staying locked on this node if a release message is lost. Every checkInterval, it asks the node that runs the
// schema change whether the lock still exists. It unlocks the table if that node has released the lock or is gone. The lock of a prepared
// transaction stays, because such a transaction outlives its node.
func (m *Manager) watch(src *lease.Source, k *keptLock) {
	for {
		_ = kv.Sleep(k.ctx, checkInterval)
		if k.ctx.Err() != nil {
			return
		}
		ctx, cancel := context.WithTimeout(k.ctx, drainWait+callSlack)
		stands, err := false, error(nil)
		if k.id.Owner != 0 {
			if stands, err = peer.Call[bool](ctx, m.cfg.Call, k.id.Owner, callStands, k.id); err != nil {
				stands, err = m.maybeUses(ctx, src, k.id.Owner)
			}
		}
		if err == nil && !stands {
			stands, err = m.isPrepared(ctx, k.id.Txn)
		}
		if err == nil && !stands {
			err = m.lift(ctx, src, k.id, 0)
		}
		cancel()
		if err != nil && k.ctx.Err() == nil {
			m.cfg.Logger.Warn("a table stays locked, because the node that changes its schema does not answer; statements on the table wait", "table", k.id.Table, "owner", k.id.Owner, "error", err)
		}
	}
}

// lift unlocks a table that a schema change on another node has locked here. It first refreshes this node's cached catalog, so that the
// transactions that have waited for the lock see the new schema. heldAt is as for release.
func (m *Manager) lift(ctx context.Context, src *lease.Source, id lockID, heldAt hlc.Timestamp) error {
	if err := src.Refresh(ctx); err != nil {
		return err
	}
	m.release(id, heldAt)
	return nil
}

// release releases a schema lock of another node. This node's catalog snapshot must already contain the schema changes of the transaction
// that held the lock.
//
// heldAt is as in catalog.TableLock.Unlock, or 0 if the owner's clock is unknown. An upper bound on all clocks then replaces it. The refresh of
// the catalog has just advanced this node's clock, so the bound holds even after a suspension.
func (m *Manager) release(id lockID, heldAt hlc.Timestamp) {
	k := m.locks.drop(id)
	if k == nil {
		return
	}
	k.cancel()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.lock != nil {
		k.lock.Unlock(cmp.Or(heldAt, m.cfg.Clock.Now().Add(m.cfg.Clock.Width())))
	}
}

// handleExpect handles the message that another node is about to commit changes of both the catalog and rows. It answers after the clock
// uncertainty has passed, because this node's running statements may see commits until then.
func (m *Manager) handleExpect(ctx context.Context, req lease.Expectation) (lockReply, error) {
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	m.catalog.Expect(req.Txn, req.Deadline)
	return lockReply{Drained: true}, m.settle(ctx)
}

// settle waits until the running statements of this node cannot see a commit that begins afterwards.
func (m *Manager) settle(ctx context.Context) error { return kv.Sleep(ctx, m.cfg.Clock.UncertainFor()) }

// handleTakeUp handles the message that a schema change on another node has committed. It refreshes this node's catalog, and then releases
// all schema locks of this transaction. With req.Settle, it answers after the clock uncertainty has passed (Manager.TakeUp).
func (m *Manager) handleTakeUp(ctx context.Context, req takeUpRequest) (lockReply, error) {
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	if err := m.catalog.RefreshWith(ctx, req.Rows); err != nil {
		return lockReply{}, err
	}
	m.catalog.Forget(req.Txn)
	for _, id := range m.locks.keptFor(req.Txn) {
		m.release(id, 0)
	}
	if !req.Settle {
		return lockReply{Drained: true}, nil
	}
	return lockReply{Drained: true}, m.settle(ctx)
}

func (m *Manager) handleUnlock(ctx context.Context, req unlockRequest) (peer.None, error) {
	if !m.serving.Load() {
		return peer.None{}, nil
	}
	heldAt := hlc.Timestamp(req.HeldAt)
	if m.cfg.Clock.Receive(req.HeldAt) != nil { // the owner's clock is wrong
		heldAt = 0
	}
	return peer.None{}, m.lift(ctx, m.catalog, req.lockID, heldAt)
}

// handleDrained lets another node wait until this node's transactions that use a table have ended. It waits for at most drainWait. Normally
// it first refreshes this node's cached catalog, so that new transactions use the table's latest version. The refresh is unnecessary if the
// request is only about transactions that began before a given time.
func (m *Manager) handleDrained(ctx context.Context, req drainRequest) (lockReply, error) {
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	if req.BeganBy == 0 {
		if err := m.catalog.Refresh(ctx); err != nil {
			return lockReply{}, err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	return m.awaitUsers(ctx, req.Users, m.waiter(req)), nil
}

// Acquired is called when this node has just got its catalog lease, the right to use its cached catalog. Without the lease, the node may
// have missed requests for cluster-wide table locks (schema locks). So Acquired asks all other nodes for the locks that they own, and takes
// these locks on this node. It also copies the commits that they expect (lease.Source.Expect).
//
// Before a node takes such a table lock, it normally waits for its own transactions that use the table. Acquired need not wait. These
// transactions began under the node's previous catalog lease, so they can no longer commit.
func (m *Manager) Acquired(ctx context.Context, src *lease.Source) error {
	users, err := m.CatalogUsers(ctx, src)
	if err != nil {
		return err
	}
	for _, to := range users {
		for {
			running, err := peer.CallWithin[runningChanges](ctx, drainWait, m.cfg.Call, to, callRunning, peer.None{})
			if err == nil {
				for _, id := range running.Locks {
					m.keep(src, id).lockTable(src)
				}
				for _, e := range running.Commits {
					src.Expect(e.Txn, e.Deadline)
				}
				break
			}
			if ctx.Err() != nil {
				return fmt.Errorf("ask node %d for its schema changes: %w; the last attempt failed: %w", to, ctx.Err(), err)
			}
			if uses, useErr := m.maybeUses(ctx, src, to); useErr == nil && !uses {
				break
			}
			_ = kv.Sleep(ctx, retryPause)
		}
	}
	if len(users) > 0 { // a change may have ended between the last refresh and the answer of its node
		if err := src.Refresh(ctx); err != nil {
			return err
		}
	}
	return m.takeUpPrepared(ctx, src)
}

// runningChanges is the reply to callRunning: the schema locks that a node owns, and the commits that it expects.
type runningChanges struct {
	Locks   []lockID            `json:"locks,omitempty"`
	Commits []lease.Expectation `json:"commits,omitempty"`
}

func (m *Manager) handleRunning(context.Context, peer.None) (running runningChanges, err error) {
	if running.Locks = m.locks.owned(); m.serving.Load() {
		running.Commits = m.catalog.Expectations()
	}
	return running, nil
}
