package vectorindex

import (
	"context"
	"math/rand/v2"
	"runtime"
	"time"

	"github.com/spanlite/spanlite/sql/search/hnsw"
)

// segmentBytesMax limits the memory of a segment. One large graph is searched faster than several small ones, but a merge writes
// all of it again.
const segmentBytesMax = 1 << 30

// segmentBytes returns the size at which a segment is full. A merge needs room for its sources and its result.
func (s *Store) segmentBytes() int { return min(s.cache.limit/3, segmentBytesMax) }

// draft is a segment that is not stored yet. The caller must close it.
type draft struct {
	store  *Store
	ix     *Index
	id     uint64
	graph  *hnsw.Graph
	memory reservation
	used   int
	// lockTimeout limits how long the commit waits for a lock on the table. Zero means no limit.
	lockTimeout time.Duration
}

func (s *Store) newDraft(ix *Index) *draft {
	return &draft{store: s, ix: ix, id: rand.Uint64(), graph: hnsw.New(ix.shape)}
}

func (d *draft) close() { d.store.cache.release(&d.memory) }

// reserve accounts for n more bytes. It takes some more from the cache, so that most calls need no lock.
func (d *draft) reserve(n int) error {
	d.used += n
	if d.used <= d.memory.bytes {
		return nil
	}
	return d.store.cache.grow(&d.memory, d.used-d.memory.bytes+min(d.used/64, chunkBytes))
}

func (d *draft) add(e Entry) error {
	if err := d.reserve(int(d.graph.NodeBytes(len(e.primaryKey)))); err != nil {
		return err
	}
	d.graph.Add(e.primaryKey, e.vector)
	return nil
}

func (d *draft) full() bool { return d.used >= d.store.segmentBytes() }

func (d *draft) link(ctx context.Context, workers int) error {
	return d.graph.Link(ctx, d.ix.efConstruction, workers)
}

// write writes the chunks of the linked graph, and returns the new segment. The result is empty if the graph is.
func (d *draft) write(put func(key, value []byte) error) ([]segment, error) {
	g := d.graph
	if g.Len() == 0 {
		return nil, nil
	}
	s := segment{id: d.id, nodes: g.Len(), bytes: int(g.Bytes()), m: g.M}
	for node := 0; node < g.Len(); s.chunks++ {
		chunk := append(make([]byte, 0, min(s.bytes, chunkBytes+chunkBytes/8)), formatVersion)
		for ; node < g.Len() && len(chunk) < chunkBytes; node++ {
			chunk = g.AppendNode(chunk, uint32(node))
		}
		if err := put(d.ix.chunkKey(s.id, s.chunks), chunk); err != nil {
			return nil, err
		}
	}
	return []segment{s}, nil
}

// publish gives the graph to the cache. written is the result of write.
func (d *draft) publish(written []segment) {
	for _, s := range written {
		d.store.cache.adopt(d.ix.indexID, s, d.graph, &d.memory)
	}
}

// Builder writes a new index that other transactions cannot access yet. It links graphs on all processors.
type Builder struct {
	put      func(key, value []byte) error
	draft    *draft
	manifest manifest
}

// NewBuilder returns a Builder that writes with put. The caller must close it.
func (s *Store) NewBuilder(ix *Index, put func(key, value []byte) error) *Builder {
	return &Builder{put: put, draft: s.newDraft(ix)}
}

// Add adds the entry of a row.
func (b *Builder) Add(ctx context.Context, e Entry) error {
	if e.vector == nil {
		return nil
	}
	if err := b.put(b.draft.ix.rowKey(e.primaryKey), rowValue(e.vector)); err != nil {
		return err
	}
	if err := b.draft.add(e); err != nil || !b.draft.full() {
		return err
	}
	return b.endSegment(ctx)
}

func (b *Builder) endSegment(ctx context.Context) error {
	d := b.draft
	defer d.close()
	b.draft = d.store.newDraft(d.ix)
	if err := d.link(ctx, runtime.GOMAXPROCS(0)); err != nil {
		return err
	}
	written, err := d.write(b.put)
	d.publish(written)
	b.manifest.segments = append(b.manifest.segments, written...)
	return err
}

// Finish completes the index.
func (b *Builder) Finish(ctx context.Context) error {
	if err := b.endSegment(ctx); err != nil || b.manifest.segments == nil {
		return err
	}
	b.manifest.sequence = 1
	return b.put(b.draft.ix.manifestKey(), b.manifest.encode())
}

// Close releases the memory.
func (b *Builder) Close() { b.draft.close() }
