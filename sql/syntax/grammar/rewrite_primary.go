package grammar

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// rwPrimary writes an operand without operators. It returns whether subscripts and fields may follow. PostgreSQL only allows them
// after column names, parameters and parentheses.
func (p *Parser) rwPrimary() (indirection bool) {
	at := p.Index
	t := p.Peek()
	switch t.Kind {
	case token.Integer, token.Float, token.String, token.Bits, token.Hex:
		p.emitToken(at)
		p.Index++
	case token.National:
		p.Index++
		p.emitLiteral(at, &ast.TypeName{Pos: ast.Pos(t.Pos), Name: systemType("bpchar")}, t)
	case token.Param:
		p.checkParam(t)
		p.emitToken(at)
		p.Index++
		return true
	case '(':
		return p.rwParen()
	case token.Quoted:
		return p.rwName()
	case token.Ident:
		return p.rwWord()
	default:
		p.Fail()
	}
	return false
}

func (p *Parser) checkParam(t *token.Token) {
	if n, err := strconv.Atoi(t.Text); err != nil || n < 1 || n > token.ParamMax {
		p.ErrorAt(ast.Pos(t.Pos), sqlstate.UndefinedParameter, "there is no parameter $%s", t.Text)
	}
}

// rwParen writes a subquery, a row or an expression in parentheses. It returns false for a row.
func (p *Parser) rwParen() bool {
	query := p.IsQuery(p.Index)
	p.rwOpen()
	row := false
	if query {
		p.rwQuery()
	} else {
		row = p.rwExprList() > 1
	}
	p.rwClose()
	return !row
}

// rwWord writes an operand that begins with an unquoted word.
func (p *Parser) rwWord() (indirection bool) {
	at := p.Index
	t := p.Peek()
	next := p.PeekAt(1)
	if t.Text == "merge_action" && next.Kind == '(' {
		p.Index += 2
		p.ExpectPunct(')')
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: &ast.MergeAction{Pos: p.TokPos(at)}})
		return false
	}
	if next.Kind == '(' && p.rwJSON() {
		return false
	}
	if t.Keyword == token.NoKeyword || next.Kind == '.' && t.Class() != token.Reserved {
		return p.rwName()
	}
	switch t.Keyword {
	case token.NULL, token.TRUE, token.FALSE, token.DEFAULT, token.CURRENT_DATE, token.CURRENT_ROLE, token.CURRENT_USER,
		token.SESSION_USER, token.SYSTEM_USER, token.USER, token.CURRENT_CATALOG:
		p.emitToken(at)
		p.Index++
		return false
	case token.CURRENT_SCHEMA:
		if next.Kind == '(' { // current_schema() is a function
			break
		}
		p.emitToken(at)
		p.Index++
		return false
	case token.CURRENT_TIME, token.CURRENT_TIMESTAMP, token.LOCALTIME, token.LOCALTIMESTAMP:
		p.emitToken(at)
		p.Index++
		if p.AcceptPunct('(') {
			p.IntConst()
			p.ExpectPunct(')')
		}
		return false
	case token.CASE:
		p.rwCase()
		return false
	case token.CAST:
		p.Index++
		p.ExpectPunct('(')
		c := p.newCarrier(carrier{kind: cCast, tok: int32(at), flag: true})
		p.emitRef(carrierRef, c, at)
		p.emit("(", at)
		p.rwExpr()
		p.emit(")", at)
		p.Expect(token.AS)
		p.carriers[c].node = p.TypeName()
		p.ExpectPunct(')')
		return false
	case token.EXISTS:
		if next.Kind == '(' {
			p.Index++
			p.emit("EXISTS", at)
			p.rwSubquery()
			return false
		}
	case token.ARRAY:
		p.Index++
		switch {
		case p.IsPunct('['):
			p.rwArray(at)
		case p.IsPunct('('):
			p.emitCall(carrier{kind: cArrayQuery, tok: int32(at)})
			p.rwSubquery()
			p.emit(")", at)
		default:
			p.Fail()
		}
		return false
	case token.ROW:
		if next.Kind == '(' {
			p.Index += 2
			p.emitCall(carrier{kind: cRow, tok: int32(at)})
			if !p.IsPunct(')') {
				p.rwExprList()
			}
			p.rwClose()
			return false
		}
	case token.ANY, token.SOME, token.ALL:
		if !p.behindOperator() {
			p.Fail()
		}
		p.Index++
		if next.Kind != '(' {
			p.Fail()
		}
		p.emitCall(carrier{kind: cQuantified, tok: int32(at)})
		p.rwParen()
		p.emit(")", at)
		return false
	case token.INTERVAL:
		if p.rwInterval() {
			return false
		}
	case token.EXTRACT, token.SUBSTRING, token.POSITION, token.OVERLAY, token.TRIM, token.NORMALIZE, token.COLLATION, token.TREAT:
		if next.Kind == '(' && t.Keyword != token.COLLATION || t.Keyword == token.COLLATION && next.Keyword == token.FOR {
			p.rwSpecialCall()
			return false
		}
	case token.XMLCONCAT, token.XMLELEMENT, token.XMLEXISTS, token.XMLFOREST, token.XMLPARSE, token.XMLPI, token.XMLROOT, token.XMLSERIALIZE:
		if next.Kind == '(' {
			p.Unsupported(ast.Pos(t.Pos), "%s", strings.ToUpper(t.Text))
		}
	case token.UNIQUE:
		if next.Kind == '(' {
			p.Unsupported(ast.Pos(t.Pos), "UNIQUE predicate")
		}
	case token.COALESCE, token.NULLIF, token.GREATEST, token.LEAST, token.GROUPING:
		if next.Kind == '(' {
			p.Index++
			p.rwCall(at)
			return false
		}
	}
	return p.rwName()
}

// behindOperator reports whether the previous token ends an operator. ANY and ALL require this.
func (p *Parser) behindOperator() bool {
	if p.Index == 0 {
		return false
	}
	t := &p.Tokens[p.Index-1]
	switch {
	case t.Kind == token.Op, t.Keyword == token.LIKE, t.Keyword == token.ILIKE:
		return true
	case t.Kind == ')' && t.Match > 0:
		return p.Tokens[t.Match-1].Keyword == token.OPERATOR
	}
	return false
}

// rwName writes an operand that begins with a name: a column reference, a function call or a literal of a named type.
func (p *Parser) rwName() (indirection bool) {
	at := p.Index
	t := p.Peek()
	if p.isTypedLiteral() {
		p.rwTypedLiteral()
		return false
	}
	class := t.Class()
	if class == token.Reserved {
		p.Fail()
	}
	p.Index++
	dotted := false
	if class == token.TypeFuncName && p.IsPunct('.') {
		p.Fail()
	}
	for p.IsPunct('.') {
		switch n := p.PeekAt(1); {
		case n.Kind == token.Ident || n.Kind == token.Quoted:
			dotted = true
			p.Index += 2
			continue
		case n.Kind == token.Op && n.Text == "*":
			p.Index += 2
			p.emitToken(at) // table.*
			return false
		}
		p.Index++
		p.Fail()
	}
	if p.IsPunct('(') {
		if !dotted && class == token.ColumnName {
			p.Fail()
		}
		p.rwCall(at)
		return false
	}
	if class == token.TypeFuncName {
		p.Fail()
	}
	p.emitToken(at)
	return true
}

// rwCall writes a function call. name is the first token of the function's name. The cursor is at the opening parenthesis.
func (p *Parser) rwCall(name int) {
	m := p.mark()
	depth := p.Depth
	p.Deeper()
	p.emitToken(name)
	p.rwOpen()
	some := false
	sep := func() {
		if some {
			p.emit(",", p.Index)
		}
		some = true
	}
	switch {
	case p.AcceptOp("*"):
	case p.IsPunct(')'):
	default:
		if !p.Accept(token.ALL) {
			p.Accept(token.DISTINCT)
		}
		for more := true; more; more = p.AcceptPunct(',') {
			sep()
			if at := p.Index; p.Accept(token.VARIADIC) {
				p.emitCall(carrier{kind: cVariadic, tok: int32(at)})
				p.rwArg()
				p.emit(")", at)
				break
			}
			p.rwArg()
		}
		if at := p.Index; p.Accept(token.ORDER) {
			p.Expect(token.BY)
			sep()
			p.rwAggOrder(at, false)
		}
	}
	p.ExpectPunct(')')
	if at := p.Index; p.Is2(token.WITHIN, token.GROUP) {
		p.Index += 2
		p.ExpectPunct('(')
		p.Expect(token.ORDER, token.BY)
		sep()
		p.rwAggOrder(at, true)
		p.ExpectPunct(')')
	}
	if at := p.Index; p.Is(token.FILTER) && p.PeekAt(1).Kind == '(' {
		p.Index += 2
		p.Expect(token.WHERE)
		sep()
		p.emitCall(carrier{kind: cFilter, tok: int32(at)})
		p.rwExpr()
		p.emit(")", at)
		p.ExpectPunct(')')
	}
	p.emit(")", p.Index)
	p.rwOver(m, name)
	p.Depth = depth
}

// rwOver writes the optional OVER clause of a call. The call begins at m in the output. name is the token of its function.
func (p *Parser) rwOver(m mark, name int) {
	if p.Is(token.OVER) {
		p.insert(m, []byte("first_value( "), name)
		p.emit(") OVER", p.Index)
		p.Index++
		if p.IsPunct('(') {
			p.rwWindowSpec()
		} else {
			at := p.Index
			p.emitCarrier(carrier{kind: cWindow, tok: int32(at), text: p.ColID().Text})
		}
	}
}

// rwArg writes an argument of a call, which may be named.
func (p *Parser) rwArg() {
	t := p.Peek()
	if k := p.PeekAt(1).Kind; (k == token.Arrow || k == token.Assign) && token.IsName(t, token.TypeFuncName) {
		p.emitCall(carrier{kind: cNamedArg, tok: int32(p.Index), text: t.Text})
		p.Index += 2
		p.rwExpr()
		p.emit(")", p.Index)
		return
	}
	p.rwExpr()
}

func (p *Parser) rwAggOrder(at int, within bool) {
	p.emitCall(carrier{kind: cAggOrder, tok: int32(at), flag: within})
	for more := true; more; more = p.rwComma() {
		p.rwSortItem(true)
	}
	p.emit(")", at)
}

// rwSortItem writes an item of ORDER BY. It uses a carrier if the item has options.
func (p *Parser) rwSortItem(nested bool) {
	at := p.Index
	m := p.mark()
	p.rwExpr()
	by := ast.SortBy{Pos: p.TokPos(at)}
	switch {
	case p.Accept(token.ASC):
		by.Direction = ast.SortAsc
	case p.Accept(token.DESC):
		by.Direction = ast.SortDesc
	case p.Accept(token.USING):
		by.Direction = ast.SortUsing
		by.Using = p.Operator()
	}
	by.Nulls = p.NullsOrder()
	if by.Direction == ast.SortDesc && by.Nulls == ast.NullsDefault && !nested {
		p.emit("DESC", p.Index-1)
		return
	}
	if by.Direction != ast.SortDefault || by.Nulls != ast.NullsDefault {
		p.insertCall(m, carrier{kind: cSort, tok: int32(at), node: by})
		p.emit(")", at)
	}
}

func (p *Parser) rwCase() {
	at := p.Index
	depth := p.Depth
	p.Deeper()
	p.Index++
	p.emit("CASE", at)
	if !p.Is(token.WHEN) {
		p.rwExpr()
	}
	if !p.Is(token.WHEN) {
		p.Fail()
	}
	for p.rwKeyword(token.WHEN, "WHEN") {
		p.rwExpr()
		p.emit("THEN", p.Index)
		p.Expect(token.THEN)
		p.rwExpr()
	}
	if p.rwKeyword(token.ELSE, "ELSE") {
		p.rwExpr()
	}
	p.emit("END", p.Index)
	p.Expect(token.END)
	p.Depth = depth
}

// rwArray writes the bracketed part of ARRAY[...]. Nested brackets need no ARRAY. at is the source token that gives the position
// of the result.
func (p *Parser) rwArray(at int) {
	depth := p.Depth
	p.Deeper()
	p.emitCall(carrier{kind: cArray, tok: int32(at)})
	p.Index++
	for first := true; !p.IsPunct(']') || !first; first = false {
		if !first && !p.rwComma() {
			break
		}
		if p.IsPunct('[') {
			p.rwArray(p.Index)
		} else {
			p.rwExpr()
		}
	}
	p.emit(")", p.Index)
	p.ExpectPunct(']')
	p.Depth = depth
}

// rwSubquery writes a query in parentheses.
func (p *Parser) rwSubquery() {
	p.expectQuery()
	p.rwOpen()
	p.rwQuery()
	p.rwClose()
}

// expectQuery fails unless a query in parentheses is next. The error is at the first token that is no opening parenthesis.
func (p *Parser) expectQuery() {
	if p.IsQuery(p.Index) {
		return
	}
	for p.IsPunct('(') {
		p.Index++
	}
	p.Fail()
}

// isTypedLiteral reports whether the name at the cursor is the type of a string literal, as in date '2020-01-01' or double
// precision '1'.
func (p *Parser) isTypedLiteral() bool {
	t := p.Peek()
	if t.Class() == token.Reserved {
		return false
	}
	n := 1
	switch t.Keyword {
	case token.DOUBLE:
		return p.PeekAt(1).Keyword == token.PRECISION && p.PeekAt(2).Kind == token.String
	case token.NATIONAL:
		return p.PeekAt(1).Keyword == token.CHARACTER || p.PeekAt(1).Keyword == token.CHAR
	case token.CHARACTER, token.CHAR, token.NCHAR, token.BIT, token.VARCHAR:
		if p.PeekAt(1).Keyword == token.VARYING {
			n = 2
		}
	default:
		for p.PeekAt(n).Kind == '.' && (p.PeekAt(n+1).Kind == token.Ident || p.PeekAt(n+1).Kind == token.Quoted) {
			n += 2
		}
	}
	k := p.PeekAt(n)
	if k.Kind == '(' {
		n = int(k.Match) - p.Index + 1
		k = p.PeekAt(n)
	}
	if (t.Keyword == token.TIME || t.Keyword == token.TIMESTAMP) && (k.Keyword == token.WITH || k.Keyword == token.WITHOUT) &&
		p.PeekAt(n+1).Keyword == token.TIME && p.PeekAt(n+2).Keyword == token.ZONE {
		k = p.PeekAt(n + 3)
	}
	return k.Kind == token.String
}

func (p *Parser) rwTypedLiteral() {
	at := p.Index
	typ := p.SimpleTypeName()
	t := p.Peek()
	if t.Kind != token.String {
		p.Fail()
	}
	if len(typ.Mods) == 1 {
		// char has the default length 1, but this does not apply to a literal.
		if n, ok := typ.Mods[0].(*ast.Number); ok && n.Pos == ast.NoPos {
			typ.Mods = nil
		}
	}
	p.Index++
	p.emitLiteral(at, typ, t)
}

func (p *Parser) emitLiteral(at int, typ *ast.TypeName, t *token.Token) {
	p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: &ast.Cast{
		Pos: p.TokPos(at), Type: typ, Literal: true, X: &ast.String{Pos: ast.Pos(t.Pos), Value: t.Text}}})
}

// rwInterval writes interval 'x' day to second and interval(p) 'x'. It returns false if "interval" is not the type of a literal
// here.
func (p *Parser) rwInterval() bool {
	at := p.Index
	n := p.PeekAt(1)
	if n.Kind == '(' {
		n = p.PeekAt(int(n.Match) - p.Index + 1)
	}
	if n.Kind != token.String {
		return false
	}
	p.Index++
	typ := &ast.TypeName{Pos: p.TokPos(at), Name: systemType("interval")}
	if p.IsPunct('(') {
		typ.Mods = token.ParenList(p.Cursor, p.Expr)
	}
	t := p.Peek()
	if t.Kind != token.String {
		p.Fail()
	}
	p.Index++
	if typ.Mods == nil {
		p.intervalFields(typ)
	}
	p.emitLiteral(at, typ, t)
	return true
}

// NullsOrder parses NULLS FIRST or NULLS LAST, if it is next.
func (p *Parser) NullsOrder() ast.NullsOrder {
	switch {
	case p.Accept2(token.NULLS, token.FIRST):
		return ast.NullsFirst
	case p.Accept2(token.NULLS, token.LAST):
		return ast.NullsLast
	}
	return ast.NullsDefault
}
