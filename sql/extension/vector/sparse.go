package vector

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

var sparseKind = kind{"sparsevec", 1_000_000_000}

var sparseDefinition = &types.Definition{Parse: parseSparse, Format: formatSparse, Receive: receiveSparse, Send: sendSparse, Ordered: true,
	Modifier: sparseKind.modifier(func(value []byte) int { return sparse(value).dims() })}

// A sparse is a value of sparsevec. It has 8 bytes for each element that is not zero, in the order of their indexes, and 4 bytes at the
// end. Each of these parts begins with a big-endian tag:
//
//	negative element   2*index + 1    element, as in a vector
//	positive element   ^index         element
//	end                2*dimensions
//
// The tags make the bytes sort like the vector with all its zeros. Where two values first differ, an earlier negative element or an
// earlier end makes a value smaller, and an earlier positive element makes it greater.
type sparse []byte

const (
	tagBytes   = 4
	entryBytes = tagBytes + 4
)

// An entry is an element with its index, which begins at 0.
type entry struct {
	index int
	x     float32
}

func (v sparse) dims() int { return int(binary.BigEndian.Uint32(v[len(v)-tagBytes:]) / 2) }

// len returns the number of entries.
func (v sparse) len() int { return len(v) / entryBytes }

func (v sparse) at(i int) entry {
	tag, x := binary.BigEndian.Uint32(v[i*entryBytes:]), floatAt(v[i*entryBytes+tagBytes:])
	if x < 0 {
		return entry{int(tag / 2), x}
	}
	return entry{int(^tag), x}
}

func (v sparse) entries() []entry {
	entries := make([]entry, v.len())
	for i := range entries {
		entries[i] = v.at(i)
	}
	return entries
}

// noIndex is greater than the index of any entry.
const noIndex = math.MaxInt32

// next removes and returns the first entry. At the end, the result has noIndex.
func (v *sparse) next() entry {
	if v.len() == 0 {
		return entry{index: noIndex}
	}
	e := v.at(0)
	*v = (*v)[entryBytes:]
	return e
}

// newSparse checks entries and returns them as a value. It leaves out zeros.
func newSparse(dims int, entries []entry) (sparse, error) {
	entries = slices.DeleteFunc(entries, func(e entry) bool { return e.x == 0 })
	if err := cmp.Or(sparseKind.checkDims(dims), checkEntryCount(len(entries))); err != nil {
		return nil, err
	}
	v := make([]byte, 0, len(entries)*entryBytes+tagBytes)
	previous := -1
	for _, e := range entries {
		if err := cmp.Or(checkIndex(e.index, previous, dims), sparseKind.checkElement(e.x)); err != nil {
			return nil, err
		}
		tag := ^uint32(e.index)
		if e.x < 0 {
			tag = 2*uint32(e.index) + 1
		}
		v, previous = appendFloat(binary.BigEndian.AppendUint32(v, tag), e.x), e.index
	}
	return binary.BigEndian.AppendUint32(v, 2*uint32(dims)), nil
}

func checkEntryCount(n int) error {
	switch {
	case n < 0:
		return errData("sparsevec cannot have negative number of elements")
	case n > elementsMax:
		return sqlstate.New(sqlstate.ProgramLimitExceeded, "sparsevec cannot have more than %d non-zero elements", elementsMax)
	}
	return nil
}

func checkIndex(index, previous, dims int) error {
	switch {
	case index < 0 || index >= dims:
		return errData("sparsevec index out of bounds")
	case index < previous:
		return errData("sparsevec indices must be in ascending order")
	case index == previous:
		return errData("sparsevec indices must not contain duplicates")
	}
	return nil
}

// parseSparse reads the text form, {1:0.5,3:2}/5. Its indexes begin at 1 and may be in any order.
func parseSparse(text string, m *types.Meter) ([]byte, error) {
	count := strings.Count(text, ",") + 1
	if err := checkEntryCount(count); err != nil {
		return nil, err
	}
	entries := make([]entry, 0, count)
	s := sparseKind.scan(text, m)
	err := s.list('{', '}', func() error {
		e, err := scanEntry(&s)
		entries = append(entries, e)
		return err
	})
	if err != nil {
		return nil, err
	}
	if !s.accept('/') {
		return nil, s.errSyntax().WithDetail("Unexpected end of input.")
	}
	dims, err := s.integer()
	if err != nil {
		return nil, err
	}
	if !s.atEnd() {
		return nil, s.errSyntax().WithDetail("Junk after closing.")
	}
	slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.index, b.index) })
	return newSparse(dims, entries)
}

func scanEntry(s *scanner) (entry, error) {
	index, err := s.integer()
	if err != nil {
		return entry{}, err
	}
	if !s.accept(':') {
		return entry{}, s.errSyntax()
	}
	x, token, err := s.element()
	if err == nil && x == 0 && !isZero(token) {
		err = s.errRange(token)
	}
	return entry{index - 1, x}, err
}

// isZero reports whether a valid number has only zeros before its exponent.
func isZero(number string) bool {
	rest := strings.TrimLeft(number, "+-0.xX")
	return rest == "" || rest[0]|0x20 == 'p' || rest[0]|0x20 == 'e' && !strings.ContainsAny(number, "xX")
}

func formatSparse(dst, value []byte) []byte {
	v := sparse(value)
	dst = append(dst, '{')
	for i := range v.len() {
		if i > 0 {
			dst = append(dst, ',')
		}
		e := v.at(i)
		dst = appendNumber(append(strconv.AppendInt(dst, int64(e.index+1), 10), ':'), e.x)
	}
	return strconv.AppendInt(append(dst, "}/"...), int64(v.dims()), 10)
}

// sendSparse appends the binary form. It consists of big-endian numbers of 4 bytes: the dimensions, the number of entries, 0, all
// indexes, and all elements.
func sendSparse(dst, value []byte) []byte {
	v := sparse(value)
	for _, n := range [...]int{v.dims(), v.len(), 0} {
		dst = binary.BigEndian.AppendUint32(dst, uint32(n))
	}
	for i := range v.len() {
		dst = binary.BigEndian.AppendUint32(dst, uint32(v.at(i).index))
	}
	for i := range v.len() {
		dst = binary.BigEndian.AppendUint32(dst, math.Float32bits(v.at(i).x))
	}
	return dst
}

// receiveSparse reads the form that sendSparse writes.
func receiveSparse(data []byte, _ *types.Meter) ([]byte, error) {
	const header = 3
	if len(data) < 4*header {
		return nil, types.CheckSize(data, 4*header)
	}
	number := func(i int) int { return int(int32(binary.BigEndian.Uint32(data[4*i:]))) }
	dims, count := number(0), number(1)
	if err := cmp.Or(sparseKind.checkDims(dims), checkEntryCount(count)); err != nil {
		return nil, err
	}
	if count > dims {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "sparsevec cannot have more elements than dimensions")
	}
	if err := cmp.Or(checkUnused(number(2)), types.CheckSize(data, 4*(header+2*count))); err != nil {
		return nil, err
	}
	entries := make([]entry, count)
	for i := range entries {
		entries[i] = entry{number(header + i), math.Float32frombits(uint32(number(header + count + i)))}
		if entries[i].x == 0 {
			return nil, errData("binary representation of sparsevec cannot contain zero values")
		}
	}
	return newSparse(dims, entries)
}
