package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) create() ast.Statement {
	pos := p.pos()
	p.expect(kwCreate)
	replace := p.accept2(kwOr, kwReplace)
	switch t := p.peek(); t.kw {
	case kwView, kwRecursive:
		return p.createView(pos, replace, ast.Permanent)
	case kwFunction, kwProcedure:
		return p.createFunction(pos, replace)
	case kwTrigger:
		return p.createTrigger(pos, replace, false)
	case kwAggregate:
		return p.createAggregate(pos, replace)
	case kwRule:
		return p.createRule(pos, replace)
	case kwConstraint:
		if p.peekAt(1).kw != kwTrigger {
			p.fail()
		}
		p.i++
		return p.createTrigger(pos, replace, true)
	case kwLanguage, kwTrusted, kwProcedural:
		return p.createLanguage(pos, replace)
	case kwTransform:
		p.unsupported(pos, "CREATE %s", upper(t.text))
	}
	persistence := p.persistence()
	t := p.peek()
	if replace {
		if t.kw != kwView && t.kw != kwRecursive {
			p.fail()
		}
		return p.createView(pos, true, persistence)
	}
	switch t.kw {
	case kwTable:
		return p.createTable(pos, persistence)
	case kwSequence:
		return p.createSequence(pos, persistence)
	case kwView, kwRecursive:
		return p.createView(pos, false, persistence)
	case kwMaterialized:
		return p.createMaterializedView(pos, persistence)
	}
	if persistence != ast.Permanent {
		p.fail()
	}
	if t.kind == tIdent && t.text == "changefeed" { // not a keyword in PostgreSQL
		p.i++
		return p.createChangefeed(pos)
	}
	switch t.kw {
	case kwUnique, kwIndex:
		return p.createIndex(pos)
	case kwDatabase:
		return p.createDatabase(pos)
	case kwSchema:
		return p.createSchema(pos)
	case kwType:
		return p.createType(pos)
	case kwDomain:
		return p.createDomain(pos)
	case kwRole, kwUser, kwGroup:
		if t.kw == kwUser && p.peekAt(1).kw == kwMapping {
			p.unsupported(pos, "CREATE USER MAPPING")
		}
		return p.createRole(pos)
	case kwExtension:
		return p.createExtension(pos)
	case kwCollation:
		return p.createCollation(pos)
	case kwStatistics:
		return p.createStatistics(pos)
	case kwPolicy:
		return p.createPolicy(pos)
	case kwPublication:
		return p.createPublication(pos)
	case kwText:
		return p.createTextSearch(pos)
	case kwOperator:
		if n := p.peekAt(1).kw; n == kwClass || n == kwFamily {
			return p.createOperatorGroup(pos)
		}
		return p.createOperator(pos)
	case kwSubscription:
		return p.createSubscription(pos)
	case kwCast:
		return p.createCast(pos)
	case kwEvent:
		return p.createEventTrigger(pos)
	case kwAccess, kwConversion, kwDefault, kwForeign,
		kwServer, kwTablespace:
		what := upper(t.text)
		switch t.kw {
		case kwAccess, kwForeign: // first of two keywords
			what += " " + upper(p.peekAt(1).text)
		}
		p.unsupported(pos, "CREATE %s", what)
	}
	p.fail()
	return nil
}

// persistence parses TEMP, TEMPORARY and UNLOGGED.
func (p *parser) persistence() ast.Persistence {
	switch {
	case p.accept(kwTemporary), p.accept(kwTemp):
		return ast.Temporary
	case p.accept(kwUnlogged):
		return ast.Unlogged
	case p.is(kwLocal) || p.is(kwGlobal):
		p.i++
		p.either(kwTemporary, kwTemp)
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
	s.Recursive = p.accept(kwRecursive)
	p.expect(kwView)
	s.Name = p.objectName()
	if p.isPunct('(') {
		s.Columns = p.nameList()
	} else if s.Recursive {
		p.fail()
	}
	s.With = p.withOptions()
	p.expect(kwAs)
	from := p.peek().pos
	s.Query = p.query()
	s.Text = p.src[from:p.toks[p.i-1].end]
	if p.accept(kwWith) {
		s.Check = "cascaded"
		if p.accept(kwLocal) {
			s.Check = "local"
		} else {
			p.accept(kwCascaded)
		}
		p.expect(kwCheck, kwOption)
	}
	return s
}

func (p *parser) createMaterializedView(pos ast.Pos, persistence ast.Persistence) ast.Statement {
	s := &ast.CreateTableAs{Pos: pos, Materialized: true, Persistence: persistence}
	p.expect(kwMaterialized, kwView)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.objectName()
	s.Columns = p.optionalNameList()
	s.Using = p.nameAfter(kwUsing)
	s.With = p.withOptions()
	s.Space = p.nameAfter(kwTablespace)
	p.expect(kwAs)
	s.Query = p.query()
	s.NoData = p.noData()
	return s
}

func (p *parser) createSequence(pos ast.Pos, persistence ast.Persistence) ast.Statement {
	s := &ast.CreateSequence{Pos: pos, Persistence: persistence}
	p.expect(kwSequence)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.objectName()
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
	pos := p.pos()
	option := func(name string, v ast.Expr) (ast.Option, bool) {
		return ast.Option{Pos: pos, Name: name, Value: v}, true
	}
	switch {
	case p.accept(kwAs):
		return option("as", &ast.String{Pos: p.pos(), Value: p.simpleTypeName().SQL(ast.ValueSQL)})
	case p.accept(kwIncrement):
		p.accept(kwBy)
		return option("increment", p.number())
	case p.accept(kwMinvalue):
		return option("minvalue", p.number())
	case p.accept(kwMaxvalue):
		return option("maxvalue", p.number())
	case p.accept2(kwNo, kwMinvalue):
		return option("minvalue", nil)
	case p.accept2(kwNo, kwMaxvalue):
		return option("maxvalue", nil)
	case p.accept(kwStart):
		p.accept(kwWith)
		return option("start", p.number())
	case p.accept(kwRestart):
		if k := p.peekAt(0).kind; p.accept(kwWith) || k == tInteger || k == tOp {
			return option("restart", p.number())
		}
		return option("restart", nil)
	case p.accept(kwCache):
		return option("cache", p.number())
	case p.accept(kwCycle):
		return option("cycle", &ast.Bool{Pos: pos, Value: true})
	case p.accept2(kwNo, kwCycle):
		return option("cycle", &ast.Bool{Pos: pos})
	case p.accept2(kwOwned, kwBy):
		row := &ast.Row{Pos: p.pos()}
		if p.accept(kwNone) {
			row.Elems = append(row.Elems, &ast.String{Pos: row.Pos, Value: "none"})
			return option("owned_by", row)
		}
		for {
			n := p.label()
			row.Elems = append(row.Elems, &ast.String{Pos: n.Pos, Value: n.Text})
			if !p.acceptPunct('.') {
				return option("owned_by", row)
			}
		}
	case p.accept2(kwSequence, kwName):
		n := p.objectName()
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
	p.expect(kwDatabase)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.colID().Text
	p.accept(kwWith)
	s.Options = p.databaseOptions()
	if p.isAsOf() {
		s.AsOf = p.asOf()
	}
	return s
}

// databaseOptions parses name [=] value ... of CREATE and ALTER DATABASE.
func (p *parser) databaseOptions() []ast.Option {
	var opts []ast.Option
	for {
		o := ast.Option{Pos: p.pos()}
		switch {
		case p.accept2(kwConnection, kwLimit):
			o.Name = "connection_limit"
		case p.peek().kind == tIdent && (p.peek().kw == noKeyword || p.is(kwEncoding) || p.is(kwLocation) ||
			p.is(kwOwner) || p.is(kwTablespace) || p.is(kwTemplate)):
			o.Name = p.peek().text
			p.i++
		default:
			return opts
		}
		p.acceptOp("=")
		if !p.accept(kwDefault) {
			o.Value = p.settingValue()
		}
		opts = append(opts, o)
	}
}

func (p *parser) createSchema(pos ast.Pos) ast.Statement {
	s := &ast.CreateSchema{Pos: pos}
	p.expect(kwSchema)
	s.IfNotExists = p.ifNotExists()
	if !p.is(kwAuthorization) {
		s.Name = p.colID().Text
	}
	if p.accept(kwAuthorization) {
		s.Authorization = p.roleSpec()
	} else if s.Name == "" {
		p.fail()
	}
	for !p.atEnd() {
		switch p.peek().kw {
		case kwCreate:
		case kwGrant:
			s.Elements = append(s.Elements, p.grantOrRevoke())
			continue
		default:
			p.fail()
		}
		at := p.pos()
		e := p.create()
		switch e.(type) {
		case *ast.CreateTable, *ast.CreateIndex, *ast.CreateSequence, *ast.CreateView, *ast.CreateTrigger:
		default:
			p.errorAt(at, sqlstate.SyntaxError, "syntax error at or near \"CREATE\"")
		}
		s.Elements = append(s.Elements, e)
	}
	if s.IfNotExists && s.Elements != nil {
		p.errorAt(pos, sqlstate.FeatureNotSupported, "CREATE SCHEMA IF NOT EXISTS cannot include schema elements")
	}
	return s
}

func (p *parser) createType(pos ast.Pos) ast.Statement {
	p.expect(kwType)
	name := p.objectName()
	if !p.accept(kwAs) {
		s := &ast.CreateBaseType{Pos: pos, Name: name}
		if p.isPunct('(') {
			s.Options = p.definition()
		}
		return s
	}
	switch {
	case p.accept(kwEnum):
		s := &ast.CreateEnum{Pos: pos, Name: name}
		if !p.acceptEmptyList() {
			s.Labels = parenList(p, func() *ast.String { return &ast.String{Pos: p.pos(), Value: p.stringConst()} })
		}
		return s
	case p.accept(kwRange):
		return p.createRange(pos, name)
	}
	s := &ast.CreateComposite{Pos: pos, Name: name}
	if !p.acceptEmptyList() {
		s.Columns = p.columnTypes()
	}
	return s
}

func (p *parser) createDomain(pos ast.Pos) ast.Statement {
	s := &ast.CreateDomain{Pos: pos}
	p.expect(kwDomain)
	s.Name = p.objectName()
	p.accept(kwAs)
	s.Type = p.typeName()
	s.Constraints = p.columnConstraints(&s.Collation, true)
	return s
}

func (p *parser) createExtension(pos ast.Pos) ast.Statement {
	s := &ast.CreateExtension{Pos: pos}
	p.expect(kwExtension)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.colID().Text
	p.accept(kwWith)
	for {
		at := p.pos()
		switch {
		case p.accept(kwSchema):
			s.Options = append(s.Options, textOption(at, "schema", p.colID().Text))
		case p.accept(kwVersion):
			s.Options = append(s.Options, ast.Option{Pos: at, Name: "version", Value: p.settingValue()})
		case p.accept(kwCascade):
			s.Options = append(s.Options, ast.Option{Pos: at, Name: "cascade"})
		default:
			return s
		}
	}
}

// createLanguage parses CREATE LANGUAGE name, which PostgreSQL treats as CREATE EXTENSION.
func (p *parser) createLanguage(pos ast.Pos, replace bool) ast.Statement {
	p.accept(kwTrusted)
	p.accept(kwProcedural)
	p.expect(kwLanguage)
	s := &ast.CreateExtension{Pos: pos, IfNotExists: replace, Name: p.colID().Text}
	if p.is(kwHandler) {
		p.unsupported(pos, "CREATE LANGUAGE with a handler")
	}
	return s
}

func (p *parser) createCollation(pos ast.Pos) ast.Statement {
	s := &ast.CreateCollation{Pos: pos}
	p.expect(kwCollation)
	s.IfNotExists = p.ifNotExists()
	s.Name = p.objectName()
	if p.accept(kwFrom) {
		s.From = p.objectName()
	} else {
		s.Options = p.relOptions()
	}
	return s
}

func (p *parser) createStatistics(pos ast.Pos) ast.Statement {
	s := &ast.CreateStatistics{Pos: pos}
	p.expect(kwStatistics)
	s.IfNotExists = p.ifNotExists()
	if s.IfNotExists || !p.is(kwOn) && !p.isPunct('(') {
		s.Name = p.objectName()
	}
	s.Kinds = p.optionalNameList()
	p.expect(kwOn)
	s.Exprs = commaList(p, p.indexedValue)
	p.expect(kwFrom)
	for more := true; more; more = p.acceptPunct(',') {
		ref := p.relation()
		p.alias(&ref.Alias)
		s.From = append(s.From, ref)
	}
	return s
}

func (p *parser) createFunction(pos ast.Pos, replace bool) ast.Statement {
	s := &ast.CreateFunction{Pos: pos, OrReplace: replace}
	s.Procedure = p.either(kwProcedure, kwFunction)
	s.Name = p.functionName()
	s.Args = p.funcArgs(true)
	if !s.Procedure && p.accept(kwReturns) {
		if p.accept(kwTable) {
			columns := parenList(p, func() ast.FuncArg {
				return ast.FuncArg{Pos: p.pos(), Mode: ast.ArgTable, Name: p.paramName(), Type: p.typeName()}
			})
			s.Args = append(s.Args, columns...)
		} else {
			s.Returns = p.typeName()
		}
	}
	for p.functionOption(s) {
	}
	switch {
	case p.accept(kwReturn):
		s.Return = p.expr()
	case p.accept2(kwBegin, kwAtomic):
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
		start := p.i
		for ; depth > 0 || !p.is(kwEnd) && !p.isPunct(';'); p.i++ {
			switch {
			case p.atEnd():
				p.fail()
			case p.is(kwCase):
				depth++
			case p.is(kwEnd):
				depth--
			}
		}
		if p.i > start {
			if p.toks[start].kw == kwReturn {
				var e ast.Expr
				p.again(p.toks[start].end, func(q *parser) { e = q.expr() })
				body = append(body, &ast.Select{Pos: ast.Pos(p.toks[start].pos), Body: &ast.SelectCore{Targets: []*ast.Target{{Pos: e.Position(), Expr: e}}}})
			} else {
				body = append(body, p.apart(start))
			}
		}
		if p.accept(kwEnd) {
			return body
		}
		p.i++ // the semicolon
	}
}

// apart parses the tokens from start up to the current one as a separate statement. The current token is a semicolon or a
// bracket.
func (p *parser) apart(start int) (st ast.Statement) {
	p.again(p.toks[start].pos, func(q *parser) { st = asSchemaChange(q.statement()) })
	return st
}

// nestingMax is the maximum nesting of parser.again. No valid statement has more than one level.
const nestingMax = 3

// again passes the text from an offset up to the current token to another parser. parse must read all of it.
func (p *parser) again(from int32, parse func(q *parser)) {
	if p.nesting == nestingMax {
		p.bail(sqlstate.New(sqlstate.StatementTooComplex, "statements are nested too deeply").At(int(from)))
	}
	err := func() (err error) {
		q := parsers.Get().(*parser)
		defer q.finish(&err)
		q.begin(p.src[:p.toks[p.i-1].end])
		q.scan.pos, q.nesting, q.interrupted = int(from), p.nesting+1, p.interrupted
		q.scanStatement()
		parse(q)
		q.expectEnd()
		return nil
	}()
	if err != nil {
		p.bail(sqlstate.From(err))
	}
	p.step(1)
}

// paramName parses the name of a parameter (type_function_name).
func (p *parser) paramName() string { return p.name(typeFuncName).Text }

// functionOption parses one clause of CREATE FUNCTION. It returns false if there is none.
func (p *parser) functionOption(s *ast.CreateFunction) bool {
	pos := p.pos()
	add := func(name, v string) bool {
		s.Options = append(s.Options, textOption(pos, name, v))
		return true
	}
	switch {
	case p.accept(kwLanguage):
		return add("language", p.wordOrString())
	case p.accept(kwAs):
		s.Body, s.BodyPos = p.codeConst()
		if p.acceptPunct(',') {
			return add("link_symbol", p.stringConst())
		}
		return true
	case p.is(kwImmutable), p.is(kwStable), p.is(kwVolatile):
		return add("volatility", p.label().Text)
	case p.accept(kwStrict):
		return add("strict", "true")
	case p.accept2(kwReturns, kwNull):
		p.expect(kwOn, kwNull, kwInput)
		return add("strict", "true")
	case p.accept(kwCalled):
		p.expect(kwOn, kwNull, kwInput)
		return add("strict", "false")
	case p.is(kwExternal) || p.is(kwSecurity):
		p.accept(kwExternal)
		p.expect(kwSecurity)
		return add("security", p.oneOf(kwDefiner, kwInvoker))
	case p.accept(kwLeakproof):
		return add("leakproof", "true")
	case p.accept2(kwNot, kwLeakproof):
		return add("leakproof", "false")
	case p.accept(kwWindow):
		return add("window", "true")
	case p.accept(kwParallel):
		return add("parallel", p.colID().Text)
	case p.is(kwCost), p.is(kwRows):
		s.Options = append(s.Options, ast.Option{Pos: pos, Name: p.label().Text, Value: p.number()})
		return true
	case p.accept(kwSupport):
		return add("support", p.objectName().Name)
	case p.is(kwSet), p.is(kwReset):
		set := &ast.AlterSetting{Pos: pos}
		p.settingClause(set)
		s.Settings = append(s.Settings, set)
		return true
	}
	return false
}

// funcArgs parses a parameter list in parentheses.
func (p *parser) funcArgs(defaults bool) []ast.FuncArg {
	if p.acceptEmptyList() {
		return nil
	}
	return parenList(p, func() ast.FuncArg { return p.funcArg(defaults) })
}

func (p *parser) funcArg(defaults bool) ast.FuncArg {
	a := ast.FuncArg{Pos: p.pos()}
	mode := func() bool {
		switch {
		case p.accept(kwIn):
			a.Mode = ast.ArgIn
			if p.accept(kwOut) {
				a.Mode = ast.ArgInOut
			}
		case p.accept(kwOut):
			a.Mode = ast.ArgOut
		case p.accept(kwInout):
			a.Mode = ast.ArgInOut
		case p.accept(kwVariadic):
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
	a.Type = p.typeName()
	if defaults && (p.accept(kwDefault) || p.acceptOp("=")) {
		a.Default = p.expr()
	}
	return a
}

// isParamName reports whether the next name is that of a parameter rather than its type. This is the case if a type follows.
func (p *parser) isParamName() bool {
	t := p.peek()
	if !isName(t, typeFuncName) {
		return false
	}
	next := p.peekAt(1)
	if t.kw == kwDouble && next.kw == kwPrecision {
		return false
	}
	switch next.kw {
	case kwDefault, kwVarying, kwWith, kwWithout, kwArray, kwOrder:
		return false
	case kwIn, kwOut, kwInout, kwVariadic, kwSetof:
		return true
	}
	return next.kind == tQuoted || next.kind == tIdent
}

// codeConst parses a string that contains code. It also returns the position of the code in the text, or NoPos if the string has
// escapes.
func (p *parser) codeConst() (string, ast.Pos) {
	t := p.peek()
	text := p.stringConst()
	if i := strings.Index(p.src[t.pos:t.end], text); i >= 0 {
		return text, ast.Pos(int(t.pos) + i)
	}
	return text, ast.NoPos
}

// createRange parses the text after CREATE TYPE name AS RANGE.
func (p *parser) createRange(pos ast.Pos, name ast.ObjectName) ast.Statement {
	s := &ast.CreateRange{Pos: pos, Name: name}
	p.expectPunct('(')
	for more := true; more; more = p.acceptPunct(',') {
		o := ast.Option{Pos: p.pos(), Name: p.label().Text}
		p.expectOp("=")
		switch o.Name {
		case "subtype":
			s.Subtype = p.typeName()
		case "subtype_diff":
			s.Diff = p.definedFunction()
		case "multirange_type_name":
			s.Multirange = p.objectName()
		case "collation":
			if p.peek().kind == tString {
				s.Collation = ast.ObjectName{Pos: p.pos(), Name: p.stringConst()}
			} else {
				s.Collation = p.objectName()
			}
		default:
			o.Value = p.defArg()
			s.Options = append(s.Options, o)
		}
	}
	p.expectPunct(')')
	return s
}
