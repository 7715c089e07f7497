package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

func (p *parser) createEventTrigger(pos ast.Pos) ast.Statement {
	p.expect(kwEvent, kwTrigger)
	s := &ast.CreateEventTrigger{Pos: pos, Name: p.colID().Text}
	p.expect(kwOn)
	s.Event = p.label().Text
	if p.accept(kwWhen) {
		for more := true; more; more = p.accept(kwAnd) {
			c := ast.EventFilter{Variable: p.colID().Text}
			p.expect(kwIn)
			c.Values = parenList(p, p.stringConst)
			s.When = append(s.When, c)
		}
	}
	p.expect(kwExecute)
	p.either(kwProcedure, kwFunction)
	s.Function = p.functionName()
	p.expectPunct('(')
	p.expectPunct(')')
	return s
}

// alterEventTrigger parses ALTER EVENT TRIGGER after the keywords.
func (p *parser) alterEventTrigger(pos ast.Pos) ast.Statement {
	name := p.colID()
	if s := p.renameOrOwn(pos, ast.ObjectEventTrigger, name); s != nil {
		return s
	}
	s := &ast.AlterEventTrigger{Pos: pos, Name: name.Text, Firing: "disable"}
	if !p.accept(kwDisable) {
		p.expect(kwEnable)
		s.Firing = "enable"
		if p.is(kwAlways) || p.is(kwReplica) {
			s.Firing += " " + p.peek().text
			p.i++
		}
	}
	return s
}
