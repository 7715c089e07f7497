package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) copyStatement() ast.Statement {
	s := &ast.Copy{Pos: p.Pos()}
	p.Expect(token.COPY)
	binary := p.Pos()
	if p.Is(token.BINARY) && p.PeekAt(1).Keyword != token.FROM && p.PeekAt(1).Keyword != token.TO && p.PeekAt(1).Kind != '(' && p.PeekAt(1).Kind != '.' {
		p.Index++
		s.Options = append(s.Options, textOption(binary, "format", "binary"))
	}
	if p.AcceptPunct('(') {
		s.Query = p.Statement()
		switch s.Query.(type) {
		case *ast.Select, *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge:
		default:
			p.Fail()
		}
		p.ExpectPunct(')')
		p.Expect(token.TO)
	} else {
		s.Table = &ast.TableRef{Pos: p.Pos(), Name: p.g.ObjectName()}
		s.Columns = p.g.OptionalNameList()
		s.From = p.Either(token.FROM, token.TO)
	}
	s.Program = p.Accept(token.PROGRAM)
	switch {
	case p.Peek().Kind == token.String:
		s.OnServer, s.File = true, p.g.StringConst()
	case s.Program:
		p.Fail()
	case !p.Accept(token.STDIN):
		p.Expect(token.STDOUT)
	}
	if pos := p.Pos(); p.Is(token.DELIMITERS) || p.Is(token.USING) {
		p.Accept(token.USING)
		p.Expect(token.DELIMITERS)
		s.Options = append(s.Options, textOption(pos, "delimiter", p.g.StringConst()))
	}
	p.Accept(token.WITH) // WITH alone is allowed
	if p.IsPunct('(') {
		s.Options = append(s.Options, p.optionList(p.g.Label, p.copyOptionValue)...)
	} else {
		p.oldCopyOptions(s)
	}
	if p.Is(token.WHERE) {
		if !s.From {
			p.ErrorAt(p.Pos(), sqlstate.SyntaxError, "WHERE clause not allowed with COPY TO")
		}
		p.Index++
		s.Where = p.g.Expr()
	}
	return s
}

func textOption(pos ast.Pos, name, value string) ast.Option {
	return ast.Option{Pos: pos, Name: name, Value: &ast.String{Pos: pos, Value: value}}
}

// oldCopyOptions parses the options of the syntax before PostgreSQL 9.0.
func (p *parser) oldCopyOptions(s *ast.Copy) {
	add := func(o ast.Option) { s.Options = append(s.Options, o) }
	for {
		pos := p.Pos()
		switch {
		case p.Accept(token.BINARY):
			add(textOption(pos, "format", "binary"))
		case p.Accept(token.FREEZE):
			add(textOption(pos, "freeze", "true"))
		case p.Accept(token.CSV):
			add(textOption(pos, "format", "csv"))
		case p.Accept(token.HEADER):
			add(textOption(pos, "header", "true"))
		case p.Accept(token.DELIMITER), p.Accept(token.NULL), p.Accept(token.QUOTE), p.Accept(token.ESCAPE):
			name := token.Keywords[p.Tokens[p.Index-1].Keyword].Word
			p.Accept(token.AS)
			add(textOption(pos, name, p.g.StringConst()))
		case p.Accept(token.ENCODING):
			add(textOption(pos, "encoding", p.g.StringConst()))
		case p.Accept(token.FORCE):
			name := "force_quote"
			if p.Accept(token.NOT) {
				p.Expect(token.NULL)
				name = "force_not_null"
			} else if p.Accept(token.NULL) {
				name = "force_null"
			} else {
				p.Expect(token.QUOTE)
			}
			o := ast.Option{Pos: pos, Name: name}
			if p.IsOp("*") {
				p.Index++
				o.Value = &ast.Star{Pos: pos}
			} else {
				row := &ast.Row{Pos: pos}
				for _, n := range p.g.Names() {
					row.Elems = append(row.Elems, &ast.String{Pos: n.Pos, Value: n.Text})
				}
				o.Value = row
			}
			add(o)
		default:
			return
		}
	}
}

func (p *parser) copyOptionValue() ast.Expr {
	pos := p.Pos()
	switch {
	case p.AcceptOp("*"):
		return &ast.Star{Pos: pos}
	case p.Accept(token.DEFAULT):
		return &ast.String{Pos: pos, Value: "default"}
	case p.IsPunct('('):
		return &ast.Row{Pos: pos, Elems: token.ParenList(p.Cursor, p.settingValue)}
	}
	return p.settingValue()
}

// utilityOptions parses the options of EXPLAIN, VACUUM and similar statements.
func (p *parser) utilityOptions() []ast.Option {
	return p.optionList(func() ast.Name {
		if p.Is(token.ANALYZE) || p.Is(token.ANALYSE) {
			return p.g.Label()
		}
		return p.g.NonReserved()
	}, p.settingValue)
}

// optionList parses (name [value], ...).
func (p *parser) optionList(name func() ast.Name, value func() ast.Expr) []ast.Option {
	return token.ParenList(p.Cursor, func() ast.Option {
		o := ast.Option{Pos: p.Pos(), Name: token.FoldASCII(name().Text)}
		if !p.IsPunct(',') && !p.IsPunct(')') {
			o.Value = value()
		}
		return o
	})
}
