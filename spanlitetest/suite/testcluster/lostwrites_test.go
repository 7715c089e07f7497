package testcluster

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/raftgroup"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestDiskLosesSyncedWrites gives a follower its disk of a moment earlier. The node must end with an error about a damaged log, for
// which a node on a real disk prints the command that rebuilds it.
func TestDiskLosesSyncedWrites(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		fatal := make(chan error, 1)
		c := cluster.Start(t, cluster.Options{Fatal: func(_ int, err error) { fatal <- err }})
		s := connect(t, c, 1)
		exec(t, s, "CREATE TABLE t (id int PRIMARY KEY)")
		replicated(t, c, 1)
		moveLease(t, c, 1, 1)
		moveLease(t, c, 2, 1)
		restore := c.SaveDisk(3)
		exec(t, s, "INSERT INTO t VALUES (1)")
		time.Sleep(time.Second)
		c.Kill(3)
		restore()
		err := c.Restart(t.Context(), 3)
		if err == nil {
			exec(t, s, "INSERT INTO t VALUES (2)")
			err = <-fatal
		}
		var damage *raftgroup.CorruptionError
		require.ErrorAs(t, err, &damage)
		require.ErrorContains(t, err, "the disk has lost synced writes")
		require.Equal(t, [][]string{{"1"}}, exec(t, s, "SELECT min(id) FROM t"))
	})
}
