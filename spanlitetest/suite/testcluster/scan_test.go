package testcluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestPagesStream reads 40 MB through a node that is far from the leaseholder. These are more than 20 pages, but they must need
// fewer round trips. A cursor must not see later writes, and a later statement must see them.
func TestPagesStream(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: replicates 40 MB")
	}
	Simulate(t, func(t *testing.T) {
		c := Start(t, Options{})
		near, far := connect(t, c, 1), connect(t, c, 2)
		exec(t, near, "CREATE TABLE t (k int PRIMARY KEY, v text)")
		for i := 0; i < 4000; i += 200 {
			exec(t, near, fmt.Sprintf("INSERT INTO t SELECT %d + i, repeat('x', 10000) FROM generate_series(1, 200) i", i))
		}
		replicated(t, c, 1)
		id := splitBefore(t, c, "t")
		moveLease(t, c, id, 3)
		moveLease(t, c, id, 1) // the lease stays for some time
		exec(t, far, "SELECT v FROM t WHERE k = 1")
		const roundTrip = 40 * time.Millisecond
		c.Net.Slow(HostName(1), HostName(2), roundTrip/2)
		c.Net.Slow(HostName(2), HostName(1), roundTrip/2)
		for _, query := range []string{"SELECT * FROM t", "SELECT * FROM t ORDER BY k DESC"} {
			began := time.Now()
			require.Len(t, exec(t, far, query), 4000)
			trips := float64(time.Since(began)) / float64(roundTrip)
			t.Logf("%s: %.1f round trips", query, trips)
			require.Less(t, trips, 18.0)
		}

		exec(t, far, "BEGIN ISOLATION LEVEL READ COMMITTED; DECLARE c NO SCROLL CURSOR FOR SELECT * FROM t; MOVE 1500 IN c")
		exec(t, near, "DELETE FROM t WHERE k % 100 = 0")
		for range 25 {
			require.Len(t, exec(t, far, "FETCH 100 FROM c"), 100)
		}
		require.Len(t, exec(t, far, "CLOSE c; SELECT * FROM t"), 3960)
	})
}
