package bind

import (
	"slices"
	"strconv"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file builds the nodes of a SELECT that follow grouping: windows, set-returning functions, the select list, DISTINCT and
// sorting.

// setsAfterSort reports whether the set-returning functions run after ORDER BY and DISTINCT ON. As in PostgreSQL, they do unless
// one of them is a sort key. So the rows of a function stay in order, and DISTINCT ON does not remove them.
func (lv *level) setsAfterSort(core *ast.SelectCore, targets []target, order, on []sortItem) bool {
	if len(order) == 0 || core.Distinct && len(on) == 0 || len(lv.locking) > 0 {
		return false
	}
	late := lv.setColumns()
	for _, o := range slices.Concat(order, on) {
		x := o.x
		if o.target >= 0 {
			x = targets[o.target].x
		}
		if plan.Mentions(x, late) {
			return false
		}
	}
	return len(late) > 0
}

// setColumns returns the columns of the set-returning functions that have not been added to the plan yet.
func (lv *level) setColumns() plan.ColSet {
	cols := plan.ColSet{}
	for _, s := range lv.sets {
		for _, f := range s {
			cols.Add(f.Cols[0])
		}
	}
	return cols
}

// projectLists adds a node for each list of set-returning functions that is not empty.
func projectLists(node plan.Node, lists [][]plan.FuncItem) plan.Node {
	for _, s := range lists {
		if len(s) > 0 {
			node = &plan.ProjectSet{Input: node, Items: s}
		}
	}
	return node
}

// applyWindows adds one Window node for each distinct window.
func (b *binder) applyWindows(node plan.Node) plan.Node {
	var nodes []*plan.Window
	byKey := make(map[string]*plan.Window)
	for _, u := range b.level.windows {
		key := ""
		for _, p := range u.spec.partition {
			key += expr.Key(p) + ","
		}
		key += "|"
		for _, o := range u.spec.order {
			key += expr.Key(o.Expr) + strconv.FormatBool(o.Desc) + strconv.FormatBool(o.NullsFirst) + ","
		}
		w := byKey[key]
		if w == nil {
			w = &plan.Window{Partition: u.spec.partition, OrderBy: u.spec.order}
			byKey[key] = w
			nodes = append(nodes, w)
		}
		w.Funcs = append(w.Funcs, u.item)
	}
	for _, w := range nodes {
		w.Input = node
		node = w
	}
	return node
}

// passInputs adds the input columns that an expression uses to the output of p.
func (b *binder) passInputs(p *plan.Project, x expr.Expr) {
	input := plan.ColumnsOf(p.Input)
	plan.FreeOf(x, func(id plan.ColID) {
		if input.Has(id) {
			b.md.PassOn(p, id)
		}
	})
}

// projectLateSets calls the set-returning functions for the sorted rows, and computes the targets that use their results. These
// results are the columns late. p is the Project below the sort.
func (b *binder) projectLateSets(p *plan.Project, sorted plan.Node, targets []target, keys []plan.SortKey, late plan.ColSet) plan.Node {
	for _, s := range b.level.sets {
		for _, f := range s {
			b.passInputs(p, f.Call)
		}
	}
	top := &plan.Project{Input: projectLists(sorted, b.level.sets)}
	ids := plan.ColSet{}
	pass := func(id plan.ColID, x expr.Expr) {
		if !ids.Has(id) {
			ids.Add(id)
			top.Items = append(top.Items, plan.Item{ID: id, Expr: x})
		}
	}
	for _, t := range targets {
		x := t.x
		if !plan.Mentions(x, late) {
			x = b.md.Ref(t.id)
		}
		pass(t.id, x)
	}
	for _, k := range keys { // for LIMIT ... WITH TIES
		pass(k.ID, b.md.Ref(k.ID))
	}
	return top
}

// project computes the select list and applies DISTINCT, ORDER BY, locking and LIMIT.
func (b *binder) project(q *ast.Select, core *ast.SelectCore, node plan.Node, targets []target, order, on []sortItem, opt queryOptions) (*boundQuery, error) {
	p := &plan.Project{Input: node}
	bq := &boundQuery{}
	have := make(map[string]plan.ColID)
	add := func(x expr.Expr, name string) plan.ColID {
		key := expr.Key(x)
		volatile := expr.Has(x, expr.Immovable)
		if id, ok := have[key]; ok && !volatile {
			return id
		}
		var id plan.ColID
		switch ref, ok := x.(*expr.ColumnRef); {
		case !ok:
			id = b.columnFor(name, x)
		case b.owner[ref.Ordinal] == b.level:
			id = plan.ColID(ref.Ordinal)
		default: // a column of an outer query; keep its table, which the client receives
			id = b.newColumn(b.md.Columns[ref.Ordinal].ShownAs(name))
		}
		have[key] = id
		p.Items = append(p.Items, plan.Item{ID: id, Expr: x})
		return id
	}
	late := plan.ColSet{} // the columns that are computed after the rows have been sorted
	if b.level.lateSets {
		late = b.level.setColumns()
	}
	for i := range targets {
		t := &targets[i]
		isKey := func(o sortItem) bool { return o.target == i }
		if plan.Is[*expr.Param](t.x) && (core.Distinct && len(on) == 0 || slices.ContainsFunc(order, isKey) || slices.ContainsFunc(on, isKey)) {
			t.x = expr.ToKnown(b.s, t.x) // a comparison needs a type
		}
		if plan.Mentions(t.x, late) {
			b.passInputs(p, t.x)
			t.id = b.newColumn(plan.Column{Name: t.name, T: t.x.Type(), Collated: anyCollated(b.md, t.x)})
		} else {
			t.id = add(t.x, t.name)
		}
		bq.cols = append(bq.cols, outCol{name: t.name, id: t.id})
	}
	if opt.keepUnknown {
		for i := range targets {
			b.md.Columns[targets[i].id].T = targets[i].x.Type()
		}
	}
	visible := len(p.Items)
	columnOf := func(o sortItem) plan.ColID {
		if o.target >= 0 {
			return targets[o.target].id
		}
		return add(o.x, "?column?")
	}
	keys := lists.Map(order, func(o sortItem) plan.SortKey { return plan.SortKey{ID: columnOf(o), Desc: o.desc, NullsFirst: o.first} })
	onIDs := lists.Map(on, columnOf)
	if core.Distinct && len(on) == 0 {
		if len(p.Items) > visible {
			for _, o := range order {
				if o.target < 0 {
					return nil, errorf(sqlstate.InvalidColumnReference, o.pos, "for SELECT DISTINCT, ORDER BY expressions must appear in select list")
				}
			}
		}
		for i := range targets {
			if !targets[i].x.Type().Equatable() {
				return nil, errorf(sqlstate.UndefinedFunction, targets[i].pos, "could not identify an equality operator for type %s", targets[i].x.Type().Plain())
			}
		}
	}
	if len(on) > 0 {
		want := plan.SetOf(onIDs)
		for i, k := range keys {
			if !want.Has(k.ID) && i < len(want) {
				return nil, errorf(sqlstate.InvalidColumnReference, on[min(i, len(on)-1)].pos, "SELECT DISTINCT ON expressions must match initial ORDER BY expressions")
			}
		}
	}
	locks, err := b.lockTargets(core)
	if err != nil {
		return nil, err
	}
	bq.merged = len(q.Locking) == 0 && !opt.apart && merges(q, p)
	if bq.merged {
		bq.locks, locks = locks, nil
	}
	var out plan.Node = p
	if core.Distinct && len(on) == 0 {
		out = &plan.Distinct{Input: out, On: p.Columns(nil)}
	}
	if len(keys) > 0 {
		out = &plan.Sort{Input: out, Keys: keys}
	}
	if len(on) > 0 {
		out = &plan.Distinct{Input: out, On: onIDs}
	}
	if len(late) > 0 {
		out = b.projectLateSets(p, out, targets, keys, late)
	}
	if len(locks) > 0 {
		for _, t := range locks {
			b.carry(p, t.Rel)
		}
		out = &plan.LockRows{Input: out, Targets: locks}
	}
	bq.node, err = b.limit(q, out, keys)
	return bq, err
}
