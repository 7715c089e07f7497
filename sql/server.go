package sql

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/observe/audit"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/schemachange"
	"github.com/spanlite/spanlite/sql/search/lexicon"
	"github.com/spanlite/spanlite/sql/search/postings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// Config configures the SQL layer of a node.
type Config struct {
	DB       *txn.DB
	Catalog  *lease.Source
	Registry *expr.Registry
	// Stats contains the statistics of tables for the planner. If it is nil, NewServer creates it.
	Stats *stats.Cache
	// Memory is the node's memory for queries. Sessions take their shares from it.
	Memory *exec.Pool
	// PostingBytes is the part of Memory that the cache of posting lists may use.
	PostingBytes int64
	// Dictionaries has the dictionaries of full-text search.
	Dictionaries *lexicon.Library
	// Schema executes DDL.
	Schema *schemachange.Executor
	// Jobs runs work that outlives its statement, such as backups.
	Jobs *job.Runner
	Node keys.NodeID
	// Version is added to PostgreSQL's version in the result of version().
	Version string
	// Changefeeds plans change feeds. It may be nil.
	Changefeeds Changefeeds
	// ClusterID distinguishes the cluster from all others, including those that were restored from its backups.
	ClusterID uint64
	// Scans runs scans on the leaseholders. This node also uses it for queries that read several ranges.
	Scans *exec.RemoteScans
	// Temp is the disk space for sorts and hash tables that do not fit in memory.
	Temp *exec.TempSpace
	// MaxConnections is the maximum number of sessions of this node. 0 means no limit.
	MaxConnections int
	// GCTTL is how long old versions are kept. 0 means that it is unknown.
	GCTTL time.Duration
	// Settings contains the values of parameters that the configuration of the node determines, such as port.
	Settings map[string]string
	// Cluster provides the data for the spanlite_* views and functions. It may be nil.
	Cluster Cluster
	Logger  *slog.Logger
	// StatementLog receives the lines that settings such as log_statement ask for. The default is Logger.
	StatementLog *slog.Logger
	// Audit receives the changes of the schema, roles, privileges and settings. It may be nil.
	Audit *audit.Log
	// Backups executes the statements about backups.
	Backups Backups
	// Waits registers waits for tables with the deadlock detector. It may be nil.
	Waits catalog.Waits
	// Tracer records distributed traces. It may be nil.
	Tracer Tracer
	// PauseStatistics keeps the node from collecting statistics in the background, which evaluates indexed expressions.
	PauseStatistics bool
}

// Server is the SQL layer of one node. It creates sessions and contains their shared state. It is safe for concurrent use.
type Server struct {
	cfg    Config
	plans  planCache
	syntax syntaxCache
	// postings has the long lists of inverted indexes.
	postings *postings.Cache
	// statements contains the statistics for pg_stat_statements.
	statements *statementRegistry
	metrics    Metrics
	started    time.Time
	yielders   expr.Yielders
	// conflicts are the most recent conflicts of this node's clients.
	conflicts conflictLog
	// commits are the most recent transactions of this node that have written something.
	commits commitLog
	numbers numberLog
	notify  *notify.Hub
	slots   *slot.Store
	// roleShares divides cfg.Memory between roles.
	roleShares roleShares
	analyst    *analyst
	lockWatch  *lockWatch
	// reloads counts the calls of pg_reload_conf in the cluster.
	reloads atomic.Uint64
	// refusal is the error for all statements and commits. It is normally nil.
	refusal atomic.Pointer[sqlstate.Error]

	mu struct {
		sync.Mutex
		sessions      map[uint64]*Session
		lastSessionID uint64
	}
}

// Refuse makes all statements that read or write, and all commits, fail with e. Sessions stay connected. Refuse(nil) ends this
// state.
func (srv *Server) Refuse(e *sqlstate.Error) { srv.refusal.Store(e) }

// refused returns the error set by Refuse.
func (srv *Server) refused() error {
	e := srv.refusal.Load()
	if e == nil {
		return nil
	}
	own := *e
	return &own
}

// TableUsers returns the transactions on this node that use a table in the given mode or a stronger one.
func (srv *Server) TableUsers(table catalog.ID, from catalog.UseMode) (out []kv.TxnMeta) {
	srv.eachSession(func(s *Session) {
		if c := s.view.Load(); c != nil && c.UsesTable(table, from) {
			t := c.Holder()
			t.GatewayNode = srv.cfg.Node
			out = append(out, t)
		}
	})
	return out
}

// NewServer returns the SQL layer of a node.
func NewServer(cfg Config) *Server {
	if cfg.Logger == nil {
		cfg.Logger = slog.New(slog.DiscardHandler)
	}
	if cfg.StatementLog == nil {
		cfg.StatementLog = cfg.Logger
	}
	if cfg.Stats == nil {
		cfg.Stats = stats.NewCache()
	}
	srv := &Server{cfg: cfg, statements: newStatementRegistry(), started: time.Now()}
	srv.postings = postings.NewCache(cfg.PostingBytes, exec.NewMonitor(cfg.Memory, 0))
	srv.yielders = expr.NewYielders()
	srv.mu.sessions = map[uint64]*Session{}
	hub := notify.Config{DB: cfg.DB, Logger: cfg.Logger}
	if cfg.Cluster != nil {
		hub.WakeOthers = cfg.Cluster.WakeListeners
	}
	srv.notify = notify.NewHub(hub)
	srv.slots = &slot.Store{DB: srv.catalogDB(), Cluster: cfg.ClusterID, MaxAge: srv.maxSlotAge}
	srv.analyst = newAnalyst(srv)
	srv.lockWatch = newLockWatch(srv)
	return srv
}

// Close stops background work. All sessions must have ended.
func (srv *Server) Close() {
	srv.analyst.close()
	srv.lockWatch.close()
	srv.notify.Close()
}

func (srv *Server) removeSession(s *Session) {
	srv.mu.Lock()
	defer srv.mu.Unlock()
	delete(srv.mu.sessions, s.id)
}

// Activities returns what the open sessions are doing.
func (srv *Server) Activities() []Activity {
	all := []Activity{}
	srv.eachSession(func(s *Session) { all = append(all, s.Activity()) })
	return all
}

// clusterActivities is like Activities, but adds the sessions of the other nodes that answer.
func (srv *Server) clusterActivities(ctx context.Context) []Activity {
	all := srv.Activities()
	if c := srv.cfg.Cluster; c != nil {
		all = append(all, c.Sessions(ctx)...)
	}
	return all
}

// eachSession calls f for every open session.
func (srv *Server) eachSession(f func(*Session)) {
	srv.mu.Lock()
	all := make([]*Session, 0, len(srv.mu.sessions))
	for _, s := range srv.mu.sessions {
		all = append(all, s)
	}
	srv.mu.Unlock()
	for _, s := range all {
		f(s)
	}
}
