package deparse

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// operand is an expression and the type that its context requires.
type operand struct {
	e ast.Expr
	// to is the type to which the value is converted, or nil.
	to *types.T
	// implicit means that the conversion is printed as a cast even if it is an implicit one. This applies to the arguments of
	// operators and functions, because their types select the overload.
	implicit bool
}

// form classifies expressions by their need for parentheses.
type form uint8

const (
	formSimple   form = iota // names, constants and calls, which never need parentheses
	formOperator             // an operator
	formAnd
	formOr
	formNot
	formTest  // IS NULL and similar tests, subqueries
	formField // (x).y
	formOther // always needs parentheses
)

// place is the context of an operand.
type place struct {
	form form
	// op is the enclosing operator. left means that the operand is the left one of op.
	op   string
	left bool
	// call means that commas or keywords separate the operand from others, as in a call. Most operands then need no parentheses.
	// cast means that the operand is converted or belongs to special syntax such as AT TIME ZONE.
	cast, call bool
}

var (
	inCall = &place{call: true}
	inCast = &place{cast: true}
	inTest = &place{form: formTest}
	// inRelabel is the context of a conversion that does not change the value (see relabels).
	inRelabel = &place{form: formOther}
	inAny     = &place{form: formOther}
)

// typeOf returns the type of an expression before any conversion. It returns types.Unknown for a literal without a type.
func (p *printer) typeOf(e ast.Expr) *types.T {
	switch e := e.(type) {
	case *ast.FuncCall:
		if c := p.notes.Calls[e]; c != nil && e.JSON == nil {
			return c.T
		}
	case *ast.String, *ast.Null:
		return types.Unknown
	}
	if x := p.notes.Exprs[e]; x != nil {
		return x.Type()
	}
	switch e := e.(type) {
	case *ast.Cast:
		return p.namedType(e.Type)
	case *ast.Const:
		return p.valueOf(e).T
	}
	return types.Unknown
}

// isLiteral reports whether e is a constant whose type depends on its context.
func isLiteral(e ast.Expr) bool { return ast.Is[*ast.String](e) || ast.Is[*ast.Null](e) }

// unwrap removes explicit casts without effect and splits comparisons of rows. PostgreSQL does both before it stores an
// expression.
func (p *printer) unwrap(e ast.Expr) ast.Expr {
	e = splitRows(e)
	for {
		c, ok := e.(*ast.Cast)
		if !ok || isLiteral(c.X) {
			return e
		}
		t := p.typeOf(c)
		if arr, isArray := c.X.(*ast.Array); isArray && t.IsArray() && len(arr.Elems) > 0 {
			return e // the cast is printed for each element
		}
		from := p.typeOf(c.X)
		if from.OID == t.OID && t.Typmod == from.Typmod {
			e = c.X
			continue
		}
		return e
	}
}

// converted returns the target type of the conversion that is printed around o, or nil if none is printed.
func (p *printer) converted(o operand) *types.T {
	if p.unbound || o.to == nil || isLiteral(o.e) || o.to.OID == types.OIDUnknown || o.to.IsPolymorphic() || o.to.OID == types.OIDAny || !o.implicit {
		return nil
	}
	from := p.typeOf(o.e)
	if from.OID == types.OIDUnknown || from.OID == o.to.OID || o.to.Kind == 'p' {
		return nil
	}
	return o.to.WithTypmod(-1)
}

// hides reports whether o has a conversion that is not printed.
func (p *printer) hides(o operand) bool {
	return !o.implicit && p.converted(operand{o.e, o.to, true}) != nil
}

// relabels reports whether a conversion does not change the value or uses its text form. PostgreSQL does not treat such a
// conversion as a function call when it adds parentheses.
func relabels(from, to *types.T) bool {
	text := func(t *types.T) bool { return oneOf(t.OID, types.OIDText, types.OIDVarchar) }
	switch {
	case from.OID == to.OID:
		return to.Typmod == -1
	case text(from) && (text(to) || to.OID == types.OIDBpchar):
		return to.Typmod == -1
	case from.IsArray() && to.IsArray():
		return true
	case from.IsReg() || to.IsReg():
		return from.Category != types.CatString
	case text(from) && to.Category != types.CatString, to.Category == types.CatString && from.Category != types.CatString:
		return true
	}
	return false
}

// formOf classifies an operand by its printed form.
func (p *printer) formOf(o operand) (form, string) {
	e := p.unwrap(o.e)
	o.e = e
	if t := p.converted(o); t != nil {
		return p.formOfCast(e, p.typeOf(e), t), ""
	}
	switch e := e.(type) {
	case *ast.Cast:
		if isLiteral(e.X) || ast.Is[*ast.Array](e.X) && p.typeOf(e).IsArray() {
			return formSimple, ""
		}
		if c, ok := e.X.(*ast.Collate); ok && isLiteral(c.X) {
			return formOther, ""
		}
		return p.formOfCast(e.X, p.typeOf(e.X), p.typeOf(e)), ""
	case *ast.Binary:
		return formOperator, e.Op.Name
	case *ast.Unary, *ast.Match:
		return formOperator, ""
	case *ast.And:
		return formAnd, ""
	case *ast.Or:
		return formOr, ""
	case *ast.Not:
		return formNot, ""
	case *ast.Between:
		if e.Not || e.Symmetric {
			return formOr, ""
		}
		return formAnd, ""
	case *ast.IsDistinct:
		if e.Not && !ast.Is[*ast.Null](e.L) && !ast.Is[*ast.Null](e.R) {
			return formNot, ""
		}
		return formTest, ""
	case *ast.IsNull, *ast.IsBool, *ast.Exists, *ast.Subquery, *ast.ArrayQuery:
		return formTest, ""
	case *ast.In:
		switch {
		case e.Query != nil && e.Not:
			return formNot, ""
		case e.Query != nil:
			return formTest, ""
		case len(e.List) == 1:
			return formOperator, ""
		}
		parts := p.inParts(e)
		switch {
		case len(parts.each) == 0:
			return formOther, ""
		case len(parts.array) == 0 && len(parts.each) == 1:
			return formOperator, ""
		case e.Not:
			return formAnd, ""
		}
		return formOr, ""
	case *ast.Quantified:
		if e.Query != nil {
			return formTest, ""
		}
		return formOther, ""
	case *ast.FuncCall:
		if e.IsJSON(ast.JSONIs, ast.JSONArrayQuery) {
			return formTest, ""
		}
	case *ast.Collate:
		return formOther, ""
	case *ast.Field:
		return formField, ""
	}
	return formSimple, ""
}

func (p *printer) formOfCast(arg ast.Expr, from, to *types.T) form {
	if relabels(from, to) && !p.simple(operand{e: arg}, inRelabel) {
		return formOther
	}
	return formSimple
}

// additive reports whether an operator is + or -, and multiplicative whether it is *, / or %. Pretty printing relies only on the
// precedence of these operators.
func additive(op string) bool       { return op == "+" || op == "-" }
func multiplicative(op string) bool { return oneOf(op, "*", "/", "%") }

// simple reports whether an operand needs no parentheses in its context.
func (p *printer) simple(o operand, outer *place) bool {
	f, op := p.formOf(o)
	switch f {
	case formSimple:
		return true
	case formField:
		return outer.form != formField
	case formOther:
		return false
	case formAnd, formOr, formNot:
		return outer.call || outer.form == formOr || outer.form == formAnd && f != formOr
	case formOperator:
		if outer.form == formOperator && outer.op != "" {
			switch {
			case multiplicative(op) && additive(outer.op):
				return true
			case additive(op) && additive(outer.op), multiplicative(op) && multiplicative(outer.op):
				return outer.left
			}
			return false
		}
	}
	return outer.call || oneOf(outer.form, formAnd, formOr, formNot)
}

// inner prints an operand. With Pretty, it adds parentheses if they are necessary. Otherwise expr prints them.
func (p *printer) inner(o operand, outer *place) {
	p.enclosed(p.Pretty && !p.simple(o, outer), o, outer)
}

// enclosed is like expr, but adds parentheses if need is set.
func (p *printer) enclosed(need bool, o operand, outer *place) {
	p.wIf(need, "(")
	p.expr(o, outer)
	p.wIf(need, ")")
}

// argType returns the type to which a call converts its i-th argument.
func argType(c *expr.Call, i int) *types.T {
	if c == nil || i >= len(c.Args) {
		return nil
	}
	return c.Args[i].Type()
}

// operator returns the operand types of the operator that is selected for operands of the types left and right.
func (p *printer) operator(name string, left, right *types.T) (l, r *types.T) {
	op, err := p.Plan.Registry.FindOperator(name, left, right)
	if err != nil && left != nil { // a literal beside a domain has the base type
		op, err = p.Plan.Registry.FindOperator(name, left.Basic(), right.Basic())
	}
	if err != nil {
		return left, right
	}
	return operandTypes(op, left, right)
}

// operandTypes is like operator for a given operator.
func operandTypes(op *expr.Operator, left, right *types.T) (l, r *types.T) {
	l, r = op.Left, op.Right
	if l == nil || l.IsPolymorphic() || l.Kind == 'p' {
		l = nil
	}
	if r.IsPolymorphic() || r.Kind == 'p' {
		r = nil
	}
	// If the operator is generic, as for enums, a literal has the type of the other operand.
	if l == nil && left != nil && left.OID != types.OIDUnknown {
		l = left
	}
	if r == nil && right.OID != types.OIDUnknown {
		r = right
	}
	if l == nil && left != nil {
		l = r
	}
	if r == nil {
		r = l
	}
	return l, r
}
