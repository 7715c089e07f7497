package plan

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Physical is a physical plan. It is immutable and can be executed concurrently.
type Physical struct {
	Kind StatementKind
	Root PhysNode
	// CTEs are the WITH queries that are not inlined. Those that modify data run to completion even if their rows are not read.
	CTEs []*PCTE
	// NoStatementTriggers is set for the changes of a subscription, which fire only the triggers for rows.
	NoStatementTriggers bool

	Result []ResultColumn
	// CurrentRows are the tables of the row keys at the end of the result (see Logical).
	CurrentRows []catalog.ID
	Reversible  bool // see Logical
	Params      []*types.T
	// Relations are the relations that the plan depends on. Tables are the tables among them. The session keeps their versions in
	// use while the plan runs.
	Relations []catalog.Relation
	Tables    []*catalog.Table
	// Uses[i] says how the statement uses Tables[i].
	Uses []catalog.UseMode
	// EarlyUses is Uses without the partitions to which Root only routes rows. The execution registers each of these at its first row.
	// It is nil if there are none, or if CallsMayWrite is set.
	EarlyUses []catalog.UseMode
	// Views and ViewUses are like Tables and Uses for the committed views among Relations (catalog.Lockable).
	Views    []*catalog.Table
	ViewUses []catalog.UseMode
	ReadOnly bool
	AsOf     expr.Expr
	// Traits are those of all expressions of the statement.
	Traits expr.Traits
	// CallsMayWrite says that the statement has the trait MayWrite, or may fire triggers.
	CallsMayWrite bool
	// RereadsWritten says that a subquery reads a table that the statement changes or locks.
	RereadsWritten bool
	// ReadsDefinitions says that the statement reads a relation with catalog.Virtual.Definitions.
	ReadsDefinitions bool
	// Failure is the error of a constant expression such as 1/0. The execution always returns it, even if there are no rows.
	// Planning succeeds, so that the statement can be prepared.
	Failure error
	// Nodes is the number of nodes, and the upper bound of PhysBase.ID. Subqueries is the upper bound of expr.Subquery.ID.
	Nodes, Subqueries int
	Fit               ParamSensitivity
	// Ruled says that rules have replaced the statement by Steps. They run one after the other instead of Root. Steps may be
	// empty.
	Ruled bool
	Steps []PhysStep

	// Spare is the only part of a plan that changes. It is nil if the operators are never reused.
	Spare *SpareOperators
}

// UsesAtStart returns the arguments of catalog.Collection.UseAs for the start of an execution. If late is set, they follow EarlyUses. The caller must
// not modify them. As in PostgreSQL, the views come first.
func (p *Physical) UsesAtStart(late bool) ([]catalog.UseMode, []*catalog.Table) {
	uses := p.Uses
	if late && p.EarlyUses != nil {
		uses = p.EarlyUses
	}
	if len(p.Views) == 0 {
		return uses, p.Tables
	}
	return slices.Concat(p.ViewUses, uses), slices.Concat(p.Views, p.Tables)
}

// MayGainFromParams reports whether a plan for particular parameters may be cheaper.
func (p *Physical) MayGainFromParams() bool {
	return p.Fit.Guessed || len(p.Tables) > 0 && p.Traits.Any(expr.ReadsParams)
}

// SpareOperators has the operators of finished executions.
type SpareOperators struct {
	sync.Pool
	// Wanted is set once the plan has run.
	Wanted atomic.Bool
}

// Writes reports whether the statement is INSERT, UPDATE, DELETE or MERGE, or contains one in WITH. It returns false for SELECT
// FOR UPDATE, although that is not ReadOnly.
func (p *Physical) Writes() bool {
	return p.Kind != KindSelect || slices.ContainsFunc(p.CTEs, func(c *PCTE) bool { return c.Modifies })
}

// WritesOnlyTemporary reports whether the statement writes or locks tables, and all of them are temporary.
func (p *Physical) WritesOnlyTemporary() (temporary bool) {
	for i, t := range p.Tables {
		if p.Uses[i] > catalog.UseRead {
			if !t.Temporary() {
				return false
			}
			temporary = true
		}
	}
	return temporary
}

// PhysStep is one of the statements that rules have produced. Tagged says that its row count is reported to the client. Shown says
// that it is a SELECT in a rule.
type PhysStep struct {
	*Physical
	Tagged, Shown bool
}

// Returns reports whether the client receives the rows of the step. This is the case for a command with RETURNING. The rows of
// a SELECT that a rule adds are not part of the statement's result (see PhysStep.Shown).
func (p *Physical) Returns() bool { return p.Result != nil && p.Kind != KindSelect }

// NewSequence returns an empty plan for a statement with rules. Add then adds the steps.
func NewSequence(stmt ast.Statement) *Physical {
	p := &Physical{Ruled: true, Kind: KindInsert}
	switch stmt.(type) {
	case *ast.Update:
		p.Kind = KindUpdate
	case *ast.Delete:
		p.Kind = KindDelete
	}
	return p
}

// Add adds a step.
func (p *Physical) Add(step PhysStep) {
	p.Steps = append(p.Steps, step)
	if step.Returns() {
		p.Result = step.Result
	}
	p.Traits, p.CallsMayWrite = p.Traits|step.Traits, p.CallsMayWrite || step.CallsMayWrite
	for _, r := range step.Relations {
		if !slices.Contains(p.Relations, r) {
			p.Relations = append(p.Relations, r)
		}
	}
	p.Views, p.ViewUses = append(p.Views, step.Views...), append(p.ViewUses, step.ViewUses...)
	for i, t := range step.Tables {
		if at := slices.Index(p.Tables, t); at >= 0 {
			p.Uses[at] = max(p.Uses[at], step.Uses[i])
			continue
		}
		p.Tables, p.Uses = append(p.Tables, t), append(p.Uses, step.Uses[i])
	}
}

// PhysNode is a physical operator. Its expressions refer to columns by their position in the input row. Nodes are immutable once
// the optimizer has returned the plan.
type PhysNode interface {
	// Phys returns the fields that all nodes have.
	Phys() *PhysBase
	// Kids returns the inputs in the order of EXPLAIN.
	Kids() []PhysNode
}

// PhysBase holds the fields that all physical nodes have.
type PhysBase struct {
	// Cols are the columns of the node's rows.
	Cols []PhysCol
	// Rows is the estimated number of rows. Startup and Total are the estimated cost, in PostgreSQL's unit: 1 is the cost of
	// reading a page sequentially. Width is the size of a row in bytes.
	Rows, Startup, Total float64
	Width                int
	// ID numbers the nodes of a plan from 0. It identifies them in execution statistics.
	ID int
}

// Phys returns b.
func (b *PhysBase) Phys() *PhysBase { return b }

// Types returns the types of the columns.
func (b *PhysBase) Types() []*types.T {
	ts := make([]*types.T, len(b.Cols))
	for i := range b.Cols {
		ts[i] = b.Cols[i].T
	}
	return ts
}

// PhysCol is a column of a physical node.
type PhysCol struct {
	ID ColID
	T  *types.T
	// Name and Qualifier are the names in EXPLAIN.
	Name, Qualifier string
}

// PTableScan reads a range of the primary index or of a secondary index.
type PTableScan struct {
	PhysBase
	Table *catalog.Table
	Alias string
	// Index is the scanned index. &Table.Primary means the table itself.
	Index *catalog.Index
	// Ords are the table ordinals of Cols, including hidden columns.
	Ords []int
	// Bounds restricts the scan. Nil means the whole index.
	Bounds *Bounds
	// Reverse scans the index backwards.
	Reverse bool
	// Covering says that the index contains all of Ords. Otherwise the scan looks up the table row of each index entry.
	Covering bool
	// Filter holds conditions on Cols.
	Filter []expr.Expr
	// Unread marks the columns that only Filter uses. It is nil if there are none.
	Unread []bool
	// Opaque marks the columns whose large values matter only by their size. The scan may replace their contents. It may be shorter than Cols.
	Opaque []bool
	Lock   *RowLock
	// Limit is the number of rows after which the reader will probably stop, or 0 if unknown. It only determines the page size.
	// The reader may ask for more rows.
	Limit int64
	// Ordered says that an operator above relies on the order of the rows.
	Ordered bool
}

// SingleKey reports whether the scan reads a single key of its index.
func (n *PTableScan) SingleKey() bool {
	b := n.Bounds
	return b != nil && (b.Ctid || len(b.Prefix) == len(n.Index.Columns)) &&
		!slices.ContainsFunc(b.Prefix, func(k KeyPart) bool { return len(k.Values) != 1 || k.Array != nil || k.IsNull })
}

// Bounds restricts the keys of an index scan. The leading columns have sets of values (Prefix). The next column may have a range.
type Bounds struct {
	Prefix []KeyPart
	// Ctid says that the only KeyPart holds ctids rather than values of an index column.
	Ctid bool
	// Lower and Upper limit the column after Prefix. They follow the order of values, also in a descending index. Nil means
	// unbounded. Each end excludes NULLs. NotNull does the same without an end.
	Lower, Upper *RangeEnd
	NotNull      bool
	// Distinct, unless it is 0, is a number of leading columns. The scan needs only the first entry for each of their combinations.
	Distinct int
	// Keys is the condition for a scan of an inverted index. All other fields are then empty. An inverted index can return rows
	// that do not match. So the first Rechecks conditions of the scan's Filter test the condition again.
	//
	// In another index, Keys is a search for ranges or networks. Its Parts are equalities, followed by the search itself.
	Keys     *KeyCond
	Rechecks int
	// Answered are the conditions of Keys that need no second test, because the index has positions. The scan never
	// evaluates these expressions. EXPLAIN prints them, over AnsweredCols.
	Answered     []expr.Expr
	AnsweredCols []PhysCol
	// Near is set for a scan of a vector index. All other fields are then empty.
	Near *Near
	// Sample is set for TABLESAMPLE SYSTEM on a primary index. All other fields are then empty.
	Sample *Sample
}

// Part returns the condition on any column of the index.
func (b *Bounds) Part(col int) KeyPart {
	switch {
	case col < len(b.Prefix):
		return b.Prefix[col]
	case col == len(b.Prefix):
		return KeyPart{Skips: true, Lower: b.Lower, Upper: b.Upper, NotNull: b.NotNull}
	}
	return KeyPart{Skips: true}
}

// EachValue calls fn for the expressions of Prefix, Lower and Upper.
func (b *Bounds) EachValue(fn func(expr.Expr)) {
	for col := range len(b.Prefix) + 1 {
		p := b.Part(col)
		for _, e := range p.Values {
			fn(e)
		}
		if p.Array != nil {
			fn(p.Array)
		}
		for _, end := range [...]*RangeEnd{p.Lower, p.Upper} {
			if end != nil {
				fn(end.Expr)
				for _, e := range end.More {
					fn(e)
				}
			}
		}
	}
}

// ListedSpans is the number of combinations of values that a scan always reads one by one.
const ListedSpans = 128

// MaySeek reports whether the spans of the bounds may be unknown, or too many to list. b may be nil.
func (b *Bounds) MaySeek() bool {
	if b == nil {
		return false
	}
	lists, spans := 0, 1.0
	for _, p := range b.Prefix {
		switch {
		case p.Skips:
			return true
		case p.Array != nil:
			lists, spans = lists+1, spans*ListedSpans
		case len(p.Values) > 1:
			lists, spans = lists+1, spans*float64(len(p.Values))
		}
	}
	return b.Distinct > 0 || lists > 1 && spans > ListedSpans
}

// Sample omits the blocks of keys for which Test is false. It only considers the blocks from that of First up to that of Last,
// excluding the latter. So the scan's Filter must test the condition again.
type Sample struct {
	// Test is a condition on a row that consists of the key (see expr.Properties.SamplesBlocks).
	Test        expr.Expr
	First, Last int64
}

// FindsNearest reports whether the scan has Bounds.Near.
func (n *PTableScan) FindsNearest() bool { return n.Bounds != nil && n.Bounds.Near != nil }

// Near restricts a scan to the rows with the least distance. The PSort above the scan decides their number.
type Near struct {
	// Distance is an operator over the columns of the scan. Distance.Args[Query] uses none of them.
	Distance *expr.Call
	Query    int
}

// HasElement is the Op of a KeyCond for a range or multirange that contains a value of its subtype.
const HasElement = "@> element"

// KeyCond is a condition for a search in an index (Bounds.Keys). It is either the comparison of an index column with a value, or a
// combination of Parts: by OR if Any is set, else by AND.
type KeyCond struct {
	Column int
	Op     string
	Value  expr.Expr
	Any    bool
	Parts  []KeyCond
}

// Map returns a copy in which fn has replaced the values.
func (k KeyCond) Map(fn func(expr.Expr) expr.Expr) KeyCond {
	if k.Value != nil {
		k.Value = fn(k.Value)
	}
	k.Parts = slices.Clone(k.Parts)
	for i := range k.Parts {
		k.Parts[i] = k.Parts[i].Map(fn)
	}
	return k
}

// KeyPart is the set of values that one index column may have. The expressions can contain parameters and outer references, but
// no columns of the scanned table.
type KeyPart struct {
	// Values are the alternatives. A NULL matches nothing.
	Values []expr.Expr
	// Array is set for a condition column = ANY (array). Values is then nil.
	Array expr.Expr
	// IsNull selects NULLs.
	IsNull bool
	// Skips selects all values that Lower, Upper and NotNull permit, which are as in Bounds.
	Skips, NotNull bool
	Lower, Upper   *RangeEnd
	T              *types.T
}

// RangeEnd is one end of a range.
type RangeEnd struct {
	Expr      expr.Expr
	Inclusive bool
	// More has values for the following columns of the index, which have the same direction. The end is then a row, as in
	// (a, b) > (1, 2). The scan may return rows beyond such an end, so its Filter tests the comparison again.
	More []expr.Expr
}

// PVirtualScan reads a virtual table or a sequence. If the table supports lookups by the column LookupOrd, Values or Array are
// the values to look up. Filter tests all conditions again.
type PVirtualScan struct {
	PhysBase
	Rel       catalog.Relation
	Alias     string
	Ords      []int
	LookupOrd int
	Values    []expr.Expr
	Array     expr.Expr
	Filter    []expr.Expr
}

// PValues is a list of rows.
type PValues struct {
	PhysBase
	Rows [][]expr.Expr
	// Together is a column that is computed for many rows in one call, or -1. Its expression is the same in all rows. For
	// example, nextval can then reserve many numbers at once.
	Together int
	// Alias is for EXPLAIN. It is empty for the single row of a SELECT without FROM.
	Alias string
}

// PFuncScan reads from functions in FROM.
type PFuncScan struct {
	PhysBase
	Funcs      []PFunc
	Ordinality bool
	Alias      string
}

// PFunc is a set-returning function that fills Width columns. The fields of a record become columns unless Whole is set.
type PFunc struct {
	Call  expr.Expr
	Width int
	Whole bool
	// Fixed marks a function of ROWS FROM that uses no outer row. It need not run again when the others do.
	Fixed bool
}

// PFilter returns the rows for which all conditions are true.
type PFilter struct {
	PhysBase
	Input PhysNode
	Conds []expr.Expr
	// Once says that the conditions use no columns of Input. They are tested once, and Input is only read if they are true.
	Once bool
}

// PProject computes expressions. A plain ColumnRef passes the column on without copying it.
type PProject struct {
	PhysBase
	Input PhysNode
	Exprs []expr.Expr
}

// PProjectSet evaluates set-returning functions for each input row. Its columns are those of the input, followed by the results
// of the functions.
type PProjectSet struct {
	PhysBase
	Input PhysNode
	Funcs []PFunc
}

// PHashJoin builds a hash table of Right and probes it with Left. Out selects the output columns from the left row followed by
// the right row. For semi and anti joins there is only the left row.
type PHashJoin struct {
	PhysBase
	Kind                JoinKind
	Left, Right         PhysNode
	LeftKeys, RightKeys []expr.Expr
	// On are further conditions on the left row followed by the right row.
	On        []expr.Expr
	Out       []int
	NullAware bool
	// KeyConds are the join conditions for EXPLAIN, over both rows.
	KeyConds []expr.Expr
}

// PMergeJoin joins two inputs that are ordered by the join keys. NULLs may be first or last. Out is as in PHashJoin.
type PMergeJoin struct {
	PhysBase
	Kind                JoinKind
	Left, Right         PhysNode
	LeftKeys, RightKeys []expr.Expr
	// Desc says for each key whether both inputs are in descending order.
	Desc []bool
	// On are further conditions on the left row followed by the right row.
	On  []expr.Expr
	Out []int
	// KeyConds are the join conditions for EXPLAIN, over both rows.
	KeyConds []expr.Expr
}

// PNestLoop joins each left row with the rows of the right side. If Lateral is set, the right side runs again for each left row
// and can refer to it as its nearest outer row. Otherwise the right side runs once, and its rows are kept in memory.
type PNestLoop struct {
	PhysBase
	Kind        JoinKind
	Left, Right PhysNode
	On          []expr.Expr
	Out         []int
	Lateral     bool
}

// PMemoize caches the rows of an input that runs once for each outer row. Keys are the outer values that the rows depend on.
type PMemoize struct {
	PhysBase
	Input PhysNode
	Keys  []expr.Expr
	// Single says that the reader takes at most one row.
	Single bool
}

// PLookupJoin looks up the right rows in an index. It computes the index keys from the left rows, and looks up a batch of keys at
// a time.
type PLookupJoin struct {
	PhysBase
	Kind  JoinKind
	Left  PhysNode
	Table *catalog.Table
	Alias string
	Index *catalog.Index
	// Keys are the values of the leading index columns, over the left row. If Ctid is set, Keys is the ctid.
	Keys []expr.Expr
	Ctid bool
	// Ords are the table ordinals of the right row.
	Ords      []int
	RightCols []PhysCol
	Covering  bool
	On        []expr.Expr
	Out       []int
	// KeyConds are the join conditions that Keys replaces, for EXPLAIN. They refer to the left row followed by KeyCols.
	KeyConds []expr.Expr
	KeyCols  []PhysCol
	// Late marks a join that only adds columns to rows of the same table (rule.LateLookups). It has no KeyConds.
	Late bool
}

// AggStrategy is the method by which PAggregate finds groups.
type AggStrategy uint8

// Aggregation strategies.
const (
	AggPlain  AggStrategy = iota // a single group
	AggHashed                    // a hash table; the input can have any order
	AggSorted                    // the input is ordered by the keys
)

// PAggregate groups and aggregates its input. Its columns are the keys, the aggregates and the grouping ID.
type PAggregate struct {
	PhysBase
	Input      PhysNode
	Strategy   AggStrategy
	Keys       []expr.Expr
	Sets       [][]int
	Aggs       []AggCall
	GroupingID bool
	// Having are conditions on the node's own columns.
	Having []expr.Expr
}

// POrder is an ORDER BY item. It refers to a column by position.
type POrder struct {
	Ord        int
	Desc       bool
	NullsFirst bool
}

// PSort sorts its input. If LimitCount is set, only the first rows are needed.
type PSort struct {
	PhysBase
	Input PhysNode
	Keys  []POrder
	// Prefix is the number of leading keys by which the input is already ordered. The sort returns the rows that are equal in these
	// keys as soon as it has read them.
	Prefix int
	// LimitCount and LimitOffset are the values of the Limit above the sort, for a top-N sort. They are nil if there is none.
	LimitCount, LimitOffset expr.Expr
	// Nearest says that the first key is the distance of scans in Input that have Bounds.Near. The sort reads Input again with more
	// rows from these scans until it has enough.
	Nearest bool
}

// PLimit implements LIMIT and OFFSET.
type PLimit struct {
	PhysBase
	Input         PhysNode
	Count, Offset expr.Expr
	TieKeys       []POrder
	KeepsSkipped  bool // see Limit
}

// PDistinct removes duplicates by the On columns. Sorted says that the input is ordered by them.
type PDistinct struct {
	PhysBase
	Input  PhysNode
	On     []int
	Sorted bool
}

// PAppend concatenates its inputs: the sides of a UNION ALL, or the partitions of a table.
type PAppend struct {
	PhysBase
	Inputs []PhysNode
	// Partitions says that the inputs are partitions of one table.
	Partitions bool
	// Order, if set, is the order of each input, and the inputs are merged in this order. If it is nil, the inputs are read one
	// after the other.
	Order []POrder
	// Prune skips partitions at execution, when the values in the query's conditions are known. Nil reads all partitions.
	Prune *PartitionPrune
}

// PartitionPrune holds the conditions on a table's partition key that can be evaluated when the execution starts to read the
// table.
type PartitionPrune struct {
	Table *catalog.Table
	Conds []PruneCond
	// At has the index of the partition that each input of the PAppend reads.
	At []int
}

// PruneCond is a condition on a column of the partition key. It corresponds to partitioning.Cond, with expressions instead of
// values.
type PruneCond struct {
	Key    int
	Op     expr.CompareOp
	Values []expr.Expr
	// Array is an array of alternatives. Values is then nil.
	Array  expr.Expr
	IsNull bool
}

// PSetOp implements INTERSECT and EXCEPT with a hash table. UNION is a PDistinct over a PAppend.
type PSetOp struct {
	PhysBase
	Kind        SetOpKind
	All         bool
	Left, Right PhysNode
}

// PWindow computes window functions. Its input is sorted by Partition and OrderBy. Its columns are those of the input, followed
// by the results of the functions.
type PWindow struct {
	PhysBase
	Input     PhysNode
	Partition []int
	OrderBy   []POrder
	Funcs     []PWindowFunc
	// RangeArith are the expressions key - offset, key + offset and key, over the row (key, offset). They are set for RANGE
	// frames with an offset.
	RangeArith []expr.Expr
}

// PWindowFunc is one window function.
type PWindowFunc struct {
	Call   *AggCall
	Frame  Frame
	Offset [2]expr.Expr
}

// PCTEScan reads a WITH query. The first reader runs the query, and its rows are kept.
type PCTEScan struct {
	PhysBase
	CTE   *PCTE
	Alias string
}

// PWorkTable reads the rows of the previous iteration of a recursive query.
type PWorkTable struct {
	PhysBase
	CTE   *PCTE
	Alias string
}

// PCTE is a WITH query that is not inlined.
type PCTE struct {
	ID       int
	Name     string
	Plan     PhysNode
	Rec      PhysNode // the recursive term, or nil
	UnionAll bool
	Keys     []expr.Expr // see CTE
	Modifies bool
	// Read says that the statement refers to the query.
	Read bool
	// Correlated says that the query refers to outer rows. It then has only one reader, and runs again for each outer row.
	Correlated bool
	// WorkTables are the recursive queries that contain this query and whose previous iteration it reads. It runs again in each
	// of their iterations.
	WorkTables []*PCTE
	Types      []*types.T
}

// MayCallUserCode reports whether the statement may call functions of users, which can run queries of their own.
func (p *Physical) MayCallUserCode() bool {
	return p.CallsMayWrite || p.Traits.Any(expr.MayRunUserCode)
}

// UsesSnapshot reports whether the statement, or a function that it calls, may read at the statement's snapshot.
func (p *Physical) UsesSnapshot() bool {
	return len(p.Relations) > 0 || p.MayCallUserCode() || p.Traits.Any(expr.ReadsLargeObjects)
}

// ReadsTables reports whether the statement or one of its stable functions reads tables. An INSERT of constant rows does not.
func (p *Physical) ReadsTables() bool {
	if p.Traits.Any(expr.ReadsSnapshot) {
		return true
	}
	if len(p.Relations) == 0 {
		return false
	}
	insert, ok := p.Root.(*PInsert)
	if !ok || p.Subqueries > 0 || len(p.CTEs) > 0 {
		return true
	}
	_, values := insert.Input.(*PValues)
	return !values
}

// ProcedureCall returns the procedure call in the plan of a CALL. It returns nil for other statements.
func (p *Physical) ProcedureCall() *PFunc {
	root := p.Root
	if project, ok := root.(*PProject); ok {
		root = project.Input
	}
	if f, ok := root.(*PFuncScan); ok && len(f.Funcs) == 1 {
		return &f.Funcs[0]
	}
	return nil
}

// Outputs returns the OUT parameters in the result of a procedure.
func (f *PFunc) Outputs(result types.Datum) types.Row {
	if result.Family() == types.FamRecord && !f.Whole {
		return result.Record().Fields
	}
	return types.Row{result}
}

// ReadsPast reports whether the plan contains the result of a PastQuery. Such a plan is valid for one execution.
func (p *Physical) ReadsPast() bool {
	return slices.ContainsFunc(p.Relations, func(r catalog.Relation) bool {
		v, ok := r.(*catalog.Virtual)
		return ok && v.Stream != nil
	})
}
