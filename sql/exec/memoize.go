package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// memoizeOp caches the results of a correlated query by the outer values that it depends on.
//
// All results are in one store. When the store exceeds work_mem, the cache drops all of them. The query then runs again for
// values that recur. This rarely costs much, because similar outer rows are usually close together. A cache with very few hits is
// switched off.
type memoizeOp struct {
	run.Eager
	r       *run.State
	in      run.Operator
	n       *plan.PMemoize
	results map[string]memoized
	store   *run.RowStore
	key     []byte
	// state says how the current result is obtained. A cached result consists of the rows first..end-1 of the store. A new result
	// is read from the input and added to the store, where its first row has the number first.
	state      memoState
	first, end int
	b          types.Batch
	stats      *run.MemoStats
	useless    bool
}

// memoized is a cached result: n rows of the store.
type memoized struct{ first, n int }

type memoState uint8

const (
	memoReplays memoState = iota
	memoRecords
	memoPasses // passes rows on without caching them
)

// After memoTrial misses, a cache stays on only if it has at least one hit for every memoWorth misses.
const (
	memoTrial = 1000
	memoWorth = 10
	// memoEntryBytes is the memory of a result in addition to its rows and the bytes of its key.
	memoEntryBytes = 64
)

func newMemoize(r *run.State, in run.Operator, n *plan.PMemoize) *memoizeOp {
	m := &memoizeOp{r: r, in: in, n: n, results: make(map[string]memoized), stats: &run.MemoStats{}}
	if st := r.Stat(n); st != nil {
		st.Memo = m.stats
	}
	return m
}

func (m *memoizeOp) Open() error {
	if m.store == nil {
		m.store = m.r.NewStore(m.n.Types())
	}
	if m.useless {
		m.state = memoPasses
		return m.in.Open()
	}
	m.key = m.key[:0]
	for _, k := range m.n.Keys {
		d, err := k.Eval(m.r.Eval, nil)
		if err != nil {
			return err
		}
		m.key = types.AppendNullable(m.key, k.Type(), d)
	}
	if res, ok := m.results[string(m.key)]; ok {
		m.stats.Hits++
		m.state, m.first, m.end = memoReplays, res.first, res.first+res.n
		return nil
	}
	m.stats.Misses++
	if m.stats.Misses > memoTrial && m.stats.Hits*memoWorth < m.stats.Misses {
		m.forget()
		m.useless = true
	}
	m.state, m.first = memoRecords, m.store.Len()
	if m.useless {
		m.state = memoPasses
	}
	return m.in.Open()
}

func (m *memoizeOp) Next() (*types.Batch, error) {
	if m.state == memoReplays {
		return m.replay(), nil
	}
	b, err := m.in.Next()
	if m.state == memoPasses || err != nil {
		return b, err
	}
	if b == nil {
		m.keep()
		return nil, nil
	}
	rows := b
	if m.n.Single {
		rows = &types.Batch{Cols: b.Cols, N: b.N, Sel: []uint16{uint16(b.RowAt(0))}}
	}
	// A lack of memory only ends the caching, not the query.
	if m.store.Add(rows) != nil || m.store.Held > m.r.WorkMemBytes() {
		m.forget()
		m.stats.Overflows++
		m.state = memoPasses
		return b, nil
	}
	if m.n.Single {
		m.keep()
	}
	return b, nil
}

// keep adds the recorded result to the cache.
func (m *memoizeOp) keep() {
	m.state = memoPasses
	m.results[string(m.key)] = memoized{m.first, m.store.Len() - m.first}
	if m.store.Grow(int64(len(m.key))+memoEntryBytes) != nil || m.store.Held > m.r.WorkMemBytes() {
		m.forget()
	}
	m.stats.PeakBytes = max(m.stats.PeakBytes, m.store.Held)
}

// forget empties the cache.
func (m *memoizeOp) forget() {
	m.stats.Evictions += int64(len(m.results))
	clear(m.results)
	m.store.Reset()
}

// replay returns the next rows of a cached result.
func (m *memoizeOp) replay() *types.Batch {
	if m.first == m.end {
		return nil
	}
	chunk, i := m.store.At(m.first)
	n := min(m.end-m.first, chunk.N-i)
	m.first += n
	m.b.Cols, m.b.N = chunk.Cols, chunk.N
	m.b.Sel = m.b.SelBuffer()
	for k := range n {
		m.b.Sel = append(m.b.Sel, uint16(i+k))
	}
	return &m.b
}

func (m *memoizeOp) Close() {
	clear(m.results)
	m.store.Reset()
	m.store, m.useless = nil, false
	if !m.r.Analyze {
		*m.stats = run.MemoStats{}
	}
	m.in.Close()
}
