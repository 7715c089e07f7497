package change

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
)

// Loader writes rows of a table that the session's transaction has created or truncated. Many rows are written outside of the
// transaction; see "Writing data" in the comment of package schemachange. The transaction must be able to move its snapshot.
type Loader struct {
	x   *Txn
	t   *catalog.Table
	out *backfill.Writer
}

// NewLoader returns a Loader for t, which has no secondary indexes. The caller must close it.
func (e *Node) NewLoader(ctx context.Context, s *Session, t *catalog.Table) *Loader {
	x := e.NewTxn(ctx, s, s.Catalog())
	x.direct = true
	return &Loader{x, t, backfill.NewWriter(ctx, x.Rows(), t, &t.Primary)}
}

// Put writes a row. It copies key and value.
func (l *Loader) Put(key, value []byte) error { return l.out.Put(l.x.Ctx, &l.t.Primary, key, value) }

// Finish completes the writes. Afterwards, the transaction sees the rows.
func (l *Loader) Finish() error {
	validFrom, err := l.out.Finish(l.x.Ctx)
	if err != nil || validFrom == 0 {
		return err
	}
	t, err := l.x.LockTable(l.t.ID)
	if err != nil {
		return err
	}
	t.ValidFrom = validFrom
	t.Reloads++
	return l.x.Catalog.Put(l.x.Ctx, t)
}

// Close waits for the writes in progress.
func (l *Loader) Close() { l.out.Close() }
