package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// createChangefeed parses CREATE CHANGEFEED after the first two words. The parentheses around the options are optional.
func (p *parser) createChangefeed(pos ast.Pos) ast.Statement {
	s := &ast.CreateChangefeed{Pos: pos}
	p.Expect(token.FOR)
	for more := true; more; more = p.AcceptPunct(',') {
		p.Accept(token.TABLE)
		s.Tables = append(s.Tables, p.g.ObjectName())
	}
	p.Expect(token.INTO)
	s.Sink = p.g.StringConst()
	if !p.Accept(token.WITH) {
		return s
	}
	parenthesized := p.AcceptPunct('(')
	for more := true; more; more = p.AcceptPunct(',') {
		name := p.g.Label()
		o := ast.Option{Pos: name.Pos, Name: name.Text}
		if p.AcceptOp("=") {
			o.Value = p.defArg()
		}
		s.Options = append(s.Options, o)
	}
	if parenthesized {
		p.ExpectPunct(')')
	}
	return s
}
