package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) createAggregate(pos ast.Pos, replace bool) ast.Statement {
	p.expect(kwAggregate)
	s := &ast.CreateAggregate{Pos: pos, OrReplace: replace, Name: p.functionName()}
	if t := p.peekAt(2); !p.isPunct('(') || t.kind != tOp || t.text != "=" {
		s.Args = p.aggregateArgs()
	}
	s.Options = p.definition()
	return s
}

// definition parses the options of an aggregate or base type.
func (p *parser) definition() []ast.DefinitionItem { return parenList(p, p.definitionItem) }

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
	p.expectPunct('(')
	if p.acceptOp("*") {
		p.expectPunct(')')
		return args
	}
	list := func(sorted bool) {
		for more := true; more; more = p.acceptPunct(',') {
			a := p.funcArg(false)
			a.Sorted = sorted
			args.Args = append(args.Args, a)
		}
	}
	if !p.is(kwOrder) {
		list(false)
	}
	if p.accept2(kwOrder, kwBy) {
		list(true)
	}
	p.expectPunct(')')
	return args
}

func (p *parser) definitionItem() ast.DefinitionItem {
	o := ast.DefinitionItem{Pos: p.pos(), Name: p.label().Text}
	if !p.acceptOp("=") {
		return o
	}
	switch o.Name {
	case "sfunc", "sfunc1", "finalfunc", "combinefunc", "serialfunc", "deserialfunc", "msfunc", "minvfunc", "mfinalfunc",
		"input", "output", "receive", "send":
		o.Func = p.definedFunction()
	case "stype", "stype1", "mstype", "basetype", "like":
		if p.peek().kind == tString {
			o.Value = &ast.String{Pos: p.pos(), Value: p.stringConst()}
		} else {
			o.Type = p.typeName()
		}
	case "alignment":
		if p.peek().kind == tString {
			o.Value = p.defArg()
		} else {
			o.Value = &ast.String{Pos: p.pos(), Value: p.label().Text}
		}
	case "sortop":
		o.Value = &ast.String{Pos: p.pos(), Value: p.operator().Name}
	default:
		o.Value = p.defArg()
	}
	return o
}

// definedFunction parses the value of an option that names a function.
func (p *parser) definedFunction() ast.ObjectName {
	if p.peek().kind == tString {
		return ast.ObjectName{Pos: p.pos(), Name: p.stringConst()}
	}
	name := p.functionName()
	if p.isPunct('(') { // as in PostgreSQL, argument types have no meaning here
		p.memberTypes()
	}
	return name
}
