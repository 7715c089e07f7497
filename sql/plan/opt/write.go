package opt

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// tableWrite lowers the target of a DML node: its expressions then refer to table ordinals. extra are the input columns for
// RETURNING. written says that RETURNING shows the system columns of the written row, rather than those of the input row.
func (o *optimizer) tableWrite(w *plan.TargetWrite, extra []plan.PhysCol, written bool) (plan.TableWrite, []plan.PhysCol) {
	done := make(map[catalog.ID]*plan.TableWrite)
	out := o.lowerWrite(w, done, true)
	for id, rw := range w.Related {
		if done[id] == nil {
			o.lowerWrite(rw, done, false)
		}
	}
	out.Related = done
	for _, d := range done {
		d.Related = done
	}
	return *out, o.returning(w, w, out, extra, written)
}

// partWrite lowers the target for one partition. The partitioned table itself has already been lowered.
func (o *optimizer) partWrite(whole *plan.TargetWrite, into *plan.TableWrite, part *plan.TargetWrite, extra []plan.PhysCol, written bool) plan.TableWrite {
	w := whole.ForPart(part)
	out := o.lowerWrite(w, into.Related, false)
	out.Related, out.Whole = into.Related, into.Table
	o.returning(whole, w, out, extra, written)
	return *out
}

// returning lowers RETURNING for w, which is whole or one of its partitions. It returns the columns.
func (o *optimizer) returning(whole, w *plan.TargetWrite, out *plan.TableWrite, extra []plan.PhysCol, written bool) []plan.PhysCol {
	if w.Returning == nil {
		return nil
	}
	lay := rowLayout(w.New)
	n := len(w.Rel.Table.Columns)
	for i, c := range extra {
		if _, ok := lay[c.ID]; !ok && c.ID != plan.NoCol {
			lay[c.ID] = n + i
		}
	}
	wanted := inputsOf(nil, w.Returning, nil)
	if written {
		w.Rel.EachHidden(func(ord int, id plan.ColID) {
			if wanted.Has(id) {
				lay[id] = n + len(extra) + len(out.System)
				out.System = append(out.System, ord)
			}
		})
	}
	next := n + len(extra) + len(out.System)
	version := func(v *plan.RowVersion) (ords []int) {
		v.Each(func(ord int, id plan.ColID) {
			if !wanted.Has(id) {
				return
			}
			if ord >= 0 {
				ord = slices.Index(w.New, whole.New[ord])
			}
			lay[id], ords = next, append(ords, ord)
			next++
		})
		return ords
	}
	out.Versions.Old, out.Versions.New = version(whole.OldRow), version(whole.NewRow)
	out.Versions.Xmin = slices.IndexFunc(extra, func(c plan.PhysCol) bool { return c.ID != plan.NoCol && c.ID == whole.Rel.Hidden(plan.XminOrd) })
	if whole.Action != nil {
		lay[*whole.Action] = next
	}
	var cols []plan.PhysCol
	out.Returning = []expr.Expr{}
	for _, it := range w.Returning {
		out.Returning = append(out.Returning, o.lowerFolded(it.Expr, lay))
		cols = append(cols, o.physCol(it.ID))
	}
	return cols
}

func rowLayout(cols []plan.ColID) layout {
	lay := make(layout, len(cols))
	for i, id := range cols {
		if id != plan.NoCol {
			lay[id] = i
		}
	}
	return lay
}

// lowerWrite lowers the expressions of a table and adds the result to done. named says that the statement names the table. In other
// tables, a constant that fails matters only to the rows that need it.
func (o *optimizer) lowerWrite(w *plan.TargetWrite, done map[catalog.ID]*plan.TableWrite, named bool) *plan.TableWrite {
	t := w.Rel.Table
	out := &plan.TableWrite{Table: t, Alias: w.Rel.Alias, Access: w.Rel.Access}
	done[t.ID] = out
	lay := rowLayout(w.New)
	lowerOpt := func(e expr.Expr) expr.Expr {
		switch {
		case e == nil:
			return nil
		case w.Referencing:
			return o.lowerUnevaluated(e, lay)
		case !named:
			return o.lowerUnevaluated(o.rules.fold(e), lay)
		}
		return o.lowerFolded(e, lay)
	}
	for _, g := range w.Generated {
		out.Generated = append(out.Generated, plan.Computed{Ord: g.Ord, Expr: lowerOpt(g.Expr)})
	}
	for _, d := range w.Defaults {
		out.Defaults = append(out.Defaults, plan.Computed{Ord: d.Ord, Expr: o.lowerUnevaluated(d.Expr, lay)}) // only actions use them
	}
	for _, c := range w.Checks {
		out.Checks = append(out.Checks, plan.Check{Name: c.Name, Expr: lowerOpt(c.Expr)})
	}
	out.RowChecks, out.ViewChecks = o.lowerChecks(w.RowChecks, lay), o.lowerChecks(w.ViewChecks, lay)
	out.Levels, out.Above = o.lowerLevels(w.Levels, lay), o.lowerLevels(w.Above, lay)
	out.Exclusions, out.Faults, out.Refusals = w.Exclusions, w.Faults, w.Refusals
	for _, p := range w.IndexPreds {
		out.PartialPredicates = append(out.PartialPredicates, lowerOpt(p))
	}
	for _, es := range w.IndexExprs {
		var ls []expr.Expr
		for _, e := range es {
			ls = append(ls, lowerOpt(e))
		}
		out.IndexExprs = append(out.IndexExprs, ls)
	}
	return out
}

func (o *optimizer) lowerChecks(checks []plan.Check, lay layout) []plan.Check {
	var out []plan.Check
	for _, c := range checks {
		out = append(out, plan.Check{Name: c.Name, Expr: o.lowerFolded(c.Expr, lay)})
	}
	return out
}

func (o *optimizer) planInsert(n *plan.Insert) *phys {
	need := plan.SetOf(n.From)
	delete(need, plan.NoCol)
	in := o.plan(n.Source, &request{cols: need})
	lay := in.layout()
	w, cols := o.tableWrite(&n.TargetWrite, nil, true)
	node := &plan.PInsert{TableWrite: w, Input: in.node}
	node.From = lay.positions(n.From)
	o.needTargets(n, in.node, node.From)
	if n.Conflict != nil {
		node.Conflict = o.conflict(n, n.Conflict)
	}
	for _, part := range n.Parts {
		p := &plan.PInsert{}
		p.TableWrite = o.partWrite(&n.TargetWrite, &node.TableWrite, part, nil, true)
		if c := n.Conflict; c != nil {
			own := *n
			own.TargetWrite = *part
			p.Conflict = o.conflict(&own, partConflict(n, part))
		}
		node.Parts = append(node.Parts, p)
	}
	node.PhysBase = o.writeBase(cols, in)
	return &phys{node: node}
}

// conflict lowers ON CONFLICT.
func (o *optimizer) conflict(n *plan.Insert, c *plan.Conflict) *plan.Conflict {
	pc := &plan.Conflict{Arbiters: c.Arbiters, DoUpdate: c.DoUpdate}
	both := rowLayout(c.Existing)
	for i, id := range n.New {
		if id != plan.NoCol {
			both[id] = len(n.Rel.Table.Columns) + i
		}
	}
	// The system columns xmin and ctid of the existing row are not available here. The binder does not allow references to them.
	constants := func(id plan.ColID) expr.Expr {
		switch {
		case id == plan.NoCol:
		case id == n.Rel.Hidden(plan.TableOIDOrd):
			return oidConst(n.Rel.Table.ID)
		case o.md.Columns[id].Rel == n.Rel && o.md.Columns[id].Ord < 0:
			return expr.NewConst(o.md.Columns[id].T, types.NewInt(0))
		}
		return nil
	}
	set := slices.Clone(c.Set)
	for i := range set {
		set[i].Expr = plan.Substitute(set[i].Expr, constants)
	}
	pc.Set = o.lowerSet(set, both, 2*len(n.Rel.Table.Columns))
	if c.Where != nil {
		pc.Where = o.lowerFolded(plan.Substitute(c.Where, constants), both)
	}
	pc.Visible = o.lowerChecks(c.Visible, both)
	pc.Using, pc.RowChecks = o.lowerChecks(c.Using, both), o.lowerChecks(c.RowChecks, rowLayout(n.New))
	return pc
}

// writeSource plans the query for the rows that UPDATE or DELETE change, and the locks on these rows. As in PostgreSQL, a row is
// only locked if it satisfies all conditions. joined says that the input may
// return a row more than once.
func (o *optimizer) writeSource(target plan.LockTarget, source plan.Node, need plan.ColSet) (in *phys, row plan.StoredRow, joined bool) {
	rel := target.Rel
	key, value := rel.Hidden(plan.RowKeyOrd), rel.Hidden(plan.RowValueOrd)
	need.Add(key, value)
	need.Retain(plan.ColumnsOf(source))
	locks := &plan.LockRows{Input: source, Targets: []plan.LockTarget{target}}
	in = o.planLockRows(locks, &request{cols: need}, true)
	if n, ok := in.node.(*plan.PLockRows); ok {
		n.ForChange = true
	}
	lay := in.layout()
	if rel.Divided() {
		eachScan(in.node, func(s *plan.PTableScan) {
			if s.Alias == rel.Alias {
				s.Alias += "_1" // as in PostgreSQL's EXPLAIN
			}
		})
	}
	return in, plan.StoredRow{Key: lay[key], Value: lay[value]}, !lockable(source, locks.Targets)
}

// lowerSet lowers assignments over a row with the given layout and width. A correlated subquery that several of them use runs once for
// each row (plan.Computed.Shared).
func (o *optimizer) lowerSet(set []plan.Computed, lay layout, width int) (out []plan.Computed) {
	shared := map[int]plan.ColID{} // by the ID of the subquery
	for i, s := range set {
		c := plan.Computed{Ord: s.Ord}
		e := expr.Transform(s.Expr, func(e expr.Expr) expr.Expr {
			q, ok := e.(*expr.Subquery)
			if !ok || q.Kind != expr.SubRow || !q.Correlated {
				return e
			}
			if _, ok := shared[q.ID]; !ok {
				same := func(e expr.Expr) bool { other, ok := e.(*expr.Subquery); return ok && other.ID == q.ID }
				if c.Shared != nil || !slices.ContainsFunc(set[i+1:], func(s plan.Computed) bool { return plan.Contains(s.Expr, same) }) {
					return e
				}
				c.Shared, shared[q.ID] = o.lowerFolded(q, lay), o.md.NewColumn(plan.Column{Name: "?column?", T: q.T})
				lay = maps.Clone(lay)
				lay[shared[q.ID]] = width + len(shared) - 1
			}
			return o.md.Ref(shared[q.ID])
		})
		c.Expr = o.lowerFolded(e, lay)
		out = append(out, c)
	}
	return out
}

// inputsOf returns the input columns that the assignments and the RETURNING list need. own are the columns of the written row.
func inputsOf(set []plan.Computed, returning []plan.Item, own plan.ColSet) plan.ColSet {
	need := plan.ColSet{}
	for _, r := range returning {
		need.AddUsed(r.Expr)
	}
	for id := range own {
		delete(need, id)
	}
	for _, s := range set {
		need.AddUsed(s.Expr)
	}
	return need
}

// needOldXmin adds the xmin of the input row to need if RETURNING shows that of the old row.
func needOldXmin(w *plan.TargetWrite, need plan.ColSet) {
	if w.OldRow != nil && inputsOf(nil, w.Returning, nil).Has(w.OldRow.Rel.Hidden(plan.XminOrd)) {
		need.Add(w.Rel.Hidden(plan.XminOrd))
	}
}

// writeBase returns the PhysBase of a node that writes the rows of in.
func (o *optimizer) writeBase(cols []plan.PhysCol, in *phys) plan.PhysBase {
	b := in.base()
	return o.baseOf(cols, b.Rows, b.Startup, b.Total+b.Rows*costLookup)
}

func (o *optimizer) planUpdate(n *plan.Update) *phys {
	own := plan.SetOf(n.New)
	n.Rel.EachHidden(func(_ int, id plan.ColID) { own.Add(id) })
	need := inputsOf(n.Set, n.Returning, own)
	needOldXmin(&n.TargetWrite, need)
	node := &plan.PUpdate{KeyChanged: changesKeys(&n.TargetWrite, n.Set)}
	var in *phys
	in, node.Row, node.Joined = o.writeSource(lockForUpdate(n), n.Source, need)
	node.Set = o.lowerSet(n.Set, in.layout(), len(in.cols()))
	var cols []plan.PhysCol
	node.TableWrite, cols = o.tableWrite(&n.TargetWrite, in.cols(), true)
	for _, part := range n.Parts {
		p := &plan.PUpdate{KeyChanged: node.KeyChanged, Set: partSet(&n.TargetWrite, part, node.Set)}
		p.TableWrite = o.partWrite(&n.TargetWrite, &node.TableWrite, part, in.cols(), true)
		node.Parts = append(node.Parts, p)
	}
	if node.MayMove() {
		o.md.Partitions.NeedAll(node.Table)
	}
	node.Input = in.node
	node.PhysBase = o.writeBase(cols, in)
	return &phys{node: node}
}

// lockForUpdate returns the lock on the rows of an UPDATE. As in PostgreSQL, it is FOR UPDATE if a referenceable key changes, or if the
// statement sets such a key and has BEFORE triggers. The executor strengthens the lock later where this cannot be predicted.
func lockForUpdate(n *plan.Update) plan.LockTarget {
	const unpredictable = expr.Immovable | expr.HasEffects | expr.MayRunUserCode
	t, target := n.Rel.Table, plan.LockTarget{Rel: n.Rel, Strength: kv.LockNoKeyUpdate}
	for _, s := range n.Set {
		old := n.Rel.Cols[s.Ord]
		switch {
		case !t.InKey(t.Columns[s.Ord].Num):
		case t.FiresBeforeRows(catalog.TriggerUpdate):
			target.Strength = kv.LockUpdate
		case !expr.Has(s.Expr, unpredictable) && plan.ColumnsOf(n.Source).Has(old):
			target.NewKeys = append(target.NewKeys, s)
		}
	}
	return target
}

// changesKeys reports whether assignments may change a unique key of the target or of a partition, or move rows.
func changesKeys(w *plan.TargetWrite, assignments []plan.Computed) bool {
	set := map[int]bool{}
	for _, s := range assignments {
		set[s.Ord] = true
	}
	return keyChanged(w.Rel.Table, set, w.Generated) || partKeyChanged(w, assignments)
}

// keyChanged reports whether an assignment may change a column of a unique index.
func keyChanged(t *catalog.Table, set map[int]bool, generated []plan.Computed) bool {
	for _, g := range generated {
		set[g.Ord] = true
	}
	for x := range t.AllIndexes {
		if !x.IsKey() {
			continue
		}
		if slices.ContainsFunc(x.Columns, func(c catalog.IndexColumn) bool { return c.Num == 0 || set[t.MustOrdinal(c.Num)] }) {
			return true
		}
		// The row may become part of a partial index.
		if x.Predicate != nil && slices.ContainsFunc(x.Predicate.Columns, func(n catalog.AttNum) bool { return set[t.MustOrdinal(n)] }) {
			return true
		}
	}
	return false
}

func (o *optimizer) planDelete(n *plan.Delete) *phys {
	need := inputsOf(nil, n.Returning, nil)
	needOldXmin(&n.TargetWrite, need)
	node := &plan.PDelete{}
	var in *phys
	in, node.Row, node.Joined = o.writeSource(plan.LockTarget{Rel: n.Rel, Strength: kv.LockUpdate}, n.Source, need)
	var cols []plan.PhysCol
	node.TableWrite, cols = o.tableWrite(&n.TargetWrite, in.cols(), false)
	for _, part := range n.Parts {
		p := &plan.PDelete{}
		p.TableWrite = o.partWrite(&n.TargetWrite, &node.TableWrite, part, in.cols(), false)
		node.Parts = append(node.Parts, p)
	}
	node.Input = in.node
	node.PhysBase = o.writeBase(cols, in)
	return &phys{node: node}
}

func (o *optimizer) planMerge(n *plan.Merge) *phys {
	need := inputsOf(nil, n.Returning, plan.SetOf(n.OwnColumns()))
	needOldXmin(&n.TargetWrite, need)
	if n.Instead {
		need.Add(n.Rel.Cols...)
	}
	value := n.Rel.Hidden(plan.RowValueOrd)
	need.Add(n.HasTarget, n.HasSource, value)
	need.AddUsed(n.Visible...)
	delete(need, plan.NoCol)
	node := &plan.PMerge{Xmin: -1, HasSource: -1, Instead: n.Instead}
	o.md.Partitions.NeedAll(n.Rel.Table)
	need.AddUsed(n.On...)
	for _, a := range n.Actions {
		need.AddUsed(a.Cond)
		for _, s := range a.Set {
			need.AddUsed(s.Expr)
		}
	}
	in := o.plan(n.Source, &request{cols: need})
	lay := in.layout()
	for _, e := range n.On {
		node.On = append(node.On, o.lowerFolded(e, lay))
	}
	for _, e := range n.Visible {
		node.Visible = append(node.Visible, o.lowerFolded(e, lay))
	}
	if n.HasSource != plan.NoCol {
		node.HasSource = lay[n.HasSource]
	}
	for _, a := range n.Actions {
		p := plan.PMergeAction{At: len(node.Actions), Match: a.Match, Event: a.Event}
		p.Cond, p.Set = o.lowerFolded(a.Cond, lay), o.lowerSet(a.Set, lay, len(in.cols()))
		node.Actions = append(node.Actions, p)
	}
	node.Old = lay.positions(n.Rel.Cols)
	node.Row = plan.StoredRow{Key: lay[n.HasTarget], Value: lay[value]}
	if id := n.Rel.Hidden(plan.XminOrd); need.Has(id) {
		node.Xmin = lay[id]
	}
	var cols []plan.PhysCol
	node.TableWrite, cols = o.tableWrite(&n.TargetWrite, in.cols(), true)
	row := rowLayout(n.New)
	node.UpdateUsing, node.DeleteUsing, node.UpdateChecks = o.lowerChecks(n.UpdateUsing, row), o.lowerChecks(n.DeleteUsing, row), o.lowerChecks(n.UpdateChecks, row)
	for _, part := range n.Parts {
		p := &plan.PMerge{Old: oldOrds(&n.TargetWrite, part, node.Old, lay), Actions: slices.Clone(node.Actions)}
		for i := range p.Actions {
			p.Actions[i].Set = partSet(&n.TargetWrite, part, node.Actions[i].Set)
		}
		p.TableWrite = o.partWrite(&n.TargetWrite, &node.TableWrite, part, in.cols(), true)
		row := rowLayout(part.New)
		p.UpdateUsing, p.DeleteUsing, p.UpdateChecks = o.lowerChecks(n.UpdateUsing, row), o.lowerChecks(n.DeleteUsing, row), o.lowerChecks(n.UpdateChecks, row)
		node.Parts = append(node.Parts, p)
	}
	node.Input = in.node
	node.PhysBase = o.writeBase(cols, in)
	return &phys{node: node}
}

func (o *optimizer) planInsteadOf(n *plan.InsteadOf) *phys {
	need := inputsOf(n.Set, n.Returning, plan.SetOf(n.OwnColumns()))
	need.Add(n.Old...)
	in := o.plan(n.Source, &request{cols: need})
	lay := in.layout()
	node := &plan.PInsteadOf{Input: in.node, Event: n.Event}
	for _, id := range n.Old {
		node.Old = append(node.Old, lay[id])
	}
	node.Set = o.lowerSet(n.Set, lay, len(in.cols()))
	var cols []plan.PhysCol
	node.TableWrite, cols = o.tableWrite(&n.TargetWrite, in.cols(), false)
	b := in.base()
	node.PhysBase = o.baseOf(cols, b.Rows, b.Startup, b.Total)
	return &phys{node: node}
}
