package parser

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) set() ast.Statement {
	pos := p.Pos()
	p.Expect(token.SET)
	switch {
	case p.Accept(token.CONSTRAINTS):
		s := &ast.SetConstraints{Pos: pos}
		if !p.Accept(token.ALL) {
			s.Names = p.g.ObjectNames()
		}
		s.Deferred = p.Either(token.DEFERRED, token.IMMEDIATE)
		return s
	case p.Accept2(token.SESSION, token.CHARACTERISTICS):
		p.Expect(token.AS, token.TRANSACTION)
		return &ast.SetTransaction{Pos: pos, Session: true, Modes: p.transactionModes(false)}
	}
	local := !p.isAssigned() && p.Accept(token.LOCAL)
	if !local && !p.isAssigned() && p.PeekAt(1).Keyword != token.AUTHORIZATION {
		p.Accept(token.SESSION)
	}
	if p.Is(token.TRANSACTION) {
		return p.setTransaction(pos)
	}
	s := p.setVariable()
	s.Pos, s.Local = pos, local
	return s
}

// isAssigned reports whether the next word is the name of a variable rather than a keyword of SET. It is a name if =, TO or
// another part of the name follows.
func (p *parser) isAssigned() bool {
	t := p.PeekAt(1)
	return t.Kind == token.Op || t.Kind == '.' || t.Keyword == token.TO
}

func (p *parser) setTransaction(pos ast.Pos) ast.Statement {
	p.Expect(token.TRANSACTION)
	if p.Accept(token.SNAPSHOT) {
		return &ast.SetTransaction{Pos: pos, Snapshot: p.g.StringConst()}
	}
	return &ast.SetTransaction{Pos: pos, Modes: p.transactionModes(false)}
}

// setVariable parses the text after SET [SESSION | LOCAL], also in ALTER ROLE and CREATE FUNCTION.
func (p *parser) setVariable() *ast.Set {
	pos := p.Pos()
	s := &ast.Set{Pos: pos}
	text := func(v string) []ast.Expr { return []ast.Expr{&ast.String{Pos: pos, Value: v}} }
	switch {
	case p.Accept2(token.TIME, token.ZONE):
		s.Name = "timezone"
		p.zoneValue(s)
		return s
	case !p.isAssigned() && p.Accept(token.NAMES):
		s.Name = "client_encoding"
		switch {
		case p.Accept(token.DEFAULT), p.AtEnd():
			s.Default = true
		default:
			s.Values = text(p.g.StringConst())
		}
		return s
	case !p.isAssigned() && p.Accept(token.ROLE):
		s.Name = "role"
		if p.Accept(token.NONE) {
			s.Values = text("none")
		} else {
			s.Values = text(p.g.WordOrString())
		}
		return s
	case p.Accept2(token.SESSION, token.AUTHORIZATION):
		s.Name = "session_authorization"
		if p.Accept(token.DEFAULT) {
			s.Default = true
		} else {
			s.Values = text(p.g.WordOrString())
		}
		return s
	case p.Is(token.SCHEMA) && p.PeekAt(1).Kind == token.String:
		p.Index++
		s.Name = "search_path"
		s.Values = text(p.g.StringConst())
		return s
	case p.Is(token.CATALOG) && p.PeekAt(1).Kind == token.String:
		p.Unsupported(pos, "SET CATALOG")
	case p.Accept2(token.XML, token.OPTION):
		s.Name = "xmloption"
		s.Values = text(p.OneOf(token.DOCUMENT, token.CONTENT))
		return s
	}
	s.Name = p.variableName()
	if p.Accept2(token.FROM, token.CURRENT) {
		s.FromCurrent = true
		return s
	}
	if !p.AcceptOp("=") {
		p.Expect(token.TO)
	}
	if p.Accept(token.DEFAULT) {
		s.Default = true
		return s
	}
	if s.Name == "timezone" && p.Is(token.INTERVAL) {
		p.zoneValue(s)
		return s
	}
	s.Values = token.CommaList(p.Cursor, p.settingValue)
	return s
}

// settingValue parses a value of SET: a string, a word or a number.
func (p *parser) settingValue() ast.Expr {
	t := p.Peek()
	switch {
	case t.Kind == token.Integer, t.Kind == token.Float, t.Kind == token.Op:
		return p.g.Number()
	case t.Kind == token.String, t.Keyword == token.TRUE, t.Keyword == token.FALSE, t.Keyword == token.ON:
		return p.g.AsString()
	}
	n := p.g.NonReserved()
	return &ast.String{Pos: n.Pos, Value: n.Text}
}

func (p *parser) zoneValue(s *ast.Set) {
	t := p.Peek()
	switch {
	case p.Accept(token.DEFAULT), p.Accept(token.LOCAL):
		s.Default = true
	case t.Keyword == token.INTERVAL:
		s.Values = []ast.Expr{p.g.Expr()}
		if c, ok := s.Values[0].(*ast.Cast); !ok || !c.Literal {
			p.FailAt(p.Index - 1)
		}
	case t.Kind == token.String || t.Kind == token.Integer || t.Kind == token.Float || t.Kind == token.Op:
		s.Values = []ast.Expr{p.settingValue()}
	default:
		if t.Kind != token.Ident && t.Kind != token.Quoted || t.Keyword != token.NoKeyword {
			p.Fail()
		}
		s.Values = []ast.Expr{p.g.AsString()}
	}
}

// variableName parses name or name.name.
func (p *parser) variableName() string {
	name := p.g.ColID().Text
	for p.AcceptPunct('.') {
		name += "." + p.g.ColID().Text
	}
	return strings.ToLower(name)
}

func (p *parser) reset() ast.Statement {
	s := &ast.Reset{Pos: p.Pos()}
	p.Expect(token.RESET)
	s.Name = p.resetTarget()
	return s
}

// resetTarget parses the variable after RESET or SHOW. It returns "" for ALL.
func (p *parser) resetTarget() string {
	switch {
	case p.Accept(token.ALL):
		return ""
	case p.Accept2(token.TIME, token.ZONE):
		return "timezone"
	case p.Accept2(token.TRANSACTION, token.ISOLATION):
		p.Expect(token.LEVEL)
		return "transaction_isolation"
	case p.Accept2(token.SESSION, token.AUTHORIZATION):
		return "session_authorization"
	}
	return p.variableName()
}

func (p *parser) show() ast.Statement {
	s := &ast.Show{Pos: p.Pos(), Name: "all"}
	p.Expect(token.SHOW)
	if !p.Accept(token.ALL) {
		s.Name = p.resetTarget()
	}
	return s
}

func (p *parser) discard() ast.Statement {
	s := &ast.Discard{Pos: p.Pos()}
	p.Expect(token.DISCARD)
	s.What = "TEMP"
	if !p.Accept(token.TEMPORARY) {
		s.What = strings.ToUpper(p.OneOf(token.ALL, token.PLANS, token.SEQUENCES, token.TEMP))
	}
	return s
}

func (p *parser) prepare() ast.Statement {
	pos := p.Pos()
	p.Expect(token.PREPARE)
	if p.Is(token.TRANSACTION) && p.PeekAt(1).Kind == token.String {
		p.Index++
		return &ast.PrepareTransaction{Pos: pos, ID: p.g.StringConst()}
	}
	s := &ast.Prepare{Pos: pos, Name: p.g.ColID().Text}
	if p.IsPunct('(') {
		s.Types = token.ParenList(p.Cursor, p.g.TypeName)
	}
	p.Expect(token.AS)
	if !p.IsPunct('(') && !slices.Contains([]token.Keyword{token.SELECT, token.VALUES, token.TABLE, token.WITH, token.INSERT, token.UPDATE, token.DELETE, token.MERGE}, p.Peek().Keyword) {
		p.Fail()
	}
	from := p.Peek().Pos
	s.Query = p.Statement()
	s.Text = p.Src[from:p.Tokens[p.Index-1].End]
	return s
}

func (p *parser) execute() *ast.Execute {
	s := &ast.Execute{Pos: p.Pos()}
	p.Expect(token.EXECUTE)
	s.Name = p.g.ColID().Text
	if p.IsPunct('(') {
		s.Args = token.ParenList(p.Cursor, p.g.Expr)
	}
	return s
}

func (p *parser) deallocate() ast.Statement {
	s := &ast.Deallocate{Pos: p.Pos()}
	p.Expect(token.DEALLOCATE)
	if p.Is(token.PREPARE) && !p.PeekAt(1).Ends() {
		p.Index++
	}
	if !p.Accept(token.ALL) {
		s.Name = p.g.ColID().Text
	}
	return s
}

func (p *parser) notification() ast.Statement {
	pos := p.Pos()
	switch {
	case p.Accept(token.LISTEN):
		return &ast.Listen{Pos: pos, Channel: p.g.ColID().Text}
	case p.Accept(token.UNLISTEN):
		if p.AcceptOp("*") {
			return &ast.Unlisten{Pos: pos}
		}
		return &ast.Unlisten{Pos: pos, Channel: p.g.ColID().Text}
	}
	p.Expect(token.NOTIFY)
	s := &ast.Notify{Pos: pos, Channel: p.g.ColID().Text}
	if p.AcceptPunct(',') {
		s.Payload = p.g.StringConst()
	}
	return s
}
