package mvcc

import (
	"context"
	"reflect"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// history applies steps to one key of a new engine.
type history struct {
	t     *testing.T
	e     *storage.Engine
	stats Stats
}

func (h *history) do(fn func(c *Cursor, w *storage.Batch)) {
	c, w := NewCursor(h.e, noSpills), h.e.NewBatch()
	fn(c, w)
	require.NoError(h.t, c.Close())
	require.NoError(h.t, w.Commit())
	w.Close()
}

func (h *history) write(txn *kv.TxnMeta, seq uint32, value string) (ts hlc.Timestamp, err error) {
	h.do(func(c *Cursor, w *storage.Batch) {
		ts, err = WriteIntent(c, w, &IntentRequest{Key: keys.Key("k"), Value: []byte(value), Deleted: value == "", Seq: seq, Txn: txn}, &h.stats)
	})
	return ts, err
}

func (h *history) resolve(txn *kv.TxnMeta, status kv.TxnStatus) (found bool) {
	h.do(func(c *Cursor, w *storage.Batch) {
		var err error
		found, err = ResolveIntent(c, w, keys.Key("k"), &Resolution{Txn: txn, Status: status}, &h.stats)
		require.NoError(h.t, err)
	})
	return found
}

func (h *history) read(o ReadOptions) (string, error) {
	c := NewCursor(h.e, noSpills)
	defer func() { require.NoError(h.t, c.Close()) }()
	r, err := c.Get(keys.Key("k"), &o)
	if !r.Found {
		return "", err
	}
	return string(r.Value), err
}

func newHistory(t *testing.T) *history { return &history{t: t, e: testEngine(t)} }

func meta(id byte, ts hlc.Timestamp) *kv.TxnMeta {
	return &kv.TxnMeta{ID: kv.TxnID{id}, Anchor: keys.Key("anchor"), ReadTS: ts, WriteTS: ts, StartTS: ts, Isolation: kv.Serializable, GatewayNode: 3}
}

// TestIntentSavepoints checks that reads and commits ignore writes that ROLLBACK TO SAVEPOINT has undone.
func TestIntentSavepoints(t *testing.T) {
	for _, tc := range []struct {
		name    string
		ignored []kv.SeqRange
		want    string
	}{
		{"none", nil, "three"},
		{"last", []kv.SeqRange{{From: 3, To: 3}}, "two"},
		{"two", []kv.SeqRange{{From: 2, To: 9}}, "one"},
		{"all", []kv.SeqRange{{From: 1, To: 9}}, "before"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			h := newHistory(t)
			h.do(func(_ *Cursor, w *storage.Batch) { Put(w, keys.Key("k"), 5, []byte("before"), Newest{}, &h.stats) })
			txn := meta(1, 10)
			for i, v := range []string{"one", "two", "three"} {
				_, err := h.write(txn, uint32(i+1), v)
				require.NoError(t, err)
			}
			// Repeating the first write later changes nothing.
			_, err := h.write(txn, 1, "late")
			require.NoError(t, err)
			txn.IgnoredSeqs = tc.ignored
			got, err := h.read(ReadOptions{TS: 10, Txn: txn})
			require.NoError(t, err)
			require.Equal(t, tc.want, got)
			txn.WriteTS = 20
			require.True(t, h.resolve(txn, kv.TxnCommitted))
			require.False(t, h.resolve(txn, kv.TxnCommitted))
			got, err = h.read(ReadOptions{TS: 20})
			require.NoError(t, err)
			require.Equal(t, tc.want, got)
			require.Zero(t, h.stats.Intents)
			require.Zero(t, h.stats.IntentBytes)
		})
	}
}

func TestIntentConflictsAndTimestamps(t *testing.T) {
	h := newHistory(t)
	h.do(func(_ *Cursor, w *storage.Batch) { Put(w, keys.Key("k"), 15, []byte("v15"), Newest{}, &h.stats) })
	a, b := meta(1, 10), meta(2, 30)
	ts, err := h.write(a, 1, "a")
	require.NoError(t, err)
	require.Equal(t, hlc.Timestamp(16), ts, "above the newest version")

	_, err = h.write(b, 1, "b")
	var ie *kv.IntentError
	require.ErrorAs(t, err, &ie)
	require.Equal(t, a.ID, ie.Intents[0].Holder.ID)
	require.Equal(t, keys.Key("anchor"), ie.Intents[0].Holder.Anchor)
	require.Equal(t, hlc.Timestamp(16), ie.Intents[0].Since)

	got, err := h.read(ReadOptions{TS: 15})
	require.NoError(t, err)
	require.Equal(t, "v15", got, "an intent above the read is invisible")
	_, err = h.read(ReadOptions{TS: 16})
	require.ErrorAs(t, err, &ie)
	_, err = h.read(ReadOptions{TS: 15, UncertaintyLimit: 20})
	require.ErrorAs(t, err, &ie, "within the uncertainty interval")

	// Another transaction pushes it.
	a.WriteTS = 40
	require.True(t, h.resolve(a, kv.TxnPending))
	got, err = h.read(ReadOptions{TS: 30, UncertaintyLimit: 35})
	require.NoError(t, err)
	require.Equal(t, "v15", got)

	// The new epoch does not see the write of the old epoch, and then replaces it.
	a.Epoch, a.ReadTS, a.WriteTS = 1, 50, 50
	got, err = h.read(ReadOptions{TS: 50, Txn: a})
	require.NoError(t, err)
	require.Equal(t, "v15", got)
	ts, err = h.write(a, 7, "")
	require.NoError(t, err)
	require.Equal(t, hlc.Timestamp(50), ts)
	stale := meta(1, 50)
	_, err = h.write(stale, 8, "old epoch")
	require.ErrorAs(t, err, new(*kv.TxnAbortedError))
	require.True(t, h.resolve(a, kv.TxnCommitted))
	got, err = h.read(ReadOptions{TS: 50})
	require.NoError(t, err)
	require.Empty(t, got)
	got, err = h.read(ReadOptions{TS: 49})
	require.NoError(t, err)
	require.Equal(t, "v15", got)
	require.Equal(t, int64(1), h.stats.Tombstones)

	// Intents of an epoch that did not commit are deleted.
	c := meta(3, 60)
	_, err = h.write(c, 1, "c")
	require.NoError(t, err)
	c.Epoch++
	require.True(t, h.resolve(c, kv.TxnCommitted))
	got, err = h.read(ReadOptions{TS: 100})
	require.NoError(t, err)
	require.Empty(t, got)
}

// TestCommitBelowMovedIntent checks that a reader that has moved an intent finds the write among the later changes, although the
// transaction has committed below the read.
func TestCommitBelowMovedIntent(t *testing.T) {
	for _, value := range []string{"a", ""} {
		h := newHistory(t)
		h.do(func(_ *Cursor, w *storage.Batch) { Put(w, keys.Key("k"), 5, []byte("old"), Newest{}, &h.stats) })
		_, err := h.write(meta(1, 10), 1, value)
		require.NoError(t, err)
		require.True(t, h.resolve(meta(1, 21), kv.TxnPending))
		require.True(t, h.resolve(meta(1, 10), kv.TxnCommitted))

		got, err := h.read(ReadOptions{TS: 10})
		require.NoError(t, err)
		require.Equal(t, value, got)
		h.do(func(c *Cursor, _ *storage.Batch) {
			var rows kv.Rows
			_, err := c.Scan(keys.Key("a"), keys.Key("z"), &ScanOptions{TS: 30, Since: 20, Changes: true}, &rows)
			require.NoError(t, err)
			require.Equal(t, 1, rows.Count)
		})
	}
}

// TestPassedIntent checks intents whose transaction is known to have committed. Readers treat them as versions, and writers may
// replace them. The transaction's id stays in Passed until its intent is resolved.
func TestPassedIntent(t *testing.T) {
	for _, order := range []string{"first first", "second first"} {
		t.Run(order, func(t *testing.T) {
			h := newHistory(t)
			first, second := meta(1, 10), meta(2, 30)
			_, err := h.write(first, 1, "first")
			require.NoError(t, err)
			committed := *first
			committed.WriteTS = 20 // the transaction has moved since it wrote the intent
			known := func(i *Intent) *kv.TxnMeta {
				if i.Txn.ID == first.ID {
					return &committed
				}
				return nil
			}
			read := func(ts hlc.Timestamp) (string, error) {
				c := NewCursor(h.e, noSpills)
				c.Committed = known
				defer c.Close()
				r, err := c.Get(keys.Key("k"), &ReadOptions{TS: ts})
				var rows kv.Rows
				_, scanErr := c.Scan(keys.Key("a"), keys.Key("z"), &ScanOptions{TS: ts}, &rows)
				require.Equal(t, err, scanErr)
				if err != nil || !r.Found {
					require.Zero(t, rows.Count)
					return "", err
				}
				require.Equal(t, hlc.Timestamp(20), r.TS)
				return string(r.Value), nil
			}
			got, err := read(19)
			require.NoError(t, err)
			require.Empty(t, got)
			got, err = read(20)
			require.NoError(t, err)
			require.Equal(t, "first", got)
			h.do(func(c *Cursor, _ *storage.Batch) {
				c.Committed = known
				point := keys.Span{Start: keys.Key("k")}
				require.NoError(t, Refresh(c, point, 20, 25, second.ID, false))
				require.Error(t, Refresh(c, point, 15, 25, second.ID, false))
			})

			h.do(func(c *Cursor, w *storage.Batch) {
				c.Committed = known
				ts, err := WriteIntent(c, w, &IntentRequest{Key: keys.Key("k"), Value: []byte("second"), Seq: 1, Txn: second}, &h.stats)
				require.NoError(t, err)
				require.Equal(t, hlc.Timestamp(30), ts)
			})
			passed := func() bool {
				c := NewCursor(h.e, noSpills)
				defer c.Close()
				i, err := GetIntent(c, keys.Key("k"))
				require.NoError(t, err)
				return i != nil && i.HasPassed(first)
			}
			require.True(t, passed())
			got, err = h.read(ReadOptions{TS: 25})
			require.NoError(t, err)
			require.Equal(t, "first", got, "it is a version now")
			if order == "second first" {
				require.True(t, h.resolve(second, kv.TxnCommitted))
				require.True(t, passed())
				require.Equal(t, int64(1), h.stats.Intents)
				got, err = h.read(ReadOptions{TS: 50})
				require.NoError(t, err, "what is left is in nobody's way")
				require.Equal(t, "second", got)
			}
			require.True(t, h.resolve(&committed, kv.TxnCommitted))
			require.False(t, passed())
			require.False(t, h.resolve(&committed, kv.TxnCommitted))
			h.resolve(second, kv.TxnCommitted)
			stats, err := ComputeStats(h.e, keys.Key("a"), keys.Key("z"))
			require.NoError(t, err)
			require.Equal(t, stats, h.stats)
			require.Zero(t, stats.Intents)
			require.Equal(t, int64(2), stats.Versions)
		})
	}
}

func FuzzIntent(f *testing.F) {
	i := Intent{Key: keys.Key("k"), Txn: *meta(1, 9), Overwrites: true, Writes: []IntentWrite{{Seq: 1, Value: []byte("x")}, {Seq: 5, Deleted: true, Value: []byte{}}}}
	f.Add(i.encode(nil))
	i.Txn.Anchor = nil
	f.Add(i.encode(nil))
	f.Add((&Intent{Passed: []PassedIntent{{kv.TxnID{7}, 2}}}).encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		i, err := decodeIntent(keys.Key("k"), b)
		if err != nil {
			return
		}
		j, err := decodeIntent(keys.Key("k"), i.encode(nil))
		if err != nil || !reflect.DeepEqual(i, j) {
			t.Fatalf("%+v\n%+v\n%v", i, j, err)
		}
	})
}

func FuzzStats(f *testing.F) {
	s := Stats{Keys: 1, Versions: 2, RangeTombstones: -3}
	f.Add(s.Encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		s, err := DecodeStats(b)
		if err == nil && string(s.Encode(nil)) != string(b) {
			t.Fatalf("%x decodes to %+v", b, s)
		}
	})
}

// countingFilter keeps rows whose last byte is even and counts the others.
type countingFilter struct{ dropped, finished int }

func (f *countingFilter) Next(key keys.Key, value []byte, out *kv.Rows) (bool, error) {
	if key[len(key)-1]%2 != 0 {
		f.dropped++
		return false, nil
	}
	out.Append(key, value, 0)
	return key[len(key)-1] == '6', nil
}
func (f *countingFilter) Finish(out *kv.Rows) error {
	f.finished++
	out.Append(keys.Key("sum"), []byte{byte(f.dropped)}, 0)
	return nil
}
func (f *countingFilter) Within(context.Context)   {}
func (f *countingFilter) Begin()                   {}
func (f *countingFilter) Clone() kv.RowFilter      { return &countingFilter{} }
func (f *countingFilter) Encode(dst []byte) []byte { return dst }

func TestFilter(t *testing.T) {
	h := newHistory(t)
	h.do(func(_ *Cursor, w *storage.Batch) {
		for i := range 9 {
			Put(w, keys.Key{'0' + byte(i)}, 5, []byte("v"), Newest{}, &h.stats)
		}
	})
	c := NewCursor(h.e, noSpills)
	var rows kv.Rows
	filter := &countingFilter{}
	resume, err := c.Scan(keys.Key("0"), keys.Key("9"), &ScanOptions{TS: 9, MaxRows: 2, Filter: filter}, &rows)
	require.NoError(t, err)
	require.Equal(t, keys.Key("2\x00"), resume)
	require.Equal(t, 3, rows.Count)
	rows.Reset()
	resume, err = c.Scan(keys.Clone(resume), keys.Key("9"), &ScanOptions{TS: 9, Filter: filter}, &rows)
	require.NoError(t, err)
	require.Nil(t, resume, "the filter has seen enough")
	require.Equal(t, 3, rows.Count) // rows 4 and 6, and the sum
	require.Equal(t, 2, filter.finished)
	require.Equal(t, 3, filter.dropped)
	require.NoError(t, c.Close())
}

// TestScanManyIntents scans more intents than a page holds in memory.
func TestScanManyIntents(t *testing.T) {
	h := newHistory(t)
	txn := meta(1, 10)
	const n = maxPageCommitted + 100
	key := func(i int) keys.Key { return keys.Key{'k', byte(i >> 16), byte(i >> 8), byte(i)} }
	h.do(func(c *Cursor, w *storage.Batch) {
		for i := range n {
			_, err := WriteIntent(c, w, &IntentRequest{Key: key(i), Value: []byte("v"), Seq: uint32(i + 1), Txn: txn}, &h.stats)
			require.NoError(t, err)
		}
	})
	for _, reverse := range []bool{false, true} {
		c := NewCursor(h.e, noSpills)
		start, end := keys.Key("k"), keys.Key("l")
		var rows kv.Rows
		pages := 0
		for {
			resume, err := c.Scan(start, end, &ScanOptions{TS: 10, Txn: txn, Reverse: reverse}, &rows)
			require.NoError(t, err)
			pages++
			if resume == nil {
				break
			}
			if reverse {
				end = keys.Clone(resume)
			} else {
				start = keys.Clone(resume)
			}
		}
		require.Equal(t, n, rows.Count)
		require.Equal(t, 2, pages)
		require.NoError(t, c.Close())
	}
	h.do(func(c *Cursor, w *storage.Batch) {
		for start, done := keys.Key("k"), 0; start != nil; {
			k, resume, err := ResolveIntents(c, w, start, keys.Key("l"), &Resolution{Txn: txn, Status: kv.TxnCommitted}, 1000, &h.stats)
			require.NoError(t, err)
			done += k
			if start = resume; start == nil {
				require.Equal(t, n, done)
			}
		}
	})
	require.Zero(t, h.stats.Intents)
	require.Equal(t, int64(n), h.stats.Keys)
}

// TestSplitBetweenTables has three tables with the given numbers of rows.
func TestSplitBetweenTables(t *testing.T) {
	row := func(table, i int) keys.Key { return append(keys.IndexPrefix(nil, uint32(table), 1), byte(i)) }
	for _, tc := range []struct {
		rows [3]int
		want keys.Key
	}{
		{[3]int{20, 20, 60}, keys.TablePrefix(nil, 2)},
		{[3]int{5, 75, 20}, keys.TablePrefix(nil, 2)},
		{[3]int{20, 75, 5}, keys.TablePrefix(nil, 1)},
		{[3]int{5, 90, 5}, row(1, 45)},
	} {
		e := testEngine(t)
		b := e.NewBatch()
		var stats Stats
		for table, n := range tc.rows {
			for i := range n {
				Put(b, row(table, i), 1, nil, Newest{}, &stats)
			}
		}
		require.NoError(t, b.Commit())
		b.Close()
		got, err := FindSplitKey(e, keys.TableMin, keys.KeyMax, stats.Bytes()/2)
		require.NoError(t, err)
		require.Equal(t, tc.want, got, "%v", tc.rows)
	}
}

func TestDropAndSplit(t *testing.T) {
	h := newHistory(t)
	h.do(func(_ *Cursor, w *storage.Batch) {
		for i := range 100 {
			Put(w, keys.Key{'a', byte(i)}, 5, make([]byte, 100), Newest{}, &h.stats)
			Put(w, keys.Key{'b', byte(i)}, 5, make([]byte, 100), Newest{}, &h.stats)
		}
	})
	mid, err := FindSplitKey(h.e, keys.Key("a"), keys.Key("c"), h.stats.Bytes()/2)
	require.NoError(t, err)
	require.Equal(t, keys.Key{'b', 0}, mid)
	none, err := FindSplitKey(h.e, keys.Key("a"), keys.Key("c"), 1<<30)
	require.NoError(t, err)
	require.Nil(t, none)

	h.do(func(_ *Cursor, w *storage.Batch) { DeleteRange(w, keys.Key("a"), keys.Key("b"), 10, &h.stats) })
	_, ok, err := FindDropped(NewCursor(h.e, noSpills), keys.Key("a"), keys.Key("c"), 9, nil)
	require.NoError(t, err)
	require.False(t, ok, "not old enough")
	span, ok, err := FindDropped(NewCursor(h.e, noSpills), keys.Key("a"), keys.Key("c"), 10, nil)
	require.NoError(t, err)
	require.True(t, ok)
	require.Equal(t, keys.Span{Start: keys.Key("a"), End: keys.Key("b")}, span)
	h.do(func(_ *Cursor, w *storage.Batch) { require.NoError(t, DropSpan(h.e, w, span, &h.stats)) })
	left, err := ComputeStats(h.e, keys.Key("a"), keys.Key("c"))
	require.NoError(t, err)
	require.Equal(t, left, h.stats)
	require.Equal(t, int64(100), left.Keys)

	// A newer version prevents dropping the span as a whole.
	h.do(func(_ *Cursor, w *storage.Batch) {
		DeleteRange(w, keys.Key("b"), keys.Key("c"), 20, &h.stats)
		Put(w, keys.Key{'b', 7}, 21, nil, Newest{TS: 20, HasVersions: true}, &h.stats)
	})
	_, ok, err = FindDropped(NewCursor(h.e, noSpills), keys.Key("a"), keys.Key("c"), 50, nil)
	require.NoError(t, err)
	require.False(t, ok)
	g, err := FindGarbage(h.e, noSpills, keys.Key("a"), keys.Key("c"), 50, nil, 1000)
	require.NoError(t, err)
	require.Equal(t, 100, g.Versions)
	newest, err := NewCursor(h.e, noSpills).NewestInSpan(keys.Key("a"), keys.Key("c"), 0)
	require.NoError(t, err)
	require.Equal(t, hlc.Timestamp(21), newest)
}

func TestGetAllocatesNothing(t *testing.T) {
	h := newHistory(t)
	h.do(func(_ *Cursor, w *storage.Batch) { Put(w, keys.Key("k"), 5, []byte("v"), Newest{}, &h.stats) })
	require.NoError(t, h.e.Compact(context.Background(), keys.Span{Start: keys.KeyMin, End: keys.KeyMax}))
	o, key := ReadOptions{TS: 9}, keys.Key("k")
	allocs := testing.AllocsPerRun(1000, func() {
		c := NewCursor(h.e, noSpills)
		if r, err := c.Get(key, &o); err != nil || !r.Found {
			t.Fatal(r, err)
		}
		_ = c.Close()
	})
	if !invariant.Expensive && !invariant.Race {
		require.LessOrEqual(t, allocs, 0.5)
	}
}
