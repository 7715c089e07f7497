package sql

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/txn"
)

// Cluster provides information about the cluster. The server implements it.
type Cluster interface {
	// Nodes returns all nodes, ordered by ID, as this node sees them.
	Nodes(ctx context.Context) ([]NodeInfo, error)
	// Ranges returns all ranges in key order. The leaseholders provide the statistics. Ranges whose leaseholder does not answer
	// have none.
	Ranges(ctx context.Context) ([]RangeInfo, error)
	// DescribeTxn returns information about a transaction from its gateway, or nil if the gateway does not know it.
	DescribeTxn(ctx context.Context, node keys.NodeID, id kv.TxnID) (*TxnInfo, error)
	// TxnOutcome finds out how a transaction has ended.
	TxnOutcome(ctx context.Context, h txn.Handle) (TxnOutcome, error)
	// NumberedTxn returns the transaction of another node that has a number, or nil if no node remembers one.
	NumberedTxn(ctx context.Context, number int64) *txn.Handle
	// Committer returns the transaction that committed at ts, or nil if no node remembers it.
	Committer(ctx context.Context, ts hlc.Timestamp) (*TxnInfo, error)
	// Conflicts returns the last conflicts, oldest first. They come from all nodes that answer.
	Conflicts(ctx context.Context) ([]ConflictInfo, error)
	// Waits returns the transactions that wait for row locks. They come from all nodes that answer.
	Waits(ctx context.Context) ([]WaitInfo, error)
	// WakeListeners informs the other nodes that notifications have been committed. If this fails, the nodes find them later.
	WakeListeners(ctx context.Context)
	// Sessions returns the sessions of the other nodes that answer.
	Sessions(ctx context.Context) []Activity
	// AllSessions is like Sessions, but slower. It also asks nodes whose heartbeats have not arrived, such as those that have just joined.
	AllSessions(ctx context.Context) ([]Activity, error)
	// Statistics returns the statistics of the other nodes that answer.
	Statistics(ctx context.Context, req StatisticsRequest) []Statistics
	// Signal sends a request to the other nodes. It returns the answer of the node that has the session.
	Signal(ctx context.Context, req SignalRequest) SignalResult
}

// StatisticsRequest selects the statistics to return.
type StatisticsRequest struct {
	Usage      bool `json:"usage"`
	Statements bool `json:"statements"`
	// Plans adds the sample plans to the statements.
	Plans bool `json:"plans,omitempty"`
	// Forget selects statements whose statistics are removed (pg_stat_statements_reset). It may be nil.
	Forget *StatementKey `json:"forget,omitempty"`
}

// Statistics are the statistics of one node.
type Statistics struct {
	Usage      *stats.Usage     `json:"usage,omitempty"`
	Statements []StatementStats `json:"statements,omitempty"`
	// Evictions counts how often statements were removed to make room. Since is the time at which the count began.
	Evictions int64     `json:"evictions,omitempty"`
	Since     time.Time `json:"since,omitzero"`
}

// Statistics returns the statistics of this node.
func (srv *Server) Statistics(req StatisticsRequest) (out Statistics) {
	if req.Forget != nil {
		srv.statements.forget(*req.Forget)
	}
	out.Evictions, out.Since = srv.statements.evicted()
	if req.Usage {
		out.Usage = srv.cfg.Stats.Usage()
	}
	if req.Statements {
		out.Statements = srv.statements.all(req.Plans)
	}
	return out
}

// statistics returns the statistics of all nodes, with this node first.
func (srv *Server) statistics(ctx context.Context, req StatisticsRequest) []Statistics {
	all := []Statistics{srv.Statistics(req)}
	if c := srv.cfg.Cluster; c != nil {
		all = append(all, c.Statistics(ctx, req)...)
	}
	return all
}

// TxnOutcome is the known outcome of a transaction.
type TxnOutcome struct {
	Outcome txn.Outcome   `json:"outcome"`
	TS      hlc.Timestamp `json:"ts"` // commit timestamp
}

// WaitInfo is a transaction that waits for a lock.
type WaitInfo struct {
	// Node is the node on which the lock is: the leaseholder of its range.
	Node     keys.NodeID     `json:"node"`
	Key      keys.Key        `json:"key"`
	Strength kv.LockStrength `json:"strength"`
	Since    time.Time       `json:"since"`
	Waiter   TxnRef          `json:"waiter"`
	// Blockers are the transactions for which the transaction waits. Holders come first.
	Blockers []BlockerRef `json:"blockers"`
}

// TxnRef identifies a transaction and its gateway.
type TxnRef struct {
	ID      kv.TxnID    `json:"id"`
	Gateway keys.NodeID `json:"gateway"`
	// PID is the process ID of the session, or 0 if it is unknown.
	PID uint32 `json:"pid"`
}

// BlockerRef is a transaction that blocks another one.
type BlockerRef struct {
	TxnRef
	Strength kv.LockStrength `json:"strength"`
	// Waiting means that the blocker does not hold the lock either, but is ahead of the waiter in the queue.
	Waiting bool `json:"waiting"`
}

// NodeInfo is a row of spanlite_nodes.
type NodeInfo struct {
	Node     keys.NodeID   `json:"node"`
	Addr     string        `json:"addr"`
	SQLAddr  string        `json:"sql_addr"`
	HTTPAddr string        `json:"http_addr"`
	Locality string        `json:"locality"`
	State    string        `json:"state"`
	Version  string        `json:"version"`
	Started  time.Time     `json:"started"`
	Live     bool          `json:"live"`
	Silent   time.Duration `json:"silent_ns"`
	// These fields describe the node's store as of its last heartbeat.
	Capacity  int64   `json:"capacity_bytes"`
	Available int64   `json:"available_bytes"`
	Used      int64   `json:"used_bytes"`
	Ranges    int32   `json:"ranges"`
	Leases    int32   `json:"leases"`
	QPS       float64 `json:"qps"`
	// Load is the estimated CPU time of the requests that the node serves as a leaseholder, in ms per second.
	Load float64 `json:"load"`
}

// RangeInfo is a row of spanlite_ranges.
type RangeInfo struct {
	Range      keys.RangeID `json:"range"`
	Start      keys.Key     `json:"start"`
	End        keys.Key     `json:"end"`
	Generation uint64       `json:"generation"`
	// Replicas are the nodes with voting replicas. Learners are the nodes with learners.
	Replicas []keys.NodeID `json:"replicas"`
	Learners []keys.NodeID `json:"learners,omitempty"`
	// Leaseholder is 0 if it has not answered. The statistics are then 0, too.
	Leaseholder keys.NodeID `json:"leaseholder"`
	Bytes       int64       `json:"bytes"`
	Keys        int64       `json:"keys"`
	Intents     int64       `json:"intents"`
	Locks       int         `json:"locks"`
	QPS         float64     `json:"qps"`
	Error       string      `json:"error,omitempty"`
	// Load is the estimated CPU time of the requests, in ms per second. LastChange is the last move or split, with its reason.
	Load       float64 `json:"load"`
	LastChange string  `json:"last_change,omitempty"`
}

// Table returns the ID of the table to which all keys of the range belong, or 0 if there is none.
func (r *RangeInfo) Table() uint32 {
	start, _, ok := keys.DecodeTable(r.Start)
	if !ok {
		return 0
	}
	end, rest, ok := keys.DecodeTable(r.End)
	if ok && (end == start || end == start+1 && len(rest) == 0) {
		return start
	}
	return 0
}
