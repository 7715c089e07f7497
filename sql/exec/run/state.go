package run

import (
	"context"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/memory"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// State is the state of one execution that all its operators share. It belongs to the goroutine of the statement.
type State struct {
	*Context
	Ctx  context.Context
	Eval *expr.EvalContext
	Plan *plan.Physical
	// Stats holds the statistics of each node if Analyze is set.
	Stats []NodeStats
	// Cache has the reads of dry runs. It is nil before the first one.
	Cache *ReadCache
	// Returned is the number of batches that the cursor has returned.
	Returned int

	// visible is the part of the snapshot besides the timestamp (snapshot.go).
	visible Visible
	// workers is nil before the first task.
	workers *workerPool
	chunks  chunkCache
}

// Enter makes r the innermost execution of its session. The caller must pass the result to Leave.
func (r *State) Enter() (outer Visible) {
	*r.Active = append(*r.Active, r.Plan)
	outer, r.innermost = r.innermost, r.visible
	return outer
}

// Leave returns the session to the outer execution.
func (r *State) Leave(outer Visible) {
	r.innermost = outer
	*r.Active = (*r.Active)[:len(*r.Active)-1]
	r.Returned++
}

// Release frees the cache and the write mark, and waits for the workers. The operators must be closed.
func (r *State) Release() {
	r.CloseMark()
	if r.Cache != nil {
		r.Cache.Release(r.Mem)
	}
	if r.workers != nil {
		r.workers.started.Wait()
	}
}

// IsSmall reports whether the execution has needed so few resources that its buffers are worth keeping.
func (r *State) IsSmall() bool { return r.workers == nil && r.Mem.Peak() <= reuseBytesMax }

// Recycled returns the state for another execution of the plan, which keeps only the buffers.
func (r *State) Recycled() State { return State{Plan: r.Plan, chunks: chunkCache{all: r.chunks.all}} }

// Canceled returns an error (57014) if the statement has been cancelled.
func (r *State) Canceled() error { return r.Eval.Canceled() }

// InternalError returns the error for a state that only a bug or damaged data can cause.
func InternalError(format string, args ...any) error {
	return sqlstate.New(sqlstate.InternalError, format, args...)
}

// WorkMemBytes returns how much memory an operator may use before it spills. This is work_mem, or less if the session's share of
// the memory is too small. The minimum lets two operators and their next batches stay within a small share, which may always grow.
func (r *State) WorkMemBytes() int64 {
	limit := int64(workMem)
	if r.WorkMem > 0 {
		limit = r.WorkMem
	}
	return min(limit, max(r.Mem.Available()/2, memory.SmallShareBytes/4))
}

// OnlyReads reports whether the statement neither writes nor uses the session.
func (r *State) OnlyReads() bool {
	p := r.Plan
	return p.Kind == plan.KindSelect && p.ReadOnly && !p.CallsMayWrite && !p.Traits.Any(expr.AsksSession)
}

// ValuesBatchRows returns the number of rows of a VALUES list that are computed together.
func ValuesBatchRows(r *State) int {
	if r.Plan.CallsMayWrite {
		return 1 // functions in a row may read the rows that were inserted before it
	}
	return types.BatchSize
}

// workMem is the default of Statement.WorkMem.
const workMem = 64 << 20
