// Package host shows sessions, nodes and the cluster to SQL. It answers the system views and functions that need more than the catalog.
//
// Packages system and sysfunc compute what follows from descriptors. They lie below sessions, so they declare the rest as interfaces:
//
//	system.Host   Session  pg_settings, pg_stat_activity, pg_locks, statistics  views.go, locks.go
//	sysfunc.Host  Catalog  the role, the settings and the binder of the caller  catalog.go
//
// Functions and SetFunctions define the functions about the same state, such as pg_cancel_backend and pg_current_snapshot.
//
// Most answers cover the whole cluster. A Node joins what its own sessions say (Local) with the replies of the other nodes (Cluster).
// A node that does not answer is left out, unless the result would then be wrong, as for a snapshot.
//
// The package executes no statements. The hosts that do, for routines and subscriptions, need portals and so belong to package sql.
package host

import (
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/sql/catalog/system"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/notify"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/replication/slot"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
)

// Node is what the hosts of a node's sessions share. It is safe for concurrent use.
type Node struct {
	Local    Local
	Cluster  Cluster
	Shared   *session.Node
	Observer *observe.Node
	Queries  *query.Node
	Slots    *slot.Store
	Jobs     *job.Runner
	// Settings are those that the node's configuration determines.
	Settings map[string]string
	Temp     *run.TempSpace
	Started  time.Time

	measured atomic.Pointer[measurement]
}

// Local reaches the sessions of this node.
type Local interface {
	Activities() []observe.Activity
	Signal(SignalRequest) SignalResult
	// NotificationUsage returns the used fraction of the fullest queue of notifications.
	NotificationUsage() float64
}

// Portals lists the cursors and the prepared statements of a session.
type Portals interface {
	Cursors(emit func(system.Cursor) error) error
	PreparedStatements(emit func(system.PreparedStatement) error) error
}

// Session answers for one session, with the privileges of its role. Only the session's goroutine may use it.
type Session struct {
	Portals
	Node          *Node
	State         *session.State
	Catalog       Catalog
	Variables     *session.Variables
	Access        *access.Checker
	Recorder      *observe.Recorder
	Notifications *notify.Session

	usage statementUsage
}
