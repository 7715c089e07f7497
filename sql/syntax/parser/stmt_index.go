package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// createIndex parses the statement after the keyword CREATE.
func (p *parser) createIndex(pos ast.Pos) ast.Statement {
	s := &ast.CreateIndex{Pos: pos}
	s.Unique = p.Accept(token.UNIQUE)
	p.Expect(token.INDEX)
	s.Concurrently = p.Accept(token.CONCURRENTLY)
	s.IfNotExists = p.ifNotExists()
	if s.IfNotExists || !p.Is(token.ON) {
		s.Name = p.g.ColID().Text
	}
	p.Expect(token.ON)
	ref := p.g.Relation()
	s.Table, s.Only = ref.Name, ref.Only
	s.Method = p.g.NameAfter(token.USING)
	s.Elems = token.ParenList(p.Cursor, p.IndexElem)
	if p.Accept(token.INCLUDE) {
		s.Include = token.ParenList(p.Cursor, p.IndexElem)
	}
	s.NullsNotDistinct = p.nullsNotDistinct()
	s.With = p.withOptions()
	s.Space = p.g.NameAfter(token.TABLESPACE)
	if p.Accept(token.WHERE) {
		s.Where = p.g.Expr()
	}
	return s
}

// nullsNotDistinct parses NULLS [NOT] DISTINCT.
func (p *parser) nullsNotDistinct() bool {
	if p.Is2(token.NULLS, token.NOT) && p.PeekAt(2).Keyword == token.DISTINCT {
		p.Index += 3
		return true
	}
	p.Accept2(token.NULLS, token.DISTINCT)
	return false
}

func (p *parser) ifNotExists() bool {
	if p.Accept2(token.IF, token.NOT) {
		p.Expect(token.EXISTS)
		return true
	}
	return false
}

func (p *parser) ifExists() bool { return p.Accept2(token.IF, token.EXISTS) }

// indexedValue parses the column or expression with which an element of an index or of extended statistics begins.
func (p *parser) indexedValue() *ast.IndexElem {
	e := &ast.IndexElem{Pos: p.Pos()}
	switch {
	case p.IsPunct('('):
		e.Expr = p.g.ExprInParens()
	case p.g.IsTableFunc():
		e.Expr = p.g.FuncExpr()
	default:
		e.Column = p.g.ColID().Text
	}
	return e
}

// IndexElem parses a column or an expression of an index, with its options.
func (p *parser) IndexElem() *ast.IndexElem {
	e := p.indexedValue()
	e.Collation = p.g.OptionalCollation()
	if t := p.Peek(); token.IsName(t, token.ColumnName) && t.Keyword != token.NULLS && t.Keyword != token.ASC && t.Keyword != token.DESC {
		e.OpClass = p.g.ObjectName()
		if p.IsPunct('(') {
			e.OpOptions = p.relOptions()
		}
	}
	switch {
	case p.Accept(token.ASC):
		e.Direction = ast.SortAsc
	case p.Accept(token.DESC):
		e.Direction = ast.SortDesc
	}
	e.Nulls = p.g.NullsOrder()
	return e
}

// withOptions parses WITH and relOptions, if WITH is next.
func (p *parser) withOptions() []ast.Option {
	if !p.Accept(token.WITH) {
		return nil
	}
	return p.relOptions()
}

// relOptions parses (name [= value], namespace.name = value, ...).
func (p *parser) relOptions() []ast.Option {
	return token.ParenList(p.Cursor, func() ast.Option {
		o := ast.Option{Pos: p.Pos(), Name: p.g.Label().Text}
		if p.AcceptPunct('.') {
			o.Namespace, o.Name = o.Name, p.g.Label().Text
		}
		if p.AcceptOp("=") {
			o.Value = p.defArg()
		}
		return o
	})
}

// defArg parses the value of a definition: a word, a type name, a number or a string.
func (p *parser) defArg() ast.Expr {
	t := p.Peek()
	switch {
	case t.Kind == token.String, t.Kind == token.Integer, t.Kind == token.Float, t.Kind == token.Op && (t.Text == "-" || t.Text == "+"):
		return p.settingValue()
	case t.Kind == token.Op:
		return p.g.AsString()
	case t.Kind == token.Ident || t.Kind == token.Quoted:
		if t.Keyword == token.NONE || t.Class() == token.Reserved {
			return p.g.AsString()
		}
		typ := p.g.TypeName()
		text := typ.SQL(ast.ValueSQL)
		if len(typ.Mods) == 0 && typ.ArrayBounds == nil && typ.Name.Schema == "" {
			text = typ.Name.Name
		}
		return &ast.String{Pos: ast.Pos(t.Pos), Value: text}
	}
	p.Fail()
	return nil
}
