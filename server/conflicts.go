package server

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// These calls are about conflicts between transactions. Each comment has the form: type of the request -> type of the reply.
const (
	callTxnDescribe = "txn.describe"  // kv.TxnID -> *sql.TxnInfo
	callCommitter   = "txn.committer" // hlc.Timestamp -> []sql.TxnInfo with at most one element
	callConflicts   = "txn.conflicts" // -> []sql.ConflictInfo of the node's clients
	callWaits       = "lock.waits"    // -> []sql.WaitInfo of the node
)

func (g *gateway) registerConflictCalls() {
	calls := g.cluster.net.service
	handle(calls, callTxnDescribe, serving(func(_ context.Context, id kv.TxnID) (*observe.TxnInfo, error) { return g.sql.DescribeTxn(id), nil }))
	handle(calls, callTxnOutcome, g.localOutcome)
	handle(calls, callNumberedTxn, serving(func(_ context.Context, number txn.Number) (*txn.Handle, error) { return g.db.Numbered(number), nil }))
	handle(calls, callRunningAt, serving(func(_ context.Context, ts hlc.Timestamp) ([]txn.Number, error) { return g.db.RunningAt(ts) }))
	handle(calls, callCommitter, serving(func(_ context.Context, ts hlc.Timestamp) ([]observe.TxnInfo, error) {
		if info := g.sql.Observer().Committer(ts); info != nil {
			return []observe.TxnInfo{*info}, nil
		}
		return nil, nil
	}))
	handle(calls, callConflicts, serving(func(context.Context, none) ([]observe.ConflictInfo, error) {
		return g.sql.Observer().Conflicts(), nil
	}))
}

// DescribeTxn implements host.Cluster.
func (g *gateway) DescribeTxn(ctx context.Context, node keys.NodeID, id kv.TxnID) (*observe.TxnInfo, error) {
	return peer.Call[*observe.TxnInfo](ctx, g.cluster.dialer.Call, node, callTxnDescribe, id)
}

// txnInfo describes a transaction of any gateway. The result is empty if the gateway does not know it or does not answer.
func (g *gateway) txnInfo(ctx context.Context, gateway keys.NodeID, id kv.TxnID) observe.TxnInfo {
	var info *observe.TxnInfo
	if gateway == g.cluster.identity.Node {
		info = g.sql.DescribeTxn(id)
	} else if remote, err := g.DescribeTxn(ctx, gateway, id); err == nil {
		info = remote
	}
	return *cmp.Or(info, new(observe.TxnInfo))
}

// Committer implements host.Cluster.
func (g *gateway) Committer(ctx context.Context, ts hlc.Timestamp) (*observe.TxnInfo, error) {
	list := fromAll(ctx, g.cluster, []observe.TxnInfo(nil), callCommitter, ts)
	if len(list) != 1 {
		return nil, nil // no node remembers it, or several transactions have committed at ts
	}
	return &list[0], nil
}

// Conflicts returns the last conflicts of all nodes that answer, oldest first.
func (g *gateway) Conflicts(ctx context.Context) ([]observe.ConflictInfo, error) {
	list := fromAll(ctx, g.cluster, g.sql.Observer().Conflicts(), callConflicts, none{})
	slices.SortStableFunc(list, func(a, b observe.ConflictInfo) int { return a.At.Compare(b.At) })
	return list, nil
}

// waits returns the transactions that wait for locks on this node.
func (c *cluster) waits() []observe.WaitInfo {
	ref := func(t *kv.TxnMeta) observe.TxnRef { return observe.TxnRef{ID: t.ID, Gateway: t.GatewayNode} }
	var out []observe.WaitInfo
	for _, w := range c.graph.Blocked() {
		info := observe.WaitInfo{Node: c.identity.Node, Key: w.Key, Strength: w.Strength, Since: w.Since, Waiter: ref(&w.Waiter)}
		for i := range w.Blockers {
			info.Blockers = append(info.Blockers, observe.BlockerRef{
				TxnRef: ref(&w.Blockers[i].Txn), Strength: w.Blockers[i].Strength, Waiting: w.Blockers[i].Waiting})
		}
		out = append(out, info)
	}
	return out
}

// Waits implements host.Cluster. It asks the gateways of the transactions for their sessions.
func (g *gateway) Waits(ctx context.Context) ([]observe.WaitInfo, error) {
	list := fromAll(ctx, g.cluster, g.cluster.waits(), callWaits, none{})
	pids := map[kv.TxnID]uint32{}
	resolve := func(t *observe.TxnRef) {
		pid, known := pids[t.ID]
		if !known {
			pid = g.txnInfo(ctx, t.Gateway, t.ID).PID
			pids[t.ID] = pid
		}
		t.PID = pid
	}
	for i := range list {
		resolve(&list[i].Waiter)
		for j := range list[i].Blockers {
			resolve(&list[i].Blockers[j].TxnRef)
		}
	}
	return list, nil
}

// conflictsView returns spanlite_conflicts.
func (g *gateway) conflictsView() *catalog.Virtual {
	v := view(conflictsViewID, "spanlite_conflicts",
		column("at", types.TimestampTZ), column("node", types.Int8), column("sqlstate", types.Text), column("reason", types.Text),
		column("table_name", types.Text), column("index_name", types.Text), column("key", types.Text),
		column("pid", types.Int8), column("application_name", types.Text), column("query", types.Text),
		column("other_node", types.Int8), column("other_pid", types.Int8), column("other_application_name", types.Text),
		column("other_query", types.Text), column("other_age_ms", types.Int8))
	v.Readers = catalog.RoleRoot // it shows any key that users contend for
	return listView(v, g.Conflicts, func(k *observe.ConflictInfo) types.Row {
		row := types.Row{
			timeDatum(k.At), types.NewInt(int64(k.Node)), types.NewString(string(k.Code)),
			types.NewString(k.Reason), textOrNull(k.Table), textOrNull(k.Index), textOrNull(k.Key),
			types.NewInt(int64(k.PID)), textOrNull(k.Application), textOrNull(k.Query),
			types.Null, types.Null, types.Null, types.Null, types.Null,
		}
		if o := k.Other; o != nil {
			row[10], row[11], row[12], row[13] = intOrNull(int64(o.Node)), intOrNull(int64(o.PID)), textOrNull(o.Application), textOrNull(o.Query)
			row[14] = types.NewInt(int64(k.OtherAge / time.Millisecond))
		}
		return row
	})
}
