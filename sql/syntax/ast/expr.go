package ast

// ColumnRef is a name in an expression: column, table.column, schema.table.column or catalog.schema.table.column. The binder
// determines the meaning of the parts. The last one may be a field of a composite column.
type ColumnRef struct {
	Pos
	Parts []string `d:"1"`
	// Attribute identifies the last part in a stored tree, if it is a field of a parameter or of the row old or new.
	Attribute *Attribute `d:"2"`
}

// Star is * or parts.*. It occurs in select lists, in RETURNING, and as an argument for the whole row, as in f(t.*).
type Star struct {
	Pos
	Parts []string `d:"1"`
}

// Operator is the name of an operator. Only OPERATOR(schema.op) has a Schema.
type Operator struct {
	Schema string `d:"1"`
	Name   string `d:"2"`
	// OID is set only in stored trees. It identifies a user-defined operator, or the extension that provides the operator. It is 0
	// for a built-in operator, or storedtree.OfText.
	OID OID `d:"3"`
	// Stored says that the operator is part of a stored tree, so the search path does not apply.
	Stored bool
}

// Implied is part of the nodes that apply operators without naming them, such as BETWEEN.
type Implied struct {
	// Operators has the Operator.OID of each operator that the node of a stored tree applies, apart from the built-in ones.
	Operators []OID `d:"1"`
	// Stored says that the node is part of a stored tree. Apart from Operators, it then applies only built-in operators.
	Stored bool
}

// Implies returns i.
func (i *Implied) Implies() *Implied { return i }

// Implying is a node that contains an Implied.
type Implying interface{ Implies() *Implied }

// Unary is a prefix operator. Pos is the position of the operator.
type Unary struct {
	Pos
	Op Operator `d:"1"`
	X  Expr     `d:"2"`
}

// Binary is an infix operator other than AND, OR and those with their own node type. The name of the not-equal operator is always
// "<>". Pos is the position of the operator.
type Binary struct {
	Pos
	Op Operator `d:"1"`
	L  Expr     `d:"2"`
	R  Expr     `d:"3"`
}

// And is a conjunction of at least two expressions.
type And struct {
	Pos
	Args []Expr `d:"1"`
}

// Or is a disjunction of at least two expressions.
type Or struct {
	Pos
	Args []Expr `d:"1"`
}

// Not is NOT x.
type Not struct {
	Pos
	X Expr `d:"1"`
}

// IsNull is x IS [NOT] NULL.
type IsNull struct {
	Pos
	X   Expr `d:"1"`
	Not bool `d:"2"`
}

// TruthValue is the right side of an IsBool.
type TruthValue uint8

// The truth values of three-valued logic.
const (
	True TruthValue = iota
	False
	Unknown
)

// IsBool is x IS [NOT] TRUE, FALSE or UNKNOWN.
type IsBool struct {
	Pos
	X     Expr       `d:"1"`
	Value TruthValue `d:"2"`
	Not   bool       `d:"3"`
}

// IsDistinct is l IS [NOT] DISTINCT FROM r.
type IsDistinct struct {
	Pos
	L       Expr `d:"1"`
	R       Expr `d:"2"`
	Not     bool `d:"3"`
	Implied `d:"4"`
}

// Between is x [NOT] BETWEEN [SYMMETRIC] low AND high.
type Between struct {
	Pos
	X         Expr `d:"1"`
	Low       Expr `d:"2"`
	High      Expr `d:"3"`
	Not       bool `d:"4"`
	Symmetric bool `d:"5"`
	// OpPos is the position of [NOT] BETWEEN.
	OpPos   Pos
	Implied `d:"6"`
}

// In is x [NOT] IN (list) or x [NOT] IN (query). Exactly one of List and Query is set.
type In struct {
	Pos
	X     Expr    `d:"1"`
	List  []Expr  `d:"2"`
	Query *Select `d:"3"`
	Not   bool    `d:"4"`
	// OpPos is the position of [NOT] IN. It is only set for a query.
	OpPos   Pos
	Implied `d:"6"`
}

// LikeKind is the kind of a pattern.
type LikeKind uint8

// The pattern operators.
const (
	Like LikeKind = iota
	ILike
	SimilarTo
)

// Match is x [NOT] LIKE, ILIKE or SIMILAR TO pattern [ESCAPE escape].
type Match struct {
	Pos
	Kind    LikeKind `d:"1"`
	X       Expr     `d:"2"`
	Pattern Expr     `d:"3"`
	Escape  Expr     `d:"4"` // nil if there is none
	Not     bool     `d:"5"`
	Implied `d:"6"`
}

// Quantified is x op ANY (...) or, if All is set, x op ALL (...). SOME means ANY. Exactly one of Array and Query is set. For LIKE
// the operator is "~~", for NOT LIKE "!~~", for ILIKE "~~*", and for NOT ILIKE "!~~*".
type Quantified struct {
	Pos
	Op    Operator `d:"1"`
	All   bool     `d:"2"`
	X     Expr     `d:"3"`
	Array Expr     `d:"4"`
	Query *Select  `d:"5"`
}

// When is one branch of a CASE.
type When struct {
	Pos
	Cond   Expr `d:"1"`
	Result Expr `d:"2"`
}

// Case is CASE [operand] WHEN ... [ELSE ...] END.
type Case struct {
	Pos
	Operand Expr   `d:"1"` // nil for a searched CASE
	Whens   []When `d:"2"`
	Else    Expr   `d:"3"` // nil if there is none
	Implied `d:"4"`
}

// Coalesce is COALESCE(...).
type Coalesce struct {
	Pos
	Args []Expr `d:"1"`
}

// NullIf is NULLIF(l, r).
type NullIf struct {
	Pos
	L       Expr `d:"1"`
	R       Expr `d:"2"`
	Implied `d:"3"`
}

// MinMax is GREATEST(...) or LEAST(...).
type MinMax struct {
	Pos
	Least bool   `d:"1"`
	Args  []Expr `d:"2"`
}

// Grouping is GROUPING(...), which identifies the grouping set of a row.
type Grouping struct {
	Pos
	Args []Expr `d:"1"`
}

// Cast is CAST(x AS type) or x::type. If Literal is set, it is type 'string'.
type Cast struct {
	Pos
	X       Expr      `d:"1"`
	Type    *TypeName `d:"2"`
	Literal bool      `d:"3"`
	// Method says how a user-defined cast in a stored tree converts the value (pg_cast.castmethod), and OID identifies its function.
	// The tree does not refer to the cast, which can be dropped. Builtin is set if a stored tree has a built-in cast.
	OID     OID  `d:"4"`
	Method  byte `d:"5"`
	Builtin bool
}

// Collate is x COLLATE collation.
type Collate struct {
	Pos
	X         Expr       `d:"1"`
	Collation ObjectName `d:"2"`
	// OID identifies a user-defined collation in a stored tree.
	OID OID `d:"3"`
}

// Index is one bracket of a Subscript: [Upper] or, if Slice is set, [Lower:Upper]. A missing bound of a slice is nil.
type Index struct {
	Lower Expr `d:"1"`
	Upper Expr `d:"2"`
	Slice bool `d:"3"`
}

// Subscript is x[i], x[i][j], x[i:j].
type Subscript struct {
	Pos
	X       Expr    `d:"1"`
	Indexes []Index `d:"2"`
}

// Field is (x).name.
type Field struct {
	Pos
	X    Expr   `d:"1"`
	Name string `d:"2"`
	// Attribute replaces Name in a stored tree, unless X is an anonymous record.
	Attribute *Attribute `d:"3"`
}

// FieldStar is (x).*, the expansion of a composite value.
type FieldStar struct {
	Pos
	X Expr `d:"1"`
}

// Subquery is a query in parentheses used as a value.
type Subquery struct {
	Pos
	Query *Select `d:"1"`
}

// Exists is EXISTS (query).
type Exists struct {
	Pos
	Query *Select `d:"1"`
}

// Array is ARRAY[...]. The elements of a multidimensional array are also Arrays.
type Array struct {
	Pos
	Elems []Expr `d:"1"`
}

// ArrayQuery is ARRAY(query).
type ArrayQuery struct {
	Pos
	Query *Select `d:"1"`
}

// Row is ROW(...) or, if Explicit is not set, (a, b, ...).
type Row struct {
	Pos
	Elems    []Expr `d:"1"`
	Explicit bool   `d:"2"`
	// Source identifies the field of each element in a stored tree, if the row is converted to a composite type.
	Source *Source `d:"3"`
}

// SessionValueKind identifies a function that is called without parentheses.
type SessionValueKind uint8

// The functions that are called without parentheses.
const (
	CurrentDate SessionValueKind = iota
	CurrentTime
	CurrentTimestamp
	LocalTime
	LocalTimestamp
	CurrentRole
	CurrentUser
	SessionUser
	User
	CurrentCatalog
	CurrentSchema
	SystemUser
)

var sessionValueNames = [...]string{
	CurrentDate: "current_date", CurrentTime: "current_time", CurrentTimestamp: "current_timestamp",
	LocalTime: "localtime", LocalTimestamp: "localtimestamp", CurrentRole: "current_role",
	CurrentUser: "current_user", SessionUser: "session_user", User: "user",
	CurrentCatalog: "current_catalog", CurrentSchema: "current_schema", SystemUser: "system_user",
}

// String returns the keyword in lower case. It is also the name of the output column.
func (k SessionValueKind) String() string { return sessionValueNames[k] }

// SessionValue is CURRENT_DATE, CURRENT_USER or a similar function.
type SessionValue struct {
	Pos
	Kind      SessionValueKind `d:"1"`
	Precision int              `d:"2"` // precision of a time function, or -1
}

// CurrentOf is WHERE CURRENT OF cursor.
type CurrentOf struct {
	Pos
	Cursor string `d:"1"`
}

func (*ColumnRef) exprNode()    {}
func (*Star) exprNode()         {}
func (*Unary) exprNode()        {}
func (*Binary) exprNode()       {}
func (*And) exprNode()          {}
func (*Or) exprNode()           {}
func (*Not) exprNode()          {}
func (*IsNull) exprNode()       {}
func (*IsBool) exprNode()       {}
func (*IsDistinct) exprNode()   {}
func (*Between) exprNode()      {}
func (*In) exprNode()           {}
func (*Match) exprNode()        {}
func (*Quantified) exprNode()   {}
func (*Case) exprNode()         {}
func (*Coalesce) exprNode()     {}
func (*NullIf) exprNode()       {}
func (*MinMax) exprNode()       {}
func (*Grouping) exprNode()     {}
func (*Cast) exprNode()         {}
func (*Collate) exprNode()      {}
func (*Subscript) exprNode()    {}
func (*Field) exprNode()        {}
func (*FieldStar) exprNode()    {}
func (*Subquery) exprNode()     {}
func (*Exists) exprNode()       {}
func (*Array) exprNode()        {}
func (*ArrayQuery) exprNode()   {}
func (*Row) exprNode()          {}
func (*SessionValue) exprNode() {}
func (*CurrentOf) exprNode()    {}

// IsUnnest reports whether the call is the UNNEST of the SQL standard, which takes several arrays in FROM.
func (e *FuncCall) IsUnnest() bool {
	return e.Name.Name == "unnest" && (e.Name.Schema == "" || e.Name.Schema == "pg_catalog")
}
