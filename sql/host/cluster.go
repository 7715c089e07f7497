package host

import (
	"context"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/txn"
)

// Cluster asks the other nodes. The server implements it.
type Cluster interface {
	// DescribeTxn returns information about a transaction from its gateway, or nil if the gateway does not know it.
	DescribeTxn(ctx context.Context, node keys.NodeID, id kv.TxnID) (*observe.TxnInfo, error)
	// TxnOutcome finds out how a transaction has ended.
	TxnOutcome(ctx context.Context, h txn.Handle) (TxnOutcome, error)
	// NumberedTxn returns the transaction of another node that has a number, or nil if no node remembers one.
	NumberedTxn(ctx context.Context, number txn.Number) *txn.Handle
	// RunningAt joins the results of txn.DB.RunningAt of all nodes, including this one. It fails if a node does not answer.
	RunningAt(ctx context.Context, ts hlc.Timestamp) ([]txn.Number, error)
	// Committer returns the transaction that committed at ts, or nil if no node remembers it.
	Committer(ctx context.Context, ts hlc.Timestamp) (*observe.TxnInfo, error)
	// Waits returns the transactions that wait for row locks. They come from all nodes that answer.
	Waits(ctx context.Context) ([]observe.WaitInfo, error)
	// WakeListeners informs the other nodes that notifications have been committed. If this fails, the nodes find them later.
	WakeListeners(ctx context.Context)
	// SubscribeListeners implements notify.Config.Subscribe.
	SubscribeListeners(ctx context.Context) bool
	// Sessions returns the sessions of the other nodes that answer.
	Sessions(ctx context.Context) []observe.Activity
	// AllSessions is like Sessions, but slower. It also asks nodes whose heartbeats have not arrived, such as those that have just joined.
	AllSessions(ctx context.Context) ([]observe.Activity, error)
	// Statistics returns the statistics of the other nodes that answer.
	Statistics(ctx context.Context, req observe.StatisticsRequest) []observe.Statistics
	// Signal sends a request to the given nodes, or else to all others. It prefers the answer of the node that has the session.
	// It also returns the node of the answer, or 0 if none has answered.
	Signal(ctx context.Context, req SignalRequest, nodes ...keys.NodeID) (SignalResult, keys.NodeID)
}

// statistics returns the statistics of all nodes, with this node first.
func (node *Node) statistics(ctx context.Context, req observe.StatisticsRequest) []observe.Statistics {
	return append([]observe.Statistics{node.Observer.Statistics(req)}, node.Cluster.Statistics(ctx, req)...)
}

// TxnOutcome is the known outcome of a transaction.
type TxnOutcome struct {
	Outcome txn.Outcome   `json:"outcome"`
	TS      hlc.Timestamp `json:"ts"` // commit timestamp
}

// Statements returns the statistics of the statements of all nodes that answer, with or without the plans.
func (node *Node) Statements(ctx context.Context, plans bool) []observe.StatementStats {
	at := map[observe.StatementKey]int{}
	var all []observe.StatementStats
	for _, node := range node.statistics(ctx, observe.StatisticsRequest{Statements: true, Plans: plans}) {
		for i := range node.Statements {
			o := &node.Statements[i]
			if k, ok := at[o.StatementKey]; ok {
				all[k].Merge(o)
				continue
			}
			at[o.StatementKey] = len(all)
			all = append(all, *o)
		}
	}
	return all
}

// AllActivities returns the sessions of all nodes that answer.
func (node *Node) AllActivities(ctx context.Context) []observe.Activity {
	return append(node.Local.Activities(), node.Cluster.Sessions(ctx)...)
}

// PreparedNamed returns the catalog row of the prepared transaction with an identifier, or nil if there is none.
func (node *Node) PreparedNamed(ctx context.Context, gid string) (p *catalog.Prepared, err error) {
	err = node.Shared.DB.Run(ctx, txn.Options{Isolation: kv.Serializable, Name: "prepared transactions"}, func(ctx context.Context, t *txn.Txn) error {
		value, ok, err := t.Get(ctx, catalog.PreparedKey(gid), txn.Locking{})
		p = nil
		if err != nil || !ok {
			return err
		}
		p, err = catalog.DecodePrepared(gid, value)
		return err
	})
	return p, err
}

// PreparedTransactions returns the transactions of all databases that are prepared and not decided yet.
func (node *Node) PreparedTransactions(ctx context.Context) ([]*catalog.Prepared, error) {
	rows, err := catalog.PreparedTransactions(ctx, node.Shared.CatalogDB())
	if err != nil {
		return nil, err
	}
	undecided := rows[:0]
	for _, row := range rows {
		rec, err := row.Record(ctx, node.Shared.CatalogDB())
		if err != nil {
			return nil, err
		}
		if rec != nil && rec.Status == kv.TxnPrepared {
			undecided = append(undecided, row)
		}
	}
	return undecided, nil
}
