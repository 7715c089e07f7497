package hnsw

import (
	"context"
	"math"
	"math/rand/v2"
	"runtime"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/sql/guard"
)

// Link connects the nodes in batches, as in Manohar et al., "ParlayANN", PPoPP 2024. First each node of a batch finds its links in
// the graph as it was before the batch. Then the targets of these links get the reverse links. In both steps, each list has one
// writer and no reader. So goroutines need no locks, and the graph does not depend on their number.

const (
	// The nodes of a batch cannot find each other. So a batch has at most one node for each batchDivisor new nodes before it.
	batchDivisor = 16
	batchMax     = 256
	levelMax     = 32
	// yieldSteps is the number of vector elements after which a goroutine yields the processor. They take less than a millisecond.
	yieldSteps = 1 << 20
)

// Link connects the nodes that were added since the last call. ef is the number of near nodes among which each chooses its links.
// Link uses up to workers goroutines. After an error, the graph is useless.
func (g *Graph) Link(ctx context.Context, ef, workers int) error {
	order := g.assignLevels()
	linkers := make([]linker, workers)
	for i := range linkers {
		linkers[i] = linker{g: g, ef: ef, step: pace(ctx)}
	}
	originalOf := make([]int, batchMax)
	for done := 0; done < len(order); {
		batch := order[done:min(done+min(done/batchDivisor+1, batchMax), len(order))]
		done += len(batch)
		active := linkers[:min(len(batch), workers)]
		if err := inParallel(active, func(l *linker, part int) (err error) {
			for i := part; i < len(batch) && err == nil; i += len(active) {
				originalOf[i], err = l.linkFrom(batch[i])
			}
			return err
		}); err != nil {
			return err
		}
		if err := inParallel(active, func(l *linker, part int) error { return l.linkTo(batch, part, len(active)) }); err != nil {
			return err
		}
		for i, node := range batch {
			if original := originalOf[i]; original >= 0 {
				g.levels[node], g.duplicates[node], g.duplicates[original] = 0, g.duplicates[original], node
			} else if g.levels[node] > g.levels[g.entry] {
				g.entry = node
			}
		}
	}
	return nil
}

// assignLevels chooses the levels of the new nodes, and returns those that need links. Their order is random, because neighbouring
// rows often have similar vectors.
func (g *Graph) assignLevels() (order []uint32) {
	first := len(g.levels)
	random := rand.New(rand.NewPCG(uint64(first), uint64(g.Len())))
	g.bottom = slices.Grow(g.bottom, (g.Len()-first)*(2*g.M+1))
	for node := first; node < g.Len(); node++ {
		g.addLists(min(int(random.ExpFloat64()/math.Log(float64(g.M))), levelMax))
		if node > 0 { // node 0 is the first entry
			order = append(order, uint32(node))
		}
	}
	random.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	return order
}

// pace returns the step function of one goroutine. After each yieldSteps, it yields the processor and checks for cancellation.
func pace(ctx context.Context) func(int) error {
	steps := 0
	return func(n int) error {
		if steps += n; steps < yieldSteps {
			return nil
		}
		steps = 0
		runtime.Gosched()
		return context.Cause(ctx)
	}
}

// inParallel calls work for each linker at the same time.
func inParallel(linkers []linker, work func(l *linker, part int) error) error {
	var group errgroup.Group
	for i := range linkers {
		group.Go(func() error {
			return guard.Run(func() error { return work(&linkers[i], i) })
		})
	}
	return group.Wait()
}

// linker is the state of one goroutine of Link.
type linker struct {
	walker
	g       *Graph
	ef      int
	step    func(int) error
	skipped []uint32
}

// linkFrom fills the lists of a node, and returns -1. If it meets a node with the same vector, it returns that node instead.
func (l *linker) linkFrom(node uint32) (original int, err error) {
	g := l.g
	vector, own := g.Vector(node), int(g.levels[node])
	l.begin(g, vector)
	for level := int(g.levels[g.entry]); level >= 0; level-- {
		ef := upperEF
		if level <= own {
			ef = l.ef
		}
		if err := l.walk(g, vector, level, ef, l.step); err != nil {
			return 0, err
		}
		if level <= own {
			l.selectNeighbours(g.list(node, level), g.M)
		}
	}
	same := g.Metric.RawDistance(vector, vector)
	for _, m := range l.found {
		if m.RawDistance() == same && slices.Equal(g.Vector(m.Node()), vector) {
			for level := range own + 1 {
				g.list(node, level)[0] = 0
			}
			return int(m.Node()), nil
		}
	}
	return -1, nil
}

// linkTo adds the reverse links for the nodes of a batch. It changes only the nodes whose number modulo parts is part.
func (l *linker) linkTo(batch []uint32, part, parts int) error {
	g := l.g
	for _, node := range batch {
		for level := range int(g.levels[node]) + 1 {
			for _, other := range g.links(node, level) {
				if int(other)%parts != part {
					continue
				}
				if err := l.addLink(other, node, level); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// addLink adds a link to the list of a node. If the list is full, it chooses among the old links and the new one.
func (l *linker) addLink(from, to uint32, level int) error {
	g := l.g
	list := g.list(from, level)
	if int(list[0]) < len(list)-1 {
		list[0]++
		list[list[0]] = to
		return nil
	}
	vector := g.Vector(from)
	for _, node := range list[1:] {
		prefetch(g.Vector(node))
	}
	l.found = append(l.found[:0], newMatch(to, g.Metric.RawDistance(vector, g.Vector(to))))
	for _, node := range list[1:] {
		l.found = append(l.found, newMatch(node, g.Metric.RawDistance(vector, g.Vector(node))))
	}
	slices.Sort(l.found)
	l.selectNeighbours(list, len(list)*3/4) // some room remains, so that the next links are cheap
	return l.step(len(list) * len(list) * len(vector))
}

// selectNeighbours fills a list from l.found. It skips a node that is nearer to a chosen node than to the owner of the list, so
// that the links lead in different directions (algorithm 4 of the paper). If there are fewer than linksMin links, it adds the nearest
// skipped nodes.
func (l *linker) selectNeighbours(list []uint32, linksMin int) {
	g := l.g
	chosen := list[1:1:len(list)]
	l.skipped = l.skipped[:0]
	for _, m := range l.found {
		if len(chosen) == cap(chosen) {
			break
		}
		vector, raw := g.Vector(m.Node()), m.RawDistance()
		if slices.ContainsFunc(chosen, func(c uint32) bool { return g.Metric.RawDistance(vector, g.Vector(c)) < raw }) {
			l.skipped = append(l.skipped, m.Node())
		} else {
			chosen = append(chosen, m.Node())
		}
	}
	chosen = append(chosen, l.skipped[:min(max(linksMin-len(chosen), 0), len(l.skipped))]...)
	list[0] = uint32(len(chosen))
}
