package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createPolicy(pos ast.Pos) ast.Statement {
	p.Expect(token.POLICY)
	s := &ast.CreatePolicy{Pos: pos, Name: p.g.ColID().Text, Command: "all"}
	p.Expect(token.ON)
	s.Table = p.g.ObjectName()
	if p.Accept(token.AS) {
		switch t := p.g.ColID(); t.Text {
		case "permissive":
		case "restrictive":
			s.Restrictive = true
		default:
			p.Bail(sqlstate.New(sqlstate.SyntaxError, "unrecognized row security option \"%s\"", t.Text).
				WithHint("Only PERMISSIVE or RESTRICTIVE policies are supported currently.").At(int(t.Pos)))
		}
	}
	if p.Accept(token.FOR) {
		s.Command = p.OneOf(token.ALL, token.SELECT, token.INSERT, token.UPDATE, token.DELETE)
	}
	p.policyBody(s)
	return s
}

// alterPolicy parses ALTER POLICY after its keywords.
func (p *parser) alterPolicy(pos ast.Pos) ast.Statement {
	ifExists := p.ifExists()
	name := p.g.ColID().Text
	p.Expect(token.ON)
	table := p.g.ObjectName()
	if ifExists || p.Is(token.RENAME) {
		p.Expect(token.RENAME, token.TO)
		return &ast.Rename{Pos: pos, Kind: ast.ObjectPolicy, Object: table, IfExists: ifExists, Old: name, New: p.g.ColID().Text}
	}
	s := &ast.CreatePolicy{Pos: pos, Alter: true, Name: name, Table: table}
	p.policyBody(s)
	return s
}

// policyBody parses the optional clauses TO, USING and WITH CHECK.
func (p *parser) policyBody(s *ast.CreatePolicy) {
	if p.Accept(token.TO) {
		s.Roles = p.roleList()
	}
	if p.Accept(token.USING) {
		s.Using = p.g.ExprInParens()
	}
	if p.Accept(token.WITH) {
		p.Expect(token.CHECK)
		s.Check = p.g.ExprInParens()
	}
}
