package grammar

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// level is the precedence of an operator in PostgreSQL, the lowest first.
//
// This file writes expressions into fragments. It identifies operands and operators. The grammar resolves precedence, except
// where the two dialects disagree. There this file adds brackets or carriers.
type level int

const (
	lvNone level = iota
	lvOr
	lvAnd
	lvNot
	lvIs      // IS ..., ISNULL, NOTNULL
	lvCompare // < > = <= >= <>, not associative
	lvIn      // BETWEEN, IN, LIKE, ILIKE, SIMILAR
	lvOp      // all other operators
	lvAdd
	lvMul
	lvPow
)

// exprMode distinguishes PostgreSQL's a_expr and b_expr. b_expr is used where AND, IN, COLLATE and similar operators would be
// ambiguous.
type exprMode uint8

const (
	modeA exprMode = iota
	modeB
)

// rwExpr writes the longest expression at the cursor.
func (p *Parser) rwExpr() { p.rwLevel(lvOr, modeA) }

// infix returns the level of the infix or postfix operator at the cursor.
func (p *Parser) infix(mode exprMode) level {
	t := p.Peek()
	if t.Kind == token.Op {
		switch t.Text {
		case "=", "<", ">", "<=", ">=", "<>":
			return lvCompare
		case "+", "-":
			return lvAdd
		case "*", "/", "%":
			return lvMul
		case "^":
			return lvPow
		}
		return lvOp
	}
	switch t.Keyword {
	case token.NoKeyword:
		return lvNone
	case token.OPERATOR:
		if p.PeekAt(1).Kind == '(' {
			return lvOp
		}
	case token.IS:
		if mode == modeB {
			n := 1
			if p.PeekAt(1).Keyword == token.NOT {
				n = 2
			}
			if k := p.PeekAt(n).Keyword; k != token.DISTINCT && k != token.DOCUMENT {
				return lvNone
			}
		}
		return lvIs
	}
	if mode == modeB {
		return lvNone
	}
	switch t.Keyword {
	case token.AND:
		return lvAnd
	case token.OR:
		return lvOr
	case token.ISNULL, token.NOTNULL:
		return lvIs
	case token.IN, token.BETWEEN, token.LIKE, token.ILIKE:
		return lvIn
	case token.SIMILAR:
		if p.PeekAt(1).Keyword == token.TO {
			return lvIn
		}
	case token.NOT:
		switch p.PeekAt(1).Keyword {
		case token.IN, token.BETWEEN, token.LIKE, token.ILIKE, token.SIMILAR:
			return lvIn
		}
	case token.OVERLAPS:
		return lvOp
	}
	return lvNone
}

// rwLevel writes an expression up to the first operator whose precedence is below lowest.
func (p *Parser) rwLevel(lowest level, mode exprMode) {
	depth := p.Depth
	p.Deeper()
	// isLeft is the start of the left operand for IS and comparisons. inLeft is that for IN, LIKE, BETWEEN and operators before
	// ANY.
	isLeft := p.rwOperand(lowest-1, mode)
	inLeft := isLeft
	// These operators are not associative. The variables record which kinds have occurred.
	var compared, matched, distinct bool
	for {
		lv := p.infix(mode)
		if lv == lvNone || lv < lowest {
			break
		}
		t := p.Peek()
		switch lv {
		case lvOr, lvAnd:
			p.logicals++
			if p.logicals > logicalMax {
				p.Bail(sqlstate.New(sqlstate.StatementTooComplex, "more than %d ANDs and ORs in one statement", logicalMax).At(int(t.Pos)))
			}
			if !p.rwKeyword(token.AND, "AND") {
				p.rwKeyword(token.OR, "OR")
			}
			isLeft = p.rwOperand(lv, mode)
			inLeft = isLeft
			compared, matched, distinct = false, false, false
			continue
		case lvIs:
			if distinct {
				p.Fail() // a IS DISTINCT FROM b IS NULL
			}
			distinct = !p.rwIs(mode)
			if !distinct {
				p.closeTest(isLeft, mode)
			}
			inLeft = isLeft
			compared, matched = false, false
		case lvIn:
			if matched {
				p.Fail() // a LIKE b LIKE c
			}
			matched = !p.rwPredicate()
			if !matched {
				p.closeTest(inLeft, mode)
			}
		case lvCompare:
			if compared {
				p.Fail() // a < b < c
			}
			compared, matched = true, false
			p.emit(t.Text, p.Index)
			p.Index++
			quantified := p.isQuantifier()
			inLeft = p.rwOperand(lv, mode)
			if quantified {
				p.closeTest(isLeft, mode)
				inLeft, compared = isLeft, false
			}
		case lvOp:
			p.emit("<<", p.Index)
			p.skipOperator()
			quantified := p.isQuantifier()
			p.rwOperand(lv, mode)
			if quantified {
				p.closeTest(inLeft, mode)
			}
		default:
			p.emit(t.Text, p.Index)
			p.Index++
			p.rwOperand(lv, mode)
		}
		p.Deeper()
	}
	p.Depth = depth
}

// isQuantifier reports whether ANY (, SOME ( or ALL ( is next.
func (p *Parser) isQuantifier() bool {
	k := p.Peek().Keyword
	return (k == token.ANY || k == token.SOME || k == token.ALL) && p.PeekAt(1).Kind == '('
}

// closeTest puts brackets around the test that was written since m if a tighter operator follows. For example, x IS NULL::text
// means (x IS NULL)::text.
func (p *Parser) closeTest(m mark, mode exprMode) {
	t := p.Peek()
	if p.infix(mode) < lvIn && t.Kind != token.Cast && t.Keyword != token.COLLATE && !(t.Keyword == token.AT && p.PeekAt(1).Keyword == token.TIME) {
		return
	}
	p.insert(m, []byte("( "), p.Index)
	p.emit(")", p.Index)
	p.rwTightPostfix(m, false)
	if mode == modeA {
		p.rwLoosePostfix(m)
	}
}

// skipOperator skips an operator symbol, OPERATOR(schema.op) or OVERLAPS.
func (p *Parser) skipOperator() {
	if !p.Is(token.OPERATOR) {
		p.Index++
		return
	}
	p.Index++
	p.ExpectPunct('(')
	for p.Peek().Kind == token.Ident || p.Peek().Kind == token.Quoted {
		p.ColID()
		p.ExpectPunct('.')
	}
	if p.Peek().Kind != token.Op {
		p.Fail()
	}
	p.Index++
	p.ExpectPunct(')')
}

// rwIs writes the tests that begin with IS. It returns false for IS DISTINCT FROM, because another operand follows.
func (p *Parser) rwIs(mode exprMode) bool {
	at := p.Index
	if p.rwKeyword(token.ISNULL, "IS NULL") || p.rwKeyword(token.NOTNULL, "IS NOT NULL") {
		return true
	}
	p.Expect(token.IS)
	not := p.Accept(token.NOT)
	c := carrier{kind: cTruth, flag: not, tok: int32(at)}
	switch t := p.Peek(); {
	case p.Accept(token.NULL):
		if not {
			p.emit("IS NOT NULL", at)
		} else {
			p.emit("IS NULL", at)
		}
		return true
	case p.Accept(token.TRUE):
		c.n = uint8(ast.True)
	case p.Accept(token.FALSE):
		c.n = uint8(ast.False)
	case p.Accept(token.UNKNOWN):
		c.n = uint8(ast.Unknown)
	case p.Accept(token.DISTINCT):
		p.Expect(token.FROM)
		p.emit("<=>", at)
		p.emitCall(carrier{kind: cDistinct, flag: not, tok: int32(at)})
		p.rwLevel(lvCompare, mode)
		p.emit(")", at)
		return false
	case p.Accept(token.NORMALIZED):
		c.kind = cNormalized
	case (t.Keyword == token.NFC || t.Keyword == token.NFD || t.Keyword == token.NFKC || t.Keyword == token.NFKD) && p.PeekAt(1).Keyword == token.NORMALIZED:
		p.Index += 2
		c.kind, c.text = cNormalized, t.Text
	case p.AcceptWord("json"):
		c.kind, c.node = cJSON, p.jsonPredicate()
	case t.Keyword == token.DOCUMENT:
		p.Unsupported(ast.Pos(t.Pos), "IS DOCUMENT")
	default:
		p.Fail()
	}
	p.emit("<=>", at)
	p.emitCarrier(c)
	return true
}

// rwPredicate writes [NOT] IN, BETWEEN, LIKE, ILIKE and SIMILAR TO. It returns true for IN, whose list in parentheses ends the
// predicate.
func (p *Parser) rwPredicate() bool {
	p.rwKeyword(token.NOT, "NOT")
	switch op := p.Index; {
	case p.Accept(token.IN):
		p.emit("IN", op)
		p.rwParen()
		return true
	case p.Accept(token.BETWEEN):
		p.emit("BETWEEN", op)
		if !p.Accept(token.SYMMETRIC) {
			p.Accept(token.ASYMMETRIC)
		}
		p.emit("(", op)
		p.rwLevel(lvCompare, modeB)
		p.emit(")", p.Index)
		p.emit("AND", p.Index)
		p.Expect(token.AND)
		p.emit("(", p.Index)
		p.rwLevel(lvOp, modeA)
		p.emit(")", p.Index)
	default:
		p.Index++
		if p.Tokens[op].Keyword == token.SIMILAR {
			p.Expect(token.TO)
		}
		p.emit("LIKE", op)
		c := carrier{kind: cPattern, tok: int32(op)}
		p.emitCall(c)
		p.rwLevel(lvOp, modeA)
		if p.Accept(token.ESCAPE) {
			p.emit(",", p.Index)
			p.rwLevel(lvOp, modeA)
		}
		p.emit(")", p.Index)
	}
	return false
}

// rwExprList writes expressions separated by commas and returns their number.
func (p *Parser) rwExprList() int {
	for n := 1; ; n++ {
		if len(p.frag.starts) > fragmentPiecesMax {
			at := p.Index
			p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: p.Expr()})
		} else {
			p.rwExpr()
		}
		if !p.rwComma() {
			return n
		}
	}
}

// rwOperand writes an operand with its prefix and postfix operators. prev is the precedence of the operator before it. It returns
// the start of the operand, after any NOT.
func (p *Parser) rwOperand(prev level, mode exprMode) mark {
	m := p.mark()
	if p.Is(token.NOT) && mode == modeA {
		at := p.Index
		p.Index++
		p.Deeper()
		if prev <= lvNot {
			p.emit("NOT", at)
			return p.rwOperand(lvNot, mode)
		}
		// PostgreSQL accepts true = NOT false. The grammar requires brackets.
		p.emit("(", at)
		p.emit("NOT", at)
		p.rwLevel(lvIs, mode)
		p.emit(")", p.Index)
		return m
	}
	if p.isQuantifier() {
		p.rwPrimary() // closeTest handles postfix operators
		return m
	}
	p.rwSigned()
	if mode == modeA {
		p.rwLoosePostfix(m)
	}
	return m
}

// rwLoosePostfix writes COLLATE, AT LOCAL and AT TIME ZONE after the operand that begins at m.
func (p *Parser) rwLoosePostfix(m mark) {
	for {
		at := p.Index
		switch {
		case p.Accept(token.COLLATE):
			name := p.ObjectName()
			p.insertCall(m, carrier{kind: cCollate, tok: int32(at), node: name})
			p.emit(")", at)
			p.rwTightPostfix(m, false)
		case p.Accept2(token.AT, token.LOCAL):
			p.insertCall(m, carrier{kind: cAtZone, tok: int32(at)})
			p.emit(")", at)
			p.rwTightPostfix(m, false)
		case p.Is2(token.AT, token.TIME) && p.PeekAt(2).Keyword == token.ZONE:
			p.Index += 3
			p.insertCall(m, carrier{kind: cAtZone, tok: int32(at)})
			p.emit(",", at)
			zone := p.mark()
			p.rwSigned()
			for p.Is(token.COLLATE) {
				c := p.Index
				p.Index++
				name := p.ObjectName()
				p.insertCall(zone, carrier{kind: cCollate, tok: int32(c), node: name})
				p.emit(")", c)
			}
			p.emit(")", at)
		default:
			return
		}
		p.Deeper()
	}
}

// rwSigned writes an operand and its prefix operators, including signs.
func (p *Parser) rwSigned() {
	t := p.Peek()
	if t.Kind == token.Op {
		at := p.Index
		switch t.Text {
		case "+", "-":
			depth := p.Depth
			p.Deeper()
			p.emit(t.Text, at)
			p.Index++
			p.rwSigned()
			p.Depth = depth
			return
		case "=", "<", ">", "<=", ">=", "<>", "*", "/", "%", "^":
			p.Fail()
		}
		p.rwPrefix()
		return
	}
	if t.Keyword == token.OPERATOR && p.PeekAt(1).Kind == '(' {
		p.rwPrefix()
		return
	}
	m := p.mark()
	p.rwTightPostfix(m, p.rwPrimary())
}

// rwPrefix writes a prefix operator other than a sign. It has the precedence of an infix operator, so @ a + b means @ (a + b).
func (p *Parser) rwPrefix() {
	at := p.Index
	p.skipOperator()
	p.emitCall(carrier{kind: cPrefix, tok: int32(at)})
	p.rwLevel(lvAdd, modeA)
	p.emit(")", p.Index)
}

// rwTightPostfix writes ::type after an operand. If indirection is set, it also writes [subscript] and .field.
func (p *Parser) rwTightPostfix(m mark, indirection bool) {
	for {
		at := p.Index
		if k := p.Peek().Kind; !indirection && k != token.Cast {
			return
		}
		switch p.Peek().Kind {
		case token.Cast:
			p.Index++
			indirection = false
			typ := p.TypeName()
			p.insertCall(m, carrier{kind: cCast, tok: int32(at), node: typ})
			p.emit(")", at)
		case '[':
			p.insertCall(m, carrier{kind: cSubscript, tok: int32(at)})
			for p.IsPunct('[') {
				p.emit(",", p.Index)
				p.rwSubscript()
			}
			p.emit(")", at)
		case '.':
			switch n := p.PeekAt(1); {
			case n.Kind == token.Ident || n.Kind == token.Quoted:
				p.insertCall(m, carrier{kind: cField, tok: int32(at + 1)})
				p.emit(")", at)
			case n.Kind == token.Op && n.Text == "*":
				p.insertCall(m, carrier{kind: cFieldStar, tok: int32(at)})
				p.emit(")", at)
				indirection = false
			default:
				p.Index++
				p.Fail()
			}
			p.Index += 2
		default:
			return
		}
		p.Deeper()
	}
}

// rwSubscript writes [i] or [lower:upper].
func (p *Parser) rwSubscript() {
	at := p.Index
	p.Index++
	c := carrier{kind: cSlice, tok: int32(at)}
	m := p.mark()
	if !p.IsPunct(':') {
		p.rwExpr()
		c.n |= 1
	}
	if p.AcceptPunct(':') {
		if !p.IsPunct(']') {
			if c.n&1 != 0 {
				p.emit(",", p.Index)
			}
			p.rwExpr()
			c.n |= 2
		}
		p.insertCall(m, c)
		p.emit(")", at)
	}
	p.ExpectPunct(']')
}

// Operator parses an operator: a symbol or OPERATOR(schema.op).
func (p *Parser) Operator() ast.Operator {
	at := p.Index
	if p.Peek().Kind != token.Op && !(p.Is(token.OPERATOR) && p.PeekAt(1).Kind == '(') {
		p.Fail()
	}
	p.skipOperator()
	return p.operatorAt(at)
}

// operatorAt returns the operator that begins at token i.
func (p *Parser) operatorAt(i int) ast.Operator {
	t := &p.Tokens[i]
	if t.Keyword != token.OPERATOR {
		return ast.Operator{Name: t.Text}
	}
	var op ast.Operator
	for i += 2; p.Tokens[i].Kind != token.Op; i += 2 {
		op.Schema = p.Tokens[i].Text
	}
	op.Name = p.Tokens[i].Text
	return op
}
