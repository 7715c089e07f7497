package main

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"
)

// spareProcessors is the number of processors that the Go scheduler gets in addition to one for each core.
const spareProcessors = 2

// addSpareProcessors raises GOMAXPROCS. A goroutine that syncs a file keeps its processor until the runtime notices that the call
// blocks. This often takes as long as the sync, and a node under load is nearly always syncing its log. Without spare processors,
// one core would be idle for much of the time.
//
// The function does nothing if the environment sets GOMAXPROCS, or if the runtime has lowered it for a CPU quota. More threads
// could exhaust the quota early and stop the whole node for the rest of the quota's period. The runtime never lowers GOMAXPROCS
// below two, so a quota goes unnoticed on a machine with at most two cores.
func addSpareProcessors() {
	if cores := runtime.NumCPU(); os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) == cores {
		runtime.GOMAXPROCS(cores + spareProcessors)
	}
}

// cpuTimes implements server.Process.CPUTimes with the statistics of Linux's scheduler. Other systems have none, and get zeros.
func cpuTimes() (ran, waited time.Duration) {
	threads, _ := filepath.Glob("/proc/self/task/*/schedstat") // the pattern is valid
	for _, name := range threads {
		var r, w time.Duration
		if text, err := os.ReadFile(name); err == nil { // the thread may have ended
			_, _ = fmt.Sscan(string(text), &r, &w)
		}
		ran, waited = ran+r, waited+w
	}
	return ran, waited
}
