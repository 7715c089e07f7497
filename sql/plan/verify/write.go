package verify

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file checks the nodes that lock and change rows.

func (v *verifier) lockRows(n *plan.PLockRows) row {
	in := v.node(n.Input)
	for _, t := range n.Targets {
		v.column(in, t.KeyOrd, plan.HiddenType(plan.RowKeyOrd))
		for _, k := range t.NewKeys {
			v.column(in, k.OldOrd, v.exprs(in, k.Value)[0].t)
		}
	}
	for _, s := range n.Sources {
		if s.Target < 0 {
			v.same(v.pick(in, s.Cols), s.Row.Types)
		}
		for _, t := range s.Tables {
			v.same(stored(t.Table.Columns, t.Ords, rowOf(s.Row.Types...)), s.Row.Types)
		}
	}
	v.same(v.node(n.Recheck), n.Types())
	return in
}

// write checks a node that changes a table, or one of its Parts. in is the input row. The result is the row of RETURNING.
func (v *verifier) write(n plan.PhysNode, in row) row {
	switch n := n.(type) {
	case *plan.PInsert:
		if n.Whole == nil {
			v.positions(n.Table, in, n.From)
		}
		if c := n.Conflict; c != nil {
			own := tableRow(n.Table)
			both := slices.Concat(own, own)
			v.set(n.Table, both, c.Set)
			v.exprs(both, c.Where)
			v.checks(both, c.Visible, c.Using)
			v.checks(own, c.RowChecks)
		}
		parts(v, n.Parts, in)
		return v.target(&n.TableWrite, nil)
	case *plan.PUpdate:
		v.set(n.Table, in, n.Set)
		if n.Whole == nil {
			v.column(in, n.Row.Key, plan.HiddenType(plan.RowKeyOrd))
			v.column(in, n.Row.Value, plan.HiddenType(plan.RowValueOrd))
		}
		parts(v, n.Parts, in)
		return v.target(&n.TableWrite, in)
	case *plan.PDelete:
		if n.Whole == nil {
			v.column(in, n.Row.Key, plan.HiddenType(plan.RowKeyOrd))
			v.column(in, n.Row.Value, plan.HiddenType(plan.RowValueOrd))
		}
		parts(v, n.Parts, in)
		return v.target(&n.TableWrite, in)
	case *plan.PMerge:
		v.positions(n.Table, in, n.Old)
		v.exprs(in, slices.Concat(n.On, n.Visible)...)
		for _, a := range n.Actions {
			v.exprs(in, a.Cond)
			v.set(n.Table, in, a.Set)
		}
		v.checks(tableRow(n.Table), n.UpdateUsing, n.DeleteUsing, n.UpdateChecks)
		parts(v, n.Parts, in)
		return v.target(&n.TableWrite, in)
	case *plan.PInsteadOf:
		v.positions(n.Table, in, n.Old)
		v.set(n.Table, in, n.Set)
		return v.target(&n.TableWrite, in)
	}
	v.require(false, "the verifier does not know this node")
	return nil
}

func parts[N plan.PhysNode](v *verifier, parts []N, in row) {
	for _, p := range parts {
		v.write(p, in)
	}
}

func tableRow(t *catalog.Table) row {
	r := make(row, len(t.Columns))
	for i := range t.Columns {
		r[i] = column{t: t.Columns[i].Type, unread: t.Columns[i].Dropped}
	}
	return r
}

// positions checks the input position of each column of a table. -1 means that the input lacks the column.
func (v *verifier) positions(t *catalog.Table, in row, positions []int) {
	for ord, at := range positions {
		if at >= 0 {
			v.column(in, at, t.Columns[ord].Type)
		}
	}
}

func (v *verifier) set(t *catalog.Table, r row, set []plan.Computed) {
	for _, s := range set {
		r = slices.Concat(r, v.exprs(r, s.Shared))
		v.exprs(r, s.Expr)
		v.column(tableRow(t), s.Ord, s.Expr.Type())
	}
}

func (v *verifier) checks(r row, lists ...[]plan.Check) {
	for _, c := range slices.Concat(lists...) {
		v.exprs(r, c.Expr)
	}
}

// target checks the expressions over the written row, and returns the row of RETURNING. RETURNING can also use the columns of in.
func (v *verifier) target(w *plan.TableWrite, in row) row {
	own := tableRow(w.Table)
	v.set(w.Table, own, w.Generated)
	v.checks(own, w.Checks, w.RowChecks, w.ViewChecks)
	v.exprs(own, slices.Concat(w.PartialPredicates, slices.Concat(w.IndexExprs...))...)
	all := slices.Concat(own, in)
	for _, ord := range slices.Concat(w.System, w.Versions.Old, w.Versions.New) {
		switch {
		case ord >= 0:
			all = append(all, own[ord])
		case ord == plan.PresentOrd:
			all = append(all, column{t: types.Bool})
		default:
			all = append(all, column{t: plan.HiddenType(ord)})
		}
	}
	return v.exprs(append(all, column{t: types.Text}), w.Returning...) // the last column is the action of MERGE
}
