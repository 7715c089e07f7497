package changes

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// byteRanges has a range for each key of one byte. The range written has a commit after 100 ms.
type byteRanges struct {
	written  byte
	requests atomic.Int64
}

func (r *byteRanges) Send(ctx context.Context, b *kv.Batch) error {
	o := &b.Ops[0]
	if end := o.Key[0] + 1; o.EndKey[0] > end {
		return &kv.CrossRangeError{Within: &kv.RangeDescriptor{Start: o.Key, End: keys.Key{end}}}
	}
	r.requests.Add(1)
	if o.Key[0] != r.written {
		return kv.Sleep(ctx, time.Hour)
	}
	o.TS = 7
	return kv.Sleep(ctx, 100*time.Millisecond)
}

func TestAwait(t *testing.T) {
	for _, test := range []struct {
		end, written byte
		ts           hlc.Timestamp
		took         time.Duration
		requests     int64
	}{
		{end: 2, written: 1, ts: 7, took: 100 * time.Millisecond, requests: 1},
		{end: 41, written: 40, ts: 7, took: 100 * time.Millisecond, requests: 40},
		{end: 41, written: 41, took: time.Minute, requests: 40},
		{end: 250, written: 200, took: partialWait, requests: watchesMax},
	} {
		synctest.Test(t, func(t *testing.T) {
			r, began := &byteRanges{written: test.written}, time.Now()
			ts, _, err := Await(t.Context(), r, []keys.Span{{Start: keys.Key{1}, End: keys.Key{test.end}}}, 1, time.Minute)
			require.NoError(t, err)
			require.Equal(t, test.ts, ts)
			require.Equal(t, test.took, time.Since(began))
			require.Equal(t, test.requests, r.requests.Load())
		})
	}
}
