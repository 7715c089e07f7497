package session

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
	"github.com/spanlite/spanlite/txn/temporary"
)

// Node is what the sessions of a node share. It is safe for concurrent use.
type Node struct {
	ID      keys.NodeID
	DB      *txn.DB
	Catalog *lease.Source
	// Waits registers waits for tables with the deadlock detector.
	Waits catalog.Waits
	// AwaitSerializable waits for the transactions with State.MayPrecede that have begun before that of ctx, on all nodes.
	AwaitSerializable func(ctx context.Context, database catalog.ID) error
	// Memory is the node's memory for queries, and Temp its disk space for what does not fit. Sessions take their shares from them.
	Memory *memory.Pool
	Temp   *run.TempSpace
	// Scheduler divides the processors. If it is nil, there are no priorities.
	Scheduler *priority.Scheduler
	// TempMemory is the memory for the rows of temporary tables. TempIDs has the IDs for temporary objects.
	TempMemory temporary.Budget
	TempIDs    *catalog.TempIDs
	// GCTTL is how long old versions are kept.
	GCTTL  time.Duration
	Logger *slog.Logger
	// Clock gives the dates. Its method Time gives the clock for timeouts.
	Clock *hlc.Clock

	// reloads counts the calls of Reload.
	reloads atomic.Uint64
	// refusal is the error for all statements and commits. It is normally nil.
	refusal atomic.Pointer[sqlstate.Error]
}

// CatalogDB returns the transactional store for the packages catalog and schemachange.
func (n *Node) CatalogDB() catalog.DB { return catalogDB{n.DB} }

// SystemSetting returns the value that ALTER SYSTEM has given to a setting, in the newest catalog.
func (n *Node) SystemSetting(name string) string {
	return catalog.SystemSetting(n.Catalog.Snapshot().ByID(catalog.ClusterSettings), name)
}

// Reload makes each session adopt the values of ALTER SYSTEM before its next transaction.
func (n *Node) Reload() { n.reloads.Add(1) }

// Refuse makes all statements that read or write, and all commits, fail with e. Sessions stay connected. Refuse(nil) ends this
// state.
func (n *Node) Refuse(e *sqlstate.Error) { n.refusal.Store(e) }

// Refused returns the error set by Refuse, or that of a standby without a complete copy.
func (n *Node) Refused() error {
	if e := n.refusal.Load(); e != nil {
		return new(*e)
	}
	if n.Catalog.Site().Copying {
		return sqlstate.New(sqlstate.CannotConnectNow, "the standby does not have a complete copy yet").
			WithHint("spanlite standby status shows its state.")
	}
	return nil
}

// State is the state of a session. Only one goroutine at a time may use it, except where a comment says otherwise.
type State struct {
	// These fields never change. The node sets ID when it admits the session.
	Node *Node
	ID   uint64
	Args Args

	Client Client
	// OnWarning is called for each warning, even if the client does not get it. It may be nil.
	OnWarning func(*sqlstate.Error)
	Vars      *settings.Set
	// Ctx is the context of the running statement. All statements use Eval for their expressions.
	Ctx  *Context
	Eval *expr.EvalContext

	Identity
	Txn     Txn
	Memory  Memory
	Temp    Temporary
	Effects Effects
	// Journal records the changes of the transaction for replication slots.
	Journal journal.Writer
	// Filling is the table or materialized view that CREATE TABLE AS or REFRESH fills.
	Filling catalog.ID
	// Active are the plans that are being executed: the statement's plan, and those of the functions that it calls.
	Active []*plan.Physical
	// EndedInside means that the running procedure or DO block has ended a transaction.
	EndedInside bool
	// Closed means that the client is gone.
	Closed bool

	// TxnCatalog is Txn.Catalog, or nil outside of a transaction. Other goroutines may read it, for example to find out which session blocks
	// their transaction.
	TxnCatalog atomic.Pointer[catalog.Collection]
	// MayPrecede is true in a SERIALIZABLE transaction block that has a snapshot and may write. Such a transaction can commit at a
	// timestamp in the past. Other goroutines may read it.
	MayPrecede atomic.Bool
	// OldestRead is the oldest hlc.Timestamp in the past at which the transaction reads, or 0. Other goroutines may read it.
	OldestRead atomic.Uint64

	// idleCatalog is the catalog outside of transactions.
	idleCatalog *catalog.Collection
	// databaseSeen is the last generation of the catalog that is known to have the session's database.
	databaseSeen uint64
	// lastWrite is a timestamp after the session's last commit with writes. See NoteWrite.
	lastWrite hlc.Timestamp
	// timeoutAt is the time at which statement_timeout ends a statement of the extended protocol, or zero. See CarryTimeout.
	timeoutAt time.Time
	// siblings are the session's other transactions. See SetSiblings.
	siblings []kv.TxnID
	// reserveWrites is HoldInTxn as a function value, which transactions need.
	reserveWrites func(n int64) error
	// wakeFunc wakes the connection while it waits for the client. ended is the error with which the session must end.
	wakeFunc atomic.Pointer[func()]
	ended    atomic.Pointer[sqlstate.Error]
}

// Effects counts the calls whose effects a rollback does not undo. They limit what the server may repeat after a conflict.
type Effects struct {
	// Lasting counts the calls that have changed session-level advisory locks, replication slots, cursors of earlier transactions or
	// prepared statements, and those of setval.
	Lasting int
	// Irrevocable counts those of them that nothing can undo. These are all except the acquisitions.
	Irrevocable int
	// NeededGateway counts the calls of RequireGateway.
	NeededGateway int
}

// Irrevocably counts a call that nothing can undo.
func (e *Effects) Irrevocably() { e.Lasting, e.Irrevocable = e.Lasting+1, e.Irrevocable+1 }

// New logs in a user. The session ends when ctx is cancelled. The caller must call Close.
func New(ctx context.Context, node *Node, args Args, client Client) (*State, error) {
	s := &State{Node: node, Args: args, Client: client, Ctx: &Context{parent: ctx, clock: node.Clock.Time()}}
	db, err := s.login(ctx)
	if err != nil {
		return nil, err
	}
	s.Memory.open(node.Memory, s.LoginUserID)
	s.Vars, s.reserveWrites = settings.New(s.Memory.Retained.Grow), s.HoldInTxn
	s.Vars.AssignInternal("session_authorization", s.loginRole().Value())
	s.Eval = &expr.EvalContext{
		Seed: new(expr.Seed),
		Ctx:  s.Ctx, Settings: &s.Vars.Conversion, Clock: node.Clock,
		User: s.User, SessionUser: args.User, BackendPID: int32(args.PID),
		Database: expr.Database{Name: args.Database, Alphabet: db.Locale.Collation().Alphabet()},
	}
	s.SetTurnOwner(func() (uint32, bool) { return args.PID, s.Txn.HasLocks() })
	s.Temp.open(node, s.LoginUserID, s.admitTemporary, s.LoseTemporary, s.RequireGateway)
	s.Ctx.store = s.Temp.store
	s.Vars.Conversion.Meter = &types.Meter{Interrupted: s.Eval.Canceled, Memory: s.Memory.Pool}
	return s, nil
}

// SetTurnOwner says on whose behalf the statements pause. It must be called before the session is used.
func (s *State) SetTurnOwner(owner priority.Owner) {
	s.Eval.Turn = s.Node.Scheduler.NewTurn(owner)
	s.Ctx.turn = s.Eval.Turn
}

// Close releases the memory of the session.
func (s *State) Close() {
	s.Temp.store.Close()
	s.Memory.close()
}

// Catalog returns the catalog as the session currently sees it.
func (s *State) Catalog() *catalog.Collection {
	coll := s.Txn.Catalog
	if coll == nil {
		if s.idleCatalog == nil {
			s.idleCatalog = catalog.NewCollection(s.Node.Catalog, s.Node.CatalogDB(), nil)
		}
		coll = s.idleCatalog
	}
	s.SetPath(coll)
	return coll
}

// SetPath sets the search path of a collection to that of the session.
func (s *State) SetPath(coll *catalog.Collection) {
	coll.Path.Database = s.Database
	coll.Path.Schemas = s.Vars.SearchPath
	coll.Path.User, coll.Path.Role, coll.Path.Session = s.User, s.UserID, &s.Temp.session
	if s.Temp.Schema != 0 { // otherwise keep a temporary schema that the transaction has created
		coll.Path.TempSchema = s.Temp.Schema
	}
}

// FastPaths reports whether the session may take optional shortcuts. Each shortcut asks here (spanlite.fast_paths).
func (s *State) FastPaths() bool { return !s.Vars.Planner.NoFastPaths }

// EvalContext returns the evaluation context for a statement.
func (s *State) EvalContext(params []types.Datum) *expr.EvalContext {
	s.Eval.Params = params
	return s.Eval
}

// BeginStatement starts the clock and the timeouts of a statement, and returns its time. The caller must call Ctx.Finish.
func (s *State) BeginStatement() (now time.Time) {
	timeout, cause := s.Vars.Timeouts.Statement, error(errStatementTime)
	if !s.timeoutAt.IsZero() {
		timeout = max(-s.Node.Clock.Time().Since(s.timeoutAt), 1)
	}
	if left, ok := s.TxnTimeLeft(); ok && (timeout == 0 || left < timeout) {
		timeout, cause = left, ErrTxnTime
	}
	s.Ctx.Begin(timeout, cause)
	now = time.Now()
	s.startStatement(now)
	s.UseRole()
	return now
}

// CarryTimeout lets statement_timeout span the messages of the extended protocol. It is called before a message, and returns an
// error if the time has run out since an earlier one. If keep is set, the time starts or continues until DropTimeout.
func (s *State) CarryTimeout(keep bool) error {
	switch timeout := s.Vars.Timeouts.Statement; {
	case !s.timeoutAt.IsZero() && s.Node.Clock.Time().Since(s.timeoutAt) >= 0:
		s.DropTimeout()
		return errStatementTime
	case !keep || timeout == 0:
		s.DropTimeout()
	case s.timeoutAt.IsZero():
		s.timeoutAt = s.Node.Clock.Time().Now().Add(timeout)
	}
	return nil
}

// DropTimeout gives the next statement the full statement_timeout.
func (s *State) DropTimeout() { s.timeoutAt = time.Time{} }

// StartClock sets the result of now() for an expression that is evaluated before the transaction is open.
func (s *State) StartClock() {
	if s.Txn.KV == nil {
		s.startTransactionClock(s.Eval.Clock.Date(), false)
	}
}

// Wake wakes the connection while it waits for its client. It is safe for concurrent use.
func (s *State) Wake() {
	if f := s.wakeFunc.Load(); f != nil {
		(*f)()
	}
}

// Terminate ends the session with an error. If a statement is running, the session ends when the statement notices.
func (s *State) Terminate(err *sqlstate.Error) {
	s.ended.CompareAndSwap(nil, err)
	s.Ctx.Cancel(err)
	s.Wake()
}

// CheckDatabase ends the session if its database has been dropped.
func (s *State) CheckDatabase() error {
	source := s.Node.Catalog
	if generation := source.Generation(); generation != s.databaseSeen {
		if source.Snapshot().ByID(s.Database) == nil {
			s.Terminate(errDatabaseDropped)
			return errDatabaseDropped
		}
		s.databaseSeen = generation
	}
	return nil
}

var errDatabaseDropped = &sqlstate.Error{Code: sqlstate.DatabaseDropped, Severity: "FATAL", Message: "terminating connection because its database was dropped"}

// login determines the user and the database of a session.
func (s *State) login(ctx context.Context) (*catalog.Database, error) {
	if s.Args.User != catalog.RootUser { // see lease.go; root cannot lose LOGIN
		if _, err := s.Node.Catalog.Await(ctx); err != nil {
			return nil, err
		}
	}
	coll := catalog.NewCollection(s.Node.Catalog, s.Node.CatalogDB(), nil)
	role, err := coll.Role(ctx, s.Args.User)
	if err != nil {
		if err := s.Node.Catalog.Refresh(ctx); err != nil {
			return nil, err
		}
		if role, err = coll.Role(ctx, s.Args.User); err != nil {
			return nil, sqlstate.New(sqlstate.InvalidAuthorizationSpec, "role \"%s\" does not exist", s.Args.User)
		}
	}
	if !role.Login {
		return nil, sqlstate.New(sqlstate.InvalidAuthorizationSpec, "role \"%s\" is not permitted to log in", s.Args.User)
	}
	db, err := coll.Database(ctx, s.Args.Database)
	if err != nil {
		if err := s.Node.Catalog.Refresh(ctx); err != nil {
			return nil, err
		}
		if db, err = coll.Database(ctx, s.Args.Database); err != nil {
			return nil, err
		}
	}
	if db.NoConnections && !s.Args.Maintenance {
		return nil, sqlstate.New(sqlstate.ObjectNotInPrereqState, "database \"%s\" is not currently accepting connections", db.Name)
	}
	if have, _ := coll.Rights().Privileges(role.ID, db); have&catalog.PrivConnect == 0 {
		return nil, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for database \"%s\"", db.Name).
			WithDetail("User does not have CONNECT privilege.")
	}
	s.Database, s.User = db.ID, s.Args.User
	s.LoginUserID = role.ID
	s.SessionUserID, s.UserID = role.ID, role.ID
	return db, nil
}

// startTransactionClock sets the result of now(). This time is not later than the start of the transaction's first statement. inside
// says that a procedure has ended the previous transaction, so the client's statement began before this one.
func (s *State) startTransactionClock(t time.Time, inside bool) {
	ec := s.Eval
	ec.TxnTime = types.TimestampFromTime(t)
	if ec.StmtTime != 0 && !inside {
		ec.TxnTime = min(ec.TxnTime, ec.StmtTime)
	}
	ec.Settings.Now = ec.TxnTime
}

// BeginUntimed starts a statement to which no timeout applies. The caller must call Ctx.Finish.
func (s *State) BeginUntimed() {
	s.Ctx.Begin(0, nil)
	s.startStatement(time.Now())
}

// startStatement sets the result of statement_timestamp(), applies the limits of the session, and begins the turn.
// It may pause if the session has low priority.
func (s *State) startStatement(t time.Time) {
	ec := s.Eval
	s.Txn.Begun++
	limits := &s.Vars.Limits
	s.Temp.Space.SetLimit(limits.TempBytes)
	s.Memory.Limit(limits.MemoryPercent, limits.RoleMemoryPercent)
	ec.Turn.Begin(s.Ctx, t, limits.Low || limits.RoleLow)
	ec.StmtTime = types.TimestampFromTime(ec.Clock.Date())
	ec.Params, ec.Outer = nil, ec.Outer[:0]
	ec.ForgetArrays()
}

// SetWake sets the function that wakes the connection while it waits for its client. Any goroutine may call f. SetWake must be
// called before the session is used.
func (s *State) SetWake(f func()) {
	s.wakeFunc.Store(&f)
	s.Ctx.onCancel = f
}

// Ended returns the error with which the session must end, or nil if it may continue.
func (s *State) Ended() error {
	if e := s.ended.Load(); e != nil {
		return e
	}
	return nil
}
