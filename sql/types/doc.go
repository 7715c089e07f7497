// Package types holds Spanlite's SQL types and values: PostgreSQL's type system without its catalog.
//
//	T       a type: OID, type modifier, element type, category. Immutable.
//	Datum   one value or NULL in 24 bytes. It holds numbers, booleans and
//	        times without a pointer.
//	Vec     a column of up to BatchSize values in typed slices
//	Batch   columns of equal length with a selection vector
//
// A codec (ParseText, ParseBinary, or package rowenc) makes a value. Expressions compute with it. A codec then prints it
// (AppendText, AppendBinary) into a buffer that the caller owns.
//
// # Representation
//
// The Family of a type determines what a Datum of the type holds:
//
//	FamBool      0 or 1
//	FamInt       int2, int4, int8, oid and the reg* types (zero-extended), "char",
//	             date (days since 2000-01-01), time (microseconds), timestamp and
//	             timestamptz (microseconds since 2000-01-01 UTC), enum (the label's
//	             Order), xid, money (cents), pg_lsn and xid8 (see NewUint64)
//	FamFloat     float4 (held as the float64 of equal value), float8
//	FamNumeric   int64 coefficient and scale, or *apd.Decimal when that overflows
//	FamString    text, varchar, name, unknown, bytea, uuid, json, jsonpath, macaddr, and bit strings as
//	             their digits (all compare as bytes); geometric types, tsvector and tsquery;
//	             the types of extensions (extension.go)
//	FamBpchar    char(n), padded with blanks; comparisons ignore trailing blanks
//	FamTimeTZ    microseconds of local time and zone in seconds west of Greenwich
//	FamInterval  *Interval (months, days, microseconds)
//	FamJSONB     the flat format drawn in jsonb.go
//	FamCitext    text that is compared without regard to case
//	FamInet      inet, cidr: prefix length and address bytes (inet.go)
//	FamArray     *Array, whose elements may still be in their stored form (storedarray.go)
//	FamRecord    *Record
//	FamRange     *Range, FamMultirange *Multirange (range.go)
//
// As in PostgreSQL, the infinities of the date and time types are the smallest and the largest integer. So values compare as
// integers.
//
// # Invariants
//
//   - Compare is a total order per family. NaN equals NaN and is greater than all other numbers. -0 equals 0. Callers
//     handle NULL.
//   - Equal values of a family have equal hashes. For example, 1.0 and 1.00 do.
//   - A Datum of variable length aliases the memory from which it was made. Clone it to keep it longer than that memory.
//   - Every user-visible error is a *sqlstate.Error with PostgreSQL's text.
//
// # Not done here
//
// The Names interface in Settings resolves names of objects (regclass and similar types).
// Text always compares by bytes (the "C" collation).
package types
