package parser

import (
	gast "github.com/pingcap/tidb/pkg/parser/ast"

	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Each function in this file parses a part of a statement with the grammar: it writes a fragment, parses it and builds our tree.

// expr parses an expression.
func (p *parser) expr() ast.Expr {
	return p.exprFragment(func() { p.rwExpr() })
}

// bExpr parses a restricted expression, such as the default of a column. AND, IN, COLLATE and NOT after it do not belong to it.
func (p *parser) bExpr() ast.Expr {
	return p.exprFragment(func() { p.rwLevel(lvCompare, modeB) })
}

// funcExpr parses a function call or another operand without operators.
func (p *parser) funcExpr() ast.Expr {
	return p.exprFragment(func() { p.rwPrimary() })
}

// beginSelect starts a fragment that is a SELECT, and returns the previous fragment.
func (p *parser) beginSelect() *fragment {
	outer := p.pushFragment()
	p.emit("SELECT", p.i)
	return outer
}

// runSelect parses the current fragment, which must be a SELECT.
func (p *parser) runSelect() *gast.SelectStmt {
	sel, ok := p.run().(*gast.SelectStmt)
	if !ok {
		p.fail()
	}
	return sel
}

func (p *parser) exprFragment(write func()) ast.Expr {
	p.step(1)
	if e := p.simpleExpr(); e != nil {
		return e
	}
	outer := p.beginSelect()
	write()
	fields := p.runSelect().Fields.Fields
	e := p.buildExpr(fields[0].Expr)
	p.popFragment(outer)
	return e
}

// simpleExpr parses a constant, a parameter or a keyword without using the grammar. It returns nil if the next token could
// continue the expression.
func (p *parser) simpleExpr() ast.Expr {
	t := p.peek()
	switch t.kind {
	case tInteger, tFloat, tString, tParam:
	case tIdent:
		switch t.kw {
		case kwNull, kwTrue, kwFalse, kwDefault, kwCurrentTimestamp, kwCurrentDate, kwLocaltimestamp:
		default:
			return nil
		}
	default:
		return nil
	}
	switch p.peekAt(1).kind {
	case ',', ')', tEOF, ';':
	default:
		return nil
	}
	if t.kind == tParam {
		p.checkParam(t)
	}
	p.i++
	return p.leaf(p.i - 1)
}

// exprInParens parses an expression in parentheses.
func (p *parser) exprInParens() ast.Expr {
	p.expectPunct('(')
	e := p.expr()
	p.expectPunct(')')
	return e
}

// query parses a query.
func (p *parser) query() *ast.Select {
	at := p.i
	outer := p.pushFragment()
	p.rwQuery()
	q := p.buildQuery(p.run(), at)
	p.popFragment(outer)
	return q
}
