package main

import (
	"runtime/metrics"
	"slices"
	"syscall"
	"time"
)

// backlogWatch implements server.Processors.Backlog.
//
// An overloaded node answers late because its goroutines wait for each other. Its peers must not call it sick for this. Two other
// nodes have waiting goroutines too, but are sick. On a crowded host, the process gets little processor time. In a paused or throttled
// process, only the few goroutines wait that were ready when it stopped. So a backlog needs a busy process in which many goroutines wait.
type backlogWatch struct {
	processors int
	// counts is the scheduler's histogram of waits, and ran the processor time of the process, at the time of the last call.
	counts []uint64
	ran    time.Duration
	called time.Time
}

const (
	// waitsPerAnswer is a generous count of the goroutines through which a heartbeat and its answer pass.
	waitsPerAnswer = 8
	// busyShare is the share of its processors from which a process counts as busy. It is low, because nodes may share a machine.
	busyShare = 0.15
)

func (w *backlogWatch) backlog() time.Duration {
	var usage syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &usage) // it fails only for invalid arguments
	now, ran, wait := time.Now(), time.Duration(usage.Utime.Nano()+usage.Stime.Nano()), w.longWait()
	share := float64(ran-w.ran) / float64(now.Sub(w.called)) / float64(w.processors)
	if w.ran, w.called = ran, now; share < busyShare {
		return 0
	}
	return waitsPerAnswer * wait
}

// longWait returns the 90th percentile of the times for which goroutines have waited for a processor since the last call.
func (w *backlogWatch) longWait() time.Duration {
	sample := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(sample)
	h, before := sample[0].Value.Float64Histogram(), w.counts
	w.counts = slices.Clone(h.Counts)
	var total, longer uint64
	for i := range before {
		total += h.Counts[i] - before[i]
	}
	for i := len(before) - 1; i > 0; i-- { // the lower bound of the first bucket is minus infinity
		if longer += h.Counts[i] - before[i]; longer > total/10 {
			return time.Duration(h.Buckets[i] * float64(time.Second))
		}
	}
	return 0
}
