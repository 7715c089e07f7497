package schemalock

import (
	"context"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync/atomic"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server/internal/peer"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/schemachange/change"
)

// Config holds the dependencies of a Manager. All fields must be set.
type Config struct {
	Node   keys.NodeID
	Clock  *hlc.Clock
	DB     catalog.DB
	Logger *slog.Logger
	// Spawn runs a function on a goroutine. Its context ends when the node stops.
	Spawn func(func(context.Context))

	// Call passes a call to Manager.Handle of another node.
	Call peer.Transport[keys.NodeID]
	// AddLive adds the other live nodes to a list. Silent reports whether a node has stopped sending heartbeats.
	AddLive func([]keys.NodeID) []keys.NodeID
	Silent  func(keys.NodeID) bool

	// Waits tracks the transactions of this node that use a table, and detects the deadlocks that involve waiting for them.
	Waits catalog.Waits
	// Writers returns the open transactions of this node whose changes a new replication slot would miss. A transaction logs its changes
	// for replication only if its cached catalog shows a slot in the database. The second argument is a version of the catalog that shows
	// the new slot. Writers returns the transactions that have written while using an older version of the catalog.
	Writers func(database catalog.ID, generation uint64) []kv.TxnMeta
	// Serializable returns the SERIALIZABLE transactions of this node that may write in a database, and have begun before a timestamp.
	Serializable func(database catalog.ID, before hlc.Timestamp) []kv.TxnMeta
}

// Manager implements cluster-wide table locks (schema locks) on one node. It tracks the locks that this node owns, and those that it
// enforces for other nodes. It is safe for concurrent use.
type Manager struct {
	ctx     context.Context
	cfg     Config
	catalog *lease.Source
	serving atomic.Bool
	locks   table
}

var _ change.Peers = (*Manager)(nil)

// New returns a Manager whose locks are valid until ctx ends. The caller then passes the method Acquired to lease.Open, and passes the
// resulting lease.Source to SetCatalog.
func New(ctx context.Context, cfg Config) *Manager { return &Manager{ctx: ctx, cfg: cfg} }

// SetCatalog sets the node's source of catalog snapshots. It must be called before Serve, and before the methods that implement the
// interface change.Peers.
func (m *Manager) SetCatalog(src *lease.Source) { m.catalog = src }

// Serve makes the Manager accept lock requests from other nodes. Before that, it replies that this node is still starting.
func (m *Manager) Serve() { m.serving.Store(true) }

// Count returns the number of schema locks that this node owns, and the number that it enforces for other nodes or prepared transactions.
func (m *Manager) Count() (owned, kept int) {
	m.locks.mu.Lock()
	defer m.locks.mu.Unlock()
	return len(m.locks.own), len(m.locks.kept)
}

// CatalogUsers returns the other nodes that may use the catalog: those that are alive and those with a catalog lease.
func (m *Manager) CatalogUsers(ctx context.Context, src *lease.Source) ([]keys.NodeID, error) {
	holders, err := src.Holders(ctx)
	if err != nil {
		return nil, err
	}
	var out []keys.NodeID
	for _, h := range holders {
		if h.Node != m.cfg.Node {
			out = append(out, h.Node)
		}
	}
	return m.cfg.AddLive(out), nil
}

// The names of the calls between nodes.
const (
	callLock    = "catalog.fence"
	callUnlock  = "catalog.unfence"
	callRunning = "catalog.fences"
	callStands  = "catalog.fence.stands"
	callDecided = "catalog.decided"
	callDrained = "catalog.drained"
	callExpect  = "catalog.expect"
	callTakeUp  = "catalog.takeup"
	callWriters = "catalog.writers"
)

// handler answers a call. The request and the reply are JSON.
type handler func(m *Manager, ctx context.Context, payload []byte) ([]byte, error)

var handlers = map[string]handler{
	callLock:    answer((*Manager).handleLock),
	callUnlock:  answer((*Manager).handleUnlock),
	callRunning: answer((*Manager).handleRunning),
	callStands:  answer(func(m *Manager, _ context.Context, id lockID) (bool, error) { return m.locks.owns(id), nil }),
	callDecided: answer((*Manager).handleDecided),
	callDrained: answer((*Manager).handleDrained),
	callExpect:  answer((*Manager).handleExpect),
	callTakeUp:  answer((*Manager).handleTakeUp),
	callWriters: answer((*Manager).handleWriters),
}

func answer[Request, Reply any](f func(*Manager, context.Context, Request) (Reply, error)) handler {
	return func(m *Manager, ctx context.Context, payload []byte) ([]byte, error) {
		return peer.Answer(ctx, payload, func(ctx context.Context, req Request) (Reply, error) { return f(m, ctx, req) })
	}
}

// Calls returns the names of the calls that Handle answers.
func Calls() []string { return slices.Collect(maps.Keys(handlers)) }

// Handle answers a schema lock RPC from another node. It may be called on a nil Manager, and then replies that this node is still starting.
func (m *Manager) Handle(ctx context.Context, name string, payload []byte) ([]byte, error) {
	handle, ok := handlers[name]
	if !ok {
		return nil, fmt.Errorf("schemalock: unknown call %q", name)
	}
	if m == nil {
		m = new(Manager)
	}
	return handle(m, ctx, payload)
}
