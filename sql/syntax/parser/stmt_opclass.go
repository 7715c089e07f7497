package parser

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// createOperatorGroup parses CREATE OPERATOR CLASS and CREATE OPERATOR FAMILY.
func (p *parser) createOperatorGroup(pos ast.Pos) ast.Statement {
	kind := p.objectKind()
	s := &ast.CreateOperatorGroup{Pos: pos, Kind: kind, Name: p.g.ObjectName()}
	if kind == ast.ObjectOperatorFamily {
		s.Using = p.usingMethod()
		return s
	}
	s.Default = p.Accept(token.DEFAULT)
	p.Expect(token.FOR, token.TYPE)
	s.Type = p.g.TypeName()
	s.Using = p.usingMethod()
	if p.Accept(token.FAMILY) {
		s.Family = p.g.ObjectName()
	}
	p.Expect(token.AS)
	s.Members = token.CommaList(p.Cursor, p.groupMember)
	return s
}

// alterOperatorGroup parses ALTER OPERATOR CLASS and ALTER OPERATOR FAMILY after the keywords.
func (p *parser) alterOperatorGroup(pos ast.Pos, kind ast.ObjectKind) ast.Statement {
	s := &ast.AlterOperatorGroup{Pos: pos, Kind: kind, Name: p.g.ObjectName(), Using: p.usingMethod()}
	switch {
	case kind == ast.ObjectOperatorFamily && p.Accept(token.ADD):
		s.Add = token.CommaList(p.Cursor, p.groupMember)
	case kind == ast.ObjectOperatorFamily && p.Accept(token.DROP):
		s.Drop = token.CommaList(p.Cursor, func() ast.GroupMember {
			m := p.memberNumber()
			m.For = p.memberTypes()
			return m
		})
	case p.Accept2(token.RENAME, token.TO):
		s.NewName = p.g.ColID().Text
	case p.Accept2(token.SET, token.SCHEMA):
		s.Schema = p.g.ColID().Text
	default:
		p.Expect(token.OWNER, token.TO)
		s.Owner = p.roleSpec()
	}
	return s
}

func (p *parser) usingMethod() string {
	p.Expect(token.USING)
	return p.g.ColID().Text
}

func (p *parser) groupMember() ast.GroupMember {
	if pos := p.Pos(); p.Accept(token.STORAGE) {
		return ast.GroupMember{Pos: pos, Kind: ast.ObjectType, For: ast.FuncArgs{Given: true, Args: []ast.FuncArg{{Pos: pos, Type: p.g.TypeName()}}}}
	}
	m := p.memberNumber()
	if m.Kind == ast.ObjectFunction {
		if p.IsPunct('(') {
			m.For = p.memberTypes()
		}
		m.Name = p.g.FunctionName()
		m.Args = p.optFuncArgs()
		return m
	}
	m.Name = p.operatorName()
	if p.IsPunct('(') {
		m.Args = p.operatorArgs()
	}
	if p.Accept(token.FOR) && !p.Accept(token.SEARCH) {
		p.Expect(token.ORDER, token.BY)
		p.Unsupported(m.Pos, "an operator FOR ORDER BY")
	}
	return m
}

// memberNumber parses OPERATOR n or FUNCTION n.
func (p *parser) memberNumber() ast.GroupMember {
	m := ast.GroupMember{Pos: p.Pos(), Kind: ast.ObjectOperator}
	if !p.Accept(token.OPERATOR) {
		p.Expect(token.FUNCTION)
		m.Kind = ast.ObjectFunction
	}
	n, err := strconv.Atoi(p.Peek().Text)
	if p.Peek().Kind != token.Integer || err != nil {
		p.Fail()
	}
	p.Index++
	m.Number = n
	return m
}

func (p *parser) memberTypes() ast.FuncArgs {
	args := token.ParenList(p.Cursor, func() ast.FuncArg { return ast.FuncArg{Pos: p.Pos(), Type: p.g.TypeName()} })
	return ast.FuncArgs{Given: true, Args: args}
}
