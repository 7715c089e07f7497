package expr

import (
	"slices"

	"github.com/spanlite/spanlite/sql/types"
)

// Type returns the literal's type.
func (e *Const) Type() *types.T { return e.T }

// Type returns the column's type.
func (e *ColumnRef) Type() *types.T { return e.T }

// Type returns the column's type.
func (e *OuterRef) Type() *types.T { return e.T }

// Type returns the type of the parameter if it is already known, and types.Unknown otherwise.
func (e *Param) Type() *types.T {
	if i := e.N - 1; !e.Literal && i < len(e.Types.Types) && e.Types.Types[i] != nil {
		return e.Types.Types[i]
	}
	return types.Unknown
}

// set records the type of parameter $n.
func (p *ParamTypes) set(n int, t *types.T) {
	for len(p.Types) < n {
		p.Types = append(p.Types, nil)
	}
	p.Types[n-1] = t.WithTypmod(-1)
}

// Type returns the resolved result type.
func (e *Call) Type() *types.T { return e.T }

// Type returns boolean.
func (e *BoolOp) Type() *types.T { return types.Bool }

// Type returns the target type.
func (e *Cast) Type() *types.T { return e.T }

// Type returns the common type of the results.
func (e *Case) Type() *types.T { return e.T }

// Type returns the operand's type.
func (e *CaseOperand) Type() *types.T { return e.T }

// Type returns the common type of the arguments.
func (e *Coalesce) Type() *types.T { return e.T }

// Type returns the common type of the arguments.
func (e *MinMax) Type() *types.T { return e.T }

// Type returns the type of the first argument.
func (e *NullIf) Type() *types.T { return e.Eq.Args[0].Type() }

// Type returns boolean.
func (e *IsNull) Type() *types.T { return types.Bool }

// Type returns boolean.
func (e *IsTruth) Type() *types.T { return types.Bool }

// Type returns boolean.
func (e *IsDistinct) Type() *types.T { return types.Bool }

// Type returns boolean.
func (e *InList) Type() *types.T { return types.Bool }

// Type returns boolean.
func (e *ScalarArray) Type() *types.T { return types.Bool }

// Type returns the array type.
func (e *ArrayExpr) Type() *types.T { return e.T }

// Type returns the record type.
func (e *RowExpr) Type() *types.T { return e.T }

// Type returns the element's type, or the array's for a slice.
func (e *Subscript) Type() *types.T { return e.T }

// Type returns the field's type.
func (e *FieldSelect) Type() *types.T { return e.T }

// Type returns the type of the subquery's value.
func (e *Subquery) Type() *types.T { return e.T }

// Children returns nothing.
func (e *Const) Children() []Expr { return nil }

// Children returns nothing.
func (e *ColumnRef) Children() []Expr { return nil }

// Children returns nothing.
func (e *OuterRef) Children() []Expr { return nil }

// Children returns nothing.
func (e *Param) Children() []Expr { return nil }

// Children returns nothing.
func (e *CaseOperand) Children() []Expr { return nil }

// Children returns the arguments.
func (e *Call) Children() []Expr { return e.Args }

// Children returns the operands.
func (e *BoolOp) Children() []Expr { return e.Args }

// Children returns the argument.
func (e *Cast) Children() []Expr { return []Expr{e.Arg} }

// Children returns the operand, conditions and results in the order in which they are written.
func (e *Case) Children() []Expr {
	var c []Expr
	if e.Operand != nil {
		c = append(c, e.Operand)
	}
	for _, w := range e.Whens {
		c = append(c, w.Cond, w.Result)
	}
	if e.Else != nil {
		c = append(c, e.Else)
	}
	return c
}

// Children returns the arguments.
func (e *Coalesce) Children() []Expr { return e.Args }

// Children returns the arguments.
func (e *MinMax) Children() []Expr { return e.Args }

// Children returns the compared arguments.
func (e *NullIf) Children() []Expr { return e.Eq.Args }

// Children returns the argument.
func (e *IsNull) Children() []Expr { return []Expr{e.Arg} }

// Children returns the argument.
func (e *IsTruth) Children() []Expr { return []Expr{e.Arg} }

// Children returns the compared arguments.
func (e *IsDistinct) Children() []Expr { return e.Eq.Args }

// Children returns the argument.
func (e *InList) Children() []Expr { return []Expr{e.Arg} }

// Children returns both sides.
func (e *ScalarArray) Children() []Expr { return []Expr{e.Left, e.Right} }

// Children returns the elements.
func (e *ArrayExpr) Children() []Expr { return e.Elems }

// Children returns the fields.
func (e *RowExpr) Children() []Expr { return e.Fields }

// Children returns the container and the bounds that are set.
func (e *Subscript) Children() []Expr {
	c := []Expr{e.Arg}
	for _, ix := range e.Index {
		if ix.Lower != nil {
			c = append(c, ix.Lower)
		}
		if ix.Upper != nil {
			c = append(c, ix.Upper)
		}
	}
	return c
}

// Children returns the record.
func (e *FieldSelect) Children() []Expr { return []Expr{e.Arg} }

// Children returns the left side of a comparison with a subquery. The plan is not an expression.
func (e *Subquery) Children() []Expr { return e.Left }

// WithChildren returns the node itself.
func (e *Const) WithChildren([]Expr) Expr { return e }

// WithChildren returns the node itself.
func (e *ColumnRef) WithChildren([]Expr) Expr { return e }

// WithChildren returns the node itself.
func (e *OuterRef) WithChildren([]Expr) Expr { return e }

// WithChildren returns the node itself.
func (e *Param) WithChildren([]Expr) Expr { return e }

// WithChildren returns the node itself.
func (e *CaseOperand) WithChildren([]Expr) Expr { return e }

// WithChildren implements Expr.
func (e *Call) WithChildren(c []Expr) Expr {
	n := *e
	n.Args = c
	return &n
}

// WithChildren implements Expr.
func (e *BoolOp) WithChildren(c []Expr) Expr { return &BoolOp{Op: e.Op, Args: c} }

// WithChildren implements Expr.
func (e *Cast) WithChildren(c []Expr) Expr {
	n := *e
	n.Arg = c[0]
	return &n
}

// WithChildren implements Expr.
func (e *Case) WithChildren(c []Expr) Expr {
	n := *e
	if e.Operand != nil {
		n.Operand, c = c[0], c[1:]
	}
	n.Whens = make([]When, len(e.Whens))
	for i := range n.Whens {
		n.Whens[i] = When{Cond: c[0], Result: c[1]}
		c = c[2:]
	}
	if e.Else != nil {
		n.Else = c[0]
	}
	return &n
}

// WithChildren implements Expr.
func (e *Coalesce) WithChildren(c []Expr) Expr { return &Coalesce{Args: c, T: e.T} }

// WithChildren implements Expr.
func (e *MinMax) WithChildren(c []Expr) Expr { return &MinMax{Args: c, Greatest: e.Greatest, T: e.T} }

// WithChildren implements Expr.
func (e *NullIf) WithChildren(c []Expr) Expr {
	return &NullIf{Eq: e.Eq.WithChildren(c).(*Call), Test: e.Test}
}

// WithChildren implements Expr.
func (e *IsNull) WithChildren(c []Expr) Expr { return &IsNull{Arg: c[0], Not: e.Not} }

// WithChildren implements Expr.
func (e *IsTruth) WithChildren(c []Expr) Expr { return &IsTruth{Arg: c[0], Want: e.Want, Not: e.Not} }

// WithChildren implements Expr.
func (e *IsDistinct) WithChildren(c []Expr) Expr {
	return &IsDistinct{Eq: e.Eq.WithChildren(c).(*Call), Not: e.Not}
}

// WithChildren implements Expr.
func (e *InList) WithChildren(c []Expr) Expr {
	n := *e
	n.Arg = c[0]
	return &n
}

// WithChildren implements Expr.
func (e *ScalarArray) WithChildren(c []Expr) Expr {
	return &ScalarArray{Left: c[0], Right: c[1], Op: e.Op, All: e.All, Collation: e.Collation}
}

// WithChildren implements Expr.
func (e *ArrayExpr) WithChildren(c []Expr) Expr {
	return &ArrayExpr{Elems: c, T: e.T, Nested: e.Nested}
}

// WithChildren implements Expr.
func (e *RowExpr) WithChildren(c []Expr) Expr {
	return &RowExpr{Fields: c, T: e.T, WholeRow: e.WholeRow, Cast: e.Cast}
}

// WithChildren implements Expr.
func (e *Subscript) WithChildren(c []Expr) Expr {
	n := *e
	n.Arg, c = c[0], c[1:]
	n.Index = slices.Clone(e.Index)
	for i := range n.Index {
		if n.Index[i].Lower != nil {
			n.Index[i].Lower, c = c[0], c[1:]
		}
		if n.Index[i].Upper != nil {
			n.Index[i].Upper, c = c[0], c[1:]
		}
	}
	return &n
}

// WithChildren implements Expr.
func (e *FieldSelect) WithChildren(c []Expr) Expr {
	n := *e
	n.Arg = c[0]
	return &n
}

// WithChildren implements Expr.
func (e *Subquery) WithChildren(c []Expr) Expr {
	n := *e
	n.Left = c
	return &n
}

// Walk calls fn for e. If fn returns true, Walk continues with the subexpressions. It does not enter the plans of subqueries.
func Walk(e Expr, fn func(Expr) bool) {
	if e == nil || !fn(e) {
		return
	}
	for _, c := range e.Children() {
		Walk(c, fn)
	}
}

// Transform rebuilds e from the leaves up and replaces each node by the result of fn. It reuses nodes whose children do not
// change.
func Transform(e Expr, fn func(Expr) Expr) Expr {
	children := e.Children()
	var changed []Expr
	for i, c := range children {
		n := Transform(c, fn)
		if n != c && changed == nil {
			changed = slices.Clone(children)
		}
		if changed != nil {
			changed[i] = n
		}
	}
	if changed != nil {
		e = e.WithChildren(changed)
	}
	return fn(e)
}

// FunctionOf returns the function that e itself calls, or nil.
func FunctionOf(e Expr) *Function {
	switch e := e.(type) {
	case *Call:
		return e.Fn
	case *ScalarArray:
		return e.Op.Fn
	case *IsDistinct:
		return e.Eq.Fn
	case *NullIf:
		return e.Eq.Fn
	}
	return nil
}

// ParamsOf returns $1, $2 and so on with the given types.
func ParamsOf(of []*types.T) []Expr {
	ts, params := &ParamTypes{Types: of}, make([]Expr, len(of))
	for i := range of {
		params[i] = &Param{N: i + 1, Types: ts}
	}
	return params
}
