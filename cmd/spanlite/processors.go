package main

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"time"

	"github.com/spanlite/spanlite/server"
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

// processors describes the processors of this process. Nodes share them if they run on the same cores of the same kernel, unless each
// has a limit of its own.
func processors() server.Processors {
	p := server.Processors{Count: min(runtime.NumCPU(), runtime.GOMAXPROCS(0)), Times: cpuTimes}
	p.Backlog = (&backlogWatch{processors: p.Count}).backlog
	limited := p.Count < runtime.NumCPU()
	identity, err := os.ReadFile("/proc/sys/kernel/random/boot_id")
	if err != nil || limited && os.Getenv("GOMAXPROCS") != "" {
		return p
	}
	// Ignore further errors: a missing part only makes the identity coarser.
	status, _ := os.ReadFile("/proc/self/status")
	identity = append(identity, regexp.MustCompile(`Cpus_allowed:.*`).Find(status)...)
	if limited { // by the quota of a container or a service
		host, _ := os.Hostname()
		group, _ := os.ReadFile("/proc/self/cgroup")
		identity = append(append(identity, host...), group...)
	}
	sum := sha256.Sum256(identity)
	p.Machine = binary.BigEndian.Uint64(sum[:])
	return p
}

// cpuTimes implements server.Processors.Times with the statistics of Linux's scheduler. Other systems have none, and get zeros.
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
