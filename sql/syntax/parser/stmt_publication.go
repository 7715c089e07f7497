package parser

import (
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func (p *parser) createPublication(pos ast.Pos) ast.Statement {
	p.expect(kwPublication)
	s := &ast.CreatePublication{Pos: pos, Name: p.colID().Text}
	if p.accept(kwFor) {
		s.AllTables = p.accept2(kwAll, kwTables)
		if !s.AllTables {
			s.Objects = p.publicationObjects()
		}
	}
	s.Options = p.withOptions()
	return s
}

// alterPublication parses ALTER PUBLICATION after the keywords.
func (p *parser) alterPublication(pos ast.Pos) ast.Statement {
	name := p.colID()
	if s := p.renameOrOwn(pos, ast.ObjectPublication, name); s != nil {
		return s
	}
	s := &ast.AlterPublication{Pos: pos, Name: name.Text, Action: upper(p.peek().text)}
	if !p.accept(kwAdd) && !p.accept(kwDrop) {
		p.expect(kwSet)
		if p.isPunct('(') {
			s.Options = p.relOptions()
			return s
		}
	}
	s.Objects = p.publicationObjects()
	return s
}

// publicationObjects parses a list of tables and schemas. An item without keywords has the kind of the previous one.
func (p *parser) publicationObjects() (objects []ast.PublicationObject) {
	inSchemas := false
	for more := true; more; more = p.acceptPunct(',') {
		switch {
		case p.accept(kwTable):
			inSchemas = false
		case p.accept2(kwTables, kwIn):
			p.expect(kwSchema)
			objects, inSchemas = append(objects, p.publishedSchema()), true
			continue
		case objects == nil:
			pos := p.pos()
			if !p.accept(kwCurrentSchema) {
				p.publishedTable()
			}
			p.bail(sqlstate.New(sqlstate.SyntaxError, "invalid publication object list").
				WithDetail("One of TABLE or TABLES IN SCHEMA must be specified before a standalone table or schema name.").At(int(pos)))
		case !inSchemas && p.is(kwCurrentSchema):
			p.errorAt(p.pos(), sqlstate.SyntaxError, "invalid table name")
		}
		if inSchemas {
			objects = append(objects, p.furtherSchema())
		} else {
			objects = append(objects, p.publishedTable())
		}
	}
	return objects
}

func (p *parser) publishedTable() ast.PublicationObject {
	o := ast.PublicationObject{Pos: p.pos(), Table: p.relation()}
	o.Columns = p.optionalNameList()
	if p.accept(kwWhere) {
		o.Where = p.exprInParens()
	}
	return o
}

func (p *parser) publishedSchema() ast.PublicationObject {
	o := ast.PublicationObject{Pos: p.pos()}
	if !p.accept(kwCurrentSchema) {
		o.Schema = p.colID().Text
	}
	return o
}

// furtherSchema parses a schema without keywords. The grammar permits a table in this place, so the errors name the clause that a
// schema cannot have.
func (p *parser) furtherSchema() ast.PublicationObject {
	if p.is(kwCurrentSchema) {
		return p.publishedSchema()
	}
	o := p.publishedTable()
	switch {
	case o.Where != nil:
		p.errorAt(o.Pos, sqlstate.SyntaxError, "WHERE clause not allowed for schema")
	case o.Columns != nil:
		p.errorAt(o.Pos, sqlstate.SyntaxError, "column specification not allowed for schema")
	case o.Table.Only || o.Table.Name.Schema != "":
		p.errorAt(o.Pos, sqlstate.SyntaxError, "invalid schema name")
	}
	return ast.PublicationObject{Pos: o.Pos, Schema: o.Table.Name.Name}
}
