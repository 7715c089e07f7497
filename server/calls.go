package server

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/server/schemalock"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/txn/participant"
)

// A node answers these calls of other nodes and of administrators, besides those of package rpc. Requests and replies are JSON.
// The comments have the types as "request -> reply".
const (
	callInit        = "init"         // -> cluster id
	callTxnAlive    = "txn.alive"    // kv.TxnID -> bool
	callLocks       = "txn.locks"    // []keys.Span -> []txn.HeldLock
	callProbe       = "lock.probe"   // probeMessage
	callVictim      = "lock.victim"  // locktable.Victim
	callClock       = "node.clock"   // -> hlc.Timestamp
	callNodeRecords = "node.records" // -> []liveness.Record

	callUnreadable = "catalog.unreadable" // -> []string
	callVerify     = "catalog.verify"     // -> sql.Verdict
	callWithdrawal = "store.withdrawal"   // withdrawal -> withdrawalReply

	callNotify   = "sql.notify"   // wakes the listeners
	callSessions = "sql.sessions" // -> []sql.Activity
	callStats    = "sql.stats"    // sql.StatisticsRequest -> sql.Statistics
	callSignal   = "sql.signal"   // sql.SignalRequest -> sql.SignalResult

	callJoinToken = "join.token" // -> string

	callNodeVersion     = "node.version"   // clusterversion.Version -> NodeVersion
	callUpgradeStatus   = "upgrade.status" // -> []NodeVersion
	callUpgradeFinalize = "upgrade.finalize"

	callRecoverySurvey = "recovery.survey" // -> survey
	callRecoveryLast   = "recovery.last"   // -> store.Recovery
	callRecoveryStart  = "recovery.start"  // recovery.Plan

	callBackupExport   = "backup.export"   // exportRequest -> exportReply
	callBackupSees     = "backup.sees"     // backupPlace -> bool
	callBackupStart    = "backup.start"    // sql.BackupRequest -> job id
	callBackupStatus   = "backup.status"   // job id -> backupStatus
	callScheduleCreate = "schedule.create" // sql.BackupSchedule
	callScheduleDrop   = "schedule.drop"   // name
	callScheduleList   = "schedule.list"   // -> []ScheduleInfo

	callNodeStatus       = "node.status"       // -> []sql.NodeInfo
	callNodeDrain        = "node.drain"        // nodeRequest -> nodeReply
	callNodeDecommission = "node.decommission" // nodeRequest -> nodeReply
	callNodeRebuild      = "node.rebuild"      // nodeRequest -> rebuildReply
	callNodeRecommission = "node.recommission" // nodeRequest -> nodeReply
	callNodesChanged     = "node.changed"      // reads the states of the nodes
	callNodeReport       = "node.report"       // reportRequest -> []report.File
	callClusterReport    = "cluster.report"    // -> []report.File
	callRangeList        = "range.list"        // -> []ListedRange
	callRangeAdmin       = "range.admin"       // rangeRequest -> store.AdminReply
)

// Errors of the calls.
var (
	errDraining = errors.New("node is draining")
	// ErrInitialised is the error of AdminClient.Init if the node already belongs to a cluster.
	ErrInitialised = errors.New("cluster is already initialised")
	errStarting    = errors.New("node is starting: it waits for its cluster, or for 'spanlite init' to make a new one")
)

// none is an empty request or reply.
type none = struct{}

// handle registers a handler for a call whose request and reply are JSON.
func handle[Req, Reply any](n *Node, name string, f func(context.Context, Req) (Reply, error)) {
	n.service.Handle(name, func(ctx context.Context, payload []byte) ([]byte, error) {
		var req Req
		if len(payload) > 0 {
			if err := json.Unmarshal(payload, &req); err != nil {
				return nil, fmt.Errorf("%s: malformed request: %w", name, err)
			}
		}
		reply, err := f(ctx, req)
		if err != nil {
			return nil, err
		}
		return json.Marshal(reply)
	})
}

// running wraps a handler that needs the store.
func running[Req, Reply any](n *Node, f func(context.Context, Req) (Reply, error)) func(context.Context, Req) (Reply, error) {
	return func(ctx context.Context, req Req) (reply Reply, err error) {
		if n.stage.Load() < stageStore {
			return reply, errStarting
		}
		return f(ctx, req)
	}
}

// call sends a call to a node.
func call[Reply any](ctx context.Context, d *rpc.Dialer, to keys.NodeID, name string, req any) (reply Reply, err error) {
	payload, err := json.Marshal(req)
	if err != nil {
		return reply, err
	}
	b, err := d.Call(ctx, to, name, payload)
	if err != nil {
		return reply, err
	}
	return reply, json.Unmarshal(b, &reply)
}

// callAddr sends a call to the node at an address.
func callAddr[Reply any](ctx context.Context, d *rpc.Dialer, addr, name string, req any) (reply Reply, err error) {
	payload, err := json.Marshal(req)
	if err != nil {
		return reply, err
	}
	b, err := d.CallAddr(ctx, addr, name, payload)
	if err != nil {
		return reply, err
	}
	return reply, json.Unmarshal(b, &reply)
}

// registerCalls registers the handlers for all calls.
func (n *Node) registerCalls() {
	handle(n, callInit, n.handleInit)
	handle(n, callTxnAlive, func(_ context.Context, id kv.TxnID) (bool, error) {
		if n.stage.Load() < stageSQL {
			return false, errStarting
		}
		_, ok := n.db.Lookup(id)
		return ok, nil
	})
	handle(n, callLocks, n.handleLocks)
	n.registerConflictCalls()
	n.registerUpgradeCalls()
	n.registerRecoveryCalls()
	n.registerBackupCalls()
	n.registerDoctorCalls()
	handle(n, callSessions, func(context.Context, none) (all []observe.Activity, err error) {
		if n.stage.Load() >= stageSQL {
			all = n.sql.Activities()
		}
		return all, nil
	})
	handle(n, callStats, func(_ context.Context, req observe.StatisticsRequest) (out observe.Statistics, err error) {
		if n.stage.Load() >= stageSQL {
			out = n.sql.Observer().Statistics(req)
		}
		return out, nil
	})
	handle(n, callSignal, func(_ context.Context, req sql.SignalRequest) (sql.SignalResult, error) {
		if n.stage.Load() < stageSQL {
			return sql.SignalNoSession, errStarting
		}
		return n.sql.Signal(req), nil
	})
	handle(n, callNotify, func(context.Context, none) (none, error) {
		if n.stage.Load() >= stageSQL {
			n.sql.WakeListeners()
		}
		return none{}, nil
	})
	handle(n, callProbe, running(n, n.handleProbe))
	handle(n, callVictim, running(n, n.handleVictim))
	for _, name := range schemalock.Calls() {
		n.service.Handle(name, func(ctx context.Context, payload []byte) ([]byte, error) {
			return n.schemaLocks.Load().Handle(ctx, name, payload)
		})
	}
	handle(n, callNodeRecords, running(n, func(context.Context, none) ([]liveness.Record, error) {
		var records []liveness.Record
		for _, s := range n.registry.Snapshot() {
			records = append(records, s.Record)
		}
		return records, nil
	}))
	handle(n, callNodeStatus, running(n, func(ctx context.Context, _ none) ([]NodeInfo, error) {
		return (*cluster)(n).Nodes(ctx)
	}))
	handle(n, callJoinToken, func(context.Context, none) (string, error) {
		token := n.JoinToken()
		if token == "" {
			return "", errors.New("the node does not have the authority's key (ca.key in --certs-dir)")
		}
		return token, nil
	})
	handle(n, callClock, running(n, n.handleClock))
	handle(n, callWithdrawal, running(n, n.handleWithdrawal))
	handle(n, callNodeDrain, running(n, n.handleDrain))
	handle(n, callNodeDecommission, running(n, n.handleDecommission))
	handle(n, callNodeRebuild, running(n, n.handleRebuild))
	handle(n, callNodeRecommission, running(n, n.handleRecommission))
	handle(n, callNodesChanged, running(n, n.handleNodesChanged))
	handle(n, callNodeReport, running(n, n.handleReport))
	handle(n, callClusterReport, running(n, n.handleClusterReport))
	handle(n, callRangeList, running(n, func(ctx context.Context, _ none) ([]ListedRange, error) { return n.listRanges(ctx) }))
	handle(n, callRangeAdmin, running(n, n.handleRange))
	handle(n, callVerify, serving(n, func(ctx context.Context, _ none) (sql.Verdict, error) { return n.sql.Verify(ctx) }))
	handle(n, callUnreadable, running(n, func(context.Context, none) ([]string, error) {
		var objects []string
		for _, u := range n.catalog.Snapshot().Unreadable() {
			objects = append(objects, u.Error())
		}
		return objects, nil
	}))
}

// handleInit makes this node the first one of a new cluster. It refuses this if the node, or one at its join addresses, already
// belongs to a cluster.
func (n *Node) handleInit(ctx context.Context, _ none) (string, error) {
	select {
	case <-n.identified:
		return "", ErrInitialised
	default:
	}
	first := false
	n.initOnce.Do(func() { first = true; close(n.initialise) })
	select {
	case <-n.identified:
	case <-ctx.Done():
		return "", ctx.Err()
	case <-n.ctx.Done():
		return "", errors.New("node is stopping")
	}
	if !first || n.identity.Node != 1 {
		return "", ErrInitialised
	}
	return n.ClusterID(), nil
}

// gatewayTimeout limits the time to ask a gateway about one of its transactions.
const gatewayTimeout = time.Second

// silent reports whether a node was heard earlier and is silent now.
func (n *Node) silent(node keys.NodeID) bool {
	if n.stage.Load() < stageStore {
		return false
	}
	rec, ok := n.registry.Node(node)
	return ok && n.store.Host().StoreSilent(rec.Store)
}

// impaired reports whether a node has said that leaders on it cannot work.
func (n *Node) impaired(node keys.NodeID) bool {
	rec, ok := n.registry.Node(node)
	return ok && n.store.Host().StoreImpaired(rec.Store)
}

// otherNodes returns the nodes that can forward messages to a node that this node cannot reach.
func (n *Node) otherNodes() []keys.NodeID {
	if n.stage.Load() < stageStore {
		return nil
	}
	return n.registry.Nodes()
}

// advisoryPatience is how long a gateway must be silent before the advisory locks of its sessions are released. It is longer than
// for other locks, because no commit verifies advisory locks.
const advisoryPatience = 5 * time.Second

// coordinatorState implements participant.Config.Coordinator. A silent gateway has lost its leases, and the locks of its
// transactions are released too. If one of these transactions is still alive, it only has to restart.
func (n *Node) coordinatorState(t *kv.TxnMeta, lock keys.Key) participant.CoordinatorState {
	answer := func(alive bool) participant.CoordinatorState {
		if alive {
			return participant.CoordinatorAlive
		}
		return participant.CoordinatorEnded
	}
	if t.GatewayNode == n.identity.Node {
		if n.stage.Load() < stageSQL {
			return participant.CoordinatorUnknown
		}
		_, ok := n.db.Lookup(t.ID)
		return answer(ok)
	}
	ctx, cancel := context.WithTimeout(n.ctx, gatewayTimeout)
	defer cancel()
	alive, err := call[bool](ctx, n.dialer, t.GatewayNode, callTxnAlive, t.ID)
	if err == nil {
		return answer(alive)
	}
	if _, ok := n.registry.Node(t.GatewayNode); !ok && n.registry.Refresh(ctx, n.dist) != nil {
		return participant.CoordinatorUnknown // the gateway may have just joined
	}
	// If the gateway is silent, the call was sent through other nodes (kv/rpc), and they could not reach the gateway either.
	if n.silent(t.GatewayNode) && !catalog.IsAdvisoryKey(lock) || n.registry.SilentFor(t.GatewayNode) > advisoryPatience {
		return participant.CoordinatorSilent
	}
	return participant.CoordinatorUnknown
}
