package remote

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file runs an aggregation or a limit on all nodes that have partitions of a table.
//
// Take SELECT region, sum(amount) FROM sales JOIN shop USING (shop_id) GROUP BY region, where sales has the partition p1 on n1 and p2 on
// n2. Both nodes get the same plan. n1 runs it as if p2 were empty, n2 runs it as if p1 were empty, and the gateway adds up their groups.
//
// This is valid if each input row of the aggregation appears on exactly one node. So only these operators may lie between the partitions
// and the aggregation:
//   - Filters, projections and full sorts, which treat each row alone.
//   - A join that has the partitioned table on its left side, unless it keeps unmatched right rows. An inner join may have the table on
//     either side. Each node reads the other side completely.
//   - A join of two tables with the same partition bounds, on their partition keys. Matching rows are then in corresponding partitions, so
//     each node reads only some partitions of both tables.

// division describes how the rows of a subtree of a plan can be divided among nodes, along the partitions of one table.
type division struct {
	// table is the partitioned table whose bounds define the division.
	table  *catalog.Table
	pieces []piece
	// keys lists the output columns of a plan subtree that are copies of the partition key. An outer join may have set such a column to
	// NULL. Any other value in it shows which partition the row comes from.
	keys []int
}

// piece is the part of a plan that reads one partition. piece.input is one input of the append operator that combines the partitions.
// piece.position is the partition's index in its table's list of partitions.
type piece struct {
	input    plan.PhysNode
	position int
}

func (d *division) bytes() (sum float64) {
	for i := 0; d != nil && i < len(d.pieces); i++ {
		sum += bytesOf(d.pieces[i].input)
	}
	return sum
}

// divideGroups returns the tasks that compute partial groups, or nil.
func (p *placer) divideGroups(agg *plan.PAggregate) []task {
	keys := run.AppendTypes(nil, agg.Keys)
	if !scan.Mergeable(agg) || slices.ContainsFunc(keys, (*types.T).IsDomain) || !portable(keys) {
		return nil
	}
	return p.divide(agg.Input, task{returns: partialGroups, root: agg.ID, subtree: agg}, bytesOf(agg))
}

// divide plans how to run an aggregation or a limit over a partitioned table on all nodes that store its partitions. The parameter input is
// the subtree of the plan that reads the partitions. The parameter model is the task that would process the whole table. divide returns one
// copy of this task for each node, and each copy reads only that node's partitions.
//
// The parameter result is the estimated size of one node's answer, in bytes. divide returns nil if the distribution would not save enough
// network traffic.
func (p *placer) divide(input plan.PhysNode, model task, result float64) (tasks []task) {
	d := p.divisionOf(input)
	if d == nil {
		return nil
	}
	accesses := make([][]access, len(d.table.Partitioning.Partitions))
	for _, piece := range d.pieces {
		accesses[piece.position] = append(accesses[piece.position], accessesOf(piece.input)...)
	}
	sites, saved, shared := make([]site, len(accesses)), 0.0, totalBytes(accessesOf(model.subtree))
	for position := range accesses {
		if len(accesses[position]) == 0 {
			continue
		}
		s, read := p.heaviest(accesses[position])
		if !p.isRemote(s) {
			s, read = site{node: p.self}, 0
		}
		sites[position], saved, shared = s, saved+read, shared-totalBytes(accesses[position])
		if !slices.ContainsFunc(tasks, func(t task) bool { return t.site == s }) {
			tasks = append(tasks, task{s, model.part, model.subtree})
		}
	}
	if saved == 0 || !p.gains(saved, float64(len(tasks))*(result+shared/2)) {
		return nil
	}
	for i := range tasks {
		for _, piece := range d.pieces {
			if sites[piece.position] != tasks[i].site {
				tasks[i].omitted = append(tasks[i].omitted, piece.input.Phys().ID)
			}
		}
	}
	return tasks
}

// divisionOf returns the best division of a subtree, or nil.
func (p *placer) divisionOf(n plan.PhysNode) *division {
	switch n := n.(type) {
	case *plan.PAppend:
		return p.partitionsOf(n)
	case *plan.PHashJoin:
		if n.NullAware { // a NULL in any partition of the right side matches
			return p.divisionOfJoin(join{kind: n.Kind, left: n.Left, out: n.Out})
		}
		return p.divisionOfJoin(join{n.Kind, n.Left, n.Right, n.LeftKeys, n.RightKeys, n.Out})
	case *plan.PMergeJoin:
		return p.divisionOfJoin(join{n.Kind, n.Left, n.Right, n.LeftKeys, n.RightKeys, n.Out})
	case *plan.PNestLoop:
		return p.divisionOfJoin(join{kind: n.Kind, left: n.Left, out: n.Out})
	case *plan.PLookupJoin:
		return p.divisionOfJoin(join{kind: n.Kind, left: n.Left, out: n.Out})
	}
	if !isRowWise(n) {
		return nil
	}
	d := p.divisionOf(n.Kids()[0])
	if d != nil {
		d.keys = keysAfter(n, d.keys)
	}
	return d
}

// isRowWise reports whether a plan node has one input, and can process any subset of its rows without seeing the others. This is so for a
// filter, a projection, and a sort without a limit.
func isRowWise(n plan.PhysNode) bool {
	switch n := n.(type) {
	case *plan.PFilter, *plan.PProject:
		return true
	case *plan.PSort:
		return n.LimitCount == nil && !n.Nearest
	}
	return false
}

// keysAfter returns the output columns of the plan node n that are copies of the given input columns. n must be a filter, a projection or a
// sort (isRowWise).
func keysAfter(n plan.PhysNode, keys []int) []int {
	if project, ok := n.(*plan.PProject); ok {
		return positions(project.Exprs, func(e expr.Expr) bool { return isColumn(e, keys) })
	}
	return keys
}

func positions[T any](list []T, match func(T) bool) (all []int) {
	for i, v := range list {
		if match(v) {
			all = append(all, i)
		}
	}
	return all
}

func isColumn(e expr.Expr, ordinals []int) bool {
	ref, ok := e.(*expr.ColumnRef)
	return ok && slices.Contains(ordinals, ref.Ordinal)
}

// partitionsOf describes how the inputs of the append operator n can be distributed over nodes. It returns nil unless these inputs are
// scans of the partitions of one table.
func (p *placer) partitionsOf(n *plan.PAppend) *division {
	d := &division{keys: run.Ordinals(len(n.Cols))}
	for _, in := range n.Inputs {
		parent, position, keys := p.partitionOf(in)
		if parent == nil || d.table != nil && d.table != parent {
			return nil
		}
		d.table, d.pieces = parent, append(d.pieces, piece{in, position})
		d.keys = slices.DeleteFunc(d.keys, func(k int) bool { return !slices.Contains(keys, k) })
	}
	if d.table == nil {
		return nil
	}
	return d
}

// partitionOf finds out which partition the plan node n scans. It returns the partitioned table, the index of the partition in that table's
// list, and the output columns of n that hold the partition key. parent is nil if n is not the scan of a partition.
func (p *placer) partitionOf(n plan.PhysNode) (parent *catalog.Table, position int, keys []int) {
	if isRowWise(n) {
		parent, position, keys = p.partitionOf(n.Kids()[0])
		return parent, position, keysAfter(n, keys)
	}
	s, ok := n.(*plan.PTableScan)
	if ok {
		parent, ok = p.catalog.ByID(s.Table.Parent).(*catalog.Table)
	}
	if !ok || !parent.Partitioned() {
		return nil, 0, nil
	}
	position = slices.IndexFunc(parent.Partitioning.Partitions, func(b catalog.Partition) bool { return b.Table == s.Table.ID })
	if position < 0 {
		return nil, 0, nil
	}
	if key := plainKey(parent); key != nil {
		keys = positions(s.Ords, func(ord int) bool { return ord >= 0 && s.Table.Columns[ord].Name == key.Name })
	}
	return parent, position, keys
}

// plainKey returns the column by which a table is partitioned, if the partition key is this one column with its default comparison.
// Otherwise it returns nil.
func plainKey(t *catalog.Table) *catalog.Column {
	keys := t.Partitioning.Keys
	if k := &keys[0]; len(keys) == 1 && k.Expr == nil && k.OpClass == "" && k.UserClass == 0 && k.Collation == 0 {
		return t.Column(k.Num)
	}
	return nil
}

// sameBounds reports whether two tables are partitioned alike, so that equal keys are in partitions with the same index. Each table must be
// partitioned by a single column with its default comparison (plainKey).
func sameBounds(a, b *catalog.Table) bool {
	x, y := plainKey(a).Type, plainKey(b).Type
	return x.OID == y.OID && x.CollationOf() == y.CollationOf() && a.Partitioning.Strategy == b.Partitioning.Strategy &&
		slices.EqualFunc(a.Partitioning.Partitions, b.Partitioning.Partitions, func(p, q catalog.Partition) bool {
			p.Table = q.Table
			return reflect.DeepEqual(p, q)
		})
}

// join holds the properties of a join operator that decide whether it can be distributed over nodes by partition. The field right is nil if
// the right input cannot be distributed, so that each node must read all of it.
type join struct {
	kind                plan.JoinKind
	left, right         plan.PhysNode
	leftKeys, rightKeys []expr.Expr
	out                 []int
}

// pairs reports whether the join can run partition by partition: both inputs are partitioned alike, and are joined on their partition keys.
// A row of the n-th left partition can then match only rows of the n-th right partition.
func (j *join) pairs(left, right *division) bool {
	for i := 0; left != nil && right != nil && i < len(j.leftKeys); i++ {
		if isColumn(j.leftKeys[i], left.keys) && isColumn(j.rightKeys[i], right.keys) {
			return sameBounds(left.table, right.table)
		}
	}
	return false
}

func (p *placer) divisionOfJoin(j join) *division {
	left, right := p.divisionOf(j.left), p.divisionOf(j.right)
	if !j.pairs(left, right) {
		switch {
		case j.kind == plan.FullJoin:
			return nil
		case j.kind == plan.RightJoin, j.kind == plan.InnerJoin && right.bytes() > left.bytes():
			left = nil
		default:
			right = nil
		}
	}
	d := cmp.Or(left, right)
	if d == nil {
		return nil
	}
	width := len(j.left.Phys().Cols)
	d.keys = positions(j.out, func(from int) bool {
		return left != nil && slices.Contains(left.keys, from) || right != nil && slices.Contains(right.keys, from-width)
	})
	if left != nil && right != nil {
		d.pieces = append(left.pieces, right.pieces...)
	}
	return d
}
