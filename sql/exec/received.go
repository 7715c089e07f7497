package exec

import (
	"context"
	"encoding/binary"
	"errors"

	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// Received is a plan node with results that other nodes have computed (package remote). It exists only in the copy of a plan for one
// execution.
type Received struct {
	plan.PhysBase
	Batches []*types.Batch
	// Groups are results of PartialGroups for the aggregation above. Rest returns the rows of this node. Both may be nil.
	Groups [][]byte
	Rest   plan.PhysNode
}

// Kids implements plan.PhysNode.
func (n *Received) Kids() []plan.PhysNode {
	if n.Rest == nil {
		return nil
	}
	return []plan.PhysNode{n.Rest}
}

// receivedOp returns the results in a Received.
type receivedOp struct {
	n *Received
	// rest has the operator of n.Rest, if there is one.
	rest    []run.Operator
	agg     run.PartialAggregation
	batches []*types.Batch
	groups  [][]byte
}

func (o *receivedOp) Open() error {
	o.batches, o.groups = o.n.Batches, o.n.Groups
	if len(o.rest) == 0 {
		return nil
	}
	o.rest[0].Want(run.AllRows)
	return o.rest[0].Open()
}

func (o *receivedOp) Next() (*types.Batch, error) {
	for ; len(o.groups) > 0; o.groups = o.groups[1:] { // the aggregation has no rows yet, so it has not spilled
		if _, err := o.agg.Merge(o.groups[0]); err != nil {
			return nil, err
		}
	}
	if len(o.batches) > 0 {
		b := o.batches[0]
		b.Sel, o.batches = nil, o.batches[1:]
		return b, nil
	}
	if len(o.rest) == 0 {
		return nil, nil
	}
	return o.rest[0].Next()
}

func (o *receivedOp) Close() {
	for _, op := range o.rest {
		op.Close()
	}
}

func (o *receivedOp) Want(run.Demand) {}

func (o *receivedOp) Accept(h run.Hint) bool {
	if h.Groups != nil {
		o.agg = h.Groups
	}
	return h.Groups != nil
}

// ErrManyGroups means that PartialGroups would need temporary files.
var ErrManyGroups = errors.New("exec: the partial groups exceed work_mem")

// PartialGroups executes a plan whose root is an aggregation for which scan.Mergeable is true. It passes the states of the groups to emit
// in chunks, and returns their number.
func PartialGroups(ctx context.Context, p *plan.Physical, c *Context, emit func(groups []byte) error) (int64, error) {
	cur, err := Open(ctx, p, c)
	if err != nil {
		return 0, err
	}
	defer cur.Close()
	root := cur.root
	if timed, ok := root.(*timedOp); ok {
		root = timed.op
	}
	a := root.(*aggOp)
	_, err = cur.within(func() (*types.Batch, error) {
		cur.opened = true
		err := a.Open()
		if err == nil {
			err = a.consume(a.in)
		}
		if err == nil && a.Spills() {
			err = ErrManyGroups
		}
		for from := 0; from < a.GroupCount() && err == nil; from += types.BatchSize {
			n := min(a.GroupCount()-from, types.BatchSize)
			err = emit(a.AppendGroups(binary.AppendUvarint([]byte{0}, uint64(n)), from, n))
		}
		return nil, err
	})
	return int64(a.GroupCount()), err
}
