package pgcron

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/lease"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

const (
	// pollInterval is the interval at which a scheduler reads the entries.
	pollInterval = time.Second
	// runsMax limits the concurrent runs of a scheduler, as in pg_cron. runsOfRoleMax keeps one role from taking them all.
	runsMax, runsOfRoleMax = 32, 8
	// runsReserved further runs are only for superusers.
	runsReserved = 8
	// pruneInterval is the interval at which a scheduler runs pruneStates.
	pruneInterval = time.Hour
	// startsOfRoleMax limits the runs that a role begins in one second. Their bookkeeping has neither its priority nor its limits.
	startsOfRoleMax = 16
	// delayMax is the delay up to which each time gets its own run. After a longer one, a single run stands for all missed times.
	delayMax = time.Minute
)

// Login describes a session.
type Login struct {
	Database, User string
	// Scheduler asks for a session of root that runs no code of users. User is then ignored.
	Scheduler bool
	// BeforeCommit is called before each commit with writes. An error rolls the transaction back.
	BeforeCommit func(context.Context, catalog.Txn) error
}

// Session is a session without a client.
type Session interface {
	// Identity returns the process ID, the role and the database.
	Identity() (pid uint32, role, database catalog.ID)
	// Query runs statements, and returns their rows. The columns must be texts. NULL becomes the empty string.
	Query(text string) ([][]string, error)
	// Run runs statements that must not leave a transaction open. It returns the tag or the number of rows of the last one.
	Run(text string) (string, error)
	// Txn returns the transaction of the open block.
	Txn() catalog.Txn
	Close()
}

// Worker runs schedulers.
type Worker struct {
	DB      catalog.DB
	Catalog *lease.Source
	Clock   *hlc.Clock
	// Open opens a session, which ends with ctx.
	Open func(ctx context.Context, login Login) (Session, error)
}

// scheduler is the state of one job.Run.
type scheduler struct {
	*Worker
	job      *job.Job
	database catalog.ID
	// ended gets each run when its goroutine ends.
	ended chan *run
	wg    sync.WaitGroup

	// The remaining fields belong to the goroutine of Worker.Run.

	// running has the runs by their entries.
	running map[string]*run
	// starts counts the runs that each role has begun during one second, whose Unix time is in second.
	starts map[string]int
	second int64
	// wasSuspended means that the last poll has found the launch of runs turned off.
	wasSuspended bool
	// pruned is the time of the last attempt at pruneStates.
	pruned time.Time
}

// errGone means that the database no longer exists, or no longer has this scheduler.
var errGone = errors.New("the scheduler has been removed")

// Run implements job.Worker.
func (w *Worker) Run(ctx context.Context, attempt *job.Run) error {
	if err := w.Catalog.Refresh(ctx); err != nil {
		return err
	}
	s := &scheduler{
		Worker: w, job: attempt.Job, database: catalog.ID(binary.BigEndian.Uint32(attempt.Job.Payload)),
		ended: make(chan *run, runsMax+runsReserved), running: map[string]*run{},
	}
	if err := s.serve(ctx, attempt); !errors.Is(err, errGone) {
		return err
	}
	return w.Clean(ctx, attempt)
}

// serve polls until the scheduler is stopped. It only reports other errors, because its return would interrupt all runs.
func (s *scheduler) serve(ctx context.Context, attempt *job.Run) error {
	defer s.wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var failure error
	for shown := s.job.Error != ""; ; {
		switch failure = cmp.Or(failure, s.poll(ctx)); {
		case errors.Is(failure, errGone), errors.Is(failure, job.ErrTaken):
			return failure
		case failure != nil:
			shown = attempt.Report(ctx, sqlstate.From(failure)) == nil || shown
		case shown:
			shown = attempt.Checkpoint(ctx, func(*job.State) {}) != nil
		}
		failure = nil
		due := make(chan struct{})
		wait := pollInterval - time.Duration(s.Clock.Date().UnixNano())%pollInterval
		stop := s.Clock.Time().At(s.Clock.Time().Now().Add(wait), func() { close(due) })
		select {
		case <-due:
		case r := <-s.ended:
			failure = s.collect(r)
		case <-ctx.Done():
		}
		if stop(); ctx.Err() != nil {
			return ctx.Err()
		}
	}
}

// collect forgets r and the other runs that have ended, so that one poll follows them all. It returns their first failure.
func (s *scheduler) collect(r *run) (failure error) {
	for ; ; r = <-s.ended {
		delete(s.running, r.entry)
		if failure = cmp.Or(failure, r.failure); len(s.ended) == 0 {
			return failure
		}
	}
}

// extensionOf returns the extension in a database, or nil.
func (s *scheduler) extensionOf(database catalog.ID) *catalog.Extension {
	for e := range catalog.Referring[*catalog.Extension](s.Catalog.Snapshot(), database) {
		if e.Name == name {
			return e
		}
	}
	return nil
}

// asRoot calls fn with a session of the scheduler.
func (s *scheduler) asRoot(ctx context.Context, fn func(Session) error) error {
	db, e := s.Catalog.Snapshot().ByID(s.database), s.extensionOf(s.database)
	if db == nil || e == nil {
		return errGone
	}
	session, err := s.Open(ctx, Login{Database: db.Head().Name, Scheduler: true})
	if err != nil {
		return err
	}
	defer session.Close()
	// The owner of a database can give its name to another one, and can create a schema cron if the real one has been renamed.
	// The transaction keeps the tables from being dropped afterwards.
	rows, err := session.Query(fmt.Sprintf(`BEGIN; LOCK cron.scheduler IN ACCESS SHARE MODE;
		SELECT 'cron.scheduler'::regclass::oid::text FROM cron.scheduler WHERE job = %d`, s.job.ID))
	if _, _, database := session.Identity(); err != nil || database != s.database {
		return cmp.Or(err, errors.New("the database has been renamed"))
	}
	if len(rows) == 0 || e.Script.Member(catalog.ID(number(rows[0][0]))) == nil {
		return errGone
	}
	if err := fn(session); err != nil {
		return err
	}
	_, err = session.Query("COMMIT")
	return err
}

// write is like asRoot, but commits only if this node still owns the scheduler.
func (s *scheduler) write(ctx context.Context, fn func(Session) error) error {
	return s.asRoot(ctx, func(session Session) error {
		if err := fn(session); err != nil {
			return err
		}
		return job.Lock(ctx, session.Txn(), s.job) // last, because fn can wait for the transactions of users
	})
}

func (s *scheduler) setting(v settings.Variable) string {
	return cmp.Or(catalog.SystemSetting(s.Catalog.Snapshot().ByID(catalog.ClusterSettings), v.Name), v.Boot)
}

// suspended reports whether no run may begin. A database that is read-only by default follows another one, where the runs happen.
func (s *scheduler) suspended() bool {
	isOn := func(text string) bool {
		d, err := types.ParseText(types.Bool, text, types.DefaultSettings())
		return err == nil && d.Bool()
	}
	db, _ := s.Catalog.Snapshot().ByID(s.database).(*catalog.Database)
	return db == nil || !isOn(s.setting(launch)) ||
		slices.ContainsFunc(db.Settings, func(p catalog.Param) bool { return p.Name == "default_transaction_read_only" && isOn(p.Value) })
}

// sinceMicros is the column since as a number.
const sinceMicros = "(extract(epoch FROM since) * 1000000)::int8"

// entriesQuery returns the active entries and the runs that have not ended. The entry that has waited longest comes first.
const entriesQuery = `SELECT jobid::text, username, schedule, ` + sinceMicros + `::text, runid::text, userid::text FROM (
	SELECT s.*, schedule FROM cron.job JOIN cron.job_state s USING (jobid) WHERE active AND runid IS NULL
	UNION ALL SELECT s.*, schedule FROM cron.job_state s LEFT JOIN cron.job USING (jobid) WHERE runid IS NOT NULL) e ORDER BY since`

// pruneStates deletes the states that have neither an entry nor details. The condition on since spares an entry that returns meanwhile.
const pruneStates = `DELETE FROM cron.job_state WHERE jobid IN (SELECT jobid FROM cron.job_state s WHERE runid IS NULL AND since < now() - interval '1 hour'
	AND NOT EXISTS (SELECT FROM cron.job WHERE jobid = s.jobid) AND NOT EXISTS (SELECT FROM cron.job_run_details WHERE jobid = s.jobid) FOR UPDATE SKIP LOCKED); `

// errCrowded appears in spanlite_jobs while runs wait for longer than delayMax.
var errCrowded = sqlstate.New(sqlstate.ProgramLimitExceeded, "runs are late, because too many others have not ended; cron.job_run_details lists them")

// hasSlot reports whether there is room for a further run.
//
// A role with CREATEROLE can act as many roles. So it shares a limit with all roles that descend from it. This limit leaves runsOfRoleMax
// runs to the other roles of its own creator: it is 24 for a role that a superuser has created, 16 for the next generation, and then 8.
func (s *scheduler) hasSlot(r *run) bool {
	if r.superuser {
		return len(s.running) < runsMax+runsReserved
	}
	for depth, ancestor := range r.descent {
		free := runsMax - (depth+1)*runsOfRoleMax
		for _, other := range s.running {
			if slices.Contains(other.descent, ancestor) {
				free--
			}
		}
		if free <= 0 {
			return false
		}
	}
	return len(s.running) < runsMax
}

// poll starts the runs that are due or were interrupted, and cancels those whose entries are gone.
func (s *scheduler) poll(ctx context.Context) (failure error) {
	var rows [][]string
	suspended, query := s.suspended(), entriesQuery
	if s.wasSuspended && !suspended { // the times during the suspension get no runs
		query = "UPDATE cron.job_state SET since = clock_timestamp() WHERE jobid IN (SELECT jobid FROM cron.job_state FOR UPDATE SKIP LOCKED); " + query
	}
	if now := s.Clock.Date(); !suspended && now.Sub(s.pruned) >= pruneInterval {
		query, s.pruned = pruneStates+query, now
	}
	if err := s.asRoot(ctx, func(session Session) (err error) { rows, err = session.Query(query); return err }); err != nil {
		return err
	}
	s.wasSuspended = suspended
	zone, _ := types.LoadZone(s.setting(timeZone))
	now, ofRole := s.Clock.Date(), map[string]int{}
	if now.Unix() != s.second {
		s.starts, s.second = map[string]int{}, now.Unix()
	}
	for _, r := range s.running {
		ofRole[r.user]++
	}
	for _, row := range rows {
		r, schedule := &run{scheduler: s, entry: row[0], user: row[1], since: number(row[3]), id: number(row[4])}, row[2]
		if present := s.running[r.entry]; present != nil {
			if schedule == "" {
				present.cancel(errCanceled)
			}
		} else if !suspended && ofRole[r.user] < runsOfRoleMax && s.starts[r.user] < startsOfRoleMax &&
			(r.id != 0 || r.isDue(schedule, now, cmp.Or(zone, time.UTC))) {
			if role, ok := s.Catalog.Snapshot().ByID(catalog.ID(number(row[5]))).(*catalog.Role); ok {
				r.superuser, r.descent = role.Superuser, role.Descent()
			}
			if !s.hasSlot(r) {
				if r.due.Equal(now) {
					failure = errCrowded
				}
				continue
			}
			ofRole[r.user]++
			s.starts[r.user]++
			s.start(ctx, r)
		}
	}
	return failure
}

func (s *scheduler) start(ctx context.Context, r *run) {
	command, cancel := context.WithCancelCause(ctx)
	r.cancel, s.running[r.entry] = cancel, r
	s.wg.Go(func() {
		defer cancel(nil)
		if r.failure = guard.Run(func() error { return r.complete(ctx, command) }); r.failure != nil {
			_ = kv.Sleep(ctx, pollInterval) // before the next attempt; serve notices the end of ctx
		}
		s.ended <- r
	})
}

// number returns the value of an integer in a row, or 0 for NULL.
func number(text string) int64 {
	n, _ := strconv.ParseInt(text, 10, 64)
	return n
}
