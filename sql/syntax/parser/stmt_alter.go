package parser

import "github.com/spanlite/spanlite/sql/syntax/ast"

func (p *parser) alter() ast.Statement {
	pos := p.pos()
	p.expect(kwAlter)
	switch t := p.peek(); t.kw {
	case kwDefault:
		return p.alterDefaultPrivileges(pos)
	case kwSystem:
		p.i++
		s := &ast.AlterSetting{Pos: pos, System: true}
		p.settingClause(s)
		return s
	case kwUser:
		if p.peekAt(1).kw == kwMapping {
			p.unsupported(pos, "ALTER USER MAPPING")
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
		name := p.colID().Text
		p.expect(kwOn)
		table := p.objectName()
		p.expect(kwRename, kwTo)
		return &ast.Rename{Pos: pos, Kind: kind, Object: table, Old: name, New: p.colID().Text}
	case ast.ObjectLargeObject:
		object := ast.ObjectName{Pos: p.pos(), Name: p.number().Text}
		p.expect(kwOwner, kwTo)
		return &ast.AlterOwner{Pos: pos, Kind: kind, Object: object, Owner: p.roleSpec()}
	case ast.ObjectSchema, ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate,
		ast.ObjectCollation, ast.ObjectStatistics, ast.ObjectExtension,
		ast.ObjectTextSearchConfig, ast.ObjectTextSearchDict:
	default:
		p.unsupported(pos, "ALTER %s", kind)
	}
	var name ast.ObjectName
	var args ast.FuncArgs
	ifExists := kind == ast.ObjectStatistics && p.accept2(kwIf, kwExists)
	if isRoutine(kind) {
		name = p.functionName()
		args = p.routineArgs(kind)
	} else {
		name = p.objectName()
	}
	if ifExists || kind == ast.ObjectStatistics && p.is(kwSet) && !p.isMoveOrOwn() {
		return p.alterStatistics(pos, name, ifExists)
	}
	if p.accept2(kwRename, kwTo) {
		return &ast.Rename{Pos: pos, Kind: kind, Object: name, Args: args.Args, HasArgs: args.Given, New: p.colID().Text}
	}
	if p.isMoveOrOwn() {
		return p.moveOrOwn(pos, kind, name, args)
	}
	if kind == ast.ObjectCollation && p.accept2(kwRefresh, kwVersion) {
		return &ast.AlterCollation{Pos: pos, Name: name}
	}
	if kind == ast.ObjectExtension && name.Schema == "" && p.accept(kwUpdate) {
		return p.updateExtension(pos, name.Name)
	}
	if kind == ast.ObjectExtension && name.Schema == "" && (p.is(kwAdd) || p.is(kwDrop)) {
		return p.extensionMember(pos, name.Name)
	}
	if s := p.alterTextSearch(pos, kind, name); s != nil {
		return s
	}
	if isRoutine(kind) && kind != ast.ObjectAggregate {
		var f ast.CreateFunction
		for !p.is(kwAs) && !p.is(kwLanguage) && p.functionOption(&f) {
		}
		if len(f.Options)+len(f.Settings) > 0 {
			p.accept(kwRestrict)
			return &ast.AlterFunction{Pos: pos, Kind: kind, Name: name, Args: args, Options: f.Options, Settings: f.Settings}
		}
	}
	if isName(p.peek(), columnName, typeFuncName) || p.peek().kind == tIdent {
		p.unsupported(pos, "this form of ALTER %s", kind)
	}
	p.fail()
	return nil
}

// alterStatistics parses the text after ALTER STATISTICS name.
func (p *parser) alterStatistics(pos ast.Pos, name ast.ObjectName, ifExists bool) ast.Statement {
	p.expect(kwSet, kwStatistics)
	s := &ast.AlterStatistics{Pos: pos, Name: name, IfExists: ifExists, Target: &ast.Number{Text: "-1"}}
	if !p.accept(kwDefault) {
		s.Target = p.number()
	}
	return s
}

// updateExtension parses the rest of ALTER EXTENSION name UPDATE.
func (p *parser) updateExtension(pos ast.Pos, name string) ast.Statement {
	s := &ast.UpdateExtension{Pos: pos, Name: name}
	switch {
	case !p.accept(kwTo):
	case p.peek().kind == tString:
		s.Version = new(p.stringConst())
	default:
		s.Version = new(p.colID().Text)
	}
	return s
}

// extensionMember parses ADD or DROP and the object after ALTER EXTENSION name.
func (p *parser) extensionMember(pos ast.Pos, name string) ast.Statement {
	s := &ast.AlterExtensionMember{Pos: pos, Name: name, Add: p.accept(kwAdd)}
	if !s.Add {
		p.expect(kwDrop)
	}
	s.Object = &ast.Drop{Pos: p.pos(), Kind: p.objectKind()}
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
	case p.accept2(kwRename, kwTo):
		return &ast.Rename{Pos: pos, Kind: kind, Object: object, New: p.colID().Text}
	case p.accept2(kwOwner, kwTo):
		return &ast.AlterOwner{Pos: pos, Kind: kind, Object: object, Owner: p.roleSpec()}
	}
	return nil
}

func (p *parser) isMoveOrOwn() bool { return p.is2(kwSet, kwSchema) || p.is2(kwOwner, kwTo) }

// moveOrOwn parses SET SCHEMA or OWNER TO.
func (p *parser) moveOrOwn(pos ast.Pos, kind ast.ObjectKind, name ast.ObjectName, args ast.FuncArgs) ast.Statement {
	if p.accept2(kwSet, kwSchema) {
		return &ast.AlterSchema{Pos: pos, Kind: kind, Object: name, Args: args.Args, HasArgs: args.Given, Schema: p.colID().Text}
	}
	p.expect(kwOwner, kwTo)
	return &ast.AlterOwner{Pos: pos, Kind: kind, Object: name, Args: args.Args, HasArgs: args.Given, Owner: p.roleSpec()}
}

// alterRelation parses ALTER TABLE and similar statements after the kind of object.
func (p *parser) alterRelation(pos ast.Pos, kind ast.ObjectKind) ast.Statement {
	if p.is2(kwAll, kwIn) {
		p.unsupported(pos, "ALTER %s ALL IN TABLESPACE", kind)
	}
	ifExists := p.ifExists()
	ref := p.relation()
	switch {
	case p.accept2(kwRename, kwTo):
		return &ast.Rename{Pos: pos, Kind: kind, Object: ref.Name, Only: ref.Only, IfExists: ifExists, New: p.colID().Text}
	case p.accept(kwRename):
		if kind == ast.ObjectIndex || kind == ast.ObjectSequence {
			p.fail()
		}
		r := &ast.Rename{Pos: pos, Kind: ast.ObjectColumn, Of: kind, Object: ref.Name, Only: ref.Only, IfExists: ifExists}
		if p.accept(kwConstraint) {
			r.Kind = ast.ObjectConstraint
		} else {
			p.accept(kwColumn)
		}
		r.Old = p.colID().Text
		p.expect(kwTo)
		r.New = p.colID().Text
		return r
	case p.accept2(kwSet, kwSchema):
		return &ast.AlterSchema{Pos: pos, Kind: kind, Object: ref.Name, IfExists: ifExists, Schema: p.colID().Text}
	case p.is(kwDepends) || p.is2(kwNo, kwDepends):
		p.unsupported(pos, "ALTER %s DEPENDS ON EXTENSION", kind)
	}
	if kind == ast.ObjectSequence {
		switch p.peek().kw {
		case kwOwner, kwSet:
		default:
			s := &ast.AlterSequence{Pos: pos, Name: ref.Name, IfExists: ifExists, Options: p.sequenceOptions()}
			if s.Options == nil {
				p.fail()
			}
			return s
		}
	}
	s := &ast.AlterTable{Pos: pos, Kind: kind, Name: ref.Name, Only: ref.Only, IfExists: ifExists}
	for {
		alone := p.is(kwAttach) || p.is(kwDetach) // they cannot be combined with other actions
		if alone && len(s.Actions) > 0 {
			p.fail()
		}
		if p.is(kwOptions) {
			p.unsupported(p.pos(), "ALTER TABLE ... OPTIONS")
		}
		s.Actions = append(s.Actions, p.alterAction(ast.AlterTableForms))
		if alone || !p.acceptPunct(',') {
			return s
		}
	}
}

func (p *parser) alterRole(pos ast.Pos) ast.Statement {
	group := p.toks[p.i-1].kw == kwGroup
	if p.accept(kwAll) {
		s := &ast.AlterSetting{Pos: pos, AllRoles: true}
		if p.accept2(kwIn, kwDatabase) {
			s.Database = p.colID().Text
		}
		p.settingClause(s)
		return s
	}
	role := p.roleSpec()
	switch {
	case p.accept2(kwRename, kwTo):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectRole, Object: ast.ObjectName{Pos: role.Pos, Name: p.roleName(role)}, New: p.roleName(p.roleSpec())}
	case group:
		s := &ast.AlterRole{Pos: pos, Name: role}
		switch {
		case p.accept2(kwAdd, kwUser):
			s.Add = p.roleList()
		default:
			p.expect(kwDrop, kwUser)
			s.Drop = p.roleList()
		}
		return s
	case p.is(kwSet) || p.is(kwReset) || p.is(kwIn):
		s := &ast.AlterSetting{Pos: pos, Role: &role}
		if p.accept(kwIn) {
			p.expect(kwDatabase)
			s.Database = p.colID().Text
		}
		p.settingClause(s)
		return s
	}
	p.accept(kwWith)
	return &ast.AlterRole{Pos: pos, Name: role, Options: p.roleOptions(false)}
}

// settingClause parses SET variable or RESET variable.
func (p *parser) settingClause(s *ast.AlterSetting) {
	pos := p.pos()
	if p.accept(kwSet) {
		s.Set = p.setVariable()
		s.Set.Pos = pos
		return
	}
	p.expect(kwReset)
	s.Reset = &ast.Reset{Pos: pos, Name: p.resetTarget()}
}

func (p *parser) alterDatabase(pos ast.Pos) ast.Statement {
	name := p.colID()
	if s := p.renameOrOwn(pos, ast.ObjectDatabase, name); s != nil {
		return s
	}
	switch {
	case p.accept2(kwRefresh, kwCollation):
		p.expect(kwVersion)
		return &ast.AlterDatabase{Pos: pos, Name: name.Text, RefreshCollation: true}
	case p.is2(kwSet, kwTablespace):
		p.unsupported(pos, "ALTER DATABASE ... SET TABLESPACE")
	case p.is(kwSet) || p.is(kwReset):
		s := &ast.AlterSetting{Pos: pos, Database: name.Text}
		p.settingClause(s)
		return s
	}
	p.accept(kwWith)
	s := &ast.AlterDatabase{Pos: pos, Name: name.Text, Options: p.databaseOptions()}
	if s.Options == nil {
		p.fail()
	}
	return s
}

func (p *parser) alterType(pos ast.Pos) ast.Statement {
	name := p.objectName()
	switch {
	case p.accept2(kwAdd, kwValue):
		s := &ast.AlterEnum{Pos: pos, Name: name, IfNotExists: p.ifNotExists(), New: p.stringConst()}
		if p.accept(kwBefore) {
			s.Before, s.Neighbour = true, p.stringConst()
		} else if p.accept(kwAfter) {
			s.Neighbour = p.stringConst()
		}
		return s
	case p.accept2(kwRename, kwValue):
		s := &ast.AlterEnum{Pos: pos, Name: name, Old: p.stringConst()}
		p.expect(kwTo)
		s.New = p.stringConst()
		return s
	case p.accept2(kwRename, kwTo):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectType, Object: name, New: p.colID().Text}
	case p.accept2(kwRename, kwAttribute):
		s := &ast.Rename{Pos: pos, Kind: ast.ObjectColumn, Of: ast.ObjectType, Object: name, Old: p.colID().Text}
		p.expect(kwTo)
		s.New = p.colID().Text
		s.Cascade = p.dropBehavior()
		return s
	case p.isMoveOrOwn():
		return p.moveOrOwn(pos, ast.ObjectType, name, ast.FuncArgs{})
	case p.is(kwSet):
		p.unsupported(pos, "ALTER TYPE of a base type")
	}
	actions := commaList(p, func() *ast.AlterAction { return p.alterAction(ast.AlterTypeForms) })
	return &ast.AlterComposite{Pos: pos, Name: name, Actions: actions}
}

func (p *parser) alterDomain(pos ast.Pos) ast.Statement {
	name := p.objectName()
	switch {
	case p.accept2(kwRename, kwTo):
		return &ast.Rename{Pos: pos, Kind: ast.ObjectDomain, Object: name, New: p.colID().Text}
	case p.accept2(kwRename, kwConstraint):
		r := &ast.Rename{Pos: pos, Kind: ast.ObjectDomainConstraint, Of: ast.ObjectDomain, Object: name, Old: p.colID().Text}
		p.expect(kwTo)
		r.New = p.colID().Text
		return r
	case p.isMoveOrOwn():
		return p.moveOrOwn(pos, ast.ObjectDomain, name, ast.FuncArgs{})
	}
	return &ast.AlterDomain{Pos: pos, Name: name, Action: p.alterAction(ast.AlterDomainForms)}
}
