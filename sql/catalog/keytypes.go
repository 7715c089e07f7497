package catalog

import (
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// KeyTypes are the types of a column of a foreign key and of the column that it references. Domains are replaced by their
// base types. The values are compared in the referenced type.
type KeyTypes struct{ From, To *types.T }

// Types returns the types for the foreign key's column i. t has the foreign key, and ref is the referenced table.
func (fk *ForeignKey) Types(i int, t, ref *Table) KeyTypes {
	return KeyTypes{t.Column(fk.Columns[i]).Type.Basic(), ref.Column(fk.RefColumns[i]).Type.Basic()}
}

// among reports whether both types are in a list.
func (k KeyTypes) among(oids ...types.OID) bool {
	return slices.Contains(oids, k.From.OID) && slices.Contains(oids, k.To.OID)
}

// Direct reports whether the values of the two types can be compared without a conversion. The same types.Family does not suffice.
func (k KeyTypes) Direct() bool {
	return k.From.Same(k.To) || k.among(types.OIDInt2, types.OIDInt4, types.OIDInt8) || k.among(types.OIDFloat4, types.OIDFloat8) ||
		k.among(types.OIDText, types.OIDVarchar, types.OIDName) || k.among(types.OIDInet, types.OIDCidr) || k.among(types.OIDBit, types.OIDVarbit)
}

// Valid reports whether a new foreign key may have the types.
func (k KeyTypes) Valid() bool {
	if k.Direct() || k.among(types.OIDDate, types.OIDTimestamp, types.OIDTimestampTZ) {
		return true
	}
	_, context, ok := types.FindCast(k.From, k.To)
	namesObject := k.From.Category == types.CatString && k.To.Category != types.CatString // such as text to regclass
	return ok && context == types.CastImplicit && !k.To.IsArray() && !namesObject
}

// Referenced returns the value that d references. ok is false if the referenced type has no equal value. d is not NULL.
func (k KeyTypes) Referenced(s *types.Settings, d types.Datum) (key types.Datum, ok bool, err error) {
	if k.Direct() {
		return d, true, nil
	}
	from, to := k.From.WithTypmod(-1), k.To.WithTypmod(-1)
	key, context, err := assignKey(s, d, from, to)
	if context == types.CastImplicit || err != nil {
		return key, err == nil, err
	}
	back, _, err := assignKey(s, key, to, from) // the cast may have rounded, such as a timestamp to a date
	return key, err == nil && types.Equal(back, d), err
}

// Cascaded returns the value that ON UPDATE CASCADE assigns for a new referenced value.
func (k KeyTypes) Cascaded(s *types.Settings, key types.Datum) (types.Datum, error) {
	if key.IsNull() {
		return key, nil
	}
	d, _, err := assignKey(s, key, k.To, k.From)
	return d, err
}

// assignKey converts a value as an assignment does. It also returns the context of the cast.
func assignKey(s *types.Settings, d types.Datum, from, to *types.T) (_ types.Datum, _ types.CastContext, err error) {
	cast, context, ok := types.FindCast(from, to)
	if !ok {
		return types.Null, 0, sqlstate.New(sqlstate.DatatypeMismatch, "a foreign key cannot convert type %s to %s", from.Plain(), to.Plain())
	}
	if cast != nil {
		d, err = cast(s, d, from, to, false)
	}
	return d, context, err
}
