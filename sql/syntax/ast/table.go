package ast

// Persistence is the lifetime of a relation: permanent, unlogged or temporary.
type Persistence uint8

// The persistence kinds.
const (
	Permanent Persistence = iota
	Temporary
	Unlogged
)

// OnCommit is what happens to a temporary table at commit.
type OnCommit uint8

// The ON COMMIT actions.
const (
	OnCommitNone OnCommit = iota
	OnCommitPreserveRows
	OnCommitDeleteRows
	OnCommitDrop
)

// CreateTable is CREATE TABLE name (...).
type CreateTable struct {
	Pos
	Name        ObjectName
	IfNotExists bool
	Persistence Persistence
	// Elements are *ColumnDef, *TableConstraint and *LikeClause in the order of the source.
	Elements  []TableElement
	OfType    *TypeName // CREATE TABLE OF type
	Inherits  []ObjectName
	Partition *PartitionSpec  // PARTITION BY ...
	PartOf    *PartitionBound // PARTITION OF parent ...
	Using     string          // table access method
	With      []Option
	OnCommit  OnCommit
	Space     string // TABLESPACE
}

// CreateTableAs is CREATE TABLE name AS query. If Materialized is set, it is CREATE MATERIALIZED VIEW.
type CreateTableAs struct {
	Pos
	Name         ObjectName
	Materialized bool
	Into         bool // SELECT INTO
	IfNotExists  bool
	Persistence  Persistence
	Columns      []Name
	Using        string
	With         []Option
	OnCommit     OnCommit
	Space        string
	// Query is a *Select or an *Execute.
	Query  Statement
	NoData bool
}

// TableElement is an item between the parentheses of CREATE TABLE.
type TableElement interface {
	Node
	tableElementNode()
}

// ColumnDef is a column in CREATE TABLE or ALTER TABLE ADD COLUMN. In CREATE TABLE OF and PARTITION OF, the type is nil.
type ColumnDef struct {
	Pos
	Name        string
	Type        *TypeName
	Collation   ObjectName
	Storage     string
	Compression string
	Constraints []*ColumnConstraint
}

// ConstraintKind is the kind of a constraint.
type ConstraintKind uint8

// The kinds of constraints. ConstraintNull and those from ConstraintDefault to ConstraintIdentity are only valid for columns.
const (
	ConstraintNull ConstraintKind = iota
	ConstraintNotNull
	ConstraintDefault
	ConstraintGenerated // GENERATED ALWAYS AS (expr)
	ConstraintIdentity  // GENERATED ... AS IDENTITY
	ConstraintCheck
	ConstraintUnique
	ConstraintPrimaryKey
	ConstraintForeignKey
	ConstraintExclude
)

// Deferral holds the DEFERRABLE and INITIALLY clauses.
type Deferral struct {
	Deferrable    bool
	NotDeferrable bool // NOT DEFERRABLE is given
	Deferred      bool // INITIALLY DEFERRED
	Immediate     bool // INITIALLY IMMEDIATE is given
}

// ColumnConstraint is a constraint in the definition of a column.
type ColumnConstraint struct {
	Pos
	Name string // empty if it has no name
	Kind ConstraintKind
	// Expr is the expression of DEFAULT, GENERATED or CHECK.
	Expr Expr
	// Always distinguishes GENERATED ALWAYS AS IDENTITY from BY DEFAULT. Sequence has the options of the identity column's
	// sequence.
	Always           bool
	Virtual          bool // for GENERATED ALWAYS AS (expr) without STORED
	Sequence         []Option
	NoInherit        bool // for CHECK and NOT NULL
	NotEnforced      bool // for CHECK and REFERENCES
	NullsNotDistinct bool // for UNIQUE
	With             []Option
	Space            string
	References       *References
	Deferral         Deferral
}

// On returns the constraint as an element of CREATE TABLE, if it is in the definition of the given column.
func (c *ColumnConstraint) On(column string) *TableConstraint {
	return &TableConstraint{Pos: c.Pos, Name: c.Name, Kind: c.Kind, Columns: []Name{{Pos: c.Pos, Text: column}}, Expr: c.Expr,
		NullsNotDistinct: c.NullsNotDistinct, NoInherit: c.NoInherit, NotEnforced: c.NotEnforced, With: c.With, References: c.References, Deferral: c.Deferral}
}

// TableConstraint is a constraint that is a separate element of CREATE TABLE.
type TableConstraint struct {
	Pos
	Name    string
	Kind    ConstraintKind
	Columns []Name // for NOT NULL, UNIQUE, PRIMARY KEY and FOREIGN KEY
	// Period means that the last of Columns has WITHOUT OVERLAPS or PERIOD.
	Period           bool
	Include          []Name
	Expr             Expr // for CHECK
	NullsNotDistinct bool
	NoInherit        bool
	Inherit          bool // ALTER CONSTRAINT has INHERIT
	NotValid         bool
	NotEnforced      bool
	Enforced         bool   // ENFORCED is given
	UsingIndex       string // ADD CONSTRAINT ... UNIQUE USING INDEX name
	With             []Option
	Space            string
	References       *References
	Exclude          *Exclusion
	Deferral         Deferral
}

// Exclusion is EXCLUDE USING method (element WITH operator, ...) WHERE (...).
type Exclusion struct {
	Method    string
	Elems     []*IndexElem
	Operators []Operator
	Where     Expr
}

// RefAction is what a foreign key does when the referenced row changes.
type RefAction uint8

// The referential actions.
const (
	NoAction RefAction = iota
	Restrict
	Cascade
	SetNull
	SetDefault
)

// MatchKind is the MATCH clause of a foreign key.
type MatchKind uint8

// The kinds of match.
const (
	MatchSimple MatchKind = iota
	MatchFull
	MatchPartial
)

// References is REFERENCES table (columns) ...
type References struct {
	Pos
	Table    ObjectName
	Columns  []Name // empty means the primary key
	Period   bool   // the last of Columns has PERIOD
	Match    MatchKind
	OnUpdate RefAction
	OnDelete RefAction
	// OnDeleteColumns are the columns of SET NULL (columns) and SET DEFAULT (columns).
	OnDeleteColumns []Name
}

// LikeClause is LIKE table INCLUDING ... in CREATE TABLE.
type LikeClause struct {
	Pos
	Table ObjectName
	// Options are the options in order, such as "including all" or "excluding indexes".
	Options []string
}

// PartitionSpec is PARTITION BY strategy (keys).
type PartitionSpec struct {
	Pos
	Strategy string // range, list or hash
	Keys     []*IndexElem
}

// PartitionBound is PARTITION OF parent with FOR VALUES ... or DEFAULT.
type PartitionBound struct {
	Pos
	Parent  ObjectName
	Default bool
	In      []Expr
	From    []Expr
	To      []Expr
	Modulus int
	Remain  int
}

func (*ColumnDef) tableElementNode()       {}
func (*TableConstraint) tableElementNode() {}
func (*LikeClause) tableElementNode()      {}
