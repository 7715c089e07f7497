package server

import (
	"context"
	"errors"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/catchup"
	"github.com/spanlite/spanlite/server/clock"
	"github.com/spanlite/spanlite/server/locks"
	"github.com/spanlite/spanlite/server/peer"
	"github.com/spanlite/spanlite/server/roster"
	"github.com/spanlite/spanlite/server/schemalock"
	"github.com/spanlite/spanlite/server/upgrade"
	"github.com/spanlite/spanlite/server/wakeup"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// A node answers these calls of other nodes and of administrators, besides those of package rpc. Requests and replies are JSON.
// The comments have the types as "request -> reply".
const (
	callInit     = "init"      // -> cluster id
	callTxnAlive = "txn.alive" // kv.TxnID -> bool

	callUnreadable = "catalog.unreadable" // -> []string
	callVerify     = "catalog.verify"     // -> sql.Verdict
	callWithdrawal = "store.withdrawal"   // withdrawal -> withdrawalReply

	callSessions = "sql.sessions" // -> []sql.Activity
	callStats    = "sql.stats"    // sql.StatisticsRequest -> sql.Statistics
	callSignal   = "sql.signal"   // sql.SignalRequest -> sql.SignalResult

	callJoinToken  = "join.token"  // -> string
	callSecretKeys = "secret.keys" // []secret.Key -> []secret.Key

	callUpgradeStatus   = "upgrade.status" // -> []NodeVersion
	callUpgradeFinalize = "upgrade.finalize"

	callRecoverySurvey = "recovery.survey" // -> survey
	callRecoveryLast   = "recovery.last"   // -> store.Recovery
	callRecoveryStart  = "recovery.start"  // recovery.Plan

	callBackupStart    = "backup.start"    // sql.BackupRequest -> job id
	callBackupStatus   = "backup.status"   // job id -> the status of the job
	callScheduleCreate = "schedule.create" // sql.BackupSchedule
	callScheduleDrop   = "schedule.drop"   // name
	callScheduleList   = "schedule.list"   // -> []ScheduleInfo

	callNodeStatus       = "node.status"       // -> []sql.NodeInfo
	callNodeDrain        = "node.drain"        // nodeRequest -> NodeState
	callNodeMayStop      = "node.may-stop"     // nodeRequest -> StopVerdict
	callNodeDecommission = "node.decommission" // nodeRequest -> NodeState
	callNodeRebuild      = "node.rebuild"      // nodeRequest -> rebuildReply
	callNodeRecommission = "node.recommission" // nodeRequest -> NodeState
	callNodesChanged     = "node.changed"      // reads the states of the nodes
	callNodeReport       = "node.report"       // reportRequest -> []report.File
	callClusterReport    = "cluster.report"    // -> []report.File
	callRangeList        = "range.list"        // -> []ListedRange
	callRangeReclaim     = "range.reclaim"     // time.Duration -> Reclaimed
	callRangeAdmin       = "range.admin"       // rangeRequest -> store.AdminReply
)

// Errors of the calls.
var (
	errDraining = errors.New("node is draining")
	// ErrInitialised is the error of AdminClient.Init if the node already belongs to a cluster.
	ErrInitialised = errors.New("cluster is already initialised")
)

// none is an empty request or reply.
type none = peer.None

// handle registers the handler of a call.
func handle[Req, Reply any](n *Node, name string, f func(context.Context, Req) (Reply, error)) {
	n.service.Handle(name, func(ctx context.Context, payload []byte) ([]byte, error) { return peer.Answer(ctx, payload, f) })
}

// running wraps a handler that needs the store.
func running[Req, Reply any](n *Node, f func(context.Context, Req) (Reply, error)) func(context.Context, Req) (Reply, error) {
	return func(ctx context.Context, req Req) (reply Reply, err error) {
		if n.stage.Load() < stageStore {
			return reply, peer.ErrStarting
		}
		return f(ctx, req)
	}
}

// serving wraps a handler that needs the SQL layer. It turns an error of this layer into its text.
func serving[Req, Reply any](n *Node, f func(context.Context, Req) (Reply, error)) func(context.Context, Req) (Reply, error) {
	return func(ctx context.Context, req Req) (reply Reply, err error) {
		if n.stage.Load() < stageSQL {
			return reply, peer.ErrStarting
		}
		reply, err = f(ctx, req)
		if e, ok := errors.AsType[*sqlstate.Error](err); ok {
			err = errors.New(e.Message)
		}
		return reply, err
	}
}

// noRequest adapts a handler that has no request.
func noRequest[Reply any](f func(context.Context) (Reply, error)) func(context.Context, none) (Reply, error) {
	return func(ctx context.Context, _ none) (Reply, error) { return f(ctx) }
}

// registerCalls registers the handlers for all calls.
func (n *Node) registerCalls() {
	handle(n, callInit, n.handleInit)
	handle(n, callTxnAlive, serving(n, func(_ context.Context, id kv.TxnID) (bool, error) {
		_, ok := n.db.Lookup(id)
		return ok, nil
	}))
	handle(n, locks.CallHeld, func(_ context.Context, spans []keys.Span) ([]txn.HeldLock, error) {
		return n.cluster.heldLocks(spans), nil
	})
	handle(n, callSecretKeys, func(_ context.Context, theirs []secret.Key) ([]secret.Key, error) {
		return mergeKeys(n.secrets.Load(), theirs)
	})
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
	handle(n, callSignal, serving(n, func(_ context.Context, req sql.SignalRequest) (sql.SignalResult, error) {
		return n.sql.Signal(req), nil
	}))
	handle(n, wakeup.Call, func(_ context.Context, req wakeup.Request) (reply wakeup.Reply, _ error) {
		if n.stage.Load() >= stageSQL {
			reply = n.cluster.wakeups.Handle(req, n.sql.WakeListeners)
		}
		return reply, nil
	})
	handle(n, locks.CallProbe, running(n, n.prober.HandleProbe))
	handle(n, locks.CallVictim, running(n, n.prober.HandleVictim))
	for _, name := range schemalock.Calls() {
		n.service.Handle(name, func(ctx context.Context, payload []byte) ([]byte, error) {
			return n.schemaLocks.Load().Handle(ctx, name, payload)
		})
	}
	handle(n, roster.Call, n.roster.Handle)
	handle(n, callNodeStatus, running(n, noRequest(n.cluster.Nodes)))
	handle(n, callJoinToken, func(context.Context, none) (string, error) {
		token := n.JoinToken()
		if token == "" {
			return "", errors.New("the node does not have the authority's key (ca.key in --certs-dir)")
		}
		return token, nil
	})
	handle(n, clock.Call, running(n, func(_ context.Context, req clock.Request) (hlc.Timestamp, error) {
		if req.Clock <= hlc.FromMicros(n.clock.Physical()).Add(n.clock.MaxOffset()) {
			n.clock.Update(req.Clock)
		}
		now := n.clock.Peek()
		if n.stage.Load() >= stageSQL {
			n.db.NoteSnapshot(min(req.Snapshot, now))
		}
		return now, nil
	}))
	handle(n, callWithdrawal, running(n, n.witnesses.handleWithdrawal))
	handle(n, catchup.Call, running(n, n.admin.handleApplied))
	handle(n, callNodeMayStop, running(n, n.admin.handleMayStop))
	handle(n, callNodeDrain, running(n, n.admin.handleDrain))
	handle(n, callNodeDecommission, running(n, n.admin.handleDecommission))
	handle(n, callNodeRebuild, running(n, n.admin.handleRebuild))
	handle(n, callNodeRecommission, running(n, n.admin.handleRecommission))
	handle(n, callNodesChanged, running(n, n.admin.handleNodesChanged))
	handle(n, callNodeReport, running(n, n.handleReport))
	handle(n, callClusterReport, running(n, n.handleClusterReport))
	handle(n, callRangeList, running(n, noRequest(n.listRanges)))
	handle(n, callRangeReclaim, serving(n, n.admin.handleReclaim))
	handle(n, callRangeAdmin, running(n, n.admin.handleRange))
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
	// The caller's next step is usually to connect.
	for n.stage.Load() < stageSQL && n.ctx.Err() == nil {
		if err := kv.Sleep(ctx, 10*time.Millisecond); err != nil {
			return "", err
		}
	}
	return n.ClusterID(), nil
}

func (n *Node) registerUpgradeCalls() {
	handle(n, upgrade.Call, running(n, n.upgrader.HandleVersion))
	handle(n, callUpgradeStatus, running(n, func(ctx context.Context, _ none) ([]upgrade.NodeVersion, error) { return n.upgrader.Versions(ctx, 0) }))
	handle(n, callUpgradeFinalize, running(n, func(ctx context.Context, _ none) (none, error) { return none{}, n.upgrader.Finalize(ctx) }))
}
