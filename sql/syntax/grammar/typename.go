package grammar

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/token"
)

func systemType(name string) ast.ObjectName {
	return ast.ObjectName{Pos: ast.NoPos, Schema: "pg_catalog", Name: name}
}

// TypeName parses a type: [SETOF] name [(modifiers)] [array bounds].
func (p *Parser) TypeName() *ast.TypeName {
	pos := p.Pos()
	setOf := p.Accept(token.SETOF)
	typ := p.SimpleTypeName()
	typ.Pos, typ.SetOf = pos, setOf
	if p.Accept(token.ARRAY) {
		bound := int32(-1)
		if p.AcceptPunct('[') {
			bound = int32(p.IntConst())
			p.ExpectPunct(']')
		}
		typ.ArrayBounds = append(typ.ArrayBounds, bound)
		return typ
	}
	for p.IsPunct('[') {
		bound := int32(-1)
		p.Index++
		if !p.IsPunct(']') {
			bound = int32(p.IntConst())
		}
		p.ExpectPunct(']')
		typ.ArrayBounds = append(typ.ArrayBounds, bound)
	}
	return typ
}

// SimpleTypeName parses a type without SETOF and array bounds. It converts the spellings of the SQL standard to catalog names.
func (p *Parser) SimpleTypeName() *ast.TypeName {
	typ := &ast.TypeName{Pos: p.Pos()}
	t := p.Peek()
	set := func(name string) *ast.TypeName {
		typ.Name = systemType(name)
		typ.Name.Pos = ast.Pos(t.Pos)
		return typ
	}
	// sized sets a type of strings. One of fixed length has the length 1 by default.
	sized := func(fixedName, varyingName string, varying bool, length []ast.Expr) *ast.TypeName {
		typ.Mods = length
		if varying {
			return set(varyingName)
		}
		if length == nil {
			typ.Mods = []ast.Expr{&ast.Number{Pos: ast.NoPos, Text: "1"}}
		}
		return set(fixedName)
	}
	if t.Keyword != token.NoKeyword && p.PeekAt(1).Kind != '.' {
		switch t.Keyword {
		case token.INT, token.INTEGER:
			p.Index++
			return set("int4")
		case token.SMALLINT:
			p.Index++
			return set("int2")
		case token.BIGINT:
			p.Index++
			return set("int8")
		case token.REAL:
			p.Index++
			return set("float4")
		case token.FLOAT:
			p.Index++
			set("float8")
			if p.AcceptPunct('(') {
				pos := p.Pos()
				n := p.IntConst()
				p.ExpectPunct(')')
				switch {
				case n < 1:
					p.ErrorAt(pos, sqlstate.InvalidParameterValue, "precision for type float must be at least 1 bit")
				case n <= 24:
					set("float4")
				case n > 53:
					p.ErrorAt(pos, sqlstate.InvalidParameterValue, "precision for type float must be less than 54 bits")
				}
			}
			return typ
		case token.DOUBLE:
			p.Index++
			p.Expect(token.PRECISION)
			return set("float8")
		case token.DECIMAL, token.DEC, token.NUMERIC:
			p.Index++
			set("numeric")
			typ.Mods = p.optTypeMods()
			return typ
		case token.BOOLEAN:
			p.Index++
			return set("bool")
		case token.BIT:
			p.Index++
			varying := p.Accept(token.VARYING)
			return sized("bit", "varbit", varying, p.optTypeMods())
		case token.CHARACTER, token.CHAR, token.NCHAR, token.VARCHAR, token.NATIONAL:
			p.Index++
			if t.Keyword == token.NATIONAL && !p.Accept(token.CHARACTER) {
				p.Expect(token.CHAR)
			}
			varying := t.Keyword == token.VARCHAR || p.Accept(token.VARYING)
			return sized("bpchar", "varchar", varying, p.optPrecision())
		case token.TIME, token.TIMESTAMP:
			p.Index++
			typ.Mods = p.optPrecision()
			name := t.Text
			if p.Accept2(token.WITH, token.TIME) {
				p.Expect(token.ZONE)
				name += "tz"
			} else if p.Accept2(token.WITHOUT, token.TIME) {
				p.Expect(token.ZONE)
			}
			return set(name)
		case token.INTERVAL:
			p.Index++
			set("interval")
			typ.Mods = p.optPrecision()
			if typ.Mods == nil {
				p.intervalFields(typ)
			}
			return typ
		}
	}
	if !token.IsName(t, token.TypeFuncName) {
		p.Fail()
	}
	typ.Name = p.qualified()
	if p.IsOp("%") && p.PeekAt(1).Keyword == token.TYPE {
		p.Index += 2
		typ.PctType = true
		return typ
	}
	typ.Mods = p.optTypeMods()
	return typ
}

// optPrecision parses an optional integer in parentheses, as the only modifier of a type.
func (p *Parser) optPrecision() []ast.Expr {
	if !p.AcceptPunct('(') {
		return nil
	}
	n := &ast.Number{Pos: p.Pos(), Text: strconv.Itoa(p.IntConst())}
	p.ExpectPunct(')')
	return []ast.Expr{n}
}

// optTypeMods parses optional modifiers in parentheses. As in PostgreSQL, the syntax allows any expression. A later check rejects
// everything except constants and names.
func (p *Parser) optTypeMods() []ast.Expr {
	if !p.IsPunct('(') {
		return nil
	}
	return token.ParenList(p.Cursor, p.Expr)
}

// intervalFields parses year, day to second(3) and similar fields.
func (p *Parser) intervalFields(typ *ast.TypeName) {
	t := p.Peek()
	to := func(kws ...token.Keyword) {
		typ.Fields = p.Label().Text
		if !p.Accept(token.TO) {
			return
		}
		last := p.OneOf(kws...)
		typ.Fields += " to " + last
		if last == "second" {
			typ.Mods = p.optPrecision()
		}
	}
	switch t.Keyword {
	case token.YEAR:
		to(token.MONTH)
	case token.DAY:
		to(token.HOUR, token.MINUTE, token.SECOND)
	case token.HOUR:
		to(token.MINUTE, token.SECOND)
	case token.MINUTE:
		to(token.SECOND)
	case token.MONTH:
		typ.Fields = p.Label().Text
	case token.SECOND:
		typ.Fields, typ.Mods = p.Label().Text, p.optPrecision()
	}
}
