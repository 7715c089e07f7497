package cluster_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

const month = 30 * 24 * time.Hour

// TestAdvance shows that all nodes serve right after a skip. An election would take more than a second of virtual time.
func TestAdvance(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := start(t, 0)
		for round := range 12 {
			time.Sleep(170 * time.Millisecond) // so that skips meet the periodic work in different phases
			began := time.Now()
			if round%2 == 0 {
				c.Advance(month)
			} else {
				_, err := db.Exec("SELECT spanlite.advance_clock('720 hours')")
				require.NoError(t, err)
			}
			for node := 1; node <= 3; node++ {
				var now time.Time
				require.NoError(t, c.DB(node).QueryRow("INSERT INTO t VALUES ($1) RETURNING now()", 3*round+node).Scan(&now))
				require.WithinDuration(t, time.Now().Add(time.Duration(round+1)*month), now, time.Second)
				require.WithinDuration(t, c.Now(), now, time.Second)
			}
			require.Less(t, time.Since(began), 100*time.Millisecond, "round %d", round)
		}
	})
}

func TestAdvanceEndsSleep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := start(t, 0)
		time.AfterFunc(time.Second, func() { c.Advance(month) })
		began := time.Now()
		_, err := db.Exec("SELECT pg_sleep(60)")
		require.NoError(t, err)
		require.Less(t, time.Since(began), 2*time.Second)
	})
}

func TestAdvanceDuringFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := start(t, 0)
		open, err := c.DB(2).Begin()
		require.NoError(t, err)
		_, err = open.Exec("INSERT INTO t VALUES (0)")
		require.NoError(t, err)
		c.Kill(1)
		c.Advance(month)
		err = open.Commit()
		require.Contains(t, []string{"", "40001"}, code(err), "%v", err)
		require.Equal(t, err == nil, has(t, db, 0))
		require.NoError(t, insert(db, 1))

		require.NoError(t, c.Restart(t.Context(), 1))
		require.True(t, has(t, c.DB(1), 1))
		c.Partition(3)
		c.Advance(month)
		c.Heal()
		require.NoError(t, insert(c.DB(3), 3))
	})
}

func TestRepairEndsDrift(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, _ := start(t, 0)
		c.DriftClock(3, 50_000)
		require.Eventually(t, c.Node(3).Clock().Drifts, time.Minute, time.Second)
		require.NoError(t, c.Repair(t.Context()))
		db := c.DB(3)
		require.Eventually(t, func() bool { return insert(db, 1) == nil }, time.Minute, time.Second)
	})
}
