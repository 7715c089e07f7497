package testcluster

// These tests update one row from many sessions, in virtual time, with a long way between the replicas.

import (
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

const (
	hotRound  = 60 * time.Millisecond
	hotUpdate = "UPDATE hot SET n = n + 1 WHERE id = 1"
)

// readCommitted opens a session with PostgreSQL's default isolation level.
func readCommitted(t *testing.T, c *cluster.Cluster, node int) *Session {
	s := connect(t, c, node)
	exec(t, s, "SET default_transaction_isolation = 'read committed'")
	return s
}

// startHotRow starts a cluster in which node 1 leads the table hot, and node 3 the table far.
func startHotRow(t *testing.T) (*cluster.Cluster, *Session) {
	c := cluster.Start(t, cluster.Options{Config: func(_ int, cfg *server.Config) { cfg.PauseJobs, cfg.MaxConnections = true, 200 }})
	s := readCommitted(t, c, 1)
	exec(t, s, `CREATE TABLE hot (id int PRIMARY KEY, name text UNIQUE, n int, indexed int); CREATE INDEX ON hot (indexed);
		INSERT INTO hot VALUES (1, 'a', 0, 0); CREATE TABLE near (id float8 PRIMARY KEY); CREATE TABLE far (id int PRIMARY KEY)`)
	replicated(t, c, 1)
	moveLease(t, c, splitBefore(t, c, "far"), 3)
	moveLease(t, c, splitBefore(t, c, "hot"), 1)
	for from := 1; from <= 3; from++ {
		for to := 1; to <= 3; to++ {
			c.Net.Slow(cluster.HostName(from), cluster.HostName(to), hotRound/2)
		}
	}
	return c, s
}

// TestHotRowRounds counts the commits of one row in each round of consensus, while another session reads the row.
func TestHotRowRounds(t *testing.T) {
	const clients, each = 100, 6
	Simulate(t, func(t *testing.T) {
		c, reader := startHotRow(t)
		var sessions []*Session
		for range clients {
			sessions = append(sessions, readCommitted(t, c, 1))
		}
		for i, text := range []string{
			"UPDATE hot SET n = n + 1 WHERE id = 1",
			"UPDATE hot SET n = n + 1, indexed = indexed + 1 WHERE id = 1 RETURNING n",
			"UPDATE hot SET n = n + 1 WHERE id = 1 AND n >= 0",
			"UPDATE hot SET n = n + 1 WHERE name = 'a'",
			"INSERT INTO hot VALUES (1) ON CONFLICT (id) DO UPDATE SET n = hot.n + 1",
			"BEGIN; UPDATE hot SET n = n + 1, indexed = 1 - indexed WHERE id = 1; COMMIT",
			"BEGIN; UPDATE hot SET n = n + 1 WHERE id = 1; INSERT INTO near VALUES (random()); COMMIT",
			"BEGIN ISOLATION LEVEL SERIALIZABLE; UPDATE hot SET n = n + 1 WHERE id = 1; COMMIT",
		} {
			var wg sync.WaitGroup
			var done atomic.Int64
			var took time.Duration
			start := time.Now()
			for _, s := range sessions {
				wg.Go(func() {
					for range each {
						for statement := range strings.SplitSeq(text, ";") {
							_, err := s.Exec(t.Context(), statement)
							assert.NoError(t, err, Detail(err))
						}
						if done.Add(1) == clients*each {
							took = time.Since(start)
						}
					}
				})
			}
			for n := int64(0); n < clients*each; n = done.Load() {
				assert.Equal(t, [][]string{{"t"}}, exec(t, reader, fmt.Sprintf("SELECT n >= %d FROM hot WHERE id = 1", i*clients*each+int(n))))
				time.Sleep(time.Millisecond)
			}
			wg.Wait()
			perRound := int(clients * each * hotRound / took)
			t.Logf("%d commits in a round: %s", perRound, text)
			require.GreaterOrEqual(t, perRound, 30, text)
			require.Equal(t, [][]string{{fmt.Sprint((i + 1) * clients * each)}}, exec(t, reader, "SELECT n FROM hot"))
		}
		require.Len(t, exec(t, reader, "SET enable_seqscan = off; SELECT indexed FROM hot WHERE indexed > -10000"), 1)
	})
}

// TestHotRowLosesLeader lets statements follow a commit that adds 1000 and is then lost with its leader. Another session takes the row
// under the next lease, so the commit cannot be repeated. No answer may show the lost value.
func TestHotRowLosesLeader(t *testing.T) {
	const add = hotUpdate
	for text, want := range map[string]string{
		add + " RETURNING n": "[[12]]",
		"UPDATE hot SET n = n + 1 WHERE name = 'a' RETURNING n":                                          "[[12]]",
		add + " AND n < 1000 RETURNING n":                                                                "[[12]]",
		"UPDATE hot SET n = 990 / (1001 - n) WHERE id = 1 RETURNING n":                                   "[[1]]",
		"INSERT INTO hot VALUES (1) ON CONFLICT (id) DO UPDATE SET n = 990 / (1001 - hot.n) RETURNING n": "[[1]]",
		"BEGIN; SELECT n FROM hot WHERE id = 1 FOR UPDATE":                                               "[[11]]",
		"BEGIN;" + add + " RETURNING n":                                                                  "[[12]]",
		"BEGIN;" + add + "; COMMIT":                                                                      "40001",
		"BEGIN;" + add + "; SELECT n FROM hot WHERE id = 1":                                              "40001",
		"BEGIN;" + add + "; SELECT sum(n) FROM hot":                                                      "40001",
		"BEGIN;" + add + "; INSERT INTO far VALUES (1); COMMIT":                                          "40001",
	} {
		t.Run(text, func(t *testing.T) {
			require.Equal(t, want, followLostCommit(t, text))
		})
	}
}

// followLostCommit returns the rows of the last statement, or the code of the first error.
func followLostCommit(t *testing.T, text string) (got string) {
	Simulate(t, func(t *testing.T) {
		c, first := startHotRow(t)
		second, other := readCommitted(t, c, 1), readCommitted(t, c, 2)
		for statement := range strings.SplitSeq("BEGIN;"+strings.TrimSuffix(text, "; COMMIT")+"; ROLLBACK", ";") {
			exec(t, second, statement) // fills the caches
		}
		exec(t, first, "BEGIN; UPDATE hot SET n = n + 1000 WHERE id = 1; ROLLBACK")
		exec(t, first, hotUpdate) // makes the row hot
		exec(t, first, "BEGIN; UPDATE hot SET n = n + 1000 WHERE id = 1")
		c.Net.Partition([]string{cluster.HostName(1)}, []string{cluster.HostName(2), cluster.HostName(3)})
		var wg sync.WaitGroup
		wg.Go(func() {
			_, err := first.Exec(t.Context(), "COMMIT")
			assert.Equal(t, "40001", SQLState(err))
		})
		wg.Go(func() {
			time.Sleep(time.Millisecond)
			for statement := range strings.SplitSeq(text, ";") {
				rows, err := second.Exec(t.Context(), statement)
				if got = fmt.Sprint(rows); err != nil {
					got = SQLState(err)
					break
				}
			}
			_, _ = second.Exec(t.Context(), "ROLLBACK")
		})
		require.Equal(t, [][]string{{"11"}}, exec(t, other, "UPDATE hot SET n = n + 10 WHERE id = 1 RETURNING n"))
		c.Heal()
		wg.Wait()
	})
	return got
}

// TestHotRowAsMutex checks that a transaction sees all writes of the one whose lock it has got early.
func TestHotRowAsMutex(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, first := startHotRow(t)
		second := readCommitted(t, c, 1)
		exec(t, first, "INSERT INTO hot VALUES (2, 'b', 0, 0)")
		exec(t, first, "BEGIN; "+hotUpdate+"; UPDATE hot SET n = 1 WHERE id = 2")
		committed := make(chan error)
		time.AfterFunc(hotRound, func() {
			_, err := first.Exec(t.Context(), "COMMIT")
			committed <- err
		})
		exec(t, second, "BEGIN")
		exec(t, second, hotUpdate)
		tag, err := second.Tag(t.Context(), "UPDATE hot SET n = 2 WHERE id = 2 AND n = 1")
		require.NoError(t, <-committed)
		require.NoError(t, err)
		require.Equal(t, "UPDATE 1", tag)
	})
}

// TestHotRowOutsideSnapshot updates a contended row that was inserted after the snapshot. The UPDATE must find nothing, and keep no lock.
func TestHotRowOutsideSnapshot(t *testing.T) {
	const update = "UPDATE hot SET n = n + 1 WHERE id = 2"
	for _, name := range []string{"alone", "with a further writer"} {
		t.Run(name, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c, first := startHotRow(t)
				second, third := readCommitted(t, c, 1), readCommitted(t, c, 1)
				exec(t, third, update)
				exec(t, second, update)
				exec(t, second, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT count(*) FROM hot")
				exec(t, first, "INSERT INTO hot VALUES (2, 'b', 0, 0)")
				exec(t, first, update) // makes the row hot
				exec(t, first, "BEGIN; "+update)
				var wg sync.WaitGroup
				wg.Go(func() {
					_, err := first.Exec(t.Context(), "COMMIT")
					assert.NoError(t, err)
				})
				if name != "alone" {
					wg.Go(func() {
						time.Sleep(10 * time.Millisecond)
						_, err := third.Exec(t.Context(), update)
						assert.NoError(t, err)
					})
				}
				time.Sleep(5 * time.Millisecond)
				tag, err := second.Tag(t.Context(), update)
				assert.NoError(t, err, Detail(err))
				assert.Equal(t, "UPDATE 0", tag)
				if name != "alone" {
					exec(t, second, "ROLLBACK")
				}
				wg.Wait()
				_, err = first.Exec(t.Context(), "SELECT FROM hot WHERE id = 2 FOR UPDATE NOWAIT")
				require.NoError(t, err)
			})
		})
	}
}

// TestRepeatedStatementFollowsLock lets statements at SERIALIZABLE queue for a lock, and then read what the previous holder has written.
// Their snapshots are older than that write. A repeated statement must not fail in the same way again.
func TestRepeatedStatementFollowsLock(t *testing.T) {
	const sessions, statements = 6, 5
	for _, lock := range []string{"LOCK chain IN EXCLUSIVE MODE", "PERFORM pg_advisory_xact_lock(1)"} {
		t.Run(lock, func(t *testing.T) {
			Simulate(t, func(t *testing.T) {
				c, first := startHotRow(t)
				exec(t, first, `CREATE TABLE chain (id int PRIMARY KEY, no int); CREATE SEQUENCE attempts;
					CREATE FUNCTION append() RETURNS void LANGUAGE plpgsql AS $$ DECLARE n int := nextval('attempts'); BEGIN
						`+lock+`; INSERT INTO chain SELECT n, count(*) + 1 FROM chain; END $$`)
				var wg sync.WaitGroup
				for range sessions {
					s := readCommitted(t, c, 1)
					exec(t, s, "SET default_transaction_isolation = serializable")
					wg.Go(func() {
						for range statements {
							_, err := s.Exec(t.Context(), "SELECT append()")
							assert.NoError(t, err)
						}
					})
				}
				wg.Wait()
				rows, err := first.Exec(t.Context(), "SELECT count(DISTINCT no), max(id) <= 2 * count(*) FROM chain")
				require.NoError(t, err)
				require.Equal(t, fmt.Sprint([][]string{{"30", "t"}}), fmt.Sprint(rows))
			})
		})
	}
}
