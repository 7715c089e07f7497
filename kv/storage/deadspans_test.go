package storage

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/spanlitetest/suite/soak"
)

// deadState is what an iterator sees: the newest version of each key, and the newest range tombstone.
type deadState struct {
	live  map[int]bool
	ts    map[int]hlc.Timestamp
	cover map[int]hlc.Timestamp
}

func deadKey(i int) keys.Key { return keys.Key(fmt.Sprintf("\x10%02d", i)) }

// TestDeadSpans makes random changes, and lets scans with old and new iterators report deleted keys. After each step, no known
// span may have a live key, or a version that is newer than the span says.
func TestDeadSpans(t *testing.T) {
	const n = 40
	found := 0
	soak.Rounds(t, 20, func(t *testing.T, seed uint64) {
		rng := rand.New(rand.NewPCG(seed, 0))
		e := open(t, vfs.NewMem())
		type scan struct {
			view DeadView
			it   *pebble.Iterator
		}
		var scans []scan
		now := hlc.Timestamp(0)
		for range 400 {
			now++
			a, b := rng.IntN(n), rng.IntN(n)
			a, b = min(a, b), max(a, b)+1
			switch op := rng.IntN(20); {
			case op == 0:
				commit(t, e, func(w *Batch) { w.PutVersion(deadKey(a), now, 1, nil) })
			case op < 3:
				commit(t, e, func(w *Batch) {
					for i := a; i < b; i++ {
						w.PutVersion(deadKey(i), now, 0, nil)
					}
				})
			case op == 3 && seed%2 == 0:
				commit(t, e, func(w *Batch) { w.PutRangeTombstone(deadKey(a), deadKey(b), now) })
			case op == 4:
				commit(t, e, func(w *Batch) { w.ClearSpan(keys.Span{Start: deadKey(a), End: deadKey(b)}) })
			case op < 10 && len(scans) < 4:
				view := e.DeadView()
				it, err := e.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsAndRanges})
				require.NoError(t, err)
				scans = append(scans, scan{view, it})
			case len(scans) > 0:
				s := scans[rng.IntN(len(scans))]
				state := readDead(t, s.it)
				for i := rng.IntN(n); i < n; i++ {
					from, ts := i, hlc.Timestamp(0)
					for ; i < n && !state.live[i]; i++ {
						ts = max(ts, state.ts[i], state.cover[i])
					}
					if i > from {
						s.view.Add(keys.Span{Start: deadKey(from), End: deadKey(i)}, ts)
					}
				}
				if rng.IntN(2) == 0 {
					require.NoError(t, scans[0].it.Close())
					scans = scans[1:]
				}
			}
			it, err := e.NewIter(&pebble.IterOptions{KeyTypes: pebble.IterKeyTypePointsAndRanges})
			require.NoError(t, err)
			state := readDead(t, it)
			require.NoError(t, it.Close())
			view := e.DeadView()
			for i := range n {
				span, ts, ok := view.Find(deadKey(i), hlc.Max)
				if !ok {
					continue
				}
				found++
				require.True(t, span.Contains(deadKey(i)))
				for k := range n {
					if span.Contains(deadKey(k)) && (state.live[k] || max(state.ts[k], state.cover[k]) > ts) {
						t.Fatalf("seed %d, time %d: key %d is live (%v), or newer than its span", seed, now, k, state.live[k])
					}
				}
				if ts > 0 {
					_, older, ok := view.Find(deadKey(i), ts-1)
					require.True(t, !ok || older < ts, "a read must not skip newer versions")
				}
			}
			require.LessOrEqual(t, len(e.dead.load()), deadSpansMax)
		}
		for _, s := range scans {
			require.NoError(t, s.it.Close())
		}
	})
	require.Greater(t, found, 1000)
}

func readDead(t *testing.T, it *pebble.Iterator) deadState {
	s := deadState{live: map[int]bool{}, ts: map[int]hlc.Timestamp{}, cover: map[int]hlc.Timestamp{}}
	for valid := it.First(); valid; valid = it.NextPrefix() {
		point, ranged := it.HasPointAndRange()
		if ranged {
			from, to := it.RangeBounds()
			for i, k := range encodedDeadKeys() {
				if bytes.Compare(from, k) <= 0 && bytes.Compare(k, to) < 0 {
					ts, err := DecodeSuffix(it.RangeKeys()[0].Suffix)
					require.NoError(t, err)
					s.cover[i] = ts
				}
			}
		}
		if !point {
			continue
		}
		key, ts, versioned, err := DecodeKey(it.Key())
		require.NoError(t, err)
		var i int
		if _, err := fmt.Sscanf(string(key), "\x10%d", &i); err != nil || !versioned {
			continue // the format record
		}
		s.ts[i], s.live[i] = ts, it.Value()[0] == 1 && ts > s.cover[i]
	}
	require.NoError(t, it.Error())
	return s
}

var encodedDeadKeys = sync.OnceValue(func() (list [][]byte) {
	for i := range 100 {
		list = append(list, AppendKey(nil, deadKey(i)))
	}
	return list
})
