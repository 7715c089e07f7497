package stats

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

// Group contains the number of distinct combinations of values in several columns.
type Group struct {
	Columns  []catalog.AttNum // in ascending order
	Distinct float64
}

// Dependency is a functional dependency between columns. Its degree is the fraction of rows in which the values of From determine
// the value of To. Only combinations that occur in several rows count.
type Dependency struct {
	From   []catalog.AttNum // in ascending order
	To     catalog.AttNum
	Degree float64
}

// groups computes the statistics that the table's statistics objects request. It first replaces the values of each column by
// numbers.
func (c *Collector) groups(t *Table) {
	ranks := map[catalog.AttNum][]int{}
	for _, s := range c.table.Statistics {
		for _, num := range s.Columns {
			if ranks[num] == nil {
				ranks[num] = c.ranks(slices.IndexFunc(c.cols, func(ord int) bool { return c.table.Columns[ord].Num == num }))
			}
		}
		// Each set of two or more columns is represented by bits.
		for set := 1; set < 1<<len(s.Columns); set++ {
			var cols []catalog.AttNum
			for i, num := range s.Columns {
				if set>>i&1 != 0 {
					cols = append(cols, num)
				}
			}
			var of []int
			for _, num := range cols {
				of = combine(of, ranks[num])
			}
			if slices.Contains([]byte(s.Kinds), 'd') && len(cols) > 1 && !slices.ContainsFunc(t.Groups, func(g Group) bool { return slices.Equal(g.Columns, cols) }) {
				t.Groups = append(t.Groups, Group{cols, c.combinations(of)})
			}
			if !slices.Contains([]byte(s.Kinds), 'f') {
				continue
			}
			for i, to := range s.Columns {
				if set>>i&1 != 0 || slices.ContainsFunc(t.Dependencies, func(d Dependency) bool { return d.To == to && slices.Equal(d.From, cols) }) {
					continue
				}
				if degree := decided(of, ranks[to]); degree > 0 {
					t.Dependencies = append(t.Dependencies, Dependency{cols, to, degree})
				}
			}
		}
	}
}

// ranks assigns a number to each distinct value of a column in the sample.
func (c *Collector) ranks(col int) []int {
	order := make([]int, len(c.sample))
	for i := range order {
		order[i] = i
	}
	value := func(i int) types.Datum { return c.sample[i].row[col] }
	slices.SortFunc(order, func(a, b int) int { return types.CompareNulls(value(a), value(b)) })
	out := make([]int, len(order))
	n := 0
	for k, i := range order {
		if k > 0 && types.CompareNulls(value(order[k-1]), value(i)) != 0 {
			n++
		}
		out[i] = n
	}
	return out
}

// combine assigns a number to each distinct pair (a[i], b[i]), and returns the numbers of all pairs. If a is nil, it returns b.
func combine(a, b []int) []int {
	if a == nil {
		return b
	}
	seen, out := map[[2]int]int{}, make([]int, len(a))
	for i := range a {
		pair := [2]int{a[i], b[i]}
		n, ok := seen[pair]
		if !ok {
			n = len(seen)
			seen[pair] = n
		}
		out[i] = n
	}
	return out
}

// combinations estimates the number of distinct combinations in the whole table. numbers identifies the combination in each row
// of the sample.
func (c *Collector) combinations(numbers []int) float64 {
	count := map[int]int{}
	for _, n := range numbers {
		count[n]++
	}
	once := 0
	for _, n := range count {
		if n == 1 {
			once++
		}
	}
	return distinct(len(numbers), len(count), once, c.tableRows())
}

// decided returns the fraction of rows in which the value of a determines that of b. A value of a that occurs in a single row
// does not count, because it would determine any other column.
func decided(a, b []int) float64 {
	type group struct {
		b, n  int
		mixed bool
	}
	groups := map[int]*group{}
	for i, n := range a {
		g := groups[n]
		if g == nil {
			g = &group{b: b[i]}
			groups[n] = g
		}
		g.n++
		g.mixed = g.mixed || g.b != b[i]
	}
	rows := 0
	for _, g := range groups {
		if !g.mixed && g.n > 1 {
			rows += g.n
		}
	}
	return float64(rows) / float64(max(len(a), 1))
}
