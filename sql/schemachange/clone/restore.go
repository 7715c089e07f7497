package clone

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// RESTORE is a job that copies objects from a backup (see copy.go). One transaction creates all descriptors and records that the
// job is done, so nobody sees a part of the result. Before an attempt writes data, it saves their key space. The next attempt,
// which may be on another node, deletes them and starts again. A job that has failed or was cancelled also deletes them.

const (
	// checkpointInterval is the minimum time between two reports of progress.
	checkpointInterval = time.Second
	// noticesMax is the maximum number of notices that a job keeps for its statement.
	noticesMax = 100
)

// RestoreTask says what a job restores. It is a part of the job's payload, as JSON.
type RestoreTask struct {
	// Database is the database in the backup. NewDatabase is its new name in RESTORE DATABASE.
	Database, NewDatabase string
	// Table is the table of RESTORE TABLE, which may be in one of Schemas. NewSchema and NewTable are set by AS. Into is the
	// session's database.
	Table               string
	Schemas             []string
	NewSchema, NewTable string
	Into                catalog.ID
	// FallbackOwner is the role that gets the objects of missing roles, or 0.
	FallbackOwner catalog.ID
}

// String names the restored object for operators.
func (t RestoreTask) String() string {
	if t.Table == "" {
		return fmt.Sprintf("database %s as %s", t.Database, t.NewDatabase)
	}
	return fmt.Sprintf("table %s of database %s as %s", t.Table, t.Database, cmp.Or(t.NewTable, t.Table))
}

// Backup is one moment of the backups in a location.
type Backup interface {
	Origin
	// LastMoment returns the last moment of the location at which an object matches, or 0 if there is none.
	LastMoment(ctx context.Context, match func(catalog.Descriptor) bool) (hlc.Timestamp, error)
	// Spread copies ascending parts in tasks, on several nodes if it can. It adds each task to tally, and reports its progress to
	// advance. If the parts are too small, it does nothing and returns false.
	Spread(ctx context.Context, parts []Part, tally *Tally, advance func(done, all int) error) (bool, error)
}

// restoreProgress is the progress of a job, as JSON.
type restoreProgress struct {
	// Space contains the data of the last attempt. Done means that its transaction has committed.
	Space   copySpace
	Done    bool
	Notices []string
	// Detail and Hint belong to the error of a failed job.
	Detail, Hint string
}

// NewRestoreTask returns the task for a RESTORE statement. It does not set FallbackOwner.
func NewRestoreTask(coll *catalog.Collection, stmt *ast.Restore) (task RestoreTask, err error) {
	if stmt.Kind == ast.ObjectDatabase {
		task.Database, task.NewDatabase = stmt.Name.Name, cmp.Or(stmt.As.Name, stmt.Name.Name)
	} else {
		db := coll.CurrentDatabase()
		if db == nil || stmt.As.Catalog != "" && stmt.As.Catalog != db.Name {
			return task, sqlstate.New(sqlstate.FeatureNotSupported, "RESTORE TABLE creates the table in the current database")
		}
		task.Database, task.Into = cmp.Or(stmt.Name.Catalog, db.Name), db.ID
		task.Table, task.Schemas = stmt.Name.Name, schemasFor(stmt.Name, coll.Path)
		task.NewSchema, task.NewTable = stmt.As.Schema, stmt.As.Name
	}
	return task, nil
}

// RestoreOutcome returns the notices and the error of a job that has ended. err is the result of waiting for it.
func RestoreOutcome(j *job.Job, err error) (notices []string, _ error) {
	p, _ := progressOf(j) // the job has read it before
	if p.Done {
		return p.Notices, nil // also if the job was cancelled after its commit
	}
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && j.Status == job.Failed {
		err = &sqlstate.Error{Code: e.Code, Message: e.Message, Detail: p.Detail, Hint: p.Hint}
	}
	return nil, err
}

// restoreRun is one call of Executor.Restore. It implements copyWatcher.
type restoreRun struct {
	e        *change.Node
	run      *job.Run
	task     RestoreTask
	progress restoreProgress
	reported time.Time
	// tally belongs to the last attempt.
	tally *Tally
}

func progressOf(j *job.Job) (p restoreProgress, err error) {
	if len(j.Progress) > 0 {
		err = json.Unmarshal(j.Progress, &p)
	}
	return p, job.Permanent(err)
}

// Restore is the Run method of the job's worker. open returns the backup. It is not called if the work is already done. rows has the
// sizes of the tables that this call has restored.
func Restore(ctx context.Context, e *change.Node, run *job.Run, task RestoreTask, open func() (Backup, error)) (rows map[catalog.ID]int64, _ error) {
	progress, err := progressOf(run.Job)
	if err != nil || progress.Done {
		return nil, err
	}
	from, err := open()
	if err != nil {
		return nil, err
	}
	a := &restoreRun{e: e, run: run, task: task, progress: progress}
	if err = e.Transact(ctx, nil, func(x *change.Txn) error { return a.attempt(x, from) }); err == nil {
		return a.tally.Rows, nil
	}
	failure, final := FinalError(err)
	if !final || ctx.Err() != nil || kv.IsAmbiguous(err) {
		return nil, err
	}
	return nil, cmp.Or(run.Checkpoint(ctx, func(s *job.State) {
		s.Progress, _ = json.Marshal(restoreProgress{Space: a.progress.Space, Detail: failure.Detail, Hint: failure.Hint})
	}), job.Permanent(failure))
}

// FinalError returns the error with which a restore fails, or false if the job must retry. Errors of the backup and of the statement are
// final. So is a full disk, because the retries would keep it full for all clients. Other errors come from the cluster, which recovers.
func FinalError(err error) (*sqlstate.Error, bool) {
	if _, full := errors.AsType[*kv.DiskFullError](err); full {
		return sqlstate.From(err), true
	}
	return errors.AsType[*sqlstate.Error](err)
}

// CleanRestore is the Clean method of the job's worker.
func CleanRestore(ctx context.Context, e *change.Node, run *job.Run) error {
	progress, err := progressOf(run.Job)
	if err != nil || progress.Done {
		return err
	}
	return clearAttempt(ctx, e, progress.Space)
}

// clearAttempt deletes the data of a failed attempt. Other nodes may not have stopped writing them, so a new guard deletes them again
// later. The attempt's own guard does not suffice, because its period has begun with the attempt.
func clearAttempt(ctx context.Context, e *change.Node, space copySpace) error {
	if space == (copySpace{}) {
		return nil
	}
	if err := clearCopy(ctx, e, space); err != nil {
		return err
	}
	guard, err := e.Queue.New(ctx, job.Guard, space.spans()...)
	if err != nil {
		return err
	}
	defer e.Queue.Release(guard)
	return e.Queue.Write(ctx, guard)
}

// attempt restores the objects in the transaction of x.
func (a *restoreRun) attempt(x *change.Txn, from Backup) error {
	if err := clearAttempt(x.Ctx, a.e, a.progress.Space); err != nil {
		return err
	}
	a.progress = restoreProgress{}
	w := a.e.NewWorker(x.Ctx, x.Catalog)
	w.OnNotice = func(e *sqlstate.Error) {
		if n := len(a.progress.Notices); n < noticesMax {
			a.progress.Notices = append(a.progress.Notices, e.Message)
		} else {
			a.progress.Notices[n-1] = "further notices are left out"
		}
	}
	x.Session, x.Catalog.Path.Database = w.Session(), a.task.Into
	err := copyForeign(x, from, func(m *foreignCopy) error {
		m.fallbackOwner, m.watcher, a.tally = a.task.FallbackOwner, a, &m.tally
		db := databaseNamed(m.catalog, a.task.Database)
		switch {
		case db == nil:
			missing := sqlstate.New(sqlstate.InvalidCatalogName, "database %q is not in the backup", a.task.Database)
			return withMoment(x.Ctx, missing, from, func(d catalog.Descriptor) bool {
				return d.DescKind() == catalog.KindDatabase && d.Head().Name == a.task.Database
			})
		case a.task.Table == "":
			return m.restoreDatabase(db, a.task.NewDatabase)
		}
		return m.restoreTable(&a.task, db, from)
	})
	if err != nil {
		return err
	}
	done := a.progress
	done.Done = true
	return a.run.CheckpointIn(x.Ctx, x.Catalog.Txn(), func(s *job.State) { s.Progress, _ = json.Marshal(done) })
}

func (a *restoreRun) begin(ctx context.Context, space copySpace) error {
	a.progress.Space = space
	return a.run.Checkpoint(ctx, func(s *job.State) {
		s.Progress, _ = json.Marshal(restoreProgress{Space: space})
		s.Step, s.Fraction = "copying", 0
	})
}

func (a *restoreRun) advance(ctx context.Context, what string, done, all int, bytes int64) error {
	if time.Since(a.reported) < checkpointInterval {
		return nil
	}
	a.reported = time.Now()
	return a.run.Checkpoint(ctx, func(s *job.State) {
		s.Step = fmt.Sprintf("copying %s (%d of %d), %d MB so far", what, min(done+1, all), all, bytes>>20)
		s.Fraction = float64(done) / float64(all)
	})
}

// withMoment adds a hint to the error for a missing object, if the backups have it at another moment.
func withMoment(ctx context.Context, missing *sqlstate.Error, from Backup, match func(catalog.Descriptor) bool) error {
	switch at, err := from.LastMoment(ctx, match); {
	case err != nil:
		return missing.WithHint("If it was dropped, restore an earlier moment with AS OF SYSTEM TIME. The view spanlite_events has the time of each DROP.")
	case at != 0:
		return missing.WithHint("The backups have it at another moment. The last one is AS OF SYSTEM TIME '%s'.", at.Time().UTC().Format("2006-01-02 15:04:05.000000-07"))
	}
	return missing
}

// restoreTable copies a table of a database of a backup.
func (m *foreignCopy) restoreTable(task *RestoreTask, db *catalog.Database, from Backup) error {
	if ok, err := m.x.Catalog.LockShared(m.x.Ctx, task.Into); !ok {
		return cmp.Or(err, error(sqlstate.New(sqlstate.InvalidCatalogName, "the database has been dropped")))
	}
	if into, ok := m.x.Catalog.ByID(task.Into).(*catalog.Database); ok && !into.Locale.SameRules(db.Locale) {
		return sqlstate.New(sqlstate.InvalidParameterValue, "database %q in the backup has another locale than database %q", db.Name, into.Name).
			WithHint("Restore the table into a database with the same locale.")
	}
	for _, schema := range task.Schemas {
		for t := range catalog.TablesInRanges(m.catalog, db.ID) {
			if t.Name != task.Table || m.nameOf(t.Schema) != schema {
				continue
			}
			if err := change.RequireKind(t, ast.ObjectTable); err != nil {
				return err
			}
			return m.copyTable(t, ast.ObjectName{Pos: ast.NoPos, Schema: task.NewSchema, Name: task.NewTable}, nil)
		}
	}
	missing := sqlstate.New(sqlstate.UndefinedTable, "table %q of database %q is not in the backup", task.Table, task.Database).
		WithDetail("The schemas searched were: %s.", strings.Join(task.Schemas, ", "))
	return withMoment(m.x.Ctx, missing, from, func(d catalog.Descriptor) bool {
		t := catalog.TableInRanges(d)
		return t != nil && t.Name == task.Table && t.Database == db.ID &&
			(m.catalog.ByID(t.Schema) == nil || slices.Contains(task.Schemas, m.nameOf(t.Schema))) // the schema may be dropped too
	})
}
