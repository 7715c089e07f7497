package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog/partitioning"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
	"github.com/spanlite/spanlite/sql/types"
)

// partitionConds returns the conditions on the partition key, which can exclude partitions.
func (o *optimizer) partitionConds(rel *plan.Relation, conds []expr.Expr) []plan.PruneCond {
	if !o.applies(rule.PartitionPruning) {
		return nil
	}
	var out []plan.PruneCond
	ss := o.indexes.sargs(rel, conds)
	for i, k := range rel.PartitionKeys {
		if ref, ok := k.(*expr.ColumnRef); ok {
			ord := slices.Index(rel.Cols, plan.ColID(ref.Ordinal))
			for _, s := range ss {
				if s.ord != ord {
					continue
				}
				c := plan.PruneCond{Key: i, Op: s.op, Values: s.values, Array: s.array, IsNull: s.isNull}
				if s.value != nil {
					c.Values = []expr.Expr{s.value}
				}
				out = append(out, c)
			}
			continue
		}
		key, own := expr.Key(k), plan.SetOf(rel.Cols)
		for _, c := range conds {
			call, ok := c.(*expr.Call)
			if !ok || call.Op == nil || call.Op.Compare == expr.CmpNone || call.Op.Compare == expr.CmpNE {
				continue
			}
			op, of, value := call.Op.Compare, call.Args[0], call.Args[1]
			if expr.Key(of) != key {
				op, of, value = op.Commuted(), value, of
			}
			if expr.Key(of) == key && isFixed(value, own) && sameFamily(value, k.Type()) {
				out = append(out, plan.PruneCond{Key: i, Op: op, Values: []expr.Expr{value}})
			}
		}
	}
	return out
}

// constantConds returns the conditions whose values are known during planning.
func constantConds(conds []plan.PruneCond) []partitioning.Cond {
	var out []partitioning.Cond
next:
	for _, c := range conds {
		if c.Array != nil {
			continue
		}
		known := partitioning.Cond{Key: c.Key, Op: c.Op, IsNull: c.IsNull}
		for _, v := range c.Values {
			k, ok := v.(*expr.Const)
			if !ok {
				continue next
			}
			known.Values = append(known.Values, k.Value)
		}
		out = append(out, known)
	}
	return out
}

// needTargets tells plan.PartitionChoice to which partitions an INSERT may route rows. input has the rows, and from their positions in it.
func (o *optimizer) needTargets(n *plan.Insert, input plan.PhysNode, from []int) {
	for _, lv := range n.Levels {
		var conds []partitioning.Cond
		for i, key := range lv.Keys {
			if ref, ok := key.(*expr.ColumnRef); ok && o.applies(rule.PartitionPruning) {
				if values, ok := constantsOf(input, from[slices.Index(n.New, plan.ColID(ref.Ordinal))]); ok {
					conds = append(conds, partitioning.Cond{Key: i, Op: expr.CmpEQ, Values: values})
				}
			}
		}
		scheme, err := partitioning.Of(lv.Table)
		if err != nil || len(conds) == 0 {
			o.md.Partitions.NeedAll(lv.Table)
			continue
		}
		o.md.Partitions.Need(lv.Table, scheme.Select(conds))
	}
}

// constantsOf returns the values of a column of n. It returns false unless they are constants and not NULL.
func constantsOf(n plan.PhysNode, column int) (values []types.Datum, ok bool) {
	if column < 0 {
		return nil, false
	}
	var exprs []expr.Expr
	switch n := n.(type) {
	case *plan.PProject:
		if ref, ok := n.Exprs[column].(*expr.ColumnRef); ok {
			return constantsOf(n.Input, ref.Ordinal)
		}
		exprs = n.Exprs[column : column+1]
	case *plan.PValues:
		for _, row := range n.Rows {
			exprs = append(exprs, row[column])
		}
	}
	for _, e := range exprs {
		c, ok := e.(*expr.Const)
		if !ok || c.Value.IsNull() {
			return nil, false
		}
		values = append(values, c.Value)
	}
	return values, values != nil
}
