package schemachange

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
)

// Loader writes rows of a table that the session's transaction has created or truncated. Many rows are written outside of the
// transaction; see "Writing data" in the package comment. The transaction must be able to move its snapshot.
type Loader struct {
	x   *statement
	t   *catalog.Table
	out *backfill.Writer
}

// NewLoader returns a Loader for t, which has no secondary indexes. The caller must close it.
func (e *Executor) NewLoader(ctx context.Context, s Session, t *catalog.Table) *Loader {
	x := &statement{e: e, s: s, coll: s.Catalog(), ctx: ctx, direct: true}
	out := backfill.NewWriter(ctx, x.rows(), t, &t.Primary)
	out.Temporary = false // the executor has counted the rows
	return &Loader{x, t, out}
}

// Put writes a row. It copies key and value.
func (l *Loader) Put(key, value []byte) error { return l.out.Put(l.x.ctx, &l.t.Primary, key, value) }

// Finish completes the writes. Afterwards, the transaction sees the rows.
func (l *Loader) Finish() error {
	validFrom, err := l.out.Finish(l.x.ctx)
	if err != nil || validFrom == 0 {
		return err
	}
	t, err := l.x.lockTable(l.t.ID)
	if err != nil {
		return err
	}
	t.ValidFrom = validFrom
	t.Reloads++
	return l.x.coll.Put(l.x.ctx, t)
}

// Close waits for the writes in progress.
func (l *Loader) Close() { l.out.Close() }
