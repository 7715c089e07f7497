package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// objectKinds has the kinds of objects by their first keyword. If second is set, that keyword must follow.
var objectKinds = map[keyword]struct {
	kind   ast.ObjectKind
	second keyword
}{
	kwTable:        {kind: ast.ObjectTable},
	kwIndex:        {kind: ast.ObjectIndex},
	kwSequence:     {kind: ast.ObjectSequence},
	kwView:         {kind: ast.ObjectView},
	kwSchema:       {kind: ast.ObjectSchema},
	kwDatabase:     {kind: ast.ObjectDatabase},
	kwType:         {kind: ast.ObjectType},
	kwDomain:       {kind: ast.ObjectDomain},
	kwFunction:     {kind: ast.ObjectFunction},
	kwProcedure:    {kind: ast.ObjectProcedure},
	kwRoutine:      {kind: ast.ObjectRoutine},
	kwAggregate:    {kind: ast.ObjectAggregate},
	kwRole:         {kind: ast.ObjectRole},
	kwUser:         {kind: ast.ObjectRole},
	kwGroup:        {kind: ast.ObjectRole},
	kwColumn:       {kind: ast.ObjectColumn},
	kwConstraint:   {kind: ast.ObjectConstraint},
	kwTrigger:      {kind: ast.ObjectTrigger},
	kwRule:         {kind: ast.ObjectRule},
	kwPolicy:       {kind: ast.ObjectPolicy},
	kwExtension:    {kind: ast.ObjectExtension},
	kwCollation:    {kind: ast.ObjectCollation},
	kwConversion:   {kind: ast.ObjectConversion},
	kwLanguage:     {kind: ast.ObjectLanguage},
	kwTablespace:   {kind: ast.ObjectTablespace},
	kwCast:         {kind: ast.ObjectCast},
	kwStatistics:   {kind: ast.ObjectStatistics},
	kwPublication:  {kind: ast.ObjectPublication},
	kwSubscription: {kind: ast.ObjectSubscription},
	kwServer:       {kind: ast.ObjectForeignServer},
	kwOperator:     {kind: ast.ObjectOperator},
	kwMaterialized: {kind: ast.ObjectMaterializedView, second: kwView},
	kwProcedural:   {kind: ast.ObjectLanguage, second: kwLanguage},
	kwEvent:        {kind: ast.ObjectEventTrigger, second: kwTrigger},
	kwAccess:       {kind: ast.ObjectAccessMethod, second: kwMethod},
	kwLarge:        {kind: ast.ObjectLargeObject, second: kwObject},
}

// objectKind parses the kind of object in DROP, ALTER and COMMENT ON.
func (p *parser) objectKind() ast.ObjectKind {
	switch {
	case p.accept2(kwOperator, kwClass):
		return ast.ObjectOperatorClass
	case p.accept2(kwOperator, kwFamily):
		return ast.ObjectOperatorFamily
	case p.accept(kwForeign):
		if p.accept(kwTable) {
			return ast.ObjectForeignTable
		}
		p.expect(kwData, kwWrapper)
		return ast.ObjectForeignDataWrapper
	case p.accept(kwText):
		p.expect(kwSearch)
		switch {
		case p.accept(kwConfiguration):
			return ast.ObjectTextSearchConfig
		case p.accept(kwDictionary):
			return ast.ObjectTextSearchDict
		case p.accept(kwParser):
			return ast.ObjectTextSearchParser
		}
		p.expect(kwTemplate)
		return ast.ObjectTextSearchTemplate
	}
	k, ok := objectKinds[p.peek().kw]
	if !ok {
		p.fail()
	}
	p.i++
	if k.second != noKeyword {
		p.expect(k.second)
	}
	return k.kind
}

func (p *parser) drop() ast.Statement {
	pos := p.pos()
	p.expect(kwDrop)
	if p.accept2(kwOwned, kwBy) {
		s := &ast.DropOwned{Pos: pos, Roles: p.roleList()}
		s.Cascade = p.dropBehavior()
		return s
	}
	if p.is2(kwUser, kwMapping) {
		p.unsupported(pos, "DROP USER MAPPING")
	}
	kind := p.objectKind()
	switch kind {
	case ast.ObjectDatabase:
		s := &ast.DropDatabase{Pos: pos, IfExists: p.ifExists(), Name: p.colID().Text}
		p.accept(kwWith)
		if p.acceptPunct('(') {
			p.expect(kwForce)
			p.expectPunct(')')
			s.Force = true
		}
		return s
	case ast.ObjectRole:
		return &ast.DropRole{Pos: pos, IfExists: p.ifExists(), Roles: p.roleList()}
	case ast.ObjectColumn, ast.ObjectConstraint, ast.ObjectLargeObject:
		p.failAt(p.i - 1)
	}
	s := &ast.Drop{Pos: pos, Kind: kind}
	if kind == ast.ObjectIndex {
		s.Concurrently = p.accept(kwConcurrently)
	}
	s.IfExists = p.ifExists()
	for {
		p.droppedName(s)
		if kind == ast.ObjectCast || kind == ast.ObjectSubscription || isOperatorGroup(kind) || !p.acceptPunct(',') {
			break
		}
	}
	switch kind {
	case ast.ObjectTrigger, ast.ObjectRule, ast.ObjectPolicy:
		p.expect(kwOn)
		s.On = p.objectName()
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		s.Using = p.usingMethod()
	}
	s.Cascade = p.dropBehavior()
	return s
}

// droppedName parses the name of an object, and adds it to s.
func (p *parser) droppedName(s *ast.Drop) {
	switch kind := s.Kind; kind {
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		s.Names = append(s.Names, p.functionName())
		s.Args = append(s.Args, p.routineArgs(kind))
	case ast.ObjectOperator:
		s.Names = append(s.Names, p.operatorName())
		s.Args = append(s.Args, p.operatorArgs())
	case ast.ObjectCast:
		s.Names = append(s.Names, ast.ObjectName{Pos: p.pos()})
		s.Args = append(s.Args, p.castTypes())
	case ast.ObjectSchema, ast.ObjectPublication, ast.ObjectSubscription, ast.ObjectExtension, ast.ObjectEventTrigger:
		s.Names = append(s.Names, p.plainName())
	default:
		s.Names = append(s.Names, p.objectName())
	}
}

// isOperatorGroup reports whether the objects of a kind belong to an index method, which USING names.
func isOperatorGroup(k ast.ObjectKind) bool {
	return k == ast.ObjectOperatorClass || k == ast.ObjectOperatorFamily
}

func (p *parser) comment() ast.Statement {
	s := &ast.Comment{Pos: p.pos()}
	p.expect(kwComment, kwOn)
	kind := p.objectKind()
	s.Kind = kind
	switch kind {
	case ast.ObjectColumn:
		s.Object, s.Part = p.qualifiedColumn()
	case ast.ObjectConstraint:
		s.Part = p.colID().Text
		p.expect(kwOn)
		if p.accept(kwDomain) {
			s.Kind = ast.ObjectDomainConstraint
		}
		s.Object = p.objectName()
	case ast.ObjectTrigger, ast.ObjectRule, ast.ObjectPolicy:
		s.Part = p.colID().Text
		p.expect(kwOn)
		s.Object = p.objectName()
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		s.Object = p.functionName()
		s.Args = p.routineArgs(kind)
	case ast.ObjectOperator:
		s.Object = p.operatorName()
		s.Args = p.operatorArgs()
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		s.Object = p.objectName()
		s.Part = p.usingMethod()
	case ast.ObjectCast:
		s.Args = p.castTypes()
	case ast.ObjectLargeObject:
		s.Object = ast.ObjectName{Pos: p.pos(), Name: p.number().Text}
	default:
		s.Object = p.objectName()
	}
	p.expect(kwIs)
	if !p.accept(kwNull) {
		s.Text = new(p.stringConst())
	}
	return s
}

// qualifiedColumn parses the name of a relation, a dot and the name of a column.
func (p *parser) qualifiedColumn() (rel ast.ObjectName, column string) {
	at, parts := p.i, 1
	rel.Pos = p.pos()
	column = p.colID().Text
	for ; p.acceptPunct('.'); parts++ {
		rel.Catalog, rel.Schema, rel.Name = rel.Schema, rel.Name, column
		column = p.label().Text
	}
	switch {
	case parts < 2:
		p.errorAt(rel.Pos, sqlstate.SyntaxError, "column name must be qualified")
	case parts > 4:
		p.tooManyDots(at)
	}
	return rel, column
}
