package exec

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// searchSpans appends the spans of a search for ranges, networks or points. The last of conds is the search, and the others are
// equalities.
func (r *run) searchSpans(t *catalog.Table, x *catalog.Index, conds []plan.KeyCond, dst []span) ([]span, error) {
	last := &conds[len(conds)-1]
	s := rowenc.Search{Column: last.Column, Op: last.Op, Values: make([]types.Datum, len(x.Columns))}
	for _, c := range conds {
		d, err := c.Value.Eval(r.ec, nil)
		if err != nil || d.IsNull() {
			return dst, err
		}
		s.Values[c.Column] = d
		if c.Column != s.Column {
			s.Group = append(s.Group, c.Column)
		}
	}
	var found []keys.Span
	var err error
	switch arg := s.Values[s.Column]; {
	case x.Columns[s.Column].Type.Basic().OID == types.Point.OID:
		found, err = rowenc.Of(t).PointSpans(r.ec.Settings.Meter, x, s, arg)
	case !x.Columns[s.Column].Tree:
		found, err = rowenc.Of(t).NetworkSpans(r.ec.Settings.Meter, x, s, arg)
	case s.Op == plan.HasElement:
		s.Op = "@>"
		found, err = rowenc.Of(t).RangeSpans(r.ec.Settings.Meter, x, s, []types.Range{{Lower: arg, Upper: arg, LowerInc: true, UpperInc: true}})
	default:
		found, err = rowenc.Of(t).RangeSpans(r.ec.Settings.Meter, x, s, types.RangesOf(arg))
	}
	for _, f := range found {
		dst = append(dst, span{f.Start, f.End})
	}
	return dst, err
}

// updateSideEntries replaces the side entries of old in index i by those of row. Either row may be nil. Entries that both rows
// have are not written.
func (w *writer) updateSideEntries(i int, old, row types.Row) error {
	x := &w.t.Indexes[i]
	if !x.HasTrees() {
		return nil
	}
	if !x.State.WritesInserts() {
		row = nil
	}
	was, _, err := w.sideEntries(i, old)
	if err != nil {
		return err
	}
	now, value, err := w.sideEntries(i, row)
	if err != nil {
		return err
	}
	has := func(entries [][]byte, key []byte) bool {
		return slices.ContainsFunc(entries, func(e []byte) bool { return bytes.Equal(e, key) })
	}
	for _, key := range was {
		if !has(now, key) {
			if err := w.removeEntry(key); err != nil {
				return err
			}
		}
	}
	for _, key := range now {
		if !has(was, key) {
			if err := w.add(key, value); err != nil {
				return err
			}
		}
	}
	return nil
}

// sideEntries returns the keys of the side entries of a row in index i, and their common value (see sql/catalog/rowenc/rangetree.go).
func (w *writer) sideEntries(i int, row types.Row) (entries [][]byte, value []byte, err error) {
	values, err := w.indexedValues(i, row, nil)
	if values == nil || err != nil {
		return nil, nil, err
	}
	return w.codec.SideEntries(&w.t.Indexes[i], values, row)
}
