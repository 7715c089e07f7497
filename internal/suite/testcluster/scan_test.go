package testcluster

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestPagesStream reads 40 MB through a node that is far from the leaseholder. These are more than 20 pages, but they must need
// fewer round trips. A cursor must not see later writes, and a later statement must see them.
func TestPagesStream(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: replicates 40 MB")
	}
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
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
		c.Net.Slow(cluster.HostName(1), cluster.HostName(2), roundTrip/2)
		c.Net.Slow(cluster.HostName(2), cluster.HostName(1), roundTrip/2)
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

// TestWorkStaysWithData counts the bytes that a node receives for a top-N and for ANALYZE. They must hardly grow with the table.
func TestWorkStaysWithData(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Config: func(_ int, cfg *server.Config) { cfg.PauseJobs = true }})
		near, far := connect(t, c, 1), connect(t, c, 2)
		exec(t, near, "CREATE TABLE t (k int PRIMARY KEY, n int, v text)")
		replicated(t, c, 1)
		id := splitBefore(t, c, "t")
		exec(t, far, "SET default_statistics_target = 3")
		statements := []string{"SELECT * FROM t ORDER BY n DESC LIMIT 10", "SELECT v, k FROM t WHERE k % 2 = 0 ORDER BY v, n LIMIT 5 OFFSET 5", "ANALYZE t"}
		received := func(from, to int) (bytes []int64) {
			exec(t, near, fmt.Sprintf("INSERT INTO t SELECT i, i, md5(i::text) FROM generate_series(%d, %d) i", from, to))
			exec(t, far, "ANALYZE t")
			for _, text := range statements {
				var counts []int64 // a heartbeat can add its bytes to one of them
				for range 3 {
					moveLease(t, c, id, 3)
					moveLease(t, c, id, 1) // the lease stays for some time
					before := c.Net.Sent(cluster.HostName(1), cluster.HostName(2))
					got := exec(t, far, text)
					counts = append(counts, c.Net.Sent(cluster.HostName(1), cluster.HostName(2))-before)
					require.Equal(t, exec(t, near, "SET spanlite.fast_paths = off; "+text), got)
				}
				bytes = append(bytes, slices.Min(counts))
			}
			exec(t, far, "ANALYZE t")
			require.Equal(t, [][]string{{fmt.Sprint(to)}}, exec(t, far, "SELECT reltuples::int FROM pg_class WHERE relname = 't'"))
			return bytes
		}
		small, large := received(1, 5000), received(5001, 50000)
		for i, text := range statements {
			t.Logf("%s: %d and %d bytes", text, small[i], large[i])
			require.Less(t, large[i], small[i]*5/4, text)
		}
	})
}
