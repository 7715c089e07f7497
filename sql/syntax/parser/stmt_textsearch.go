package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// createTextSearch parses CREATE TEXT SEARCH CONFIGURATION and similar statements.
func (p *parser) createTextSearch(pos ast.Pos) ast.Statement {
	return &ast.CreateTextSearch{Pos: pos, Kind: p.objectKind(), Name: p.objectName(), Options: p.textSearchOptions()}
}

// textSearchOptions is like relOptions, but parses names as such.
func (p *parser) textSearchOptions() []ast.Option {
	return parenList(p, func() ast.Option {
		o := ast.Option{Pos: p.pos(), Name: p.label().Text}
		switch {
		case !p.acceptOp("="):
		case isName(p.peek(), columnName):
			name := p.objectName()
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
	if kind == ast.ObjectTextSearchDict && p.isPunct('(') {
		return &ast.AlterTextSearchDict{Pos: pos, Name: name, Options: p.textSearchOptions()}
	}
	s := &ast.AlterTextSearchConfig{Pos: pos, Name: name}
	switch {
	case kind != ast.ObjectTextSearchConfig:
		return nil
	case p.accept2(kwAdd, kwMapping):
		s.Action = ast.AddMapping
	case p.accept2(kwAlter, kwMapping):
		s.Action = ast.AlterMapping
	case p.accept2(kwDrop, kwMapping):
		s.Action = ast.DropMapping
		s.IfExists = p.ifExists()
	default:
		return nil
	}
	if s.Action != ast.AlterMapping || !p.is(kwReplace) {
		p.expect(kwFor)
		s.Tokens = commaList(p, p.colID)
	}
	if s.Action == ast.DropMapping {
		return s
	}
	if s.Action == ast.AlterMapping && p.accept(kwReplace) {
		s.Action = ast.ReplaceMapping
		s.Replaced = p.objectName()
	}
	p.expect(kwWith)
	for {
		s.Dictionaries = append(s.Dictionaries, p.objectName())
		if s.Action == ast.ReplaceMapping || !p.acceptPunct(',') {
			return s
		}
	}
}
