package doctor

import (
	"cmp"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

const (
	// WaitMax is how long a session that is idle in a transaction may block other transactions before the doctor reports it.
	WaitMax = 30 * time.Second
	// PreparedAgeMax is how long a prepared transaction may stay undecided until it is reported.
	PreparedAgeMax = 5 * time.Minute

	// A scheduled backup counts as overdue when it is late by one interval of its schedule. This tolerance is at least lateMin and at most
	// lateMax.
	lateMin, lateMax = 5 * time.Minute, 6 * time.Hour
	// failureMemory is how long the doctor keeps reporting that a BACKUP statement has failed.
	failureMemory = 24 * time.Hour
	// The doctor warns about a cluster without a backup schedule if it has run for backupAgeMax, and has made no backup in this time.
	backupAgeMax = 48 * time.Hour
)

// work returns the Work, which is empty if it could not be read.
func (e *exam) work() Work {
	if e.Work == nil {
		return Work{}
	}
	return *e.Work
}

func checkBlockers(e *exam) {
	for _, b := range e.work().Blockers {
		e.report(Warning, "idle-transaction", b.Node, "Session %d on %s is idle in a transaction, and has blocked %s for %s.",
			b.PID, b.Node, count(b.Waiters, "other"), period(e.Now.Sub(b.Since))).
			harms(true).statement("SELECT pg_terminate_backend(%d)", b.PID).
			hint("This rolls its transaction back. The setting idle_in_transaction_session_timeout ends such sessions by itself.")
	}
}

func checkPrepared(e *exam) {
	old := slices.DeleteFunc(slices.Clone(e.work().Prepared), func(at time.Time) bool { return e.Now.Sub(at) < PreparedAgeMax })
	if len(old) == 0 {
		return
	}
	e.report(Warning, "prepared-transaction", 0, "%s kept locks for up to %s.",
		counted(len(old), "prepared transaction", "has", "have"), period(e.Now.Sub(slices.MinFunc(old, time.Time.Compare)))).
		statement("SELECT gid, prepared, owner, database FROM pg_prepared_xacts ORDER BY prepared").
		hint("Ask the transaction manager for the outcome. Then run COMMIT PREPARED or ROLLBACK PREPARED in the listed database. " +
			"A rollback discards the writes, even if other databases have committed their part.")
}

func checkSchedules(e *exam) {
	for _, s := range e.work().Schedules {
		restorable := "nothing can be restored yet"
		if !s.RestorableTo.IsZero() {
			restorable = "the last " + period(e.Now.Sub(s.RestorableTo)) + " cannot be restored"
		}
		late := !s.Next.IsZero() && e.Now.Sub(s.Next) > min(max(s.Next.Sub(s.Last), lateMin), lateMax) ||
			s.Archive > 0 && !s.RestorableTo.IsZero() && e.Now.Sub(s.RestorableTo) > s.Archive+lateMin ||
			!s.Began.IsZero() && e.Now.Sub(s.Began) > lateMax
		switch {
		case s.Foreign:
			e.report(Warning, "backup-copied", 0, "The backup schedule of job %d is a copy from another cluster, and makes no backups.", s.Job).
				statement("CANCEL JOB %d", s.Job).hint("This leaves the backups of the other cluster alone. Then create a schedule with a new location.")
		case s.Paused:
			e.report(Warning, "backup-stale", 0, "The backup schedule of job %d is paused, and %s.", s.Job, restorable).
				statement("RESUME JOB %d", s.Job).
				hint("A paused schedule also keeps old versions of rows, which fill the disks.")
		case s.Failing:
			e.report(Warning, "backup-failing", 0, "The backup schedule of job %d fails, and %s.", s.Job, restorable).
				remedy("spanlite backup schedule list").hint("The command shows the error. The schedule retries by itself.")
		case late:
			e.report(Warning, "backup-stale", 0, "The backup schedule of job %d is late, and %s.", s.Job, restorable).
				statement("SELECT step, fraction_done, node FROM spanlite_jobs WHERE job = %d", s.Job).
				hint("The command shows the progress. Use a faster location, or incremental backups.")
		}
	}
}

func checkDamage(e *exam) {
	all := slices.Clone(e.Damage)
	for _, s := range e.work().Schedules {
		if s.Damage.Job != 0 && !slices.ContainsFunc(all, func(d Damage) bool { return d.Job == s.Job }) {
			all = append(all, s.Damage)
		}
	}
	slices.SortFunc(all, func(a, b Damage) int { return cmp.Compare(a.Job, b.Job) })
	for _, d := range all {
		problem := "have a missing or damaged file"
		switch {
		case d.Gone:
			problem = "have disappeared from their location"
		case !d.GapFrom.IsZero():
			problem = "have a gap from " + d.GapFrom.UTC().Format(time.RFC3339) + " to " + d.GapTo.UTC().Format(time.RFC3339)
		case !d.GapTo.IsZero():
			problem = "lack the full backup for " + d.GapTo.UTC().Format(time.RFC3339)
		}
		if d.Location != "" {
			problem = "in " + d.Location + " " + problem
		}
		e.report(Warning, "backup-damaged", 0, "The backups of job %d %s, so some moments cannot be restored.", d.Job, problem).
			statement("SELECT description FROM spanlite_jobs WHERE job = %d", d.Job).
			hint("The command shows the location, and 'spanlite backup verify LOCATION' lists all problems. Put the files back, or make a full backup and delete the damaged ones. " +
				"Their moments can then never be restored.")
	}
}

func checkRehearsals(e *exam) {
	for _, s := range e.work().Schedules {
		if !s.FailedRehearsal.IsZero() {
			e.report(Warning, "rehearsal-failed", 0, "The backup schedule of job %d failed to rehearse a restore %s ago.", s.Job, period(e.Now.Sub(s.FailedRehearsal))).
				remedy("spanlite backup schedule list").hint("The command shows the error. The finding ends when a rehearsal succeeds.")
		}
	}
}

func checkLastBackup(e *exam) {
	w := e.work()
	madeUp := slices.ContainsFunc(w.Schedules, func(s Schedule) bool { return s.Last.After(w.FailedAt) })
	if age := e.Now.Sub(w.FailedAt); w.FailedBackup != 0 && age < failureMemory && !madeUp {
		e.report(Warning, "backup-failing", 0, "The last backup failed %s ago.", period(age)).
			statement("SELECT description, error FROM spanlite_jobs WHERE job = %d", w.FailedBackup).
			hint("The command shows the error. Make the backup again.")
	}
}

func checkNoSchedule(e *exam) {
	w := e.Work
	if w == nil || len(w.Schedules) > 0 || e.Unfinalized || w.Standby.Follows || w.Standby.Fenced {
		return
	}
	const check = "no-backups"
	var f *Finding
	switch old := slices.ContainsFunc(e.Nodes, func(n Node) bool { return n.Up >= backupAgeMax }); {
	case w.FailedSchedule != 0:
		f = e.report(Warning, check, 0, "The cluster has no schedule of backups, because that of job %d has failed.", w.FailedSchedule)
	case (old || e.unreplicated()) && e.Now.Sub(w.LastBackup) >= backupAgeMax:
		f = e.report(Warning, check, 0, "The cluster has no schedule of backups, and no backup of the last %s.", period(backupAgeMax))
	default:
		f = e.report(Notice, check, 0, "The cluster has no schedule of backups.")
	}
	f.remedy("spanlite backup schedule create main LOCATION --recurring=@hourly --full=@daily --archive=5s --retention=7d").
		hint("LOCATION is a folder that all nodes share, or a URL of S3.")
}

// holdsBack reports whether a job, replication slot or transaction delays garbage collection so much that the doctor should report it. The
// argument is the oldest time whose MVCC versions this consumer needs (its protected timestamp). The result is true if this time is older
// than --gc-ttl, or if a disk is nearly full. In both cases, the time must also be more than a minute old, because even a healthy consumer
// is slightly behind.
func (e *exam) holdsBack(since time.Time) bool {
	return !since.IsZero() && e.Now.Sub(since) > max(e.GCTTL, time.Minute) || e.holdsSpace(since)
}

// checkHistory reports that garbage collection has removed MVCC versions younger than --gc-ttl, so that historical reads can fail.
func checkHistory(e *exam) {
	var from time.Time
	for _, n := range e.answering() {
		if n.Vitals.HistoryFrom.After(from) {
			from = n.Vitals.HistoryFrom
		}
	}
	if kept := e.Now.Sub(from); kept < e.GCTTL-hlc.MaxWidth {
		e.report(Warning, "history-lost", 0, "Some tables have only the history of the last %s, instead of %s. AS OF SYSTEM TIME and UNDROP fail for earlier times.",
			period(kept), period(e.GCTTL)).
			statement("SELECT * FROM spanlite_events WHERE kind = 'disk'").
			hint("The causes are full disks, \"spanlite range reclaim\", or an increase of --gc-ttl. The finding ends when the history has grown again.")
	}
}

func checkReader(e *exam) {
	if r := e.work().Reader; e.holdsBack(r.Since) {
		e.report(Warning, "gc-held", 0, "The transaction of session %d keeps the old versions of the last %s on the disks.", r.PID, period(e.Now.Sub(r.Since))).
			statement("SELECT pg_terminate_backend(%d)", r.PID).
			hint("This rolls its transaction back, so do it only if the session is forgotten. It loses its snapshot at the age of %s (spanlite.max_snapshot_age).", period(r.AgeMax))
	}
}

// subscriberDelayMax is how far the subscriber of a replication slot may lag before the doctor warns. It is several times the interval at
// which a subscriber confirms its position, or retries after an error.
const subscriberDelayMax = 30 * time.Second

// standbyLagMax is the lag of a standby cluster at which the doctor warns. It is well above the lag that the failure of one node causes.
const standbyLagMax = 30 * time.Second

func checkStandby(e *exam) {
	const status = "spanlite standby status"
	switch s := e.work().Standby; {
	case s.Fenced:
		e.report(Warning, "fenced", 0, "This cluster refuses writes, because its standby takes over or has taken over.").
			remedy(status).hint("Connect applications to the other cluster. 'spanlite standby follow' makes this one its standby.")
	case s.Lag > s.LagMax:
		e.report(Warning, "standby-lost", 0, "The standby cluster lacks the last %s, and the primary no longer keeps this history.", period(s.Lag)).
			remedy(status).hint("Run 'spanlite standby follow --copy' on the standby, or 'spanlite standby forget' on the primary.")
	case s.Copying && (s.Switched.IsZero() || s.Lag < standbyLagMax): // a former primary has all rows, and needs only seconds
		e.report(Notice, "standby-lag", 0, "The standby cluster has no complete copy yet, so it cannot be promoted.").
			remedy(status).hint("The command shows the progress.")
	case s.Lag >= standbyLagMax:
		e.report(Warning, "standby-lag", 0, "The standby cluster lacks the changes of the last %s.", period(s.Lag)).
			remedy(status).hint("The command shows the last error. If there is none, check that the standby runs. The primary keeps old versions for the standby meanwhile.")
	}
}

func checkSlots(e *exam) {
	const drop = "SELECT pg_drop_replication_slot('%s')"
	for _, s := range e.work().Slots {
		switch {
		case s.Lost:
			e.report(Warning, "slot-lost", 0, "The replication slot %s is lost, so its consumer gets no more changes.", s.Name).
				statement(drop, s.Name).hint("This discards nothing that the consumer could still get. Then create the slot again, and copy the tables again.")
		case e.holdsBack(s.Protected):
			e.report(Warning, "gc-held", 0, "The replication slot %s keeps the old versions of the last %s on the disks.", s.Name, period(e.Now.Sub(s.Protected))).
				statement(drop, s.Name).hint("This discards the changes that the consumer has not read, so do it only if the consumer is gone for good. Otherwise, start the consumer.")
		case s.Subscribed && e.Now.Sub(s.Protected) >= subscriberDelayMax && !e.needsOldPrimary(s.Protected):
			e.report(Warning, "slot-stalled", 0, "The subscriber of the replication slot %s lacks the changes of the last %s.", s.Name, period(e.Now.Sub(s.Protected))).
				statement("SELECT * FROM pg_replication_slots WHERE slot_name = '%s'", s.Name).
				hint("Read the log of the subscriber. No stream carries schema changes, also after 'spanlite migrate': if a column is missing there, add it.")
		}
	}
}

func checkJobs(e *exam) {
	const show = "SELECT description, error FROM spanlite_jobs WHERE job = %d"
	const cancelled = "A cancelled job cannot be resumed: its progress is lost, and a change feed never sends the remaining changes."
	for _, j := range e.work().Jobs {
		switch held := e.holdsBack(j.Protected); {
		case j.Crashed:
			e.report(Warning, "job-crashed", 0, "Job %d (%s) has ended its node twice, and has paused itself.", j.ID, j.Kind).
				statement("CANCEL JOB %d", j.ID).hint("This is a bug. Please report it with the stack from the node's log. RESUME JOB tries again. %s", cancelled)
		case j.PausedAtStart:
			e.report(Warning, "job-paused", 0, "Job %d (%s) is paused because a node was started with --pause-jobs.", j.ID, j.Kind).
				statement("RESUME JOB %d", j.ID).hint("If this job has ended its node, use CANCEL JOB instead. %s", cancelled)
		case held && j.Paused:
			e.report(Warning, "gc-held", 0, "Job %d (%s) is paused, and keeps the old versions of the last %s on the disks.", j.ID, j.Kind, period(e.Now.Sub(j.Protected))).
				statement("RESUME JOB %d", j.ID).hint("If you no longer need the job, use CANCEL JOB instead. %s", cancelled)
		case held && (j.Continuous || j.Failing) || e.holdsSpace(j.Protected):
			e.report(Warning, "gc-held", 0, "Job %d (%s) is behind, and keeps the old versions of the last %s on the disks.", j.ID, j.Kind, period(e.Now.Sub(j.Protected))).
				statement(show, j.ID).hint("If the command shows an error, repair the destination. If you no longer need the job, run CANCEL JOB %d. %s", j.ID, cancelled)
		case j.Failing && j.Paused:
			e.report(Warning, "job-failing", 0, "Job %d (%s) has stopped after an error.", j.ID, j.Kind).
				statement(show, j.ID).hint("Remove the cause. Then use RESUME JOB, or ALTER SUBSCRIPTION ... ENABLE for a subscription.")
		case j.Failing:
			e.report(Notice, "job-failing", 0, "Job %d (%s) retries after an error.", j.ID, j.Kind).
				statement(show, j.ID).hint("The command shows the error.")
		}
	}
}
