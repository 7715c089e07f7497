package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// createIndex parses the statement after the keyword CREATE.
func (p *parser) createIndex(pos ast.Pos) ast.Statement {
	s := &ast.CreateIndex{Pos: pos}
	s.Unique = p.accept(kwUnique)
	p.expect(kwIndex)
	s.Concurrently = p.accept(kwConcurrently)
	s.IfNotExists = p.ifNotExists()
	if s.IfNotExists || !p.is(kwOn) {
		s.Name = p.colID().Text
	}
	p.expect(kwOn)
	ref := p.relation()
	s.Table, s.Only = ref.Name, ref.Only
	s.Method = p.nameAfter(kwUsing)
	s.Elems = parenList(p, p.indexElem)
	if p.accept(kwInclude) {
		s.Include = parenList(p, p.indexElem)
	}
	s.NullsNotDistinct = p.nullsNotDistinct()
	s.With = p.withOptions()
	s.Space = p.nameAfter(kwTablespace)
	if p.accept(kwWhere) {
		s.Where = p.expr()
	}
	return s
}

// nullsNotDistinct parses NULLS [NOT] DISTINCT.
func (p *parser) nullsNotDistinct() bool {
	if p.is2(kwNulls, kwNot) && p.peekAt(2).kw == kwDistinct {
		p.i += 3
		return true
	}
	p.accept2(kwNulls, kwDistinct)
	return false
}

func (p *parser) ifNotExists() bool {
	if p.accept2(kwIf, kwNot) {
		p.expect(kwExists)
		return true
	}
	return false
}

func (p *parser) ifExists() bool { return p.accept2(kwIf, kwExists) }

// indexedValue parses the column or expression with which an element of an index or of extended statistics begins.
func (p *parser) indexedValue() *ast.IndexElem {
	e := &ast.IndexElem{Pos: p.pos()}
	switch {
	case p.isPunct('('):
		e.Expr = p.exprInParens()
	case p.isTableFunc():
		e.Expr = p.funcExpr()
	default:
		e.Column = p.colID().Text
	}
	return e
}

func (p *parser) indexElem() *ast.IndexElem {
	e := p.indexedValue()
	e.Collation = p.optionalCollation()
	if t := p.peek(); isName(t, columnName) && t.kw != kwNulls && t.kw != kwAsc && t.kw != kwDesc {
		e.OpClass = p.objectName()
		if p.isPunct('(') {
			e.OpOptions = p.relOptions()
		}
	}
	switch {
	case p.accept(kwAsc):
		e.Direction = ast.SortAsc
	case p.accept(kwDesc):
		e.Direction = ast.SortDesc
	}
	e.Nulls = p.nullsOrder()
	return e
}

// nullsOrder parses NULLS FIRST or NULLS LAST, if it is next.
func (p *parser) nullsOrder() ast.NullsOrder {
	switch {
	case p.accept2(kwNulls, kwFirst):
		return ast.NullsFirst
	case p.accept2(kwNulls, kwLast):
		return ast.NullsLast
	}
	return ast.NullsDefault
}

// withOptions parses WITH and relOptions, if WITH is next.
func (p *parser) withOptions() []ast.Option {
	if !p.accept(kwWith) {
		return nil
	}
	return p.relOptions()
}

// relOptions parses (name [= value], namespace.name = value, ...).
func (p *parser) relOptions() []ast.Option {
	return parenList(p, func() ast.Option {
		o := ast.Option{Pos: p.pos(), Name: p.label().Text}
		if p.acceptPunct('.') {
			o.Namespace, o.Name = o.Name, p.label().Text
		}
		if p.acceptOp("=") {
			o.Value = p.defArg()
		}
		return o
	})
}

// defArg parses the value of a definition: a word, a type name, a number or a string.
func (p *parser) defArg() ast.Expr {
	t := p.peek()
	switch {
	case t.kind == tString, t.kind == tInteger, t.kind == tFloat, t.kind == tOp && (t.text == "-" || t.text == "+"):
		return p.settingValue()
	case t.kind == tOp:
		return p.asString()
	case t.kind == tIdent || t.kind == tQuoted:
		if t.kw == kwNone || t.class() == reserved {
			return p.asString()
		}
		typ := p.typeName()
		text := typ.SQL(ast.ValueSQL)
		if len(typ.Mods) == 0 && typ.ArrayBounds == nil && typ.Name.Schema == "" {
			text = typ.Name.Name
		}
		return &ast.String{Pos: ast.Pos(t.pos), Value: text}
	}
	p.fail()
	return nil
}
