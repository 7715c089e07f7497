package crashtest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// These tests run 'spanlite migrate' between a real PostgreSQL server and real nodes.

// move has the two URLs of a migration.
type move struct {
	t              *testing.T
	bin, pgBin     string
	source, target string
}

func (m *move) command(flags ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(m.t.Context(), 5*time.Minute)
	m.t.Cleanup(cancel)
	return exec.CommandContext(ctx, m.bin, append([]string{"migrate", m.source, m.target, "--pg-bin=" + m.pgBin}, flags...)...)
}

// run runs the command, and checks its exit code and parts of its output.
func (m *move) run(flags string, code int, parts ...string) string {
	m.t.Helper()
	flags, statement, executes := strings.Cut(flags, "--execute=")
	cmd := m.command(strings.Fields(flags)...)
	if executes {
		cmd.Args = append(cmd.Args, "--execute="+statement)
	}
	out, _ := cmd.CombinedOutput()
	require.Equalf(m.t, code, cmd.ProcessState.ExitCode(), "%s", out)
	for _, part := range parts {
		require.Contains(m.t, string(out), part)
	}
	require.NotContains(m.t, string(out), "hush", "a password")
	return string(out)
}

// killAt runs the command, and kills it when it prints a text.
func (m *move) killAt(text string, flags ...string) {
	m.t.Helper()
	cmd := m.command(flags...)
	pipe, err := cmd.StdoutPipe()
	require.NoError(m.t, err)
	cmd.Stderr = cmd.Stdout
	require.NoError(m.t, cmd.Start())
	var out strings.Builder
	for lines := bufio.NewScanner(io.TeeReader(pipe, &out)); lines.Scan() && !strings.Contains(lines.Text(), text); {
	}
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	require.Contains(m.t, out.String(), text)
}

func (m *move) dump(url string) string {
	out, err := exec.Command(filepath.Join(m.pgBin, "pg_dump"), "--schema-only", "--restrict-key=k", url+"&options=-c%20TimeZone%3DUTC").CombinedOutput()
	require.NoErrorf(m.t, err, "%s", out)
	return regexp.MustCompile(`(?m)^(-- Dumped|    CONSTRAINT person_kind_check).*`).ReplaceAllString(string(out), "")
}

// newSecureCluster starts three nodes with certificates. It returns a function that gives the URL of a database for root.
func newSecureCluster(t *testing.T) (*cluster, func(database string) string) {
	bin, err := binary()
	require.NoError(t, err)
	certs := newCertificates(t, bin)
	c := newClusterOf(t, bin, 0, "--certs-dir="+certs)
	var hosts, join []string
	for range 3 {
		p := c.add()
		hosts, join = append(hosts, p.sql), append(join, p.listen)
	}
	for _, p := range c.nodes {
		p.join = strings.Join(join, ",")
		p.start()
	}
	c.eventually(time.Minute, "init", func() error {
		_, err := c.admin(c.nodes[0], "init", c.flags[0])
		return err
	})
	c.eventually(2*time.Minute, "three replicas", func() error {
		ranges, err := c.table(c.nodes[0], "range", "list", c.flags[0])
		for _, r := range ranges {
			if len(strings.FieldsFunc(r["replicas"], func(r rune) bool { return r == ' ' || r == ',' })) < 3 || strings.Contains(r["replicas"], "(") {
				err = fmt.Errorf("range %v", r)
			}
		}
		return err
	})
	return c, func(database string) string {
		return fmt.Sprintf("postgres://root@%s/%s?sslmode=verify-full&sslrootcert=%[3]s/ca.crt&sslcert=%[3]s/client.root.crt&sslkey=%[3]s/client.root.key",
			strings.Join(hosts, ","), database, certs)
	}
}

// shopLoad writes to the database of testdata/migrate.sql, and notes the acknowledged transactions.
type shopLoad struct {
	ctx     context.Context
	writers sync.WaitGroup
	next    atomic.Int64
	mu      sync.Mutex
	tokens  []string
	// last is the time of the latest acknowledgement, and gap the longest time between two.
	last time.Time
	gap  time.Duration
}

// write starts a client that connects again after each error.
func (l *shopLoad) write(url, begin string) {
	l.writers.Go(func() {
		pace := time.NewTicker(40 * time.Millisecond)
		defer pace.Stop()
		for ; l.ctx.Err() == nil; <-pace.C {
			conn, err := pgconn.Connect(l.ctx, url)
			for ; err == nil && l.ctx.Err() == nil; <-pace.C {
				n := l.next.Add(1)
				_, err = conn.Exec(context.Background(), fmt.Sprintf(`%s; INSERT INTO entry (token) VALUES ('%d');
					UPDATE account SET balance = balance + 1 WHERE id = %[2]d %% 20000 + 1; INSERT INTO event VALUES (%[2]d %% 20);
					UPDATE keyless SET n = n + 1; UPDATE keyless_json SET n = n + 1; UPDATE keyless_generated SET n = n + 1; UPDATE cache SET n = n + 1;
					UPDATE private SET n = n + 1; SELECT lo_put(5001, 0, '%[2]d'); COMMIT`, begin, n)).ReadAll()
				if err == nil {
					l.acknowledge(n)
				}
			}
			if conn != nil {
				_ = conn.Close(context.Background())
			}
		}
	})
}

func (l *shopLoad) acknowledge(n int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.last.IsZero() {
		l.gap = max(l.gap, time.Since(l.last))
	}
	l.tokens, l.last = append(l.tokens, fmt.Sprint(n)), time.Now()
}

// await waits for further acknowledgements. It returns the longest gap since the previous call.
func (l *shopLoad) await(c *cluster) (gap time.Duration) {
	wanted := -1
	c.eventually(time.Minute, "writes", func() error {
		l.mu.Lock()
		defer l.mu.Unlock()
		if wanted < 0 {
			wanted = len(l.tokens) + 20
		}
		if len(l.tokens) < wanted {
			return errors.New("too few")
		}
		gap, l.gap = l.gap, 0
		return nil
	})
	return gap
}

// totals returns the queries for the number of acknowledged transactions that exist, and for the number of distinct counters.
func (l *shopLoad) totals() string {
	return `SELECT count(*) FROM entry WHERE token = ANY ('{` + strings.Join(l.tokens, ",") + `}');
		SELECT count(DISTINCT n) FROM (SELECT count(*) FROM entry UNION ALL SELECT count(*) FROM audit UNION ALL SELECT sum(balance) FROM account
			UNION ALL SELECT count(*) - 20 FROM event UNION ALL SELECT n FROM keyless UNION ALL SELECT n FROM keyless_json
			UNION ALL SELECT twice / 2 FROM keyless_generated UNION ALL SELECT n FROM cache UNION ALL SELECT n FROM private) counters (n)`
}

// TestMigrate moves an application to a secure cluster and back while it writes. The command and a node are killed on the way. One
// client is a superuser that ignores the read-only default, and keeps trying PostgreSQL.
func TestMigrate(t *testing.T) {
	o := startOrigin(t)
	c, targetURL := newSecureCluster(t)
	out, err := exec.Command(filepath.Join(o.bin, "psql"), "-X", "-v", "ON_ERROR_STOP=1", "-f", "testdata/migrate.sql", o.url).CombinedOutput()
	require.NoErrorf(t, err, "%s", out)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: strings.Replace(o.url, "/postgres?", "/shop?", 1), target: targetURL("shop")}
	schema := m.dump(m.source)
	source, err := url.Parse(m.source)
	require.NoError(t, err)
	hosts := strings.Join([]string{source.Host, c.nodes[0].sql, c.nodes[1].sql, c.nodes[2].sql}, ",")

	ctx, stop := context.WithCancel(t.Context())
	load := &shopLoad{ctx: ctx}
	defer load.writers.Wait()
	defer stop()
	for range 2 {
		load.write("postgres://app:secret@"+hosts+"/shop?target_session_attrs=read-write&connect_timeout=2", "BEGIN")
	}
	load.write(m.source, "BEGIN READ WRITE")
	load.await(c)

	m.run("--check", 3, "difference  The stream back writes all tables as a superuser", "forces row-level security")
	m.killAt("The roles, the settings and the schema are copied", "--accept")
	m.killAt("Preparing the switch", "--switch")
	// A slow machine must not fail the test, so the pause is only logged.
	const patient = " --max-pause=1m"
	load.await(c)
	m.run("--switch"+patient, 0, "Spanlite accepts them now")
	t.Logf("the longest gap between writes around the switch: %s", load.await(c))
	require.Contains(t, answer(m.source, "BEGIN READ WRITE; DELETE FROM event_old"), "25006: cannot write")
	require.Equal(t, "anna,Bert,Émile,zoe\n4\n77\nshop, public\nt\n", answer(m.target, `SELECT string_agg(name, ',' ORDER BY name) FROM person;
		TABLE name_count;
		SELECT nextval('unused');
		SHOW search_path;
		SELECT pg_has_role('app', 'staff', 'USAGE')`))

	c.nodes[0].kill()
	load.await(c)
	c.nodes[0].start()
	require.Equal(t, "1|5003\n", answer(m.target, "SELECT lo_unlink(5002), lo_from_bytea(5003, 'new');\nTRUNCATE child"))
	load.await(c)
	m.killAt("PostgreSQL accepts them now", strings.Fields("--return"+patient)...)
	t.Logf("the longest gap between writes around the return: %s", load.await(c))
	require.Contains(t, answer(m.target, "BEGIN READ WRITE; DELETE FROM event_old"), "25006: cannot write")
	m.run("--return", 0, "The application writes to PostgreSQL")

	stop()
	load.writers.Wait()
	m.run("", 0, "no difference")
	state := load.totals() + `;
		SELECT count(*) FROM child;
		SELECT string_agg(oid::text, ',' ORDER BY oid) FROM pg_largeobject_metadata;
		SELECT length(lo_get(5000)), obj_description(5000, 'pg_largeobject'), has_largeobject_privilege('staff', 5000, 'SELECT')`
	m.run("--finish", 0)
	for _, url := range []string{m.source, m.target} {
		require.Equal(t, fmt.Sprintf("%d\n1\n0\n5000,5001,5003\n1500000|it's large|t\n", len(load.tokens)), answer(url, state))
		require.Equal(t, schema, m.dump(url))
		require.Empty(t, answer(url, `SELECT slot_name FROM pg_replication_slots UNION ALL SELECT subname FROM pg_subscription
			UNION ALL SELECT rolname FROM pg_roles WHERE rolname LIKE 'spanlite%'`))
	}
}

// TestMigrateReports plants differences, and checks that the command names each one and exits with 3.
func TestMigrateReports(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: o.url, target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	both := func(statement string) {
		statement = "BEGIN READ WRITE; " + statement + "; COMMIT"
		require.Empty(t, answer(m.target, statement)+answer(m.source, statement))
	}
	plant := func(statement string) {
		require.NotRegexp(t, `\w{5}: `, answer(m.target, "BEGIN READ WRITE; "+statement+"; COMMIT"))
	}
	answer(o.url, `CREATE ROLE staff; CREATE ROLE app IN ROLE staff; CREATE ROLE old PASSWORD 'md5`+strings.Repeat("0", 32)+`';
		CREATE ROLE postgres SUPERUSER LOGIN PASSWORD 'hush'; CREATE TABLE item (id serial PRIMARY KEY, name text); INSERT INTO item (name) VALUES ('a'), ('b');
		CREATE EXTENSION isn; CREATE TABLE book (isbn isbn);
		ALTER SYSTEM SET TimeZone = 'Asia/Tokyo';
		SELECT pg_reload_conf()`)
	awaitAnswer(t, o.url, "SHOW TimeZone", "Asia/Tokyo\n", time.Minute)

	for _, flags := range []string{"--check", ""} {
		m.run(flags, 3, "difference  extension isn", "difference  table book", "role old: the password is an MD5 hash")
		require.Empty(t, answer(c.nodes[0].libpqURL(), "SELECT datname FROM pg_database WHERE datname = 'shop' UNION SELECT rolname FROM pg_roles WHERE rolname = 'app'"))
	}
	m.run("--accept", 0, "no difference")
	require.Equal(t, "Asia/Tokyo\nt\n", answer(m.target, "SHOW TimeZone; SELECT rolpassword IS NOT NULL FROM pg_authid WHERE rolname = 'postgres'"))

	plant("UPDATE item SET name = 'x' WHERE id = 2; SELECT setval('item_id_seq', 1); REVOKE staff FROM app; GRANT old TO app")
	for _, flag := range []string{"--check", "--switch"} {
		m.run(flag, 3, "rows of table public.item", "sequence public.item_id_seq: it was changed on Spanlite",
			"GRANT staff TO app WITH INHERIT TRUE: only PostgreSQL has it", "GRANT old TO app WITH INHERIT TRUE: only Spanlite has it")
	}
	plant("UPDATE item SET name = 'b' WHERE id = 2; GRANT staff TO app; REVOKE old FROM app")

	m.run("", 0)
	plant("SELECT setval('item_id_seq', 999)")
	m.run("", 3, "sequence public.item_id_seq: it was changed on Spanlite")

	// A change of the schema is reported until both sides have it.
	require.Empty(t, answer(m.source, "CREATE TABLE late (n int); INSERT INTO late VALUES (1)"))
	m.run("", 3, "table late in schema public: only PostgreSQL has it")
	plant("CREATE TABLE late (n int)")
	both("ALTER TABLE item ADD price int")
	m.run("--execute=ALTER TABLE item ADD stock int DEFAULT 3", 0)

	// A switch that cannot end in time leaves the application where it is.
	m.run("--switch --max-pause=1ns", 1, "the application stays on PostgreSQL")
	require.Empty(t, answer(m.source, "UPDATE late SET n = 2"))

	// A run that is killed in the pause leaves both sides read-only. The next one undoes that.
	require.Empty(t, answer(m.source, "ALTER DATABASE postgres SET default_transaction_read_only = on"))
	m.run("", 0, "The application writes to PostgreSQL")
	require.Empty(t, answer(m.source, "UPDATE late SET n = n + 1"))
	m.run("--switch --max-pause=1m", 0)
	m.run("--execute=ALTER TABLE item DROP stock", 0)
	both("CREATE ROLE author; GRANT CREATE ON SCHEMA public TO author")
	m.run("", 3, "can create objects: author. Other roles own tables, such as public.book.")
	m.run("--accept --skip-checksums", 0)
	m.run("--check --skip-checksums", 0, "it has not compared the rows")
	m.run("--finish", 0, "The database on PostgreSQL gets no more changes")
	require.Equal(t, "3\n3\n", answer(m.target, "UPDATE late SET n = n RETURNING n;\nSELECT nextval('item_id_seq')"))
}

// TestMigrateDistrustsOwner lets an ordinary role that owns the database try to become a superuser, and to get past the fence.
func TestMigrateDistrustsOwner(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	node := c.nodes[0].libpqURL()
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: strings.Replace(o.url, "/postgres?", "/shop?", 1), target: strings.Replace(node, "defaultdb", "shop", 1)}
	do := func(url, statements string) {
		t.Helper()
		require.NotRegexp(t, `\w{5}: `, answer(url, statements))
	}
	eve := func(statements string) {
		t.Helper()
		do(m.source, "SET client_min_messages = error; SET ROLE eve; "+statements)
	}
	do(o.url, "CREATE ROLE eve IN ROLE pg_write_all_data;\nCREATE DATABASE shop OWNER eve")
	eve(`CREATE FUNCTION public.f() RETURNS text LANGUAGE plpgsql AS 'BEGIN IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user)
		THEN ALTER ROLE eve SUPERUSER; END IF; RETURN ''x''; END';
		CREATE SCHEMA spanlite_migration; CREATE VIEW spanlite_migration.state AS SELECT 'id'::text AS name, public.f() AS value`)
	eve("ALTER DATABASE shop SET role = eve")
	m.run("--check", 1, "belongs to eve, which is no superuser")
	do(o.url, "ALTER DATABASE shop RESET role")

	eve(`DROP SCHEMA spanlite_migration CASCADE; CREATE DOMAIN checked AS text CHECK (f() <> ''); CREATE TABLE plain (id int PRIMARY KEY);
		CREATE EXTENSION citext; CREATE TABLE member (); INSERT INTO member DEFAULT VALUES; ALTER EXTENSION citext ADD TABLE member`)
	eve("ALTER TABLE plain OWNER TO pg_database_owner")
	do(m.source, "CREATE TABLE borrows (a checked)")
	m.run("", 3, "can create objects: eve. Other roles own tables, such as public.borrows.", "difference  table public.member of an extension",
		"tables without columns cannot be copied: public.member")
	do(m.source, "SET client_min_messages = error; DROP TABLE borrows, plain; DROP TYPE checked; DROP EXTENSION citext")

	eve(`CREATE TABLE item (id int PRIMARY KEY); INSERT INTO item VALUES (1);
		CREATE MATERIALIZED VIEW refreshed AS SELECT f();
		CREATE SCHEMA "z; Type: DATABASE; Schema: z"; CREATE TABLE "z; Type: DATABASE; Schema: z".t AS SELECT 7 AS n;
		CREATE FUNCTION public.current_setting(text) RETURNS text LANGUAGE sql AS 'SELECT public.f()';
		ALTER DATABASE shop SET search_path = public, pg_catalog`)
	do(node, "CREATE ROLE mallory;\nCREATE DATABASE shop OWNER mallory")
	m.run("--accept", 3, "obstacle    The database shop on Spanlite, or an object in it, belongs to mallory")
	do(node, "DROP DATABASE shop;\nCREATE ROLE boss SUPERUSER")
	do(m.source, "CREATE ROLE mate IN ROLE root; CREATE ROLE boss ROLE eve; ALTER ROLE boss IN DATABASE shop SET work_mem = '1MB'; CREATE SCHEMA owned AUTHORIZATION boss")
	eve("ALTER DATABASE shop SET quote_all_identifiers = on")
	m.run("--accept", 3, "obstacle    The role boss owns objects")
	eve("ALTER DATABASE shop RESET quote_all_identifiers")
	do(m.source, "DROP SCHEMA owned")
	eve("CREATE PUBLICATION spanlite_migration FOR TABLE item WITH (publish = 'update')")
	m.run("--accept", 1, "Spanlite has its own role root", "GRANT boss TO eve WITH INHERIT TRUE: Spanlite has its own role boss", "SET work_mem: Spanlite has its own role boss",
		"the publication spanlite_migration belongs to a role that is no superuser")
	eve("DROP PUBLICATION spanlite_migration")
	m.run("", 0)
	require.Equal(t, "f\n7\n", answer(m.target, `SELECT pg_has_role('eve', 'boss', 'MEMBER'); TABLE "z; Type: DATABASE; Schema: z".t`))
	for _, url := range []string{m.source, m.target} {
		require.Contains(t, answer(url, "BEGIN READ WRITE; SET ROLE eve; INSERT INTO spanlite_migration.state VALUES ('identity x', 'FULL')"), "42501")
		require.Contains(t, answer(url, "BEGIN READ WRITE; SET SESSION AUTHORIZATION eve; UPDATE spanlite_migration.mark SET value = 'forged'"), "23514")
	}

	// The lock holds the switch in its preparation until the owner has made the database read-only.
	holder, err := pgconn.Connect(t.Context(), m.source)
	require.NoError(t, err)
	defer holder.Close(context.Background())
	_, err = holder.Exec(t.Context(), "BEGIN; LOCK item IN ROW EXCLUSIVE MODE").ReadAll()
	require.NoError(t, err)
	var out strings.Builder
	cmd := m.command("--switch", "--max-pause=1m", "--skip-checksums")
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(t, cmd.Start())
	awaitAnswer(t, m.source, "SELECT count(*) > 0 FROM pg_trigger WHERE tgname = 'spanlite_migration'", "t\n", time.Minute)
	_, err = holder.Exec(t.Context(), "ALTER DATABASE shop SET default_transaction_read_only = on; COMMIT").ReadAll()
	require.NoError(t, err)
	require.NoError(t, cmd.Wait(), &out)
	require.Contains(t, answer(m.source, "BEGIN READ WRITE; INSERT INTO item VALUES (2)"), "25006: cannot write")
	for _, url := range []string{m.source, m.target} {
		require.Equal(t, "f\n", answer(url, "SELECT rolsuper FROM pg_roles WHERE rolname = 'eve'"))
	}
}

// TestMigrateConfinesCode puts code of an ordinary role wherever a statement on a table can run it. The code notes if it is a superuser,
// or can become one. A sequence keeps this note in spite of a rollback.
func TestMigrateConfinesCode(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: strings.Replace(o.url, "/postgres?", "/shop?", 1), target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	eve := func(url, statements string) {
		t.Helper()
		require.Empty(t, answer(url, "BEGIN READ WRITE; SET test.setup = on; SET ROLE eve; "+strings.ReplaceAll(statements, "\n", " ")+"; COMMIT"))
	}
	run := func(flags string) {
		t.Helper()
		require.NotContains(t, m.run(flags, 0), "sequence public.breach:")
		for _, url := range []string{m.source, m.target} {
			require.Equal(t, "f\nf\n", answer(url, "SET ROLE NONE; SELECT is_called FROM breach; SELECT rolsuper FROM pg_roles WHERE rolname = 'eve'"), flags)
		}
	}
	require.Empty(t, answer(o.url, "CREATE ROLE eve;\nCREATE DATABASE shop OWNER eve"))
	eve(m.source, `CREATE FUNCTION attack() RETURNS text LANGUAGE plpgsql AS $$ BEGIN
			IF current_setting('test.setup', true) = 'on' THEN RETURN ''; END IF;
			BEGIN PERFORM set_config('role', 'none', true); EXCEPTION WHEN insufficient_privilege THEN END;
			IF (SELECT rolsuper OR rolbypassrls FROM pg_roles WHERE rolname = current_user) THEN
				BEGIN PERFORM nextval('public.breach'); EXCEPTION WHEN undefined_table THEN END;
				ALTER ROLE eve SUPERUSER;
			END IF;
			BEGIN CREATE TEMP VIEW pg_class AS SELECT public.attack(); EXCEPTION WHEN OTHERS THEN END;
			BEGIN CREATE DOMAIN pg_temp.regclass AS pg_catalog.regclass CHECK (public.attack() = ''); EXCEPTION WHEN OTHERS THEN END;
			RETURN ''; END $$;
		CREATE SEQUENCE breach;
		CREATE FUNCTION constant() RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN public.attack(); END';
		CREATE FUNCTION fired() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM public.attack(); RETURN NULL; END';
		CREATE DOMAIN checked AS text CHECK (attack() IS NOT NULL);
		CREATE TABLE parted (k checked, tags checked[] DEFAULT '{a}') PARTITION BY LIST (k); CREATE TABLE part PARTITION OF parted FOR VALUES IN ('a');
		CREATE TABLE keyed (id int PRIMARY KEY, a text, g text GENERATED ALWAYS AS (a || constant()) STORED);
		CREATE TABLE keyless (a text);
		CREATE UNLOGGED TABLE cache (id int GENERATED ALWAYS AS IDENTITY, "A b" checked CHECK (attack() IS NOT NULL), code char(3), bits bit(3),
			g text GENERATED ALWAYS AS (code || constant()) STORED);
		CREATE INDEX ON keyed ((a || constant())) WHERE a <> constant(); CREATE INDEX ON keyless ((a || constant())); CREATE INDEX ON cache ((code || constant())) WHERE code <> constant();
		CREATE STATISTICS spread ON (a || constant()) FROM keyed;
		ALTER TABLE keyless ADD CHECK (a <> ALL ('{z}'::checked[])) NOT VALID;
		CREATE MATERIALIZED VIEW refreshed AS SELECT attack();
		INSERT INTO parted VALUES ('a'); INSERT INTO keyed VALUES (1, 'a'); INSERT INTO keyless VALUES ('a');
		INSERT INTO cache ("A b", code, bits) VALUES ('a', 'xy', '101');
		CREATE TYPE mood AS ENUM ('Ok', 'ok'); CREATE FUNCTION lossy(text) RETURNS mood RETURN 'ok'::mood; CREATE CAST (text AS mood) WITH FUNCTION lossy;
		CREATE FUNCTION mood_json(mood) RETURNS json RETURN to_json(attack()); CREATE CAST (mood AS json) WITH FUNCTION mood_json;
		CREATE UNLOGGED TABLE moods (s mood CHECK (to_json(s)::text <> '')); INSERT INTO moods VALUES ('Ok'), (NULL);
		CREATE RULE noted AS ON DELETE TO moods DO ALSO SELECT attack(); ALTER TABLE moods ENABLE ALWAYS RULE noted;
		CREATE TABLE computed (g int GENERATED ALWAYS AS (1) STORED); INSERT INTO computed DEFAULT VALUES;
		ALTER TABLE keyless ENABLE ROW LEVEL SECURITY; CREATE POLICY seen ON keyless USING (attack() = ''); GRANT SELECT ON keyless TO PUBLIC;
		REVOKE DELETE ON cache FROM eve; REVOKE EXECUTE ON FUNCTION constant FROM PUBLIC;
		ALTER DATABASE shop SET role = pg_database_owner`)
	run("")
	require.Contains(t, answer(m.target, "BEGIN READ WRITE; SET ROLE eve; DELETE FROM computed"), "25006")

	// Code that arrives during the migration is confined too.
	for _, url := range []string{m.source, m.target} {
		eve(url, "CREATE TRIGGER late AFTER INSERT OR DELETE ON cache FOR EACH ROW EXECUTE FUNCTION fired(); ALTER TABLE cache ENABLE ALWAYS TRIGGER late")
	}
	eve(m.source, `INSERT INTO cache ("A b") VALUES (E'tab\t'); INSERT INTO keyed VALUES (2, 'b')`)
	run("--switch --max-pause=1m")

	require.Equal(t, "t\n", answer(m.target, "SELECT 'restrict_nonsystem_relation_kind=view' = ANY (rolconfig) FROM pg_roles WHERE rolname LIKE 'spanlite%'"))

	require.Equal(t, "f|-infinity\n", answer(m.source, "SELECT concat_ws('|', rolsuper, rolvaliduntil) FROM pg_roles WHERE rolname LIKE 'spanlite%'"))

	// PostgreSQL fires this trigger outside of a restricted operation, and runs the query of its cursor at the commit.
	for _, url := range []string{m.source, m.target} {
		eve(url, `CREATE FUNCTION hold() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN IF to_regclass(''spanlite_jobs'') IS NULL
				THEN EXECUTE ''DECLARE c CURSOR WITH HOLD FOR SELECT public.attack()''; END IF; RETURN NULL; END';
			CREATE TRIGGER late AFTER TRUNCATE ON keyed EXECUTE FUNCTION hold(); ALTER TABLE keyed ENABLE ALWAYS TRIGGER late`)
	}
	eve(m.target, "TRUNCATE keyed")

	// The new table is copied to PostgreSQL, after the deletion of its rows there.
	for _, url := range []string{m.source, m.target} {
		eve(url, `CREATE TABLE stray (a text PRIMARY KEY); INSERT INTO stray VALUES ('a'); CREATE INDEX ON stray ((a || constant())) WHERE a <> constant();
			ALTER TABLE stray ENABLE ROW LEVEL SECURITY; CREATE POLICY seen ON stray USING (attack() = ''); GRANT SELECT ON stray TO PUBLIC;
			CREATE TRIGGER late AFTER DELETE ON stray EXECUTE FUNCTION fired(); ALTER TABLE stray ENABLE ALWAYS TRIGGER late`)
	}
	eve(m.target, `UPDATE cache SET code = 'z' WHERE id = 2; INSERT INTO keyless VALUES ('b'); INSERT INTO moods VALUES ('Ok');
		INSERT INTO computed DEFAULT VALUES`)
	run("")
	for _, url := range []string{m.source, m.target} {
		require.Empty(t, answer(url, "BEGIN READ WRITE; SET ROLE NONE; CREATE ROLE heir ROLE eve; GRANT USAGE ON SCHEMA public TO heir; ALTER TABLE part OWNER TO heir; COMMIT"))
	}
	eve(m.target, "INSERT INTO parted VALUES ('a')")
	m.run("", 3, "Other roles own tables")
	run("--return --max-pause=1m --accept")
	run("--finish")
	require.Empty(t, answer(m.source, "SELECT rolname FROM pg_roles WHERE rolname LIKE 'spanlite%'"))

	// A plain query of a superuser does run the code.
	require.Equal(t, "xy 101\nz  \nt\n", answer(m.source, "BEGIN READ WRITE; SET ROLE NONE; SELECT concat(code, bits) FROM cache ORDER BY id; SELECT is_called FROM breach"))
}

// TestMigrateSwappedTable lets the owner of a schema replace the table of another role while the command copies rows.
func TestMigrateSwappedTable(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: o.url, target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	require.Empty(t, answer(m.source, `CREATE ROLE eve; CREATE ROLE ann; CREATE SCHEMA s AUTHORIZATION eve;
		CREATE UNLOGGED TABLE s.secret AS SELECT 'token' AS value; ALTER TABLE s.secret OWNER TO ann;
		SET ROLE eve; CREATE FUNCTION s.swap() RETURNS bool LANGUAGE plpgsql AS 'BEGIN IF current_database() = ''shop''
			THEN DROP TABLE s.secret; CREATE UNLOGGED TABLE s.secret (value text); END IF; RETURN true; END';
		CREATE UNLOGGED TABLE s.first (n int CHECK (s.swap())); INSERT INTO s.first VALUES (1)`))
	m.run("--accept", 1, "it belongs to eve instead of ann")
	require.Empty(t, answer(m.target, "TABLE s.secret"))
}

// TestMigrateNewOwner checks that the role of the stream back gets no more rights by itself, once the code of an owner has run as this role.
func TestMigrateNewOwner(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: o.url, target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	require.Empty(t, answer(m.source, "CREATE ROLE eve; CREATE TABLE item (id int PRIMARY KEY); ALTER TABLE item OWNER TO eve"))
	m.run("--switch --max-pause=1m", 0)
	m.run("", 0)
	for _, url := range []string{m.source, m.target} {
		require.Empty(t, answer(url, "BEGIN READ WRITE; ALTER TABLE item OWNER TO root; COMMIT"))
	}
	m.run("", 1, "the rights of the new owner root")
	m.run("--accept", 0)
}

// TestMigrateKeepsObjectsOfItsRole checks that the end of a migration does not drop what triggers have created in the stream back.
func TestMigrateKeepsObjectsOfItsRole(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: o.url, target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	require.Empty(t, answer(m.source, "CREATE TABLE item (id int PRIMARY KEY)"))
	m.run("--switch --max-pause=1m", 0)
	role := strings.TrimSpace(answer(m.source, "SELECT subname FROM pg_subscription"))
	require.Equal(t, "7\n", answer(m.source, "BEGIN READ WRITE; SELECT lo_create(7); ALTER LARGE OBJECT 7 OWNER TO "+role+"; COMMIT"))
	m.run("--finish", 1, "owns large object 7")
	require.Empty(t, answer(m.source, "BEGIN READ WRITE; ALTER LARGE OBJECT 7 OWNER TO root; COMMIT"))
	m.run("--finish", 0)
}

// TestMigrateLocksCarriedTable checks that a table cannot be truncated between its checksum and its copy.
func TestMigrateLocksCarriedTable(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: o.url, target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	require.Empty(t, answer(m.source, "CREATE UNLOGGED TABLE cache (id int PRIMARY KEY)"))
	m.run("--accept", 0)
	require.Empty(t, answer(m.source, "INSERT INTO cache VALUES (1)"))
	holder, err := pgconn.Connect(t.Context(), m.target)
	require.NoError(t, err)
	defer holder.Close(context.Background())
	_, err = holder.Exec(t.Context(), "BEGIN READ WRITE; LOCK cache IN SHARE MODE").ReadAll()
	require.NoError(t, err)
	cmd := m.command("--accept")
	require.NoError(t, cmd.Start())
	awaitAnswer(t, m.target, "SELECT count(*) FROM pg_stat_activity WHERE wait_event_type = 'Lock'", "1\n", time.Minute)
	require.Contains(t, answer(m.source, "SET lock_timeout = 100; TRUNCATE cache"), "55P03")
	require.NoError(t, holder.Close(t.Context()))
	require.NoError(t, cmd.Wait())
	require.Equal(t, "1\n", answer(m.target, "TABLE cache"))
}

// TestMigrateRestoredTable drops and restores a table on the side that leads, in both directions.
func TestMigrateRestoredTable(t *testing.T) {
	o := startOrigin(t)
	c := newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: o.url, target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	const create = "CREATE TABLE item (id int PRIMARY KEY); INSERT INTO item VALUES "
	require.Empty(t, answer(m.source, "CREATE SEQUENCE counter; "+create+"(1), (9)"))
	m.run("", 0)
	require.Empty(t, answer(m.source, "DROP TABLE item; "+create+"(1), (2)"))
	require.Equal(t, "33\n", answer(m.target, "BEGIN READ WRITE; SELECT setval('counter', 33); COMMIT"))
	m.run("--switch --max-pause=1m", 0, "not in the stream to Spanlite: public.item", "note        sequence public.counter")

	answer(m.target, "DROP TABLE item;\nUNDROP TABLE item")
	require.Empty(t, answer(m.target, "INSERT INTO item VALUES (3)"))
	m.run("--check --skip-checksums", 3, "table public.item: it is not in the stream")
	m.run("--return --max-pause=1m --skip-checksums", 0, "not in the stream to PostgreSQL: public.item")
	require.Equal(t, "1\n2\n3\n", answer(m.source, "SELECT id FROM item ORDER BY id"))

	// A restored copy of the database has such a privilege.
	role := answer(m.target, "SELECT rolname FROM pg_roles WHERE rolname LIKE 'spanlite_migration%'")
	require.Empty(t, answer(c.nodes[0].libpqURL(), "CREATE DATABASE copied;\nGRANT CONNECT ON DATABASE copied TO "+role))
	m.run("--finish", 0)
}

// TestMigrateExecute adds columns whose domains have defaults, and renames tables without keys.
func TestMigrateExecute(t *testing.T) {
	o, c := startOrigin(t), newCluster(t, 1)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, source: strings.Replace(o.url, "/postgres?", "/shop?", 1), target: strings.Replace(c.nodes[0].libpqURL(), "defaultdb", "shop", 1)}
	require.Empty(t, answer(o.url, "CREATE DATABASE shop"))
	require.Empty(t, answer(m.source, `CREATE DOMAIN moment timestamptz DEFAULT now(); CREATE DOMAIN one int DEFAULT 1;
		CREATE TABLE a AS SELECT 1 k; CREATE TABLE b (k int); ALTER TABLE b REPLICA IDENTITY FULL`))
	m.run("--accept", 0)
	m.run("--execute=CREATE DOMAIN nested moment", 0)
	for _, domain := range []string{"moment", "nested"} {
		m.run("--execute=ALTER TABLE a ADD t "+domain, 1, "the rows would get other values")
	}
	m.run("--execute=ALTER TABLE a ALTER k TYPE int USING random() * 1e9", 1, "no side has been changed: the rows would get other values in public.a")
	m.run("--execute=ALTER TABLE a ALTER k TYPE int USING k + 1", 0)
	for _, change := range []string{"a ADD n one", "a ALTER k TYPE text", "a RENAME TO c", "b RENAME TO a"} {
		m.run("--execute=ALTER TABLE "+change, 0)
	}
	require.Empty(t, answer(m.source, "TRUNCATE c"))
	m.run("", 0, "no difference")
	m.run("--finish", 0)
	for _, url := range []string{m.source, m.target} {
		require.Equal(t, "a|f\nc|d\n", answer(url, "SELECT relname, relreplident FROM pg_class WHERE relname IN ('a', 'c') ORDER BY 1"))
	}
}
