package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// backupStatement parses a statement about backups, or returns nil. PostgreSQL has none of their words as keywords.
func (p *parser) backupStatement() ast.Statement {
	pos := p.pos()
	switch {
	case p.isWordAt(0, "backup"):
		p.i++
		p.expect(kwInto)
		s := &ast.Backup{Pos: pos, Incremental: p.isWordAt(0, "latest")}
		if s.Incremental {
			p.i++
			p.expect(kwIn)
		}
		s.URL, s.Options = p.stringConst(), p.withOptions()
		return s
	case p.is(kwShow) && p.isWordAt(1, "backups") && p.peekAt(2).kw == kwIn:
		p.i += 3
		return &ast.ShowBackups{Pos: pos, URL: p.stringConst(), Options: p.withOptions()}
	case p.is(kwCreate) && p.isWordAt(1, "schedule"):
		p.i += 2
		return p.createSchedule(pos)
	case p.is(kwDrop) && p.isWordAt(1, "schedule"):
		p.i += 2
		return &ast.DropSchedule{Pos: pos, IfExists: p.ifExists(), Name: p.colID().Text}
	}
	return nil
}

func (p *parser) createSchedule(pos ast.Pos) ast.Statement {
	s := &ast.CreateSchedule{Pos: pos, IfNotExists: p.ifNotExists(), Name: p.colID().Text}
	word := func(text string) {
		if !p.isWordAt(0, text) {
			p.fail()
		}
		p.i++
	}
	p.expect(kwFor)
	word("backup")
	p.expect(kwInto)
	s.URL = p.stringConst()
	word("recurring")
	s.Recurring = p.stringConst()
	if p.accept(kwFull) {
		word("backup")
		s.Full = p.stringConst()
		if s.Full == "" {
			p.failAt(p.i - 1)
		}
	}
	s.Options = p.withOptions()
	return s
}

// isWordAt reports whether the token n places ahead is a word without quotes.
func (p *parser) isWordAt(n int, word string) bool {
	t := p.peekAt(n)
	return t.kind == tIdent && t.text == word
}
