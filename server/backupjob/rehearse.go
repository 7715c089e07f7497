package backupjob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/events"
)

const (
	// rehearsalAttemptsMax is the number of interruptions after which a rehearsal fails. It may be what ends the node.
	rehearsalAttemptsMax = 3
	// rehearsalPoll is how often a rehearsal that is due looks whether the first backup is complete.
	rehearsalPoll = time.Second
	// A rehearsal fails after rehearsalTime, plus rehearsalTimePerMB for each MB of its files. A function of any user can keep it
	// from ending.
	rehearsalTime      = time.Hour
	rehearsalTimePerMB = 2 * time.Second
)

// Rehearsal is the result of a restore that a schedule has made as a test.
type Rehearsal struct {
	// Ended is 0 if there has been none. Took includes the checks of the restored cluster.
	Ended hlc.Timestamp `json:"ended"`
	Took  time.Duration `json:"took"`
	Rows  int64         `json:"rows"`
	// Error is empty after a success.
	Error string `json:"error,omitempty"`
}

// rehearse restores the latest moment whenever this is due. It returns only errors of the job. It records a failed rehearsal, and
// continues.
func (s *scheduleRun) rehearse(ctx context.Context) error {
	times, err := parseCron(s.Rehearse)
	for err == nil {
		j, p, readErr := s.saved(ctx)
		if readErr != nil {
			return readErr
		}
		switch due := times.Next(cmp.Or(p.Checks.Rehearsal.Ended, j.Created).Time()); {
		case s.b.Clock.Now().Time().Before(due):
			err = s.sleepUntil(ctx, due)
		case p.Backup == 0:
			err = kv.Sleep(ctx, rehearsalPoll)
		case p.Checks.Attempts >= rehearsalAttemptsMax:
			err = s.endRehearsal(ctx, Rehearsal{}, errors.New("the rehearsal was interrupted several times"))
		default:
			err = s.rehearseOnce(ctx, p.Checks.Attempts+1)
		}
	}
	return err
}

func (s *scheduleRun) rehearseOnce(ctx context.Context, attempt int) error {
	if _, err := s.update(ctx, s.run.Note, func(p *ScheduleProgress) { p.Checks.Attempts = attempt }); err != nil {
		return err
	}
	began := time.Now()
	rows, failure := s.restoreLatest(ctx)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return s.endRehearsal(ctx, Rehearsal{Took: time.Since(began), Rows: rows}, failure)
}

// restoreLatest opens the location anew, as the command 'spanlite restore' would.
func (s *scheduleRun) restoreLatest(ctx context.Context) (rows int64, err error) {
	loc, err := s.b.open(ctx, s.place())
	if err != nil {
		return 0, err
	}
	defer loc.Close()
	for last := false; ; last = true {
		snapshot, err := loc.Latest(ctx, false)
		if err != nil {
			return 0, err
		}
		// The retention may delete the moment while it is restored.
		if rows, err = s.restoreInTime(ctx, snapshot); last || !IsA[*backup.NotRestorableError](err) {
			return rows, err
		}
	}
}

// restoreInTime calls Service.Rehearse with a time limit.
func (s *scheduleRun) restoreInTime(ctx context.Context, snapshot *backup.Snapshot) (rows int64, err error) {
	limit := rehearsalTime + time.Duration(snapshot.Bytes()/1e6)*rehearsalTimePerMB
	late := fmt.Errorf("the rehearsal has not ended within %s; if 'spanlite debug check' does not end either, a constraint or an index calls a function that hangs", limit)
	ctx, cancel := s.b.Clock.Time().WithTimeoutCause(ctx, limit, late)
	defer cancel()
	if rows, err = s.b.Rehearse(ctx, snapshot); err != nil {
		err = cmp.Or(context.Cause(ctx), err)
	}
	return rows, err
}

// endRehearsal saves and logs the result of a rehearsal.
func (s *scheduleRun) endRehearsal(ctx context.Context, r Rehearsal, failure error) error {
	r.Ended = s.b.Clock.Now()
	if about := events.About(events.Job, s.Name); failure != nil {
		r.Error = failure.Error()
		s.b.Log.Error("the rehearsal of a restore has failed; remove the cause before the backups are needed", about, "error", failure)
	} else {
		s.b.Log.Info("the rehearsal of a restore has succeeded", about, "rows", r.Rows, "took", r.Took)
	}
	_, err := s.update(ctx, s.run.Note, func(p *ScheduleProgress) {
		p.Checks.Rehearsal, p.Checks.Attempts = r, 0
		if damage, ok := errors.AsType[*backup.DamageError](failure); ok { // the next check then begins a full backup
			p.Checks.Damage, _ = damageOf(s.run.Job.ID, damage)
		}
	})
	return err
}
