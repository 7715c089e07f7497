package grammar

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// Merge parses MERGE.
func (p *Parser) Merge(pos ast.Pos, with *ast.With) *ast.Merge {
	p.Expect(token.MERGE, token.INTO)
	s := &ast.Merge{Pos: pos, With: with, Table: p.target(false)}
	p.Expect(token.USING)
	outer := p.beginSelect()
	p.emitToken(p.Index)
	p.emit("FROM", p.Index)
	p.rwTableExpr()
	s.Source = p.buildFrom(p.runSelect().From.TableRefs)[0]
	p.popFragment(outer)
	p.Expect(token.ON)
	s.On = p.Expr()
	for len(s.Whens) == 0 || p.Is(token.WHEN) {
		s.Whens = append(s.Whens, p.mergeWhen())
	}
	if p.Accept(token.RETURNING) {
		s.Versions = p.rowVersions()
		s.Returning = p.targetFragment()
	}
	return s
}

func (p *Parser) mergeWhen() *ast.MergeWhen {
	w := &ast.MergeWhen{Pos: p.Pos()}
	p.Expect(token.WHEN)
	w.Matched = !p.Accept(token.NOT)
	p.Expect(token.MATCHED)
	if !w.Matched && p.Accept(token.BY) {
		if w.BySource = p.AcceptWord("source"); !w.BySource {
			p.ExpectWord("target")
		}
	}
	if p.Accept(token.AND) {
		w.Cond = p.Expr()
	}
	p.Expect(token.THEN)
	pos := p.Pos()
	switch {
	case p.Accept2(token.DO, token.NOTHING):
	case !w.Matched && !w.BySource:
		w.Action = p.mergeInsert(pos)
	case p.Accept(token.DELETE):
		w.Action = &ast.Delete{Pos: pos}
	default:
		p.Expect(token.UPDATE, token.SET)
		outer := p.beginSelect()
		set := p.rwAssignments()
		p.finishDML(set)
		p.popFragment(outer)
		w.Action = &ast.Update{Pos: pos, Set: set}
	}
	return w
}

// mergeInsert parses the INSERT action of MERGE, which has a single row.
func (p *Parser) mergeInsert(pos ast.Pos) *ast.Insert {
	p.Expect(token.INSERT)
	s := &ast.Insert{Pos: pos}
	p.insertColumns(s)
	if p.defaultValues(s) {
		return s
	}
	v := &ast.Values{Pos: p.Pos()}
	p.Expect(token.VALUES)
	row := token.ParenList(p.Cursor, func() ast.Expr {
		if at := p.Pos(); p.Accept(token.DEFAULT) {
			return &ast.Default{Pos: at}
		}
		return p.Expr()
	})
	v.Rows = [][]ast.Expr{row}
	s.Source = &ast.Select{Pos: v.Pos, Body: v}
	return s
}
