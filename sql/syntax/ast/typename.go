package ast

// TypeName is the name of a type, which has not been resolved.
//
// The parser converts the names of the SQL standard to catalog names. For example, int and integer are pg_catalog.int4, character
// varying(5) is pg_catalog.varchar with the modifier 5, and timestamp with time zone is pg_catalog.timestamptz. char without a
// length is pg_catalog.bpchar with the modifier 1.
type TypeName struct {
	Pos
	Name ObjectName `d:"1"`
	// Mods are the modifiers in parentheses, as in numeric(10,2).
	Mods []Expr `d:"2"`
	// Fields are the fields of an interval type, such as "year" or "day to second". Mods has the precision of the seconds.
	Fields string `d:"3"`
	// ArrayBounds has the size for each pair of brackets, or -1 if there is none. PostgreSQL ignores both the sizes and the
	// number of dimensions.
	ArrayBounds []int32 `d:"4"`
	// SetOf is SETOF type, the result of a function. PctType is name.column%TYPE.
	SetOf   bool `d:"5"`
	PctType bool `d:"6"`
	// OID identifies the type, or its element type if ArrayBounds is set. It is 0 until the binder has found the type, and
	// remains 0 for built-in types.
	OID OID `d:"7"`
}
