package types

import (
	"slices"
	"unsafe"

	"github.com/spanlite/spanlite/sql/heaplimit"
)

// Meter limits the time and memory of an evaluation. Functions whose work grows with their input report progress to Step. They
// call Room before they make a value that may be much larger than their input. A nil Meter has the limits of the zero Meter. A Meter
// belongs to one goroutine.
type Meter struct {
	// Interrupted returns an error if the work must stop. If the function is nil, the work is never interrupted.
	Interrupted func() error
	// Memory accounts for large values. If it is nil, only the size of each value and package heaplimit limit the memory.
	Memory Memory

	steps int
	// large counts the calls of Memory.Made.
	large int
	// rowBytes is the size of the rows and values that keepPart has not accounted for yet.
	rowBytes int64
	// failed is the error that has stopped the current conversion to text. See AppendLongText.
	failed error
}

// Memory accounts for values that do not belong to an operator.
type Memory interface {
	// Room returns an error unless n more bytes are available. It accounts for them until the next call of Room or Made.
	Room(n int64) error
	// Made accounts for n bytes until p is garbage collected. It does so even if it returns an error.
	Made(p *byte, n int64) error
}

// stepsMax is the number of steps between two calls of Interrupted. A step takes from one nanosecond to one microsecond.
const stepsMax = 1 << 16

// Step reports n steps of work, such as characters read or elements compared.
func (m *Meter) Step(n int) error {
	if m == nil {
		return nil
	}
	m.steps += n
	if m.steps < stepsMax {
		return nil
	}
	m.steps = 0
	if m.Interrupted == nil {
		return nil
	}
	return m.Interrupted()
}

// unaccountedBytesMax is the size of the largest value for a Meter without Memory. It is PostgreSQL's limit for all values.
const unaccountedBytesMax = 1 << 30

// Room returns an error if there is not enough memory for a value of n bytes.
func (m *Meter) Room(n int64) error {
	switch {
	case n < LargeBytes:
		return nil
	case m != nil && m.Memory != nil:
		return m.Memory.Room(n)
	case uint64(n) > min(heaplimit.Limit()/8, unaccountedBytesMax):
		return heaplimit.Err()
	}
	return heaplimit.Request(n)
}

// appendMetered is append for a list that is parsed from a shorter text. It reports a step, and asks for room before the list grows.
func appendMetered[E any](m *Meter, list []E, e E) ([]E, error) {
	if len(list) == cap(list) {
		if err := m.Room(3 * int64(len(list)) * int64(unsafe.Sizeof(e))); err != nil { // the old and the new array
			return nil, err
		}
	}
	return append(list, e), m.Step(1)
}

// extend reports whether a conversion to text may append n more bytes to dst. If not, the conversion must stop.
func (m *Meter) extend(dst []byte, n int) bool {
	if m == nil { // AppendLongText provides a Meter if the text can be long
		return true
	}
	if m.failed == nil {
		m.failed = m.Step(n + 1)
	}
	if size := len(dst) + n; m.failed == nil && size > cap(dst) && size >= LargeBytes {
		m.failed = m.Room(int64(size) + int64(size)/4)
	}
	return m.failed == nil
}

// failure returns the error that has stopped a conversion, and lets the next one begin.
func (m *Meter) failure() error {
	if m == nil {
		return nil
	}
	err := m.failed
	m.failed = nil
	return err
}

// LargeBytes is the minimum size of a value that is accounted for individually.
const LargeBytes = 64 << 10

// Large returns the contents of a value and their size if they have at least LargeBytes. Otherwise it returns nil.
func (d Datum) Large() (p *byte, n int64) {
	switch {
	case d.fam.byteHeld():
		if d.n >= LargeBytes {
			return (*byte)(d.p), d.n
		}
	case d.fam == FamArray && d.storedArray() == nil:
		if e := d.Array().Elems; len(e) >= int(LargeBytes/datumSize) {
			return (*byte)(unsafe.Pointer(unsafe.SliceData(e))), int64(cap(e)) * datumSize
		}
	}
	return nil, 0
}

// NeedsKeep is a cheap check that returns false only if Meter.Keep would do nothing.
func (d Datum) NeedsKeep() bool {
	return d.p != nil && (d.n >= LargeBytes || d.fam == FamArray)
}

// largeBatchBytes is the minimum total size at which the small values of a vector are accounted for.
const largeBatchBytes = 16 * LargeBytes

// countedBefore marks a vector (in Vec.kept) whose large values are already accounted for.
var countedBefore [32]byte

// KeepVec accounts for the first n values of a result vector for as long as the vector holds them. It leaves out large values,
// because Keep has already counted them.
func (m *Meter) KeepVec(v *Vec, n int) error {
	if v.rep != repBytes || m == nil || m.Memory == nil {
		return nil
	}
	size, large := 0, false
	for _, b := range v.Bytes[:n] {
		if len(b) < LargeBytes {
			size += len(b)
		} else {
			large = true
		}
	}
	if size < largeBatchBytes {
		if large {
			v.kept = &countedBefore
		}
		return nil
	}
	v.kept = new([32]byte) // 32 bytes, because smaller objects can share a block, which delays their garbage collection
	return m.made(&v.kept[0], int64(size))
}

// Keep accounts for a value that a function has returned. It does not count a value that is part of one of the arguments.
func (m *Meter) Keep(d Datum, args ...Datum) error {
	if slices.ContainsFunc(args, func(a Datum) bool { return a.p == d.p && a.n >= d.n }) {
		return nil
	}
	if d.fam == FamArray && d.storedArray() == nil {
		if err := m.RoomForParts(d.Array().Elems); err != nil {
			return err
		}
	}
	p, n := d.Large()
	if p == nil || m == nil || m.Memory == nil {
		return nil
	}
	for _, a := range args {
		if q, size := a.Large(); q != nil && uintptr(unsafe.Pointer(p))-uintptr(unsafe.Pointer(q)) < uintptr(size) {
			return nil
		}
	}
	return m.made(p, n)
}

// RoomForParts returns an error if there is not enough memory for a copy of each part of a new array or record. The parts may all share
// the memory of one value. But whatever converts or stores the whole makes these copies. The largest part is left out, because one copy
// of it is no larger than the input.
func (m *Meter) RoomForParts(parts []Datum) error {
	if len(parts) < 2 {
		return nil
	}
	var size, largest, checked int64
	for _, d := range parts {
		if d.p == nil {
			continue
		}
		n := d.Size() - datumSize
		size, largest = size+min(n, largest), max(n, largest)
		if size > checked+checked/8+LargeBytes { // stop early, because Size reads all nested parts
			if err := m.Room(size); err != nil {
				return err
			}
			checked = size
		}
	}
	return nil
}

// CloneParts replaces each part of a new row or record by a copy, unless RoomForParts fails.
func (m *Meter) CloneParts(parts []Datum) error {
	if err := m.RoomForParts(parts); err != nil {
		return err
	}
	for i, d := range parts {
		parts[i] = d.Clone()
	}
	return nil
}

// grownBytes is the minimum growth in bytes that KeepGrown accounts for.
const grownBytes = 128

// KeepGrown accounts for a new value until it is garbage collected, if it is much larger than its input, which had from bytes. It is
// for the parts of a result, of which there can be any number.
func (m *Meter) KeepGrown(d Datum, from int64) error {
	n := d.Size()
	if n < from+grownBytes || m == nil {
		return nil
	}
	if err := m.Step(int(n)); err != nil || m.Memory == nil {
		return err
	}
	return m.keepPart((*byte)(d.p), n)
}

// keepPart adds up small values, and charges them to the one with which they reach LargeBytes.
func (m *Meter) keepPart(p *byte, n int64) error {
	if m.rowBytes += n; m.rowBytes < LargeBytes {
		return nil
	}
	if err := m.made(p, m.rowBytes); err != nil {
		m.rowBytes = LargeBytes // the next value fails too, in case the caller ignores this error
		return err
	}
	m.rowBytes = 0
	return nil
}

// KeepRow accounts for a row that a function collects, until the row is garbage collected.
func (m *Meter) KeepRow(row Row) error {
	if m == nil || m.Memory == nil || len(row) == 0 {
		return nil
	}
	n := 2 * int64(unsafe.Sizeof(row)) // in a growing slice of rows
	for _, d := range row {
		n += d.Size()
	}
	return m.keepPart((*byte)(unsafe.Pointer(&row[0])), n)
}

// KeepSlice accounts for a slice and for extra bytes that its elements hold, until it is garbage collected. It ignores small ones.
func KeepSlice[E any](m *Meter, s []E, extra int64) error {
	n := int64(cap(s))*int64(unsafe.Sizeof(*new(E))) + extra
	if len(s) == 0 || n < LargeBytes || m == nil || m.Memory == nil {
		return nil
	}
	return m.made((*byte)(unsafe.Pointer(&s[0])), n)
}

func (m *Meter) made(p *byte, n int64) error {
	m.large++
	return m.Memory.Made(p, n)
}

// LargeValues returns how many values have been accounted for until they are garbage collected.
func (m *Meter) LargeValues() int {
	if m == nil {
		return 0
	}
	return m.large
}
