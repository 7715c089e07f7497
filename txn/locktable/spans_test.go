package locktable

import (
	"encoding/binary"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

func rowKey(i int) keys.Key { return binary.BigEndian.AppendUint32(keys.Key("k"), uint32(i)) }

// randomCalls makes a random call of the table, or a series of calls for ascending keys. It returns the results.
func randomCalls(tab *Table, rng *rand.Rand, now hlc.Timestamp) (out []any) {
	txn, s, seq := testTxn(1+rng.IntN(3)), kv.LockStrength(1+rng.IntN(4)), uint32(rng.IntN(5))
	from, n, step, op := rng.IntN(300), 1+rng.IntN(120), 1+rng.IntN(3), rng.IntN(24)
	span := keys.Span{Start: rowKey(from), End: rowKey(from + n)}
	if rng.IntN(4) == 0 {
		span.End, n = nil, 1
	}
	note := func(results ...any) { out = append(out, results...) }
	for i := from; i < from+n; i += step {
		key, read := rowKey(i), Read{TS: now, Bare: i%2 == 0, Deleted: i%3 == 0, Until: hlc.Max}
		switch op {
		case 0, 1:
			note(tab.Acquire(nil, key, txn, s, seq+uint32(i%2), kv.WaitError))
		case 2, 3:
			note(tab.AcquireNoWrite(nil, key, txn, s, seq, kv.WaitError))
		case 4, 5:
			note(tab.AcquireRead(nil, key, txn, s, seq, kv.WaitError, read))
		case 6:
			tab.SetReadTS(txn.ID, key, read)
		case 7, 8:
			note(tab.Check(key, txn, s-1))
		case 9:
			note(tab.Verify(key, txn, s, now-hlc.Timestamp(i%50), seq))
		case 10:
			note(tab.WatchWriters(nil, key, txn, kv.WaitError))
			note(tab.ConflictingHolder(key, txn.ID, s))
		case 11:
			tab.Supersede(txn.ID, version(key, s))
		case 12:
			tab.ReleaseKey(txn.ID, key)
		}
	}
	switch op {
	case 13:
		tab.AddDiscovered(span.Start, txn)
	case 14:
		tab.Keep(rowKey(1000+from), txn, kv.LockShare)
	case 15, 16:
		tab.ReleaseSpan(txn.ID, span, seq)
	case 17:
		tab.ReleaseCommitted(txn, now)
	case 18:
		tab.ReleaseResolved(txn, span, now)
	case 19:
		tab.ReleaseUnwritten(txn.ID, span, now)
	case 20:
		tab.ReleaseGone(txn.ID, now)
	case 21:
		locks := tab.Export(span)
		tab.DropSpan(span, nil)
		tab.Import(locks, now)
	}
	held := map[string]int{}
	tab.EachHeld(txn.ID, span, func(key keys.Key) { held[string(key)]++ })
	return append(out, held, tab.Export(everything), tab.Memory(), tab.graph.Locks(), tab.OldestHolder(), tab.OldestSerializable(span))
}

// TestSpansAreRowLocks makes the same calls with and without locks on spans. No result may differ.
func TestSpansAreRowLocks(t *testing.T) {
	spans := 0
	for seed := range uint64(40) {
		with := New(NewGraph(GraphConfig{SpanAfter: 1 + int(seed%3), MaxLocks: 200}))
		without := New(NewGraph(GraphConfig{SpanAfter: math.MaxInt, MaxLocks: 200}))
		a, b := rand.New(rand.NewPCG(seed, 1)), rand.New(rand.NewPCG(seed, 1))
		for now := hlc.Timestamp(100); now < 250; now++ {
			require.Equal(t, randomCalls(without, a, now), randomCalls(with, b, now), "seed %d, time %d", seed, now)
			check(t, with)
			spans += len(with.mu.spans)
		}
	}
	require.Greater(t, spans, 1000)
}

// TestSpanEntries counts the entries for the rows of a large statement. The rows in between stay free, and a waiter costs one entry.
func TestSpanEntries(t *testing.T) {
	const spans = 50
	tab, large := New(NewGraph(GraphConfig{})), testTxn(1)
	for i := range defaultSpanAfter + spans*spanRowsMax {
		mustHold(t, tab, 1, string(rowKey(2*i)), kv.LockUpdate)
		tab.SetReadTS(large.ID, rowKey(2*i), Read{TS: 5, Until: hlc.Max})
		require.True(t, tab.Check(rowKey(2*i), large, kv.LockUpdate).ReadKnown)
	}
	mustHold(t, tab, 2, string(rowKey(5001)), kv.LockUpdate)
	w := mustQueue(t, tab, 2, string(rowKey(5000)), kv.LockUpdate)
	require.Equal(t, []int{spans, defaultSpanAfter + 2}, []int{len(tab.mu.spans), len(tab.mu.keys)})
	tab.ReleaseCommitted(large, 6)
	require.NoError(t, w.Wait(t.Context(), WaitOptions{}))
	require.Equal(t, []int{0, 2}, []int{len(tab.mu.spans), tab.Len()})

	key := rowKey(1)
	require.Zero(t, testing.AllocsPerRun(100, func() {
		_, _ = tab.Acquire(nil, key, large, kv.LockUpdate, 1, kv.WaitError)
		tab.EachHeld(large.ID, everything, func(keys.Key) {})
		tab.ReleaseCommitted(large, 7)
	}), "a single lock")
}
