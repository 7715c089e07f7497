package search

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
)

// Sorter creates sorts, which may use temporary files.
type Sorter interface {
	Sorted(in run.Operator, n *plan.PSort) run.Operator
}

// State is the state that the searches of one execution share.
type State struct {
	*run.State
	Sorter
	// listCopyBytes is the memory that is accounted for the copies of all posting lists (entrycache.go).
	listCopyBytes int64
}
