package run

import (
	"cmp"
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Operator is a plan node in execution. Its reader calls Open, and then Next. It may call Open again at any time, for other outer rows.
//
// An operator keeps the state of such a run in one struct, which Open replaces. Its other fields are constant, or are scratch memory,
// or last for the statement and are cleared by Close.
type Operator interface {
	// Open starts a run.
	Open() error
	// Next returns the next batch, which is never empty. It returns nil at the end.
	Next() (*types.Batch, error)
	// Close releases memory and files, closes the inputs, and forgets the statement. Another execution of the plan, in any session,
	// may open the operator afterwards. Close may be called without Open, and more than once.
	Close()
	// Want says how many rows the reader takes. An operator passes this on to the inputs that it reads only as far as it is asked.
	Want(Demand)
	// Accept reports whether the operator, or the scan below it, takes over a part of the reader's work.
	Accept(Hint) bool
}

// Demand says how many rows the reader of an operator takes. Without a demand, the reader may stop after any row.
type Demand struct {
	// Rows is the number of further rows that the reader will certainly take, or 0. All is set if it takes all rows.
	Rows int64
	All  bool
	// OnlyFirst is set if a LIMIT 1 stands above. Filters and joins in between may still need many rows.
	OnlyFirst bool
}

// AllRows is the demand of a reader that reads to the end.
var AllRows = Demand{All: true}

// Update adds a later demand to d.
func (d *Demand) Update(later Demand) {
	*d = Demand{Rows: cmp.Or(later.Rows, d.Rows), All: d.All || later.All, OnlyFirst: d.OnlyFirst || later.OnlyFirst}
}

// Certain returns the number of rows that the reader will take if it asks for any.
func (d Demand) Certain() int64 {
	if d.All {
		return math.MaxInt64
	}
	return max(d.Rows, 1)
}

// Uncounted returns the demand on the input of an operator that may drop or multiply rows.
func (d Demand) Uncounted() Demand {
	d.Rows = min(d.Rows, 1)
	return d
}

// Hint is work that a scan can do for the operator above it. Exactly one field is set. A hint lasts for the run of an open operator,
// except for Groups.
type Hint struct {
	// Skip is the number of rows of an OFFSET.
	Skip int64
	// Groups is an aggregation that can be computed in parts. It is offered once, before the first Open.
	Groups PartialAggregation
	// Keys returns the condition that a row has a partner in a hash join, or nil.
	Keys func() expr.Expr
	// Top has the limit of a sort, and Bound the worst row that it still needs.
	Top   TopN
	Bound *SortBound
}

// PartialAggregation is an aggregation whose groups a leaseholder or an idle processor may compute.
type PartialAggregation interface {
	Node() *plan.PAggregate
	// Spills reports whether groups are on disk. It can then merge no more.
	Spills() bool
	// Merge adds encoded groups, and returns the number of their rows. CheckMemory follows the last call for a page.
	Merge(groups []byte) (rows int64, err error)
	CheckMemory()
}

// NoHints implements Accept for an operator that does not return the rows of a scan one to one.
type NoHints struct{}

func (NoHints) Accept(Hint) bool { return false }

// Eager implements Want and Accept for an operator whose work does not depend on its reader.
type Eager struct{ NoHints }

func (Eager) Want(Demand) {}

// TopN says which rows a sort needs. Keys refer to the columns of the scan.
type TopN struct {
	Limit int
	Keys  []plan.POrder
}

// SortBound says that a sort needs no row whose first key is worse than a value.
type SortBound struct {
	Order plan.POrder
	Worst types.Datum
	// Key computes the key from the row of the scan. The projection between the sort and the scan sets it.
	Key expr.Expr
}
