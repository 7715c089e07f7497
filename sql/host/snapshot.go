package host

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file shares snapshots between sessions, as parallel dumps need it: pg_export_snapshot returns the identifier of a snapshot,
// and SET TRANSACTION SNAPSHOT uses it. A snapshot is a timestamp, so the identifier contains nothing else, and it is valid on all
// nodes. Anybody can therefore make up an identifier. So an ordinary role can import only a snapshot whose exporting transaction is
// still open, as in PostgreSQL. Roles that may read the past or replicate can use it as long as the versions of that time are kept.

// exportSnapshot implements pg_export_snapshot.
func (s *Session) exportSnapshot(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	// Internal savepoints follow those of the user. Only those of exception handlers are subtransactions in PostgreSQL.
	if sp := s.State.Txn.Savepoints; s.State.Txn.CatchesErrors() || len(sp) > 0 && sp[0].Name != session.InternalSavepoint {
		return types.Null, sqlstate.New(sqlstate.ActiveSQLTransaction, "cannot export a snapshot from a subtransaction")
	}
	t := s.State.EnsureTxn()
	if s.State.Txn.Isolation == kv.Serializable && s.State.Txn.AsOf == 0 && !(s.State.Txn.ReadOnly && s.State.Txn.Deferrable) {
		return types.Null, sqlstate.Unsupported("pg_export_snapshot at SERIALIZABLE").
			WithHint("Use REPEATABLE READ, or SERIALIZABLE READ ONLY DEFERRABLE.")
	}
	if t.Isolation() == kv.RepeatableRead && !t.Used() {
		t.StepStatement()
		t.FixSnapshot()
	}
	if err := t.Settle(s.State.Ctx, txn.ForOutput); err != nil { // a settled snapshot does not move
		return types.Null, err
	}
	s.Recorder.Export(t.ReadTimestamp())
	return types.NewString(session.SnapshotName(t.ReadTimestamp())), nil
}
