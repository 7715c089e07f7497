package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file parses SQL/JSON. Its words are no keywords, so they remain valid as names. Only an unqualified and unquoted name before
// a parenthesis begins a construct. Each operand has its own fragment.

var jsonOps = func() map[string]ast.JSONOp {
	ops := map[string]ast.JSONOp{}
	for op := ast.JSONObject; op <= ast.JSONTable; op++ {
		if op != ast.JSONArrayQuery {
			ops[op.Name()] = op
		}
	}
	return ops
}()

// acceptWord consumes an unquoted word if it is next.
func (p *parser) acceptWord(word string) bool {
	found := p.isWordAt(0, word)
	if found {
		p.i++
	}
	return found
}

func (p *parser) expectWord(word string) {
	if !p.acceptWord(word) {
		p.fail()
	}
}

// rwJSON writes a function of SQL/JSON. It returns false if the call at the cursor is an ordinary one.
func (p *parser) rwJSON() bool {
	at, m := p.i, p.mark()
	op := jsonOps[p.peek().text]
	if op == 0 || op == ast.JSONObject && p.isPlainCall(at+1) {
		return false
	}
	if op == ast.JSONTable {
		p.failAt(at + 1)
	}
	j := &ast.JSONClauses{Op: op}
	call := ast.NewJSONCall(p.pos(), j)
	p.i += 2
	if op == ast.JSONArray && p.isQuery(at+1) && !(p.isPunct('(') && p.peek().match+1 == p.toks[at+1].match) {
		query := p.query()
		j.Formats = []ast.JSONFormat{p.jsonFormat()}
		p.jsonReturning(j)
		p.expectPunct(')')
		p.emitCarrier(carrier{kind: cLeaf, tok: int32(at), node: ast.NewJSONArrayQuery(call.Pos, query, j)})
		return true
	}
	p.emitCall(carrier{kind: cJSON, tok: int32(at), node: call})
	switch op {
	case ast.JSONScalar:
		call.Args = []ast.Expr{p.expr()}
	case ast.JSONParse:
		p.jsonArg(call)
		j.Unique = p.jsonUniqueKeys()
	case ast.JSONSerialize:
		p.jsonArg(call)
		p.jsonReturning(j)
	case ast.JSONExists, ast.JSONValue, ast.JSONQuery:
		p.jsonQueryFunction(call)
	default:
		p.rwJSONConstructor(call)
	}
	p.rwClose()
	if call.IsJSON(ast.JSONArrayAgg, ast.JSONObjectAgg) {
		if p.is(kwFilter) && p.peekAt(1).kind == '(' {
			p.i += 2
			p.expect(kwWhere)
			call.Filter = p.expr()
			p.expectPunct(')')
		}
		p.rwOver(m, at)
	}
	return true
}

// isPlainCall reports whether the parenthesis of json_object at token open has ordinary arguments instead of keys and values.
func (p *parser) isPlainCall(open int) bool {
	if first := &p.toks[open+1]; first.kind == ')' || first.kw == kwReturning {
		return false
	}
	for i := open + 1; i < int(p.toks[open].match) && p.toks[i].kind != ','; i++ {
		switch t := &p.toks[i]; {
		case t.kind == '(' || t.kind == '[':
			i = max(i, int(t.match))
		case t.kind == ':':
			return false
		case t.kw == kwValue && i > open+1 && endsOperand(&p.toks[i-1]):
			return false
		}
	}
	return true
}

// endsOperand reports whether a token can be the last one of an expression.
func endsOperand(t *token) bool {
	switch t.kind {
	case tOp, tCast, tArrow, tAssign, '.':
		return false
	}
	switch t.kw {
	case kwCase, kwWhen, kwThen, kwElse, kwAnd, kwOr, kwNot, kwLike, kwIlike, kwBetween, kwFrom, kwTo:
		return false
	}
	return true
}

// rwJSONConstructor parses the contents of JSON_OBJECT, JSON_ARRAY and their aggregates. It writes the items of ORDER BY.
func (p *parser) rwJSONConstructor(call *ast.FuncCall) {
	j := call.JSON
	object, aggregate := call.IsJSON(ast.JSONObject, ast.JSONObjectAgg), call.IsJSON(ast.JSONArrayAgg, ast.JSONObjectAgg)
	j.Absent = !object
	if !aggregate && (p.isPunct(')') || p.is(kwReturning)) {
		p.jsonReturning(j)
		return
	}
	for more := true; more; more = !aggregate && p.acceptPunct(',') {
		if object {
			call.Args, j.Formats = append(call.Args, p.expr()), append(j.Formats, ast.JSONFormat{})
			if !p.accept(kwValue) {
				p.expectPunct(':')
			}
		}
		p.jsonArg(call)
	}
	if j.Op == ast.JSONArrayAgg && p.accept2(kwOrder, kwBy) {
		for more := true; more; more = p.rwComma() {
			p.rwSortItem(true)
		}
	}
	if absent := p.acceptWord("absent"); absent || p.accept(kwNull) {
		p.expect(kwOn, kwNull)
		j.Absent = absent
	}
	j.Unique = object && p.jsonUniqueKeys()
	p.jsonReturning(j)
}

// jsonArg adds an argument that may have a FORMAT clause.
func (p *parser) jsonArg(call *ast.FuncCall) {
	call.Args = append(call.Args, p.expr())
	call.JSON.Formats = append(call.JSON.Formats, p.jsonFormat())
}

func (p *parser) isJSONFormat() bool { return p.isWordAt(0, "format") && p.isWordAt(1, "json") }

func (p *parser) jsonFormat() ast.JSONFormat {
	if !p.isJSONFormat() {
		return ast.JSONFormat{}
	}
	f := ast.JSONFormat{Pos: p.pos(), Given: true}
	p.i += 2
	if p.accept(kwEncoding) {
		name := p.colID()
		if f.Encoding = upper(name.Text); f.Encoding != "UTF8" && f.Encoding != "UTF16" && f.Encoding != "UTF32" {
			p.errorAt(name.Pos, sqlstate.InvalidParameterValue, "unrecognized JSON encoding: %s", name.Text)
		}
	}
	return f
}

func (p *parser) jsonReturning(j *ast.JSONClauses) {
	if p.accept(kwReturning) {
		j.Returning = p.typeName()
		j.Format = p.jsonFormat()
	}
}

// jsonUniqueKeys parses [{WITH | WITHOUT} UNIQUE [KEYS]].
func (p *parser) jsonUniqueKeys() bool {
	unique := p.accept2(kwWith, kwUnique)
	if unique || p.accept2(kwWithout, kwUnique) {
		p.acceptWord("keys")
	}
	return unique
}

// jsonPredicate parses the clauses after IS JSON.
func (p *parser) jsonPredicate() *ast.JSONClauses {
	j := &ast.JSONClauses{Op: ast.JSONIs}
	if word := p.peek().text; !p.accept(kwValue) && (p.accept(kwObject) || p.accept(kwArray) || p.acceptWord("scalar")) {
		j.Kind = upper(word)
	}
	j.Unique = p.jsonUniqueKeys()
	return j
}

// jsonQueryFunction parses the contents of JSON_EXISTS, JSON_VALUE and JSON_QUERY.
func (p *parser) jsonQueryFunction(call *ast.FuncCall) {
	j := call.JSON
	p.jsonDocumentAndPath(call)
	p.jsonPassing(call)
	if j.Op != ast.JSONExists {
		p.jsonReturning(j)
	}
	if j.Op == ast.JSONQuery {
		p.jsonWrapperAndQuotes(j)
	}
	p.jsonBehaviors(j)
}

// jsonDocumentAndPath parses the first two arguments, and returns the position of the path.
func (p *parser) jsonDocumentAndPath(call *ast.FuncCall) ast.Pos {
	p.jsonArg(call)
	p.expectPunct(',')
	pos := p.pos()
	call.Args, call.JSON.Formats = append(call.Args, p.expr()), append(call.JSON.Formats, ast.JSONFormat{})
	return pos
}

func (p *parser) jsonPassing(call *ast.FuncCall) {
	for more := p.accept(kwPassing); more; more = p.acceptPunct(',') {
		p.jsonArg(call)
		p.expect(kwAs)
		call.JSON.Passing = append(call.JSON.Passing, p.label())
	}
}

func (p *parser) jsonWrapperAndQuotes(j *ast.JSONClauses) {
	switch {
	case p.accept(kwWithout):
		j.Wrapper = ast.WithoutWrapper
	case p.accept(kwWith):
		j.Wrapper = ast.UnconditionalWrapper
		if !p.acceptWord("unconditional") && p.acceptWord("conditional") {
			j.Wrapper = ast.ConditionalWrapper
		}
	}
	if j.Wrapper != "" {
		p.accept(kwArray)
		p.expect(kwWrapper)
	}
	switch {
	case p.acceptWord("keep"):
		j.Quotes = ast.KeepQuotes
	case p.acceptWord("omit"):
		j.Quotes = ast.OmitQuotes
	default:
		return
	}
	p.expectWord("quotes")
	if p.accept(kwOn) {
		p.expectWord("scalar")
		p.expectWord("string")
	}
}

// jsonBehaviors parses ON EMPTY and ON ERROR.
func (p *parser) jsonBehaviors(j *ast.JSONClauses) {
	b := p.jsonBehavior()
	if b != nil && j.Op != ast.JSONExists && j.Op != ast.JSONTable && p.acceptWord("empty") {
		j.OnEmpty, b = b, p.jsonBehavior()
	}
	if b != nil {
		p.expectWord("error")
		j.OnError = b
	}
}

// jsonBehavior parses the start of a clause such as NULL ON EMPTY, including ON. It returns nil if no such clause follows.
func (p *parser) jsonBehavior() *ast.JSONBehavior {
	b := &ast.JSONBehavior{Pos: p.pos(), Kind: ast.JSONBehaviorKind(upper(p.peek().text))}
	switch {
	case p.accept(kwDefault):
		b.Default = p.expr()
	case p.acceptWord("empty"):
		b.Kind = ast.BehaviorEmptyArray
		if !p.accept(kwArray) && p.accept(kwObject) {
			b.Kind = ast.BehaviorEmptyObject
		}
	case p.acceptWord("error"), p.accept(kwNull), p.accept(kwTrue), p.accept(kwFalse), p.accept(kwUnknown):
	default:
		return nil
	}
	p.expect(kwOn)
	return b
}

// jsonTable parses JSON_TABLE without its alias.
func (p *parser) jsonTable() *ast.FuncCall {
	j := &ast.JSONClauses{Op: ast.JSONTable}
	call := ast.NewJSONCall(p.pos(), j)
	p.i += 2
	pathPos := p.jsonDocumentAndPath(call)
	if p.accept(kwAs) {
		j.PathName = p.colID()
	}
	p.jsonPassing(call)
	p.jsonColumns(j)
	p.jsonBehaviors(j)
	p.expectPunct(')')
	if !ast.Is[*ast.String](call.Args[1]) {
		p.errorAt(pathPos, sqlstate.FeatureNotSupported, "only string constants are supported in JSON_TABLE path specification")
	}
	return call
}

func (p *parser) jsonColumns(j *ast.JSONClauses) {
	depth := p.depth
	p.deeper()
	p.expect(kwColumns)
	j.Columns = parenList(p, p.jsonColumn)
	p.depth = depth
}

func (p *parser) jsonPath() *ast.String { return &ast.String{Pos: p.pos(), Value: p.stringConst()} }

// pathKeyEscapes escapes the name of a member for a path.
var pathKeyEscapes = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func (p *parser) jsonColumn() *ast.JSONColumn {
	j := &ast.JSONClauses{Op: ast.JSONValue}
	c := &ast.JSONColumn{Pos: p.pos(), Clauses: j}
	if p.isWordAt(0, "nested") && (p.peekAt(1).kind == tString || p.isWordAt(1, "path") && p.peekAt(2).kind == tString) {
		p.i++
		p.acceptWord("path")
		j.Op, c.Path = ast.JSONTable, p.jsonPath()
		if p.accept(kwAs) {
			j.PathName = p.colID()
		}
		p.jsonColumns(j)
		return c
	}
	c.Name = p.colID().Text
	if p.accept(kwFor) {
		p.expect(kwOrdinality)
		j.Op = ast.JSONOrdinality
		return c
	}
	j.Returning = p.typeName()
	if j.Format = p.jsonFormat(); j.Format.Given {
		j.Op = ast.JSONQuery
	} else if p.accept(kwExists) {
		j.Op = ast.JSONExists
	}
	c.Path = &ast.String{Pos: c.Pos, Value: `$."` + pathKeyEscapes.Replace(c.Name) + `"`}
	if p.acceptWord("path") {
		c.Path = p.jsonPath()
	}
	if j.Op != ast.JSONExists {
		p.jsonWrapperAndQuotes(j)
	}
	p.jsonBehaviors(j)
	return c
}
