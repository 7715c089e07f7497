// Package sqllayer connects the SQL layer of one node with those of the other nodes.
//
// A session runs on one node, but SQL promises answers about the whole database. For example, pg_terminate_backend must find a session on
// any node, and pg_locks must name a blocker whose client is connected elsewhere. Package sql has no access to the network, and asks such
// questions through the interface host.Cluster. The type Layer implements this interface with RPCs, and answers the same RPCs for its own
// node (calls.go).
//
// Two similar terms must not be confused. The "gateway of a transaction" is the node to which its client is connected, which can be any
// node. A "gateway node" is a node that runs SQL and stores no data.
package sqllayer

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/internal/census"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/server/internal/retention"
	"github.com/spanlite/spanlite/server/internal/schemalock"
	"github.com/spanlite/spanlite/server/internal/wakeup"
	"github.com/spanlite/spanlite/server/login"
	"github.com/spanlite/spanlite/server/standby"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/sql"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/observe/audit"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/secret"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/txn"
)

// Layer holds the components that run transactions and SQL statements on a node, for its clients and its jobs. Package server sets the
// fields in the order of their dependencies, and never changes them afterwards.
type Layer struct {
	Cluster *topology.View
	Journal *events.Journal
	// Audit is nil if there is no audit log.
	Audit   *audit.Log
	Secrets *secret.Keyring
	// TempBytes is the maximum total size of the temporary files of all queries on this node.
	TempBytes   int64
	Standby     *standby.Node
	DB          *txn.DB
	TableWaits  TableWaits
	SchemaLocks *schemalock.Manager
	Catalog     *lease.Source
	Schema      *schemachange.Executor
	Jobs        *job.Runner
	Backups     backupjob.Service
	Wakeups     *wakeup.Messenger
	Census      *census.Census
	Server      *sql.Server
	Auth        *login.Authenticator
	// Metrics holds the Prometheus metrics that are cheap to gather and never wait for other nodes. Probed holds the metrics that are
	// expensive or may wait.
	Metrics, Probed *prometheus.Registry
}

// Close stops the parts from the top down.
func (l *Layer) Close() {
	l.Cluster.Calls.StopExchanges()
	l.Standby.Close()
	l.Jobs.Close()
	l.Server.Close()
	l.Schema.Close()
	l.Catalog.Close()
	l.DB.Close()
}

// AllJobs returns the schema changes, followed by the other jobs.
func (l *Layer) AllJobs(ctx context.Context) ([]*job.Job, error) {
	changes, err := l.Schema.Jobs(ctx)
	if err != nil {
		return nil, err
	}
	others, err := l.Jobs.List(ctx)
	return append(changes, others...), err
}

// OmittedFromBackups describes the objects that a backup does not contain: backup schedules, change feeds and replication slots. The list
// goes into the backup's manifest, which is safe because the descriptions of jobs contain no secrets. It implements
// backupjob.Service.Omitted.
func (l *Layer) OmittedFromBackups(ctx context.Context) (list []string, err error) {
	jobs, err := l.Jobs.Unfinished(ctx)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if j.Kind.ReadsHistory() {
			list = append(list, j.Kind.String()+" "+j.Description)
		}
	}
	slots, err := l.Server.Slots(ctx)
	for _, s := range slots {
		if !s.Temporary {
			list = append(list, "replication slot "+s.Name)
		}
	}
	return list, err
}

// Events returns the rows of spanlite_events: the important log lines of all nodes.
func (l *Layer) Events(ctx context.Context) ([]events.Event, error) {
	return l.Journal.Read(ctx, session.CatalogDB(l.DB))
}

// MetricsHandler serves all metrics in the format of Prometheus.
func (l *Layer) MetricsHandler() http.Handler {
	return promhttp.HandlerFor(prometheus.Gatherers{l.Metrics, l.Probed}, promhttp.HandlerOpts{})
}

// OldestSnapshot returns the session in the cluster whose snapshot holds back garbage collection the most, or nil. It ignores snapshots
// older than SnapshotAgeMax, which are no longer protected. It skips nodes that do not answer.
func (l *Layer) OldestSnapshot(ctx context.Context) *observe.Activity {
	return retention.Oldest(peer.Gather(ctx, l.Cluster.SessionPeers, l.Server.Activities(), callSessions, peer.None{}), l.Cluster.Clock.Date().Add(-l.SnapshotAgeMax()))
}

// SnapshotAgeMax returns the setting spanlite.max_snapshot_age.
func (l *Layer) SnapshotAgeMax() time.Duration {
	stored := catalog.SystemSetting(l.Catalog.Snapshot().ByID(catalog.ClusterSettings), settings.MaxSnapshotAge)
	return settings.Age(settings.MaxSnapshotAge, stored)
}
