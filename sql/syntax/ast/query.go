package ast

import "slices"

// Select is a complete query with all its clauses: SELECT, VALUES, TABLE or a set operation. It is a statement and also the
// content of a subquery.
type Select struct {
	Pos
	With    *With     `d:"1"` // nil if there is none
	Body    QueryBody `d:"2"`
	OrderBy []*SortBy `d:"3"`
	// Limit is nil for LIMIT ALL and without a LIMIT clause. It is a *Null for LIMIT NULL.
	Limit    Expr       `d:"4"`
	Offset   Expr       `d:"5"`
	WithTies bool       `d:"6"` // FETCH FIRST ... WITH TIES
	Locking  []*Locking `d:"7"`
	// Into is SELECT ... INTO table. It is only valid for the query of a statement.
	Into *Into `d:"8"`
	// AsOf is the time of AS OF SYSTEM TIME, or nil. It is only valid for the query of a statement.
	AsOf Expr `d:"9"`
}

// ModifiesData reports whether a WITH query of s is INSERT, UPDATE or DELETE.
func (s *Select) ModifiesData() bool {
	return s.With != nil && slices.ContainsFunc(s.With.CTEs, func(c *CTE) bool {
		_, reads := c.Statement.(*Select)
		return !reads
	})
}

// IsBare reports whether the query consists of its body alone. Every shortcut for simple queries must use this test, so that none ignores a clause.
func (s *Select) IsBare() bool {
	return s.With == nil && len(s.OrderBy) == 0 && s.Limit == nil && s.Offset == nil && len(s.Locking) == 0 && s.Into == nil && s.AsOf == nil
}

// SoleExpr returns e if the query is SELECT e, without any other clause. Otherwise it returns nil.
func (s *Select) SoleExpr() Expr {
	c, ok := s.Body.(*SelectCore)
	if !ok || !s.IsBare() || len(c.Targets) != 1 || c.Distinct || len(c.From) > 0 || c.Where != nil || len(c.GroupBy) > 0 || c.Having != nil || len(c.Windows) > 0 {
		return nil
	}
	return c.Targets[0].Expr
}

// Unwrapped removes the parentheses around a query, unless they contain clauses such as WITH or ORDER BY.
func Unwrapped(body QueryBody) QueryBody {
	for {
		q, ok := body.(*Select)
		if !ok || !q.IsBare() {
			return body
		}
		body = q.Body
	}
}

// Into is the target of SELECT INTO.
type Into struct {
	Pos
	Name        ObjectName  `d:"1"`
	Persistence Persistence `d:"2"`
}

// SelectCore is SELECT ... FROM ... WHERE ... GROUP BY ... HAVING ... WINDOW. TABLE t is SELECT * FROM t.
type SelectCore struct {
	Pos
	Distinct   bool        `d:"1"`
	DistinctOn []Expr      `d:"2"` // expressions of DISTINCT ON (...)
	Targets    []*Target   `d:"3"`
	From       []TableExpr `d:"4"`
	Where      Expr        `d:"5"`
	// GroupBy contains expressions and *GroupingSet. GroupDistinct is GROUP BY DISTINCT.
	GroupBy       []Expr    `d:"6"`
	GroupDistinct bool      `d:"7"`
	Having        Expr      `d:"8"`
	Windows       []*Window `d:"9"`
}

// Target is an item of a select list or of RETURNING. As is empty if there is no AS. The binder then derives a name from the
// expression.
type Target struct {
	Pos
	Expr Expr   `d:"1"` // may be *Star or *FieldStar
	As   string `d:"2"`
}

// GroupingKind is the kind of a GroupingSet.
type GroupingKind uint8

// The grouping constructs.
const (
	GroupingEmpty GroupingKind = iota // ()
	GroupingRollup
	GroupingCube
	GroupingSets
)

// GroupingSet is (), ROLLUP (...), CUBE (...) or GROUPING SETS (...) in GROUP BY. Items are expressions, or Rows for several
// columns together. GROUPING SETS may also contain GroupingSets.
type GroupingSet struct {
	Pos
	Kind  GroupingKind `d:"1"`
	Items []Expr       `d:"2"`
}

// SetOpKind is UNION, INTERSECT or EXCEPT.
type SetOpKind uint8

// The set operations.
const (
	Union SetOpKind = iota
	Intersect
	Except
)

// SetOp combines two queries. The structure of the tree reflects that INTERSECT has a higher precedence than UNION and EXCEPT.
type SetOp struct {
	Pos
	Kind  SetOpKind `d:"1"`
	All   bool      `d:"2"`
	Left  QueryBody `d:"3"`
	Right QueryBody `d:"4"`
}

// TableAs returns a SELECT INTO as the CREATE TABLE AS with the same meaning.
func (s *Select) TableAs() *CreateTableAs {
	query := *s
	query.Into = nil
	return &CreateTableAs{Pos: s.Into.Pos, Name: s.Into.Name, Persistence: s.Into.Persistence, Into: true, Query: &query}
}

// Values is VALUES (...), (...).
type Values struct {
	Pos
	Rows [][]Expr `d:"1"`
}

// With is the WITH clause.
type With struct {
	Pos
	Recursive bool   `d:"1"`
	CTEs      []*CTE `d:"2"`
}

// Materialize is the MATERIALIZED option of a WITH query.
type Materialize uint8

// The values of Materialize.
const (
	MaterializeDefault Materialize = iota
	MaterializeAlways
	MaterializeNever
)

// CTE is a WITH query: name (columns) AS [[NOT] MATERIALIZED] (statement). Statement is a *Select, *Insert, *Update or *Delete.
type CTE struct {
	Pos
	Name        string      `d:"1"`
	Columns     []Name      `d:"2"`
	Materialize Materialize `d:"3"`
	Statement   Statement   `d:"4"`
	Search      *Search     `d:"5"` // nil if there is none
	Cycle       *Cycle      `d:"6"` // nil if there is none
}

// Search is SEARCH DEPTH|BREADTH FIRST BY columns SET sequence.
type Search struct {
	Pos
	Breadth  bool   `d:"1"`
	Columns  []Name `d:"2"`
	Sequence string `d:"3"`
}

// Cycle is CYCLE columns SET mark [TO found DEFAULT other] USING path. Found and Other are nil if not given.
type Cycle struct {
	Pos
	Columns []Name `d:"1"`
	Mark    string `d:"2"`
	Path    string `d:"3"`
	Found   Expr   `d:"4"`
	Other   Expr   `d:"5"`
}

// LockStrength is the strength of a row lock.
type LockStrength uint8

// The strengths of row locks, the weakest first.
const (
	ForKeyShare LockStrength = iota + 1
	ForShare
	ForNoKeyUpdate
	ForUpdate
)

// String returns the locking clause.
func (s LockStrength) String() string {
	return [...]string{ForKeyShare: "FOR KEY SHARE", ForShare: "FOR SHARE", ForNoKeyUpdate: "FOR NO KEY UPDATE", ForUpdate: "FOR UPDATE"}[s]
}

// LockWait says what to do if another transaction has locked a row.
type LockWait uint8

// The values of LockWait.
const (
	LockBlock LockWait = iota
	LockSkipLocked
	LockNoWait
)

// Locking is FOR UPDATE | NO KEY UPDATE | SHARE | KEY SHARE [OF ...] [NOWAIT | SKIP LOCKED].
type Locking struct {
	Pos
	Strength LockStrength `d:"1"`
	Of       []ObjectName `d:"2"`
	Wait     LockWait     `d:"3"`
}

func (*Select) queryBodyNode()     {}
func (*SelectCore) queryBodyNode() {}
func (*SetOp) queryBodyNode()      {}
func (*Values) queryBodyNode()     {}
func (*GroupingSet) exprNode()     {}
