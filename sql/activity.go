package sql

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication"
)

// activity is the part of a session's state that pg_stat_activity shows. The goroutines of other sessions read it, so it has its
// own lock.
type activity struct {
	mu         sync.Mutex
	started    time.Time // start of the session
	state      string    // "idle", "active", "idle in transaction" ...
	query      string    // may contain secrets; see hideSecrets
	previous   string    // the previous statement
	queryStart time.Time
	changed    time.Time
	// application is the setting application_name. txnStarted is the start of the current transaction. The session updates it
	// when a statement starts or ends.
	application string
	txnStarted  time.Time
	// queryID is the latest statement's queryid in pg_stat_statements.
	queryID atomic.Int64
	// snapshots are the snapshots that the open transaction has exported.
	snapshots []hlc.Timestamp
}

// Activity is a row of pg_stat_activity.
type Activity struct {
	PID              uint32
	User, Database   string
	ApplicationName  string
	RemoteAddr       string
	BackendStart     time.Time
	QueryStart       time.Time
	StateChange      time.Time
	State            string
	Query            string
	SessionID        uint64
	TransactionStart time.Time
	QueryID          int64 `json:",omitempty"`
	// DatabaseID is the session's database, and UserID the role that has logged in.
	DatabaseID, UserID catalog.ID
	// Txn is the short ID of the open transaction. XID is its 32-bit number. It is 0 if the transaction only reads and
	// has not asked for its number.
	Txn string `json:",omitempty"`
	XID uint32 `json:",omitempty"`
	// TableLocks are the transaction's locks on relations.
	TableLocks []catalog.TableLockInfo `json:",omitempty"`
	// AdvisoryLocks are the advisory locks that the session holds.
	AdvisoryLocks []AdvisoryLock `json:",omitempty"`
	// Snapshots are the snapshots that the open transaction has exported.
	Snapshots []hlc.Timestamp `json:",omitempty"`
	// Replication is set for a replication connection, and Stream while it sends changes.
	Replication bool                `json:",omitempty"`
	Stream      *replication.Status `json:",omitempty"`
}

// activityQueryBytesMax is PostgreSQL's track_activity_query_size.
const activityQueryBytesMax = 1024

// beginActivity records the start of a statement.
func (s *Session) beginActivity(query string) {
	a := &s.activity
	if len(query) > activityQueryBytesMax {
		query = query[:activityQueryBytesMax]
	}
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	s.countState(now)
	a.state, a.previous, a.query, a.queryStart, a.changed = "active", a.query, query, now, now
	if a.txnStarted = s.txn.started; a.txnStarted.IsZero() {
		a.txnStarted = now
	}
	a.application = s.vars.ApplicationName
}

// countState adds the time since the last change of state to the statistics of the database. It is called with the lock held when
// the state changes.
func (s *Session) countState(now time.Time) {
	switch a := &s.activity; a.state {
	case "active":
		s.usage.ActiveTime.Add(now.Sub(a.changed).Microseconds())
	case "idle in transaction", "idle in transaction (aborted)":
		s.usage.IdleInTxnTime.Add(now.Sub(a.changed).Microseconds())
	}
}

// endActivity records the end of a statement.
func (s *Session) endActivity() {
	if len(s.portals) == 0 && s.unnamedPortal.run == nil {
		s.memory.Forget()
	}
	s.syntax.Close()
	a := &s.activity
	now := time.Now()
	a.mu.Lock()
	defer a.mu.Unlock()
	s.countState(now)
	a.changed = now
	a.state, a.txnStarted = "idle", time.Time{}
	switch s.txn.block {
	case blockOpen, blockImplicit:
		a.state, a.txnStarted = "idle in transaction", s.txn.started
	case blockFailed:
		a.state = "idle in transaction (aborted)"
	}
	a.application = s.vars.ApplicationName
}

// Activity describes what the session is doing. It is safe for concurrent use.
func (s *Session) Activity() Activity {
	a := &s.activity
	var locks []catalog.TableLockInfo
	id, xid := "", uint32(s.number.Load())
	if c := s.view.Load(); c != nil {
		holder := c.Holder().ID
		locks, id = c.RelationLocks(), holder.Short()
		if slices.ContainsFunc(locks, func(k catalog.TableLockInfo) bool { return k.Mode != "AccessShareLock" }) {
			xid = holder.XID()
		}
	}
	advisory := s.advisoryShown()
	a.mu.Lock()
	defer a.mu.Unlock()
	return Activity{
		Txn: id, XID: xid, TableLocks: locks, AdvisoryLocks: advisory, Snapshots: a.snapshots,
		PID: s.args.PID, User: s.args.User, Database: s.args.Database, RemoteAddr: s.args.RemoteAddr,
		BackendStart: a.started, QueryStart: a.queryStart, StateChange: a.changed,
		State: a.state, Query: hideSecrets(a.query), SessionID: s.id,
		ApplicationName: a.application, QueryID: a.queryID.Load(), TransactionStart: a.txnStarted,
		DatabaseID: s.database, UserID: s.loginUserID,
		Replication: s.args.Replication, Stream: s.slots.Status(),
	}
}
