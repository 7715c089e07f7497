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

// TestGCPercent checks that gcPercent limits the garbage of medium heaps, but always permits as much garbage as live data.
func TestGCPercent(t *testing.T) {
	for _, c := range []struct {
		liveMB, scannedMB uint64
		want              int
	}{{0, 0, 400}, {40, 5, 400}, {80, 5, 200}, {80, 80, 400}, {160, 160, 200}, {320, 320, 100}, {5000, 5000, 100}} {
		require.Equal(t, c.want, gcPercent(c.liveMB<<20, c.scannedMB<<20), "%+v", c)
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
	tuner.Go(func() { tuneGC(ctx, math.MaxInt64) })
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
	require.Eventually(t, func() bool { return current() < 2*gcPercentMin }, time.Minute, time.Millisecond)
	runtime.KeepAlive(live)
}
