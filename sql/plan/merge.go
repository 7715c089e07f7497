package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Merge applies to each row the first action whose condition is true. A row consists of a target row and the matching source row,
// or of a source row without a match.
type Merge struct {
	TargetWrite
	// Source joins the rows of USING with those of the target. It includes source rows without a match if an action inserts.
	Source Node
	// On is the join condition. It is tested again for rows that have changed since they were read.
	On      []expr.Expr
	Actions []MergeAction
	// UpdateUsing and DeleteUsing are policy conditions for existing rows. UpdateChecks are those for updated rows, and
	// TargetWrite.RowChecks those for inserted rows. All refer to TargetWrite.New.
	UpdateUsing, DeleteUsing, UpdateChecks []Check
}

// MergeAction is a WHEN clause of MERGE.
type MergeAction struct {
	// Matched says that the action is for target rows with a match in the source. Otherwise it is for source rows without a
	// match.
	Matched bool
	// Cond and Set refer to the columns of Merge.Source. Cond may be nil. For an INSERT, columns that are not in Set are NULL.
	Cond expr.Expr
	Set  []SetItem
	// Event is INSERT, UPDATE or DELETE, or 0 for DO NOTHING.
	Event catalog.TriggerType
}

// OwnColumns returns the columns that the node itself defines for use in its expressions.
func (n *Merge) OwnColumns() []ColID { return n.New }

// Columns implements Node.
func (n *Merge) Columns(dst []ColID) []ColID { return dst }

// Inputs implements Node.
func (n *Merge) Inputs() []Node { return []Node{n.Source} }

func (n *Merge) mapExprs(fn func(expr.Expr) expr.Expr) *Merge {
	c := *n
	c.TargetWrite = n.TargetWrite.mapExprs(fn)
	c.On = make([]expr.Expr, len(n.On))
	for i, e := range n.On {
		c.On[i] = fn(e)
	}
	c.UpdateUsing, c.DeleteUsing, c.UpdateChecks = mapChecks(n.UpdateUsing, fn), mapChecks(n.DeleteUsing, fn), mapChecks(n.UpdateChecks, fn)
	c.Actions = slices.Clone(n.Actions)
	for i := range c.Actions {
		a := &c.Actions[i]
		if a.Cond != nil {
			a.Cond = fn(a.Cond)
		}
		a.Set = make([]SetItem, len(a.Set))
		for j, s := range n.Actions[i].Set {
			a.Set[j] = SetItem{Ord: s.Ord, Expr: fn(s.Expr)}
		}
	}
	return &c
}

// PMerge is the physical operator for Merge. Its expressions refer to Input's row, except the checks.
type PMerge struct {
	PhysBase
	TableWrite
	Input PhysNode
	// Old and RowKey are as in PUpdate. The row key is NULL if the target has no matching row. Xmin is the input position of the
	// row's xmin if a condition may depend on it, or -1.
	Old          []int
	RowKey, Xmin int
	// On are the parts of the join condition that can be tested again.
	On      []expr.Expr
	Actions []PMergeAction
	// Parts are as in PInsert.
	Parts                                  []*PMerge
	UpdateUsing, DeleteUsing, UpdateChecks []Check
}

// PMergeAction is a WHEN clause of a PMerge.
type PMergeAction struct {
	// At is the index of the action in the statement.
	At      int
	Matched bool
	Event   catalog.TriggerType
	Cond    expr.Expr
	Set     []Computed
	// KeyChanged is as in PUpdate.
	KeyChanged bool
}

// Kids implements PhysNode.
func (n *PMerge) Kids() []PhysNode { return []PhysNode{n.Input} }

// Sets returns the columns that the UPDATE actions set.
func (n *PMerge) Sets() []Computed {
	var out []Computed
	for _, a := range n.Actions {
		if a.Event == catalog.TriggerUpdate {
			out = append(out, a.Set...)
		}
	}
	return out
}

// Does reports whether one of the actions is an INSERT, UPDATE or DELETE.
func (n *PMerge) Does(event catalog.TriggerType) bool {
	return slices.ContainsFunc(n.Actions, func(a PMergeAction) bool { return a.Event == event })
}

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
	m := &Merge{TargetWrite: TargetWrite{Rel: r}}
	join := &Join{Kind: InnerJoin, Right: scan}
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
	if err := b.in(inJoinOn, func() error {
		on, err := b.boolExpr(s.On, "JOIN/ON")
		join.On = expr.Conjuncts(on)
		return err
	}); err != nil {
		return nil, err
	}
	m.On, m.Source = join.On, join
	m.New = b.newRow(r)
	for _, when := range s.Whens {
		lv.items, lv.barred = both, nil
		if !when.Matched {
			lv.items, lv.barred = source, []*nsItem{target}
		}
		a := MergeAction{Matched: when.Matched}
		if when.Cond != nil {
			if a.Cond, err = b.mergeCondition(when.Cond); err != nil {
				return nil, err
			}
		}
		switch do := when.Action.(type) {
		case *ast.Insert:
			a.Event, join.Kind = catalog.TriggerInsert, LeftJoin
			a.Set, err = b.mergeInsert(w, r, do)
		case *ast.Update:
			a.Event = catalog.TriggerUpdate
			err = b.in(inUpdate, func() (err error) {
				a.Set, err = b.assignments(w, r.Cols, do.Set)
				return err
			})
			w.access.updates(t, a.Set)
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
	err = b.in(inMergeWhen, func() error {
		x, err = b.boolExpr(e, "WHEN")
		return err
	})
	if err != nil {
		return nil, err
	}
	expr.Walk(x, func(e expr.Expr) bool {
		if ref, ok := e.(*expr.ColumnRef); ok && err == nil {
			if c := &b.md.Columns[ref.Ordinal]; c.Rel != nil && c.Ord < 0 && c.Ord != TableOIDOrd {
				err = errorf(sqlstate.InvalidColumnReference, b.refPos[ref], "cannot use system column %q in MERGE WHEN condition", c.Name)
			}
		}
		return true
	})
	return x, err
}

// mergeInsert returns the column values of a row that MERGE inserts.
func (b *binder) mergeInsert(w *writeTarget, r *Relation, s *ast.Insert) ([]SetItem, error) {
	ins := &Insert{TargetWrite: TargetWrite{Rel: r}}
	targets, err := insertColumns(w, s)
	if err != nil {
		return nil, err
	}
	if err := b.insertSource(ins, w, s, targets); err != nil {
		return nil, err
	}
	v := ins.Source.(*Values)
	var out []SetItem
	for ord, id := range ins.From {
		if id != NoCol {
			out = append(out, SetItem{Ord: ord, Expr: v.Rows[0][slices.Index(v.Cols, id)]})
		}
	}
	return out, nil
}
