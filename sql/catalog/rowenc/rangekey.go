package rowenc

import (
	"github.com/spanlite/spanlite/sql/types"
)

// The key of a range consists of its lower and its upper bound, so that keys have the order of ranges. A bound begins with a byte
// for its position. A finite bound also has the value and one more byte:
//
//	lower  rangeBelow | rangeAt value 0 inclusive, 1 exclusive
//	upper  rangeAt value 0 exclusive, 1 inclusive | rangeAbove
//
// An empty range consists only of rangeNone, which also ends a multirange.
const (
	rangeNone  = 0x00
	rangeBelow = 0x01
	rangeAt    = 0x02
	rangeAbove = 0x03
)

func appendRangeKey(dst []byte, subtype *types.T, r *types.Range) ([]byte, error) {
	if r.Empty {
		return append(dst, rangeNone), nil
	}
	var err error
	if r.Lower.IsNull() {
		dst = append(dst, rangeBelow)
	} else if dst, err = appendRangeEnd(dst, subtype, r.Lower, !r.LowerInc); err != nil {
		return nil, err
	}
	if r.Upper.IsNull() {
		return append(dst, rangeAbove), nil
	}
	return appendRangeEnd(dst, subtype, r.Upper, r.UpperInc)
}

// appendRangeEnd appends a finite bound. above means that the bound is directly after the value, not before it.
func appendRangeEnd(dst []byte, subtype *types.T, d types.Datum, above bool) ([]byte, error) {
	dst, err := appendKeyValue(append(dst, rangeAt), subtype, kindOf(subtype), d)
	if above {
		return append(dst, 1), err
	}
	return append(dst, 0), err
}

// skipRanges returns the length of the range or multirange at the start of b.
func skipRanges(b []byte, t *types.T, desc bool) (int, error) {
	flip := flipOf(desc)
	subtype := t.Ranges.Subtype
	for at, ends := 0, 0; at < len(b); {
		switch b[at] ^ flip {
		case rangeNone:
			return at + 1, nil
		case rangeAt:
			n, err := skipValue(b[at+1:], subtype, kindOf(subtype), desc)
			if err != nil {
				return 0, err
			}
			at += n + 1
		}
		at++
		if ends++; ends == 2 && t.IsRange() {
			if at > len(b) {
				return 0, errTruncated
			}
			return at, nil
		}
	}
	return 0, errTruncated
}
