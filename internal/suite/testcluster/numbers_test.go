package testcluster

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// TestCurrentSnapshot runs random transactions on three nodes with different clocks. Each adds a row with its number. Every reader
// must see exactly the rows whose numbers pg_current_snapshot calls visible.
func TestCurrentSnapshot(t *testing.T) { soak.Rounds(t, 1, testCurrentSnapshot) }

func testCurrentSnapshot(t *testing.T, seed uint64) {
	Simulate(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(seed, 0))
		tc := cluster.Start(t, cluster.Options{})
		other := connect(t, tc, 1)
		exec(t, other, "CREATE TABLE log (number xid8); CREATE TABLE o (a int); ALTER SYSTEM SET max_prepared_transactions = 10")
		time.Sleep(5 * time.Second) // until all nodes know the addresses of the others
		lagClocks(tc, 20*time.Millisecond)

		// Each program is a list of steps. The reader's last step returns the snapshot and the rows that it sees.
		const observe = "SELECT pg_current_snapshot(), coalesce(array_agg(number ORDER BY number), '{}') FROM log"
		const add = "INSERT INTO log VALUES (pg_current_xact_id())"
		programs := func(gid int) [][]string {
			return [][]string{
				{add},
				{"BEGIN", add, "COMMIT"},
				{"BEGIN", "INSERT INTO o VALUES (1)", add, "COMMIT"},
				{"BEGIN", add, "ROLLBACK"},
				{"BEGIN", add, fmt.Sprintf("PREPARE TRANSACTION '%d'", gid), fmt.Sprintf("COMMIT PREPARED '%d'", gid)},
				{observe},
				{"BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM o", "SELECT", "SELECT", observe, "COMMIT"},
			}
		}
		var sessions [6]*Session
		var left [len(sessions)][]string
		var observed [][]string
		for step := range 600 {
			i := rng.IntN(len(sessions))
			if sessions[i] == nil {
				sessions[i] = connect(t, tc, i%3+1)
			}
			if len(left[i]) == 0 {
				all := programs(step)
				left[i] = all[rng.IntN(len(all))]
			}
			if rows := exec(t, sessions[i], left[i][0]); left[i][0] == observe {
				observed = append(observed, rows[0])
			}
			left[i] = left[i][1:]
		}
		for _, o := range observed {
			visible := exec(t, other, fmt.Sprintf(
				"SELECT coalesce(array_agg(number ORDER BY number), '{}') FROM log WHERE pg_visible_in_snapshot(number, '%s')", o[0]))
			require.Equal(t, o[1], visible[0][0], "snapshot %s", o[0])
		}
	})
}

// TestCurrentSnapshotCountsClients checks which transactions hold back the lower bound of a snapshot.
func TestCurrentSnapshotCountsClients(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		tc := cluster.Start(t, cluster.Options{Nodes: 1})
		reader, other := connect(t, tc, 1), connect(t, tc, 1)
		const ended = "SELECT '%s' < pg_snapshot_xmin(pg_current_snapshot())"
		exec(t, other, "SELECT pg_advisory_lock(1)")
		number := exec(t, other, "SELECT pg_current_xact_id()")[0][0]
		require.Equal(t, [][]string{{"t"}}, exec(t, reader, fmt.Sprintf(ended, number)), "a session lock is no transaction")

		number = exec(t, other, "BEGIN; SELECT pg_current_xact_id()")[0][0]
		exec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM pg_class")
		exec(t, other, "COMMIT")
		require.Equal(t, [][]string{{"f"}}, exec(t, reader, fmt.Sprintf(ended, number)), "a reader ends at its COMMIT")
	})
}

// TestCurrentSnapshotLosesNode checks that a snapshot is refused if a lost node may have committed after it, and only then.
func TestCurrentSnapshotLosesNode(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		tc := cluster.Start(t, cluster.Options{})
		reader, writer := connect(t, tc, 1), connect(t, tc, 3)
		exec(t, reader, "CREATE TABLE o (a int)")
		exec(t, writer, "BEGIN; INSERT INTO o VALUES (1); SELECT pg_current_xact_id()")
		exec(t, reader, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM o")
		exec(t, writer, "COMMIT")
		tc.Kill(3)
		time.Sleep(time.Minute)
		_, err := reader.Exec(t.Context(), "SELECT pg_current_snapshot()")
		require.ErrorContains(t, err, string(sqlstate.SerializationFailure))
		require.Equal(t, [][]string{{"0"}}, exec(t, reader, "ROLLBACK; SELECT count(*) FROM pg_snapshot_xip(pg_current_snapshot())"))
	})
}

// TestSetvalReachesNewSessions sets a sequence whose numbers another node has cached. As in PostgreSQL, a new session must notice.
func TestSetvalReachesNewSessions(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		exec(t, connect(t, c, 2), "CREATE SEQUENCE q CACHE 100; SELECT nextval('q')")
		exec(t, connect(t, c, 1), "SELECT setval('q', 5000)")
		require.Equal(t, [][]string{{"5001", "5002"}}, exec(t, connect(t, c, 2), "SELECT nextval('q'), nextval('q')"))
	})
}
