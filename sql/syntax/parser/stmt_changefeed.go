package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// createChangefeed parses CREATE CHANGEFEED after the first two words. The parentheses around the options are optional.
func (p *parser) createChangefeed(pos ast.Pos) ast.Statement {
	s := &ast.CreateChangefeed{Pos: pos}
	p.expect(kwFor)
	for more := true; more; more = p.acceptPunct(',') {
		p.accept(kwTable)
		s.Tables = append(s.Tables, p.objectName())
	}
	p.expect(kwInto)
	s.Sink = p.stringConst()
	if !p.accept(kwWith) {
		return s
	}
	parenthesized := p.acceptPunct('(')
	for more := true; more; more = p.acceptPunct(',') {
		name := p.label()
		o := ast.Option{Pos: name.Pos, Name: name.Text}
		if p.acceptOp("=") {
			o.Value = p.defArg()
		}
		s.Options = append(s.Options, o)
	}
	if parenthesized {
		p.expectPunct(')')
	}
	return s
}
