package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// objectKinds has the kinds of objects by their first keyword. If second is set, that keyword must follow.
var objectKinds = map[token.Keyword]struct {
	kind   ast.ObjectKind
	second token.Keyword
}{
	token.TABLE:        {kind: ast.ObjectTable},
	token.INDEX:        {kind: ast.ObjectIndex},
	token.SEQUENCE:     {kind: ast.ObjectSequence},
	token.VIEW:         {kind: ast.ObjectView},
	token.SCHEMA:       {kind: ast.ObjectSchema},
	token.DATABASE:     {kind: ast.ObjectDatabase},
	token.TYPE:         {kind: ast.ObjectType},
	token.DOMAIN:       {kind: ast.ObjectDomain},
	token.FUNCTION:     {kind: ast.ObjectFunction},
	token.PROCEDURE:    {kind: ast.ObjectProcedure},
	token.ROUTINE:      {kind: ast.ObjectRoutine},
	token.AGGREGATE:    {kind: ast.ObjectAggregate},
	token.ROLE:         {kind: ast.ObjectRole},
	token.USER:         {kind: ast.ObjectRole},
	token.GROUP:        {kind: ast.ObjectRole},
	token.COLUMN:       {kind: ast.ObjectColumn},
	token.CONSTRAINT:   {kind: ast.ObjectConstraint},
	token.TRIGGER:      {kind: ast.ObjectTrigger},
	token.RULE:         {kind: ast.ObjectRule},
	token.POLICY:       {kind: ast.ObjectPolicy},
	token.EXTENSION:    {kind: ast.ObjectExtension},
	token.COLLATION:    {kind: ast.ObjectCollation},
	token.CONVERSION:   {kind: ast.ObjectConversion},
	token.LANGUAGE:     {kind: ast.ObjectLanguage},
	token.TABLESPACE:   {kind: ast.ObjectTablespace},
	token.CAST:         {kind: ast.ObjectCast},
	token.STATISTICS:   {kind: ast.ObjectStatistics},
	token.PUBLICATION:  {kind: ast.ObjectPublication},
	token.SUBSCRIPTION: {kind: ast.ObjectSubscription},
	token.SERVER:       {kind: ast.ObjectForeignServer},
	token.OPERATOR:     {kind: ast.ObjectOperator},
	token.MATERIALIZED: {kind: ast.ObjectMaterializedView, second: token.VIEW},
	token.PROCEDURAL:   {kind: ast.ObjectLanguage, second: token.LANGUAGE},
	token.EVENT:        {kind: ast.ObjectEventTrigger, second: token.TRIGGER},
	token.ACCESS:       {kind: ast.ObjectAccessMethod, second: token.METHOD},
	token.LARGE:        {kind: ast.ObjectLargeObject, second: token.OBJECT},
}

// objectKind parses the kind of object in DROP, ALTER and COMMENT ON.
func (p *parser) objectKind() ast.ObjectKind {
	switch {
	case p.Accept2(token.OPERATOR, token.CLASS):
		return ast.ObjectOperatorClass
	case p.Accept2(token.OPERATOR, token.FAMILY):
		return ast.ObjectOperatorFamily
	case p.Accept(token.FOREIGN):
		if p.Accept(token.TABLE) {
			return ast.ObjectForeignTable
		}
		p.Expect(token.DATA, token.WRAPPER)
		return ast.ObjectForeignDataWrapper
	case p.Accept(token.TEXT):
		p.Expect(token.SEARCH)
		switch {
		case p.Accept(token.CONFIGURATION):
			return ast.ObjectTextSearchConfig
		case p.Accept(token.DICTIONARY):
			return ast.ObjectTextSearchDict
		case p.Accept(token.PARSER):
			return ast.ObjectTextSearchParser
		}
		p.Expect(token.TEMPLATE)
		return ast.ObjectTextSearchTemplate
	}
	k, ok := objectKinds[p.Peek().Keyword]
	if !ok {
		p.Fail()
	}
	p.Index++
	if k.second != token.NoKeyword {
		p.Expect(k.second)
	}
	return k.kind
}

func (p *parser) drop() ast.Statement {
	pos := p.Pos()
	p.Expect(token.DROP)
	if p.Accept2(token.OWNED, token.BY) {
		s := &ast.DropOwned{Pos: pos, Roles: p.roleList()}
		s.Cascade = p.dropBehavior()
		return s
	}
	if p.Is2(token.USER, token.MAPPING) {
		p.Unsupported(pos, "DROP USER MAPPING")
	}
	kind := p.objectKind()
	switch kind {
	case ast.ObjectDatabase:
		s := &ast.DropDatabase{Pos: pos, IfExists: p.ifExists(), Name: p.g.ColID().Text}
		p.Accept(token.WITH)
		if p.AcceptPunct('(') {
			p.Expect(token.FORCE)
			p.ExpectPunct(')')
			s.Force = true
		}
		return s
	case ast.ObjectRole:
		return &ast.DropRole{Pos: pos, IfExists: p.ifExists(), Roles: p.roleList()}
	case ast.ObjectColumn, ast.ObjectConstraint, ast.ObjectLargeObject:
		p.FailAt(p.Index - 1)
	}
	s := &ast.Drop{Pos: pos, Kind: kind}
	if kind == ast.ObjectIndex {
		s.Concurrently = p.Accept(token.CONCURRENTLY)
	}
	s.IfExists = p.ifExists()
	for {
		p.droppedName(s)
		if kind == ast.ObjectCast || kind == ast.ObjectSubscription || isOperatorGroup(kind) || !p.AcceptPunct(',') {
			break
		}
	}
	switch kind {
	case ast.ObjectTrigger, ast.ObjectRule, ast.ObjectPolicy:
		p.Expect(token.ON)
		s.On = p.g.ObjectName()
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
		s.Names = append(s.Names, p.g.FunctionName())
		s.Args = append(s.Args, p.routineArgs(kind))
	case ast.ObjectOperator:
		s.Names = append(s.Names, p.operatorName())
		s.Args = append(s.Args, p.operatorArgs())
	case ast.ObjectCast:
		s.Names = append(s.Names, ast.ObjectName{Pos: p.Pos()})
		s.Args = append(s.Args, p.castTypes())
	case ast.ObjectSchema, ast.ObjectPublication, ast.ObjectSubscription, ast.ObjectExtension, ast.ObjectEventTrigger:
		s.Names = append(s.Names, p.g.PlainName())
	default:
		s.Names = append(s.Names, p.g.ObjectName())
	}
}

// isOperatorGroup reports whether the objects of a kind belong to an index method, which USING names.
func isOperatorGroup(k ast.ObjectKind) bool {
	return k == ast.ObjectOperatorClass || k == ast.ObjectOperatorFamily
}

func (p *parser) comment() ast.Statement {
	s := &ast.Comment{Pos: p.Pos()}
	p.Expect(token.COMMENT, token.ON)
	kind := p.objectKind()
	s.Kind = kind
	switch kind {
	case ast.ObjectColumn:
		s.Object, s.Part = p.qualifiedColumn()
	case ast.ObjectConstraint:
		s.Part = p.g.ColID().Text
		p.Expect(token.ON)
		if p.Accept(token.DOMAIN) {
			s.Kind = ast.ObjectDomainConstraint
		}
		s.Object = p.g.ObjectName()
	case ast.ObjectTrigger, ast.ObjectRule, ast.ObjectPolicy:
		s.Part = p.g.ColID().Text
		p.Expect(token.ON)
		s.Object = p.g.ObjectName()
	case ast.ObjectFunction, ast.ObjectProcedure, ast.ObjectRoutine, ast.ObjectAggregate:
		s.Object = p.g.FunctionName()
		s.Args = p.routineArgs(kind)
	case ast.ObjectOperator:
		s.Object = p.operatorName()
		s.Args = p.operatorArgs()
	case ast.ObjectOperatorClass, ast.ObjectOperatorFamily:
		s.Object = p.g.ObjectName()
		s.Part = p.usingMethod()
	case ast.ObjectCast:
		s.Args = p.castTypes()
	case ast.ObjectLargeObject:
		s.Object = ast.ObjectName{Pos: p.Pos(), Name: p.g.Number().Text}
	default:
		s.Object = p.g.ObjectName()
	}
	p.Expect(token.IS)
	if !p.Accept(token.NULL) {
		s.Text = new(p.g.StringConst())
	}
	return s
}

// qualifiedColumn parses the name of a relation, a dot and the name of a column.
func (p *parser) qualifiedColumn() (rel ast.ObjectName, column string) {
	at, parts := p.Index, 1
	rel.Pos = p.Pos()
	column = p.g.ColID().Text
	for ; p.AcceptPunct('.'); parts++ {
		rel.Catalog, rel.Schema, rel.Name = rel.Schema, rel.Name, column
		column = p.g.Label().Text
	}
	switch {
	case parts < 2:
		p.ErrorAt(rel.Pos, sqlstate.SyntaxError, "column name must be qualified")
	case parts > 4:
		p.g.TooManyDots(at)
	}
	return rel, column
}
