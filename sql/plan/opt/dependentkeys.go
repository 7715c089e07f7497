package opt

import (
	"slices"

	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/plan/opt/rule"
)

// dropDependentKeys drops the columns of a table whose primary key is also among the keys. For example, rows with the same a.id
// have the same a.name, so GROUP BY a.id, a.name only needs the order by a.id.
func (o *optimizer) dropDependentKeys(keys []plan.SortKey) []plan.SortKey {
	if !o.applies(rule.DependentKeys) {
		return keys
	}
	has := func(id plan.ColID) bool {
		return id != plan.NoCol && slices.ContainsFunc(keys, func(k plan.SortKey) bool { return k.ID == id })
	}
	var out []plan.SortKey
	for _, k := range keys {
		follows := false
		if c := &o.md.Columns[k.ID]; c.Rel != nil && c.Rel.Table != nil && !c.Rel.Inherited() {
			t, own := c.Rel.Table, false
			follows = true
			for _, p := range t.Primary.Columns {
				id := c.Rel.Cols[t.MustOrdinal(p.Num)]
				follows, own = follows && has(id), own || id == k.ID
			}
			follows = follows && !own
		}
		if !follows {
			out = append(out, k)
		}
	}
	return out
}
