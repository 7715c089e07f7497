package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// restoration parses UNDROP or RESTORE, or returns nil. PostgreSQL has neither word as a keyword.
func (p *parser) restoration() ast.Statement {
	switch verb := p.Peek(); {
	case verb.Kind != token.Ident:
	case verb.Text == "undrop":
		s := &ast.Undrop{Pos: p.Pos()}
		p.Index++
		s.Database, s.Name, s.As = p.restoredObject()
		if s.Database && p.Accept(token.OWNER) {
			s.Owner = p.g.PlainName().Name
		}
		return s
	case verb.Text == "restore":
		return p.restore()
	}
	return nil
}

// restoredObject parses TABLE or DATABASE, a name, and an optional new name.
func (p *parser) restoredObject() (database bool, name, as ast.ObjectName) {
	parseName := p.g.ObjectName
	if database = p.Accept(token.DATABASE); database {
		parseName = p.g.PlainName
	} else {
		p.Expect(token.TABLE)
	}
	if name = parseName(); p.Accept(token.AS) {
		as = parseName()
	}
	return database, name, as
}

func (p *parser) restore() ast.Statement {
	s := &ast.Restore{Pos: p.Pos(), Kind: ast.ObjectTable}
	p.Index++
	var database bool
	if database, s.Name, s.As = p.restoredObject(); database {
		s.Kind = ast.ObjectDatabase
	}
	p.Expect(token.FROM)
	s.URL = p.g.StringConst()
	if p.g.IsAsOf() {
		s.AsOf = p.g.AsOf()
	}
	s.Options = p.withOptions()
	return s
}
