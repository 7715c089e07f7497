package server

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// This file implements schema locks on all nodes. A schema lock prevents transactions on all nodes from using the table that a
// schema change modifies.
//
// The node that runs the schema change is the owner of the lock. The owner first records the lock in its own memory. Then it
// requests the lock from each node that is alive or has a catalog lease. A node that gets a catalog lease later asks all others
// for the locks that they own. It does so after its lease is visible, so one of the two nodes always sees the other.
//
// The owner releases the lock. If this fails, a node that still has the lock asks the owner every schemaLockCheck whether the
// lock still exists. The node also releases the lock when the owner's catalog lease has expired, because the owner can no longer
// commit then (lease.Source.Check).
//
// If the transaction is prepared, its schema locks have no owner. All nodes keep them until the transaction is decided, including
// nodes that start later (preparedschemalocks.go).

const (
	// schemaLockWait is how long one call waits for the transactions of a node. Then the owner calls again.
	schemaLockWait = 2 * time.Second
	// schemaLockCallSlack is the additional time for such a call.
	schemaLockCallSlack = 3 * time.Second
	// schemaLockRetry is the pause before the next call to a node that cannot be reached.
	schemaLockRetry = 250 * time.Millisecond
	// schemaLockCheck is the time between two questions to the owner of a schema lock.
	schemaLockCheck = 2 * time.Second
)

// schemaLockID identifies a schema lock. A table can have several, and the ids of an owner stay unique after its restart.
type schemaLockID struct {
	Table catalog.ID `json:"table"`
	// Owner is the node that runs the schema change, or 0 if the transaction is prepared.
	Owner keys.NodeID `json:"owner"`
	// Since is the time at which the owner created its first schema lock, as Unix time in µs. Seq counts its schema locks since
	// then.
	Since int64  `json:"since"`
	Seq   uint64 `json:"seq"`
	// Txn is the id of the transaction that holds the lock, and Began its start timestamp.
	Txn   kv.TxnID      `json:"txn"`
	Began hlc.Timestamp `json:"began"`
	// Lock is true for LOCK TABLE. Such a lock only blocks uses in the mode From or a stronger one.
	Lock bool            `json:"lock,omitempty"`
	From catalog.UseMode `json:"from,omitempty"`
}

// holder returns the transaction that holds the lock.
func (id *schemaLockID) holder() kv.TxnMeta {
	return kv.TxnMeta{ID: id.Txn, StartTS: id.Began, GatewayNode: id.Owner}
}

// schemaLockCall is the request of callSchemaLock.
type schemaLockCall struct {
	schemaLockID
	// Siblings has the siblings of the transaction (kv.TxnMeta).
	Siblings []kv.TxnID `json:"siblings,omitempty"`
	NoWait   bool       `json:"no_wait,omitempty"`
}

// schemaLockReply is the reply to callSchemaLock.
type schemaLockReply struct {
	// Starting is true if the node does not serve clients yet.
	Starting bool `json:"starting,omitempty"`
	// Drained is true if no transaction on the node uses the table, and none will.
	Drained bool `json:"drained"`
	// Users is the number of transactions that use the table.
	Users int64 `json:"users,omitempty"`
	// Deadlock is set if the transaction with the lock must be aborted to end a deadlock.
	Deadlock *kv.DeadlockError `json:"deadlock,omitempty"`
}

// schemaLocks has the schema locks that this node owns, and those that it keeps for other nodes. The zero value is empty.
type schemaLocks struct {
	mu    sync.Mutex
	since int64 // value of schemaLockID.Since for this node
	seq   uint64
	own   map[schemaLockID]struct{}
	kept  map[schemaLockID]*keptSchemaLock
}

// keptSchemaLock is a schema lock that another node owns.
type keptSchemaLock struct {
	id schemaLockID
	// ctx ends when the lock is released.
	ctx    context.Context
	cancel context.CancelFunc

	mu sync.Mutex // held while tables are being locked
	// tables has the locked versions of the table. There are several if a change of an enum type has created a new version.
	tables []*catalog.Table
	// lock is set for LOCK TABLE. It is the lock on the first of tables, and applies to all.
	lock *catalog.TableLock
}

// take creates a schema lock that this node owns. now is the physical time.
func (f *schemaLocks) take(req *schemachange.SchemaLockRequest, owner keys.NodeID, now int64) schemaLockID {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.own == nil {
		f.own, f.since = make(map[schemaLockID]struct{}), now
	}
	f.seq++
	id := schemaLockID{Table: req.Table, Owner: owner, Since: f.since, Seq: f.seq, Lock: req.Lock, From: req.From}
	if req.Holder != nil {
		id.Txn, id.Began = req.Holder.ID, req.Holder.StartTS
	}
	f.own[id] = struct{}{}
	return id
}

func (f *schemaLocks) forget(id schemaLockID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	delete(f.own, id)
}

func (f *schemaLocks) owns(id schemaLockID) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	_, ok := f.own[id]
	return ok
}

func (f *schemaLocks) owned() []schemaLockID {
	f.mu.Lock()
	defer f.mu.Unlock()
	ids := make([]schemaLockID, 0, len(f.own))
	for id := range f.own {
		ids = append(ids, id)
	}
	return ids
}

// keep returns a schema lock of another node. fresh is true if it is new.
func (f *schemaLocks) keep(ctx context.Context, id schemaLockID) (k *keptSchemaLock, fresh bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if k = f.kept[id]; k != nil {
		return k, false
	}
	k = &keptSchemaLock{id: id}
	k.ctx, k.cancel = context.WithCancel(ctx)
	if f.kept == nil {
		f.kept = make(map[schemaLockID]*keptSchemaLock)
	}
	f.kept[id] = k
	return k, true
}

// drop removes a schema lock of another node and returns it, or nil if there is none.
func (f *schemaLocks) drop(id schemaLockID) *keptSchemaLock {
	f.mu.Lock()
	defer f.mu.Unlock()
	k := f.kept[id]
	delete(f.kept, id)
	return k
}

// schemaLockPeers implements schemachange.Peers.
type schemaLockPeers Node

var _ schemachange.Peers = (*schemaLockPeers)(nil)

// SchemaLock implements schemachange.Peers.
func (p *schemaLockPeers) SchemaLock(ctx context.Context, req schemachange.SchemaLockRequest) (func(context.Context), error) {
	n := (*Node)(p)
	if req.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, req.Timeout)
		defer cancel()
	}
	id := n.schemaLocks.take(&req, n.identity.Node, n.clock.Physical())
	schemaLock := schemaLockCall{schemaLockID: id, NoWait: req.NoWait}
	if req.Holder != nil {
		schemaLock.Siblings = req.Holder.Siblings
	}
	targets, err := n.catalogUsers(ctx, n.catalog)
	if err != nil {
		n.schemaLocks.forget(id)
		return nil, err
	}
	errs := make([]error, len(targets))
	work, cancel := context.WithCancel(ctx)
	defer cancel()
	var wg sync.WaitGroup
	for i, to := range targets {
		wg.Go(func() {
			if errs[i] = n.drainedAt(work, to, callSchemaLock, schemaLock); errs[i] != nil {
				cancel()
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		// The other calls were cancelled because of the first error.
		if err != nil && !errors.Is(err, context.Canceled) {
			n.liftSoon(id, targets)
			return nil, err
		}
	}
	if err := ctx.Err(); err != nil {
		n.liftSoon(id, targets)
		return nil, context.Cause(ctx)
	}
	return func(ctx context.Context) { n.liftEverywhere(ctx, id, targets) }, nil
}

// liftSoon releases a schema lock of this node in the background.
func (n *Node) liftSoon(id schemaLockID, targets []keys.NodeID) {
	n.spawn(func(ctx context.Context) {
		ctx, cancel := context.WithTimeout(ctx, schemaLockWait+schemaLockCallSlack)
		defer cancel()
		n.liftEverywhere(ctx, id, targets)
	})
}

// catalogUsers returns the other nodes that may use the catalog: those that are alive and those with a catalog lease.
func (n *Node) catalogUsers(ctx context.Context, src *lease.Source) ([]keys.NodeID, error) {
	holders, err := src.Holders(ctx)
	if err != nil {
		return nil, err
	}
	var out []keys.NodeID
	for _, h := range holders {
		if h.Node != n.identity.Node {
			out = append(out, h.Node)
		}
	}
	return n.addLive(out), nil
}

// addLive adds the other live nodes to a list.
func (n *Node) addLive(out []keys.NodeID) []keys.NodeID {
	for _, s := range n.registry.Snapshot() {
		if s.Node != n.identity.Node && s.Alive && s.State != liveness.Decommissioned && !slices.Contains(out, s.Node) {
			out = append(out, s.Node)
		}
	}
	return out
}

// maybeUses reports whether a node that could not be reached may still use the catalog. A node cannot if its catalog lease has
// ended, or if it is not alive and has no catalog lease.
func (n *Node) maybeUses(ctx context.Context, src *lease.Source, node keys.NodeID) (bool, error) {
	if ended, err := src.Ended(ctx, node); ended || err != nil {
		return false, err
	}
	users, err := n.catalogUsers(ctx, src)
	return slices.Contains(users, node), err
}

func (n *Node) hasLease(ctx context.Context, node keys.NodeID) (bool, error) {
	holders, err := n.catalog.Holders(ctx)
	return slices.ContainsFunc(holders, func(h lease.Holder) bool { return h.Node == node }), err
}

// drainID identifies a version of a table.
type drainID struct {
	Table   catalog.ID `json:"table"`
	Version uint32     `json:"version"`
}

// Drain implements schemachange.Peers.
func (p *schemaLockPeers) Drain(ctx context.Context, table catalog.ID, version uint32) error {
	n := (*Node)(p)
	targets, err := n.catalogUsers(ctx, n.catalog)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for _, to := range targets {
		group.Go(func() error { return n.drainedAt(ctx, to, callDrained, drainID{table, version}) })
	}
	return group.Wait()
}

// TakeUp implements schemachange.Peers. It calls Drain, because each node reads the new catalog before it answers such a call. No
// table has the ID 0, so the nodes do not wait for transactions.
func (p *schemaLockPeers) TakeUp(ctx context.Context) error { return p.Drain(ctx, 0, 0) }

// handleDrained updates the catalog snapshot. Then it waits for a limited time until no transaction uses an earlier version of a
// table.
func (n *Node) handleDrained(ctx context.Context, id drainID) (schemaLockReply, error) {
	if n.stage.Load() < stageSQL {
		return schemaLockReply{Starting: true}, nil
	}
	if err := n.catalog.Refresh(ctx); err != nil {
		return schemaLockReply{}, err
	}
	t, _ := n.catalog.Snapshot().ByID(id.Table).(*catalog.Table)
	if t == nil {
		return schemaLockReply{Drained: true}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, schemaLockWait)
	defer cancel()
	return schemaLockReply{Drained: t.AwaitPredecessors(ctx, id.Version) == nil}, nil
}

// drainedAt repeats a call to a node until the node answers that no transaction uses the table, or until the node can no longer
// use it.
func (n *Node) drainedAt(ctx context.Context, to keys.NodeID, name string, id any) error {
	var busy int64
	var failure error
	for {
		callCtx, cancel := context.WithTimeout(ctx, schemaLockWait+schemaLockCallSlack)
		reply, err := call[schemaLockReply](callCtx, n.dialer, to, name, id)
		cancel()
		switch {
		case err == nil && reply.Drained:
			return nil
		case err == nil && reply.Deadlock != nil:
			return reply.Deadlock
		case err == nil && !reply.Starting:
			if f, ok := id.(schemaLockCall); ok && f.NoWait {
				return sqlstate.New(sqlstate.LockNotAvailable, "could not obtain lock on relation with OID %d", f.Table)
			}
			busy, failure = reply.Users, nil
			if ctx.Err() == nil {
				continue
			}
		case ctx.Err() == nil:
			// The node does not answer, or it is starting. If it has no catalog lease now, it need not be asked: it will ask this
			// node when it gets one.
			uses, useErr := n.maybeUses(ctx, n.catalog, to)
			if err == nil {
				err = errStarting
				uses, useErr = n.hasLease(ctx, to)
			}
			if useErr == nil && !uses {
				return nil
			}
			failure = err
			_ = kv.Sleep(ctx, schemaLockRetry)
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
		return sqlstate.New(sqlstate.LockNotAvailable, "canceling statement due to lock timeout").
			WithDetail("Transactions of node %d kept using the table: %d.", to, busy)
	}
}

// liftEverywhere releases a schema lock of this node on the nodes that have it, including those that have started later. A node
// that cannot be reached asks later and learns that the lock was released.
func (n *Node) liftEverywhere(ctx context.Context, id schemaLockID, targets []keys.NodeID) {
	defer n.schemaLocks.forget(id)
	var wg sync.WaitGroup
	for _, to := range n.addLive(slices.Clone(targets)) {
		wg.Go(func() {
			if _, err := call[none](ctx, n.dialer, to, callSchemaUnlock, id); err != nil && ctx.Err() == nil && !n.silent(to) {
				n.log.Warn("another node was not told of the end of a schema change, so it keeps the table locked until it asks", "other", to, "table", id.Table, "error", err)
			}
		})
	}
	wg.Wait()
}

// handleSchemaLock locks a table for another node. It waits for a limited time until no transaction uses the table.
func (n *Node) handleSchemaLock(ctx context.Context, req schemaLockCall) (schemaLockReply, error) {
	id := req.schemaLockID
	if n.stage.Load() < stageSQL {
		return schemaLockReply{Starting: true}, nil
	}
	if err := n.catalog.Refresh(ctx); err != nil {
		return schemaLockReply{}, err
	}
	k := n.keepSchemaLock(n.catalog, id)
	wait := schemaLockWait
	if req.NoWait {
		wait = 0
	}
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	stop := context.AfterFunc(k.ctx, cancel)
	defer stop()
	holder := id.holder()
	holder.Siblings = req.Siblings
	var reply schemaLockReply
	others := func() []kv.TxnMeta { return n.sql.TableUsers(id.Table, id.From) }
	err := (*tableWaits)(n).Await(ctx, &holder, id.Table, others, func(ctx context.Context) (err error) {
		reply, err = n.schemaLockFor(ctx, k)
		if err == nil && !reply.Drained {
			err = context.Cause(ctx)
		}
		return err
	})
	if deadlock, ok := errors.AsType[*kv.DeadlockError](err); ok {
		return schemaLockReply{Deadlock: deadlock}, nil
	}
	if ctx.Err() != nil && k.ctx.Err() == nil {
		err = nil // not an error, because the owner calls again
	}
	return reply, err
}

// schemaLockFor locks a table for another node. It waits until no transaction uses the table or ctx ends.
func (n *Node) schemaLockFor(ctx context.Context, k *keptSchemaLock) (schemaLockReply, error) {
	id := &k.id
	for {
		t, _ := n.catalog.Snapshot().ByID(id.Table).(*catalog.Table)
		if t == nil {
			return schemaLockReply{Drained: true}, nil
		}
		if id.Lock {
			k.schemaLock(t)
			if t.AwaitUsers(ctx, nil, id.From) != nil {
				return schemaLockReply{Users: t.Users()}, k.lifted()
			}
			return schemaLockReply{Drained: k.ctx.Err() == nil}, k.lifted()
		}
		if !k.schemaLock(t) {
			if n.catalog.AwaitUsable(ctx, t) != nil {
				return schemaLockReply{Users: t.Users()}, k.lifted()
			}
			continue
		}
		if t.AwaitDrained(ctx, nil) != nil {
			return schemaLockReply{Users: t.Users()}, k.lifted()
		}
		if n.catalog.Snapshot().ByID(id.Table) == catalog.Descriptor(t) {
			return schemaLockReply{Drained: k.ctx.Err() == nil}, k.lifted()
		}
	}
}

// schemaLock locks a version of the table. It reports whether k has the lock.
func (k *keptSchemaLock) schemaLock(t *catalog.Table) bool {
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
func (k *keptSchemaLock) lifted() error {
	if k.ctx.Err() != nil {
		return fmt.Errorf("the schema lock on table %d was released", k.id.Table)
	}
	return nil
}

// keepSchemaLock stores a schema lock of another node, and watches it until it is released.
func (n *Node) keepSchemaLock(src *lease.Source, id schemaLockID) *keptSchemaLock {
	k, fresh := n.schemaLocks.keep(n.ctx, id)
	if fresh {
		n.spawn(func(context.Context) { n.watchSchemaLock(src, k) })
	}
	return k
}

// watchSchemaLock releases a schema lock if its owner is gone or no longer knows it.
func (n *Node) watchSchemaLock(src *lease.Source, k *keptSchemaLock) {
	for {
		_ = kv.Sleep(k.ctx, schemaLockCheck)
		if k.ctx.Err() != nil {
			return
		}
		ctx, cancel := context.WithTimeout(k.ctx, schemaLockWait+schemaLockCallSlack)
		stands, err := false, error(nil)
		if k.id.Owner != 0 {
			if stands, err = call[bool](ctx, n.dialer, k.id.Owner, callSchemaLockStands, k.id); err != nil {
				stands, err = n.maybeUses(ctx, src, k.id.Owner)
			}
		}
		if err == nil && !stands {
			stands, err = n.isPrepared(ctx, k.id.Txn)
		}
		if err == nil && !stands {
			err = n.liftSchemaLock(ctx, src, k.id)
		}
		cancel()
		if err != nil && k.ctx.Err() == nil {
			n.log.Warn("a table stays locked, because the node that changes its schema does not answer; statements on the table wait", "table", k.id.Table, "owner", k.id.Owner, "error", err)
		}
	}
}

// liftSchemaLock reads the new catalog and then releases a schema lock of another node.
func (n *Node) liftSchemaLock(ctx context.Context, src *lease.Source, id schemaLockID) error {
	if err := src.Refresh(ctx); err != nil {
		return err
	}
	k := n.schemaLocks.drop(id)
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

func (n *Node) handleSchemaUnlock(ctx context.Context, id schemaLockID) (none, error) {
	if n.stage.Load() < stageSQL {
		return none{}, nil
	}
	return none{}, n.liftSchemaLock(ctx, n.catalog, id)
}

// takeUpSchemaLocks takes the schema locks that other nodes own. It is called when the node has just got its catalog lease. It
// does not wait for earlier transactions, because they cannot commit any more.
func (n *Node) takeUpSchemaLocks(ctx context.Context, src *lease.Source) error {
	users, err := n.catalogUsers(ctx, src)
	if err != nil {
		return err
	}
	for _, to := range users {
		for {
			callCtx, cancel := context.WithTimeout(ctx, schemaLockWait)
			ids, err := call[[]schemaLockID](callCtx, n.dialer, to, callSchemaLocks, none{})
			cancel()
			if err == nil {
				for _, id := range ids {
					if err := n.takeUpSchemaLock(ctx, src, id); err != nil {
						return err
					}
				}
				break
			}
			if ctx.Err() != nil {
				return fmt.Errorf("ask node %d for its schema changes: %w", to, err)
			}
			if uses, useErr := n.maybeUses(ctx, src, to); useErr == nil && !uses {
				break
			}
			_ = kv.Sleep(ctx, schemaLockRetry)
		}
	}
	return n.takeUpPrepared(ctx, src)
}

func (n *Node) takeUpSchemaLock(ctx context.Context, src *lease.Source, id schemaLockID) error {
	k := n.keepSchemaLock(src, id)
	for {
		t, _ := src.Snapshot().ByID(id.Table).(*catalog.Table)
		if t == nil || k.schemaLock(t) || k.ctx.Err() != nil {
			return nil
		}
		if err := src.AwaitUsable(ctx, t); err != nil {
			return err
		}
	}
}
