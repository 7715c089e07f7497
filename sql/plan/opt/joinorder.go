package opt

import "math/bits"

// Join ordering uses dynamic programming over connected subsets for up to joinOrderLimit relations (Selinger et al., "Access Path
// Selection in a Relational Database Management System", 1979). It considers bushy trees, as in Moerkotte and Neumann, "Analysis
// of Two Existing and One New Dynamic Programming Algorithm", 2006. For more relations it uses greedy operator ordering.

// joinOrderLimit is the maximum number of relations for an exhaustive search. 10 relations have 3^10 (about 59,000) pairs of
// subsets, which take a few milliseconds.
const joinOrderLimit = 10

// relSet is a set of relations of one join group.
type relSet uint64

func (s relSet) overlaps(t relSet) bool { return s&t != 0 }
func (s relSet) subsetOf(t relSet) bool { return s&^t == 0 }
func (s relSet) single() bool           { return s != 0 && s&(s-1) == 0 }
func (s relSet) first() int             { return bits.TrailingZeros64(uint64(s)) }

func (s relSet) each(yield func(int) bool) {
	for ; s != 0; s &= s - 1 {
		if !yield(s.first()) {
			return
		}
	}
}

// orderJoins finds good join orders for n relations. leaf returns the plans of one relation. join adds the plans for two disjoint
// subsets, in both directions. connected reports whether a condition connects two subsets. Pairs without one (cross products) are
// only considered if there is no other way.
func orderJoins(n int, leaf func(i int) *alternatives, join func(into, l, r *alternatives),
	connected func(l, r relSet) bool, empty func(relSet) *alternatives) *alternatives {
	if n == 1 {
		return leaf(0)
	}
	if n > joinOrderLimit {
		return orderGreedy(n, leaf, join, connected, empty)
	}
	best := make([]*alternatives, 1<<n)
	for i := range n {
		best[1<<i] = leaf(i)
	}
	all := relSet(1)<<n - 1
	// Pass 0 only considers connected pairs. If the graph is not connected, pass 1 adds cross products.
	for pass := 0; pass < 2 && best[all] == nil; pass++ {
		for s := relSet(1); s <= all; s++ {
			if s.single() || best[s] != nil {
				continue
			}
			for l := (s - 1) & s; l != 0; l = (l - 1) & s {
				r := s &^ l
				if l < r || best[l] == nil || best[r] == nil {
					continue // consider each pair once, since join tries both directions
				}
				if pass == 0 && !connected(l, r) {
					continue
				}
				if best[s] == nil {
					best[s] = empty(s)
				}
				join(best[s], best[l], best[r])
			}
		}
	}
	return best[all]
}

// orderGreedy repeatedly joins the pair with the cheapest result.
func orderGreedy(n int, leaf func(i int) *alternatives, join func(into, l, r *alternatives),
	connected func(l, r relSet) bool, empty func(relSet) *alternatives) *alternatives {
	parts := make([]*alternatives, n)
	for i := range n {
		parts[i] = leaf(i)
	}
	for len(parts) > 1 {
		bi, bj := -1, -1
		var best *alternatives
		for pass := 0; pass < 2 && best == nil; pass++ {
			for i, l := range parts {
				for j, r := range parts[i+1:] {
					if pass == 0 && !connected(l.set, r.set) {
						continue
					}
					p := empty(l.set | r.set)
					join(p, l, r)
					if best == nil || cheapest(p.list).cost() < cheapest(best.list).cost() {
						bi, bj, best = i, i+1+j, p
					}
				}
			}
		}
		parts[bi] = best
		parts = append(parts[:bj], parts[bj+1:]...)
	}
	return parts[0]
}
