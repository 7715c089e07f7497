package remote

import (
	"slices"

	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file runs ORDER BY with LIMIT on all nodes that have partitions of a table.
//
// Take ORDER BY price LIMIT 10 OFFSET 5, with partitions on three nodes. Each row of the result is among the first 15 rows of its node. So
// each node returns only LIMIT + OFFSET rows, and the gateway sorts or merges these 45 rows again.

// orderBelow returns the plan node that orders the input of the LIMIT node n. This is a full sort, or a merge of ordered inputs. The result
// is nil if there is no such node.
func orderBelow(n plan.PhysNode) plan.PhysNode {
	switch in := n.Kids()[0].(type) {
	case *plan.PProject:
		return orderBelow(in)
	case *plan.PSort:
		if in.Prefix == 0 && !in.Nearest {
			return in
		}
	case *plan.PAppend:
		if in.Order != nil {
			return in
		}
	}
	return nil
}

// divideLimit returns the tasks that find the first rows of each site, or nil.
func (p *placer) divideLimit(limit *plan.PLimit) []task {
	order := orderBelow(limit)
	if order == nil || !hasPlainCount(limit) || prunes(order) || !portable(order.Phys().Types()) {
		return nil
	}
	model := task{returns: firstRows, root: limit.ID, subtree: order}
	if sort, ok := order.(*plan.PSort); ok {
		return p.divide(sort.Input, model, bytesOf(limit))
	}
	// Send an ordered merge with a LIMIT to other nodes only if one of them stores several of the partitions. Such a merge reads few rows
	// from each partition, so sending it saves few bytes. It only saves requests: the gateway needs one for each node instead of one for
	// each partition.
	tasks := p.divide(order, model, bytesOf(limit))
	if !p.always && !slices.ContainsFunc(tasks, func(t task) bool { return p.isRemote(t.site) && len(order.Kids())-len(t.omitted) > 1 }) {
		return nil
	}
	return tasks
}

// hasPlainCount reports whether the number of rows that a LIMIT reads is known before its plan runs. It is not known with WITH TIES, or if
// the count or the offset contains a subquery.
func hasPlainCount(limit *plan.PLimit) bool {
	plain := limit.Count != nil && limit.TieKeys == nil
	plan.EachPhysExpr(limit, func(e expr.Expr) {
		plain = plain && !plan.Contains(e, func(e expr.Expr) bool {
			_, ok := e.(*expr.Subquery)
			return ok
		})
	})
	return plain
}

// prunes reports whether a subtree decides at run time to skip some partitions. Such a subtree is not divided, because the nodes of the
// skipped partitions may be far away, and should not delay the query.
func prunes(root plan.PhysNode) (found bool) {
	eachNode(root, func(n plan.PhysNode) {
		a, ok := n.(*plan.PAppend)
		found = found || ok && a.Prune != nil
	})
	return found
}

// firstRowsOf returns the plan with which one node finds its candidates for a limit: the first LIMIT + OFFSET rows. The gateway applies the
// offset.
func firstRowsOf(ec *expr.EvalContext, limit *plan.PLimit) (plan.PhysNode, error) {
	order := orderBelow(limit)
	count, err := limit.Count.Eval(ec, nil)
	if err != nil || count.IsNull() {
		return order, err
	}
	if limit.Offset != nil {
		offset, err := limit.Offset.Eval(ec, nil)
		if err != nil {
			return nil, err
		}
		if !offset.IsNull() {
			count = types.NewInt(count.Int() + offset.Int()) // an overflow is negative, so the remote executor declines
		}
	}
	first := &plan.PLimit{PhysBase: limit.PhysBase, Input: order, Count: expr.NewConst(types.Int8, count)}
	first.Cols = order.Phys().Cols
	return first, nil
}

// receiveMerged feeds the rows from another node into the gateway's merge of ordered partitions. The gateway's merge has one input for each
// partition. But a node with the partitions p1 and p2 has already merged them, and returns one ordered stream. So receiveMerged gives this
// whole stream to the input for p1, and no rows to the input for p2.
func receiveMerged(received map[int]*exec.Received, t *task, batches []*types.Batch) {
	for _, in := range t.subtree.Kids() {
		if base := in.Phys(); !slices.Contains(t.omitted, base.ID) {
			received[base.ID], batches = &exec.Received{PhysBase: *base, Batches: batches}, nil
		}
	}
}
