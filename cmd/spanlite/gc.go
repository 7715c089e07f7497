package main

import (
	"context"
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"github.com/spanlite/spanlite/sql/heaplimit"
)

// These constants control how much the heap may grow between two garbage collections. A small heap may grow to five times its
// live size, because it is small compared to the machine, and a collection costs the same for any amount of garbage. With ten
// thousand connections, five times the live size would be too much. So the garbage is limited to headroomBytesMax. Buffers
// without pointers add nothing to the cost of a collection, so a heap of buffers only grows to bufferHeapBytes. Any heap may
// grow to twice its live size, as usual. But the row cache, which can be a fifth of the machine's memory, adds only an eighth.
const (
	gcPercentMax     = 400
	headroomBytesMax = 320 << 20
	bufferHeapBytes  = 240 << 20
	// gcPercentStep is the minimum change of the percentage, because setting it stops the world for a moment.
	gcPercentStep = 20
	// gcLimitSteps gives the minimum change of the memory limit as a fraction of it, for the same reason.
	gcLimitSteps = 32
)

// tuneGC adjusts the garbage collector until ctx ends, so that it saves processor time at the cost of memory. It does nothing if
// the environment has GOGC or GOMEMLIMIT. Without cgo, the block cache and the memtables are part of the heap. When the cache is
// full, a percentage of such a heap would be too much garbage. The memory limit prevents this, because it overrides the
// percentage.
//
// The percentage must be adjusted right after each collection, because a statement can fill hundreds of megabytes in a fraction
// of a second. If the percentage for a small heap still applied to this larger heap, it would grow to five times its size before
// the next collection.
//
// cached returns the size of the row cache. It is part of the heap, but takes its memory from the block cache. So it does not count
// towards memoryLimit.
func tuneGC(ctx context.Context, memoryLimit int64, cached func() int64) {
	tuneLimit, tunePercent := os.Getenv("GOMEMLIMIT") == "", os.Getenv("GOGC") == ""
	var allowance int64 // the part of the limit that is for the row cache
	if tuneLimit {
		debug.SetMemoryLimit(memoryLimit)
	}
	percent := gcPercentMax
	if tunePercent {
		debug.SetGCPercent(percent)
	}
	samples := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/heap:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"},
	}
	collected := collections(ctx)
	for {
		select {
		case <-ctx.Done():
			return
		case <-collected:
		}
		cachedBytes := cached()
		if tuneLimit && max(cachedBytes-allowance, allowance-cachedBytes) > memoryLimit/gcLimitSteps {
			allowance = cachedBytes
			debug.SetMemoryLimit(memoryLimit + allowance)
		}
		if !tunePercent {
			continue
		}
		metrics.Read(samples)
		roots := samples[2].Value.Uint64() + samples[3].Value.Uint64()
		live, scanned := samples[0].Value.Uint64()+roots, samples[1].Value.Uint64()+roots
		if want := gcPercent(live, scanned, uint64(cachedBytes)); max(want-percent, percent-want) >= min(gcPercentStep, percent/5) {
			percent = want
			debug.SetGCPercent(percent)
		}
	}
}

// watchHeap reports the size of the heap to package heaplimit, until ctx ends. The collections become frequent near the limit, so it
// learns of the danger in time.
func watchHeap(ctx context.Context) {
	const firstRecheck, lastRecheck = 100 * time.Millisecond, 10 * time.Second
	if runtime.GOOS != "linux" && os.Getenv("GOMEMLIMIT") == "" {
		return // the node does not know the size of the memory, so its limit is only a guess
	}
	defer heaplimit.Observe(0, math.MaxInt64)
	samples := []metrics.Sample{{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/gc/gomemlimit:bytes"}}
	var recheck <-chan time.Time
	for collected, pause := collections(ctx), firstRecheck; ; {
		select {
		case <-ctx.Done():
			return
		case <-collected:
		case <-recheck: // the failed statements have left garbage, and nothing else may cause a collection
			runtime.GC()
			recheck, pause = nil, min(2*pause, lastRecheck)
		}
		metrics.Read(samples)
		heaplimit.Observe(samples[0].Value.Uint64()+samples[1].Value.Uint64(), samples[2].Value.Uint64())
		if !heaplimit.Near() {
			recheck, pause = nil, firstRecheck
		} else if recheck == nil {
			recheck = time.After(pause)
		}
	}
}

// trimInterval is the minimum time between two calls of trimMalloc, which locks the heaps of glibc for a moment.
const trimInterval = 500 * time.Millisecond

// trimAfterCollections calls trimMalloc until ctx ends. It follows the garbage collections, so that an idle node stays idle.
func trimAfterCollections(ctx context.Context) {
	var last time.Time
	for collected := collections(ctx); ; {
		select {
		case <-ctx.Done():
			return
		case <-collected:
		}
		if time.Since(last) >= trimInterval {
			trimMalloc()
			last = time.Now()
		}
	}
}

// collections returns a channel that receives a value soon after each garbage collection, until ctx ends.
func collections(ctx context.Context) <-chan struct{} {
	collected := make(chan struct{}, 1)
	var expect func()
	expect = func() {
		// The cleanup runs after the next collection, because nothing refers to the object. The object has 32 bytes, because the
		// allocator combines smaller ones with others, which may still be in use.
		runtime.AddCleanup(new([32]byte), func(struct{}) {
			select {
			case collected <- struct{}{}:
			default:
			}
			if ctx.Err() == nil {
				expect()
			}
		}, struct{}{})
	}
	expect()
	return collected
}

// gcPercent returns the permitted amount of garbage, in percent of the live heap. scannedBytes is the part with pointers, and
// cachedBytes that of the row cache.
func gcPercent(liveBytes, scannedBytes, cachedBytes uint64) int {
	cachedBytes = min(cachedBytes, liveBytes)
	other := liveBytes - cachedBytes
	headroom := max(min(scannedBytes*gcPercentMax/100, headroomBytesMax), bufferHeapBytes-min(other, bufferHeapBytes), other+cachedBytes/8)
	return int(min(headroom*100/max(liveBytes, 1), gcPercentMax))
}
