package mvcc

import (
	"encoding/binary"
	"fmt"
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
	return firstJobOf(t, NewCursor(e), ts)
}

// firstJobOf is like firstJob, and closes the cursor. It does not count the versions in the row cache.
func firstJobOf(t testing.TB, c *Cursor, ts hlc.Timestamp) (job int, passed uint64) {
	defer func() { require.NoError(t, c.Close()) }()
	var rows kv.Rows
	_, err := c.Scan(jobKey(0), keys.IndexPrefix(nil, 1, 2), &ScanOptions{ReadOptions: ReadOptions{TS: ts, NoIntents: true}, MaxRows: 1}, &rows)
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
			require.Less(t, passed, uint64(4*deadRunMin))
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
	g, err := FindGarbage(e, jobKey(0), jobKey(n), 3*n+2, nil, 1000)
	require.NoError(t, err)
	require.Equal(t, 1000, g.Versions)
	c, b := NewCursor(e), e.NewBatch()
	require.NoError(t, CollectGarbage(c, b, g.Keys, new(Stats)))
	require.NoError(t, b.Commit())
	b.Close()
	require.NoError(t, c.Close())
	first(hlc.Max, n+100, true)
}

// TestCachedScanFindsDeadSpan checks that scans of the row cache report dead spans, too.
func TestCachedScanFindsDeadSpan(t *testing.T) {
	e := testEngine(t)
	writeJobs(t, e, 0, 1001, 1, []byte("job"))
	writeJobs(t, e, 0, 1000, 2, nil)
	for range 3 {
		job, passed := firstJobOf(t, NewCachedCursor(e), 3)
		require.Equal(t, 1000, job)
		require.Zero(t, passed)
	}
	_, passed := firstJob(t, e, 3)
	require.Less(t, passed, uint64(10))
	job, _ := firstJobOf(t, NewCachedCursor(e), 1)
	require.Zero(t, job)
}

// TestScansSeeCommits has several goroutines that insert and delete jobs among deleted ones, while their scans report dead spans.
// Each scan must see the jobs that were committed before it began.
func TestScansSeeCommits(t *testing.T) {
	const workers, n = 4, 300
	e := testEngine(t)
	writeJobs(t, e, 0, workers*n, 1, nil)
	cursor := []func() *Cursor{func() *Cursor { return NewCursor(e) }, func() *Cursor { return NewCachedCursor(e) }}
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
