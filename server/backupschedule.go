package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/sql/utility"
)

// A schedule is a job that never ends by itself. One goroutine writes its backups and deletes obsolete layers. Another one archives
// the changes, also while a backup runs or fails.

const (
	// archiveIntervalMin is the shortest interval at which a schedule archives.
	archiveIntervalMin = time.Second
	// archiveLag is how far archiving stays behind the present, so that it does not delay the commits of short transactions.
	archiveLag = time.Second
	// backupRetryPause is the time between two attempts at a backup of a schedule that archives.
	backupRetryPause = 5 * time.Second
)

// scheduleJob is the payload of the job of a schedule.
type scheduleJob struct {
	utility.BackupSchedule
	LocationID string `json:"location_id"`
}

func (s *scheduleJob) place() backupPlace { return backupPlace{s.BackupTarget, s.LocationID} }

// scheduleProgress is the progress of such a job.
type scheduleProgress struct {
	// Pending are the layers that the schedule has decided to write next, in this order.
	Pending []backup.Layer `json:"pending,omitempty"`
	// Full and Backup are the ends of the last full backup, and of the last backup of any kind. Both are 0 before the first.
	Full   hlc.Timestamp `json:"full"`
	Backup hlc.Timestamp `json:"backup"`
	// Archived is the timestamp from which archiving continues.
	Archived hlc.Timestamp `json:"archived"`
	// Failure is the last error of a backup, until one succeeds. The job's error cannot keep it, because archiving clears that.
	Failure string `json:"failure,omitempty"`
}

// beginAt returns the progress of a schedule that begins with a full backup.
func beginAt(ts hlc.Timestamp) scheduleProgress {
	return scheduleProgress{Pending: []backup.Layer{{Kind: backup.Full, UpTo: ts}}, Archived: ts}
}

// store writes the progress to the state of the job. It protects the versions that the next layers need.
func (s *scheduleJob) store(p scheduleProgress, state *job.State) {
	state.Progress, state.Protected, state.HighWater = mustJSON(p), 0, p.Backup
	protect := func(ts hlc.Timestamp) {
		if ts != 0 {
			state.Protected = min(ts, cmp.Or(state.Protected, ts))
		}
	}
	for _, layer := range p.Pending {
		protect(cmp.Or(layer.After, layer.UpTo))
	}
	if s.Full != "" {
		protect(p.Backup)
	}
	if s.Archive > 0 {
		if protect(p.Archived); p.Backup != 0 {
			state.HighWater = max(p.Backup, p.Archived)
		}
	}
	if len(p.Pending) == 0 {
		state.Step, state.Fraction = "", 0
	}
}

// parseCron parses a cron expression. Its times are in UTC.
func parseCron(text string) (cron.Schedule, error) {
	times, err := cron.ParseStandard("TZ=UTC " + strings.TrimSpace(text))
	if every, ok := strings.CutPrefix(strings.TrimSpace(text), "@every "); ok && err == nil {
		if d, _ := time.ParseDuration(every); d < time.Second {
			err = errors.New("the interval must be at least 1s")
		}
	}
	if err == nil && times.Next(time.Now()).IsZero() {
		err = errors.New("no time matches it")
	}
	if err != nil {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "invalid cron expression %q: %v", text, err).
			WithHint("Examples are '30 2 * * *', '@daily' and '@every 10m'.")
	}
	return times, nil
}

// due returns the times of the next backup, and of the next full one.
func (s *scheduleJob) due(p scheduleProgress) (next, nextFull time.Time, err error) {
	recurring, err := parseCron(s.Recurring)
	if err != nil {
		return next, nextFull, err
	}
	if next = recurring.Next(p.Backup.Time()); s.Full == "" {
		return next, next, nil
	}
	full, err := parseCron(s.Full)
	if err != nil {
		return next, nextFull, err
	}
	if nextFull = full.Next(p.Full.Time()); nextFull.Before(next) {
		next = nextFull
	}
	return next, nextFull, nil
}

// CreateSchedule implements sql.Backups.
func (b *backups) CreateSchedule(ctx context.Context, req utility.BackupSchedule) error {
	s := scheduleJob{BackupSchedule: req}
	if _, _, err := s.due(scheduleProgress{}); err != nil {
		return err
	}
	if s.Name == "" || s.Retention < 0 || s.Archive != 0 && s.Archive < archiveIntervalMin {
		return sqlstate.New(sqlstate.InvalidParameterValue, "a schedule needs a name, a positive retention, and at least 1s between archives")
	}
	// A lock on a key without a row orders the statements that create schedules.
	return session.CatalogDB(b.db).Run(ctx, func(ctx context.Context, txn catalog.Txn) error {
		if _, _, err := txn.Get(ctx, catalog.SystemKey(catalog.SysJobs), kv.LockUpdate); err != nil {
			return err
		}
		return b.startSchedule(ctx, s)
	})
}

func (b *backups) startSchedule(ctx context.Context, s scheduleJob) error {
	others, err := b.schedules(ctx)
	if err != nil {
		return err
	}
	for _, other := range others {
		if other.Name == s.Name {
			return sqlstate.New(sqlstate.DuplicateObject, "schedule %q already exists", s.Name)
		}
	}
	loc, place, err := b.prepare(ctx, s.BackupTarget, true)
	if err != nil {
		return err
	}
	defer loc.Close()
	for _, other := range others {
		if other.locationID == place.ID { // each would apply its retention to the backups of the other
			return sqlstate.New(sqlstate.ObjectInUse, "schedule %q already writes to %s", other.Name, loc)
		}
	}
	first, err := (*Node)(b).laterThanAll(ctx)
	if err != nil {
		return err
	}
	s.BackupTarget, s.LocationID = place.BackupTarget, place.ID
	spec := job.Spec{Kind: job.Schedule, Creator: s.Creator, Description: fmt.Sprintf("%s: backups into %s", s.Name, loc), Payload: mustJSON(s)}
	s.store(beginAt(first), &spec.State)
	_, err = b.jobs.Start(ctx, spec)
	return err
}

// DropSchedule implements sql.Backups.
func (b *backups) DropSchedule(ctx context.Context, name string) error {
	all, err := b.schedules(ctx)
	if err != nil {
		return err
	}
	for _, s := range all {
		if s.Name == name {
			return b.jobs.Cancel(ctx, s.Job)
		}
	}
	return sqlstate.New(sqlstate.UndefinedObject, "schedule %q does not exist", name)
}

// ScheduleInfo describes a schedule of backups. It contains no secrets.
type ScheduleInfo struct {
	utility.BackupSchedule
	Job       uint64 `json:"job"`
	Status    string `json:"status"`
	Encrypted bool   `json:"encrypted"`
	// LastBackup and NextBackup are the times of backups, and RestorableTo is the last moment that can be restored. All are 0 until
	// the first backup is complete.
	LastBackup   hlc.Timestamp `json:"last_backup"`
	NextBackup   hlc.Timestamp `json:"next_backup"`
	RestorableTo hlc.Timestamp `json:"restorable_to"`
	Error        string        `json:"error,omitempty"`

	locationID string
}

// schedules returns the schedules that are running or paused.
func (b *backups) schedules(ctx context.Context) (list []ScheduleInfo, err error) {
	jobs, err := b.jobs.Unfinished(ctx)
	if err != nil {
		return nil, err
	}
	for _, j := range jobs {
		if j.Kind != job.Schedule || j.Status != job.Running && j.Status != job.Paused {
			continue
		}
		s, p, err := decodeJob[scheduleJob, scheduleProgress](j)
		if err != nil {
			return nil, err
		}
		info := ScheduleInfo{
			BackupSchedule: s.BackupSchedule, Job: j.ID, Status: j.Status.String(), Encrypted: len(s.Key) > 0,
			LastBackup: p.Backup, RestorableTo: j.HighWater, Error: cmp.Or(j.Error, p.Failure), locationID: s.LocationID,
		}
		info.BackupTarget = utility.BackupTarget{URL: objectstore.Redact(s.URL)}
		if next, _, err := s.due(p); err == nil && p.Backup != 0 {
			info.NextBackup = hlc.FromTime(next)
		}
		list = append(list, info)
	}
	return list, nil
}

// schedulesView returns spanlite_backup_schedules.
func (b *backups) schedulesView() *catalog.Virtual {
	v := view(schedulesViewID, "spanlite_backup_schedules",
		column("name", types.Text), column("job", types.Int8), column("status", types.Text), column("location", types.Text),
		column("recurring", types.Text), column("full_backup", types.Text), column("archive", types.IntervalT),
		column("retention", types.IntervalT), column("encrypted", types.Bool), column("last_backup", types.TimestampTZ),
		column("next_backup", types.TimestampTZ), column("restorable_to", types.TimestampTZ), column("error", types.Text))
	v.Readers = catalog.RoleRoot
	period := func(d time.Duration) types.Datum {
		if d == 0 {
			return types.Null
		}
		const day = 24 * time.Hour
		return types.NewInterval(types.Interval{Days: int32(d / day), Micros: (d % day).Microseconds()})
	}
	v.Scan = func(ctx context.Context, _ *catalog.VirtualEnv, _ catalog.Lookup, emit func(types.Row) error) error {
		list, err := b.schedules(ctx)
		for i := 0; err == nil && i < len(list); i++ {
			s := &list[i]
			err = emit(types.Row{
				types.NewString(s.Name), types.NewInt(int64(s.Job)), types.NewString(s.Status), types.NewString(s.URL),
				types.NewString(s.Recurring), textOrNull(s.Full), period(s.Archive), period(s.Retention), types.NewBool(s.Encrypted),
				timeOrNull(s.LastBackup), timeOrNull(s.NextBackup), timeOrNull(s.RestorableTo), textOrNull(s.Error),
			})
		}
		return err
	}
	return v
}

// scheduleWorker runs the jobs of schedules.
type scheduleWorker Node

// scheduleRun is one attempt at the job of a schedule.
type scheduleRun struct {
	scheduleJob
	n   *Node
	run *job.Run
	loc *backup.Location
}

// errBackupsLost means that the location lacks the backups which the next layer would continue.
var errBackupsLost = errors.New("the last backup is missing from the location")

// needsFullBackup reports whether err means that no layer can continue the earlier ones.
func needsFullBackup(err error) bool {
	return isA[*kv.BeforeGCError](err) || errors.Is(err, errBackupsLost)
}

// Run implements job.Worker.
func (w *scheduleWorker) Run(ctx context.Context, run *job.Run) error {
	spec, progress, err := decodeJob[scheduleJob, scheduleProgress](run.Job)
	if err != nil {
		return err
	}
	s := &scheduleRun{scheduleJob: spec, n: (*Node)(w), run: run}
	if s.loc, err = s.n.openForJob(ctx, run, s.place()); err != nil {
		return backupError(err)
	}
	defer s.loc.Close()
	for {
		group, both := errgroup.WithContext(ctx)
		group.Go(func() error { return s.retryBackups(both, progress) })
		if s.Archive > 0 {
			group.Go(func() error { return s.archive(both, progress.Archived) })
		}
		if err = group.Wait(); !needsFullBackup(err) {
			return backupError(err)
		}
		w.log.Warn("a schedule cannot continue its last backup and begins again with a full one; the time in between cannot be restored",
			events.About(events.Job, s.Name), "reason", err)
		first, err := s.n.laterThanAll(ctx)
		if err != nil {
			return err
		}
		if progress, err = s.update(ctx, s.run.Note, func(p *scheduleProgress) { *p = beginAt(first) }); err != nil {
			return err
		}
	}
}

// Clean implements job.Cleaner.
func (w *scheduleWorker) Clean(ctx context.Context, run *job.Run) error {
	spec, progress, err := decodeJob[scheduleJob, scheduleProgress](run.Job)
	if err != nil {
		return err
	}
	return (*Node)(w).discardLayers(ctx, run, spec.place(), progress.Pending...)
}

// update calls fn to change the saved progress, and returns the result. fn may be called again with its own result, if the outcome
// of a commit was unknown. save is Checkpoint after a layer has been written, and otherwise Note.
func (s *scheduleRun) update(
	ctx context.Context, save func(context.Context, func(*job.State)) error, fn func(*scheduleProgress),
) (p scheduleProgress, err error) {
	var malformed error
	err = save(ctx, func(state *job.State) {
		p = scheduleProgress{}
		if malformed = json.Unmarshal(state.Progress, &p); malformed == nil {
			fn(&p)
			s.store(p, state)
		}
	})
	return p, cmp.Or(err, malformed)
}

// retryBackups calls writeBackups again after errors. It does not leave this to the job's Runner, which would stop the archiving too.
// Archive layers continue each other, so they do not need the backup that fails.
func (s *scheduleRun) retryBackups(ctx context.Context, p scheduleProgress) error {
	for {
		err := s.writeBackups(ctx, p)
		if s.Archive == 0 || ctx.Err() != nil || errors.Is(err, job.ErrTaken) || needsFullBackup(err) {
			return err
		}
		s.n.log.Warn("a backup of a schedule has failed and is retried, while archiving continues", events.About(events.Job, s.Name), "error", err)
		failure := sqlstate.From(backupError(err))
		if p, err = s.update(ctx, s.run.Note, func(p *scheduleProgress) { p.Failure = failure.Message }); err != nil {
			return err
		}
		if err := kv.Sleep(ctx, backupRetryPause); err != nil {
			return err
		}
	}
}

// writeBackups writes the pending layers and plans the next ones, until there is an error.
func (s *scheduleRun) writeBackups(ctx context.Context, p scheduleProgress) (err error) {
	for {
		for len(p.Pending) > 0 {
			layer, rest := p.Pending[0], p.Pending[1:]
			if _, err := s.n.writeLayer(ctx, s.loc, s.place(), layer, false, reportTo(s.run, layer)); err != nil {
				return err
			}
			p, err = s.update(ctx, s.run.Checkpoint, func(p *scheduleProgress) {
				if p.Pending, p.Backup, p.Failure = rest, layer.UpTo, ""; layer.Kind == backup.Full {
					p.Full = layer.UpTo
				}
			})
			if err != nil {
				return err
			}
		}
		s.prune(ctx)
		pending, err := s.awaitNext(ctx, p)
		if err != nil {
			return err
		}
		if p, err = s.update(ctx, s.run.Note, func(p *scheduleProgress) { p.Pending = pending }); err != nil {
			return err
		}
	}
}

// prune deletes obsolete layers. A failure must not stop the backups.
func (s *scheduleRun) prune(ctx context.Context) {
	var oldest hlc.Timestamp
	if now := s.n.clock.Now(); s.Retention > 0 && s.Retention < now.Sub(0) {
		oldest = now.Add(-s.Retention)
	}
	if err := s.loc.Prune(ctx, oldest); err != nil && ctx.Err() == nil {
		s.n.log.Warn("obsolete backups cannot be deleted, so their location grows; the next backup tries again", events.About(events.Job, s.Name), "error", err)
	}
}

// awaitNext waits until a backup is due, and returns its layers. A schedule with incremental backups writes one before each full
// backup too, so that the moments between its last two backups can be restored.
func (s *scheduleRun) awaitNext(ctx context.Context, p scheduleProgress) (pending []backup.Layer, err error) {
	next, nextFull, err := s.due(p)
	if err != nil {
		return nil, err
	}
	for wait := time.Duration(0); s.n.clock.Now().Time().Before(next); wait = next.Sub(s.n.clock.Now().Time()) {
		if err := kv.Sleep(ctx, wait); err != nil {
			return nil, err
		}
	}
	upTo, err := s.n.laterThanAll(ctx)
	if err != nil {
		return nil, err
	}
	if s.Full != "" {
		layers, err := s.loc.Layers(ctx)
		if err != nil {
			return nil, err
		}
		if _, ok := layers.IntervalOf(p.Backup); !ok {
			return nil, errBackupsLost
		}
		pending = append(pending, backup.Layer{Kind: backup.Incremental, After: p.Backup, UpTo: upTo})
	}
	if !upTo.Time().Before(nextFull) {
		pending = append(pending, backup.Layer{Kind: backup.Full, UpTo: upTo})
	}
	return pending, nil
}

// archive writes the changes after a timestamp every few seconds, until there is an error.
func (s *scheduleRun) archive(ctx context.Context, after hlc.Timestamp) error {
	for {
		if err := kv.Sleep(ctx, max(0, s.Archive+archiveLag-s.n.clock.Now().Sub(after))); err != nil {
			return err
		}
		layer := backup.Layer{Kind: backup.Archive, After: after, UpTo: hlc.FromMicros(s.n.clock.Now().Add(-archiveLag).Micros())}
		if layer.UpTo <= after {
			continue
		}
		if _, err := s.n.writeLayer(ctx, s.loc, s.place(), layer, false, nil); err != nil {
			return err
		}
		if _, err := s.update(ctx, s.run.Checkpoint, func(p *scheduleProgress) { p.Archived = layer.UpTo }); err != nil {
			return err
		}
		after = layer.UpTo
	}
}
