package types

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The binary form of the wire protocol cannot restore each value of a running query. It lacks the field names of an anonymous record. Its
// reader refuses texts that are not UTF-8, such as the sort keys of a collation, and it checks domains again. So temporary files, results from
// other nodes and the keys of caches use the internal form, which its reader does not validate. The form is never stored. A change to it needs
// a new version in sql/remote and sql/exec/scan. Numbers are varints unless noted:
//
//	integer, boolean    the number
//	float               8 bytes, big-endian
//	bytes, such as text length | bytes
//	array               [type of the elements, for anyarray] | dimensions | (length | lower bound)... | element...
//	record              fields | 0, or 1 + the number of own names | (length | name)... | (0, or an own type | element)...
//	other               4 bytes of length | binary form
//
//	element             0 for NULL, or 1 | value
//	type                OID | modifier | collation
//
// Names and types are a record's own if they differ from those that the reader knows.

var errInternalForm = sqlstate.New(sqlstate.InternalError, "malformed value in a temporary file or a message")

// AppendInternal appends the internal form of d, a value of type t that is not NULL. The form contains its own length.
func AppendInternal(dst []byte, t *T, d Datum) []byte {
	switch t = t.Basic(); {
	case t.Family == FamInt, t.Family == FamBool:
		return binary.AppendVarint(dst, d.Int())
	case t.Family == FamFloat:
		return be.AppendUint64(dst, math.Float64bits(d.Float()))
	case t.Family.byteHeld():
		return appendCounted(dst, d.Bytes())
	case t.Family == FamArray:
		return appendInternalArray(dst, t, d.Array())
	case t.Family == FamRecord:
		return appendInternalRecord(dst, t, d.Record())
	}
	return appendSized(dst, t, d, nil)
}

func appendCounted(dst, b []byte) []byte {
	return longbytes.Append(binary.AppendUvarint(dst, uint64(len(b))), b)
}

// AppendNullable is like AppendInternal for a value that may be NULL. The result can be the key of a cache: two values have the same form
// only if no function can tell them apart. For example, 1.0 equals 1.00, but is printed differently.
func AppendNullable(dst []byte, t *T, d Datum) []byte {
	if d.IsNull() {
		return append(dst, 0)
	}
	return AppendInternal(append(dst, 1), t, d)
}

func appendOwnType(dst []byte, t *T) []byte {
	return binary.AppendUvarint(binary.AppendVarint(binary.AppendUvarint(dst, uint64(t.OID)), int64(t.Typmod)), uint64(t.Collation))
}

// selfDescribing returns the type by which a value is encoded if its type is given by an OID. The OID of an anonymous record does not tell its
// fields, so the value must.
func selfDescribing(t *T) *T {
	switch t.Family {
	case FamArray:
		return AnyArray
	case FamRecord:
		return RecordT
	}
	return t
}

func appendInternalArray(dst []byte, t *T, a *Array) []byte {
	elem := t.Elem
	if elem == nil {
		dst, elem = appendOwnType(dst, a.Elem), selfDescribing(a.Elem)
	}
	dst = binary.AppendUvarint(dst, uint64(len(a.Dims)))
	for _, dim := range a.Dims {
		dst = binary.AppendVarint(binary.AppendVarint(dst, int64(dim.Len)), int64(dim.Lower))
	}
	for _, e := range a.Elems {
		dst = AppendNullable(dst, elem, e)
	}
	return dst
}

func appendInternalRecord(dst []byte, t *T, r *Record) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(r.Fields)))
	if slices.EqualFunc(r.Names, t.Fields, func(name string, f Field) bool { return name == f.Name }) {
		dst = append(dst, 0)
	} else {
		dst = binary.AppendUvarint(dst, uint64(1+len(r.Names)))
		for _, name := range r.Names {
			dst = appendCounted(dst, []byte(name))
		}
	}
	for i, f := range r.Fields {
		if ft := r.FieldType(t, i); i < len(t.Fields) && ft == t.Fields[i].Type {
			dst = AppendNullable(append(dst, 0), ft, f)
		} else {
			dst = AppendNullable(appendOwnType(dst, ft), selfDescribing(ft), f)
		}
	}
	return dst
}

// ReadInternal reads a value that AppendInternal has appended with the type t. The result may alias the input. After an error, the result is NULL, and
// in.Err returns the error.
func ReadInternal(in *unpack.Reader, t *T, s *Settings) (d Datum) {
	switch t = t.Basic(); {
	case t.Family == FamInt, t.Family == FamBool:
		d = Datum{n: in.Varint(), fam: t.Family}
	case t.Family == FamFloat:
		d = NewFloat(math.Float64frombits(in.Uint(8)))
	case t.Family.byteHeld():
		d = NewBytesOf(t.Family, in.Bytes())
	case t.Family == FamArray:
		d = NewArrayDatum(readInternalArray(in, t, s))
	case t.Family == FamRecord:
		d = NewRecordDatum(readInternalRecord(in, t, s))
	default:
		if b := in.Take(in.Int32()); in.Err() == nil {
			var err error
			d, err = ParseBinary(t, b, s)
			in.Fail(err)
		}
	}
	if in.Err() != nil {
		return Null
	}
	return d
}

// ReadNullable reads a value that AppendNullable has appended.
func ReadNullable(in *unpack.Reader, t *T, s *Settings) Datum {
	if in.Uvarint(1) == 0 {
		return Null
	}
	return ReadInternal(in, t, s)
}

// readOwnType reads the rest of a type after its OID.
func readOwnType(in *unpack.Reader, oid OID, s *Settings) *T {
	typmod, collation := int32(in.Varint()), OID(in.Uvarint(math.MaxUint32))
	t := ByOID(oid)
	if t == nil && s != nil && s.Names != nil {
		t = s.Names.LookupType(oid)
	}
	if t == nil {
		in.Fail(sqlstate.New(sqlstate.UndefinedObject, "type with OID %d does not exist", oid))
	}
	return cmp.Or(t, Unknown).WithTypmod(typmod).WithCollation(collation)
}

func readInternalArray(in *unpack.Reader, t *T, s *Settings) *Array {
	a, elem := &Array{Elem: t.Elem}, t.Elem
	if elem == nil {
		a.Elem = readOwnType(in, OID(in.Uvarint(math.MaxUint32)), s)
		elem = selfDescribing(a.Elem)
	}
	for range in.Uvarint(arrayMaxDims) {
		a.Dims = append(a.Dims, ArrayDim{Len: int32(in.Varint()), Lower: int32(in.Varint())})
	}
	n, err := CheckDims(a.Dims)
	if err != nil || n > in.Len() {
		in.Fail(errInternalForm)
		return a
	}
	a.Elems = make([]Datum, n)
	for i := range n {
		a.Elems[i] = ReadNullable(in, elem, s)
	}
	return a
}

func readInternalRecord(in *unpack.Reader, t *T, s *Settings) *Record {
	n := in.Uvarint(uint64(in.Len()))
	r := &Record{Types: make([]*T, n), Fields: make([]Datum, n)}
	if names := in.Uvarint(uint64(in.Len())); names > 0 {
		for range names - 1 {
			r.Names = append(r.Names, string(in.Bytes()))
		}
	} else if r.Names = t.names; r.Names == nil && len(t.Fields) > 0 {
		r.Names, _ = rowShape(t.Fields)
	}
	for i := 0; i < len(r.Fields) && in.Err() == nil; i++ {
		switch oid := OID(in.Uvarint(math.MaxUint32)); {
		case oid != 0:
			r.Types[i] = readOwnType(in, oid, s)
			r.Fields[i] = ReadNullable(in, selfDescribing(r.Types[i]), s)
		case i < len(t.Fields):
			r.Types[i] = t.Fields[i].Type
			r.Fields[i] = ReadNullable(in, r.Types[i], s)
		default:
			in.Fail(errInternalForm)
		}
	}
	return r
}
