package sql

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file shares snapshots between sessions, as parallel dumps need it: pg_export_snapshot returns the identifier of a snapshot,
// and SET TRANSACTION SNAPSHOT uses it. A snapshot is a timestamp, so the identifier contains nothing else, and it is valid on all
// nodes. Anybody can therefore make up an identifier. So an ordinary role can import only a snapshot whose exporting transaction is
// still open, as in PostgreSQL. Roles that may read the past or replicate can use it as long as the versions of that time are kept.

var snapshotID = regexp.MustCompile(`^([0-9A-F]{8})-([0-9A-F]{8})-1$`)

// exportSnapshot implements pg_export_snapshot.
func (s *Session) exportSnapshot(*expr.EvalContext, []types.Datum) (types.Datum, error) {
	if len(s.txn.savepoints) > 0 {
		return types.Null, sqlstate.New(sqlstate.ActiveSQLTransaction, "cannot export a snapshot from a subtransaction")
	}
	t := s.ensureTxn()
	if s.txn.isolation == kv.Serializable && s.txn.asOf == 0 && !(s.txn.readOnly && s.txn.deferrable) {
		return types.Null, sqlstate.Unsupported("pg_export_snapshot at SERIALIZABLE").
			WithHint("Use REPEATABLE READ, or SERIALIZABLE READ ONLY DEFERRABLE.")
	}
	if t.Isolation() == kv.RepeatableRead && !t.Used() {
		t.KeepSnapshot()
	}
	if err := t.Settle(&s.ctx); err != nil { // a settled snapshot does not move
		return types.Null, err
	}
	s.activity.export(t.ReadTimestamp())
	return types.NewString(snapshotName(t.ReadTimestamp())), nil
}

func snapshotName(ts hlc.Timestamp) string {
	return fmt.Sprintf("%08X-%08X-1", uint64(ts)>>32, uint32(ts))
}

// importSnapshot executes SET TRANSACTION SNAPSHOT. The transaction becomes read-only.
func (s *Session) importSnapshot(st *ast.SetTransaction) error {
	switch {
	case s.txn.queried || s.txn.asOf != 0 || len(s.txn.savepoints) > 0:
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "SET TRANSACTION SNAPSHOT must be called before any query")
	case s.txn.isolation == kv.ReadCommitted:
		return sqlstate.New(sqlstate.FeatureNotSupported, "a snapshot-importing transaction must have isolation level SERIALIZABLE or REPEATABLE READ")
	}
	m := snapshotID.FindStringSubmatch(st.Snapshot)
	if m == nil {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", st.Snapshot)
	}
	n, err := strconv.ParseUint(m[1]+m[2], 16, 64)
	if err != nil {
		return err
	}
	ts := hlc.Timestamp(n)
	if clock := s.srv.cfg.DB.Clock(); ts.Sub(clock.Now()) > clock.MaxOffset() {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", st.Snapshot)
	}
	if !s.mayReadPast() && !s.collection().MayReplicate(s.userID) && !s.isExported(ts) {
		return sqlstate.New(sqlstate.InvalidParameterValue, "invalid snapshot identifier: \"%s\"", st.Snapshot).
			WithDetail("No open transaction has exported this snapshot.")
	}
	if err := s.waitUntil(ts); err != nil {
		return err
	}
	return s.openPast(ts, false)
}

// isExported reports whether an open transaction in the session's database has exported a snapshot.
func (s *Session) isExported(ts hlc.Timestamp) bool {
	return slices.ContainsFunc(s.srv.clusterActivities(&s.ctx), func(a Activity) bool {
		return a.DatabaseID == s.database && slices.Contains(a.Snapshots, ts)
	})
}

// exportedMax is the number of exported snapshots that a transaction remembers.
const exportedMax = 100

// export makes a snapshot known to other sessions until the end of the transaction.
func (a *activity) export(ts hlc.Timestamp) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.snapshots, ts) {
		// Readers keep the old slice.
		a.snapshots = append(slices.Clone(a.snapshots[max(len(a.snapshots)-exportedMax+1, 0):]), ts)
	}
}

// endExports is called at the end of a transaction.
func (a *activity) endExports() {
	if a.snapshots != nil { // only this goroutine writes it
		a.mu.Lock()
		defer a.mu.Unlock()
		a.snapshots = nil
	}
}

// waitUntil waits until the clock of this node has reached ts.
func (s *Session) waitUntil(ts hlc.Timestamp) error {
	clock := s.srv.cfg.DB.Clock()
	for now := clock.Now(); now < ts; now = clock.Now() {
		if err := kv.Sleep(&s.ctx, ts.Sub(now)); err != nil {
			return err
		}
	}
	return nil
}
