package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) declareCursor() ast.Statement {
	s := &ast.DeclareCursor{Pos: p.Pos()}
	p.Expect(token.DECLARE)
	s.Name = p.g.ColID().Text
	for {
		switch {
		case p.Accept(token.BINARY):
			s.Binary = true
		case p.Accept(token.INSENSITIVE):
			s.Insens = true
		case p.Accept(token.ASENSITIVE):
			// ASENSITIVE is the default.
		case p.Accept(token.SCROLL):
			s.Scroll = new(true)
		case p.Accept2(token.NO, token.SCROLL):
			s.Scroll = new(false)
		default:
			p.Expect(token.CURSOR)
			if p.Accept2(token.WITH, token.HOLD) {
				s.Hold = true
			} else {
				p.Accept2(token.WITHOUT, token.HOLD)
			}
			p.Expect(token.FOR)
			s.Query = p.g.Query()
			return s
		}
	}
}

func (p *parser) fetch() ast.Statement {
	s := &ast.Fetch{Pos: p.Pos(), Count: 1}
	s.Move = p.Either(token.MOVE, token.FETCH)
	dir := func(d ast.FetchDirection, n int64) { s.Direction, s.Count = d, n }
	switch t := p.Peek(); {
	case p.isFetchWord(token.NEXT):
	case p.isFetchWord(token.PRIOR):
		dir(ast.FetchBackward, 1)
	case p.isFetchWord(token.FIRST):
		dir(ast.FetchAbsolute, 1)
	case p.isFetchWord(token.LAST):
		dir(ast.FetchAbsolute, -1)
	case p.isFetchWord(token.ABSOLUTE):
		dir(ast.FetchAbsolute, p.g.SignedInt())
	case p.isFetchWord(token.RELATIVE):
		dir(ast.FetchRelative, p.g.SignedInt())
	case t.Kind == token.Integer || t.Kind == token.Op:
		dir(ast.FetchForward, p.g.SignedInt())
	case p.isFetchWord(token.ALL):
		dir(ast.FetchForward, ast.FetchAll)
	case p.isFetchWord(token.FORWARD):
		p.fetchCount(s, ast.FetchForward)
	case p.isFetchWord(token.BACKWARD):
		p.fetchCount(s, ast.FetchBackward)
	}
	if !p.Accept(token.FROM) {
		p.Accept(token.IN)
	}
	s.Cursor = p.g.ColID().Text
	return s
}

// isFetchWord consumes the direction k, unless it is the name of the cursor.
func (p *parser) isFetchWord(k token.Keyword) bool {
	if !p.Is(k) || p.PeekAt(1).Ends() && k != token.ALL {
		return false
	}
	p.Index++
	return true
}

func (p *parser) fetchCount(s *ast.Fetch, d ast.FetchDirection) {
	s.Direction = d
	switch k := p.Peek().Kind; {
	case p.Accept(token.ALL):
		s.Count = ast.FetchAll
	case k == token.Integer || k == token.Op:
		s.Count = p.g.SignedInt()
	}
}

func (p *parser) closeCursor() ast.Statement {
	s := &ast.CloseCursor{Pos: p.Pos()}
	p.Expect(token.CLOSE)
	if !p.Accept(token.ALL) {
		s.Name = p.g.ColID().Text
	}
	return s
}
