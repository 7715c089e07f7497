package scan

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file turns the bounds of a scan into spans of keys. rangesearch.go has the searches for ranges and networks.

// keyOverheadBytes is the memory that a span needs besides the bytes of its keys.
const keyOverheadBytes = 96

// spans returns the ranges of an index that satisfy the bounds, in key order.
func (r *State) spans(t *catalog.Table, x *catalog.Index, b *plan.Bounds, dst []span) ([]span, error) {
	prefix := keys.IndexPrefix(make([]byte, 0, keys.IndexPrefixLen), uint32(t.ID), x.ID)
	codec := run.CodecOf(t)
	if b == nil {
		return append(dst, span{prefix, codec.EntriesEnd(x)}), nil
	}
	if b.Keys != nil {
		return r.searchSpans(t, x, b.Keys.Parts, dst)
	}
	if b.Sample != nil {
		return r.sampleSpans(t, prefix, b.Sample, dst)
	}
	heads := [][]byte{prefix}
	var copied int64
	for i, part := range b.Prefix {
		values, err := r.Alternatives(part)
		if err != nil {
			return nil, err
		}
		if b.Ctid {
			heads = heads[:0]
			for _, v := range values {
				key, err := codec.AppendTidKey(nil, v)
				if err != nil {
					return nil, err
				}
				heads = append(heads, key)
			}
			break
		}
		next := make([][]byte, 0, max(len(heads), len(values))) // the product may be far too large
		for _, v := range values {
			if run.OutOfRange(x.Columns[i].Type, t, x.Columns[i].Num, v) != 0 {
				continue // no row can have this value
			}
			for _, h := range heads {
				key := codec.AppendKey(extensible(h), x, i, v)
				if err := r.RoomForCopy(&copied, keyOverheadBytes+2*int64(len(key))); err != nil { // also for the end of the span
					return nil, err
				}
				next = append(next, key)
			}
		}
		heads = next
	}
	if len(heads) > 1 {
		slices.SortFunc(heads, bytes.Compare)
		heads = slices.CompactFunc(heads, bytes.Equal)
	}
	col := len(b.Prefix)
	if b.Ctid || x == &t.Primary && col == len(x.Columns) {
		for _, h := range heads {
			dst = append(dst, span{start: h})
		}
		return dst, nil
	}
	if b.Lower == nil && b.Upper == nil {
		for _, h := range heads {
			dst = append(dst, span{h, keys.PrefixEnd(h)})
		}
		return dst, nil
	}
	var lower, upper types.Datum
	var err error
	if b.Lower != nil {
		if lower, err = b.Lower.Expr.Eval(r.Eval, nil); err != nil {
			return nil, err
		}
		if lower.IsNull() {
			return dst, nil
		}
	}
	if b.Upper != nil {
		if upper, err = b.Upper.Expr.Eval(r.Eval, nil); err != nil {
			return nil, err
		}
		if upper.IsNull() {
			return dst, nil
		}
	}
	// A bound outside the range of the column's type either excludes every row or has no effect.
	lo, up := b.Lower, b.Upper
	if lo != nil {
		switch run.OutOfRange(x.Columns[col].Type, t, x.Columns[col].Num, lower) {
		case 1:
			return dst, nil
		case -1:
			lo = nil
		}
	}
	if up != nil {
		switch run.OutOfRange(x.Columns[col].Type, t, x.Columns[col].Num, upper) {
		case -1:
			return dst, nil
		case 1:
			up = nil
		}
	}
	desc := x.Columns[col].Desc
	for _, h := range heads {
		// from and to are bounds in the order of values. For a descending column they are swapped, to be in the order of keys.
		var from, to []byte
		fromIncl, toIncl := true, true
		if lo != nil {
			if from, fromIncl, err = r.endKey(h, t, x, col, lower, lo); err != nil {
				return nil, err
			}
		}
		if up != nil {
			if to, toIncl, err = r.endKey(h, t, x, col, upper, up); err != nil {
				return nil, err
			}
		}
		if desc {
			from, to, fromIncl, toIncl = to, from, toIncl, fromIncl
		}
		null := codec.AppendKey(extensible(h), x, col, types.Null)
		sp := span{start: h, end: keys.PrefixEnd(h)}
		if x.Columns[col].NullsFirst {
			sp.start = keys.PrefixEnd(null)
		} else {
			sp.end = null
		}
		if from != nil {
			sp.start = from
			if !fromIncl {
				sp.start = keys.PrefixEnd(from)
			}
		}
		if to != nil {
			sp.end = to
			if toIncl {
				sp.end = keys.PrefixEnd(to)
			}
		}
		if err := r.RoomForCopy(&copied, int64(len(from)+len(to))); err != nil {
			return nil, err
		}
		if bytes.Compare(sp.start, sp.end) < 0 {
			dst = append(dst, sp)
		}
	}
	return dst, nil
}

// sampleSpans returns the primary index of a table without the blocks that a sample omits. prefix is the start of the index.
func (r *State) sampleSpans(t *catalog.Table, prefix []byte, s *plan.Sample, dst []span) ([]span, error) {
	codec, row := run.CodecOf(t), make(types.Row, 1)
	keyOf := func(block int64) []byte {
		return codec.AppendKey(extensible(prefix), &t.Primary, 0, types.NewInt(block))
	}
	start, last := prefix, s.Last&-expr.SampleBlock // start is nil between two spans
	for block := s.First & -expr.SampleBlock; block < last; block += expr.SampleBlock {
		row[0] = types.NewInt(block)
		taken, err := s.Test.Eval(r.Eval, row)
		if err == nil {
			err = r.Canceled()
		}
		switch {
		case err != nil:
			return nil, err
		case taken.Bool() && start == nil:
			start = keyOf(block)
		case !taken.Bool() && start != nil:
			dst, start = append(dst, span{start, keyOf(block)}), nil
		}
	}
	if start == nil {
		start = keyOf(last)
	}
	return append(dst, span{start, codec.EntriesEnd(&t.Primary)}), nil
}

// endKey returns the key of one end of a range. head has the columns before col, and first is the value of end.Expr. If the end is
// a row with a value that no key can have, the key has only the columns before this value, and is inclusive.
func (r *State) endKey(
	head []byte, t *catalog.Table, x *catalog.Index, col int, first types.Datum, end *plan.RangeEnd,
) (key []byte, inclusive bool, err error) {
	codec := run.CodecOf(t)
	key = codec.AppendKey(extensible(head), x, col, first)
	for _, e := range end.More {
		col++
		d, err := e.Eval(r.Eval, nil)
		if err != nil || d.IsNull() || run.OutOfRange(x.Columns[col].Type, t, x.Columns[col].Num, d) != 0 {
			return key, true, err
		}
		key = codec.AppendKey(key, x, col, d)
	}
	return key, end.Inclusive, nil
}

// Alternatives evaluates the values that a key column may have. For IS NULL, this is NULL. In other conditions, it omits NULLs,
// which match nothing.
func (r *State) Alternatives(p plan.KeyPart) ([]types.Datum, error) {
	if p.IsNull {
		return []types.Datum{types.Null}, nil
	}
	if p.Array != nil {
		d, err := p.Array.Eval(r.Eval, nil)
		if err != nil || d.IsNull() {
			return nil, err
		}
		return slices.DeleteFunc(slices.Clone(d.Array().Elems), types.Datum.IsNull), nil
	}
	out := make([]types.Datum, 0, len(p.Values))
	for _, v := range p.Values {
		d, err := v.Eval(r.Eval, nil)
		if err != nil {
			return nil, err
		}
		if !d.IsNull() {
			out = append(out, d)
		}
	}
	return out, nil
}

// extensible returns a copy of a key prefix with room for a usual value.
func extensible(prefix []byte) []byte { return append(make([]byte, 0, len(prefix)+52), prefix...) }
