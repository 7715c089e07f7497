package cluster_test

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestServer causes faults with SQL functions, over TCP and in real time.
func TestServer(t *testing.T) {
	s, err := cluster.Serve(t.Context(), "127.0.0.1:0", cluster.Options{})
	require.NoError(t, err)
	defer func() { require.NoError(t, s.Close()) }()
	run := func(url, statement string, results ...any) error {
		conn, err := pgx.Connect(t.Context(), url)
		require.NoError(t, err)
		defer conn.Close(t.Context())
		if results != nil {
			return conn.QueryRow(t.Context(), statement).Scan(results...)
		}
		_, err = conn.Exec(t.Context(), statement)
		return err
	}
	require.NoError(t, run(s.URL(), "CREATE TABLE t (k int)"))
	require.NoError(t, run(s.URL(), "SELECT spanlite.fail_next('40P01')"))
	require.Equal(t, "40P01", code(run(s.URL(), "INSERT INTO t VALUES (1)")))

	require.NoError(t, run(s.URL(), "SELECT spanlite.at_next_commit('kill_after_commit')"))
	require.Error(t, run(s.URL(), "INSERT INTO t VALUES (2)"))
	var sum, node int
	require.NoError(t, run(s.URL(), "SELECT sum(k), spanlite.node() FROM t", &sum, &node))
	require.Equal(t, []int{2, 2}, []int{sum, node})

	require.NoError(t, run(s.CommonURL(), "SELECT spanlite.node()", &node))
	require.Equal(t, 2, node)

	var moved bool
	require.NoError(t, run(s.URL(), "SELECT spanlite.advance_clock('30 days') > now() + '29 days'", &moved))
	require.True(t, moved)

	// The control node works without a quorum.
	require.NoError(t, run(s.ControlURL(), "SELECT spanlite.power_off(2), spanlite.partition(1, 3), spanlite.delay(3, '1 ms')"))
	require.NoError(t, run(s.ControlURL(), "SELECT spanlite.skew_clock(3, '-1 ms'), spanlite.heal(), spanlite.restart(1)"))
	require.NoError(t, run(s.ControlURL(), "SELECT spanlite.inject_faults(1), spanlite.inject_faults(2, 'conflict'), spanlite.repair()"))
	require.NoError(t, run(s.URL(), "SELECT sum(k), spanlite.node() FROM t", &sum, &node))
	require.Equal(t, []int{2, 1}, []int{sum, node})

	for _, call := range []string{
		"kill(0)", "power_off(4)", "restart(1)", "partition(1, NULL)", "delay(1, '-1 s')", "skew_clock(1, 'infinity')", "fail_next('x')",
		"fail_next('40001', 0)", "at_next_commit('flood')", "inject_faults(1, NULL)",
	} {
		require.Equal(t, "22023", code(run(s.ControlURL(), "SELECT spanlite."+call)), call)
	}
}

func TestOnlyServersHaveFaultFunctions(t *testing.T) {
	_, err := spanlitetest.New(t).Exec("SELECT spanlite.kill(1)")
	require.Equal(t, "3F000", code(err))
}

func TestServerListensOnLoopback(t *testing.T) {
	_, err := cluster.Serve(t.Context(), ":0", cluster.Options{})
	require.ErrorContains(t, err, "loopback")
}
