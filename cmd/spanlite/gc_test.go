package main

import (
	"context"
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestGCPercent checks that gcPercent limits the garbage of medium heaps, but always permits as much garbage as live data
// outside of the row cache.
func TestGCPercent(t *testing.T) {
	for _, c := range []struct {
		liveMB, scannedMB, cachedMB uint64
		want                        int
	}{
		{0, 0, 0, 400}, {40, 5, 0, 400}, {80, 5, 0, 200}, {80, 80, 0, 400}, {160, 160, 0, 200}, {320, 320, 0, 100}, {5000, 5000, 0, 100},
		{440, 10, 400, 45}, {8000, 400, 7200, 21},
	} {
		require.Equal(t, c.want, gcPercent(c.liveMB<<20, c.scannedMB<<20, c.cachedMB<<20), "%+v", c)
	}
}

// TestGCFollowsHeap checks that the percentage falls when a collection finds 300 MB of live data.
func TestGCFollowsHeap(t *testing.T) {
	t.Setenv("GOGC", "") // it would turn the tuner off
	limit, percent := debug.SetMemoryLimit(-1), debug.SetGCPercent(100)
	defer debug.SetMemoryLimit(limit)
	defer debug.SetGCPercent(percent)
	ctx, cancel := context.WithCancel(t.Context())
	var tuner sync.WaitGroup
	tuner.Go(func() { tuneGC(ctx, math.MaxInt64, func() int64 { return 0 }) })
	defer tuner.Wait()
	defer cancel()

	current := func() uint64 {
		s := []metrics.Sample{{Name: "/gc/gogc:percent"}}
		metrics.Read(s)
		return s[0].Value.Uint64()
	}
	require.Eventually(t, func() bool { return current() == gcPercentMax }, time.Minute, time.Millisecond)
	live := make([]byte, 300<<20)
	runtime.GC()
	require.Eventually(t, func() bool { return current() < 200 }, time.Minute, time.Millisecond)
	runtime.KeepAlive(live)
}

// TestGCLimitExcludesRowCache checks that a large row cache does not keep the collector at its memory limit.
func TestGCLimitExcludesRowCache(t *testing.T) {
	t.Setenv("GOMEMLIMIT", "")
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	defer debug.SetGCPercent(debug.SetGCPercent(100))
	ctx, cancel := context.WithCancel(t.Context())
	var tuner sync.WaitGroup
	tuner.Go(func() { tuneGC(ctx, 8<<30, func() int64 { return 7 << 30 }) })
	defer tuner.Wait()
	defer cancel()
	require.Eventually(t, func() bool {
		runtime.GC()
		return debug.SetMemoryLimit(-1) == 15<<30
	}, 10*time.Second, time.Millisecond)
}
