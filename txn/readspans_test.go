package txn_test

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/txn"
)

// TestPages checks that each span has its own limit, and that exactly the keys of the pages count as read.
func TestPages(t *testing.T) {
	for changed, conflicts := range map[string]bool{"a/0": true, "a/1": false, "b/0": true, "c/5": true, "d/00": true, "d/1": true} {
		t.Run(changed, func(t *testing.T) {
			ctx := context.Background()
			c := newCluster(t, txn.Config{})
			for i := range 3 {
				c.put(fmt.Sprint("a/", i), "old")
				c.put(fmt.Sprint("d/", i), "old")
			}
			tx := c.db.Begin(txn.Options{Isolation: kv.Serializable})
			defer tx.Close()
			require.NoError(t, tx.Put(ctx, key("c/0"), []byte("own")))
			page := func(prefix string, maxBytes int64) txn.Page {
				return txn.Page{Start: key(prefix), End: keys.PrefixEnd(key(prefix)), MaxBytes: maxBytes, Rows: &kv.Rows{}}
			}
			pages := []txn.Page{page("a/", 1), page("b/", 1), page("c/", 1000), page("d/", 1000)}
			readPages(t, tx, pages, 0)
			for i, want := range []int{1, 0, 1, 3} {
				require.Equal(t, want, pages[i].Rows.Count, i)
				require.Equal(t, i == 0, pages[i].Resume != nil, i)
			}
			c.put(changed, "new")
			c.now("c/0", "c/1") // moves the commit to a later timestamp
			require.Equal(t, conflicts, tx.Commit(ctx) != nil)
		})
	}
}

// TestPagesReverse checks that a reverse page counts as read from its last row to the end of the span.
func TestPagesReverse(t *testing.T) {
	for changed, conflicts := range map[string]bool{"a/0": false, "a/2": true, "a/3": true} {
		ctx := t.Context()
		c := newCluster(t, txn.Config{})
		c.put("a/0", "old", "a/1", "old", "a/2", "old")
		tx := c.db.Begin(serializable)
		pages := []txn.Page{{Start: key("a/"), End: key("b"), MaxBytes: 1000, MaxRows: 1, Reverse: true, Rows: &kv.Rows{}}}
		readPages(t, tx, pages, 0)
		first, _, _, _, _ := pages[0].Rows.Next(0)
		require.Equal(t, key("a/2"), first)
		require.Equal(t, 1, pages[0].Rows.Count)
		require.NoError(t, write(ctx, tx, "c/0", "own"))
		c.put(changed, "new")
		c.now("c/0", "c/1") // moves the commit to a later timestamp
		require.Equal(t, conflicts, tx.Commit(ctx) != nil, changed)
		tx.Close()
	}
}

// TestPagesOfWideRows checks that wide pages share a limit.
func TestPagesOfWideRows(t *testing.T) {
	c := newCluster(t, txn.Config{}, "k20")
	var pages []txn.Page
	for _, k := range putWide(c) {
		pages = append(pages, txn.Page{Start: k, End: keys.Next(k), MaxBytes: 1, Rows: &kv.Rows{}})
	}
	tx := c.db.Begin(committed)
	defer tx.Close()
	readPages(t, tx, pages, txn.DefaultPageBytes)
	size := 0
	for _, p := range pages {
		size += len(p.Rows.Buf)
	}
	require.Less(t, size, txn.DefaultPageBytes+2*wideBytes)
	last := pages[len(pages)-1]
	require.EqualValues(t, last.Start, last.Resume)
}

func readPages(t *testing.T, x *txn.Txn, pages []txn.Page, maxBytes int64) {
	n, err := x.ReadSpans(t.Context(), txn.Snapshot{}, pages, txn.SpanOptions{MaxBytes: maxBytes})
	require.NoError(t, err)
	require.Equal(t, len(pages), n)
}

// TestReadsAgree reads the same keys in each way, at the present and at a mark, and compares the rows with a map. In some rounds, the
// buffer is so small that it spills.
func TestReadsAgree(t *testing.T) {
	name := func(i int) string { return fmt.Sprintf("k%02d", i) }
	var ks [][]byte
	var spans []keys.Span
	for i := range 40 {
		if ks = append(ks, key(name(i))); i%5 == 0 {
			spans = append(spans, keys.Span{Start: key(name(i)), End: key(name(i + 5))})
		}
	}
	ctx := t.Context()
	get := func(lock txn.Locking) func(txn.View, int64, *kv.Rows) error {
		return func(v txn.View, _ int64, dst *kv.Rows) error {
			return v.GetMany(ctx, ks, lock, func(i int, value []byte, _ hlc.Timestamp) error {
				if value != nil {
					dst.Append(ks[i], value, 0)
				}
				_, _, err := v.Get(ctx, key("other"), txn.Locking{}) // must not disturb the remaining results
				return err
			})
		}
	}
	ways := map[string]func(v txn.View, size int64, dst *kv.Rows) error{
		"keys":        get(txn.Locking{}),
		"locked keys": get(txn.Locking{Strength: kv.LockUpdate, Present: true}),
		"listed keys": func(v txn.View, size int64, dst *kv.Rows) (err error) {
			for left, n := ks, 0; len(left) > 0 && err == nil; left = left[n:] {
				n, err = v.ScanKeys(ctx, left, nil, size, dst)
			}
			return err
		},
		"reverse": func(v txn.View, size int64, dst *kv.Rows) (err error) {
			for end := key("l"); end != nil && err == nil; {
				end, err = v.Scan(ctx, ks[0], end, txn.ScanOptions{Reverse: true, MaxBytes: size}, dst)
			}
			return err
		},
		"in order": func(v txn.View, size int64, dst *kv.Rows) error {
			for left := slices.Clone(spans); len(left) > 0; {
				n, resume, err := v.ScanMany(ctx, left, txn.ScanOptions{MaxBytes: size}, dst, make([]int, len(left)))
				if err != nil {
					return err
				}
				if left = left[n:]; resume != nil {
					left[0].Start = resume
				}
			}
			return nil
		},
		"any order": func(v txn.View, size int64, dst *kv.Rows) (err error) {
			for left := slices.Clone(spans); len(left) > 0 && err == nil; {
				left, err = v.ScanAny(ctx, left, nil, size, dst)
			}
			return err
		},
	}
	soak.Rounds(t, 24, func(t *testing.T, seed uint64) {
		rng, model := rand.New(rand.NewPCG(seed, 0)), map[string]string{}
		c := newCluster(t, txn.Config{BufferBytesMax: int64(seed%2) * 700}, "k12", "k30")
		for i := 0; i < len(ks); i += 1 + rng.IntN(3) {
			c.put(name(i), "stored")
			model[string(ks[i])] = "stored"
		}
		x := c.db.Begin([]txn.Options{committed, snapshot, serializable}[seed%3])
		defer x.Close()
		models := map[txn.Snapshot]map[string]string{{}: model, x.Newest(): model}
		for step := range 3 {
			models[txn.Snapshot{Writes: x.Mark()}] = maps.Clone(model)
			for range rng.IntN(12) {
				w := txn.Write{Key: ks[rng.IntN(len(ks))], Value: fmt.Append(nil, step), Delete: rng.IntN(3) == 0}
				require.NoError(t, x.Write(ctx, w))
				if model[string(w.Key)] = string(w.Value); w.Delete {
					delete(model, string(w.Key))
				}
			}
		}
		other := c.db.Begin(committed)
		defer other.Close()
		require.NoError(t, other.Put(ctx, ks[0], []byte("foreign")))
		models[txn.Snapshot{Writes: other.Mark()}] = model
		for at, want := range models {
			for way, read := range ways {
				for _, size := range []int64{1, 70, 1 << 20} {
					var rows kv.Rows
					require.NoError(t, read(x.At(at), size, &rows))
					got := map[string]string{}
					for k, value := range rows.Pairs {
						got[string(k)] = string(value)
					}
					require.Equal(t, want, got, "%s, pages of %d bytes", way, size)
					require.Equal(t, len(want), rows.Count, way)
				}
			}
		}
	})
}

// TestReadsDoNotAllocate checks the work of the coordinator alone, with a sender that finds nothing.
func TestReadsDoNotAllocate(t *testing.T) {
	if invariant.Race {
		t.Skip("pools drop their elements")
	}
	db := txn.NewDB(txn.Config{Sender: emptyStore{}, Clock: newCluster(t, txn.Config{}).clock})
	defer db.Close()
	x := db.Begin(committed)
	defer x.Close()
	ctx, ks, rows := t.Context(), [][]byte{key("a"), key("b")}, &kv.Rows{}
	require.Zero(t, testing.AllocsPerRun(100, func() {
		x.StepStatement()
		_, _, _ = x.Get(ctx, ks[0], txn.Locking{})
		_, _ = x.Scan(ctx, ks[0], ks[1], txn.ScanOptions{}, rows)
		_ = x.At(txn.Snapshot{}).GetMany(ctx, ks, txn.ForUpdate, func(int, []byte, hlc.Timestamp) error { return nil })
	}))
}

type emptyStore struct{}

func (emptyStore) Send(context.Context, *kv.Batch) error { return nil }
