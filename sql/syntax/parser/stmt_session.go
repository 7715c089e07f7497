package parser

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) set() ast.Statement {
	pos := p.pos()
	p.expect(kwSet)
	switch {
	case p.accept(kwConstraints):
		s := &ast.SetConstraints{Pos: pos}
		if !p.accept(kwAll) {
			s.Names = p.objectNames()
		}
		s.Deferred = p.either(kwDeferred, kwImmediate)
		return s
	case p.accept2(kwSession, kwCharacteristics):
		p.expect(kwAs, kwTransaction)
		return &ast.SetTransaction{Pos: pos, Session: true, Modes: p.transactionModes(false)}
	}
	local := !p.isAssigned() && p.accept(kwLocal)
	if !local && !p.isAssigned() && p.peekAt(1).kw != kwAuthorization {
		p.accept(kwSession)
	}
	if p.is(kwTransaction) {
		return p.setTransaction(pos)
	}
	s := p.setVariable()
	s.Pos, s.Local = pos, local
	return s
}

// isAssigned reports whether the next word is the name of a variable rather than a keyword of SET. It is a name if =, TO or
// another part of the name follows.
func (p *parser) isAssigned() bool {
	t := p.peekAt(1)
	return t.kind == tOp || t.kind == '.' || t.kw == kwTo
}

func (p *parser) setTransaction(pos ast.Pos) ast.Statement {
	p.expect(kwTransaction)
	if p.accept(kwSnapshot) {
		return &ast.SetTransaction{Pos: pos, Snapshot: p.stringConst()}
	}
	return &ast.SetTransaction{Pos: pos, Modes: p.transactionModes(false)}
}

// setVariable parses the text after SET [SESSION | LOCAL], also in ALTER ROLE and CREATE FUNCTION.
func (p *parser) setVariable() *ast.Set {
	pos := p.pos()
	s := &ast.Set{Pos: pos}
	text := func(v string) []ast.Expr { return []ast.Expr{&ast.String{Pos: pos, Value: v}} }
	switch {
	case p.accept2(kwTime, kwZone):
		s.Name = "timezone"
		p.zoneValue(s)
		return s
	case !p.isAssigned() && p.accept(kwNames):
		s.Name = "client_encoding"
		switch {
		case p.accept(kwDefault), p.atEnd():
			s.Default = true
		default:
			s.Values = text(p.stringConst())
		}
		return s
	case !p.isAssigned() && p.accept(kwRole):
		s.Name = "role"
		if p.accept(kwNone) {
			s.Values = text("none")
		} else {
			s.Values = text(p.wordOrString())
		}
		return s
	case p.accept2(kwSession, kwAuthorization):
		s.Name = "session_authorization"
		if p.accept(kwDefault) {
			s.Default = true
		} else {
			s.Values = text(p.wordOrString())
		}
		return s
	case p.is(kwSchema) && p.peekAt(1).kind == tString:
		p.i++
		s.Name = "search_path"
		s.Values = text(p.stringConst())
		return s
	case p.is(kwCatalog) && p.peekAt(1).kind == tString:
		p.unsupported(pos, "SET CATALOG")
	case p.accept2(kwXml, kwOption):
		s.Name = "xmloption"
		s.Values = text(p.oneOf(kwDocument, kwContent))
		return s
	}
	s.Name = p.variableName()
	if p.accept2(kwFrom, kwCurrent) {
		s.FromCurrent = true
		return s
	}
	if !p.acceptOp("=") {
		p.expect(kwTo)
	}
	if p.accept(kwDefault) {
		s.Default = true
		return s
	}
	if s.Name == "timezone" && p.is(kwInterval) {
		p.zoneValue(s)
		return s
	}
	s.Values = commaList(p, p.settingValue)
	return s
}

// settingValue parses a value of SET: a string, a word or a number.
func (p *parser) settingValue() ast.Expr {
	t := p.peek()
	switch {
	case t.kind == tInteger, t.kind == tFloat, t.kind == tOp:
		return p.number()
	case t.kind == tString, t.kw == kwTrue, t.kw == kwFalse, t.kw == kwOn:
		return p.asString()
	}
	n := p.nonReserved()
	return &ast.String{Pos: n.Pos, Value: n.Text}
}

func (p *parser) zoneValue(s *ast.Set) {
	t := p.peek()
	switch {
	case p.accept(kwDefault), p.accept(kwLocal):
		s.Default = true
	case t.kw == kwInterval:
		s.Values = []ast.Expr{p.expr()}
		if c, ok := s.Values[0].(*ast.Cast); !ok || !c.Literal {
			p.failAt(p.i - 1)
		}
	case t.kind == tString || t.kind == tInteger || t.kind == tFloat || t.kind == tOp:
		s.Values = []ast.Expr{p.settingValue()}
	default:
		if t.kind != tIdent && t.kind != tQuoted || t.kw != noKeyword {
			p.fail()
		}
		s.Values = []ast.Expr{p.asString()}
	}
}

// variableName parses name or name.name.
func (p *parser) variableName() string {
	name := p.colID().Text
	for p.acceptPunct('.') {
		name += "." + p.colID().Text
	}
	return strings.ToLower(name)
}

func (p *parser) reset() ast.Statement {
	s := &ast.Reset{Pos: p.pos()}
	p.expect(kwReset)
	s.Name = p.resetTarget()
	return s
}

// resetTarget parses the variable after RESET or SHOW. It returns "" for ALL.
func (p *parser) resetTarget() string {
	switch {
	case p.accept(kwAll):
		return ""
	case p.accept2(kwTime, kwZone):
		return "timezone"
	case p.accept2(kwTransaction, kwIsolation):
		p.expect(kwLevel)
		return "transaction_isolation"
	case p.accept2(kwSession, kwAuthorization):
		return "session_authorization"
	}
	return p.variableName()
}

func (p *parser) show() ast.Statement {
	s := &ast.Show{Pos: p.pos(), Name: "all"}
	p.expect(kwShow)
	if !p.accept(kwAll) {
		s.Name = p.resetTarget()
	}
	return s
}

func (p *parser) discard() ast.Statement {
	s := &ast.Discard{Pos: p.pos()}
	p.expect(kwDiscard)
	s.What = "TEMP"
	if !p.accept(kwTemporary) {
		s.What = upper(p.oneOf(kwAll, kwPlans, kwSequences, kwTemp))
	}
	return s
}

func (p *parser) prepare() ast.Statement {
	pos := p.pos()
	p.expect(kwPrepare)
	if p.is(kwTransaction) && p.peekAt(1).kind == tString {
		p.i++
		return &ast.PrepareTransaction{Pos: pos, ID: p.stringConst()}
	}
	s := &ast.Prepare{Pos: pos, Name: p.colID().Text}
	if p.isPunct('(') {
		s.Types = parenList(p, p.typeName)
	}
	p.expect(kwAs)
	if !p.isPunct('(') && !slices.Contains([]keyword{kwSelect, kwValues, kwTable, kwWith, kwInsert, kwUpdate, kwDelete, kwMerge}, p.peek().kw) {
		p.fail()
	}
	from := p.peek().pos
	s.Query = p.statement()
	s.Text = p.src[from:p.toks[p.i-1].end]
	return s
}

func (p *parser) execute() *ast.Execute {
	s := &ast.Execute{Pos: p.pos()}
	p.expect(kwExecute)
	s.Name = p.colID().Text
	if p.isPunct('(') {
		s.Args = parenList(p, p.expr)
	}
	return s
}

func (p *parser) deallocate() ast.Statement {
	s := &ast.Deallocate{Pos: p.pos()}
	p.expect(kwDeallocate)
	if p.is(kwPrepare) && !p.peekAt(1).ends() {
		p.i++
	}
	if !p.accept(kwAll) {
		s.Name = p.colID().Text
	}
	return s
}

// ends reports whether t ends the statement.
func (t *token) ends() bool { return t.kind == tEOF || t.kind == ';' }

func (p *parser) notification() ast.Statement {
	pos := p.pos()
	switch {
	case p.accept(kwListen):
		return &ast.Listen{Pos: pos, Channel: p.colID().Text}
	case p.accept(kwUnlisten):
		if p.acceptOp("*") {
			return &ast.Unlisten{Pos: pos}
		}
		return &ast.Unlisten{Pos: pos, Channel: p.colID().Text}
	}
	p.expect(kwNotify)
	s := &ast.Notify{Pos: pos, Channel: p.colID().Text}
	if p.acceptPunct(',') {
		s.Payload = p.stringConst()
	}
	return s
}
