package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

// controlJob parses PAUSE JOB, RESUME JOB or CANCEL JOB, or returns nil. PostgreSQL has none of these words as keywords.
func (p *parser) controlJob() ast.Statement {
	verb, noun := p.peek(), p.peekAt(1)
	if verb.kind != tIdent || noun.kind != tIdent || noun.text != "job" {
		return nil
	}
	switch verb.text {
	case "pause", "resume", "cancel":
		s := &ast.ControlJob{Pos: p.pos(), Action: upper(verb.text)}
		p.i += 2
		s.Job = p.signedInt()
		return s
	}
	return nil
}
