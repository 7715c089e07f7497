package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createRule(pos ast.Pos, replace bool) ast.Statement {
	p.Expect(token.RULE)
	s := &ast.CreateRule{Pos: pos, OrReplace: replace, Name: p.g.ColID().Text}
	p.Expect(token.AS, token.ON)
	s.Event = p.OneOf(token.SELECT, token.INSERT, token.UPDATE, token.DELETE)
	p.Expect(token.TO)
	s.Table = p.g.ObjectName()
	if p.Accept(token.WHERE) {
		s.When = p.g.Expr()
	}
	p.Expect(token.DO)
	s.Instead = p.Accept(token.INSTEAD)
	if !s.Instead {
		p.Accept(token.ALSO)
	}
	if p.Accept(token.NOTHING) {
		return s
	}
	if !p.AcceptPunct('(') {
		p.beginsAction()
		s.Actions = []ast.Statement{p.Statement()}
		return s
	}
	for {
		start, depth := p.Index, 0
		for ; depth > 0 || !p.IsPunct(';') && !p.IsPunct(')'); p.Index++ {
			switch {
			case p.AtEnd():
				p.Fail()
			case p.IsPunct('('):
				depth++
			case p.IsPunct(')'):
				depth--
			}
		}
		if end := p.Index; end > start {
			p.Index = start
			p.beginsAction()
			p.Index = end
			s.Actions = append(s.Actions, p.apart(start))
		}
		if !p.IsPunct(';') {
			break
		}
		p.Index++
	}
	p.ExpectPunct(')')
	return s
}

// beginsAction checks that the next token begins a command that is allowed in a rule.
func (p *parser) beginsAction() {
	switch p.Peek().Keyword {
	case token.SELECT, token.INSERT, token.UPDATE, token.DELETE, token.NOTIFY, token.WITH, token.VALUES:
		return
	}
	p.Fail()
}
