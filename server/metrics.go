package server

import (
	"context"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/spanlite/spanlite/kv/dist"
	"github.com/spanlite/spanlite/kv/rpc"
	"github.com/spanlite/spanlite/server/backupjob"
	"github.com/spanlite/spanlite/server/metrics"
	"github.com/spanlite/spanlite/server/tracing"
	"github.com/spanlite/spanlite/sql/job"
)

// telemetry has the metrics and the traces of a node.
type telemetry struct {
	// metrics are cheap to gather and never wait for other nodes. probed has the others. Both are set from stageSQL on.
	metrics, probed *prometheus.Registry
	// tracer is nil without Config.OTLPEndpoint.
	tracer       tracing.Tracer
	traceMetrics tracing.Metrics
}

// openMetrics connects the metrics with the layers of the node.
func (n *Node) openMetrics() {
	n.metrics = metrics.NewLocal(metrics.Local{
		Node: n.identity.Node.String(), Cluster: n.ClusterID(), Release: release, Commit: buildCommit(),
		Structs: map[string]any{
			"raft": n.raftMetrics, "store": n.store.Metrics(), "rpc": n.dialer.Metrics(), "dist": n.dist.Metrics(), "txn": n.db.Metrics(),
			"trace": &n.traceMetrics,
		},
		Engine: n.engine, Transport: n.transport, Dialer: n.dialer, Nodes: n.registry, Version: n.version, SQL: &n.sql.Observer().Metrics,
		TableWaits: &n.tableWaits.times,
		Memory:     n.memory, MemoryBytes: n.cfg.SQLMemoryBytes, MaxConnections: n.cfg.MaxConnections, MaxOffset: n.cfg.MaxOffset,
		Connections: n.wire.Connections, Disk: n.storeDiskSpace, DiskWait: n.diskWait, Certificates: n.certificateExpiries,
		CPUWait: func() time.Duration {
			_, waited := cpuTimes(&n.cfg.Process)
			return waited
		},
	})
	n.probed = metrics.NewProbed(metrics.Probed{
		Spawn: n.spawn, Health: n.health, Schedule: scheduleState,
		Clock: n.clock, Store: n.store, Nodes: n.registry, Jobs: n.jobs, Slots: n.sql.Slots,
	})
}

// metricsHandler serves all metrics in the format of Prometheus.
func (n *Node) metricsHandler() http.Handler {
	return promhttp.HandlerFor(prometheus.Gatherers{n.metrics, n.probed}, promhttp.HandlerOpts{})
}

// storeDiskSpace is like diskSpace, but returns zeros if the store is not on a disk.
func (n *Node) storeDiskSpace() (capacity, available int64) {
	if !n.folder.onDisk() {
		return 0, 0
	}
	return diskSpace(n.folder.dir)
}

func (n *Node) certificateExpiries() map[string]time.Time {
	if n.certs == nil {
		return nil
	}
	s := n.certs.get()
	return map[string]time.Time{"node": s.pair.Leaf.NotAfter, "authority": s.issuer().NotAfter}
}

// scheduleState implements metrics.Probed.Schedule.
func scheduleState(j *job.Job) (state metrics.Schedule, err error) {
	s, p, err := backupjob.DecodeJob[backupjob.ScheduleJob, backupjob.ScheduleProgress](j)
	if err != nil {
		return state, err
	}
	if s.Archive > 0 {
		state.Archived = p.Archived
	}
	state.Failing, state.Damaged, state.RehearsalFailed = p.Failure != "", p.Checks.Damage.Job != 0, p.Checks.Rehearsal.Error != ""
	state.Due = p.Began().Time()
	if p.Backup != 0 {
		state.Due, _, err = s.Due(p)
	}
	return state, err
}

// openTracer starts the export of traces, if the node has an endpoint for them.
func (n *Node) openTracer(ctx context.Context) (err error) {
	if n.cfg.OTLPEndpoint != "" {
		n.tracer, err = n.cfg.Tracer(ctx, tracing.Config{
			Endpoint: n.cfg.OTLPEndpoint, Node: n.identity.Node, Cluster: n.ClusterID(), Release: release,
			Metrics: &n.traceMetrics, Logger: n.log,
		})
	}
	return err
}

// traced returns the store and the transport to other nodes. They record their requests if t is not nil.
func traced(t tracing.Tracer, store rpc.Backend, transport dist.Transport) (rpc.Backend, dist.Transport) {
	if t == nil {
		return store, transport
	}
	return t.Store(store), t.Transport(transport)
}
