package server

import (
	"context"
	"fmt"
	"io"
	"log"
	"log/slog"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc/grpclog"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/placement"
	"github.com/spanlite/spanlite/server/clusterwatch"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/types"
)

// This file connects a node with the packages events and clusterwatch. docs/logs.md explains the lines to operators.

const (
	// lastEventsTimeout limits the time in which a stopping node writes its last events.
	lastEventsTimeout = 500 * time.Millisecond
	// censusTimeout limits one read of the range directory for the watcher.
	censusTimeout = 3 * time.Second
)

// openLog creates the log. Its lines name the node by its address until the node knows its id.
func (n *Node) openLog() {
	n.journal = events.NewJournal()
	n.loggers = events.NewLog(n.tail.Handler(n.cfg.Logger.Handler()), n.journal, n.cfg.ListenAddr)
	n.log = n.loggers.Logger()
	n.tally = clusterwatch.NewTally(n.log)
	if n.cfg.CaptureLogs {
		slog.SetDefault(n.log)
		captureGRPCLog()
	}
}

// captureGRPCLog passes the errors of gRPC to the default logger. Its warnings are failed connections, which the watcher reports.
var captureGRPCLog = sync.OnceFunc(func() {
	grpclog.SetLoggerV2(grpclog.NewLoggerV2(io.Discard, io.Discard, events.Lines(func(text string) {
		_, text, _ = strings.Cut(text, ": ") // after the time and the level
		slog.Warn("gRPC reports a problem with a connection between nodes", "error", text)
	})))
})

// httpLog returns the logger for net/http. Anybody can cause its messages, so they must not look like faults of the node.
func (n *Node) httpLog() *log.Logger {
	return log.New(events.Lines(func(text string) {
		if strings.Contains(text, "panic serving") {
			n.log.Error("a bug has caused a panic in an HTTP request, which has failed; please report this", "error", text)
			return
		}
		n.log.Info("a connection of an HTTP client has failed", "error", text)
	}), "", 0)
}

// nameInLog makes the log and the events name the node by its id.
func (n *Node) nameInLog(id keys.NodeID) {
	n.loggers.SetName(id.String())
	n.journal.SetNode(id)
}

// startWatcher starts to watch the cluster and the disk. It does not wait for a quorum, so that the log says which nodes are missing.
func (n *Node) startWatcher(context.Context) error {
	w := clusterwatch.New(clusterwatch.Config{
		Self: n.identity.Node, Log: n.loggers, Nodes: n.registry.Snapshot, Ranges: n.knownRanges, Policies: n.cluster.Policies,
		Placement: placement.Config{TimeUntilDead: n.cfg.TimeUntilStoreDead},
		Ready:     n.ready.Load, Impaired: n.store.Host().Liveness().StoreImpaired, DiskFailed: n.farewells.has,
		Behind: n.admin.replicasBehind, Unfound: n.roster.Unfound,
	})
	n.watcher.Store(w)
	n.spawn(w.Run)
	if n.folder.onDisk() || n.cfg.FS != nil {
		n.spawn(n.watchDiskWait)
	}
	return nil
}

// commonLog returns the logger for an event that all nodes observe.
func (n *Node) commonLog() *slog.Logger {
	if w := n.watcher.Load(); w != nil {
		return w.Logger(0)
	}
	return n.loggers.Witness()
}

// knownRanges implements clusterwatch.Config.Ranges.
func (n *Node) knownRanges(ctx context.Context) (list []*kv.RangeDescriptor, local bool, err error) {
	if n.CutOff() {
		return n.store.Descriptors(), true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, censusTimeout)
	defer cancel()
	list, err = rangeDescriptors(ctx, n.store)
	return list, false, err
}

// startJournal records the start of the node, and begins to write events.
func (n *Node) startJournal(context.Context) error {
	n.log.Info(fmt.Sprintf("%s has started and serves clients", n.identity.Node), events.About(events.Node, nil), "release", release)
	n.spawn(func(ctx context.Context) { n.journal.Run(ctx, session.CatalogDB(n.db), n.storesEvents) })
	return nil
}

// storesEvents reports whether the node writes its events. A single node in memory does not, because its store ends with it.
func (n *Node) storesEvents() bool {
	return n.folder.onDisk() || !n.alone()
}

// closeLog logs the summaries and the stop. After an orderly drain, it also writes the last events.
func (n *Node) closeLog(wasReady bool) {
	n.tally.Close()
	n.loggers.Close()
	if !wasReady {
		return
	}
	n.log.Info(fmt.Sprintf("%s stops", n.identity.Node), events.About(events.Node, nil))
	if n.storesEvents() && (n.draining.Load() || n.alone()) && !n.CutOff() {
		ctx, cancel := context.WithTimeout(n.ctx, lastEventsTimeout)
		defer cancel()
		_, _ = n.journal.Flush(ctx, session.CatalogDB(n.db)) // ignore the error: the log has the events
	}
}

var storeName = regexp.MustCompile(`\bs\d+\b`)

// withNodeNames replaces the names of stores in a text of the lower layers by those of their nodes, which operators know.
func (n *Node) withNodeNames(text any) string {
	return storeName.ReplaceAllStringFunc(fmt.Sprint(text), func(name string) string {
		id, _ := strconv.ParseUint(name[1:], 10, 32)
		if node, ok := n.registry.StoreNode(keys.StoreID(id)); ok {
			return node.String()
		}
		return name
	})
}

// events returns the events of all nodes.
func (c *cluster) events(ctx context.Context) ([]events.Event, error) {
	return c.journal.Read(ctx, session.CatalogDB(c.db))
}

// eventsView returns spanlite_events.
func (c *cluster) eventsView() *catalog.Virtual {
	v := view(eventsViewID, "spanlite_events",
		column("time", types.TimestampTZ), column("node", types.Int8), column("severity", types.Text), column("kind", types.Text),
		column("subject", types.Text), column("message", types.Text))
	v.Readers = catalog.RoleReadAllStats
	return listView(v, c.events, func(e *events.Event) types.Row {
		return types.Row{
			timeDatum(e.Time), types.NewInt(int64(e.Node)), types.NewString(e.Severity),
			types.NewString(string(e.Kind)), types.NewString(e.Subject), types.NewString(e.Message),
		}
	})
}
