// Package pgcron runs SQL on a schedule, with the functions and tables of pg_cron.
//
// The tables are ordinary ones, which pg_cron.sql creates. So dumps, backups, transactions and policies need nothing special. In this
// package, an entry is a row of cron.job, and a run is the execution of its command for one time.
//
// CREATE EXTENSION also creates the scheduler of the database, which is a job of package job. It reads the entries every second
// (scheduler.go), and ends when the extension is gone. A copy of the database has no scheduler, and that of a copied cluster is paused.
// So no copy repeats the work of its original until a superuser calls cron.start().
//
// # Each run happens once
//
//	begin     one transaction moves the entry past this time, and notes the run in cron.job_state and cron.job_run_details
//	attempt   one transaction raises the number in the run's receipt; then a session of the owner runs the command
//	end       one transaction records the result, and deletes the receipt
//
// These transactions fail unless the node still owns the scheduler. The next owner continues each run that has not ended.
//
// Each commit of the command checks that the receipt has the number of its attempt, and marks the receipt. So an earlier attempt
// cannot commit once a later one has begun. No attempt begins once the receipt is marked. The receipt is a key outside of the
// database, because the command can run in another database, and must not be able to change it (run.go).
//
// # Privileges
//
// A trigger lets only superusers write the entries of other roles. The command runs in a session in which its owner has logged in,
// so RESET ROLE leads nowhere. cron.job_state ties the names of the owner and the database to their IDs. The scheduler's own sessions
// are those of root. They run no user-defined code, and ignore the settings of the database.
package pgcron

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/job/crontab"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

//go:embed pg_cron.sql
var script string

const name = "pg_cron"

// Extension describes pg_cron.
var Extension = &extension.Extension{
	Name: name, Version: "1.6", Comment: "Job scheduler for PostgreSQL", Untrusted: true, Script: script, Functions: functions,
	Settings: []settings.Variable{timeZone, launch},
}

var (
	timeZone = settings.OfTimeZone(settings.Variable{
		Name: "cron.timezone", Context: settings.Sighup, Cluster: true, Boot: "GMT", Desc: "Sets the time zone of the schedules of SQL.",
	})
	launch = settings.Variable{
		Name: "cron.launch_active_jobs", Kind: settings.Bool, Context: settings.Sighup, Cluster: true, Boot: "on", Desc: "Lets scheduled SQL run.",
	}
)

// Caller is the session that calls a function.
type Caller interface {
	// Jobs returns the jobs of the node, the catalog of the open transaction, and the current role.
	Jobs() (*job.Runner, *catalog.Collection, catalog.ID)
}

// functions returns the functions that the script uses.
func functions() []*expr.Function {
	return slices.Concat(
		expr.SystemFunc("cron_check_schedule(text) returns bool", checkSchedule),
		expr.SystemFunc("cron_is_scheduler(int8) volatile returns bool", isScheduler),
		expr.SystemFunc("cron_start_scheduler(int8) volatile returns int8", startScheduler),
	)
}

func checkSchedule(_ Caller, _ *expr.EvalContext, _ *expr.Call, args []types.Datum) (types.Datum, error) {
	if _, err := crontab.Parse(args[0].Str()); err != nil {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid schedule: %.500s", args[0].Str()).WithDetail("%v", err).
			WithHint("Examples are '30 2 * * *', '@daily' and '10 seconds'.")
	}
	return types.True, nil
}

// payloadOf returns the payload of the scheduler of a database.
func payloadOf(database catalog.ID) []byte {
	return binary.BigEndian.AppendUint32(nil, uint32(database))
}

// findScheduler returns a job if it is a running or paused scheduler of the caller's database. Otherwise it returns nil.
func findScheduler(ctx context.Context, c Caller, id types.Datum) (*job.Job, error) {
	jobs, coll, _ := c.Jobs()
	j, err := jobs.Read(ctx, coll.Txn(), uint64(id.Int()))
	if sqlstate.CodeOf(err) == sqlstate.UndefinedObject {
		return nil, nil
	}
	if err != nil || j.Kind != job.Cron || j.Status > job.Paused || !bytes.Equal(j.Payload, payloadOf(coll.Path.Database)) {
		return nil, err
	}
	return j, nil
}

func isScheduler(c Caller, ec *expr.EvalContext, _ *expr.Call, args []types.Datum) (types.Datum, error) {
	j, err := findScheduler(ec.Ctx, c, args[0])
	return types.NewBool(j != nil && j.Status == job.Running), err
}

// startScheduler resumes a scheduler, or creates one. It returns its ID.
func startScheduler(c Caller, ec *expr.EvalContext, _ *expr.Call, args []types.Datum) (types.Datum, error) {
	jobs, coll, role := c.Jobs()
	if !coll.Rights().IsSuperuser(role) {
		return types.Null, sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to start the scheduler")
	}
	switch j, err := findScheduler(ec.Ctx, c, args[0]); {
	case err != nil || j != nil && j.Status == job.Running:
		return args[0], err
	case j != nil:
		return args[0], jobs.Change(ec.Ctx, coll, j.ID, func(j *job.Job) error { return j.SetStatus(job.Running) })
	}
	id, err := jobs.Create(ec.Ctx, coll, job.Spec{Kind: job.Cron, Description: "scheduled SQL of " + ec.Database.Name, Creator: catalog.RoleRoot, Payload: payloadOf(coll.Path.Database)})
	return types.NewInt(int64(id)), err
}
