package parser

import (
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// roleSpec parses a role by name or keyword.
func (p *parser) roleSpec() ast.RoleSpec {
	r := ast.RoleSpec{Pos: p.Pos()}
	switch t := p.Peek(); {
	case t.Keyword == token.CURRENT_USER, t.Keyword == token.CURRENT_ROLE, t.Keyword == token.SESSION_USER:
		r.Keyword = t.Text
		p.Index++
	case (t.Kind == token.Ident || t.Kind == token.Quoted) && t.Text == "public":
		r.Keyword = "public"
		p.Index++
	case t.Keyword == token.NONE || t.Kind == token.Quoted && t.Text == "none":
		p.ErrorAt(r.Pos, sqlstate.ReservedName, "role name \"%s\" is reserved", "none")
	default:
		r.Name = p.g.NonReserved().Text
	}
	return r
}

// roleName returns the name of a role that is created or renamed, for which no keyword may stand.
func (p *parser) roleName(r ast.RoleSpec) string {
	switch r.Keyword {
	case "":
	case "public":
		p.ErrorAt(r.Pos, sqlstate.ReservedName, "role name \"%s\" is reserved", r.Keyword)
	default:
		p.ErrorAt(r.Pos, sqlstate.ReservedName, "%s cannot be used as a role name here", strings.ToUpper(r.Keyword))
	}
	return r.Name
}

func (p *parser) roleList() []ast.RoleSpec {
	return token.CommaList(p.Cursor, p.roleSpec)
}

func (p *parser) createRole(pos ast.Pos) ast.Statement {
	s := &ast.CreateRole{Pos: pos, Keyword: strings.ToUpper(p.Peek().Text)}
	p.Index++
	s.IfNotExists = p.ifNotExists()
	s.Name = p.roleSpec()
	p.roleName(s.Name)
	p.Accept(token.WITH)
	s.Options = p.roleOptions(true)
	return s
}

func (p *parser) roleOptions(create bool) []ast.Option {
	var opts []ast.Option
	for {
		o := ast.Option{Pos: p.Pos()}
		t := p.Peek()
		flag := func(name string, v bool) {
			p.Index++
			o.Name, o.Value = name, &ast.Bool{Pos: o.Pos, Value: v}
		}
		roles := func(name string) {
			row := &ast.Row{Pos: p.Pos()}
			for _, r := range p.roleList() {
				row.Elems = append(row.Elems, r.Expr())
			}
			o.Name, o.Value = name, row
		}
		switch {
		case t.Kind == token.Ident && t.Keyword == token.NoKeyword:
			switch t.Text {
			case "superuser", "createdb", "createrole", "login", "replication", "bypassrls":
				flag(t.Text, true)
			case "nosuperuser", "nocreatedb", "nocreaterole", "nologin", "noreplication", "nobypassrls":
				flag(t.Text[2:], false)
			case "noinherit":
				flag("inherit", false)
			default:
				p.ErrorAt(o.Pos, sqlstate.SyntaxError, "unrecognized role option \"%s\"", t.Text)
			}
		case t.Keyword == token.INHERIT:
			flag("inherit", true)
		case t.Keyword == token.ENCRYPTED || t.Keyword == token.PASSWORD:
			p.Accept(token.ENCRYPTED)
			p.Expect(token.PASSWORD)
			o.Name = "password"
			if n := p.Pos(); p.Accept(token.NULL) {
				o.Value = &ast.Null{Pos: n}
			} else {
				o.Value = &ast.String{Pos: n, Value: p.g.StringConst()}
			}
		case p.Accept2(token.CONNECTION, token.LIMIT):
			o.Name, o.Value = "connection_limit", p.g.Number()
		case p.Accept2(token.VALID, token.UNTIL):
			o.Name, o.Value = "valid_until", &ast.String{Pos: p.Pos(), Value: p.g.StringConst()}
		case create && t.Keyword == token.SYSID:
			p.Index++
			o.Name, o.Value = "sysid", p.g.Number()
		case create && t.Keyword == token.ADMIN:
			p.Index++
			roles("admin")
		case t.Keyword == token.ROLE && create, t.Keyword == token.USER:
			p.Index++
			roles("role")
		case create && t.Keyword == token.IN:
			p.Index++
			p.Either(token.ROLE, token.GROUP)
			roles("in_role")
		default:
			return opts
		}
		opts = append(opts, o)
	}
}

func (p *parser) reassign() ast.Statement {
	s := &ast.ReassignOwned{Pos: p.Pos()}
	p.Expect(token.REASSIGN, token.OWNED, token.BY)
	s.From = p.roleList()
	p.Expect(token.TO)
	s.To = p.roleSpec()
	return s
}

func (p *parser) grantOrRevoke() ast.Statement {
	pos := p.Pos()
	revoke := p.Either(token.REVOKE, token.GRANT)
	if revoke && !p.Is(token.GRANT) && p.PeekAt(1).Keyword == token.OPTION {
		option := ast.Option{Pos: p.Pos(), Name: p.g.ColID().Text, Value: &ast.Bool{Pos: pos}}
		p.Expect(token.OPTION, token.FOR)
		return p.grantRole(p.privileges(pos, revoke), option)
	}
	s := p.privileges(pos, revoke)
	if !p.Is(token.ON) {
		return p.grantRole(s)
	}
	p.Index++
	s.On = p.grantTarget()
	p.grantees(s)
	return s
}

// privileges parses [GRANT OPTION FOR] and the list of privileges.
func (p *parser) privileges(pos ast.Pos, revoke bool) *ast.Grant {
	s := &ast.Grant{Pos: pos, Revoke: revoke}
	if revoke && p.Accept2(token.GRANT, token.OPTION) {
		p.Expect(token.FOR)
		s.GrantOption = true
	}
	if p.Accept(token.ALL) {
		p.Accept(token.PRIVILEGES)
		if p.IsPunct('(') {
			s.Privileges = []ast.Privilege{{Pos: pos, Columns: p.g.NameList()}}
		}
		return s
	}
	for more := true; more; more = p.AcceptPunct(',') {
		t := p.Peek()
		pr := ast.Privilege{Pos: ast.Pos(t.Pos), Name: t.Text}
		switch t.Keyword {
		case token.SELECT, token.REFERENCES, token.CREATE:
			p.Index++
		case token.ALTER:
			p.Index++
			p.Expect(token.SYSTEM)
			pr.Name = "alter system"
		default:
			p.g.ColID()
		}
		pr.Columns = p.g.OptionalNameList()
		s.Privileges = append(s.Privileges, pr)
	}
	return s
}

// grantedKinds has the keywords other than TABLE that alone name a kind of object in GRANT.
var grantedKinds = []token.Keyword{token.SEQUENCE, token.FUNCTION, token.PROCEDURE, token.ROUTINE, token.DATABASE, token.DOMAIN, token.LANGUAGE, token.SCHEMA, token.TABLESPACE, token.TYPE}

func (p *parser) grantTarget() ast.GrantTarget {
	var g ast.GrantTarget
	if p.Accept(token.ALL) {
		g.AllInSchema = true
		switch {
		case p.Accept(token.TABLES):
		case p.Accept(token.SEQUENCES):
			g.Kind = ast.ObjectSequence
		case p.Accept(token.FUNCTIONS):
			g.Kind = ast.ObjectFunction
		case p.Accept(token.PROCEDURES):
			g.Kind = ast.ObjectProcedure
		default:
			p.Expect(token.ROUTINES)
			g.Kind = ast.ObjectRoutine
		}
		p.Expect(token.IN, token.SCHEMA)
		g.Names = token.CommaList(p.Cursor, p.g.PlainName)
		return g
	}
	switch k := p.Peek().Keyword; {
	case p.Accept(token.TABLE):
	case slices.Contains(grantedKinds, k):
		g.Kind = p.objectKind()
	case p.Accept2(token.LARGE, token.OBJECT):
		g.Kind = ast.ObjectLargeObject
		for more := true; more; more = p.AcceptPunct(',') {
			g.Names = append(g.Names, ast.ObjectName{Pos: p.Pos(), Name: p.g.Number().Text})
		}
		return g
	case k == token.PARAMETER && p.PeekAt(1).Keyword != token.TO && p.PeekAt(1).Keyword != token.FROM && (p.PeekAt(1).Kind == token.Ident || p.PeekAt(1).Kind == token.Quoted):
		p.Index++ // otherwise, a table has the name "parameter"
		g.Kind = ast.ObjectParameter
		g.Names = token.CommaList(p.Cursor, func() ast.ObjectName { return ast.ObjectName{Pos: p.Pos(), Name: p.variableName()} })
		return g
	case p.Accept(token.FOREIGN):
		p.Unsupported(p.TokPos(p.Index-1), "GRANT ON FOREIGN DATA WRAPPER or SERVER")
	}
	for more := true; more; more = p.AcceptPunct(',') {
		if isRoutine(g.Kind) {
			g.Names = append(g.Names, p.g.FunctionName())
			g.Args = append(g.Args, p.optFuncArgs())
		} else {
			g.Names = append(g.Names, p.g.ObjectName())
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
	if !p.IsPunct('(') {
		return ast.FuncArgs{}
	}
	if n := p.PeekAt(1); n.Kind == token.Op && n.Text == "*" { // (*) is the argument list of an aggregate
		p.Index += 2
		p.ExpectPunct(')')
		return ast.FuncArgs{Given: true}
	}
	return ast.FuncArgs{Given: true, Args: p.funcArgs(false)}
}

// grantees parses TO or FROM and the clauses after it.
func (p *parser) grantees(s *ast.Grant) {
	if s.Revoke {
		p.Expect(token.FROM)
	} else {
		p.Expect(token.TO)
	}
	p.Accept(token.GROUP)
	s.Roles = p.roleList()
	if !s.Revoke && p.Accept2(token.WITH, token.GRANT) {
		p.Expect(token.OPTION)
		s.GrantOption = true
	}
	s.GrantedBy = p.grantedBy()
	if s.Revoke {
		s.Cascade = p.dropBehavior()
	}
}

func (p *parser) grantedBy() *ast.RoleSpec {
	if !p.Accept2(token.GRANTED, token.BY) {
		return nil
	}
	return new(p.roleSpec())
}

// grantRole parses the rest of GRANT role TO role. The function privileges has already parsed the first list of roles.
func (p *parser) grantRole(g *ast.Grant, revoked ...ast.Option) ast.Statement {
	s := &ast.GrantRole{Pos: g.Pos, Revoke: g.Revoke, Options: revoked}
	if g.Privileges == nil || g.GrantOption {
		p.Fail()
	}
	for _, pr := range g.Privileges {
		if pr.Columns != nil {
			p.Fail()
		}
		s.Granted = append(s.Granted, ast.Name{Pos: pr.Pos, Text: pr.Name})
	}
	if s.Revoke {
		p.Expect(token.FROM)
	} else {
		p.Expect(token.TO)
	}
	s.Roles = p.roleList()
	if !s.Revoke && p.Accept(token.WITH) {
		s.Options = token.CommaList(p.Cursor, p.membershipOption)
	}
	s.GrantedBy = p.grantedBy()
	if s.Revoke {
		s.Cascade = p.dropBehavior()
	}
	return s
}

// membershipOption parses an option such as INHERIT FALSE. The word OPTION means TRUE.
func (p *parser) membershipOption() ast.Option {
	o := ast.Option{Pos: p.Pos(), Name: p.g.Label().Text}
	o.Value = &ast.Bool{Pos: p.Pos(), Value: p.Accept(token.OPTION) || p.Either(token.TRUE, token.FALSE)}
	return o
}

// alterDefaultPrivileges parses the statement after the keyword ALTER.
func (p *parser) alterDefaultPrivileges(pos ast.Pos) ast.Statement {
	s := &ast.AlterDefaultPrivileges{Pos: pos}
	p.Expect(token.DEFAULT, token.PRIVILEGES)
	for {
		switch {
		case p.Accept2(token.IN, token.SCHEMA):
			s.Schemas = append(s.Schemas, p.g.Names()...)
		case p.Accept2(token.FOR, token.ROLE), p.Accept2(token.FOR, token.USER):
			s.ForRoles = append(s.ForRoles, p.roleList()...)
		default:
			at := p.Pos()
			revoke := p.Either(token.REVOKE, token.GRANT)
			s.Grant = p.privileges(at, revoke)
			p.Expect(token.ON)
			switch {
			case p.Accept(token.TABLES):
			case p.Accept(token.SEQUENCES):
				s.Grant.On.Kind = ast.ObjectSequence
			case p.Accept(token.FUNCTIONS), p.Accept(token.ROUTINES):
				s.Grant.On.Kind = ast.ObjectFunction
			case p.Accept(token.TYPES):
				s.Grant.On.Kind = ast.ObjectType
			case p.Accept(token.LARGE):
				p.ExpectWord("objects")
				s.Grant.On.Kind = ast.ObjectLargeObject
			default:
				p.Expect(token.SCHEMAS)
				s.Grant.On.Kind = ast.ObjectSchema
			}
			p.grantees(s.Grant)
			return s
		}
	}
}
