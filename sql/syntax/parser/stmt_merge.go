package parser

import (
	gast "github.com/pingcap/tidb/pkg/parser/ast"

	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) merge(pos ast.Pos, with *ast.With) *ast.Merge {
	p.expect(kwMerge, kwInto)
	s := &ast.Merge{Pos: pos, With: with, Table: p.target(false)}
	p.expect(kwUsing)
	outer := p.pushFragment()
	p.emit("SELECT", p.i)
	p.emitToken(p.i)
	p.emit("FROM", p.i)
	p.rwTableExpr()
	s.Source = p.buildFrom(p.run().(*gast.SelectStmt).From.TableRefs)[0]
	p.popFragment(outer)
	p.expect(kwOn)
	s.On = p.expr()
	for len(s.Whens) == 0 || p.is(kwWhen) {
		s.Whens = append(s.Whens, p.mergeWhen())
	}
	return s
}

func (p *parser) mergeWhen() *ast.MergeWhen {
	w := &ast.MergeWhen{Pos: p.pos()}
	p.expect(kwWhen)
	w.Matched = !p.accept(kwNot)
	p.expect(kwMatched)
	if p.accept(kwAnd) {
		w.Cond = p.expr()
	}
	p.expect(kwThen)
	pos := p.pos()
	switch {
	case p.accept2(kwDo, kwNothing):
	case !w.Matched:
		w.Action = p.mergeInsert(pos)
	case p.accept(kwDelete):
		w.Action = &ast.Delete{Pos: pos}
	default:
		p.expect(kwUpdate, kwSet)
		d := p.beginDML()
		set := p.rwAssignments(d)
		p.finishDML(d, set)
		p.popFragment(d.outer)
		w.Action = &ast.Update{Pos: pos, Set: set}
	}
	return w
}

// mergeInsert parses the INSERT action of MERGE, which has a single row.
func (p *parser) mergeInsert(pos ast.Pos) *ast.Insert {
	p.expect(kwInsert)
	s := &ast.Insert{Pos: pos}
	p.insertColumns(s)
	if p.accept2(kwDefault, kwValues) {
		if s.Columns != nil || s.Overriding != ast.OverridingNone {
			p.i -= 2
			p.fail()
		}
		return s
	}
	v := &ast.Values{Pos: p.pos(), Rows: make([][]ast.Expr, 1)}
	p.expect(kwValues)
	p.expectPunct('(')
	for more := true; more; more = p.acceptPunct(',') {
		if at := p.pos(); p.accept(kwDefault) {
			v.Rows[0] = append(v.Rows[0], &ast.Default{Pos: at})
		} else {
			v.Rows[0] = append(v.Rows[0], p.expr())
		}
	}
	p.expectPunct(')')
	s.Source = &ast.Select{Pos: v.Pos, Body: v}
	return s
}
