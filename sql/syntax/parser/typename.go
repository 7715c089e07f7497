package parser

import (
	"strconv"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

func systemType(name string) ast.ObjectName {
	return ast.ObjectName{Pos: ast.NoPos, Schema: "pg_catalog", Name: name}
}

// typeName parses a type: [SETOF] name [(modifiers)] [array bounds].
func (p *parser) typeName() *ast.TypeName {
	pos := p.pos()
	setOf := p.accept(kwSetof)
	typ := p.simpleTypeName()
	typ.Pos, typ.SetOf = pos, setOf
	if p.accept(kwArray) {
		bound := int32(-1)
		if p.acceptPunct('[') {
			bound = int32(p.intConst())
			p.expectPunct(']')
		}
		typ.ArrayBounds = append(typ.ArrayBounds, bound)
		return typ
	}
	for p.isPunct('[') {
		bound := int32(-1)
		p.i++
		if !p.isPunct(']') {
			bound = int32(p.intConst())
		}
		p.expectPunct(']')
		typ.ArrayBounds = append(typ.ArrayBounds, bound)
	}
	return typ
}

// simpleTypeName parses a type without SETOF and array bounds. It converts the spellings of the SQL standard to catalog names.
func (p *parser) simpleTypeName() *ast.TypeName {
	typ := &ast.TypeName{Pos: p.pos()}
	t := p.peek()
	set := func(name string) *ast.TypeName {
		typ.Name = systemType(name)
		typ.Name.Pos = ast.Pos(t.pos)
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
	if t.kw != noKeyword && p.peekAt(1).kind != '.' {
		switch t.kw {
		case kwInt, kwInteger:
			p.i++
			return set("int4")
		case kwSmallint:
			p.i++
			return set("int2")
		case kwBigint:
			p.i++
			return set("int8")
		case kwReal:
			p.i++
			return set("float4")
		case kwFloat:
			p.i++
			set("float8")
			if p.acceptPunct('(') {
				pos := p.pos()
				n := p.intConst()
				p.expectPunct(')')
				switch {
				case n < 1:
					p.errorAt(pos, sqlstate.InvalidParameterValue, "precision for type float must be at least 1 bit")
				case n <= 24:
					set("float4")
				case n > 53:
					p.errorAt(pos, sqlstate.InvalidParameterValue, "precision for type float must be less than 54 bits")
				}
			}
			return typ
		case kwDouble:
			p.i++
			p.expect(kwPrecision)
			return set("float8")
		case kwDecimal, kwDec, kwNumeric:
			p.i++
			set("numeric")
			typ.Mods = p.optTypeMods()
			return typ
		case kwBoolean:
			p.i++
			return set("bool")
		case kwBit:
			p.i++
			varying := p.accept(kwVarying)
			return sized("bit", "varbit", varying, p.optTypeMods())
		case kwCharacter, kwChar, kwNchar, kwVarchar, kwNational:
			p.i++
			if t.kw == kwNational && !p.accept(kwCharacter) {
				p.expect(kwChar)
			}
			varying := t.kw == kwVarchar || p.accept(kwVarying)
			return sized("bpchar", "varchar", varying, p.optPrecision())
		case kwTime, kwTimestamp:
			p.i++
			typ.Mods = p.optPrecision()
			name := t.text
			if p.accept2(kwWith, kwTime) {
				p.expect(kwZone)
				name += "tz"
			} else if p.accept2(kwWithout, kwTime) {
				p.expect(kwZone)
			}
			return set(name)
		case kwInterval:
			p.i++
			set("interval")
			typ.Mods = p.optPrecision()
			if typ.Mods == nil {
				p.intervalFields(typ)
			}
			return typ
		}
	}
	if !isName(t, typeFuncName) {
		p.fail()
	}
	typ.Name = p.qualified()
	if p.isOp("%") && p.peekAt(1).kw == kwType {
		p.i += 2
		typ.PctType = true
		return typ
	}
	typ.Mods = p.optTypeMods()
	return typ
}

// optPrecision parses an optional integer in parentheses, as the only modifier of a type.
func (p *parser) optPrecision() []ast.Expr {
	if !p.acceptPunct('(') {
		return nil
	}
	n := &ast.Number{Pos: p.pos(), Text: strconv.Itoa(p.intConst())}
	p.expectPunct(')')
	return []ast.Expr{n}
}

// optTypeMods parses optional modifiers in parentheses. As in PostgreSQL, the syntax allows any expression. A later check rejects
// everything except constants and names.
func (p *parser) optTypeMods() []ast.Expr {
	if !p.isPunct('(') {
		return nil
	}
	return parenList(p, p.expr)
}

// intervalFields parses year, day to second(3) and similar fields.
func (p *parser) intervalFields(typ *ast.TypeName) {
	t := p.peek()
	to := func(kws ...keyword) {
		typ.Fields = p.label().Text
		if !p.accept(kwTo) {
			return
		}
		last := p.oneOf(kws...)
		typ.Fields += " to " + last
		if last == "second" {
			typ.Mods = p.optPrecision()
		}
	}
	switch t.kw {
	case kwYear:
		to(kwMonth)
	case kwDay:
		to(kwHour, kwMinute, kwSecond)
	case kwHour:
		to(kwMinute, kwSecond)
	case kwMinute:
		to(kwSecond)
	case kwMonth:
		typ.Fields = p.label().Text
	case kwSecond:
		typ.Fields, typ.Mods = p.label().Text, p.optPrecision()
	}
}
