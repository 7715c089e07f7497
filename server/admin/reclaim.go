package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/liveness"
	"github.com/spanlite/spanlite/kv/store"
	"github.com/spanlite/spanlite/server/internal/nodelog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/replication/slot"
)

const callRangeReclaim = "range.reclaim"

// Reclaimed is the result of Client.Reclaim.
type Reclaimed struct {
	// Ranges is the number of ranges from which old versions were removed. Bytes is the total size of the removed versions, counted for one
	// replica of each range and before compression.
	Ranges int   `json:"ranges"`
	Bytes  int64 `json:"bytes"`
	// UpTo is the time up to which these ranges can no longer be read.
	UpTo time.Time `json:"up_to"`
	// HeldBy names the transaction, backup or other reader that still needs some of the old MVCC versions that the command was asked to
	// remove. The command has then removed versions only up to the earlier time Reclaimed.UpTo. HeldBy is empty if nothing has held the
	// command back.
	HeldBy string `json:"held_by,omitempty"`
	// HeldBack is how much more history than requested this reader keeps.
	HeldBack time.Duration `json:"held_back,omitempty"`
	// InUse is true if the rows of some dropped tables or indexes have not been deleted yet, because a transaction or a node may still use
	// them.
	InUse bool `json:"in_use,omitempty"`
}

// Reclaim frees disk space at once, without waiting for the GC TTL. It removes the obsolete row versions that are older than the duration
// keep. It spares the versions that open transactions, backups, change feeds, replication slots and database branches still need. It first
// makes each backup schedule run immediately, so that the schedule no longer needs the old versions.
func (c *Client) Reclaim(ctx context.Context, keep time.Duration) (Reclaimed, error) {
	return call[Reclaimed](ctx, c, callRangeReclaim, keep)
}

// reclaimPause is how long 'spanlite range reclaim' waits before it looks for open transactions, whose MVCC versions it must keep. Short
// transactions end during this pause, and so do not limit what the command can remove.
const reclaimPause = time.Second

func (a *Service) handleReclaim(ctx context.Context, keep time.Duration) (r Reclaimed, err error) {
	c := a.Cluster
	if keep < 0 {
		return r, errors.New("the time to keep must not be negative")
	}
	nodelog.AuditAction(a.sql.Audit, "range reclaim", keep)
	if r.InUse, err = a.awaitDeletions(ctx); err != nil {
		return r, err
	}
	// upTo is the timestamp up to which old versions are removed: the present, minus the duration to keep. "The present" must include the
	// latest commits of other nodes, whose clocks may be ahead. So add the clock uncertainty. Then wait until the clocks of all nodes have
	// passed upTo, so that no new transaction reads below it.
	width := c.Clock.Width()
	upTo := c.Clock.Now().Add(width - keep)
	requested := upTo.Time()
	if err := kv.Sleep(ctx, width+hlc.MaxWidth+reclaimPause); err != nil {
		return r, err
	}
	if s := a.sql.OldestSnapshot(ctx); s != nil && s.ReadsFrom().Before(upTo.Time()) {
		upTo, r.HeldBy = hlc.FromMicros(s.ReadsFrom().UnixMicro()).Prev(), fmt.Sprintf("the transaction of the session with the PID %d", s.PID)
	}
	if err := a.sql.Backups.CatchUp(ctx, upTo); err != nil {
		return r, err
	}
	protected, err := liveness.Protected(ctx, c.Dist, c.Clock.Date())
	if err != nil {
		return r, err
	}
	if protected.Required != 0 && protected.Required <= upTo {
		upTo, r.HeldBy = protected.Required.Prev(), a.describeHolder(ctx, protected.Holder, r.HeldBy)
	}
	r.UpTo, r.HeldBack = upTo.Time(), requested.Sub(upTo.Time())
	ranges, err := c.Descriptors(ctx)
	if err != nil {
		return r, err
	}
	var errs []error // one range without a quorum must not keep the others from freeing their space
	for _, d := range ranges {
		reply, err := store.AskLeader(ctx, d, &store.AdminRequest{Verb: store.VerbReclaim, Range: d.RangeID, Threshold: upTo}, c.AdminAt)
		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", d.RangeID, err))
		} else if reply.Versions > 0 {
			r.Ranges, r.Bytes = r.Ranges+1, r.Bytes+reply.Bytes
		}
	}
	if len(errs) > 0 {
		return r, fmt.Errorf("%d of %d ranges have failed, so repeat the command; the first is %w", len(errs), len(ranges), errs[0])
	}
	return r, nil
}

// describeHolder tells the operator what holds back the garbage collection of old MVCC versions, such as a job or a transaction
// (Reclaimed.HeldBy). The first string argument names the protected timestamp that is responsible. The second describes the oldest open
// transaction, or is empty.
func (a *Service) describeHolder(ctx context.Context, name, transaction string) string {
	kind, rest, _ := strings.Cut(name, "/")
	switch kind {
	case "snapshots":
		return cmp.Or(transaction, "a long transaction on "+rest)
	case slot.ProtectionKind:
		slotName, _, _ := strings.Cut(rest, "/")
		return "the replication slot " + slotName
	case "standby":
		return "the standby cluster"
	case job.ProtectionKind:
		schedules, _ := a.sql.Backups.Schedules(ctx) // without them, the number of the job must do
		for _, s := range schedules {
			if fmt.Sprint(s.Job) != rest {
				continue
			}
			advice := "'spanlite backup schedule list' shows its errors"
			if s.Status == job.Paused.String() {
				advice = "run RESUME JOB " + rest
			}
			return fmt.Sprintf("the backup schedule %q (job %d, %s), which has not copied them yet; %s; repeat the command after its backup",
				s.Name, s.Job, s.Status, advice)
		}
		return "job " + rest + ", which spanlite_jobs describes"
	}
	return name
}

// awaitDeletions waits up to ten seconds for the jobs that delete the rows of dropped tables and indexes. Garbage collection can free these
// rows only after they have been deleted. It returns true if some of the jobs have not ended in time.
func (a *Service) awaitDeletions(ctx context.Context) (left bool, err error) {
	const patience, pause = 10 * time.Second, 100 * time.Millisecond
	start := a.Cluster.Clock.Now().Add(a.Cluster.Clock.Width())
	for range patience / pause {
		jobs, err := a.sql.Schema.Queue.SchemaChanges(ctx)
		if err != nil {
			return false, err
		}
		if !slices.ContainsFunc(jobs, func(j *job.Job) bool { return j.Kind == job.Clear && j.Created <= start }) {
			return false, nil
		}
		if err := kv.Sleep(ctx, pause); err != nil {
			return false, err
		}
	}
	return true, nil
}
