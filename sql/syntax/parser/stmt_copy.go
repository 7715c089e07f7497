package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) copyStatement() ast.Statement {
	s := &ast.Copy{Pos: p.pos()}
	p.expect(kwCopy)
	binary := p.pos()
	if p.is(kwBinary) && p.peekAt(1).kw != kwFrom && p.peekAt(1).kw != kwTo && p.peekAt(1).kind != '(' && p.peekAt(1).kind != '.' {
		p.i++
		s.Options = append(s.Options, textOption(binary, "format", "binary"))
	}
	if p.acceptPunct('(') {
		s.Query = p.statement()
		switch s.Query.(type) {
		case *ast.Select, *ast.Insert, *ast.Update, *ast.Delete, *ast.Merge:
		default:
			p.fail()
		}
		p.expectPunct(')')
		p.expect(kwTo)
	} else {
		s.Table = &ast.TableRef{Pos: p.pos(), Name: p.objectName()}
		s.Columns = p.optionalNameList()
		s.From = p.either(kwFrom, kwTo)
	}
	s.Program = p.accept(kwProgram)
	switch {
	case p.peek().kind == tString:
		s.OnServer, s.File = true, p.stringConst()
	case s.Program:
		p.fail()
	case !p.accept(kwStdin):
		p.expect(kwStdout)
	}
	if pos := p.pos(); p.is(kwDelimiters) || p.is(kwUsing) {
		p.accept(kwUsing)
		p.expect(kwDelimiters)
		s.Options = append(s.Options, textOption(pos, "delimiter", p.stringConst()))
	}
	p.accept(kwWith) // WITH alone is allowed
	if p.isPunct('(') {
		s.Options = append(s.Options, p.optionList(p.label, p.copyOptionValue)...)
	} else {
		p.oldCopyOptions(s)
	}
	if p.is(kwWhere) {
		if !s.From {
			p.errorAt(p.pos(), sqlstate.SyntaxError, "WHERE clause not allowed with COPY TO")
		}
		p.i++
		s.Where = p.expr()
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
		pos := p.pos()
		switch {
		case p.accept(kwBinary):
			add(textOption(pos, "format", "binary"))
		case p.accept(kwFreeze):
			add(textOption(pos, "freeze", "true"))
		case p.accept(kwCsv):
			add(textOption(pos, "format", "csv"))
		case p.accept(kwHeader):
			add(textOption(pos, "header", "true"))
		case p.accept(kwDelimiter), p.accept(kwNull), p.accept(kwQuote), p.accept(kwEscape):
			name := keywords[p.toks[p.i-1].kw].word
			p.accept(kwAs)
			add(textOption(pos, name, p.stringConst()))
		case p.accept(kwEncoding):
			add(textOption(pos, "encoding", p.stringConst()))
		case p.accept(kwForce):
			name := "force_quote"
			if p.accept(kwNot) {
				p.expect(kwNull)
				name = "force_not_null"
			} else if p.accept(kwNull) {
				name = "force_null"
			} else {
				p.expect(kwQuote)
			}
			o := ast.Option{Pos: pos, Name: name}
			if p.isOp("*") {
				p.i++
				o.Value = &ast.Star{Pos: pos}
			} else {
				row := &ast.Row{Pos: pos}
				for _, n := range p.names() {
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
	pos := p.pos()
	switch {
	case p.acceptOp("*"):
		return &ast.Star{Pos: pos}
	case p.accept(kwDefault):
		return &ast.String{Pos: pos, Value: "default"}
	case p.isPunct('('):
		return &ast.Row{Pos: pos, Elems: parenList(p, p.settingValue)}
	}
	return p.settingValue()
}

// utilityOptions parses the options of EXPLAIN, VACUUM and similar statements.
func (p *parser) utilityOptions() []ast.Option {
	return p.optionList(func() ast.Name {
		if p.is(kwAnalyze) || p.is(kwAnalyse) {
			return p.label()
		}
		return p.nonReserved()
	}, p.settingValue)
}

// optionList parses (name [value], ...).
func (p *parser) optionList(name func() ast.Name, value func() ast.Expr) []ast.Option {
	return parenList(p, func() ast.Option {
		o := ast.Option{Pos: p.pos(), Name: foldASCII(name().Text)}
		if !p.isPunct(',') && !p.isPunct(')') {
			o.Value = value()
		}
		return o
	})
}
