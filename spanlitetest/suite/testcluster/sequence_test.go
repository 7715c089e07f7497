package testcluster

import (
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestBusySequence checks that a busy sequence rarely waits for a reservation, and that only a busy one skips more than 32 numbers
// when its leaseholder dies.
func TestBusySequence(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := Start(t, Options{})
		s := connect(t, c, 1)
		exec(t, s, "CREATE SEQUENCE busy; CREATE SEQUENCE quiet")
		replicated(t, c, 1)
		ranges, err := c.Ranges(t.Context(), 1)
		require.NoError(t, err)
		for _, r := range ranges {
			moveLease(t, c, uint64(r.Range), 2)
		}
		c.Net.SetDelay(25*time.Microsecond, 0)
		next := func(name string) (n int, took time.Duration) {
			start := time.Now()
			n, err := strconv.Atoi(exec(t, s, "SELECT nextval('"+name+"')")[0][0])
			require.NoError(t, err)
			return n, time.Since(start)
		}
		const calls = 6000
		next("busy")
		_, usual := next("busy")
		slow, last := 0, 0
		for i := range calls {
			n, took := next("busy")
			if last = n; took > usual && i >= calls/2 {
				slow++
			}
		}
		require.Less(t, slow, calls/2/200)
		quiet, _ := next("quiet")

		c.Crash(2, CrashMode{})
		n, _ := next("busy")
		require.Greater(t, n, last)
		require.LessOrEqual(t, n-last, int(110*time.Millisecond/usual))
		n, _ = next("quiet")
		require.Greater(t, n, quiet)
		require.LessOrEqual(t, n-quiet, 33)
	})
}
