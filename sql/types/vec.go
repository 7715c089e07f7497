package types

import (
	"math/bits"
	"slices"

	"github.com/spanlite/spanlite/kv/longbytes"
)

// BatchSize is the maximum number of rows in a Batch. 1,024 rows of eight columns fit the second-level cache, and the cost of a
// call per batch is negligible.
const BatchSize = 1024

// Bitmap has one bit for each row of a batch.
type Bitmap [BatchSize / 64]uint64

// Get reports bit i.
func (b *Bitmap) Get(i int) bool { return b[uint(i)>>6]&(1<<(uint(i)&63)) != 0 }

// Set sets bit i.
func (b *Bitmap) Set(i int) { b[uint(i)>>6] |= 1 << (uint(i) & 63) }

// Unset clears bit i.
func (b *Bitmap) Unset(i int) { b[uint(i)>>6] &^= 1 << (uint(i) & 63) }

// Or sets the bits that are set in c.
func (b *Bitmap) Or(c *Bitmap) {
	for i, w := range c {
		b[i] |= w
	}
}

// Vec is a column of values of one type. The Family of T determines which one of its slices is in use:
//
//	FamBool, FamInt   Ints (booleans as 0 and 1)
//	FamFloat          Floats
//	stored as bytes   Bytes; until Reset, each element aliases memory of the producer
//	(see NewBytesOf)  (a row buffer) or the Vec's own arena
//	the others        Datums
//
// The slice has the length of the Vec. The slot of a NULL has an unspecified value. The producer of a batch owns its Vecs.
// Consumers may read them until they ask for the next batch. Reset keeps all memory, so a reused Vec does not allocate.
type Vec struct {
	T      *T
	Ints   []int64
	Floats []float64
	Bytes  [][]byte
	Datums []Datum
	// Nulls has the bits of rows that are NULL. It is valid only if HasNulls is set.
	Nulls    Bitmap
	HasNulls bool
	// Const marks a vector in which row 0 has the value of every row. Only the expression evaluator uses such vectors, for
	// literals. Operators never receive one.
	Const bool

	// fam is the family of T at the time of Init, and rep follows from it.
	fam   Family
	rep   rep
	n     int
	arena []byte
	// kept is garbage collected when the vector drops its contents, which ends the accounting for them. See Meter.KeepVec.
	kept *[32]byte
}

// rep identifies the slice of a Vec that is in use.
type rep uint8

const (
	repInt rep = iota
	repFloat
	repBytes
	repDatum
)

func repOf(f Family) rep {
	switch f {
	case FamBool, FamInt:
		return repInt
	case FamFloat:
		return repFloat
	case FamString, FamBpchar, FamJSONB, FamInet, FamCitext:
		return repBytes
	}
	return repDatum
}

// NewVec returns an empty vector of type t with room for BatchSize values.
func NewVec(t *T) *Vec {
	v := &Vec{}
	v.Init(t)
	v.reserve(BatchSize)
	return v
}

// Init makes v an empty vector of type t. It reuses memory if possible.
func (v *Vec) Init(t *T) {
	v.T = t
	v.fam, v.rep = t.Family, repOf(t.Family)
	v.Reset()
}

// Reset empties v and keeps its memory. Earlier values become invalid.
func (v *Vec) Reset() {
	v.n = 0
	v.Ints, v.Floats, v.Bytes, v.Datums = v.Ints[:0], v.Floats[:0], v.Bytes[:0], v.Datums[:0]
	v.arena = v.arena[:0]
	v.Const, v.kept = false, nil
	if v.HasNulls {
		v.Nulls = Bitmap{}
		v.HasNulls = false
	}
}

// Len returns the number of values.
func (v *Vec) Len() int { return v.n }

// Resize sets the length of v to n, for random access with the Set methods. New slots have unspecified values that are not NULL.
func (v *Vec) Resize(n int) {
	v.reserve(n)
	switch v.rep {
	case repInt:
		v.Ints = v.Ints[:n]
	case repFloat:
		v.Floats = v.Floats[:n]
	case repBytes:
		v.Bytes = v.Bytes[:n]
	default:
		v.Datums = v.Datums[:n]
	}
	v.n = n
}

// reserve makes room for n values. If n is more than one, it also reserves room for further values. It does not always allocate
// BatchSize values, because most statements return few rows and the allocation would dominate their cost.
func (v *Vec) reserve(n int) {
	if n > 1 && n < BatchSize {
		n = max(8, 1<<bits.Len(uint(n-1)))
	}
	switch v.rep {
	case repInt:
		if cap(v.Ints) < n {
			v.Ints = slices.Grow(v.Ints, n-len(v.Ints))
		}
	case repFloat:
		if cap(v.Floats) < n {
			v.Floats = slices.Grow(v.Floats, n-len(v.Floats))
		}
	case repBytes:
		if cap(v.Bytes) < n {
			v.Bytes = slices.Grow(v.Bytes, n-len(v.Bytes))
		}
	default:
		if cap(v.Datums) < n {
			v.Datums = slices.Grow(v.Datums, n-len(v.Datums))
		}
	}
}

// IsNull reports whether value i is NULL.
func (v *Vec) IsNull(i int) bool {
	if !v.HasNulls {
		return false
	}
	if v.Const {
		i = 0
	}
	return v.Nulls.Get(i)
}

// SetNull makes value i NULL.
func (v *Vec) SetNull(i int) {
	v.Nulls.Set(i)
	v.HasNulls = true
	switch v.rep {
	case repBytes:
		v.Bytes[i] = nil
	case repDatum:
		v.Datums[i] = Null
	}
}

// SetBytesCopy sets value i to a copy of b in the vector's arena.
func (v *Vec) SetBytesCopy(i int, b []byte) { v.Bytes[i] = v.copyBytes(b) }

// copyBytes copies b into the arena. If the arena is full, it allocates a new one. Slices of the old arena remain valid.
func (v *Vec) copyBytes(b []byte) []byte {
	if len(b) == 0 {
		return emptyBytes
	}
	if cap(v.arena)-len(v.arena) < len(b) {
		size := max(2*cap(v.arena), 256, len(b))
		v.arena = make([]byte, 0, size)
	}
	at := len(v.arena)
	v.arena = longbytes.Append(v.arena, b)
	return v.arena[at:len(v.arena):len(v.arena)]
}

var emptyBytes = []byte{}

// DropArena releases the vector's memory for copied bytes. Values that were read from the vector may still refer to this memory.
// They stay valid when the vector is reused, because it then allocates new memory.
func (v *Vec) DropArena() {
	if v.kept != nil { // an unused vector must not hold large contents
		clear(v.Bytes)
		v.kept = nil
	}
	if len(v.arena) > 0 {
		v.arena = nil
	}
}

// Set sets value i to d. It does not copy byte contents.
func (v *Vec) Set(i int, d Datum) {
	if d.fam == FamNull {
		v.SetNull(i)
		return
	}
	if v.HasNulls {
		v.Nulls.Unset(i)
	}
	switch v.rep {
	case repInt:
		v.Ints[i] = d.Int()
	case repFloat:
		v.Floats[i] = d.Float()
	case repBytes:
		v.Bytes[i] = d.Bytes()
	default:
		v.Datums[i] = d
	}
}

// Get returns value i. Its byte contents alias those of the vector.
func (v *Vec) Get(i int) Datum {
	if v.Const {
		i = 0
	}
	if v.HasNulls && v.Nulls.Get(i) {
		return Null
	}
	switch v.rep {
	case repInt:
		return Datum{n: v.Ints[i], fam: v.fam}
	case repFloat:
		return NewFloat(v.Floats[i])
	case repBytes:
		return NewBytesOf(v.fam, v.Bytes[i])
	}
	return v.Datums[i]
}

// Append adds a value. It does not copy byte contents.
func (v *Vec) Append(d Datum) {
	v.Resize(v.n + 1)
	v.Set(v.n-1, d)
}

// AppendCopy adds a value with a copy of its contents.
func (v *Vec) AppendCopy(d Datum) {
	v.Resize(v.n + 1)
	v.SetCopy(v.n-1, d)
}

// SetCopy sets value i to a copy of d that the vector owns.
func (v *Vec) SetCopy(i int, d Datum) {
	switch {
	case d.fam == FamNull:
		v.SetNull(i)
	case v.rep == repBytes:
		if v.HasNulls {
			v.Nulls.Unset(i)
		}
		v.Bytes[i] = v.copyBytes(d.Bytes())
	case v.rep == repDatum:
		v.Set(i, d.Clone())
	default:
		v.Set(i, d)
	}
}

// AppendInt adds a value of FamInt or FamBool.
func (v *Vec) AppendInt(i int64) {
	v.Ints = append(v.Ints, i)
	v.n++
}

// AppendFloat adds a value of FamFloat.
func (v *Vec) AppendFloat(f float64) {
	v.Floats = append(v.Floats, f)
	v.n++
}

// AppendBytes adds a value of a family that is stored as bytes. It does not copy b.
func (v *Vec) AppendBytes(b []byte) {
	v.Bytes = append(v.Bytes, b)
	v.n++
}

// AppendNull adds a NULL.
func (v *Vec) AppendNull() {
	v.Resize(v.n + 1)
	v.SetNull(v.n - 1)
}

// CopyFrom sets value i to value j of src, which has the same representation. It does not copy byte contents.
func (v *Vec) CopyFrom(i int, src *Vec, j int) {
	if src.Const {
		j = 0
	}
	if src.HasNulls && src.Nulls.Get(j) {
		v.SetNull(i)
		return
	}
	if v.HasNulls {
		v.Nulls.Unset(i)
	}
	switch v.rep {
	case repInt:
		v.Ints[i] = src.Ints[j]
	case repFloat:
		v.Floats[i] = src.Floats[j]
	case repBytes:
		v.Bytes[i] = src.Bytes[j]
	default:
		v.Datums[i] = src.Datums[j]
	}
}

// AppendRow adds value j of src with a copy of its contents.
func (v *Vec) AppendRow(src *Vec, j int) { v.AppendCopy(src.Get(j)) }

// Size returns the memory of the vector in bytes. It includes unused capacity and the bytes that the vector aliases.
func (v *Vec) Size() int64 {
	size := int64(cap(v.Ints)+cap(v.Floats))*8 + int64(cap(v.Bytes))*24 + int64(cap(v.arena)) + int64(cap(v.Datums))*datumSize
	for _, b := range v.Bytes {
		size += int64(len(b))
	}
	for _, d := range v.Datums {
		size += d.Size() - datumSize
	}
	return size
}

// Batch is a set of rows, stored by column. Batches can share columns: a projection that keeps a column passes the pointer on.
type Batch struct {
	Cols []*Vec
	// Sel lists the selected rows in ascending order. If it is nil, all rows (0 to N-1) are selected. It shares the memory that
	// SelBuffer returns.
	Sel []uint16
	// N is the number of rows in each column. It is at most BatchSize.
	N int

	selBuf []uint16
}

// NewBatch returns an empty batch with a vector of each type.
func NewBatch(ts []*T) *Batch {
	b := &Batch{Cols: make([]*Vec, len(ts))}
	for i, t := range ts {
		b.Cols[i] = NewVec(t)
	}
	return b
}

// Reset empties the batch and its vectors, keeping their memory.
func (b *Batch) Reset() {
	b.Sel, b.N = nil, 0
	for _, v := range b.Cols {
		v.Reset()
	}
}

// From returns a batch of the selected rows from i on, or nil if there are none. b may be nil.
func (b *Batch) From(i int) *Batch {
	if b == nil || i >= b.Len() {
		return nil
	}
	rest := *b
	if b.Sel != nil {
		rest.Sel = b.Sel[i:]
		return &rest
	}
	rest.Sel = make([]uint16, 0, b.N-i)
	for ; i < b.N; i++ {
		rest.Sel = append(rest.Sel, uint16(i))
	}
	return &rest
}

// Len returns the number of selected rows.
func (b *Batch) Len() int {
	if b.Sel != nil {
		return len(b.Sel)
	}
	return b.N
}

// SelBuffer returns an empty selection with room for N rows, which the batch owns. It may use the memory of the current Sel.
// Filters can still read Sel while they write, because the write position never overtakes the read position.
func (b *Batch) SelBuffer() []uint16 {
	if b.selBuf == nil || cap(b.selBuf) < b.N {
		b.selBuf = make([]uint16, 0, b.N)
	}
	return b.selBuf[:0]
}

// RowAt returns the position of the i-th selected row within the columns.
func (b *Batch) RowAt(i int) int {
	if b.Sel != nil {
		return int(b.Sel[i])
	}
	return i
}

// ReadRow appends the values at position i of the columns to dst.
func (b *Batch) ReadRow(dst Row, i int) Row {
	for _, v := range b.Cols {
		dst = append(dst, v.Get(i))
	}
	return dst
}

// AppendRow adds a row with copies of its contents. The batch must have no selection and fewer than BatchSize rows.
func (b *Batch) AppendRow(row Row) {
	for i, v := range b.Cols {
		v.AppendCopy(row[i])
	}
	b.N++
}

// Full reports whether the batch has BatchSize rows.
func (b *Batch) Full() bool { return b.N >= BatchSize }
