package partitioning

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/types"
)

// Cond is a condition on a column of the partition key.
type Cond struct {
	Key int
	// Op is a comparison with Values. CmpEQ means that the column has one of the Values. Other operators have a single value.
	Op     expr.CompareOp
	Values []types.Datum
	// IsNull means IS NULL instead of a comparison.
	IsNull bool
}

// maxPoints is the maximum number of combinations of values that Select considers.
const maxPoints = 1000

// Select marks the partitions that may contain rows that satisfy all conditions. The result is indexed by position.
func (s *Scheme) Select(conds []Cond) []bool {
	out := make([]bool, s.count)
	if s.orders != nil {
		conds = s.withKeys(conds)
	}
	for i := range conds {
		c := &conds[i]
		c.Values = slices.DeleteFunc(slices.Clone(c.Values), types.Datum.IsNull)
		if !c.IsNull && len(c.Values) == 0 {
			return out // a comparison with NULL is never true
		}
	}
	if s.custom { // the conditions use other operators than the key
		all(out)
		return out
	}
	switch s.strategy {
	case catalog.PartitionByRange:
		s.selectRanges(conds, out)
	case catalog.PartitionByList:
		s.selectListed(conds, out)
	default:
		s.selectHashes(conds, out)
	}
	return out
}

// withKeys converts the values of conditions to collation keys. Conditions compare texts by bytes, so only equalities also hold
// for the keys.
func (s *Scheme) withKeys(conds []Cond) (out []Cond) {
	for _, c := range conds {
		if s.collated(c.Key) && !c.IsNull {
			if c.Op != expr.CmpEQ {
				continue
			}
			c.Values = slices.Clone(c.Values)
			for i, d := range c.Values {
				c.Values[i] = s.orders[c.Key].Key(d)
			}
		}
		out = append(out, c)
	}
	return out
}

func all(out []bool) {
	for i := range out {
		out[i] = true
	}
}

// satisfies reports whether a value satisfies the condition.
func (c *Cond) satisfies(d types.Datum) bool {
	if c.IsNull || d.IsNull() {
		return c.IsNull && d.IsNull()
	}
	if c.Op == expr.CmpEQ {
		return slices.ContainsFunc(c.Values, func(v types.Datum) bool { return types.Compare(d, v) == 0 })
	}
	n := types.Compare(d, c.Values[0])
	switch c.Op {
	case expr.CmpLT:
		return n < 0
	case expr.CmpLE:
		return n <= 0
	case expr.CmpGT:
		return n > 0
	}
	return n >= 0
}

func (s *Scheme) selectListed(conds []Cond, out []bool) {
	passes := func(d types.Datum) bool {
		return !slices.ContainsFunc(conds, func(c Cond) bool { return !c.satisfies(d) })
	}
	for _, v := range s.listed {
		out[v.at] = out[v.at] || passes(v.value)
	}
	if s.null >= 0 {
		out[s.null] = out[s.null] || passes(types.Null)
	}
	if s.def < 0 {
		return
	}
	// The default partition is only excluded if the conditions allow no value outside of the lists.
	out[s.def] = true
	for _, c := range conds {
		switch {
		case c.IsNull:
			out[s.def] = s.null < 0
		case c.Op == expr.CmpEQ:
			out[s.def] = out[s.def] && slices.ContainsFunc(c.Values, func(d types.Datum) bool {
				_, ok := s.find(d)
				return !ok
			})
		}
	}
}

// points calls fn for every combination of the values that the leading key columns may have. It stops at the first column that
// has no equality, or that would give more than maxPoints combinations.
func (s *Scheme) points(conds []Cond, nulls bool, fn func(key []types.Datum)) {
	var alternatives [][]types.Datum
	n := 1
	for k := range s.Types {
		at := slices.IndexFunc(conds, func(c Cond) bool { return c.Key == k && (c.IsNull && nulls || !c.IsNull && c.Op == expr.CmpEQ) })
		if at < 0 {
			break
		}
		values := conds[at].Values
		if conds[at].IsNull {
			values = []types.Datum{types.Null}
		}
		if n *= len(values); n > maxPoints {
			break
		}
		alternatives = append(alternatives, values)
	}
	key := make([]types.Datum, len(alternatives))
	var fill func(i int)
	fill = func(i int) {
		if i == len(key) {
			fn(key)
			return
		}
		for _, d := range alternatives[i] {
			key[i] = d
			fill(i + 1)
		}
	}
	fill(0)
}

func (s *Scheme) selectHashes(conds []Cond, out []bool) {
	s.points(conds, true, func(key []types.Datum) {
		if len(key) < len(s.Types) {
			all(out)
		} else if i := s.position(key); i >= 0 {
			out[i] = true
		}
	})
}

// end is one end of a range of keys. key has values for the leading columns. An empty key means that the range is unbounded.
type end struct {
	key       []types.Datum
	inclusive bool
}

func (s *Scheme) selectRanges(conds []Cond, out []bool) {
	if slices.ContainsFunc(conds, func(c Cond) bool { return c.IsNull }) {
		if s.def >= 0 {
			out[s.def] = true // range partitions contain no NULLs
		}
		return
	}
	s.points(conds, false, func(key []types.Datum) {
		if len(key) == len(s.Types) {
			if i := s.position(key); i >= 0 {
				out[i] = true
			}
			return
		}
		low, high := end{key, true}, end{key, true}
		for _, c := range conds {
			if c.Key != len(key) || c.Op == expr.CmpEQ {
				continue
			}
			e := end{append(slices.Clip(key), c.Values[0]), c.Op == expr.CmpLE || c.Op == expr.CmpGE}
			tighter := func(than end, sign int) bool {
				if len(than.key) == len(key) {
					return true
				}
				n := sign * types.Compare(c.Values[0], than.key[len(key)])
				return n > 0 || n == 0 && !e.inclusive
			}
			if c.Op == expr.CmpGT || c.Op == expr.CmpGE {
				if tighter(low, 1) {
					low = e
				}
			} else if tighter(high, -1) {
				high = e
			}
		}
		for i := range s.ranges {
			out[i] = out[i] || s.meets(s.ranges[i], low, high)
		}
		if s.def >= 0 && !out[s.def] {
			out[s.def] = !s.covered(low, high)
		}
	})
}

// meets reports whether a partition may contain rows between low and high.
func (s *Scheme) meets(r span, low, high end) bool {
	if c := s.compare(r.from, high.key); c > 0 || c == 0 && !high.inclusive {
		return false
	}
	if len(low.key) == 0 {
		return true
	}
	c := s.compare(r.to, low.key)
	if c == 0 {
		// r.to begins with low.key. Rows that begin with low.key are in r if their further columns are below those of r.to.
		n := len(low.key)
		return low.inclusive && n < len(r.to) && r.to[n].kind != catalog.BoundIsMin
	}
	return c > 0
}

// covered reports whether the range partitions contain all possible rows between low and high. The default partition then has
// none.
func (s *Scheme) covered(low, high end) bool {
	if len(low.key) == 0 || len(high.key) == 0 || max(len(low.key), len(high.key)) < len(s.Types) {
		return false // the default partition may contain NULLs
	}
	i := slices.IndexFunc(s.ranges, func(r span) bool { return s.meets(r, low, end{inclusive: true}) })
	if i < 0 || !s.begins(s.ranges[i], low) {
		return false
	}
	for !s.ends(s.ranges[i], high) {
		if i++; i == len(s.ranges) || s.compareEdges(s.ranges[i-1].to, s.ranges[i].from) != 0 {
			return false
		}
	}
	return true
}

// begins reports whether a partition begins at or before low.
func (s *Scheme) begins(r span, low end) bool {
	c, n := s.compare(r.from, low.key), len(low.key)
	return c < 0 || c == 0 && (n == len(r.from) || r.from[n].kind == catalog.BoundIsMin)
}

// ends reports whether a partition ends after high.
func (s *Scheme) ends(r span, high end) bool {
	c, n := s.compare(r.to, high.key), len(high.key)
	return c > 0 || c == 0 && (!high.inclusive || n < len(r.to) && r.to[n].kind == catalog.BoundIsMax)
}
