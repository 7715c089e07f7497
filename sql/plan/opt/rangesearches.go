package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// costDescent is the cost of the seeks on the path to a value in an interval tree, or to its supernetworks.
const costDescent = 32 * costSeek

// searchedOperators are the operators of ranges, networks and points that an index supports, by the type of the column.
var searchedOperators = map[types.OID][]string{
	types.OIDAnyRange:      {"&&", "@>", "<@"},
	types.OIDAnyMultirange: {"&&", "@>", "<@"},
	types.OIDInet:          {"&&", "<<", ">>", "<<=", ">>="},
	types.Point.OID:        {"<<", ">>", "<@", "@>"},
}

// searchable returns the columns of an index that support searches for ranges, networks or points. A search must compare the columns
// of the Group with =. Networks and points have no tree, so their group is the columns before them.
func searchable(x *catalog.Index) []catalog.RangeTree {
	out := x.Trees()
	for i := range x.Columns {
		if c := &x.Columns[i]; c.Type != nil && (c.Type.Family == types.FamInet || c.Type.Basic().OID == types.Point.OID) && !c.Desc && !x.Inverted() {
			before := make([]int, i)
			for j := range before {
				before[j] = j
			}
			out = append(out, catalog.RangeTree{Column: i, Group: before})
		}
	}
	return out
}

// rangePaths returns the paths that search an index for the ranges or networks that overlap, contain or lie within a value. ss are
// the search arguments of conds.
func (o *optimizer) rangePaths(scan *plan.Scan, x *catalog.Index, conds []expr.Expr, ss []sarg) []*path {
	var out []*path
	for _, tree := range searchable(x) {
		for i, c := range conds {
			if k, ok := o.rangeCond(scan, x, tree.Column, c); ok {
				if p := o.rangePath(scan.Rel, x, tree.Group, conds, ss, i, k); p != nil {
					out = append(out, p)
				}
			}
		}
	}
	return out
}

// rangePath returns the path for the search k, which is conds[at]. It returns nil unless each column of group has a single value.
func (o *optimizer) rangePath(rel *plan.Relation, x *catalog.Index, group []int, conds []expr.Expr, ss []sarg, at int, k plan.KeyCond) *path {
	// The descent does not count as start-up cost. Otherwise a LIMIT would favour a scan of the table, which reads all rows if none
	// matches. That is the usual result when an application checks whether a period is free.
	p := &path{index: x, served: map[int]bool{at: true}, covering: x == &rel.Table.Primary, sel: o.est.selectivity(conds[at]), startup: costSeek}
	all := &plan.KeyCond{}
	for _, i := range group {
		ord, ok := o.indexes.keyOrd(rel, x, i)
		eq := bestEqual(ss, ord)
		if !ok || eq == nil || len(eq.values) != 1 {
			return nil
		}
		all.Parts = append(all.Parts, plan.KeyCond{Column: i, Op: "=", Value: eq.values[0]})
		p.served[eq.cond] = true
		p.sel *= o.est.ordSel(rel, ord, eq, 1)
	}
	all.Parts = append(all.Parts, k)
	p.bounds = &plan.Bounds{Keys: all, Rechecks: len(p.served)}
	p.rows = max(o.est.tableRows(rel)*p.sel, 1)
	seeks := costDescent
	if k.Op == "<<" || k.Op == "<<=" {
		seeks = costSeek // the subnetworks are a single span
	}
	perRow := costScanRow + costCond*float64(len(conds))
	if !p.covering {
		perRow += costLookup
	}
	p.cost = seeks + p.rows*perRow
	if o.cfg.Disable.BitmapScan && o.cfg.Disable.IndexScan {
		p.cost += costDisabled
	}
	return p
}

// rangeCond returns the search in a column of an index that evaluates the condition e.
func (o *optimizer) rangeCond(scan *plan.Scan, x *catalog.Index, column int, e expr.Expr) (plan.KeyCond, bool) {
	call, ok := e.(*expr.Call)
	if !ok || call.Op == nil || call.Op.Left == nil || !o.applies(rule.RangeSearches) {
		return plan.KeyCond{}, false
	}
	m := newKeyMatcher(scan, x)
	operands := [2]*types.T{call.Op.Left, call.Op.Right}
	for side, t := range operands {
		op, value := call.Op.Strategy(), call.Args[1-side]
		if !slices.Contains(searchedOperators[t.OID], op) || !m.is(stripRelabel(call.Args[side]), column) || !isFixed(value, m.own) {
			continue
		}
		if side == 1 {
			op = call.Op.Commutator
		}
		if t.OID == types.Point.OID && op != "<<" && op != ">>" && (op != "<@" || operands[1-side].OID != types.Box.OID) {
			continue
		}
		if operands[1-side].OID == types.OIDAnyElement {
			op = plan.HasElement
		}
		return plan.KeyCond{Column: column, Op: op, Value: value}, true
	}
	return plan.KeyCond{}, false
}

// searchesRanges reports whether one of conds is a search for ranges or networks that an index of a table supports.
func (o *optimizer) searchesRanges(scan *plan.Scan, conds []expr.Expr) bool {
	if len(conds) == 0 {
		return false
	}
	for x := range scan.Rel.Table.AllIndexes {
		for _, tree := range searchable(x) {
			for _, c := range conds {
				if _, ok := o.rangeCond(scan, x, tree.Column, c); ok {
					return true
				}
			}
		}
	}
	return false
}

// constantRange returns the ends in a condition element <@ range, if the range is a constant. Ranges of texts are left out, because they
// have their own collation.
func constantRange(c *expr.Call) (out impliedRange) {
	if c.Op == nil || c.Op.Left == nil {
		return out
	}
	operands := [2]*types.T{c.Op.Left, c.Op.Right}
	side := slices.Index([]string{"@>", "<@"}, c.Op.Strategy())
	if side < 0 || operands[side].OID != types.OIDAnyRange || operands[1-side].OID != types.OIDAnyElement {
		return out
	}
	element := c.Args[1-side]
	k, ok := c.Args[side].(*expr.Const)
	if !ok || k.Value.IsNull() || k.Value.Range().Empty || element.Type().CollationOf() != 0 {
		return out
	}
	end := func(d types.Datum) expr.Expr {
		if d.IsNull() {
			return nil
		}
		return expr.NewConst(element.Type(), d)
	}
	return impliedRange{element, end(k.Value.Range().Lower), end(k.Value.Range().Upper)}
}
