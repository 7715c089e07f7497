package parser

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// roleSpec parses a role by name or keyword.
func (p *parser) roleSpec() ast.RoleSpec {
	r := ast.RoleSpec{Pos: p.pos()}
	switch t := p.peek(); {
	case t.kw == kwCurrentUser, t.kw == kwCurrentRole, t.kw == kwSessionUser:
		r.Keyword = t.text
		p.i++
	case (t.kind == tIdent || t.kind == tQuoted) && t.text == "public":
		r.Keyword = "public"
		p.i++
	case t.kw == kwNone || t.kind == tQuoted && t.text == "none":
		p.errorAt(r.Pos, sqlstate.ReservedName, "role name \"%s\" is reserved", "none")
	default:
		r.Name = p.nonReserved().Text
	}
	return r
}

// roleName returns the name of a role that is created or renamed, for which no keyword may stand.
func (p *parser) roleName(r ast.RoleSpec) string {
	switch r.Keyword {
	case "":
	case "public":
		p.errorAt(r.Pos, sqlstate.ReservedName, "role name \"%s\" is reserved", r.Keyword)
	default:
		p.errorAt(r.Pos, sqlstate.ReservedName, "%s cannot be used as a role name here", upper(r.Keyword))
	}
	return r.Name
}

func (p *parser) roleList() []ast.RoleSpec {
	return commaList(p, p.roleSpec)
}

func (p *parser) createRole(pos ast.Pos) ast.Statement {
	s := &ast.CreateRole{Pos: pos, Keyword: upper(p.peek().text)}
	p.i++
	s.IfNotExists = p.ifNotExists()
	s.Name = p.roleSpec()
	p.roleName(s.Name)
	p.accept(kwWith)
	s.Options = p.roleOptions(true)
	return s
}

func (p *parser) roleOptions(create bool) []ast.Option {
	var opts []ast.Option
	for {
		o := ast.Option{Pos: p.pos()}
		t := p.peek()
		flag := func(name string, v bool) {
			p.i++
			o.Name, o.Value = name, &ast.Bool{Pos: o.Pos, Value: v}
		}
		roles := func(name string) {
			row := &ast.Row{Pos: p.pos()}
			for _, r := range p.roleList() {
				row.Elems = append(row.Elems, r.Expr())
			}
			o.Name, o.Value = name, row
		}
		switch {
		case t.kind == tIdent && t.kw == noKeyword:
			switch t.text {
			case "superuser", "createdb", "createrole", "login", "replication", "bypassrls":
				flag(t.text, true)
			case "nosuperuser", "nocreatedb", "nocreaterole", "nologin", "noreplication", "nobypassrls":
				flag(t.text[2:], false)
			case "noinherit":
				flag("inherit", false)
			default:
				p.errorAt(o.Pos, sqlstate.SyntaxError, "unrecognized role option \"%s\"", t.text)
			}
		case t.kw == kwInherit:
			flag("inherit", true)
		case t.kw == kwEncrypted || t.kw == kwPassword:
			p.accept(kwEncrypted)
			p.expect(kwPassword)
			o.Name = "password"
			if n := p.pos(); p.accept(kwNull) {
				o.Value = &ast.Null{Pos: n}
			} else {
				o.Value = &ast.String{Pos: n, Value: p.stringConst()}
			}
		case p.accept2(kwConnection, kwLimit):
			o.Name, o.Value = "connection_limit", p.number()
		case p.accept2(kwValid, kwUntil):
			o.Name, o.Value = "valid_until", &ast.String{Pos: p.pos(), Value: p.stringConst()}
		case create && t.kw == kwSysid:
			p.i++
			o.Name, o.Value = "sysid", p.number()
		case create && t.kw == kwAdmin:
			p.i++
			roles("admin")
		case t.kw == kwRole && create, t.kw == kwUser:
			p.i++
			roles("role")
		case create && t.kw == kwIn:
			p.i++
			p.either(kwRole, kwGroup)
			roles("in_role")
		default:
			return opts
		}
		opts = append(opts, o)
	}
}

func (p *parser) reassign() ast.Statement {
	s := &ast.ReassignOwned{Pos: p.pos()}
	p.expect(kwReassign, kwOwned, kwBy)
	s.From = p.roleList()
	p.expect(kwTo)
	s.To = p.roleSpec()
	return s
}

func (p *parser) grantOrRevoke() ast.Statement {
	pos := p.pos()
	revoke := p.either(kwRevoke, kwGrant)
	if revoke && !p.is(kwGrant) && p.peekAt(1).kw == kwOption {
		option := ast.Option{Pos: p.pos(), Name: p.colID().Text, Value: &ast.Bool{Pos: pos}}
		p.expect(kwOption, kwFor)
		return p.grantRole(p.privileges(pos, revoke), option)
	}
	s := p.privileges(pos, revoke)
	if !p.is(kwOn) {
		return p.grantRole(s)
	}
	p.i++
	s.On = p.grantTarget()
	p.grantees(s)
	return s
}

// privileges parses [GRANT OPTION FOR] and the list of privileges.
func (p *parser) privileges(pos ast.Pos, revoke bool) *ast.Grant {
	s := &ast.Grant{Pos: pos, Revoke: revoke}
	if revoke && p.accept2(kwGrant, kwOption) {
		p.expect(kwFor)
		s.GrantOption = true
	}
	if p.accept(kwAll) {
		p.accept(kwPrivileges)
		if p.isPunct('(') {
			s.Privileges = []ast.Privilege{{Pos: pos, Columns: p.nameList()}}
		}
		return s
	}
	for more := true; more; more = p.acceptPunct(',') {
		t := p.peek()
		pr := ast.Privilege{Pos: ast.Pos(t.pos), Name: t.text}
		switch t.kw {
		case kwSelect, kwReferences, kwCreate:
			p.i++
		case kwAlter:
			p.i++
			p.expect(kwSystem)
			pr.Name = "alter system"
		default:
			p.colID()
		}
		pr.Columns = p.optionalNameList()
		s.Privileges = append(s.Privileges, pr)
	}
	return s
}

// grantedKinds has the keywords other than TABLE that alone name a kind of object in GRANT.
var grantedKinds = []keyword{kwSequence, kwFunction, kwProcedure, kwRoutine, kwDatabase, kwDomain, kwLanguage, kwSchema, kwTablespace, kwType}

func (p *parser) grantTarget() ast.GrantTarget {
	var g ast.GrantTarget
	if p.accept(kwAll) {
		g.AllInSchema = true
		switch {
		case p.accept(kwTables):
		case p.accept(kwSequences):
			g.Kind = ast.ObjectSequence
		case p.accept(kwFunctions):
			g.Kind = ast.ObjectFunction
		case p.accept(kwProcedures):
			g.Kind = ast.ObjectProcedure
		default:
			p.expect(kwRoutines)
			g.Kind = ast.ObjectRoutine
		}
		p.expect(kwIn, kwSchema)
		g.Names = commaList(p, p.plainName)
		return g
	}
	switch k := p.peek().kw; {
	case p.accept(kwTable):
	case slices.Contains(grantedKinds, k):
		g.Kind = p.objectKind()
	case p.accept2(kwLarge, kwObject):
		g.Kind = ast.ObjectLargeObject
		for more := true; more; more = p.acceptPunct(',') {
			g.Names = append(g.Names, ast.ObjectName{Pos: p.pos(), Name: p.number().Text})
		}
		return g
	case k == kwParameter && p.peekAt(1).kw != kwTo && p.peekAt(1).kw != kwFrom && (p.peekAt(1).kind == tIdent || p.peekAt(1).kind == tQuoted):
		p.i++ // otherwise, a table has the name "parameter"
		g.Kind = ast.ObjectParameter
		g.Names = commaList(p, func() ast.ObjectName { return ast.ObjectName{Pos: p.pos(), Name: p.variableName()} })
		return g
	case p.accept(kwForeign):
		p.unsupported(p.tokPos(p.i-1), "GRANT ON FOREIGN DATA WRAPPER or SERVER")
	}
	for more := true; more; more = p.acceptPunct(',') {
		if isRoutine(g.Kind) {
			g.Names = append(g.Names, p.functionName())
			g.Args = append(g.Args, p.optFuncArgs())
		} else {
			g.Names = append(g.Names, p.objectName())
		}
	}
	return g
}

func isRoutine(k ast.ObjectKind) bool {
	switch k {
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		return true
	}
	return false
}

// optFuncArgs parses an optional argument list in parentheses.
func (p *parser) optFuncArgs() ast.FuncArgs {
	if !p.isPunct('(') {
		return ast.FuncArgs{}
	}
	if n := p.peekAt(1); n.kind == tOp && n.text == "*" { // (*) is the argument list of an aggregate
		p.i += 2
		p.expectPunct(')')
		return ast.FuncArgs{Given: true}
	}
	return ast.FuncArgs{Given: true, Args: p.funcArgs(false)}
}

// grantees parses TO or FROM and the clauses after it.
func (p *parser) grantees(s *ast.Grant) {
	if s.Revoke {
		p.expect(kwFrom)
	} else {
		p.expect(kwTo)
	}
	p.accept(kwGroup)
	s.Roles = p.roleList()
	if !s.Revoke && p.accept2(kwWith, kwGrant) {
		p.expect(kwOption)
		s.GrantOption = true
	}
	s.GrantedBy = p.grantedBy()
	if s.Revoke {
		s.Cascade = p.dropBehavior()
	}
}

func (p *parser) grantedBy() *ast.RoleSpec {
	if !p.accept2(kwGranted, kwBy) {
		return nil
	}
	return new(p.roleSpec())
}

// grantRole parses the rest of GRANT role TO role. The function privileges has already parsed the first list of roles.
func (p *parser) grantRole(g *ast.Grant, revoked ...ast.Option) ast.Statement {
	s := &ast.GrantRole{Pos: g.Pos, Revoke: g.Revoke, Options: revoked}
	if g.Privileges == nil || g.GrantOption {
		p.fail()
	}
	for _, pr := range g.Privileges {
		if pr.Columns != nil {
			p.fail()
		}
		s.Granted = append(s.Granted, ast.Name{Pos: pr.Pos, Text: pr.Name})
	}
	if s.Revoke {
		p.expect(kwFrom)
	} else {
		p.expect(kwTo)
	}
	s.Roles = p.roleList()
	if !s.Revoke && p.accept(kwWith) {
		s.Options = commaList(p, p.membershipOption)
	}
	s.GrantedBy = p.grantedBy()
	if s.Revoke {
		s.Cascade = p.dropBehavior()
	}
	return s
}

// membershipOption parses an option such as INHERIT FALSE. The word OPTION means TRUE.
func (p *parser) membershipOption() ast.Option {
	o := ast.Option{Pos: p.pos(), Name: p.label().Text}
	o.Value = &ast.Bool{Pos: p.pos(), Value: p.accept(kwOption) || p.either(kwTrue, kwFalse)}
	return o
}

// alterDefaultPrivileges parses the statement after the keyword ALTER.
func (p *parser) alterDefaultPrivileges(pos ast.Pos) ast.Statement {
	s := &ast.AlterDefaultPrivileges{Pos: pos}
	p.expect(kwDefault, kwPrivileges)
	for {
		switch {
		case p.accept2(kwIn, kwSchema):
			s.Schemas = append(s.Schemas, p.names()...)
		case p.accept2(kwFor, kwRole), p.accept2(kwFor, kwUser):
			s.ForRoles = append(s.ForRoles, p.roleList()...)
		default:
			at := p.pos()
			revoke := p.either(kwRevoke, kwGrant)
			s.Grant = p.privileges(at, revoke)
			p.expect(kwOn)
			switch {
			case p.accept(kwTables):
			case p.accept(kwSequences):
				s.Grant.On.Kind = ast.ObjectSequence
			case p.accept(kwFunctions), p.accept(kwRoutines):
				s.Grant.On.Kind = ast.ObjectFunction
			case p.accept(kwTypes):
				s.Grant.On.Kind = ast.ObjectType
			case p.accept(kwLarge):
				p.expectWord("objects")
				s.Grant.On.Kind = ast.ObjectLargeObject
			default:
				p.expect(kwSchemas)
				s.Grant.On.Kind = ast.ObjectSchema
			}
			p.grantees(s.Grant)
			return s
		}
	}
}
