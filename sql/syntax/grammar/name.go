package grammar

import (
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

// Name parses a name. classes are as in IsName.
func (p *Parser) Name(classes ...token.Class) ast.Name {
	t := p.Peek()
	if !token.IsName(t, classes...) {
		p.Fail()
	}
	p.Index++
	return ast.Name{Pos: ast.Pos(t.Pos), Text: t.Text}
}

// ColID parses the name of a column, a table or almost any other object (ColId).
func (p *Parser) ColID() ast.Name { return p.Name(token.ColumnName) }

// Label parses a name that may be any keyword (ColLabel).
func (p *Parser) Label() ast.Name {
	return p.Name(token.ColumnName, token.TypeFuncName, token.Reserved)
}

// NonReserved parses a name or an unreserved keyword of any class (NonReservedWord).
func (p *Parser) NonReserved() ast.Name { return p.Name(token.ColumnName, token.TypeFuncName) }

// PlainName parses the name of an object that is in no schema.
func (p *Parser) PlainName() ast.ObjectName {
	return ast.ObjectName{Pos: p.Pos(), Name: p.ColID().Text}
}

// ObjectName parses name, schema.name or catalog.schema.name.
func (p *Parser) ObjectName() ast.ObjectName {
	if !token.IsName(p.Peek(), token.ColumnName) {
		p.Fail()
	}
	return p.qualified()
}

// FunctionName parses a name that may be a type or function keyword.
func (p *Parser) FunctionName() ast.ObjectName {
	t := p.Peek()
	if !token.IsName(t, token.TypeFuncName) && !(token.IsName(t, token.ColumnName) && p.PeekAt(1).Kind == '.') {
		p.Fail()
	}
	return p.qualified()
}

// qualified parses a name with up to three parts. The caller has checked that the first part is a name.
func (p *Parser) qualified() ast.ObjectName {
	at := p.Index
	name := ast.ObjectName{Pos: p.Pos(), Name: p.Peek().Text}
	p.Index++
	for n := 1; p.IsPunct('.') && (p.PeekAt(1).Kind == token.Ident || p.PeekAt(1).Kind == token.Quoted); n++ {
		if n == 3 {
			p.TooManyDots(at)
		}
		p.Index++
		name.Catalog, name.Schema, name.Name = name.Schema, name.Name, p.Peek().Text
		p.Index++
	}
	if p.IsPunct('.') {
		p.Index++
		p.Fail()
	}
	return name
}

// TooManyDots fails for the name at a token, which has too many parts.
func (p *Parser) TooManyDots(at int) {
	var parts []string
	i := at
	for {
		parts = append(parts, p.Tokens[i].Text)
		if p.Tokens[i+1].Kind != '.' {
			break
		}
		i += 2
		if k := p.Tokens[i].Kind; k != token.Ident && k != token.Quoted {
			break
		}
	}
	p.ErrorAt(p.TokPos(at), sqlstate.SyntaxError, "improper qualified name (too many dotted names): %s", strings.Join(parts, "."))
}

// ObjectNames parses a list of names that may be qualified.
func (p *Parser) ObjectNames() []ast.ObjectName {
	return token.CommaList(p.Cursor, p.ObjectName)
}

// Names parses names separated by commas.
func (p *Parser) Names() []ast.Name {
	return token.CommaList(p.Cursor, p.ColID)
}

// NameList parses names in parentheses.
func (p *Parser) NameList() []ast.Name { return token.ParenList(p.Cursor, p.ColID) }

// OptionalNameList parses a NameList if a parenthesis is next.
func (p *Parser) OptionalNameList() []ast.Name {
	if !p.IsPunct('(') {
		return nil
	}
	return p.NameList()
}

// NameAfter parses the keyword k and a name. It returns "" if k is not next.
func (p *Parser) NameAfter(k token.Keyword) string {
	if !p.Accept(k) {
		return ""
	}
	return p.ColID().Text
}

// WordOrString parses a string or a word that is not reserved.
func (p *Parser) WordOrString() string {
	if p.Peek().Kind == token.String {
		return p.StringConst()
	}
	return p.NonReserved().Text
}

// StringConst parses a string.
func (p *Parser) StringConst() string {
	t := p.Peek()
	if t.Kind != token.String {
		p.Fail()
	}
	p.Index++
	return t.Text
}

// AsString consumes the next token, and returns its text as a string constant.
func (p *Parser) AsString() *ast.String {
	t := p.Peek()
	p.Index++
	return &ast.String{Pos: ast.Pos(t.Pos), Value: t.Text}
}

// IntConst parses an unsigned integer of 32 bits.
func (p *Parser) IntConst() int {
	t := p.Peek()
	n, err := strconv.ParseInt(t.Text, 10, 32)
	if t.Kind != token.Integer || err != nil {
		p.Fail()
	}
	p.Index++
	return int(n)
}

// SignedInt parses an integer with an optional sign.
func (p *Parser) SignedInt() int64 {
	n, err := strconv.ParseInt(p.Number().Text, 10, 64)
	if err != nil {
		p.FailAt(p.Index - 1)
	}
	return n
}

// Number parses a number with an optional sign.
func (p *Parser) Number() *ast.Number {
	n := &ast.Number{Pos: p.Pos()}
	if p.AcceptOp("-") {
		n.Text = "-"
	} else {
		p.AcceptOp("+")
	}
	t := p.Peek()
	if t.Kind != token.Integer && t.Kind != token.Float {
		p.Fail()
	}
	n.Text += t.Text
	p.Index++
	return n
}

// OptionalCollation parses COLLATE name, if it is next.
func (p *Parser) OptionalCollation() (name ast.ObjectName) {
	if p.Accept(token.COLLATE) {
		name = p.ObjectName()
	}
	return name
}
