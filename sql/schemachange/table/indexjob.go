package table

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// An index is built while others read and write its table. The build uses several transactions and no schema lock. It follows the
// states of F1 (Rae et al., "Online, Asynchronous Schema Change in F1", VLDB 2013). Each step publishes one version of the table:
//
//	delete-only  deleting a row deletes its entry; no entries are inserted
//	write-only   every write of a row maintains its entry; the backfill inserts
//	             the entries of existing rows in portions
//	validating   like write-only; the index is complete
//	public       queries may use the index
//
// After each step, drain waits until no transaction on any node writes with an earlier version. Writers therefore use at most
// two adjacent versions. Nobody waits for the build. The build waits for earlier writers of the table, as CREATE INDEX
// CONCURRENTLY does in PostgreSQL.
//
// Why no entry is missing: let r be a row that exists when the build ends. If a transaction wrote r while it knew the index as
// write-only, it also wrote the entry e(r). All other transactions had ended before the backfill began. A portion has then read r
// and written e(r) in one serializable transaction. Afterwards only a write of r changes or deletes e(r).
//
// This needs care in a unique index. A deleted row d whose entry does not exist yet may have the same key as r. Deleting d must
// not delete e(r). While the index is not public, writers therefore check which row an entry belongs to (package exec,
// writer.ownsEntry). If a portion finds the entry of another row at its key, this is a duplicate and the build fails.
//
// Why no entry is left over: an entry is written in the transaction that reads or writes its row. A transaction that deletes the
// row in the meantime knows the index at least as delete-only, so it deletes the entry. It writes this deletion even if the entry
// does not exist yet. A portion can then write the entry only at a later timestamp, at which its read of the row is no longer
// valid.
//
// If the index keeps its values (sql/catalog/rowenc/kept.go), a writer cannot name an entry that does not exist yet. It locks and deletes the key
// of the row's kept values instead. A portion writes this key together with the entry, so the same argument holds.
//
// A transaction whose snapshot is older than the entries must not read the index. The queries of those that have read the table
// ignore it (catalog.Locks.AsFirstRead). Table.ValidFrom moves the snapshots of the others forward or makes them fail.
//
// A job (package job) records the build. The job and the table's descriptor contain the complete state, so another process can
// continue the build.

// ErrIndexGone returns the error for an index or table that another schema change has dropped.
func ErrIndexGone() error {
	return sqlstate.New(sqlstate.ObjectNotInPrereqState, "the index was dropped while it was being built")
}

// IndexOf returns the index of a job in the current version of its table.
func IndexOf(e *change.Node, j *job.Job) (*catalog.Table, *catalog.Index, error) {
	t, _ := e.Config.Source.Snapshot().ByID(j.Table).(*catalog.Table)
	if t == nil || t.IndexByOID(j.Object) == nil {
		return nil, nil, ErrIndexGone()
	}
	return t, t.IndexByOID(j.Object), nil
}

// fillIndex continues the build of a job's index from its current state until the index is public.
func fillIndex(ctx context.Context, e *change.Node, j *job.Job, share *memory.Pool) error {
	for {
		t, ix, err := IndexOf(e, j)
		if err != nil {
			return err
		}
		state := ix.State
		if state == catalog.IndexPublic {
			return nil
		}
		if err := e.DrainWriters(ctx, j.Table, j.LockTimeout); err != nil {
			return err
		}
		if state == catalog.IndexWriteOnly {
			if err = backfill.Online(ctx, onlineHost{e, j, share}, j); err == nil {
				j.ValidFrom = e.Config.DB.Now()
			}
		}
		if state == catalog.IndexValidating && ix.Vector() {
			err = e.Vectors().Compact(ctx, vectorindex.Of(t, ix)) // the backfill has written only the log
		}
		if err == nil {
			err = advance(ctx, e, j, state)
		}
		more, err := afterStep(ctx, e, err, func() (bool, error) {
			_, ix, err := IndexOf(e, j)
			return err == nil && ix.State == catalog.IndexPublic, err
		})
		if !more || err != nil {
			return err
		}
	}
}

// advance moves the index from the given state to the next one. It does nothing if the index has another state.
func advance(ctx context.Context, e *change.Node, j *job.Job, from catalog.IndexState) error {
	return runStep(ctx, e, j, func(x *change.Txn, t *catalog.Table) (err error) {
		ix := t.IndexByOID(j.Object)
		if ix == nil {
			return ErrIndexGone()
		}
		if ix.State != from {
			return nil
		}
		switch from {
		case catalog.IndexDeleteOnly:
			ix.State = catalog.IndexWriteOnly
		case catalog.IndexWriteOnly:
			ix.State = catalog.IndexValidating
			if err := job.Put(x.Ctx, x.Catalog.Txn(), j); err != nil {
				return err
			}
		case catalog.IndexValidating:
			ix.State = catalog.IndexPublic
			t.ValidFrom = max(t.ValidFrom, j.ValidFrom)
			if j.Flags&job.Unique != 0 {
				ix.Constraint = 'u'
				if ix.ConstraintOID, err = x.NewID(); err != nil {
					return err
				}
			}
			if err := x.Catalog.Txn().Delete(x.Ctx, j.Key()); err != nil {
				return err
			}
		}
		return x.Catalog.Put(x.Ctx, t)
	})
}

// removeIndex drops an index whose build has failed. Writers with an older version of the table continue to maintain the index, and
// nobody reads it.
func removeIndex(x *change.Txn, t *catalog.Table, oid catalog.ID) error {
	if ix := t.IndexByOID(oid); ix == nil || ix.State == catalog.IndexPublic {
		return nil
	}
	RemovePart(t, change.IndexPart, oid)
	return x.Catalog.Put(x.Ctx, t)
}
