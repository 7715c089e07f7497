package parser

import (
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func (p *parser) createPublication(pos ast.Pos) ast.Statement {
	p.Expect(token.PUBLICATION)
	s := &ast.CreatePublication{Pos: pos, Name: p.g.ColID().Text}
	if p.Accept(token.FOR) {
		s.AllTables = p.Accept2(token.ALL, token.TABLES)
		if !s.AllTables {
			s.Objects = p.publicationObjects()
		}
	}
	s.Options = p.withOptions()
	return s
}

// alterPublication parses ALTER PUBLICATION after the keywords.
func (p *parser) alterPublication(pos ast.Pos) ast.Statement {
	name := p.g.ColID()
	if s := p.renameOrOwn(pos, ast.ObjectPublication, name); s != nil {
		return s
	}
	s := &ast.AlterPublication{Pos: pos, Name: name.Text, Action: strings.ToUpper(p.Peek().Text)}
	if !p.Accept(token.ADD) && !p.Accept(token.DROP) {
		p.Expect(token.SET)
		if p.IsPunct('(') {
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
	for more := true; more; more = p.AcceptPunct(',') {
		switch {
		case p.Accept(token.TABLE):
			inSchemas = false
		case p.Accept2(token.TABLES, token.IN):
			p.Expect(token.SCHEMA)
			objects, inSchemas = append(objects, p.publishedSchema()), true
			continue
		case objects == nil:
			pos := p.Pos()
			if !p.Accept(token.CURRENT_SCHEMA) {
				p.publishedTable()
			}
			p.Bail(sqlstate.New(sqlstate.SyntaxError, "invalid publication object list").
				WithDetail("One of TABLE or TABLES IN SCHEMA must be specified before a standalone table or schema name.").At(int(pos)))
		case !inSchemas && p.Is(token.CURRENT_SCHEMA):
			p.ErrorAt(p.Pos(), sqlstate.SyntaxError, "invalid table name")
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
	o := ast.PublicationObject{Pos: p.Pos(), Table: p.g.Relation()}
	o.Columns = p.g.OptionalNameList()
	if p.Accept(token.WHERE) {
		o.Where = p.g.ExprInParens()
	}
	return o
}

func (p *parser) publishedSchema() ast.PublicationObject {
	o := ast.PublicationObject{Pos: p.Pos()}
	if !p.Accept(token.CURRENT_SCHEMA) {
		o.Schema = p.g.ColID().Text
	}
	return o
}

// furtherSchema parses a schema without keywords. The grammar permits a table in this place, so the errors name the clause that a
// schema cannot have.
func (p *parser) furtherSchema() ast.PublicationObject {
	if p.Is(token.CURRENT_SCHEMA) {
		return p.publishedSchema()
	}
	o := p.publishedTable()
	switch {
	case o.Where != nil:
		p.ErrorAt(o.Pos, sqlstate.SyntaxError, "WHERE clause not allowed for schema")
	case o.Columns != nil:
		p.ErrorAt(o.Pos, sqlstate.SyntaxError, "column specification not allowed for schema")
	case o.Table.Only || o.Table.Name.Schema != "":
		p.ErrorAt(o.Pos, sqlstate.SyntaxError, "invalid schema name")
	}
	return ast.PublicationObject{Pos: o.Pos, Schema: o.Table.Name.Name}
}
