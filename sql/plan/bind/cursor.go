package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// WHERE CURRENT OF needs the identity of the row on which a cursor stands. So the result of a cursor's query has hidden columns
// after the visible ones: the row keys of the tables whose rows it returns.

// reversible reports whether PostgreSQL could read the rows of a node backwards.
func reversible(n plan.Node) bool {
	switch n := n.(type) {
	case *plan.Scan, *plan.FuncScan, *plan.CTEScan, *plan.Sort:
		return true
	case *plan.Values:
		return len(n.Rows) > 1
	case *plan.Project:
		return reversible(n.Input)
	case *plan.Filter:
		return reversible(n.Input)
	case *plan.Limit:
		return reversible(n.Input)
	case *plan.SetOp:
		return n.Kind == plan.Union && n.All && reversible(n.Left) && reversible(n.Right)
	}
	return false
}

// currentRows adds the row keys to the result and records their tables.
func (b *binder) currentRows(out *plan.Logical) {
	for _, k := range b.passKeys(out.Root, nil) {
		out.CurrentRows = append(out.CurrentRows, b.md.Columns[k].Rel.Table.ID)
		out.OutCols = append(out.OutCols, k)
	}
}

// passKeys adds row keys to the output of a query's nodes and returns their ColIDs. These are the keys of the locked tables, or
// of the only table if nothing is locked.
func (b *binder) passKeys(n plan.Node, locked []plan.LockTarget) []plan.ColID {
	switch n := n.(type) {
	case *plan.Project:
		ids := b.passKeys(n.Input, locked)
		for _, id := range ids {
			b.md.PassOn(n, id)
		}
		return ids
	case *plan.Filter:
		return b.passKeys(n.Input, locked)
	case *plan.Sort:
		return b.passKeys(n.Input, locked)
	case *plan.Limit:
		return b.passKeys(n.Input, locked)
	case *plan.LockRows:
		return b.passKeys(n.Input, n.Targets)
	case *plan.Join:
		if n.Kind == plan.InnerJoin && locked != nil {
			return append(b.passKeys(n.Left, locked), b.passKeys(n.Right, locked)...)
		}
	case *plan.Scan:
		if n.Rel.Table != nil && (locked == nil || slices.ContainsFunc(locked, func(t plan.LockTarget) bool { return t.Rel == n.Rel })) {
			return []plan.ColID{b.hidden(n.Rel, plan.RowKeyOrd)}
		}
	}
	return nil
}

// currentOf binds WHERE CURRENT OF as a comparison of the ctid with that of the cursor's current row.
func (b *binder) currentOf(e *ast.CurrentOf) (expr.Expr, error) {
	rel := b.level.items[0].rel
	if b.level.items[0].view || rel == nil || rel.Table == nil {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "WHERE CURRENT OF on a view is not implemented")
	}
	name := expr.Expr(expr.NewConst(types.Text, types.NewString(e.Cursor)))
	if n := b.pc.Routine.param("", e.Cursor); n > 0 { // a variable of the function holds the cursor's name
		x, err := b.param(&ast.Param{Pos: e.Pos, Number: n})
		if err != nil {
			return nil, err
		}
		if name, err = expr.NewAssignment(b.s, x, types.Text, e.Cursor); err != nil {
			return nil, err
		}
	}
	is := func(ord int, function string) (expr.Expr, error) {
		row, err := b.pc.Registry.Call(b.s, function, []expr.Expr{
			name, expr.NewConst(types.Oid, types.NewOID(types.OID(rel.Table.ID))),
		}, expr.CallOptions{})
		if err != nil {
			return nil, err
		}
		if call, ok := row.(*expr.Call); ok && ord == plan.CtidOrd {
			call.Fn = new(*call.Fn) // a direct call of the function is an ordinary condition
			call.Fn.Calls |= expr.FindsCursorRow
		}
		return b.pc.Registry.Compare(b.s, "=", b.md.Ref(b.hidden(rel, ord)), row)
	}
	x, err := is(plan.CtidOrd, "spanlite_current_of")
	if t := rel.Table; err != nil || t.Parent == 0 && len(t.InheritsFrom) == 0 && len(t.ChildrenOf()) == 0 {
		return x, err
	}
	// The cursor's row may be in a parent or a child, and rows of different tables may have the same ctid.
	part, err := is(plan.TableOIDOrd, "spanlite_current_partition")
	return expr.Conjunction([]expr.Expr{x, part}), err
}
