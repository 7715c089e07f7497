package plpgsql

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// Cursor is the query of a variable that is declared as CURSOR FOR query.
type Cursor struct {
	// Scroll is nil if neither SCROLL nor NO SCROLL is given.
	Scroll *bool
	Params []Variable
	Query  *SQL
}

// Argument is an argument for opening a bound cursor. Name is empty for a positional argument.
type Argument struct {
	Name  string
	Value *SQL
}

type (
	// Open is OPEN. Query is the query for an unbound cursor. Args are the arguments for a bound one.
	Open struct {
		at
		Variable string
		Scroll   *bool
		Query    Rows
		Args     []Argument
	}
	// Fetch is FETCH or MOVE. If Count is set, it replaces Move.Count.
	Fetch struct {
		at
		Variable string
		Move     ast.Fetch
		Count    *SQL
		Into     []Target
	}
	// Close is CLOSE.
	Close struct {
		at
		Variable string
	}
	// ForCursor is FOR Row IN Variable (Args). Row is a new record variable.
	ForCursor struct {
		at
		Label, Row, Variable string
		Args                 []Argument
		Body                 []Stmt
	}
)

// scroll parses an optional SCROLL or NO SCROLL.
func (p *parse) scroll() *bool {
	switch {
	case p.accept("scroll"):
		return new(true)
	case p.accept("no", "scroll"):
		return new(false)
	}
	return nil
}

// cursorDeclaration parses the rest of a variable declaration, after the name, if it declares a bound cursor. Otherwise it
// returns nil.
func (p *parse) cursorDeclaration() *Cursor {
	start := p.i
	c := &Cursor{Scroll: p.scroll()}
	if !p.accept("cursor") {
		p.i = start
		return nil
	}
	if p.acceptSymbol("(") {
		for more := true; more; more = p.acceptSymbol(",") {
			v := Variable{Name: p.name()}
			from, to := p.span(",", ")")
			v.Type = p.text[from:to]
			if _, err := parser.ParseType(v.Type); err != nil {
				panic(failure{sqlstate.Shifted(err, from)})
			}
			c.Params = append(c.Params, v)
		}
		p.expectSymbol(")")
	}
	if !p.accept("for") {
		p.expect("is")
	}
	c.Query = p.sqlUntil(";")
	return c
}

// cursorVariable parses the name of a cursor variable. It also returns the query if the cursor is bound.
func (p *parse) cursorVariable() (string, *Cursor) {
	tok := p.tok()
	if tok.Kind == parser.TokenOther && strings.HasPrefix(tok.Text, "$") { // a parameter by number
		p.i++
		return tok.Text, nil
	}
	name := p.name()
	k := p.known(name)
	if k == nil || k.label {
		failAt(tok.Pos, "\"%s\" is not a known variable", name)
	}
	return name, k.cursor
}

func (p *parse) open(line at) Stmt {
	p.i++
	tok := p.tok()
	st := &Open{at: line}
	var bound *Cursor
	st.Variable, bound = p.cursorVariable()
	if bound != nil {
		st.Args = p.cursorArguments(st.Variable, bound, tok)
		return st
	}
	st.Scroll = p.scroll()
	if !p.accept("for") {
		failAt(p.tok().Pos, "syntax error, expected \"FOR\"")
	}
	st.Query = p.rows(";")
	return st
}

// cursorArguments parses the arguments for a bound cursor.
func (p *parse) cursorArguments(name string, c *Cursor, tok *parser.Token) []Argument {
	if !p.acceptSymbol("(") {
		if len(c.Params) > 0 {
			failAt(p.tok().Pos, "cursor \"%s\" has arguments", name)
		}
		return nil
	}
	if len(c.Params) == 0 {
		failAt(p.tok().Pos-1, "cursor \"%s\" has no arguments", name)
	}
	args := make([]Argument, len(c.Params))
	for n := 0; ; n++ {
		at, to := p.tok(), n
		if isSymbol(p.ahead(1), ":=") || isSymbol(p.ahead(1), "=>") {
			param := p.name()
			for to = 0; to < len(args) && c.Params[to].Name != param; to++ {
			}
			if to == len(args) {
				failAt(at.Pos, "cursor \"%s\" has no argument named \"%s\"", name, param)
			}
			p.i++
		}
		if to >= len(args) {
			failAt(p.toks[p.i-1].Pos, "too many arguments for cursor \"%s\"", name)
		}
		if args[to].Value != nil {
			failAt(at.Pos, "value for parameter \"%s\" of cursor \"%s\" specified more than once", c.Params[to].Name, name)
		}
		args[to] = Argument{Name: c.Params[to].Name, Value: p.expr(",", ")")}
		if !p.acceptSymbol(",") {
			break
		}
	}
	for _, a := range args {
		if a.Value == nil {
			failAt(p.tok().Pos, "not enough arguments for cursor \"%s\"", name)
		}
	}
	p.expectSymbol(")")
	return args
}

// fetch parses FETCH and MOVE.
func (p *parse) fetch(line at) Stmt {
	start := p.tok()
	st := &Fetch{at: line, Move: ast.Fetch{Count: 1, Move: p.is("move")}}
	p.i++
	m := &st.Move
	direction := func(d ast.FetchDirection, n int64) { m.Direction, m.Count = d, n }
	simple, many := true, false
	next := p.ahead(1) // a cursor may have the name of a direction
	switch alone := isSymbol(next, ";") || isWord(next, "into"); {
	case alone:
		simple = false
	case p.accept("next"):
	case p.accept("prior"):
		direction(ast.FetchBackward, 1)
	case p.accept("first"):
		direction(ast.FetchAbsolute, 1)
	case p.accept("last"):
		direction(ast.FetchAbsolute, -1)
	case p.accept("absolute"):
		direction(ast.FetchAbsolute, 0)
		st.Count = p.expr("from", "in")
	case p.accept("relative"):
		direction(ast.FetchRelative, 0)
		st.Count = p.expr("from", "in")
	case p.accept("all"):
		direction(ast.FetchForward, ast.FetchAll)
		many = true
	case p.is("forward", "backward"):
		if p.next().Text == "backward" {
			m.Direction = ast.FetchBackward
		}
		switch {
		case p.accept("all"):
			m.Count, many = ast.FetchAll, true
		case !p.is("from", "in") && !isSymbol(p.ahead(1), ";") && !isWord(p.ahead(1), "into"):
			st.Count, many = p.expr("from", "in"), true
		}
	case p.is("from", "in"):
	default:
		st.Count, many = p.expr("from", "in"), true
	}
	if simple && !p.accept("from") {
		p.accept("in")
	}
	st.Variable, _ = p.cursorVariable()
	if m.Move {
		return st
	}
	if many {
		panic(failure{sqlstate.New(sqlstate.FeatureNotSupported, "FETCH statement cannot return multiple rows").At(start.Pos)})
	}
	p.expect("into")
	st.Into = p.targets()
	return st
}

// forCursor parses a loop over a cursor. It returns nil for other loops.
func (p *parse) forCursor(line at, label string) Stmt {
	k := p.known(p.ahead(2).Text)
	if k == nil || !k.refcursor || !isWord(p.ahead(1), "in") || !isWord(p.ahead(3), "loop") && !isSymbol(p.ahead(3), "(") {
		return nil
	}
	st := &ForCursor{at: line, Label: label, Row: p.name()}
	p.i++
	tok := p.tok()
	var bound *Cursor
	st.Variable, bound = p.cursorVariable()
	if bound == nil {
		failAt(tok.Pos, "cursor FOR loop must use a bound cursor variable")
	}
	st.Args = p.cursorArguments(st.Variable, bound, tok)
	defer p.forget(len(p.names))
	p.names = append(p.names, known{name: st.Row})
	st.Body = p.loopBody(label)
	return st
}

// isRefcursor reports whether a type name is refcursor.
func isRefcursor(name string) bool {
	return strings.EqualFold(strings.TrimPrefix(strings.ToLower(name), "pg_catalog."), "refcursor")
}
