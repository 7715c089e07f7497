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
	// tidyDelay is the time from the end of a transaction until its spilled versions are tidied. The statements that follow a rollback,
	// often a second attempt, should not compete with the work. Several transactions can also share one pass.
	tidyDelay = 10 * time.Second
	// untidyMax is the number of transactions from which a range is tidied without this delay.
	untidyMax = 64
)

// processTidy tidies one portion of the spilled versions in a range (mvcc.Tidy).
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
		err = h.r.Send(ctx, &kv.Batch{Header: kv.Header{RangeID: id}, Ops: []kv.Op{{Kind: kv.OpTidy, Key: span.Start, EndKey: span.End}}})
	}
	if err != nil {
		return 0, fmt.Errorf("tidy spilled versions: %w", err)
	}
	qs.tidy.add(id)
	return 0, kv.Sleep(ctx, time.Since(began)) // the work takes at most half of a processor
}
