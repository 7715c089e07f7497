package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) createOperator(pos ast.Pos) ast.Statement {
	p.expect(kwOperator)
	s := &ast.CreateOperator{Pos: pos, Name: p.operatorName()}
	s.Options = p.operatorDefinition()
	return s
}

// alterOperator parses ALTER OPERATOR after the keywords.
func (p *parser) alterOperator(pos ast.Pos) ast.Statement {
	name := p.operatorName()
	args := p.operatorArgs()
	if p.is(kwSet) && p.peekAt(1).kind == '(' {
		p.i++
		return &ast.AlterOperator{Pos: pos, Name: name, Args: args, Options: p.operatorDefinition()}
	}
	return p.moveOrOwn(pos, ast.ObjectOperator, name, args)
}

// operatorName parses the name of an operator, which may be qualified with a schema.
func (p *parser) operatorName() ast.ObjectName {
	name := ast.ObjectName{Pos: p.pos()}
	for p.peek().kind != tOp {
		name.Catalog, name.Schema = name.Schema, p.colID().Text
		p.expectPunct('.')
	}
	name.Name = p.peek().text
	p.i++
	return name
}

// operatorArgs parses the types of the operands of an existing operator. The type of a missing operand is nil.
func (p *parser) operatorArgs() ast.FuncArgs {
	args := ast.FuncArgs{Given: true}
	p.expectPunct('(')
	for {
		a := ast.FuncArg{Pos: p.pos()}
		if !p.accept(kwNone) {
			a.Type = p.typeName()
		}
		args.Args = append(args.Args, a)
		if p.isPunct(')') && len(args.Args) == 1 && a.Type != nil {
			p.bail(sqlstate.New(sqlstate.SyntaxError, "missing argument").
				WithHint("Use NONE to denote the missing argument of a unary operator.").At(int(p.pos())))
		}
		if len(args.Args) == 2 {
			break
		}
		p.expectPunct(',')
	}
	if args.Args[0].Type == nil && args.Args[1].Type == nil {
		p.failAt(p.i - 1)
	}
	p.expectPunct(')')
	return args
}

// operatorDefinition parses the options of CREATE and ALTER OPERATOR.
func (p *parser) operatorDefinition() []ast.DefinitionItem {
	return parenList(p, p.operatorOption)
}

func (p *parser) operatorOption() ast.DefinitionItem {
	o := ast.DefinitionItem{Pos: p.pos(), Name: p.label().Text}
	if !p.acceptOp("=") || p.accept(kwNone) {
		return o
	}
	switch t := p.peek(); {
	case t.kind != tIdent && t.kind != tQuoted && t.kind != tOp:
		o.Value = p.defArg()
	case o.Name == "leftarg" || o.Name == "rightarg":
		o.Type = p.typeName()
	case o.Name == "function" || o.Name == "procedure" || o.Name == "restrict" || o.Name == "join":
		o.Func = p.functionName()
	case o.Name == "commutator" || o.Name == "negator":
		o.Operator = p.operator()
	default:
		o.Value = p.defArg()
	}
	return o
}

func (p *parser) createCast(pos ast.Pos) ast.Statement {
	p.expect(kwCast)
	s := &ast.CreateCast{Pos: pos, Types: p.castTypes(), Context: 'e'}
	switch {
	case p.accept2(kwWithout, kwFunction):
	case p.accept2(kwWith, kwInout):
		s.InOut = true
	default:
		p.expect(kwWith, kwFunction)
		s.Function = p.functionName()
		s.Args = p.optFuncArgs()
	}
	if p.accept(kwAs) {
		s.Context = 'i'
		if !p.accept(kwImplicit) {
			p.expect(kwAssignment)
			s.Context = 'a'
		}
	}
	return s
}

// castTypes parses the types of an existing or new cast: (source AS target).
func (p *parser) castTypes() ast.FuncArgs {
	p.expectPunct('(')
	from := ast.FuncArg{Pos: p.pos(), Type: p.typeName()}
	p.expect(kwAs)
	to := ast.FuncArg{Pos: p.pos(), Type: p.typeName()}
	p.expectPunct(')')
	return ast.FuncArgs{Given: true, Args: []ast.FuncArg{from, to}}
}
