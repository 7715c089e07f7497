package types

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/spanlite/spanlite/sql/quote"
)

// Family determines how a Datum or a Vec holds the values of a type.
type Family uint8

// The families. FamNull is the family of the NULL datum, and of no type.
const (
	FamNull Family = iota
	FamBool
	FamInt
	FamFloat
	FamNumeric
	FamString
	FamBpchar
	FamTimeTZ
	FamInterval
	FamJSONB
	FamInet
	FamArray
	FamRecord
	FamCitext
	FamRange
	FamMultirange
	FamExternal // the family of no type; see External
)

// Type categories (pg_type.typcategory). PostgreSQL uses them to choose among overloaded functions and operators.
const (
	CatArray     byte = 'A'
	CatBoolean   byte = 'B'
	CatComposite byte = 'C'
	CatDateTime  byte = 'D'
	CatEnum      byte = 'E'
	CatNetwork   byte = 'I'
	CatNumeric   byte = 'N'
	CatPseudo    byte = 'P'
	CatRange     byte = 'R'
	CatString    byte = 'S'
	CatTimespan  byte = 'T'
	CatUser      byte = 'U'
	CatBitString byte = 'V'
	CatUnknown   byte = 'X'
	CatInternal  byte = 'Z'
	CatGeometric byte = 'G'
)

// T is a SQL type. A T is immutable once published, so goroutines can share it. Several Ts may describe the same type. Compare
// them with Same (OID) or Identical (OID and modifier), not by pointer.
type T struct {
	OID  OID
	Name string // pg_type.typname, such as "int4" or "_int4"
	// Typmod is the type modifier as PostgreSQL encodes it, or -1 if there is none. For varchar(n) and char(n) it is n+4; for
	// numeric(p,s), (p<<16 | s&0x7ff)+4; for time and timestamp types, the precision; for interval, fields<<16 | precision. An
	// array has the modifier of its elements.
	Typmod    int32
	Family    Family
	Category  byte
	Preferred bool
	// Kind is pg_type.typtype: b base, c composite, d domain, e enum, m multirange, p pseudo, r range.
	Kind     byte
	Len      int16 // pg_type.typlen: number of bytes, -1 if variable, -2 for a C string
	ArrayOID OID   // OID of the array type with elements of this type, 0 if none
	Elem     *T    // element type; arrays, int2vector and oidvector only
	// Labels of an enum type in ascending Order.
	Labels []EnumLabel
	// next points to the next version of an enum type, or to nil. SetSuccessor sets it.
	next *atomic.Pointer[T]
	// Fields of a composite type, or of a record whose columns are known.
	Fields []Field
	// Ranges is set for range and multirange types.
	Ranges *RangeOf
	// Domain is set if the type is a domain. Family, Category, Len, Elem, Labels, Fields and Ranges are then those of the base
	// type.
	Domain *Domain
	// Like is set for a user-defined base type. It is the built-in type whose values, text and binary form the type shares.
	Like *T
	// Definition is set for a type of an extension, but not for a domain over it.
	Definition *Definition
	// Shell means that the type has been declared but not defined yet. It has no values.
	Shell bool
	// Collation is the collation of a text, or of the texts in an array or range. 0 means that of the type (see CollationOf).
	Collation OID
	// names and fieldTypes have the names and types of Fields. Rows of a named composite type share them.
	names      []string
	fieldTypes []*T
	// nestedFields is the result of NestedFields for a composite type or a record.
	nestedFields int
	// Schema qualifies the name of a user-defined type when it is printed. It is empty for built-in types.
	Schema string
}

// EnumLabel is one value of an enum type.
type EnumLabel struct {
	Name string
	// Order is the value that a Datum holds and that is stored. The catalog leaves gaps between the numbers and never changes
	// them, so that a label can be added between two others.
	Order int64
	OID   OID
}

// Field is one column of a composite type.
type Field struct {
	Name string
	Type *T
	// Num identifies the column of a named type in stored values. It does not change when other columns are added or dropped.
	// Fields of anonymous records have no number.
	Num int16
}

// The built-in types. Use WithTypmod, VarcharN, BpcharN or NumericPS for types with a modifier.
var (
	Bool        = base(OIDBool, "bool", FamBool, CatBoolean, true, 1, 1000)
	Bytea       = base(OIDBytea, "bytea", FamString, CatUser, false, -1, 1001)
	Char        = base(OIDChar, "char", FamInt, CatInternal, false, 1, 1002)
	Name        = base(OIDName, "name", FamString, CatString, false, 64, 1003)
	Int8        = base(OIDInt8, "int8", FamInt, CatNumeric, false, 8, 1016)
	Int2        = base(OIDInt2, "int2", FamInt, CatNumeric, false, 2, 1005)
	Int4        = base(OIDInt4, "int4", FamInt, CatNumeric, false, 4, 1007)
	Text        = base(OIDText, "text", FamString, CatString, true, -1, 1009)
	Oid         = base(OIDOid, "oid", FamInt, CatNumeric, true, 4, 1028)
	Tid         = base(OIDTid, "tid", FamString, CatUser, false, 6, 1010)
	Xid         = base(OIDXid, "xid", FamInt, CatUser, false, 4, 1011)
	Cid         = base(OIDCid, "cid", FamInt, CatUser, false, 4, 1012)
	JSON        = base(OIDJSON, "json", FamString, CatUser, false, -1, 199)
	PgNodeTree  = base(OIDPgNodeTree, "pg_node_tree", FamString, CatInternal, false, -1, 0)
	Float4      = base(OIDFloat4, "float4", FamFloat, CatNumeric, false, 4, 1021)
	Float8      = base(OIDFloat8, "float8", FamFloat, CatNumeric, true, 8, 1022)
	Unknown     = pseudo(OIDUnknown, "unknown", FamString, CatUnknown, -2)
	Cidr        = base(OIDCidr, "cidr", FamInet, CatNetwork, false, -1, 651)
	Inet        = base(OIDInet, "inet", FamInet, CatNetwork, true, -1, 1041)
	Aclitem     = base(OIDAclitem, "aclitem", FamString, CatUser, false, 16, 1034)
	Bpchar      = base(OIDBpchar, "bpchar", FamBpchar, CatString, false, -1, 1014)
	Varchar     = base(OIDVarchar, "varchar", FamString, CatString, false, -1, 1015)
	Date        = base(OIDDate, "date", FamInt, CatDateTime, false, 4, 1182)
	Time        = base(OIDTime, "time", FamInt, CatDateTime, false, 8, 1183)
	Timestamp   = base(OIDTimestamp, "timestamp", FamInt, CatDateTime, false, 8, 1115)
	TimestampTZ = base(OIDTimestampTZ, "timestamptz", FamInt, CatDateTime, true, 8, 1185)
	IntervalT   = base(OIDInterval, "interval", FamInterval, CatTimespan, true, 16, 1187)
	TimeTZT     = base(OIDTimeTZ, "timetz", FamTimeTZ, CatDateTime, false, 12, 1270)
	NumericT    = base(OIDNumeric, "numeric", FamNumeric, CatNumeric, false, -1, 1231)
	Refcursor   = base(OIDRefcursor, "refcursor", FamString, CatUser, false, -1, 2201)
	UUID        = base(OIDUUID, "uuid", FamString, CatUser, false, 16, 2951)
	PgLSN       = base(OIDPgLSN, "pg_lsn", FamInt, CatUser, false, 8, 3221)
	JSONB       = base(OIDJSONB, "jsonb", FamJSONB, CatUser, false, -1, 3807)
	XML         = base(OIDXML, "xml", FamString, CatUser, false, -1, 143)
	JSONPath    = base(OIDJSONPath, "jsonpath", FamString, CatUser, false, -1, 4073)
	Bit         = base(OIDBit, "bit", FamString, CatBitString, false, -1, 1561)
	Varbit      = base(OIDVarbit, "varbit", FamString, CatBitString, true, -1, 1563)
	Macaddr     = base(OIDMacaddr, "macaddr", FamString, CatUser, false, 6, 1040)
	Macaddr8    = base(OIDMacaddr8, "macaddr8", FamString, CatUser, false, 8, 775)
	Xid8        = base(OIDXid8, "xid8", FamInt, CatUser, false, 8, 271)
	PgSnapshot  = base(OIDPgSnapshot, "pg_snapshot", FamString, CatUser, false, -1, 5039)
	TxidSnap    = base(OIDTxidSnap, "txid_snapshot", FamString, CatUser, false, -1, 2949)
	Money       = base(OIDMoney, "money", FamInt, CatNumeric, false, 8, 791)

	Int4Range = builtinRange(Int4, true, "int4range", "int4multirange", 3904, 3905, 4451, 6150)
	NumRange  = builtinRange(NumericT, false, "numrange", "nummultirange", 3906, 3907, 4532, 6151)
	TsRange   = builtinRange(Timestamp, false, "tsrange", "tsmultirange", 3908, 3909, 4533, 6152)
	TstzRange = builtinRange(TimestampTZ, false, "tstzrange", "tstzmultirange", 3910, 3911, 4534, 6153)
	DateRange = builtinRange(Date, true, "daterange", "datemultirange", 3912, 3913, 4535, 6155)
	Int8Range = builtinRange(Int8, true, "int8range", "int8multirange", 3926, 3927, 4536, 6157)

	Regproc       = base(OIDRegproc, "regproc", FamInt, CatNumeric, false, 4, 1008)
	Regprocedure  = base(OIDRegprocedure, "regprocedure", FamInt, CatNumeric, false, 4, 2207)
	Regoper       = base(OIDRegoper, "regoper", FamInt, CatNumeric, false, 4, 2208)
	Regoperator   = base(OIDRegoperator, "regoperator", FamInt, CatNumeric, false, 4, 2209)
	Regclass      = base(OIDRegclass, "regclass", FamInt, CatNumeric, false, 4, 2210)
	Regtype       = base(OIDRegtype, "regtype", FamInt, CatNumeric, false, 4, 2211)
	Regconfig     = base(OIDRegconfig, "regconfig", FamInt, CatNumeric, false, 4, 3735)
	Regdictionary = base(OIDRegdictionary, "regdictionary", FamInt, CatNumeric, false, 4, 3770)
	Regnamespace  = base(OIDRegnamespace, "regnamespace", FamInt, CatNumeric, false, 4, 4090)
	Regrole       = base(OIDRegrole, "regrole", FamInt, CatNumeric, false, 4, 4097)
	Regcollation  = base(OIDRegcollation, "regcollation", FamInt, CatNumeric, false, 4, 4192)

	RecordT               = pseudo(OIDRecord, "record", FamRecord, CatPseudo, -1)
	Cstring               = pseudo(OIDCstring, "cstring", FamString, CatPseudo, -2)
	Any                   = pseudo(OIDAny, "any", FamNull, CatPseudo, 4)
	AnyArray              = pseudo(OIDAnyArray, "anyarray", FamArray, CatPseudo, -1)
	Void                  = pseudo(OIDVoid, "void", FamString, CatPseudo, 4)
	Trigger               = pseudo(OIDTrigger, "trigger", FamNull, CatPseudo, 4)
	EventTrigger          = pseudo(OIDEventTrigger, "event_trigger", FamNull, CatPseudo, 4)
	DDLCommand            = pseudo(OIDDDLCommand, "pg_ddl_command", FamNull, CatPseudo, 8)
	Internal              = pseudo(OIDInternal, "internal", FamNull, CatPseudo, 8)
	AnyElement            = pseudo(OIDAnyElement, "anyelement", FamNull, CatPseudo, 4)
	AnyNonArray           = pseudo(OIDAnyNonArray, "anynonarray", FamNull, CatPseudo, 4)
	AnyEnum               = pseudo(OIDAnyEnum, "anyenum", FamInt, CatPseudo, 4)
	AnyCompatible         = pseudo(OIDAnyCompatible, "anycompatible", FamNull, CatPseudo, 4)
	AnyCompatibleArray    = pseudo(OIDAnyCompatibleArray, "anycompatiblearray", FamArray, CatPseudo, -1)
	AnyCompatibleNonArray = pseudo(OIDAnyCompatibleNonArray, "anycompatiblenonarray", FamNull, CatPseudo, 4)
	AnyRange              = pseudo(OIDAnyRange, "anyrange", FamRange, CatPseudo, -1)
	AnyMultirange         = pseudo(OIDAnyMultirange, "anymultirange", FamMultirange, CatPseudo, -1)

	AnyCompatibleRange      = pseudo(OIDAnyCompatibleRange, "anycompatiblerange", FamRange, CatPseudo, -1)
	AnyCompatibleMultirange = pseudo(OIDAnyCompatibleMultirange, "anycompatiblemultirange", FamMultirange, CatPseudo, -1)

	Int2Vector = vector(OIDInt2Vector, "int2vector", Int2, 1006)
	OidVector  = vector(OIDOidVector, "oidvector", Oid, 1013)
)

// Shorthands for common array types.
var (
	Int2Array   = ArrayOf(Int2)
	Int4Array   = ArrayOf(Int4)
	Int8Array   = ArrayOf(Int8)
	TextArray   = ArrayOf(Text)
	Float8Array = ArrayOf(Float8)
)

func base(oid OID, name string, f Family, cat byte, preferred bool, length int16, array OID) *T {
	return &T{OID: oid, Name: name, Typmod: -1, Family: f, Category: cat, Preferred: preferred, Kind: 'b', Len: length, ArrayOID: array}
}

func pseudo(oid OID, name string, f Family, cat byte, length int16) *T {
	t := base(oid, name, f, cat, false, length, 0)
	t.Kind = 'p'
	if oid == OIDRecord {
		t.ArrayOID = OIDRecordArray
	}
	if oid == OIDCstring {
		t.ArrayOID = 1263
	}
	return t
}

func vector(oid OID, name string, elem *T, array OID) *T {
	t := base(oid, name, FamArray, CatArray, false, -1, array)
	t.Elem = elem
	return t
}

// builtin lists all built-in types except arrays, which are derived from them.
var builtin = []*T{
	Bool, Bytea, Char, Name, Int8, Int2, Int2Vector, Int4, Regproc, Text, Oid, Tid, Xid, Cid, OidVector,
	JSON, PgNodeTree, Float4, Float8, Unknown, Cidr, Inet, Aclitem, Bpchar, Varchar, Date, Time, Timestamp,
	TimestampTZ, IntervalT, TimeTZT, NumericT, Refcursor, UUID, PgLSN, JSONB, JSONPath, XML, Bit, Varbit, Macaddr, Macaddr8, Xid8, Money, Point, Lseg, Path, Box, Polygon, Line, Circle,
	PgSnapshot, TxidSnap, TSVector, TSQuery,
	Regprocedure, Regoper, Regoperator, Regclass, Regtype, Regconfig, Regdictionary, Regnamespace, Regrole, Regcollation,
	RecordT, Cstring, Any, AnyArray, Void, Trigger, EventTrigger, DDLCommand, Internal, AnyElement, AnyNonArray, AnyEnum,
	AnyCompatible, AnyCompatibleArray, AnyCompatibleNonArray,
	AnyRange, AnyMultirange, AnyCompatibleRange, AnyCompatibleMultirange,
	Int4Range, NumRange, TsRange, TstzRange, DateRange, Int8Range,
	Int4Range.Ranges.Multirange, NumRange.Ranges.Multirange, TsRange.Ranges.Multirange, TstzRange.Ranges.Multirange, DateRange.Ranges.Multirange,
	Int8Range.Ranges.Multirange,
}

var (
	byOID   = make(map[OID]*T, 2*len(builtin))
	byName  = make(map[string]*T, 2*len(builtin))
	arrayOf = makeArrays()
)

func makeArrays() map[OID]*T {
	arrays := make(map[OID]*T, len(builtin))
	for _, t := range builtin {
		byOID[t.OID], byName[t.Name] = t, t
		if t.ArrayOID == 0 {
			continue
		}
		a := newArray(t)
		arrays[t.OID] = a
		byOID[a.OID], byName[a.Name] = a, a
	}
	for _, t := range InformationDomains { // ByName has only the names of pg_catalog
		arrays[t.OID] = newArray(t)
		byOID[t.OID], byOID[t.ArrayOID] = t, arrays[t.OID]
	}
	return arrays
}

func newArray(elem *T) *T {
	a := &T{
		OID: elem.ArrayOID, Name: "_" + elem.Name, Typmod: elem.Typmod, Family: FamArray,
		Category: CatArray, Kind: 'b', Len: -1, Elem: elem, Schema: elem.Schema,
	}
	if elem.OID == OIDRecord || elem.OID == OIDCstring {
		a.Kind, a.Category = 'p', CatPseudo
	}
	return a
}

// Builtin returns all built-in types in the order of their OIDs, including arrays and the types of extensions.
func Builtin() []*T {
	return slices.SortedFunc(maps.Values(byOID), func(a, b *T) int { return int(a.OID) - int(b.OID) })
}

// ByOID returns the built-in type with the OID, or nil.
func ByOID(oid OID) *T { return byOID[oid] }

// ByName returns the built-in type with the given lower-case name, or nil. The name is the internal one, such as "int4" or
// "_text", or an SQL spelling of a single word, such as "integer", "varchar" or "decimal". Types of extensions are not included.
func ByName(name string) *T {
	if t := byName[name]; t != nil {
		return t
	}
	return sqlNames[name]
}

// sqlNames has the SQL spellings that differ from pg_type.typname.
var sqlNames = map[string]*T{
	"boolean": Bool, "integer": Int4, "int": Int4, "smallint": Int2, "bigint": Int8, "real": Float4,
	"float": Float8, "double precision": Float8, "decimal": NumericT, "dec": NumericT, "numeric": NumericT,
	"character varying": Varchar, "character": Bpchar, "bit varying": Varbit,
	"timestamp without time zone": Timestamp, "timestamp with time zone": TimestampTZ,
	"time without time zone": Time, "time with time zone": TimeTZT,
	"serial": Int4, "bigserial": Int8, "smallserial": Int2,
}

// ArrayOf returns the array type with elements of type elem, or nil if there is none. For an array type it returns the type
// itself, because PostgreSQL's arrays have any number of dimensions.
func ArrayOf(elem *T) *T {
	if elem.Family == FamArray && elem.OID != OIDInt2Vector && elem.OID != OIDOidVector && elem.Domain == nil {
		return elem
	}
	a := arrayOf[elem.OID]
	if a != nil && (elem.Typmod == -1 && len(elem.Fields) == 0) {
		return a
	}
	if elem.ArrayOID == 0 {
		return nil
	}
	return newArray(elem)
}

// NewEnum describes a user-defined enum type. Labels must be in ascending Order.
func NewEnum(oid, arrayOID OID, schema, name string, labels []EnumLabel) *T {
	return &T{OID: oid, Name: name, Schema: schema, Typmod: -1, Family: FamInt, Category: CatEnum, Kind: 'e',
		Len: 4, ArrayOID: arrayOID, Labels: labels, next: new(atomic.Pointer[T])}
}

// NewRecord describes an anonymous record whose columns are known.
func NewRecord(fields []Field) *T {
	t := *RecordT
	t.Fields, t.nestedFields = fields, countNested(fields)
	return &t
}

// NewComposite describes a named composite type, such as a table's row type.
func NewComposite(oid, arrayOID OID, schema, name string, fields []Field) *T {
	t := &T{OID: oid, Name: name, Schema: schema, Typmod: -1, Family: FamRecord, Category: CatComposite, Kind: 'c',
		Len: -1, ArrayOID: arrayOID, Fields: fields, nestedFields: countNested(fields)}
	t.names, t.fieldTypes = rowShape(fields)
	return t
}

// WithTypmod returns t with the modifier, which it does not check. If t already has the modifier, it returns t itself.
func (t *T) WithTypmod(typmod int32) *T {
	if t.Typmod == typmod {
		return t
	}
	u := *t
	u.Typmod = typmod
	if u.Elem != nil {
		u.Elem = u.Elem.WithTypmod(typmod)
	}
	return &u
}

// VarcharN returns varchar(n).
func VarcharN(n int) *T { return Varchar.WithTypmod(int32(n) + 4) }

// BpcharN returns char(n).
func BpcharN(n int) *T { return Bpchar.WithTypmod(int32(n) + 4) }

// NumericPS returns numeric(precision, scale). The scale may be negative.
func NumericPS(precision, scale int) *T {
	return NumericT.WithTypmod(int32(precision)<<16 | int32(scale)&0x7ff + 4)
}

// NumericPrecisionScale decodes a numeric type modifier. If there is no modifier (-1), ok is false.
func NumericPrecisionScale(typmod int32) (precision, scale int, ok bool) {
	if typmod < 4 {
		return 0, 0, false
	}
	m := typmod - 4
	s := int(m & 0x7ff)
	if s > 1023 { // an 11-bit two's complement number
		s -= 2048
	}
	return int(m >> 16 & 0xffff), s, true
}

// Same reports whether t and u are the same type. It ignores modifiers.
func (t *T) Same(u *T) bool { return t.OID == u.OID }

// Identical reports whether t and u are the same type with the same modifier.
func (t *T) Identical(u *T) bool { return t.OID == u.OID && t.Typmod == u.Typmod }

// IsArray reports whether t is an array type. int2vector and oidvector are array types.
func (t *T) IsArray() bool { return t.Elem != nil }

// IsPolymorphic reports whether t is a pseudo-type that stands for a type derived from a call's arguments, such as anyelement.
// The pseudo-type "any" is not polymorphic.
func (t *T) IsPolymorphic() bool {
	switch t.OID {
	case OIDAnyElement, OIDAnyArray, OIDAnyNonArray, OIDAnyEnum, OIDAnyCompatible, OIDAnyCompatibleArray, OIDAnyCompatibleNonArray,
		OIDAnyRange, OIDAnyMultirange, OIDAnyCompatibleRange, OIDAnyCompatibleMultirange:
		return true
	}
	return false
}

// IsReg reports whether t is one of the reg* aliases of oid.
func (t *T) IsReg() bool {
	switch t.OID {
	case OIDRegproc, OIDRegprocedure, OIDRegoper, OIDRegoperator, OIDRegclass, OIDRegtype,
		OIDRegconfig, OIDRegdictionary, OIDRegnamespace, OIDRegrole, OIDRegcollation:
		return true
	}
	return false
}

// IsEnum reports whether t is an enum type.
func (t *T) IsEnum() bool { return t.Kind == 'e' }

// Label returns the enum label with the given Order.
func (t *T) Label(order int64) (EnumLabel, bool) {
	i, ok := slices.BinarySearchFunc(t.Labels, order, func(l EnumLabel, o int64) int { return cmp.Compare(l.Order, o) })
	if !ok {
		return EnumLabel{}, false
	}
	return t.Labels[i], true
}

// SetSuccessor records that next has replaced the enum type t. A running statement keeps t, but can still get rows with the labels of next, for
// example after it has waited for a row. It is safe for concurrent use.
func (t *T) SetSuccessor(next *T) { t.next.CompareAndSwap(nil, next) }

// NewestLabels returns the labels of the newest version of an enum type.
func (t *T) NewestLabels() []EnumLabel { return t.newest().Labels }

func (t *T) newest() *T {
	for t.next != nil && t.next.Load() != nil {
		t = t.next.Load()
	}
	return t
}

// labelOfValue returns the label of a value of an enum type, even if only a later version of t has it. It panics with UnknownLabel if no
// version has it. s may be nil.
func (t *T) labelOfValue(d Datum, s *Settings) EnumLabel {
	l, ok := t.Label(d.Int())
	if !ok {
		l, ok = t.newest().Label(d.Int())
	}
	if !ok && s != nil && s.Names != nil { // a function of the statement may have added the label
		if own := s.Names.LookupType(t.OID); own != nil {
			l, ok = own.Label(d.Int())
		}
	}
	if !ok {
		panic(UnknownLabel{t.Name})
	}
	return l
}

// UnknownLabel is the panic for a value that has no label in its enum type. Another node may just have added the label. Package guard turns the
// panic into an error of the statement.
type UnknownLabel struct{ Type string }

// IsNumber reports whether t is an integer, float or numeric type.
func (t *T) IsNumber() bool {
	switch t.OID {
	case OIDInt2, OIDInt4, OIDInt8, OIDFloat4, OIDFloat8, OIDNumeric:
		return true
	}
	return false
}

// String returns the type as format_type prints it, such as "integer", "character varying(3)" or "numeric(10,2)[]".
func (t *T) String() string { return FormatType(t, t.Typmod, true) }

// FormatType returns the SQL spelling of t, as PostgreSQL's format_type does. It omits the modifier unless withTypmod is set.
func FormatType(t *T, typmod int32, withTypmod bool) string {
	if t == nil {
		return "???"
	}
	if t.IsArray() && t.OID != OIDInt2Vector && t.OID != OIDOidVector && t.Domain == nil {
		return FormatType(t.Elem, typmod, withTypmod) + "[]"
	}
	if !withTypmod {
		typmod = -1
	}
	switch t.OID {
	case OIDBool:
		return "boolean"
	case OIDChar:
		return `"char"`
	case OIDInt2:
		return "smallint"
	case OIDInt4:
		return "integer"
	case OIDInt8:
		return "bigint"
	case OIDFloat4:
		return "real"
	case OIDFloat8:
		return "double precision"
	case OIDAny:
		return `"any"`
	case OIDVarchar:
		return "character varying" + lengthModifier(typmod)
	case OIDBpchar:
		if typmod < 4 {
			if withTypmod {
				return "bpchar"
			}
			return "character"
		}
		return "character" + lengthModifier(typmod)
	case OIDBit, OIDVarbit:
		name := "bit"
		if t.OID == OIDVarbit {
			name = "bit varying"
		}
		switch {
		case typmod >= 0:
			return name + "(" + strconv.Itoa(int(typmod)) + ")"
		case withTypmod && t.OID == OIDBit:
			return `"bit"` // in SQL, bit without a length means bit(1)
		}
		return name
	case OIDNumeric:
		if p, s, ok := NumericPrecisionScale(typmod); ok {
			return "numeric(" + strconv.Itoa(p) + "," + strconv.Itoa(s) + ")"
		}
		return "numeric"
	case OIDTime:
		return "time" + precisionModifier(typmod) + " without time zone"
	case OIDTimeTZ:
		return "time" + precisionModifier(typmod) + " with time zone"
	case OIDTimestamp:
		return "timestamp" + precisionModifier(typmod) + " without time zone"
	case OIDTimestampTZ:
		return "timestamp" + precisionModifier(typmod) + " with time zone"
	case OIDInterval:
		return "interval" + intervalModifier(typmod)
	case OIDJSON:
		return "json"
	}
	name := quote.Ident(t.Name)
	if t.Definition != nil {
		name += precisionModifier(typmod)
	}
	if t.Schema != "" {
		return quote.Ident(t.Schema) + "." + name
	}
	return name
}

// Plain returns the name of t for messages, without the modifier. It omits the schema if that is public or the session's
// temporary schema.
func (t *T) Plain() string {
	name := FormatType(t, -1, false)
	if _, temporary, ok := strings.Cut(name, "."); ok && strings.HasPrefix(name, "pg_temp_") {
		return temporary
	}
	return strings.TrimPrefix(name, "public.")
}

func lengthModifier(typmod int32) string {
	if typmod < 4 {
		return ""
	}
	return "(" + strconv.Itoa(int(typmod-4)) + ")"
}

func precisionModifier(typmod int32) string {
	if typmod < 0 {
		return ""
	}
	return "(" + strconv.Itoa(int(typmod)) + ")"
}

// Field bits of an interval type modifier (fields<<16 | precision).
const (
	intervalMonth     = 1 << 1
	intervalYear      = 1 << 2
	intervalDay       = 1 << 3
	intervalHour      = 1 << 10
	intervalMinute    = 1 << 11
	intervalSecond    = 1 << 12
	intervalFullRange = 0x7fff
	intervalFullPrec  = 0xffff
)

// IntervalFields maps the field restrictions of interval types, such as "year to month", to the bits of the type modifier.
var IntervalFields = map[string]int32{
	"year": intervalYear, "month": intervalMonth, "day": intervalDay, "hour": intervalHour,
	"minute": intervalMinute, "second": intervalSecond,
	"year to month":    intervalYear | intervalMonth,
	"day to hour":      intervalDay | intervalHour,
	"day to minute":    intervalDay | intervalHour | intervalMinute,
	"day to second":    intervalDay | intervalHour | intervalMinute | intervalSecond,
	"hour to minute":   intervalHour | intervalMinute,
	"hour to second":   intervalHour | intervalMinute | intervalSecond,
	"minute to second": intervalMinute | intervalSecond,
}

// IntervalTypmod encodes an interval modifier. If fields is 0, all fields are allowed. If precision is -1, there is none.
func IntervalTypmod(fields int32, precision int) int32 {
	if fields == 0 && precision < 0 {
		return -1
	}
	fields = cmp.Or(fields, intervalFullRange)
	p := int32(intervalFullPrec)
	if precision >= 0 {
		p = int32(precision)
	}
	return fields<<16 | p
}

func intervalModifier(typmod int32) string {
	if typmod < 0 {
		return ""
	}
	fields, prec := typmod>>16&intervalFullRange, typmod&0xffff
	s := ""
	if fields != intervalFullRange {
		for name, bits := range IntervalFields {
			if bits == fields {
				s = " " + name
			}
		}
	}
	if prec != intervalFullPrec {
		s += "(" + strconv.Itoa(int(prec)) + ")"
	}
	return s
}

// CharLengthMax is the largest n of char(n) and varchar(n).
const CharLengthMax = 10 << 20
