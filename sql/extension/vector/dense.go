package vector

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/types"
)

// dense implements the types vector and halfvec. A value consists of its stored elements, without a header.
type dense struct {
	kind
	half bool
}

var (
	floats = dense{kind: kind{"vector", elementsMax}}
	halves = dense{kind: kind{"halfvec", elementsMax}, half: true}
)

func (k dense) definition() *types.Definition {
	return &types.Definition{Parse: k.parse, Format: k.format, Receive: k.receive, Send: k.send, Ordered: true, Modifier: k.modifier(k.dims)}
}

func (k dense) sqlType() *types.T {
	if k.half {
		return halfvecType
	}
	return vectorType
}

// width returns the size of an element in bytes.
func (k dense) width() int {
	if k.half {
		return 2
	}
	return 4
}

func (k dense) dims(value []byte) int { return len(value) / k.width() }

// round rounds x to the precision of the type. The result may be infinite.
func (k dense) round(x float32) float32 {
	if k.half {
		return roundToHalf(x)
	}
	return x
}

// appendElement appends a finite result of round to a value.
func (k dense) appendElement(value []byte, x float32) []byte {
	if k.half {
		return appendHalf(value, x)
	}
	return appendFloat(value, x)
}

// at returns element i of a value.
func (k dense) at(value []byte, i int) float32 {
	if k.half {
		return halfAt(value[2*i:])
	}
	return floatAt(value[4*i:])
}

// decode appends the elements of a value to dst.
func (k dense) decode(dst []float32, value []byte) []float32 {
	start, n := len(dst), k.dims(value)
	dst = slices.Grow(dst, n)[:start+n]
	if k.half {
		decodeHalves(dst[start:], value)
	} else {
		decodeFloats(dst[start:], value)
	}
	return dst
}

// build returns the value whose element i is number(i), rounded to the precision of the type.
func (k dense) build(dims int, number func(i int) (float32, error)) ([]byte, error) {
	if err := k.checkDims(dims); err != nil {
		return nil, err
	}
	value := make([]byte, 0, dims*k.width())
	for i := range dims {
		x, err := number(i)
		if err == nil {
			err = k.checkElement(x)
		}
		if err != nil {
			return nil, err
		}
		rounded := k.round(x)
		if isInf(rounded) {
			return nil, k.errRange(string(appendNumber(nil, x)))
		}
		value = k.appendElement(value, rounded)
	}
	return value, nil
}

// parse reads the text form, [1,2.5,3].
func (k dense) parse(text string, m *types.Meter) ([]byte, error) {
	value := make([]byte, 0, min(strings.Count(text, ",")+1, k.dimsMax)*k.width())
	s := k.scan(text, m)
	err := s.list('[', ']', func() error {
		if err := k.checkDims(k.dims(value) + 1); err != nil {
			return err
		}
		x, token, err := s.element()
		if err != nil {
			return err
		}
		x = k.round(x)
		if isInf(x) {
			return k.errRange(token)
		}
		value = k.appendElement(value, x)
		return nil
	})
	if err != nil {
		return nil, err
	}
	if len(value) > 0 && !s.atEnd() {
		return nil, s.errSyntax().WithDetail("Junk after closing right brace.")
	}
	return value, k.checkDims(k.dims(value))
}

func (k dense) format(dst, value []byte) []byte {
	dst = append(dst, '[')
	for i := range k.dims(value) {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = appendNumber(dst, k.at(value, i))
	}
	return append(dst, ']')
}

// send appends the binary form. All numbers are big-endian:
//
//	dimensions  2 bytes
//	0           2 bytes
//	elements    4 or 2 bytes each, as in IEEE 754
func (k dense) send(dst, value []byte) []byte {
	dst = append(binary.BigEndian.AppendUint16(dst, uint16(k.dims(value))), 0, 0)
	for i := range k.dims(value) {
		if x := k.at(value, i); k.half {
			dst = binary.BigEndian.AppendUint16(dst, halfBits(x))
		} else {
			dst = binary.BigEndian.AppendUint32(dst, math.Float32bits(x))
		}
	}
	return dst
}

// receive reads the form that send writes.
func (k dense) receive(data []byte, _ *types.Meter) ([]byte, error) {
	if len(data) < 4 {
		return nil, types.CheckSize(data, 4)
	}
	dims, unused, data := int(binary.BigEndian.Uint16(data)), binary.BigEndian.Uint16(data[2:]), data[4:]
	if err := cmp.Or(k.checkDims(dims), checkUnused(int(unused)), types.CheckSize(data, dims*k.width())); err != nil {
		return nil, err
	}
	return k.build(dims, func(i int) (float32, error) {
		if k.half {
			return halfFromBits(binary.BigEndian.Uint16(data[2*i:])), nil
		}
		return math.Float32frombits(binary.BigEndian.Uint32(data[4*i:])), nil
	})
}

// checkUnused checks the reserved field of a binary form.
func checkUnused(n int) error {
	if n != 0 {
		return errData("expected unused to be 0, not %d", n)
	}
	return nil
}
