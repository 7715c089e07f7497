package observe

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/advisory"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/replication"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// endExports is called at the end of a transaction.
func (a *activity) endExports() {
	if a.snapshots != nil { // only this goroutine writes it
		a.mu.Lock()
		defer a.mu.Unlock()
		a.snapshots = nil
	}
}

// exportedMax is the number of exported snapshots that a transaction remembers.
const exportedMax = 100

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
	Encrypted        bool `json:",omitempty"`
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
	AdvisoryLocks []advisory.Lock `json:",omitempty"`
	// AsOf is the oldest time that the transaction reads through AS OF SYSTEM TIME or an imported snapshot, or 0.
	AsOf hlc.Timestamp `json:",omitempty"`
	// Snapshots are the snapshots that the open transaction has exported.
	Snapshots []hlc.Timestamp `json:",omitempty"`
	// Replication is set for a replication connection, and Stream while it sends changes.
	Replication bool                `json:",omitempty"`
	Stream      *replication.Status `json:",omitempty"`
}

// ReadsFrom returns the time of the oldest snapshot that the session may still read, or zero if it has no transaction. It ignores
// max_staleness.
func (a *Activity) ReadsFrom() time.Time {
	if a.AsOf != 0 && !a.TransactionStart.IsZero() && a.AsOf.Time().Before(a.TransactionStart) {
		return a.AsOf.Time()
	}
	return a.TransactionStart
}

// activityQueryBytesMax is PostgreSQL's track_activity_query_size.
const activityQueryBytesMax = 1024

// BeginActivity records the start of a statement.
func (r *Recorder) BeginActivity(query string) {
	a := &r.activity
	query = sqlstate.Clip(query, activityQueryBytesMax)
	now := r.state.Eval.Clock.Date()
	a.mu.Lock()
	defer a.mu.Unlock()
	r.countState(now)
	a.state, a.previous, a.query, a.queryStart, a.changed = "active", a.query, query, now, now
	a.txnStarted = r.state.Txn.Date
	if a.txnStarted.IsZero() {
		a.txnStarted = now
	}
	a.application = r.state.Vars.ApplicationName
}

// countState adds the time since the last change of state to the statistics of the database. It is called with the lock held when
// the state changes.
func (r *Recorder) countState(now time.Time) {
	switch a := &r.activity; a.state {
	case "active":
		r.usage.ActiveTime.Add(max(0, now.Sub(a.changed)).Microseconds())
	case "idle in transaction", "idle in transaction (aborted)":
		r.usage.IdleInTxnTime.Add(max(0, now.Sub(a.changed)).Microseconds())
	}
}

// EndActivity records the end of a statement.
func (r *Recorder) EndActivity() {
	a := &r.activity
	now := r.state.Eval.Clock.Date()
	a.mu.Lock()
	defer a.mu.Unlock()
	r.countState(now)
	a.changed = now
	a.state, a.txnStarted = "idle", time.Time{}
	switch r.state.Txn.Block {
	case session.BlockOpen, session.BlockImplicit:
		a.state, a.txnStarted = "idle in transaction", r.state.Txn.Date
	case session.BlockFailed:
		a.state = "idle in transaction (aborted)"
	}
	a.application = r.state.Vars.ApplicationName
}

// Export makes a snapshot known to other sessions until the end of the transaction.
func (r *Recorder) Export(ts hlc.Timestamp) {
	a := &r.activity
	a.mu.Lock()
	defer a.mu.Unlock()
	if !slices.Contains(a.snapshots, ts) {
		// Readers keep the old slice.
		a.snapshots = append(slices.Clone(a.snapshots[max(len(a.snapshots)-exportedMax+1, 0):]), ts)
	}
}

// Activity describes what the session is doing, except for its advisory locks and its stream of changes. It is safe for concurrent use.
func (r *Recorder) Activity() Activity {
	s, a := r.state, &r.activity
	var locks []catalog.TableLockInfo
	id, xid := "", uint32(0)
	if c := s.TxnCatalog.Load(); c != nil {
		holder := c.Locks.Holder().ID
		locks, id = c.Locks.RelationLocks(), holder.Short()
		if info, ok := s.Node.DB.Lookup(holder); ok {
			xid = info.Number.XID()
		}
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	return Activity{
		Txn: id, XID: xid, TableLocks: locks, Snapshots: a.snapshots, AsOf: hlc.Timestamp(s.OldestRead.Load()),
		PID: s.Args.PID, User: s.Args.User, Database: s.Args.Database, RemoteAddr: s.Args.RemoteAddr, Encrypted: s.Args.Encrypted,
		BackendStart: a.started, QueryStart: a.queryStart, StateChange: a.changed,
		State: a.state, Query: hideSecrets(a.query), SessionID: s.ID,
		ApplicationName: types.TruncateName(a.application), QueryID: a.queryID.Load(), TransactionStart: a.txnStarted,
		DatabaseID: s.Database, UserID: s.LoginUserID, Replication: s.Args.Replication,
	}
}
