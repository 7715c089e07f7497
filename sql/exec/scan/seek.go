package scan

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/txn"
)

// This file seeks the members of a keySet in an index. The package comment has the design.

const (
	// seekRows is the number of rows that cost about as much as a seek. A read has at least so many.
	seekRows = 8
	// seekStepMax limits the rows of one read at the leaseholder, and seekPageRows those of all reads for a page, which holds latches.
	seekStepMax  = 512
	seekPageRows = 1 << 16
	// seekFirstRows is the size of the first page.
	seekFirstRows = 256
)

// walk is a position in a keySet.
type walk struct {
	set *keySet
	// rest is the part of the index that is still to be read. step is the number of rows for the next read.
	rest keys.Span
	step int64
}

func (w *walk) done() bool { return bytes.Compare(w.rest.Start, w.rest.End) >= 0 }

// position returns the side of rest at which the walk continues.
func (w *walk) position() *keys.Key {
	if w.set.reverse {
		return &w.rest.End
	}
	return &w.rest.Start
}

// passed reports whether a key is behind the position.
func (w *walk) passed(key []byte) bool { return bytes.Compare(key, *w.position()) < 0 != w.set.reverse }

// take appends the members among the first rows of rest to out, and advances. resume is the result of their read.
func (w *walk) take(rows *kv.Rows, resume []byte, out *kv.Rows) error {
	needed := 0
	for key, value, ts, pos, ok := rows.Next(0); ok; key, value, ts, pos, ok = rows.Next(pos) {
		if w.passed(key) {
			continue
		}
		needed++
		member, next, err := w.set.locate(key)
		if err != nil {
			return err
		}
		if member {
			out.Append(key, value, ts)
		}
		if next != nil {
			*w.position() = next
		}
	}
	if resume == nil {
		w.rest = keys.Span{}
	} else if !w.passed(resume) {
		*w.position() = bytes.Clone(resume)
	}
	// Each needed row after the first one has saved a seek.
	if (needed-1)*seekRows > rows.Count || needed == rows.Count {
		w.step = min(4*w.step, seekPageRows)
	} else {
		w.step = max(w.step/4, seekRows)
	}
	return nil
}

// seekSource reads the members of a keySet. Each page needs one round.
type seekSource struct {
	r *State
	walk
	// filter is nil if the leaseholder cannot seek.
	filter     kv.RowFilter
	read, page run.PageBuffer
}

// open starts at the index with the given prefix. expected is as in spanSource. The set must not change afterwards.
func (s *seekSource) open(r *State, prefix []byte, set *keySet, expected int64) {
	all := keys.Span{Start: set.edge(extensible(prefix), 0, false), End: set.edge(extensible(prefix), 0, true)}
	s.r, s.walk, s.filter = r, walk{set: set, rest: all, step: seekRows}, nil
	if r.PushDown && set.portable() {
		s.filter, s.step = seekFilter{set}, seekFirstRows
	}
	if expected > 0 {
		s.step = min(expected, s.step)
	}
}

func (s *seekSource) Next() (run.Page, error) {
	if s.done() {
		return run.Page{}, nil
	}
	opt := txn.ScanOptions{Reverse: s.set.reverse, MaxRows: s.step, MaxBytes: s.r.FullPageBytes() / 4, Filter: s.filter}
	resume, err := s.r.AtSnapshot().Scan(s.r.Ctx, s.rest.Start, s.rest.End, opt, s.read.Empty())
	if err == nil {
		err = s.take(s.read.Rows, resume, s.page.Empty())
	}
	return run.Page{Rows: s.page.Rows}, err
}

func (s *seekSource) close() {
	s.read.Release()
	s.page.Release()
	*s = seekSource{}
}

// seekFilter is the kv.RowFilter that seeks at the leaseholder. It has no state.
type seekFilter struct{ set *keySet }

func (f seekFilter) Within(context.Context) {}
func (f seekFilter) Begin()                 {}
func (f seekFilter) Finish(*kv.Rows) error  { return nil }
func (f seekFilter) Clone() kv.RowFilter    { return f }

// Next fails, because the leaseholder must call Seek instead.
func (f seekFilter) Next(keys.Key, []byte, *kv.Rows) (bool, error) { return false, run.ErrMalformed }

// Seek implements kv.SeekFilter.
func (f seekFilter) Seek(
	span keys.Span, maxRows, maxBytes int64, read func(keys.Span, int64, *kv.Rows) (keys.Key, error), out *kv.Rows,
) (resume keys.Key, err error) {
	var buffer run.PageBuffer
	defer buffer.Release()
	w, before, maxRows := walk{set: f.set, rest: span, step: seekRows}, *out, cmp.Or(maxRows, seekPageRows)
	for examined := 0; !w.done(); examined += max(buffer.Rows.Count, seekRows) {
		room := maxRows - int64(out.Count-before.Count)
		if room <= 0 || examined >= seekPageRows || maxBytes > 0 && int64(len(out.Buf)-len(before.Buf)) >= maxBytes {
			return *w.position(), nil
		}
		w.step = min(w.step, seekStepMax)
		if resume, err = read(w.rest, min(w.step, room), buffer.Empty()); err == nil {
			err = w.take(buffer.Rows, resume, out)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// portable reports whether a seekFilter can encode the set.
func (s *keySet) portable() bool {
	return !slices.ContainsFunc(s.columns, func(c keyColumn) bool {
		_, ok := c.shape.Code()
		return !ok
	})
}

// seekProgram differs from programVersion and search.PackerProgram. The format of a seekFilter is
//
//	seekProgram u8 | reverse u8 | distinct u8 | columns: (shape u8 | number of values uvarint | from | to | values)*
//
// from, to and each value begin with their length as a uvarint.
const seekProgram = 0x81

// Encode implements kv.RowFilter.
func (f seekFilter) Encode(dst []byte) []byte {
	reverse := byte(0)
	if f.set.reverse {
		reverse = 1
	}
	dst = append(dst, seekProgram, reverse, byte(f.set.distinct))
	for _, c := range f.set.columns {
		code, _ := c.shape.Code()
		dst = binary.AppendUvarint(append(dst, code), uint64(len(c.values)))
		for _, v := range append([][]byte{c.from, c.to}, c.values...) {
			dst = append(binary.AppendUvarint(dst, uint64(len(v))), v...)
		}
	}
	return dst
}

// decodeSeekFilter reverses Encode.
func decodeSeekFilter(src []byte) (kv.RowFilter, error) {
	if len(src) < 3 {
		return nil, run.ErrMalformed
	}
	set := &keySet{reverse: src[1] != 0, distinct: int(src[2])}
	for src = bytes.Clone(src[3:]); len(src) > 0; {
		shape, ok := rowenc.KeyShapeOf(src[0])
		count, k := binary.Uvarint(src[1:])
		if !ok || k <= 0 || count > uint64(len(src)) {
			return nil, run.ErrMalformed
		}
		src = src[1+k:]
		all := make([][]byte, 2+count)
		for i := range all {
			n, k := binary.Uvarint(src)
			if k <= 0 || n > uint64(len(src)-k) {
				return nil, run.ErrMalformed
			}
			all[i], src = src[k:k+int(n)], src[k+int(n):]
		}
		c := keyColumn{from: all[0], to: all[1], shape: shape}
		if count > 0 {
			c.values = all[2:]
		}
		set.columns = append(set.columns, c)
	}
	if set.distinct > len(set.columns) {
		return nil, run.ErrMalformed
	}
	return seekFilter{set}, nil
}
