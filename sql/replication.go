package sql

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
)

// This file connects the node and its transactions with the journal of changes (package journal), and sessions with package walsender.

func (srv *Server) newJournals() *replication.Journals {
	return replication.NewJournals(replication.JournalsConfig{
		Slots: srv.slots, Catalog: srv.cfg.Catalog, Logger: srv.cfg.Logger,
		AwaitWriters: srv.cfg.AwaitWriters,
		Transact: func(ctx context.Context, fn func(context.Context, *catalog.Collection) error) error {
			return srv.cfg.Schema.Transact(ctx, nil, func(x *change.Txn) error { return fn(x.Ctx, x.Catalog) })
		},
	})
}

// KeepJournals trims the journals, and turns off those that no slot needs, until ctx ends.
func (srv *Server) KeepJournals(ctx context.Context) { srv.journals.Run(ctx) }

// UnjournaledWriters returns the transactions of this node that have left changes out of a database's journal, because of a catalog
// before the given generation.
func (srv *Server) UnjournaledWriters(database catalog.ID, generation uint64) []kv.TxnMeta {
	return srv.transactions(func(s *session.State, _ *catalog.Collection) bool {
		return s.Journal.SkippedBefore(generation) && s.Database == database
	})
}

// finishJournal writes the last records of the transaction.
func (b *block) finishJournal() error {
	j := &b.state.Journal
	if !j.Used() && !(b.state.Txn.Catalog.HasChanges() && j.Followed()) {
		return nil
	}
	return j.Flush(b.state.Ctx)
}

// replicationCommand executes a command of a replication connection. done is false if the text is SQL. statement_timeout does not
// apply, as in PostgreSQL.
func (s *Session) replicationCommand(text string) (done bool, err error) {
	c, err := replication.Parse(text)
	if c == nil && err == nil {
		return false, nil
	}
	s.state.BeginUntimed()
	defer s.state.Ctx.Finish()
	if err == nil {
		err = checkTxnState(s.state, nil)
	}
	if err == nil {
		err = s.state.AwaitLease()
	}
	if err == nil {
		err = s.sender.Run(c)
	}
	if err == nil && s.state.Txn.Block == session.BlockNone && s.state.Txn.KV != nil {
		err = s.block.commit()
	}
	if err != nil {
		return true, s.failed(err, "")
	}
	return true, s.state.Client.Complete(session.Tag{Name: c.Tag()})
}

// Slots returns the replication slots of the cluster.
func (srv *Server) Slots(ctx context.Context) ([]*slot.Slot, error) { return srv.slots.List(ctx) }
