package ast

// Overriding is the OVERRIDING clause of INSERT.
type Overriding uint8

// The values of OVERRIDING.
const (
	OverridingNone Overriding = iota
	OverridingUser
	OverridingSystem
)

// Insert is INSERT INTO.
type Insert struct {
	Pos
	With  *With     `d:"1"`
	Table *TableRef `d:"2"`
	// Columns is empty if no list was given.
	Columns    []*InsertColumn `d:"3"`
	Overriding Overriding      `d:"4"`
	// Source is nil for DEFAULT VALUES. The rows of VALUES may contain *Default.
	Source     *Select       `d:"5"`
	OnConflict *OnConflict   `d:"6"`
	Returning  []*Target     `d:"7"`
	Versions   []*RowVersion `d:"8"`
}

// Values returns the VALUES list of the statement, or nil if it has another source.
func (s *Insert) Values() *Values {
	if s.Source == nil || !s.Source.IsBare() {
		return nil
	}
	v, _ := s.Source.Body.(*Values)
	return v
}

// InsertColumn is a column in INSERT's column list or on the left side of SET. Indirection is set for c.field and c[i].
type InsertColumn struct {
	Pos
	Name        string        `d:"1"`
	Indirection []Indirection `d:"2"`
}

// Indirection is .Field or, if Field is empty, [Index].
type Indirection struct {
	Field string `d:"1"`
	Index Index  `d:"2"`
	// Attribute identifies Field in a stored tree.
	Attribute *Attribute `d:"3"`
}

// OnConflict is the ON CONFLICT clause.
type OnConflict struct {
	Pos
	// The conflict target is a list of index columns or expressions with an optional predicate, the name of a constraint, or
	// empty.
	Elems      []*IndexElem `d:"1"`
	Where      Expr         `d:"2"`
	Constraint string       `d:"3"`
	// DoUpdate says that this is DO UPDATE rather than DO NOTHING.
	DoUpdate    bool          `d:"4"`
	Set         []*Assignment `d:"5"`
	UpdateWhere Expr          `d:"6"`
	// Index identifies the index of Constraint in a stored tree.
	Index OID `d:"7"`
}

// Assignment is column = value, or (columns) = value. The Value for several columns is a *Row, a *Subquery or another expression
// that returns a row. Value may be or contain *Default.
type Assignment struct {
	Pos
	Columns []*InsertColumn `d:"1"`
	Multi   bool            `d:"2"`
	Value   Expr            `d:"3"`
}

// Update is UPDATE.
type Update struct {
	Pos
	With      *With         `d:"1"`
	Table     *TableRef     `d:"2"`
	Set       []*Assignment `d:"3"`
	From      []TableExpr   `d:"4"`
	Where     Expr          `d:"5"` // may be *CurrentOf
	Returning []*Target     `d:"6"`
	Versions  []*RowVersion `d:"7"`
}

// Delete is DELETE FROM.
type Delete struct {
	Pos
	With      *With         `d:"1"`
	Table     *TableRef     `d:"2"`
	Using     []TableExpr   `d:"3"`
	Where     Expr          `d:"4"` // may be *CurrentOf
	Returning []*Target     `d:"5"`
	Versions  []*RowVersion `d:"6"`
}

// Merge is MERGE.
type Merge struct {
	Pos
	With      *With         `d:"1"`
	Table     *TableRef     `d:"2"`
	Source    TableExpr     `d:"3"`
	On        Expr          `d:"4"`
	Whens     []*MergeWhen  `d:"5"`
	Returning []*Target     `d:"6"`
	Versions  []*RowVersion `d:"7"`
}

// MergeWhen is a WHEN clause of MERGE.
type MergeWhen struct {
	Pos
	// Matched says that this is WHEN MATCHED rather than WHEN NOT MATCHED.
	Matched bool `d:"1"`
	// Cond is the condition after AND, or nil.
	Cond Expr `d:"2"`
	// Action is an *Insert, *Update or *Delete without a table. It is nil for DO NOTHING.
	Action Statement `d:"3"`
	// BySource says that this is WHEN NOT MATCHED BY SOURCE. Matched is then false.
	BySource bool `d:"4"`
}

// MergeAction is MERGE_ACTION().
type MergeAction struct{ Pos }

func (*MergeAction) exprNode() {}

// RowVersion is OLD AS name or NEW AS name in RETURNING WITH (...). A stored tree also lists the default names that it uses.
type RowVersion struct {
	Pos
	New bool `d:"1"`
	// Name is empty if RETURNING cannot refer to the row.
	Name string `d:"2"`
}

// DefaultName returns the name that the row has without an alias.
func (v *RowVersion) DefaultName() string {
	if v.New {
		return "new"
	}
	return "old"
}

// Renames reports whether the row has another name than the default.
func (v *RowVersion) Renames() bool { return v.Name != "" && v.Name != v.DefaultName() }

// ReturningOf points to the parts of the RETURNING clause of an INSERT, UPDATE, DELETE or MERGE. For other nodes, it points to empty
// lists.
func ReturningOf(node any) (list *[]*Target, versions *[]*RowVersion) {
	switch s := node.(type) {
	case *Insert:
		return &s.Returning, &s.Versions
	case *Update:
		return &s.Returning, &s.Versions
	case *Delete:
		return &s.Returning, &s.Versions
	case *Merge:
		return &s.Returning, &s.Versions
	}
	return new([]*Target), new([]*RowVersion)
}
