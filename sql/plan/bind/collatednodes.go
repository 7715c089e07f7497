package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file applies the collations to the nodes of a plan: sorts, groups, windows, DISTINCT and set operations.

// node applies the collations to a tree.
func (c *collations) node(n plan.Node) plan.Node {
	if n == nil {
		return nil
	}
	n = plan.MapInputs(n, c.node)
	switch n := n.(type) {
	case *plan.Sort:
		return c.sort(n)
	case *plan.Limit:
		out := *n
		out.Count, out.Offset, out.TieKeys = c.top(n.Count), c.top(n.Offset), c.sortKeys(n.TieKeys)
		return &out
	case *plan.Aggregate:
		return c.aggregate(n)
	case *plan.Window:
		out := *n
		out.Partition = plan.MapAll(n.Partition, c.group)
		out.OrderBy = c.sortExprs(n.OrderBy)
		out.Funcs = make([]plan.WindowItem, len(n.Funcs))
		var decoders []plan.Item
		for i, f := range n.Funcs {
			f.Call, f.ID = c.aggCall(f.Call, f.ID, &decoders)
			f.Offset = [2]expr.Expr{c.expr(f.Offset[0]), c.expr(f.Offset[1])}
			out.Funcs[i] = f
		}
		return c.decode(&out, decoders)
	case *plan.SetOp:
		return c.setOp(n)
	case *plan.Distinct:
		return c.distinct(n)
	}
	return plan.MapExprs(n, c.top)
}

// sortKeys replaces columns by their keys.
func (c *collations) sortKeys(keys []plan.SortKey) []plan.SortKey {
	out := slices.Clone(keys)
	for i, k := range keys {
		if id, ok := c.keys[k.ID]; ok {
			out[i].ID = id
		}
	}
	return out
}

func (c *collations) sort(n *plan.Sort) plan.Node {
	for _, k := range n.Keys {
		s := c.column(k.ID)
		if s.strength == conflictingCollations {
			c.mismatch(s)
		} else if c.b.md.Columns[k.ID].T.CollationOf() != 0 {
			c.determined(s, "string comparison")
		}
	}
	if c.err != nil {
		return n
	}
	ids := make([]plan.ColID, len(n.Keys))
	for i, k := range n.Keys {
		ids[i] = k.ID
	}
	in, keys := c.project(n.Input, ids, func(collation) bool { return true })
	if keys == nil {
		return n
	}
	return &plan.Sort{Input: in, Keys: c.sortKeys(n.Keys)}
}

// project adds the keys of columns to a node. It does this for the columns whose collation needs them. It returns the IDs of the
// keys, or nil if there are none.
func (c *collations) project(in plan.Node, ids []plan.ColID, needs func(collation) bool) (plan.Node, map[plan.ColID]plan.ColID) {
	var keys map[plan.ColID]plan.ColID
	p := &plan.Project{Input: in}
	below := plan.ColumnsOf(in)
	for _, id := range ids {
		s, t := c.column(id), c.b.md.Columns[id].T
		if c.err != nil || !needs(s) && !c.hasLooseField(t) || !c.ordered(s, t) {
			continue
		}
		if keys == nil {
			keys = map[plan.ColID]plan.ColID{}
		}
		have, ok := c.keys[id]
		if !ok || !below.Has(have) {
			x := c.key(c.b.md.Ref(id), s, c.loose(s))
			have = c.b.newColumn(plan.Column{Name: "?column?", T: x.Type()})
			c.keys[id] = have
			below.Add(have)
			p.Items = append(p.Items, plan.Item{ID: have, Expr: x})
		}
		keys[id] = have
	}
	if len(p.Items) == 0 {
		return in, keys
	}
	p.Items = append(p.Items, c.b.md.PassAll(unique(in.Columns(nil)))...)
	return p, keys
}

func (c *collations) distinct(n *plan.Distinct) plan.Node {
	in, keys := c.project(n.Input, n.On, c.loose)
	if keys == nil {
		return n
	}
	out := &plan.Distinct{Input: in}
	for _, id := range n.On {
		if k, ok := keys[id]; ok {
			id = k
		}
		out.On = append(out.On, id)
	}
	return out
}

// setOp replaces a set operation that cannot compare texts by their bytes. UNION becomes DISTINCT, and INTERSECT and EXCEPT become
// joins. The result has the texts of the left side.
func (c *collations) setOp(n *plan.SetOp) plan.Node {
	var loose []plan.ColID
	for _, id := range n.Cols {
		if s := c.column(id); c.loose(s) { // column reports conflicts
			loose = append(loose, id)
		}
	}
	switch {
	case c.err != nil || loose == nil || n.Kind == plan.Union && n.All:
		return n
	case n.All:
		c.unsupported(c.column(loose[0]))
		return n
	case n.Kind == plan.Union:
		all := *n
		all.All = true
		return c.distinct(&plan.Distinct{Input: &all, On: n.Cols})
	}
	join := &plan.Join{Kind: plan.SemiJoin, Left: n.Left, Right: n.Right}
	if n.Kind == plan.Except {
		join.Kind = plan.AntiJoin
	}
	for i, id := range n.Cols {
		var l, r expr.Expr = c.b.md.Ref(n.LeftCols[i]), c.b.md.Ref(n.RightCols[i])
		if s := c.column(id); c.loose(s) {
			l, r = c.key(l, s, true), c.key(r, s, true)
		}
		join.On = append(join.On, c.built(c.b.pc.Registry.NewIsDistinct(c.b.s, l, r, true)))
	}
	p := &plan.Project{Input: join}
	for i, id := range n.Cols {
		p.Items = append(p.Items, plan.Item{ID: id, Expr: c.b.md.Ref(n.LeftCols[i])})
	}
	return c.distinct(&plan.Distinct{Input: p, On: n.Cols})
}

// group returns the expression by which the rows of a group are equal.
func (c *collations) group(e expr.Expr) expr.Expr {
	s := c.of(e)
	e = c.expr(e)
	if c.err == nil && e.Type().CollationOf() != 0 && c.loose(s) {
		return c.key(e, s, true)
	}
	return e
}

func (c *collations) sortExprs(keys []plan.SortExpr) []plan.SortExpr {
	out := make([]plan.SortExpr, len(keys))
	for i, k := range keys {
		s := c.of(k.Expr)
		if s.strength == conflictingCollations {
			c.mismatch(s)
		}
		if t := k.Expr.Type(); c.ordered(s, t) {
			k.Expr = c.key(c.expr(k.Expr), s, c.loose(s))
		} else {
			k.Expr = c.expr(k.Expr)
		}
		out[i] = k
	}
	return out
}

// aggCall applies the collations to the call of an aggregate or window function, whose result is the column id. If the new call
// returns a key, aggCall returns a new column for it, and adds the item that computes id to decoders.
func (c *collations) aggCall(a *plan.AggCall, id plan.ColID, decoders *[]plan.Item) (*plan.AggCall, plan.ColID) {
	out := *a
	out.OrderBy = c.sortExprs(a.OrderBy)
	out.Filter = c.expr(a.Filter)
	args := make([]expr.Expr, len(a.Call.Args))
	keyed := false
	for i, x := range a.Call.Args {
		switch s, ok := c.comparedBy(a, i); {
		case ok:
			args[i], keyed = c.reversibleKey(c.expr(x), s), true
		case a.Distinct:
			args[i] = c.group(x)
			if !a.Call.Fn.Counts && x.Type().CollationOf() != 0 && c.loose(c.of(x)) {
				c.unsupported(c.of(x))
			}
		default:
			args[i] = c.expr(x)
		}
	}
	if a.Distinct && len(a.OrderBy) == 0 && a.Call.Fn.OrderMatters {
		if x := a.Call.Args[0]; c.ordered(c.of(x), x.Type()) { // PostgreSQL finds distinct values by sorting them
			out.OrderBy = c.sortExprs([]plan.SortExpr{{Expr: x}})
		}
	}
	out.Call = a.Call.WithChildren(args).(*expr.Call)
	if a.Call.Fn.Routine != nil {
		out.Call.Collation = c.inputs(a.Call).ofCall(a.Call.Fn)
	}
	if !keyed || a.Call.T.CollationOf() == 0 || c.err != nil {
		return &out, id
	}
	switch name := map[expr.Extreme]string{expr.Min: "min", expr.Max: "max"}[a.Call.Fn.Extreme]; {
	case name != "": // keys need the overload for texts
		if call, ok := c.function(name, args...).(*expr.Call); ok {
			out.Call = call
		}
	case a.Call.T.IsArray():
		out.Call.T = types.TextArray
	default:
		out.Call.T = types.Text
	}
	key := c.b.newColumn(plan.Column{Name: "?column?", T: out.Call.T})
	*decoders = append(*decoders, plan.Item{ID: id, Expr: c.decoded(c.b.md.Ref(key), a.Call.T)})
	return &out, key
}

// comparedBy returns the collation by which an aggregate compares its i-th argument. ok is false unless the argument needs a key.
func (c *collations) comparedBy(a *plan.AggCall, i int) (s collation, ok bool) {
	f, args := a.Call.Fn, a.Call.Args
	switch sorted := i - a.Direct; {
	case f.UsesCollation == expr.OrdersRecords, f.IsMinMax() && recordIn(args[i].Type()) != nil:
		c.refuseCollatedFields(recordIn(args[i].Type()))
		return s, false
	case f.IsMinMax() && args[i].Type().CollationOf() != 0:
		s = c.of(args[i])
		c.determined(s, "string comparison")
	case isJSONB(args[i].Type()): // its keys cannot be decoded
		return s, false
	case f.OrderedSet && sorted >= 0:
		s = c.of(args[i])
	case f.Hypothetical && sorted+len(a.OrderBy) >= 0: // a direct argument is compared with a sorted one
		s = c.of(args[i+len(a.OrderBy)])
	default:
		return s, false
	}
	ok = c.ordered(s, args[i].Type())
	if ok && f.OrderedSet && (f.Routine != nil || c.loose(s)) {
		c.unsupported(s)
	}
	return s, ok
}

// decode adds the items that convert keys to values above a node.
func (c *collations) decode(n plan.Node, decoders []plan.Item) plan.Node {
	if len(decoders) == 0 {
		return n
	}
	return &plan.Project{Input: n, Items: append(decoders, c.b.md.PassAll(unique(n.Columns(nil)))...)}
}

func (c *collations) aggregate(n *plan.Aggregate) plan.Node {
	out := *n
	out.Keys = make([]plan.Item, len(n.Keys))
	for i, k := range n.Keys {
		if s := c.of(k.Expr); s.strength == conflictingCollations {
			c.mismatch(s)
		}
		out.Keys[i] = plan.Item{ID: k.ID, Expr: c.expr(k.Expr)}
	}
	out.Aggs = make([]plan.AggItem, len(n.Aggs), len(n.Aggs)+len(n.Keys))
	var decoders []plan.Item
	for i, a := range n.Aggs {
		a.Call, a.ID = c.aggCall(a.Call, a.ID, &decoders)
		out.Aggs[i] = a
	}
	c.looseKeys(&out)
	return c.decode(&out, decoders)
}

// looseKeys groups by weights where the collation does not distinguish texts with different bytes. The result of such a key is the
// first text of the group.
func (c *collations) looseKeys(n *plan.Aggregate) {
	for i, k := range n.Keys {
		s, t := c.column(k.ID), k.Expr.Type()
		if c.err != nil || t.CollationOf() == 0 || !c.loose(s) {
			continue
		}
		if n.Sets != nil || t.IsArray() {
			c.unsupported(s)
			return
		}
		first, ok := c.function("spanlite_first", k.Expr).(*expr.Call)
		if !ok {
			return
		}
		key := c.key(k.Expr, s, true)
		n.Keys[i] = plan.Item{ID: c.b.newColumn(plan.Column{Name: "?column?", T: key.Type()}), Expr: key}
		n.Aggs = append(n.Aggs, plan.AggItem{ID: k.ID, Call: &plan.AggCall{Call: first}})
	}
}
