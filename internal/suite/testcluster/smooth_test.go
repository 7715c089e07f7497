package testcluster

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/topology"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// tardyDisks are the disks of three nodes. Each sync of a node's log takes the time in syncs, in ns. While stuck is set, writes of
// its state engine wait.
type tardyDisks struct {
	syncs [4]atomic.Int64
	stuck [4]atomic.Bool
}

// start starts a cluster on the disks, with a table t whose leaseholder is node 3. It returns a session on node 1.
func (d *tardyDisks) start(t *testing.T) (c *cluster.Cluster, s *Session, table uint64) {
	c = cluster.Start(t, cluster.Options{Config: func(node int, cfg *server.Config) {
		cfg.FS = errorfs.Wrap(cfg.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind == errorfs.OpFileSyncData && strings.Contains(op.Path, "/log/") {
				time.Sleep(time.Duration(d.syncs[node].Load()))
			}
			for op.Kind == errorfs.OpFileWrite && strings.HasSuffix(op.Path, ".sst") && d.stuck[node].Load() {
				time.Sleep(50 * time.Millisecond)
			}
			return nil
		}))
	}})
	t.Cleanup(func() { d.stuck[3].Store(false) })
	s = connect(t, c, 1)
	exec(t, s, "CREATE TABLE t (id serial PRIMARY KEY, v text); CREATE TABLE u (id int PRIMARY KEY)")
	replicated(t, c, 1)
	table = splitBefore(t, c, "t")
	moveLease(t, c, table, 3)
	return c, s, table
}

// slowestInsert inserts rows into the table t for the time d, and returns the longest duration of a statement.
func slowestInsert(t *testing.T, s *Session, d time.Duration) (longest time.Duration) {
	for began := time.Now(); time.Since(began) < d; time.Sleep(50 * time.Millisecond) {
		sent := time.Now()
		exec(t, s, "INSERT INTO t DEFAULT VALUES")
		longest = max(longest, time.Since(sent))
	}
	return longest
}

// leasesOn returns the ranges of which a node is the leaseholder.
func leasesOn(t *testing.T, c *cluster.Cluster, node keys.NodeID) (ids []uint64) {
	ranges, err := Ranges(t.Context(), c, 1)
	require.NoError(t, err)
	for _, r := range slices.DeleteFunc(ranges, func(r topology.RangeInfo) bool { return r.Leaseholder != node }) {
		ids = append(ids, uint64(r.Range))
	}
	return ids
}

// TestSlowDisk delays each sync of the leaseholder. After 3 s, clients must not notice, not even those of the slow node.
func TestSlowDisk(t *testing.T) {
	for _, delay := range []time.Duration{150 * time.Millisecond, 500 * time.Millisecond, time.Second} {
		t.Run(delay.String(), func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				var d tardyDisks
				c, s, _ := d.start(t)
				moveLease(t, c, 1, 3)
				own := connect(t, c, 3)
				d.syncs[3].Store(int64(delay))
				require.Less(t, slowestInsert(t, s, 3*time.Second), 3*delay+time.Second)
				require.Empty(t, leasesOn(t, c, 3))
				require.Less(t, slowestInsert(t, s, 40*time.Second), 100*time.Millisecond)
				if delay < time.Second {
					require.Less(t, slowestInsert(t, own, 2*time.Second), 100*time.Millisecond)
				}
				d.syncs[3].Store(0)
			})
		})
	}
}

// TestAllDisksSlow delays the syncs of all nodes. To move a lease would not help.
func TestAllDisksSlow(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		var d tardyDisks
		c, s, table := d.start(t)
		for node, ms := range []int64{90, 120, 300} {
			d.syncs[node+1].Store(ms * int64(time.Millisecond))
		}
		for range 10 {
			slowestInsert(t, s, time.Second)
			require.Contains(t, leasesOn(t, c, 3), table)
		}
	})
}

// TestStuckStateEngine blocks only the files of the leaseholder's state engine. The engine stops to apply entries when its memtables
// are full, or at a merge, which needs a flush.
func TestStuckStateEngine(t *testing.T) {
	for _, cause := range []string{"writes", "merge"} {
		t.Run(cause, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				var d tardyDisks
				c, s, table := d.start(t)
				require.NoError(t, Admin(c, 1, func(a *admin.Client) error {
					_, err := a.Split(t.Context(), table, keys.TablePrefix(nil, 1<<30))
					return err
				}))
				d.stuck[3].Store(true)
				if cause == "merge" {
					go func() {
						_ = Admin(c, 1, func(a *admin.Client) error {
							_, err := a.Merge(t.Context(), table)
							return err
						})
					}()
				}
				for i := 0; cause == "writes" && i < 150; i++ {
					sent := time.Now()
					exec(t, s, fmt.Sprintf("INSERT INTO t (v) VALUES (repeat('%d', 500000))", i%10))
					if time.Since(sent) > time.Second {
						require.Less(t, time.Since(sent), 3*time.Second)
						break
					}
				}
				require.Less(t, slowestInsert(t, s, 5*time.Second), 3*time.Second)
				d.stuck[3].Store(false)
				within(t, 3*time.Second, func() bool { return try(t, c, 3, "INSERT INTO t DEFAULT VALUES") == nil })
				require.NotContains(t, leasesOn(t, c, 3), table)
			})
		})
	}
}

// TestOutcomeAfterMerge loses a commit with its leaseholder right after a merge. The next leaseholder must know the outcome, and also
// that of an earlier commit in the right range.
func TestOutcomeAfterMerge(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		var d tardyDisks
		c, s, table := d.start(t)
		splitBefore(t, c, "u")
		gateway := connect(t, c, 3)
		exec(t, gateway, "BEGIN; INSERT INTO u VALUES (1)")
		id := exec(t, gateway, "SELECT spanlite_txn_id()")[0][0]
		exec(t, gateway, "COMMIT")
		time.Sleep(time.Second) // until the commit has left no transaction record
		mergeWithNext(t, c, table)
		exec(t, s, "BEGIN; INSERT INTO u VALUES (2)")
		c.PowerOff(3)
		exec(t, s, "COMMIT")
		require.Equal(t, "committed", exec(t, s, fmt.Sprintf("SELECT * FROM spanlite_txn_outcome('%s')", id))[0][0])
	})
}

// TestLateSurvivors delays the messages between the two survivors of three nodes again and again, as a starved machine does. The
// delays grow beyond the duration of a promise. The follower must keep supporting the leaseholder, so that no election begins.
//
// A follower waits at most 2.2 s for a heartbeat. The last delay exceeds this limit. Either node may win the election that follows, and
// the cluster must serve again.
func TestLateSurvivors(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		var d tardyDisks
		c, s, table := d.start(t)
		c.Kill(2)
		slowestInsert(t, s, 3*time.Second)
		// delay holds up heartbeats for up to 600 ms longer than ms: those after the slow period queue behind the delayed ones.
		delay := func(ms time.Duration) {
			c.Net.Slow(cluster.HostName(3), cluster.HostName(1), ms*time.Millisecond)
			time.Sleep(400 * time.Millisecond)
			c.Net.Slow(cluster.HostName(3), cluster.HostName(1), 0)
			require.Less(t, slowestInsert(t, s, 3*time.Second), 4*time.Second)
		}
		support := c.Node(3).Store().Host().Liveness().SupportBy(1)
		epoch := support.Epoch()
		for _, ms := range []time.Duration{500, 1400, 300, 1600, 1200} {
			delay(ms)
			require.Equal(t, epoch, support.Epoch(), "node 1 has declared node 3 dead")
			require.Contains(t, leasesOn(t, c, 3), table)
		}
		delay(2000)
		require.Less(t, slowestInsert(t, s, time.Second), 100*time.Millisecond)
	})
}

// TestReturnIsSmooth restarts a node that no client uses. No statement may wait for it, and no lease may move soon.
func TestReturnIsSmooth(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		var d tardyDisks
		c, s, _ := d.start(t)
		c.Kill(3)
		slowestInsert(t, s, 3*time.Second)
		for range 40 {
			exec(t, s, "INSERT INTO t (v) VALUES (repeat('x', 200000))")
		}
		usual, leases := slowestInsert(t, s, 5*time.Second), leasesOn(t, c, 1)
		d.syncs[3].Store(int64(20 * time.Millisecond))
		started := make(chan error, 1)
		go func() { started <- c.Restart(t.Context(), 3) }()
		require.LessOrEqual(t, slowestInsert(t, s, 20*time.Second), 2*usual+time.Millisecond)
		require.NoError(t, <-started)
		require.Equal(t, leases, leasesOn(t, c, 1))
		require.Empty(t, leasesOn(t, c, 3))
	})
}
