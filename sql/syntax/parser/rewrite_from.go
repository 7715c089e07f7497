package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// rwFrom writes the items of FROM, or of USING in DELETE.
//
// In the fragment, every explicit join has an ON clause, even CROSS and NATURAL joins. The grammar would otherwise change the
// order of joins without a condition. The grammar has no FULL JOIN, so STRAIGHT_JOIN represents it.
func (p *parser) rwFrom() {
	for more := true; more; more = p.rwComma() {
		p.rwTableExpr()
	}
}

// rwTableExpr writes an item with its joins and returns the number of joins.
func (p *parser) rwTableExpr() int {
	depth := p.depth
	p.deeper()
	p.rwTableFactor()
	joins, pending := 0, 0
	for {
		at := p.i
		switch t := p.peek(); t.kw {
		case kwCross:
			p.i++
			p.expect(kwJoin)
			p.emit("JOIN", at)
			p.rwTableFactor()
			p.emit("ON", at)
			p.emitCarrier(carrier{kind: cCross, tok: int32(at)})
		case kwNatural:
			p.i++
			p.rwJoinKind()
			p.rwTableFactor()
			p.emit("ON", at)
			p.emitCarrier(carrier{kind: cNatural, tok: int32(at)})
		case kwJoin, kwInner, kwLeft, kwRight, kwFull:
			p.rwJoinKind()
			p.rwTableFactor()
			pending++
		case kwOn, kwUsing:
			if pending == 0 {
				p.depth = depth
				return joins
			}
			pending--
			p.i++
			p.emit("ON", at)
			if t.kw == kwOn {
				p.rwExpr()
				break
			}
			using := &ast.Join{Using: p.nameList()}
			if p.acceptAs() {
				using.UsingAlias = p.colID().Text
			}
			p.emitCarrier(carrier{kind: cUsing, tok: int32(at), node: using})
		default:
			if pending > 0 {
				p.fail()
			}
			p.depth = depth
			return joins
		}
		joins++
		p.deeper()
	}
}

func (p *parser) rwJoinKind() {
	at := p.i
	kind := "JOIN"
	switch {
	case p.accept(kwInner):
	case p.accept(kwLeft):
		kind = "LEFT JOIN"
		p.accept(kwOuter)
	case p.accept(kwRight):
		kind = "RIGHT JOIN"
		p.accept(kwOuter)
	case p.accept(kwFull):
		kind = "STRAIGHT_JOIN"
		p.accept(kwOuter)
	}
	p.expect(kwJoin)
	p.emit(kind, at)
}

// rwTableFactor writes a table, function, subquery or parenthesized join, with its alias.
func (p *parser) rwTableFactor() {
	at := p.i
	m := p.mark()
	lateral := p.accept(kwLateral)
	switch t := p.peek(); {
	case t.kind == '(' && p.isQuery(p.i):
		p.rwSubquery()
		sub := &ast.SubqueryTable{Pos: p.tokPos(at), Lateral: lateral}
		p.alias(&sub.Alias)
		p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: sub})
	case t.kind == '(' && !lateral:
		p.i++
		p.emit("(", at)
		nested := p.isPunct('(') && !p.isQuery(p.i)
		// Parentheses are only allowed around joins and around other parentheses.
		if p.rwTableExpr() == 0 && !(nested && p.toks[p.i-1].kind == ')') {
			p.fail()
		}
		p.rwClose()
		join := &ast.Join{Pos: p.tokPos(at)}
		if p.alias(&join.Alias) {
			var buf [48]byte
			head := appendRef(append(buf[:0], "( SELECT "...), tokenRef, at)
			p.insert(m, append(head, " FROM "...), at)
			p.emit(")", at)
			p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: join})
		}
	case t.kw == kwRows && p.peekAt(1).kw == kwFrom && p.peekAt(2).kind == '(':
		p.i += 3
		f := &ast.FuncTable{Pos: p.tokPos(at), Lateral: lateral, RowsFrom: true}
		p.emit("( SELECT", at)
		for more := true; more; more = p.rwComma() {
			p.rwTableFunc()
			var item ast.FuncTableItem
			if p.accept(kwAs) {
				item.ColumnDefs = p.columnTypes()
			}
			f.Funcs = append(f.Funcs, item)
		}
		p.expectPunct(')')
		p.emit(")", at)
		p.rwFuncAlias(at, f)
	case p.isWordAt(0, "json_table") && p.peekAt(1).kind == '(':
		f := &ast.FuncTable{Pos: p.tokPos(at), Lateral: lateral, Funcs: make([]ast.FuncTableItem, 1)}
		p.emit("( SELECT", at)
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: p.jsonTable()})
		p.emit(")", at)
		p.alias(&f.Alias)
		p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: f})
	case p.isTableFunc():
		f := &ast.FuncTable{Pos: p.tokPos(at), Lateral: lateral, Funcs: make([]ast.FuncTableItem, 1)}
		p.emit("( SELECT", at)
		p.rwTableFunc()
		p.emit(")", at)
		p.rwFuncAlias(at, f)
	case lateral:
		p.fail()
	default:
		ref := p.relation()
		p.alias(&ref.Alias)
		if p.is(kwTablesample) {
			ref.Sample = p.tableSample()
		}
		p.emitCarrier(carrier{kind: cTable, tok: int32(at), node: ref})
	}
}

// rwDerived writes the alias of a derived table.
func (p *parser) rwDerived(c carrier) {
	p.emit("AS", int(c.tok))
	p.emitCarrier(c)
}

// isTableFunc reports whether a function call begins at the cursor.
func (p *parser) isTableFunc() bool {
	t := p.peek()
	if _, ok := sessionValue(t.kw); ok || t.kw == kwCast || t.kw == kwCollation {
		return true
	}
	if t.kw == kwOnly || t.kind != tIdent && t.kind != tQuoted {
		return false
	}
	n := 1
	for p.peekAt(n).kind == '.' && p.peekAt(n+1).kind != tOp {
		n += 2
	}
	return p.peekAt(n).kind == '('
}

func (p *parser) rwTableFunc() {
	if !p.isTableFunc() {
		p.fail()
	}
	if p.isTypedLiteral() {
		for p.peek().kind != tString {
			p.i++
		}
		p.fail()
	}
	p.rwPrimary()
}

func (p *parser) rwFuncAlias(at int, f *ast.FuncTable) {
	f.Ordinality = p.accept2(kwWith, kwOrdinality)
	pos := p.pos()
	as := p.acceptAs()
	if as && p.isPunct('(') {
		f.ColumnDefs = p.columnTypes()
	} else if as || p.isAlias() {
		f.Alias = ast.Alias{Pos: pos, Name: p.colID().Text}
		if p.isPunct('(') {
			// This is a list of names, or of names with types.
			if k := p.peekAt(2).kind; k == ',' || k == ')' {
				f.Alias.Columns = p.nameList()
			} else {
				f.ColumnDefs = p.columnTypes()
			}
		}
	}
	p.rwDerived(carrier{kind: cAlias, tok: int32(at), node: f})
}

// isAlias reports whether the next token can be an alias without AS.
func (p *parser) isAlias() bool { return isName(p.peek(), columnName) && !p.isJSONFormat() }

// alias parses [AS] name [(columns)]. It returns false if there is none.
func (p *parser) alias(a *ast.Alias) bool {
	pos := p.pos()
	if !p.acceptAs() && !p.isAlias() {
		return false
	}
	*a = ast.Alias{Pos: pos, Name: p.colID().Text}
	a.Columns = p.optionalNameList()
	return true
}

// relation parses [ONLY] name [*], or ONLY (name).
func (p *parser) relation() *ast.TableRef {
	ref := &ast.TableRef{Pos: p.pos(), Only: p.accept(kwOnly)}
	parenthesized := ref.Only && p.acceptPunct('(')
	ref.Name = p.objectName()
	switch {
	case parenthesized:
		p.expectPunct(')')
	case !ref.Only:
		p.acceptOp("*")
	}
	return ref
}

func (p *parser) tableSample() *ast.TableSample {
	s := &ast.TableSample{Pos: p.pos()}
	p.expect(kwTablesample)
	s.Method = p.objectName()
	s.Args = parenList(p, p.expr)
	if p.accept(kwRepeatable) {
		s.Repeatable = p.exprInParens()
	}
	return s
}

// columnTypes parses (name type [COLLATE c], ...).
func (p *parser) columnTypes() []ast.ColumnType {
	return parenList(p, func() ast.ColumnType {
		return ast.ColumnType{Pos: p.pos(), Name: p.colID().Text, Type: p.typeName(), Collation: p.optionalCollation()}
	})
}
