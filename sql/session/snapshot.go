package session

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file chooses the snapshots of statements. A stale statement (max_staleness) is an ordinary statement with an older snapshot, so
// that the nearest replica can serve it. In contrast to AS OF SYSTEM TIME, it uses the present catalog and cached plans.

// StaleAgeMax limits the age of a stale snapshot, whatever max_staleness permits. Half of Node.GCTTL is another limit.
const StaleAgeMax = time.Minute

// TakeSnapshot starts a statement in the open transaction. Its snapshot is as old as max_staleness permits. tables is
// the lowest max_staleness of the tables of p. validFrom is the result of TablesValidFrom after p was planned.
func (s *State) TakeSnapshot(p *plan.Physical, tables time.Duration, validFrom hlc.Timestamp) error {
	s.Txn.Reading = s.Txn.Reading || p.ReadsTables()
	if s.Txn.freshness.onStandby {
		s.stepOnStandby()
		return nil
	}
	t, clock := s.Txn.KV, s.Node.DB.Clock()
	age := clock.AgeWithin(min(s.stalenessOf(p, tables), StaleAgeMax, s.Node.GCTTL/2))
	if age <= 0 {
		t.StepStatement()
	} else {
		if s.Txn.Block != BlockNone || !OnlyReadsTables(p) { // the snapshot may serve other tables than those of p
			validFrom = s.TablesValidFrom()
		}
		t.StepStale(max(clock.Now().Add(-age), s.lastWrite, validFrom, s.Node.Catalog.Site().Since))
	}
	if s.Txn.Isolation == kv.Serializable && s.Txn.InBlock() && !s.staysReadOnly() {
		s.MayPrecede.Store(true)
	}
	switch {
	case s.Txn.InBlock() || s.Txn.Block != BlockNone && s.Txn.Isolation == kv.RepeatableRead:
		return t.Settle(s.Ctx, txn.ForStatements)
	case s.Txn.Isolation == kv.Serializable && len(p.Tables) > 0: // a pipeline without BEGIN usually has one statement
		return t.Settle(s.Ctx, txn.ForOrder)
	}
	return nil
}

// FreshenSnapshot replaces the snapshot that an earlier statement has left, if the isolation level permits this. It acts once in each statement.
//
// A statement can run functions before TakeSnapshot, for example in the arguments of EXECUTE, or in the CHECK of a parameter's domain.
// A stable function takes no snapshot of its own, so it would miss all commits since the previous statement.
func (s *State) FreshenSnapshot() {
	if t := &s.Txn; t.KV != nil && t.freshness.freshFor != t.Begun && len(s.Active) == 0 {
		t.freshness.freshFor = t.Begun
		if t.KV.Freshen(); t.freshness.onStandby {
			s.stepOnStandby()
		}
	}
}

// CoverSnapshot makes the node's catalog include the changes of each transaction whose rows a plan can see at the active snapshot. This is free
// unless such a transaction is just committing ("Changes with rows" in package lease), or the node has lost its lease. Afterwards, the caller
// must check the plan.
func (s *State) CoverSnapshot(p *plan.Physical) error {
	if len(p.Tables) == 0 && !p.MayCallUserCode() && !p.Traits.Any(expr.HasEffects|expr.ReadsLargeObjects) {
		if err := s.AwaitLeaseUnlessRoot(); err != nil {
			return err
		}
	} else if err := s.awaitLeaseAndLimit(); err != nil {
		return err
	}
	if !s.Node.Catalog.ExpectsChange() || !p.UsesSnapshot() {
		return nil
	}
	if err := s.Txn.KV.Settle(s.Ctx, txn.ForOrder); err != nil { // an uncertain read could move the snapshot past the commit
		return err
	}
	return s.Node.Catalog.RefreshTo(s.Ctx, s.Txn.KV.ReadTimestamp())
}

// awaitLeaseAndLimit is like AwaitLease. If the node did not know the time when it took the active snapshot, it first gives the snapshot an
// uncertainty limit. A read could otherwise move the snapshot past any later commit, such as a REVOKE and the rows that follow it.
func (s *State) awaitLeaseAndLimit() error {
	if t := s.Txn.KV; t != nil && t.Meta().UncertaintyLimit == hlc.Max && !invariant.Mutated(invariant.WholeLease) { // the wait would hide that mutation
		if err := t.Settle(s.Ctx, txn.ForOrder); err != nil {
			return err
		}
	}
	return s.AwaitLease()
}

// CatchUpAfterLock moves the snapshot of a repeated SERIALIZABLE statement to the present, if its reads so far are still valid. Call it
// after the statement has got a table lock or an advisory lock.
//
// For example, a trigger locks a table and then reads its last row. The statement took its snapshot before it waited for the lock. So it
// misses the row of the previous holder, and its commit fails. PostgreSQL returns 40001 here. Spanlite repeats the statement, but each
// attempt would queue for the lock and fail again, for minutes if the queue is long. Only repeated statements catch up, so that the first
// attempt reads what it would read in PostgreSQL.
func (s *State) CatchUpAfterLock(ctx context.Context) error {
	t := s.Txn.KV
	if s.Txn.Attempt.CatchUps == 0 || t == nil || t.Isolation() != kv.Serializable || s.ReadOnly() || s.ReadsPast() {
		return nil
	}
	s.Txn.Attempt.CatchUps--
	err := t.Advance(ctx)
	if retry, ok := errors.AsType[*kv.RetryError](err); ok && (retry.Reason == kv.RetrySerializable || retry.Reason == kv.RetryPushed) {
		return nil // the transaction keeps its snapshot
	}
	return err
}

// planCatalog implements txn.PlanCatalog for a session.
type planCatalog struct{ s *State }

// ChangedSince reports true in two cases. A table that the transaction has read has got other partitions or children. Or a running
// statement or an open cursor is older than a change in the session's database, or of a role. The second rule is cautious: an unrelated
// change can cause a 40001 that PostgreSQL does not return.
func (c planCatalog) ChangedSince(ctx context.Context, ts, awaited hlc.Timestamp) (bool, error) {
	s, attempt := c.s, c.s.Txn.Attempt
	if s.Node.Catalog.ExpectsChange() {
		awaited = s.Node.DB.Now() // the snapshot may move past that commit too
	}
	// The holder of a row lock may have changed the catalog, and this node may not know yet. Even a plan with one table needs the refresh,
	// because the holder may have moved the row into a new child of that table.
	if err := s.Node.Catalog.RefreshTo(ctx, awaited); err != nil {
		return false, err
	}
	// A remote executor must assume the worst, because it does not know the tables of the transaction's earlier statements.
	stillReads := attempt.HasCursors || s.Txn.KV.TimestampWasShared() || s.Args.RemoteExecutor || slices.ContainsFunc(s.Active, readsRows)
	switch now := s.Node.Catalog.Snapshot(); {
	case s.Txn.Catalog.Locks.MissRowsOf(now):
		return true, nil
	case !stillReads:
		return false, nil
	case attempt.HasCursors || attempt.Catalog == nil: // the plans may be as old as the snapshot
		return now.TablesValidFrom(s.Database) > ts, nil
	default:
		return now.TablesValidFrom(s.Database) != attempt.Catalog.TablesValidFrom(s.Database), nil
	}
}

// readsRows is like plan.Physical.ReadsTables, but also counts the existing row that an upsert reads.
func readsRows(p *plan.Physical) bool {
	insert, ok := p.Root.(*plan.PInsert)
	return p.ReadsTables() || ok && insert.Conflict != nil
}

// TablesValidFrom is catalog.Snapshot.TablesValidFrom for the session's database and the present catalog.
func (s *State) TablesValidFrom() hlc.Timestamp {
	return s.Node.Catalog.Snapshot().TablesValidFrom(s.Database)
}

// NoteWrite makes all later snapshots of the session include the writes that it has committed.
func (s *State) NoteWrite() { s.lastWrite = s.Node.DB.Now() }

// stalenessOf returns how stale the snapshot of a statement may be.
func (s *State) stalenessOf(p *plan.Physical, tables time.Duration) time.Duration {
	switch {
	case s.Txn.Block == BlockNone && OnlyReadsTables(p):
		return max(s.permittedStaleness(), tables)
	case s.Vars.Staleness.Wanted > 0 && s.staysReadOnly():
		return s.permittedStaleness()
	}
	return 0
}

// permittedStaleness returns the setting max_staleness, within the limit that an administrator has set. Policies and SECURITY
// DEFINER functions decide about rights by the rows of the snapshot. So a role must not choose the age of these rows by itself.
// The client's role decides, because the owner of a function would lend it its own right.
func (s *State) permittedStaleness() time.Duration {
	wanted, limit := s.Vars.Staleness.Wanted, s.Vars.Staleness.Limit
	if wanted <= limit || s.Catalog().Rights().HasRightsOf(s.ClientRoleID, catalog.RoleReadPast) {
		return wanted
	}
	return limit
}

// staysReadOnly reports whether the transaction is read-only until its end. The end of a savepoint restores the earlier mode.
func (s *State) staysReadOnly() bool {
	return s.ReadOnly() && (len(s.Txn.Savepoints) == 0 || s.Txn.Savepoints[0].ReadOnly)
}

// OnlyReadsTables reports whether a statement reads the tables of its plan, and neither reads nor changes anything else.
func OnlyReadsTables(p *plan.Physical) bool {
	return p.Kind == plan.KindSelect && len(p.Tables) > 0 && !MayWrite(p) && !p.Traits.Any(expr.AsksSession)
}

// MayWrite reports whether a statement can change data, directly or in a function.
func MayWrite(p *plan.Physical) bool { return !p.ReadOnly || p.CallsMayWrite }

// OpenPast opens a read-only transaction at a timestamp in the past. anyReplica permits follower reads.
func (s *State) OpenPast(ts hlc.Timestamp, anyReplica bool) error {
	s.DropPast() // safe, because an open transaction has not read anything yet
	if s.Txn.Block == BlockNone || s.Txn.Started.IsZero() {
		s.StartModes()
	}
	s.Txn.AsOf, s.Txn.AnyReplica = ts, anyReplica
	t := s.EnsureTxn()
	s.Txn.ReadOnly = true // last, because a transaction without a block gets the default modes when it opens
	coll, err := s.PastCatalog(t)
	if err != nil {
		return err
	}
	s.Txn.Catalog.Release()
	s.Txn.Catalog = coll
	s.SetPath(coll)
	return nil
}

// PastCatalog returns the catalog as of the timestamp of a transaction in the past.
func (s *State) PastCatalog(t *txn.Txn) (*catalog.Collection, error) {
	if old := s.OldestRead.Load(); old == 0 || uint64(t.ReadTimestamp()) < old {
		s.OldestRead.Store(uint64(t.ReadTimestamp()))
	}
	// Each such transaction has its own copy of its database's catalog. Its size is likely to be that of the present one.
	mem, expected := s.Memory.NewAccount(), s.Node.Catalog.Snapshot().DatabaseMemoryBytes(s.Database)
	if err := mem.Grow(expected); err != nil {
		return nil, err
	}
	coll, err := catalog.NewHistorical(s.Ctx, s.Node.Catalog, CatalogTxn{t}, s.Database)
	if err == nil && coll.ByID(s.Database) == nil {
		err = sqlstate.New(sqlstate.InvalidParameterValue, "the requested time is before the database was created")
	}
	if err == nil {
		mem.Close()
		err = mem.Grow(coll.MemoryBytes())
	}
	if err != nil {
		mem.Close()
		return nil, err
	}
	coll.Locks.AtRelease(mem.Close)
	return coll, nil
}

// DropPast closes the underlying transaction and leaves the state of the transaction block unchanged.
func (s *State) DropPast() {
	if s.Txn.KV == nil {
		return
	}
	s.Txn.KV.Rollback(s.Ctx)
	s.Txn.Catalog.Release()
	s.Txn.KV.Close()
	s.Txn.KV, s.Txn.Catalog, s.Txn.AsOf, s.Txn.AsOfClause, s.Txn.AnyReplica = nil, nil, 0, nil, false
}

// PastTimestamp returns the timestamp for the value of AS OF SYSTEM TIME at a position in the statement.
func (s *State) PastTimestamp(d types.Datum, t *types.T, pos ast.Pos) (hlc.Timestamp, error) {
	ts, err := s.BackupTimestamp(d, t, pos)
	if err != nil {
		return 0, err
	}
	return ts, s.Node.CheckPast(ts)
}

// BackupTimestamp is like PastTimestamp, for a moment in a backup. The cluster may have been a standby then.
func (s *State) BackupTimestamp(d types.Datum, t *types.T, pos ast.Pos) (_ hlc.Timestamp, err error) {
	if err := s.AwaitLeaseUnlessRoot(); err != nil { // the time may be later than the start of the statement
		return 0, err
	}
	if !s.MayReadPast() {
		return 0, errReadPast()
	}
	if d.IsNull() {
		return 0, sqlstate.New(sqlstate.NullValueNotAllowed, "AS OF SYSTEM TIME must not be null").At(pos.Offset())
	}
	now := s.Node.DB.Now()
	if t.OID == types.OIDText || t.OID == types.OIDUnknown || t.OID == types.OIDVarchar {
		text := d.Str()
		if d, err = types.ParseText(types.TimestampTZ, text, &s.Vars.Conversion); err == nil {
			t = types.TimestampTZ
		} else {
			if d, err = types.ParseText(types.IntervalT, text, &s.Vars.Conversion); err != nil {
				return 0, err
			}
			t = types.IntervalT
		}
	}
	var micros int64
	switch t.OID {
	case types.IntervalT.OID:
		iv := d.Interval()
		if !iv.IsFinite() {
			micros = iv.Micros // like an infinite timestamp
			break
		}
		micros = now.Time().UnixMicro() + (int64(iv.Months)*30+int64(iv.Days))*24*3600*1e6 + iv.Micros
	case types.TimestampTZ.OID:
		micros = d.Int()
		if micros != math.MaxInt64 && micros != math.MinInt64 {
			micros -= types.UnixEpochMicros
		}
	case types.Timestamp.OID:
		// A timestamp without a time zone is local time of the session, as in a cast to timestamptz.
		local := types.TimeFromTimestamp(d.Int())
		micros = time.Date(local.Year(), local.Month(), local.Day(), local.Hour(), local.Minute(), local.Second(), local.Nanosecond(), s.Vars.Conversion.Location).UnixMicro()
	default:
		return 0, sqlstate.New(sqlstate.DatatypeMismatch, "AS OF SYSTEM TIME must be a time stamp or an interval, not %s", t.Name).At(pos.Offset())
	}
	switch {
	case micros <= 0:
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "the requested time is before the oldest that is kept").At(pos.Offset())
	case micros > now.Add(s.Eval.Clock.Width()).Micros():
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "AS OF SYSTEM TIME lies in the future").At(pos.Offset())
	case micros > now.Micros(): // the time may come from another node
		s.Eval.Clock.Pass(hlc.FromMicros(micros))
	}
	return hlc.FromMicros(micros), nil
}

// MayReadPast reports whether the current role may choose a time in the past.
func (s *State) MayReadPast() bool {
	return s.Catalog().Rights().HasRightsOf(s.UserID, catalog.RoleReadPast)
}

func errReadPast() error {
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to read the past").
		WithHint("Only superusers and roles with the privileges of pg_read_past may read the past.")
}

// SnapshotName returns the identifier under which clients know the snapshot at a timestamp.
func SnapshotName(ts hlc.Timestamp) string {
	return fmt.Sprintf("%08X-%08X-1", uint64(ts)>>32, uint32(ts))
}
