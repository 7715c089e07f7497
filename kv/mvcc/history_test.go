package mvcc

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/changes"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// historySender serves the requests of package changes from an engine, with small pages. The intents of committed count as versions.
type historySender struct {
	m         *model
	e         *storage.Engine
	maxBytes  int64
	committed *kv.TxnMeta
}

func (s historySender) Send(_ context.Context, b *kv.Batch) error {
	c, o := s.m.cursor(s.e, false), &b.Ops[0]
	c.Committed = func(i *Intent) *kv.TxnMeta {
		if i.Txn.ID == s.committed.ID {
			return s.committed
		}
		return nil
	}
	resume, err := c.History(o.Key, o.EndKey, &HistoryOptions{
		After: o.RefreshFrom, UpTo: b.ReadTS, MaxBytes: s.maxBytes, MayCommit: func(*Intent) bool { return false },
	}, o.Rows)
	o.Resume = slices.Clone(resume)
	return cmp.Or(err, c.Close())
}

// checkHistory compares the changes in a random span and interval with the model. One of the transactions has committed.
func checkHistory(t *testing.T, rng *rand.Rand, e *storage.Engine, m *model, txn kv.TxnMeta, now, threshold hlc.Timestamp, nKeys int) {
	txn.WriteTS = now
	after := max(threshold, now-min(now, hlc.Timestamp(rng.IntN(400))))
	upTo := now - min(now, hlc.Timestamp(rng.IntN(3)*rng.IntN(50)))
	start, end := tkey(rng.IntN(nKeys/2)), tkey(nKeys/2+rng.IntN(nKeys/2))
	within := func(key string, ts hlc.Timestamp) bool { return start <= key && key < end && after < ts && ts <= upTo }

	var want, got []string
	wantCovered, gotCovered := map[string]bool{}, map[string]bool{}
	cover := func(set map[string]bool, from, to string, ts hlc.Timestamp) {
		for i := range nKeys {
			if k := tkey(i); from <= k && k < to {
				require.False(t, set[fmt.Sprint(k, ts)], "the pieces of a range tombstone overlap")
				set[fmt.Sprint(k, ts)] = true
			}
		}
	}
	for _, c := range m.covers {
		if after < c.ts && c.ts <= upTo {
			cover(wantCovered, max(c.start, start), min(c.end, end), c.ts)
		}
	}
	for i := range nKeys {
		key := tkey(i)
		versions := slices.Clone(m.versions[key])
		if i, ok := m.intents[key]; ok && i.txn.ID == txn.ID {
			versions = append(versions, modelVersion{now, i.value, i.deleted})
		}
		for _, v := range versions {
			if within(key, v.ts) {
				previous, found, _ := m.get(key, &ReadOptions{TS: v.ts.Prev(), Inconsistent: true})
				want = append(want, fmt.Sprintf("%q %d %q %t, was %q %t", key, v.ts, v.value, v.deleted, previous.value, found))
			}
		}
	}

	sender := historySender{m, e, int64(rng.IntN(200)), &txn}
	last := ""
	span := keys.Span{Start: keys.Key(start), End: keys.Key(end)}
	require.NoError(t, changes.Read(t.Context(), sender, span, after, upTo, func(c changes.Change) error {
		require.LessOrEqual(t, last, string(c.Key))
		if last = string(c.Key); c.EndKey != nil {
			cover(gotCovered, string(c.Key), string(c.EndKey), c.TS)
		} else {
			got = append(got, fmt.Sprintf("%q %d %q %t, was %q %t", c.Key, c.TS, c.Value, c.Deleted, c.Previous, c.Previous != nil))
		}
		return nil
	}))
	require.Equal(t, want, got)
	require.Equal(t, slices.Sorted(maps.Keys(wantCovered)), slices.Sorted(maps.Keys(gotCovered)))
}
