package doctor

import (
	"slices"
	"time"
)

// reclaimAdvice is the text that hints must use to recommend 'spanlite range reclaim'. It includes the warning that this command destroys
// history.
const reclaimAdvice = `"spanlite range reclaim --keep=0s" frees the space of deleted data at once, but destroys the history: ` +
	"AS OF SYSTEM TIME and UNDROP then fail for earlier times, also for other tables."

// nearlyFull reports whether the free space on the node's disk is below a tenth of its capacity, or below twice ReserveBytes.
func (n Node) nearlyFull() bool {
	return !n.Down && n.CapacityBytes > 0 && n.AvailableBytes < max(n.CapacityBytes/10, 2*n.ReserveBytes)
}

// holdsSpace reports whether a job, replication slot or transaction keeps garbage collection from freeing space while a disk is nearly
// full. The argument is the time from which it needs old MVCC versions (its protected timestamp). The result is false if this time is less
// than a minute ago, because even a healthy consumer is slightly behind.
func (e *exam) holdsSpace(since time.Time) bool {
	return !since.IsZero() && e.Now.Sub(since) > time.Minute && slices.ContainsFunc(e.Nodes, Node.nearlyFull)
}

// checkHeldSpace reports backup schedules and standby clusters that prevent garbage collection while a disk is nearly full. Replication
// slots, jobs and transactions can cause the same problem, but their own checks report it (see holdsBack).
func checkHeldSpace(e *exam) {
	w := e.work()
	for _, s := range w.Schedules {
		if !e.holdsSpace(s.Protected) {
			continue
		}
		f := e.report(Warning, "gc-held", 0, "The backup schedule of job %d keeps the old versions of the last %s on the disks.", s.Job, period(e.Now.Sub(s.Protected)))
		f.remedy("spanlite backup schedule list")
		if s.Paused || s.Failing {
			f.hint("Resume or repair the schedule. If you drop it instead, the changes that it has not copied can never be restored.")
		} else {
			f.hint("The schedule backs up before a reclaim, and every five minutes while a disk is full. So the backups lose nothing. %s", reclaimAdvice)
		}
	}
	if s := w.Standby; !s.Follows && s.Lag <= s.LagMax && e.holdsSpace(e.Now.Add(-s.Lag)) {
		e.report(Warning, "gc-held", 0, "The standby cluster keeps the old versions of the last %s on the disks of this one.", period(s.Lag)).
			remedy("spanlite standby status").
			hint("Let the standby catch up. 'spanlite standby forget' releases the versions, but you must then build a new standby.")
	}
}
