package expr

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// NewAnd returns the conjunction of boolean operands. It flattens nested ANDs.
func NewAnd(s *types.Settings, args ...Expr) (Expr, error) { return newBool(s, And, "AND", args) }

// NewOr returns the disjunction of boolean operands. It flattens nested ORs.
func NewOr(s *types.Settings, args ...Expr) (Expr, error) { return newBool(s, Or, "OR", args) }

func newBool(s *types.Settings, op BoolOpKind, clause string, args []Expr) (Expr, error) {
	var flat []Expr
	for _, a := range args {
		b, err := ToBool(s, a, clause)
		if err != nil {
			return nil, err
		}
		if inner, ok := b.(*BoolOp); ok && inner.Op == op {
			flat = append(flat, inner.Args...)
		} else {
			flat = append(flat, b)
		}
	}
	if len(flat) == 1 {
		return flat[0], nil
	}
	return &BoolOp{Op: op, Args: flat}, nil
}

// Conjuncts returns the operands of an AND, or e alone if it is another expression. For nil it returns nil. The caller may
// change the slice.
func Conjuncts(e Expr) []Expr {
	if e == nil {
		return nil
	}
	if b, ok := e.(*BoolOp); ok && b.Op == And {
		return slices.Clone(b.Args)
	}
	return []Expr{e}
}

// Conjunction returns the AND of boolean expressions, or nil if there are none.
func Conjunction(args []Expr) Expr {
	switch len(args) {
	case 0:
		return nil
	case 1:
		return args[0]
	}
	var flat []Expr
	for _, a := range args {
		if and, ok := a.(*BoolOp); ok && and.Op == And {
			flat = append(flat, and.Args...)
		} else if a != nil {
			flat = append(flat, a)
		}
	}
	return &BoolOp{Op: And, Args: flat}
}

// NewCase returns CASE [operand] WHEN ... END. With an operand, the conditions are values to compare with it. els is nil if there
// is no ELSE.
func (r *Registry) NewCase(s *types.Settings, operand Expr, whens []When, els Expr) (Expr, error) {
	c := &Case{}
	if operand != nil {
		operand = ToKnown(s, operand)
		c.Operand = operand
	}
	results := make([]Expr, 0, len(whens)+1)
	// PostgreSQL considers the ELSE branch first when it chooses the common type.
	if els != nil {
		results = append(results, els)
	} else {
		results = append(results, NewNull())
	}
	for _, w := range whens {
		cond := w.Cond
		var err error
		if operand != nil {
			if cond, err = r.Operator(s, "=", &CaseOperand{T: operand.Type()}, cond); err != nil {
				return nil, err
			}
		}
		cond, err = ToBool(s, cond, "CASE/WHEN")
		if err != nil {
			return nil, err
		}
		c.Whens = append(c.Whens, When{Cond: cond, Result: w.Result})
		results = append(results, w.Result)
	}
	t, err := CommonType("CASE", results)
	if err != nil {
		return nil, err
	}
	results, err = CoerceAll(s, "CASE", results, t)
	if err != nil {
		return nil, err
	}
	c.T = t
	if els != nil {
		c.Else = results[0]
	}
	for i := range c.Whens {
		c.Whens[i].Result = results[i+1]
	}
	return c, nil
}

// NewNullIf returns NULLIF(a, b).
func (r *Registry) NewNullIf(s *types.Settings, a, b Expr) (Expr, error) {
	eq, err := r.equality(s, "NULLIF", a, b)
	if err != nil {
		return nil, err
	}
	return &NullIf{Eq: eq}, nil
}

// equality returns a = b as a part of the given construct.
func (r *Registry) equality(s *types.Settings, construct string, a, b Expr) (*Call, error) {
	e, err := r.Operator(s, "=", a, b)
	if err != nil {
		return nil, err
	}
	eq := e.(*Call)
	if eq.T.OID != types.OIDBool || eq.Fn.Kind != ScalarFunction {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "%s requires = operator to yield boolean", construct)
	}
	return eq, nil
}

// NewIsDistinct returns a IS [NOT] DISTINCT FROM b.
func (r *Registry) NewIsDistinct(s *types.Settings, a, b Expr, not bool) (Expr, error) {
	ra, oka := rowIgnoringCast(a)
	rb, okb := rowIgnoringCast(b)
	if oka && okb {
		if len(ra.Fields) != len(rb.Fields) {
			return nil, errRowSizes()
		}
		var parts []Expr
		for i := range ra.Fields {
			p, err := r.NewIsDistinct(s, ra.Fields[i], rb.Fields[i], not)
			if err != nil {
				return nil, err
			}
			parts = append(parts, p)
		}
		if not {
			return NewAnd(s, parts...)
		}
		return NewOr(s, parts...)
	}
	eq, err := r.equality(s, "IS DISTINCT FROM", a, b)
	if err != nil {
		return nil, err
	}
	return &IsDistinct{Eq: eq, Not: not}, nil
}

// ConstructedRow returns e if it is ROW(...). Such rows are compared field by field, and comparing a NULL field gives NULL. Any other row
// is compared as one value, in which NULL fields are equal: that of a named type, of a subquery, or inside of ROW(...).
func ConstructedRow(e Expr) (*RowExpr, bool) {
	row, ok := rowIgnoringCast(e)
	return row, ok && row.T.OID == types.OIDRecord && !row.Cast
}

// rowIgnoringCast is like ConstructedRow, but also accepts ROW(...) under a cast. PostgreSQL ignores such a cast in IN and IS DISTINCT FROM.
func rowIgnoringCast(e Expr) (*RowExpr, bool) {
	row, ok := e.(*RowExpr)
	return row, ok && !row.WholeRow
}

func errRowSizes() error {
	return sqlstate.New(sqlstate.SyntaxError, "unequal number of entries in row expressions")
}

// Compare returns the expression "left op right" for a comparison operator. It compares rows field by field.
func (r *Registry) Compare(s *types.Settings, op string, left, right Expr) (Expr, error) {
	l, okl := ConstructedRow(left)
	rt, okr := ConstructedRow(right)
	if !okl || !okr {
		return r.Operator(s, op, left, right)
	}
	return r.compareFields(s, op, l, rt)
}

// compareFields compares two rows field by field.
func (r *Registry) compareFields(s *types.Settings, op string, l, rt *RowExpr) (Expr, error) {
	if len(l.Fields) != len(rt.Fields) {
		return nil, errRowSizes()
	}
	if len(l.Fields) == 0 {
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "cannot compare rows of zero length")
	}
	switch op {
	case "=", "<>", "!=":
		parts := make([]Expr, len(l.Fields))
		for i := range l.Fields {
			p, err := r.Operator(s, op, l.Fields[i], rt.Fields[i])
			if err != nil {
				return nil, err
			}
			parts[i] = p
		}
		if op == "=" {
			return NewAnd(s, parts...)
		}
		return NewOr(s, parts...)
	case "<", "<=", ">", ">=", "~<~", "~<=~", "~>~", "~>=~":
	default:
		first, err := r.Operator(s, op, l.Fields[0], rt.Fields[0])
		if err != nil {
			return nil, err
		}
		if err := CheckRowComparison(first); err != nil || len(l.Fields) == 1 {
			return first, err
		}
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "could not determine interpretation of row comparison operator %s", op).
			WithHint("Row comparison operators must be associated with btree operator families.")
	}
	// (a, b) < (c, d) means a < c OR (a = c AND b < d).
	last := len(l.Fields) - 1
	out, err := r.Operator(s, op, l.Fields[last], rt.Fields[last])
	if err != nil {
		return nil, err
	}
	for i := last - 1; i >= 0; i-- {
		less, err := r.Operator(s, strings.Replace(op, "=", "", 1), l.Fields[i], rt.Fields[i])
		if err != nil {
			return nil, err
		}
		if c, ok := less.(*Call); ok && mustNotRepeat(c) {
			if out, err = r.compareOnce(s, c, out); err != nil {
				return nil, err
			}
			continue
		}
		equal, err := r.Operator(s, "=", l.Fields[i], rt.Fields[i])
		if err != nil {
			return nil, err
		}
		out = &BoolOp{Op: Or, Args: []Expr{less, &BoolOp{Op: And, Args: []Expr{equal, out}}}}
	}
	return out, nil
}

// CheckRowComparison returns an error unless e, which applies the operator of a row comparison to a pair of fields, is boolean.
func CheckRowComparison(e Expr) error {
	if t := e.Type(); t.OID != types.OIDBool {
		return sqlstate.New(sqlstate.DatatypeMismatch, "row comparison operator must yield type boolean, not type %s", t.Plain())
	}
	return nil
}

// mustNotRepeat reports whether an operand of a comparison may vary or runs a query, and compareOnce supports the comparison.
func mustNotRepeat(c *Call) bool {
	return c.Op != nil && c.Op.Compare != CmpNone && c.Args[0].Type().Family == c.Args[1].Type().Family && Has(c, Varies|RerunsSubquery)
}

// compareOnce returns "a < b OR (a = b AND tied)" in a form that evaluates a and b once. less is a < b or a > b.
func (r *Registry) compareOnce(s *types.Settings, less *Call, tied Expr) (Expr, error) {
	sign := &Function{Name: "compare", Ret: types.Int4, Args: []*types.T{less.Args[0].Type(), less.Args[1].Type()}, FnN: func(_ *EvalContext, _ *Call, args []types.Datum) (types.Datum, error) {
		if args[0].IsNull() || args[1].IsNull() {
			return types.Null, nil
		}
		return types.NewInt(int64(types.Compare(args[0], args[1]))), nil
	}}
	sign.UsesCollation, sign.NotStrict = OrdersElements, true // a strict call with a NULL literal would be folded
	out := &Case{Operand: &Call{Fn: sign, Args: less.Args, T: types.Int4}, T: types.Bool}
	results := []Expr{tied, NewConst(types.Bool, types.True), NewConst(types.Bool, types.False)}
	for i, op := range []CompareOp{CmpEQ, less.Op.Compare, less.Op.Compare.Commuted()} {
		cond, err := r.Operator(s, op.String(), &CaseOperand{T: types.Int4}, NewConst(types.Int4, types.NewInt(0)))
		if err != nil {
			return nil, err
		}
		out.Whens = append(out.Whens, When{Cond: cond, Result: results[i]})
	}
	return out, nil
}

// hashInMin is the minimum length of a list for which a hash table is faster than a linear search.
const hashInMin = 4

// NewIn returns arg [NOT] IN (list...).
func (r *Registry) NewIn(s *types.Settings, arg Expr, list []Expr, not bool) (Expr, error) {
	op, join := "=", NewOr
	if not {
		op, join = "<>", NewAnd
	}
	if t := arg.Type(); t.Kind == 'c' && !r.takesLiteral(op, t, list) { // literals are rows of this type
		list = slices.Clone(list)
		for i, item := range list {
			if item.Type().OID != types.OIDUnknown {
				continue
			}
			x, ok, err := Coerce(s, item, t, types.CastImplicit)
			if err != nil {
				return nil, err
			}
			if ok {
				list[i] = x
			}
		}
	}
	// A single item of another type does not get a common type with arg. The operator = decides.
	keepsType := len(list) == 1 && list[0].Type().OID != types.OIDUnknown && list[0].Type().OID != arg.Type().OID
	if arg.Type().Family != types.FamRecord && !keepsType {
		if e, err := r.inConstants(s, arg, list, not); e != nil || err != nil {
			return e, err
		}
	}
	parts := make([]Expr, len(list))
	left, isRow := rowIgnoringCast(arg)
	asArray := isRow && formsArray(arg.Type(), list)
	for i, item := range list {
		var err error
		if right, ok := rowIgnoringCast(item); isRow && ok && !(asArray && IsRowIndependent(item)) {
			parts[i], err = r.compareFields(s, op, left, right)
		} else {
			parts[i], err = r.Operator(s, op, arg, item)
		}
		if err != nil {
			return nil, err
		}
	}
	return join(s, parts...)
}

// formsArray reports whether PostgreSQL puts the constants in the list of IN into an array of the row type t. It then compares them as values.
func formsArray(t *types.T, list []Expr) bool {
	constants := slices.DeleteFunc(slices.Clone(list), func(e Expr) bool {
		q, isQuery := e.(*Subquery)
		return !IsRowIndependent(e) && (!isQuery || q.Correlated)
	})
	return t.OID != types.OIDRecord && len(constants) > 1 && !slices.ContainsFunc(constants, func(e Expr) bool { return e.Type().OID != t.OID })
}

// takesLiteral reports whether a user-defined operator determines the type of a literal in the list of IN. As in PostgreSQL, several
// constants get the type of the left side instead.
func (r *Registry) takesLiteral(op string, left *types.T, list []Expr) bool {
	constants, literal := 0, false
	for _, item := range list {
		if IsRowIndependent(item) {
			constants++
			literal = item.Type().OID == types.OIDUnknown
		}
	}
	if constants != 1 || !literal {
		return false
	}
	o, err := r.userOperator(op, left, types.Unknown)
	return o != nil || err != nil // the comparison reports the error
}

// isPlainLiteral reports whether e is a literal, with or without a cast, that its value describes in full. A collation or the name of a virtual
// column would be lost in an InList.
func isPlainLiteral(e Expr) bool {
	if c, ok := e.(*Cast); ok && c.Collation == 0 && c.Column == nil && !isCollated(c.T) {
		e = c.Arg
	}
	c, ok := e.(*Const)
	return ok && !isCollated(c.T)
}

// isCollated reports whether a type has another collation than its built-in one.
func isCollated(t *types.T) bool {
	return t.CollationOf() > types.CollationDefault && (t.Basic().OID != types.OIDName || t.CollationOf() != types.CollationC)
}

// inConstants returns one test for the whole list if all items are literals that can have one common type. Otherwise it returns nil.
func (r *Registry) inConstants(s *types.Settings, arg Expr, list []Expr, not bool) (Expr, error) {
	for _, item := range list {
		if !isPlainLiteral(item) {
			return nil, nil
		}
	}
	t, err := CommonTypeOf("", typesOf(append([]Expr{arg}, list...))...)
	if err != nil || t == nil {
		return nil, nil
	}
	name, right := "=", t
	if not {
		name = "<>"
	}
	if len(list) == 1 {
		right = list[0].Type()
	}
	if op, err := r.userOperator(name, arg.Type(), right); err != nil || op != nil && (len(list) == 1 || t.IsArray() || types.ArrayOf(t) == nil) {
		return nil, err
	} else if op != nil {
		array, err := NewArrayOf(s, types.ArrayOf(t), list)
		if err != nil {
			return nil, err
		}
		return ScalarArrayOf(s, op, arg, array, not)
	}
	return r.inList(s, arg, t, list, not)
}

// inList returns an InList if the built-in = of type t compares values by their order. Otherwise it returns nil.
func (r *Registry) inList(s *types.Settings, arg Expr, t *types.T, list []Expr, not bool) (Expr, error) {
	if arg.Type().OID == types.OIDUnknown {
		if _, isParam := arg.(*Param); !isParam {
			arg = ToKnown(s, arg)
		}
	}
	t = t.Basic().WithTypmod(-1)
	op, err := r.FindOperator("=", t, t)
	if err != nil || op.Compare != CmpEQ || !op.Left.Same(op.Right) {
		return nil, nil
	}
	elemT := op.Left
	if elemT.IsPolymorphic() || elemT.OID == types.OIDRecord {
		elemT = t
	}
	carg, ok, err := Coerce(s, arg, elemT, types.CastImplicit)
	if !ok || err != nil {
		return nil, err
	}
	in := &InList{Arg: carg, Not: not, ElemT: elemT}
	ec := &EvalContext{Settings: s}
	for _, item := range list {
		if err := ec.Step(200); err != nil {
			return nil, err
		}
		c, ok, err := Coerce(s, item, elemT, types.CastImplicit)
		if err != nil {
			return nil, err
		}
		if !ok || Has(c, PerExecution) {
			return nil, nil
		}
		done := ec.Tentatively()
		d, err := c.Eval(ec, nil)
		if done(); err != nil {
			return nil, nil //nolint:nilerr // raised when the comparison is evaluated
		}
		if d.IsNull() {
			in.HasNull = true
			continue
		}
		in.add(d.Clone())
	}
	return in, nil
}

// add adds a value to the list unless the list already has it.
func (e *InList) add(d types.Datum) {
	if e.contains(d) {
		return
	}
	e.List = append(e.List, d)
	switch n := len(e.List); {
	case 2*n <= len(e.set):
		*e.set.slot(e.List, d) = int32(n)
	case n > hashInMin:
		e.set = newValueSet(e.List, n)
	}
}

// NewInList returns an InList of values that are not NULL. The optimiser uses it.
func NewInList(arg Expr, values []types.Datum, hasNull, not bool) *InList {
	in := &InList{Arg: arg, ElemT: arg.Type(), HasNull: hasNull, Not: not}
	for _, v := range values {
		in.add(v)
	}
	return in
}

// contains reports whether the list contains d. d is not NULL.
func (e *InList) contains(d types.Datum) bool {
	if e.set == nil {
		for _, x := range e.List {
			if types.Equal(x, d) {
				return true
			}
		}
		return false
	}
	return *e.set.slot(e.List, d) != 0
}

// NewScalarArray returns the expression "left op ANY (right)" or, if all is set, "left op ALL (right)". right is an array.
func (r *Registry) NewScalarArray(s *types.Settings, op string, left, right Expr, all bool) (Expr, error) {
	if op == "!=" {
		op = "<>"
	}
	elem, err := ElementOf(right)
	if err != nil {
		return nil, err
	}
	o, err := r.userOperator(op, left.Type(), elem)
	if o == nil && err == nil {
		o, err = findOperator(s, r.overloads(op, left.Type(), elem), op, left.Type().Basic(), elem)
	}
	if err != nil {
		return nil, err
	}
	return ScalarArrayOf(s, o, left, right, all)
}

// ElementOf returns the type of the values that op ANY (array) compares.
func ElementOf(array Expr) (*types.T, error) {
	switch t := array.Type().Basic(); {
	case t.OID == types.OIDUnknown:
		return types.Unknown, nil
	case t.IsArray():
		return t.Elem.Basic(), nil
	}
	return nil, sqlstate.New(sqlstate.WrongObjectType, "op ANY/ALL (array) requires array on right side")
}

// ScalarArrayOf is like NewScalarArray for a given operator.
func ScalarArrayOf(s *types.Settings, o *Operator, left, right Expr, all bool) (Expr, error) {
	left, right = Undomained(left), Undomained(right)
	elem, err := ElementOf(right)
	if err != nil {
		return nil, err
	}
	if o.Fn.Ret.OID != types.OIDBool {
		return nil, sqlstate.New(sqlstate.WrongObjectType, "op ANY/ALL (array) requires operator to yield boolean")
	}
	rightT, leftT := o.Right, o.Left
	if leftT.IsPolymorphic() || rightT.IsPolymorphic() {
		known := elem
		if known.OID == types.OIDUnknown {
			known = left.Type()
		}
		g, err := resolveGenerics([]*types.T{leftT, rightT}, []*types.T{known, known})
		if err != nil {
			return nil, err
		}
		leftT, rightT = g.actual(leftT), g.actual(rightT)
	}
	if leftT.OID == types.OIDRecord && left.Type().Family == types.FamRecord { // an unknown literal must be read as a record
		leftT = left.Type()
	}
	if rightT.OID == types.OIDRecord {
		rightT = elem
	}
	l, err := castIn(s, left, leftT, types.CastImplicit)
	if err != nil {
		return nil, err
	}
	at := types.ArrayOf(rightT)
	switch t := right.Type(); {
	case t.IsArray() && (t.Elem.OID == rightT.OID || at == rightT && elem.OID == rightT.OID):
		at = t // int2vector, oidvector, and arrays of a domain over an array keep their types
	case at == nil || at == rightT: // no type has plain arrays as its elements
		return nil, sqlstate.New(sqlstate.UndefinedObject, "could not find array type for data type %s", rightT.Plain())
	}
	a, err := castIn(s, right, at, types.CastImplicit)
	if err != nil {
		return nil, err
	}
	return &ScalarArray{Left: l, Right: a, Op: o, All: all}, nil
}

// NewArray returns ARRAY[elems...]. If the elements are arrays, the result has one more dimension. An empty list is an error
// (42P18), because it has no type. See NewArrayOf for ARRAY[] with a cast.
func NewArray(s *types.Settings, elems []Expr) (Expr, error) {
	if len(elems) == 0 {
		return nil, sqlstate.New(sqlstate.IndeterminateDatatype, "cannot determine type of empty array").
			WithHint("Explicitly cast to the desired type, for example ARRAY[]::integer[].")
	}
	t, err := CommonType("ARRAY", elems)
	if err != nil {
		return nil, err
	}
	return newArrayOf(s, t, elems)
}

// NewArrayOf returns ARRAY[elems...]::arrayType. It casts each element explicitly.
func NewArrayOf(s *types.Settings, arrayType *types.T, elems []Expr) (Expr, error) {
	if !arrayType.IsArray() {
		a, err := NewArray(s, elems)
		if err != nil {
			return nil, err
		}
		return NewCast(s, a, arrayType)
	}
	out := make([]Expr, len(elems))
	// If one element is an array, all must become arrays.
	nested := slices.ContainsFunc(elems, func(e Expr) bool {
		_, written := e.(*ArrayExpr)
		return written || e.Type().IsArray() && e.Type().OID != types.OIDInt2Vector && e.Type().OID != types.OIDOidVector
	})
	to := arrayType.Elem
	if nested {
		to = arrayType
	}
	for i, e := range elems {
		if inner, ok := e.(*ArrayExpr); ok {
			c, err := NewArrayOf(s, arrayType, inner.Elems)
			if err != nil {
				return nil, err
			}
			out[i] = c
			continue
		}
		c, err := NewCast(s, e, to)
		if err != nil {
			return nil, err
		}
		out[i] = c
	}
	return &ArrayExpr{Elems: out, T: arrayType, Nested: nested}, nil
}

func newArrayOf(s *types.Settings, elem *types.T, elems []Expr) (Expr, error) {
	at := types.ArrayOf(elem)
	if at == nil {
		return nil, sqlstate.New(sqlstate.UndefinedObject, "could not find array type for data type %s", elem.Plain())
	}
	elems, err := CoerceAll(s, "ARRAY", elems, elem)
	if err != nil {
		return nil, err
	}
	return &ArrayExpr{Elems: elems, T: at, Nested: elem.IsArray() && at.OID == elem.OID}, nil
}

// NewRow returns ROW(fields...). If names is nil, the fields have the names f1, f2 and so on.
func NewRow(fields []Expr, names []string) Expr {
	t := make([]types.Field, len(fields))
	for i, f := range fields {
		name := "f" + strconv.Itoa(i+1)
		if names != nil {
			name = names[i]
		}
		t[i] = types.Field{Name: name, Type: f.Type()}
	}
	return &RowExpr{Fields: fields, T: types.NewRecord(t)}
}

// NewSubscript returns arg[index]..., which is an array element, an array slice, a jsonb member, or a part of an extension's value.
func NewSubscript(s *types.Settings, arg Expr, index []SubscriptIndex) (Expr, error) {
	arg = Undomained(arg)
	at := arg.Type()
	if at.Subscript() != nil {
		return newExtensionSubscript(s, arg, index)
	}
	slice := slices.ContainsFunc(index, func(ix SubscriptIndex) bool { return ix.Slice })
	out := make([]SubscriptIndex, len(index))
	if at.OID == types.OIDJSONB {
		if slice {
			return nil, sqlstate.New(sqlstate.DatatypeMismatch, "jsonb subscript does not support slices")
		}
		for i, ix := range index {
			to := types.Text
			if ix.Upper.Type().IsNumber() {
				to = types.Int4
			}
			c, ok, err := Coerce(s, ix.Upper, to, types.CastImplicit)
			if err != nil {
				return nil, err
			}
			if !ok {
				return nil, sqlstate.New(sqlstate.DatatypeMismatch, "subscript type %s is not supported", ix.Upper.Type().Plain()).
					WithHint("jsonb subscript must be coercible to either integer or text.")
			}
			out[i].Upper = c
		}
		return &Subscript{Arg: arg, Index: out, T: types.JSONB}, nil
	}
	if _, err := types.CheckDims(make([]types.ArrayDim, len(index))); err != nil {
		return nil, err // too many subscripts
	}
	part, _ := at.Parts()
	if !at.IsArray() && part == nil {
		return nil, sqlstate.New(sqlstate.DatatypeMismatch, "cannot subscript type %s because it does not support subscripting", at.Plain())
	}
	bound := func(e Expr) (Expr, error) {
		if e == nil {
			return nil, nil
		}
		c, ok, err := Coerce(s, e, types.Int4, types.CastAssignment)
		if err == nil && !ok {
			err = sqlstate.New(sqlstate.DatatypeMismatch, "array subscript must have type integer")
		}
		return c, err
	}
	for i, ix := range index {
		lo, err := bound(ix.Lower)
		if err != nil {
			return nil, err
		}
		hi, err := bound(ix.Upper)
		if err != nil {
			return nil, err
		}
		out[i] = SubscriptIndex{Lower: lo, Upper: hi, Slice: slice, Open: ix.Slice}
	}
	t := at.Elem
	switch {
	case part != nil && slice:
		return nil, sqlstate.New(sqlstate.FeatureNotSupported, "slices of fixed-length arrays not implemented")
	case part != nil:
		t = part
	case slice:
		t = at
	}
	return &Subscript{Arg: arg, Index: out, T: t}, nil
}

// NewFieldSelect returns (arg).name.
func NewFieldSelect(arg Expr, name string) (Expr, error) {
	t := arg.Type()
	for i, f := range t.Fields {
		if f.Name == name {
			// ROW(...) stays until Fold, because its other fields matter for GROUP BY and for set-returning functions.
			if row, ok := arg.(*RowExpr); ok && row.WholeRow {
				return row.Fields[i], nil
			}
			return &FieldSelect{Arg: arg, Index: i, T: f.Type, Name: name}, nil
		}
	}
	switch {
	case t.Kind == 'c':
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "column %q not found in data type %s", name, t.Plain())
	case t.OID == types.OIDRecord:
		return nil, sqlstate.New(sqlstate.UndefinedColumn, "could not identify column %q in record data type", name)
	}
	return nil, sqlstate.New(sqlstate.WrongObjectType, "column notation .%s applied to type %s, which is not a composite type", name, t.Plain())
}
