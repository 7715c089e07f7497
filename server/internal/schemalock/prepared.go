package schemalock

import (
	"context"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
)

// Keep implements change.Peers.
func (m *Manager) Keep(holder kv.TxnMeta, tables []catalog.PreparedTable) {
	for _, t := range tables {
		if id, ok := preparedLock(&holder, t); ok {
			m.keep(m.catalog, id).lockTable(m.catalog)
		}
	}
	m.locks.disown(holder.ID)
}

// preparedLock returns the schema lock of a prepared transaction on a table.
func preparedLock(holder *kv.TxnMeta, t catalog.PreparedTable) (lockID, bool) {
	from, ok := t.Keeps.Lock()
	return lockID{Table: t.ID, Txn: holder.ID, Began: holder.StartTS, From: from}, ok
}

// isPrepared reports whether a transaction is prepared.
func (m *Manager) isPrepared(ctx context.Context, id kv.TxnID) (bool, error) {
	db := m.cfg.DB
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

// takeUpPrepared takes, on this node, the schema locks that prepared transactions hold. It is called when the node has just got its catalog
// lease.
func (m *Manager) takeUpPrepared(ctx context.Context, src *lease.Source) error {
	db := m.cfg.DB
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
		kept := m.locks.keptFor(p.ID)
		for _, t := range p.Tables {
			id, ok := preparedLock(&holder, t)
			if !ok || slices.ContainsFunc(kept, func(k lockID) bool { return k.Table == t.ID }) {
				continue
			}
			m.keep(src, id).lockTable(src)
		}
	}
	return nil
}

// Decided implements change.Peers.
func (m *Manager) Decided(ctx context.Context, id kv.TxnID) {
	targets, err := m.CatalogUsers(ctx, m.catalog)
	if err != nil {
		targets = m.cfg.AddLive(nil)
	}
	var wg sync.WaitGroup
	for _, to := range targets {
		wg.Go(func() {
			if _, err := peer.Call[peer.None](ctx, m.cfg.Call, to, callDecided, id); err != nil {
				m.cfg.Logger.Warn("another node was not told of the end of a prepared transaction, so it keeps the tables locked until it asks", "other", to, "error", err)
			}
		})
	}
	if _, err := m.handleDecided(ctx, id); err != nil {
		m.cfg.Logger.Warn("the tables of a prepared transaction stay locked on this node until it can read the outcome", "error", err)
	}
	wg.Wait()
}

// handleDecided releases the schema locks of a prepared transaction that has been committed or rolled back.
func (m *Manager) handleDecided(ctx context.Context, id kv.TxnID) (peer.None, error) {
	if !m.serving.Load() {
		return peer.None{}, nil
	}
	for _, schemaLock := range m.locks.keptFor(id) {
		if err := m.lift(ctx, m.catalog, schemaLock, 0); err != nil {
			return peer.None{}, err
		}
	}
	return peer.None{}, nil
}
