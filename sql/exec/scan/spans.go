package scan

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// This file turns the bounds of a scan into spans of keys, or into a keySet to seek. rangesearch.go has the searches for ranges and networks.

// keyOverheadBytes is the memory that a span needs besides the bytes of its keys.
const keyOverheadBytes = 96

// spansOneByOne is the number of spans up to which a scan reads them in a round each.
const spansOneByOne = 32

// spanBuilder evaluates the bounds of a scan. It reuses its memory in each run.
type spanBuilder struct {
	set keySet
	// values has the lists of set. They alias mem.
	values [][]byte
	mem    []byte
}

// close frees the memory of long lists.
func (sb *spanBuilder) close() {
	if cap(sb.mem) > 4<<10 {
		*sb = spanBuilder{}
	}
}

// build appends the spans of a scan to dst, in key order. If it is better to seek than to list them, it returns a set instead.
func (sb *spanBuilder) build(r *State, n *plan.PTableScan, dst []span) (_ []span, seek *keySet, err error) {
	t, x, b := n.Table, n.Index, n.Bounds
	switch {
	case b == nil:
		return append(dst, span{prefixOf(n), run.CodecOf(t).EntriesEnd(x)}), nil, nil
	case b.Keys != nil:
		dst, err = r.searchSpans(t, x, b.Keys.Parts, dst)
		return dst, nil, err
	case b.Sample != nil:
		dst, err = r.sampleSpans(t, prefixOf(n), b.Sample, dst)
		return dst, nil, err
	}
	if possible, err := sb.evaluate(r, n); !possible || err != nil {
		return dst, nil, err
	}
	single := b.Ctid || x == &t.Primary && len(b.Prefix) == len(x.Columns)
	count, listed := sb.set.spanCount()
	if !listed || count > spansOneByOne && !single && n.Lock == nil && (n.Reverse || n.Limit > 0) {
		invariant.Check(n.Lock == nil, "a scan that seeks cannot lock")
		seek, *sb = new(sb.set), spanBuilder{}
		return dst, seek, nil
	}
	size, copied := 0, int64(0)
	for _, c := range sb.set.columns {
		for _, v := range c.values {
			size += 2 * len(v) * (count / len(c.values)) // also for the end of the span
		}
		size += count * (len(c.from) + len(c.to))
	}
	if err := r.RoomForCopy(&copied, int64(size+count*keyOverheadBytes)); err != nil {
		return nil, nil, err
	}
	sb.mem = slices.Grow(sb.mem, 64)
	head := sb.mem[len(sb.mem):]
	if !b.Ctid { // a ctid gives a whole key
		head = keys.IndexPrefix(head, uint32(t.ID), x.ID)
	}
	return sb.set.appendSpans(dst, head, 0, single), nil, nil
}

// prefixOf returns the start of the scanned index.
func prefixOf(n *plan.PTableScan) []byte {
	return keys.IndexPrefix(make([]byte, 0, keys.IndexPrefixLen), uint32(n.Table.ID), n.Index.ID)
}

// evaluate computes sb.set. It returns false if no key can satisfy the bounds.
func (sb *spanBuilder) evaluate(r *State, n *plan.PTableScan) (possible bool, err error) {
	b := n.Bounds
	count := len(b.Prefix)
	if b.Lower != nil || b.Upper != nil || b.NotNull {
		count++
	}
	sb.set = keySet{columns: slices.Grow(sb.set.columns[:0], count), distinct: b.Distinct, reverse: n.Reverse}
	sb.values, sb.mem, possible = slices.Grow(sb.values[:0], len(b.Prefix)), slices.Grow(sb.mem[:0], 128), true
	for col := range max(count, b.Distinct) {
		var c keyColumn
		if part := b.Part(col); part.Skips {
			c.shape = run.CodecOf(n.Table).KeyShape(n.Index, col)
			c.from, c.to, err = r.keyRange(n, col, part)
		} else {
			c.values, err = sb.list(r, n, col, part)
		}
		if err != nil {
			return false, err
		}
		possible = possible && (len(c.values) > 0 || bytes.Compare(c.from, c.to) < 0)
		sb.set.columns = append(sb.set.columns, c)
	}
	return possible, nil
}

// list returns keyColumn.values.
func (sb *spanBuilder) list(r *State, n *plan.PTableScan, col int, part plan.KeyPart) ([][]byte, error) {
	values, err := r.Alternatives(part)
	codec, key, first, copied := run.CodecOf(n.Table), &n.Index.Columns[col], len(sb.values), int64(0)
	sb.values = slices.Grow(sb.values, len(values))
	for _, v := range values {
		at := len(sb.mem)
		switch {
		case n.Bounds.Ctid:
			sb.mem, err = codec.AppendTidKey(sb.mem, v)
		case run.OutOfRange(key.Type, n.Table, key.Num, v) != 0:
			continue // no row can have this value
		default:
			sb.mem = codec.AppendKey(sb.mem, n.Index, col, v)
		}
		if err == nil {
			err = r.RoomForCopy(&copied, keyOverheadBytes+4*int64(len(sb.mem)-at)) // earlier values keep the outgrown buffers
		}
		if err != nil {
			return nil, err
		}
		sb.values = append(sb.values, sb.mem[at:])
	}
	slices.SortFunc(sb.values[first:], bytes.Compare)
	return slices.CompactFunc(sb.values[first:], bytes.Equal), err
}

// keyRange returns keyColumn.from and to. A range with an end excludes NULL.
func (r *State) keyRange(n *plan.PTableScan, col int, part plan.KeyPart) (from, to []byte, err error) {
	key := &n.Index.Columns[col]
	from, to = rowenc.KeyRange(part.Lower == nil && part.Upper == nil && !part.NotNull)
	for i, end := range [...]*plan.RangeEnd{part.Lower, part.Upper} {
		if end == nil {
			continue
		}
		d, err := end.Expr.Eval(r.Eval, nil)
		if err != nil || d.IsNull() {
			return nil, nil, err
		}
		// An end outside the range of the column's type either excludes every row or has no effect.
		lower := i == 0
		if side := run.OutOfRange(key.Type, n.Table, key.Num, d); side != 0 {
			if side > 0 == lower {
				return nil, nil, nil
			}
			continue
		}
		at, inclusive, err := r.endKey(n.Table, n.Index, col, d, end)
		if err != nil {
			return nil, nil, err
		}
		starts := lower != key.Desc
		if inclusive != starts {
			at = keys.PrefixEnd(at)
		}
		if starts {
			from = at
		} else {
			to = at
		}
	}
	return from, to, nil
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

// endKey returns the key of one end of a range, from column col on. first is the value of end.Expr. If the end is
// a row with a value that no key can have, the key has only the columns before this value, and is inclusive.
func (r *State) endKey(t *catalog.Table, x *catalog.Index, col int, first types.Datum, end *plan.RangeEnd) (key []byte, inclusive bool, err error) {
	codec := run.CodecOf(t)
	key = codec.AppendKey(make([]byte, 0, 16), x, col, first)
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
