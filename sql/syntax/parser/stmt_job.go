package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// controlJob parses PAUSE JOB, RESUME JOB or CANCEL JOB, or returns nil. PostgreSQL has none of these words as keywords.
func (p *parser) controlJob() ast.Statement {
	verb, noun := p.Peek(), p.PeekAt(1)
	if verb.Kind != token.Ident || noun.Kind != token.Ident || noun.Text != "job" {
		return nil
	}
	switch verb.Text {
	case "pause", "resume", "cancel":
		s := &ast.ControlJob{Pos: p.Pos(), Action: strings.ToUpper(verb.Text)}
		p.Index += 2
		s.Job = p.g.SignedInt()
		return s
	}
	return nil
}
