package grammar

import (
	gast "github.com/pingcap/tidb/pkg/parser/ast"

	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// Each function in this file parses a part of a statement with the grammar: it writes a fragment, parses it and builds our tree.

// Expr parses an expression.
func (p *Parser) Expr() ast.Expr {
	return p.exprFragment(func() { p.rwExpr() })
}

// BExpr parses a restricted expression, such as the default of a column. AND, IN, COLLATE and NOT after it do not belong to it.
func (p *Parser) BExpr() ast.Expr {
	return p.exprFragment(func() { p.rwLevel(lvCompare, modeB) })
}

// FuncExpr parses a function call or another operand without operators.
func (p *Parser) FuncExpr() ast.Expr {
	return p.exprFragment(func() { p.rwPrimary() })
}

// beginSelect starts a fragment that is a SELECT, and returns the previous fragment.
func (p *Parser) beginSelect() *fragment {
	outer := p.pushFragment()
	p.emit("SELECT", p.Index)
	return outer
}

// runSelect parses the current fragment, which must be a SELECT.
func (p *Parser) runSelect() *gast.SelectStmt {
	sel, ok := p.run().(*gast.SelectStmt)
	if !ok {
		p.Fail()
	}
	return sel
}

func (p *Parser) exprFragment(write func()) ast.Expr {
	p.Step(1)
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
func (p *Parser) simpleExpr() ast.Expr {
	t := p.Peek()
	switch t.Kind {
	case token.Integer, token.Float, token.String, token.Param:
	case token.Ident:
		switch t.Keyword {
		case token.NULL, token.TRUE, token.FALSE, token.DEFAULT, token.CURRENT_TIMESTAMP, token.CURRENT_DATE, token.LOCALTIMESTAMP:
		default:
			return nil
		}
	default:
		return nil
	}
	switch p.PeekAt(1).Kind {
	case ',', ')', token.EOF, ';':
	default:
		return nil
	}
	if t.Kind == token.Param {
		p.checkParam(t)
	}
	p.Index++
	return p.leaf(p.Index - 1)
}

// ExprInParens parses an expression in parentheses.
func (p *Parser) ExprInParens() ast.Expr {
	p.ExpectPunct('(')
	e := p.Expr()
	p.ExpectPunct(')')
	return e
}

// Query parses a query.
func (p *Parser) Query() *ast.Select {
	at := p.Index
	outer := p.pushFragment()
	p.rwQuery()
	q := p.buildQuery(p.run(), at)
	p.popFragment(outer)
	return q
}
