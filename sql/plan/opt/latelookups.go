package opt

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// lateLookups plans a sort with a limit that reads most columns of a table only for the rows that it returns. This pays for a full-text
// search whose index can compute the sort keys, and for large values. lateLookups returns nil in other cases.
func (o *optimizer) lateLookups(input plan.Node, keys []plan.SortKey, req *request, count, offset expr.Expr) *phys {
	if count == nil || !o.applies(rule.LateLookups) {
		return nil
	}
	p, ok := input.(*plan.Project)
	if !ok {
		p = &plan.Project{Input: input, Items: o.passAll(o.physCols(input.Columns(nil)))}
	}
	// early is the projection below the sort, and late has the items above it. sorted are the columns of early, and needed those that
	// late reads from the table.
	early, late := &plan.Project{Input: p.Input}, []plan.Item(nil)
	sorted, needed := plan.ColSet{}, plan.ColSet{}
	for _, it := range p.Items {
		switch {
		case slices.ContainsFunc(keys, func(k plan.SortKey) bool { return k.ID == it.ID }):
			sorted.Add(it.ID)
			early.Items, late = append(early.Items, it), append(late, o.md.Pass(it.ID))
		case req.cols.Has(it.ID):
			late = append(late, it)
			needed.AddUsed(it.Expr)
		}
	}
	for id := range sorted {
		delete(needed, id)
	}
	s := o.est.scanOfLargeValues(p.Input, needed)
	large := s != nil
	if !large {
		if s, _ = searchedTable(p.Input); s == nil || !ok {
			return nil
		}
	}
	for _, id := range p.Input.Columns(nil) {
		if needed.Has(id) && !slices.Contains(s.Rel.Cols, id) { // a hidden column, or one of another table
			sorted.Add(id)
			early.Items = append(early.Items, o.md.Pass(id))
		}
	}
	var primary []expr.Expr
	for _, c := range s.Rel.Table.Primary.Columns {
		id := s.Rel.Cols[s.Rel.Table.MustOrdinal(c.Num)]
		if id == plan.NoCol {
			return nil
		}
		primary = append(primary, o.md.Ref(id))
		if !sorted.Has(id) {
			sorted.Add(id)
			early.Items = append(early.Items, o.md.Pass(id))
		}
	}
	for id := range sorted {
		delete(needed, id)
	}
	if cols, _ := o.scanCols(s.Rel, needed); len(cols) == 0 {
		return nil
	}
	in := o.plan(early, &request{cols: sorted})
	if !large && !readsOnlySearch(in.node) {
		return nil
	}
	joined := o.joinRows(o.sortPhys(in, keys, count, offset), s.Rel, primary, needed, req.limit)
	return &phys{node: o.projectPhys(joined, late).node, order: orderedBy(keys)}
}

// readsOnlySearch reports whether n is a search in an inverted index that does not read the table, or a projection of one.
func readsOnlySearch(n plan.PhysNode) bool {
	if p, ok := n.(*plan.PProject); ok {
		n = p.Input
	}
	s, ok := n.(*plan.PTableScan)
	return ok && s.Index.Inverted() && s.Covering
}

// joinRows adds the needed columns of a table to rows that have its primary key. About limit rows will be read.
func (o *optimizer) joinRows(in *phys, rel *plan.Relation, primary []expr.Expr, needed plan.ColSet, limit float64) *phys {
	t := rel.Table
	node := &plan.PLookupJoin{Kind: plan.InnerJoin, Left: in.node, Table: t, Alias: rel.Alias, Index: &t.Primary, Covering: true, Late: true}
	node.RightCols, node.Ords = o.scanCols(rel, needed)
	node.Keys = o.lowerAll(primary, in.layout())
	cols := slices.Concat(in.cols(), node.RightCols)
	for i := range cols {
		node.Out = append(node.Out, i)
	}
	rows := min(in.rows(), max(limit, 1))
	node.PhysBase = o.baseOf(cols, rows, in.base().Startup, in.cost()+costLookup+rows*costBatchRead)
	return &phys{node: node}
}

// scanOfLargeValues returns a scan that has a part in each row of n, and whose needed columns usually have external values. It returns
// nil if there is none.
func (est *estimator) scanOfLargeValues(n plan.Node, needed plan.ColSet) *plan.Scan {
	switch n := n.(type) {
	case *plan.Filter:
		return est.scanOfLargeValues(n.Input, needed)
	case *plan.Join:
		switch n.Kind {
		case plan.InnerJoin:
			return cmp.Or(est.scanOfLargeValues(n.Left, needed), est.scanOfLargeValues(n.Right, needed))
		case plan.LeftJoin, plan.SemiJoin, plan.AntiJoin:
			return est.scanOfLargeValues(n.Left, needed)
		}
	case *plan.Scan:
		for ord, id := range n.Rel.Cols {
			if !needed.Has(id) || n.Rel.Table == nil || n.Rel.Divided() {
				continue
			}
			if c := est.columnStats(n.Rel, ord); c != nil && c.AvgWidth >= float64(rowenc.ExternalBytes) {
				return n
			}
		}
	}
	return nil
}

// markCounted lets the scan below an aggregation leave out the large values that are only counted.
func markCounted(n *plan.PAggregate) {
	scan, ok := n.Input.(*plan.PTableScan)
	if !ok || !slices.ContainsFunc(n.Aggs, countsColumn) {
		return
	}
	uses := slices.Concat(n.Keys, scan.Filter)
	for _, a := range n.Aggs {
		if !countsColumn(a) {
			uses = append(uses, a.Call.Args...)
		}
		uses = append(append(uses, a.Keys...), a.Filter)
		for _, k := range a.OrderBy {
			uses = append(uses, k.Expr)
		}
	}
	marked := *scan
	marked.Opaque, n.Input = make([]bool, len(scan.Cols)), &marked
	for i := range marked.Opaque {
		marked.Opaque[i] = !slices.ContainsFunc(uses, func(e expr.Expr) bool { return plan.ReadsColumn(e, i) })
	}
}

// countsColumn reports whether an aggregate counts the values of a column that can be opaque.
func countsColumn(a plan.AggCall) bool {
	if !a.Call.Fn.Counts || a.Distinct || len(a.Call.Args) != 1 {
		return false
	}
	c, ok := a.Call.Args[0].(*expr.ColumnRef)
	return ok && rowenc.StoredAsIs(c.T)
}
