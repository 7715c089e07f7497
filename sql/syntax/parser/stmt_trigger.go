package parser

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// createTrigger parses CREATE TRIGGER from the keyword TRIGGER on. constraint says that the statement is CREATE CONSTRAINT
// TRIGGER.
func (p *parser) createTrigger(pos ast.Pos, replace, constraint bool) ast.Statement {
	p.Expect(token.TRIGGER)
	s := &ast.CreateTrigger{Pos: pos, OrReplace: replace, Name: p.g.ColID().Text}
	switch {
	case constraint:
		p.Expect(token.AFTER)
	case p.Accept(token.BEFORE):
		s.Before = true
	case p.Accept(token.AFTER):
	case p.Accept2(token.INSTEAD, token.OF):
		s.Instead = true
	default:
		p.Fail()
	}
	for more := true; more; more = p.Accept(token.OR) {
		t := p.Peek()
		event := p.OneOf(token.INSERT, token.DELETE, token.UPDATE, token.TRUNCATE)
		if slices.Contains(s.Events, event) {
			p.ErrorAt(ast.Pos(t.Pos), sqlstate.SyntaxError, "duplicate trigger events specified at or near \"%s\"", p.Src[t.Pos:t.End])
		}
		s.Events = append(s.Events, event)
		if t.Keyword == token.UPDATE && p.Accept(token.OF) {
			s.Columns = token.CommaList(p.Cursor, func() string { return p.g.ColID().Text })
		}
	}
	p.Expect(token.ON)
	s.Table = p.g.ObjectName()
	switch {
	case constraint:
		if p.Accept(token.FROM) {
			s.From = p.g.ObjectName()
		}
		var c ast.TableConstraint
		p.constraintProperties(&c, "TRIGGER", mayDefer)
		s.Constraint = &c.Deferral
		p.Expect(token.FOR)
		p.Accept(token.EACH)
		p.Expect(token.ROW)
		s.Row = true
	case p.Accept(token.REFERENCING):
		for len(s.Referencing) == 0 || p.Is(token.OLD) || p.Is(token.NEW) {
			s.Referencing = append(s.Referencing, p.transitionName())
		}
	}
	if !constraint && p.Accept(token.FOR) {
		p.Accept(token.EACH)
		s.Row = p.Either(token.ROW, token.STATEMENT)
	}
	if p.Accept(token.WHEN) {
		s.When = p.g.ExprInParens()
	}
	p.Expect(token.EXECUTE)
	p.Either(token.PROCEDURE, token.FUNCTION)
	s.Function = p.g.FunctionName()
	p.ExpectPunct('(')
	for !p.AcceptPunct(')') {
		t := p.Peek()
		switch t.Kind {
		case token.String, token.Integer, token.Float, token.Ident, token.Quoted:
			s.Args = append(s.Args, t.Text)
			p.Index++
		default:
			p.Fail()
		}
		if !p.AcceptPunct(',') {
			p.ExpectPunct(')')
			break
		}
	}
	return s
}

func (p *parser) transitionName() *ast.TransitionName {
	n := &ast.TransitionName{Pos: p.Pos(), New: p.Either(token.NEW, token.OLD)}
	n.Table = p.Either(token.TABLE, token.ROW)
	p.Accept(token.AS)
	n.Name = p.g.ColID().Text
	return n
}
