package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
)

// Merge applies to each row the first action whose condition is true. A row consists of a target row and the matching source row,
// or of one of them without a match.
type Merge struct {
	TargetWrite
	// Source joins the rows of USING with those of the target. It includes rows without a match if an action needs them.
	Source Node
	// On is the join condition. It is tested again for rows that have changed since they were read.
	On []expr.Expr
	// Visible are the conditions of policies and views on the target's rows. They are also tested again.
	Visible []expr.Expr
	Actions []MergeAction
	// HasTarget and HasSource are columns that are NULL if a row lacks this side. HasSource is NoCol if no row does.
	HasTarget, HasSource ColID
	// Instead says that the target is a view, whose INSTEAD OF triggers perform the actions.
	Instead bool
	// UpdateUsing and DeleteUsing are policy conditions for existing rows. UpdateChecks are those for updated rows, and
	// TargetWrite.RowChecks those for inserted rows. All refer to TargetWrite.New.
	UpdateUsing, DeleteUsing, UpdateChecks []Check
}

// Match is a kind of row in the join of MERGE.
type Match uint8

// The kinds of rows.
const (
	Matched    Match = iota
	SourceOnly       // NOT MATCHED BY TARGET
	TargetOnly       // NOT MATCHED BY SOURCE
)

// MergeAction is a WHEN clause of MERGE.
type MergeAction struct {
	Match Match
	// Cond and Set refer to the columns of Merge.Source. Cond may be nil. For an INSERT, columns that are not in Set are NULL.
	Cond expr.Expr
	Set  []Computed
	// Event is INSERT, UPDATE or DELETE, or 0 for DO NOTHING.
	Event catalog.TriggerType
}

// Inputs implements Node.
func (n *Merge) Inputs() []Node { return []Node{n.Source} }

func (n *Merge) mapExprs(fn func(expr.Expr) expr.Expr) *Merge {
	c := *n
	c.TargetWrite = n.TargetWrite.MapExprs(fn)
	c.On, c.Visible = MapAll(n.On, fn), MapAll(n.Visible, fn)
	c.UpdateUsing, c.DeleteUsing, c.UpdateChecks = mapChecks(n.UpdateUsing, fn), mapChecks(n.DeleteUsing, fn), mapChecks(n.UpdateChecks, fn)
	c.Actions = slices.Clone(n.Actions)
	for i := range c.Actions {
		a := &c.Actions[i]
		a.Cond, a.Set = mapOptional(a.Cond, fn), mapSet(a.Set, fn)
	}
	return &c
}

// PMerge is the physical operator for Merge. Its expressions refer to Input's row, except the checks.
type PMerge struct {
	PhysBase
	TableWrite
	Input PhysNode
	// Row is NULL if the target has no matching row.
	Row StoredRow
	// Old has the input position of each table column, and Xmin that of the row's xmin. They are -1 if the input lacks the column.
	Old  []int
	Xmin int
	// HasSource is the input position of Merge.HasSource, or -1.
	HasSource int
	// On are the parts of the join condition that can be tested again. Visible is as in Merge.
	On, Visible []expr.Expr
	// Instead is as in Merge. Row.Key is then the position of Merge.HasTarget, and Old has all columns.
	Instead bool
	Actions []PMergeAction
	// Parts are as in PInsert.
	Parts                                  []*PMerge
	UpdateUsing, DeleteUsing, UpdateChecks []Check
}

// PMergeAction is a WHEN clause of a PMerge.
type PMergeAction struct {
	// At is the index of the action in the statement.
	At    int
	Match Match
	Event catalog.TriggerType
	Cond  expr.Expr
	Set   []Computed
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
