package sql

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/txn"
)

// bulkTxn writes the rows of a COPY, CREATE TABLE AS or materialized view outside of the transaction, as sorted tables. It is
// used only under these conditions:
//
//   - The transaction itself has created or truncated the table. So no committed descriptor contains the table's new primary
//     index, and nobody else can access the data before the commit.
//   - The table has no keys, indexes, triggers or partitions.
//   - The isolation level is not REPEATABLE READ, because the snapshot must move forward to contain the rows.
//   - No savepoint is open, because rolling back to it would not remove the rows.
type bulkTxn struct {
	*txn.Txn
	loader *schemachange.Loader
	rows   int
}

// bulkFor returns the bulk writer for a table, or nil if the transaction must write the rows itself. The caller must close the
// loader.
func (s *Session) bulkFor(t *catalog.Table) *bulkTxn {
	if !s.fastPaths() || s.txn.isolation == kv.RepeatableRead || len(s.txn.savepoints) > 0 || !t.Primary.Hidden || t.Partitioned() || len(t.Indexes) > 0 || len(t.ForeignKeys) > 0 || len(t.Triggers) > 0 {
		return nil
	}
	if old, ok := s.txn.coll.Original(t.ID).(*catalog.Table); ok && old != nil && old.Primary.ID == t.Primary.ID {
		return nil
	}
	return &bulkTxn{Txn: s.txn.kv, loader: s.srv.cfg.Schema.NewLoader(&s.ctx, (*schemaSession)(s), t)}
}

// bulkRowsMin is the number of rows that the transaction writes itself. So a small table needs no job that guards its rows.
const bulkRowsMin = 1000

// bulkRowBytesMax is the maximum size of a row for the loader. The transaction writes larger rows, and refuses those above its limit.
const bulkRowBytesMax = 1 << 20

// Put implements exec.Txn.
func (b *bulkTxn) Put(ctx context.Context, key, value []byte) error {
	if b.rows++; b.rows <= bulkRowsMin || len(value) > bulkRowBytesMax {
		return b.Txn.Put(ctx, key, value)
	}
	return b.loader.Put(key, value)
}
