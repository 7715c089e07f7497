package mvcc

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

func jobKey(i int) keys.Key {
	return keys.Key(binary.BigEndian.AppendUint32(keys.IndexPrefix(nil, 1, 1), uint32(i)))
}

// firstJob returns the first job that a read at ts sees, or -1, and the number of versions that the read has examined.
func firstJob(t testing.TB, e *storage.Engine, ts hlc.Timestamp) (job int, passed uint64) {
	return firstJobOf(t, NewCursor(e, noSpills), ts)
}

// firstJobOf is like firstJob, and closes the cursor. It does not count the versions in the row cache.
func firstJobOf(t testing.TB, c *Cursor, ts hlc.Timestamp) (job int, passed uint64) {
	defer func() { require.NoError(t, c.Close()) }()
	var rows kv.Rows
	_, err := c.Scan(jobKey(0), keys.IndexPrefix(nil, 1, 2), &ScanOptions{TS: ts, NoIntents: true, MaxRows: 1}, &rows)
	require.NoError(t, err)
	if c.it != nil {
		passed = c.it.Stats().InternalStats.PointCount
	}
	key, _, _, _, ok := rows.Next(0)
	if !ok {
		return -1, passed
	}
	return int(binary.BigEndian.Uint32(key[keys.IndexPrefixLen:])), passed
}

func writeJobs(t testing.TB, e *storage.Engine, from, to int, ts hlc.Timestamp, value []byte) {
	b := e.NewBatch()
	defer b.Close()
	for i := from; i < to; i++ {
		if value == nil {
			b.PutVersion(jobKey(i), ts, flagTombstone, nil)
		} else {
			b.PutVersion(jobKey(i), ts, flagValue, value)
		}
	}
	require.NoError(t, b.Commit())
}

// TestScanSkipsDeletedKeys checks that the first job in a queue is found quickly after many jobs were deleted. Reads at earlier
// timestamps must still see the deleted jobs.
func TestScanSkipsDeletedKeys(t *testing.T) {
	const n = 5000
	e := testEngine(t)
	first := func(ts hlc.Timestamp, want int, cheap bool) {
		t.Helper()
		job, passed := firstJob(t, e, ts)
		require.Equal(t, want, job)
		if cheap {
			require.Less(t, passed, uint64(4*e.GapSteps()))
		}
	}
	writeJobs(t, e, 0, n+100, 10, []byte("job"))
	writeJobs(t, e, 0, n, 20, nil)
	first(hlc.Max, n, false)
	first(hlc.Max, n, false)
	first(hlc.Max, n, true)
	first(20, n, true)
	first(19, 0, true)

	// Workers take jobs.
	for i := n; i < n+100; i++ {
		writeJobs(t, e, i, i+1, hlc.Timestamp(30+i), nil)
		if i < n+99 {
			first(hlc.Max, i+1, true)
		}
	}
	first(hlc.Max, -1, true)

	// New jobs at the end and in the middle.
	writeJobs(t, e, n+100, n+200, 3*n, []byte("job"))
	first(hlc.Max, n+100, true)
	writeJobs(t, e, n/2, n/2+1, 3*n, []byte("job"))
	first(hlc.Max, n/2, true)
	first(3*n-1, -1, false)
	writeJobs(t, e, n/2, n/2+1, 3*n+1, nil)
	first(hlc.Max, n+100, false)
	first(hlc.Max, n+100, false)
	first(hlc.Max, n+100, true)

	// After garbage collection, the scan must not read the deleted keys again.
	g, err := FindGarbage(e, noSpills, jobKey(0), jobKey(n), 3*n+2, nil, 1000)
	require.NoError(t, err)
	require.Equal(t, 1000, g.Versions)
	c, b := NewCursor(e, noSpills), e.NewBatch()
	require.NoError(t, CollectGarbage(c, b, g.Keys, new(Stats)))
	require.NoError(t, b.Commit())
	b.Close()
	require.NoError(t, c.Close())
	first(hlc.Max, n+100, true)
}

// TestCachedScanFindsGap checks that scans of the row cache report gaps, too.
func TestCachedScanFindsGap(t *testing.T) {
	e := testEngine(t)
	writeJobs(t, e, 0, 1001, 1, []byte("job"))
	writeJobs(t, e, 0, 1000, 2, nil)
	for range 3 {
		job, passed := firstJobOf(t, NewCachedCursor(e, noSpills), 3)
		require.Equal(t, 1000, job)
		require.Zero(t, passed)
	}
	_, passed := firstJob(t, e, 3)
	require.Less(t, passed, uint64(10))
	job, _ := firstJobOf(t, NewCachedCursor(e, noSpills), 1)
	require.Zero(t, job)
}

// TestScansSeeCommits has several goroutines that insert and delete jobs among deleted ones, while their scans report gaps.
// Each scan must see the jobs that were committed before it began.
func TestScansSeeCommits(t *testing.T) {
	const workers, n = 4, 300
	e := testEngine(t)
	writeJobs(t, e, 0, workers*n, 1, nil)
	cursor := []func() *Cursor{func() *Cursor { return NewCursor(e, noSpills) }, func() *Cursor { return NewCachedCursor(e, noSpills) }}
	var wg sync.WaitGroup
	errs := make([]error, workers)
	for w := range workers {
		wg.Go(func() {
			for i := range 200 {
				job := w*n + i*37%n
				ts := hlc.Timestamp(2 + 2*i)
				writeJobs(t, e, job, job+1, ts, []byte("job"))
				for range 3 {
					if first, _ := firstJobOf(t, cursor[i%2](), hlc.Max); first < 0 || first > job {
						errs[w] = fmt.Errorf("job %d was committed, and the first one is %d", job, first)
						return
					}
				}
				writeJobs(t, e, job, job+1, ts+1, nil)
				firstJob(t, e, hlc.Max)
			}
		})
	}
	wg.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
}

// churn is a table whose keys are inserted and deleted.
type churn struct {
	t   *testing.T
	e   *storage.Engine
	rng *rand.Rand
	now hlc.Timestamp
	// live has the keys of the rows that move.
	live [20]int
}

func (h *churn) put(b *storage.Batch, i int, flag byte) {
	h.now++
	b.PutVersion(jobKey(i), h.now, flag, nil)
}

func (h *churn) job(b *storage.Batch, i int) {
	h.put(b, i, flagValue)
	h.put(b, i, flagTombstone)
}

// churns has ways to make history. Each function makes change i. The table never has more than 20 rows.
var churns = map[string]func(h *churn, b *storage.Batch, i int){
	"ascending":  func(h *churn, b *storage.Batch, i int) { h.job(b, i) },
	"descending": func(h *churn, b *storage.Batch, i int) { h.job(b, 1<<30-i) },
	"random":     func(h *churn, b *storage.Batch, _ int) { h.job(b, h.rng.IntN(1<<30)) },
	"failed jobs": func(h *churn, b *storage.Batch, i int) {
		if h.job(b, i); i%1000 == 999 && i < 20_000 {
			h.put(b, i, flagValue)
		}
	},
	"moving rows": func(h *churn, b *storage.Batch, i int) {
		row := &h.live[i%len(h.live)]
		h.put(b, *row, flagTombstone)
		*row = h.rng.IntN(1 << 30)
		h.put(b, *row, flagValue)
	},
	"resolved intents": func(_ *churn, b *storage.Batch, i int) { b.Clear(keys.Intent(nil, jobKey(i))) },
	"collected jobs": func(h *churn, b *storage.Batch, i int) {
		if h.put(b, i, flagValue); i%1000 != 999 || i >= 20_000 {
			b.ClearVersion(jobKey(i), h.now)
		}
	},
}

// scan returns the steps of a scan of the table.
func (h *churn) scan(c *Cursor, o ScanOptions) (steps int) {
	_, err := c.Scan(jobKey(0), keys.IndexPrefix(nil, 1, 2), &o, new(kv.Rows))
	steps = c.visited + c.iteratorSteps()
	require.NoError(h.t, errors.Join(err, c.Close()))
	return steps
}

// TestHistoryCostsNothing makes 20,000 changes, and then scans after each further one.
func TestHistoryCostsNothing(t *testing.T) {
	const history, scans = 20_000, 500
	for name, change := range churns {
		for _, how := range []struct {
			reverse, follower bool
			cacheBytes        int64
			age               hlc.Timestamp
		}{{}, {reverse: true, age: 5}, {cacheBytes: 16 << 10}, {follower: true, age: 5}, {follower: true, reverse: true}} {
			t.Run(fmt.Sprintf("%s %+v", name, how), func(t *testing.T) {
				e := engineWith(t, storage.Options{CacheBytes: how.cacheBytes, GapBytes: 64 << 10})
				h := &churn{t: t, e: e, rng: rand.New(rand.NewPCG(1, 1)), now: 100}
				steps := 0
				for round, i := 0, 0; round < scans; round++ {
					b := e.NewBatch()
					for ; i < history+round; i++ {
						change(h, b, i)
					}
					require.NoError(t, b.Commit())
					b.Close()
					snapshot, c := e.NewSnapshot(), NewCachedCursor(e, noSpills)
					if how.follower {
						c = NewCursor(snapshot, noSpills)
					}
					if n := h.scan(c, ScanOptions{TS: h.now - how.age, Reverse: how.reverse}); round > 0 {
						steps += n
					}
					require.NoError(t, snapshot.Close())
				}
				require.Less(t, steps/scans, 150)
			})
		}
	}
}

// TestRefilledTable checks that the rows of a table that was emptied do not become a stretch each.
func TestRefilledTable(t *testing.T) {
	const n = 5000
	h := &churn{t: t, e: testEngine(t)}
	o := ScanOptions{TS: hlc.Max}
	writeJobs(t, h.e, 0, n, 1, nil)
	h.scan(NewCachedCursor(h.e, noSpills), o)
	writeJobs(t, h.e, 0, 2*n, 2, []byte("row"))
	require.Less(t, h.scan(NewCachedCursor(h.e, noSpills), o), 2*n+n/10)
}

// TestLoneRows checks that rows between gaps need no seeks, and that scans see their changes.
func TestLoneRows(t *testing.T) {
	for _, reverse := range []bool{false, true} {
		h := &churn{t: t, e: testEngine(t)}
		o := ScanOptions{TS: hlc.Max, NoIntents: true, Reverse: reverse}
		writeJobs(t, h.e, 0, 5000, 1, nil)
		for i := 100; i < 5000; i += 100 {
			writeJobs(t, h.e, i, i+2, 2, []byte("failed"))
		}
		h.scan(NewCursor(h.e, noSpills), o)
		h.scan(NewCursor(h.e, noSpills), o)
		require.Zero(t, h.scan(NewCursor(h.e, noSpills), o))
		writeJobs(t, h.e, 100, 101, 3, nil)
		for ts, want := range []int{-1, -1, 100, 101} {
			job, _ := firstJob(t, h.e, hlc.Timestamp(ts))
			require.Equal(t, want, job)
		}
	}
}

// BenchmarkSparseRows scans 1,000 rows among a million deleted ones.
func BenchmarkSparseRows(b *testing.B) {
	e := engineWith(b, storage.Options{CacheBytes: 256 << 20})
	for i := 0; i < 1e6; i += 1000 {
		writeJobs(b, e, i, i+1, 1, []byte("job"))
		writeJobs(b, e, i+1, i+1000, 1, nil)
	}
	var rows kv.Rows
	scan := func() {
		rows.Reset()
		c := NewCachedCursor(e, noSpills)
		_, err := c.Scan(jobKey(0), jobKey(1e6), &ScanOptions{TS: 1}, &rows)
		require.NoError(b, errors.Join(err, c.Close()))
	}
	for scan(); b.Loop(); {
		scan()
	}
}
