package testcluster

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestAbsurdClock sets the clock of one of three nodes wrong by hours for 30 s, while the node runs or before it starts.
// Meanwhile, the node must refuse clients, and the others must continue. A few seconds after the correction, the node must accept
// clients again.
func TestAbsurdClock(t *testing.T) {
	const h = time.Hour
	for _, f := range []struct {
		offset  time.Duration
		restart string // restart the node "before" or "after" the 30 s
	}{{8 * h, ""}, {8 * h, "before"}, {-8 * h, "after"}, {9 * time.Second, ""}} {
		t.Run(fmt.Sprintf("%s, restart %s", f.offset, f.restart), func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c := cluster.Start(t, cluster.Options{})
				s := connect(t, c, 1)
				exec(t, s, "CREATE TABLE t (id int PRIMARY KEY)")
				replicated(t, c, 1)
				moveLease(t, c, splitBefore(t, c, "t"), 3)

				if f.restart == "before" {
					c.Kill(3)
					time.Sleep(time.Second)
				}
				c.SkewClock(3, f.offset)
				if f.restart == "before" {
					require.NoError(t, c.Restart(t.Context(), 3))
				}
				within(t, 5*time.Second, func() bool { return SQLState(try(t, c, 3, "SELECT 1")) == "57P03" })
				for i, began := 0, time.Now(); time.Since(began) < 30*time.Second; i++ {
					began := time.Now()
					exec(t, s, fmt.Sprintf("INSERT INTO t VALUES (%d)", i))
					require.Less(t, time.Since(began), 3*time.Second)
					time.Sleep(200 * time.Millisecond)
				}

				c.SkewClock(3, 0)
				if f.restart == "after" {
					c.Kill(3)
					require.NoError(t, c.Restart(t.Context(), 3))
				}
				within(t, 5*time.Second, func() bool { return try(t, c, 3, "INSERT INTO t VALUES (-1)") == nil })
				moveLease(t, c, splitBefore(t, c, "t"), 3)
				exec(t, s, "INSERT INTO t VALUES (-2)")
			})
		})
	}
}

// TestAbsurdClockBound starts a node alone while its clock is three years ahead, so that it stores a clock bound of that time.
// After the correction, it must serve clients again as soon as all other nodes have answered.
func TestAbsurdClockBound(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		exec(t, connect(t, c, 1), "CREATE TABLE t (id int PRIMARY KEY)")
		replicated(t, c, 1)
		for node := 1; node <= 3; node++ {
			c.Kill(node)
		}
		start := func(node int, patience time.Duration) error {
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			return c.Restart(ctx, node)
		}
		c.SkewClock(3, 3*365*24*time.Hour)
		require.Error(t, start(3, 20*time.Second), "it has no quorum")
		c.SkewClock(3, 0)

		first := make(chan error)
		go func() { first <- start(1, time.Minute) }()
		require.NoError(t, start(2, time.Minute))
		require.NoError(t, <-first)
		c.Kill(1)
		require.Error(t, start(3, 20*time.Second), "node 1 may have followed its clock")
		require.NoError(t, start(1, time.Minute))
		require.NoError(t, start(3, 5*time.Second))
		exec(t, connect(t, c, 3), "INSERT INTO t VALUES (1)")
		moveLease(t, c, splitBefore(t, c, "t"), 3)
		exec(t, connect(t, c, 1), "INSERT INTO t VALUES (2)")
	})
}

// TestClockSetRight checks that a node does not correct its clock by measurements from the time when the machine's clock was wrong.
func TestClockSetRight(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		for hold := 4 * time.Second; hold < 6*time.Second; hold += 250 * time.Millisecond {
			c.SkewClock(1, -1200*time.Millisecond)
			time.Sleep(hold)
			c.SkewClock(1, 0)
			for range 120 {
				time.Sleep(100 * time.Millisecond)
				require.Less(t, time.Until(c.Node(1).Clock().Peek().Time()), 100*time.Millisecond, "after %s with a wrong clock", hold)
			}
		}
	})
}

// TestSnapshotWithSilentNodes checks that a snapshot has the commits of nodes whose clocks are ahead, although the session's node
// has just started and has had no heartbeat from them.
func TestSnapshotWithSilentNodes(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		replicated(t, c, 1)
		writer := connect(t, c, 2)
		exec(t, writer, "CREATE TABLE t (n int); INSERT INTO t VALUES (0)")
		moveLease(t, c, splitBefore(t, c, "t"), 2)
		c.SkewClock(2, 100*time.Millisecond)
		for round := 1; round <= 20; round++ {
			c.Kill(1)
			time.Sleep(3*time.Second + time.Duration(round)*110*time.Millisecond) // the others wait longer before they connect again
			require.NoError(t, c.Restart(t.Context(), 1))
			reader := connect(t, c, 1)
			exec(t, reader, "SELECT n FROM t")
			time.Sleep(10 * time.Millisecond)
			exec(t, writer, fmt.Sprintf("UPDATE t SET n = %d", round))
			exec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ")
			require.Equal(t, [][]string{{fmt.Sprint(round)}}, exec(t, reader, "SELECT n FROM t"))
			exec(t, reader, "COMMIT")
		}
	})
}

// TestLateAnswerConfirmsNoJump checks that a node does not follow the jump of its clock because of an inexact measurement. Here,
// the answer of the third node is delayed by as much as the clock has jumped.
func TestLateAnswerConfirmsNoJump(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		replicated(t, c, 1)
		c.Net.Cut(cluster.HostName(1), cluster.HostName(2))
		c.Net.Cut(cluster.HostName(3), cluster.HostName(2))
		c.SkewClock(1, 850*time.Millisecond)
		time.Sleep(900 * time.Millisecond)
		c.Net.Heal()
		for range 30 {
			time.Sleep(100 * time.Millisecond)
			require.Less(t, time.Until(c.Node(1).Clock().Peek().Time()), 100*time.Millisecond)
		}
	})
}
