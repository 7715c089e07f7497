package priority

import (
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestYielders checks that a goroutine waits for few turns of other statements, however many of them compute.
func TestYielders(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	const statements, rounds = 200, 1000
	y := NewScheduler(Config{})
	var turns atomic.Int64
	var stop atomic.Bool
	var wg sync.WaitGroup
	for range statements {
		wg.Go(func() {
			for ; !stop.Load(); turns.Add(1) {
				y.yield()
			}
		})
	}
	for range rounds {
		runtime.Gosched()
	}
	waited := turns.Load()
	stop.Store(true)
	wg.Wait()
	require.Less(t, waited/rounds, int64(statements/10))
}
