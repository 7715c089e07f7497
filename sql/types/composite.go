package types

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// NestedFieldsMax limits T.NestedFields. Forty types that each contain the previous one twice have 2^40 fields. The walks over a
// type visit every field and cannot be cancelled, so the catalog and the binder refuse larger types.
const NestedFieldsMax = 100_000

// CheckNestedFields returns an error if n exceeds NestedFieldsMax.
func CheckNestedFields(n int) error {
	if n <= NestedFieldsMax {
		return nil
	}
	return sqlstate.New(sqlstate.ProgramLimitExceeded, "composite types can have at most %d fields", NestedFieldsMax).
		WithDetail("The fields of nested composite types count each time they occur.")
}

// NestedFields returns the number of fields at all levels of t. It returns NestedFieldsMax+1 if there are more.
func (t *T) NestedFields() int {
	switch t = t.Basic(); {
	case t.Elem != nil:
		return t.Elem.NestedFields()
	case t.Ranges != nil:
		return t.Ranges.Subtype.NestedFields()
	}
	return t.nestedFields
}

func countNested(fields []Field) int {
	n := len(fields)
	for _, f := range fields {
		if f.Type != nil {
			n += f.Type.NestedFields()
		}
	}
	return min(n, NestedFieldsMax+1)
}

// Contains reports whether values of t can contain values of the type with the OID. The type may be t itself, its element type,
// its base type, or the type of a field.
func (t *T) Contains(oid OID) bool {
	return t.ContainsFunc(func(part *T) bool { return part.OID == oid })
}

// SameDefinition is like SameShape, but also compares the names, labels, constraints and defaults at all levels.
func (t *T) SameDefinition(u *T) bool {
	sameCheck := func(k, l DomainCheck) bool { return k.Name == l.Name && k.SQL == l.SQL }
	return t == u || t.SameShape(u) && slices.EqualFunc(t.Contained(), u.Contained(), func(a, b *T) bool {
		moved := a.Schema != b.Schema && a.Schema != "" && b.Schema != "" // the row type of a relation may lack its schema
		if a.Name != b.Name || moved || !slices.Equal(a.Labels, b.Labels) {
			return false
		}
		d, e := a.Domain, b.Domain
		return d == e || d.NotNull == e.NotNull && d.Default == e.Default && slices.EqualFunc(d.Checks, e.Checks, sameCheck)
	})
}

// Contained returns t and all types that it contains, in depth-first order.
func (t *T) Contained() (parts []*T) {
	t.ContainsFunc(func(part *T) bool {
		parts = append(parts, part)
		return false
	})
	return parts
}

// ContainsFunc is like Contains for the types for which f returns true.
func (t *T) ContainsFunc(f func(*T) bool) bool {
	if f(t) {
		return true
	}
	if t.Domain != nil {
		return t.Domain.Base.ContainsFunc(f) // the other parts of a domain are those of its base
	}
	if t.Elem != nil && t.Elem.ContainsFunc(f) || t.Ranges != nil && t.Ranges.Subtype.ContainsFunc(f) {
		return true
	}
	return slices.ContainsFunc(t.Fields, func(field Field) bool { return field.Type.ContainsFunc(f) })
}

// SameShape reports whether t and u have the same fields at all levels. Two descriptions of the same composite type can differ,
// if one was read from the catalog before an ALTER TYPE and the other after it.
func (t *T) SameShape(u *T) bool {
	if t == u {
		return true
	}
	if !t.Identical(u) || len(t.Fields) != len(u.Fields) || (t.Elem == nil) != (u.Elem == nil) || t.Elem != nil && !t.Elem.SameShape(u.Elem) {
		return false
	}
	if t.Ranges != nil && !t.Ranges.Subtype.SameShape(u.Ranges.Subtype) {
		return false
	}
	for i, f := range t.Fields {
		if g := u.Fields[i]; f.Name != g.Name || f.Num != g.Num || !f.Type.SameShape(g.Type) {
			return false
		}
	}
	return true
}

// Shapeless returns t without the fields of an anonymous record, or of the anonymous records in an array. It returns other types
// unchanged. All anonymous records have the same OID, so a value that can have several sources must not keep the fields of one.
func (t *T) Shapeless() *T {
	switch t.OID {
	case OIDRecord:
		return RecordT
	case OIDRecordArray:
		return ArrayOf(RecordT)
	}
	return t
}

// Merge returns the type of a value that has either type t or type u. Both have the same OID. The result is t, unless they are
// anonymous records with different fields.
func (t *T) Merge(u *T) *T {
	if t.SameShape(u) {
		return t
	}
	return t.Shapeless()
}

// CompareRows orders two rows as the comparison operators do, or tests only whether they are equal. It returns an error if it
// reaches two fields of different types, or of a type that cannot be compared.
func CompareRows(a, b *Record, equality bool) (int, error) {
	return compareFields(a, b, func(t *T, x, y Datum) (int, error) {
		switch {
		case equality && !t.Equatable():
			return 0, sqlstate.New(sqlstate.UndefinedFunction, "could not identify an equality operator for type %s", t.Plain())
		case !equality && !t.Orderable():
			return 0, sqlstate.New(sqlstate.UndefinedFunction, "could not identify a comparison function for type %s", t.Plain())
		}
		return Compare(x, y), nil
	})
}

// CompareImages orders two rows by the bytes in which PostgreSQL stores them. Equal images mean identical values, so 1.0 differs
// from 1.00. For some types, such as numeric, the order is another than in PostgreSQL.
func CompareImages(a, b *Record) (int, error) {
	return compareFields(a, b, func(t *T, x, y Datum) (int, error) {
		if t = t.Basic(); t.Len == 1 || t.Len == 2 || t.Len == 4 || t.Len == 8 { // held as an unsigned number of 64 bits
			return cmp.Compare(wordOf(t, x), wordOf(t, y)), nil
		}
		p, q := AppendBinary(nil, t, x), AppendBinary(nil, t, y)
		if t.Category == CatGeometric && t.Len > 0 { // the numbers are stored with the lowest byte first
			for i := 0; i+8 <= min(len(p), len(q)); i += 8 {
				slices.Reverse(p[i : i+8])
				slices.Reverse(q[i : i+8])
			}
		}
		return bytes.Compare(p, q), nil
	})
}

func wordOf(t *T, d Datum) uint64 {
	if t.OID == OIDFloat4 {
		return uint64(int32(math.Float32bits(float32(d.Float()))))
	}
	return uint64(d.n)
}

// compareFields orders two rows by their fields. NULL sorts last.
func compareFields(a, b *Record, compare func(t *T, x, y Datum) (int, error)) (int, error) {
	for i := range min(len(a.Fields), len(b.Fields)) {
		if t, u := a.Types[i], b.Types[i]; t.OID != u.OID {
			return 0, sqlstate.New(sqlstate.DatatypeMismatch, "cannot compare dissimilar column types %s and %s at record column %d",
				t.Plain(), u.Plain(), i+1)
		}
		x, y := a.Fields[i], b.Fields[i]
		if x.IsNull() || y.IsNull() {
			if c := CompareNulls(x, y); c != 0 {
				return c, nil
			}
			continue
		}
		if c, err := compare(a.Types[i], x, y); c != 0 || err != nil {
			return c, err
		}
	}
	if len(a.Fields) != len(b.Fields) {
		return 0, sqlstate.New(sqlstate.DatatypeMismatch, "cannot compare record types with different numbers of columns")
	}
	return 0, nil
}

// SameFields reports whether all rows of t and u can be compared without an error.
func (t *T) SameFields(u *T) bool {
	return len(t.Fields) == len(u.Fields) && len(t.Fields) > 0 &&
		slices.EqualFunc(t.Fields, u.Fields, func(f, g Field) bool { return f.Type.OID == g.Type.OID })
}

// Row returns a value of the composite type t. It takes ownership of values.
func (t *T) Row(values []Datum) Datum {
	r := &Record{Types: t.fieldTypes, Names: t.names, Fields: values}
	if len(r.Types) != len(t.Fields) {
		r.Names, r.Types = rowShape(t.Fields)
	}
	return NewRecordDatum(r)
}

// rowShape returns the names and types of fields in the form that Record uses.
func rowShape(fields []Field) (names []string, ts []*T) {
	names, ts = make([]string, len(fields)), make([]*T, len(fields))
	for i, f := range fields {
		names[i], ts[i] = f.Name, f.Type
	}
	return names, ts
}

// CheckRowTypes returns an error if the fields of a function's record do not fit the columns that the query expects.
func CheckRowTypes(returned, expected []*T) error {
	err := sqlstate.New(sqlstate.DatatypeMismatch, "function return row and query-specified return row do not match")
	if len(returned) != len(expected) {
		attributes := "attributes"
		if len(returned) == 1 {
			attributes = "attribute"
		}
		return err.WithDetail("Returned row contains %d %s, but query expects %d.", len(returned), attributes, len(expected))
	}
	for i, t := range returned {
		if t.Basic().OID != expected[i].Basic().OID {
			return err.WithDetail("Returned type %s at ordinal position %d, but query expects %s.", t.Plain(), i+1, expected[i].Plain())
		}
	}
	return nil
}
