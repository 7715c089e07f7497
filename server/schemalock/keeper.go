package schemalock

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
)

// keptLock is a schema lock that another node owns.
type keptLock struct {
	id lockID
	// ctx ends when the lock is released.
	ctx    context.Context
	cancel context.CancelFunc

	mu sync.Mutex // held while tables are being locked
	// tables has the locked versions of the table. There are several if a change of an enum type has created a new version.
	tables []*catalog.Table
	// lock is set for LOCK TABLE. It is the lock on the first of tables, and applies to all.
	lock *catalog.TableLock
}

// handleLock locks a table for another node. It waits for a limited time until no transaction uses the table.
func (m *Manager) handleLock(ctx context.Context, req lockRequest) (lockReply, error) {
	id := req.lockID
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	if err := m.catalog.Refresh(ctx); err != nil {
		return lockReply{}, err
	}
	k := m.keep(m.catalog, id)
	wait := drainWait
	if req.NoWait {
		wait = 0
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	stop := context.AfterFunc(k.ctx, cancel)
	defer stop()
	holder := id.holder()
	holder.Siblings = req.Siblings
	var reply lockReply
	others := func() []kv.TxnMeta { return m.cfg.Waits.Users(id.Table, id.From) }
	err := m.cfg.Waits.Await(ctx, &holder, id.Table, others, func(ctx context.Context) (err error) {
		reply, err = m.lockFor(ctx, k)
		if err == nil && !reply.Drained {
			err = context.Cause(ctx)
		}
		return err
	})
	if deadlock, ok := errors.AsType[*kv.DeadlockError](err); ok {
		return lockReply{Deadlock: deadlock}, nil
	}
	if ctx.Err() != nil && k.ctx.Err() == nil {
		err = nil // not an error, because the owner calls again
	}
	return reply, err
}

// lockFor locks a table for another node. It waits until no transaction uses the table or ctx ends.
func (m *Manager) lockFor(ctx context.Context, k *keptLock) (lockReply, error) {
	id := &k.id
	for {
		t, _ := m.catalog.Snapshot().ByID(id.Table).(*catalog.Table)
		if t == nil {
			return lockReply{Drained: true}, nil
		}
		if id.Lock {
			k.lockVersion(t)
			if t.AwaitUsers(ctx, nil, id.From) != nil {
				return lockReply{Users: t.Users()}, k.lifted()
			}
			return lockReply{Drained: k.ctx.Err() == nil}, k.lifted()
		}
		if !k.lockVersion(t) {
			if m.catalog.AwaitUsable(ctx, t) != nil {
				return lockReply{Users: t.Users()}, k.lifted()
			}
			continue
		}
		if t.AwaitDrained(ctx, nil) != nil {
			return lockReply{Users: t.Users()}, k.lifted()
		}
		if m.catalog.Snapshot().ByID(id.Table) == catalog.Descriptor(t) {
			return lockReply{Drained: k.ctx.Err() == nil}, k.lifted()
		}
	}
}

// lockVersion locks a version of the table. It reports whether k has the lock.
func (k *keptLock) lockVersion(t *catalog.Table) bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	if slices.Contains(k.tables, t) {
		return true
	}
	if k.id.Lock {
		if k.lock == nil && k.ctx.Err() == nil {
			k.lock = t.Lock(k.id.From, k.id.holder(), nil)
			k.tables = append(k.tables, t)
		}
		return true
	}
	if k.ctx.Err() != nil || !t.SchemaLockFor(k.id.holder()) {
		return false
	}
	k.tables = append(k.tables, t)
	return true
}

// lifted returns an error if the schema lock was released.
func (k *keptLock) lifted() error {
	if k.ctx.Err() != nil {
		return fmt.Errorf("the schema lock on table %d was released", k.id.Table)
	}
	return nil
}

// keep stores a schema lock of another node, and watches it until it is released.
func (m *Manager) keep(src *lease.Source, id lockID) *keptLock {
	k, fresh := m.locks.keep(m.ctx, id)
	if fresh {
		m.cfg.Spawn(func(context.Context) { m.watch(src, k) })
	}
	return k
}

// watch releases a schema lock if its owner is gone or no longer knows it.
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
			err = m.lift(ctx, src, k.id)
		}
		cancel()
		if err != nil && k.ctx.Err() == nil {
			m.cfg.Logger.Warn("a table stays locked, because the node that changes its schema does not answer; statements on the table wait", "table", k.id.Table, "owner", k.id.Owner, "error", err)
		}
	}
}

// lift reads the new catalog and then releases a schema lock of another node.
func (m *Manager) lift(ctx context.Context, src *lease.Source, id lockID) error {
	if err := src.Refresh(ctx); err != nil {
		return err
	}
	k := m.locks.drop(id)
	if k == nil {
		return nil
	}
	k.cancel()
	k.mu.Lock()
	for _, t := range k.tables {
		if k.lock != nil {
			t.Unlock(k.lock)
		} else {
			t.SchemaUnlock()
		}
	}
	k.mu.Unlock()
	src.SchemaLockEnded()
	return nil
}

func (m *Manager) handleUnlock(ctx context.Context, id lockID) (peer.None, error) {
	if !m.serving.Load() {
		return peer.None{}, nil
	}
	return peer.None{}, m.lift(ctx, m.catalog, id)
}

// handleDrained updates the catalog snapshot. Then it waits for a limited time until no transaction uses an earlier version of a
// table.
func (m *Manager) handleDrained(ctx context.Context, id drainID) (lockReply, error) {
	if !m.serving.Load() {
		return lockReply{Starting: true}, nil
	}
	if err := m.catalog.Refresh(ctx); err != nil {
		return lockReply{}, err
	}
	t, _ := m.catalog.Snapshot().ByID(id.Table).(*catalog.Table)
	if t == nil {
		return lockReply{Drained: true}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, drainWait)
	defer cancel()
	return lockReply{Drained: t.AwaitPredecessors(ctx, id.Version) == nil}, nil
}

// Acquired takes the schema locks that other nodes own. It is called when the node has just got its catalog lease. It
// does not wait for earlier transactions, because they cannot commit any more.
func (m *Manager) Acquired(ctx context.Context, src *lease.Source) error {
	users, err := m.CatalogUsers(ctx, src)
	if err != nil {
		return err
	}
	for _, to := range users {
		for {
			ids, err := peer.CallWithin[[]lockID](ctx, drainWait, m.cfg.Call, to, callOwned, peer.None{})
			if err == nil {
				for _, id := range ids {
					if err := m.takeUp(ctx, src, id); err != nil {
						return err
					}
				}
				break
			}
			if ctx.Err() != nil {
				return fmt.Errorf("ask node %d for its schema changes: %w", to, err)
			}
			if uses, useErr := m.maybeUses(ctx, src, to); useErr == nil && !uses {
				break
			}
			_ = kv.Sleep(ctx, retryPause)
		}
	}
	return m.takeUpPrepared(ctx, src)
}

func (m *Manager) takeUp(ctx context.Context, src *lease.Source, id lockID) error {
	k := m.keep(src, id)
	for {
		t, _ := src.Snapshot().ByID(id.Table).(*catalog.Table)
		if t == nil || k.lockVersion(t) || k.ctx.Err() != nil {
			return nil
		}
		if err := src.AwaitUsable(ctx, t); err != nil {
			return err
		}
	}
}
