package exec

import (
	"context"
	"reflect"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/replication/journal"
	"github.com/spanlite/spanlite/sql/search/postings"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Context holds what an execution depends on besides the plan. Env.NewContext is its only constructor, so every way to run a plan
// has the same checks and limits.
type Context struct {
	*env
	Statement

	// The following fields are optional. The caller sets them before the execution starts.

	// Load is set if several executions count as one statement.
	Load *Load
	// Shown receives the rows of the step plan.Physical.Shown. If it is nil, they are discarded.
	Shown Sink
	// Last says that the caller commits the transaction next. The commit may then check the new keys of the statement.
	Last bool
	// AtBind hides the writes that the transaction has made since a query was bound. The plan must not write.
	AtBind txn.Mark
	// Analyze enables statistics for each plan node (EXPLAIN ANALYZE).
	Analyze bool
	// Observer is told about the execution of its plan.
	Observer *Observer
}

// env makes the embedded field of Context private.
type env = Env

// Env is the part of the context that all executions of a session share. No exported field may be nil, or change after the first
// call of NewContext.
type Env struct {
	Host     Host
	Triggers Triggers
	// Active lists the plans that the session is executing, the innermost last.
	Active *[]*plan.Physical
	// Deferred collects the checks of deferred constraints until the end of the transaction.
	Deferred *Deferred
	// Changes counts the scans and the written rows of the transaction.
	Changes *stats.Changes
	// Journal records the changed rows for replication slots.
	Journal *journal.Writer
	// Temp is the space for temporary files.
	Temp *TempSpace
	// Remote encodes the programs for pushdown. PushdownFallbacks counts the scans that have abandoned pushdown.
	Remote            *RemoteScans
	PushdownFallbacks *atomic.Int64
	// Vectors has the graphs of vector indexes.
	Vectors *vectorindex.Store
	// Postings has the long lists of inverted indexes.
	Postings *postings.Cache

	checked bool
	// mark is run.mark of the innermost execution.
	mark txn.Mark
	// nested is the snapshot of new executions in the same transaction, unless this has taken a later one (nestAtNewest).
	nested txn.View
	// firing is set while a statement fires its AFTER triggers.
	firing bool
}

// Host does the work that depends on the roles and the catalog of a session.
type Host interface {
	// RowID returns a new hidden row ID for a table without a primary key.
	RowID(ctx context.Context, table *catalog.Table) (int64, error)
	// SequenceRow returns the row of a sequence used as a relation (last_value, log_cnt, is_called).
	SequenceRow(ctx context.Context, seq *catalog.Sequence) (types.Row, error)
	// MaySelect reports whether the current role may read a column, or the whole table if num is 0. Error details omit values
	// that the role may not read.
	MaySelect(t *catalog.Table, num catalog.AttNum) bool
	// HidesRows reports whether row-level security hides rows of a table from the current role. Error details then show no
	// values.
	HidesRows(t *catalog.Table) bool
	// AsOwner calls fn as another role. The function fn evaluates expressions with ec.
	AsOwner(ec *expr.EvalContext, role catalog.ID, fn func() error) error
	// RunAction plans and runs the action of a foreign key as a nested statement, so that rules apply to it.
	RunAction(ec *expr.EvalContext, a *Action) error
	// UseLate registers the transaction as a writer of a table, with plan.TableWrite.LateUses. It returns false if w is out of date.
	UseLate(w *plan.TableWrite, routed bool) (bool, error)
	// UseForCheck is catalog.Collection.UseForCheck.
	UseForCheck(t *catalog.Table) (*catalog.Table, error)
	// PlanActions plans the actions of the foreign keys that reference t, with the present catalog. They are in Related of the result.
	PlanActions(t *catalog.Table) (*plan.TableWrite, error)
	// Firing is called before each AFTER trigger of the outermost statement, and with left 0 after the last one. done and left count
	// its triggers. The host may reserve numbers of sequences for them.
	Firing(done, left int)
	// SchemaName returns the name of a schema, which constraint errors contain.
	SchemaName(id catalog.ID) string
	// IndexColumn returns the definition of an index column that is an expression, for the details of errors. n starts at 1.
	IndexColumn(t *catalog.Table, x *catalog.Index, n int) string
}

// Statement is the part of the context that belongs to one execution. Txn, Eval and Mem must not be nil.
type Statement struct {
	Txn Txn
	// Eval carries parameters, settings and the callbacks of functions. The executor sets its Subqueries field.
	Eval *expr.EvalContext
	// Mem accounts for memory.
	Mem *memory.Account
	// Virtual is the environment of virtual tables. A plan that reads none does not need it.
	Virtual catalog.VirtualEnv
	// Role is the current role.
	Role catalog.ID
	// Restricted forbids deferring checks and triggers to the end of the transaction, where they would run as another role.
	Restricted bool
	// Stable says that the execution belongs to a function that is not volatile. It sees no more writes than its caller.
	Stable bool
	// CatchesErrors says that a block of PL/pgSQL may catch the errors of the execution.
	CatchesErrors bool
	// Replica says that session_replication_role is replica. Ordinary triggers do not fire, and foreign keys are not checked.
	Replica bool
	// WorkMem is the number of bytes that an operator may hold before it uses temporary files. 0 means 64 MB.
	WorkMem int64
	// ScanPageBytes is the maximum size of the first page of a scan. 0 means 64 kB.
	ScanPageBytes int64
	FastPaths
}

// FastPaths selects optimisations of the executor. They never change a result. The zero value turns all of them off.
type FastPaths struct {
	// PushDown lets the leaseholders filter and aggregate rows.
	PushDown bool
	// ReadAhead lets a scan read its next page in the background.
	ReadAhead bool
	// CachePostings lets searches exchange the lists of inverted indexes with Env.Postings.
	CachePostings bool
	// LateChecks lets an INSERT or a large COPY check its unique keys after it has written them.
	LateChecks bool
	// BlindWrites lets a commit write index entries without reading their keys (txn.Write.Blind).
	BlindWrites bool
	// Reuse lets an execution take the operators of an earlier one (reuse.go).
	Reuse bool
	// Batches lets the rows of a statement share the round trips for ON CONFLICT, foreign keys and correlated queries.
	Batches bool
	// Workers is the maximum number of extra goroutines that read for the statement. Each sort may use the same number.
	Workers int
	// ForceParallel starts these goroutines even for few rows, and if no processor is idle. It also treats local tables as
	// remote ones, which rehearses correlated queries and postpones the checks of triggers. It is for tests.
	ForceParallel bool
}

// NewContext returns the context for one execution. It panics if a required field of e or st is nil, because a missing check or
// limit must not go unnoticed.
func (e *Env) NewContext(st Statement) Context {
	if !e.checked {
		e.check()
	}
	invariant.Check(st.Txn.From != nil && st.Eval != nil && st.Mem != nil, "an execution lacks its transaction, evaluation context or memory account")
	if t := &st.Txn; e.nested.From == t.From && e.nested.At.Timestamp(t.Meta()) > t.ReadTimestamp() {
		t.View = e.nested
	}
	return Context{env: e, Statement: st}
}

// check finds the fields by reflection, so that it also covers those that are added later.
func (e *Env) check() {
	e.checked = true
	v := reflect.ValueOf(e).Elem()
	for i := range v.NumField() {
		if f := v.Type().Field(i); f.IsExported() {
			invariant.Check(!v.Field(i).IsZero(), "exec.Env.%s is nil", f.Name)
		}
	}
}
