package opt

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// The estimates assume that columns are independent of each other, unless CREATE STATISTICS has collected statistics on several
// columns together.

// tableColumn returns the relation and the number of the column that an expression refers to. The number is 0 if the expression
// is not a table column.
func (est *estimator) tableColumn(e expr.Expr) (*plan.Relation, catalog.AttNum) {
	ref, ok := stripRelabel(e).(*expr.ColumnRef)
	if !ok {
		return nil, 0
	}
	c := &est.md.Columns[ref.Ordinal]
	if c.Rel == nil || c.Rel.Table == nil || c.Ord < 0 {
		return nil, 0
	}
	return c.Rel, c.Rel.Table.Columns[c.Ord].Num
}

// knownGroups returns the number of groups for the keys that extended statistics cover. It marks these keys in done.
func (est *estimator) knownGroups(keys []plan.Item) (n float64, done map[int]bool) {
	if !est.applies(rule.ExtendedStatistics) {
		return 1, nil
	}
	n = 1
	at := map[*plan.Relation]map[catalog.AttNum]int{}
	for i, k := range keys {
		if r, num := est.tableColumn(k.Expr); num != 0 {
			if at[r] == nil {
				at[r] = map[catalog.AttNum]int{}
			}
			at[r][num] = i
		}
	}
	for r, have := range at {
		s := est.relation(r)
		for s != nil && len(have) > 1 {
			best := -1
			for i, g := range s.Groups {
				if covered(g.Columns, have) && (best < 0 || len(g.Columns) > len(s.Groups[best].Columns)) {
					best = i
				}
			}
			if best < 0 {
				break
			}
			if done == nil {
				done = map[int]bool{}
			}
			n *= max(s.Groups[best].Distinct, 1)
			for _, num := range s.Groups[best].Columns {
				done[have[num]] = true
				delete(have, num)
			}
		}
	}
	return n, done
}

func covered[V any](columns []catalog.AttNum, have map[catalog.AttNum]V) bool {
	return !slices.ContainsFunc(columns, func(n catalog.AttNum) bool { _, ok := have[n]; return !ok })
}

// dependent finds the conditions of the form column = value that depend on others in es, according to CREATE STATISTICS. It
// returns their selectivities among the rows that satisfy the other conditions, by index in es.
func (est *estimator) dependent(es []expr.Expr) map[int]float64 {
	if !est.applies(rule.ExtendedStatistics) {
		return nil
	}
	type equal struct {
		cond int
		sel  float64
	}
	at := map[*plan.Relation]map[catalog.AttNum]equal{}
	for i, e := range es {
		c, ok := plan.Equality(e)
		if !ok {
			continue
		}
		r, num := est.tableColumn(c.Args[0])
		other := c.Args[1]
		if num == 0 {
			r, num = est.tableColumn(c.Args[1])
			other = c.Args[0]
		}
		if num == 0 || !expr.IsRowIndependent(other) || len(r.Table.Statistics) == 0 {
			continue
		}
		if at[r] == nil {
			at[r] = map[catalog.AttNum]equal{}
		}
		at[r][num] = equal{i, est.callSelectivity(c)}
	}
	var out map[int]float64
	for r, have := range at {
		s := est.relation(r)
		for s != nil && len(have) > 1 {
			best := -1
			for i, d := range s.Dependencies {
				if _, to := have[d.To]; !to || !covered(d.From, have) {
					continue
				}
				if best < 0 || len(d.From) > len(s.Dependencies[best].From) || len(d.From) == len(s.Dependencies[best].From) && d.Degree > s.Dependencies[best].Degree {
					best = i
				}
			}
			if best < 0 {
				break
			}
			d := s.Dependencies[best]
			from := 1.0
			for _, num := range d.From {
				from = math.Min(from, have[num].sel)
			}
			to := have[d.To]
			if out == nil {
				out = map[int]float64{}
			}
			out[to.cond] = d.Degree*math.Min(1, to.sel/math.Max(from, 1e-10)) + (1-d.Degree)*to.sel
			delete(have, d.To)
		}
	}
	return out
}
