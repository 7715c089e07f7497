package routine

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/exec/write"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Host has the parts of a session that a Runner uses.
type Host struct {
	Session
	Planner
	Transaction
	Cursors
}

// Session runs the bodies of routines, and their statements without a plan.
type Session interface {
	// EvalContext returns the evaluation context of the session's statement.
	EvalContext() *expr.EvalContext
	// Memory returns the session's share of the node's memory.
	Memory() *memory.Pool
	// Notice sends a message to the client.
	Notice(*sqlstate.Error)

	// Enter calls body with the role, the limits and the settings of function f. For a trigger function, e is the event.
	// Otherwise it is nil.
	Enter(f *catalog.Function, e *write.TriggerEvent, body func() error) error

	// Show runs a statement that describes something, such as SHOW and EXPLAIN. It returns no columns for other statements.
	Show(st *parser.Statement, args Arguments) (columns []types.Field, rows []types.Row, err error)
	// Utility runs a statement without a plan. It returns the count of its command tag, or an error if the statement is not allowed in a
	// function.
	Utility(st *parser.Statement, args Arguments) (rows int64, err error)
	// Prepared returns the prepared statement that an EXECUTE of SQL runs, and the values of its parameters. The caller must close them.
	Prepared(st *ast.Execute) (*parser.Statement, Arguments, error)
}

// Arguments are the parameters and variables that a caller passes to a statement without a plan. A query inside this statement
// can use them.
type Arguments struct {
	Values []types.Datum
	Types  []*types.T
	// Scope has the names of variables and transition tables. It is nil if the parameters have only numbers.
	Scope *bind.RoutineScope
	// At is the snapshot of a prepared query from before the evaluation of its arguments. It is zero if the query takes its own.
	At txn.Snapshot
}

// Close releases At.
func (a Arguments) Close() {
	if a.At.Writes != nil {
		a.At.Writes.Close()
	}
}

// Plan is a planned statement. It stays valid while Planner.Fresh reports true.
type Plan interface{ Physical() *plan.Physical }

// Planner plans and runs the statements of bodies.
type Planner interface {
	// Catalog returns the catalog as the session sees it.
	Catalog() *catalog.Collection

	// PlanContext returns a new context for Plan. The caller adds the parameters.
	PlanContext() *bind.Context
	// Plan plans a statement. text is its source or that of the whole body, for the log.
	Plan(pc *bind.Context, st ast.Statement, text string) (Plan, error)
	Fresh(p Plan) bool
	// Choose returns the plan of st for the given values of the variables. p is valid for all values.
	Choose(p Plan, values []types.Datum, st ast.Statement, binder Binder) (Plan, error)
	// PlanKey identifies the settings that plans depend on.
	PlanKey() string

	// Use registers the transaction as a user of the plan's tables. For a volatile function at READ COMMITTED, it also takes the snapshot for
	// the next call of Statement. It returns false if the plan is outdated. attempt is the number of earlier plans for the same execution.
	Use(p Plan, attempt int) (ok bool, err error)
	// CallProcedure evaluates the arguments of a CALL, and runs its procedure.
	CallProcedure(ec *expr.EvalContext, call *plan.PFunc) (types.Datum, error)
	// CheckWritable returns an error if a statement writes and the transaction is read-only.
	CheckWritable(p *plan.Physical, st ast.Statement) error
	// ExecContext returns the context for a plan that runs while an expression is evaluated with ec.
	// The execution has the snapshot args.At, if there is one, until leave is called.
	ExecContext(ec *expr.EvalContext, p Plan, args Arguments, mem *memory.Account) (x *exec.Context, leave func())
	// UpdateNested copies the current roles, and the start of the transaction, to a nested evaluation context.
	UpdateNested(ec *expr.EvalContext)
}

// Transaction is the transaction of the session.
type Transaction interface {
	// EnterBlock makes statements behave as in a transaction block until leave is called.
	EnterBlock() (leave func())
	// NoteQuery records that the transaction has run a query. From then on, SET TRANSACTION cannot change its isolation level.
	NoteQuery()
	// Statement calls run to execute a query of a volatile routine. At READ COMMITTED, it first takes a new snapshot. If that turns out to
	// be too old, Statement calls run again. It undoes the effects of the first call.
	Statement(p Plan, run func() error) error

	// Begin starts a subtransaction. An error belongs to an earlier statement.
	Begin() (Subtransaction, error)
	// MayEnd returns an error if the routine may not execute COMMIT or ROLLBACK here.
	MayEnd(commit bool) error
	// End ends the transaction and starts the next one. With chain, the new one has the same modes. Loops over cursors continue.
	End(commit, chain bool) error
}

// Subtransaction is a part of a transaction that can be rolled back separately.
type Subtransaction interface {
	// Release keeps the changes. Rollback undoes them because of an error, and also works after the statement was cancelled.
	// The caller must call exactly one of them.
	Release()
	Rollback(cause error) error
}

// Cursors are the cursors of the session. They outlive the routine that opens them.
type Cursors interface {
	// OpenCursor creates a cursor for a suspended query. If the name is taken, it closes the query and returns an error.
	OpenCursor(c *NewCursor) (Cursor, error)
	// Cursor returns the cursor or other portal with the name, or nil.
	Cursor(name string) Cursor
}

// NewCursor describes a cursor to open.
type NewCursor struct {
	Name, Text string
	Plan       Plan
	Rows       *exec.Cursor
	Mem        *memory.Account
	// Locks means that the query locks rows. NoScroll means that the cursor can only move forward. Loop means that a loop reads
	// the cursor, so it stays open when the transaction ends.
	Locks, NoScroll, Loop bool
}

// Cursor is a cursor of the session.
type Cursor interface {
	Name() string
	Columns() []types.Field
	// Move executes FETCH or MOVE, and calls emit for each row. A row may contain additional values after its columns.
	Move(st *ast.Fetch, emit func(types.Row) error) error
	// Close fails if the caller is a function of the cursor's own query, or if a loop reads the cursor.
	Close() error
	// EndLoop closes the cursor of a loop.
	EndLoop()
}

// Binder says how a statement of a routine is bound. Unlike a closure, it needs no allocation for each execution.
type Binder struct {
	types []*types.T
	// Either x runs the statement, or it is in the SQL body of f.
	x      *interpreter
	f      *catalog.Function
	cursor bool
}

// Context turns a result of PlanContext into the context of the statement.
func (b Binder) Context(pc *bind.Context) *bind.Context {
	if b.x == nil {
		return bind.RoutineContext(pc, b.f, slices.Clone(b.types))
	}
	pc.ParamTypes, pc.Routine, pc.Cursor, pc.ImplicitCasts = slices.Clone(b.types), b.x.scope(), b.cursor, true
	return pc
}
