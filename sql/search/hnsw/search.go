package hnsw

import (
	"math"
	"slices"
	"sync"
)

// Match is a node and its raw distance from a query. As integers, matches are ordered by distance.
type Match uint64

func newMatch(node uint32, raw float32) Match {
	bits := math.Float32bits(raw)
	bits ^= uint32(int32(bits)>>31) | 1<<31
	return Match(bits)<<32 | Match(node)
}

// Node returns the number of the node.
func (m Match) Node() uint32 { return uint32(m) }

// RawDistance returns the result of Metric.RawDistance.
func (m Match) RawDistance() float32 {
	bits := uint32(m >> 32)
	return math.Float32frombits(bits ^ (uint32(int32(^bits)>>31) | 1<<31))
}

// heap is a binary heap with the least element first.
type heap []Match

func (h *heap) push(m Match) {
	s := append(*h, m)
	i := len(s) - 1
	for ; i > 0 && m < s[(i-1)/2]; i = (i - 1) / 2 {
		s[i] = s[(i-1)/2]
	}
	s[i], *h = m, s
}

func (h *heap) pop() Match {
	first, last := (*h)[0], (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	if len(*h) > 0 {
		h.replaceFirst(last)
	}
	return first
}

func (h heap) replaceFirst(m Match) {
	i := 0
	for child := 1; child < len(h); child = 2*i + 1 {
		if child+1 < len(h) && h[child+1] < h[child] {
			child++
		}
		if m <= h[child] {
			break
		}
		h[i], i = h[child], child
	}
	h[i] = m
}

// walker has the memory of a search.
type walker struct {
	// candidates has the nodes whose links have not been followed yet. nearest has the bitwise complements of the nearest matches, so
	// its first element is the farthest of them.
	candidates, nearest heap
	// seen has a bit for each node, which is set for those in visited.
	seen    []uint64
	visited []uint32
	// found is the result of walk, in ascending order.
	found []Match
}

var walkers = sync.Pool{New: func() any { return new(walker) }}

// visit adds a node to w.visited, unless it is there already.
func (w *walker) visit(node uint32) bool {
	word, bit := &w.seen[node/64], uint64(1)<<(node%64)
	if *word&bit != 0 {
		return false
	}
	*word |= bit
	w.visited = append(w.visited, node)
	return true
}

// keep reports whether m is among the ef nearest matches so far, and adds it to them.
func (w *walker) keep(m Match, ef int) bool {
	switch {
	case len(w.nearest) < ef:
		w.nearest.push(^m)
	case m < ^w.nearest[0]:
		w.nearest.replaceFirst(^m)
	default:
		return false
	}
	return true
}

// begin starts a search of g at its entry.
func (w *walker) begin(g *Graph, query []float32) {
	if words := (g.Len() + 63) / 64; len(w.seen) < words {
		w.seen = make([]uint64, words)
	}
	w.found = append(w.found[:0], newMatch(g.entry, g.Metric.RawDistance(query, g.Vector(g.entry))))
}

// walk searches one level from the nodes in w.found, and replaces them by the ef nearest nodes that it meets.
func (w *walker) walk(g *Graph, query []float32, level, ef int, step func(int) error) error {
	for _, node := range w.visited {
		w.seen[node/64] = 0
	}
	w.candidates, w.nearest, w.visited = w.candidates[:0], w.nearest[:0], w.visited[:0]
	for _, m := range w.found {
		w.visit(m.Node())
		w.keep(m, ef)
		w.candidates.push(m)
	}
	for len(w.candidates) > 0 && w.candidates[0] <= ^w.nearest[0] {
		before := len(w.visited)
		for _, node := range g.links(w.candidates.pop().Node(), level) {
			if w.visit(node) {
				prefetch(g.Vector(node)) // the vectors of a large graph are rarely in the cache
			}
		}
		for _, node := range w.visited[before:] {
			if m := newMatch(node, g.Metric.RawDistance(query, g.Vector(node))); w.keep(m, ef) {
				w.candidates.push(m)
			}
		}
		if err := step((len(w.visited) - before) * len(query)); err != nil {
			return err
		}
	}
	w.finish()
	return nil
}

// finish moves the nearest matches to w.found.
func (w *walker) finish() {
	w.found = w.found[:0]
	for _, m := range w.nearest {
		w.found = append(w.found, ^m)
	}
	slices.Sort(w.found)
}

// A search compares the query with all nodes if there are at most scanFactor * ef. A walk would visit most of them too, and might
// miss some.
const scanFactor = 16

// Search returns up to ef nodes that are near a prepared query, the nearest first. It reports its work to step, in elements of
// vectors, and ends if step returns an error.
func (g *Graph) Search(query []float32, ef int, step func(int) error) ([]Match, error) {
	w := walkers.Get().(*walker)
	defer walkers.Put(w)
	if g.Len() <= scanFactor*ef {
		err := w.scan(g, query, ef, step)
		return slices.Clone(w.found), err
	}
	w.begin(g, query)
	for level := int(g.levels[g.entry]); level > 0; level-- {
		if err := w.walk(g, query, level, upperEF, step); err != nil {
			return nil, err
		}
	}
	if err := w.walk(g, query, 0, ef, step); err != nil {
		return nil, err
	}
	matches := make([]Match, 0, ef)
	for _, m := range w.found {
		for node := m.Node(); len(matches) < ef; {
			matches = append(matches, newMatch(node, m.RawDistance()))
			if node = g.duplicates[node]; node == 0 {
				break
			}
		}
	}
	return matches, nil
}

// upperEF is ef for the levels above 0. The paper uses 1, with which a search of clustered vectors often ends in a wrong cluster.
const upperEF = 4

// scan sets w.found to the ef nearest of all nodes.
func (w *walker) scan(g *Graph, query []float32, ef int, step func(int) error) error {
	w.nearest = w.nearest[:0]
	for node := range uint32(g.Len()) {
		w.keep(newMatch(node, g.Metric.RawDistance(query, g.Vector(node))), ef)
		if err := step(len(query)); err != nil {
			return err
		}
	}
	w.finish()
	return nil
}
