package builtins

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/search/textsearch"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// matcherCache keeps the Matcher of the last query, because the rows of a batch usually have the same query.
type matcherCache struct {
	query   string
	matcher *textsearch.Matcher
}

// get returns the Matcher for a query. It also reserves the memory to decode the document.
func (c *matcherCache) get(ec *ctx, document, query datum) (*textsearch.Matcher, error) {
	if c.matcher == nil || c.query != query.Str() {
		q, err := decodeQuery(ec, query)
		if err != nil {
			return nil, err
		}
		c.query, c.matcher = query.Str(), textsearch.NewMatcher(q, ec.Step)
	}
	return c.matcher, ec.Room(4 * int64(len(document.Bytes())))
}

// withMatcher defines a function of a document and a query. The calls for the rows of a batch share a matcherCache.
func withMatcher(name string, ret *types.T, as []*types.T, f func(ec *ctx, c *matcherCache, a []datum) (datum, error)) *expr.Function {
	fn := fnN(name, ret, as, func(ec *ctx, a []datum) (datum, error) { return f(ec, new(matcherCache), a) })
	fn.Batch = func(ec *ctx, vecs []*types.Vec, sel []uint16, n int, out *types.Vec) error {
		var cache matcherCache
		a := make([]datum, len(vecs))
		for _, i := range expr.Selected(sel, n) {
			if out.IsNull(int(i)) {
				continue
			}
			for k, v := range vecs {
				a[k] = v.Get(int(i))
			}
			d, err := f(ec, &cache, a)
			if err != nil {
				return err
			}
			out.Set(int(i), d)
		}
		return nil
	}
	return fn
}

func (c *matcherCache) match(ec *ctx, document, query datum) (datum, error) {
	m, err := c.get(ec, document, query)
	if err != nil {
		return null, err
	}
	found, err := m.Matches(document.Str())
	return types.NewBool(found), err
}

func matchVector(ec *ctx, document, query datum) (datum, error) {
	return new(matcherCache).match(ec, document, query)
}

// These are the values of expr.Function.Cost for testing a short document, and for making one from a text.
const (
	matchCost    = 40
	documentCost = 800
)

// matchOperators returns the operators document @@ query and query @@ document under the given name.
func matchOperators(name string) []*expr.Operator {
	operator := func(left, right *types.T, document int) *expr.Operator {
		match := func(ec *ctx, c *matcherCache, a []datum) (datum, error) {
			return c.match(ec, a[document], a[1-document])
		}
		fn := withMatcher(name, boolean, args(left, right), match)
		fn.Cost = matchCost
		return &expr.Operator{Name: name, Commutator: name, Left: left, Right: right, Fn: fn}
	}
	return []*expr.Operator{operator(tsvector, tsquery, 0), operator(tsquery, tsvector, 1)}
}

// importanceOf reads the weights for ts_rank.
func importanceOf(d datum) (textsearch.Importance, error) {
	f := textsearch.DefaultImportance
	a := d.Array()
	switch {
	case len(a.Dims) != 1:
		return f, errf(sqlstate.ArraySubscriptError, "array of weight must be one-dimensional")
	case len(a.Elems) < len(f):
		return f, errf(sqlstate.ArraySubscriptError, "array of weight is too short")
	}
	for _, e := range a.Elems {
		if e.IsNull() {
			return f, errf(sqlstate.NullValueNotAllowed, "array of weight must not contain nulls")
		}
	}
	for i := range f {
		if w := a.Elems[i].Float(); w >= 0 {
			f[i] = float32(w)
		}
		if f[i] > 1 {
			return f, errf(sqlstate.InvalidParameterValue, "weight out of range")
		}
	}
	return f, nil
}

// rankFunc is Matcher.Rank or Matcher.RankCover.
type rankFunc func(m *textsearch.Matcher, document string, f textsearch.Importance, n textsearch.Normalization) (float32, error)

// rankFunctions returns the four variants of a ranking function. The weights and the normalization are optional.
func rankFunctions(name string, rank rankFunc) []*expr.Function {
	var out []*expr.Function
	weights := types.ArrayOf(float4)
	for _, as := range [][]*types.T{
		args(weights, tsvector, tsquery, int4), args(weights, tsvector, tsquery), args(tsvector, tsquery, int4), args(tsvector, tsquery),
	} {
		out = append(out, with(expr.Properties{Ranks: true}, withMatcher(name, float4, as, func(ec *ctx, c *matcherCache, a []datum) (datum, error) {
			f, n := textsearch.DefaultImportance, textsearch.Normalization(0)
			if as[0] == weights {
				var err error
				if f, err = importanceOf(a[0]); err != nil {
					return null, err
				}
				a = a[1:]
			}
			if len(a) > 2 {
				n = textsearch.Normalization(a[2].Int())
			}
			m, err := c.get(ec, a[0], a[1])
			if err != nil {
				return null, err
			}
			r, err := rank(m, a[0].Str(), f, n)
			return float4Datum(r), err
		})))
	}
	return out
}
