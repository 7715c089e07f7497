package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

func (p *parser) createRule(pos ast.Pos, replace bool) ast.Statement {
	p.expect(kwRule)
	s := &ast.CreateRule{Pos: pos, OrReplace: replace, Name: p.colID().Text}
	p.expect(kwAs, kwOn)
	s.Event = p.oneOf(kwSelect, kwInsert, kwUpdate, kwDelete)
	p.expect(kwTo)
	s.Table = p.objectName()
	if p.accept(kwWhere) {
		s.When = p.expr()
	}
	p.expect(kwDo)
	s.Instead = p.accept(kwInstead)
	if !s.Instead {
		p.accept(kwAlso)
	}
	if p.accept(kwNothing) {
		return s
	}
	if !p.acceptPunct('(') {
		p.beginsAction()
		s.Actions = []ast.Statement{p.statement()}
		return s
	}
	for {
		start, depth := p.i, 0
		for ; depth > 0 || !p.isPunct(';') && !p.isPunct(')'); p.i++ {
			switch {
			case p.atEnd():
				p.fail()
			case p.isPunct('('):
				depth++
			case p.isPunct(')'):
				depth--
			}
		}
		if end := p.i; end > start {
			p.i = start
			p.beginsAction()
			p.i = end
			s.Actions = append(s.Actions, p.apart(start))
		}
		if !p.isPunct(';') {
			break
		}
		p.i++
	}
	p.expectPunct(')')
	return s
}

// beginsAction checks that the next token begins a command that is allowed in a rule.
func (p *parser) beginsAction() {
	switch p.peek().kw {
	case kwSelect, kwInsert, kwUpdate, kwDelete, kwNotify, kwWith, kwValues:
		return
	}
	p.fail()
}

// inRule reports whether the tokens end inside the parentheses of CREATE RULE ... DO (command; command).
func (p *parser) inRule() bool {
	if p.toks[0].kw != kwCreate || len(p.toks) < 5 || p.toks[1].kw != kwRule && p.toks[3].kw != kwRule {
		return false
	}
	depth := 0
	for i := range p.toks {
		switch p.toks[i].kind {
		case '(':
			depth++
		case ')':
			depth--
		}
	}
	return depth > 0
}
