package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// restoration parses UNDROP or RESTORE, or returns nil. PostgreSQL has neither word as a keyword.
func (p *parser) restoration() ast.Statement {
	switch verb := p.peek(); {
	case verb.kind != tIdent:
	case verb.text == "undrop":
		s := &ast.Undrop{Pos: p.pos()}
		p.i++
		p.expect(kwTable)
		s.Name = p.objectName()
		if p.accept(kwAs) {
			s.As = p.objectName()
		}
		return s
	case verb.text == "restore":
		return p.restore()
	}
	return nil
}

func (p *parser) restore() ast.Statement {
	s := &ast.Restore{Pos: p.pos(), Kind: ast.ObjectTable}
	p.i++
	name := p.objectName
	if p.accept(kwDatabase) {
		s.Kind = ast.ObjectDatabase
		name = p.plainName
	} else {
		p.expect(kwTable)
	}
	s.Name = name()
	if p.accept(kwAs) {
		s.As = name()
	}
	p.expect(kwFrom)
	s.URL = p.stringConst()
	if p.isAsOf() {
		s.AsOf = p.asOf()
	}
	s.Options = p.withOptions()
	return s
}
