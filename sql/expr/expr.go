package expr

import (
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// Expr is a typed scalar expression.
type Expr interface {
	// Type returns the type of the result. It is unknown only during binding, for literals, NULLs and parameters without a type.
	Type() *types.T
	// Eval computes the value for a row. Byte contents of the result may alias the row.
	Eval(ec *EvalContext, row types.Row) (types.Datum, error)
	// EvalBatch computes the value for each selected row of a batch. out gets in.N values, of which only the selected ones are
	// defined. Their contents may alias the batch.
	EvalBatch(ec *EvalContext, in *types.Batch, out *types.Vec) error
	// Children returns the direct subexpressions. The caller must not change the slice.
	Children() []Expr
	// WithChildren returns a copy of the node with other subexpressions, which are in the order of Children.
	WithChildren(children []Expr) Expr
	// OwnTraits returns the traits of the node without those of its children. TraitsOf and Has look at the whole tree.
	OwnTraits() Traits
	// WriteOwnKey writes the kind of the node, and all that distinguishes it from another one with the same children. See Key.
	WriteOwnKey(b *strings.Builder)
	// Format returns the text for EXPLAIN.
	Format(p Printer) string
}

// Const is a literal.
type Const struct {
	T     *types.T
	Value types.Datum
	// Pos is 1 + the byte offset of a literal in the statement's text, or 0 if unknown. It is set for literals of unknown type,
	// and errors of the input function refer to it.
	Pos int
	// If Converted is not nil and Coerce converts this literal from the unknown type, Coerce also stores the new constant in
	// *Converted. The type modifier has not been applied to this constant. A definition keeps it, even if it is a time
	// such as 'now'.
	Converted *Const
	// madeBy is the operation that Fold has replaced by this value, if the value is large.
	madeBy Expr
}

// NewConst returns a literal. The type of a string literal without a type is types.Unknown.
func NewConst(t *types.T, v types.Datum) *Const { return &Const{T: t, Value: v} }

// NewNull returns the untyped NULL.
func NewNull() *Const { return &Const{T: types.Unknown} }

// ColumnRef is a column of the input row.
type ColumnRef struct {
	Ordinal int
	T       *types.T
	Name    string // for messages and deparsing, perhaps qualified
}

// OuterRef is a column of a row of an enclosing query.
type OuterRef struct {
	Level   int // 1 is the nearest enclosing query
	Ordinal int
	T       *types.T
	Name    string
}

// ParamTypes collects the types of a statement's parameters during binding. The first use of a parameter determines its type.
type ParamTypes struct {
	Types []*types.T // type of $N at N-1; nil or Unknown if not known yet
}

// Param is the parameter $N.
type Param struct {
	N     int // from 1
	Types *ParamTypes
	// Literal says that the parameter stands for a quoted literal. As with the literal, each use needs its own conversion.
	Literal bool
}

// QuotedLiteral is the declared type of a parameter that stands for a quoted literal.
var QuotedLiteral = func() *types.T { t := *types.Unknown; return &t }()

// Call is a call of a function or operator with a resolved implementation.
type Call struct {
	Fn   *Function
	Op   *Operator // set if written as an operator
	Args []Expr    // converted; variadic arguments are separate unless Variadic is set
	T    *types.T
	// Variadic says that the last argument was written as VARIADIC array.
	Variadic bool
	// Omitted has the positions of the arguments that are defaults of a user-defined function. Their collations do not count.
	Omitted []int
	// Collation is the collation of the texts in the body of a user-defined function, or 0 for that of their types.
	Collation types.OID
	large     bool // the value is too large for a plan, so Fold skips the call
}

// BoolOp is AND, OR or NOT in three-valued logic.
type BoolOp struct {
	Op   BoolOpKind
	Args []Expr
}

// BoolOpKind names a BoolOp.
type BoolOpKind uint8

// The kinds of BoolOp.
const (
	And BoolOpKind = iota
	Or
	Not
)

// Cast converts its argument. Implicit marks casts that the user has not written. If Collation is set, the node is a COLLATE
// clause, which does not change the value. The binder removes these nodes.
type Cast struct {
	Arg      Expr
	T        *types.T
	Implicit bool
	// Collation is the OID of the collation in a COLLATE clause.
	Collation types.OID
	// Column is set if Arg computes a virtual column. The binder removes these nodes, too.
	Column   *ColumnRef
	fn       types.CastFunc // nil if only the type changes
	explicit bool
	large    bool // as in Call
	// Pos is the position of a COLLATE clause plus one, or 0 if it is unknown.
	Pos int32
}

// Case is CASE. The operand of a simple CASE is evaluated once. Its conditions compare a CaseOperand.
type Case struct {
	Operand Expr // nil for a searched CASE
	Whens   []When
	Else    Expr // nil for NULL
	T       *types.T
}

// When is one branch of a Case.
type When struct{ Cond, Result Expr }

// CaseOperand stands for the operand of the simple CASE whose condition is being evaluated. It occurs only as the left operand of
// such a condition, possibly within a cast.
type CaseOperand struct{ T *types.T }

// Coalesce returns the first argument that is not NULL.
type Coalesce struct {
	Args []Expr
	T    *types.T
}

// MinMax is GREATEST or LEAST, which ignore NULLs.
type MinMax struct {
	Args     []Expr
	Greatest bool
	T        *types.T
}

// NullIf is NULLIF(a, b).
type NullIf struct {
	Eq *Call // the comparison a = b with converted arguments
	// Test replaces the operator of Eq if a collation decides on equality. $1 and $2 are the values of the arguments.
	Test Expr
}

// IsNull is IS [NOT] NULL. For a row, the condition must hold for every field.
type IsNull struct {
	Arg Expr
	Not bool
}

// IsTruth is IS [NOT] TRUE, FALSE or UNKNOWN.
type IsTruth struct {
	Arg  Expr
	Want Truth
	Not  bool
}

// Truth is the truth value for which IsTruth tests.
type Truth uint8

// The truth values.
const (
	IsTrue Truth = iota
	IsFalse
	IsUnknown
)

// IsDistinct is IS [NOT] DISTINCT FROM.
type IsDistinct struct {
	Eq  *Call // the comparison a = b with converted arguments
	Not bool
}

// InList is arg [NOT] IN (constants). Long lists use a hash table.
type InList struct {
	Arg  Expr
	List []types.Datum // without NULLs
	// HasNull says that the list contained a NULL. If no value matches, the result is then NULL instead of false.
	HasNull bool
	Not     bool
	ElemT   *types.T
	set     valueSet
}

// ScalarArray is left op ANY (array) or left op ALL (array).
type ScalarArray struct {
	Left, Right Expr // converted to the operator's left type and to an array of its right type
	Op          *Operator
	All         bool
	Collation   types.OID // as in Call
}

// ArrayExpr is ARRAY[...]. If Nested is set, the elements are arrays with one dimension less.
type ArrayExpr struct {
	Elems  []Expr
	T      *types.T
	Nested bool
}

// RowExpr is ROW(...), or a reference to a whole row.
type RowExpr struct {
	Fields []Expr
	T      *types.T
	// Converted is the composite type to which Coerce has converted the row, or nil. Stored expressions need it.
	Converted *types.T
	// WholeRow means that the expression refers to the whole row of an item in FROM, and is not ROW(...).
	WholeRow bool
	// Cast means that the statement has cast ROW(...) to record. An operator then compares it as one value.
	Cast bool
}

// Subscript is an array element or slice, a jsonb member, or a part of an extension's value.
type Subscript struct {
	Arg   Expr
	Index []SubscriptIndex
	T     *types.T
}

// SubscriptIndex is one [i] or [lo:hi]. An omitted bound is nil.
type SubscriptIndex struct {
	Lower, Upper Expr // only Upper is set for [i]
	// Slice means that the index was written with a colon. NewSubscript moves this flag to Open. It then sets Slice for all
	// indexes if at least one has a colon, because the result is a slice.
	Slice, Open bool
}

// FieldSelect is (record).field.
type FieldSelect struct {
	Arg   Expr
	Index int
	T     *types.T
	Name  string
}

// SubqueryKind says how the rows of a subquery become a value.
type SubqueryKind uint8

// The kinds of subqueries.
const (
	SubScalar SubqueryKind = iota // the value of the only row, or NULL if there is no row
	SubExists                     // whether there is a row
	SubAny                        // whether Test holds for any row
	SubAll                        // whether Test holds for all rows
	SubArray                      // ARRAY(subquery)
	SubRow                        // the only row, as a record
)

// Plan is the query of a Subquery. Package plan implements it.
type Plan interface {
	// Traits returns the traits of all that the query evaluates.
	Traits() Traits
}

// Subquery is a query inside an expression. The planner sets Plan, and the executor runs it through EvalContext.Subqueries.
type Subquery struct {
	Kind SubqueryKind
	Plan Plan
	T    *types.T
	// Left has the values that SubAny and SubAll compare. Test is evaluated on a row that consists of these values and the
	// columns of the subquery.
	Left []Expr
	Test Expr
	// Correlated says that the plan refers to the outer row. Otherwise the executor may cache the result.
	Correlated bool
	// ID identifies the subquery within a logical plan, where its copies keep the ID. In a physical plan, it identifies Plan and its
	// state in the executor.
	ID int
}
