package scan

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/search"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/vectorindex"
	"github.com/spanlite/spanlite/sql/types"
)

// Engine has the operators and subqueries that scans need from the package above them.
type Engine interface {
	search.Sorter
	// EachBatch runs a plan and calls fn for each batch until fn returns false.
	EachBatch(n plan.PhysNode, fn func(*types.Batch) (bool, error)) error
	// Candidates returns the rows that a vector index offers to the sort above the scan, or nil for all rows.
	Candidates(n *plan.PTableScan) (*vectorindex.Result, error)
	// Radius returns the distance up to which an inverted index must offer its rows to that sort.
	Radius() float64
	// Prefetchers returns the argument of run.ApplyCondition.
	Prefetchers(conds []expr.Expr) []run.Prefetcher
	// ChangedBeforeLock reports whether a locking clause must skip a row, because the transaction has changed it.
	ChangedBeforeLock(key []byte, lock *plan.RowLock) (bool, error)
}

// State is the state that the scans of one execution share.
type State struct {
	*run.State
	engine   Engine
	remote   *RemoteScans
	searches search.State
}

// Start prepares s for an execution.
func (s *State) Start(r *run.State, remote *RemoteScans, engine Engine) {
	*s = State{State: r, engine: engine, remote: remote, searches: search.State{State: r, Sorter: engine}}
}
