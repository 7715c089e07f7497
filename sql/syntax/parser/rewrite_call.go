package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// special is a function call with special syntax, such as EXTRACT or SUBSTRING.
type special struct {
	form  ast.CallForm
	name  string
	extra ast.Expr // an argument that is not an expression in the source
	// order maps each argument of the call to its index in the source. -1 means extra. Nil means the same order as in the source.
	order []int
}

// rwSpecialCall writes a function call whose arguments may be separated by keywords.
func (p *parser) rwSpecialCall() {
	at := p.i
	kw := p.peek().kw
	if kw == kwTreat {
		p.unsupported(p.pos(), "TREAT")
	}
	p.i += 2
	s := &special{}
	m := p.mark()
	p.emitCall(carrier{kind: cSpecial, tok: int32(at), node: s})
	switch kw {
	case kwCollation:
		s.form, s.name = ast.FormCollationFor, "pg_collation_for"
		p.expectPunct('(')
		p.rwExpr()
	case kwExtract:
		s.form, s.name, s.order = ast.FormExtract, "extract", []int{-1, 0}
		if t := p.peek(); t.kind != tString && t.kind != tQuoted && t.kind != tIdent {
			p.fail()
		}
		s.extra = p.asString()
		p.expect(kwFrom)
		p.rwExpr()
	case kwPosition:
		s.form, s.name, s.order = ast.FormPosition, "position", []int{1, 0}
		p.rwLevel(lvCompare, modeB)
		p.emit(",", p.i)
		p.expect(kwIn)
		p.rwLevel(lvCompare, modeB)
	case kwSubstring:
		s.form, s.name = ast.FormSubstring, "substring"
		if !p.isPunct(')') {
			p.rwExpr()
		}
		switch pos := p.pos(); {
		case p.rwArgAfter(kwFrom):
			p.rwArgAfter(kwFor)
		case p.rwArgAfter(kwFor):
			if p.rwArgAfter(kwFrom) {
				s.order = []int{0, 2, 1}
			} else {
				s.order = []int{0, -1, 1}
				s.extra = &ast.Number{Pos: pos, Text: "1"}
			}
		case p.rwArgAfter(kwSimilar):
			s.form = ast.FormSimilarSub
			if !p.rwArgAfter(kwEscape) {
				p.fail()
			}
		default:
			p.ordinary(at, m)
			return
		}
	case kwOverlay:
		s.form, s.name = ast.FormOverlay, "overlay"
		if !p.isPunct(')') {
			p.rwExpr()
		}
		if !p.rwArgAfter(kwPlacing) {
			p.ordinary(at, m)
			return
		}
		if !p.rwArgAfter(kwFrom) {
			p.fail()
		}
		p.rwArgAfter(kwFor)
	case kwTrim:
		s.form, s.name = ast.FormTrim, "btrim"
		switch {
		case p.accept(kwBoth):
		case p.accept(kwLeading):
			s.name = "ltrim"
		case p.accept(kwTrailing):
			s.name = "rtrim"
		}
		if p.accept(kwFrom) {
			p.rwExprList()
			break
		}
		p.rwExpr()
		if p.rwKeyword(kwFrom, ",") {
			p.rwExprList()
			s.order = []int{1, 0} // the characters to trim are the last argument
			break
		}
		for p.rwComma() {
			p.rwExpr()
		}
	case kwNormalize:
		s.form, s.name = ast.FormNormalize, "normalize"
		p.rwExpr()
		if p.acceptPunct(',') {
			s.extra = &ast.String{Pos: p.pos(), Value: upper(p.oneOf(kwNfc, kwNfd, kwNfkc, kwNfkd))}
			s.order = []int{0, -1}
		}
	}
	p.rwClose()
}

// rwArgAfter writes the expression after the keyword k as a further argument. It returns false if k is not next.
func (p *parser) rwArgAfter(k keyword) bool {
	if !p.rwKeyword(k, ",") {
		return false
	}
	p.rwExpr()
	return true
}

// ordinary discards what rwSpecialCall has written since m, and writes an ordinary call instead. at is the first token of the
// call.
func (p *parser) ordinary(at int, m mark) {
	p.frag.text = p.frag.text[:m.text]
	p.frag.starts = p.frag.starts[:m.piece]
	p.frag.toks = p.frag.toks[:m.piece]
	p.i = at + 1
	p.rwCall(at)
}
