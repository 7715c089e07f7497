package testcluster

import (
	"cmp"
	"fmt"
	"math"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// These tests run statements whose tables are on other nodes than their gateway, which is node 1.

// startAway creates a schema, and gives each table a range on node 2, unless nodes names another one.
func startAway(t *testing.T, schema string, nodes map[string]int) (*cluster.Cluster, *Session) {
	c := cluster.Start(t, cluster.Options{Config: func(_ int, cfg *server.Config) { cfg.PauseJobs = true }})
	s := connect(t, c, 1)
	exec(t, s, "ALTER DATABASE defaultdb SET default_transaction_isolation = 'read committed'; SET default_transaction_isolation = 'read committed'")
	exec(t, s, schema)
	exec(t, s, "ANALYZE")
	replicated(t, c, 1)
	tables, targets := exec(t, s, "SELECT relname FROM pg_class WHERE relnamespace = 'public'::regnamespace AND relkind = 'r' ORDER BY oid"), map[uint64]int{}
	for _, table := range tables {
		targets[splitBefore(t, c, table[0])] = nodes[table[0]]
	}
	ranges, err := Ranges(t.Context(), c, 1)
	require.NoError(t, err)
	for _, r := range ranges {
		moveLease(t, c, uint64(r.Range), cmp.Or(targets[uint64(r.Range)], 2))
	}
	for node := 1; node <= 3; node++ { // the nodes learn the leaseholders
		for _, table := range tables {
			require.NoError(t, try(t, c, node, "SET spanlite.remote_execution = off; SELECT count(*) FROM "+table[0]))
		}
	}
	return c, s
}

// TestTrafficOfJoins checks that the traffic of a query depends on its result, and not on the size of its tables.
func TestTrafficOfJoins(t *testing.T) {
	schema := "CREATE TABLE kind AS SELECT generate_series(0, 4) k;"
	for _, name := range []string{"a", "b", "c", "d"} {
		schema += fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, v int);", name)
	}
	for _, name := range []string{"p", "q"} {
		schema += fmt.Sprintf("CREATE TABLE %s (id int PRIMARY KEY, v int) PARTITION BY HASH (id);", name)
		for i := range 3 {
			schema += fmt.Sprintf("CREATE TABLE %[1]s%[2]d PARTITION OF %[1]s FOR VALUES WITH (MODULUS 3, REMAINDER %[2]d);", name, i)
		}
	}
	queries := []struct{ text, nodes string }{
		{"SELECT a.v, sum(b.v) FROM a JOIN b USING (id) GROUP BY 1", "n2"},
		{"SELECT k, count(*) FROM c JOIN kind ON k = v GROUP BY 1", "n3"},
		{"SELECT sum(b.v) FROM a JOIN b USING (id) UNION ALL SELECT sum(d.v) FROM c JOIN d USING (id)", "n3"},
		{"SELECT p.v, sum(q.v) FROM p JOIN q USING (id) GROUP BY 1", "n1, n2, n3"},
		{"SELECT k, count(*) FROM p JOIN kind ON k = v GROUP BY 1", "n1, n2, n3"},
		{"SELECT * FROM p ORDER BY v DESC, id LIMIT 5 OFFSET 3", "n1, n2, n3"},
		{"SELECT id FROM p JOIN q USING (id) ORDER BY p.v + q.v, id DESC LIMIT 5", "n1, n2, n3"},
	}
	for _, rows := range []int{2000, 20_000} {
		Simulate(t, func(t *testing.T) {
			fill := ""
			for _, name := range "abcdpq" {
				fill += fmt.Sprintf("INSERT INTO %c SELECT g, g %% 5 FROM generate_series(1, %d) g;", name, rows)
			}
			c, s := startAway(t, schema+fill, map[string]int{"c": 3, "d": 3, "p0": 1, "q0": 1, "p2": 3, "q2": 3})
			time.Sleep(20 * time.Second) // the nodes load the new statistics, which must not count
			traffic := func() (sum int64) {
				for i := range 9 {
					sum += c.Net.Sent(cluster.HostName(1+i/3), cluster.HostName(1+i%3))
				}
				return sum
			}
			for _, q := range queries {
				assert.Contains(t, fmt.Sprint(exec(t, s, "EXPLAIN ANALYZE "+q.text)), "Runs On: "+q.nodes)
				time.Sleep(tick.Until(time.Second) + 50*time.Millisecond) // heartbeats must not count
				before := traffic()
				got := exec(t, s, q.text)
				assert.Less(t, traffic()-before, int64(5000), "%d rows: %s", rows, q.text)
				assert.ElementsMatch(t, exec(t, s, "SET LOCAL spanlite.remote_execution = off; "+q.text), got)
			}
		})
	}
}

// TestFaultsOfRemoteExecutors interrupts a statement at each moment of its way. The client must get its answer, and the statement must take
// effect once.
func TestFaultsOfRemoteExecutors(t *testing.T) {
	const oneWay = 2 * time.Millisecond
	faults := map[string]func(*cluster.Cluster){
		"reset":     func(c *cluster.Cluster) { c.Net.Reset("n1", "n2") },
		"kill":      func(c *cluster.Cluster) { c.Kill(2) },
		"partition": func(c *cluster.Cluster) { c.Partition(2) },
	}
	for name, fault := range faults {
		for _, text := range []string{
			"UPDATE a SET v = v + 1 RETURNING v",
			"WITH w AS (UPDATE b SET v = v + 1) UPDATE a SET v = v + 1 RETURNING v",
			"UPDATE b SET v = v + 1; UPDATE a SET v = v + 1 RETURNING v",
			"SELECT add(1) -- UPDATE b",
		} {
			for step := range 4 {
				Simulate(t, func(t *testing.T) {
					c, s := startAway(t, `CREATE TABLE a AS SELECT 0 v; CREATE TABLE b AS SELECT 0 v;
						CREATE FUNCTION add(n int) RETURNS int LANGUAGE sql AS 'UPDATE b SET v = v + n; UPDATE a SET v = v + n RETURNING v'`, nil)
					exec(t, s, "SELECT add(0)")
					c.Net.SetDelay(oneWay, 0)
					done := make(chan struct{})
					time.AfterFunc(oneWay*3/2+time.Duration(step)*oneWay, func() {
						fault(c)
						close(done)
					})
					rows, err := s.Exec(t.Context(), text)
					<-done
					require.NoError(t, err, "%s at step %d of %s", name, step, text)
					require.Equal(t, [][]string{{"1"}}, rows)
					require.Equal(t, [][]string{{"1", fmt.Sprint(strings.Count(text, "UPDATE b"))}}, exec(t, s, "SELECT * FROM a, b FOR UPDATE"))
				})
			}
		}
	}
}

// TestWaitsOfRemoteExecutors checks that timeouts, deadlocks and table locks work as on the gateway. The trigger makes the remote executor
// wait on a third node.
func TestWaitsOfRemoteExecutors(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, `CREATE TABLE a AS SELECT 0 v; CREATE TABLE b AS SELECT 0 v;
			CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE b SET v = v + 1; RETURN NULL; END';
			CREATE TRIGGER f AFTER UPDATE ON a FOR EACH ROW EXECUTE FUNCTION f()`, map[string]int{"b": 3})
		const update = "UPDATE a SET v = v + 1"
		other := connect(t, c, 1)
		require.Contains(t, fmt.Sprint(exec(t, s, "EXPLAIN "+update)), "Runs On: n2")
		c.Net.SetDelay(50*time.Millisecond, 0)
		exec(t, other, "BEGIN; UPDATE b SET v = v + 1")
		for setting, code := range map[string]string{"lock_timeout": "55P03", "statement_timeout": "57014"} {
			exec(t, s, "SET "+setting+" = '2s'")
			start := time.Now()
			_, err := s.Exec(t.Context(), update)
			assert.Equal(t, code, SQLState(err))
			assert.Less(t, time.Since(start), 3*time.Second)
			exec(t, s, "RESET "+setting)
		}
		c.Net.SetDelay(0, 0)
		require.NoError(t, try(t, c, 3, "SELECT FROM a FOR UPDATE NOWAIT"))

		exec(t, s, "BEGIN; SELECT 1")
		_, first := begun(t, s, update)
		_, second := begun(t, other, update)
		assert.Contains(t, first()+second(), "40P01")
		exec(t, s, "ROLLBACK")
		exec(t, other, "ROLLBACK")

		exec(t, s, "BEGIN; "+update)
		assert.Equal(t, "55P03", SQLState(try(t, c, 3, "BEGIN; LOCK b IN SHARE MODE NOWAIT")))
		exec(t, s, "LOCK b; "+update+"; COMMIT")
		assert.Equal(t, [][]string{{"2", "2"}}, exec(t, s, "SELECT * FROM a, b"))
	})
}

// shopFile returns a file of the benchmark's shop.
func shopFile(t *testing.T, name string) string {
	text, err := os.ReadFile("../../../cmd/bench/applications/shop/" + name)
	require.NoError(t, err)
	return string(text)
}

// TestRequestsOfShop counts the requests and the syncs of the log for each line of the shop, and for 100 rows with a trigger. A
// statement needs one request, and a transaction one sync.
func TestRequestsOfShop(t *testing.T) {
	schema, _, _ := strings.Cut(shopFile(t, "schema.sql"), "insert into products")
	schema += `INSERT INTO products SELECT g, g, g, 1 FROM generate_series(0, 99) g;
		INSERT INTO users SELECT md5('u'||g)::uuid, md5('t'||g)::uuid, md5('e'||g)||'@example.org' FROM generate_series(0, 99) g;
		INSERT INTO orders SELECT md5('o'||g)::uuid, md5('u'||g%100)::uuid, md5('t'||g%100)::uuid, 'sent', 1 FROM generate_series(0, 499) g;
		INSERT INTO items (order_id, product_id, qty, price) SELECT md5('o'||g/3)::uuid, g%100, 1, 1 FROM generate_series(0, 1499) g;
		CREATE TABLE sold (product int);
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN UPDATE products SET price = price + 1 WHERE id = new.product; RETURN new; END';
		CREATE TRIGGER f BEFORE INSERT ON sold FOR EACH ROW EXECUTE FUNCTION f()`
	lines := shopFile(t, "lines.sql") + "--- trigger\ninsert into sold select generate_series(0, 99);"
	lines = regexp.MustCompile(`(?m)^\\set.*$`).ReplaceAllString(lines, "")
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, schema, nil)
		c.Net.SetDelay(time.Millisecond, 0)
		for _, line := range strings.Split(lines, "--- ")[1:] {
			name, script, _ := strings.Cut(strings.TrimSpace(line), "\n")
			// The best run counts. The others coincide with heartbeats, or reserve numbers of a sequence.
			requests, syncs := uint64(math.MaxUint64), uint64(math.MaxUint64)
			for run := range 6 {
				n := fmt.Sprint(run)
				values := strings.NewReplacer("::", "::", ":n", "500", ":s", "1", ":k", n+"000", ":u", n, ":t", n, ":p", n, ":o", n)
				time.Sleep(470 * time.Millisecond) // the cleanup of the previous commit ends
				sent := c.Node(1).RequestsSent()
				before, _ := c.Node(2).LogWrites()
				for statement := range strings.SplitSeq(strings.TrimSuffix(values.Replace(script), ";"), ";") {
					exec(t, s, statement)
				}
				after, _ := c.Node(2).LogWrites()
				requests, syncs = min(requests, c.Node(1).RequestsSent()-sent), min(syncs, after-before)
			}
			assert.EqualValues(t, strings.Count(script, ";")-strings.Count(script, "begin;"), requests, name)
			assert.LessOrEqual(t, syncs, uint64(1), name)
		}
	})
}

// TestNumbersUnderLocks checks that numbers follow the order of a row lock, also if a remote executor declines after it has drawn one.
func TestNumbersUnderLocks(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, `CREATE TABLE a AS SELECT 0 v; CREATE SEQUENCE s;
			CREATE FUNCTION decline() RETURNS void LANGUAGE plpgsql AS 'BEGIN SET app.declines = late; END'`, nil)
		const update = "UPDATE a SET v = nextval('s') RETURNING 1 / (new.v > old.v)::int"
		other := connect(t, c, 3)
		done := make(chan error)
		time.AfterFunc(time.Second, func() {
			_, err := other.Exec(t.Context(), update)
			done <- err
		})
		exec(t, s, update+", pg_sleep(2), decline()")
		require.NoError(t, <-done)
	})
}

// TestFailedWaitLeavesNoLocks lets a statement lock one row, and fail at the next.
func TestFailedWaitLeavesNoLocks(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE a (k int PRIMARY KEY, v int); INSERT INTO a VALUES (1, 0), (2, 0)", nil)
		exec(t, connect(t, c, 2), "BEGIN; UPDATE a SET v = 1 WHERE k = 2")
		for _, remote := range []string{"on", "off"} {
			for _, timeout := range []string{"statement_timeout", "lock_timeout"} {
				for _, text := range []string{"UPDATE a SET v = 2", "UPDATE a SET v = 2 WHERE v >= 0", "SELECT FROM a FOR UPDATE NOWAIT", "SELECT FROM a WHERE v >= 0 FOR UPDATE NOWAIT"} {
					exec(t, s, "BEGIN; SET spanlite.remote_execution = "+remote+"; SET "+timeout+" = 200; SAVEPOINT s")
					_, err := s.Exec(t.Context(), text)
					require.Error(t, err)
					assert.NoError(t, try(t, c, 3, "SELECT FROM a WHERE k = 1 FOR UPDATE NOWAIT"), "%s, %s: %s", remote, timeout, text)
					exec(t, s, "ROLLBACK")
				}
			}
		}
	})
}

// TestCurrvalAfterFailure checks that a statement keeps the numbers that it has drawn before it fails.
func TestCurrvalAfterFailure(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE a (k int PRIMARY KEY, n serial); INSERT INTO a VALUES (1), (2)", nil)
		other, pid, drawn := connect(t, c, 1), exec(t, s, "SELECT pg_backend_pid()")[0][0], 100
		exec(t, s, "SELECT setval('a_n_seq', 100)")
		exec(t, other, "BEGIN; DELETE FROM a WHERE k = 2")
		c.Net.SetDelay(20*time.Millisecond, 0)
		const waits, sleeps = "INSERT INTO a VALUES (2)", "SELECT nextval('a_n_seq'), pg_sleep(9) FROM a WHERE n = 1"
		for _, remote := range []string{"off", "on"} {
			for _, begin := range []string{"", "BEGIN;"} {
				for _, k := range []struct{ timeout, text, code string }{
					{"statement_timeout", waits, "57014"}, {"statement_timeout", sleeps, "57014"}, {"lock_timeout", waits, "55P03"},
					{"", waits, "57014"}, {"", sleeps, "57014"}, {"lock_timeout", "INSERT INTO a VALUES (1)", "23505"},
				} {
					exec(t, s, "RESET ALL; SET spanlite.remote_execution = "+remote)
					if k.timeout != "" {
						exec(t, s, "SET "+k.timeout+" = '1s'")
					}
					_, outcome := begun(t, s, begin+k.text)
					if k.timeout == "" {
						exec(t, other, "SELECT pg_cancel_backend("+pid+")")
					}
					require.Equal(t, k.code, outcome())
					drawn++
					got := exec(t, s, "ROLLBACK; SELECT currval('a_n_seq'), lastval(), last_value FROM a_n_seq")
					require.Equal(t, fmt.Sprint([][]int{{drawn, drawn, drawn}}), fmt.Sprint(got), "%s: %s %v", remote, begin, k)
				}
			}
		}
	})
}

// TestCurrvalAfterLostAnswer checks that currval fails if the session cannot know the numbers of a statement that may have committed.
func TestCurrvalAfterLostAnswer(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, "CREATE TABLE a (k int PRIMARY KEY, n serial); INSERT INTO a VALUES (1)", nil)
		exec(t, s, "SET statement_timeout = 500")
		c.Net.SetDelay(2*time.Millisecond, 0)
		time.AfterFunc(3*time.Millisecond, func() { c.Partition(1) })
		_, err := s.Exec(t.Context(), "INSERT INTO a VALUES (2)")
		require.Equal(t, "40003", SQLState(err))
		c.Heal()
		_, err = s.Exec(t.Context(), "SET statement_timeout = 0; SELECT currval('a_n_seq')")
		require.Equal(t, "55000", SQLState(err))
	})
}

// TestRowsMoved checks the count of EXPLAIN ANALYZE for scans with pushdown.
func TestRowsMoved(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		_, s := startAway(t, "CREATE TABLE a (k int PRIMARY KEY, v int); INSERT INTO a SELECT g, g FROM generate_series(1, 9000) g", nil)
		for _, setting := range []string{"remote_execution = on", "remote_execution = off", "push_down = off"} {
			exec(t, s, "SET spanlite."+setting)
			assert.Contains(t, fmt.Sprint(exec(t, s, "EXPLAIN ANALYZE SELECT k FROM a WHERE v <= 9000")), "Rows Moved: 9000", setting)
		}
	})
}

// TestMergeOfPartitions checks that the first rows of an index need one request for each node, and not for each partition.
func TestMergeOfPartitions(t *testing.T) {
	schema, nodes := "CREATE TABLE p (id int PRIMARY KEY, v int) PARTITION BY HASH (id);", map[string]int{}
	for i := range 9 {
		schema += fmt.Sprintf("CREATE TABLE p%d PARTITION OF p FOR VALUES WITH (MODULUS 9, REMAINDER %[1]d);", i)
		nodes[fmt.Sprint("p", i)] = 1 + i%3
	}
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, schema+"INSERT INTO p SELECT g, -g FROM generate_series(1, 5000) g", nodes)
		requests := uint64(math.MaxUint64)
		for range 3 {
			sent := c.Node(1).RequestsSent()
			require.Equal(t, "[[-4991] [-4990]]", fmt.Sprint(exec(t, s, "SELECT v FROM p ORDER BY id DESC LIMIT 2 OFFSET 9")))
			requests = min(requests, c.Node(1).RequestsSent()-sent)
		}
		require.EqualValues(t, 2, requests)
	})
}

// TestFoldedFunctionsStayInTheirSession uses a function that is declared IMMUTABLE, but reads a setting.
func TestFoldedFunctionsStayInTheirSession(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, _ := startAway(t, `CREATE TABLE doc (id int PRIMARY KEY, tenant int); INSERT INTO doc VALUES (1, 1), (2, 2);
			CREATE FUNCTION tenant() RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN RETURN current_setting('app.tenant'); END $$;
			CREATE FUNCTION inner_tenant() RETURNS int STABLE LANGUAGE plpgsql AS $$ BEGIN RETURN tenant(); END $$;
			CREATE FUNCTION own_doc() RETURNS int STABLE RETURN (SELECT id FROM doc WHERE tenant = tenant());
			CREATE DOMAIN own AS int CHECK (VALUE = tenant())`, nil)
		for i := range 24 {
			s, tenant := connect(t, c, 1+i%3), fmt.Sprint(1+i%2)
			exec(t, s, "SET app.tenant = "+tenant)
			for _, query := range []string{
				"SELECT id FROM doc WHERE tenant = tenant()", "SELECT tenant() FROM doc WHERE id = 1", "SELECT max(inner_tenant()) FROM doc",
				"SELECT max(own_doc()) FROM doc", "SELECT current_setting('app.tenant')::int::own",
			} {
				for _, around := range []string{"BEGIN; SELECT FROM doc", "COMMIT"} {
					exec(t, s, around)
					require.Equal(t, [][]string{{tenant}}, exec(t, s, query), query)
				}
			}
			s.Close(t.Context())
		}
	})
}

// TestStateOfRemoteExecutors checks that a statement on another node has the effects and the names of its session.
func TestStateOfRemoteExecutors(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c, s := startAway(t, `CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
			CREATE FUNCTION tell() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_notify('c', 'x'); NOTIFY d; RETURN NULL; END $$;
			CREATE TRIGGER tell AFTER UPDATE ON t EXECUTE FUNCTION tell()`, nil)
		exec(t, s, "ALTER SYSTEM SET max_prepared_transactions = 1")
		exec(t, s, "BEGIN")
		require.Less(t, durationOf(t, s, "UPDATE t SET id = id WHERE pg_sleep(1) IS NOT NULL"), 1500*time.Millisecond, "it has run twice")
		_, err := s.Exec(t.Context(), "PREPARE TRANSACTION 'p'")
		require.ErrorContains(t, err, "NOTIFY", "the session has the notifications")

		exec(t, s, `CREATE FUNCTION portal() RETURNS text LANGUAGE plpgsql AS $$
			DECLARE c refcursor; BEGIN OPEN c FOR SELECT FROM t; CLOSE c; RETURN c; END $$`)
		for i := range 4 {
			require.Equal(t, [][]string{{fmt.Sprintf("<unnamed portal %d>", i+1)}}, exec(t, s, "SELECT portal() FROM t"))
		}

		exec(t, s, "CREATE TEMP TABLE gone () ON COMMIT DROP")
		exec(t, s, `CREATE FUNCTION failure(query text) RETURNS text LANGUAGE plpgsql AS $$
			BEGIN EXECUTE query; EXCEPTION WHEN OTHERS THEN RETURN SQLSTATE; END $$`)
		schema := exec(t, s, "SELECT pg_my_temp_schema()")[0][0]
		for _, e := range []string{
			"current_schemas(true)", "to_regnamespace('pg_temp')", "has_schema_privilege('pg_temp', 'CREATE')",
			"('pg_' || repeat('temp', id))::regnamespace::oid", "(" + schema + " * id)::regnamespace::text",
			"failure('SELECT pg_temp.f()')", "failure('SELECT 1::" + exec(t, s, "SELECT "+schema+"::regnamespace")[0][0] + ".x')",
		} {
			require.Equal(t, exec(t, s, "SELECT "+e+" FROM (SELECT 1) one (id)"), exec(t, s, "SELECT "+e+" FROM t"), e)
		}

		exec(t, s, "CREATE DATABASE staging")
		exec(t, s, "ALTER DATABASE staging SET spanlite.remote_execution = always")
		inDatabase(t, c, 1, "staging", "CREATE TABLE t AS SELECT 1")
		for range 50 { // each pool gets a remote executor
			inDatabase(t, c, 1, "staging", "SELECT count(*) FROM t")
		}
		exec(t, s, "ALTER DATABASE staging RENAME TO live")
		exec(t, s, "ALTER DATABASE live SET app.x = 'default'")
		require.Equal(t, [][]string{{"live"}}, inDatabase(t, c, 1, "live", "SELECT current_database() FROM t"))
		require.Equal(t, [][]string{{"default"}}, inDatabase(t, c, 1, "live", "SELECT set_config('app.x', NULL, true) FROM t"))
	})
}
