package grammar

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// rwFrom writes the items of FROM, or of USING in DELETE.
//
// In the fragment, every explicit join has an ON clause, even CROSS and NATURAL joins. The grammar would otherwise change the
// order of joins without a condition. The grammar has no FULL JOIN, so STRAIGHT_JOIN represents it.
func (p *Parser) rwFrom() {
	for more := true; more; more = p.rwComma() {
		p.rwTableExpr()
	}
}

// rwTableExpr writes an item with its joins and returns the number of joins.
func (p *Parser) rwTableExpr() int {
	depth := p.Depth
	p.Deeper()
	p.rwTableFactor()
	joins := 0
	var pending []openJoin
	for {
		at := p.Index
		switch t := p.Peek(); t.Keyword {
		case token.CROSS:
			p.Index++
			p.Expect(token.JOIN)
			p.emit("JOIN", at)
			p.rwTableFactor()
			p.emit("ON", at)
			p.emitCarrier(carrier{kind: cCross, tok: int32(at)})
		case token.NATURAL:
			p.Index++
			p.rwJoinKind()
			p.rwTableFactor()
			p.emit("ON", at)
			p.emitCarrier(carrier{kind: cNatural, tok: int32(at)})
		case token.JOIN, token.INNER, token.LEFT, token.RIGHT, token.FULL:
			p.rwJoinKind()
			pending = append(pending, openJoin{full: t.Keyword == token.FULL, right: p.mark(), joins: joins + 1})
			p.rwTableFactor()
		case token.ON, token.USING:
			if len(pending) == 0 {
				p.Depth = depth
				return joins
			}
			open := pending[len(pending)-1]
			pending = pending[:len(pending)-1]
			if open.full && joins > open.joins { // the grammar's STRAIGHT_JOIN does not nest to the right
				p.insert(open.right, []byte("( "), at)
				p.emit(")", at)
			}
			p.Index++
			p.emit("ON", at)
			if t.Keyword == token.ON {
				p.rwExpr()
				break
			}
			using := &ast.Join{Using: p.NameList()}
			if p.acceptAs() {
				using.UsingAlias = p.ColID().Text
			}
			p.emitCarrier(carrier{kind: cUsing, tok: int32(at), node: using})
		default:
			if len(pending) > 0 {
				p.Fail()
			}
			p.Depth = depth
			return joins
		}
		joins++
		p.Deeper()
	}
}

// openJoin is a join whose ON or USING is still to come.
type openJoin struct {
	full bool
	// right is the start of its right side in the output. joins is the count of rwTableExpr at that point.
	right mark
	joins int
}

func (p *Parser) rwJoinKind() {
	at := p.Index
	kind := "JOIN"
	switch {
	case p.Accept(token.INNER):
	case p.Accept(token.LEFT):
		kind = "LEFT JOIN"
		p.Accept(token.OUTER)
	case p.Accept(token.RIGHT):
		kind = "RIGHT JOIN"
		p.Accept(token.OUTER)
	case p.Accept(token.FULL):
		kind = "STRAIGHT_JOIN"
		p.Accept(token.OUTER)
	}
	p.Expect(token.JOIN)
	p.emit(kind, at)
}

// rwTableFactor writes a table, function, subquery or parenthesized join, with its alias.
func (p *Parser) rwTableFactor() {
	at := p.Index
	m := p.mark()
	lateral := p.Accept(token.LATERAL)
	switch t := p.Peek(); {
	case t.Kind == '(' && p.IsQuery(p.Index):
		p.rwSubquery()
		sub := &ast.SubqueryTable{Pos: p.TokPos(at), Lateral: lateral}
		p.Alias(&sub.Alias)
		p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: sub})
	case t.Kind == '(' && !lateral:
		p.Index++
		p.emit("(", at)
		nested := p.IsPunct('(') && !p.IsQuery(p.Index)
		// Parentheses are only allowed around joins and around other parentheses.
		if p.rwTableExpr() == 0 && !(nested && p.Tokens[p.Index-1].Kind == ')') {
			p.Fail()
		}
		p.rwClose()
		join := &ast.Join{Pos: p.TokPos(at)}
		if p.Alias(&join.Alias) {
			var buf [48]byte
			head := appendRef(append(buf[:0], "( SELECT "...), tokenRef, at)
			p.insert(m, append(head, " FROM "...), at)
			p.emit(")", at)
			p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: join})
		}
	case t.Keyword == token.ROWS && p.PeekAt(1).Keyword == token.FROM && p.PeekAt(2).Kind == '(':
		p.Index += 3
		f := &ast.FuncTable{Pos: p.TokPos(at), Lateral: lateral, RowsFrom: true}
		p.emit("( SELECT", at)
		for more := true; more; more = p.rwComma() {
			p.rwTableFunc()
			var item ast.FuncTableItem
			if p.Accept(token.AS) {
				item.ColumnDefs = p.ColumnTypes()
			}
			f.Funcs = append(f.Funcs, item)
		}
		p.ExpectPunct(')')
		p.emit(")", at)
		p.rwFuncAlias(at, f)
	case p.IsWordAt(0, "json_table") && p.PeekAt(1).Kind == '(':
		f := &ast.FuncTable{Pos: p.TokPos(at), Lateral: lateral, Funcs: make([]ast.FuncTableItem, 1)}
		p.emit("( SELECT", at)
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: p.jsonTable()})
		p.emit(")", at)
		p.Alias(&f.Alias)
		p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: f})
	case p.IsWordAt(0, "xmltable") && p.PeekAt(1).Kind == '(':
		p.Unsupported(p.TokPos(at), "XMLTABLE")
	case p.IsTableFunc():
		f := &ast.FuncTable{Pos: p.TokPos(at), Lateral: lateral, Funcs: make([]ast.FuncTableItem, 1)}
		p.emit("( SELECT", at)
		p.rwTableFunc()
		p.emit(")", at)
		p.rwFuncAlias(at, f)
	case lateral:
		p.Fail()
	default:
		ref := p.Relation()
		p.Alias(&ref.Alias)
		if p.Is(token.TABLESAMPLE) {
			ref.Sample = p.tableSample()
		}
		p.emitCarrier(carrier{kind: cTable, tok: int32(at), node: ref})
	}
}

// rwDerived writes the alias of a derived table.
func (p *Parser) rwDerived(c carrier) {
	p.emit("AS", int(c.tok))
	p.emitCarrier(c)
}

// IsTableFunc reports whether a function call begins at the cursor.
func (p *Parser) IsTableFunc() bool {
	t := p.Peek()
	if _, ok := sessionValue(t.Keyword); ok || t.Keyword == token.CAST || t.Keyword == token.COLLATION {
		return true
	}
	if t.Keyword == token.ONLY || t.Kind != token.Ident && t.Kind != token.Quoted {
		return false
	}
	n := 1
	for p.PeekAt(n).Kind == '.' && p.PeekAt(n+1).Kind != token.Op {
		n += 2
	}
	return p.PeekAt(n).Kind == '('
}

func (p *Parser) rwTableFunc() {
	if !p.IsTableFunc() {
		p.Fail()
	}
	if p.isTypedLiteral() {
		for p.Peek().Kind != token.String {
			p.Index++
		}
		p.Fail()
	}
	p.rwPrimary()
}

func (p *Parser) rwFuncAlias(at int, f *ast.FuncTable) {
	f.Ordinality = p.Accept2(token.WITH, token.ORDINALITY)
	pos := p.Pos()
	as := p.acceptAs()
	if as && p.IsPunct('(') {
		f.ColumnDefs = p.ColumnTypes()
	} else if as || p.isAlias() {
		f.Alias = ast.Alias{Pos: pos, Name: p.ColID().Text}
		if p.IsPunct('(') {
			// This is a list of names, or of names with types.
			if k := p.PeekAt(2).Kind; k == ',' || k == ')' {
				f.Alias.Columns = p.NameList()
			} else {
				f.ColumnDefs = p.ColumnTypes()
			}
		}
	}
	p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: f})
}

// isAlias reports whether the next token can be an alias without AS.
func (p *Parser) isAlias() bool { return token.IsName(p.Peek(), token.ColumnName) && !p.isJSONFormat() }

// Alias parses [AS] name [(columns)]. It returns false if there is none.
func (p *Parser) Alias(a *ast.Alias) bool {
	pos := p.Pos()
	if !p.acceptAs() && !p.isAlias() {
		return false
	}
	*a = ast.Alias{Pos: pos, Name: p.ColID().Text}
	a.Columns = p.OptionalNameList()
	return true
}

// Relation parses [ONLY] name [*], or ONLY (name).
func (p *Parser) Relation() *ast.TableRef {
	ref := &ast.TableRef{Pos: p.Pos(), Only: p.Accept(token.ONLY)}
	parenthesized := ref.Only && p.AcceptPunct('(')
	ref.Name = p.ObjectName()
	switch {
	case parenthesized:
		p.ExpectPunct(')')
	case !ref.Only:
		p.AcceptOp("*")
	}
	return ref
}

func (p *Parser) tableSample() *ast.TableSample {
	s := &ast.TableSample{Pos: p.Pos()}
	p.Expect(token.TABLESAMPLE)
	s.Method = p.ObjectName()
	s.Args = token.ParenList(p.Cursor, p.Expr)
	if p.Accept(token.REPEATABLE) {
		s.Repeatable = p.ExprInParens()
	}
	return s
}

// ColumnTypes parses (name type [COLLATE c], ...).
func (p *Parser) ColumnTypes() []ast.ColumnType {
	return token.ParenList(p.Cursor, func() ast.ColumnType {
		c := ast.ColumnType{Pos: p.Pos(), Name: p.ColID().Text, Type: p.TypeName()}
		clause := p.Pos()
		if c.Collation = p.OptionalCollation(); !c.Collation.IsZero() {
			c.Collation.Pos = clause
		}
		return c
	})
}
