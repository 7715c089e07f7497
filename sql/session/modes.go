package session

import (
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// SetModes applies the modes in BEGIN and SET TRANSACTION, except AS OF SYSTEM TIME.
func (s *State) SetModes(m *ast.TransactionModes) error {
	sub := len(s.Txn.Savepoints) > 0
	active := func(message string) error { return sqlstate.New(sqlstate.ActiveSQLTransaction, "%s", message) }
	if m.Isolation != ast.IsolationDefault {
		if name := m.Isolation.String(); name != s.Txn.IsolationName {
			switch {
			case s.Txn.Queried:
				return active("SET TRANSACTION ISOLATION LEVEL must be called before any query")
			case sub:
				return active("SET TRANSACTION ISOLATION LEVEL must not be called in a subtransaction")
			}
			s.Txn.Isolation, _ = settings.ParseIsolation(name)
			s.Txn.IsolationName = name
			if s.Txn.KV != nil {
				s.Txn.KV.SetIsolation(s.Txn.Isolation)
			}
		}
	}
	if m.ReadOnly != nil {
		if !*m.ReadOnly && s.Txn.ReadOnly {
			switch {
			case sub:
				return active("cannot set transaction read-write mode inside a read-only transaction")
			case s.Txn.Queried || s.Txn.AsOf != 0:
				return active("transaction read-write mode must be set before any query")
			case s.InRecovery():
				return sqlstate.New(sqlstate.FeatureNotSupported, "cannot set transaction read-write mode during recovery")
			}
		}
		s.Txn.ReadOnly = *m.ReadOnly
	}
	if m.Deferrable != nil {
		switch {
		case sub:
			return active("SET TRANSACTION [NOT] DEFERRABLE must not be called within a subtransaction")
		case s.Txn.Queried:
			return active("SET TRANSACTION [NOT] DEFERRABLE must be called before any query")
		}
		s.Txn.Deferrable = *m.Deferrable
	}
	return nil
}

// parseIsolation returns the isolation level with the given name.
func parseIsolation(name string) (ast.Isolation, bool) {
	for i := ast.ReadUncommitted; i <= ast.Serializable; i++ {
		if strings.EqualFold(i.String(), name) {
			return i, true
		}
	}
	return ast.IsolationDefault, false
}

// maybeTakeSafeSnapshot gives a SERIALIZABLE READ ONLY DEFERRABLE transaction a snapshot with which it cannot fail. As in PostgreSQL, it
// first waits for the open SERIALIZABLE writers, which could fail if the snapshot read their rows. Then it waits until the snapshot is
// no longer uncertain.
func (s *State) maybeTakeSafeSnapshot() {
	if s.Txn.AsOf != 0 || s.Txn.freshness.onStandby || !s.Txn.Deferrable || s.Txn.Isolation != kv.Serializable || !s.staysReadOnly() {
		return
	}
	// The snapshot is right without this wait. So an error, such as a deadlock, only ends it.
	_ = s.Node.AwaitSerializable(s.SchemaContext(), s.Database)
	if ts, err := s.Node.DB.Present(s.Ctx); err == nil { // otherwise the statement fails for the same reason
		s.Txn.KV.SetAsOf(ts)
	}
}
