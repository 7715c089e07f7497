package run

import (
	"bytes"
	"cmp"
	"encoding/binary"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// VecEqual compares two values of the same type family. NULL equals NULL.
func VecEqual(a *types.Vec, i int, b *types.Vec, j int) bool {
	an, bn := a.IsNull(i), b.IsNull(j)
	if an || bn {
		return an == bn
	}
	switch a.T.Family {
	case types.FamInt, types.FamBool:
		return a.Ints[i] == b.Ints[j]
	case types.FamString:
		return bytes.Equal(a.Bytes[i], b.Bytes[j])
	}
	return types.Equal(a.Get(i), b.Get(j))
}

// RowsEqual reports whether row i of a equals row j of b.
func RowsEqual(a []*types.Vec, i int, b []*types.Vec, j int) bool {
	for c, v := range a {
		if !VecEqual(v, i, b[c], j) {
			return false
		}
	}
	return true
}

// ArePeers is like RowsEqual, but compares only the columns of sort keys.
func ArePeers(a []*types.Vec, i int, b []*types.Vec, j int, keys []plan.POrder) bool {
	for _, k := range keys {
		if !VecEqual(a[k.Ord], i, b[k.Ord], j) {
			return false
		}
	}
	return true
}

// VecCompare orders two values that are not NULL.
func VecCompare(a *types.Vec, i int, b *types.Vec, j int) int {
	switch a.T.Family {
	case types.FamInt, types.FamBool:
		return cmp.Compare(a.Ints[i], b.Ints[j])
	case types.FamString:
		return bytes.Compare(a.Bytes[i], b.Bytes[j])
	}
	return types.Compare(a.Get(i), b.Get(j))
}

// HashVecs returns the hash of each selected row over vecs, by position. It uses the memory of buf if that is large enough.
func HashVecs(vecs []*types.Vec, b *types.Batch, buf []uint64) (out []uint64) {
	out = Sized(buf, b.N)
	if b.Sel == nil {
		clear(out)
	} else {
		for _, i := range b.Sel {
			out[i] = 0
		}
	}
	n := b.Len()
	for _, v := range vecs {
		switch {
		case v.T.Family == types.FamInt || v.T.Family == types.FamBool:
			for k := range n {
				i := b.RowAt(k)
				if v.HasNulls && v.Nulls.Get(i) {
					out[i] = types.Hash(out[i], types.Null)
				} else {
					out[i] = types.HashInt(out[i], v.Ints[i])
				}
			}
		case v.T.Family == types.FamString:
			for k := range n {
				i := b.RowAt(k)
				if v.HasNulls && v.Nulls.Get(i) {
					out[i] = types.Hash(out[i], types.Null)
				} else {
					out[i] = types.HashBytes(out[i], v.Bytes[i])
				}
			}
		default:
			for k := range n {
				i := b.RowAt(k)
				out[i] = types.Hash(out[i], v.Get(i))
			}
		}
	}
	return out
}

// HashKeys returns the hash of the values of keys, and whether one of them is NULL.
func HashKeys(ec *expr.EvalContext, keys []expr.Expr, row types.Row) (h uint64, null bool, err error) {
	for _, k := range keys {
		d, err := k.Eval(ec, row)
		if err != nil {
			return 0, false, err
		}
		null = null || d.IsNull()
		h = types.Hash(h, d)
	}
	return h, null, nil
}

// BytesHead returns the first eight bytes as an integer with the same order.
func BytesHead(b []byte) uint64 {
	if len(b) >= 8 {
		return binary.BigEndian.Uint64(b)
	}
	var buf [8]byte
	copy(buf[:], b)
	return binary.BigEndian.Uint64(buf[:])
}

// CompareRows compares two rows by the given sort keys.
func CompareRows(a []*types.Vec, i int, b []*types.Vec, j int, keys []plan.POrder) int {
	for _, k := range keys {
		va, vb := a[k.Ord], b[k.Ord]
		an, bn := va.IsNull(i), vb.IsNull(j)
		if an || bn {
			if an == bn {
				continue
			}
			if an == k.NullsFirst {
				return -1
			}
			return 1
		}
		c := VecCompare(va, i, vb, j)
		if c == 0 {
			continue
		}
		if k.Desc {
			return -c
		}
		return c
	}
	return 0
}
