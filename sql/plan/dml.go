package plan

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
)

// TargetWrite describes the table that INSERT, UPDATE, DELETE or MERGE writes.
type TargetWrite struct {
	Rel *Relation
	// New are the columns of the new row by table ordinal. For DELETE they are those of the deleted row. All expressions of this
	// struct refer to them.
	New       []ColID
	Generated []Computed
	Checks    []Check
	// RowChecks are the conditions of row-level security for rows that the statement itself writes. Rows that foreign key actions
	// write are not checked.
	RowChecks []Check
	// ViewChecks are the conditions of the views WITH CHECK OPTION through which the statement writes.
	ViewChecks []Check
	// IndexPreds are the predicates of Table.Indexes, nil for indexes without one. IndexExprs are the indexed expressions by
	// index and column, nil for plain columns.
	IndexPreds []expr.Expr
	IndexExprs [][]expr.Expr
	// Exclusions has the operators of exclusion constraints by position in Table.Indexes.
	Exclusions map[int]expr.Exclusion
	// Faults says which changes the publications of the table forbid.
	Faults catalog.IdentityFaults
	// Returning may also refer to columns of the source. It is nil if there is no RETURNING.
	Returning []Item
	// OldRow and NewRow are nil unless Returning may refer to them.
	OldRow, NewRow *RowVersion
	// Action is the column for MERGE_ACTION(). It is nil unless Returning uses it.
	Action *ColID
	// Defaults are the default expressions of columns, for SET DEFAULT actions.
	Defaults []Computed
	// Referencing means that only the actions of foreign keys write the table. They run as its owner, but planning runs as the role of
	// the statement. So planning must not evaluate any part of the table's expressions.
	Referencing bool
	// Refusals says which roles must not evaluate the table's expressions. The executor must look at it before each evaluation.
	Refusals WriteRefusals
	// Related are the tables that foreign keys connect with this table, directly or through cascading actions.
	Related map[catalog.ID]*TargetWrite
	// Parts are the leaf partitions of a partitioned table. Levels are the partitioned tables whose keys determine the partition
	// of a row, the target first. Above are the partitioned tables that contain the target, the nearest first. If other tables
	// inherit from the target, Parts are the target itself and all descendants, and there are no Levels.
	Parts         []*TargetWrite
	Levels, Above []PartitionLevel
}

// Insert adds the rows of Source to a table. From[ord] is the source column for the table column with ordinal ord. It is NoCol
// for NULL, generated columns and the hidden row ID.
type Insert struct {
	TargetWrite
	Source   Node
	From     []ColID
	Conflict *Conflict
}

// Conflict is an ON CONFLICT clause.
type Conflict struct {
	// Arbiters are the unique indexes on which a conflict is handled. Nil means any unique index.
	Arbiters []*catalog.Index
	DoUpdate bool
	// Existing are the columns of the existing row that conflicts. TargetWrite.New are those of the proposed row. Set and Where
	// refer to both. In a PInsert, Existing is nil, and they refer to the existing row followed by the proposed row.
	Existing []ColID
	Set      []Computed
	Where    expr.Expr
	// Using are the policy conditions that the existing row has to satisfy. RowChecks are those for the updated row, instead of
	// TargetWrite.RowChecks.
	Using, RowChecks []Check
	// Visible are the conditions of the SELECT policies for the existing row, if there is a Where. Using includes them.
	Visible []Check
}

func (c *Conflict) mapExprs(fn func(expr.Expr) expr.Expr) *Conflict {
	out := *c
	out.Set, out.Where = mapSet(c.Set, fn), mapOptional(c.Where, fn)
	out.Visible, out.Using, out.RowChecks = mapChecks(c.Visible, fn), mapChecks(c.Using, fn), mapChecks(c.RowChecks, fn)
	return &out
}

// Update changes the rows of Source. Source has the target's columns, including the row key, and the columns of FROM.
type Update struct {
	TargetWrite
	Source Node
	// Set refers to Source's columns.
	Set []Computed
}

// Delete removes the rows of Source.
type Delete struct {
	TargetWrite
	Source Node
}

// Written returns w. It identifies the nodes that change a table.
func (w *TargetWrite) Written() *TargetWrite { return w }

// MapKeysAndDefaults replaces the partition keys and the Defaults by the results of fn.
func (w *TargetWrite) MapKeysAndDefaults(fn func(expr.Expr) expr.Expr) {
	w.Defaults, w.Levels, w.Above = mapSet(w.Defaults, fn), slices.Clone(w.Levels), slices.Clone(w.Above)
	for _, levels := range [][]PartitionLevel{w.Levels, w.Above} {
		for i := range levels {
			levels[i].Keys = MapAll(levels[i].Keys, fn)
		}
	}
}

// MapExprs returns a copy in which the results of fn replace the expressions over the new row.
func (w *TargetWrite) MapExprs(fn func(expr.Expr) expr.Expr) TargetWrite {
	c := *w
	c.Generated = mapSet(w.Generated, fn)
	c.Checks, c.RowChecks, c.ViewChecks = mapChecks(w.Checks, fn), mapChecks(w.RowChecks, fn), mapChecks(w.ViewChecks, fn)
	c.IndexPreds = MapAll(w.IndexPreds, fn)
	c.IndexExprs = lists.Map(w.IndexExprs, func(es []expr.Expr) []expr.Expr { return MapAll(es, fn) })
	c.Returning = MapItems(w.Returning, fn)
	return c
}

func mapSet(in []Computed, fn func(expr.Expr) expr.Expr) []Computed {
	return lists.Map(in, func(s Computed) Computed { return Computed{Ord: s.Ord, Expr: fn(s.Expr)} })
}

func mapChecks(in []Check, fn func(expr.Expr) expr.Expr) []Check {
	return lists.Map(in, func(k Check) Check { return Check{Name: k.Name, Expr: fn(k.Expr)} })
}

// Columns implements Node for the nodes that write.
func (w *TargetWrite) Columns(dst []ColID) []ColID {
	for _, it := range w.Returning {
		dst = append(dst, it.ID)
	}
	return dst
}

// OwnColumns returns the columns that a node that writes defines for use in its expressions.
func (w *TargetWrite) OwnColumns() []ColID {
	cols := append([]ColID(nil), w.New...)
	for _, v := range []*RowVersion{w.OldRow, w.NewRow} {
		v.Each(func(_ int, id ColID) { cols = append(cols, id) })
	}
	if w.Action != nil {
		cols = append(cols, *w.Action)
	}
	return cols
}

// OwnColumns is like TargetWrite.OwnColumns, and includes the existing row of ON CONFLICT.
func (n *Insert) OwnColumns() []ColID {
	cols := n.TargetWrite.OwnColumns()
	if n.Conflict != nil {
		cols = append(cols, n.Conflict.Existing...)
	}
	return cols
}

// Inputs implements Node.
func (n *Insert) Inputs() []Node { return []Node{n.Source} }

// Inputs implements Node.
func (n *Update) Inputs() []Node { return []Node{n.Source} }

// Inputs implements Node.
func (n *Delete) Inputs() []Node { return []Node{n.Source} }

// InsteadOf calls the INSTEAD OF triggers of a view for each row that a statement would change.
type InsteadOf struct {
	TargetWrite
	Event  catalog.TriggerType
	Source Node
	// Old and Set are as in rowChange.
	Old []ColID
	Set []Computed
}

// Inputs implements Node.
func (n *InsteadOf) Inputs() []Node { return []Node{n.Source} }
