package vectorindex

import (
	"bytes"
	"context"
	"sync"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/search/hnsw"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Account counts memory against a limit.
type Account interface {
	// Grow adds n bytes, or returns an error (53200).
	Grow(n int64) error
	// Close releases all bytes.
	Close()
}

// cache has the graphs of a node. It also bounds the memory of the graphs that are being built. If it needs room, it evicts the
// least recently used graph that is not in use.
type cache struct {
	limit      int
	newAccount func() Account

	mu      sync.Mutex
	used    int    // the sum of all reservations
	uses    uint64 // counts the uses of graphs, as a clock for lastUse
	indexes map[indexID]*cachedIndex
}

type cachedIndex struct {
	// newest is the newest manifest that the node has seen, or nil. It is immutable.
	newest *manifest
	graphs map[uint64]*cachedGraph
	warned bool // see firstWarning
}

// cachedGraph is the graph of a segment.
type cachedGraph struct {
	// cache.mu guards these fields. An evicted graph keeps its memory until its last user is done.
	memory  reservation
	users   int
	lastUse uint64
	evicted bool

	// loading is a lock that guards graph, and the number of chunks in it. If a load is cancelled, the next user continues it. graph
	// is immutable once complete is set.
	loading  chan struct{}
	graph    *hnsw.Graph
	chunks   int
	complete atomic.Bool
}

// reservation is a part of the cache's memory.
type reservation struct {
	bytes   int
	account Account
}

var errNoRoom = sqlstate.New(sqlstate.OutOfMemory, "out of memory").
	WithDetail("The graphs of vector indexes may use half of the memory for queries.").
	WithHint("The server option --max-sql-memory sets the total.")

func (c *cache) grow(r *reservation, n int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.growLocked(r, n)
}

func (c *cache) growLocked(r *reservation, n int) error {
	for c.used+n > c.limit {
		if !c.evictOldestLocked() {
			return errNoRoom
		}
	}
	if r.account == nil {
		r.account = c.newAccount()
	}
	if err := r.account.Grow(int64(n)); err != nil {
		return err
	}
	r.bytes, c.used = r.bytes+n, c.used+n
	return nil
}

func (c *cache) release(r *reservation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.releaseLocked(r)
}

func (c *cache) releaseLocked(r *reservation) {
	if r.account != nil {
		r.account.Close()
	}
	c.used -= r.bytes
	*r = reservation{}
}

func (c *cache) evictOldestLocked() bool {
	var of *cachedIndex
	var oldest uint64
	for _, x := range c.indexes {
		for id, g := range x.graphs {
			if g.users == 0 && (of == nil || g.lastUse < of.graphs[oldest].lastUse) {
				of, oldest = x, id
			}
		}
	}
	if of != nil {
		c.evictLocked(of, oldest)
	}
	return of != nil
}

func (c *cache) evictLocked(x *cachedIndex, id uint64) {
	g := x.graphs[id]
	delete(x.graphs, id)
	g.evicted = true
	if g.users == 0 {
		c.releaseLocked(&g.memory)
	}
}

func (c *cache) indexLocked(id indexID) *cachedIndex {
	x := c.indexes[id]
	if x == nil {
		x = &cachedIndex{graphs: map[uint64]*cachedGraph{}}
		c.indexes[id] = x
	}
	return x
}

// newest returns the newest manifest that noteManifest has seen, or nil.
func (c *cache) newest(id indexID) *manifest {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.indexLocked(id).newest
}

// noteManifest evicts the graphs that a manifest lacks, if it is the newest one so far.
func (c *cache) noteManifest(id indexID, m *manifest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.indexLocked(id)
	if x.newest != nil && x.newest.sequence >= m.sequence {
		return
	}
	x.newest = m
	for segment := range x.graphs {
		if m.find(segment) < 0 {
			c.evictLocked(x, segment)
		}
	}
}

// firstWarning reports whether this is the first call for an index.
func (c *cache) firstWarning(id indexID) (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.indexLocked(id)
	first, x.warned = !x.warned, true
	return first
}

// unused returns the indexes whose graphs have not been used recently. The next call passes now as since.
func (c *cache) unused(since uint64) (ids []indexID, now uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
next:
	for id, x := range c.indexes {
		for _, g := range x.graphs {
			if g.lastUse > since {
				continue next
			}
		}
		ids = append(ids, id)
	}
	return ids, c.uses
}

// forget removes an index from the cache.
func (c *cache) forget(id indexID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.indexLocked(id)
	for segment := range x.graphs {
		c.evictLocked(x, segment)
	}
	delete(c.indexes, id)
}

// adopt takes over a new graph and its memory, so that no search has to load it.
func (c *cache) adopt(id indexID, s segment, graph *hnsw.Graph, memory *reservation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if x := c.indexLocked(id); x.graphs[s.id] == nil {
		c.uses++
		g := &cachedGraph{memory: *memory, lastUse: c.uses, graph: graph}
		g.complete.Store(true)
		x.graphs[s.id], *memory = g, reservation{}
	}
}

// use calls fn with the graph of a segment, which it loads if necessary. It returns the error 53200 if there is no room.
func (c *cache) use(ctx context.Context, read Reader, ix *Index, s segment, fn func(*hnsw.Graph) error) error {
	g, err := c.pin(ix.indexID, s)
	if err != nil {
		return err
	}
	defer c.unpin(g)
	if !g.complete.Load() {
		if err := g.load(ctx, read, ix, s); err != nil {
			return err
		}
	}
	return fn(g.graph)
}

func (c *cache) pin(id indexID, s segment) (*cachedGraph, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	x := c.indexLocked(id)
	g := x.graphs[s.id]
	if g == nil {
		g = &cachedGraph{loading: make(chan struct{}, 1)}
		if err := c.growLocked(&g.memory, s.bytes); err != nil {
			return nil, err
		}
		x.graphs[s.id] = g
	}
	c.uses++
	g.users, g.lastUse = g.users+1, c.uses
	return g, nil
}

func (c *cache) unpin(g *cachedGraph) {
	c.mu.Lock()
	defer c.mu.Unlock()
	g.users--
	if g.users == 0 && g.evicted {
		c.releaseLocked(&g.memory)
	}
}

func (g *cachedGraph) load(ctx context.Context, read Reader, ix *Index, s segment) error {
	select {
	case g.loading <- struct{}{}:
		defer func() { <-g.loading }()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if g.complete.Load() {
		return nil
	}
	if g.chunks == 0 {
		shape := ix.shape
		shape.M = s.m
		g.graph = hnsw.New(shape)
		if int64(s.nodes)*shape.NodeBytes(0) > int64(s.bytes) {
			return errCorrupt
		}
	}
	rest := keys.Span{Start: ix.chunkKey(s.id, g.chunks), End: ix.chunkKey(s.id, s.chunks)}
	err := read(ctx, []keys.Span{rest}, func(key, value []byte) error {
		nodes, ok := bytes.CutPrefix(value, []byte{formatVersion})
		if !ok || !bytes.Equal(key, ix.chunkKey(s.id, g.chunks)) || g.graph.Decode(nodes, s.nodes) != nil {
			g.chunks = 0
			return errCorrupt
		}
		g.chunks++
		return nil
	})
	if g.chunks == s.chunks && g.graph.Len() == s.nodes {
		g.complete.Store(true)
	} else if err == nil {
		g.chunks, err = 0, errCorrupt
	}
	return err
}
