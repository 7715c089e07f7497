package opt

import (
	"fmt"
	"math"
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
)

// planPartitions plans the scan of a partitioned table. Conditions with constants exclude partitions now. Other conditions on the
// partition key exclude partitions during the execution (plan.PartitionPrune).
func (o *optimizer) planPartitions(n *plan.Scan, conds []expr.Expr, req *request) *phys {
	rel := n.Rel
	var scheme *partitioning.Scheme // nil if the other tables inherit from this one
	var prune []plan.PruneCond
	var known []partitioning.Cond
	var wanted []bool
	if rel.Table.Partitioned() {
		var err error
		if scheme, err = partitioning.Of(rel.Table); err != nil {
			panic(fmt.Sprintf("opt: table %q: %v", rel.Table.Name, err))
		}
		prune = o.partitionConds(rel, conds)
		known = constantConds(prune)
		if wanted = scheme.Select(known); !rel.Only {
			o.md.Partitions.Need(rel.Table, wanted)
		}
	}
	cols, _ := o.scanCols(rel, req.cols)
	items := o.passAll(cols)
	if !allIn(req.order, plan.SetOf(rel.Cols)) {
		req = req.all()
	}
	var read, at []int // the indexes in rel.Partitions, and the positions of these partitions
	for i, part := range rel.Partitions {
		if !part.Detached && (wanted == nil || wanted[part.Position]) {
			read, at = append(read, i), append(at, part.Position)
		}
	}
	if len(at) == 0 {
		node := &plan.PValues{}
		node.PhysBase = o.baseOf(cols, 0, 0, 0)
		return &phys{node: node, order: orderedBy(req.order)}
	}
	concatenated, backward := inPartitionOrder(rel, scheme, at, req.order)
	var parts []*phys
	ordered := 0
	for _, i := range read {
		o.countNodes(1)
		p := o.planScan(&plan.Scan{Rel: rel.Partition(i)}, conds, req)
		if p.order.satisfies(req.order) {
			ordered++
		}
		parts = append(parts, p)
	}
	if len(parts) == 1 {
		return o.partitionRow(parts[0], items, true)
	}
	// If the partitions follow each other in the requested order, they are read one after the other. Each is sorted separately,
	// and only when it is read. Otherwise the partitions are merged, which is worthwhile if at least one of them is already in
	// order.
	inOrder := len(req.order) > 0 && (ordered == len(parts) || !req.grouping && (concatenated || ordered > 0))
	number := 0
	for _, p := range parts {
		eachScan(p.node, func(s *plan.PTableScan) {
			number++
			s.Alias = rel.Alias + "_" + strconv.Itoa(number)
		})
	}
	if inOrder && backward {
		slices.Reverse(at)
		slices.Reverse(parts)
	}
	node := &plan.PAppend{Partitions: true}
	var positions []int // the position of the partition that each input reads
	rows, startup, cost := 0.0, 0.0, 0.0
	for i, p := range parts {
		if inOrder {
			p = o.sortPhys(p, req.order, nil, nil)
		}
		p = o.partitionRow(p, items, false)
		if a, ok := p.node.(*plan.PAppend); ok && a.Prune == nil && a.Order == nil {
			// Add the partitions of a partitioned partition directly.
			node.Inputs = append(node.Inputs, a.Inputs...)
			positions = append(positions, slices.Repeat([]int{at[i]}, len(a.Inputs))...)
		} else {
			node.Inputs, positions = append(node.Inputs, p.node), append(positions, at[i])
		}
		rows += p.rows()
		cost += p.cost()
		if i == 0 || inOrder && !concatenated {
			startup += p.base().Startup
		}
	}
	if len(known) < len(prune) {
		node.Prune = &plan.PartitionPrune{Table: rel.Table, At: positions}
		for _, c := range prune {
			c.Values = o.lowerAll(c.Values, layout{})
			c.Array = o.lower(c.Array, layout{})
			node.Prune.Conds = append(node.Prune.Conds, c)
		}
	}
	if inOrder && !concatenated {
		cost += rows * costCond * math.Log2(float64(len(parts)))
	}
	node.PhysBase = o.baseOf(cols, rows, startup, cost)
	out := &phys{node: node}
	if inOrder {
		out.order = orderedBy(req.order)
		if !concatenated {
			node.Order = o.lowerKeys(req.order, out.layout())
		}
	}
	return out
}

// noteWhole computes the statistics of a relation that is divided into other relations.
func (est *estimator) noteWhole(rel *plan.Relation) {
	if est.cfg.Stats == nil || rel.Table == nil || len(rel.Partitions) == 0 {
		return
	}
	if rel.Inherited() {
		if est.inheritedStats == nil {
			est.inheritedStats = make(map[int]*stats.Table)
		}
		est.inheritedStats[rel.ID] = est.mergeStats(rel)
		return
	}
	if _, done := est.partitionedStats[rel.Table.ID]; done {
		return
	}
	if est.partitionedStats == nil {
		est.partitionedStats = make(map[catalog.ID]*stats.Table)
	}
	for _, p := range rel.Partitions {
		est.noteWhole(p)
	}
	est.partitionedStats[rel.Table.ID] = est.mergeStats(rel)
}

// mergeStats combines the statistics of a relation's Partitions.
func (est *estimator) mergeStats(rel *plan.Relation) *stats.Table {
	var parts []stats.Part
	for _, p := range rel.Partitions {
		st := est.table(p.Table.ID)
		if st == nil {
			st = &stats.Table{} // the partition is probably new and has few rows
		}
		parts = append(parts, stats.Part{Table: st, Num: func(n catalog.AttNum) catalog.AttNum {
			return p.Table.NumsOf(rel.Table, []catalog.AttNum{n})[0]
		}})
	}
	var columns []*catalog.Column
	for _, c := range rel.Table.Live {
		columns = append(columns, c)
	}
	return stats.Merge(rel.Table.ID, parts, columns)
}

// eachScan calls fn for the table scans of a planned partition.
func eachScan(n plan.PhysNode, fn func(*plan.PTableScan)) {
	if s, ok := n.(*plan.PTableScan); ok {
		fn(s)
		return
	}
	for _, k := range n.Kids() {
		eachScan(k, fn)
	}
}

// partitionRow converts the rows of a partition to the columns of the table. If loose is set, additional columns may remain. A
// partition with a primary key has no hidden row ID, although its table may have one. The column is then NULL.
func (o *optimizer) partitionRow(p *phys, items []plan.Item, loose bool) *phys {
	if loose && !slices.ContainsFunc(items, func(it plan.Item) bool { return !p.has(it.ID) }) {
		return p
	}
	own := slices.Clone(items)
	for i := range own {
		if !p.has(own[i].ID) {
			own[i].Expr = &expr.Const{T: own[i].Expr.Type()}
		}
	}
	return &phys{node: o.projectPhys(p, own).node, order: p.order}
}

// inPartitionOrder reports whether reading the partitions one after the other gives the requested order. backward says that the
// last partition must be read first.
func inPartitionOrder(rel *plan.Relation, s *partitioning.Scheme, at []int, order []plan.SortKey) (ok, backward bool) {
	if len(order) == 0 || s == nil || !s.InOrder(at) || len(rel.PartitionKeys) == 0 {
		return false, false
	}
	for i, k := range rel.PartitionKeys[:min(len(order), len(rel.PartitionKeys))] {
		ref, isColumn := k.(*expr.ColumnRef)
		if !isColumn || plan.ColID(ref.Ordinal) != order[i].ID || order[i].Desc != order[0].Desc {
			return false, false
		}
	}
	return true, order[0].Desc
}

// lowerLevels lowers the partition keys of levels to positions in a row with the given layout.
func (o *optimizer) lowerLevels(levels []plan.PartitionLevel, lay layout) []plan.PartitionLevel {
	out := slices.Clone(levels)
	for i := range out {
		out[i].Keys = plan.MapAll(out[i].Keys, func(e expr.Expr) expr.Expr { return o.lowerUnevaluated(e, lay) })
	}
	return out
}

// partOrds converts a list with one value for each column of the partitioned table to a list for the columns of a partition.
// Columns that only the partition has get -1.
func partOrds(whole, part *plan.TargetWrite, list []int) []int {
	out := make([]int, len(part.New))
	for i, id := range part.New {
		out[i] = -1
		if at := slices.Index(whole.New, id); id != plan.NoCol && at >= 0 {
			out[i] = list[at]
		}
	}
	return out
}

// oldOrds is like partOrds for the input positions of the old row. A table that inherits from the target also has positions for
// its own columns.
func oldOrds(whole, part *plan.TargetWrite, old []int, lay layout) []int {
	if whole.Rel.Table.Partitioned() {
		return partOrds(whole, part, old)
	}
	at := slices.IndexFunc(whole.Rel.Partitions, func(r *plan.Relation) bool { return r.Table.ID == part.Rel.Table.ID })
	return lay.positions(whole.Rel.Partitions[at].Cols)
}

// partConflict returns the ON CONFLICT clause for one partition.
func partConflict(n *plan.Insert, part *plan.TargetWrite) *plan.Conflict {
	c := new(*n.Conflict)
	c.Set = slices.Clone(c.Set)
	if c.Arbiters != nil {
		c.Arbiters = partArbiters(part.Rel.Table, c.Arbiters, part.Above)
	}
	if c.Existing == nil {
		return c
	}
	existing := make([]plan.ColID, len(part.New))
	for i, id := range part.New {
		existing[i] = plan.NoCol
		if at := slices.Index(n.New, id); id != plan.NoCol && at >= 0 {
			existing[i] = c.Existing[at]
		}
	}
	for i, s := range c.Set {
		c.Set[i].Ord = slices.Index(part.New, n.New[s.Ord])
	}
	c.Existing = existing
	return c
}

// partSet translates assignments to columns of the partitioned table into assignments to columns of a partition.
func partSet(whole, part *plan.TargetWrite, set []plan.Computed) []plan.Computed {
	out := slices.Clone(set)
	for i := range out {
		out[i].Ord = slices.Index(part.New, whole.New[out[i].Ord])
	}
	return out
}

// partKeyChanged reports whether assignments may change the unique key of a partition, or move rows to another partition.
func partKeyChanged(w *plan.TargetWrite, assignments []plan.Computed) bool {
	for _, lv := range w.Levels {
		for _, k := range lv.Keys {
			moves := false
			plan.FreeOf(k, func(id plan.ColID) {
				moves = moves || slices.ContainsFunc(assignments, func(s plan.Computed) bool { return w.New[s.Ord] == id })
			})
			if moves {
				return true
			}
		}
	}
	return slices.ContainsFunc(w.Parts, func(part *plan.TargetWrite) bool {
		set := map[int]bool{}
		for _, s := range assignments {
			set[slices.Index(part.New, w.New[s.Ord])] = true
		}
		return keyChanged(part.Rel.Table, set, part.Generated)
	})
}

// partArbiters returns the indexes of a partition that belong to the given indexes of the partitioned table.
func partArbiters(part *catalog.Table, of []*catalog.Index, above []plan.PartitionLevel) []*catalog.Index {
	var out []*catalog.Index
	for x := range part.AllIndexes {
		up := x.Parent
		for _, lv := range above {
			if slices.ContainsFunc(of, func(a *catalog.Index) bool { return a.OID == up }) {
				out = append(out, x)
				break
			}
			if next := lv.Table.IndexByOID(up); next != nil {
				up = next.Parent
			}
		}
	}
	return out
}
