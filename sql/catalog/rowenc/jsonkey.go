package rowenc

import (
	"encoding/binary"

	"github.com/spanlite/spanlite/sql/types"
)

// The key of a jsonb value begins with a byte for its kind. The bytes are in the order of types.JSONValue.Compare:
//
//	jsonNone    an empty array at the top level
//	jsonNull
//	jsonString  escaped bytes
//	jsonNumber  the key of a numeric
//	jsonFalse
//	jsonTrue
//	jsonArray   count u32, elements
//	jsonObject  count u32, then for each member its key (as a jsonString) and its value
//
// Counts are big-endian.
const (
	jsonNone   = 0x01
	jsonNull   = 0x02
	jsonString = 0x03
	jsonNumber = 0x04
	jsonFalse  = 0x05
	jsonTrue   = 0x06
	jsonArray  = 0x07
	jsonObject = 0x08
)

func appendJSONKey(dst []byte, v types.JSONValue) []byte {
	if v.Kind() == types.JSONArray && v.Len() == 0 {
		return append(dst, jsonNone)
	}
	return appendJSONPart(dst, v)
}

func appendJSONPart(dst []byte, v types.JSONValue) []byte {
	switch v.Kind() {
	case types.JSONString:
		return appendEscaped(append(dst, jsonString), v.Text())
	case types.JSONNumber:
		return appendNumericKey(append(dst, jsonNumber), v.Numeric())
	case types.JSONFalse:
		return append(dst, jsonFalse)
	case types.JSONTrue:
		return append(dst, jsonTrue)
	case types.JSONArray:
		dst = binary.BigEndian.AppendUint32(append(dst, jsonArray), uint32(v.Len()))
		for i := range v.Len() {
			dst = appendJSONPart(dst, v.Elem(i))
		}
		return dst
	case types.JSONObject:
		dst = binary.BigEndian.AppendUint32(append(dst, jsonObject), uint32(v.Len()))
		for i := range v.Len() {
			key, value := v.Member(i)
			dst = appendEscaped(append(dst, jsonString), key)
			dst = appendJSONPart(dst, value)
		}
		return dst
	}
	return append(dst, jsonNull)
}

// skipJSON returns the length of the jsonb value at the start of b.
func skipJSON(b []byte, desc bool) (int, error) {
	flip := flipOf(desc)
	at := 0
	for parts := uint64(1); parts > 0; parts-- { // the parts that have not been read yet, including keys
		if at >= len(b) {
			return 0, errTruncated
		}
		kind := b[at] ^ flip
		at++
		n, err := 0, error(nil)
		switch kind {
		case jsonNone, jsonNull, jsonFalse, jsonTrue:
		case jsonString:
			n, err = skipEscaped(b[at:], desc)
		case jsonNumber:
			n, err = skipNumeric(b[at:], desc)
		case jsonArray, jsonObject:
			if n = 4; at+n > len(b) {
				return 0, errTruncated
			}
			count := binary.BigEndian.Uint32(b[at:])
			if desc {
				count = ^count
			}
			parts += uint64(count) * uint64(kind-jsonArray+1)
		default:
			err = errTruncated
		}
		if err != nil {
			return 0, err
		}
		at += n
	}
	return at, nil
}
