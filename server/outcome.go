package server

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/txn"
)

// callTxnOutcome asks a gateway for the outcome of one of its transactions: kv.TxnID -> sql.TxnOutcome.
const callTxnOutcome = "txn.outcome"

// outcomeRangesMax is the maximum number of ranges that are asked about one transaction. In a larger cluster, only the gateway
// can answer.
const outcomeRangesMax = 2000

func (c *cluster) localOutcome(_ context.Context, id kv.TxnID) (out sql.TxnOutcome, err error) {
	if c.stage.Load() < stageSQL {
		return out, peer.ErrStarting
	}
	out.Outcome, out.TS = c.db.LocalOutcome(id)
	return out, nil
}

// TxnOutcome implements sql.Cluster. It first asks the gateway, which remembers its transactions for some time. If the gateway
// does not know the transaction, its coordinator has ended, and the ranges decide. If the gateway does not answer, the
// coordinator may still be alive. Then the ranges are only asked whether the transaction has committed.
func (c *cluster) TxnOutcome(ctx context.Context, h txn.Handle) (sql.TxnOutcome, error) {
	var out sql.TxnOutcome
	var err error
	if h.Gateway == c.identity.Node {
		out, err = c.localOutcome(ctx, h.ID)
	} else {
		out, err = peer.CallWithin[sql.TxnOutcome](ctx, gatewayTimeout, c.dialer.Call, h.Gateway, callTxnOutcome, h.ID)
	}
	if err == nil && out.Outcome != txn.Forgotten {
		return out, nil
	}
	if ctx.Err() != nil {
		return out, ctx.Err()
	}
	var ranges []keys.Key
	walk := c.store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
		start := d.Start
		if len(start) == 0 || string(start) < string(keys.SystemMin) {
			start = keys.SystemMin
		}
		ranges = append(ranges, start)
		return len(ranges) <= outcomeRangesMax
	})
	if walk != nil {
		return out, walk
	}
	if len(ranges) > outcomeRangesMax {
		return out, nil
	}
	out.Outcome, out.TS, err = c.db.RangesOutcome(ctx, h, ranges, err == nil)
	return out, err
}

// callNumberedTxn asks a gateway for its transaction with a number: txn.Number -> *txn.Handle.
const callNumberedTxn = "txn.numbered"

// NumberedTxn implements sql.Cluster.
func (c *cluster) NumberedTxn(ctx context.Context, number txn.Number) (found *txn.Handle) {
	askOthers(ctx, c, callNumberedTxn, number, func(h *txn.Handle) { found = cmp.Or(found, h) })
	return found
}

// callRunningAt asks a gateway for its running transactions: hlc.Timestamp -> []txn.Number.
const callRunningAt = "txn.running"

// RunningAt implements sql.Cluster. The catalog leases say which nodes could commit after ts. Heartbeats do not,
// because those of a new node arrive late.
func (c *cluster) RunningAt(ctx context.Context, ts hlc.Timestamp) ([]txn.Number, error) {
	own, err := c.db.RunningAt(ts)
	if err != nil || c.catalog.Alone() {
		return own, err
	}
	others, err := c.catalog.OthersLeasedAfter(ctx, ts)
	if err != nil {
		return nil, err
	}
	others = c.peers.AddLive(others)
	lists := make([][]txn.Number, len(others))
	g, ctx := errgroup.WithContext(ctx)
	for i, to := range others {
		g.Go(func() (err error) {
			if lists[i], err = peer.CallWithin[[]txn.Number](ctx, peer.Timeout, c.dialer.Call, to, callRunningAt, ts); err != nil {
				return fmt.Errorf("node %d: %w", to, err)
			}
			return nil
		})
	}
	err = g.Wait()
	return append(own, slices.Concat(lists...)...), err
}
