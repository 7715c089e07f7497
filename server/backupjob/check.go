package backupjob

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/events"
	"github.com/spanlite/spanlite/server/objectstore"
	"github.com/spanlite/spanlite/sql/job"
)

// This file looks for missing and damaged backups: regularly for each schedule, and at once for 'spanlite doctor'.

const (
	// A schedule looks for gaps after each checkInterval, which costs three requests. It reads all files after each readInterval.
	checkInterval = time.Minute
	readInterval  = 24 * time.Hour
	// InspectTime limits Inspect.
	InspectTime = 800 * time.Millisecond
	// Inspect adds the locations of single backups to those of schedules, until it has inspectedMax locations.
	inspectedMax = 10
)

// Checks has what a schedule has found out about its backups.
type Checks struct {
	// Read is the time at which the schedule has last read its files, or 0.
	Read hlc.Timestamp `json:"read,omitempty"`
	// Damage is the first problem that the last check has found. It is zero if there was none.
	Damage Damage `json:"damage,omitzero"`
	// Rehearsal is the last rehearsal that has ended. Attempts counts those that have begun since.
	Rehearsal Rehearsal `json:"rehearsal,omitzero"`
	Attempts  int       `json:"attempts,omitempty"`
}

// Damage describes a problem of the backups of a job.
type Damage struct {
	Job uint64 `json:"job"`
	// Text may name the location.
	Text string `json:"text"`
	// Location is the URL without credentials. Only Inspect sets it.
	Location string `json:"location,omitempty"`
	// Object is the damaged object, or empty. Gap is zero unless the problem is a gap. Without both, the location is gone.
	Object string          `json:"object,omitempty"`
	Gap    backup.GapError `json:"gap,omitzero"`
}

// damageOf converts the error of a check. It returns err itself if err says nothing about the backups, such as a failure of the network.
func damageOf(id uint64, err error) (Damage, error) {
	if gap, ok := errors.AsType[*backup.GapError](err); ok {
		// The end grows while a schedule archives, which must not count as a new problem.
		missing := backup.GapError{From: gap.From, To: gap.To}
		return Damage{Job: id, Text: missing.Error(), Gap: missing}, nil
	} else if e, ok := errors.AsType[*backup.DamageError](err); ok {
		return Damage{Job: id, Text: e.Error(), Object: e.Object}, nil
	} else if errors.Is(err, errUnseen) {
		return Damage{Job: id, Text: err.Error()}, nil
	}
	return Damage{}, err
}

// firstProblem opens a location anew, and returns its first problem.
func (b *Service) firstProblem(ctx context.Context, p Place, c backup.Check) error {
	loc, err := b.open(ctx, p)
	if err != nil {
		return err
	}
	defer loc.Close()
	for err := range loc.Problems(ctx, c) {
		return err
	}
	return nil
}

// watch checks the backups until ctx ends. It returns errBackupsLost if the latest moment cannot be restored.
func (s *scheduleRun) watch(ctx context.Context) error {
	for {
		if err := s.sleepUntil(ctx, s.b.Clock.Now().Add(checkInterval).Time()); err != nil {
			return err
		}
		switch err := s.check(ctx); {
		case err == nil:
		case ctx.Err() != nil, errors.Is(err, job.ErrTaken), errors.Is(err, errBackupsLost):
			return err
		default:
			s.b.Log.Warn("the backups of a schedule cannot be checked; it tries again in a minute", events.About(events.Job, s.Name), "error", err)
		}
	}
}

// check checks the backups once, and saves the result.
func (s *scheduleRun) check(ctx context.Context) error {
	j, p, err := s.saved(ctx)
	if err != nil || p.Backup == 0 { // the archive has a gap until the first backup is complete
		return err
	}
	now, known := s.b.Clock.Now(), p.Checks.Damage
	readAll := now.Sub(cmp.Or(p.Checks.Read, j.Created)) >= readInterval
	problem := s.b.firstProblem(ctx, s.place(), backup.Check{Written: j.HighWater, OnlyGaps: true})
	// A gap before the last full backup stays until the retention deletes it, and must not hide damage of newer backups.
	gap, isGap := errors.AsType[*backup.GapError](problem)
	if problem == nil || isGap && gap.End < p.Full {
		damaged := s.loc.Recheck(ctx, known.Object)
		if readAll = readAll || known.Object != "" && damaged == nil; readAll {
			damaged = s.firstDamagedLayer(ctx)
		}
		problem = cmp.Or(damaged, problem)
	} else {
		readAll = false
	}
	found, err := damageOf(j.ID, problem)
	if err != nil {
		return err
	}
	if found != known || readAll {
		_, err := s.update(ctx, s.run.Note, func(p *ScheduleProgress) {
			if p.Checks.Damage = found; readAll {
				p.Checks.Read = now
			}
		})
		if err != nil {
			return err
		}
	}
	if found != known && problem != nil {
		s.b.Log.Error("backups of a schedule are missing or damaged; 'spanlite backup verify' lists them", events.About(events.Job, s.Name), "error", problem)
	}
	if layer, _ := backup.LayerOf(found.Object); layer.UpTo >= p.Full || isGap && gap.End >= p.Full {
		return errBackupsLost
	}
	return nil
}

// firstDamagedLayer reads all files, and returns the first problem that is no gap.
func (s *scheduleRun) firstDamagedLayer(ctx context.Context) error {
	for err := range s.loc.Problems(ctx, backup.Check{}) {
		if !IsA[*backup.GapError](err) {
			return err
		}
	}
	return nil
}

// Inspect checks the locations of the jobs of this node, as far as it gets in InspectTime. It returns the first problem of each. Of
// single backups, it knows only those of the last week in folders without a key.
func (b *Service) Inspect(ctx context.Context) ([]Damage, error) {
	ctx, cancel := context.WithTimeout(ctx, InspectTime)
	defer cancel()
	targets, err := b.inspected(ctx)
	if err != nil {
		return nil, err
	}
	found := make([]Damage, len(targets))
	var wg sync.WaitGroup
	for i, t := range targets {
		wg.Go(func() {
			problem := b.firstProblem(ctx, t.place, backup.Check{Written: t.written})
			if t.job.Kind == job.Schedule || !errors.Is(problem, errUnseen) { // users move and delete single backups
				found[i], _ = damageOf(t.job.ID, problem)
				found[i].Location = objectstore.Redact(t.place.URL)
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(found, func(d Damage) bool { return d.Job == 0 }), nil
}

// inspection is a location, and the job that has written it up to a moment.
type inspection struct {
	job     *job.Job
	place   Place
	written hlc.Timestamp
}

// inspected returns the locations that this node inspects. Each belongs to its schedule, or else to its last backup.
func (b *Service) inspected(ctx context.Context) ([]inspection, error) {
	jobs, err := b.Jobs.List(ctx)
	if err != nil {
		return nil, err
	}
	var list []inspection
	for _, j := range jobs {
		if j.Kind == job.Schedule && !j.Status.Ended() {
			s, _, err := DecodeJob[ScheduleJob, ScheduleProgress](j)
			if err != nil {
				return nil, err
			}
			list = append(list, inspection{j, s.place(), j.HighWater})
		}
	}
	for _, j := range slices.Backward(jobs) {
		var p backupProgress
		if len(list) < inspectedMax && j.Kind == job.Backup && j.Status == job.Succeeded && json.Unmarshal(j.Progress, &p) == nil &&
			p.Folder.ID != "" && !slices.ContainsFunc(list, func(i inspection) bool { return i.place.ID == p.Folder.ID }) {
			list = append(list, inspection{j, p.Folder, p.Result.End})
		}
	}
	return slices.DeleteFunc(list, func(i inspection) bool { return i.job.Node != b.Peers.Self || i.written == 0 }), nil
}
