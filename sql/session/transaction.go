package session

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// blockState is the state of a session's transaction block.
type blockState uint8

const (
	// BlockNone means that each statement is a separate transaction.
	BlockNone blockState = iota
	// BlockImplicit is an implicit transaction of several statements, in one Query message or between two Sync messages.
	BlockImplicit
	// BlockOpen is a transaction block after BEGIN.
	BlockOpen
	// BlockFailed is a transaction block after an error. It accepts only statements that end it.
	BlockFailed
)

// Txn is the state of a session's transaction.
type Txn struct {
	Block    blockState
	Implicit ImplicitBlock
	// HeldBytes is the part of the retained memory that the transaction's savepoints and notifications use.
	HeldBytes int64
	// KV is the underlying transaction. It is nil until a statement needs one.
	KV *txn.Txn
	// Catalog is the catalog as the transaction sees it. It is nil if KV is nil.
	Catalog *catalog.Collection
	// These are the modes of the open transaction. They are valid if hasModes is true.
	Isolation kv.Isolation
	// IsolationName is the result of SHOW. It can be READ UNCOMMITTED, which behaves like READ COMMITTED.
	IsolationName string
	ReadOnly      bool
	Deferrable    bool
	// Queried means that the transaction has run a statement for which PostgreSQL takes a snapshot. Its modes cannot change
	// afterwards.
	Queried bool
	// CommittedSeparately means that the transaction is a schema change that has committed its work in transactions of its own. Nothing is left
	// to commit.
	CommittedSeparately bool
	// Defined means that the transaction has run a statement whose changes of the catalog are logged (sql/observe/changelog.go).
	Defined bool
	Started time.Time
	// Date is Started by the clock of the cluster.
	Date       time.Time
	Savepoints []Savepoint
	// AsOf is the timestamp of AS OF SYSTEM TIME, or 0.
	AsOf hlc.Timestamp
	// AsOfClause is the clause of the query that has opened this transaction. It is nil after BEGIN AS OF SYSTEM TIME, and within functions.
	AsOfClause ast.Expr
	// Refreshing is the table that the current statement fills. It is 0 in the statement's functions, which must see a materialized view as a table.
	Refreshing catalog.ID
	// AnyReplica says that the nearest replica may serve the reads at AsOf.
	AnyReplica bool
	// Deferred contains the checks that run at the end of the transaction.
	Deferred write.Deferred
	// Changes contains the numbers of written rows.
	Changes stats.Changes
	// Statements is the number of finished statements. After the first one, the client has received results, so the server cannot
	// restart the transaction without telling the client.
	Statements int
	// Begun counts the statements of the client that have begun. Calls counts the calls of user-defined functions. It also counts those
	// checks of domains during planning whose results can change.
	Begun, Calls uint64
	// WorkBeforeExecute means that a bound query has taken its snapshot or checked domains, or that a function has written before Execute.
	// Above READ COMMITTED, a function's read during Parse or Describe counts too. A restart would lose this work.
	WorkBeforeExecute bool
	// LastDefinition is the sequence number of the last write of the latest schema change, or 0.
	LastDefinition uint32
	// Reading means that the client's statement has taken a snapshot to read tables. The next statement clears it.
	Reading   bool
	Attempt   Attempt
	Numbers   TxnNumbers
	freshness freshness
}

// freshness records how current the snapshot and the catalog of Txn.KV are. Each new KV transaction resets it.
type freshness struct {
	// mayRead means that EnsureTxn has returned KV.
	mayRead bool
	// onStandby means that KV reads at a moment of a standby (standby.go).
	onStandby bool
	// freshFor is the value of Txn.Begun for which FreshenSnapshot has nothing to do.
	freshFor uint64
	// withoutLease is the catalog with which the transaction has first run a statement without a catalog lease, or nil (lease.go).
	withoutLease *catalog.Snapshot
}

// ImplicitBlock describes a transaction in the state BlockImplicit.
type ImplicitBlock struct {
	// OneMessage means that the statements are those of one Query message.
	OneMessage bool
	// EndsWithStatement means that the transaction ends with the running statement.
	EndsWithStatement bool
}

// Attempt describes the running attempt at a statement of the client. It is zero between attempts, and while a suspended portal continues.
type Attempt struct {
	// Catalog is the node's catalog at the start of the attempt. HasCursors means that a cursor or a suspended portal was open then.
	Catalog    *catalog.Snapshot
	HasCursors bool
	// CatchUps is how often State.CatchUpAfterLock may still move the snapshot. It is zero unless the server repeats the statement.
	CatchUps int
	// SnapshotTakenFor is the plan of a function's next query, if its snapshot was taken together with its table locks. Otherwise it is nil.
	SnapshotTakenFor *plan.Physical
}

// TxnNumbers is what a transaction has told its client about the numbers of transactions.
type TxnNumbers struct {
	// Asked means that the client has called pg_current_xact_id.
	Asked bool
	// Snapshot is the last result of pg_current_snapshot, which describes SnapshotTS.
	Snapshot   types.Datum
	SnapshotTS hlc.Timestamp
}

// hasModes reports whether a block is open, or a single statement has begun to execute. Otherwise the defaults of the session apply.
func (t *Txn) hasModes() bool { return t.Block != BlockNone || t.KV != nil && t.Queried }

// SnapshotMoves reports whether each statement may take a new snapshot.
func (t *Txn) SnapshotMoves() bool { return t.Isolation == kv.ReadCommitted }

// InBlock reports whether statements such as LOCK TABLE are permitted, which have no effect after the end of the transaction.
// As in PostgreSQL, a pipeline counts as a block from its second statement on.
func (t *Txn) InBlock() bool {
	return t.Block == BlockOpen || t.Block == BlockImplicit && (t.Implicit.OneMessage || t.Statements > 0)
}

// RunAlone reports whether a statement that is not allowed in a transaction block may run. As in PostgreSQL, it must be alone in its
// Query message, or the first of a pipeline. In a pipeline it commits at once, so that no later error can undo only a part of it.
func (t *Txn) RunAlone() bool {
	t.Implicit.EndsWithStatement = t.Block == BlockImplicit && !t.Implicit.OneMessage && t.Statements == 0
	return t.Block == BlockNone || t.Implicit.EndsWithStatement
}

// Savepoint is an open savepoint.
type Savepoint struct {
	// HeldBytes is the savepoint's part of Txn.HeldBytes.
	HeldBytes int64
	Name      string
	KV        txn.Savepoint
	Settings  int
	Notices   notify.Mark
	Journal   journal.Mark
	Changes   stats.ChangesMark
	// ReadOnly and Deferrable are the modes of the transaction at the savepoint. ROLLBACK TO restores them.
	ReadOnly, Deferrable bool
	Deferred             write.Deferred
	Advisory             int // number of transaction-level advisory locks
	Uses                 catalog.Uses
	Audited              int // number of the last audited statement
	// CatchesErrors is set if this savepoint or an earlier one belongs to a block of PL/pgSQL that handles errors.
	CatchesErrors bool
}

// InternalSavepoint is the name of the savepoints that no SAVEPOINT statement has set. Users cannot write it.
const InternalSavepoint = "\x00subtransaction"

// CatchesErrors reports whether a block of PL/pgSQL that handles errors is running.
func (t *Txn) CatchesErrors() bool {
	n := len(t.Savepoints)
	return n > 0 && t.Savepoints[n-1].CatchesErrors
}

// StartModes sets the modes of a new transaction to the session's defaults.
func (s *State) StartModes() {
	s.Txn.Isolation, s.Txn.IsolationName = s.Vars.DefaultIsolation, s.Vars.DefaultIsolationName
	s.Txn.ReadOnly = s.defaultReadOnly()
	s.Txn.Deferrable = s.Vars.DefaultDeferrable
	s.Txn.Start(s.Eval.Clock)
	s.Txn.Statements, s.Txn.Queried, s.Txn.CommittedSeparately = 0, false, false
}

// EnsureTxn returns the KV transaction, and opens it on first use. The first call also takes the snapshot of a DEFERRABLE transaction.
func (s *State) EnsureTxn() *txn.Txn {
	t := s.EnsureTxnWithoutSnapshot()
	s.FreshenSnapshot()
	if !s.Txn.freshness.mayRead {
		s.Txn.freshness.mayRead = true
		s.maybeTakeSafeSnapshot()
	}
	return t
}

// EnsureTxnWithoutSnapshot is like EnsureTxn, for a statement that reads no rows and may come before the snapshot, such as LOCK TABLE.
func (s *State) EnsureTxnWithoutSnapshot() *txn.Txn {
	if s.Txn.KV == nil {
		s.openTxn()
	}
	// SET may have changed the timeout since the last statement.
	s.Txn.Catalog.Locks.Timeout = s.Vars.Timeouts.Lock
	s.Txn.KV.SetLockTimeout(s.Vars.Timeouts.Lock)
	s.Txn.KV.SetBufferKeys(s.Vars.WriteBufferKeys)
	return s.Txn.KV
}

func (s *State) openTxn() {
	if s.Txn.Block == BlockNone {
		s.StartModes()
	}
	s.Txn.freshness = freshness{freshFor: s.Txn.Begun}
	s.Txn.KV = s.Node.DB.Begin(txn.Options{
		Isolation:         s.Txn.Isolation,
		Name:              s.Vars.ApplicationName,
		Session:           s.ID,
		ForClient:         true,
		KeepsDependencies: true,
		NoJointCommit:     !s.FastPaths(),
		LocalReplica:      s.FastPaths(),
		AsOf:              s.Txn.AsOf,
		AsOfMoves:         s.Txn.AsOf == 0, // only a standby sets a timestamp later; AS OF SYSTEM TIME is fixed
		AnyReplica:        s.Txn.AnyReplica,
		Reserve:           s.reserveWrites,
		Temporary:         s.Temp.store,
		Sequences:         sequencesOf{s},
		PlanCatalog:       planCatalog{s},
	})
	s.MaybeReadStandby()
	if s.Txn.Isolation == kv.RepeatableRead && s.Txn.Block != BlockNone {
		_ = s.Txn.KV.Settle(s.Ctx, txn.ForLaterOutput) // the snapshot cannot move once the client has received results
	}
	if len(s.siblings) > 0 {
		s.Txn.KV.SetSiblings(s.siblings)
	}
	s.attachCatalog()
	s.startTransactionClock(s.Txn.Date, s.EndedInside)
}

// attachCatalog gives a new KV transaction its catalog and its journal.
func (s *State) attachCatalog() {
	s.Txn.Catalog = catalog.NewCollection(s.Node.Catalog, s.Node.CatalogDB(), CatalogTxn{s.Txn.KV})
	s.Txn.Catalog.Locks.Waits, s.Txn.Catalog.Locks.Time = s.Node.Waits, s.Node.Clock.Time()
	s.TxnCatalog.Store(s.Txn.Catalog)
	s.SetPath(s.Txn.Catalog)
	s.Journal.Begin(s.Txn.KV, s.Txn.Catalog, s.Node.DB)
}

// TxnTimeLeft returns the remaining time until transaction_timeout, for the open transaction or for a statement that starts now.
func (s *State) TxnTimeLeft() (time.Duration, bool) {
	bound := s.Vars.Timeouts.Transaction
	if bound == 0 {
		return 0, false
	}
	if s.Txn.Block == BlockNone || s.Txn.Started.IsZero() {
		return bound, true
	}
	return max(time.Nanosecond, bound-s.Node.Clock.Time().Since(s.Txn.Started)), true
}

// HoldInTxn accounts for n bytes until the end of the transaction. A negative n releases them earlier.
func (s *State) HoldInTxn(n int64) error {
	if n == 0 {
		return nil
	}
	if err := s.Memory.Retained.Grow(n); err != nil {
		return err
	}
	s.Txn.HeldBytes += n
	return nil
}

// ReadOnly reports whether the current or next transaction is read-only.
func (s *State) ReadOnly() bool {
	readOnly := s.Txn.ReadOnly
	if !s.Txn.hasModes() {
		readOnly = s.Vars.DefaultReadOnly
	}
	return readOnly || s.Txn.AsOf != 0 || s.Txn.Block == BlockNone && s.InRecovery()
}

// ReadsPast reports whether the current or next transaction has a fixed timestamp. It cannot make even the writes that other
// read-only transactions may make.
func (s *State) ReadsPast() bool {
	deferrable := s.Txn.Deferrable
	if !s.Txn.hasModes() {
		deferrable = s.Vars.DefaultDeferrable
	}
	return s.Txn.AsOf != 0 || s.InRecovery() || deferrable && s.ReadOnly()
}

// ReadOnlyError returns the error for a command that writes in a read-only transaction.
func ReadOnlyError(what string) error {
	return sqlstate.New(sqlstate.ReadOnlySQLTransaction, "cannot execute %s in a read-only transaction", what)
}

// CheckWritable returns an error for a statement that writes, if the transaction is read-only.
func (s *State) CheckWritable(st ast.Statement) error {
	if !s.ReadOnly() {
		return nil
	}
	err := ReadOnlyError(ast.CommandName(st))
	if s.InRecovery() {
		return sqlstate.From(err).WithHint("This cluster is not the primary. spanlite standby status shows the other cluster.")
	}
	return err
}

// CheckWritablePlan is like CheckWritable, but for a statement with a plan. A read-only transaction may write temporary tables, unless
// it reads the past.
func (s *State) CheckWritablePlan(p *plan.Physical, st ast.Statement) error {
	if p.ReadOnly || !s.ReadOnly() {
		return nil
	}
	if s.Txn.AsOf == 0 && !s.InRecovery() && p.WritesOnlyTemporary() {
		return nil
	}
	return s.CheckWritable(st)
}

// IsFirst reports whether no statement has run in the transaction yet. The first statement can be repeated together with the
// transaction.
func (s *State) IsFirst() bool {
	return s.Txn.Statements == 0 && len(s.Txn.Savepoints) == 0 && !s.Txn.WorkBeforeExecute
}

// TransactionID returns the ID of the session's transaction, or zero if there is none.
func (s *State) TransactionID() kv.TxnID {
	if s.Txn.KV == nil {
		return kv.TxnID{}
	}
	return s.Txn.KV.ID()
}

// NoTransactionBlock returns the error for a command that needs a transaction block.
func NoTransactionBlock(what string) error {
	return sqlstate.New(sqlstate.NoActiveSQLTransaction, "%s can only be used in transaction blocks", what)
}

// SetSiblings tells the open transaction and later ones which other transactions belong to the session (kv.TxnMeta).
func (s *State) SetSiblings(ids []kv.TxnID) {
	s.siblings = ids
	if s.Txn.KV != nil {
		s.Txn.KV.SetSiblings(ids)
	}
}

// ResetTxn forgets a transaction that has ended. It keeps the modes, which AND CHAIN needs.
func (s *State) ResetTxn() {
	t := &s.Txn
	t.KV, t.Catalog, t.AsOf, t.AsOfClause, t.AnyReplica, t.freshness.onStandby = nil, nil, 0, nil, false, false
	t.Block, t.Implicit.EndsWithStatement, t.Reading, t.Started, t.Date = BlockNone, false, false, time.Time{}, time.Time{}
	t.Statements, t.Queried, t.Defined, t.Savepoints = 0, false, false, t.Savepoints[:0]
	t.Deferred.Reset()
	t.Numbers, t.LastDefinition, t.WorkBeforeExecute = TxnNumbers{}, 0, false
	s.Journal.End()
	s.TxnCatalog.Store(nil)
	s.MayPrecede.Store(false)
	s.OldestRead.Store(0)
	s.Temp.written = 0
	_ = s.HoldInTxn(-t.HeldBytes)
	s.UseRole()
}

// Start sets the start of the transaction to the present.
func (t *Txn) Start(c *hlc.Clock) { t.Started, t.Date = c.Time().Now(), c.Date() }

// HasLocks reports whether the transaction has locked or written rows.
func (t *Txn) HasLocks() bool { return t.KV != nil && !t.KV.Traceless() }

// sequencesOf implements txn.Sequences for the database of a session.
type sequencesOf struct{ s *State }

func (n sequencesOf) CoveredSince(ctx context.Context) (hlc.Timestamp, error) {
	return sequence.CoveredSince(ctx, n.s.Node.DB, n.s.Node.Catalog.Snapshot(), n.s.Database)
}
