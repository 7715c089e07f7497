package types

// BaseForms returns the built-in types whose input and output functions can define a user-defined base type. The names of these
// functions begin with the keys, as in int4in and numeric_out.
func BaseForms() map[string]*T {
	return map[string]*T{"bool": Bool, "int2": Int2, "int4": Int4, "int8": Int8, "float4": Float4, "float8": Float8,
		"numeric_": NumericT, "text": Text, "varchar": Varchar, "bytea": Bytea}
}

// NewBase describes a user-defined base type with the values of a type from BaseForms. It has none of that type's operators,
// functions and casts, and no order.
func NewBase(oid, arrayOID OID, schema, name string, like *T) *T {
	t := base(oid, name, like.Family, CatUser, false, like.Len, arrayOID)
	t.Schema, t.Like = schema, like
	return t
}

// NewShell describes a type that has only a name.
func NewShell(oid OID, schema, name string) *T {
	t := pseudo(oid, name, FamString, CatPseudo, 4)
	t.Schema, t.Shell = schema, true
	return t
}

// Form returns the type that determines how the values of t are stored. It looks through domains and user-defined base types.
func (t *T) Form() *T {
	if t.Like != nil {
		return t.Like
	}
	return t.Basic()
}
