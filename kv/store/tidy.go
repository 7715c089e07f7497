package store

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
)

const (
	// tidyDelay is how long a range waits after the end of a large transaction, before it cleans up the provisional versions that the
	// transaction has written. A client often retries right after a rollback, and the cleanup should not slow that retry down. The delay
	// also lets one pass clean up after several transactions.
	tidyDelay = 10 * time.Second
	// untidyMax limits the backlog of finished large transactions whose provisional versions await cleanup. Once a range has this many, it
	// begins the cleanup at once, without waiting for tidyDelay.
	untidyMax = 64
)

// processTidy cleans up one batch of the provisional versions that finished large transactions have left in a range. It removes the
// rolled-back versions, and rewrites the others as ordinary versions (mvcc.Tidy). It then queues the range again for the next batch.
func (qs *queues) processTidy(ctx context.Context, id keys.RangeID, h *handle) (time.Duration, error) {
	if !h.holdsLease() || h.r.Frozen() {
		return 0, nil
	}
	untidy := h.r.Spills().Untidy()
	if len(untidy.All()) == 0 {
		return 0, nil
	}
	began, due := time.Now(), h.r.Clock().Peek().Add(-tidyDelay)
	if len(untidy.All()) < untidyMax && !slices.ContainsFunc(untidy.All(), func(t *mvcc.Spill) bool { return t.Txn.WriteTS < due }) {
		return tidyDelay, nil
	}
	span, err := mvcc.NextToTidy(h.r.Engine(), untidy)
	if err == nil {
		err = h.r.Send(ctx, &kv.Batch{RangeID: id, Ops: []kv.Op{{Kind: kv.OpTidy, Key: span.Start, EndKey: span.End}}})
	}
	if err != nil {
		return 0, fmt.Errorf("tidy spilled versions: %w", err)
	}
	qs.tidy.add(id)
	return 0, kv.Sleep(ctx, time.Since(began)) // the work takes at most half of a processor
}
