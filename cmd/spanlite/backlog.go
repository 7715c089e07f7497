package main

import (
	"math"
	"runtime/metrics"
	"slices"
	"time"
)

// backlogWatch implements server.Processors.Backlog.
//
// An overloaded node answers late because its goroutines wait for each other. So does a node that is paused or throttled, but this one
// uses little processor time. Only the first kind of wait is a backlog.
type backlogWatch struct {
	processors int
	// counts is the scheduler's histogram of waits at the last call.
	counts []uint64
	// ran is the processor time of the process at the time measured.
	ran      time.Duration
	measured time.Time
}

const (
	// waitsPerAnswer is a generous count of the goroutines through which a heartbeat and its answer pass.
	waitsPerAnswer = 8
	// Shorter waits than noticeableWait are not worth reading the processor time, which costs a file for each thread.
	noticeableWait = time.Millisecond
	// busyShare is the share of its processors from which a process counts as busy. It is low, because nodes may share a machine.
	busyShare = 0.15
)

func (w *backlogWatch) backlog() time.Duration {
	wait := w.longestWait()
	if wait < noticeableWait {
		return 0
	}
	now := time.Now()
	ran, _ := cpuTimes()
	share := float64(ran-w.ran) / float64(now.Sub(w.measured)) / float64(w.processors)
	if w.ran, w.measured = ran, now; ran > 0 && share < busyShare {
		return 0
	}
	return waitsPerAnswer * wait
}

// longestWait returns the longest time for which a goroutine has waited for a processor since the last call.
func (w *backlogWatch) longestWait() (longest time.Duration) {
	sample := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(sample)
	h := sample[0].Value.Float64Histogram()
	for i, before := range w.counts {
		if seconds := h.Buckets[i]; h.Counts[i] > before && !math.IsInf(seconds, 0) {
			longest = time.Duration(seconds * float64(time.Second))
		}
	}
	w.counts = slices.Clone(h.Counts)
	return longest
}
