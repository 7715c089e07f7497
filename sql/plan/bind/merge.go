package bind

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (b *binder) merge(s *ast.Merge) (*boundQuery, error) {
	if s.With != nil && s.With.Recursive {
		return nil, errorf(sqlstate.SyntaxError, ast.NoPos, "WITH RECURSIVE is not supported for MERGE statement")
	}
	privileges, err := mergePrivileges(s)
	if err != nil {
		return nil, err
	}
	rel, err := b.cat.ResolveRelation(b.ctx, ObjectName(s.Table.Name))
	if err != nil {
		return nil, at(err, s.Table.Pos)
	}
	t, ok := rel.(*catalog.Table)
	if !ok || t.Materialized() {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot execute MERGE on relation %q", rel.Head().Name).
			WithDetail("This operation is not supported for %ss.", catalog.KindName(rel))
	}
	if len(t.Rules) > 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot execute MERGE on relation %q", t.Name).
			WithDetail("MERGE is not supported for relations with rules.")
	}
	w, err := b.target(s.Table, privileges)
	if err != nil {
		return nil, err
	}
	r, target, scan, err := b.targetRows(w, s.Table, 'm')
	if err != nil {
		return nil, err
	}
	m := &plan.Merge{TargetWrite: plan.TargetWrite{Rel: r}}
	join := &plan.Join{Kind: plan.InnerJoin, Right: scan}
	lv := b.level
	lv.barred = []*nsItem{target}
	if join.Left, err = b.from([]ast.TableExpr{s.Source}); err != nil {
		return nil, err
	}
	source := lv.items
	for _, it := range source {
		if it.relVisible && it.name == target.name {
			return nil, sqlstate.New(sqlstate.DuplicateAlias, "name %q specified more than once", it.name).
				WithDetail("The name is used both as MERGE target table and data source.")
		}
	}
	both := append([]*nsItem{target}, source...)
	lv.items, lv.barred = both, nil
	on, err := b.conditionIn(inJoinOn, s.On, "JOIN/ON")
	if err != nil {
		return nil, err
	}
	join.On = expr.Conjuncts(on)
	m.On, m.Source = join.On, join
	m.New = b.newRow(r)
	for _, when := range s.Whens {
		lv.items, lv.barred = both, nil
		if !when.Matched {
			lv.items, lv.barred = source, []*nsItem{target}
		}
		a := plan.MergeAction{Matched: when.Matched}
		if when.Cond != nil {
			if a.Cond, err = b.mergeCondition(when.Cond); err != nil {
				return nil, err
			}
		}
		switch do := when.Action.(type) {
		case *ast.Insert:
			a.Event, join.Kind = catalog.TriggerInsert, plan.LeftJoin
			a.Set, err = b.mergeInsert(w, r, do)
		case *ast.Update:
			a.Event = catalog.TriggerUpdate
			a.Set, err = b.assignments(w, r.Cols, do.Set)
			w.access.Updates(t, a.Set)
		case *ast.Delete:
			a.Event = catalog.TriggerDelete
		}
		if err != nil {
			return nil, err
		}
		m.Actions = append(m.Actions, a)
	}
	lv.items, lv.barred = both, nil
	if err := b.fillWrite(&m.TargetWrite, nil); err != nil {
		return nil, err
	}
	if err := b.descend(&m.TargetWrite); err != nil {
		return nil, err
	}
	for _, g := range b.guards {
		if g.rel == r {
			g.merge = m
		}
	}
	return &boundQuery{node: m}, nil
}

// mergePrivileges returns the privileges that the actions need. It fails if an action can never be reached.
func mergePrivileges(s *ast.Merge) (privileges uint32, err error) {
	var always [2]bool
	for _, w := range s.Whens {
		kind := 0
		if w.Matched {
			kind = 1
		}
		if always[kind] {
			return 0, errorf(sqlstate.SyntaxError, ast.NoPos, "unreachable WHEN clause specified after unconditional WHEN clause")
		}
		always[kind] = w.Cond == nil
		switch w.Action.(type) {
		case *ast.Insert:
			privileges |= catalog.PrivInsert
		case *ast.Update:
			privileges |= catalog.PrivUpdate
		case *ast.Delete:
			privileges |= catalog.PrivDelete
		}
	}
	if privileges == 0 {
		privileges = catalog.PrivSelect
	}
	return privileges, nil
}

// mergeCondition binds the condition of WHEN ... AND.
func (b *binder) mergeCondition(e ast.Expr) (x expr.Expr, err error) {
	if x, err = b.conditionIn(inMergeWhen, e, "WHEN"); err != nil {
		return nil, err
	}
	expr.Walk(x, func(e expr.Expr) bool {
		if ref, ok := e.(*expr.ColumnRef); ok && err == nil {
			if c := &b.md.Columns[ref.Ordinal]; c.Rel != nil && c.Ord < 0 && c.Ord != plan.TableOIDOrd {
				err = errorf(sqlstate.InvalidColumnReference, b.refPos[ref], "cannot use system column %q in MERGE WHEN condition", c.Name)
			}
		}
		return true
	})
	return x, err
}

// mergeInsert returns the column values of a row that MERGE inserts.
func (b *binder) mergeInsert(w *writeTarget, r *plan.Relation, s *ast.Insert) ([]plan.Computed, error) {
	ins := &plan.Insert{TargetWrite: plan.TargetWrite{Rel: r}}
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
