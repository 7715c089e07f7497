package session

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Temporary describes the temporary tables and files of a session.
type Temporary struct {
	// Schema is the schema of the temporary tables, or 0 if there is none. Emptied are those with ON COMMIT DELETE ROWS.
	Schema  catalog.ID
	Emptied []catalog.ID
	// Space is the session's share of the disk space for temporary files.
	Space *run.TempSpace
	usage tempUsage
}

// AdoptTemporary records the temporary tables of a committed transaction.
func (s *State) AdoptTemporary(coll *catalog.Collection) {
	if !coll.HasChanges() || coll.ByID(coll.Path.TempSchema) == nil { // the schema may have been created and rolled back
		return
	}
	s.Temp.Schema = coll.Path.TempSchema
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		if t, ok := is.(*catalog.Table); ok && was == nil && t.OnCommit == catalog.OnCommitDelete {
			s.Temp.Emptied = append(s.Temp.Emptied, t.ID)
		}
		return true
	})
}

// tempUsage estimates the size of a session's temporary tables, for temp_file_limit. It only adds what is written. If the sum exceeds
// the limit, the session measures the tables, because rows may have been deleted.
type tempUsage struct {
	// earlier is at least the size of the tables at the start of the transaction. measured means that it is exact.
	earlier  int64
	measured bool
	// written is the number of bytes that the transaction has written.
	written int64
}

func (u *tempUsage) endTransaction() { *u = tempUsage{earlier: u.earlier + u.written} }

// growTemporary implements types.Meter.Temporary.
func (s *State) growTemporary(n int64) error {
	u, limit := &s.Temp.usage, s.Vars.TempLimitBytes
	exceeds := func() bool { return limit >= 0 && u.earlier+u.written+n > limit }
	if exceeds() && u.earlier > 0 && !u.measured && s.Txn.KV != nil {
		// A read before the start of the transaction does not meet its intents.
		before := catalog.PastTxn{Sender: s.Node.CatalogDB(), At: s.Txn.KV.Meta().StartTS - 1}
		size, err := schemaBytes(s.Ctx, before, s.Node.Catalog.Snapshot(), s.Temp.Schema)
		if err != nil {
			return err
		}
		u.earlier, u.measured = size, true
	}
	if exceeds() {
		return sqlstate.New(sqlstate.ConfigurationLimitExceeded, "temporary table size exceeds temp_file_limit (%dkB)", limit>>10)
	}
	u.written += n
	return nil
}

// schemaBytes returns the size of the rows and index entries of the tables in a schema.
func schemaBytes(ctx context.Context, txn catalog.Txn, snapshot *catalog.Snapshot, schema catalog.ID) (size int64, err error) {
	for t := range catalog.Referring[*catalog.Table](snapshot, schema) {
		if t.Schema != schema {
			continue
		}
		for ix := range t.AllIndexes {
			if err := catalog.ScanAll(ctx, txn, t.IndexSpan(ix), func(key, value []byte) error {
				size += int64(len(key) + len(value))
				return nil
			}); err != nil {
				return 0, err
			}
		}
	}
	return size, nil
}
