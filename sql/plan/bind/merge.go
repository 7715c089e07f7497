package bind

import (
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// mergeState is the part of a level that belongs to MERGE.
type mergeState struct {
	// events are the kinds of changes that the actions make, in their order.
	events []catalog.TriggerType
	node   *plan.Merge
}

func (b *binder) merge(s *ast.Merge) (*boundQuery, error) {
	if s.With != nil && s.With.Recursive {
		return nil, errorf(sqlstate.SyntaxError, ast.NoPos, "WITH RECURSIVE is not supported for MERGE statement")
	}
	events, err := mergeEvents(s)
	if err != nil {
		return nil, err
	}
	lv, m := b.level, &plan.Merge{HasSource: plan.NoCol}
	lv.merge = &mergeState{events: events, node: m}
	w, err := b.mergeTarget(s.Table)
	if err != nil {
		return nil, err
	}
	r, target, scan, err := b.targetRows(w, s.Table, 'm')
	if err != nil {
		return nil, err
	}
	m.Rel, m.Instead, m.HasTarget = r, w.instead != nil, r.Hidden(plan.RowKeyOrd)
	join := &plan.Join{Right: scan}
	if m.Instead {
		m.HasTarget = b.presence(&nsItem{side: &optionalSide{node: &join.Right, present: plan.NoCol}})
	}
	for f, ok := scan.(*plan.Filter); ok && !m.Instead; f, ok = f.Input.(*plan.Filter) { // the conditions of views
		m.Visible = slices.Concat(f.Conds, m.Visible)
	}
	source, err := b.mergeJoin(s, m, join, target)
	if err != nil {
		return nil, err
	}
	m.New = b.newRow(r)
	for _, when := range s.Whens {
		a, err := b.mergeWhen(when, w, r, target, source)
		if err != nil {
			return nil, err
		}
		m.Actions = append(m.Actions, a)
	}
	lv.barred = nil
	if err := b.fillMerge(m, w); err != nil {
		return nil, err
	}
	now, err := w.item(b, s.Table, m.New, r)
	if err != nil {
		return nil, err
	}
	now.view = now.view || m.Instead
	cols, err := b.returning(&m.TargetWrite, w, s, append(slices.Clip(source), now))
	if err != nil {
		return nil, err
	}
	if p, ok := join.Left.(*plan.Project); ok && m.HasSource != plan.NoCol {
		for _, id := range p.Input.Columns(nil) { // the clauses may have added system columns
			b.md.PassOn(p, id)
		}
	}
	return &boundQuery{node: m, cols: cols}, nil
}

// mergeJoin binds USING and ON, and completes the join of m. It returns the FROM items of the source.
func (b *binder) mergeJoin(s *ast.Merge, m *plan.Merge, join *plan.Join, target *nsItem) (source []*nsItem, err error) {
	lv := b.level
	lv.barred = []*nsItem{target}
	if join.Left, err = b.from([]ast.TableExpr{s.Source}); err != nil {
		return nil, err
	}
	source = lv.items
	for _, it := range source {
		if it.relVisible && it.name == target.name {
			return nil, sqlstate.New(sqlstate.DuplicateAlias, "name %q specified more than once", it.name).
				WithDetail("The name is used both as MERGE target table and data source.")
		}
	}
	lv.items, lv.barred = append([]*nsItem{target}, source...), nil
	on, err := b.conditionIn(inJoinOn, s.On, "JOIN/ON")
	if err != nil {
		return nil, err
	}
	join.Kind, join.On = plan.InnerJoin, expr.Conjuncts(on)
	m.On, m.Source = join.On, join
	inserts := slices.Contains(lv.merge.events, catalog.TriggerInsert)
	if inserts {
		join.Kind = plan.LeftJoin
	}
	if slices.ContainsFunc(s.Whens, func(w *ast.MergeWhen) bool { return w.BySource && w.Action != nil }) {
		join.Kind = plan.RightJoin
		if inserts {
			join.Kind = plan.FullJoin
		}
		marker := &nsItem{}
		optional(&join.Left, append(slices.Clip(source), marker))
		m.HasSource = b.presence(marker)
	}
	return source, nil
}

// mergeWhen binds a WHEN clause. It can only refer to the sides of the join that its rows have.
func (b *binder) mergeWhen(when *ast.MergeWhen, w *writeTarget, r *plan.Relation, target *nsItem, source []*nsItem) (a plan.MergeAction, err error) {
	lv := b.level
	a.Match, a.Event = matchOf(when), eventOf(when)
	switch a.Match {
	case plan.Matched:
		lv.items, lv.barred = append([]*nsItem{target}, source...), nil
	case plan.SourceOnly:
		lv.items, lv.barred = source, []*nsItem{target}
	case plan.TargetOnly:
		lv.items, lv.barred = []*nsItem{target}, source
	}
	if when.Cond != nil {
		if a.Cond, err = b.mergeCondition(when.Cond); err != nil {
			return a, err
		}
	}
	switch do := when.Action.(type) {
	case *ast.Insert:
		a.Set, err = b.mergeInsert(w, r, do)
	case *ast.Update:
		a.Set, err = b.assignments(w, r.Cols, do.Set)
		w.access.Updates(w.table, a.Set)
	}
	return a, err
}

// fillMerge adds the constraints, check options and policies of the target.
func (b *binder) fillMerge(m *plan.Merge, w *writeTarget) error {
	if m.Instead {
		return b.checkOption(w, &m.TargetWrite)
	}
	if err := b.fillWrite(&m.TargetWrite, nil); err != nil {
		return err
	}
	if err := b.descend(&m.TargetWrite); err != nil {
		return err
	}
	for _, g := range b.guards {
		if g.rel == m.Rel {
			g.merge = m
		}
	}
	return b.checkOption(w, &m.TargetWrite)
}

func matchOf(w *ast.MergeWhen) plan.Match {
	switch {
	case w.Matched:
		return plan.Matched
	case w.BySource:
		return plan.TargetOnly
	}
	return plan.SourceOnly
}

// eventOf returns the kind of change that a WHEN clause makes, or 0 for DO NOTHING.
func eventOf(w *ast.MergeWhen) catalog.TriggerType {
	c, _ := changeOf(w.Action)
	return c.event
}

// mergeEvents returns the kinds of changes that the actions make. It fails if an action can never be reached.
func mergeEvents(s *ast.Merge) (events []catalog.TriggerType, err error) {
	always := map[plan.Match]bool{}
	for _, w := range s.Whens {
		if always[matchOf(w)] {
			return nil, errorf(sqlstate.SyntaxError, ast.NoPos, "unreachable WHEN clause specified after unconditional WHEN clause")
		}
		always[matchOf(w)] = w.Cond == nil
		if e := eventOf(w); e != 0 && !slices.Contains(events, e) {
			events = append(events, e)
		}
	}
	return events, nil
}

// mergeTarget resolves the table or view that MERGE writes.
func (b *binder) mergeTarget(te *ast.TableRef) (*writeTarget, error) {
	rel, err := b.cat.ResolveRelation(b.ctx, ObjectName(te.Name))
	if err != nil {
		return nil, at(err, te.Pos)
	}
	if t := catalog.Written(rel); t == nil || t.Materialized() {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot execute MERGE on relation %q", rel.Head().Name).
			WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
	}
	if !b.storing() { // the relation of a stored statement may get other rules and triggers later
		if rel, err = b.mergedInto(rel); err != nil {
			return nil, err
		}
	}
	defer func(outer catalog.ID) { b.instead = outer }(b.instead)
	b.instead = 0
	if rel != nil {
		b.instead = rel.Head().ID
	}
	var privileges uint32
	for _, e := range b.level.merge.events {
		privileges |= (&change{event: e}).privilege()
	}
	w, err := b.target(te, cmp.Or(privileges, catalog.PrivSelect))
	if err != nil {
		return nil, err
	}
	w.merges = true
	return w, nil
}

// mergedInto follows a target through updatable views. It returns the table, or the first view that has INSTEAD OF triggers for all
// actions. It returns nil if a view is not updatable.
func (b *binder) mergedInto(rel catalog.Relation) (into catalog.Relation, err error) {
	for _, e := range catalog.TriggerEvents {
		if t := catalog.Written(rel); t != nil && len(b.pc.rulesFor(t, e.Type)) > 0 {
			return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot execute MERGE on relation %q", t.Name).
				WithDetail("MERGE is not supported for relations with rules.")
		}
	}
	v, ok := rel.(*catalog.View)
	if !ok {
		return rel, nil
	}
	m := b.level.merge
	missing := m.withoutTriggers(v)
	if len(missing) == 0 {
		return v, nil
	}
	b.belowView(v, func(_ *ast.SelectCore, below catalog.Relation) {
		if len(missing) == len(m.events) {
			into, err = b.mergedInto(below)
			return
		}
		err = sqlstate.New(sqlstate.FeatureNotSupported, "cannot merge into view %q", v.Name).
			WithDetail("MERGE is not supported for views with INSTEAD OF triggers for some actions but not all.").
			WithHint("To enable merging into the view, either provide a full set of INSTEAD OF triggers or drop the existing INSTEAD OF triggers.")
	})
	return into, err
}

// withoutTriggers returns the events for which a view has no INSTEAD OF trigger.
func (m *mergeState) withoutTriggers(v *catalog.View) []catalog.TriggerType {
	return slices.DeleteFunc(slices.Clone(m.events), func(e catalog.TriggerType) bool { return hasInstead(v, e) })
}

// notUpdatable returns the error for a view that lacks a trigger and is not updatable.
func (m *mergeState) notUpdatable(v *catalog.View, why string) *sqlstate.Error {
	c := change{event: catalog.TriggerUpdate}
	if missing := m.withoutTriggers(v); len(missing) > 0 {
		c.event = missing[0]
	}
	what := viewVerbs[c.privilege()]
	return notUpdatable(v, nil, c.privilege(), why).WithHint("To enable %s the view using MERGE, provide an INSTEAD OF %s trigger.", what[1], what[2])
}

// mergeAction binds MERGE_ACTION(), which may also be in a subquery of RETURNING.
func (b *binder) mergeAction(e *ast.MergeAction) (expr.Expr, error) {
	for lv := b.level; lv != nil; lv = lv.parent {
		if lv.merge == nil || lv.clause.name != inReturning.name {
			continue
		}
		m := lv.merge.node
		if m.Action == nil {
			id := b.newColumn(plan.Column{Name: "merge_action", T: types.Text})
			b.owner[id], m.Action = lv, &id
		}
		return b.ref(*m.Action, e.Pos), nil
	}
	return nil, errorf(sqlstate.SyntaxError, e.Pos, "MERGE_ACTION() can only be used in the RETURNING list of a MERGE command")
}

// mergeCondition binds the condition of WHEN ... AND.
func (b *binder) mergeCondition(e ast.Expr) (x expr.Expr, err error) {
	if x, err = b.conditionIn(inMergeWhen, e, "WHEN"); err != nil {
		return nil, err
	}
	expr.Walk(x, func(e expr.Expr) bool {
		if ref, ok := e.(*expr.ColumnRef); ok && err == nil {
			if c := &b.md.Columns[ref.Ordinal]; c.Rel != nil && c.Ord < 0 && c.Ord != plan.TableOIDOrd {
				err = errorf(sqlstate.InvalidColumnReference, b.positions.Refs[ref], "cannot use system column %q in MERGE WHEN condition", c.Name)
			}
		}
		return true
	})
	return x, err
}

// mergeInsert returns the column values of a row that MERGE inserts.
func (b *binder) mergeInsert(w *writeTarget, r *plan.Relation, s *ast.Insert) ([]plan.Computed, error) {
	ins := &plan.Insert{Rel: r}
	targets, err := insertColumns(w, s)
	if err != nil {
		return nil, err
	}
	if err := b.insertSource(ins, w, s, targets); err != nil {
		return nil, err
	}
	v := ins.Source.(*plan.Values)
	var out []plan.Computed
	for ord, id := range ins.From {
		if id != plan.NoCol {
			out = append(out, plan.Computed{Ord: ord, Expr: v.Rows[0][slices.Index(v.Cols, id)]})
		}
	}
	return out, nil
}
