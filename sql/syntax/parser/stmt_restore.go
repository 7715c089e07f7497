package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// restoration parses UNDROP or RESTORE, or returns nil. PostgreSQL has neither word as a keyword.
func (p *parser) restoration() ast.Statement {
	switch verb := p.peek(); {
	case verb.kind != tIdent:
	case verb.text == "undrop":
		s := &ast.Undrop{Pos: p.pos()}
		p.i++
		s.Database, s.Name, s.As = p.restoredObject()
		if s.Database && p.accept(kwOwner) {
			s.Owner = p.plainName().Name
		}
		return s
	case verb.text == "restore":
		return p.restore()
	}
	return nil
}

// restoredObject parses TABLE or DATABASE, a name, and an optional new name.
func (p *parser) restoredObject() (database bool, name, as ast.ObjectName) {
	parseName := p.objectName
	if database = p.accept(kwDatabase); database {
		parseName = p.plainName
	} else {
		p.expect(kwTable)
	}
	if name = parseName(); p.accept(kwAs) {
		as = parseName()
	}
	return database, name, as
}

func (p *parser) restore() ast.Statement {
	s := &ast.Restore{Pos: p.pos(), Kind: ast.ObjectTable}
	p.i++
	var database bool
	if database, s.Name, s.As = p.restoredObject(); database {
		s.Kind = ast.ObjectDatabase
	}
	p.expect(kwFrom)
	s.URL = p.stringConst()
	if p.isAsOf() {
		s.AsOf = p.asOf()
	}
	s.Options = p.withOptions()
	return s
}
