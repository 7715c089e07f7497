package scan

import (
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// searchSpans appends the spans of a search for ranges, networks or points. The last of conds is the search, and the others are
// equalities.
func (r *State) searchSpans(t *catalog.Table, x *catalog.Index, conds []plan.KeyCond, dst []span) ([]span, error) {
	last := &conds[len(conds)-1]
	s := rowenc.Search{Column: last.Column, Op: last.Op, Values: make([]types.Datum, len(x.Columns))}
	for _, c := range conds {
		d, err := c.Value.Eval(r.Eval, nil)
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
		found, err = rowenc.Of(t).PointSpans(r.Eval.Settings.Meter, x, s, arg)
	case !x.Columns[s.Column].Tree:
		found, err = rowenc.Of(t).NetworkSpans(r.Eval.Settings.Meter, x, s, arg)
	case s.Op == plan.HasElement:
		s.Op = "@>"
		found, err = rowenc.Of(t).RangeSpans(r.Eval.Settings.Meter, x, s, []types.Range{{Lower: arg, Upper: arg, LowerInc: true, UpperInc: true}})
	default:
		found, err = rowenc.Of(t).RangeSpans(r.Eval.Settings.Meter, x, s, types.RangesOf(arg))
	}
	for _, f := range found {
		dst = append(dst, span{f.Start, f.End})
	}
	return dst, err
}
