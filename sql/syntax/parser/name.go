package parser

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// isName reports whether t is a name. Unreserved keywords are always allowed as names. classes are the classes of keywords that
// are also allowed here.
func isName(t *token, classes ...keywordClass) bool {
	return t.kind == tQuoted || t.kind == tIdent && (t.class() == unreserved || slices.Contains(classes, t.class()))
}

// class returns the class of a keyword. It is unreserved for all other tokens.
func (t *token) class() keywordClass { return keywords[t.kw].class }

// name parses a name. classes are as in isName.
func (p *parser) name(classes ...keywordClass) ast.Name {
	t := p.peek()
	if !isName(t, classes...) {
		p.fail()
	}
	p.i++
	return ast.Name{Pos: ast.Pos(t.pos), Text: t.text}
}

// colID parses the name of a column, a table or almost any other object (ColId).
func (p *parser) colID() ast.Name { return p.name(columnName) }

// label parses a name that may be any keyword (ColLabel).
func (p *parser) label() ast.Name { return p.name(columnName, typeFuncName, reserved) }

// nonReserved parses a name or an unreserved keyword of any class (NonReservedWord).
func (p *parser) nonReserved() ast.Name { return p.name(columnName, typeFuncName) }

// plainName parses the name of an object that is in no schema.
func (p *parser) plainName() ast.ObjectName {
	return ast.ObjectName{Pos: p.pos(), Name: p.colID().Text}
}

// objectName parses name, schema.name or catalog.schema.name.
func (p *parser) objectName() ast.ObjectName {
	if !isName(p.peek(), columnName) {
		p.fail()
	}
	return p.qualified()
}

// functionName parses a name that may be a type or function keyword.
func (p *parser) functionName() ast.ObjectName {
	t := p.peek()
	if !isName(t, typeFuncName) && !(isName(t, columnName) && p.peekAt(1).kind == '.') {
		p.fail()
	}
	return p.qualified()
}

// qualified parses a name with up to three parts. The caller has checked that the first part is a name.
func (p *parser) qualified() ast.ObjectName {
	at := p.i
	name := ast.ObjectName{Pos: p.pos(), Name: p.peek().text}
	p.i++
	for n := 1; p.isPunct('.') && (p.peekAt(1).kind == tIdent || p.peekAt(1).kind == tQuoted); n++ {
		if n == 3 {
			p.tooManyDots(at)
		}
		p.i++
		name.Catalog, name.Schema, name.Name = name.Schema, name.Name, p.peek().text
		p.i++
	}
	if p.isPunct('.') {
		p.i++
		p.fail()
	}
	return name
}

func (p *parser) tooManyDots(at int) {
	var parts []string
	i := at
	for {
		parts = append(parts, p.toks[i].text)
		if p.toks[i+1].kind != '.' {
			break
		}
		i += 2
		if k := p.toks[i].kind; k != tIdent && k != tQuoted {
			break
		}
	}
	p.errorAt(p.tokPos(at), sqlstate.SyntaxError, "improper qualified name (too many dotted names): %s", strings.Join(parts, "."))
}

func (p *parser) objectNames() []ast.ObjectName {
	return commaList(p, p.objectName)
}

// names parses names separated by commas.
func (p *parser) names() []ast.Name {
	return commaList(p, p.colID)
}

// nameList parses names in parentheses.
func (p *parser) nameList() []ast.Name { return parenList(p, p.colID) }

// optionalNameList parses a nameList if a parenthesis is next.
func (p *parser) optionalNameList() []ast.Name {
	if !p.isPunct('(') {
		return nil
	}
	return p.nameList()
}

// nameAfter parses the keyword k and a name. It returns "" if k is not next.
func (p *parser) nameAfter(k keyword) string {
	if !p.accept(k) {
		return ""
	}
	return p.colID().Text
}

// wordOrString parses a string or a word that is not reserved.
func (p *parser) wordOrString() string {
	if p.peek().kind == tString {
		return p.stringConst()
	}
	return p.nonReserved().Text
}

// stringConst parses a string.
func (p *parser) stringConst() string {
	t := p.peek()
	if t.kind != tString {
		p.fail()
	}
	p.i++
	return t.text
}

// asString consumes the next token, and returns its text as a string constant.
func (p *parser) asString() *ast.String {
	t := p.peek()
	p.i++
	return &ast.String{Pos: ast.Pos(t.pos), Value: t.text}
}

// intConst parses an unsigned integer of 32 bits.
func (p *parser) intConst() int {
	t := p.peek()
	n, err := strconv.ParseInt(t.text, 10, 32)
	if t.kind != tInteger || err != nil {
		p.fail()
	}
	p.i++
	return int(n)
}

// signedInt parses an integer with an optional sign.
func (p *parser) signedInt() int64 {
	n, err := strconv.ParseInt(p.number().Text, 10, 64)
	if err != nil {
		p.failAt(p.i - 1)
	}
	return n
}

// number parses a number with an optional sign.
func (p *parser) number() *ast.Number {
	n := &ast.Number{Pos: p.pos()}
	if p.acceptOp("-") {
		n.Text = "-"
	} else {
		p.acceptOp("+")
	}
	t := p.peek()
	if t.kind != tInteger && t.kind != tFloat {
		p.fail()
	}
	n.Text += t.text
	p.i++
	return n
}

func upper(s string) string { return strings.ToUpper(s) }
