package parser

import (
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) alter() ast.Statement {
	pos := p.Pos()
	p.Expect(token.ALTER)
	switch t := p.Peek(); t.Keyword {
	case token.DEFAULT:
		return p.alterDefaultPrivileges(pos)
	case token.SYSTEM:
		p.Index++
		s := &ast.AlterSetting{Pos: pos, System: true}
		p.settingClause(s)
		return s
	case token.USER:
		if p.PeekAt(1).Keyword == token.MAPPING {
			p.Unsupported(pos, "ALTER USER MAPPING")
		}
	}
	kind := p.objectKind()
	switch kind {
	case ast.ObjectTable, ast.ObjectIndex, ast.ObjectView, ast.ObjectMaterializedView, ast.ObjectForeignTable, ast.ObjectSequence:
		return p.alterRelation(pos, kind)
	case ast.ObjectRole:
		return p.alterRole(pos)
	case ast.ObjectDatabase:
		return p.alterDatabase(pos)
	case ast.ObjectType:
		return p.alterType(pos)
	case ast.ObjectDomain:
		return p.alterDomain(pos)
	case ast.ObjectPolicy:
		return p.alterPolicy(pos)
	case ast.ObjectSubscription:
		return p.alterSubscription(pos)
	case ast.ObjectPublication:
		return p.alterPublication(pos)
	case ast.ObjectOperator:
		return p.alterOperator(pos)
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		return p.alterOperatorGroup(pos, kind)
	case ast.ObjectEventTrigger:
		return p.alterEventTrigger(pos)
	case ast.ObjectTrigger, ast.ObjectRule:
		name := p.g.ColID().Text
		p.Expect(token.ON)
		table := p.g.ObjectName()
		p.Expect(token.RENAME, token.TO)
		return &ast.Rename{Pos: pos, Kind: kind, Object: table, Old: name, New: p.g.ColID().Text}
	case ast.ObjectLargeObject:
		object := ast.ObjectName{Pos: p.Pos(), Name: p.g.Number().Text}
		p.Expect(token.OWNER, token.TO)
		return &ast.AlterOwner{Pos: pos, Kind: kind, Object: object, Owner: p.roleSpec()}
	case ast.ObjectSchema, ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate,
		ast.ObjectCollation, ast.ObjectStatistics, ast.ObjectExtension,
		ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
	default:
		p.Unsupported(pos, "ALTER %s", kind)
	}
	var name ast.ObjectName
	var args ast.FuncArgs
	ifExists := kind == ast.ObjectStatistics && p.Accept2(token.IF, token.EXISTS)
	if isRoutine(kind) {
		name = p.g.FunctionName()
		args = p.routineArgs(kind)
	} else {
		name = p.g.ObjectName()
	}
	if ifExists || kind == ast.ObjectStatistics && p.Is(token.SET) && !p.isMoveOrOwn() {
		return p.alterStatistics(pos, name, ifExists)
	}
	if p.Accept2(token.RENAME, token.TO) {
		return &ast.Rename{Pos: pos, Kind: kind, Object: name, Args: args.Args, HasArgs: args.Given, New: p.g.ColID().Text}
	}
	if p.isMoveOrOwn() {
		return p.moveOrOwn(pos, kind, name, args)
	}
	if kind == ast.ObjectCollation && p.Accept2(token.REFRESH, token.VERSION) {
		return &ast.AlterCollation{Pos: pos, Name: name}
	}
	if kind == ast.ObjectExtension && name.Schema == "" && p.Accept(token.UPDATE) {
		return p.updateExtension(pos, name.Name)
	}
	if kind == ast.ObjectExtension && name.Schema == "" && (p.Is(token.ADD) || p.Is(token.DROP)) {
		return p.extensionMember(pos, name.Name)
	}
	if s := p.alterTextSearch(pos, kind, name); s != nil {
		return s
	}
	if isRoutine(kind) && kind != ast.ObjectAggregate {
		var f ast.CreateFunction
		for !p.Is(token.AS) && !p.Is(token.LANGUAGE) && p.functionOption(&f) {
		}
		if len(f.Options)+len(f.Settings) > 0 {
			p.Accept(token.RESTRICT)
			return &ast.AlterFunction{Pos: pos, Kind: kind, Name: name, Args: args, Options: f.Options, Settings: f.Settings}
		}
	}
	if token.IsName(p.Peek(), token.ColumnName, token.TypeFuncName) || p.Peek().Kind == token.Ident {
		p.Unsupported(pos, "this form of ALTER %s", kind)
	}
	p.Fail()
	return nil
}

// alterStatistics parses the text after ALTER STATISTICS name.
func (p *parser) alterStatistics(pos ast.Pos, name ast.ObjectName, ifExists bool) ast.Statement {
	p.Expect(token.SET, token.STATISTICS)
	s := &ast.AlterStatistics{Pos: pos, Name: name, IfExists: ifExists, Target: &ast.Number{Text: "-1"}}
	if !p.Accept(token.DEFAULT) {
		s.Target = p.g.Number()
	}
	return s
}

// updateExtension parses the rest of ALTER EXTENSION name UPDATE.
func (p *parser) updateExtension(pos ast.Pos, name string) ast.Statement {
	s := &ast.UpdateExtension{Pos: pos, Name: name}
	switch {
	case !p.Accept(token.TO):
	case p.Peek().Kind == token.String:
		s.Version = new(p.g.StringConst())
	default:
		s.Version = new(p.g.ColID().Text)
	}
	return s
}

// extensionMember parses ADD or DROP and the object after ALTER EXTENSION name.
func (p *parser) extensionMember(pos ast.Pos, name string) ast.Statement {
	s := &ast.AlterExtensionMember{Pos: pos, Name: name, Add: p.Accept(token.ADD)}
	if !s.Add {
		p.Expect(token.DROP)
	}
	s.Object = &ast.Drop{Pos: p.Pos(), Kind: p.objectKind()}
	p.droppedName(s.Object)
	if isOperatorGroup(s.Object.Kind) {
		s.Object.Using = p.usingMethod()
	}
	return s
}

// renameOrOwn parses RENAME TO or OWNER TO for an object that is in no schema. It returns nil if neither is next.
func (p *parser) renameOrOwn(pos ast.Pos, kind ast.ObjectKind, name ast.Name) ast.Statement {
	object := ast.ObjectName{Pos: name.Pos, Name: name.Text}
	switch {
	case p.Accept2(token.RENAME, token.TO):
		return &ast.Rename{Pos: pos, Kind: kind, Object: object, New: p.g.ColID().Text}
	case p.Accept2(token.OWNER, token.TO):
		return &ast.AlterOwner{Pos: pos, Kind: kind, Object: object, Owner: p.roleSpec()}
	}
	return nil
}

func (p *parser) isMoveOrOwn() bool {
	return p.Is2(token.SET, token.SCHEMA) || p.Is2(token.OWNER, token.TO)
}

// moveOrOwn parses SET SCHEMA or OWNER TO.
func (p *parser) moveOrOwn(pos ast.Pos, kind ast.ObjectKind, name ast.ObjectName, args ast.FuncArgs) ast.Statement {
	if p.Accept2(token.SET, token.SCHEMA) {
		return &ast.AlterSchema{Pos: pos, Kind: kind, Object: name, Args: args.Args, HasArgs: args.Given, Schema: p.g.ColID().Text}
	}
	p.Expect(token.OWNER, token.TO)
	return &ast.AlterOwner{Pos: pos, Kind: kind, Object: name, Args: args.Args, HasArgs: args.Given, Owner: p.roleSpec()}
}

// alterRelation parses ALTER TABLE and similar statements after the kind of object.
func (p *parser) alterRelation(pos ast.Pos, kind ast.ObjectKind) ast.Statement {
	if p.Is2(token.ALL, token.IN) {
		p.Unsupported(pos, "ALTER %s ALL IN TABLESPACE", kind)
	}
	ifExists := p.ifExists()
	ref := p.g.Relation()
	switch {
	case p.Accept2(token.RENAME, token.TO):
		return &ast.Rename{Pos: pos, Kind: kind, Object: ref.Name, Only: ref.Only, IfExists: ifExists, New: p.g.ColID().Text}
	case p.Accept(token.RENAME):
		if kind == ast.ObjectIndex || kind == ast.ObjectSequence {
			p.Fail()
		}
		r := &ast.Rename{Pos: pos, Kind: ast.ObjectColumn, Of: kind, Object: ref.Name, Only: ref.Only, IfExists: ifExists}
		if p.Accept(token.CONSTRAINT) {
			r.Kind = ast.ObjectConstraint
		} else {
			p.Accept(token.COLUMN)
		}
		r.Old = p.g.ColID().Text
		p.Expect(token.TO)
		r.New = p.g.ColID().Text
		return r
	case p.Accept2(token.SET, token.SCHEMA):
		return &ast.AlterSchema{Pos: pos, Kind: kind, Object: ref.Name, IfExists: ifExists, Schema: p.g.ColID().Text}
	case p.Is(token.DEPENDS) || p.Is2(token.NO, token.DEPENDS):
		p.Unsupported(pos, "ALTER %s DEPENDS ON EXTENSION", kind)
	}
	if kind == ast.ObjectSequence {
		switch p.Peek().Keyword {
		case token.OWNER, token.SET:
		default:
			s := &ast.AlterSequence{Pos: pos, Name: ref.Name, IfExists: ifExists, Options: p.sequenceOptions()}
			if s.Options == nil {
				p.Fail()
			}
			return s
		}
	}
	s := &ast.AlterTable{Pos: pos, Kind: kind, Name: ref.Name, Only: ref.Only, IfExists: ifExists}
	for {
		alone := p.Is(token.ATTACH) || p.Is(token.DETACH) // they cannot be combined with other actions
		if alone && len(s.Actions) > 0 {
			p.Fail()
		}
		if p.Is(token.OPTIONS) {
			p.Unsupported(p.Pos(), "ALTER TABLE ... OPTIONS")
		}
		s.Actions = append(s.Actions, p.alterAction(ast.AlterTableForms))
		if alone || !p.AcceptPunct(',') {
			return s
		}
	}
}

func (p *parser) alterRole(pos ast.Pos) ast.Statement {
	group := p.Tokens[p.Index-1].Keyword == token.GROUP
	if p.Accept(token.ALL) {
		s := &ast.AlterSetting{Pos: pos, AllRoles: true}
		if p.Accept2(token.IN, token.DATABASE) {
			s.Database = p.g.ColID().Text
		}
		p.settingClause(s)
		return s
	}
	role := p.roleSpec()
	switch {
	case p.Accept2(token.RENAME, token.TO):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectRole, Object: ast.ObjectName{Pos: role.Pos, Name: p.roleName(role)}, New: p.roleName(p.roleSpec())}
	case group:
		s := &ast.AlterRole{Pos: pos, Name: role}
		switch {
		case p.Accept2(token.ADD, token.USER):
			s.Add = p.roleList()
		default:
			p.Expect(token.DROP, token.USER)
			s.Drop = p.roleList()
		}
		return s
	case p.Is(token.SET) || p.Is(token.RESET) || p.Is(token.IN):
		s := &ast.AlterSetting{Pos: pos, Role: &role}
		if p.Accept(token.IN) {
			p.Expect(token.DATABASE)
			s.Database = p.g.ColID().Text
		}
		p.settingClause(s)
		return s
	}
	p.Accept(token.WITH)
	return &ast.AlterRole{Pos: pos, Name: role, Options: p.roleOptions(false)}
}

// settingClause parses SET variable or RESET variable.
func (p *parser) settingClause(s *ast.AlterSetting) {
	pos := p.Pos()
	if p.Accept(token.SET) {
		s.Set = p.setVariable()
		s.Set.Pos = pos
		return
	}
	p.Expect(token.RESET)
	s.Reset = &ast.Reset{Pos: pos, Name: p.resetTarget()}
}

func (p *parser) alterDatabase(pos ast.Pos) ast.Statement {
	name := p.g.ColID()
	if s := p.renameOrOwn(pos, ast.ObjectDatabase, name); s != nil {
		return s
	}
	switch {
	case p.Accept2(token.REFRESH, token.COLLATION):
		p.Expect(token.VERSION)
		return &ast.AlterDatabase{Pos: pos, Name: name.Text, RefreshCollation: true}
	case p.Is2(token.SET, token.TABLESPACE):
		p.Unsupported(pos, "ALTER DATABASE ... SET TABLESPACE")
	case p.Is(token.SET) || p.Is(token.RESET):
		s := &ast.AlterSetting{Pos: pos, Database: name.Text}
		p.settingClause(s)
		return s
	}
	p.Accept(token.WITH)
	s := &ast.AlterDatabase{Pos: pos, Name: name.Text, Options: p.databaseOptions()}
	if s.Options == nil {
		p.Fail()
	}
	return s
}

func (p *parser) alterType(pos ast.Pos) ast.Statement {
	name := p.g.ObjectName()
	switch {
	case p.Accept2(token.ADD, token.VALUE):
		s := &ast.AlterEnum{Pos: pos, Name: name, IfNotExists: p.ifNotExists(), New: p.g.StringConst()}
		if p.Accept(token.BEFORE) {
			s.Before, s.Neighbour = true, p.g.StringConst()
		} else if p.Accept(token.AFTER) {
			s.Neighbour = p.g.StringConst()
		}
		return s
	case p.Accept2(token.RENAME, token.VALUE):
		s := &ast.AlterEnum{Pos: pos, Name: name, Old: p.g.StringConst()}
		p.Expect(token.TO)
		s.New = p.g.StringConst()
		return s
	case p.Accept2(token.RENAME, token.TO):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectType, Object: name, New: p.g.ColID().Text}
	case p.Accept2(token.RENAME, token.ATTRIBUTE):
		s := &ast.Rename{Pos: pos, Kind: ast.ObjectColumn, Of: ast.ObjectType, Object: name, Old: p.g.ColID().Text}
		p.Expect(token.TO)
		s.New = p.g.ColID().Text
		s.Cascade = p.dropBehavior()
		return s
	case p.isMoveOrOwn():
		return p.moveOrOwn(pos, ast.ObjectType, name, ast.FuncArgs{})
	case p.Is(token.SET):
		p.Unsupported(pos, "ALTER TYPE of a base type")
	}
	actions := token.CommaList(p.Cursor, func() *ast.AlterAction { return p.alterAction(ast.AlterTypeForms) })
	return &ast.AlterComposite{Pos: pos, Name: name, Actions: actions}
}

func (p *parser) alterDomain(pos ast.Pos) ast.Statement {
	name := p.g.ObjectName()
	switch {
	case p.Accept2(token.RENAME, token.TO):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectDomain, Object: name, New: p.g.ColID().Text}
	case p.Accept2(token.RENAME, token.CONSTRAINT):
		r := &ast.Rename{Pos: pos, Kind: ast.ObjectDomainConstraint, Of: ast.ObjectDomain, Object: name, Old: p.g.ColID().Text}
		p.Expect(token.TO)
		r.New = p.g.ColID().Text
		return r
	case p.isMoveOrOwn():
		return p.moveOrOwn(pos, ast.ObjectDomain, name, ast.FuncArgs{})
	}
	return &ast.AlterDomain{Pos: pos, Name: name, Action: p.alterAction(ast.AlterDomainForms)}
}
