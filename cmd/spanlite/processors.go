package main

import (
	"os"
	"runtime"
)

// spareProcessors is the number of processors that the Go scheduler gets in addition to one for each core.
const spareProcessors = 2

// addSpareProcessors raises GOMAXPROCS. A goroutine in a sync keeps its processor until the runtime notices that the call blocks.
// This often takes as long as the sync, and a node under load nearly always syncs its log. So one core would be idle for much of the
// time.
//
// The function does nothing if the environment sets GOMAXPROCS. It also does nothing if the runtime has lowered GOMAXPROCS for a CPU
// quota, because more threads could exhaust the quota early and stop the whole node for the rest of its period. The runtime never
// goes below two.
func addSpareProcessors() {
	if cores := runtime.NumCPU(); os.Getenv("GOMAXPROCS") == "" && runtime.GOMAXPROCS(0) == cores {
		runtime.GOMAXPROCS(cores + spareProcessors)
	}
}
