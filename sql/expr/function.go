package expr

import (
	"maps"
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Volatility says for how long a function returns the same result for the same arguments.
type Volatility uint8

// The volatility classes of PostgreSQL.
const (
	Immutable Volatility = iota // always the same; can be evaluated during planning
	Stable                      // the same within a statement
	Volatile                    // may change with each call
)

// FunctionKind distinguishes scalar functions, aggregates, window functions and set-returning functions.
type FunctionKind uint8

// The kinds of functions.
const (
	ScalarFunction FunctionKind = iota
	SetFunction                 // returns rows
	AggregateFunction
	WindowFunction
)

// Variants are the functions that the binder calls in the place of a function in some contexts.
type Variants struct {
	// Identity is set only for nextval. It is the variant for defaults of identity columns, which needs no privilege on the
	// sequence. It cannot be called by name.
	Identity *Function
	// of has the variants that With has added. In such a variant, general is the original function.
	of      [variantCount]*Function
	general *Function
}

// Function is one overload of a function. It is immutable, so plans can share it.
type Function struct {
	OID      types.OID // OID in pg_proc, 0 if there is none
	Schema   types.OID // the schema of a user-defined function
	Name     string
	Kind     FunctionKind
	Args     []*types.T // declared types, which may be polymorphic or "any"
	Variadic bool       // the last parameter is an array (or "any") that takes any number of values
	ArgNames []string   // for named notation; may be nil
	// Defaults are the values of the last parameters. For a user-defined function only their number counts (CallOptions.Default).
	Defaults []types.Datum
	// Extension is the extension to which the function belongs. It is empty for most functions.
	Extension string
	// AsksSession says that the session computes the function. See Sequences and SystemFunc.
	AsksSession bool
	// RunsQueries says that the function calls EvalContext.Query. Such a function must also set AsksSession.
	RunsQueries bool
	// Symbol is the name under which CREATE FUNCTION ... LANGUAGE c finds a function of an extension. A set-returning function with
	// a Symbol must accept any columns in Call.T, and must compute all rows before it returns.
	Symbol   string
	Variants Variants
	// Routine is the descriptor of a user-defined function. It is nil for built-in functions.
	Routine    any
	Ret        *types.T      // declared result type
	RetFields  []types.Field // columns of a function with OUT parameters
	NotStrict  bool          // called for NULL arguments as well
	Volatility Volatility
	// NoSideEffects marks a volatile function that changes nothing, such as random.
	NoSideEffects bool
	// Calls has further traits of each call, such as those of the functions of a user-defined aggregate.
	Calls Traits
	// Cost is the time of a call in units of a simple operator, as in pg_proc.procost. It is 0 if the planner may ignore it.
	Cost float64
	Properties

	// Exactly one of the implementations of a scalar function is set. Unless NotStrict is set, no argument is NULL.
	Fn1 func(ec *EvalContext, a types.Datum) (types.Datum, error)
	Fn2 func(ec *EvalContext, a, b types.Datum) (types.Datum, error)
	FnN func(ec *EvalContext, c *Call, args []types.Datum) (types.Datum, error)
	// Batch is an optional kernel that processes vectors.
	Batch BatchFn
	// Set starts a set-returning function.
	Set func(ec *EvalContext, c *Call, args []types.Datum) (SetIter, error)
	// SetOfValues says that the rows of Set have one column even if the result is a record, as for unnest. For other functions,
	// the columns are the fields of the record.
	SetOfValues bool
	// Agg returns the states of an aggregate for the resolved call.
	Agg func(c *Call) AggState
	// MovingAgg is like Agg but returns a MovingState. It is nil unless a user has defined functions for moving frames.
	MovingAgg func(c *Call) AggState
	// Window returns the evaluator of a window function.
	Window func(c *Call) WindowEval
}

// BatchFn computes out[i] for each selected row i. The selected rows are sel, or 0..n-1 if sel is nil. out has the result type
// and n values. If the function is strict, out is already NULL for rows with a NULL argument, and a kernel that can fail must
// skip these rows. Constant arguments are vectors with Const set.
type BatchFn func(ec *EvalContext, args []*types.Vec, sel []uint16, n int, out *types.Vec) error

// CompareOp is a comparison operator in terms of the order of types.Compare.
type CompareOp uint8

// The comparison operators. CmpNone marks all other operators.
const (
	CmpNone CompareOp = iota
	CmpEQ
	CmpNE
	CmpLT
	CmpLE
	CmpGT
	CmpGE
)

// Commuted returns the operator for exchanged operands.
func (op CompareOp) Commuted() CompareOp {
	return [...]CompareOp{CmpNone, CmpEQ, CmpNE, CmpGT, CmpGE, CmpLT, CmpLE}[op]
}

// Negated returns the operator that is true where op is false.
func (op CompareOp) Negated() CompareOp {
	return [...]CompareOp{CmpNone, CmpNE, CmpEQ, CmpGE, CmpGT, CmpLE, CmpLT}[op]
}

// String returns the operator's name.
func (op CompareOp) String() string {
	return [...]string{"?", "=", "<>", "<", "<=", ">", ">="}[op]
}

// Holds reports whether the operator is true for a result of types.Compare.
func (op CompareOp) Holds(cmp int) bool {
	switch op {
	case CmpEQ:
		return cmp == 0
	case CmpNE:
		return cmp != 0
	case CmpLT:
		return cmp < 0
	case CmpLE:
		return cmp <= 0
	case CmpGT:
		return cmp > 0
	case CmpGE:
		return cmp >= 0
	}
	return false
}

// Operator is one overload of an operator.
type Operator struct {
	OID   types.OID
	Name  string
	Left  *types.T // nil for a prefix operator
	Right *types.T
	Fn    *Function
	// Compare is set for the operators of a type's sort order. For these, both operands have the same Family, and the result is
	// Compare.Holds(types.Compare(l, r)).
	Compare CompareOp
	// Commutator is the name of the operator for exchanged operands, and Negator that of the opposite operator. They are empty if
	// there is none, or if the planner does not need it.
	Commutator, Negator string
	// SearchArg is set if a search in an inverted index needs more than the other operand, such as a setting. It computes the
	// argument of the search from this operand.
	SearchArg *Function
	// UserDefined is set if CREATE OPERATOR has made the operator. The optimizer must not infer its meaning from its name.
	UserDefined bool
}

// SetIter iterates over the rows of a set-returning function.
type SetIter interface {
	// Next returns the next row. At the end, ok is false. The row is valid until the next call. If a function returns scalars,
	// its rows have one column.
	Next() (row types.Row, ok bool, err error)
}

// AggState holds the states of one aggregate call for all groups of an operator, so that one call updates many groups for a
// batch. Groups have consecutive numbers from 0. An AggState belongs to one goroutine. It copies the values that it keeps.
type AggState interface {
	// Grow makes room for groups 0..n-1. New groups are empty.
	Grow(n int)
	// Add adds one row to a group.
	Add(ec *EvalContext, group int, args []types.Datum) error
	// AddBatch adds the selected rows. groups[i] is the group of the row at position i of the columns, whether it is selected or
	// not. If groups is nil, all rows belong to group 0.
	AddBatch(ec *EvalContext, groups []uint32, args []*types.Vec, sel []uint16, n int) error
	// Result returns the aggregate of a group. For window frames, more rows may be added afterwards.
	Result(ec *EvalContext, group int) (types.Datum, error)
	// AppendPartial appends the state of a group in a format that MergePartial reads in another process. If the aggregate has no
	// such format, ok is false.
	AppendPartial(dst []byte, group int) (_ []byte, ok bool)
	// MergePartial adds a partial state to a group and returns the bytes after it.
	MergePartial(ec *EvalContext, group int, src []byte) (rest []byte, err error)
	// Reset empties a group.
	Reset(group int)
	// Size returns the memory of all states in bytes.
	Size() int64
}

// CountedState is an AggState that needs little memory if it knows the size of a group in advance.
type CountedState interface {
	AggState
	// Expect says that an empty group will get n rows whose last argument is not NULL.
	Expect(group, n int)
}

// MovingState is an AggState that can follow the start of a window frame.
type MovingState interface {
	AggState
	// Remove removes the oldest row of a group. If ok is false, the caller must compute the group again.
	Remove(ec *EvalContext, group int, args []types.Datum) (ok bool, err error)
}

// WindowFrame gives a window function access to its partition. Rows are numbered from 0 in the order of the window.
type WindowFrame interface {
	// Rows returns the number of rows in the partition. It must read all of them (see Properties.ReadsPartition).
	Rows() int
	// Has reports whether the partition has a row with this number.
	Has(row int64) bool
	// Row returns the number of the current row.
	Row() int
	// Arg evaluates an argument for a row of the partition.
	Arg(ec *EvalContext, arg, row int) (types.Datum, error)
	// Peers returns the range of the current row's peers: the first one, and the row after the last one.
	Peers() (start, end int)
	// FrameLen returns the number of rows in the current frame, without excluded rows.
	FrameLen() int
	// FrameRow returns the number of the i-th row of the current frame.
	FrameRow(i int) int
}

// WindowEval computes a window function for the rows of a partition in order.
type WindowEval interface {
	// Begin starts a partition.
	Begin()
	// Eval returns the value for the current row of f.
	Eval(ec *EvalContext, f WindowFrame) (types.Datum, error)
}

// Registry finds functions and operators by name and argument types. It is immutable after its creation.
type Registry struct {
	functions map[string][]*Function
	operators map[string][]*Operator
	byOID     map[types.OID]*Function
	// Extensions has the functions and operators of each extension by its name. Callers search them as well if the database has
	// the extension.
	Extensions map[string]*Registry
	// syntax has the functions of WithSyntax.
	syntax map[syntaxKey]*Function
	// user is the argument of WithUserOperators, or nil.
	user func(name string, left, right *types.T) (*Operator, error)
}

// WithUserOperators returns a registry that calls find before it resolves a binary operator. find returns nil for built-in operators.
func (r *Registry) WithUserOperators(find func(name string, left, right *types.T) (*Operator, error)) *Registry {
	with := *r
	with.user = find
	return &with
}

func (r *Registry) userOperator(name string, left, right *types.T) (*Operator, error) {
	if r.user == nil {
		return nil, nil
	}
	return r.user(name, left, right)
}

type syntaxKey struct {
	name       string
	volatility Volatility
}

// WithSyntax returns a registry that also has functions for special syntax. These have no signature, cannot be called by name, and
// are not sent to other nodes. Each is either immutable or stable, depending on its arguments.
func (r *Registry) WithSyntax(functions []*Function) *Registry {
	with := *r
	with.syntax = map[syntaxKey]*Function{}
	maps.Copy(with.syntax, r.syntax)
	for _, f := range functions {
		for _, v := range []Volatility{Immutable, Stable} {
			variant := *f
			variant.Volatility = v
			with.syntax[syntaxKey{f.Name, v}] = &variant
		}
	}
	return &with
}

// Syntax returns a call of a function that was passed to WithSyntax. The arguments must determine the type of the result, because
// calls with equal arguments count as equal.
func (r *Registry) Syntax(name string, v Volatility, result *types.T, args ...Expr) *Call {
	return &Call{Fn: r.syntax[syntaxKey{name, v}], Args: args, T: result}
}

// NewRegistry returns a registry of the given functions and operators.
func NewRegistry(functions []*Function, operators []*Operator) *Registry {
	r := &Registry{functions: make(map[string][]*Function, len(functions)), operators: map[string][]*Operator{},
		byOID: make(map[types.OID]*Function, len(functions))}
	r.add(functions, operators)
	return r
}

// Extend returns a copy of r with additional functions and operators.
func (r *Registry) Extend(functions []*Function, operators []*Operator) *Registry {
	more := r.clone()
	more.add(functions, operators)
	return more
}

func (r *Registry) clone() *Registry {
	c := &Registry{functions: maps.Clone(r.functions), operators: maps.Clone(r.operators), byOID: maps.Clone(r.byOID),
		Extensions: maps.Clone(r.Extensions), syntax: r.syntax}
	for name, part := range c.Extensions {
		c.Extensions[name] = part.clone()
	}
	return c
}

// add adds functions and operators. It copies a list of overloads before it appends, because clones share these lists.
func (r *Registry) add(functions []*Function, operators []*Operator) {
	for _, f := range functions {
		of := r.part(f.Extension)
		of.functions[f.Name] = append(slices.Clip(of.functions[f.Name]), f)
		if f.OID != 0 {
			r.byOID[f.OID] = f
		}
	}
	for _, o := range operators {
		of := r.part(o.Fn.Extension)
		of.operators[o.Name] = append(slices.Clip(of.operators[o.Name]), o)
	}
}

// overloads returns the overloads of an operator. left is nil for a prefix operator.
//
// If an operand has the type of an extension, some operators of this extension are included regardless of the search path. These
// are the comparisons, and all operators of string types. For these, the binder checks the search path first.
func (r *Registry) overloads(name string, left, right *types.T) []*Operator {
	all := r.operators[name]
	var added *Registry
	for _, t := range [...]*types.T{left, right} {
		if t == nil || t.Category != types.CatString && !isComparison(name) {
			continue
		}
		if part := r.Extensions[types.OfExtension(t.Basic())]; part != nil && part != added {
			all, added = append(slices.Clip(all), part.operators[name]...), part
		}
	}
	return all
}

func isComparison(name string) bool {
	return slices.Contains([]string{"=", "<>", "<", "<=", ">", ">="}, name)
}

// part returns the registry of an extension, or r if extension is empty.
func (r *Registry) part(extension string) *Registry {
	if extension == "" {
		return r
	}
	if r.Extensions == nil {
		r.Extensions = map[string]*Registry{}
	}
	if r.Extensions[extension] == nil {
		r.Extensions[extension] = NewRegistry(nil, nil)
	}
	return r.Extensions[extension]
}

// CallRoutine implements the scalar user-defined functions.
func CallRoutine(ec *EvalContext, c *Call, args []types.Datum) (types.Datum, error) {
	if ec.Routines == nil {
		return types.Null, sqlstate.Unsupported("a call of function %s here", c.Fn.Name)
	}
	return ec.Routines.CallRoutine(ec, c, args)
}

// CallRoutineSet implements the user-defined functions that return a set.
func CallRoutineSet(ec *EvalContext, c *Call, args []types.Datum) (SetIter, error) {
	if ec.Routines == nil {
		return nil, sqlstate.Unsupported("a call of function %s here", c.Fn.Name)
	}
	return ec.Routines.CallRoutineSet(ec, c, args)
}

// CallInternal makes fn, a function in the language internal, call a built-in function. source is the name of the built-in function.
// It returns an error if the kinds or the types of the two functions differ.
func (r *Registry) CallInternal(fn *Function, id types.OID, source string) error {
	return fn.aliasOf(r.byOID[id], source)
}

// aliasOf makes fn call target. It returns an error if target is nil, or has another kind or other types. source is the name of
// target in the error.
func (fn *Function) aliasOf(target *Function, source string) error {
	if target == nil || target.Kind != fn.Kind || target.Kind == SetFunction || target.Kind == AggregateFunction || target.Variadic ||
		!sameValues(fn.Ret, target.Ret) || !slices.EqualFunc(fn.Args, target.Args, sameValues) {
		return sqlstate.Unsupported("a call of internal function %s with these types", source)
	}
	fn.Fn1, fn.Fn2, fn.FnN, fn.Window = target.Fn1, target.Fn2, target.FnN, target.Window
	fn.NotStrict = target.NotStrict && (fn.NotStrict || target.Kind == WindowFunction) // others expect no NULL
	return nil
}

// sameValues reports whether each value of one type is a valid value of the other one without a conversion.
func sameValues(a, b *types.T) bool {
	a, b = a.Form(), b.Form()
	switch {
	case a.OID == b.OID:
		return true
	case a.Family != b.Family || a.Kind != 'b' || b.Kind != 'b' || a.Len != b.Len:
		return false
	}
	return a.Family == types.FamInt || a.Category == b.Category && (a.Category == types.CatString || a.Category == types.CatBitString || a.Category == types.CatNetwork)
}

// Functions returns the overloads of a name.
func (r *Registry) Functions(name string) []*Function { return r.functions[name] }

// Operators returns the overloads of an operator.
func (r *Registry) Operators(name string) []*Operator { return r.operators[name] }

// FunctionByOID returns the function of PostgreSQL or of an extension that has this OID, or nil if there is none.
func (r *Registry) FunctionByOID(oid types.OID) *Function { return r.byOID[oid] }

// EachFunction calls fn for every overload, in no particular order.
func (r *Registry) EachFunction(fn func(*Function)) {
	for _, fs := range r.functions {
		for _, f := range fs {
			fn(f)
		}
	}
}

// EachOperator calls fn for every overload, in no particular order.
func (r *Registry) EachOperator(fn func(*Operator)) {
	for _, os := range r.operators {
		for _, o := range os {
			fn(o)
		}
	}
}

// EachArg calls f for the arguments of a VARIADIC "any" call, beginning with a[first]. If an array was passed as VARIADIC, it
// calls f for the elements.
func (c *Call) EachArg(a []types.Datum, first int, f func(t *types.T, d types.Datum) error) error {
	for i := first; i < len(a); i++ {
		t := c.Args[i].Type()
		if c.Variadic && i == len(a)-1 {
			if a[i].IsNull() {
				return nil
			}
			for _, e := range a[i].Array().Elems {
				if err := f(t.Elem, e); err != nil {
					return err
				}
			}
			return nil
		}
		if err := f(t, a[i]); err != nil {
			return err
		}
	}
	return nil
}
