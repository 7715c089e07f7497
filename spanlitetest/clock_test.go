package spanlitetest_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
)

// These tests use waits of hours. They would not end if a wait did not follow the clock.

const day = 24 * time.Hour

func connect(tb testing.TB, cfg *pgx.ConnConfig, statements ...string) *pgx.Conn {
	tb.Helper()
	conn, err := pgx.ConnectConfig(tb.Context(), cfg)
	require.NoError(tb, err)
	tb.Cleanup(func() { conn.Close(context.Background()) })
	for _, s := range statements {
		require.NoError(tb, run(conn, s))
	}
	return conn
}

func run(conn *pgx.Conn, statement string) error {
	_, err := conn.Exec(context.Background(), statement)
	return err
}

func holds(tb testing.TB, conn *pgx.Conn, condition string) (result bool) {
	tb.Helper()
	require.NoError(tb, conn.QueryRow(tb.Context(), "SELECT "+condition).Scan(&result))
	return result
}

func requireCode(t *testing.T, code string, err error) {
	t.Helper()
	var e *pgconn.PgError
	require.ErrorAs(t, err, &e)
	require.Equal(t, code, e.Code, e.Message)
}

// eventually waits for background work.
func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, 20*time.Second, time.Millisecond)
}

func trialExpires(tb testing.TB) {
	d := accounts.OpenWithClock(tb)
	conn := connect(tb, d.Config(), "CREATE TABLE trial AS SELECT now() + '30 days' AS ends FROM account LIMIT 1")
	d.Advance(29 * day)
	require.False(tb, holds(tb, conn, "ends < now() FROM trial"))
	require.NoError(tb, run(conn, "SELECT spanlite.advance_clock('1 day')"))
	require.True(tb, holds(tb, conn, "ends < now() FROM trial"))
}

func TestTrialExpires(t *testing.T) {
	other := connect(t, spanlitetest.Open(t).Config())
	trialExpires(t)
	var now time.Time
	require.NoError(t, other.QueryRow(t.Context(), "SELECT now()").Scan(&now))
	require.WithinDuration(t, time.Now(), now, time.Hour, "other tests keep their time")
	requireCode(t, "3F000", run(other, "SELECT spanlite.advance_clock('1 day')"))
}

// BenchmarkTrialExpires includes the start of the node.
func BenchmarkTrialExpires(b *testing.B) {
	for b.Loop() {
		trialExpires(b)
	}
}

func TestAllDatesFollowTheClock(t *testing.T) {
	d := spanlitetest.OpenWithClock(t)
	conn := connect(t, d.Config())
	d.Advance(30 * day)
	require.WithinDuration(t, time.Now().Add(30*day), d.Now(), time.Hour)
	for _, date := range []string{
		"now()", "clock_timestamp()", "statement_timestamp()", "current_date", "localtimestamp", "timeofday()", "'now'",
		"uuid_extract_timestamp(uuidv7())", "(SELECT min(least(query_start, xact_start)) FROM pg_stat_activity WHERE pid = pg_backend_pid())",
	} {
		var got time.Time
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT ("+date+")::timestamptz").Scan(&got))
		require.WithinDuration(t, d.Now(), got, 25*time.Hour, date)
	}
}

func TestWaitsFollowTheClock(t *testing.T) {
	for _, c := range []struct{ setting, statement, code string }{
		{"statement_timeout = 0", "SELECT pg_sleep(7200)", ""},
		{"statement_timeout = 0", "SELECT pg_sleep_until(now() + '2 hours')", ""},
		{"statement_timeout = '2h'", "SELECT pg_sleep(1e10)", "57014"},
		{"transaction_timeout = '2h'", "SELECT pg_sleep(1e10)", "25P04"},
		{"lock_timeout = '2h'", "UPDATE account SET name = ''", "55P03"},
		{"lock_timeout = '2h'", "DROP TABLE account", "55P03"},
		{"lock_timeout = '2h'", "SELECT FROM locked", "55P03"},
		{"lock_timeout = '2h'", "SELECT pg_advisory_lock(1)", "55P03"},
	} {
		t.Run(c.setting+"/"+c.statement, func(t *testing.T) {
			t.Parallel()
			d := accounts.OpenWithClock(t)
			holder := connect(t, d.Config(), "CREATE TABLE locked ()", "BEGIN", "UPDATE account SET name = 'eve'", "LOCK locked", "SELECT pg_advisory_lock(1)")
			waiter := connect(t, d.Config(), "SET "+c.setting)
			done := make(chan error, 1)
			go func() { done <- run(waiter, c.statement) }()
			for len(done) == 0 { // the wait may begin after any of the steps
				d.Advance(time.Hour)
				select {
				case err := <-done:
					done <- err
				case <-time.After(time.Millisecond):
				}
			}
			if err := <-done; c.code == "" {
				require.NoError(t, err)
			} else {
				requireCode(t, c.code, err)
			}
			require.NoError(t, run(holder, "COMMIT"))
		})
	}
}

func TestIdleSessionsFollowTheClock(t *testing.T) {
	d := spanlitetest.OpenWithClock(t)
	idle := connect(t, d.Config(), "SET idle_session_timeout = '2h'")
	inTransaction := connect(t, d.Config(), "SET idle_in_transaction_session_timeout = '2h'", "BEGIN")
	listener := connect(t, d.Config(), "LISTEN news", "SET statement_timeout = '1h'")
	d.Advance(time.Hour)
	require.NoError(t, run(idle, "SELECT"))
	require.NoError(t, run(listener, "SELECT spanlite.advance_clock('30 days')"))
	for conn, code := range map[*pgx.Conn]string{idle: "57P05", inTransaction: "25P03"} {
		_, err := conn.WaitForNotification(t.Context())
		requireCode(t, code, err)
	}
	connect(t, d.Config(), "NOTIFY news")
	_, err := listener.WaitForNotification(t.Context())
	require.NoError(t, err)
}

func TestSchedulesFollowTheClock(t *testing.T) {
	location := "'" + t.TempDir() + "'" // before the node, which writes to it until it stops
	d := accounts.OpenWithClock(t)
	conn := connect(t, d.Config(), "CREATE SCHEDULE yearly FOR BACKUP INTO "+location+" RECURRING '@yearly'")
	backups := func() int {
		results, err := conn.PgConn().Exec(t.Context(), "SHOW BACKUPS IN "+location).ReadAll()
		require.NoError(t, err)
		return len(results[0].Rows)
	}
	for want := 1; want <= 2; want++ {
		eventually(t, func() bool { return backups() >= want })
		d.Advance(366 * day)
	}
}

func TestClockRefuses(t *testing.T) {
	d := spanlitetest.OpenWithClock(t)
	conn := connect(t, d.Config(), "CREATE DATABASE other", "CREATE ROLE ann")
	const advance = "SELECT spanlite.advance_clock('30 days')"
	for _, interval := range []string{"-1 second", "100 years", "100000 years", "infinity", "-infinity"} {
		requireCode(t, "22023", run(conn, "SELECT spanlite.advance_clock('"+interval+"')"))
	}
	requireCode(t, "25001", run(connect(t, d.Config(), "BEGIN"), advance))
	requireCode(t, "25001", run(conn, advance+"; SELECT now()"))
	requireCode(t, "42501", run(connect(t, d.Config(), "SET ROLE ann"), advance))
	cfg := d.Config()
	cfg.Database = "other"
	connect(t, cfg)
	requireCode(t, "55006", run(conn, advance))
	require.WithinDuration(t, time.Now(), d.Now(), time.Hour)
}
