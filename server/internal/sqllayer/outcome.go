package sqllayer

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/host"
	"github.com/spanlite/spanlite/txn"
)

// callTxnOutcome asks a gateway for the outcome of one of its transactions: kv.TxnID -> host.TxnOutcome.
const callTxnOutcome = "txn.outcome"

// outcomeRangesMax limits the cost of finding out whether a transaction has committed. If the transaction's gateway does not remember it,
// TxnOutcome must ask every range of the cluster. It skips this search if the cluster has more ranges than outcomeRangesMax.
const outcomeRangesMax = 2000

func (l *Layer) localOutcome(_ context.Context, id kv.TxnID) (out host.TxnOutcome, err error) {
	out.Outcome, out.TS = l.DB.LocalOutcome(id)
	return out, nil
}

// TxnOutcome finds out whether a transaction has committed. It implements host.Cluster.
//
// TxnOutcome first asks the transaction's gateway: the node that coordinates the transaction, and remembers the outcome for some time. If
// that yields no outcome, TxnOutcome asks all ranges. If no range has seen a commit, there are two cases:
//   - If the gateway has answered, the transaction is no longer running, so the state in the ranges is final.
//   - If the gateway has not answered, the transaction may still commit later, so the outcome stays open.
func (l *Layer) TxnOutcome(ctx context.Context, h txn.Handle) (host.TxnOutcome, error) {
	if site := l.Standby.Site(); site.ReadOnly || h.StartTS < site.Since {
		// Report the outcome as unknown, because the transaction may have run in the other cluster of a primary-standby pair. This is
		// possible if this cluster is read-only, or was still the standby when the transaction began. A search here would prove nothing,
		// because the commit may never have been copied to this cluster.
		return host.TxnOutcome{Outcome: txn.Forgotten}, nil
	}
	var out host.TxnOutcome
	var err error
	if h.Gateway == l.Cluster.Identity.Node {
		out, err = l.localOutcome(ctx, h.ID)
	} else {
		out, err = peer.CallWithin[host.TxnOutcome](ctx, gatewayTimeout, l.Cluster.Dialer.CallUnfit, h.Gateway, callTxnOutcome, h.ID)
	}
	if err == nil && out.Outcome != txn.Forgotten {
		return out, nil
	}
	if ctx.Err() != nil {
		return out, ctx.Err()
	}
	var ranges []keys.Key
	walk := l.Cluster.Store.Directory(ctx, func(d *kv.RangeDescriptor) bool {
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
	out.Outcome, out.TS, err = l.DB.RangesOutcome(ctx, h, ranges, err == nil)
	return out, err
}

// callNumberedTxn is the RPC that looks up a transaction by its number, the numeric transaction ID that clients see. The receiver searches
// the transactions that it coordinates. The request is a txn.Number, and the reply a *txn.Handle.
const callNumberedTxn = "txn.numbered"

// NumberedTxn implements host.Cluster.
func (l *Layer) NumberedTxn(ctx context.Context, number txn.Number) (found *txn.Handle) {
	peer.AskLive(ctx, l.Cluster.SessionPeers, callNumberedTxn, number, func(h *txn.Handle) { found = cmp.Or(found, h) })
	return found
}

// callRunningAt is the RPC that asks a node which of its transactions were running at a timestamp. The request is an hlc.Timestamp, and the
// reply lists their numeric IDs ([]txn.Number).
const callRunningAt = "txn.running"

// RunningAt returns the transactions of all nodes that were running at ts. It implements host.Cluster.
//
// It must ask every node that could commit after ts. A node needs a lease on the catalog to commit, so RunningAt finds these nodes in the
// list of such leases. Heartbeats alone are not enough, because a new node can commit before its first heartbeat arrives here.
func (l *Layer) RunningAt(ctx context.Context, ts hlc.Timestamp) ([]txn.Number, error) {
	own, err := l.DB.RunningAt(ts)
	if err != nil || l.Catalog.Alone() {
		return own, err
	}
	others, err := l.Catalog.OthersLeasedAfter(ctx, ts)
	if err != nil {
		return nil, err
	}
	others = l.Cluster.Peers.AddLive(others)
	lists := make([][]txn.Number, len(others))
	group, ctx := errgroup.WithContext(ctx)
	for i, to := range others {
		group.Go(func() (err error) {
			if lists[i], err = peer.CallWithin[[]txn.Number](ctx, peer.Timeout, l.Cluster.Dialer.CallUnfit, to, callRunningAt, ts); err != nil {
				return fmt.Errorf("node %d: %w", to, err)
			}
			return nil
		})
	}
	err = group.Wait()
	return append(own, slices.Concat(lists...)...), err
}
