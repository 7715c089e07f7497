package collation

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file applies the collations to the nodes of a plan: sorts, groups, windows, DISTINCT and set operations.

// node applies the collations to a tree.
func (c *collations) node(n plan.Node) plan.Node {
	if n == nil {
		return nil
	}
	var decoders []plan.Item
	n = c.rewrite(plan.MapInputs(n, c.node), &decoders)
	c.check(n)
	if len(decoders) == 0 {
		return n
	}
	return &plan.Project{Input: n, Items: append(decoders, c.Meta.PassAll(plan.Unique(n.Columns(nil)))...)}
}

// rewrite applies the collations to one node. If the node returns keys, it adds the items that convert them to values to decoders.
func (c *collations) rewrite(n plan.Node, decoders *[]plan.Item) plan.Node {
	switch n := n.(type) {
	case *plan.Sort:
		return c.sort(n)
	case *plan.Limit:
		out := *n
		out.Count, out.Offset, out.TieKeys = c.top(n.Count), c.top(n.Offset), c.sortKeys(n.TieKeys)
		return &out
	case *plan.Aggregate:
		return c.aggregate(n, decoders)
	case *plan.Window:
		out := *n
		out.Partition = plan.MapAll(n.Partition, c.group)
		out.OrderBy = c.sortExprs(n.OrderBy)
		out.Funcs = make([]plan.WindowItem, len(n.Funcs))
		for i, f := range n.Funcs {
			f.Call, f.ID = c.aggCall(f.Call, f.ID, decoders)
			f.Offset = [2]expr.Expr{c.expr(f.Offset[0]), c.expr(f.Offset[1])}
			out.Funcs[i] = f
		}
		return &out
	case *plan.SetOp:
		return c.setOp(n)
	case *plan.Distinct:
		return c.distinct(n)
	}
	n = plan.MapExprs(n, c.top)
	if w, ok := n.(writer); ok {
		c.write(w.Written())
	}
	return n
}

// writer is a node that changes a table.
type writer interface{ Written() *plan.TargetWrite }

// write applies the collations to the parts of a write that plan.MapExprs leaves out. Among them are the partitions, and the tables
// that the actions of foreign keys change.
func (c *collations) write(w *plan.TargetWrite) {
	apply := func(e expr.Expr) expr.Expr {
		c.findIn(e)
		return c.top(e)
	}
	w.MapKeysAndDefaults(apply)
	for todo := slices.AppendSeq(slices.Clone(w.Parts), maps.Values(w.Related)); len(todo) > 0; todo = todo[1:] {
		if other := todo[0]; !c.writes[other] {
			c.writes[other] = true
			*other = other.MapExprs(apply)
			other.MapKeysAndDefaults(apply)
			todo = append(todo, other.Parts...)
		}
	}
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
		} else if c.Meta.Columns[k.ID].T.CollationOf() != 0 {
			c.determined(s, "string comparison")
		}
	}
	if c.err != nil {
		return n
	}
	in, keys := c.project(n.Input, columnsOf(n.Keys), ordering)
	if keys == nil {
		return n
	}
	return &plan.Sort{Input: in, Keys: c.sortKeys(n.Keys)}
}

// project adds the keys of columns to a node. It does this for the columns whose collation needs them. It returns the IDs of the
// keys, or nil if there are none.
func (c *collations) project(in plan.Node, ids []plan.ColID, use comparison) (plan.Node, map[plan.ColID]plan.ColID) {
	var keys map[plan.ColID]plan.ColID
	p := &plan.Project{Input: in}
	below := plan.ColumnsOf(in)
	for _, id := range ids {
		s, t := c.column(id), c.Meta.Columns[id].T
		if !c.needsKey(s, t, use) {
			continue
		}
		if keys == nil {
			keys = map[plan.ColID]plan.ColID{}
		}
		have, ok := c.keys[id]
		if !ok || !below.Has(have) {
			x := c.key(c.Meta.Ref(id), s, ordering) // DISTINCT and ORDER BY share the column
			have = c.keyColumn(x.Type())
			c.keys[id] = have
			below.Add(have)
			p.Items = append(p.Items, plan.Item{ID: have, Expr: x})
		}
		keys[id] = have
	}
	if len(p.Items) == 0 {
		return in, keys
	}
	p.Items = append(p.Items, c.Meta.PassAll(plan.Unique(in.Columns(nil)))...)
	return p, keys
}

// keyColumn returns a new column for keys.
func (c *collations) keyColumn(t *types.T) plan.ColID {
	id := c.Meta.NewColumn(plan.Column{Name: "?column?", T: t})
	c.keyColumns.Add(id)
	return id
}

func (c *collations) distinct(n *plan.Distinct) plan.Node {
	in, keys := c.project(n.Input, n.On, equality)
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
// joins. The result has the texts of the left side. With ALL, the n-th row of a value on the left matches the n-th one on the right.
func (c *collations) setOp(n *plan.SetOp) plan.Node {
	for _, id := range n.Cols {
		c.column(id) // reports conflicts
	}
	switch {
	case n.All && n.Kind == plan.Union, !c.anyNeedsKey(n.Cols):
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
	var left, right []expr.Expr
	for i, id := range n.Cols {
		l, r := c.keyFor(c.Meta.Ref(n.LeftCols[i]), c.column(id), equality), c.keyFor(c.Meta.Ref(n.RightCols[i]), c.column(id), equality)
		left, right = append(left, l), append(right, r)
	}
	// NULL fields are equal in records, as in IS NOT DISTINCT FROM. But unlike that, the equality of records permits a hash join.
	join.On = append(join.On, c.built(c.Registry.Operator(c.Settings, "=", expr.NewRow(left, nil), expr.NewRow(right, nil))))
	if n.All {
		var l, r expr.Expr
		join.Left, l = c.numbered(n.Left, left)
		join.Right, r = c.numbered(n.Right, right)
		join.On = append(join.On, c.built(c.Registry.Operator(c.Settings, "=", l, r)))
	}
	p := &plan.Project{Input: join}
	for i, id := range n.Cols {
		p.Items = append(p.Items, plan.Item{ID: id, Expr: c.Meta.Ref(n.LeftCols[i])})
	}
	if n.All {
		return p
	}
	return c.distinct(&plan.Distinct{Input: p, On: n.Cols})
}

// numbered numbers the rows that have the same keys.
func (c *collations) numbered(in plan.Node, keys []expr.Expr) (_ plan.Node, number expr.Expr) {
	id := c.keyColumn(types.Int8)
	call := &plan.AggCall{Call: &expr.Call{Fn: c.Registry.Functions("row_number")[0], T: types.Int8}}
	frame := plan.Frame{Mode: uint8(ast.FrameRows), Start: uint8(ast.UnboundedPreceding), End: uint8(ast.CurrentRow)}
	return &plan.Window{Input: in, Partition: keys, Funcs: []plan.WindowItem{{ID: id, Call: call, Frame: frame}}}, c.Meta.Ref(id)
}

// group returns the expression by which the rows of a group are equal.
func (c *collations) group(e expr.Expr) expr.Expr { return c.compared(e, equality) }

func (c *collations) sortExprs(keys []plan.SortExpr) []plan.SortExpr {
	out := make([]plan.SortExpr, len(keys))
	for i, k := range keys {
		s := c.of(k.Expr)
		if s.strength == conflictingCollations {
			c.mismatch(s)
		}
		k.Expr = c.compared(k.Expr, ordering)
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
		args[i] = c.expr(x)
		if a.Distinct {
			out.Keys = append(out.Keys, c.keyFor(args[i], c.of(x), equality))
		}
		if s, ok := c.comparedBy(a, i); ok {
			args[i], keyed = c.reversibleKey(args[i], s), true
		}
	}
	switch {
	case !a.Distinct:
	case a.Call.Fn.IsMinMax(): // repeated values make no difference
		out.Distinct, out.Keys = false, nil
	case a.Call.Fn.Counts || slices.Equal(out.Keys, args):
		args, out.Keys = out.Keys, nil
	case slices.ContainsFunc(args, expr.Varies.In): // the key would be that of another value
		c.unsupported(c.inputs(a.Call))
	}
	if a.Distinct && len(a.OrderBy) == 0 && a.Call.Fn.OrderMatters {
		if x := a.Call.Args[0]; c.needsKey(c.of(x), x.Type(), ordering) { // PostgreSQL finds distinct values by sorting them
			out.OrderBy = c.sortExprs([]plan.SortExpr{{Expr: x}})
		}
	}
	out.Call = a.Call.WithChildren(args).(*expr.Call)
	if a.Call.Fn.Routine != nil {
		out.Call.Collation = c.ofCall(a.Call.Fn, c.inputs(a.Call))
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
	key := c.keyColumn(out.Call.T)
	*decoders = append(*decoders, plan.Item{ID: id, Expr: c.decoded(c.Meta.Ref(key), a.Call.T)})
	return &out, key
}

// comparedBy returns the collation by which an aggregate compares its i-th argument. ok is false unless the argument needs a key.
func (c *collations) comparedBy(a *plan.AggCall, i int) (s collation, ok bool) {
	f, args := a.Call.Fn, a.Call.Args
	switch sorted := i - a.Direct; {
	case f.UsesCollation == expr.OrdersRecords, f.IsMinMax() && recordIn(args[i].Type()) != nil:
		c.requireBytes(c.of(args[i]), args[i].Type(), ordering)
		return s, false
	case f.IsMinMax() && args[i].Type().CollationOf() != 0:
		s = c.of(args[i])
		c.determined(s, "string comparison")
	case isJSONB(args[i].Type()): // its keys cannot be decoded
		return s, false
	case f.Hypothetical && sorted+len(a.OrderBy) >= 0: // each direct argument is compared with a sorted one
		direct := i
		if sorted >= 0 {
			direct -= len(a.OrderBy)
		}
		if s = c.merge(c.of(args[direct]), c.of(args[direct+len(a.OrderBy)])); s.strength == conflictingCollations {
			c.mismatch(s)
		}
	case f.OrderedSet && sorted >= 0:
		s = c.of(args[i])
	default:
		return s, false
	}
	ok = c.needsKey(s, args[i].Type(), ordering)
	if ok && f.OrderedSet && (f.Routine != nil || c.nondeterministic(s)) {
		c.unsupported(s)
	}
	return s, ok
}

// aggregate groups by keys where values with different bytes can be equal. The column then has the first value of its group. In a
// grouping set that omits the key, it is NULL.
func (c *collations) aggregate(n *plan.Aggregate, decoders *[]plan.Item) plan.Node {
	out := *n
	out.Keys, out.Aggs = slices.Clone(n.Keys), slices.Clone(n.Aggs)
	for i, k := range n.Keys {
		s, value := c.of(k.Expr), c.expr(k.Expr)
		if s.strength == conflictingCollations {
			c.mismatch(s)
		}
		out.Keys[i].Expr = value
		if key := c.keyFor(value, s, equality); key != value {
			if first, ok := c.function("spanlite_first", value).(*expr.Call); ok {
				out.Keys[i] = plan.Item{ID: c.keyColumn(key.Type()), Expr: key}
				id := k.ID
				if n.Sets != nil {
					id = c.keyColumn(value.Type())
					*decoders = append(*decoders, plan.Item{ID: k.ID, Expr: c.unlessOmitted(c.Meta.Ref(id), n.GroupingID, i)})
				}
				out.Aggs = append(out.Aggs, plan.AggItem{ID: id, Call: &plan.AggCall{Call: first}})
			}
		}
	}
	for i, a := range n.Aggs {
		out.Aggs[i].Call, out.Aggs[i].ID = c.aggCall(a.Call, a.ID, decoders)
	}
	return &out
}

// unlessOmitted returns an expression that is NULL if the row's grouping set omits the i-th key, and otherwise value.
func (c *collations) unlessOmitted(value expr.Expr, groupingID plan.ColID, i int) expr.Expr {
	number := func(n int64) expr.Expr { return expr.NewConst(types.Int8, types.NewInt(n)) }
	bit := c.built(c.Registry.Operator(c.Settings, "&", c.Meta.Ref(groupingID), number(1<<i)))
	grouped := c.built(c.Registry.Operator(c.Settings, "=", bit, number(0)))
	return &expr.Case{Whens: []expr.When{{Cond: grouped, Result: value}}, Else: &expr.Const{T: value.Type()}, T: value.Type()}
}
