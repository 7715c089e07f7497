package sql

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/schemachange/change"
)

// This file connects the node and its transactions with the journal of changes (package journal).

func (srv *Server) newJournals() *replication.Journals {
	return replication.NewJournals(replication.JournalsConfig{
		Slots: srv.slots, Catalog: srv.cfg.Catalog, Version: srv.cfg.ClusterVersion, AwaitWriters: srv.cfg.AwaitWriters,
		Transact: func(ctx context.Context, fn func(context.Context, *catalog.Collection) error) error {
			return srv.cfg.Schema.Transact(ctx, nil, func(x *change.Txn) error { return fn(x.Ctx, x.Catalog) })
		},
	})
}

// KeepJournals calls replication.Journals.Run.
func (srv *Server) KeepJournals(ctx context.Context) { srv.journals.Run(ctx) }

// writersPause is the time between two checks of AwaitWriters. Transactions do not announce their ends, so that they pay nothing.
const writersPause = 5 * time.Millisecond

// AwaitWriters waits for the transactions of this node that have left changes out of a database's journal, because of a catalog before
// the given generation.
func (srv *Server) AwaitWriters(ctx context.Context, database catalog.ID, generation uint64) (err error) {
	srv.eachSession(func(s *Session) {
		for err == nil && s.state.Journal.SkippedBefore(generation) && s.state.Database == database {
			err = kv.Sleep(ctx, writersPause)
		}
	})
	return err
}

// finishJournal writes the last records of the transaction. It also orders the commit for the streams of the database, which decode
// the records with the catalog before the commit timestamp.
func (b *block) finishJournal() error {
	j, t := &b.state.Journal, b.state.Txn.KV
	if !j.Used() && !(b.state.Txn.Catalog.HasChanges() && j.Followed()) {
		return nil
	}
	clock := b.state.Node.DB.Clock()
	if t.Isolation() == kv.Serializable {
		// A later timestamp can fail the transaction, so move it only beyond the definitions that it may have used.
		t.CommitNotBefore(b.state.Node.Catalog.Snapshot().TablesValidFrom(clock))
	} else {
		t.CommitNotBefore(clock.Now())
	}
	return j.Flush(b.state.Ctx)
}
