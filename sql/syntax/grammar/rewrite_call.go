package grammar

import (
	"strings"

	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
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
func (p *Parser) rwSpecialCall() {
	at := p.Index
	kw := p.Peek().Keyword
	if kw == token.TREAT {
		p.Unsupported(p.Pos(), "TREAT")
	}
	p.Index += 2
	s := &special{}
	m := p.mark()
	p.emitCall(carrier{kind: cSpecial, tok: int32(at), node: s})
	switch kw {
	case token.COLLATION:
		s.form, s.name = ast.FormCollationFor, "pg_collation_for"
		p.ExpectPunct('(')
		p.rwExpr()
	case token.EXTRACT:
		s.form, s.name, s.order = ast.FormExtract, "extract", []int{-1, 0}
		if t := p.Peek(); t.Kind != token.String && t.Kind != token.Quoted && t.Kind != token.Ident {
			p.Fail()
		}
		s.extra = p.AsString()
		p.Expect(token.FROM)
		p.rwExpr()
	case token.POSITION:
		s.form, s.name, s.order = ast.FormPosition, "position", []int{1, 0}
		p.rwLevel(lvCompare, modeB)
		p.emit(",", p.Index)
		p.Expect(token.IN)
		p.rwLevel(lvCompare, modeB)
	case token.SUBSTRING:
		s.form, s.name = ast.FormSubstring, "substring"
		if !p.IsPunct(')') {
			p.rwExpr()
		}
		switch pos := p.Pos(); {
		case p.rwArgAfter(token.FROM):
			p.rwArgAfter(token.FOR)
		case p.rwArgAfter(token.FOR):
			if p.rwArgAfter(token.FROM) {
				s.order = []int{0, 2, 1}
			} else {
				s.order = []int{0, -1, 1}
				s.extra = &ast.Number{Pos: pos, Text: "1"}
			}
		case p.rwArgAfter(token.SIMILAR):
			s.form = ast.FormSimilarSub
			if !p.rwArgAfter(token.ESCAPE) {
				p.Fail()
			}
		default:
			p.ordinary(at, m)
			return
		}
	case token.OVERLAY:
		s.form, s.name = ast.FormOverlay, "overlay"
		if !p.IsPunct(')') {
			p.rwExpr()
		}
		if !p.rwArgAfter(token.PLACING) {
			p.ordinary(at, m)
			return
		}
		if !p.rwArgAfter(token.FROM) {
			p.Fail()
		}
		p.rwArgAfter(token.FOR)
	case token.TRIM:
		s.form, s.name = ast.FormTrim, "btrim"
		switch {
		case p.Accept(token.BOTH):
		case p.Accept(token.LEADING):
			s.name = "ltrim"
		case p.Accept(token.TRAILING):
			s.name = "rtrim"
		}
		if p.Accept(token.FROM) {
			p.rwExprList()
			break
		}
		p.rwExpr()
		if p.rwKeyword(token.FROM, ",") {
			p.rwExprList()
			s.order = []int{1, 0} // the characters to trim are the last argument
			break
		}
		for p.rwComma() {
			p.rwExpr()
		}
	case token.NORMALIZE:
		s.form, s.name = ast.FormNormalize, "normalize"
		p.rwExpr()
		if p.AcceptPunct(',') {
			s.extra = &ast.String{Pos: p.Pos(), Value: strings.ToUpper(p.OneOf(token.NFC, token.NFD, token.NFKC, token.NFKD))}
			s.order = []int{0, -1}
		}
	}
	p.rwClose()
}

// rwArgAfter writes the expression after the keyword k as a further argument. It returns false if k is not next.
func (p *Parser) rwArgAfter(k token.Keyword) bool {
	if !p.rwKeyword(k, ",") {
		return false
	}
	p.rwExpr()
	return true
}

// ordinary discards what rwSpecialCall has written since m, and writes an ordinary call instead. at is the first token of the
// call.
func (p *Parser) ordinary(at int, m mark) {
	p.frag.text = p.frag.text[:m.text]
	p.frag.starts = p.frag.starts[:m.piece]
	p.frag.toks = p.frag.toks[:m.piece]
	p.Index = at + 1
	p.rwCall(at)
}
