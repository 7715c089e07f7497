package mvcc

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// TestResolveSpanAsSingles checks that resolving intents as a span has the same result as resolving them one by one. The
// intents of other transactions and their Passed lists must remain.
func TestResolveSpanAsSingles(t *testing.T) {
	const n = 3000
	key := func(i int) keys.Key { return keys.Key{'k', byte(i >> 8), byte(i), byte(i % 3)} }
	for seed := range uint64(6) {
		one, span := newHistory(t), newHistory(t)
		for _, h := range []*history{one, span} {
			r := rand.New(rand.NewPCG(seed, 1))
			h.do(func(c *Cursor, w *storage.Batch) {
				var id byte
				for i := range n {
					if r.IntN(250) == 0 {
						id = byte(r.IntN(3))
					}
					txn := meta(1+id, 10)
					intent := &Intent{Key: key(i), Txn: *txn, Writes: []IntentWrite{{Seq: 1, Value: []byte("v"), Deleted: i%5 == 0}}}
					if r.IntN(400) == 0 {
						intent.Passed = []PassedIntent{{ID: kv.TxnID{1 + byte(r.IntN(3))}}}
					}
					c.put(w, intent, 0, &h.stats)
				}
			})
		}
		for id, status := range []kv.TxnStatus{kv.TxnCommitted, kv.TxnAborted, kv.TxnPending} {
			txn := meta(byte(1+id), 12)
			one.do(func(c *Cursor, w *storage.Batch) {
				for i := range n {
					_, err := ResolveIntent(c, w, key(i), &Resolution{Txn: txn, Status: status}, &one.stats)
					require.NoError(t, err)
				}
			})
			for start := keys.Key("k"); start != nil; {
				span.do(func(c *Cursor, w *storage.Batch) {
					var err error
					_, start, err = ResolveIntents(c, w, start, keys.Key("l"), &Resolution{Txn: txn, Status: status}, 700, &span.stats)
					require.NoError(t, err)
				})
			}
			require.Equal(t, one.dump(), span.dump())
			require.Equal(t, one.stats, span.stats)
			found, err := ComputeStats(span.e, keys.Key("k"), keys.Key("l"))
			require.NoError(t, err)
			require.Equal(t, found, span.stats)
		}
	}
}

// dump returns the intents.
func (h *history) dump() (out []string) {
	c := NewCursor(h.e, noSpills)
	require.NoError(h.t, ScanIntents(c, keys.Key("k"), keys.Key("l"), func(i *Intent) bool {
		out = append(out, fmt.Sprintf("%x %x@%d %v %v", i.Key, i.Txn.ID[:1], i.Txn.WriteTS, i.Writes, i.Passed))
		return true
	}))
	require.NoError(h.t, c.Close())
	return out
}

// TestSurvey checks that reads return the same after a survey as without one.
func TestSurvey(t *testing.T) {
	key := func(i int) keys.Key { return keys.Key{'k', byte(i >> 8), byte(i)} }
	for seed := range uint64(30) {
		r := rand.New(rand.NewPCG(seed, 2))
		h := newHistory(t)
		n := SurveyMin + r.IntN(2*iterateMin)
		txn := meta(1, 10)
		from := r.IntN(n)
		h.do(func(c *Cursor, w *storage.Batch) {
			for i := from; i < n; i += 1 + r.IntN(200) {
				if r.IntN(2) == 0 {
					Put(w, key(i), hlc.Timestamp(5), []byte("v"), Newest{}, &h.stats)
				} else {
					_, err := WriteIntent(c, w, &IntentRequest{Key: key(i), Value: []byte("i"), Seq: 1, Txn: txn}, &h.stats)
					require.NoError(t, err)
				}
			}
			if r.IntN(4) == 0 {
				DeleteRange(w, key(r.IntN(n)), key(n), 7, &h.stats)
			}
		})
		plain, surveyed := NewCursor(h.e, noSpills), NewCursor(h.e, noSpills)
		require.NoError(t, surveyed.Survey(n, key))
		for i := range n {
			a, errA := plain.Get(key(i), &ReadOptions{TS: 9, Txn: txn})
			b, errB := surveyed.Get(key(i), &ReadOptions{TS: 9, Txn: txn})
			require.NoError(t, errA)
			require.NoError(t, errB)
			require.Equal(t, a, b, "seed %d key %d", seed, i)
			require.Equal(t, plain.MetIntents(), surveyed.MetIntents())
			newestA, _ := plain.Newest(key(i))
			newestB, _ := surveyed.Newest(key(i))
			require.Equal(t, newestA, newestB)
		}
		require.NoError(t, plain.Close())
		require.NoError(t, surveyed.Close())
	}
}
