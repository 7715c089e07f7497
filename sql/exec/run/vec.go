package run

import (
	"encoding/binary"
	"errors"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/kv/unpack"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// AppendVec appends the selected values of a column, in the format in which nodes exchange them:
//
//	flag u8: NULLs | [bitmap, a bit per value, low first] | values
//
// The values have the form of types.AppendInternal. A NULL takes no space among them.
func AppendVec(dst []byte, v *types.Vec, b *types.Batch) []byte {
	n := b.Len()
	dst = append(dst, 0)
	if v.HasNulls {
		flag, at := len(dst)-1, len(dst)
		dst = append(dst, make([]byte, (n+7)/8)...)
		for k := range n {
			if v.IsNull(b.RowAt(k)) {
				dst[flag] = 1
				dst[at+k/8] |= 1 << (k % 8)
			}
		}
		if dst[flag] == 0 {
			dst = dst[:at]
		}
	}
	for k := range n {
		i := b.RowAt(k)
		if v.IsNull(i) {
			continue
		}
		switch v.T.Family { // the common cases need no Datum
		case types.FamInt, types.FamBool:
			dst = binary.AppendVarint(dst, v.Ints[i])
		case types.FamFloat:
			dst = binary.BigEndian.AppendUint64(dst, math.Float64bits(v.Floats[i]))
		case types.FamString, types.FamBpchar, types.FamJSONB, types.FamInet, types.FamCitext:
			dst = binary.AppendUvarint(dst, uint64(len(v.Bytes[i])))
			dst = longbytes.Append(dst, v.Bytes[i])
		default:
			dst = types.AppendInternal(dst, v.T, v.Get(i))
		}
	}
	return dst
}

// ReadVec replaces the content of v by n values from src, and returns the rest of src. Byte values alias src.
func ReadVec(src []byte, v *types.Vec, n int, s *types.Settings) ([]byte, error) {
	v.Reset()
	if len(src) == 0 || n > types.BatchSize {
		return nil, ErrMalformed
	}
	in := unpack.NewReader(src[1:], ErrMalformed)
	var nulls []byte
	if src[0] != 0 {
		nulls = in.Take((n + 7) / 8)
	}
	v.Resize(n)
	t := v.T.WithTypmod(-1)
	for i := 0; i < n && in.Err() == nil; i++ {
		if nulls != nil && nulls[i/8]&(1<<(i%8)) != 0 {
			v.SetNull(i)
			continue
		}
		switch v.T.Family {
		case types.FamInt, types.FamBool:
			v.Ints[i] = in.Varint()
		case types.FamFloat:
			v.Floats[i] = math.Float64frombits(in.Uint(8))
		case types.FamString, types.FamBpchar, types.FamJSONB, types.FamInet, types.FamCitext:
			v.Bytes[i] = in.Bytes()
		default:
			v.Set(i, types.ReadInternal(&in, t, s))
		}
	}
	return in.Rest(), in.Err()
}

// RowSize returns the memory of a row in bytes.
func RowSize(r types.Row) int64 {
	var n int64
	for _, d := range r {
		n += d.Size()
	}
	return n
}

// AllTrue reports whether a row satisfies all conditions.
func AllTrue(ec *expr.EvalContext, conds []expr.Expr, row types.Row) (bool, error) {
	for _, c := range conds {
		d, err := c.Eval(ec, row)
		if err != nil || !d.Bool() {
			return false, err
		}
	}
	return true, nil
}

// SizedRow returns a row of n NULLs, in the memory of row if that is large enough.
func SizedRow(row types.Row, n int) types.Row {
	if cap(row) < n {
		return make(types.Row, n)
	}
	row = row[:n]
	clear(row)
	return row
}

// NewBatch returns an empty batch whose vectors allocate memory as they are used.
func NewBatch(ts []*types.T) *types.Batch {
	b := &types.Batch{Cols: make([]*types.Vec, len(ts))}
	vecs := make([]types.Vec, len(ts))
	for i, t := range ts {
		b.Cols[i] = &vecs[i]
		b.Cols[i].Init(t)
	}
	return b
}

// SliceBatch narrows the selection of b to its selected rows [from, to).
func SliceBatch(b *types.Batch, from, to int) {
	if from == 0 && to == b.Len() {
		return
	}
	if b.Sel != nil {
		b.Sel = b.Sel[from:to]
		return
	}
	sel := b.SelBuffer()
	for i := from; i < to; i++ {
		sel = append(sel, uint16(i))
	}
	b.Sel = sel
}

// FilterBatch narrows the selection of b to the rows for which all conditions are true.
func FilterBatch(ec *expr.EvalContext, conds []expr.Expr, b *types.Batch) error {
	for _, c := range conds {
		if b.Len() == 0 {
			return nil
		}
		if err := expr.Filter(ec, c, b); err != nil {
			return err
		}
	}
	return nil
}

// RoomForCopy returns an error if there is no memory for n more bytes of a batch or a list of keys, or if the statement is cancelled.
// copied is the size of the earlier parts. These may all be copies of one value, so the input does not limit their size.
func (r *State) RoomForCopy(copied *int64, n int64) error {
	before := *copied
	if *copied += n; *copied/types.LargeBytes == before/types.LargeBytes {
		return nil
	}
	return r.Eval.CanceledOrNoRoom(*copied)
}

// FillNull makes dst a vector of n NULLs.
func FillNull(dst *types.Vec, t *types.T, n int) {
	dst.Init(t)
	dst.Resize(n)
	for i := range n {
		dst.SetNull(i)
	}
}

// EvalAll evaluates expressions over a batch. Bit i of owned is set if the caller must release vector i.
func EvalAll(ec *expr.EvalContext, es []expr.Expr, b *types.Batch, out []*types.Vec) (owned uint64, err error) {
	for i, e := range es {
		v, own, err := expr.EvalVec(ec, e, b)
		if err != nil {
			ReturnAll(ec, out[:i], owned)
			return 0, err
		}
		out[i] = v
		if own {
			owned |= 1 << (i & 63)
		}
	}
	return owned, nil
}

// ReturnAll releases the vectors of EvalAll.
func ReturnAll(ec *expr.EvalContext, vecs []*types.Vec, owned uint64) {
	for i, v := range vecs {
		if i < 64 && owned&(1<<i) != 0 {
			ec.ReturnVec(v)
		}
	}
}

// DropNullKeys deselects the rows with a NULL in their keys, which match nothing. It reports whether there were any.
func DropNullKeys(b *types.Batch, keys []*types.Vec) bool {
	if !slices.ContainsFunc(keys, func(v *types.Vec) bool { return v.HasNulls }) {
		return false
	}
	found := false
	sel := b.SelBuffer()
rows:
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		for _, v := range keys {
			if v.IsNull(i) {
				found = true
				continue rows
			}
		}
		sel = append(sel, uint16(i))
	}
	b.Sel = sel
	return found
}

// ErrMalformed means that encoded rows are damaged.
var ErrMalformed = errors.New("exec: malformed result of a remote scan")

// Sized returns buf with n elements of undefined content. It allocates memory only if buf is too small. Most batches are small,
// so operators do not allocate the maximum in advance.
func Sized[T any](buf []T, n int) []T { return slices.Grow(buf[:0], n)[:n] }

// Ordinals returns the numbers 0 to n-1.
func Ordinals(n int) []int {
	out := make([]int, n)
	for i := range out {
		out[i] = i
	}
	return out
}

// AppendTypes appends the types of expressions.
func AppendTypes(dst []*types.T, es []expr.Expr) []*types.T {
	for _, e := range es {
		dst = append(dst, e.Type())
	}
	return dst
}

// TypesOf returns the types of vectors.
func TypesOf(vecs []*types.Vec) []*types.T {
	ts := make([]*types.T, len(vecs))
	for i, v := range vecs {
		ts[i] = v.T
	}
	return ts
}
