package parser

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// createTrigger parses CREATE TRIGGER from the keyword TRIGGER on. constraint says that the statement is CREATE CONSTRAINT
// TRIGGER.
func (p *parser) createTrigger(pos ast.Pos, replace, constraint bool) ast.Statement {
	p.expect(kwTrigger)
	s := &ast.CreateTrigger{Pos: pos, OrReplace: replace, Name: p.colID().Text}
	switch {
	case constraint:
		p.expect(kwAfter)
	case p.accept(kwBefore):
		s.Before = true
	case p.accept(kwAfter):
	case p.accept2(kwInstead, kwOf):
		s.Instead = true
	default:
		p.fail()
	}
	for more := true; more; more = p.accept(kwOr) {
		t := p.peek()
		event := p.oneOf(kwInsert, kwDelete, kwUpdate, kwTruncate)
		if slices.Contains(s.Events, event) {
			p.errorAt(ast.Pos(t.pos), sqlstate.SyntaxError, "duplicate trigger events specified at or near \"%s\"", p.src[t.pos:t.end])
		}
		s.Events = append(s.Events, event)
		if t.kw == kwUpdate && p.accept(kwOf) {
			s.Columns = commaList(p, func() string { return p.colID().Text })
		}
	}
	p.expect(kwOn)
	s.Table = p.objectName()
	switch {
	case constraint:
		if p.accept(kwFrom) {
			s.From = p.objectName()
		}
		var c ast.TableConstraint
		p.constraintProperties(&c, "TRIGGER", mayDefer)
		s.Constraint = &c.Deferral
		p.expect(kwFor)
		p.accept(kwEach)
		p.expect(kwRow)
		s.Row = true
	case p.accept(kwReferencing):
		for len(s.Referencing) == 0 || p.is(kwOld) || p.is(kwNew) {
			s.Referencing = append(s.Referencing, p.transitionName())
		}
	}
	if !constraint && p.accept(kwFor) {
		p.accept(kwEach)
		s.Row = p.either(kwRow, kwStatement)
	}
	if p.accept(kwWhen) {
		s.When = p.exprInParens()
	}
	p.expect(kwExecute)
	p.either(kwProcedure, kwFunction)
	s.Function = p.functionName()
	p.expectPunct('(')
	for !p.acceptPunct(')') {
		t := p.peek()
		switch t.kind {
		case tString, tInteger, tFloat, tIdent, tQuoted:
			s.Args = append(s.Args, t.text)
			p.i++
		default:
			p.fail()
		}
		if !p.acceptPunct(',') {
			p.expectPunct(')')
			break
		}
	}
	return s
}

func (p *parser) transitionName() *ast.TransitionName {
	n := &ast.TransitionName{Pos: p.pos(), New: p.either(kwNew, kwOld)}
	n.Table = p.either(kwTable, kwRow)
	p.accept(kwAs)
	n.Name = p.colID().Text
	return n
}
