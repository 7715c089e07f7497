package types

import (
	"encoding/binary"
	"math"
	"math/bits"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// StableHash returns PostgreSQL's hash of a value, as hashint4extended and similar functions compute it. It never changes, unlike
// Hash. The lower half for the seed 0 is the result of the functions with 32 bits, such as hashint4. The type must be Hashable.
func StableHash(t *T, d Datum, seed uint64) uint64 {
	t = t.Form()
	if t.Elem != nil {
		return hashElems(t, d, seed)
	}
	switch t.Family {
	case FamInt:
		if t.IsEnum() {
			return hashWord(uint32(t.labelOfValue(d, nil).OID), seed)
		}
		if t.OID == OIDPgLSN || t.OID == OIDXid8 {
			return hashInt8(int64(d.Uint64()), seed)
		}
		if t.Len == 8 {
			return hashInt8(d.Int(), seed)
		}
		return hashWord(uint32(d.Int()), seed)
	case FamBool:
		return hashWord(uint32(d.Int()), seed)
	case FamFloat:
		f := d.Float()
		bits := math.Float64bits(f)
		switch {
		case f == 0:
			return seed
		case math.IsNaN(f):
			bits = floatNaN
		}
		return hashRaw(binary.LittleEndian.AppendUint64(nil, bits), seed)
	case FamBpchar:
		return hashRaw(trimBlanks(d.Bytes()), seed)
	case FamCitext:
		return hashRaw(AppendFolded(nil, d.Bytes()), seed)
	case FamNumeric:
		return hashNumeric(AppendBinary(nil, t, d), seed)
	case FamTimeTZ:
		v := d.TimeTZ()
		return hashInt8(v.Micros, seed) ^ hashWord(uint32(v.Zone), seed)
	case FamInterval:
		days, micros := d.Interval().span()
		return hashInt8(days*MicrosPerDay+int64(micros), seed)
	case FamInet:
		addr, prefix := d.Inet()
		family := byte(2)
		if !addr.Is4() {
			family = 3
		}
		return hashRaw(append([]byte{family, byte(prefix)}, addr.AsSlice()...), seed)
	case FamJSONB:
		h, _ := HashJSON(d.JSON(), seed, nil) // only a meter causes errors
		return h
	case FamRecord:
		h, r := uint64(0), d.Record()
		for i, f := range r.Fields {
			h = h*31 + hashNullable(r.Types[i], f, seed)
		}
		return h
	case FamRange:
		return hashRange(t.Ranges.Subtype, d.Range(), seed)
	case FamMultirange:
		h := uint64(1)
		for i := range d.Multirange().Ranges {
			h = h*31 + hashRange(t.Ranges.Subtype, &d.Multirange().Ranges[i], seed)
		}
		return h
	}
	if def := t.Definition; def != nil && def.HashInput != nil {
		return hashRaw(def.HashInput(d.Bytes()), seed)
	}
	return hashRaw(d.Bytes(), seed)
}

// CheckStableHash returns an error if StableHash cannot hash a value of the type. For records without known fields, this depends
// on the value.
func CheckStableHash(t *T, d Datum, what string) error {
	if t.OID == OIDRecord && !d.IsNull() {
		r := d.Record()
		for i, f := range r.Types {
			if err := CheckStableHash(f, r.Fields[i], what); err != nil {
				return err
			}
		}
	}
	bad := t.Basic()
	for bad.Elem != nil {
		bad = bad.Elem
	}
	if bad.Kind == 'c' {
		for _, f := range bad.Fields {
			if err := CheckStableHash(f.Type, Null, what); err != nil {
				return err
			}
		}
	}
	if !bad.Hashable() {
		return sqlstate.New(sqlstate.UndefinedFunction, "could not identify %s function for type %s", what, bad.Plain())
	}
	return nil
}

func hashRaw(b []byte, seed uint64) uint64 {
	high, low := Lookup3(b, seed)
	return uint64(high)<<32 | uint64(low)
}

func hashWord(n uint32, seed uint64) uint64 {
	return hashRaw(binary.LittleEndian.AppendUint32(nil, n), seed)
}

// hashInt8 returns the same hash for a number as for a narrower integer with this value.
func hashInt8(n int64, seed uint64) uint64 {
	high := uint32(uint64(n) >> 32)
	if n < 0 {
		high = ^high
	}
	return hashWord(uint32(n)^high, seed)
}

func hashNullable(t *T, d Datum, seed uint64) uint64 {
	if d.IsNull() {
		return 0
	}
	return StableHash(t, d, seed)
}

func hashElems(t *T, d Datum, seed uint64) uint64 {
	elems := d.Array().Elems
	if t.OID == OIDOidVector || t.OID == OIDInt2Vector {
		var b []byte
		for _, e := range elems {
			b = appendLittle(b, uint64(e.Int()), int(t.Elem.Len))
		}
		return hashRaw(b, seed)
	}
	h := uint64(1)
	for _, e := range elems {
		h = h*31 + hashNullable(t.Elem, e, seed)
	}
	return h
}

func appendLittle(dst []byte, n uint64, size int) []byte {
	return append(dst, binary.LittleEndian.AppendUint64(nil, n)[:size]...)
}

// hashNumeric hashes the weight of a number and its digits to base 10000, without leading and trailing zeros. b is the binary
// form: number of digits, weight, sign, scale, digits.
func hashNumeric(b []byte, seed uint64) uint64 {
	weight := int16(be.Uint16(b[2:]))
	if sign := be.Uint16(b[4:]); sign&0xC000 == 0xC000 {
		return seed // NaN and infinity
	}
	digits := make([]byte, 0, 32) // on the stack
	for d := b[8:]; len(d) >= 2; d = d[2:] {
		n := be.Uint16(d)
		if n == 0 && len(digits) == 0 {
			weight--
			continue
		}
		digits = binary.LittleEndian.AppendUint16(digits, n)
	}
	for n := len(digits); n >= 2 && digits[n-1] == 0 && digits[n-2] == 0; n = len(digits) {
		digits = digits[:n-2]
	}
	if len(digits) == 0 {
		return seed - 1
	}
	return hashRaw(digits, seed) ^ uint64(int64(weight))
}

// rotateHalves rotates each half of a hash by one bit.
func rotateHalves(h uint64) uint64 {
	return uint64(bits.RotateLeft32(uint32(h>>32), 1))<<32 | uint64(bits.RotateLeft32(uint32(h), 1))
}

func hashRange(subtype *T, r *Range, seed uint64) uint64 {
	flags, lower, upper := uint32(0), uint64(0), uint64(0)
	set := func(bit uint32, on bool) {
		if on {
			flags |= bit
		}
	}
	if set(1, r.Empty); !r.Empty {
		set(2, r.LowerInc)
		set(4, r.UpperInc)
		set(8, r.Lower.IsNull())
		set(16, r.Upper.IsNull())
		lower, upper = hashNullable(subtype, r.Lower, seed), hashNullable(subtype, r.Upper, seed)
	}
	return rotateHalves(hashWord(flags, seed)^lower) ^ upper
}

// HashJSON is StableHash for jsonb, and can be cancelled through m. It combines the hashes of all keys and scalars, and the marks of
// arrays and objects.
func HashJSON(v JSONValue, seed uint64, m *Meter) (h uint64, err error) {
	const object, array = 0x20000000, 0x40000000
	scalar := func(x uint64) { h = rotateHalves(h) ^ x }
	var number []byte
	var add func(v JSONValue)
	add = func(v JSONValue) {
		if err == nil {
			err = m.Step(1)
		}
		if err != nil {
			return
		}
		switch v.Kind() {
		case JSONNull:
			scalar(seed + 1)
		case JSONFalse, JSONTrue:
			x := uint64(4)
			if v.Kind() == JSONTrue {
				x = 2
			}
			if seed != 0 {
				x = hashWord(uint32(x&2/2), seed)
			}
			scalar(x)
		case JSONString:
			scalar(hashRaw(v.Text(), seed))
		case JSONNumber:
			number = appendNumericBinary(number[:0], v.Numeric())
			scalar(hashNumeric(number, seed))
		case JSONArray:
			h ^= array<<32 | array
			for i := range v.Len() {
				add(v.Elem(i))
			}
		case JSONObject:
			h ^= object<<32 | object
			for i := range v.Len() {
				key, value := v.Member(i)
				scalar(hashRaw(key, seed))
				add(value)
			}
		}
	}
	if v.IsScalar() {
		h ^= array<<32 | array // PostgreSQL stores a scalar as an array of one element
	} else if v.Len() == 0 {
		return seed, nil
	}
	add(v)
	return h, err
}
