package parser

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// createOperatorGroup parses CREATE OPERATOR CLASS and CREATE OPERATOR FAMILY.
func (p *parser) createOperatorGroup(pos ast.Pos) ast.Statement {
	kind := p.objectKind()
	s := &ast.CreateOperatorGroup{Pos: pos, Kind: kind, Name: p.objectName()}
	if kind == ast.ObjectOperatorFamily {
		s.Using = p.usingMethod()
		return s
	}
	s.Default = p.accept(kwDefault)
	p.expect(kwFor, kwType)
	s.Type = p.typeName()
	s.Using = p.usingMethod()
	if p.accept(kwFamily) {
		s.Family = p.objectName()
	}
	p.expect(kwAs)
	s.Members = commaList(p, p.groupMember)
	return s
}

// alterOperatorGroup parses ALTER OPERATOR CLASS and ALTER OPERATOR FAMILY after the keywords.
func (p *parser) alterOperatorGroup(pos ast.Pos, kind ast.ObjectKind) ast.Statement {
	s := &ast.AlterOperatorGroup{Pos: pos, Kind: kind, Name: p.objectName(), Using: p.usingMethod()}
	switch {
	case kind == ast.ObjectOperatorFamily && p.accept(kwAdd):
		s.Add = commaList(p, p.groupMember)
	case kind == ast.ObjectOperatorFamily && p.accept(kwDrop):
		s.Drop = commaList(p, func() ast.GroupMember {
			m := p.memberNumber()
			m.For = p.memberTypes()
			return m
		})
	case p.accept2(kwRename, kwTo):
		s.NewName = p.colID().Text
	case p.accept2(kwSet, kwSchema):
		s.Schema = p.colID().Text
	default:
		p.expect(kwOwner, kwTo)
		s.Owner = p.roleSpec()
	}
	return s
}

func (p *parser) usingMethod() string {
	p.expect(kwUsing)
	return p.colID().Text
}

func (p *parser) groupMember() ast.GroupMember {
	if pos := p.pos(); p.accept(kwStorage) {
		return ast.GroupMember{Pos: pos, Kind: ast.ObjectType, For: ast.FuncArgs{Given: true, Args: []ast.FuncArg{{Pos: pos, Type: p.typeName()}}}}
	}
	m := p.memberNumber()
	if m.Kind == ast.ObjectFunction {
		if p.isPunct('(') {
			m.For = p.memberTypes()
		}
		m.Name = p.functionName()
		m.Args = p.optFuncArgs()
		return m
	}
	m.Name = p.operatorName()
	if p.isPunct('(') {
		m.Args = p.operatorArgs()
	}
	if p.accept(kwFor) && !p.accept(kwSearch) {
		p.expect(kwOrder, kwBy)
		p.unsupported(m.Pos, "an operator FOR ORDER BY")
	}
	return m
}

// memberNumber parses OPERATOR n or FUNCTION n.
func (p *parser) memberNumber() ast.GroupMember {
	m := ast.GroupMember{Pos: p.pos(), Kind: ast.ObjectOperator}
	if !p.accept(kwOperator) {
		p.expect(kwFunction)
		m.Kind = ast.ObjectFunction
	}
	n, err := strconv.Atoi(p.peek().text)
	if p.peek().kind != tInteger || err != nil {
		p.fail()
	}
	p.i++
	m.Number = n
	return m
}

func (p *parser) memberTypes() ast.FuncArgs {
	args := parenList(p, func() ast.FuncArg { return ast.FuncArg{Pos: p.pos(), Type: p.typeName()} })
	return ast.FuncArgs{Given: true, Args: args}
}
