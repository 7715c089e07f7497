package vectorindex

import (
	"bytes"
	"cmp"
	"context"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/search/hnsw"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Query asks for the rows that are nearest to a value.
type Query struct {
	Value types.Datum
	// Rows is the number of rows wanted, at least 1. Width is as in Effort.
	Rows, Width int
	// Meter can interrupt the search. Memory accounts for its candidates.
	Meter  *types.Meter
	Memory Account
}

// Result has the candidates for a Query. Some of the rows may have been deleted or changed.
type Result struct {
	// PrimaryKeys are distinct and in ascending order.
	PrimaryKeys [][]byte
	// Radius is the distance up to which the candidates are complete, as far as the approximate search can tell.
	Radius float64
}

// Search finds near rows at the snapshot of read. It returns nil if the caller must read the whole table instead. This is the case
// if the index has too few rows, if its graphs do not fit in memory, or if the distances from the value are undefined.
func (s *Store) Search(ctx context.Context, read Reader, ix *Index, q Query) (*Result, error) {
	vector, _ := ix.vector(q.Value) // the operator reports wrong dimensions when the caller has read a row
	if vector == nil {
		return nil, nil
	}
	sr := &searcher{Query: q, ix: ix, vector: vector}
	sr.Width = max(q.Width, q.Rows+q.Rows/2+1)
	m, err := s.searchLog(ctx, read, sr)
	if err != nil {
		return nil, err
	}
	if _, size := total(m.segments); size > s.cache.limit {
		s.warnOfSize(ix, size)
		return nil, nil
	}
	for _, segment := range m.segments {
		err := s.cache.use(ctx, read, ix, segment, sr.searchGraph)
		if sqlstate.CodeOf(err) == sqlstate.OutOfMemory {
			return nil, nil
		}
		if err != nil {
			return nil, err
		}
	}
	return sr.result(), nil
}

func (s *Store) warnOfSize(ix *Index, size int) {
	if s.cache.firstWarning(ix.indexID) {
		s.cfg.Logger.Warn("a vector index does not fit in memory, so its searches read the whole table; raise --max-sql-memory to three times its size",
			"index", ix.name, "table", ix.table, "bytes", size)
	}
}

// searchLog compares the query with the vectors in the log, and returns the manifest. It reads both in one request, with the floors
// of the newest manifest that the node knows. Older floors than those of the snapshot are only slower. With newer ones,
// it reads again.
func (s *Store) searchLog(ctx context.Context, read Reader, sr *searcher) (*manifest, error) {
	known := s.cache.newest(sr.ix.indexID)
	if known == nil {
		m, err := sr.ix.readManifest(ctx, read)
		if err != nil {
			return nil, err
		}
		known = &m
	}
	for {
		m, logBytes, err := sr.scanLog(ctx, read, known)
		if err != nil {
			return nil, err
		}
		if m.sequence < known.sequence {
			known = m
			continue
		}
		s.cache.noteManifest(sr.ix.indexID, m)
		if logBytes >= flushBytesMin { // the node of the writer may have stopped before its flush
			s.flushes.add(sr.ix.indexID, 0)
		}
		return m, nil
	}
}

// searcher collects the candidates of a search.
type searcher struct {
	Query
	ix     *Index
	vector []float32
	found  []candidate
	// held is the size of found. accounted is its maximum so far, which Query.Memory has been charged with.
	held, accounted int
}

type candidate struct {
	raw        float32
	primaryKey []byte
}

// candidateBytes is the memory of a candidate without its key.
const candidateBytes = 64

// scanLog reads the manifest, and the log from the floors of another manifest. It discards all earlier candidates.
func (sr *searcher) scanLog(ctx context.Context, read Reader, from *manifest) (m *manifest, logBytes int, err error) {
	spans := append(make([]keys.Span, 0, 1+lanes), sr.ix.manifestSpan())
	for lane, floor := range from.floors {
		spans = append(spans, keys.Span{Start: sr.ix.laneKey(lane, floor), End: sr.ix.laneKey(lane+1, nil)})
	}
	m, sr.found, sr.held = new(manifest), sr.found[:0], 0
	manifestKey, decoder := sr.ix.manifestKey(), sr.ix.logDecoder()
	err = read(ctx, spans, func(key, value []byte) (err error) {
		if bytes.Equal(key, manifestKey) {
			*m, err = decodeManifest(value)
			return err
		}
		logBytes += len(key) + len(value)
		e, err := decoder.decode(key, value)
		if e.vector == nil {
			return err
		}
		if err := sr.add(sr.ix.shape.Metric.RawDistance(sr.vector, e.vector), e.primaryKey); err != nil {
			return err
		}
		return sr.Meter.Step(len(e.vector))
	})
	return m, logBytes, err
}

func (sr *searcher) searchGraph(g *hnsw.Graph) error {
	matches, err := g.Search(sr.vector, sr.Width, sr.Meter.Step)
	for i := 0; i < len(matches) && err == nil; i++ {
		err = sr.add(matches[i].RawDistance(), g.Key(matches[i].Node()))
	}
	return err
}

// add adds a candidate, and copies its key.
func (sr *searcher) add(raw float32, primaryKey []byte) error {
	if len(sr.found) >= 2*sr.Width {
		sr.keepNearest()
	}
	sr.found = append(sr.found, candidate{raw, bytes.Clone(primaryKey)})
	sr.held += candidateBytes + len(primaryKey)
	if sr.held <= sr.accounted {
		return nil
	}
	more := sr.held - sr.accounted
	sr.accounted = sr.held
	return sr.Memory.Grow(int64(more))
}

// keepNearest sorts the candidates, and keeps at most Width.
func (sr *searcher) keepNearest() {
	slices.SortFunc(sr.found, func(a, b candidate) int { return cmp.Compare(a.raw, b.raw) })
	keep := min(len(sr.found), sr.Width)
	for _, c := range sr.found[keep:] {
		sr.held -= candidateBytes + len(c.primaryKey)
	}
	sr.found = slices.Delete(sr.found, keep, len(sr.found))
}

// result returns the wanted number of candidates, and those that tie with the last. It returns nil if there are too few, or if
// their distances overflow.
func (sr *searcher) result() *Result {
	sr.keepNearest()
	if len(sr.found) <= sr.Rows {
		return nil
	}
	n := sr.Rows
	for n < len(sr.found) && sr.found[n].raw == sr.found[n-1].raw {
		n++
	}
	r := &Result{PrimaryKeys: make([][]byte, n), Radius: radius(sr.ix.shape.Metric, sr.found[min(n, len(sr.found)-1)].raw)}
	if math.IsInf(r.Radius, 0) || math.IsNaN(r.Radius) {
		return nil
	}
	for i := range n {
		r.PrimaryKeys[i] = sr.found[i].primaryKey
	}
	slices.SortFunc(r.PrimaryKeys, bytes.Compare)
	r.PrimaryKeys = slices.CompactFunc(r.PrimaryKeys, bytes.Equal)
	return r
}

// radius returns the distance for a raw distance, with a margin. The operator adds in another order, so it may compute a little more.
func radius(metric hnsw.Metric, raw float32) float64 {
	const margin = 1e-5
	d := metric.Distance(raw)
	if metric == hnsw.Cosine {
		return d + margin // the operator subtracts from 1
	}
	return d + margin*math.Abs(d)
}
