package sql

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/routine"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// ownObjects contains the objects that belong to the session, and its state for sequence functions.
type ownObjects struct {
	// tempSchema is the schema of the session's temporary tables, or 0 if there is none.
	tempSchema catalog.ID
	// tempEmptied are the temporary tables with ON COMMIT DELETE ROWS.
	tempEmptied []catalog.ID
	tempBytes   tempUsage
	// seq contains the values for currval and lastval.
	seq sequenceState
	// filling is the table or materialized view that CREATE TABLE AS or REFRESH fills.
	filling catalog.ID
	// filled is the number of rows that the last CREATE TABLE AS has inserted.
	filled *int64
	// fillArguments are the parameters and variables that the query of CREATE TABLE AS can use.
	fillArguments routine.Arguments
}

// dropTemporary drops the session's temporary tables. It implements DISCARD TEMP, and is called at the end of the session.
func (s *Session) dropTemporary() error {
	schema := s.tempSchema
	if schema == 0 {
		return nil
	}
	if s.txn.block == blockOpen {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "DISCARD TEMP cannot run inside a transaction block")
	}
	s.tempSchema, s.tempEmptied = 0, nil
	return s.srv.cfg.Schema.DropTemp(&s.ctx, schema)
}

// adoptTemporary records the temporary tables of a committed transaction.
func (s *Session) adoptTemporary(coll *catalog.Collection) {
	if !coll.HasChanges() || coll.ByID(coll.Path.TempSchema) == nil { // the schema may have been created and rolled back
		return
	}
	s.tempSchema = coll.Path.TempSchema
	coll.EachChange(func(was, is catalog.Descriptor) bool {
		if t, ok := is.(*catalog.Table); ok && was == nil && t.OnCommit == catalog.OnCommitDelete {
			s.tempEmptied = append(s.tempEmptied, t.ID)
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
func (s *Session) growTemporary(n int64) error {
	u, limit := &s.tempBytes, s.vars.TempLimitBytes
	exceeds := func() bool { return limit >= 0 && u.earlier+u.written+n > limit }
	if exceeds() && u.earlier > 0 && !u.measured && s.txn.kv != nil {
		// A read before the start of the transaction does not meet its intents.
		before := catalog.PastTxn{Sender: s.srv.catalogDB(), At: s.txn.kv.Meta().StartTS - 1}
		size, err := schemaBytes(&s.ctx, before, s.srv.cfg.Catalog.Snapshot(), s.tempSchema)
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
	for d := range snapshot.All {
		t, ok := d.(*catalog.Table)
		if !ok || t.Schema != schema {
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
