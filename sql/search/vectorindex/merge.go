package vectorindex

import (
	"bytes"
	"cmp"
	"context"
	"runtime"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/search/hnsw"
)

const (
	// A segment is merged with all smaller ones once it is at most mergeFactor times as large as they are together. So the number of
	// segments is logarithmic, and so is the number of merges of each row.
	mergeFactor = 2
	// A check rebuilds a segment if 1/rebuildDivisor of its nodes are stale.
	rebuildDivisor = 10
	// checkBatch is the number of row entries that one request reads.
	checkBatch = 512
)

func (s *Store) mergeInBackground(ctx context.Context, id indexID, _ hlc.Timestamp) (again bool, err error) {
	t, x := s.resolve(id)
	if x == nil || !x.State.Readable() {
		return false, nil
	}
	if err := s.checkUnlocked(ctx, id); err != nil {
		return false, err
	}
	err = s.withLock(ctx, id.lockKey(mergeLock), shortWait, func() (err error) {
		again, err = s.merge(ctx, Of(t, x), false)
		return err
	})
	return again, err
}

// chooseMerge returns the sources of the next merge with the largest first, or nil if none is due. A single source needs a check. If
// eager is set, the sizes of the sources may differ by any factor.
func chooseMerge(segments []segment, bytesMax int, eager bool) []segment {
	segments = slices.SortedStableFunc(slices.Values(segments), func(a, b segment) int { return cmp.Compare(b.bytes, a.bytes) })
	if i := slices.IndexFunc(segments, func(s segment) bool { return s.needsCheck }); i >= 0 {
		return segments[i : i+1]
	}
	for i, s := range segments {
		if _, rest := total(segments[i+1:]); rest > 0 && s.bytes+rest <= bytesMax && (eager || rest*mergeFactor >= s.bytes) {
			return segments[i:]
		}
	}
	return nil
}

// merge performs one merge if one is due, and reports whether it did. An eager merge uses all processors, because a client waits.
func (s *Store) merge(ctx context.Context, ix *Index, eager bool) (merged bool, err error) {
	before, at, err := s.snapshot(ctx, ix)
	sources := chooseMerge(before.segments, s.segmentBytes(), eager)
	if sources == nil || err != nil {
		return false, err
	}
	m := &merge{draft: s.newDraft(ix), at: at, sources: sources, taken: map[string]bool{}}
	defer m.close()
	workers := runtime.GOMAXPROCS(0)
	if !eager {
		workers, m.lockTimeout = backgroundWorkers(), commitLockTimeout
	}
	if err := m.collect(ctx); err != nil {
		return false, err
	}
	if len(sources) == 1 && m.dropped*rebuildDivisor < sources[0].nodes {
		return true, m.keepSource(ctx)
	}
	if err := m.link(ctx, workers); err != nil {
		return false, err
	}
	return true, m.replaceSources(ctx)
}

// merge replaces segments by one. With several sources, it extends the graph of the largest, whose stale nodes therefore remain.
//
// A node can be dropped if its row had another vector or none at some time after the node was logged. If the row gets this vector
// again later, its writer logs it again.
type merge struct {
	*draft
	at      hlc.Timestamp
	sources []segment
	// taken has the primary keys of the added nodes. dropped counts the omitted ones.
	taken   map[string]bool
	dropped int
}

// collect adds the nodes of the sources to the draft.
func (m *merge) collect(ctx context.Context) error {
	read := readerOf(catalog.PastTxn{Sender: m.store.cfg.DB, At: m.at})
	for i, s := range m.sources {
		if err := m.store.cache.use(ctx, read, m.ix, s, func(g *hnsw.Graph) error {
			if i > 0 || len(m.sources) == 1 {
				return m.addLive(ctx, g)
			}
			if err := m.reserve(s.bytes); err != nil {
				return err
			}
			m.graph = g.Clone()
			return nil
		}); err != nil {
			return err
		}
	}
	return nil
}

// addLive adds the nodes of a graph that are not stale.
func (m *merge) addLive(ctx context.Context, g *hnsw.Graph) error {
	for first := 0; first < g.Len(); first += checkBatch {
		b := kv.Batch{ReadTS: m.at, Ops: make([]kv.Op, min(checkBatch, g.Len()-first))}
		for i := range b.Ops {
			b.Ops[i] = kv.Op{Kind: kv.OpGet, Key: m.ix.rowKey(g.Key(uint32(first + i)))}
		}
		if err := m.store.cfg.DB.Send(ctx, &b); err != nil {
			return err
		}
		for i := range b.Ops {
			e := Entry{g.Key(uint32(first + i)), g.Vector(uint32(first + i))}
			if !b.Ops[i].Found || !bytes.Equal(b.Ops[i].Value, rowValue(e.vector)) || m.taken[string(e.primaryKey)] {
				m.dropped++
				continue
			}
			m.taken[string(e.primaryKey)] = true
			if err := m.add(e); err != nil {
				return err
			}
		}
	}
	return nil
}

// keepSource records that the only source has passed its check.
func (m *merge) keepSource(ctx context.Context) error {
	empty := m.store.newDraft(m.ix)
	empty.lockTimeout = m.lockTimeout
	return m.store.commit(ctx, empty, nil, func(now *manifest, _ []segment) error {
		if i := now.find(m.sources[0].id); i >= 0 {
			now.segments[i].needsCheck = false
		}
		return nil
	})
}

// replaceSources commits the draft and deletes the sources.
func (m *merge) replaceSources(ctx context.Context) error {
	var chunks [][]byte
	for _, s := range m.sources {
		for chunk := range s.chunks {
			chunks = append(chunks, m.ix.chunkKey(s.id, chunk))
		}
	}
	return m.store.commit(ctx, m.draft, chunks, func(now *manifest, written []segment) error {
		for _, s := range m.sources {
			i := now.find(s.id)
			if i < 0 {
				return errBusy
			}
			if now.segments[i].needsCheck && !s.needsCheck && written != nil { // a flush has set this during the merge
				written[0].needsCheck = true
			}
			now.segments = slices.Delete(now.segments, i, i+1)
		}
		now.segments = append(now.segments, written...)
		if len(m.sources) > 1 {
			now.stale = max(now.stale-m.dropped, 0)
		}
		return nil
	})
}
