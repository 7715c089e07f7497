package mvcc

import (
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// checkChanges applies the result of a scan with Changes to the model's rows at an earlier timestamp. This must give the rows of a
// plain scan.
func checkChanges(t *testing.T, rng *rand.Rand, e *storage.Engine, m *model, txn *kv.TxnMeta, now, threshold hlc.Timestamp, nKeys int) {
	ts := max(threshold, now-hlc.Timestamp(rng.IntN(100)))
	o := ScanOptions{
		TS: ts, UncertaintyLimit: ts + hlc.Timestamp(rng.IntN(2)*rng.IntN(30)), Txn: txn,
		Since: max(threshold, ts-min(ts, hlc.Timestamp(rng.IntN(200)))), Changes: true, MaxBytes: int64(rng.IntN(100)),
	}
	start, end := tkey(rng.IntN(nKeys/2)), tkey(nKeys/2+rng.IntN(nKeys/2))
	byKey := func(rows []modelRow) map[string]modelRow {
		all := map[string]modelRow{}
		for _, r := range rows {
			all[r.key] = r
		}
		return all
	}
	old, _ := m.rows(start, end, &ReadOptions{TS: o.Since, Inconsistent: true})
	want, fails := m.rows(start, end, &o.ReadOptions)
	covered := slices.ContainsFunc(m.covers, func(c modelCover) bool {
		return c.start < end && start < c.end && o.Since < c.ts && c.ts <= o.horizon()
	})

	c := m.cursor(e, false)
	defer func() { require.NoError(t, c.Close()) }()
	got := byKey(old)
	for from := keys.Key(start); from != nil; {
		var rows kv.Rows
		resume, err := c.Scan(from, keys.Key(end), &o, &rows)
		if _, tooOld := errors.AsType[*kv.BeforeGCError](err); err != nil {
			require.True(t, tooOld && covered || !tooOld && fails, "%v", err)
			return
		}
		for pos := 0; pos < len(rows.Buf); {
			key, change, ts, next, _ := rows.Next(pos)
			require.True(t, ts == 0 || ts > o.Since)
			if value, flags, _ := kv.SplitHistory(change); flags == kv.HistoryDeleted {
				delete(got, string(key))
			} else {
				got[string(key)] = modelRow{string(key), string(value), ts}
			}
			pos = next
		}
		from = slices.Clone(resume)
	}
	require.False(t, fails || covered)
	require.Equal(t, byKey(want), got)
}
