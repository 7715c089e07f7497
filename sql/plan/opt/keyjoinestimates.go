package opt

import (
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// keyJoins finds equalities between two tables that together cover a key of one of them. Each row of the other table then matches
// at most one row. The product of the individual selectivities would be far too small. keyJoins returns the selectivity of these
// equalities and marks them in done.
func (est *estimator) keyJoins(es []expr.Expr) (sel float64, done map[int]bool) {
	if !est.applies(rule.KeyJoinEstimates) {
		return 1, nil
	}
	type pair struct{ key, other *plan.Relation }
	sel = 1
	var ords map[pair]map[int]int // condition by ordinal in the table with the key
	for i, e := range es {
		c, ok := plan.Equality(e)
		if !ok {
			continue
		}
		l, lok := stripRelabel(c.Args[0]).(*expr.ColumnRef)
		r, rok := stripRelabel(c.Args[1]).(*expr.ColumnRef)
		if !lok || !rok {
			continue
		}
		lc, rc := &est.md.Columns[l.Ordinal], &est.md.Columns[r.Ordinal]
		if lc.Rel == nil || rc.Rel == nil || lc.Rel == rc.Rel || lc.Ord < 0 || rc.Ord < 0 {
			continue
		}
		if ords == nil {
			ords = make(map[pair]map[int]int)
		}
		for _, p := range []struct {
			pair
			ord int
		}{{pair{lc.Rel, rc.Rel}, lc.Ord}, {pair{rc.Rel, lc.Rel}, rc.Ord}} {
			if ords[p.pair] == nil {
				ords[p.pair] = make(map[int]int)
			}
			ords[p.pair][p.ord] = i
		}
	}
	for p, have := range ords {
		if p.key.Table == nil || len(have) < 2 {
			continue
		}
		for x := range p.key.Table.AllIndexes {
			if !x.Unique || len(x.Columns) < 2 || len(x.Columns) > len(have) || x.Predicate != nil || !x.State.Readable() {
				continue
			}
			conds := make([]int, 0, len(x.Columns))
			for _, k := range x.Columns {
				if k.Expr != nil {
					break
				}
				i, ok := have[p.key.Table.MustOrdinal(k.Num)]
				if !ok || done[i] {
					break
				}
				conds = append(conds, i)
			}
			if len(conds) < len(x.Columns) {
				continue
			}
			if done == nil {
				done = make(map[int]bool)
			}
			for _, i := range conds {
				done[i] = true
			}
			sel /= max(est.tableRows(p.key), 1)
		}
	}
	return sel, done
}
