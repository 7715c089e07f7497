package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createAggregate(pos ast.Pos, replace bool) ast.Statement {
	p.Expect(token.AGGREGATE)
	s := &ast.CreateAggregate{Pos: pos, OrReplace: replace, Name: p.g.FunctionName()}
	if t := p.PeekAt(2); !p.IsPunct('(') || t.Kind != token.Op || t.Text != "=" {
		s.Args = p.aggregateArgs()
	}
	s.Options = p.definition()
	return s
}

// definition parses the options of an aggregate or base type.
func (p *parser) definition() []ast.DefinitionItem {
	return token.ParenList(p.Cursor, p.definitionItem)
}

// routineArgs parses the arguments that distinguish overloads of an existing function. They are required for an aggregate.
func (p *parser) routineArgs(kind ast.ObjectKind) ast.FuncArgs {
	if kind == ast.ObjectAggregate {
		return p.aggregateArgs()
	}
	return p.optFuncArgs()
}

// aggregateArgs parses the arguments of an aggregate: (*), or types with an optional ORDER BY.
func (p *parser) aggregateArgs() ast.FuncArgs {
	args := ast.FuncArgs{Given: true}
	p.ExpectPunct('(')
	if p.AcceptOp("*") {
		p.ExpectPunct(')')
		return args
	}
	list := func(sorted bool) {
		for more := true; more; more = p.AcceptPunct(',') {
			a := p.funcArg(false)
			a.Sorted = sorted
			args.Args = append(args.Args, a)
		}
	}
	if !p.Is(token.ORDER) {
		list(false)
	}
	if p.Accept2(token.ORDER, token.BY) {
		list(true)
	}
	p.ExpectPunct(')')
	return args
}

func (p *parser) definitionItem() ast.DefinitionItem {
	o := ast.DefinitionItem{Pos: p.Pos(), Name: p.g.Label().Text}
	if !p.AcceptOp("=") {
		return o
	}
	switch o.Name {
	case "sfunc", "sfunc1", "finalfunc", "combinefunc", "serialfunc", "deserialfunc", "msfunc", "minvfunc", "mfinalfunc",
		"input", "output", "receive", "send":
		o.Func = p.definedFunction()
	case "stype", "stype1", "mstype", "basetype", "like":
		if p.Peek().Kind == token.String {
			o.Value = &ast.String{Pos: p.Pos(), Value: p.g.StringConst()}
		} else {
			o.Type = p.g.TypeName()
		}
	case "alignment":
		if p.Peek().Kind == token.String {
			o.Value = p.defArg()
		} else {
			o.Value = &ast.String{Pos: p.Pos(), Value: p.g.Label().Text}
		}
	case "sortop":
		o.Value = &ast.String{Pos: p.Pos(), Value: p.g.Operator().Name}
	default:
		o.Value = p.defArg()
	}
	return o
}

// definedFunction parses the value of an option that names a function.
func (p *parser) definedFunction() ast.ObjectName {
	if p.Peek().Kind == token.String {
		return ast.ObjectName{Pos: p.Pos(), Name: p.g.StringConst()}
	}
	name := p.g.FunctionName()
	if p.IsPunct('(') { // as in PostgreSQL, argument types have no meaning here
		p.memberTypes()
	}
	return name
}
