package mvcc

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// checkScanKeys reads random keys page by page. Each must have the model's result, and only these keys may cause an error.
func checkScanKeys(t *testing.T, rng *rand.Rand, e *storage.Engine, m *model, txn *kv.TxnMeta, now, threshold hlc.Timestamp, nKeys int) {
	ts := max(threshold, now-hlc.Timestamp(rng.IntN(100)))
	o := ScanOptions{
		TS: ts, UncertaintyLimit: ts + hlc.Timestamp(rng.IntN(2)*rng.IntN(30)), Txn: txn,
		MaxBytes: int64(rng.IntN(100)),
	}
	var ks []keys.Key
	var want, got []modelRow
	var wantErr error
	for i := range nKeys {
		if rng.IntN(4) > 0 {
			continue
		}
		ks = append(ks, keys.Key(tkey(i)))
		row, found, err := m.get(tkey(i), &o.ReadOptions)
		if wantErr == nil {
			wantErr = err
		}
		if found {
			want = append(want, row)
		}
	}
	c := m.cursor(e, rng.IntN(3) > 0)
	defer func() { require.NoError(t, c.Close()) }()
	for len(ks) > 0 {
		var rows kv.Rows
		resume, err := c.ScanKeys(ks, &o, &rows)
		if err != nil {
			require.IsType(t, wantErr, err)
			return
		}
		for key, value, ts, next, ok := rows.Next(0); ok; key, value, ts, next, ok = rows.Next(next) {
			got = append(got, modelRow{string(key), string(value), ts})
		}
		ks = slices.DeleteFunc(ks, func(key keys.Key) bool { return resume == nil || string(key) < string(resume) })
	}
	require.NoError(t, wantErr)
	require.Equal(t, want, got)
}
