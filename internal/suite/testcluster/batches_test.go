package testcluster

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

// TestBatchesKeepLockOrder lets a statement on many rows meet a lock at one of them. While it waits, it must not have locked a later row.
func TestBatchesKeepLockOrder(t *testing.T) {
	const rows = " FROM generate_series(1, 20) g"
	cases := []struct{ name, blocker, statement, later, result string }{
		{"check", "SELECT FROM p WHERE id = 5 FOR UPDATE", "INSERT INTO c SELECT g + 100, g" + rows,
			"SELECT FROM p WHERE id > 5 FOR UPDATE NOWAIT", "INSERT 0 20"},
		{"check of a secondary key", "SELECT FROM p WHERE id = 5 FOR UPDATE", "INSERT INTO c SELECT g + 100, NULL, g" + rows,
			"SELECT FROM p WHERE id > 5 FOR UPDATE NOWAIT", "INSERT 0 20"},
		{"check of a deleted row", "DELETE FROM p WHERE id IN (5, 9)", "INSERT INTO c SELECT g + 100, g" + rows,
			"SELECT FROM p WHERE id > 9 FOR UPDATE NOWAIT", `Key (p)=(5) is not present in table "p".`},
		{"cascade", "UPDATE c SET v = 1 WHERE id = 5", "DELETE FROM p WHERE id <= 20",
			"SELECT FROM c WHERE id > 5 FOR UPDATE NOWAIT", "DELETE 20"},
		{"DO UPDATE", "UPDATE p SET v = 1 WHERE id = 5", "INSERT INTO p SELECT g, g" + rows + " ON CONFLICT (id) DO UPDATE SET v = 2",
			"SELECT FROM p WHERE id > 5 FOR UPDATE NOWAIT", "INSERT 0 20"},
		{"DO UPDATE by a secondary key", "UPDATE p SET v = 1 WHERE id = 5",
			"INSERT INTO p SELECT g + 100, g" + rows + " ON CONFLICT (code) DO UPDATE SET v = 2",
			"DELETE FROM p WHERE id >= 5; SAVEPOINT s; INSERT INTO p VALUES (105), (110); ROLLBACK TO s", "INSERT 0 20"},
		{"DO NOTHING", "INSERT INTO p VALUES (105)", "INSERT INTO p SELECT g + 100" + rows + " ON CONFLICT DO NOTHING",
			"INSERT INTO p VALUES (110)", "INSERT 0 18"},
		{"DO NOTHING for a deleted row", "DELETE FROM p WHERE id = 5", "INSERT INTO p SELECT g + 100, g" + rows + " ON CONFLICT DO NOTHING",
			"INSERT INTO p VALUES (101), (110)", "INSERT 0 1"},
	}
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{Nodes: 1})
		x, y := connect(t, c, 1), connect(t, c, 1)
		for _, s := range []*Session{x, y} {
			exec(t, s, "SET default_transaction_isolation = 'read committed'")
		}
		exec(t, x, `SET lock_timeout = '100ms';
			CREATE TABLE p (id int PRIMARY KEY, code int UNIQUE, v int);
			CREATE TABLE c (id int PRIMARY KEY, p int REFERENCES p ON DELETE CASCADE, code int REFERENCES p (code), v int);
			CREATE INDEX ON c (p)`)
		fill := func() {
			exec(t, x, "DELETE FROM c; DELETE FROM p; INSERT INTO p SELECT g, g"+rows+"; INSERT INTO c SELECT g, g"+rows)
		}
		for _, k := range cases {
			fill()
			exec(t, x, "BEGIN; "+k.blocker)
			result := make(chan string, 1)
			go func() {
				tag, err := y.Tag(t.Context(), k.statement)
				if err != nil {
					tag = Detail(err)
				}
				result <- tag
			}()
			time.Sleep(100 * time.Millisecond) // virtual time passes only when the statement waits
			require.Empty(t, result, k.name)
			exec(t, x, k.later+"; COMMIT")
			require.Equal(t, k.result, <-result, k.name)
		}

		// The first violation does not wait for the lock of a later row.
		fill()
		exec(t, x, "BEGIN; SELECT FROM p WHERE id = 5 FOR UPDATE")
		_, err := y.Exec(t.Context(), "INSERT INTO c VALUES (101, 1, 1), (102, 2, 77), (103, 88, 3), (104, 5, 5)")
		require.Equal(t, `Key (code)=(77) is not present in table "p".`, Detail(err))
		exec(t, x, "COMMIT")

		// Skipped rows leave no locks, and only new rows keep theirs.
		exec(t, y, "BEGIN; INSERT INTO p VALUES (1, 101), (102, 2), (103, 103) ON CONFLICT DO NOTHING")
		exec(t, x, "INSERT INTO p VALUES (101, 101), (102, 102); DELETE FROM p WHERE id <= 2")
		_, err = x.Exec(t.Context(), "INSERT INTO p VALUES (104, 103)")
		require.Equal(t, "55P03", SQLState(err))
	})
}

// TestTriggeredInsertKeepsOrder checks that the rows of a table with an AFTER trigger fail and take their numbers one after the other.
func TestTriggeredInsertKeepsOrder(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		s := connect(t, cluster.Start(t, cluster.Options{Nodes: 1}), 1)
		exec(t, s, `CREATE TABLE t (id serial PRIMARY KEY, code int UNIQUE, v int CHECK (v <> 13));
			CREATE FUNCTION nothing() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
			CREATE TRIGGER nothing AFTER INSERT ON t FOR EACH ROW EXECUTE FUNCTION nothing()`)
		for _, conflict := range []string{"", "ON CONFLICT DO NOTHING"} {
			rows := exec(t, s, "INSERT INTO t (v) SELECT generate_series(1, 3) "+conflict+" RETURNING id - currval('t_id_seq')")
			require.Equal(t, "[[0] [0] [0]]", fmt.Sprint(rows), conflict)
		}
		_, err := s.Exec(t.Context(), "INSERT INTO t (code, v) SELECT 1, g FROM generate_series(11, 13) g")
		require.Equal(t, "23505", SQLState(err))
	})
}

const batchSchema = `
	CREATE TABLE p (id int PRIMARY KEY, code int UNIQUE, v int CHECK (v <> 13));
	CREATE TABLE c (id int PRIMARY KEY, a int REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE,
		b int REFERENCES p (code) ON DELETE SET NULL ON UPDATE CASCADE, up int REFERENCES c ON DELETE CASCADE);
	CREATE TABLE d (c int REFERENCES c ON DELETE CASCADE ON UPDATE CASCADE, n int, p int REFERENCES p, PRIMARY KEY (c, n));
	CREATE TABLE log (n serial, id int);
	CREATE INDEX ON c (a); CREATE INDEX ON c (b); CREATE INDEX ON c (up); CREATE INDEX ON d (p);
	CREATE FUNCTION same(n int) RETURNS int IMMUTABLE RETURN n;
	CREATE INDEX ON p (same(code), v); CREATE INDEX ON c (same(a), same(b)) WHERE same(b) > 5; CREATE INDEX ON d (same(c));
	CREATE FUNCTION log() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN INSERT INTO log (id) VALUES (new.id); RETURN NULL; END';
	CREATE TRIGGER log AFTER INSERT OR UPDATE ON p FOR EACH ROW EXECUTE FUNCTION log()`

// batchStatements are templates of random statements. Each ? becomes a number, and $rows a table g of numbers with duplicates.
var batchStatements = []string{
	"INSERT INTO p SELECT g, g + ?, 0 FROM $rows ON CONFLICT DO NOTHING RETURNING *",
	"INSERT INTO p SELECT g + ?, g, 0 FROM $rows ON CONFLICT (code) DO NOTHING RETURNING *",
	"INSERT INTO p SELECT g, g + ?, ? FROM $rows ON CONFLICT (id) DO UPDATE SET v = p.v + 1 RETURNING *",
	"INSERT INTO p SELECT g, g + ?, 0 FROM $rows ON CONFLICT (id) DO UPDATE SET code = excluded.code RETURNING *",
	"INSERT INTO p SELECT g + 100 + ?, g, 0 FROM $rows ON CONFLICT (code) DO UPDATE SET code = p.code + ? WHERE p.id > ? RETURNING *",
	"INSERT INTO c SELECT id + ?, id, (SELECT max(code) FROM p o WHERE o.id < p.id) FROM p ORDER BY id ON CONFLICT DO NOTHING RETURNING *",
	"INSERT INTO c SELECT g + 200, g, g FROM $rows ON CONFLICT DO NOTHING RETURNING *",
	"UPDATE c SET up = (SELECT max(id) FROM c o WHERE o.id < c.id - ?) WHERE id % 3 = 0",
	"INSERT INTO d SELECT id, ? % 3, CASE WHEN id % 7 = 0 THEN a END FROM c ORDER BY id ON CONFLICT DO NOTHING RETURNING *",
	"DELETE FROM p WHERE id % 5 = ? % 5",
	"DELETE FROM c WHERE id % 9 = ? % 9",
	"UPDATE p SET code = code + 1 WHERE code > ?",
	"UPDATE p SET id = id + 1 WHERE id > 20 + ?",
	"SELECT id, (SELECT json_agg((SELECT v FROM p o WHERE o.code = c.b) ORDER BY c.id) FROM c WHERE a = p.id) FROM p ORDER BY id",
	"SELECT * FROM p, LATERAL (SELECT * FROM d WHERE c = p.id ORDER BY n DESC LIMIT 1) d ORDER BY id",
	"SELECT id, (SELECT 10 / count(*) FROM c WHERE a = p.id) FROM p WHERE id IN (SELECT a FROM c) ORDER BY id",
	"SELECT id FROM c WHERE id < ? OR EXISTS (SELECT FROM p JOIN d ON d.p = p.id WHERE p.code = c.b) ORDER BY id",
}

// TestBatchesChangeNoResult runs random statements with and without fast paths, through a node without leases.
func TestBatchesChangeNoResult(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := cluster.Start(t, cluster.Options{})
		fast, slow := connect(t, c, 1), connect(t, c, 1)
		exec(t, fast, "CREATE SCHEMA fast; SET search_path = fast; SET enable_seqscan = off;"+batchSchema)
		exec(t, slow, "CREATE SCHEMA slow; SET search_path = slow; SET spanlite.fast_paths = off;"+batchSchema)
		replicated(t, c, 1)
		ranges, err := Ranges(t.Context(), c, 1)
		require.NoError(t, err)
		for _, r := range ranges {
			moveLease(t, c, uint64(r.Range), 2)
		}
		both := func(text string) bool {
			want, wantErr := slow.Exec(t.Context(), text)
			got, err := fast.Exec(t.Context(), text)
			require.Equal(t, fmt.Sprint(want, wantErr, Detail(wantErr)), fmt.Sprint(got, err, Detail(err)), text)
			require.NotContains(t, []string{"42", "XX"}, (SQLState(err) + "00")[:2], "%s: %v", text, err)
			return err == nil
		}
		rng := rand.New(rand.NewPCG(1, 2))
		random := func() string {
			list := "?" + strings.Repeat(", ?", rng.IntN(8))
			text := strings.ReplaceAll(batchStatements[rng.IntN(len(batchStatements))], "$rows", "unnest(ARRAY["+list+"]) g")
			for strings.Contains(text, "?") {
				text = strings.Replace(text, "?", fmt.Sprint(rng.IntN(40)), 1)
			}
			return text
		}
		for i := range 200 {
			both("BEGIN ISOLATION LEVEL " + []string{"READ COMMITTED", "REPEATABLE READ", "SERIALIZABLE"}[i%3])
			for n := 1 + rng.IntN(3); n > 0 && both(random()); {
				n--
			}
			both("COMMIT")
			both(`SELECT ARRAY(SELECT p::text FROM p ORDER BY id), ARRAY(SELECT c::text FROM c ORDER BY id),
				ARRAY(SELECT d::text FROM d ORDER BY c, n), (SELECT md5(array_agg(id ORDER BY n)::text) FROM log)`)
		}
		require.Empty(t, verify(t.Context(), t, c))
	})
}
