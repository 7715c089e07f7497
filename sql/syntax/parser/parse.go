package parser

import (
	"fmt"
	"slices"
	"strconv"
	"sync"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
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

const (
	// depthMax is the maximum nesting of brackets, operators, joins and set operations. Parsing, planning and evaluation recurse
	// over the tree, and Go cannot recover from a stack overflow. PostgreSQL's limit (max_stack_depth) allows a similar depth.
	depthMax = 4000
	// logicalMax is the maximum number of ANDs and ORs in a statement. Chains of them are flat in our tree, but not in the
	// grammar's tree.
	logicalMax = 100_000
	// paramMax is the highest parameter number. The protocol has 16 bits for it.
	paramMax = 65535
)

// parser is the state of a Parse call. Parsers are pooled, because creating the grammar's parser takes longer than parsing a
// statement.
type parser struct {
	src  string
	toks []token
	used int // maximum length of toks for any statement of this text
	i    int // index of the next token
	scan scanner

	depth    int
	nesting  int // number of parsers that wait for this one; see again
	logicals int
	maxParam int
	paramPos ast.Pos

	carriers     []carrier
	usedCarriers int       // like used, for carriers
	frag         *fragment // the fragment that is being written or built
	spare        []*fragment
	grammar      grammar

	// interrupted returns an error if the parser must stop. It may be nil. steps counts the tokens since the last call.
	interrupted func() error
	steps       int
}

// stepsMax is the number of tokens between two calls of interrupted.
const stepsMax = 4096

// step counts n tokens of work. It ends the parse if it was interrupted.
func (p *parser) step(n int) {
	p.steps += n
	if p.steps < stepsMax {
		return
	}
	p.steps = 0
	if p.interrupted != nil {
		if err := p.interrupted(); err != nil {
			p.bail(sqlstate.From(err))
		}
	}
}

var parsers = sync.Pool{New: func() any { return newParser() }}

func newParser() *parser { return &parser{grammar: newGrammar()} }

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
	p.interrupted = interrupted
	defer p.finish(&err)
	p.begin(sql)
	for {
		start := p.scanStatement()
		if len(p.toks) > 1 {
			tree := p.statement()
			if !p.atEnd() {
				p.fail()
			}
			end := p.toks[len(p.toks)-2].end
			stmts = append(stmts, Statement{AST: asSchemaChange(tree), Text: sql[start:end], Offset: start, Params: p.maxParam, ParamPos: p.paramPos, Truncated: p.scan.cut})
			p.scan.cut = nil
		}
		if p.toks[len(p.toks)-1].kind != ';' {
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
	p.begin(sql)
	p.scanStatement()
	expr = p.expr()
	p.expectEnd()
	return expr, nil
}

// ParseType parses a type name with its modifiers: numeric(10,2)[].
func ParseType(sql string) (typ *ast.TypeName, err error) {
	p := parsers.Get().(*parser)
	defer p.finish(&err)
	p.begin(sql)
	if len(sql) > NameTextBytesMax {
		p.bail(sqlstate.New(sqlstate.ProgramLimitExceeded, "type name is too long"))
	}
	p.scanStatement()
	typ = p.typeName()
	p.expectEnd()
	return typ, nil
}

func (p *parser) expectEnd() {
	if p.peek().kind != tEOF {
		p.fail()
	}
}

func (p *parser) begin(sql string) {
	p.src = sql
	p.scan = scanner{src: sql}
	if len(sql) > sqlLenMax {
		p.bail(sqlstate.New(sqlstate.ProgramLimitExceeded, "statement is longer than %d bytes", sqlLenMax))
	}
}

// sqlLenMax ensures that offsets fit into an int32. PostgreSQL's limit is also 1 GB.
const sqlLenMax = 1 << 30

// finish is deferred by the functions that parse. It recovers from the panic of an error, stores the error in err, and returns p
// to the pool.
//
// A syntax error is a panic with a bailout, as in the standard library's parsers. This avoids error returns in most functions.
// Any other panic is a bug in this package or in the grammar's parser. It must not stop the node, so it becomes the error XX000,
// and p is discarded.
func (p *parser) finish(err *error) {
	switch r := recover().(type) {
	case nil:
	case bailout:
		*err = r.err
	default:
		*err = sqlstate.New(sqlstate.InternalError, "parser: %v", r)
		return
	}
	p.src = ""
	p.scan = scanner{}
	p.interrupted, p.steps, p.nesting = nil, 0, 0
	const keep = 4096 // do not keep the memory of large statements
	if cap(p.toks) > keep || cap(p.carriers) > keep {
		p.toks, p.carriers, p.spare = nil, nil, nil
	}
	// The tokens and carriers refer to the text. Clear them to release it.
	clear(p.toks[:min(p.used, cap(p.toks))])
	clear(p.carriers[:min(max(p.usedCarriers, len(p.carriers)), cap(p.carriers))])
	p.used, p.usedCarriers = 0, 0
	p.frag = nil
	parsers.Put(p)
}

type bailout struct{ err *sqlstate.Error }

func (p *parser) bail(err *sqlstate.Error) { panic(bailout{err}) }

// scanStatement fills p.toks with the tokens of the next statement. The last token is tEOF or the semicolon. It returns the
// position of the first token.
func (p *parser) scanStatement() int {
	p.toks = p.toks[:0]
	p.i = 0
	p.depth, p.logicals, p.maxParam, p.paramPos = 0, 0, 0, 0
	p.usedCarriers = max(p.usedCarriers, len(p.carriers))
	p.carriers = p.carriers[:0]
	p.frag = nil
	atomic := 0 // nesting of BEGIN ATOMIC and of CASE in it; semicolons there do not end the statement
	for {
		t := p.scan.next()
		p.toks = append(p.toks, t)
		p.step(1)
		switch {
		case t.kw == kwAtomic && len(p.toks) > 1 && p.toks[len(p.toks)-2].kw == kwBegin && p.toks[0].kw == kwCreate:
			atomic = 1
		case atomic > 0 && t.kw == kwCase:
			atomic++
		case atomic > 0 && t.kw == kwEnd:
			atomic--
		case t.kind == ';' && (atomic > 0 || p.inRule()):
			continue
		}
		switch t.kind {
		case tError:
			// The parser reports this error when it reaches the token. A syntax error before it has precedence.
			p.toks = append(p.toks, token{kind: tEOF, pos: t.end, end: t.end})
		case tEOF, ';':
		case tParam:
			n, err := strconv.Atoi(t.text)
			if err != nil || n > paramMax {
				n = paramMax + 1 // the parser returns an error when it reaches this parameter
			}
			if p.maxParam == 0 {
				p.paramPos = ast.Pos(t.pos)
			}
			p.maxParam = max(p.maxParam, n)
			continue
		default:
			continue
		}
		break
	}
	p.used = max(p.used, len(p.toks))
	matchBrackets(p.toks)
	return int(p.toks[0].pos)
}

// peek returns the next token.
func (p *parser) peek() *token { return &p.toks[p.i] }

// peekAt returns the token n places after the next one. Beyond the end it returns the last token.
func (p *parser) peekAt(n int) *token {
	return &p.toks[min(p.i+n, len(p.toks)-1)]
}

// atEnd reports whether all tokens of the statement have been consumed.
func (p *parser) atEnd() bool { return p.i == len(p.toks)-1 }

func (p *parser) pos() ast.Pos { return ast.Pos(p.peek().pos) }

// is reports whether the next token is the keyword k.
func (p *parser) is(k keyword) bool { return p.peek().kw == k }

// is2 reports whether the next tokens are the keywords a and b.
func (p *parser) is2(a, b keyword) bool { return p.peek().kw == a && p.peekAt(1).kw == b }

// isPunct reports whether the next token is the punctuation c.
func (p *parser) isPunct(c tokenKind) bool { return p.peek().kind == c }

// isOp reports whether the next token is the operator op.
func (p *parser) isOp(op string) bool {
	t := p.peek()
	return t.kind == tOp && t.text == op
}

// accept consumes the keyword k if it is next.
func (p *parser) accept(k keyword) bool {
	if p.peek().kw != k {
		return false
	}
	p.i++
	return true
}

// accept2 consumes two keywords if both are next.
func (p *parser) accept2(a, b keyword) bool {
	if !p.is2(a, b) {
		return false
	}
	p.i += 2
	return true
}

func (p *parser) acceptPunct(c tokenKind) bool {
	if p.peek().kind != c || c == ';' {
		return false
	}
	p.i++
	return true
}

func (p *parser) acceptOp(op string) bool {
	if !p.isOp(op) {
		return false
	}
	p.i++
	return true
}

func (p *parser) expect(ks ...keyword) {
	for _, k := range ks {
		if !p.accept(k) {
			p.fail()
		}
	}
}

// either consumes one of the keywords a and b, and reports whether it was a.
func (p *parser) either(a, b keyword) bool {
	if p.accept(a) {
		return true
	}
	p.expect(b)
	return false
}

// oneOf consumes one of the keywords and returns it in lower case.
func (p *parser) oneOf(ks ...keyword) string {
	t := p.peek()
	if !slices.Contains(ks, t.kw) {
		p.fail()
	}
	p.i++
	return t.text
}

func (p *parser) expectOp(op string) {
	if !p.acceptOp(op) {
		p.fail()
	}
}

func (p *parser) expectPunct(c tokenKind) {
	if !p.acceptPunct(c) {
		p.fail()
	}
}

// commaList parses one or more items that are separated by commas.
func commaList[T any](p *parser, item func() T) []T {
	list := []T{item()}
	for p.acceptPunct(',') {
		list = append(list, item())
	}
	return list
}

// parenList parses a commaList in parentheses.
func parenList[T any](p *parser, item func() T) []T {
	p.expectPunct('(')
	list := commaList(p, item)
	p.expectPunct(')')
	return list
}

// acceptEmptyList consumes () if it is next.
func (p *parser) acceptEmptyList() bool {
	if !p.isPunct('(') || p.peekAt(1).kind != ')' {
		return false
	}
	p.i += 2
	return true
}

// fail ends the parse with a syntax error at the next token.
func (p *parser) fail() { p.failAt(p.i) }

func (p *parser) failAt(i int) {
	t := &p.toks[i]
	switch t.kind {
	case tError:
		p.bail(p.scan.err)
	case tEOF:
		p.bail(sqlstate.New(sqlstate.SyntaxError, "syntax error at end of input").At(int(t.pos)))
	}
	p.bail(sqlstate.New(sqlstate.SyntaxError, "syntax error at or near \"%s\"", p.src[t.pos:t.end]).At(int(t.pos)))
}

// errorAt ends the parse with the given error at pos.
func (p *parser) errorAt(pos ast.Pos, code sqlstate.Code, format string, args ...any) {
	p.bail(sqlstate.New(code, format, args...).At(int(pos)))
}

// unsupported ends the parse with 0A000.
func (p *parser) unsupported(pos ast.Pos, format string, args ...any) {
	p.bail(sqlstate.Unsupported("%s", fmt.Sprintf(format, args...)).At(int(pos)))
}

// deeper adds a level of nesting. The caller restores p.depth afterwards.
func (p *parser) deeper() {
	p.depth++
	if p.depth > depthMax {
		p.tooDeep()
	}
}

func (p *parser) tooDeep() {
	p.bail(sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").
		WithDetail("The statement nests deeper than %d levels.", depthMax).At(int(p.peek().pos)))
}

// matchBrackets sets match for (), [] and CASE ... END. An opening token without a partner is matched with the last token, where
// the parser then reports the error.
func matchBrackets(toks []token) {
	var fixed [32]int32
	open := fixed[:0]
	for i := range toks {
		t := &toks[i]
		switch t.kind {
		case '(', '[':
			open = append(open, int32(i))
		case ')', ']':
			if n := len(open); n > 0 {
				o := &toks[open[n-1]]
				if o.kind == '(' && t.kind == ')' || o.kind == '[' && t.kind == ']' {
					o.match, t.match = int32(i), open[n-1]
					open = open[:n-1]
				}
			}
		case tIdent:
			if t.kw != kwCase && t.kw != kwEnd {
				continue
			}
			if i > 0 && (toks[i-1].kind == '.' || toks[i-1].kw == kwAs) {
				continue // a name
			}
			if t.kw == kwCase {
				open = append(open, int32(i))
			} else if n := len(open); n > 0 && toks[open[n-1]].kw == kwCase {
				toks[open[n-1]].match, t.match = int32(i), open[n-1]
				open = open[:n-1]
			}
		}
	}
	for _, i := range open {
		toks[i].match = int32(len(toks) - 1)
	}
}
