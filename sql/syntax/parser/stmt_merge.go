package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

func (p *parser) merge(pos ast.Pos, with *ast.With) *ast.Merge {
	p.expect(kwMerge, kwInto)
	s := &ast.Merge{Pos: pos, With: with, Table: p.target(false)}
	p.expect(kwUsing)
	outer := p.beginSelect()
	p.emitToken(p.i)
	p.emit("FROM", p.i)
	p.rwTableExpr()
	s.Source = p.buildFrom(p.runSelect().From.TableRefs)[0]
	p.popFragment(outer)
	p.expect(kwOn)
	s.On = p.expr()
	for len(s.Whens) == 0 || p.is(kwWhen) {
		s.Whens = append(s.Whens, p.mergeWhen())
	}
	if p.accept(kwReturning) {
		s.Versions = p.rowVersions()
		s.Returning = p.targetFragment()
	}
	return s
}

func (p *parser) mergeWhen() *ast.MergeWhen {
	w := &ast.MergeWhen{Pos: p.pos()}
	p.expect(kwWhen)
	w.Matched = !p.accept(kwNot)
	p.expect(kwMatched)
	if !w.Matched && p.accept(kwBy) {
		if w.BySource = p.acceptWord("source"); !w.BySource {
			p.expectWord("target")
		}
	}
	if p.accept(kwAnd) {
		w.Cond = p.expr()
	}
	p.expect(kwThen)
	pos := p.pos()
	switch {
	case p.accept2(kwDo, kwNothing):
	case !w.Matched && !w.BySource:
		w.Action = p.mergeInsert(pos)
	case p.accept(kwDelete):
		w.Action = &ast.Delete{Pos: pos}
	default:
		p.expect(kwUpdate, kwSet)
		outer := p.beginSelect()
		set := p.rwAssignments()
		p.finishDML(set)
		p.popFragment(outer)
		w.Action = &ast.Update{Pos: pos, Set: set}
	}
	return w
}

// mergeInsert parses the INSERT action of MERGE, which has a single row.
func (p *parser) mergeInsert(pos ast.Pos) *ast.Insert {
	p.expect(kwInsert)
	s := &ast.Insert{Pos: pos}
	p.insertColumns(s)
	if p.defaultValues(s) {
		return s
	}
	v := &ast.Values{Pos: p.pos()}
	p.expect(kwValues)
	row := parenList(p, func() ast.Expr {
		if at := p.pos(); p.accept(kwDefault) {
			return &ast.Default{Pos: at}
		}
		return p.expr()
	})
	v.Rows = [][]ast.Expr{row}
	s.Source = &ast.Select{Pos: v.Pos, Body: v}
	return s
}
