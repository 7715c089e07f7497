package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createEventTrigger(pos ast.Pos) ast.Statement {
	p.Expect(token.EVENT, token.TRIGGER)
	s := &ast.CreateEventTrigger{Pos: pos, Name: p.g.ColID().Text}
	p.Expect(token.ON)
	s.Event = p.g.Label().Text
	if p.Accept(token.WHEN) {
		for more := true; more; more = p.Accept(token.AND) {
			c := ast.EventFilter{Variable: p.g.ColID().Text}
			p.Expect(token.IN)
			c.Values = token.ParenList(p.Cursor, p.g.StringConst)
			s.When = append(s.When, c)
		}
	}
	p.Expect(token.EXECUTE)
	p.Either(token.PROCEDURE, token.FUNCTION)
	s.Function = p.g.FunctionName()
	p.ExpectPunct('(')
	p.ExpectPunct(')')
	return s
}

// alterEventTrigger parses ALTER EVENT TRIGGER after the keywords.
func (p *parser) alterEventTrigger(pos ast.Pos) ast.Statement {
	name := p.g.ColID()
	if s := p.renameOrOwn(pos, ast.ObjectEventTrigger, name); s != nil {
		return s
	}
	s := &ast.AlterEventTrigger{Pos: pos, Name: name.Text, Firing: "disable"}
	if !p.Accept(token.DISABLE) {
		p.Expect(token.ENABLE)
		s.Firing = "enable"
		if p.Is(token.ALWAYS) || p.Is(token.REPLICA) {
			s.Firing += " " + p.Peek().Text
			p.Index++
		}
	}
	return s
}
