package sql

import (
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
