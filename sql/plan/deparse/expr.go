package deparse

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan/bind"
	"github.com/spanlite/spanlite/sql/plan/storedtree"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// expr prints an operand. outer is its context, or nil if there is none.
func (p *printer) expr(o operand, outer *place) {
	if p.err != nil {
		return
	}
	o.e = p.unwrap(o.e)
	if t := p.converted(o); t != nil {
		p.cast(operand{e: o.e}, t, relabels(p.typeOf(o.e), t))
		return
	}
	if outer == nil && p.hides(o) {
		outer = inCast
		if relabels(p.typeOf(o.e), o.to.WithTypmod(-1)) {
			outer = inRelabel
		}
		p.inner(operand{e: o.e}, outer)
		return
	}
	switch e := o.e.(type) {
	case *ast.Null:
		t := o.to
		if t == nil || t.OID == types.OIDUnknown {
			t = types.Text
		}
		p.w("NULL")
		p.label(t.Basic())
	case *ast.String:
		p.constant(e.Value, o.to)
	case *ast.Const:
		p.typed(e, true)
	case *ast.BitString:
		bits, err := types.BitsOfDigits(e.Digits, e.Hex)
		if err != nil {
			p.fail("bit string")
			return
		}
		p.literal(string(types.AppendText(nil, types.Bit, bits, p.Plan.Eval.Settings)))
		p.w("::", types.FormatType(types.Bit, -1, true))
	case *ast.Bool:
		p.w(strconv.FormatBool(e.Value))
	case *ast.Number:
		p.number(e, false)
	case *ast.ColumnRef:
		p.column(e)
	case *ast.Binary:
		p.binary(e)
	case *ast.Unary:
		p.paren("(")
		p.w(p.operatorName(e.Op, nil, p.typeOf(e.X)), " ")
		c, _ := p.notes.Exprs[e].(*expr.Call)
		p.inner(operand{e: e.X, to: argType(c, 0), implicit: true}, &place{form: formOperator})
		p.paren(")")
	case *ast.And:
		p.logical("AND", formAnd, e.Args)
	case *ast.Or:
		p.logical("OR", formOr, e.Args)
	case *ast.Not:
		p.notIf(true, func() { p.inner(operand{e: e.X, to: types.Bool}, &place{form: formNot}) })
	case *ast.IsNull:
		p.test(operand{e: e.X, implicit: true}, "NULL", e.Not)
	case *ast.IsBool:
		p.test(operand{e: e.X, to: types.Bool}, [...]string{"TRUE", "FALSE", "UNKNOWN"}[e.Value], e.Not)
	case *ast.IsDistinct:
		p.isDistinct(e)
	case *ast.Between:
		p.between(e)
	case *ast.In:
		p.in(e)
	case *ast.Match:
		p.match(e)
	case *ast.Quantified:
		p.quantified(e)
	case *ast.Case:
		p.caseExpr(e)
	case *ast.Coalesce:
		p.variadic("COALESCE", e.Args, p.typeOf(e))
	case *ast.MinMax:
		name := "GREATEST"
		if e.Least {
			name = "LEAST"
		}
		p.variadic(name, e.Args, p.typeOf(e))
	case *ast.NullIf:
		_, l, r := p.implied(&e.Implied, "=", p.typeOf(e.L), p.typeOf(e.R))
		p.w("NULLIF(")
		p.expr(operand{e.L, l, true}, inCall)
		p.w(", ")
		p.expr(operand{e.R, r, true}, inCall)
		p.w(")")
	case *ast.Grouping:
		p.w("GROUPING(")
		p.list(len(e.Args), func(i int) { p.expr(operand{e: e.Args[i], implicit: true}, inCall) })
		p.w(")")
	case *ast.Cast:
		p.explicitCast(e)
	case *ast.Collate:
		p.collate(e, o.to)
	case *ast.Subscript:
		p.subscript(e)
	case *ast.Star: // a whole row
		p.row(e)
	case *ast.Param:
		p.param(e.Number)
	case *ast.Field:
		if len(p.notes.Columns[e]) == 1 {
			p.noted(p.notes.Columns[e][0])
			return
		}
		bare := ast.Is[*ast.Field](e.X) || ast.Is[*ast.Subscript](e.X)
		p.enclosed(!bare, operand{e: e.X, implicit: true}, &place{form: formField})
		p.w(".", quote.Ident(e.Name))
	case *ast.FieldStar:
		p.enclosed(true, operand{e: e.X}, nil)
		p.w(".*")
	case *ast.Subquery:
		p.subquery("", e.Query)
	case *ast.Exists:
		p.subquery("(EXISTS ", e.Query)
		p.w(")")
	case *ast.ArrayQuery:
		p.subquery("ARRAY", e.Query)
	case *ast.Array:
		p.array(e, p.arrayType(e, o.to))
	case *ast.Row:
		p.rowConstructor(e)
	case *ast.MergeAction:
		p.w("MERGE_ACTION()")
	case *ast.CurrentOf:
		p.w("CURRENT OF ", quote.Ident(e.Cursor))
	case *ast.SessionValue:
		p.w(strings.ToUpper(e.Kind.String()))
		if e.Precision >= 0 && e.Kind <= ast.LocalTimestamp && e.Kind != ast.CurrentDate {
			p.w("(", strconv.Itoa(e.Precision), ")")
		}
	case *ast.FuncCall:
		p.call(e)
	default:
		p.fail("expression %T", e)
	}
}

// label prints the type that the binder has inferred for the preceding value.
func (p *printer) label(t *types.T) { p.wIf(!p.unbound, "::"+p.typeName(t)) }

// cast prints the conversion of arg to t.
func (p *printer) cast(arg operand, t *types.T, relabel bool) {
	in := inCast
	if relabel {
		in = inRelabel
	}
	p.paren("(")
	p.inner(arg, in)
	p.paren(")")
	p.w("::", p.typeName(t))
}

// collate prints a COLLATE clause. A literal in it gets the type to, which may be nil. If its type has no collations, the clause is omitted.
func (p *printer) collate(e *ast.Collate, to *types.T) {
	arg, t := operand{e: e.X, implicit: true}, p.typeOf(e.X)
	if t.OID == types.OIDUnknown && to != nil {
		arg.to, t = to, to
	}
	if !p.unbound && t.Kind != 'p' && t.OID != types.OIDUnknown && t.CollationOf() == 0 {
		p.inner(arg, inAny)
		return
	}
	p.paren("(")
	p.inner(arg, inAny)
	p.w(" COLLATE ", p.Names.CollationName(e.Collation))
	p.paren(")")
}

func (p *printer) explicitCast(e *ast.Cast) {
	t := p.typeOf(e)
	switch x := e.X.(type) {
	case *ast.Collate:
		if isLiteral(x.X) && !p.unbound { // PostgreSQL applies the cast first
			cast, clause := *e, *x
			cast.X, clause.X = x.X, &cast
			p.collate(&clause, nil)
			return
		}
	case *ast.String:
		if t.Typmod == -1 {
			p.constantOf(x.Value, t, true)
			return
		}
		p.constantOf(x.Value, t.WithTypmod(-1), false)
		p.w("::", p.typeName(t))
		return
	case *ast.Const:
		p.typed(x, false)
		p.w("::", p.typeName(t))
		return
	case *ast.Null:
		p.w("NULL::", p.typeName(t))
		return
	case *ast.Array:
		if t.IsArray() && !p.unbound {
			p.array(x, t)
			p.wIf(t.Typmod != -1 && len(x.Elems) > 0, "::"+p.typeName(t)) // the elements are printed without the modifier
			return
		}
	case *ast.Row:
		if t.Kind == 'c' {
			p.rowConstructor(x)
			p.w("::", p.typeName(t))
			return
		}
	}
	p.cast(operand{e: e.X}, t, relabels(p.typeOf(e.X), t))
}

func (p *printer) valueOf(e *ast.Const) *expr.Const {
	c, err := p.Plan.Trees().Const(e)
	if err != nil {
		p.fail("constant")
		return expr.NewNull()
	}
	return c
}

// typed prints a constant that has a type. If label is set, a cast follows unless the constant already shows its type.
func (p *printer) typed(e *ast.Const, label bool) {
	c := p.valueOf(e)
	if c.Value.IsNull() {
		p.w("NULL")
		if label {
			p.w("::", p.typeName(c.T))
		}
		return
	}
	hasModifier := c.T.OID == types.OIDInterval && c.T.Typmod != -1 // the value depends on the modifier, so print both
	p.constantOf(string(types.AppendText(nil, c.T, c.Value, p.Plan.Eval.Settings)), c.T, label && !hasModifier)
	if label && hasModifier {
		p.w("::", p.typeName(c.T))
	}
}

// constant prints a string literal as a constant of type t.
func (p *printer) constant(text string, t *types.T) {
	if p.unbound || t != nil && t.OID == types.OIDAny {
		p.literal(text) // the context accepts an untyped literal
		return
	}
	if t == nil || t.OID == types.OIDUnknown || t.Kind == 'p' {
		t = types.Text
	}
	p.constantOf(text, t, true)
}

// constantOf prints the value of type t that text represents. If label is set, a cast follows unless the constant already shows
// its type.
func (p *printer) constantOf(text string, t *types.T, label bool) {
	s := p.Plan.Eval.Settings
	if d, err := types.ParseText(t.WithTypmod(-1), text, s); err == nil {
		text = string(types.AppendText(nil, t, d, s))
	}
	switch t.OID {
	case types.OIDBool:
		switch text {
		case "t":
			text = "true"
		case "f":
			text = "false"
		}
		p.w(text)
		return
	case types.OIDInt4:
		if !strings.HasPrefix(text, "-") {
			p.w(text)
			return
		}
		p.literal(text)
	case types.OIDNumeric:
		if text[0] >= '0' && text[0] <= '9' && strings.ContainsAny(text, "eE.") {
			p.w(text)
			return
		}
		p.literal(text)
	default:
		p.literal(text)
	}
	if label {
		p.w("::", p.Names.TypeName(t, -1))
	}
}

// number prints a numeric constant. If label is set, a cast always follows.
func (p *printer) number(e *ast.Number, label bool) {
	t := p.typeOf(e)
	if t.OID == types.OIDUnknown {
		negative := strings.HasPrefix(e.Text, "-") // a cast has precedence over the sign
		p.wIf(negative, "(")
		p.w(e.Text)
		p.wIf(negative, ")")
		return
	}
	before := len(p.buf)
	p.constantOf(e.Text, t, true)
	if label && !strings.Contains(string(p.buf[before:]), "::") {
		p.w("::", p.Names.TypeName(t, -1))
	}
}

func (p *printer) column(e *ast.ColumnRef) {
	if n := p.notes.Columns[e]; len(n) == 1 {
		p.noted(n[0])
		return
	}
	if f, ok := p.notes.Exprs[e].(*expr.FieldSelect); ok {
		if param, ok := f.Arg.(*expr.Param); ok {
			p.paramField(param, e.Parts[len(e.Parts)-1])
			return
		}
	}
	p.row(e)
}

func (p *printer) rowConstructor(e *ast.Row) {
	var fields []types.Field
	if x, ok := p.notes.Exprs[e].(*expr.RowExpr); ok && x.Converted != nil && len(x.Fields) == len(e.Elems) {
		fields = x.Converted.Fields
	}
	p.w("ROW(")
	p.list(len(e.Elems), func(i int) {
		o := asBound(p.notes, e.Elems[i])
		if fields != nil {
			o.to = fields[i].Type.WithTypmod(-1)
		}
		p.expr(o, inCall)
		p.wholeRow(o.e)
	})
	p.w(")")
}

// row prints a reference to a whole row, or to a parameter by its name.
func (p *printer) row(e ast.Expr) {
	if param, ok := p.notes.Exprs[e].(*expr.Param); ok {
		p.param(param.N)
		return
	}
	row, ok := p.notes.Rows[e]
	if !ok {
		p.writtenName(e)
		return
	}
	if x := p.notes.Exprs[e]; x != nil && x.Type().Family != types.FamRecord { // a function in FROM with a single column
		p.noted(row)
		return
	}
	p.ident(p.qualifier(row))
	p.w(".*")
}

// param prints the parameter $n of a function, or the row new or old in the condition of a trigger.
func (p *printer) param(n int) {
	if p.function == nil {
		p.w(bind.TriggerRow(n), ".*")
		return
	}
	name := p.function.Inputs()[n-1].Name
	if name == "" {
		p.w("$", strconv.Itoa(n))
		return
	}
	if p.findItem(func(scopeItem) bool { return true }) != nil { // a column could have the same name
		p.ident(p.function.Name)
		p.w(".")
	}
	p.ident(name)
}

func (p *printer) paramField(param *expr.Param, field string) {
	if p.function == nil {
		p.w(bind.TriggerRow(param.N))
	} else {
		p.w("(")
		p.param(param.N)
		p.w(")")
	}
	p.w(".", quote.Ident(field))
}

// isWholeRow reports whether e is the name of a FROM item, which represents its row.
func (p *printer) isWholeRow(e ast.Expr) bool {
	_, row := p.notes.Rows[e]
	x := p.notes.Exprs[e]
	return row && x != nil && x.Type().Family == types.FamRecord
}

// wholeRow writes a cast after item.*, so that it means the row rather than its columns.
func (p *printer) wholeRow(e ast.Expr) {
	if c, ok := e.(*ast.Cast); ok && p.typeOf(c.X).Same(p.typeOf(c)) {
		e = c.X
	}
	if p.isWholeRow(e) {
		p.w("::", p.Names.TypeName(p.notes.Exprs[e].Type(), -1))
	}
}

func (p *printer) noted(c storedtree.NotedColumn) {
	if p.value {
		p.w("VALUE")
		return
	}
	name := p.columnName(c)
	if item := p.qualifier(c); item != "" && (p.qualify || p.sortKey && slices.Contains(p.shadowed, name)) {
		p.ident(item)
		p.w(".")
	}
	p.ident(name)
}

func (p *printer) binary(e *ast.Binary) {
	if p.rowInequality(e) {
		return
	}
	var l, r *types.T
	if c, ok := p.notes.Exprs[e].(*expr.Call); ok && len(c.Args) == 2 {
		l, r = argType(c, 0), argType(c, 1)
	} else {
		l, r = p.operator(e.Op.Name, operandFor(e.Op, p.typeOf(e.L)), operandFor(e.Op, p.typeOf(e.R)))
	}
	p.infix(e.Op, operand{e.L, l, true}, operand{e.R, r, true})
}

// rowInequality prints a comparison such as (a, b) < (1, 2), and reports whether e is one. Each pair of fields has its own operator, and
// the first of these gives its name.
func (p *printer) rowInequality(e *ast.Binary) bool {
	left, _ := e.L.(*ast.Row)
	right, _ := e.R.(*ast.Row)
	if left == nil || right == nil || len(left.Elems) < 2 || len(left.Elems) != len(right.Elems) || p.unbound ||
		!slices.Contains([]string{"<", "<=", ">", ">="}, e.Op.Name) {
		return false
	}
	var sides [2][]operand
	name := ""
	for i, a := range left.Elems {
		b := right.Elems[i]
		if p.typeOf(a) == nil || p.typeOf(b) == nil { // such as t.*
			return false
		}
		l, r := p.operator(e.Op.Name, operandFor(e.Op, p.typeOf(a)), operandFor(e.Op, p.typeOf(b)))
		if i == 0 {
			name = p.operatorName(e.Op, cmp.Or(l, p.typeOf(a)), cmp.Or(r, p.typeOf(b)))
		}
		if comparesMixed(e.Op.Name, p.typeOf(a), p.typeOf(b)) {
			l, r = nil, nil
		}
		sides[0], sides[1] = append(sides[0], operand{a, l, true}), append(sides[1], operand{b, r, true})
	}
	for i, before := range []string{"(ROW(", ") " + name + " ROW("} {
		p.w(before)
		p.list(len(sides[i]), func(j int) {
			p.expr(sides[i][j], inCall)
			p.wholeRow(sides[i][j].e)
		})
	}
	p.w("))")
	return true
}

func (p *printer) infix(op ast.Operator, l, r operand) {
	left, right := l.to, r.to
	if left == nil || right == nil {
		left, right = p.typeOf(l.e), p.typeOf(r.e)
	}
	if comparesMixed(op.Name, p.typeOf(l.e), p.typeOf(r.e)) {
		l.to, r.to = nil, nil
	}
	p.paren("(")
	p.inner(l, &place{form: formOperator, op: op.Name, left: true})
	p.w(" ", p.operatorName(op, left, right), " ")
	p.inner(r, &place{form: formOperator, op: op.Name})
	p.paren(")")
}

// operatorName returns the printed name of an operator. l and r are the types of its operands, which may be unknown.
func (p *printer) operatorName(op ast.Operator, l, r *types.T) string {
	l, r = operandFor(op, l), operandFor(op, r)
	if op.OID != 0 && op.OID != storedtree.OfText {
		if x, ok := p.Plan.Catalog.ByID(catalog.ID(op.OID)).(*catalog.Extension); ok {
			return p.Names.OperatorName(op.Name, x.Name, l, r)
		}
		return p.Names.UserOperatorName(catalog.ID(op.OID))
	}
	if p.unbound {
		return op.Name
	}
	extension := ""
	if o, err := p.Plan.Registry.FindOperator(op.Name, l, r); err == nil {
		extension = cmp.Or(o.Fn.Extension, types.OfExtension(o.Right))
	} else {
		for name, registry := range p.Plan.Registry.Extensions {
			if _, err := registry.FindOperator(op.Name, l, r); err == nil {
				extension = name
			}
		}
	}
	return p.Names.OperatorName(op.Name, extension, l, r)
}

// operandFor returns the type by which op was chosen for an operand of type t.
func operandFor(op ast.Operator, t *types.T) *types.T {
	if op.OID == storedtree.OfText {
		return storedtree.AsText(t)
	}
	return t
}

// compared returns the left operand of a comparison with the rows of a query.
func (p *printer) compared(op ast.Operator, e ast.Expr) operand {
	if t := p.typeOf(e); operandFor(op, t) != t {
		return operand{e, types.Text, true}
	}
	return asBound(p.notes, e)
}

// asBound returns e as an operand without a conversion. A literal keeps the type that the binder has given it, such as citext.
func asBound(notes *storedtree.Notes, e ast.Expr) operand {
	if c, ok := notes.Exprs[e].(*expr.Const); ok && c.Converted != nil {
		return operand{e, c.Converted.T, true}
	}
	return operand{e: e, implicit: true}
}

// comparesMixed reports whether op compares dates and timestamps of different types, or text and name. PostgreSQL has operators
// for these. Here the operands have implicit conversions, which are not printed.
func comparesMixed(op string, l, r *types.T) bool {
	both := func(oids ...types.OID) bool { return oneOf(l.OID, oids...) && oneOf(r.OID, oids...) }
	return l.OID != r.OID && oneOf(op, "=", "<>", "!=", "<", "<=", ">", ">=") &&
		(both(types.OIDDate, types.OIDTimestamp, types.OIDTimestampTZ) || both(types.OIDText, types.OIDName))
}

func (p *printer) logical(word string, f form, args []ast.Expr) {
	p.paren("(")
	for i, a := range args {
		if i > 0 {
			p.w(" ", word, " ")
		}
		p.inner(operand{e: a, to: types.Bool}, &place{form: f})
	}
	p.paren(")")
}

// notIf calls arg, which prints a condition. It negates the condition if not is set.
func (p *printer) notIf(not bool, arg func()) {
	if not {
		p.paren("(")
		p.w("NOT ")
		defer p.paren(")")
	}
	arg()
}

// test prints arg IS [NOT] what.
func (p *printer) test(arg operand, what string, not bool) {
	p.paren("(")
	p.inner(arg, inTest)
	p.w(" IS ")
	p.wIf(not, "NOT ")
	p.w(what)
	p.paren(")")
}

func (p *printer) isDistinct(e *ast.IsDistinct) {
	switch {
	case ast.Is[*ast.Null](e.R):
		p.test(operand{e: e.L, implicit: true}, "NULL", !e.Not)
		return
	case ast.Is[*ast.Null](e.L):
		p.test(operand{e: e.R, implicit: true}, "NULL", !e.Not)
		return
	}
	_, l, r := p.implied(&e.Implied, "=", p.typeOf(e.L), p.typeOf(e.R))
	if comparesMixed("=", p.typeOf(e.L), p.typeOf(e.R)) {
		l, r = nil, nil
	}
	p.notIf(e.Not, func() {
		p.paren("(")
		p.inner(operand{e.L, l, true}, inTest)
		p.w(" IS DISTINCT FROM ")
		p.inner(operand{e.R, r, true}, inTest)
		p.paren(")")
	})
}

// implied returns the operator that a node applies without naming it, and the types to which it converts its operands.
func (p *printer) implied(in *ast.Implied, name string, left, right *types.T) (op ast.Operator, l, r *types.T) {
	var users []*expr.Operator
	for _, id := range in.Operators {
		if o := p.notes.Operators[id]; o != nil && o.Name == name {
			users = append(users, o)
		}
	}
	if users != nil {
		if o, _ := p.Plan.Registry.FindUserOperator(p.Plan.Eval.Settings, name, users, false, left, right); o != nil {
			l, r = operandTypes(o, left, right)
			return ast.Operator{Name: name, OID: ast.OID(o.OID)}, l, r
		}
	}
	if op.Name = name; slices.Contains(in.Operators, storedtree.OfText) {
		op.OID = storedtree.OfText
	}
	l, r = p.operator(name, operandFor(op, left), operandFor(op, right))
	return op, l, r
}

// onlyImplied returns the operator of a node that applies only one.
func onlyImplied(in *ast.Implied, name string) ast.Operator {
	if len(in.Operators) == 1 {
		return ast.Operator{Name: name, OID: in.Operators[0]}
	}
	return ast.Operator{Name: name}
}

func (p *printer) compare(in *ast.Implied, name string, l, r ast.Expr) {
	op, lt, rt := p.implied(in, name, p.typeOf(l), p.typeOf(r))
	p.infix(op, operand{l, lt, true}, operand{r, rt, true})
}

// between prints BETWEEN as two comparisons.
func (p *printer) between(e *ast.Between) {
	within := func(lo, hi ast.Expr) {
		p.paren("(")
		if e.Not {
			p.compare(&e.Implied, "<", e.X, lo)
			p.w(" OR ")
			p.compare(&e.Implied, ">", e.X, hi)
		} else {
			p.compare(&e.Implied, ">=", e.X, lo)
			p.w(" AND ")
			p.compare(&e.Implied, "<=", e.X, hi)
		}
		p.paren(")")
	}
	if !e.Symmetric {
		within(e.Low, e.High)
		return
	}
	between := " OR "
	if e.Not {
		between = " AND "
	}
	p.paren("(")
	within(e.Low, e.High)
	p.w(between)
	within(e.High, e.Low)
	p.paren(")")
}

// inList divides the values of x IN (...). Values that do not depend on the row form an array. The others are compared
// individually.
type inList struct {
	array, each []ast.Expr
	elem        *types.T
}

func (p *printer) inParts(e *ast.In) inList {
	var in inList
	shared, noted := p.notes.SharedItems[e]
	noted = noted && p.typeOf(e.X).Family != types.FamRecord
	for i, x := range e.List {
		if _, isShared := slices.BinarySearch(shared, i); isShared || !noted && p.constantInRow(x) {
			in.array = append(in.array, x)
		} else {
			in.each = append(in.each, x)
		}
	}
	if len(in.array) > 1 {
		ts := []*types.T{p.typeOf(e.X)}
		for _, x := range in.array {
			ts = append(ts, p.typeOf(x))
		}
		if in.elem = expr.ListType(p.Plan.Eval.Settings, ts); in.elem != nil {
			return in
		}
	}
	in.array, in.each = nil, e.List
	return in
}

func (p *printer) constantInRow(e ast.Expr) bool {
	x := p.notes.Exprs[e]
	return x == nil || expr.IsRowIndependent(x)
}

func (p *printer) in(e *ast.In) {
	if e.Query != nil {
		p.notIf(e.Not, func() {
			p.w("(")
			op := onlyImplied(&e.Implied, "=")
			p.expr(p.compared(op, e.X), nil)
			p.comparedQuery(e.X, op, "ANY", e.Query)
		})
		return
	}
	if p.unbound || isRow(e.X) && slices.ContainsFunc(p.inParts(e).each, isRow) { // = would compare cast rows as values
		p.w("(")
		p.inner(operand{e: e.X}, inAny)
		p.wIf(e.Not, " NOT")
		p.variadic(" IN ", e.List, types.Unknown)
		p.w(")")
		return
	}
	op, quantifier, word := "=", "ANY", " OR "
	if e.Not {
		op, quantifier, word = "<>", "ALL", " AND "
	}
	parts := p.inParts(e)
	array := func() {
		o, l, r := p.implied(&e.Implied, op, p.typeOf(e.X), parts.elem)
		arr := &ast.Array{Elems: parts.array}
		p.scalarArray(o, quantifier, operand{e.X, l, true}, func() {
			t := types.ArrayOf(parts.elem)
			if r != nil && r.OID != parts.elem.OID {
				p.paren("(")
				p.array(arr, t)
				p.paren(")")
				p.w("::", p.typeName(types.ArrayOf(r)))
				return
			}
			p.array(arr, t)
		})
	}
	n := len(parts.each)
	if parts.array != nil {
		n++
	}
	if n == 1 && parts.array != nil {
		array()
		return
	}
	if n > 1 {
		p.paren("(")
	}
	if parts.array != nil {
		p.wIf(p.Pretty, "(")
		array()
		p.wIf(p.Pretty, ")")
		p.w(word)
	}
	for i, x := range parts.each {
		if i > 0 {
			p.w(word)
		}
		p.compare(&e.Implied, op, e.X, x)
	}
	if n > 1 {
		p.paren(")")
	}
}

// comparedQuery prints the rest of (x op quantifier (q)) after x. It prints = ANY as IN.
func (p *printer) comparedQuery(x ast.Expr, op ast.Operator, quantifier string, q *ast.Select) {
	words := p.operatorName(op, p.typeOf(x), p.typeOf(x)) + " " + quantifier
	if words == "= ANY" {
		words = "IN"
	}
	p.subquery(" "+words+" ", q)
	p.w(")")
}

func (p *printer) scalarArray(op ast.Operator, quantifier string, l operand, array func()) {
	p.paren("(")
	p.inner(l, inAny)
	p.w(" ", p.operatorName(op, l.to, l.to), " ", quantifier, " (")
	array()
	p.w(")")
	p.paren(")")
}

func (p *printer) quantified(e *ast.Quantified) {
	quantifier := "ANY"
	if e.All {
		quantifier = "ALL"
	}
	if e.Query != nil {
		p.w("(")
		if row, ok := e.X.(*ast.Row); ok {
			p.w("(")
			p.list(len(row.Elems), func(i int) { p.expr(p.compared(e.Op, row.Elems[i]), inCall) })
			p.w(")")
		} else {
			p.expr(p.compared(e.Op, e.X), nil)
		}
		p.comparedQuery(e.X, e.Op, quantifier, e.Query)
		return
	}
	var l, r *types.T
	if x, ok := p.notes.Exprs[e].(*expr.ScalarArray); ok {
		l, r = x.Left.Type(), x.Right.Type()
	}
	p.scalarArray(e.Op, quantifier, operand{e.X, l, true}, func() {
		p.inner(operand{e.Array, r, true}, inAny)
		if _, ok := p.unwrap(e.Array).(*ast.Subquery); ok { // without a cast, it would be a set of values
			p.w("::", p.typeName(p.typeOf(e.Array)))
		}
	})
}

func (p *printer) match(e *ast.Match) {
	op := [...]string{ast.Like: "~~", ast.ILike: "~~*", ast.SimilarTo: "~"}[e.Kind]
	if e.Not {
		op = "!" + op
	}
	var l, r *types.T
	if c, ok := p.notes.Exprs[e].(*expr.Call); ok {
		l, r = argType(c, 0), argType(c, 1)
	}
	left := operand{e.X, l, true}
	if e.Kind != ast.SimilarTo && e.Escape == nil {
		p.infix(onlyImplied(&e.Implied, op), left, operand{e.Pattern, r, true})
		return
	}
	fn := "like_escape"
	if e.Kind == ast.SimilarTo {
		fn = "similar_to_escape"
	}
	p.paren("(")
	p.inner(left, &place{form: formOperator})
	p.w(" ", p.operatorName(onlyImplied(&e.Implied, op), l, r), " ", fn, "(")
	p.expr(operand{e.Pattern, types.Text, true}, inCall)
	if e.Escape != nil {
		p.w(", ")
		p.expr(operand{e.Escape, types.Text, true}, inCall)
	}
	p.w(")")
	p.paren(")")
}

func (p *printer) caseExpr(e *ast.Case) {
	t := p.typeOf(e)
	p.line("CASE", 0, stepVar, 0)
	if e.Operand != nil {
		p.w(" ")
		p.expr(operand{e: e.Operand, implicit: true}, inCall)
	}
	for _, when := range e.Whens {
		p.space("", " ")
		p.line("WHEN ", 0, 0, 0)
		if e.Operand != nil {
			_, _, r := p.implied(&e.Implied, "=", p.typeOf(e.Operand), p.typeOf(when.Cond))
			p.expr(operand{when.Cond, r, true}, inCall)
		} else {
			p.expr(operand{e: when.Cond, to: types.Bool}, inCall)
		}
		p.w(" THEN ")
		p.expr(operand{when.Result, t, true}, inCall)
	}
	p.space("", " ")
	p.line("ELSE ", 0, 0, 0)
	if e.Else != nil {
		p.expr(operand{e.Else, t, true}, inCall)
	} else {
		p.w("NULL")
		p.label(t)
	}
	p.space("", " ")
	p.line("END", -stepVar, 0, 0)
}

func (p *printer) variadic(name string, args []ast.Expr, t *types.T) {
	p.w(name, "(")
	p.list(len(args), func(i int) { p.expr(operand{args[i], t.WithTypmod(-1), true}, inCall) })
	p.w(")")
}

// arrayType returns the type of ARRAY[...]. required is the type that the context requires, or nil.
func (p *printer) arrayType(e *ast.Array, required *types.T) *types.T {
	t := p.typeOf(e)
	if required != nil && required.IsArray() && !required.IsPolymorphic() && t.OID == types.OIDUnknown {
		return required
	}
	return t
}

func (p *printer) array(e *ast.Array, t *types.T) {
	p.w("ARRAY[")
	p.list(len(e.Elems), func(i int) {
		if inner, ok := e.Elems[i].(*ast.Array); ok {
			p.array(inner, t)
			return
		}
		var elem *types.T
		if t.Elem != nil {
			elem = t.Elem.WithTypmod(-1)
		}
		p.expr(operand{e.Elems[i], elem, true}, inCall)
	})
	p.w("]")
	if len(e.Elems) == 0 {
		p.label(t)
	}
}

func (p *printer) subscript(e *ast.Subscript) {
	_, isParam := p.notes.Exprs[e.X].(*expr.Param)
	bare := (ast.Is[*ast.ColumnRef](e.X) && !p.value || ast.Is[*ast.Field](e.X)) && !isParam
	p.enclosed(!bare, operand{e: e.X, implicit: true}, inCall)
	index := types.Int4
	if t := p.typeOf(e.X); t.OID == types.OIDJSONB {
		index = types.Text
	} else if def := t.Subscript(); def != nil {
		index = def.Key
	}
	for _, ix := range e.Indexes {
		p.index(ix, index)
	}
}

// index prints a subscript or a slice. t is the type of subscripts, or nil if it is not known.
func (p *printer) index(ix ast.Index, t *types.T) {
	p.w("[")
	if ix.Lower != nil {
		p.expr(operand{e: ix.Lower, to: t}, inCall)
	}
	p.wIf(ix.Slice, ":")
	if ix.Upper != nil {
		p.expr(operand{e: ix.Upper, to: t}, inCall)
	}
	p.w("]")
}
