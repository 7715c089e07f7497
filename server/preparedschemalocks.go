package server

import (
	"context"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
)

// Keep implements schemachange.Peers.
func (p *schemaLockPeers) Keep(holder kv.TxnMeta, tables []catalog.PreparedTable, schemaLocked []*catalog.Table) {
	n := (*Node)(p)
	for _, t := range tables {
		id, ok := preparedSchemaLock(&holder, t)
		if !ok {
			continue
		}
		k := n.keepSchemaLock(n.catalog, id)
		if id.Lock {
			if t, _ := n.catalog.Snapshot().ByID(t.ID).(*catalog.Table); t != nil {
				k.schemaLock(t)
			}
			continue
		}
		k.mu.Lock()
		for _, version := range schemaLocked {
			if version.ID == t.ID {
				k.tables = append(k.tables, version)
			}
		}
		k.mu.Unlock()
	}
	n.schemaLocks.disown(holder.ID)
}

// preparedSchemaLock returns the schema lock of a prepared transaction on a table.
func preparedSchemaLock(holder *kv.TxnMeta, t catalog.PreparedTable) (id schemaLockID, ok bool) {
	id = schemaLockID{Table: t.ID, Txn: holder.ID, Began: holder.StartTS}
	id.From, id.Lock = t.Keeps.Lock()
	return id, t.Keeps != catalog.HoldNone
}

// disown removes this node's ownership of a transaction's schema locks.
func (f *schemaLocks) disown(txn kv.TxnID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id := range f.own {
		if id.Txn == txn {
			delete(f.own, id)
		}
	}
}

// keptFor returns the schema locks that this node keeps for a transaction.
func (f *schemaLocks) keptFor(txn kv.TxnID) (ids []schemaLockID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for id := range f.kept {
		if id.Txn == txn {
			ids = append(ids, id)
		}
	}
	return ids
}

// isPrepared reports whether a transaction is prepared.
func (n *Node) isPrepared(ctx context.Context, id kv.TxnID) (bool, error) {
	db := sql.CatalogDB(n.db)
	list, err := catalog.PreparedTransactions(ctx, db)
	if err != nil {
		return false, err
	}
	for _, p := range list {
		if p.ID == id {
			rec, err := p.Record(ctx, db)
			return p.Stands(rec), err
		}
	}
	return false, nil
}

// takeUpPrepared takes the schema locks of prepared transactions. It is called when the node has just begun to use the catalog.
func (n *Node) takeUpPrepared(ctx context.Context, src *lease.Source) error {
	db := sql.CatalogDB(n.db)
	list, err := catalog.PreparedTransactions(ctx, db)
	if err != nil {
		return err
	}
	for _, p := range list {
		if !p.Holds() {
			continue
		}
		rec, err := p.Record(ctx, db)
		if err != nil {
			return err
		}
		if !p.Stands(rec) {
			continue
		}
		holder := kv.TxnMeta{ID: p.ID}
		if rec != nil {
			holder.StartTS = rec.Txn.StartTS
		}
		kept := n.schemaLocks.keptFor(p.ID)
		for _, t := range p.Tables {
			id, ok := preparedSchemaLock(&holder, t)
			if !ok || slices.ContainsFunc(kept, func(k schemaLockID) bool { return k.Table == t.ID }) {
				continue
			}
			if err := n.takeUpSchemaLock(ctx, src, id); err != nil {
				return err
			}
		}
	}
	return nil
}

// Decided implements schemachange.Peers.
func (p *schemaLockPeers) Decided(ctx context.Context, id kv.TxnID) {
	n := (*Node)(p)
	targets, err := n.catalogUsers(ctx, n.catalog)
	if err != nil {
		targets = n.addLive(nil)
	}
	var wg sync.WaitGroup
	for _, to := range targets {
		wg.Go(func() {
			if _, err := call[none](ctx, n.dialer, to, callDecided, id); err != nil {
				n.log.Warn("another node was not told of the end of a prepared transaction, so it keeps the tables locked until it asks", "other", to, "error", err)
			}
		})
	}
	if _, err := n.handleDecided(ctx, id); err != nil {
		n.log.Warn("the tables of a prepared transaction stay locked on this node until it can read the outcome", "error", err)
	}
	wg.Wait()
}

// handleDecided releases the schema locks of a prepared transaction that has been committed or rolled back.
func (n *Node) handleDecided(ctx context.Context, id kv.TxnID) (none, error) {
	if n.stage.Load() < stageSQL {
		return none{}, nil
	}
	for _, schemaLock := range n.schemaLocks.keptFor(id) {
		if err := n.liftSchemaLock(ctx, n.catalog, schemaLock); err != nil {
			return none{}, err
		}
	}
	return none{}, nil
}
