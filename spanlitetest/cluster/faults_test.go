package cluster_test

// These tests use the package as an application does: with plain testing/synctest, and through database/sql and pgx.

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// start returns a cluster with the table t.
func start(t *testing.T, seed uint64) (*cluster.Cluster, *sql.DB) {
	c := cluster.New(t, cluster.Options{Seed: seed})
	db := c.DB()
	_, err := db.Exec("CREATE TABLE t (k int PRIMARY KEY)")
	require.NoError(t, err)
	return c, db
}

// insert adds a row, in a transaction block if k is even.
func insert(db *sql.DB, k int) error {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	if k%2 == 1 {
		_, err := db.ExecContext(ctx, "INSERT INTO t VALUES ($1)", k)
		return err
	}
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.ExecContext(ctx, "INSERT INTO t VALUES ($1)", k); err != nil {
		return err
	}
	return tx.Commit()
}

func has(t *testing.T, db *sql.DB, k int) (found bool) {
	t.Helper()
	require.NoError(t, db.QueryRow("SELECT EXISTS (SELECT FROM t WHERE k = $1)", k).Scan(&found))
	return found
}

func code(err error) string {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code
	}
	return ""
}

func TestConnectionsFailOver(t *testing.T) {
	for name, fault := range map[string]func(*cluster.Cluster, int){"kill": (*cluster.Cluster).Kill, "power off": (*cluster.Cluster).PowerOff} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, db := start(t, 0)
				for node := 1; node <= 3; node++ {
					fault(c, node)
					require.NoError(t, insert(db, node))
					conn, err := pgx.ConnectConfig(t.Context(), c.Config(node, node%3+1))
					require.NoError(t, err)
					require.NoError(t, conn.Close(t.Context()))
					require.NoError(t, c.Restart(t.Context(), node))
				}
			})
		})
	}
}

func TestPartitionDelayAndSkew(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := start(t, 0)
		c.Partition(1)
		require.Error(t, insert(db, 1))
		require.NoError(t, insert(db, 2), "the pool leaves the minority")
		require.Contains(t, []string{"08006", "57P03"}, code(insert(c.DB(1), 5)))
		c.Heal()
		require.NoError(t, insert(c.DB(1), 3))

		third := c.DB(3)
		require.NoError(t, third.Ping())
		c.Delay(3, 100*time.Millisecond)
		began := time.Now()
		require.NoError(t, third.Ping())
		require.GreaterOrEqual(t, time.Since(began), 200*time.Millisecond)

		c.Heal()
		c.SkewClock(3, 100*time.Millisecond)
		time.Sleep(time.Second)
		var now time.Time
		require.NoError(t, third.QueryRow("SELECT now()").Scan(&now))
		require.WithinDuration(t, time.Now(), now, 10*time.Millisecond, "the cluster follows the majority")

		for node := 1; node <= 3; node++ {
			c.Kill(node)
		}
		require.NoError(t, c.Repair(t.Context()))
		require.True(t, has(t, db, 3))
	})
}

func TestFailNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := start(t, 0)
		c.FailNext("40001", 2)
		c.FailNext("53100", 1)
		for k, want := range []string{"40001", "40001", "53100", ""} {
			require.Equal(t, want, code(insert(db, k)))
			require.Equal(t, want == "", has(t, db, k))
		}
		require.Panics(t, func() { c.FailNext("00000", 1) })
		require.Panics(t, func() { c.FailNext("40001", 0) })
		require.Panics(t, func() { c.AtNextCommit("flood") })
		require.Panics(t, func() { c.Kill(4) })
	})
}

func TestAtNextCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, db := start(t, 0)
		k := 0
		for _, f := range []struct {
			fault             cluster.Fault
			answered, commits bool
			running           int
		}{
			{cluster.LostAnswer, false, true, 3},
			{cluster.KillBeforeCommit, false, false, 2},
			{cluster.KillAfterCommit, false, true, 2},
			{cluster.PowerOffAfterCommit, false, true, 2},
			{cluster.Conflict, true, false, 3},
			{cluster.SlowNode, true, true, 3},
			{cluster.SkewedClock, true, true, 3},
		} {
			for range 2 {
				k++
				bystander, err := pgx.ConnectConfig(t.Context(), c.Config())
				require.NoError(t, err)
				c.AtNextCommit(f.fault)
				err = insert(db, k)
				require.Equal(t, f.answered, err == nil || code(err) != "", "%s: %v", f.fault, err)
				require.Len(t, c.Running(), f.running, f.fault)
				if f.running == 3 {
					require.NoError(t, bystander.Ping(t.Context()), f.fault)
				}
				_ = bystander.Close(t.Context())
				require.Equal(t, f.commits, has(t, db, k), f.fault)
				require.NoError(t, c.Repair(t.Context()))
			}
		}
	})
}

// TestInjectFaults writes from several goroutines under all faults. No acknowledged row may be missing.
func TestInjectFaults(t *testing.T) {
	cluster.Seeds(t, 2, func(t *testing.T, seed uint64) {
		c, db := start(t, seed)
		c.InjectFaults()
		errs := make([]error, 45)
		var wg sync.WaitGroup
		for first := range 3 {
			wg.Go(func() {
				for k := first; k < len(errs); k += 3 {
					errs[k] = insert(db, k)
				}
			})
		}
		wg.Wait()
		require.NoError(t, c.Repair(t.Context()))
		require.Len(t, c.Running(), 3)
		require.Error(t, errors.Join(errs...))
		for k, err := range errs {
			require.True(t, err != nil || has(t, db, k), "row %d", k)
		}
	})
}

// TestNextToRealTime runs two bubbles and a node in real time at once. A channel that passes between them, for example through a
// global sync.Pool, ends the process.
func TestNextToRealTime(t *testing.T) {
	work := func(t *testing.T, db *sql.DB, round int) {
		_, err := db.Exec(fmt.Sprintf("CREATE TABLE hot%d AS SELECT 0 AS n", round))
		require.NoError(t, err)
		var wg sync.WaitGroup
		for range 3 {
			wg.Go(func() {
				for range 10 {
					if _, err := db.Exec(fmt.Sprintf("UPDATE hot%d SET n = n + 1", round)); err != nil {
						t.Error(err)
					}
				}
			})
		}
		wg.Wait()
	}
	db := spanlitetest.New(t)
	var bubbles sync.WaitGroup
	for i := range 2 {
		bubbles.Go(func() {
			t.Run(fmt.Sprint("bubble ", i), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c, _ := start(t, 0)
					work(t, c.DB(2), 0)
					c.Kill(1)
					work(t, c.DB(), 1)
				})
			})
		})
	}
	ctx, ended := context.WithCancel(t.Context())
	go func() {
		bubbles.Wait()
		ended()
	}()
	defer func() { <-ctx.Done() }()
	for round := 1; ctx.Err() == nil; round++ {
		work(t, db, round)
	}
	work(t, db, 0)
}
