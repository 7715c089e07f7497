package server

import (
	"crypto/x509"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"unicode"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// metricsHandler serves the node's metrics in the format of Prometheus. Each node has its own registry, because several nodes can
// run in one process.
func (n *Node) metricsHandler() http.Handler {
	r := prometheus.NewRegistry()
	r.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "spanlite_sql_connections", Help: "Open connections of SQL clients.",
	}, func() float64 { return float64(n.wire.Connections()) }))
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "spanlite_ready", Help: "1 if the node serves clients, as /health reports it, otherwise 0.",
	}, func() float64 {
		if n.health(n.ctx) == nil {
			return 1
		}
		return 0
	}))
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "spanlite_cluster_version", Help: "The cluster version that the node uses.",
	}, func() float64 { return float64(n.version.Version()) }))
	r.MustRegister(
		newCounters("store", n.store.Metrics(), "Ranges", "Leases", "Uninitialized", "FailedReplicas"),
		newCounters("txn", n.db.Metrics()),
		newCounters("sql", n.sql.Metrics()),
		newCounters("dist", n.dist.Metrics()),
		newCounters("rpc", n.dialer.Metrics()),
		newCounters("raft", n.raftMetrics, raftgroup.MetricsGauges...),
		(*raftCollector)(n),
		(*liveCollector)(n),
	)
	return promhttp.HandlerFor(r, promhttp.HandlerOpts{})
}

// counters reports the exported atomic fields of a struct as metrics. The tag "help" of a field is its description. So packages
// need not import Prometheus.
type counters struct {
	fields []counter
}

type counter struct {
	desc *prometheus.Desc
	kind prometheus.ValueType
	load func() float64
}

// newCounters returns the metrics for a struct, given by a pointer. The fields whose names are in gauges are reported as gauges,
// and all others as counters.
func newCounters(subsystem string, metrics any, gauges ...string) *counters {
	c := new(counters)
	v := reflect.ValueOf(metrics).Elem()
	for i := range v.NumField() {
		f := v.Type().Field(i)
		if !f.IsExported() {
			continue
		}
		var load func() float64
		switch a := v.Field(i).Addr().Interface().(type) {
		case interface{ Load() int64 }:
			load = func() float64 { return float64(a.Load()) }
		case interface{ Load() uint64 }:
			load = func() float64 { return float64(a.Load()) }
		default:
			continue
		}
		name, kind := "spanlite_"+subsystem+"_"+snakeCase(f.Name), prometheus.GaugeValue
		if !slices.Contains(gauges, f.Name) {
			name, kind = name+"_total", prometheus.CounterValue
		}
		c.fields = append(c.fields, counter{prometheus.NewDesc(name, f.Tag.Get("help"), nil, nil), kind, load})
	}
	return c
}

// snakeCase converts a name such as GCBytes to gc_bytes.
func snakeCase(s string) string {
	var b strings.Builder
	r := []rune(s)
	for i, c := range r {
		if unicode.IsUpper(c) && i > 0 && (unicode.IsLower(r[i-1]) || i+1 < len(r) && unicode.IsLower(r[i+1])) {
			b.WriteByte('_')
		}
		b.WriteRune(unicode.ToLower(c))
	}
	return b.String()
}

// Describe implements prometheus.Collector.
func (c *counters) Describe(ch chan<- *prometheus.Desc) {
	for _, f := range c.fields {
		ch <- f.desc
	}
}

// Collect implements prometheus.Collector.
func (c *counters) Collect(ch chan<- prometheus.Metric) {
	for _, f := range c.fields {
		ch <- prometheus.MustNewConstMetric(f.desc, f.kind, f.load())
	}
}

// liveCollector reports metrics that are not kept as counters, such as those of the engine and of other nodes.
type liveCollector Node

var (
	descErrors      = prometheus.NewDesc("spanlite_sql_errors_total", "Errors sent to clients, by SQLSTATE.", []string{"sqlstate"}, nil)
	descPeerLive    = prometheus.NewDesc("spanlite_node_live", "1 if this node receives heartbeats from the other node, otherwise 0.", []string{"node"}, nil)
	descClockOffset = prometheus.NewDesc("spanlite_clock_offset_seconds", "How far the clock of another node is ahead of this one's, in seconds.", []string{"node"}, nil)

	descUnderReplicated = prometheus.NewDesc("spanlite_store_ranges_under_replicated",
		"Ranges with fewer live replicas than they should have. Each is counted by one node.", nil, nil)
	descUnavailable = prometheus.NewDesc("spanlite_store_ranges_unavailable",
		"Ranges without a live majority of replicas. Each is counted by one node.", nil, nil)
	descMisplaced = prometheus.NewDesc("spanlite_store_ranges_misplaced",
		"Ranges that violate their placement policy. Each is counted by one node.", nil, nil)

	descExpiry = prometheus.NewDesc("spanlite_certificate_expiry_seconds", "Unix time at which the certificate of the node or of its authority expires.",
		[]string{"certificate"}, nil)

	engineDescs = []struct {
		desc *prometheus.Desc
		kind prometheus.ValueType
	}{
		{engineDesc("disk_bytes", "Size of the state engine on disk, in bytes."), prometheus.GaugeValue},
		{engineDesc("memtable_bytes", "Size of the memtables, in bytes."), prometheus.GaugeValue},
		{engineDesc("l0_sublevels", "Sublevels of level 0. Each one makes reads more expensive."), prometheus.GaugeValue},
		{engineDesc("read_amplification", "Maximum number of tables that a point read checks."), prometheus.GaugeValue},
		{engineDesc("compaction_debt_bytes", "Bytes that compactions still have to rewrite."), prometheus.GaugeValue},
		{engineDesc("cache_bytes", "Size of the data in the block cache, in bytes."), prometheus.GaugeValue},
		{engineDesc("compactions_total", "Compactions since the start."), prometheus.CounterValue},
		{engineDesc("flushes_total", "Flushes since the start."), prometheus.CounterValue},
		{engineDesc("cache_hits_total", "Blocks found in the cache."), prometheus.CounterValue},
		{engineDesc("cache_misses_total", "Blocks read from disk."), prometheus.CounterValue},
	}
)

func engineDesc(name, help string) *prometheus.Desc {
	return prometheus.NewDesc("spanlite_engine_"+name, help, nil, nil)
}

// Describe implements prometheus.Collector.
func (c *liveCollector) Describe(ch chan<- *prometheus.Desc) {
	ch <- descErrors
	ch <- descPeerLive
	ch <- descClockOffset
	ch <- descUnderReplicated
	ch <- descUnavailable
	ch <- descMisplaced
	ch <- descExpiry
	for _, d := range engineDescs {
		ch <- d.desc
	}
}

// Collect implements prometheus.Collector.
func (c *liveCollector) Collect(ch chan<- prometheus.Metric) {
	c.sql.Metrics().Errors(func(code sqlstate.Code, count int64) {
		ch <- prometheus.MustNewConstMetric(descErrors, prometheus.CounterValue, float64(count), string(code))
	})
	for _, s := range c.registry.Snapshot() {
		if s.State == liveness.Decommissioned {
			continue // the node has left the cluster
		}
		live := 0.0
		if s.Alive {
			live = 1
		}
		ch <- prometheus.MustNewConstMetric(descPeerLive, prometheus.GaugeValue, live, s.Node.String())
	}
	health := c.store.Health()
	ch <- prometheus.MustNewConstMetric(descUnderReplicated, prometheus.GaugeValue, float64(health.UnderReplicated))
	ch <- prometheus.MustNewConstMetric(descUnavailable, prometheus.GaugeValue, float64(health.Unavailable))
	ch <- prometheus.MustNewConstMetric(descMisplaced, prometheus.GaugeValue, float64(health.Misplaced))
	for _, o := range c.dialer.Offsets() {
		ch <- prometheus.MustNewConstMetric(descClockOffset, prometheus.GaugeValue, o.Offset.Seconds(), o.Node.String())
	}
	if c.certs != nil {
		s := c.certs.get()
		for name, cert := range map[string]*x509.Certificate{"node": s.pair.Leaf, "authority": s.issuer()} {
			ch <- prometheus.MustNewConstMetric(descExpiry, prometheus.GaugeValue, float64(cert.NotAfter.Unix()), name)
		}
	}
	m := c.engine.Metrics()
	for i, v := range []float64{
		float64(m.DiskBytes), float64(m.MemTableBytes), float64(m.L0Sublevels), float64(m.ReadAmp), float64(m.CompactionDebt),
		float64(m.CacheBytes), float64(m.Compactions), float64(m.Flushes), float64(m.CacheHits), float64(m.CacheMisses),
	} {
		ch <- prometheus.MustNewConstMetric(engineDescs[i].desc, engineDescs[i].kind, v)
	}
}
