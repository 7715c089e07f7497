package run

import (
	"context"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/postings"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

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
	WorkMem  int64
	Portions Portions
	FastPaths
}

// Portions says how much a statement reads and writes at a time.
type Portions struct {
	// ScanPageBytes is the maximum size of the first page of a scan. 0 means 64 kB.
	ScanPageBytes int64
	// BufferKeys is txn.Options.BufferKeys. With FastPaths.LateChecks, it says from which size on a statement uses bulk writes.
	BufferKeys int64
}

// FastPaths selects optimisations of the executor. They never change a result. The zero value turns all of them off.
type FastPaths struct {
	// PushDown lets the leaseholders filter and aggregate rows.
	PushDown bool
	// CachePostings lets searches exchange the lists of inverted indexes with Env.Postings.
	CachePostings bool
	// LateChecks lets an INSERT or a large COPY check its unique keys after it has written them.
	// It also lets a large UPDATE or DELETE spill in the background, and an UPDATE follow an undecided commit (txn.Locking.Early).
	LateChecks bool
	// BlindWrites lets a commit write index entries without reading their keys (txn.Write.Blind).
	BlindWrites bool
	// Reuse lets an execution take the operators of an earlier one (exec.Cursor.Recycle).
	Reuse bool
	// Batches lets the rows of a statement share the round trips for ON CONFLICT, foreign keys and correlated queries.
	Batches bool
	// Workers is the maximum number of extra goroutines that read for the statement. Each sort may use the same number.
	Workers int
	// ForceParallel starts these goroutines even for few rows, and if no processor is idle. It also treats local tables as
	// remote ones, which makes dry runs of correlated queries, postpones the checks of triggers, and batches those of exclusion
	// constraints. It is for tests.
	ForceParallel bool
}

// Env is the part of the context that all executions of a session share.
type Env struct {
	// Active lists the plans that the session is executing, the innermost last.
	Active *[]*plan.Physical
	// Changes counts the scans and the written rows of the transaction.
	Changes *stats.Changes
	// Temp is the space for temporary files.
	Temp *TempSpace
	// PushdownFallbacks counts the scans that have abandoned pushdown.
	PushdownFallbacks *atomic.Int64
	// Vectors has the graphs of vector indexes.
	Vectors *vectorindex.Store
	// Postings has the long lists of inverted indexes.
	Postings  *postings.Cache
	Sequences interface {
		// SequenceRow returns the row of a sequence used as a relation (last_value, log_cnt, is_called).
		SequenceRow(ctx context.Context, seq *catalog.Sequence) (types.Row, error)
	}

	// innermost has the write mark and the catalog of the innermost execution or call.
	innermost Visible
	// nested is the snapshot of new executions in the same transaction, unless this has taken a later one (NestAtNewest).
	nested txn.View
}

// Context holds what all operators depend on besides the plan.
type Context struct {
	*Env
	Statement
	// Analyze enables statistics for each plan node (EXPLAIN ANALYZE).
	Analyze bool
}

// NewContext returns the context for one execution. It panics if a required field of st is nil.
func (e *Env) NewContext(st Statement) Context {
	invariant.Check(st.Txn.From != nil && st.Eval != nil && st.Mem != nil, "an execution lacks its transaction, evaluation context or memory account")
	if t := &st.Txn; e.nested.From == t.From && e.nested.At.Timestamp(t.Meta()) > t.ReadTimestamp() {
		t.View = e.nested
	}
	return Context{Env: e, Statement: st}
}
