package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) createPolicy(pos ast.Pos) ast.Statement {
	p.expect(kwPolicy)
	s := &ast.CreatePolicy{Pos: pos, Name: p.colID().Text, Command: "all"}
	p.expect(kwOn)
	s.Table = p.objectName()
	if p.accept(kwAs) {
		switch t := p.colID(); t.Text {
		case "permissive":
		case "restrictive":
			s.Restrictive = true
		default:
			p.bail(sqlstate.New(sqlstate.SyntaxError, "unrecognized row security option \"%s\"", t.Text).
				WithHint("Only PERMISSIVE or RESTRICTIVE policies are supported currently.").At(int(t.Pos)))
		}
	}
	if p.accept(kwFor) {
		s.Command = p.oneOf(kwAll, kwSelect, kwInsert, kwUpdate, kwDelete)
	}
	p.policyBody(s)
	return s
}

// alterPolicy parses ALTER POLICY after its keywords.
func (p *parser) alterPolicy(pos ast.Pos) ast.Statement {
	ifExists := p.ifExists()
	name := p.colID().Text
	p.expect(kwOn)
	table := p.objectName()
	if ifExists || p.is(kwRename) {
		p.expect(kwRename, kwTo)
		return &ast.Rename{Pos: pos, Kind: ast.ObjectPolicy, Object: table, IfExists: ifExists, Old: name, New: p.colID().Text}
	}
	s := &ast.CreatePolicy{Pos: pos, Alter: true, Name: name, Table: table}
	p.policyBody(s)
	return s
}

// policyBody parses the optional clauses TO, USING and WITH CHECK.
func (p *parser) policyBody(s *ast.CreatePolicy) {
	if p.accept(kwTo) {
		s.Roles = p.roleList()
	}
	if p.accept(kwUsing) {
		s.Using = p.exprInParens()
	}
	if p.accept(kwWith) {
		p.expect(kwCheck)
		s.Check = p.exprInParens()
	}
}
