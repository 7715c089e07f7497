package plan

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// ColID identifies a column within one statement. It is an index into Metadata.Columns.
type ColID int32

// NoCol means that there is no column.
const NoCol ColID = -1

// Metadata describes the columns, relations and WITH queries of a statement.
type Metadata struct {
	Columns []Column
	// Relations are the uses of tables, in the order of binding.
	Relations []*Relation
	// WrittenViews are the views through which the statement writes.
	WrittenViews []catalog.ID
	// Partitions has the partitions that the binder has included.
	Partitions *PartitionChoice
	// CTEs are the WITH queries in the order of their execution.
	CTEs []*CTE
	// Subqueries counts the subqueries in expressions. The count provides their IDs in the logical plan.
	Subqueries int
	// NeedsParams says that the indexes of ON CONFLICT depend on the values of parameters, so each execution needs its own plan.
	// Failure is the error of an execution without such a plan, if there is no index then.
	NeedsParams bool
	Failure     error
	// HasNames says that a value has the type name, and thus the collation "C".
	HasNames bool
	// HasCollations says that the statement has a COLLATE clause, a type or a column with a collation, or a virtual column.
	HasCollations bool
}

// Column describes the column with one ColID.
type Column struct {
	Name string
	T    *types.T
	// Rel and Ord identify a table column. Rel is nil for a computed column. For hidden columns, Ord is RowKeyOrd, RowValueOrd or the number
	// of a system column.
	Rel *Relation
	Ord int
	// NotNull says that the node that produces the column never returns NULL. An outer join above that node may still produce
	// NULLs.
	NotNull bool
	// IsCtid marks the system column ctid, and the columns of subqueries and views that return it.
	IsCtid bool
	// Collated says that the column, or something that it is computed from, has a collation other than the default.
	Collated bool
	// View and ViewNum identify a view column. They are used to describe results.
	View    catalog.ID
	ViewNum catalog.AttNum
}

// ShownAs describes a column of a subquery or WITH query that returns c. It keeps the table column of c, because clients receive
// it in the description of the result.
func (c Column) ShownAs(name string) Column {
	out := Column{Name: name, T: c.T, IsCtid: c.IsCtid, Collated: c.Collated, View: c.View, ViewNum: c.ViewNum}
	switch {
	case c.Rel == nil:
	case c.Ord >= 0:
		out.Rel, out.Ord = c.Rel, c.Ord
	case c.Ord > RowKeyOrd && c.View == 0:
		out.View, out.ViewNum = c.Rel.Source.Head().ID, catalog.AttNum(c.Ord)
	}
	return out
}

// Ordinals of hidden columns. They are negative, so they do not collide with table ordinals. The ordinal of a system column is
// its number.
const (
	CtidOrd     = int(catalog.CtidNum)
	XminOrd     = int(catalog.XminNum)
	XmaxOrd     = int(catalog.XmaxNum)
	TableOIDOrd = int(catalog.TableOIDNum)
	// RowKeyOrd is the ordinal of the row key: the encoded primary key. DML and FOR UPDATE use it to find the row.
	RowKeyOrd = TableOIDOrd - 1
	// RowValueOrd is the ordinal of the stored row. DML decodes the old row from it.
	RowValueOrd = RowKeyOrd - 1
	// NoOrd stands for a column that a child table does not have. Its value is NULL.
	NoOrd = RowValueOrd - 1
	// ExcerptOrd stands for the lexemes of a document that a search in an index with positions has read (inverted.Excerpt).
	ExcerptOrd = NoOrd - 1
)

// HiddenType returns the type of the hidden column with this ordinal, nil if there is none.
func HiddenType(ord int) *types.T {
	switch {
	case ord == RowKeyOrd || ord == RowValueOrd:
		return types.Bytea
	case ord < 0 && ord > RowKeyOrd:
		return catalog.SystemColumns[-ord-1].Type
	}
	return nil
}

// Relation is one use of a table in a statement. A table that is used twice has two of them.
type Relation struct {
	ID int
	// Source is the table, sequence or virtual relation. Table is Source if that is a table, else nil.
	Source catalog.Relation
	Table  *catalog.Table
	Alias  string
	// Cols has the ColID for each of Source.Cols(), and NoCol for dropped columns.
	Cols []ColID
	// IndexPredicates are the predicates of partial indexes by Index.ID.
	IndexPredicates map[uint32]expr.Expr
	// IndexExprs are the indexed expressions by Index.ID and position in the index. The element for a plain column is nil,
	// or the expression for its collation key if the column is collated.
	IndexExprs map[uint32][]expr.Expr
	// Position is the place of a partition in the Partitioning of its parent.
	Position int
	// Partitions are the partitions of a partitioned table, as far as Metadata.Partitions includes them.
	// PartitionKeys is its partition key over Cols. With ONLY there are no
	// partitions, and the table has no rows.
	//
	// If other tables inherit from the table, Partitions contains the table itself and then all descendants.
	Partitions    []*Relation
	PartitionKeys []expr.Expr
	// Only is set if the statement names the table with ONLY.
	Only bool
	// Detached means that the relation is a partition that the statement must not read, because it is being detached.
	Detached bool
	// hidden[-ord-1] is 1 + the ColID of the hidden column with the ordinal ord. It is 0 if the statement does not use the
	// column.
	hidden [-RowValueOrd]ColID

	// Access records the use of the relation. It is nil if privileges are not checked.
	Access *Access
}

// Hidden returns the ColID of a hidden column, NoCol if the statement does not use it.
func (r *Relation) Hidden(ord int) ColID { return r.hidden[-ord-1] - 1 }

// SetHidden records that the statement uses a hidden column.
func (r *Relation) SetHidden(ord int, id ColID) { r.hidden[-ord-1] = id + 1 }

// EachHidden calls fn for each hidden column that the statement uses.
func (r *Relation) EachHidden(fn func(ord int, id ColID)) {
	for i, id := range r.hidden {
		if id != 0 {
			fn(-i-1, id-1)
		}
	}
}

// IntegerKey returns the primary key of a table if it is one ascending integer column that users see. Otherwise it returns NoCol.
func (r *Relation) IntegerKey() ColID {
	t := r.Table
	if t == nil || r.Inherited() || len(t.Primary.Columns) != 1 || t.Primary.Columns[0].Desc {
		return NoCol
	}
	ord := t.MustOrdinal(t.Primary.Columns[0].Num)
	if c := &t.Columns[ord]; c.Hidden || c.Type.OID != types.OIDInt4 && c.Type.OID != types.OIDInt8 {
		return NoCol
	}
	return r.Cols[ord]
}

// NewColumn adds a column and returns its ColID.
func (md *Metadata) NewColumn(c Column) ColID {
	md.Columns = append(md.Columns, c)
	return ColID(len(md.Columns) - 1)
}

// Ref returns a reference to a column.
func (md *Metadata) Ref(id ColID) *expr.ColumnRef {
	c := &md.Columns[id]
	name := c.Name
	if c.Rel != nil {
		name = c.Rel.Alias + "." + c.Name
	}
	return &expr.ColumnRef{Ordinal: int(id), T: c.T, Name: name}
}

// Pass returns the item of a projection that passes a column on.
func (md *Metadata) Pass(id ColID) Item { return Item{ID: id, Expr: md.Ref(id)} }

// PassAll is like Pass for several columns.
func (md *Metadata) PassAll(ids []ColID) []Item {
	return lists.Map(ids, md.Pass)
}

// PassOn makes a projection pass a column on, unless it already has this column.
func (md *Metadata) PassOn(p *Project, id ColID) {
	if !slices.ContainsFunc(p.Items, func(it Item) bool { return it.ID == id }) {
		p.Items = append(p.Items, md.Pass(id))
	}
}

// Node is a logical operator. Only the binder modifies nodes. The optimizer copies them instead.
type Node interface {
	// Columns appends the columns that the node produces to dst.
	Columns(dst []ColID) []ColID
	// Inputs returns the nodes from which this node reads, in a new slice.
	Inputs() []Node
}

// Scan reads a table. In the logical plan it produces all columns.
type Scan struct {
	Rel *Relation
}

// RowLock is the strength of a row lock, and what to do if another transaction holds a lock.
type RowLock struct {
	Strength kv.LockStrength
	Wait     kv.WaitPolicy
	// NoWrite is set for the locking clause of a query, which does not write the rows.
	NoWrite bool
}

// Values is a list of rows. A SELECT without FROM reads a single row without columns.
type Values struct {
	Cols []ColID
	Rows [][]expr.Expr
}

// FuncScan reads from functions in FROM. With ROWS FROM there can be several, whose columns are put side by side.
type FuncScan struct {
	Funcs []FuncItem
	// Ordinality is the WITH ORDINALITY column, or NoCol.
	Ordinality ColID
	Alias      string
}

// FuncItem is one function of a FuncScan or ProjectSet. Call is a set-returning function or any other expression, which returns
// one row. If the result is a record, its fields are the Cols, unless Whole is set.
type FuncItem struct {
	Call  expr.Expr
	Cols  []ColID
	Whole bool
}

// Filter returns the rows for which all Conds are true.
type Filter struct {
	Input Node
	Conds []expr.Expr
	// Barrier says that the optimizer must not push conditions below this node if they could leak data of filtered rows.
	Barrier bool
}

// Project computes its Items for each input row. It passes on no other columns.
type Project struct {
	Input Node
	Items []Item
}

// Item is a computed column. If a column is only passed on, Expr is a reference to the column with the same ID.
type Item struct {
	ID   ColID
	Expr expr.Expr
}

// JoinKind is the type of a join.
type JoinKind uint8

// Join types. Semi and anti joins only produce the columns of the left side.
const (
	InnerJoin JoinKind = iota
	LeftJoin
	RightJoin // the optimizer turns it into a LeftJoin
	FullJoin
	SemiJoin
	AntiJoin
)

// Join combines two inputs.
type Join struct {
	Kind        JoinKind
	Left, Right Node
	On          []expr.Expr
	// NullAware says that an anti join implements NOT IN. On then consists of a single equality, and a NULL on either side counts
	// as a match.
	NullAware bool
}

// Aggregate groups its input. Its columns are the Keys, the Aggs and, if there are several grouping sets, GroupingID.
type Aggregate struct {
	Input Node
	Keys  []Item
	// Sets are the grouping sets as positions in Keys. Nil means one set with all Keys.
	Sets [][]int
	Aggs []AggItem
	// GroupingID is a column in which bit i is set if Keys[i] is not in the row's grouping set. It is NoCol if there is only one
	// set.
	GroupingID ColID
}

// AggItem is one aggregate.
type AggItem struct {
	ID   ColID
	Call *AggCall
}

// AggCall is the call of an aggregate function.
type AggCall struct {
	Call     *expr.Call
	Distinct bool
	// Keys are the values that DISTINCT compares. Nil means the arguments.
	Keys []expr.Expr
	// Direct is the number of arguments before those in WITHIN GROUP.
	Direct  int
	OrderBy []SortExpr
	Filter  expr.Expr // nil if there is none
	// Star says that this is count(*).
	Star bool
}

// SortExpr is an expression in ORDER BY.
type SortExpr struct {
	Expr       expr.Expr
	Desc       bool
	NullsFirst bool
}

// SortKey is a column in ORDER BY.
type SortKey struct {
	ID         ColID
	Desc       bool
	NullsFirst bool
}

// Window computes window functions with the same PARTITION BY and ORDER BY.
type Window struct {
	Input     Node
	Partition []expr.Expr
	OrderBy   []SortExpr
	Funcs     []WindowItem
}

// WindowItem is one window function.
type WindowItem struct {
	ID     ColID
	Call   *AggCall // a window function or an aggregate
	Frame  Frame
	Offset [2]expr.Expr // offsets of the start and end of the frame
}

// ReadsPartition reports whether the executor reads a whole partition for the first result of the function.
func (f WindowItem) ReadsPartition() bool {
	return f.Call.Call.Fn.ReadsPartition || ast.BoundKind(f.Frame.End) == ast.UnboundedFollowing ||
		ast.FrameMode(f.Frame.Mode) != ast.FrameRows && (f.Offset[0] != nil || f.Offset[1] != nil)
}

// Frame is a window frame without its offsets. Package ast defines the constants.
type Frame struct {
	Mode, Start, End, Exclude uint8
}

// ProjectSet evaluates the set-returning functions of a select list for each input row. All functions advance together. The
// columns of Input are passed on.
type ProjectSet struct {
	Input Node
	Items []FuncItem
}

// Distinct returns the first row for each combination of values in the On columns.
type Distinct struct {
	Input Node
	On    []ColID
}

// Sort orders its input.
type Sort struct {
	Input Node
	Keys  []SortKey
}

// Limit implements LIMIT and OFFSET. A nil Count means all rows.
type Limit struct {
	Input         Node
	Count, Offset expr.Expr
	// TieKeys is the order for WITH TIES, or nil.
	TieKeys []SortKey
	// KeepsSkipped says that the node also returns the rows before Offset.
	KeepsSkipped bool
}

// SetOpKind is the type of a set operation.
type SetOpKind uint8

// Set operations.
const (
	Union SetOpKind = iota
	Intersect
	Except
)

// SetOp combines the rows of two queries. Cols[i] comes from LeftCols[i] and RightCols[i].
type SetOp struct {
	Kind                      SetOpKind
	All                       bool
	Left, Right               Node
	Cols, LeftCols, RightCols []ColID
}

// CTE is a WITH query that is not inlined.
type CTE struct {
	ID   int
	Name string
	// Plan produces Cols. For a recursive query, Plan is the non-recursive term and Rec the recursive term. Rec reads the rows of
	// the previous iteration with a WorkTable.
	Plan Node
	Cols []ColID
	// Rec produces RecCols.
	Rec      Node
	RecCols  []ColID
	UnionAll bool
	// Keys are the values over Cols by which UNION finds repeated rows. Nil means the columns.
	Keys []expr.Expr
	// Refs is the number of references.
	Refs int
	// Repeated says that a reference can run several times for one run of the query with the WITH clause.
	Repeated bool
	// Materialize is 1 for MATERIALIZED and 2 for NOT MATERIALIZED. If it is 0, the optimizer decides.
	Materialize uint8
	// Modifies says that the query is INSERT, UPDATE or DELETE. It then runs to completion even if not all of its rows are read.
	Modifies bool
	// free is the result of freeColumns, or nil.
	free ColSet
	// traits is the result of Traits, or nil.
	traits *expr.Traits
	// substituted marks a copy in which Substitute has replaced columns.
	substituted bool
}

// CTEScan reads a WITH query. Cols[i] is the i-th column of the query.
type CTEScan struct {
	CTE   *CTE
	Cols  []ColID
	Alias string
}

// WorkTable reads the rows that the previous iteration of a recursive query has produced.
type WorkTable struct {
	CTE   *CTE
	Cols  []ColID
	Alias string
}

// LockRows locks the input's rows in the given relations. It drops rows that no longer exist.
type LockRows struct {
	Input   Node
	Targets []LockTarget
}

// LockTarget is one relation to lock.
type LockTarget struct {
	Rel *Relation
	RowLock
	// NewKeys are the assignments of an UPDATE that become PLockTarget.NewKeys.
	NewKeys []Computed
}

// Subplan is the Plan of an expr.Subquery.
type Subplan struct {
	Root Node
	// Cols are the columns of the result.
	Cols []ColID
	// Normal says that the optimizer has normalized Root.
	Normal bool
	// Phys is the physical plan, once there is one.
	Phys PhysNode
}

// Columns implements Node.
func (n *Scan) Columns(dst []ColID) []ColID {
	for _, c := range n.Rel.Cols {
		if c != NoCol {
			dst = append(dst, c)
		}
	}
	n.Rel.EachHidden(func(_ int, id ColID) { dst = append(dst, id) })
	return dst
}

// Columns implements Node.
func (n *Values) Columns(dst []ColID) []ColID { return append(dst, n.Cols...) }

// Columns implements Node.
func (n *FuncScan) Columns(dst []ColID) []ColID {
	for _, f := range n.Funcs {
		dst = append(dst, f.Cols...)
	}
	if n.Ordinality != NoCol {
		dst = append(dst, n.Ordinality)
	}
	return dst
}

// Columns implements Node.
func (n *Filter) Columns(dst []ColID) []ColID { return n.Input.Columns(dst) }

// Columns implements Node.
func (n *Project) Columns(dst []ColID) []ColID {
	for _, it := range n.Items {
		dst = append(dst, it.ID)
	}
	return dst
}

// Columns implements Node.
func (n *Join) Columns(dst []ColID) []ColID {
	dst = n.Left.Columns(dst)
	if n.Kind == SemiJoin || n.Kind == AntiJoin {
		return dst
	}
	return n.Right.Columns(dst)
}

// Columns implements Node.
func (n *Aggregate) Columns(dst []ColID) []ColID {
	for _, k := range n.Keys {
		dst = append(dst, k.ID)
	}
	for _, a := range n.Aggs {
		dst = append(dst, a.ID)
	}
	if n.GroupingID != NoCol {
		dst = append(dst, n.GroupingID)
	}
	return dst
}

// Columns implements Node.
func (n *Window) Columns(dst []ColID) []ColID {
	dst = n.Input.Columns(dst)
	for _, f := range n.Funcs {
		dst = append(dst, f.ID)
	}
	return dst
}

// Columns implements Node.
func (n *ProjectSet) Columns(dst []ColID) []ColID {
	dst = n.Input.Columns(dst)
	for _, f := range n.Items {
		dst = append(dst, f.Cols...)
	}
	return dst
}

// Columns implements Node.
func (n *Distinct) Columns(dst []ColID) []ColID { return n.Input.Columns(dst) }

// Columns implements Node.
func (n *Sort) Columns(dst []ColID) []ColID { return n.Input.Columns(dst) }

// Columns implements Node.
func (n *Limit) Columns(dst []ColID) []ColID { return n.Input.Columns(dst) }

// Columns implements Node.
func (n *SetOp) Columns(dst []ColID) []ColID { return append(dst, n.Cols...) }

// Columns implements Node.
func (n *CTEScan) Columns(dst []ColID) []ColID { return append(dst, n.Cols...) }

// Columns implements Node.
func (n *WorkTable) Columns(dst []ColID) []ColID { return append(dst, n.Cols...) }

// Columns implements Node.
func (n *LockRows) Columns(dst []ColID) []ColID { return n.Input.Columns(dst) }

// Inputs implements Node.
func (n *Scan) Inputs() []Node { return nil }

// Inputs implements Node.
func (n *Values) Inputs() []Node { return nil }

// Inputs implements Node.
func (n *FuncScan) Inputs() []Node { return nil }

// Inputs implements Node.
func (n *Filter) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *Project) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *Join) Inputs() []Node { return []Node{n.Left, n.Right} }

// Inputs implements Node.
func (n *Aggregate) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *Window) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *ProjectSet) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *Distinct) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *Sort) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *Limit) Inputs() []Node { return []Node{n.Input} }

// Inputs implements Node.
func (n *SetOp) Inputs() []Node { return []Node{n.Left, n.Right} }

// Inputs implements Node.
func (n *CTEScan) Inputs() []Node { return nil }

// Inputs implements Node.
func (n *WorkTable) Inputs() []Node { return nil }

// Inputs implements Node.
func (n *LockRows) Inputs() []Node { return []Node{n.Input} }
