package doctor

import (
	"slices"
	"sync"
	"time"
)

const (
	// A disk counts as slow if the median time of its fsyncs is at least slowSync. The cluster uses the same threshold to move range leases
	// away from a slow store.
	slowSync = 100 * time.Millisecond
	// An fsync that takes at least stallTime counts as a stall. The doctor reports a disk in two cases. It gives a warning if the disk has
	// recently had at least stallsMax stalls. Otherwise it gives a notice, which is less severe, if a stall took at least longStall.
	stallTime = time.Second
	longStall = 5 * time.Second
	stallsMax = 3
	// HangTime is how long a write may wait until the disk counts as hanging.
	HangTime = 2 * time.Second
	// errorMemory is how long the doctor keeps reporting a disk error after the last one has occurred.
	errorMemory = 10 * time.Minute
	// usualOf is the number of recent fsyncs from which the median fsync time of a disk (Disk.Usual) is computed.
	usualOf = 9
)

// Disk describes the recent behaviour of a disk.
type Disk struct {
	// Waiting is how long the oldest unfinished write has waited.
	Waiting time.Duration `json:"waiting,omitempty"`
	// Usual is the median time of the last syncs, or 0 if there were too few.
	Usual time.Duration `json:"usual"`
	// Stalls counts the recent syncs that took very long, and Longest is the time of the slowest one.
	Stalls  int           `json:"stalls,omitempty"`
	Longest time.Duration `json:"longest"`
	// Errors counts the recent failures of reads and writes that the node has survived.
	Errors int `json:"errors,omitempty"`
}

// DiskWatch measures the latency of a disk from a periodic fsync, which the node performs even when it is idle. Its methods never wait for
// the disk, and are safe for concurrent use. The zero value is ready for use.
type DiskWatch struct {
	mu sync.Mutex
	// began is the start of the running sync, or zero.
	began time.Time
	// took is a ring buffer with the durations of the latest fsyncs. The field syncs counts all fsyncs so far.
	took  [256]time.Duration
	syncs int
	// errors counts the recent disk errors. The field failed is the time of the last one. The count is reset if no error occurs for the
	// duration errorMemory.
	errors int
	failed time.Time
}

// Begin records the start of a sync. Only one sync may run at a time.
func (w *DiskWatch) Begin(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.began = now
}

// End records the end of the sync.
func (w *DiskWatch) End(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.took[w.syncs%len(w.took)] = now.Sub(w.began)
	w.syncs++
	w.began = time.Time{}
}

// Fail records an error of the disk.
func (w *DiskWatch) Fail(now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if now.Sub(w.failed) > errorMemory {
		w.errors = 0
	}
	w.errors++
	w.failed = now
}

// Disk returns the measurements.
func (w *DiskWatch) Disk(now time.Time) (d Disk) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.began.IsZero() {
		d.Waiting = now.Sub(w.began)
	}
	if now.Sub(w.failed) <= errorMemory {
		d.Errors = w.errors
	}
	for _, took := range w.took {
		d.Longest = max(d.Longest, took)
		if took >= stallTime {
			d.Stalls++
		}
	}
	if w.syncs >= usualOf {
		var last [usualOf]time.Duration
		for i := range last {
			last[i] = w.took[(w.syncs-1-i)%len(w.took)]
		}
		slices.Sort(last[:])
		d.Usual = last[usualOf/2]
	}
	return d
}

// hangs reports whether a node runs, but waits for its disk.
func (n Node) hangs() bool {
	if n.Vitals != nil {
		return n.Vitals.Disk.Waiting >= HangTime
	}
	// The node has not answered the doctor, so judge its disk by its heartbeats. They carry the flag Impaired if the disk hangs, but also if
	// the clock is faulty. A slow network can make a clock seem faulty, because it prevents clock synchronization. So do not blame the disk
	// if the node answers slowly and its clock is not synchronized.
	return n.Impaired && !n.Down && !(n.Health.Sick && n.Clock != nil && !n.Clock.Synchronized)
}

const slowSyncs = "slow syncs of the disk"

// checkDisks reports the disks that have a problem now.
func checkDisks(e *exam) {
	for _, n := range e.Nodes {
		severity := Warning
		if len(e.Nodes) == 1 && n.hangs() {
			severity = Critical
		}
		var f *Finding
		switch {
		case n.DiskFailed:
			f = e.report(Warning, "disk-failed", n.ID, "%s has stopped because its disk has failed.", n.ID).cause(allRanges).harms(n.Silent < failoverMemory)
		case n.hangs() && n.Vitals == nil:
			f = e.report(severity, "disk-hangs", n.ID, "%s reports that its disk does not answer, or that its clock is faulty.", n.ID).cause(allRanges).harms(true)
		case n.hangs():
			f = e.report(severity, "disk-hangs", n.ID, "The disk of %s has not finished a write for %s.", n.ID, period(n.Vitals.Disk.Waiting)).cause(allRanges).harms(true)
		case n.Vitals != nil && n.Vitals.Disk.Usual >= slowSync:
			f = e.report(Warning, "disk-slow", n.ID, "The disk of %s is slow: a sync takes %s.", n.ID, period(n.Vitals.Disk.Usual)).effectOf(allMachines, slowSyncs).harms(true)
		default:
			continue
		}
		e.inspectDisk(f, n)
	}
}

// checkDiskHistory reports the disks that work now, but have recently had a problem.
func checkDiskHistory(e *exam) {
	for _, n := range e.answering() {
		var f *Finding
		switch d := n.Vitals.Disk; {
		case n.hangs():
			continue
		case d.Errors > 0:
			f = e.report(Warning, "disk-errors", n.ID, "The disk of %s has recently failed %s.", n.ID, count(d.Errors, "time"))
		case d.Usual >= slowSync:
			continue
		case d.Stalls >= stallsMax:
			f = e.report(Warning, "disk-slow", n.ID, "The disk of %s has recently stalled %s, for up to %s.", n.ID, count(d.Stalls, "time"), period(d.Longest)).effectOf(allMachines, slowSyncs)
		case d.Longest >= longStall:
			f = e.report(Notice, "disk-slow", n.ID, "The disk of %s has recently stalled for %s, and works again.", n.ID, period(d.Longest)).effectOf(allMachines, slowSyncs)
		default:
			continue
		}
		e.inspectDisk(f, n)
	}
}

// inspectDisk adds a suggested shell command to a finding about a bad disk. The command only shows the kernel's log and repairs nothing,
// because only the operator can tell a busy disk from a failing one.
func (e *exam) inspectDisk(f *Finding, n Node) {
	replace := "add a node and run 'spanlite node decommission " + n.ID.String() + "'. " + noReturn
	if len(e.Nodes) == 1 {
		replace = "make a backup and restore it on another one. Writes after the backup are lost."
	}
	f.remedy("dmesg --level=err,warn").
		hint("Run this %s. 'iostat -x 1' shows whether the disk is only busy. If it is failing, %s", n.place(), replace)
}

func checkSpace(e *exam) {
	for _, n := range e.Nodes {
		var f *Finding
		switch free := n.AvailableBytes; {
		case !n.nearlyFull():
			continue
		case free < n.ReserveBytes:
			f = e.report(Critical, "disk-full", n.ID, "The disk of %s is full (%s free), so ranges that need this node refuse new rows.", n.ID, size(free))
		default:
			f = e.report(Warning, "disk-full", n.ID, "The disk of %s is nearly full: %s of %s are free.", n.ID, size(free), size(n.CapacityBytes))
		}
		f.statement("SELECT database, name, pg_size_pretty(bytes) FROM spanlite_tables ORDER BY bytes DESC LIMIT 10").
			hint("The command lists the largest tables, but not dropped ones, which still need their space. "+
				"Enlarge the disk %s, add a node, or delete data. %s", n.place(), reclaimAdvice)
	}
}
