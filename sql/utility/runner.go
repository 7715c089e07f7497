package utility

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/catalog/stats/analyst"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/observe"
	"github.com/spanlite/spanlite/sql/query"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// Config has the services of a node that the statements use.
type Config struct {
	Schema      *change.Node
	Stats       *stats.Cache
	Analyst     *analyst.Analyst
	Jobs        *job.Runner
	Backups     Backups
	Changefeeds Changefeeds
}

// Runner executes the statements of one session.
type Runner struct {
	Config
	State    *session.State
	Recorder *observe.Recorder
	Planner  *query.Planner
	Executor *query.Executor
	Past     *query.Past
	// DDL is the session for bulk loads.
	DDL *change.Session
}

// Load executes LOAD.
func (u *Runner) Load(st *ast.Load) error {
	if !u.State.IsSuperuser() && !strings.HasPrefix(st.File, "$libdir/plugins/") {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "access to library \"%s\" is not allowed", st.File)
	}
	return u.State.Vars.Load(st.File)
}

// Checkpoint executes CHECKPOINT. It has nothing to do, because each commit is durable.
func (u *Runner) Checkpoint() error {
	if !u.State.Catalog().Rights().HasRightsOf(u.State.UserID, catalog.RoleCheckpoint) {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to execute CHECKPOINT command").
			WithDetail("Only roles with privileges of the \"pg_checkpoint\" role may execute this command.")
	}
	return nil
}
