package plpgsql

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/lists"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// Routine is the parsed code of a function, a procedure or a DO block.
type Routine struct {
	Block *Block
	// Slots is the number of SQL statements and expressions.
	Slots int
	// ColumnsFirst and VariablesFirst are the values of #variable_conflict. They resolve a name that is both a column and a
	// variable.
	ColumnsFirst, VariablesFirst bool
	// Shadowed has an error for each variable that hides another one. They matter only with the check shadowed_variables.
	Shadowed []*sqlstate.Error
}

// Returns says which forms of RETURN a routine accepts.
type Returns struct {
	// Set permits RETURN NEXT and RETURN QUERY.
	Set bool
	// NoValue is the reason why RETURN has no value, such as "in function returning void". It is empty if there must be a value.
	NoValue string
}

// InProcedure is the NoValue of procedures.
const InProcedure = "in a procedure"

// ReturnsVoid is for functions without a result, and for DO.
var ReturnsVoid = Returns{NoValue: "in function returning void"}

// Parse parses the code of a routine and the SQL in it. function is the name of the routine, and params are the names of its
// parameters. An error is a *sqlstate.Error with the byte offset in text. Its code is 42601 for a syntax error.
func Parse(text, function string, params []string, returns Returns) (r *Routine, err error) {
	toks, err := parser.Tokens(text)
	if err != nil {
		return nil, err
	}
	p := &parse{text: text, toks: toks, r: &Routine{}, returns: returns, enclosing: []enclosing{{label: function}}}
	for i, name := range params {
		p.names = append(p.names, known{name: name}, known{name: "$" + strconv.Itoa(i+1)})
	}
	p.names = append(p.names, known{name: function, label: true}, known{name: "found"})
	defer func() {
		if f := recover(); f != nil {
			e, ok := f.(failure)
			if !ok {
				panic(f)
			}
			r, err = nil, e.err
		}
	}()
	p.options()
	p.r.Block = p.block(p.label())
	p.acceptSymbol(";")
	if p.tok().Kind != parser.TokenEnd {
		p.fail()
	}
	return p.r, nil
}

type parse struct {
	text    string
	toks    []parser.Token
	i       int
	r       *Routine
	returns Returns
	// line is the number of line feeds in the text before the offset lineOffset.
	line, lineOffset int
	depth            int
	// names are the visible variables and labels, the innermost last.
	names []known
	// enclosing are the blocks and loops around the next statement, the innermost last.
	enclosing []enclosing
}

// enclosing is a block or loop. label is empty if it has none.
type enclosing struct {
	label string
	loop  bool
}

// known is the name of a variable or the label of a block.
type known struct {
	name            string
	constant, label bool
	// refcursor says that the variable is a cursor. cursor is its query if it is bound.
	refcursor bool
	cursor    *Cursor
}

// known returns the innermost variable or label with this name, or nil.
func (p *parse) known(name string) *known {
	for i := len(p.names) - 1; i >= 0; i-- {
		if p.names[i].name == name {
			return &p.names[i]
		}
	}
	return nil
}

// failure carries an error to Parse by a panic.
type failure struct{ err error }

// depthMax is the maximum nesting of blocks, loops and conditions.
const depthMax = 200

func (p *parse) tok() *parser.Token { return &p.toks[p.i] }

func (p *parse) ahead(n int) *parser.Token { return &p.toks[min(p.i+n, len(p.toks)-1)] }

func (p *parse) next() *parser.Token {
	t := p.tok()
	if t.Kind != parser.TokenEnd {
		p.i++
	}
	return t
}

// failAt ends the parse with a syntax error at the offset pos.
func failAt(pos int, format string, args ...any) {
	panic(failure{sqlstate.New(sqlstate.SyntaxError, format, args...).At(pos)})
}

func (p *parse) fail() {
	t := p.tok()
	if t.Kind == parser.TokenEnd {
		failAt(t.Pos, "syntax error at end of input")
	}
	failAt(t.Pos, "syntax error at or near \"%s\"", p.text[t.Pos:t.End])
}

func isWord(t *parser.Token, words ...string) bool {
	return t.Kind == parser.TokenWord && slices.Contains(words, t.Text)
}

func isSymbol(t *parser.Token, s string) bool { return t.Kind == parser.TokenOther && t.Text == s }

func (p *parse) is(words ...string) bool { return isWord(p.tok(), words...) }

func (p *parse) accept(words ...string) bool {
	for n, w := range words {
		if !isWord(p.ahead(n), w) {
			return false
		}
	}
	p.i += len(words)
	return true
}

func (p *parse) expect(words ...string) {
	for _, w := range words {
		if !p.accept(w) {
			p.fail()
		}
	}
}

func (p *parse) acceptSymbol(s string) bool {
	if !isSymbol(p.tok(), s) {
		return false
	}
	p.i++
	return true
}

func (p *parse) expectSymbol(s string) {
	if !p.acceptSymbol(s) {
		p.fail()
	}
}

func (p *parse) name() string {
	t := p.tok()
	if t.Kind != parser.TokenWord && t.Kind != parser.TokenName {
		p.fail()
	}
	p.i++
	return t.Text
}

// here returns the line of the next token. Successive calls must not go backwards.
func (p *parse) here() at {
	pos := p.tok().Pos
	p.line += strings.Count(p.text[p.lineOffset:pos], "\n")
	p.lineOffset = pos
	return at(p.line + 1)
}

func (p *parse) label() string {
	if !p.acceptSymbol("<<") {
		return ""
	}
	l := p.name()
	p.expectSymbol(">>")
	return l
}

// endLabel parses the optional label after END.
func (p *parse) endLabel(label string) {
	switch t := p.tok(); {
	case t.Kind != parser.TokenWord && t.Kind != parser.TokenName:
	case t.Text == label:
		p.i++
	case label == "":
		failAt(t.Pos, "end label \"%s\" specified for unlabeled block", t.Text)
	default:
		failAt(t.Pos, "end label \"%s\" differs from block's label \"%s\"", t.Text, label)
	}
}

// options parses the lines at the start of the text that begin with #, such as #variable_conflict.
func (p *parse) options() {
	for p.acceptSymbol("#") {
		switch {
		case p.accept("variable_conflict", "error"):
		case p.accept("variable_conflict", "use_column"):
			p.r.ColumnsFirst = true
		case p.accept("variable_conflict", "use_variable"):
			p.r.VariablesFirst = true
		case p.accept("print_strict_params"):
			p.next()
		default:
			p.fail()
		}
	}
}

func (p *parse) block(label string) *Block {
	defer p.forget(len(p.names))
	defer p.enter(label, false)()
	if label != "" {
		p.names = append(p.names, known{name: label, label: true})
	}
	b := &Block{Label: label, Line: int(p.here())}
	for p.accept("declare") {
		for !p.is("begin", "declare") {
			v := p.declaration()
			b.Declared = append(b.Declared, v)
			k := known{constant: v.Constant, refcursor: isRefcursor(v.Type), cursor: v.Cursor}
			if original := p.known(v.AliasFor); v.AliasFor != "" && original != nil {
				k = *original
			}
			k.name = v.Name
			p.names = append(p.names, k)
		}
	}
	p.expect("begin")
	b.Body = p.statements("end", "exception")
	if p.accept("exception") {
		for p.accept("when") {
			h := Handler{}
			for more := true; more; more = p.accept("or") {
				h.Codes = append(h.Codes, p.condition()...)
			}
			p.expect("then")
			inner := len(p.names)
			p.names = append(p.names, known{name: "sqlstate", constant: true}, known{name: "sqlerrm", constant: true})
			h.Body = p.statements("when", "end")
			p.forget(inner)
			b.Handlers = append(b.Handlers, h)
		}
		if len(b.Handlers) == 0 {
			p.fail()
		}
	}
	p.expect("end")
	p.endLabel(label)
	return b
}

// enter notes that the next statements are in a block or loop, until leave is called.
func (p *parse) enter(label string, loop bool) (leave func()) {
	outer := p.enclosing
	p.enclosing = append(outer, enclosing{label, loop})
	return func() { p.enclosing = outer }
}

// forget drops all names but the first n.
func (p *parse) forget(n int) { p.names = p.names[:n] }

// condition parses the name of an error condition, or SQLSTATE and a code.
func (p *parse) condition() []string {
	t := p.tok()
	name := p.name()
	switch name {
	case "others":
		return []string{""}
	case "sqlstate":
		return []string{p.stateCode()}
	}
	codes := sqlstate.Conditions(name)
	if codes == nil {
		panic(failure{sqlstate.New(sqlstate.UndefinedObject, "unrecognized exception condition \"%s\"", name).At(t.Pos)})
	}
	return lists.Map(codes, func(c sqlstate.Code) string { return string(c) })
}

// IsStateCode reports whether text has the form of an SQLSTATE.
func IsStateCode(text string) bool {
	return len(text) == 5 && strings.Trim(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == ""
}

func (p *parse) stateCode() string {
	t := p.tok()
	if t.Kind != parser.TokenString {
		p.fail()
	}
	if !IsStateCode(t.Text) {
		failAt(t.Pos, "invalid SQLSTATE code")
	}
	p.i++
	return t.Text
}

func (p *parse) declaration() Variable {
	pos := p.tok().Pos
	v := Variable{Line: int(p.here()), Name: p.name()}
	if k := p.known(v.Name); k != nil && !k.label {
		p.r.Shadowed = append(p.r.Shadowed, sqlstate.New(sqlstate.DuplicateAlias, "variable \"%s\" shadows a previously defined variable", v.Name).At(pos))
	}
	if p.accept("alias") {
		p.expect("for")
		if t := p.tok(); t.Kind == parser.TokenOther && strings.HasPrefix(t.Text, "$") {
			p.i++
			v.AliasFor = t.Text
		} else {
			v.AliasFor = p.name()
		}
		p.expectSymbol(";")
		return v
	}
	v.Cursor = p.cursorDeclaration()
	if v.Cursor != nil {
		v.Type = "refcursor"
		p.expectSymbol(";")
		return v
	}
	v.Constant = p.accept("constant")
	p.variableType(&v)
	if p.accept("collate") {
		v.Collation = ast.ObjectName{Pos: ast.NoPos, Name: p.name()}
		if p.acceptSymbol(".") {
			v.Collation.Schema, v.Collation.Name = v.Collation.Name, p.name()
		}
	}
	if p.accept("not", "null") {
		v.NotNull = true
	}
	if p.acceptSymbol(":=") || p.acceptSymbol("=") || p.accept("default") {
		v.Default = p.expr(";")
	}
	if v.NotNull && v.Default == nil {
		panic(failure{sqlstate.New(sqlstate.NullValueNotAllowed, "variable \"%s\" must have a default value, since it's declared NOT NULL", v.Name).At(p.tok().Pos)})
	}
	p.expectSymbol(";")
	return v
}

// variableType parses a type, name%TYPE or name%ROWTYPE.
func (p *parse) variableType(v *Variable) {
	start := p.i
	for !isSymbol(p.tok(), ";") && !isSymbol(p.tok(), ":=") && !isSymbol(p.tok(), "=") && !p.is("default", "collate") && !(p.is("not") && isWord(p.ahead(1), "null")) {
		if p.tok().Kind == parser.TokenEnd {
			p.fail()
		}
		p.i++
	}
	if start == p.i {
		p.fail()
	}
	toks := p.toks[start:p.i]
	v.Type = p.text[toks[0].Pos:toks[len(toks)-1].End]
	if len(toks) == 1 && isWord(&toks[0], "record") {
		v.Record = true
		return
	}
	n := 2 + slices.IndexFunc(toks, func(t parser.Token) bool { return isSymbol(&t, "%") }) // the number of tokens up to TYPE
	if n >= 3 && n <= len(toks) && isWord(&toks[n-1], "type", "rowtype") {
		if v.ArrayOfLike = n < len(toks); v.ArrayOfLike {
			if _, err := parser.ParseType("int " + p.text[toks[n].Pos:toks[len(toks)-1].End]); err != nil {
				failAt(toks[n].Pos, "syntax error at or near %q", toks[n].Text)
			}
		}
		var parts []string
		for i := 0; i < n-2; i += 2 {
			parts = append(parts, toks[i].Text)
		}
		if toks[n-1].Text == "type" {
			v.LikeColumn = parts
		} else {
			v.LikeRow = parts
		}
		return
	}
	if _, err := parser.ParseType(v.Type); err != nil {
		panic(failure{sqlstate.Shifted(err, toks[0].Pos)})
	}
}

// span skips tokens up to the first token in ends that is outside of brackets and CASE. It returns the byte range of the skipped
// text. ends are keywords in lower case and punctuation.
func (p *parse) span(ends ...string) (from, to int) {
	start, depth := p.i, 0
	for ; ; p.i++ {
		t := p.tok()
		if t.Kind == parser.TokenEnd {
			p.fail()
		}
		if depth == 0 && (t.Kind == parser.TokenWord || t.Kind == parser.TokenOther) && slices.Contains(ends, t.Text) {
			break
		}
		switch {
		case isSymbol(t, "(") || isSymbol(t, "[") || isWord(t, "case"):
			depth++
		case (isSymbol(t, ")") || isSymbol(t, "]") || isWord(t, "end")) && depth > 0:
			depth--
		case isSymbol(t, ";"):
			if i := slices.IndexFunc(ends, func(end string) bool { return end == "loop" || end == "then" }); i >= 0 && depth == 0 {
				failAt(t.Pos, "missing \"%s\" at end of SQL expression", strings.ToUpper(ends[i]))
			}
			p.fail()
		}
	}
	if start == p.i {
		t := p.tok()
		failAt(t.Pos, "missing expression at or near \"%s\"", p.text[t.Pos:t.End])
	}
	return p.toks[start].Pos, p.toks[p.i-1].End
}

// expr parses an expression. As in PostgreSQL, it may include FROM and further clauses of SELECT.
func (p *parse) expr(ends ...string) *SQL {
	from, to := p.span(ends...)
	return p.value(p.text[from:to], from)
}

func (p *parse) value(text string, pos int) *SQL { return p.sql("SELECT "+text, pos-len("SELECT ")) }

// sql parses an SQL statement. pos is the position of its text in the routine.
func (p *parse) sql(text string, pos int) *SQL {
	st, err := parser.ParseOne(text)
	if err != nil {
		panic(failure{sqlstate.Shifted(err, pos)})
	}
	p.r.Slots++
	return &SQL{Statement: st, Slot: p.r.Slots - 1}
}
