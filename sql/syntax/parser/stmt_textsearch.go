package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// createTextSearch parses CREATE TEXT SEARCH CONFIGURATION and similar statements.
func (p *parser) createTextSearch(pos ast.Pos) ast.Statement {
	return &ast.CreateTextSearch{Pos: pos, Kind: p.objectKind(), Name: p.g.ObjectName(), Options: p.textSearchOptions()}
}

// textSearchOptions is like relOptions, but parses names as such.
func (p *parser) textSearchOptions() []ast.Option {
	return token.ParenList(p.Cursor, func() ast.Option {
		o := ast.Option{Pos: p.Pos(), Name: p.g.Label().Text}
		switch {
		case !p.AcceptOp("="):
		case token.IsName(p.Peek(), token.ColumnName):
			name := p.g.ObjectName()
			o.Value = &ast.ColumnRef{Pos: name.Pos, Parts: []string{name.Name}}
			if name.Schema != "" {
				o.Value = &ast.ColumnRef{Pos: name.Pos, Parts: []string{name.Schema, name.Name}}
			}
		default:
			o.Value = p.defArg()
		}
		return o
	})
}

// alterTextSearch parses the actions of ALTER TEXT SEARCH CONFIGURATION and DICTIONARY that other objects do not have. It returns
// nil if there is none.
func (p *parser) alterTextSearch(pos ast.Pos, kind ast.ObjectKind, name ast.ObjectName) ast.Statement {
	if kind == ast.ObjectTextSearchDict && p.IsPunct('(') {
		return &ast.AlterTextSearchDict{Pos: pos, Name: name, Options: p.textSearchOptions()}
	}
	s := &ast.AlterTextSearchConfig{Pos: pos, Name: name}
	switch {
	case kind != ast.ObjectTextSearchConfig:
		return nil
	case p.Accept2(token.ADD, token.MAPPING):
		s.Action = ast.AddMapping
	case p.Accept2(token.ALTER, token.MAPPING):
		s.Action = ast.AlterMapping
	case p.Accept2(token.DROP, token.MAPPING):
		s.Action = ast.DropMapping
		s.IfExists = p.ifExists()
	default:
		return nil
	}
	if s.Action != ast.AlterMapping || !p.Is(token.REPLACE) {
		p.Expect(token.FOR)
		s.Tokens = token.CommaList(p.Cursor, p.g.ColID)
	}
	if s.Action == ast.DropMapping {
		return s
	}
	if s.Action == ast.AlterMapping && p.Accept(token.REPLACE) {
		s.Action = ast.ReplaceMapping
		s.Replaced = p.g.ObjectName()
	}
	p.Expect(token.WITH)
	for {
		s.Dictionaries = append(s.Dictionaries, p.g.ObjectName())
		if s.Action == ast.ReplaceMapping || !p.AcceptPunct(',') {
			return s
		}
	}
}
