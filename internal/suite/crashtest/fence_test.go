package crashtest

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// TestPausedLockHolder pauses the gateway of a session that holds an advisory lock, in the middle of its transaction, until
// another session gets the lock. When the gateway continues, the first session does not know this, and its commit must be
// refused.
func TestPausedLockHolder(t *testing.T) {
	c := newCluster(t, 3)
	c.awaitReplicas(c.nodes[0], 3, "", time.Minute) // a range with two replicas needs both
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	connect := func(p *process) *pgx.Conn {
		conn, err := pgx.Connect(ctx, p.url())
		require.NoError(t, err)
		t.Cleanup(func() { closeConn(conn) })
		return conn
	}
	// The third node is paused. The ranges that the second session needs get new leaseholders.
	holder, heir := connect(c.nodes[2]), connect(c.nodes[0])
	exec := func(conn *pgx.Conn, sql string) {
		_, err := conn.Exec(ctx, sql, pgx.QueryExecModeSimpleProtocol)
		require.NoError(t, err, sql)
	}
	token := func(conn *pgx.Conn) (n int64) {
		require.NoError(t, conn.QueryRow(ctx, "SELECT pg_advisory_lock_token(42)").Scan(&n))
		return n
	}
	exec(heir, "CREATE TABLE work (id int PRIMARY KEY, who text)")
	exec(holder, "SELECT pg_advisory_lock(42)")
	first := token(holder)
	exec(holder, fmt.Sprintf("SET spanlite.fence = '42:%d'; BEGIN; INSERT INTO work VALUES (1, 'holder')", first))

	paused := c.nodes[2].cmd.Process
	require.NoError(t, paused.Signal(syscall.SIGSTOP))
	began := time.Now()
	_, err := heir.Exec(ctx, "SELECT pg_advisory_lock(42)")
	require.NoError(t, paused.Signal(syscall.SIGCONT))
	require.NoError(t, err)
	t.Logf("the lock was granted to another after %s", time.Since(began).Round(time.Millisecond))
	require.Less(t, time.Since(began), 15*time.Second)
	require.Greater(t, token(heir), first)

	_, err = holder.Exec(ctx, "COMMIT")
	var refused *pgconn.PgError
	require.ErrorAs(t, err, &refused)
	// The commit checks the fence, unless the session has just found the loss itself.
	require.Contains(t, []string{"55000", "57P01"}, refused.Code)
	_, err = connect(c.nodes[2]).Exec(ctx, fmt.Sprintf("SET spanlite.fence = '42:%d'; INSERT INTO work VALUES (1, 'helper')", first), pgx.QueryExecModeSimpleProtocol)
	require.ErrorAs(t, err, &refused)
	require.Equal(t, "55000", refused.Code)
	require.Contains(t, refused.Message, "fencing token")
	exec(heir, "INSERT INTO work VALUES (1, 'heir')")
	var who string
	require.NoError(t, heir.QueryRow(ctx, "SELECT who FROM work").Scan(&who))
	require.Equal(t, "heir", who)
}

// TestStoppedWriter pauses a node during its clients' commits, while another node creates an index. The creation must not wait
// for long. When the paused node continues, its writes must be in the index too, so it must not commit with the old version of
// the table.
func TestStoppedWriter(t *testing.T) {
	c := newCluster(t, 3)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	other, stopped := c.nodes[0], c.nodes[2]
	c.awaitReplicas(other, 3, "", 30*time.Second) // with two replicas, both nodes would be needed
	conn, err := pgx.Connect(ctx, other.url())
	require.NoError(t, err)
	defer closeConn(conn)
	_, err = conn.Exec(ctx, "CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL, note text)")
	require.NoError(t, err)

	var next, written atomic.Int64
	var wg sync.WaitGroup
	done := make(chan struct{})
	for range 8 {
		w, err := pgx.Connect(ctx, stopped.url())
		require.NoError(t, err)
		wg.Go(func() {
			defer closeConn(w)
			for {
				select {
				case <-done:
					return
				default:
				}
				id := next.Add(1)
				if _, err := w.Exec(ctx, "INSERT INTO t VALUES ($1, $1, 'x')", id); err == nil {
					written.Add(1)
				} else if w.IsClosed() {
					t.Errorf("a client of the stopped node lost its connection: %v", err)
					return
				}
			}
		})
	}
	more := func() {
		t.Helper()
		from := written.Load()
		c.eventually(30*time.Second, "writes", func() error {
			if n := written.Load(); n < from+50 {
				return fmt.Errorf("%d rows", n-from)
			}
			return nil
		})
	}
	for i := range 2 {
		more()
		require.NoError(t, stopped.cmd.Process.Signal(syscall.SIGSTOP))
		began := time.Now()
		_, err = conn.Exec(ctx, fmt.Sprintf("BEGIN; CREATE INDEX i%d ON t (n); COMMIT", i), pgx.QueryExecModeSimpleProtocol)
		took := time.Since(began)
		require.NoError(t, stopped.cmd.Process.Signal(syscall.SIGCONT))
		require.NoError(t, err)
		t.Logf("the index took %s", took.Round(time.Millisecond))
		require.Less(t, took, 20*time.Second)
	}
	more()
	close(done)
	wg.Wait()
	var rows, entries int64
	require.NoError(t, conn.QueryRow(ctx, "SELECT count(note) FROM t").Scan(&rows))
	require.GreaterOrEqual(t, rows, written.Load())
	for i := range 2 {
		if i > 0 {
			_, err = conn.Exec(ctx, fmt.Sprintf("DROP INDEX i%d", i-1))
			require.NoError(t, err)
		}
		require.NoError(t, conn.QueryRow(ctx, "SELECT count(n) FROM t WHERE n > 0").Scan(&entries))
		require.Equal(t, rows, entries, "index i%d", i)
	}
}

// TestPausedWaiter pauses the gateway of a transaction that holds one lock and waits for another. Its request stays in the queue until the
// connection times out, and must not make the transaction seem alive.
func TestPausedWaiter(t *testing.T) {
	c := newCluster(t, 3)
	c.awaitReplicas(c.nodes[0], 3, "", time.Minute)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	connect := func(p *process, sql string) *pgx.Conn {
		conn, err := pgx.Connect(ctx, p.url())
		require.NoError(t, err)
		t.Cleanup(func() { closeConn(conn) })
		_, err = conn.Exec(ctx, sql)
		require.NoError(t, err, sql)
		return conn
	}
	heir := connect(c.nodes[0], "CREATE TABLE work (id int PRIMARY KEY); INSERT INTO work VALUES (1), (2)")
	c.giveLeases(c.nodes[0])
	connect(c.nodes[0], "BEGIN; SELECT FROM work WHERE id = 2 FOR UPDATE")
	waiter := connect(c.nodes[2], "BEGIN; SELECT FROM work WHERE id = 1 FOR UPDATE")
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	wg.Go(func() { _, _ = waiter.Exec(ctx, "SELECT FROM work WHERE id = 2 FOR UPDATE") })
	require.Eventually(t, func() (waits bool) {
		return heir.QueryRow(ctx, "SELECT count(*) > 0 FROM pg_locks WHERE NOT granted").Scan(&waits) == nil && waits
	}, 20*time.Second, 50*time.Millisecond)

	paused := c.nodes[2].cmd.Process
	require.NoError(t, paused.Signal(syscall.SIGSTOP))
	_, err := heir.Exec(ctx, "SET lock_timeout = '20s'; SELECT FROM work WHERE id = 1 FOR UPDATE")
	require.NoError(t, paused.Signal(syscall.SIGCONT))
	require.NoError(t, err)
}
