package testcluster

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestTimeoutAtEachStepOfWrite lets statement_timeout end a single write in each millisecond of its course, with all nodes up. The
// write either succeeds, or fails with 57014 and has no effect.
func TestTimeoutAtEachStepOfWrite(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY)", map[string]int{"b": 3})
		c.Net.SetDelay(2*time.Millisecond, 0)
		id := 0
		for _, remote := range []string{"off", "always"} {
			for _, write := range []string{"INSERT INTO a VALUES (%d)", "WITH x AS (INSERT INTO b VALUES (%d)) INSERT INTO a VALUES (%[1]d)"} {
				outcomes := map[string]bool{}
				for timeout := 1; timeout <= 40; timeout++ {
					id++
					exec(t, s, fmt.Sprintf("SET spanlite.remote_execution = %s; SET statement_timeout = %d", remote, timeout))
					_, err := s.Exec(t.Context(), fmt.Sprintf(write, id))
					rows := "1"
					if err != nil {
						require.Equal(t, "57014", SQLState(err), "%s, remote_execution = %s, after %d ms: %v", write, remote, timeout, err)
						rows = "0"
					}
					outcomes[rows] = true
					exec(t, s, "RESET statement_timeout")
					require.Equal(t, [][]string{{rows}}, exec(t, s, fmt.Sprintf("SELECT count(*) FROM a WHERE id = %d", id)))
				}
				require.True(t, outcomes["1"], "the longest timeout must outlast the write")
			}
		}
	})
}

// TestMovesOfOneRowDoNotDeadlock lets clients of all nodes move the same rows back and forth between two primary keys. Each transaction
// changes one row, so it has no reason to wait in a cycle.
func TestMovesOfOneRowDoNotDeadlock(t *testing.T) {
	const clients, rounds = 6, 12
	for _, find := range []string{"name = %d", "abs(id) = %d"} {
		Simulate(t, func(t *testing.T) {
			c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY, name int UNIQUE, moves int); INSERT INTO t VALUES (1, 1, 0), (2, 2, 0)", nil)
			c.Net.SetDelay(time.Millisecond, time.Millisecond)
			var g errgroup.Group
			for client := range clients {
				mover := connect(t, c, 1+client%3)
				exec(t, mover, "SET default_transaction_isolation = 'read committed'")
				g.Go(func() error {
					for round := range rounds {
						move := fmt.Sprintf("UPDATE t SET id = -id, moves = moves + 1 WHERE "+find, 1+round%2)
						for _, text := range []string{"BEGIN", move, "COMMIT", move} {
							if _, err := mover.Exec(t.Context(), text); err != nil {
								return fmt.Errorf("%s: %w", text, err)
							}
						}
					}
					return nil
				})
			}
			require.NoError(t, g.Wait())
			require.Equal(t, [][]string{{fmt.Sprint(2 * clients * rounds)}}, exec(t, s, "SELECT sum(moves) FROM t"))
		})
	}
}

// TestAuditOfCaughtRefusal checks that the audit log names the client and its statement if a function catches a refusal on another node.
func TestAuditOfCaughtRefusal(t *testing.T) {
	dir := t.TempDir()
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Config: func(node int, cfg *server.Config) { cfg.AuditLog = filepath.Join(dir, fmt.Sprint(node)) }})
		s := connect(t, c, 1)
		exec(t, s, `CREATE TABLE t AS SELECT 1 AS id; CREATE TABLE secret (); CREATE ROLE eve; GRANT SELECT ON t TO eve;
			CREATE FUNCTION peek() RETURNS bool LANGUAGE plpgsql AS $$
				BEGIN PERFORM FROM secret; RETURN true; EXCEPTION WHEN insufficient_privilege THEN RETURN false; END $$`)
		replicated(t, c, 1)
		moveLease(t, c, splitBefore(t, c, "t"), 2)
		pid := exec(t, s, "SELECT pg_backend_pid() FROM t")[0][0]
		exec(t, s, "SET ROLE eve; SET spanlite.remote_execution = always")
		const query = "SELECT peek() FROM t"
		require.Equal(t, [][]string{{"f"}}, exec(t, s, query))
		exec(t, s, "RESET ROLE; DROP TABLE secret") // a commit waits for the audit log

		var refusals []string
		for node := 1; node <= 3; node++ {
			text, err := os.ReadFile(filepath.Join(dir, fmt.Sprint(node)))
			require.NoError(t, err)
			for line := range strings.Lines(string(text)) {
				var l struct {
					Msg, User, Client, Statement string
					PID                          uint32
				}
				require.NoError(t, json.Unmarshal([]byte(line), &l))
				if l.Msg == "statement refused" {
					require.NotEmpty(t, l.Client)
					refusals = append(refusals, fmt.Sprintf("n%d %s %d %s", node, l.User, l.PID, l.Statement))
				}
			}
		}
		require.Equal(t, []string{"n1 eve " + pid + " " + query}, refusals)
	})
}

// TestErrorOnOtherNodeIsRead lets a SERIALIZABLE transaction learn of a row by an error. This read must take part in the serial order.
func TestErrorOnOtherNodeIsRead(t *testing.T) {
	for _, probe := range []string{"INSERT INTO a VALUES (1)", "SELECT 1 / (id - 1) FROM a"} {
		Simulate(t, func(t *testing.T) {
			c, first := startAway(t, "CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); INSERT INTO a VALUES (1)", nil)
			exec(t, first, "SET spanlite.remote_execution = always")
			exec(t, first, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT; SAVEPOINT s")
			_, err := first.Exec(t.Context(), probe)
			require.Error(t, err)
			exec(t, first, "ROLLBACK TO s")
			exec(t, connect(t, c, 3), "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM b; DELETE FROM a; COMMIT")
			_, err = first.Exec(t.Context(), "INSERT INTO b VALUES (1); COMMIT")
			require.Equal(t, "40001", SQLState(err), probe)
		})
	}
}

// TestTimeoutOnOtherNodeIsRead lets a function count the rows of a, and then wait for a lock in vain. Its read must take part in the
// serial order, however the wait ends.
func TestTimeoutOnOtherNodeIsRead(t *testing.T) {
	const schema = `CREATE TABLE a (id int PRIMARY KEY); CREATE TABLE b (id int PRIMARY KEY); CREATE TABLE gate (id int PRIMARY KEY);
		INSERT INTO a VALUES (1); INSERT INTO gate VALUES (1), (2);
		CREATE FUNCTION peek() RETURNS void LANGUAGE plpgsql AS $$
		BEGIN RAISE NOTICE '%', (SELECT count(*) FROM a); PERFORM FROM gate WHERE id = 1 FOR UPDATE; END $$`
	for _, tc := range []struct{ name, set, code string }{
		{"lock timeout", "SET LOCAL lock_timeout = 1000", "55P03"},
		{"statement timeout", "SET LOCAL statement_timeout = 1000", "57014"},
		{"deadlock", "SELECT", "40P01"},
		{"lost answer", "SET LOCAL statement_timeout = 1000", "57014"},
	} {
		for _, conflicts := range []bool{true, false} {
			t.Run(fmt.Sprint(tc.name, " ", conflicts), func(t *testing.T) {
				Simulate(t, func(t *testing.T) {
					c, first := startAway(t, schema, nil)
					requestsOf(t, c, first, "SELECT peek()")
					require.Equal(t, "n2", runsOn(t, first, "SELECT peek()"))
					holder := connect(t, c, 3)
					exec(t, holder, "BEGIN ISOLATION LEVEL READ COMMITTED; SELECT FROM gate WHERE id = 1 FOR UPDATE")
					exec(t, first, "BEGIN ISOLATION LEVEL SERIALIZABLE; "+tc.set+"; SAVEPOINT s; SELECT FROM gate WHERE id = 2 FOR UPDATE")
					peeked, locked := blocked(t, first, "SELECT peek()"), func() string { return "" }
					switch tc.name {
					case "deadlock":
						_, locked = begun(t, holder, "SELECT FROM gate WHERE id = 2 FOR UPDATE")
					case "lost answer":
						c.Partition(1)
					}
					require.Equal(t, tc.code, peeked())
					c.Heal()
					_, err := first.Exec(t.Context(), "ROLLBACK TO s")
					if tc.name == "lost answer" {
						require.Equal(t, "40001", SQLState(err))
						return
					}
					require.NoError(t, err)
					locked()
					exec(t, holder, "ROLLBACK")
					want := ""
					if conflicts {
						exec(t, holder, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT count(*) FROM b; DELETE FROM a; COMMIT")
						want = "40001"
					}
					_, err = first.Exec(t.Context(), "INSERT INTO b VALUES (1); COMMIT")
					require.Equal(t, want, SQLState(err))
				})
			})
		}
	}
}

// TestSeedSurvivesErrorOnOtherNode calls setseed in a function that then fails. As in PostgreSQL, the seed stays.
func TestSeedSurvivesErrorOnOtherNode(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		_, s := startAway(t, `CREATE TABLE t AS SELECT 0 v; CREATE FUNCTION seeds(fails bool) RETURNS void LANGUAGE plpgsql AS $$
			BEGIN UPDATE t SET v = 1; IF fails THEN PERFORM setseed(0.5); RAISE 'no'; END IF; END $$`, nil)
		exec(t, s, "SET spanlite.remote_execution = always")
		for range 3 {
			exec(t, s, "SELECT seeds(false)")
		}
		_, err := s.Exec(t.Context(), "SELECT seeds(true)")
		require.Equal(t, "P0001", SQLState(err))
		got := exec(t, s, "SELECT random()")
		exec(t, s, "SELECT setseed(0.5)")
		require.Equal(t, exec(t, s, "SELECT random()"), got)
	})
}

// TestErrorsOfSpilledInsert checks that an INSERT which has sent its rows to another node fails like a small one.
func TestErrorsOfSpilledInsert(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY)", nil)
		other := connect(t, c, 3)
		exec(t, s, "SET spanlite.remote_execution = off; SET statement_timeout = 2000")
		exec(t, s, "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM t; SAVEPOINT s")
		exec(t, other, "BEGIN; INSERT INTO t VALUES (19000)")
		for _, want := range []string{"57014", "23505"} {
			_, err := s.Exec(t.Context(), "INSERT INTO t SELECT generate_series(1, 60000)")
			require.Equal(t, want, SQLState(err))
			exec(t, s, "ROLLBACK TO s")
			exec(t, other, "COMMIT")
		}
		exec(t, s, "COMMIT")
		require.Equal(t, [][]string{{"19000"}}, exec(t, s, "TABLE t"))
	})
}

// TestTimeoutWithoutQuorum lets a statement time out after a savepoint, while its node cannot reach a quorum. The rollback to the savepoint cannot
// finish, and must not keep the client from getting its error. The client's own ROLLBACK TO frees the rows later.
func TestTimeoutWithoutQuorum(t *testing.T) {
	for _, rows := range []int{10, 20000} {
		Simulate(t, func(t *testing.T) {
			c, s := startAway(t, fmt.Sprintf("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, %d), 0", rows), nil)
			exec(t, s, "SET spanlite.remote_execution = off")
			exec(t, s, "BEGIN; UPDATE t SET v = 1 WHERE id > 5; SAVEPOINT s; UPDATE t SET v = 2; SET LOCAL statement_timeout = 700")
			c.Partition(1)
			began := time.Now()
			_, err := s.Exec(t.Context(), "UPDATE t SET v = 3")
			require.Equal(t, "57014", SQLState(err))
			require.Less(t, time.Since(began), 3*time.Second)
			c.Heal()
			if _, err := s.Exec(t.Context(), "ROLLBACK TO s"); err != nil { // the outage may have ended the transaction
				require.Equal(t, "40001", SQLState(err))
			}
			exec(t, connect(t, c, 3), "UPDATE t SET v = 4 WHERE id = 1")
			exec(t, s, "ROLLBACK")
		})
	}
}

// TestTimeoutAtLeaseholderWithoutQuorum lets a write time out on the node that has proposed it. The proposal cannot be withdrawn, and must not
// keep the client waiting. Only a commit has an unknown outcome.
func TestTimeoutAtLeaseholderWithoutQuorum(t *testing.T) {
	for statement, code := range map[string]string{"UPDATE t SET v = 1 WHERE id = 1": "40003", "BEGIN; INSERT INTO t SELECT generate_series(2, 20000)": "57014"} {
		Simulate(t, func(t *testing.T) {
			c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 0)", map[string]int{"t": 1})
			exec(t, s, "SET statement_timeout = 700")
			c.Partition(1)
			began := time.Now()
			_, err := s.Exec(t.Context(), statement)
			require.Equal(t, code, SQLState(err), statement)
			require.Less(t, time.Since(began), 4*time.Second, statement)
			c.Heal()
		})
	}
}

// TestRollbackToIsRepeated lets ROLLBACK TO fail because a range does not answer. The next one must free the rows. A later savepoint must be
// gone, because the writes before it are.
func TestRollbackToIsRepeated(t *testing.T) {
	for _, rows := range []int{10, 20000} {
		Simulate(t, func(t *testing.T) {
			c, s := startAway(t, fmt.Sprintf("CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT generate_series(1, %d), 0", rows), nil)
			exec(t, s, "SET spanlite.remote_execution = off; SET statement_timeout = 100")
			exec(t, s, "BEGIN; SAVEPOINT s; SET LOCAL statement_timeout = 0; UPDATE t SET v = 2; SAVEPOINT later; SET LOCAL statement_timeout = 100")
			c.Partition(1)
			_, err := s.Exec(t.Context(), "ROLLBACK TO s")
			require.Error(t, err)
			c.Heal()
			_, err = s.Exec(t.Context(), "ROLLBACK TO later")
			require.Equal(t, "3B001", SQLState(err))
			exec(t, s, "ROLLBACK TO s")
			exec(t, connect(t, c, 3), "SET lock_timeout = 1000; UPDATE t SET v = 4 WHERE id = 1")
			exec(t, s, "SET LOCAL statement_timeout = 0; COMMIT")
			require.Equal(t, [][]string{{"4"}}, exec(t, connect(t, c, 3), "SELECT sum(v) FROM t"))
		})
	}
}

// TestAdvisoryUnlockWithoutQuorum checks that a timeout ends the release of an advisory lock whose range does not answer.
func TestAdvisoryUnlockWithoutQuorum(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY)", nil)
		exec(t, s, "SELECT pg_advisory_lock(1), pg_advisory_lock(2); SET statement_timeout = 200")
		other := connect(t, c, 1) // many locks become shared again, and must not wait one after the other
		exec(t, other, "SELECT pg_advisory_lock_shared(i) FROM generate_series(10, 30) i")
		exec(t, other, "BEGIN; SELECT pg_advisory_xact_lock(i) FROM generate_series(10, 30) i; SET statement_timeout = 200")
		c.Partition(1)
		began := time.Now()
		_, _ = s.Exec(t.Context(), "SELECT pg_advisory_unlock(1)") // the lock is released in the background, so both results are right
		require.Less(t, time.Since(began), 3*time.Second)
		_, err := other.Exec(t.Context(), "SELECT pg_sleep(1)")
		require.Error(t, err)
		require.Less(t, time.Since(began), 6*time.Second)
		c.Heal()
		exec(t, connect(t, c, 3), "SELECT pg_advisory_lock(1)")
	})
}

// TestAdvisoryLockIsSharedAgainAfterTimeout ends a transaction that has made a shared advisory lock of its session exclusive.
func TestAdvisoryLockIsSharedAgainAfterTimeout(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY)", nil)
		exec(t, s, "SELECT pg_advisory_lock_shared(7); SET statement_timeout = 300")
		_, err := s.Exec(t.Context(), "SELECT pg_advisory_xact_lock(7), pg_sleep(2)")
		require.Equal(t, "57014", SQLState(err))
		require.Equal(t, [][]string{{"t"}}, exec(t, connect(t, c, 3), "SELECT pg_try_advisory_lock_shared(7)"))
	})
}

// TestTimeoutAtEachStepOfLock lets statement_timeout expire at each millisecond of a locking read. The request may have got its lock, which
// ROLLBACK TO must not leave behind. The same holds for the exclusive mode of an advisory lock that the session holds in shared mode.
func TestTimeoutAtEachStepOfLock(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", nil)
		other := connect(t, c, 2)
		c.Net.SetDelay(2*time.Millisecond, 0)
		exec(t, s, "SET spanlite.remote_execution = off; SELECT pg_advisory_lock_shared(7)")
		exec(t, other, "SET lock_timeout = 1000")
		for lock, probe := range map[string]string{
			"SELECT FROM t WHERE id = 1 FOR UPDATE": "SELECT FROM t WHERE id = 1 FOR UPDATE",
			"SELECT pg_advisory_xact_lock(7)":       "SELECT pg_advisory_xact_lock_shared(7)",
		} {
			for timeout := 1; timeout <= 12; timeout++ {
				exec(t, s, fmt.Sprintf("BEGIN; SAVEPOINT s; SET LOCAL statement_timeout = %d", timeout))
				if _, err := s.Exec(t.Context(), lock); err != nil {
					exec(t, s, "ROLLBACK TO s")
					_, err := other.Exec(t.Context(), probe)
					require.NoError(t, err, "%s, after %d ms", lock, timeout)
				}
				exec(t, s, "ROLLBACK")
			}
		}
	})
}

// TestTimeoutAtEachStepOfRollbackPrepared checks that an ordinary error means that the transaction is still prepared.
func TestTimeoutAtEachStepOfRollbackPrepared(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY)", nil)
		exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 100")
		other := connect(t, c, 2)
		c.Net.SetDelay(2*time.Millisecond, 0)
		for timeout := 1; timeout <= 30; timeout++ {
			exec(t, s, fmt.Sprintf("BEGIN; INSERT INTO t VALUES (%d); PREPARE TRANSACTION '%[1]d'", timeout))
			exec(t, s, fmt.Sprintf("SET statement_timeout = %d", timeout))
			_, err := s.Exec(t.Context(), fmt.Sprintf("ROLLBACK PREPARED '%d'", timeout))
			exec(t, s, "RESET statement_timeout")
			if err != nil && SQLState(err) != "40003" {
				exec(t, other, "SELECT pg_sleep(0.1)")
				exec(t, other, fmt.Sprintf("COMMIT PREPARED '%d'", timeout))
			}
		}
	})
}

// TestErrorWithoutQuorum checks that statement_timeout also limits the rollback that follows an ordinary error.
func TestErrorWithoutQuorum(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1)", nil)
		exec(t, s, "SET statement_timeout = 500; BEGIN; SELECT FROM t FOR UPDATE")
		c.Partition(1)
		began := time.Now()
		_, err := s.Exec(t.Context(), "SELECT 1 / 0")
		require.Equal(t, "22012", SQLState(err))
		require.Less(t, time.Since(began), 3*time.Second)
		c.Heal()
	})
}

// TestAdvisoryLocksAfterFailedRelease goes on with other locks while a release is pending in the background. They must neither cancel the
// release, nor be its victims.
func TestAdvisoryLocksAfterFailedRelease(t *testing.T) {
	for _, tc := range []struct{ before, after, free string }{
		{"pg_advisory_lock(6), pg_advisory_lock(7)", "pg_advisory_lock(8), pg_advisory_unlock(8), pg_advisory_lock(7)", "f"},
		{"pg_advisory_lock_shared(7), pg_advisory_lock_shared(8), pg_advisory_lock(7)", "pg_advisory_lock(8)", "t"},
		{"pg_advisory_lock_shared(7), pg_advisory_lock(7)", "pg_advisory_lock(7), pg_advisory_unlock(7)", "t"},
		{"pg_advisory_lock_shared(7), pg_advisory_lock(7)", "pg_advisory_lock(7)", "f"},
	} {
		for _, outage := range []time.Duration{0, 2 * time.Second} {
			Simulate(t, func(t *testing.T) {
				c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY)", nil)
				exec(t, s, "SELECT "+tc.before+"; SET statement_timeout = 10")
				c.Partition(1)
				_, _ = s.Exec(t.Context(), "SELECT pg_advisory_unlock(7)") // the lock is released later, so both results are right
				time.Sleep(outage)
				c.Heal()
				exec(t, s, "RESET statement_timeout")
				exec(t, s, "SELECT "+tc.after)
				time.Sleep(5 * time.Second)
				require.Equal(t, [][]string{{tc.free}}, exec(t, connect(t, c, 3), "SELECT pg_try_advisory_lock_shared(7)"), "%v, %s", tc, outage)
			})
		}
	}
}

// TestAdvisoryLockIsSharedAgainAfterOutage gives up the exclusive mode of a lock while its range does not answer.
func TestAdvisoryLockIsSharedAgainAfterOutage(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY)", nil)
		exec(t, s, "SELECT pg_advisory_lock_shared(7), pg_advisory_lock(7); SET statement_timeout = 10")
		c.Partition(1)
		_, _ = s.Exec(t.Context(), "SELECT pg_advisory_unlock(7)") // the lock is released in the background, so both results are right
		c.Heal()
		exec(t, s, "RESET statement_timeout")
		exec(t, s, "SELECT pg_advisory_lock(8)") // this request must not cancel the release
		exec(t, connect(t, c, 3), "SET lock_timeout = '20s'; SELECT pg_advisory_lock_shared(7)")
	})
}

// TestSpilledInsertOverNewerDeletion inserts a key that was deleted after the snapshot. The old entries of the row's indexes must not
// stay visible beside the new row.
func TestSpilledInsertOverNewerDeletion(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE t (id int PRIMARY KEY, u int UNIQUE); INSERT INTO t VALUES (25000, -1)", nil)
		exec(t, s, "SET spanlite.remote_execution = off")
		exec(t, s, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT FROM t WHERE id = 0")
		exec(t, connect(t, c, 3), "DELETE FROM t")
		if _, err := s.Exec(t.Context(), "INSERT INTO t SELECT g, g FROM generate_series(1, 26000) g"); err != nil {
			require.Equal(t, "40001", SQLState(err))
			return
		}
		require.Equal(t, exec(t, s, "SELECT id FROM t WHERE u + 0 = -1"), exec(t, s, "SELECT id FROM t WHERE u = -1"))
	})
}
