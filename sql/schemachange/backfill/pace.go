package backfill

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// crowdedBytes is the size of a write beside small transactions. It is just enough for a sorted table (storage.Options.BulkBytes).
const crowdedBytes = writeBytes / 3

// pacer sends the portions of a Writer, and yields to small transactions. Until a leaseholder reports that there are none, it sends one
// small write at a time. It is safe for concurrent use.
type pacer struct {
	// began is the time from which small transactions count.
	began hlc.Timestamp
	// alone is true if the last answer had no kv.Crowded.
	alone atomic.Bool
	// turn is held during a small write and its pause. Both end with the context, which all callers share.
	turn chan struct{}
}

// send writes pairs that are in key order.
func (p *pacer) send(ctx context.Context, to kv.Sender, pairs []byte) (err error) {
	p.turn <- struct{}{}
	for len(pairs) > 0 && !p.alone.Load() && err == nil {
		n, start := smallWrite(pairs), time.Now()
		if err, pairs = p.write(ctx, to, pairs[:n]), pairs[n:]; err == nil && !p.alone.Load() {
			err = kv.Sleep(ctx, time.Since(start)/2) // the log and the disk are free for a third of the time
		}
	}
	<-p.turn
	if len(pairs) == 0 || err != nil {
		return err
	}
	return p.write(ctx, to, pairs)
}

// smallWrite returns the size of the first pairs that have crowdedBytes. They include a rest of less than half as much.
func smallWrite(pairs []byte) (n int) {
	if len(pairs) < crowdedBytes*3/2 {
		return len(pairs)
	}
	for rows := (kv.Rows{Buf: pairs}); n < crowdedBytes; {
		_, _, _, n, _ = rows.Next(n)
	}
	return n
}

func (p *pacer) write(ctx context.Context, to kv.Sender, pairs []byte) error {
	b := &kv.Batch{Ops: []kv.Op{putRows(pairs)}}
	b.Ops[0].RefreshFrom = p.began
	err := to.Send(ctx, b)
	p.alone.Store(err == nil && b.Ops[0].Result&kv.Crowded == 0)
	return err
}
