package plpgsql

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/parser"
)

// statements parses statements up to one of the keywords in ends, which it does not consume.
func (p *parse) statements(ends ...string) []Stmt {
	p.depth++
	if p.depth > depthMax {
		panic(failure{sqlstate.New(sqlstate.StatementTooComplex, "stack depth limit exceeded").At(p.tok().Pos)})
	}
	defer func() { p.depth-- }()
	out := []Stmt{}
	for !p.is(ends...) {
		if st := p.statement(); st != nil {
			out = append(out, st)
		}
	}
	return out
}

// statement parses one statement with its semicolon. It returns nil for NULL.
func (p *parse) statement() Stmt {
	label := p.label()
	line := p.here()
	if p.isAssignment() {
		st := &Assign{at: line, Target: p.target()}
		p.i++ // := or =
		st.Value = p.expr(";")
		p.expectSymbol(";")
		return st
	}
	t := p.tok()
	if t.Kind != parser.TokenWord {
		p.fail()
	}
	var st Stmt
	switch t.Text {
	case "declare", "begin":
		b := p.block(label)
		st = &Nested{line, b}
	case "null":
		p.i++
	case "if":
		st = p.ifStatement(line)
	case "case":
		st = p.caseStatement(line)
	case "loop", "while":
		l := &Loop{at: line, Label: label}
		if p.accept("while") {
			l.Cond = p.expr("loop")
		}
		l.Body = p.loopBody(label)
		st = l
	case "for":
		st = p.forStatement(line, label)
	case "foreach":
		st = p.forEach(line, label)
	case "exit", "continue":
		st = p.exit(line)
	case "return":
		st = p.returnStatement(line)
	case "raise":
		st = p.raise(line)
	case "assert":
		p.i++
		a := &Assert{at: line, Cond: p.expr(",", ";")}
		if p.acceptSymbol(",") {
			a.Message = p.expr(";")
		}
		st = a
	case "perform":
		p.i++
		st = &Perform{line, p.expr(";")}
	case "call":
		st = &Execute{at: line, Statement: Rows{Static: p.sqlUntil(";")}}
	case "execute":
		st = p.execute(line)
	case "get":
		st = p.getDiagnostics(line)
	case "open":
		st = p.open(line)
	case "fetch", "move":
		st = p.fetch(line)
	case "close":
		p.i++
		c := &Close{at: line}
		c.Variable, _ = p.cursorVariable()
		st = c
	case "commit", "rollback":
		p.i++
		e := &EndTransaction{at: line, Commit: t.Text == "commit", Chain: p.accept("and", "chain")}
		if !e.Chain {
			p.accept("and", "no", "chain")
		}
		st = e
	default:
		st = p.sqlStatement(line)
	}
	p.expectSymbol(";")
	return st
}

// isAssignment reports whether the next tokens are a target and := or =.
func (p *parse) isAssignment() bool {
	if t := p.tok(); t.Kind != parser.TokenWord && t.Kind != parser.TokenName && !isNumbered(t) {
		return false
	}
	depth := 0
	for n := 1; ; n++ {
		t := p.ahead(n)
		switch {
		case t.Kind == parser.TokenEnd || isSymbol(t, ";"):
			return false
		case isSymbol(t, "["):
			depth++
		case isSymbol(t, "]"):
			depth--
		case depth > 0:
		case isSymbol(t, ":="), isSymbol(t, "="):
			return true
		case isSymbol(t, "."):
			n++ // skip the field name
		default:
			return false
		}
	}
}

// target parses the target of an assignment, which must be a visible variable and not a constant.
func (p *parse) target() Target {
	tok := p.tok()
	t := Target{Variable: tok.Text}
	if isNumbered(tok) {
		p.i++
	} else {
		p.name()
	}
	switch k := p.known(t.Variable); {
	case k == nil || k.label && !isSymbol(p.tok(), "."):
		failAt(tok.Pos, "\"%s\" is not a known variable", t.Variable)
	case k.constant:
		panic(failure{sqlstate.New(sqlstate.ErrorInAssignment, "variable \"%s\" is declared CONSTANT", t.Variable).At(tok.Pos)})
	}
	for {
		switch {
		case p.acceptSymbol("."):
			t.Path = append(t.Path, Step{Field: p.name()})
		case p.acceptSymbol("["):
			step := Step{Index: p.expr(":", "]")}
			if p.acceptSymbol(":") {
				step.Lower, step.Index = step.Index, p.expr("]")
			}
			t.Path = append(t.Path, step)
			p.expectSymbol("]")
		default:
			return t
		}
	}
}

// isNumbered reports whether a token is a parameter such as $1.
func isNumbered(t *parser.Token) bool {
	return t.Kind == parser.TokenOther && len(t.Text) > 1 && t.Text[0] == '$'
}

func (p *parse) targets() []Target {
	list := []Target{p.target()}
	for p.acceptSymbol(",") {
		list = append(list, p.target())
	}
	return list
}

func (p *parse) ifStatement(line at) Stmt {
	st := &If{at: line}
	p.i++
	for {
		st.Conds = append(st.Conds, p.expr("then"))
		p.expect("then")
		st.Branches = append(st.Branches, p.statements("elsif", "elseif", "else", "end"))
		if !p.accept("elsif") && !p.accept("elseif") {
			break
		}
	}
	if p.accept("else") {
		st.Branches = append(st.Branches, p.statements("end"))
	}
	p.expect("end", "if")
	return st
}

func (p *parse) caseStatement(line at) Stmt {
	st := &Case{at: line}
	p.i++
	if !p.is("when") {
		st.Operand = p.expr("when")
	}
	for p.accept("when") {
		from, to := p.span("then")
		text := p.text[from:to]
		if st.Operand != nil {
			text = "\"" + CaseOperand + "\" IN (" + text + ")"
		}
		st.Conds = append(st.Conds, p.value(text, from))
		p.expect("then")
		st.Branches = append(st.Branches, p.statements("when", "else", "end"))
	}
	if len(st.Conds) == 0 {
		p.fail()
	}
	if p.accept("else") {
		st.HasElse, st.Else = true, p.statements("end")
	}
	p.expect("end", "case")
	return st
}

// exit parses EXIT and CONTINUE.
func (p *parse) exit(line at) Stmt {
	start := p.next()
	st := &Exit{at: line, Continue: start.Text == "continue"}
	if t := p.tok(); !isSymbol(t, ";") && !p.is("when") {
		st.Label = p.name()
		i := slices.IndexFunc(p.enclosing, func(e enclosing) bool { return e.label == st.Label })
		if i < 0 {
			failAt(t.Pos, "there is no label \"%s\" attached to any block or loop enclosing this statement", st.Label)
		}
		if st.Continue && !p.enclosing[i].loop {
			failAt(t.Pos, "block label \"%s\" cannot be used in CONTINUE", st.Label)
		}
	} else if !slices.ContainsFunc(p.enclosing, func(e enclosing) bool { return e.loop }) {
		if st.Continue {
			failAt(start.Pos, "CONTINUE cannot be used outside a loop")
		}
		failAt(start.Pos, "EXIT cannot be used outside a loop, unless it has a label")
	}
	if p.accept("when") {
		st.When = p.expr(";")
	}
	return st
}

// loopBody parses LOOP, its statements, and END LOOP with its optional label.
func (p *parse) loopBody(label string) []Stmt {
	p.expect("loop")
	defer p.enter(label, true)()
	body := p.statements("end")
	p.expect("end", "loop")
	p.endLabel(label)
	return body
}

func (p *parse) forStatement(line at, label string) Stmt {
	p.i++
	if st := p.forCursor(line, label); st != nil {
		return st
	}
	if start := p.i; isWord(p.ahead(1), "in") && !isWord(p.ahead(2), "execute") {
		st := &ForRange{at: line, Label: label, Variable: p.name()}
		p.i++
		st.Reverse = p.accept("reverse")
		if from, to, ok := p.rangeStart(); ok {
			st.From = p.value(p.text[from:to], from)
			p.expectSymbol("..")
			st.To = p.expr("loop", "by")
			if p.accept("by") {
				st.Step = p.expr("loop")
			}
			// The loop declares its own variable.
			defer p.forget(len(p.names))
			p.names = append(p.names, known{name: st.Variable})
			st.Body = p.loopBody(label)
			return st
		}
		if st.Reverse {
			p.fail()
		}
		p.i = start
	}
	st := &ForRows{at: line, Label: label, Targets: p.targets()}
	p.expect("in")
	st.Query = p.rows("loop")
	st.Body = p.loopBody(label)
	return st
}

// rows parses a query, or EXECUTE with its arguments, up to end.
func (p *parse) rows(end string) Rows {
	if p.accept("execute") {
		return Rows{Dynamic: p.expr(end, "using"), Using: p.using(end)}
	}
	return Rows{Static: p.sqlUntil(end)}
}

// sqlUntil parses an SQL statement up to end.
func (p *parse) sqlUntil(end string) *SQL {
	from, to := p.span(end)
	return p.sql(p.text[from:to], from)
}

// rangeStart parses the text before "..". ok is false if LOOP comes first.
func (p *parse) rangeStart() (from, to int, ok bool) {
	start := p.i
	from, to = p.span("..", "loop")
	if isSymbol(p.tok(), "..") {
		return from, to, true
	}
	p.i = start
	return 0, 0, false
}

func (p *parse) forEach(line at, label string) Stmt {
	p.i++
	st := &ForEach{at: line, Label: label, Targets: p.targets()}
	if p.accept("slice") {
		n, err := strconv.Atoi(p.next().Text)
		if err != nil || n < 0 {
			p.i--
			p.fail()
		}
		st.Slice = n
	}
	p.expect("in", "array")
	st.Array = p.expr("loop")
	st.Body = p.loopBody(label)
	return st
}

// using parses USING and its expressions up to one of ends.
func (p *parse) using(ends ...string) (list []*SQL) {
	if !p.accept("using") {
		return nil
	}
	for {
		list = append(list, p.expr(append(ends, ",")...))
		if !p.acceptSymbol(",") {
			return list
		}
	}
}

func (p *parse) returnStatement(line at) Stmt {
	start := p.tok().Pos
	p.i++
	if p.is("next", "query") && !p.returns.Set {
		panic(failure{sqlstate.New(sqlstate.DatatypeMismatch, "cannot use RETURN %s in a non-SETOF function", strings.ToUpper(p.tok().Text)).At(start)})
	}
	if p.accept("query") {
		st := &ReturnQuery{at: line}
		st.Query = p.rows(";")
		return st
	}
	st := &Return{at: line, Next: p.accept("next")}
	form, why := "RETURN", p.returns.NoValue
	switch {
	case st.Next:
		form = "RETURN NEXT"
	case p.returns.Set:
		why = "in function returning set"
	}
	t := p.tok()
	switch {
	case why == "":
		st.Value = p.expr(";")
	case !isSymbol(t, ";"):
		code := sqlstate.DatatypeMismatch
		if why == InProcedure {
			code = sqlstate.SyntaxError
		}
		err := sqlstate.New(code, "%s cannot have a parameter %s", form, why).At(t.Pos)
		if p.returns.Set && !st.Next {
			err = err.WithHint("Use RETURN NEXT or RETURN QUERY.")
		}
		panic(failure{err})
	}
	return st
}

func (p *parse) raise(line at) Stmt {
	p.i++
	st := &Raise{at: line, Level: "exception"}
	if isSymbol(p.tok(), ";") {
		st.Level = ""
		return st
	}
	if p.is("exception", "warning", "notice", "info", "log", "debug") {
		st.Level = p.next().Text
	}
	switch t := p.tok(); {
	case t.Kind == parser.TokenString:
		p.i++
		st.Format, st.HasFormat = t.Text, true
		for p.acceptSymbol(",") {
			st.Args = append(st.Args, p.expr(",", ";", "using"))
		}
		if want := strings.Count(strings.ReplaceAll(st.Format, "%%", ""), "%"); want > len(st.Args) {
			failAt(t.Pos, "too few parameters specified for RAISE")
		} else if want < len(st.Args) {
			failAt(t.Pos, "too many parameters specified for RAISE")
		}
	case !p.is("using") && !isSymbol(t, ";"):
		st.Message = t.Text
		if codes := p.condition(); codes[0] != "" {
			st.Condition = codes[0]
			if t.Text == "sqlstate" {
				st.Message = st.Condition
			}
		} else {
			p.i--
			p.fail()
		}
	}
	if p.accept("using") {
		for more := true; more; more = p.acceptSymbol(",") {
			t := p.tok()
			o := RaiseOption{Name: p.name()}
			switch o.Name {
			case "errcode", "message", "detail", "hint", "column", "constraint", "datatype", "table", "schema":
			default:
				failAt(t.Pos, "unrecognized RAISE statement option")
			}
			if !p.acceptSymbol("=") {
				p.expectSymbol(":=")
			}
			o.Value = p.expr(",", ";")
			st.Options = append(st.Options, o)
		}
	}
	return st
}

func (p *parse) into() *Into {
	return &Into{Strict: p.accept("strict"), Targets: p.targets()}
}

func (p *parse) execute(line at) Stmt {
	p.i++
	st := &Execute{at: line, Statement: Rows{Dynamic: p.expr(";", "into", "using")}}
	for !isSymbol(p.tok(), ";") {
		switch {
		case st.Into == nil && p.accept("into"):
			st.Into = p.into()
		case st.Statement.Using == nil && p.is("using"):
			st.Statement.Using = p.using(";", "into")
		default:
			p.fail()
		}
	}
	return st
}

func (p *parse) getDiagnostics(line at) Stmt {
	p.i++
	st := &GetDiagnostics{at: line, Stacked: p.accept("stacked")}
	if !st.Stacked {
		p.accept("current")
	}
	p.expect("diagnostics")
	for {
		d := Diagnostic{Target: p.target()}
		if !p.acceptSymbol("=") {
			p.expectSymbol(":=")
		}
		t := p.tok()
		d.Item = p.name()
		switch d.Item {
		case "row_count", "pg_context", "pg_routine_oid":
			if st.Stacked {
				p.i--
				p.fail()
			}
		case "returned_sqlstate", "column_name", "constraint_name", "pg_datatype_name", "message_text", "table_name", "schema_name", "pg_exception_detail",
			"pg_exception_hint", "pg_exception_context":
			if !st.Stacked {
				failAt(t.Pos, "diagnostics item %s is not allowed in GET CURRENT DIAGNOSTICS", strings.ToUpper(d.Item))
			}
		default:
			failAt(t.Pos, "unrecognized GET DIAGNOSTICS item")
		}
		st.Items = append(st.Items, d)
		if !p.acceptSymbol(",") {
			return st
		}
	}
}

// definesRoutine reports whether the next tokens are CREATE [OR REPLACE] FUNCTION or PROCEDURE.
func (p *parse) definesRoutine() bool {
	n := 1
	if isWord(p.ahead(1), "or") && isWord(p.ahead(2), "replace") {
		n = 3
	}
	return p.is("create") && isWord(p.ahead(n), "function", "procedure")
}

// sqlStatement parses an SQL statement. It removes the INTO clause of PL/pgSQL from the text.
func (p *parse) sqlStatement(line at) Stmt {
	st := &Execute{at: line}
	first := p.i
	returnsRows := p.is("select", "with", "insert", "update", "delete", "merge", "values", "table", "explain", "show")
	var text strings.Builder
	from := p.tok().Pos
	done := from
	depth := 0
	routine := p.definesRoutine() // its body can be a block with statements
	for {
		t := p.tok()
		switch {
		case t.Kind == parser.TokenEnd:
			p.fail()
		case isSymbol(t, "(") || isSymbol(t, "["), routine && isWord(t, "begin", "case"):
			depth++
		case isSymbol(t, ")") || isSymbol(t, "]"), routine && isWord(t, "end"):
			depth--
		}
		if depth == 0 && isSymbol(t, ";") {
			break
		}
		if returnsRows && depth == 0 && st.Into == nil && isWord(t, "into") && p.i > first && !isWord(&p.toks[p.i-1], "insert") &&
			!isWord(&p.toks[p.i-1], "merge") {
			text.WriteString(p.text[done:t.Pos])
			p.i++
			st.Into = p.into()
			// Replace INTO by blanks, so that error positions after it stay correct.
			done = p.tok().Pos
			text.WriteString(strings.Repeat(" ", done-t.Pos))
			continue
		}
		p.i++
	}
	if end := p.toks[p.i-1].End; end > done { // nothing is left if INTO is the last clause
		text.WriteString(p.text[done:end])
	}
	st.Statement.Static = p.sql(text.String(), from)
	return st
}
