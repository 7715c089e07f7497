package testcluster

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

const roundTripSchema = `
	CREATE TABLE plain (id int PRIMARY KEY, v int);
	CREATE TABLE numbered (id serial PRIMARY KEY, v int);
	CREATE TABLE account (id int PRIMARY KEY, email text UNIQUE, v int);
	CREATE TABLE product (id int PRIMARY KEY, v int);
	CREATE TABLE sale (id int PRIMARY KEY, code int UNIQUE, account int REFERENCES account, product int REFERENCES product);
	CREATE TABLE letter (id int PRIMARY KEY, email text REFERENCES account (email));
	CREATE TABLE parent (id int PRIMARY KEY);
	CREATE TABLE child (id int PRIMARY KEY, parent int REFERENCES parent ON DELETE CASCADE);
	CREATE TABLE grandchild (id int PRIMARY KEY, child int REFERENCES child ON DELETE CASCADE);
	CREATE TABLE team (id int PRIMARY KEY);
	CREATE TABLE player (id int PRIMARY KEY, team int REFERENCES team ON DELETE SET NULL, former int REFERENCES team);
	CREATE TABLE audited (id int PRIMARY KEY, v int);
	CREATE TABLE audit (id serial PRIMARY KEY, what int);
	CREATE TABLE member (team int, person int, PRIMARY KEY (team, person));
	INSERT INTO member SELECT g % 20, g FROM generate_series(1, 4000) g;
	CREATE TABLE document (id int PRIMARY KEY, body text);
	INSERT INTO document SELECT g, repeat('x', 5000) FROM generate_series(1, 100) g;
	CREATE EXTENSION btree_gist;
	CREATE TABLE booking (id int PRIMARY KEY, room int, during int4range, EXCLUDE USING gist (room WITH =, during WITH &&));
	INSERT INTO booking SELECT -g, g, '[0,1)' FROM generate_series(0, 6) g;
	CREATE INDEX ON child (parent);
	CREATE INDEX ON grandchild (child);
	CREATE INDEX ON player (team);
	CREATE INDEX ON player (former);
	CREATE SEQUENCE single;
	CREATE SEQUENCE cached CACHE 1000;
	CREATE FUNCTION audit() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO audit (what) VALUES (new.id); RETURN NULL; END';
	CREATE FUNCTION hundred() RETURNS SETOF int LANGUAGE plpgsql AS 'BEGIN RETURN QUERY SELECT generate_series(1, 100); END';
	CREATE TRIGGER audit AFTER INSERT ON audited FOR EACH ROW EXECUTE FUNCTION audit();
	INSERT INTO account SELECT g, 'a' || g, 0 FROM generate_series(1, 3000) g;
	INSERT INTO product SELECT g, g FROM generate_series(1, 3000) g;
	INSERT INTO parent SELECT generate_series(1, 30);
	INSERT INTO child SELECT g, g / 100 FROM generate_series(100, 3099) g;
	INSERT INTO grandchild SELECT g, g FROM generate_series(100, 3099) g;
	CREATE FUNCTION same(n int) RETURNS int IMMUTABLE RETURN n;
	CREATE TABLE shelf (id int PRIMARY KEY);
	CREATE TABLE book (id int PRIMARY KEY, shelf int REFERENCES shelf ON DELETE CASCADE, v int);
	CREATE INDEX ON book (shelf);
	CREATE INDEX ON book (same(v));
	INSERT INTO shelf SELECT generate_series(100, 399);
	INSERT INTO book SELECT g, g, g FROM generate_series(100, 399) g;
	INSERT INTO team SELECT generate_series(1, 400);
	INSERT INTO player SELECT g, g FROM generate_series(1, 400) g`

// roundTripCases are statements with the round trips that they need through a node without leases or remote executors. A write needs two of
// them for its commit. goal is the number that the statement should need. Each statement runs three times: # stands for the number of the
// run, and $rows for a table g of 100 numbers that are new in each run.
var roundTripCases = []struct {
	name, text  string
	trips, goal int
}{
	{"SELECT by key", "SELECT * FROM account WHERE id = #", 1, 1},
	{"SELECT by a unique index", "SELECT * FROM account WHERE email = 'a#'", 2, 2},
	{"SELECT by the second column of an index", "SELECT * FROM member WHERE person = #", 1, 1},
	{"DISTINCT in reverse", "SELECT DISTINCT team FROM member ORDER BY team DESC", 1, 1},
	{"two long lists", "SELECT * FROM member WHERE team = ANY (ARRAY(SELECT g - #00 FROM $rows)) AND person = ANY (ARRAY(SELECT g FROM $rows))", 1, 1},
	{"a long list in reverse", "SELECT * FROM grandchild WHERE child = ANY (ARRAY(SELECT g FROM $rows)) ORDER BY child DESC", 1, 1},
	{"INSERT of 1 row", "INSERT INTO plain VALUES (#, 0)", 2, 2},
	{"INSERT of 100 rows", "INSERT INTO plain SELECT g, 0 FROM $rows", 2, 2},
	{"INSERT of 1 row with a serial key", "INSERT INTO numbered (v) VALUES (#)", 3, 2},
	{"INSERT of 100 rows with a serial key", "INSERT INTO numbered (v) SELECT g FROM $rows", 3, 2},
	{"INSERT of 100 rows from a volatile function", "INSERT INTO numbered (v) SELECT g FROM hundred() g WHERE g > 0", 4, 2},
	{"INSERT of 100 rows from a volatile function in the select list", "INSERT INTO numbered (v) SELECT hundred()", 4, 2},
	{"INSERT of 1 row with two foreign and two unique keys", "INSERT INTO sale VALUES (#, #, #, #)", 3, 3},
	{"INSERT of 100 rows with two foreign and two unique keys", "INSERT INTO sale SELECT g, g, g, g FROM $rows", 3, 3},
	{"INSERT of 1 row with one foreign key", "INSERT INTO child VALUES (#, 20)", 3, 3},
	{"INSERT of 100 rows that refer to a secondary key", "INSERT INTO letter SELECT g, 'a' || g FROM $rows", 5, 4},
	{"INSERT of 100 rows with an exclusion constraint", "INSERT INTO booking SELECT g, g % 7, int4range(g, g + 1) FROM $rows", 6, 6},
	{"100 new rows ON CONFLICT", "INSERT INTO plain SELECT -g, 0 FROM $rows ON CONFLICT DO NOTHING", 3, 3},
	{"100 skipped rows", "INSERT INTO plain SELECT g, 0 FROM $rows ON CONFLICT DO NOTHING", 1, 1},
	{"100 updated rows ON CONFLICT", "INSERT INTO plain SELECT g, 0 FROM $rows ON CONFLICT (id) DO UPDATE SET v = 1", 3, 3},
	{"100 new rows by a secondary key", "INSERT INTO account SELECT -g, 'b' || g FROM $rows ON CONFLICT (email) DO NOTHING", 3, 3},
	{"100 skipped rows by a secondary key", "INSERT INTO account SELECT g + 9000, 'a' || g FROM $rows ON CONFLICT (email) DO NOTHING", 3, 3},
	{"100 updated rows by a secondary key", "INSERT INTO account SELECT g + 9000, 'a' || g FROM $rows ON CONFLICT (email) DO UPDATE SET v = 1", 4, 4},
	{"UPDATE of 1 row", "UPDATE plain SET v = v + 1 WHERE id = #", 3, 3},
	{"UPDATE of 100 rows", "UPDATE plain SET v = v + 1 WHERE id BETWEEN #00 AND #99", 3, 3},
	{"correlated subquery for 100 rows", "SELECT (SELECT v FROM product WHERE id = a.id) FROM account a WHERE id BETWEEN #00 AND #99", 2, 2},
	{"correlated subquery by an index", "SELECT (SELECT v FROM account WHERE email = 'a' || p.v) FROM product p WHERE id BETWEEN #00 AND #99", 3, 3},
	{"correlated aggregate for 100 rows", "SELECT (SELECT json_agg(a.v) FROM account a WHERE a.email = 'a' || p.v) FROM product p WHERE id BETWEEN #00 AND #99", 3, 3},
	{"nested subqueries for 100 rows", `SELECT (SELECT json_agg((SELECT v FROM product WHERE id = g.id)) FROM grandchild g WHERE child = c.id)
		FROM child c WHERE id BETWEEN #00 AND #99`, 3, 3},
	{"correlated condition for 100 rows", "SELECT * FROM account a WHERE id BETWEEN #00 AND #99 AND v < (SELECT v FROM product WHERE id = a.id)", 2, 2},
	{"LATERAL for 100 rows", `SELECT * FROM product p, LATERAL (SELECT v FROM account WHERE email = 'a' || p.v ORDER BY v LIMIT 1) a
		WHERE id BETWEEN #00 AND #99`, 3, 3},
	{"LATERAL with the last row of an index", `SELECT * FROM product p, LATERAL (SELECT id FROM grandchild WHERE child = p.v ORDER BY id DESC LIMIT 1) g
		WHERE p.id BETWEEN #00 AND #99`, 2, 2},
	{"look-up join that gathers 100 rows from many batches", `SELECT p.v FROM generate_series(1, 10000) g
		LEFT JOIN product p ON p.id = g / 100 WHERE g % 100 < 1`, 1, 1},
	{"100 rows with an audit trigger", "INSERT INTO audited SELECT g, 0 FROM $rows", 5, 5},
	{"DELETE that cascades to 100 children, each with a child", "DELETE FROM parent WHERE id = #", 7, 7},
	{"DELETE of 100 rows with SET NULL and NO ACTION", "DELETE FROM team WHERE id BETWEEN #00 AND #99", 6, 6},
	{"UPDATE of 100 rows with kept values", "UPDATE book SET v = v + 1 WHERE id BETWEEN #00 AND #99", 4, 4},
	{"100 rows with kept values ON CONFLICT", "INSERT INTO book SELECT g FROM $rows ON CONFLICT (id) DO UPDATE SET v = book.v + 1", 4, 4},
	{"DELETE that cascades to 100 rows with kept values", "DELETE FROM shelf WHERE id BETWEEN #00 AND #99", 6, 6},
	{"a transaction of an ORM", `BEGIN; SELECT * FROM account WHERE id = #; INSERT INTO numbered (v) VALUES (#) RETURNING id;
		INSERT INTO sale VALUES (-#, -#, #, #); UPDATE account SET v = v + 1 WHERE id = #; SELECT * FROM product WHERE id = #; COMMIT`, 8, 7},
	{"REPEATABLE READ with one SELECT", "BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT * FROM account WHERE id = #; COMMIT", 3, 1},
	{"a new query text within a transaction", "BEGIN; SELECT lower(email), abs(v) AS v# FROM account WHERE id = 1; COMMIT", 1, 1},
	{"a query, and then a new query text", "BEGIN; SELECT * FROM product WHERE id = #; SELECT v AS v# FROM account WHERE id = 1; COMMIT", 2, 2},
	{"nextval", "SELECT nextval('single')", 1, 0},
	{"nextval with CACHE", "SELECT nextval('cached')", 0, 0},
	{"CREATE TABLE", "CREATE TABLE new# (id int PRIMARY KEY)", 7, 4},
	{"CREATE TABLE with constraints", "CREATE TABLE wide# (id int PRIMARY KEY, a int NOT NULL DEFAULT 1, b int NOT NULL CHECK (b > a))", 7, 4},
	{"ADD COLUMN", "ALTER TABLE plain ADD COLUMN c# int", 10, 5},
	{"a check of 100 large values", "ALTER TABLE document ADD CHECK (body <> '#')", 15, 10},
	{"a temporary table with one row", "CREATE TEMPORARY TABLE temp# AS SELECT 1", 0, 0},
}

// TestRoundTrips counts the round trips of statements in virtual time. Each table has its own range.
func TestRoundTrips(t *testing.T) {
	t.Run("gateway", func(t *testing.T) { countRoundTrips(t, false) })
	t.Run("agents", func(t *testing.T) { countRoundTrips(t, true) })
}

// tripsWithRemoteExecutors returns the round trips of a case if its statements run on the leaseholder.
func tripsWithRemoteExecutors(text string, trips int) int {
	switch verb, _, _ := strings.Cut(text, " "); verb {
	case "SELECT":
		return min(trips, 1)
	case "INSERT", "UPDATE", "DELETE":
		return min(trips, 2)
	case "BEGIN;": // one for each statement, and two for the commit
		return min(trips, strings.Count(text, ";")+1)
	}
	return trips
}

func countRoundTrips(t *testing.T, agents bool) {
	const roundTrip = 6 * time.Millisecond // too far for read leases
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Config: func(node int, cfg *server.Config) {
			cfg.Locality = fmt.Sprint("node=", node)
			cfg.PauseJobs = true // new statistics would make statements plan again at random moments, which costs as much as a new query text
		}})
		s := connect(t, c, 1)
		exec(t, s, roundTripSchema)
		exec(t, s, "ANALYZE")
		exec(t, s, "SET default_transaction_isolation = 'read committed'")
		replicated(t, c, 1)
		for _, table := range exec(t, s, "SELECT tablename FROM pg_tables WHERE schemaname = 'public'") {
			splitBefore(t, c, table[0])
		}
		ranges, err := Ranges(t.Context(), c, 1)
		require.NoError(t, err)
		c.Net.SetDelay(roundTrip/2, 0)
		took := func(text string) time.Duration {
			time.Sleep(20 * roundTrip) // the cleanup of the previous statement ends
			start := time.Now()
			exec(t, s, text)
			return time.Since(start)
		}
		exec(t, s, "ALTER SYSTEM SET spanlite.lease_preferences = 'node=2'") // otherwise the leases follow their only client to node 1
		for _, r := range ranges {
			moveLease(t, c, uint64(r.Range), 2)
		}
		separate(c, func(int, int) time.Duration { return 0 })
		time.Sleep(10 * time.Second) // the intervals and the waits of the clocks are as after a long time
		exec(t, s, fmt.Sprint("SET spanlite.remote_execution = ", agents))
		toClient := took("SELECT 1")
		for _, k := range roundTripCases {
			if agents {
				k.trips = tripsWithRemoteExecutors(k.text, k.trips)
			}
			// The best run counts. Others fill caches, or reserve further numbers of a sequence.
			least := time.Hour
			for run := 1; run <= 3; run++ {
				text := strings.ReplaceAll(k.text, "$rows", "generate_series(#00, #99) g")
				var sum time.Duration
				for statement := range strings.SplitSeq(strings.ReplaceAll(text, "#", fmt.Sprint(run)), ";") {
					sum += took(statement) - toClient
				}
				least = min(least, sum)
			}
			if strings.Contains(k.text, "REPEATABLE READ") {
				least -= 1200 * time.Microsecond // the margins of its wait do not depend on the distance
			}
			trips := int(least.Round(roundTrip) / roundTrip)
			assert.LessOrEqual(t, trips, k.trips, k.name)
			if agents && trips > k.goal {
				t.Logf("%s: %d round trips, the goal is %d", k.name, trips, k.goal)
			}
		}
		ranges, err = Ranges(t.Context(), c, 1)
		require.NoError(t, err)
		for _, r := range ranges {
			require.EqualValues(t, 2, r.Leaseholder, "the counts need the lease of %s on node 2", r.Range)
		}
	})
}

// TestUserSchemaOfOtherNode checks that a session uses the schema "$user" as soon as another node has created it.
func TestUserSchemaOfOtherNode(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		s, other := connect(t, c, 1), connect(t, c, 2)
		require.Equal(t, [][]string{{"public"}}, exec(t, s, "SELECT current_schema()"))
		exec(t, other, "CREATE SCHEMA AUTHORIZATION current_user")
		require.Equal(t, exec(t, s, "SELECT current_user"), exec(t, s, "SELECT current_schema()"))
	})
}
