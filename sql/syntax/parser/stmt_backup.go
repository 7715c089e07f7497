package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// backupStatement parses a statement about backups, or returns nil. PostgreSQL has none of their words as keywords.
func (p *parser) backupStatement() ast.Statement {
	pos := p.Pos()
	switch {
	case p.IsWordAt(0, "backup"):
		p.Index++
		p.Expect(token.INTO)
		s := &ast.Backup{Pos: pos, Incremental: p.IsWordAt(0, "latest")}
		if s.Incremental {
			p.Index++
			p.Expect(token.IN)
		}
		s.URL, s.Options = p.g.StringConst(), p.withOptions()
		return s
	case p.Is(token.SHOW) && p.IsWordAt(1, "backups") && p.PeekAt(2).Keyword == token.IN:
		p.Index += 3
		return &ast.ShowBackups{Pos: pos, URL: p.g.StringConst(), Options: p.withOptions()}
	case p.Is(token.CREATE) && p.IsWordAt(1, "schedule"):
		p.Index += 2
		return p.createSchedule(pos)
	case p.Is(token.DROP) && p.IsWordAt(1, "schedule"):
		p.Index += 2
		return &ast.DropSchedule{Pos: pos, IfExists: p.ifExists(), Name: p.g.ColID().Text}
	}
	return nil
}

func (p *parser) createSchedule(pos ast.Pos) ast.Statement {
	s := &ast.CreateSchedule{Pos: pos, IfNotExists: p.ifNotExists(), Name: p.g.ColID().Text}
	word := func(text string) {
		if !p.IsWordAt(0, text) {
			p.Fail()
		}
		p.Index++
	}
	p.Expect(token.FOR)
	word("backup")
	p.Expect(token.INTO)
	s.URL = p.g.StringConst()
	word("recurring")
	s.Recurring = p.g.StringConst()
	if p.Accept(token.FULL) {
		word("backup")
		s.Full = p.g.StringConst()
		if s.Full == "" {
			p.FailAt(p.Index - 1)
		}
	}
	s.Options = p.withOptions()
	return s
}
