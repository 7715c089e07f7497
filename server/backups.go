package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/utility"
)

// A backup is a job that writes one layer to a location (package backup). This file starts and runs such jobs. backupschedule.go
// has the jobs that write layers periodically, and backuplayer.go divides the work for a layer between the nodes.

// backupAttemptsMax is the number of failed attempts after which a single backup fails. A schedule never gives up.
const backupAttemptsMax = 5

// backups implements sql.Backups.
type backups Node

func (n *Node) registerBackupCalls() {
	b := (*backups)(n)
	handle(n, callBackupExport, serving(n, n.exportForPeer))
	handle(n, callBackupSees, serving(n, func(ctx context.Context, p backupPlace) (bool, error) {
		loc, err := p.open(ctx)
		if err == nil {
			loc.Close()
		}
		return err == nil, nil
	}))
	handle(n, callBackupStart, serving(n, func(ctx context.Context, req utility.BackupRequest) (uint64, error) {
		req.Creator = catalog.RoleRoot
		id, err := b.Start(ctx, req)
		if err == nil {
			n.auditAction("backup", id)
		}
		return id, err
	}))
	handle(n, callBackupStatus, serving(n, b.status))
	handle(n, callScheduleCreate, serving(n, func(ctx context.Context, s utility.BackupSchedule) (none, error) {
		s.Creator = catalog.RoleRoot
		err := b.CreateSchedule(ctx, s)
		if err == nil {
			n.auditAction("backup schedule create", s.Name)
		}
		return none{}, err
	}))
	handle(n, callScheduleDrop, serving(n, func(ctx context.Context, name string) (none, error) {
		err := b.DropSchedule(ctx, name)
		if err == nil {
			n.auditAction("backup schedule drop", name)
		}
		return none{}, err
	}))
	handle(n, callScheduleList, serving(n, func(ctx context.Context, _ none) ([]ScheduleInfo, error) { return b.schedules(ctx) }))
}

// serving wraps a handler that needs the SQL layer. It turns an error of this layer into its text.
func serving[Req, Reply any](n *Node, f func(context.Context, Req) (Reply, error)) func(context.Context, Req) (Reply, error) {
	return func(ctx context.Context, req Req) (reply Reply, err error) {
		if n.stage.Load() < stageSQL {
			return reply, errStarting
		}
		reply, err = f(ctx, req)
		if e, ok := errors.AsType[*sqlstate.Error](err); ok {
			err = errors.New(e.Message)
		}
		return reply, err
	}
}

// backupPlace is a location as jobs and calls refer to it. It contains secrets.
type backupPlace struct {
	utility.BackupTarget
	// ID identifies the location. Another machine can have another location at the same path.
	ID string `json:"id"`
}

// errUnseen means that a node cannot find the location with which a job started.
var errUnseen = errors.New("the location has disappeared, or is a folder on the machine of another node")

func (p backupPlace) open(ctx context.Context) (*backup.Location, error) {
	loc, err := backup.Open(ctx, p.URL, p.Key)
	if err == nil && loc.ID() == p.ID {
		return loc, nil
	}
	if err == nil {
		loc.Close()
	} else if !errors.Is(err, backup.ErrNoBackup) && !errors.Is(err, backup.ErrMismatch) {
		return nil, err
	}
	return nil, fmt.Errorf("%s: %w", objectstore.Redact(p.URL), errUnseen)
}

// openForJob opens the location to which a job writes.
func (n *Node) openForJob(ctx context.Context, run *job.Run, p backupPlace) (*backup.Location, error) {
	loc, err := n.findForJob(ctx, run, p)
	if err != nil {
		return nil, err
	}
	// A recovery gives the cluster a new id, because its history may differ from that in the location.
	if err := loc.BelongsTo(n.ClusterID()); err != nil {
		loc.Close()
		return nil, job.Permanent(backupError(err))
	}
	return loc, nil
}

// findForJob opens the location of a job. If only other nodes can open a folder, it passes the job to one of them.
func (n *Node) findForJob(ctx context.Context, run *job.Run, p backupPlace) (*backup.Location, error) {
	loc, err := p.open(ctx)
	if err == nil || !objectstore.IsFolder(p.URL) {
		return loc, err
	}
	for _, other := range n.addLive(nil) {
		asking, cancel := context.WithTimeout(ctx, peerTimeout)
		sees, _ := call[bool](asking, n.dialer, other, callBackupSees, p)
		cancel()
		if sees {
			return nil, run.HandOver(ctx, other)
		}
	}
	return nil, err
}

// keyOf returns the key of a target. It reads the key file, if there is one.
func keyOf(t utility.BackupTarget) (backup.Key, error) {
	if t.KeyFile == "" {
		return t.Key, nil
	}
	if !filepath.IsAbs(t.KeyFile) {
		return nil, sqlstate.New(sqlstate.InvalidParameterValue, "key_file must be an absolute path")
	}
	return backup.ReadKeyFile(t.KeyFile)
}

// prepare opens a location for new layers. It creates the location if create is set.
func (b *backups) prepare(ctx context.Context, t utility.BackupTarget, create bool) (loc *backup.Location, p backupPlace, err error) {
	key, err := keyOf(t)
	if err != nil {
		return nil, p, backupError(err)
	}
	cluster := (*Node)(b).ClusterID()
	if create {
		loc, err = backup.Create(ctx, t.URL, key, cluster)
	} else if loc, err = backup.Open(ctx, t.URL, key); err == nil {
		if err = loc.BelongsTo(cluster); err != nil {
			loc.Close()
		}
	}
	if err != nil {
		return nil, p, backupError(err)
	}
	return loc, backupPlace{utility.BackupTarget{URL: t.URL, Key: key}, loc.ID()}, nil
}

// backupError adds the SQLSTATE to an error of a location or of a backup.
func backupError(err error) error {
	code := sqlstate.IOError
	switch {
	case err == nil, isA[*sqlstate.Error](err), errors.Is(err, context.Canceled), errors.Is(err, job.ErrTaken):
		return err
	case isA[*objectstore.URLError](err), errors.Is(err, backup.ErrMismatch):
		code = sqlstate.InvalidParameterValue
	case errors.Is(err, backup.ErrNoBackup):
		code = sqlstate.UndefinedFile
	case isA[*backup.DamageError](err):
		code = sqlstate.DataCorrupted
	case isA[*kv.LockNotAvailableError](err), errors.Is(err, errPreparedInTheWay):
		code = sqlstate.LockNotAvailable
	case isA[*kv.BeforeGCError](err):
		return sqlstate.New(sqlstate.ObjectNotInPrereqState, "garbage collection has removed changes since the last backup: make a full backup")
	}
	return sqlstate.New(code, "%v", err)
}

func isA[E error](err error) bool {
	_, ok := errors.AsType[E](err)
	return ok
}

// backupJob is the payload of the job of one backup.
type backupJob struct {
	Place backupPlace  `json:"place"`
	Layer backup.Layer `json:"layer"`
}

// backupProgress is the progress of such a job.
type backupProgress struct {
	Failures int                `json:"failures,omitempty"`
	Result   utility.BackupInfo `json:"result"`
}

// Start implements sql.Backups.
func (b *backups) Start(ctx context.Context, req utility.BackupRequest) (uint64, error) {
	loc, place, err := b.prepare(ctx, req.BackupTarget, !req.Incremental)
	if err != nil {
		return 0, err
	}
	defer loc.Close()
	layer := backup.Layer{Kind: backup.Full}
	if req.Incremental {
		layers, err := loc.Layers(ctx)
		if err != nil {
			return 0, backupError(err)
		}
		if layer = (backup.Layer{Kind: backup.Incremental, After: layers.LastBackup()}); layer.After == 0 {
			return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "%s holds no full backup to continue", loc)
		}
		if final, err := loc.EndsChain(ctx, layers, layer.After); err != nil {
			return 0, backupError(err)
		} else if final {
			return 0, sqlstate.New(sqlstate.ObjectNotInPrereqState, "the last backup in %s cannot be continued", loc).
				WithDetail("It omits a prepared transaction that can commit at an earlier time.").WithHint("Take a full backup.")
		}
	}
	if layer.UpTo, err = (*Node)(b).laterThanAll(ctx); err != nil {
		return 0, err
	}
	return b.jobs.Start(ctx, job.Spec{
		Kind: job.Backup, Creator: req.Creator, Description: fmt.Sprintf("%s backup into %s", layer.Kind, loc),
		Payload: mustJSON(backupJob{place, layer}),
		State:   job.State{Progress: mustJSON(backupProgress{}), Protected: cmp.Or(layer.After, layer.UpTo)},
	})
}

func mustJSON(v any) []byte {
	b, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return b
}

// decodeJob decodes the payload and the progress of a job.
func decodeJob[Payload, Progress any](j *job.Job) (payload Payload, progress Progress, err error) {
	return payload, progress, job.Permanent(cmp.Or(json.Unmarshal(j.Payload, &payload), json.Unmarshal(j.Progress, &progress)))
}

// Wait implements sql.Backups.
func (b *backups) Wait(ctx context.Context, id uint64) (utility.BackupInfo, error) {
	var p backupProgress
	j, err := b.jobs.Wait(ctx, id)
	if err == nil {
		err = json.Unmarshal(j.Progress, &p)
	}
	return p.Result, err
}

// backupStatus is the state of a backup for a client that waits for it.
type backupStatus struct {
	Fraction float64 `json:"fraction"`
	// Result is nil while the backup runs.
	Result *utility.BackupInfo `json:"result"`
}

// status waits briefly for a backup to end, and returns its state.
func (b *backups) status(ctx context.Context, id uint64) (backupStatus, error) {
	moment, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if result, err := b.Wait(moment, id); err == nil || moment.Err() == nil {
		return backupStatus{1, &result}, err
	}
	j, err := b.jobs.Get(ctx, id)
	if err != nil {
		return backupStatus{}, err
	}
	return backupStatus{Fraction: j.Fraction}, nil
}

// List implements sql.Backups.
func (b *backups) List(ctx context.Context, t utility.BackupTarget) ([]utility.BackupInfo, error) {
	key, err := keyOf(t)
	if err != nil {
		return nil, backupError(err)
	}
	loc, err := backup.Open(ctx, t.URL, key)
	if err != nil {
		return nil, backupError(err)
	}
	defer loc.Close()
	list, err := ListBackups(ctx, loc)
	return list, backupError(err)
}

// backupWorker runs the jobs of single backups.
type backupWorker Node

// Run implements job.Worker.
func (w *backupWorker) Run(ctx context.Context, run *job.Run) error {
	spec, progress, err := decodeJob[backupJob, backupProgress](run.Job)
	if err != nil {
		return err
	}
	m, err := w.write(ctx, run, spec)
	switch {
	case err == nil:
		progress.Result = describeLayer(m)
	case ctx.Err() != nil, errors.Is(err, job.ErrTaken):
		return err
	case errors.Is(err, errUnseen) && len((*Node)(w).addLive(nil))+1 < len(w.registry.Nodes()):
		return backupError(err) // a node that is down may have the folder
	case isA[*kv.BeforeGCError](err), errors.Is(err, errPreparedInTheWay), progress.Failures+1 == backupAttemptsMax:
		return job.Permanent(backupError(err))
	default:
		progress.Failures++
	}
	return cmp.Or(run.Note(ctx, func(s *job.State) { s.Progress = mustJSON(progress) }), backupError(err))
}

func (w *backupWorker) write(ctx context.Context, run *job.Run, spec backupJob) (*backup.Manifest, error) {
	loc, err := (*Node)(w).openForJob(ctx, run, spec.Place)
	if err != nil {
		return nil, err
	}
	defer loc.Close()
	return (*Node)(w).writeLayer(ctx, loc, spec.Place, spec.Layer, true, reportTo(run, spec.Layer))
}

// reportTo returns a function that shows the progress of a layer in spanlite_jobs. Each attempt begins with the fraction 0, which
// keeps the error of the previous attempt.
func reportTo(run *job.Run, layer backup.Layer) func(context.Context, float64) error {
	return func(ctx context.Context, fraction float64) error {
		save := run.Checkpoint
		if fraction == 0 {
			save = run.Note
		}
		return save(ctx, func(s *job.State) { s.Step, s.Fraction = string(layer.Kind)+" backup", fraction })
	}
}

// Clean implements job.Cleaner.
func (w *backupWorker) Clean(ctx context.Context, run *job.Run) error {
	spec, _, err := decodeJob[backupJob, backupProgress](run.Job)
	if err != nil {
		return err
	}
	return (*Node)(w).discardLayers(ctx, run, spec.Place, spec.Layer)
}

// discardLayers deletes the files of unfinished layers. It makes one attempt, because leftover files do no harm.
func (n *Node) discardLayers(ctx context.Context, run *job.Run, place backupPlace, layers ...backup.Layer) error {
	if len(layers) == 0 {
		return nil
	}
	loc, err := n.openForJob(ctx, run, place)
	if err != nil {
		return job.Permanent(err)
	}
	defer loc.Close()
	for _, layer := range layers {
		err = errors.Join(err, loc.Discard(ctx, layer))
	}
	return job.Permanent(err)
}

// laterThanAll returns a whole microsecond above all commits in the cluster that ended before the call. It waits until this
// timestamp is in the past.
func (n *Node) laterThanAll(ctx context.Context) (hlc.Timestamp, error) {
	wait := n.clock.MaxOffset() + time.Microsecond
	at := hlc.FromMicros(n.clock.Now().Add(wait).Micros())
	if kv.Sleep(ctx, wait) != nil {
		return 0, context.Cause(ctx)
	}
	n.clock.Update(at)
	return at, nil
}

// protected returns the oldest timestamp that a backup or another reader of the history needs. If it cannot read the protections,
// it protects all versions.
func (n *Node) protected(*kv.RangeDescriptor) hlc.Timestamp {
	ctx, cancel := context.WithTimeout(n.ctx, 5*time.Second)
	defer cancel()
	least, err := liveness.Protected(ctx, n.dist, time.Now())
	if err != nil {
		n.log.Warn("garbage collection waits, because it cannot read which versions backups and streams still need", "error", err)
		return 1
	}
	return least
}

// backupSpan has all keys that a backup can contain.
var backupSpan = keys.Span{Start: keys.SystemMin, End: keys.KeyMax}
