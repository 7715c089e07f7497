package observe

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/histogram"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Metrics contains the counters of the SQL layer. All fields may be read at any time.
type Metrics struct {
	Statements atomic.Int64 `help:"Executed statements."`
	Commits    atomic.Int64 `help:"Committed transactions of sessions."`
	Rollbacks  atomic.Int64 `help:"Rolled back transactions of sessions."`
	PlanHits   atomic.Int64 `help:"Lookups that have found a plan in the cache. A prepared statement keeps its plan."`
	PlanMisses atomic.Int64 `help:"Statements that had to be planned."`

	PushdownFallbacks atomic.Int64 `help:"Scans that have read plain rows because their pushed-down work failed."`
	RemoteRuns        atomic.Int64 `help:"Statements and parts of plans that other nodes have run for this one."`
	RemoteFallbacks   atomic.Int64 `help:"Statements and parts of plans that this node has run itself after it had sent them to another one."`

	latencies [len(statementKinds)]histogram.Durations
	retries   [len(retryReasons)]atomic.Int64
	errors    sync.Map // sqlstate.Code -> *atomic.Int64
}

// Kind is a class of statements whose durations are comparable.
type Kind uint8

// The kinds of statements.
const (
	KindOther Kind = iota
	KindSelect
	KindInsert
	KindUpdate
	KindDelete
	KindMerge
	KindCopy
	KindCall
	KindCommit
	KindDDL
)

var statementKinds = [...]string{
	KindSelect: "select", KindInsert: "insert", KindUpdate: "update", KindDelete: "delete", KindMerge: "merge", KindCopy: "copy",
	KindCall: "call", KindCommit: "commit", KindDDL: "ddl", KindOther: "other",
}

// Finished counts the duration of a statement that has ended or failed.
func (m *Metrics) Finished(kind Kind, took time.Duration) { m.latencies[kind].Observe(took) }

// Latencies calls f for each kind of statement, with the durations of those that have ended or failed.
func (m *Metrics) Latencies(f func(kind string, durations *histogram.Durations)) {
	for i, kind := range statementKinds {
		f(kind, &m.latencies[i])
	}
}

// These conflicts have no kv.RetryReason.
const (
	retryDeadlock = kv.RetryPlanOutdated + 1 + iota
	retryAborted
)

var retryReasons = [...]string{
	kv.RetrySerializable: "read_changed", kv.RetryWriteTooOld: "write_conflict", kv.RetryUncertain: "uncertain",
	kv.RetryLockLost: "lock_lost", kv.RetryPushed: "pushed", kv.RetryLate: "late", kv.RetryRowMoved: "row_moved",
	kv.RetryLateCommit: "late_commit", kv.RetryPlanOutdated: "plan_outdated", retryDeadlock: "deadlock", retryAborted: "aborted",
}

// retried counts that a statement or transaction is repeated because of a conflict.
func (m *Metrics) retried(conflict error) {
	reason := retryAborted
	if r, ok := errors.AsType[*kv.RetryError](conflict); ok {
		reason = r.Reason
	} else if _, ok := errors.AsType[*kv.DeadlockError](conflict); ok {
		reason = retryDeadlock
	}
	m.retries[reason].Add(1)
}

// Retries calls f for each reason for which the server repeats statements and transactions, with its count.
func (m *Metrics) Retries(f func(reason string, count int64)) {
	for i, reason := range retryReasons {
		f(reason, m.retries[i].Load())
	}
}

// errored counts an error. RAISE can invent millions of codes, so all unknown ones count as its default code.
func (m *Metrics) errored(code sqlstate.Code) {
	if !code.Known() {
		code = raiseException
	}
	m.errorCounter(code).Add(1)
}

const raiseException sqlstate.Code = "P0001"

func (m *Metrics) errorCounter(code sqlstate.Code) *atomic.Int64 {
	n, ok := m.errors.Load(code)
	if !ok {
		n, _ = m.errors.LoadOrStore(code, new(atomic.Int64))
	}
	return n.(*atomic.Int64)
}

// watchedErrors are reported even before they occur. Prometheus does not see the first increase of a new counter.
var watchedErrors = []sqlstate.Code{
	sqlstate.SerializationFailure, sqlstate.DeadlockDetected, sqlstate.StatementCompletionUnknown, sqlstate.QueryCanceled, sqlstate.InternalError,
}

// Errors calls f for every SQLSTATE that clients have received, with its count.
func (m *Metrics) Errors(f func(code sqlstate.Code, count int64)) {
	for _, code := range watchedErrors {
		m.errorCounter(code)
	}
	m.errors.Range(func(k, v any) bool {
		f(k.(sqlstate.Code), v.(*atomic.Int64).Load())
		return true
	})
}
