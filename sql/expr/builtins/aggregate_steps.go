package builtins

import (
	"math"

	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// aggregateSteps returns the transition and final functions of PostgreSQL's own aggregates. The built-in aggregates do not need
// them (see aggregates.go), but user-defined aggregates can use them.
func aggregateSteps() []*expr.Function {
	fns := []*expr.Function{
		fn1("int8inc", int8, int8, func(_ *ctx, a datum) (datum, error) { return addInt8(a.Int(), 1) }),
		fn2("int8inc_any", int8, int8, any_, func(_ *ctx, a, _ datum) (datum, error) { return addInt8(a.Int(), 1) }),
		fn1("int8dec", int8, int8, func(_ *ctx, a datum) (datum, error) { return addInt8(a.Int(), -1) }),
		fn2("booland_statefunc", boolean, boolean, boolean, func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(a.Bool() && b.Bool()), nil }),
		fn2("boolor_statefunc", boolean, boolean, boolean, func(_ *ctx, a, b datum) (datum, error) { return types.NewBool(a.Bool() || b.Bool()), nil }),
		fn2("int4_avg_accum", types.Int8Array, types.Int8Array, int4, countAndSum),
		fn2("int2_avg_accum", types.Int8Array, types.Int8Array, int2, countAndSum),
		fn1("int8_avg", numeric, types.Int8Array, func(_ *ctx, a datum) (datum, error) {
			s, err := stateOf(a, 2)
			if err != nil || s[0].Int() == 0 {
				return null, err
			}
			q, err := types.NumericFromInt(s[1].Int()).Div(types.NumericFromInt(s[0].Int()))
			return types.NewNumeric(q), err
		}),
		fn2("float8_accum", types.Float8Array, types.Float8Array, float8, accumulate),
		fn2("float4_accum", types.Float8Array, types.Float8Array, float4, accumulate),
		fn2("float8_combine", types.Float8Array, types.Float8Array, types.Float8Array, func(_ *ctx, a, b datum) (datum, error) {
			s, t, err := floatStates(a, b, 3)
			if err != nil {
				return null, err
			}
			m := moments{n: s[0], sum: s[1], squares: s[2]}
			m.combine(t[0], t[1], t[2])
			return floatArray(m.n, m.sum, m.squares), nil
		}),
		fnN("float8_regr_accum", types.Float8Array, args(types.Float8Array, float8, float8), func(ec *ctx, a []datum) (datum, error) {
			s, _, err := floatStates(a[0], a[0], 6)
			if err != nil {
				return null, err
			}
			r := regressionOf(s)
			err = r.add(ec, a[1:])
			return r.state(), err
		}),
		fn2("float8_regr_combine", types.Float8Array, types.Float8Array, types.Float8Array, func(_ *ctx, a, b datum) (datum, error) {
			s, t, err := floatStates(a, b, 6)
			switch {
			case err != nil:
				return null, err
			case s[0] == 0:
				return b, nil
			case t[0] == 0:
				return a, nil
			}
			r, q := regressionOf(s), regressionOf(t)
			dx, dy := r.sx/r.n-q.sx/q.n, r.sy/r.n-q.sy/q.n
			weight := r.n * q.n / (r.n + q.n)
			r.sxx += q.sxx + weight*dx*dx
			r.syy += q.syy + weight*dy*dy
			r.sxy += q.sxy + weight*dx*dy
			r.n, r.sx, r.sy = r.n+q.n, r.sx+q.sx, r.sy+q.sy
			return r.state(), nil
		}),
		fn1("numeric_inc", numeric, numeric, func(_ *ctx, a datum) (datum, error) {
			v, err := a.Numeric().Add(types.NumericFromInt(1))
			return types.NewNumeric(v), err
		}),
	}
	for _, t := range args(int2, int4) {
		fns = append(fns, nullable(fn2(t.Name+"_sum", int8, int8, t, func(_ *ctx, a, b datum) (datum, error) {
			switch {
			case a.IsNull():
				return b, nil
			case b.IsNull():
				return a, nil
			}
			return addInt8(a.Int(), b.Int())
		})))
	}
	// These functions take a state of float8_accum: the number of values, their sum, and the sum of the squared differences from
	// the mean. The result is NULL if there are fewer than countMin values.
	for name, m := range map[string]struct {
		countMin float64
		of       func(n, sum, squares float64) float64
	}{
		"float8_avg":         {1, func(n, sum, _ float64) float64 { return sum / n }},
		"float8_var_pop":     {1, func(n, _, squares float64) float64 { return squares / n }},
		"float8_var_samp":    {2, func(n, _, squares float64) float64 { return squares / (n - 1) }},
		"float8_stddev_pop":  {1, func(n, _, squares float64) float64 { return math.Sqrt(squares / n) }},
		"float8_stddev_samp": {2, func(n, _, squares float64) float64 { return math.Sqrt(squares / (n - 1)) }},
	} {
		fns = append(fns, fn1(name, float8, types.Float8Array, func(_ *ctx, a datum) (datum, error) {
			s, err := stateOf(a, 3)
			if err != nil || s[0].Float() < m.countMin {
				return null, err
			}
			return types.NewFloat(m.of(s[0].Float(), s[1].Float(), s[2].Float())), nil
		}))
	}
	for name, t := range map[string]*types.T{"int2": int2, "int4": int4, "int8": int8, "oid": oid, "float4": float4, "float8": float8, "tid": types.Tid,
		"numeric_": numeric, "text_": text, "bpchar_": bpchar, "date_": date, "time_": time_, "timetz_": timetz, "timestamp_": timestamp,
		"timestamptz_": timestamptz, "interval_": interval, "network_": inet, "array_": anyarray, "enum_": anyenum, "pg_lsn_": types.PgLSN, "xid8_": types.Xid8, "cash": types.Money,
		"bytea_": bytea} {
		fns = append(fns,
			fn2(name+"larger", t, t, t, func(_ *ctx, a, b datum) (datum, error) {
				if types.Compare(a, b) > 0 {
					return a, nil
				}
				return b, nil
			}),
			fn2(name+"smaller", t, t, t, func(_ *ctx, a, b datum) (datum, error) {
				if types.Compare(a, b) < 0 {
					return a, nil
				}
				return b, nil
			}))
	}
	return fns
}

func addInt8(a, b int64) (datum, error) {
	c, ok := addInt(a, b)
	if !ok {
		return null, errInt8Range
	}
	return types.NewInt(c), nil
}

// stateOf returns the elements of a state, which must be an array of n values.
func stateOf(a datum, n int) ([]datum, error) {
	s := a.Array()
	if len(s.Dims) != 1 || len(s.Elems) != n {
		return nil, errf(sqlstate.InternalError, "expected %d-element array", n)
	}
	for _, e := range s.Elems {
		if e.IsNull() {
			return nil, errf(sqlstate.InternalError, "expected %d-element array", n)
		}
	}
	return s.Elems, nil
}

// floatStates returns the elements of two states, which must be arrays of n floats.
func floatStates(a, b datum, n int) (s, t []float64, err error) {
	for _, state := range []struct {
		of datum
		to *[]float64
	}{{a, &s}, {b, &t}} {
		elems, err := stateOf(state.of, n)
		if err != nil {
			return nil, nil, err
		}
		for _, e := range elems {
			*state.to = append(*state.to, e.Float())
		}
	}
	return s, t, nil
}

func floatArray(fs ...float64) datum {
	elems := make([]datum, len(fs))
	for i, f := range fs {
		elems[i] = types.NewFloat(f)
	}
	return types.NewArrayDatum(types.NewArray(float8, elems))
}

func regressionOf(s []float64) *regression {
	return &regression{n: s[0], sx: s[1], sxx: s[2], sy: s[3], syy: s[4], sxy: s[5]}
}

func (s *regression) state() datum { return floatArray(s.n, s.sx, s.sxx, s.sy, s.syy, s.sxy) }

// countAndSum is the transition function of avg for small integers.
func countAndSum(_ *ctx, a, b datum) (datum, error) {
	s, err := stateOf(a, 2)
	if err != nil {
		return null, err
	}
	return types.NewArrayDatum(types.NewArray(int8, []datum{types.NewInt(s[0].Int() + 1), types.NewInt(s[1].Int() + b.Int())})), nil
}

// accumulate is the transition function of averages and variances of floats. The state has the number of values, their sum, and
// the sum of the squared differences from the mean, by the method of Youngs and Cramer.
func accumulate(_ *ctx, a, b datum) (datum, error) {
	s, err := stateOf(a, 3)
	if err != nil {
		return null, err
	}
	x, before := b.Float(), s[1].Float()
	n, sum, squares := s[0].Float()+1, before+x, s[2].Float()
	if n > 1 {
		d := x*n - sum
		squares += d * d / (n * (n - 1))
		if math.IsInf(sum, 0) || math.IsInf(squares, 0) {
			if !math.IsInf(before, 0) && !math.IsInf(x, 0) {
				return null, errOverflow
			}
			squares = math.NaN()
		}
	} else if math.IsNaN(x) || math.IsInf(x, 0) {
		squares = math.NaN()
	}
	return types.NewArrayDatum(types.NewArray(float8, []datum{types.NewFloat(n), types.NewFloat(sum), types.NewFloat(squares)})), nil
}
