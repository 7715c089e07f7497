package testcluster

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sync/errgroup"

	"github.com/spanlite/spanlite/internal/suite/soak"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

const branchGCTTL = 30 * time.Second

func startForBranches(t *testing.T, seed uint64) *cluster.Cluster {
	c := cluster.Start(t, cluster.Options{Seed: seed, Config: func(_ int, cfg *server.Config) { cfg.GCTTL = branchGCTTL }})
	replicated(t, c, 1)
	return c
}

// inDatabase runs statements in a new session, and returns the rows of the last one.
func inDatabase(t *testing.T, c *cluster.Cluster, node int, database string, statements ...string) (rows [][]string) {
	t.Helper()
	s := connectTo(t, c, node, database)
	defer s.Close(t.Context())
	for _, text := range statements {
		rows = exec(t, s, text)
	}
	return rows
}

// collectGarbage waits until all present versions are old, collects them in all ranges, and returns the bytes of the ranges.
func collectGarbage(t *testing.T, c *cluster.Cluster) (size int64) {
	time.Sleep(branchGCTTL + 15*time.Second)
	for _, collect := range []bool{true, false} {
		ranges, err := Ranges(t.Context(), c, 1)
		require.NoError(t, err)
		for _, r := range ranges {
			if collect {
				_, _, _ = c.Node(int(max(r.Leaseholder, 1))).Store().AdminGC(t.Context(), r.Range) // the lease may have moved
			} else {
				size += r.Bytes
			}
		}
		time.Sleep(15 * time.Second) // until the stores report their sizes
	}
	return size
}

// branchSchema has tables of several extents, with each kind of index.
var branchSchema = []string{`
	CREATE EXTENSION vector;
	CREATE TABLE item (id int PRIMARY KEY, kind int, name text UNIQUE, tags int[], pad text);
	CREATE INDEX ON item (kind DESC); CREATE INDEX ON item USING gin (tags);
	CREATE TABLE note (item int, body text);
	CREATE FUNCTION same(x anyelement) RETURNS anyelement IMMUTABLE LANGUAGE sql AS 'SELECT x';
	CREATE INDEX ON note (same(item));
	CREATE TABLE part (id int PRIMARY KEY, v vector(2)) PARTITION BY HASH (id);
	CREATE TABLE part0 PARTITION OF part FOR VALUES WITH (modulus 2, remainder 0);
	CREATE TABLE part1 PARTITION OF part FOR VALUES WITH (modulus 2, remainder 1);
	CREATE INDEX ON part USING hnsw (v vector_l2_ops);
	CREATE INDEX ON part USING hnsw ((same(v::real[])::vector(2)) vector_l2_ops);
	CREATE TABLE names (r regclass); CREATE INDEX ON names (same(r)); INSERT INTO names VALUES ('item')`, `
	INSERT INTO item SELECT i*2, i % 37, 'name ' || i, ARRAY[i % 5, 10 + i % 11], repeat('x', i % 150) FROM generate_series(1, 800) i;
	INSERT INTO note SELECT i, repeat(md5(i::text), CASE i % 20 WHEN 0 THEN 130 ELSE 1 END) FROM generate_series(1, 400) i;
	INSERT INTO part SELECT i, ARRAY[i, i] FROM generate_series(1, 30) i`,
}

// randomChange returns a statement that changes the tables of branchSchema.
func randomChange(rng *rand.Rand) string {
	id, n := rng.IntN(1700), rng.IntN(200)
	changes := []string{
		"UPDATE item SET kind = kind + 1 WHERE id = %[1]d",
		"UPDATE item SET pad = 'y', tags = tags || %[2]d %% 20 WHERE id BETWEEN %[1]d AND %[1]d + %[2]d",
		"UPDATE item SET name = name || '.' WHERE kind = %[2]d %% 37",
		"DELETE FROM item WHERE id BETWEEN %[1]d AND %[1]d + %[2]d",
		"DELETE FROM item WHERE id IN (SELECT id FROM item WHERE id < %[1]d ORDER BY id DESC LIMIT 3 FOR UPDATE)",
		"DELETE FROM item WHERE id IN (SELECT id FROM item WHERE id > %[1]d ORDER BY id LIMIT 3 FOR UPDATE SKIP LOCKED)",
		"INSERT INTO item SELECT %[1]d + i, i, 'name ' || %[1]d / 2 + i, '{1}' FROM generate_series(1, 9) i ON CONFLICT DO NOTHING",
		"INSERT INTO item VALUES (%[1]d, 1) ON CONFLICT (id) DO UPDATE SET kind = item.kind + %[2]d",
		"INSERT INTO note VALUES (%[1]d, '%[2]d')",
		"DELETE FROM note WHERE item = %[2]d",
		"UPDATE note SET item = item + 2, body = CASE WHEN item < %[2]d THEN body || '.' ELSE body END WHERE item %% 40 = 0",
		"UPDATE item SET kind = 0 WHERE length(pad) = %[2]d",
		"DELETE FROM note WHERE item %% 200 = %[2]d",
		"UPDATE part SET id = -id WHERE id = %[2]d %% 30",
		"BEGIN; DELETE FROM item WHERE id > %[1]d; ROLLBACK",
		"DROP INDEX IF EXISTS by_pad; CREATE INDEX by_pad ON item (pad) WHERE id > %[1]d",
		"TRUNCATE note; INSERT INTO note VALUES (%[2]d)",
	}
	return fmt.Sprintf(changes[rng.IntN(len(changes))], id, n)
}

// randomQuery returns a query with one row that reads the tables of branchSchema in many ways.
func randomQuery(rng *rand.Rand) string {
	parts := []string{
		"SELECT * FROM item ORDER BY id",
		"SELECT id FROM item WHERE id < %[1]d ORDER BY id DESC LIMIT %[2]d",
		"SELECT id FROM item WHERE id > %[1]d ORDER BY id LIMIT %[2]d",
		"SELECT * FROM item WHERE id = ANY (ARRAY(SELECT generate_series(%[2]d, 1700, 97))) ORDER BY id",
		"SELECT * FROM item WHERE kind = %[2]d %% 37 ORDER BY id",
		"SELECT name FROM item WHERE name > 'name %[2]d' ORDER BY name LIMIT 50",
		"SELECT id FROM item WHERE tags @> ARRAY[%[2]d %% 20] ORDER BY id",
		"SELECT kind, count(*), max(pad) FROM item WHERE id %% 3 = 0 GROUP BY 1 ORDER BY 1",
		"SELECT body, name, (SELECT min(id) FROM item i WHERE i.kind = note.item) FROM note JOIN item ON id = item ORDER BY 1, 2",
		"SELECT id FROM part ORDER BY v <-> '[0,0]' LIMIT 3",
		"SELECT r = 'item'::regclass FROM names",
	}
	for i, p := range parts {
		parts[i] = "(SELECT md5(string_agg(q::text, ',')) FROM (" + p + ") q)"
	}
	return fmt.Sprintf("SELECT "+strings.Join(parts, ", "), rng.IntN(1700), rng.IntN(200))
}

// splitItems splits the table item, which has the given OID, between two rows. It moves the lease of the second half.
func splitItems(t *testing.T, c *cluster.Cluster, oid string, rng *rand.Rand) {
	id, err := strconv.ParseUint(oid, 10, 32)
	require.NoError(t, err)
	_, source := c.Node(1).Catalog()
	table, known := source.Snapshot().ByID(catalog.ID(id)).(*catalog.Table)
	if !known {
		return
	}
	key, err := rowenc.AppendKey(table.IndexSpan(&table.Primary).Start, types.Int4, types.NewInt(rng.Int64N(1600)), false, false)
	require.NoError(t, err)
	_ = Admin(c, 1, func(a *admin.Client) error { // each step may meet another change of the range
		_, _ = a.Split(t.Context(), 0, key)
		ranges, err := a.Ranges(t.Context())
		if i := slices.IndexFunc(ranges, func(r admin.ListedRange) bool { return bytes.Equal(r.Start, key) }); i >= 0 {
			_, err = a.TransferLease(t.Context(), uint64(ranges[i].Range), 1+rng.Uint32N(3))
		}
		return err
	})
}

// modelDatabase is a database at one moment, with the statements that give its content.
type modelDatabase struct {
	name, at string
	taken    time.Time
	history  []string
}

// TestBranches builds random trees of branches. It compares each with a twin, which has run the same statements from the beginning.
func TestBranches(t *testing.T) { soak.Rounds(t, 1, testBranches) }

func testBranches(t *testing.T, seed uint64) {
	steps := soak.Size(80)
	soak.Count(t, steps, "steps")
	backups := t.TempDir()
	Simulate(t, func(t *testing.T) {
		rng, c := rand.New(rand.NewPCG(seed, 0)), startForBranches(t, seed)
		run := func(database string, statements ...string) [][]string {
			return inDatabase(t, c, 1+rng.IntN(3), database, statements...)
		}
		var live []*modelDatabase
		var past []modelDatabase
		created := 0
		create := func(format string, history []string) {
			created++
			d := &modelDatabase{name: fmt.Sprint("d", created), history: slices.Clone(history)}
			t.Logf(format, d.name)
			run("defaultdb", fmt.Sprintf(format, d.name), "CREATE DATABASE twin_"+d.name)
			run("twin_"+d.name, history...)
			live = append(live, d)
		}
		compare := func(d *modelDatabase) {
			query := []string{"SET enable_seqscan = " + strconv.FormatBool(rng.IntN(2) == 0), randomQuery(rng)}
			require.Equal(t, run("twin_"+d.name, query...), run(d.name, query...), "%s: %s", d.name, query)
		}
		remember := func(d *modelDatabase) {
			time.Sleep(time.Second)
			past = append(past, modelDatabase{d.name, run(d.name, "SELECT now()")[0][0], time.Now(), slices.Clone(d.history)})
			time.Sleep(time.Second)
		}
		create("CREATE DATABASE %s", branchSchema)
		run("d1", branchSchema...)
		var lastBackup time.Time
		backUp := func() {
			latest := ""
			if time.Since(lastBackup) < branchGCTTL-5*time.Second {
				latest = "LATEST IN "
			}
			lastBackup = time.Now()
			run("defaultdb", "BACKUP INTO "+latest+"'"+backups+"'")
		}
		backUp()
		for range steps {
			past = slices.DeleteFunc(past, func(p modelDatabase) bool { return time.Since(p.taken) > branchGCTTL-5*time.Second })
			i := len(live) - 1 - min(rng.IntN(len(live)), rng.IntN(len(live)))
			switch d, n := live[i], rng.IntN(100); {
			case len(live) > 4 || len(live) > 1 && n < 5:
				i = rng.IntN(len(live) - 1)
				remember(live[i])
				t.Log("drop", live[i].name)
				run("defaultdb", "DROP DATABASE "+live[i].name+" WITH (FORCE)", "DROP DATABASE twin_"+live[i].name+" WITH (FORCE)")
				live = slices.Delete(live, i, i+1)
			case n < 17:
				create("CREATE DATABASE %s TEMPLATE "+d.name, d.history)
			case n < 22:
				remember(d)
			case n < 28 && len(past) > 0:
				p := past[rng.IntN(len(past))]
				create("CREATE DATABASE %s TEMPLATE "+p.name+" AS OF SYSTEM TIME '"+p.at+"'", p.history)
			case n < 33:
				if time.Since(lastBackup) > branchGCTTL/2 {
					backUp()
				}
				remember(d)
				p := past[len(past)-1]
				backUp()
				create("RESTORE DATABASE "+p.name+" AS %s FROM '"+backups+"' AS OF SYSTEM TIME '"+p.at+"'", p.history)
			case n < 38:
				t.Log("collect garbage")
				collectGarbage(t, c)
				backUp()
			case n < 42:
				node := 1 + rng.IntN(3)
				t.Log("restart", node)
				c.Kill(node)
				require.NoError(t, c.Restart(t.Context(), node))
				time.Sleep(15 * time.Second)
			case n < 50:
				t.Log("split", d.name)
				splitItems(t, c, run(d.name, "SELECT 'item'::regclass::oid")[0][0], rng)
			default:
				change := randomChange(rng)
				t.Log(d.name, change)
				run(d.name, change)
				run("twin_"+d.name, change)
				d.history = append(d.history, change)
			}
			compare(live[rng.IntN(len(live))])
		}
		for _, d := range live {
			compare(d)
		}
		require.NoError(t, Admin(c, 1, func(a *admin.Client) error {
			verdict, err := a.Verify(t.Context())
			require.Empty(t, verdict.Problems)
			return err
		}))
	})
}

// TestBranchIsolation runs transfers on a new branch from all nodes. Readers of inherited rows must see the same total, and a snapshot
// must not change when a node with a slow clock writes.
func TestBranchIsolation(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := startForBranches(t, rand.Uint64())
		inDatabase(t, c, 1, "defaultdb", "CREATE TABLE account (id int PRIMARY KEY, balance int, pad text)",
			"INSERT INTO account SELECT i, 100, repeat('x', 200) FROM generate_series(0, 999) i",
			"CREATE DATABASE transfers TEMPLATE defaultdb", "CREATE DATABASE skew TEMPLATE defaultdb")
		var g errgroup.Group
		for worker := range 6 {
			s := connectTo(t, c, worker%3+1, "transfers")
			g.Go(func() error {
				for range 15 {
					text := fmt.Sprintf("UPDATE account SET balance = balance + CASE id WHEN %d THEN 1 ELSE -1 END WHERE id IN (%[1]d, %d)",
						rand.IntN(500), 500+rand.IntN(500))
					if _, err := s.Exec(t.Context(), text); err != nil {
						return err
					}
					if rows, err := s.Exec(t.Context(), "SELECT sum(balance) FROM account"); err != nil || rows[0][0] != "100000" {
						return fmt.Errorf("total %v: %w", rows, err)
					}
				}
				return nil
			})
		}
		require.NoError(t, g.Wait())

		// Each transaction reads the row that the other one writes. The first commit must move above the second read.
		a, b := connectTo(t, c, 1, "skew"), connectTo(t, c, 2, "skew")
		exec(t, a, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT balance FROM account WHERE id = 1")
		exec(t, b, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT balance FROM account WHERE id = 900")
		exec(t, b, "UPDATE account SET balance = 0 WHERE id = 1; COMMIT")
		_, err := a.Exec(t.Context(), "UPDATE account SET balance = 0 WHERE id = 900; COMMIT")
		require.ErrorContains(t, err, "40001")

		// This writer must commit before the change of its read, unless the reader has seen its row.
		exec(t, a, "ROLLBACK; BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT balance FROM account WHERE id = 2")
		exec(t, b, "UPDATE account SET balance = 0 WHERE id = 2")
		const read = "SELECT balance FROM account WHERE id = 500"
		before := exec(t, b, "BEGIN ISOLATION LEVEL SERIALIZABLE; "+read)
		_, err = a.Exec(t.Context(), "UPDATE account SET balance = 0 WHERE id = 500; COMMIT")
		require.ErrorContains(t, err, "40001")
		require.Equal(t, before, exec(t, b, read))
	})
}

// TestBranchSharesStorage checks that a branch stores only what it writes, that its origin keeps only the versions that it needs,
// and that these go with the last branch.
func TestBranchSharesStorage(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		const size = 2_000_000
		c := startForBranches(t, 1)
		empty := collectGarbage(t, c)
		copies := func() float64 { return float64(collectGarbage(t, c)-empty) / size }
		inDatabase(t, c, 1, "defaultdb", "CREATE DATABASE origin")
		inDatabase(t, c, 1, "origin", "CREATE TABLE t (id int PRIMARY KEY, v text)", "INSERT INTO t SELECT i, repeat('a', 2000) FROM generate_series(1, 1000) i")
		inDatabase(t, c, 2, "defaultdb", "CREATE DATABASE one TEMPLATE origin", "CREATE DATABASE two TEMPLATE one")
		const check = "SELECT count(*) FROM t WHERE v LIKE 'a%'"
		require.Equal(t, "999", inDatabase(t, c, 3, "one", "UPDATE t SET v = '' WHERE id = 5", check)[0][0])
		require.InDelta(t, 1, copies(), 0.3)
		require.Equal(t, [][]string{{"one", "1", "t"}, {"two", "2", "f"}},
			inDatabase(t, c, 1, "defaultdb", "SELECT database, depth, copied_bytes BETWEEN 2000 AND 100000 FROM spanlite_branches ORDER BY 1"))
		for _, letter := range "bcd" {
			inDatabase(t, c, 1, "origin", fmt.Sprintf("UPDATE t SET v = repeat('%c', 2000)", letter))
		}
		require.InDelta(t, 2, copies(), 0.3)
		inDatabase(t, c, 1, "defaultdb", "DROP DATABASE origin WITH (FORCE)", "DROP DATABASE one WITH (FORCE)")
		copies()
		require.Equal(t, "1000", inDatabase(t, c, 2, "two", check)[0][0])
		inDatabase(t, c, 1, "defaultdb", "DROP DATABASE two WITH (FORCE)")
		require.InDelta(t, 0, copies(), 0.3)
		_, err := connect(t, c, 1).Exec(t.Context(), "CREATE DATABASE late TEMPLATE two AS OF SYSTEM TIME '-4min'")
		require.ErrorContains(t, err, "is before the oldest that is kept")
	})
}

// TestBranchReleasesTables checks that the rows of a template go when the last branch no longer has their table.
func TestBranchReleasesTables(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		const size = 1_000_000
		c := startForBranches(t, 1)
		empty := collectGarbage(t, c)
		tables := func() float64 { return float64(collectGarbage(t, c)-empty) / size }
		inDatabase(t, c, 1, "defaultdb", "CREATE DATABASE origin")
		for _, name := range []string{"dropped", "truncated", "kept"} {
			inDatabase(t, c, 1, "origin", "CREATE TABLE "+name+" AS SELECT repeat('a', 2000) FROM generate_series(1, 500)")
		}
		inDatabase(t, c, 2, "defaultdb", "CREATE DATABASE one TEMPLATE origin", "CREATE DATABASE two TEMPLATE one", "DROP DATABASE origin WITH (FORCE)")
		inDatabase(t, c, 3, "one", "DROP TABLE dropped", "TRUNCATE truncated")
		require.InDelta(t, 3, tables(), 0.4)
		require.Equal(t, "500", inDatabase(t, c, 1, "two", "SELECT count(*) FROM dropped")[0][0])
		inDatabase(t, c, 1, "two", "DROP TABLE dropped", "TRUNCATE truncated", "BEGIN; DROP TABLE kept; ROLLBACK")
		tables()
		require.InDelta(t, 1, tables(), 0.4)
		require.Equal(t, "500", inDatabase(t, c, 1, "two", "SELECT count(*) FROM kept")[0][0])
	})
}

// TestBranchWritesItsOwnRows changes rows that another node has selected from the template's keys.
func TestBranchWritesItsOwnRows(t *testing.T) {
	Simulate(t, func(t *testing.T) {
		c := startForBranches(t, 1)
		inDatabase(t, c, 1, "defaultdb", "CREATE TABLE t (id int PRIMARY KEY, a int, b int, c text); CREATE INDEX ON t (b)",
			"INSERT INTO t SELECT i, i, i % 3, md5(i::text) FROM generate_series(1, 4000) i", "ANALYZE t")
		const state = "SELECT count(*), sum(a), (SELECT count(*) FROM t WHERE b >= 0) FROM t"
		original := inDatabase(t, c, 1, "defaultdb", state)
		for i, change := range []string{
			"DELETE FROM t WHERE a = 3346",
			"UPDATE t SET a = 0, b = 7 WHERE a = 3000",
			"UPDATE t SET a = 0 WHERE b = 1 AND a % 1000 = 0",
			"DELETE FROM t WHERE ctid IN (SELECT ctid FROM t ORDER BY c LIMIT 3)",
			"DELETE FROM t WHERE id IN (SELECT id FROM t ORDER BY c LIMIT 3 FOR UPDATE)",
			"MERGE INTO t USING (VALUES (3500)) v (a) ON t.a = v.a WHEN MATCHED THEN DELETE",
		} {
			want := inDatabase(t, c, 1, "defaultdb", "BEGIN", change, state)
			for _, node := range c.Running() {
				name := fmt.Sprintf("b%d_%d", i, node)
				inDatabase(t, c, node, "defaultdb", "CREATE DATABASE "+name+" TEMPLATE defaultdb")
				require.Equal(t, want, inDatabase(t, c, node, name, change, state), "%s on node %d", change, node)
				require.Equal(t, original, inDatabase(t, c, node, "defaultdb", state), "%s on node %d", change, node)
			}
		}
	})
}

// TestBranchEdges checks the rights for a copy of the past, undecided transactions and temporary tables of the template, and the backup
// of a branch that has dropped a table.
func TestBranchEdges(t *testing.T) {
	backups := t.TempDir()
	Simulate(t, func(t *testing.T) {
		c := startForBranches(t, 1)
		s := connect(t, c, 1)
		exec(t, s, "CREATE ROLE reader CREATEDB IN ROLE pg_read_past")
		exec(t, s, "CREATE DATABASE origin OWNER reader")
		_, err := s.Exec(t.Context(), "SET ROLE reader; CREATE DATABASE past TEMPLATE origin AS OF SYSTEM TIME '-1 ms'")
		require.ErrorContains(t, err, "42501")
		exec(t, s, "RESET ROLE; ALTER SYSTEM SET max_prepared_transactions = 1")

		// The transaction cannot move above the copy, because its read has changed.
		inDatabase(t, c, 1, "origin", "CREATE TABLE wide (v text)", "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT i, 0 FROM generate_series(1, 5000) i",
			"BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT v FROM t WHERE id = 1; UPDATE t SET v = 1 WHERE id = 2; PREPARE TRANSACTION 'p'",
			"UPDATE t SET v = 1 WHERE id = 1")
		exec(t, s, "SET statement_timeout = '5s'")
		_, err = s.Exec(t.Context(), "CREATE DATABASE copy TEMPLATE origin")
		require.ErrorContains(t, err, "57014")
		inDatabase(t, c, 1, "origin", "COMMIT PREPARED 'p'")
		exec(t, s, "CREATE DATABASE copy TEMPLATE origin")

		// The same holds for an open transaction that has already written intents.
		open := connectTo(t, c, 2, "origin")
		defer open.Close(t.Context())
		exec(t, open, `BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT v FROM t WHERE id = 1; UPDATE t SET v = 7 WHERE id = 3;
			INSERT INTO wide SELECT repeat('x', 100000) FROM generate_series(1, 200); SELECT count(*) FROM wide`)
		inDatabase(t, c, 1, "origin", "UPDATE t SET v = 2 WHERE id = 1")
		exec(t, s, "CREATE DATABASE later TEMPLATE origin")
		_, _ = open.Exec(t.Context(), "COMMIT")
		require.Equal(t, "0", inDatabase(t, c, 1, "later", "SELECT count(*) FROM wide")[0][0])
		exec(t, s, "DROP DATABASE later WITH (FORCE)")

		exec(t, open, "CREATE TEMP TABLE scratch (a int); CREATE TABLE holder (x scratch)")
		_, err = s.Exec(t.Context(), "CREATE DATABASE broken TEMPLATE origin")
		require.ErrorContains(t, err, "55006")

		inDatabase(t, c, 1, "copy", "DROP TABLE t")
		exec(t, s, "DROP DATABASE origin WITH (FORCE)")
		time.Sleep(time.Minute) // until the rows are deleted
		rows, err := strconv.Atoi(exec(t, s, "BACKUP INTO '"+backups+"'")[0][2])
		require.NoError(t, err)
		require.Less(t, rows, 5000)
	})
}
