package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createOperator(pos ast.Pos) ast.Statement {
	p.Expect(token.OPERATOR)
	s := &ast.CreateOperator{Pos: pos, Name: p.operatorName()}
	s.Options = p.operatorDefinition()
	return s
}

// alterOperator parses ALTER OPERATOR after the keywords.
func (p *parser) alterOperator(pos ast.Pos) ast.Statement {
	name := p.operatorName()
	args := p.operatorArgs()
	if p.Is(token.SET) && p.PeekAt(1).Kind == '(' {
		p.Index++
		return &ast.AlterOperator{Pos: pos, Name: name, Args: args, Options: p.operatorDefinition()}
	}
	return p.moveOrOwn(pos, ast.ObjectOperator, name, args)
}

// operatorName parses the name of an operator, which may be qualified with a schema.
func (p *parser) operatorName() ast.ObjectName {
	name := ast.ObjectName{Pos: p.Pos()}
	for p.Peek().Kind != token.Op {
		name.Catalog, name.Schema = name.Schema, p.g.ColID().Text
		p.ExpectPunct('.')
	}
	name.Name = p.Peek().Text
	p.Index++
	return name
}

// operatorArgs parses the types of the operands of an existing operator. The type of a missing operand is nil.
func (p *parser) operatorArgs() ast.FuncArgs {
	args := ast.FuncArgs{Given: true}
	p.ExpectPunct('(')
	for {
		a := ast.FuncArg{Pos: p.Pos()}
		if !p.Accept(token.NONE) {
			a.Type = p.g.TypeName()
		}
		args.Args = append(args.Args, a)
		if p.IsPunct(')') && len(args.Args) == 1 && a.Type != nil {
			p.Bail(sqlstate.New(sqlstate.SyntaxError, "missing argument").
				WithHint("Use NONE to denote the missing argument of a unary operator.").At(int(p.Pos())))
		}
		if len(args.Args) == 2 {
			break
		}
		p.ExpectPunct(',')
	}
	if args.Args[0].Type == nil && args.Args[1].Type == nil {
		p.FailAt(p.Index - 1)
	}
	p.ExpectPunct(')')
	return args
}

// operatorDefinition parses the options of CREATE and ALTER OPERATOR.
func (p *parser) operatorDefinition() []ast.DefinitionItem {
	return token.ParenList(p.Cursor, p.operatorOption)
}

func (p *parser) operatorOption() ast.DefinitionItem {
	o := ast.DefinitionItem{Pos: p.Pos(), Name: p.g.Label().Text}
	if !p.AcceptOp("=") || p.Accept(token.NONE) {
		return o
	}
	switch t := p.Peek(); {
	case t.Kind != token.Ident && t.Kind != token.Quoted && t.Kind != token.Op:
		o.Value = p.defArg()
	case o.Name == "leftarg" || o.Name == "rightarg":
		o.Type = p.g.TypeName()
	case o.Name == "function" || o.Name == "procedure" || o.Name == "restrict" || o.Name == "join":
		o.Func = p.g.FunctionName()
	case o.Name == "commutator" || o.Name == "negator":
		o.Operator = p.g.Operator()
	default:
		o.Value = p.defArg()
	}
	return o
}

func (p *parser) createCast(pos ast.Pos) ast.Statement {
	p.Expect(token.CAST)
	s := &ast.CreateCast{Pos: pos, Types: p.castTypes(), Context: 'e'}
	switch {
	case p.Accept2(token.WITHOUT, token.FUNCTION):
	case p.Accept2(token.WITH, token.INOUT):
		s.InOut = true
	default:
		p.Expect(token.WITH, token.FUNCTION)
		s.Function = p.g.FunctionName()
		s.Args = p.optFuncArgs()
	}
	if p.Accept(token.AS) {
		s.Context = 'i'
		if !p.Accept(token.IMPLICIT) {
			p.Expect(token.ASSIGNMENT)
			s.Context = 'a'
		}
	}
	return s
}

// castTypes parses the types of an existing or new cast: (source AS target).
func (p *parser) castTypes() ast.FuncArgs {
	p.ExpectPunct('(')
	from := ast.FuncArg{Pos: p.Pos(), Type: p.g.TypeName()}
	p.Expect(token.AS)
	to := ast.FuncArg{Pos: p.Pos(), Type: p.g.TypeName()}
	p.ExpectPunct(')')
	return ast.FuncArgs{Given: true, Args: []ast.FuncArg{from, to}}
}
