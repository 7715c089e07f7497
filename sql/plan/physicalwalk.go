package plan

import "github.com/spanlite/spanlite/sql/expr"

// This file has the functions that traverse a physical plan.

// Kids implements PhysNode.
func (n *PInsteadOf) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PTableScan) Kids() []PhysNode { return nil }

// Kids implements PhysNode.
func (n *PVirtualScan) Kids() []PhysNode { return nil }

// Kids implements PhysNode.
func (n *PValues) Kids() []PhysNode { return nil }

// Kids implements PhysNode.
func (n *PFuncScan) Kids() []PhysNode { return nil }

// Kids implements PhysNode.
func (n *PFilter) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PProject) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PProjectSet) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PHashJoin) Kids() []PhysNode { return []PhysNode{n.Left, n.Right} }

// Kids implements PhysNode.
func (n *PMergeJoin) Kids() []PhysNode { return []PhysNode{n.Left, n.Right} }

// Kids implements PhysNode.
func (n *PNestLoop) Kids() []PhysNode { return []PhysNode{n.Left, n.Right} }

// Kids implements PhysNode.
func (n *PMemoize) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PLookupJoin) Kids() []PhysNode { return []PhysNode{n.Left} }

// Kids implements PhysNode.
func (n *PAggregate) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PSort) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PLimit) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PDistinct) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PAppend) Kids() []PhysNode { return n.Inputs }

// Kids implements PhysNode.
func (n *PSetOp) Kids() []PhysNode { return []PhysNode{n.Left, n.Right} }

// Kids implements PhysNode.
func (n *PWindow) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PCTEScan) Kids() []PhysNode { return nil }

// Kids implements PhysNode.
func (n *PWorkTable) Kids() []PhysNode { return nil }

// Kids implements PhysNode.
func (n *PLockRows) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PInsert) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PUpdate) Kids() []PhysNode { return []PhysNode{n.Input} }

// Kids implements PhysNode.
func (n *PDelete) Kids() []PhysNode { return []PhysNode{n.Input} }

// EachPhysExpr calls fn for the expressions of a node, but not for those of its inputs. It is not a method of PhysNode, because
// fn would then escape to the heap, also in point statements.
func EachPhysExpr(n PhysNode, fn func(expr.Expr)) {
	each := func(es ...expr.Expr) {
		for _, e := range es {
			if e != nil {
				fn(e)
			}
		}
	}
	set := func(items []Computed) {
		for _, s := range items {
			each(s.Shared, s.Expr)
		}
	}
	checks := func(lists ...[]Check) {
		for _, list := range lists {
			for _, c := range list {
				fn(c.Expr)
			}
		}
	}
	write := func(w *TableWrite) {
		each(w.Returning...)
		set(w.Generated)
		checks(w.Checks, w.RowChecks, w.ViewChecks)
	}
	switch n := n.(type) {
	case *PTableScan:
		each(n.Filter...)
		if n.Bounds != nil {
			n.Bounds.EachValue(fn)
			if n.Bounds.Sample != nil {
				fn(n.Bounds.Sample.Test)
			}
			if n.Bounds.Near != nil {
				fn(n.Bounds.Near.Distance)
			}
			if n.Bounds.Keys != nil {
				n.Bounds.Keys.Map(func(e expr.Expr) expr.Expr { fn(e); return e })
				each(n.Bounds.Answered...)
			}
		}
	case *PVirtualScan:
		each(n.Filter...)
		each(n.Values...)
		each(n.Array)
	case *PValues:
		for _, r := range n.Rows {
			each(r...)
		}
	case *PFuncScan:
		for _, f := range n.Funcs {
			fn(f.Call)
		}
	case *PProjectSet:
		for _, f := range n.Funcs {
			fn(f.Call)
		}
	case *PFilter:
		each(n.Conds...)
	case *PProject:
		each(n.Exprs...)
	case *PHashJoin:
		each(n.LeftKeys...)
		each(n.RightKeys...)
		each(n.On...)
	case *PMergeJoin:
		each(n.LeftKeys...)
		each(n.RightKeys...)
		each(n.On...)
	case *PNestLoop:
		each(n.On...)
	case *PMemoize:
		each(n.Keys...)
	case *PLookupJoin:
		each(n.Keys...)
		each(n.On...)
	case *PAppend:
		if n.Prune != nil {
			for _, c := range n.Prune.Conds {
				each(c.Values...)
				each(c.Array)
			}
		}
	case *PAggregate:
		each(n.Keys...)
		for i := range n.Aggs {
			n.Aggs[i].EachExpr(fn)
		}
		each(n.Having...)
	case *PSort:
		each(n.LimitCount, n.LimitOffset)
	case *PLimit:
		each(n.Count, n.Offset)
	case *PWindow:
		for _, f := range n.Funcs {
			f.Call.EachExpr(fn)
			each(f.Offset[0], f.Offset[1])
		}
	case *PInsert:
		write(&n.TableWrite)
		if c := n.Conflict; c != nil {
			set(c.Set)
			each(c.Where)
			checks(c.Visible, c.Using, c.RowChecks)
		}
		for _, p := range n.Parts {
			EachPhysExpr(p, fn)
		}
	case *PUpdate:
		write(&n.TableWrite)
		set(n.Set)
		for _, p := range n.Parts {
			EachPhysExpr(p, fn)
		}
	case *PDelete:
		write(&n.TableWrite)
		for _, p := range n.Parts {
			EachPhysExpr(p, fn)
		}
	case *PMerge:
		write(&n.TableWrite)
		each(n.On...)
		each(n.Visible...)
		for _, a := range n.Actions {
			each(a.Cond)
			set(a.Set)
		}
		checks(n.UpdateUsing, n.DeleteUsing, n.UpdateChecks)
		for _, p := range n.Parts {
			EachPhysExpr(p, fn)
		}
	case *PInsteadOf:
		write(&n.TableWrite)
		set(n.Set)
	case *PLockRows:
		for _, k := range n.Targets[0].NewKeys {
			each(k.Value)
		}
	case *PDistinct, *PSetOp, *PCTEScan, *PWorkTable: // no expressions
	}
}
