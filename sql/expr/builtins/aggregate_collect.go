package builtins

import (
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// stringAgg implements string_agg for text and bytea.
type stringAgg struct {
	noPartial
	have bool
	buf  []byte
}

func (s *stringAgg) add(ec *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	if s.have && !a[1].IsNull() {
		s.buf = longbytes.Append(s.buf, a[1].Bytes())
	}
	s.have = true
	s.buf = longbytes.Append(s.buf, a[0].Bytes())
	return checkSize(ec, int64(len(s.buf)))
}

func (s *stringAgg) result(*ctx) (datum, error) {
	if !s.have {
		return null, nil
	}
	return types.NewBytes(longbytes.Clone(s.buf)), nil
}

func (s *stringAgg) size() int64 { return int64(cap(s.buf)) + 32 }

// arrayAgg implements array_agg. If the arguments are arrays, the result has one more dimension.
type arrayAgg struct {
	noPartial
	elem   *types.T
	nested bool
	elems  []datum
	dims   []types.ArrayDim
	n      int32
	held   int64
}

func (s *arrayAgg) add(ec *ctx, a []datum) error {
	s.n++
	if !s.nested {
		d := a[0].Clone()
		s.held += d.Size()
		s.elems = append(s.elems, d)
		return s.checkSize(ec)
	}
	if a[0].IsNull() {
		return errf(sqlstate.NullValueNotAllowed, "cannot accumulate null arrays")
	}
	arr := a[0].Array()
	if len(arr.Dims) == 0 {
		return errf(sqlstate.ArraySubscriptError, "cannot accumulate empty arrays")
	}
	if s.n == 1 {
		s.dims = slices.Clone(arr.Dims)
		if _, err := types.CheckDims(append([]types.ArrayDim{{Len: 1, Lower: 1}}, s.dims...)); err != nil {
			return err
		}
	} else if !slices.Equal(s.dims, arr.Dims) {
		return errf(sqlstate.ArraySubscriptError, "cannot accumulate arrays of different dimensionality")
	}
	for _, e := range arr.Elems {
		e = e.Clone()
		s.held += e.Size()
		s.elems = append(s.elems, e)
	}
	return s.checkSize(ec)
}

// checkSize checks the memory of the elements. It leaves out the size of the Datums themselves.
func (s *arrayAgg) checkSize(ec *ctx) error {
	return checkSize(ec, s.held-int64(len(s.elems))*null.Size())
}

func (s *arrayAgg) result(*ctx) (datum, error) {
	if s.n == 0 {
		return null, nil
	}
	out := types.NewArray(s.elem, slices.Clone(s.elems))
	if s.nested {
		out.Dims = append([]types.ArrayDim{{Len: s.n, Lower: 1}}, s.dims...)
	}
	return types.NewArrayDatum(out), nil
}

func (s *arrayAgg) size() int64 { return s.held + 64 }

// jsonAgg implements json_agg, jsonb_agg and their strict variants.
type jsonAgg struct {
	noPartial
	jsonStyle
	t     *types.T
	elems []types.JSONValue
	buf   []byte
	have  bool
	held  int64
}

func (s *jsonAgg) add(ec *ctx, a []datum) error {
	if !s.have && !s.binary {
		s.buf = append(s.buf, '[')
	}
	s.have = true
	if s.absent && a[0].IsNull() {
		return nil
	}
	if !s.binary {
		if len(s.buf) > 1 {
			s.buf = append(s.buf, ", "...)
			if !a[0].IsNull() && (s.t.Family == types.FamRecord || s.t.IsArray()) {
				s.buf = append(s.buf, "\n "...) // as PostgreSQL does
			}
		}
		var err error
		s.buf, err = appendJSON(ec, s.buf, s.t, a[0], false)
		return cmp.Or(err, checkSize(ec, int64(len(s.buf))))
	}
	v, err := toJSONB(ec, s.t, a[0])
	if err != nil {
		return err
	}
	v = longbytes.Clone(v)
	s.held += int64(len(v)) + 24
	s.elems = append(s.elems, v)
	return checkSize(ec, s.held)
}

func (s *jsonAgg) result(*ctx) (datum, error) {
	switch {
	case !s.have:
		return null, nil
	case s.binary:
		return types.NewJSONB(types.JSONFromArray(s.elems))
	}
	return types.NewBytes(longbytes.Concat(s.buf, []byte{']'})), nil
}

func (s *jsonAgg) size() int64 { return s.held + int64(cap(s.buf)) + 64 }

// jsonObjectAgg implements json_object_agg, jsonb_object_agg and their variants.
type jsonObjectAgg struct {
	noPartial
	objectBuilder
	kt, vt *types.T
	have   bool
}

func (s *jsonObjectAgg) add(ec *ctx, a []datum) error {
	switch {
	case !a[0].IsNull():
	case s.binary:
		return errArgument("field name must not be null")
	default:
		return errNullKey()
	}
	s.have = true
	return cmp.Or(s.addMember(ec, s.kt, a[0], s.vt, a[1]), checkSize(ec, s.held+int64(len(s.buf))))
}

func (s *jsonObjectAgg) result(*ctx) (datum, error) {
	switch {
	case !s.have:
		return null, nil
	case s.binary:
		return types.NewJSONB(types.JSONFromMembers(slices.Clone(s.members)))
	}
	return types.NewBytes(longbytes.Concat([]byte("{ "), s.buf, []byte(" }"))), nil
}

func (s *jsonObjectAgg) size() int64 { return s.held + int64(cap(s.buf)) + 64 }

// modeAgg implements mode() WITHIN GROUP (ORDER BY x). The executor adds the values in order, so equal values are adjacent.
type modeAgg struct {
	noPartial
	best, last datum
	bestN, n   int64
}

func (s *modeAgg) add(_ *ctx, a []datum) error {
	if a[0].IsNull() {
		return nil
	}
	if s.n > 0 && types.Equal(s.last, a[0]) {
		s.n++
	} else {
		s.last, s.n = a[0].Clone(), 1
	}
	if s.n > s.bestN {
		s.best, s.bestN = s.last, s.n
	}
	return nil
}

func (s *modeAgg) result(*ctx) (datum, error) { return s.best, nil }
func (s *modeAgg) size() int64                { return s.best.Size() + s.last.Size() + 16 }

// percentile implements percentile_cont and percentile_disc. The first argument is the fraction, or an array of fractions. The
// second is the value. The executor adds the values in order.
type percentile struct {
	noPartial
	cont     bool
	elem     *types.T
	fraction datum
	// values has all n values so far. But if their total is known, needed has only those at the positions of the results.
	values   []datum
	needed   map[int]datum
	n, total int
	held     int64
}

// percentiles implements expr.CountedState.
type percentiles struct {
	*states[percentile, *percentile]
}

func (s percentiles) Expect(group, n int) { s.groups[group].total = n }

// positions returns the positions among n values between which the fraction p lies, and its distance from the first.
func (s *percentile) positions(p float64, n int) (lo, hi int, distance float64) {
	if !s.cont {
		lo = max(int(math.Ceil(p*float64(n)))-1, 0)
		return lo, lo, 0
	}
	at := p * float64(n-1)
	return int(math.Floor(at)), int(math.Ceil(at)), at - math.Floor(at)
}

// findNeeded sets the keys of s.needed.
func (s *percentile) findNeeded() {
	fractions := []datum{s.fraction}
	if !s.fraction.IsNull() && s.fraction.Family() == types.FamArray {
		fractions = s.fraction.Array().Elems
	}
	s.needed = map[int]datum{}
	for _, p := range fractions {
		if !p.IsNull() {
			lo, hi, _ := s.positions(p.Float(), s.total)
			s.needed[lo], s.needed[hi] = null, null
		}
	}
}

func (s *percentile) value(position int) datum {
	if s.total > 0 {
		return s.needed[position]
	}
	return s.values[position]
}

func (s *percentile) add(_ *ctx, a []datum) error {
	if s.n == 0 {
		s.fraction = a[0].Clone()
	}
	if a[1].IsNull() {
		return nil
	}
	if s.n == 0 && s.total > 0 {
		s.findNeeded()
	}
	if s.total == 0 {
		s.values, s.held = append(s.values, a[1].Clone()), s.held+a[1].Size()
	} else if _, ok := s.needed[s.n]; ok {
		s.needed[s.n], s.held = a[1].Clone(), s.held+a[1].Size()
	}
	s.n++
	return nil
}

func (s *percentile) result(ec *ctx) (datum, error) {
	if s.fraction.IsNull() {
		return null, nil
	}
	if s.fraction.Family() != types.FamArray {
		return s.at(s.fraction.Float())
	}
	if s.n == 0 {
		return null, nil
	}
	f := s.fraction.Array()
	out := &types.Array{Elem: s.elem, Dims: f.Dims, Elems: make([]datum, len(f.Elems))}
	for i, p := range f.Elems {
		if p.IsNull() {
			continue
		}
		d, err := s.at(p.Float())
		if err != nil {
			return null, err
		}
		out.Elems[i] = d
	}
	if err := ec.Meter.RoomForParts(out.Elems); err != nil {
		return null, err
	}
	return types.NewArrayDatum(out), nil
}

func (s *percentile) at(p float64) (datum, error) {
	if p < 0 || p > 1 || math.IsNaN(p) {
		return null, errf(sqlstate.NumericOutOfRange, "percentile value %g is not between 0 and 1", p)
	}
	if s.n == 0 {
		return null, nil
	}
	lo, hi, frac := s.positions(p, s.n)
	a, b := s.value(lo), s.value(hi)
	if lo == hi {
		return a, nil
	}
	if a.Family() == types.FamInterval {
		d, err := b.Interval().Sub(a.Interval())
		if err == nil {
			d, err = d.Mul(frac)
		}
		if err == nil {
			d, err = a.Interval().Add(d)
		}
		return types.NewInterval(d), err
	}
	return types.NewFloat(a.Float() + (b.Float()-a.Float())*frac), nil
}

func (s *percentile) size() int64 { return s.held + 64 }

// hypothetical implements rank, dense_rank, percent_rank and cume_dist WITHIN GROUP. They return the rank that the direct
// arguments would have among the rows.
type hypothetical struct {
	noPartial
	kind           string
	less, equal, n int64
	distinctLess   int64
	last           []datum
}

func (s *hypothetical) add(_ *ctx, a []datum) error {
	directions := int64(0) // two bits for each column: descending, NULLS FIRST
	if len(a)%2 == 1 {
		directions, a = a[0].Int(), a[1:]
	}
	k := len(a) / 2
	s.n++
	c := 0
	for i := 0; i < k && c == 0; i++ {
		x, y, way := a[k+i], a[i], directions>>(2*i)
		c = types.CompareNulls(x, y) // NULLS LAST
		if x.IsNull() || y.IsNull() {
			if way&2 != 0 {
				c = -c
			}
		} else if way&1 != 0 {
			c = -c
		}
	}
	switch {
	case c < 0:
		s.less++
		if s.last == nil || slices.CompareFunc(s.last, a[k:], types.CompareNulls) != 0 {
			s.distinctLess++
			s.last = s.last[:0]
			for _, d := range a[k:] {
				s.last = append(s.last, d.Clone())
			}
		}
	case c == 0:
		s.equal++
	}
	return nil
}

func (s *hypothetical) result(*ctx) (datum, error) {
	switch s.kind {
	case "rank":
		return types.NewInt(s.less + 1), nil
	case "dense_rank":
		return types.NewInt(s.distinctLess + 1), nil
	case "percent_rank":
		if s.n == 0 {
			return types.NewFloat(0), nil
		}
		return types.NewFloat(float64(s.less) / float64(s.n)), nil
	}
	return types.NewFloat(float64(s.less+s.equal+1) / float64(s.n+1)), nil
}

func (s *hypothetical) size() int64 { return 96 }

func orderedSet(f *expr.Function) *expr.Function {
	f.OrderedSet = true
	return f
}

func collectingAggregates() []*expr.Function {
	array := func(c *expr.Call) expr.AggState {
		t := c.Args[0].Type()
		if t.IsArray() {
			return newStatesOf(arrayAgg{elem: t.Elem, nested: true})
		}
		return newStatesOf(arrayAgg{elem: t})
	}
	pct := func(cont bool) func(c *expr.Call) expr.AggState {
		return func(c *expr.Call) expr.AggState {
			p := percentile{cont: cont, elem: c.Args[1].Type()}
			if f, ok := c.Args[0].(*expr.Const); ok {
				p.fraction = f.Value // the fraction is checked even if there are no rows
			}
			return percentiles{newStatesOf(p)}
		}
	}
	float8Array, intervalArray := types.Float8Array, types.ArrayOf(interval)
	f := []*expr.Function{
		neverFails(ordered(agg("string_agg", text, args(text, text), func(*expr.Call) expr.AggState { return newStates[stringAgg]() }))),
		neverFails(ordered(agg("string_agg", bytea, args(bytea, bytea), func(*expr.Call) expr.AggState { return newStates[stringAgg]() }))),
		neverFails(ordered(agg("array_agg", anyarray, args(types.AnyNonArray), array))),
		ordered(agg("array_agg", anyarray, args(anyarray), array)),
		orderedSet(agg("mode", anyelement, args(anyelement), func(*expr.Call) expr.AggState { return newStates[modeAgg]() })),
		orderedSet(agg("percentile_cont", float8, args(float8, float8), pct(true))),
		orderedSet(agg("percentile_cont", interval, args(float8, interval), pct(true))),
		orderedSet(agg("percentile_cont", float8Array, args(float8Array, float8), pct(true))),
		orderedSet(agg("percentile_cont", intervalArray, args(float8Array, interval), pct(true))),
		orderedSet(agg("percentile_disc", anyelement, args(float8, anyelement), pct(false))),
		orderedSet(agg("percentile_disc", anyarray, args(float8Array, anyelement), pct(false))),
	}
	for _, k := range []string{"rank", "dense_rank", "percent_rank", "cume_dist"} {
		ret := int8
		if k == "percent_rank" || k == "cume_dist" {
			ret = float8
		}
		// Only the first pair of arguments is declared. The binder ensures that there are as many direct as sorted arguments.
		h := agg(k, ret, args(any_), func(*expr.Call) expr.AggState { return newStatesOf(hypothetical{kind: k}) })
		h.Hypothetical, h.NoRows = true, 0 // the row has a rank in an empty group too
		f = append(f, orderedSet(variadic(h)))
	}
	return f
}

// ordered marks an aggregate whose result shows the order of its input.
func ordered(f *expr.Function) *expr.Function {
	f.OrderMatters = true
	return f
}
