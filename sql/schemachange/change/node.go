package change

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/priority"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/catalog/sequence"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension/control"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/schemachange/backfill"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Config configures a Node.
type Config struct {
	DB       catalog.DB
	Source   *lease.Source
	Registry *expr.Registry
	// Parser parses the texts in descriptors, for work without a session.
	Parser storedtree.Parser
	// CheckProcedure returns the syntax errors in the body of a PL/pgSQL function. It also applies the additional checks that the
	// session of ec has turned on.
	CheckProcedure func(f *catalog.Function, ec *expr.EvalContext, warn func(*sqlstate.Error)) error
	Postgres       Postgres
	// Dictionaries has the dictionaries of full-text search.
	Dictionaries *lexicon.Library
	// Extensions has the extensions that are not bundled.
	Extensions control.Folder
	// Peers are the other nodes of the cluster.
	Peers Peers
	// Present returns a timestamp that is not below any commit of the cluster. It is nil if DB cannot read branches. Copies of
	// databases then have their own rows.
	Present func(context.Context) (hlc.Timestamp, error)
	// Placer checks placement policies.
	Placer Placer
	Logger *slog.Logger
	// GCTTL is how long old versions are kept. Tables that were dropped earlier cannot be brought back.
	GCTTL time.Duration
	// Memory opens an account in the node's memory for queries. UNDROP TABLE, RESTORE and vector indexes need it.
	Memory func() Account
	// JobMemory is this memory. A job without a session takes its share from it, like the only session of a role.
	JobMemory *memory.Pool
	// Scheduler slows down jobs on a busy node. It may be nil.
	Scheduler *priority.Scheduler
	// VectorBytes is the part of this memory that the graphs of vector indexes may use. They also need the node's Clock.
	VectorBytes int64
	Clock       *hlc.Clock
	// Start says which jobs this process must not continue. PauseAll also stops the maintenance of vector indexes.
	Start job.Start
}

// Account counts memory against a limit.
type Account interface {
	// Grow adds n bytes, or returns an error (53200).
	Grow(n int64) error
	// Close releases all bytes.
	Close()
}

// Postgres finds the built-in objects of PostgreSQL, including those that Spanlite lacks.
type Postgres interface {
	// FunctionWith and OperatorWith return 0 if there is nothing with exactly these argument types.
	FunctionWith(name string, args []types.OID) (id, result types.OID)
	OperatorWith(name string, left, right types.OID) types.OID
	// FunctionOf returns the function with the given source (pg_proc.prosrc), or 0. It prefers one with the number of arguments.
	FunctionOf(source string, args int) types.OID
	// HasObject reports whether a system catalog has an object with the name.
	HasObject(catalog, name string) bool
}

// Peers prevents other nodes from using a table while it is changed. It is safe for concurrent use.
type Peers interface {
	// SchemaLock acquires a table lock on every other node. Each node updates its catalog snapshot, blocks new transactions that use
	// the table in a conflicting mode, and waits until the present ones have ended. Nodes that start to use the catalog later are
	// blocked too.
	//
	// The caller holds a lock on the descriptor's row from before SchemaLock until its transaction ends. This orders the requests.
	//
	// The locks are held until the caller calls lift, exactly once and also after an error. They also end if this node stops or loses
	// its catalog lease, because then it can no longer commit. lift first makes the other nodes update their catalog snapshots. When
	// it returns, all nodes that could be reached use the newest version. The others release their locks themselves.
	//
	// If ctx times out, the error is catalog.LockTimeout, or 57P03 if a node does not answer. If the holder is the victim of a
	// deadlock, the error is a *kv.DeadlockError.
	SchemaLock(ctx context.Context, req SchemaLockRequest) (lift func(context.Context), err error)

	// Drain waits until the users of a table have ended on every other node. If they are selected by their version, each node first
	// updates its catalog snapshot. The errors are those of SchemaLock.
	Drain(ctx context.Context, users catalog.Users, w catalog.Waiter) error

	// Expect calls lease.Source.Expect on every other node that may use the catalog. When it returns, the cluster's time has passed all
	// snapshots that these nodes had taken before. If ctx times out because a node does not answer, the error is 57P03.
	Expect(ctx context.Context, id kv.TxnID, deadline hlc.Timestamp) error

	// TakeUp waits until every other node has updated its catalog snapshot, or has lost the right to use it. It also releases the
	// schema locks of a committed transaction, so that their lifts have nothing to do if it succeeds. rows are descriptors that the
	// transaction has written. With settle, it also waits until the running statements of all nodes can see no later commit.
	TakeUp(ctx context.Context, committed kv.TxnID, rows map[catalog.ID]catalog.Row, settle bool) error

	// Keep is called when a transaction has been prepared. This node then blocks other users of the given tables. The locks on other
	// nodes remain even if this node stops. Nodes that start later find the locks in the catalog (catalog.Prepared).
	Keep(holder kv.TxnMeta, tables []catalog.PreparedTable)

	// Decided releases the locks of Keep on all nodes, after they have updated their catalog snapshots. A node that cannot be
	// reached learns the outcome later.
	Decided(ctx context.Context, id kv.TxnID)
}

// SchemaLockRequest is the argument of Peers.SchemaLock.
type SchemaLockRequest struct {
	Table catalog.ID
	// Holder is the transaction that others will wait for.
	Holder kv.TxnMeta
	// From is the weakest mode of use that the lock blocks.
	From catalog.UseMode
	// The request fails with catalog.ErrBusy if conflicting users remain: at once with NoWait, or after Pause if that is not 0.
	NoWait bool
	Pause  time.Duration
	// Yields is as in catalog.Waiter.
	Yields bool
}

// Node has the state that the DDL statements of a node share. It is safe for concurrent use.
type Node struct {
	*sequence.Counters
	dispatcher Dispatcher
	Config     Config
	Log        *slog.Logger

	// Ctx is the context of background work. Close cancels it.
	Ctx    context.Context
	cancel context.CancelFunc
	wg     sync.WaitGroup

	vectors *vectorindex.Store

	Queue *job.Queue
	// temps are the jobs of the temporary schemas of this node's sessions.
	tempsMu sync.Mutex
	temps   map[catalog.ID]*job.Job
}

// Dispatcher calls the code for each kind of object, which is in the packages that import this one.
type Dispatcher interface {
	// Execute runs a statement in x.
	Execute(x *Txn, stmt ast.Statement) error
	// Remove removes the parts that d has found.
	Remove(d *Dropper) error
}

// Session has the parts of a session that a DDL statement needs.
type Session struct {
	Environment
	Client
	Databases
	// Login is the role that has logged in. It is 0 in the background.
	Login catalog.ID
	// Memory is the session's share, within which its jobs run. It is nil in the background.
	Memory *memory.Pool
	// Journal records truncations for replication slots. It is nil in the background.
	Journal *journal.Writer
	// Installing is the extension whose script contains the statement, or 0.
	Installing catalog.ID
	// RunScript runs the statements of a script in the session's transaction. It is nil in the background.
	RunScript func(*Script) error
	// PastTime evaluates the time of AS OF SYSTEM TIME. It is nil in the background.
	PastTime func(ast.Expr) (hlc.Timestamp, error)
	// Emptied tells the statistics that the transaction removes all rows of a table. It is nil in the background.
	Emptied func(table catalog.ID)
	// Definition prints a stored expression over a row of t, like pg_get_expr. It is nil in the background.
	Definition func(t *catalog.Table, stored string) string
	// attempt is shared by all transactions of the statement.
	attempt Attempt
}

// Script is a script of an extension.
type Script struct {
	Extension catalog.ID
	// File is the name for messages.
	File, Text string
	// Settings apply until the script ends. AsRoot means that the script runs with the rights of a superuser.
	Settings []catalog.Param
	AsRoot   bool
}

// Environment is what every statement has, also in the background.
type Environment interface {
	// Catalog returns the open transaction's view of the catalog, with Path set.
	Catalog() *catalog.Collection
	UserID() catalog.ID
	// SessionUserID returns the role that SESSION_USER stands for.
	SessionUserID() catalog.ID
	// Maintain calls fn as the owner of a table and in a security-restricted operation, because fn runs the owner's code.
	// MaintenanceSettings apply unless the client has the owner's rights. `debug check` also searches the owner's private schemas (sql/verify.go).
	// Restricted reports whether the session is in such an operation.
	Maintain(owner catalog.ID, fn func() error) error
	Restricted() bool
	// Notice sends a NOTICE or WARNING to the client.
	Notice(*sqlstate.Error)
	// PlanContext returns the context in which defaults, checks and the queries of views are bound.
	PlanContext() *bind.Context
	EvalContext() *expr.EvalContext
}

// Client does what only the statement of a client can do.
type Client interface {
	// Alone reports whether the statement is the only one in its transaction. It may then commit parts of its work separately.
	Alone() bool
	// BeforeSeparateCommit is called before the statement commits a part of its work. That part stays if the statement fails later.
	// It returns the last timestamp at which the part may commit, or 0 if there is no limit. An error prevents the commit.
	BeforeSeparateCommit() (hlc.Timestamp, error)
	// RunAlone is for statements that are not allowed in a transaction block. It reports whether the statement may run. If
	// so, the transaction ends with the statement.
	RunAlone() bool
	// Within calls fn as the owner of the schema, with the schema first in the search path.
	Within(schema *catalog.Schema, fn func() error) error
	// With calls fn with the given settings. It returns an error if the role may not set them.
	With(settings []catalog.Param, fn func() error) error
	// Setting returns the canonical name of the variable that a statement sets or resets, and its value. It returns an error if
	// the value is invalid or the role may not set it.
	Setting(stmt *ast.AlterSetting) (name, value string, err error)
	// Parameters returns the types and names of the caller's parameters and variables, which the query of CREATE TABLE AS can use.
	Parameters() ([]*types.T, *bind.RoutineScope)
	// Fill runs a statement that fills a new table or a materialized view. A materialized view is filled as its owner. The
	// statement may return one row, which Fill stores in result. Otherwise, result may be nil.
	Fill(ctx context.Context, t *catalog.Table, stmt ast.Statement, result *types.Row) error
	// TempFile creates a temporary file in the space of the session.
	TempFile() (backfill.TempFile, error)
	// Fire runs a statement-level trigger.
	Fire(t *catalog.Table, g *catalog.Trigger, event catalog.TriggerType) error
	// FireEvent runs the function of an event trigger.
	FireEvent(f *catalog.Function, e *catalog.Event) error
}

// Databases knows who uses the databases of the cluster.
type Databases interface {
	// Jobs returns the runner for the jobs of subscriptions.
	Jobs() *job.Runner
	// ActiveSlots returns the number of replication slots of a database that are in use.
	ActiveSlots(ctx context.Context, database catalog.ID) (int, error)
	// Vacate waits a few seconds until no session on any node and no prepared transaction uses a database. The error is 55006 if
	// one remains. With force, it ends the sessions, if the user has the privileges for that. It fails inside a transaction block.
	Vacate(ctx context.Context, db *catalog.Header, force bool) error
}

// Start returns a Node. The caller must call Close.
func Start(cfg Config, dispatcher Dispatcher) *Node {
	e := &Node{
		dispatcher: dispatcher,
		Counters:   sequence.New(cfg.DB),
		Config:     cfg, Log: cfg.Logger,
		Queue: job.NewQueue(cfg.DB, cfg.Source.Node(), cfg.Start), temps: make(map[catalog.ID]*job.Job),
	}
	e.Ctx, e.cancel = context.WithCancel(context.Background())
	e.vectors = e.newVectorStore()
	if !cfg.Start.PauseAll {
		e.Go(func() { cfg.Source.WhileWritable(e.Ctx, e.vectors.Maintain) })
		e.Go(func() { e.vectors.Sweep(e.Ctx) })
	}
	e.Go(func() {
		for kv.Sleep(e.Ctx, time.Minute) == nil {
			e.Counters.Prune(cfg.Source.Snapshot())
		}
	})
	return e
}

// Close stops background work and waits for it. Another node runs the remaining jobs, or this node when it starts again.
func (e *Node) Close() {
	e.Counters.Prune(e.Config.Source.Snapshot()) // temporary sequences must not get counters in the cluster
	e.Counters.Close()
	e.cancel()
	e.wg.Wait()
}

// Transact runs fn as a statement in a separate transaction and commits it. Without a session, fn must not bind expressions.
func (e *Node) Transact(ctx context.Context, s *Session, fn func(x *Txn) error) error {
	coll, err := e.run(ctx, func(ctx context.Context, coll *catalog.Collection) (deadline hlc.Timestamp, err error) {
		if s != nil {
			own := s.Catalog()
			coll.Path, coll.Locks.Waits = own.Path, own.Locks.Waits
			SetLockTimeout(coll, own.Locks.Timeout)
		}
		x := e.NewTxn(ctx, s, coll)
		x.direct = true
		changes := catalog.WatchChanges(coll)
		defer changes.Close()
		changes.Resolved = x.Attempt.named
		start := e.Config.Source.Snapshot()
		if err := fn(x); err != nil {
			return 0, err
		}
		if s == nil {
			return 0, e.BeforeCommit(ctx, coll)
		}
		if err := x.CheckChanges(changes); err != nil {
			return 0, err
		}
		if err := x.VerifyDependencies(start, changes); err != nil {
			return 0, err
		}
		if err := e.BeforeCommit(ctx, coll); err != nil || !coll.HasChanges() {
			return 0, err
		}
		return s.BeforeSeparateCommit()
	})
	if coll == nil {
		return err
	}
	defer coll.Release()
	if err == nil {
		if s != nil && coll.HasChanges() {
			s.attempt.start = nil
		}
		if warning := e.AfterCommit(ctx, coll); warning != nil && s != nil {
			s.Notice(warning)
		}
	}
	if kv.IsAmbiguous(err) {
		e.AfterUnknown(coll)
	}
	return err
}

// SetLockTimeout limits each wait of a transaction for a table or a row. 0 means no limit.
func SetLockTimeout(coll *catalog.Collection, d time.Duration) {
	coll.Locks.Timeout = d
	catalog.ControlOf(coll.Txn()).SetLockTimeout(d)
}

// Run runs fn in a new transaction and commits it. After a conflict it runs fn again. It returns the catalog that the last
// attempt has used, or nil if there was none. The caller must release it, also after an error.
func (e *Node) Run(ctx context.Context, fn func(ctx context.Context, coll *catalog.Collection) error) (*catalog.Collection, error) {
	return e.run(ctx, func(ctx context.Context, coll *catalog.Collection) (hlc.Timestamp, error) { return 0, fn(ctx, coll) })
}

// run is Run with a deadline for the commit, which fn returns. 0 means no limit.
func (e *Node) run(ctx context.Context, fn func(context.Context, *catalog.Collection) (hlc.Timestamp, error)) (coll *catalog.Collection, err error) {
	returned := false
	defer func() {
		if !returned && coll != nil { // fn has panicked, and later schema changes would wait for its tables forever
			coll.Release()
		}
	}()
	err = e.Config.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) error {
		if coll != nil {
			coll.Release()
		}
		coll = catalog.NewCollection(e.Config.Source, e.Config.DB, txn)
		deadline, err := fn(ctx, coll)
		if err != nil {
			return err
		}
		coll.CommitAfterDefinitions()
		return e.lease(ctx, txn, coll, deadline)
	})
	returned = true
	return coll, err
}

// lease ensures that a transaction commits only while the node holds its catalog lease, and not after limit, unless that is 0.
func (e *Node) lease(ctx context.Context, txn catalog.Txn, coll *catalog.Collection, limit hlc.Timestamp) error {
	deadline, err := e.Config.Source.Await(ctx)
	if err != nil {
		return err
	}
	txn.Control().SetWindow(0, hlc.EarlierDeadline(deadline, limit))
	return coll.Check()
}

func (e *Node) newVectorStore() *vectorindex.Store {
	return vectorindex.New(vectorindex.Config{
		DB: e.Config.DB, Clock: e.Config.Clock, Run: e.RunUsing, Logger: e.Log,
		Bytes: e.Config.VectorBytes, Memory: func() vectorindex.Account { return e.Config.Memory() },
		Table: func(id catalog.ID) *catalog.Table { return catalog.TableInRanges(e.Config.Source.Snapshot().ByID(id)) },
	})
}

// Vectors returns the node's store of vector indexes. The Executor runs its background work.
func (e *Node) Vectors() *vectorindex.Store { return e.vectors }

// CompactVectors moves the recent changes of a table into the graphs of its vector indexes, and merges these graphs.
func (e *Node) CompactVectors(ctx context.Context, t *catalog.Table) error {
	for ix := range t.AllIndexes {
		if ix.Vector() && ix.State.Readable() && t.InRanges() {
			if err := e.vectors.Compact(ctx, vectorindex.Of(t, ix)); err != nil {
				return err
			}
		}
	}
	return nil
}

// Go runs fn in the background. fn must return once e.Ctx is done. Close waits for it.
func (e *Node) Go(fn func()) { e.wg.Go(fn) }
