package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) create() ast.Statement {
	pos := p.Pos()
	p.Expect(token.CREATE)
	replace := p.Accept2(token.OR, token.REPLACE)
	switch t := p.Peek(); t.Keyword {
	case token.VIEW, token.RECURSIVE:
		return p.createView(pos, replace, ast.Permanent)
	case token.FUNCTION, token.PROCEDURE:
		return p.createFunction(pos, replace)
	case token.TRIGGER:
		return p.createTrigger(pos, replace, false)
	case token.AGGREGATE:
		return p.createAggregate(pos, replace)
	case token.RULE:
		return p.createRule(pos, replace)
	case token.CONSTRAINT:
		if p.PeekAt(1).Keyword != token.TRIGGER {
			p.Fail()
		}
		p.Index++
		return p.createTrigger(pos, replace, true)
	case token.LANGUAGE, token.TRUSTED, token.PROCEDURAL:
		return p.createLanguage(pos, replace)
	case token.TRANSFORM:
		p.Unsupported(pos, "CREATE %s", strings.ToUpper(t.Text))
	}
	persistence := p.persistence()
	t := p.Peek()
	if replace {
		if t.Keyword != token.VIEW && t.Keyword != token.RECURSIVE {
			p.Fail()
		}
		return p.createView(pos, true, persistence)
	}
	switch t.Keyword {
	case token.TABLE:
		return p.createTable(pos, persistence)
	case token.SEQUENCE:
		return p.createSequence(pos, persistence)
	case token.VIEW, token.RECURSIVE:
		return p.createView(pos, false, persistence)
	case token.MATERIALIZED:
		return p.createMaterializedView(pos, persistence)
	}
	if persistence != ast.Permanent {
		p.Fail()
	}
	if t.Kind == token.Ident && t.Text == "changefeed" { // not a keyword in PostgreSQL
		p.Index++
		return p.createChangefeed(pos)
	}
	switch t.Keyword {
	case token.UNIQUE, token.INDEX:
		return p.createIndex(pos)
	case token.DATABASE:
		return p.createDatabase(pos)
	case token.SCHEMA:
		return p.createSchema(pos)
	case token.TYPE:
		return p.createType(pos)
	case token.DOMAIN:
		return p.createDomain(pos)
	case token.ROLE, token.USER, token.GROUP:
		if t.Keyword == token.USER && p.PeekAt(1).Keyword == token.MAPPING {
			p.Unsupported(pos, "CREATE USER MAPPING")
		}
		return p.createRole(pos)
	case token.EXTENSION:
		return p.createExtension(pos)
	case token.COLLATION:
		return p.createCollation(pos)
	case token.STATISTICS:
		return p.createStatistics(pos)
	case token.POLICY:
		return p.createPolicy(pos)
	case token.PUBLICATION:
		return p.createPublication(pos)
	case token.TEXT:
		return p.createTextSearch(pos)
	case token.OPERATOR:
		if n := p.PeekAt(1).Keyword; n == token.CLASS || n == token.FAMILY {
			return p.createOperatorGroup(pos)
		}
		return p.createOperator(pos)
	case token.SUBSCRIPTION:
		return p.createSubscription(pos)
	case token.CAST:
		return p.createCast(pos)
	case token.EVENT:
		return p.createEventTrigger(pos)
	case token.ACCESS, token.CONVERSION, token.DEFAULT, token.FOREIGN,
		token.SERVER, token.TABLESPACE:
		what := strings.ToUpper(t.Text)
		switch t.Keyword {
		case token.ACCESS, token.FOREIGN: // first of two keywords
			what += " " + strings.ToUpper(p.PeekAt(1).Text)
		}
		p.Unsupported(pos, "CREATE %s", what)
	}
	p.Fail()
	return nil
}

// persistence parses TEMP, TEMPORARY and UNLOGGED.
func (p *parser) persistence() ast.Persistence {
	switch {
	case p.Accept(token.TEMPORARY), p.Accept(token.TEMP):
		return ast.Temporary
	case p.Accept(token.UNLOGGED):
		return ast.Unlogged
	case p.Is(token.LOCAL) || p.Is(token.GLOBAL):
		p.Index++
		p.Either(token.TEMPORARY, token.TEMP)
		return ast.Temporary
	}
	return ast.Permanent
}

func (p *parser) createView(pos ast.Pos, replace bool, persistence ast.Persistence) ast.Statement {
	s := &ast.CreateView{Pos: pos, OrReplace: replace}
	if persistence == ast.Permanent {
		persistence = p.persistence()
	}
	s.Persistence = persistence
	s.Recursive = p.Accept(token.RECURSIVE)
	p.Expect(token.VIEW)
	s.Name = p.g.ObjectName()
	if p.IsPunct('(') {
		s.Columns = p.g.NameList()
	} else if s.Recursive {
		p.Fail()
	}
	s.With = p.withOptions()
	p.Expect(token.AS)
	from := p.Peek().Pos
	s.Query = p.g.Query()
	s.Text = p.Src[from:p.Tokens[p.Index-1].End]
	if p.Accept(token.WITH) {
		s.Check = "cascaded"
		if p.Accept(token.LOCAL) {
			s.Check = "local"
		} else {
			p.Accept(token.CASCADED)
		}
		p.Expect(token.CHECK, token.OPTION)
	}
	return s
}

func (p *parser) createMaterializedView(pos ast.Pos, persistence ast.Persistence) ast.Statement {
	s := &ast.CreateTableAs{Pos: pos, Materialized: true, Persistence: persistence}
	p.Expect(token.MATERIALIZED, token.VIEW)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.g.ObjectName()
	s.Columns = p.g.OptionalNameList()
	s.Using = p.g.NameAfter(token.USING)
	s.With = p.withOptions()
	s.Space = p.g.NameAfter(token.TABLESPACE)
	p.Expect(token.AS)
	s.Query = p.g.Query()
	s.NoData = p.noData()
	return s
}

func (p *parser) createSequence(pos ast.Pos, persistence ast.Persistence) ast.Statement {
	s := &ast.CreateSequence{Pos: pos, Persistence: persistence}
	p.Expect(token.SEQUENCE)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.g.ObjectName()
	s.Options = p.sequenceOptions()
	return s
}

// sequenceOptions parses any number of sequence options.
func (p *parser) sequenceOptions() []ast.Option {
	var opts []ast.Option
	for {
		o, ok := p.sequenceOption()
		if !ok {
			return opts
		}
		opts = append(opts, o)
	}
}

// sequenceOption parses a sequence option, if the next token begins one.
func (p *parser) sequenceOption() (o ast.Option, ok bool) {
	pos := p.Pos()
	option := func(name string, v ast.Expr) (ast.Option, bool) {
		return ast.Option{Pos: pos, Name: name, Value: v}, true
	}
	switch {
	case p.Accept(token.AS):
		return option("as", &ast.String{Pos: p.Pos(), Value: p.g.SimpleTypeName().SQL(ast.ValueSQL)})
	case p.Accept(token.INCREMENT):
		p.Accept(token.BY)
		return option("increment", p.g.Number())
	case p.Accept(token.MINVALUE):
		return option("minvalue", p.g.Number())
	case p.Accept(token.MAXVALUE):
		return option("maxvalue", p.g.Number())
	case p.Accept2(token.NO, token.MINVALUE):
		return option("minvalue", nil)
	case p.Accept2(token.NO, token.MAXVALUE):
		return option("maxvalue", nil)
	case p.Accept(token.START):
		p.Accept(token.WITH)
		return option("start", p.g.Number())
	case p.Accept(token.RESTART):
		if k := p.PeekAt(0).Kind; p.Accept(token.WITH) || k == token.Integer || k == token.Op {
			return option("restart", p.g.Number())
		}
		return option("restart", nil)
	case p.Accept(token.CACHE):
		return option("cache", p.g.Number())
	case p.Accept(token.CYCLE):
		return option("cycle", &ast.Bool{Pos: pos, Value: true})
	case p.Accept2(token.NO, token.CYCLE):
		return option("cycle", &ast.Bool{Pos: pos})
	case p.Accept2(token.OWNED, token.BY):
		row := &ast.Row{Pos: p.Pos()}
		if p.Accept(token.NONE) {
			row.Elems = append(row.Elems, &ast.String{Pos: row.Pos, Value: "none"})
			return option("owned_by", row)
		}
		for {
			n := p.g.Label()
			row.Elems = append(row.Elems, &ast.String{Pos: n.Pos, Value: n.Text})
			if !p.AcceptPunct('.') {
				return option("owned_by", row)
			}
		}
	case p.Accept2(token.SEQUENCE, token.NAME):
		n := p.g.ObjectName()
		row := &ast.Row{Pos: n.Pos}
		if n.Schema != "" {
			row.Elems = append(row.Elems, &ast.String{Pos: n.Pos, Value: n.Schema})
		}
		row.Elems = append(row.Elems, &ast.String{Pos: n.Pos, Value: n.Name})
		return option("sequence_name", row)
	}
	return ast.Option{}, false
}

func (p *parser) createDatabase(pos ast.Pos) ast.Statement {
	s := &ast.CreateDatabase{Pos: pos}
	p.Expect(token.DATABASE)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.g.ColID().Text
	p.Accept(token.WITH)
	s.Options = p.databaseOptions()
	if p.g.IsAsOf() {
		s.AsOf = p.g.AsOf()
	}
	return s
}

// databaseOptions parses name [=] value ... of CREATE and ALTER DATABASE.
func (p *parser) databaseOptions() []ast.Option {
	var opts []ast.Option
	for {
		o := ast.Option{Pos: p.Pos()}
		switch {
		case p.Accept2(token.CONNECTION, token.LIMIT):
			o.Name = "connection_limit"
		case p.Peek().Kind == token.Ident && (p.Peek().Keyword == token.NoKeyword || p.Is(token.ENCODING) || p.Is(token.LOCATION) ||
			p.Is(token.OWNER) || p.Is(token.TABLESPACE) || p.Is(token.TEMPLATE)):
			o.Name = p.Peek().Text
			p.Index++
		default:
			return opts
		}
		p.AcceptOp("=")
		if !p.Accept(token.DEFAULT) {
			o.Value = p.settingValue()
		}
		opts = append(opts, o)
	}
}

func (p *parser) createSchema(pos ast.Pos) ast.Statement {
	s := &ast.CreateSchema{Pos: pos}
	p.Expect(token.SCHEMA)
	s.IfNotExists = p.ifNotExists()
	if !p.Is(token.AUTHORIZATION) {
		s.Name = p.g.ColID().Text
	}
	if p.Accept(token.AUTHORIZATION) {
		s.Authorization = p.roleSpec()
	} else if s.Name == "" {
		p.Fail()
	}
	for !p.AtEnd() {
		switch p.Peek().Keyword {
		case token.CREATE:
		case token.GRANT:
			s.Elements = append(s.Elements, p.grantOrRevoke())
			continue
		default:
			p.Fail()
		}
		at := p.Pos()
		e := p.create()
		switch e.(type) {
		case *ast.CreateTable, *ast.CreateIndex, *ast.CreateSequence, *ast.CreateView, *ast.CreateTrigger:
		default:
			p.ErrorAt(at, sqlstate.SyntaxError, "syntax error at or near \"CREATE\"")
		}
		s.Elements = append(s.Elements, e)
	}
	if s.IfNotExists && s.Elements != nil {
		p.ErrorAt(pos, sqlstate.FeatureNotSupported, "CREATE SCHEMA IF NOT EXISTS cannot include schema elements")
	}
	return s
}

func (p *parser) createType(pos ast.Pos) ast.Statement {
	p.Expect(token.TYPE)
	name := p.g.ObjectName()
	if !p.Accept(token.AS) {
		s := &ast.CreateBaseType{Pos: pos, Name: name}
		if p.IsPunct('(') {
			s.Options = p.definition()
		}
		return s
	}
	switch {
	case p.Accept(token.ENUM):
		s := &ast.CreateEnum{Pos: pos, Name: name}
		if !p.AcceptEmptyList() {
			s.Labels = token.ParenList(p.Cursor, func() *ast.String { return &ast.String{Pos: p.Pos(), Value: p.g.StringConst()} })
		}
		return s
	case p.Accept(token.RANGE):
		return p.createRange(pos, name)
	}
	s := &ast.CreateComposite{Pos: pos, Name: name}
	if !p.AcceptEmptyList() {
		s.Columns = p.g.ColumnTypes()
	}
	return s
}

func (p *parser) createDomain(pos ast.Pos) ast.Statement {
	s := &ast.CreateDomain{Pos: pos}
	p.Expect(token.DOMAIN)
	s.Name = p.g.ObjectName()
	p.Accept(token.AS)
	s.Type = p.g.TypeName()
	s.Constraints = p.columnConstraints(&s.Collation, true)
	return s
}

func (p *parser) createExtension(pos ast.Pos) ast.Statement {
	s := &ast.CreateExtension{Pos: pos}
	p.Expect(token.EXTENSION)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.g.ColID().Text
	p.Accept(token.WITH)
	for {
		at := p.Pos()
		switch {
		case p.Accept(token.SCHEMA):
			s.Options = append(s.Options, textOption(at, "schema", p.g.ColID().Text))
		case p.Accept(token.VERSION):
			s.Options = append(s.Options, ast.Option{Pos: at, Name: "version", Value: p.settingValue()})
		case p.Accept(token.CASCADE):
			s.Options = append(s.Options, ast.Option{Pos: at, Name: "cascade"})
		default:
			return s
		}
	}
}

// createLanguage parses CREATE LANGUAGE name, which PostgreSQL treats as CREATE EXTENSION.
func (p *parser) createLanguage(pos ast.Pos, replace bool) ast.Statement {
	p.Accept(token.TRUSTED)
	p.Accept(token.PROCEDURAL)
	p.Expect(token.LANGUAGE)
	s := &ast.CreateExtension{Pos: pos, IfNotExists: replace, Name: p.g.ColID().Text}
	if p.Is(token.HANDLER) {
		p.Unsupported(pos, "CREATE LANGUAGE with a handler")
	}
	return s
}

func (p *parser) createCollation(pos ast.Pos) ast.Statement {
	s := &ast.CreateCollation{Pos: pos}
	p.Expect(token.COLLATION)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.g.ObjectName()
	if p.Accept(token.FROM) {
		s.From = p.g.ObjectName()
	} else {
		s.Options = p.relOptions()
	}
	return s
}

func (p *parser) createStatistics(pos ast.Pos) ast.Statement {
	s := &ast.CreateStatistics{Pos: pos}
	p.Expect(token.STATISTICS)
	s.IfNotExists = p.ifNotExists()
	if s.IfNotExists || !p.Is(token.ON) && !p.IsPunct('(') {
		s.Name = p.g.ObjectName()
	}
	s.Kinds = p.g.OptionalNameList()
	p.Expect(token.ON)
	s.Exprs = token.CommaList(p.Cursor, p.indexedValue)
	p.Expect(token.FROM)
	for more := true; more; more = p.AcceptPunct(',') {
		ref := p.g.Relation()
		p.g.Alias(&ref.Alias)
		s.From = append(s.From, ref)
	}
	return s
}

func (p *parser) createFunction(pos ast.Pos, replace bool) ast.Statement {
	s := &ast.CreateFunction{Pos: pos, OrReplace: replace}
	s.Procedure = p.Either(token.PROCEDURE, token.FUNCTION)
	s.Name = p.g.FunctionName()
	s.Args = p.funcArgs(true)
	if !s.Procedure && p.Accept(token.RETURNS) {
		if p.Accept(token.TABLE) {
			columns := token.ParenList(p.Cursor, func() ast.FuncArg {
				return ast.FuncArg{Pos: p.Pos(), Mode: ast.ArgTable, Name: p.paramName(), Type: p.g.TypeName()}
			})
			s.Args = append(s.Args, columns...)
		} else {
			s.Returns = p.g.TypeName()
		}
	}
	for p.functionOption(s) {
	}
	switch {
	case p.Accept(token.RETURN):
		s.Return = p.g.Expr()
	case p.Accept2(token.BEGIN, token.ATOMIC):
		s.Atomic = p.atomicBody()
	}
	for p.functionOption(s) {
	}
	return s
}

// atomicBody parses the statements of BEGIN ATOMIC up to END. Each statement is parsed separately.
func (p *parser) atomicBody() []ast.Statement {
	body := []ast.Statement{}
	for depth := 0; ; {
		start := p.Index
		for ; depth > 0 || !p.Is(token.END) && !p.IsPunct(';'); p.Index++ {
			switch {
			case p.AtEnd():
				p.Fail()
			case p.Is(token.CASE):
				depth++
			case p.Is(token.END):
				depth--
			}
		}
		if p.Index > start {
			if p.Tokens[start].Keyword == token.RETURN {
				var e ast.Expr
				p.again(p.Tokens[start].End, func(q *parser) { e = q.g.Expr() })
				body = append(body, &ast.Select{Pos: ast.Pos(p.Tokens[start].Pos), Body: &ast.SelectCore{Targets: []*ast.Target{{Pos: e.Position(), Expr: e}}}})
			} else {
				body = append(body, p.apart(start))
			}
		}
		if p.Accept(token.END) {
			return body
		}
		p.Index++ // the semicolon
	}
}

// apart parses the tokens from start up to the current one as a separate statement. The current token is a semicolon or a
// bracket.
func (p *parser) apart(start int) (st ast.Statement) {
	p.again(p.Tokens[start].Pos, func(q *parser) { st = asSchemaChange(q.Statement()) })
	return st
}

// nestingMax is the maximum nesting of parser.again. No valid statement has more than one level.
const nestingMax = 3

// again passes the text from an offset up to the current token to another parser. parse must read all of it.
func (p *parser) again(from int32, parse func(q *parser)) {
	if p.nesting == nestingMax {
		p.Bail(sqlstate.New(sqlstate.StatementTooComplex, "statements are nested too deeply").At(int(from)))
	}
	err := func() (err error) {
		q := parsers.Get().(*parser)
		defer q.finish(&err)
		q.Begin(p.Src[:p.Tokens[p.Index-1].End])
		q.Scan.Pos, q.nesting, q.Interrupted = int(from), p.nesting+1, p.Interrupted
		q.g.NextStatement()
		parse(q)
		q.ExpectEnd()
		return nil
	}()
	if err != nil {
		p.Bail(sqlstate.From(err))
	}
	p.Step(1)
}

// paramName parses the name of a parameter (type_function_name).
func (p *parser) paramName() string { return p.g.Name(token.TypeFuncName).Text }

// functionOption parses one clause of CREATE FUNCTION. It returns false if there is none.
func (p *parser) functionOption(s *ast.CreateFunction) bool {
	pos := p.Pos()
	add := func(name, v string) bool {
		s.Options = append(s.Options, textOption(pos, name, v))
		return true
	}
	switch {
	case p.Accept(token.LANGUAGE):
		return add("language", p.g.WordOrString())
	case p.Accept(token.AS):
		s.Body, s.BodyPos = p.codeConst()
		if p.AcceptPunct(',') {
			return add("link_symbol", p.g.StringConst())
		}
		return true
	case p.Is(token.IMMUTABLE), p.Is(token.STABLE), p.Is(token.VOLATILE):
		return add("volatility", p.g.Label().Text)
	case p.Accept(token.STRICT):
		return add("strict", "true")
	case p.Accept2(token.RETURNS, token.NULL):
		p.Expect(token.ON, token.NULL, token.INPUT)
		return add("strict", "true")
	case p.Accept(token.CALLED):
		p.Expect(token.ON, token.NULL, token.INPUT)
		return add("strict", "false")
	case p.Is(token.EXTERNAL) || p.Is(token.SECURITY):
		p.Accept(token.EXTERNAL)
		p.Expect(token.SECURITY)
		return add("security", p.OneOf(token.DEFINER, token.INVOKER))
	case p.Accept(token.LEAKPROOF):
		return add("leakproof", "true")
	case p.Accept2(token.NOT, token.LEAKPROOF):
		return add("leakproof", "false")
	case p.Accept(token.WINDOW):
		return add("window", "true")
	case p.Accept(token.PARALLEL):
		return add("parallel", p.g.ColID().Text)
	case p.Is(token.COST), p.Is(token.ROWS):
		s.Options = append(s.Options, ast.Option{Pos: pos, Name: p.g.Label().Text, Value: p.g.Number()})
		return true
	case p.Accept(token.SUPPORT):
		return add("support", p.g.ObjectName().Name)
	case p.Is(token.SET), p.Is(token.RESET):
		set := &ast.AlterSetting{Pos: pos}
		p.settingClause(set)
		s.Settings = append(s.Settings, set)
		return true
	}
	return false
}

// funcArgs parses a parameter list in parentheses.
func (p *parser) funcArgs(defaults bool) []ast.FuncArg {
	if p.AcceptEmptyList() {
		return nil
	}
	return token.ParenList(p.Cursor, func() ast.FuncArg { return p.funcArg(defaults) })
}

func (p *parser) funcArg(defaults bool) ast.FuncArg {
	a := ast.FuncArg{Pos: p.Pos()}
	mode := func() bool {
		switch {
		case p.Accept(token.IN):
			a.Mode = ast.ArgIn
			if p.Accept(token.OUT) {
				a.Mode = ast.ArgInOut
			}
		case p.Accept(token.OUT):
			a.Mode = ast.ArgOut
		case p.Accept(token.INOUT):
			a.Mode = ast.ArgInOut
		case p.Accept(token.VARIADIC):
			a.Mode = ast.ArgVariadic
		default:
			return false
		}
		return true
	}
	a.HasMode = mode()
	if p.isParamName() {
		a.Name = p.paramName()
		a.HasMode = a.HasMode || mode()
	}
	a.Type = p.g.TypeName()
	if defaults && (p.Accept(token.DEFAULT) || p.AcceptOp("=")) {
		a.Default = p.g.Expr()
	}
	return a
}

// isParamName reports whether the next name is that of a parameter rather than its type. This is the case if a type follows.
func (p *parser) isParamName() bool {
	t := p.Peek()
	if !token.IsName(t, token.TypeFuncName) {
		return false
	}
	next := p.PeekAt(1)
	if t.Keyword == token.DOUBLE && next.Keyword == token.PRECISION {
		return false
	}
	switch next.Keyword {
	case token.DEFAULT, token.VARYING, token.WITH, token.WITHOUT, token.ARRAY, token.ORDER:
		return false
	case token.IN, token.OUT, token.INOUT, token.VARIADIC, token.SETOF:
		return true
	}
	return next.Kind == token.Quoted || next.Kind == token.Ident
}

// codeConst parses a string that contains code. It also returns the position of the code in the text, or NoPos if the string has
// escapes.
func (p *parser) codeConst() (string, ast.Pos) {
	t := p.Peek()
	text := p.g.StringConst()
	if i := strings.Index(p.Src[t.Pos:t.End], text); i >= 0 {
		return text, ast.Pos(int(t.Pos) + i)
	}
	return text, ast.NoPos
}

// createRange parses the text after CREATE TYPE name AS RANGE.
func (p *parser) createRange(pos ast.Pos, name ast.ObjectName) ast.Statement {
	s := &ast.CreateRange{Pos: pos, Name: name}
	p.ExpectPunct('(')
	for more := true; more; more = p.AcceptPunct(',') {
		o := ast.Option{Pos: p.Pos(), Name: p.g.Label().Text}
		p.ExpectOp("=")
		switch o.Name {
		case "subtype":
			s.Subtype = p.g.TypeName()
		case "subtype_diff":
			s.Diff = p.definedFunction()
		case "multirange_type_name":
			s.Multirange = p.g.ObjectName()
		case "collation":
			if p.Peek().Kind == token.String {
				s.Collation = ast.ObjectName{Pos: p.Pos(), Name: p.g.StringConst()}
			} else {
				s.Collation = p.g.ObjectName()
			}
		default:
			o.Value = p.defArg()
			s.Options = append(s.Options, o)
		}
	}
	p.ExpectPunct(')')
	return s
}
