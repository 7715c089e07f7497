package parser

import (
	"sync"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/grammar"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// Statement is one statement of a parsed text.
type Statement struct {
	AST ast.Statement
	// Text is the text of the statement, without surrounding white space and comments and without the semicolon. It shares memory
	// with the parsed text.
	Text string
	// Offset is the position of Text in the parsed text. The positions in AST also refer to the parsed text, not to Text.
	Offset int
	// Params is the highest parameter number. ParamPos is the position of the first parameter.
	Params   int
	ParamPos ast.Pos
	// Truncated has the original form of each name that was too long. PostgreSQL sends a notice for each.
	Truncated []string
}

// parser is the state of a Parse call. Parsers are pooled, because creating the grammar's parser takes longer than parsing a
// statement.
type parser struct {
	*token.Cursor
	// g parses queries, DML, expressions, types and names, with the same Cursor.
	g       *grammar.Parser
	nesting int // number of parsers that wait for this one; see again
}

func newParser() *parser {
	p := &parser{Cursor: new(token.Cursor)}
	p.g = grammar.New(p.Cursor, p)
	return p
}

var parsers = sync.Pool{New: func() any { return newParser() }}

// Parse parses a text with any number of statements, which are separated by semicolons. It skips empty statements, so the result
// may be empty. As in PostgreSQL, an error in one statement is an error of the whole text.
//
// The error is a *sqlstate.Error with the byte offset in sql. Its code is 42601 for a syntax error, 0A000 for syntax that
// Spanlite does not support, and 54001 if the nesting is too deep.
//
// Parse can be called concurrently.
func Parse(sql string) (stmts []Statement, err error) { return ParseLong(sql, nil) }

// ParseLong is like Parse, but can be interrupted. It calls interrupted regularly and stops if that returns an error.
func ParseLong(sql string, interrupted func() error) (stmts []Statement, err error) {
	p := parsers.Get().(*parser)
	p.Interrupted = interrupted
	defer p.finish(&err)
	p.Begin(sql)
	for {
		start := p.g.NextStatement()
		if len(p.Tokens) > 1 {
			tree := p.Statement()
			if !p.AtEnd() {
				p.Fail()
			}
			end := p.Tokens[len(p.Tokens)-2].End
			stmts = append(stmts, Statement{AST: asSchemaChange(tree), Text: sql[start:end], Offset: start, Params: p.MaxParam, ParamPos: p.ParamPos, Truncated: p.Scan.Cut})
			p.Scan.Cut = nil
		}
		if p.Tokens[len(p.Tokens)-1].Kind != ';' {
			break
		}
	}
	return stmts, nil
}

// ParseOne parses a text with a single statement, as in the extended protocol. An empty text gives a zero Statement. Several
// statements are a syntax error (42601).
func ParseOne(sql string) (Statement, error) {
	stmts, err := Parse(sql)
	if err != nil || len(stmts) == 0 {
		return Statement{}, err
	}
	if len(stmts) > 1 {
		return Statement{}, sqlstate.New(sqlstate.SyntaxError, "cannot insert multiple commands into a prepared statement")
	}
	return stmts[0], nil
}

// ParseExpr parses a scalar expression, such as a stored column default.
func ParseExpr(sql string) (expr ast.Expr, err error) {
	p := parsers.Get().(*parser)
	defer p.finish(&err)
	p.Begin(sql)
	p.g.NextStatement()
	expr = p.g.Expr()
	p.ExpectEnd()
	return expr, nil
}

// ParseType parses a type name with its modifiers: numeric(10,2)[].
func ParseType(sql string) (typ *ast.TypeName, err error) {
	p := parsers.Get().(*parser)
	defer p.finish(&err)
	p.Begin(sql)
	if len(sql) > token.NameTextBytesMax {
		p.Bail(sqlstate.New(sqlstate.ProgramLimitExceeded, "type name is too long"))
	}
	p.g.NextStatement()
	typ = p.g.TypeName()
	p.ExpectEnd()
	return typ, nil
}

// finish is deferred by the functions that parse. It recovers from the panic of an error, stores the error in err, and returns p
// to the pool. After a bug, p is discarded.
func (p *parser) finish(err *error) {
	if r := recover(); r != nil {
		var expected bool
		if *err, expected = token.Recovered(r); !expected {
			return
		}
	}
	p.g.Release()
	p.nesting = 0
	parsers.Put(p)
}
