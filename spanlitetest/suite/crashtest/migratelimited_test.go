package crashtest

import (
	"bytes"
	"context"
	"fmt"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// TestMigrateWithoutSuperuser moves an application with the rights that a managed service gives, changes its schema, and returns.
// SPANLITE_SOURCE_BIN can name the folder with the programs of an earlier release of PostgreSQL.
func TestMigrateWithoutSuperuser(t *testing.T) {
	t.Run("relay", func(t *testing.T) { migrateWithoutSuperuser(t, false) })
	t.Run("subscription", func(t *testing.T) { migrateWithoutSuperuser(t, true) })
}

func migrateWithoutSuperuser(t *testing.T, subscribes bool) {
	o := startOrigin(t)
	c, targetURL := newSecureCluster(t)
	m := &move{t: t, bin: c.bin, pgBin: o.bin, target: targetURL("shop")}
	script, err := os.ReadFile("testdata/migrate.sql")
	require.NoError(t, err)
	if bin := os.Getenv("SPANLITE_SOURCE_BIN"); bin != "" {
		portable := strings.NewReplacer("(length(name))", "(length(name)) STORED", " LOCALE_PROVIDER icu ICU_LOCALE 'en'", "")
		o, script = startPostgres(t, bin), []byte(portable.Replace(string(script)))
	}
	psql := exec.Command(filepath.Join(m.pgBin, "psql"), "-X", "-v", "ON_ERROR_STOP=1", o.url)
	psql.Stdin = bytes.NewReader(script)
	out, err := psql.CombinedOutput()
	require.NoErrorf(t, err, "%s", out)
	do := func(url, statements string) {
		t.Helper()
		require.Empty(t, answer(url, statements))
	}
	provider := strings.Replace(o.url, "/postgres?", "/shop?", 1)
	m.source = strings.Replace(provider, "root:", "admin:", 1)
	do(provider, `CREATE ROLE admin LOGIN CREATEROLE CREATEDB; GRANT CONNECT ON DATABASE shop TO admin; GRANT app TO admin WITH ADMIN TRUE, INHERIT FALSE;
		CREATE ROLE rdsadmin SUPERUSER LOGIN; ALTER ROLE rdsadmin SET log_statement = 'all'; CREATE ROLE rds_superuser ROLE admin;
		CREATE SCHEMA service AUTHORIZATION rdsadmin CREATE TABLE beat (id serial); CREATE EXTENSION pg_buffercache SCHEMA service`)
	m.run("--check", 3, "admin may not replicate", "Run GRANT app TO CURRENT_USER")
	do(provider, "ALTER ROLE admin REPLICATION; GRANT app TO admin WITH INHERIT TRUE")
	if subscribes {
		do(provider, "GRANT pg_create_subscription TO rds_superuser")
	}
	do(provider, "ALTER TABLE service.beat ADD person int REFERENCES shop.person ON DELETE CASCADE")
	m.run("--accept", 3, "would hide rows of shop.private", "cannot suspend the foreign keys of service.beat")
	do(provider, "ALTER TABLE service.beat DROP person; ALTER ROLE admin SET TimeZone = 'Asia/Tokyo'")
	do(m.source, `CREATE ROLE clerk LOGIN; GRANT CONNECT ON DATABASE shop TO clerk; SET ROLE app; ALTER TABLE private NO FORCE ROW LEVEL SECURITY;
		CREATE TABLE tree (id citext PRIMARY KEY, parent citext REFERENCES tree ON UPDATE CASCADE, body text); COMMENT ON CONSTRAINT tree_parent_fkey ON tree IS 'up';
		CREATE TABLE twin (n numeric, at timestamp DEFAULT '2020-01-01'); INSERT INTO twin VALUES (1.0), (1.00);
		CREATE UNLOGGED TABLE leaf (tree citext REFERENCES tree ON UPDATE CASCADE); ALTER TABLE event ADD person int REFERENCES person`)

	source, err := url.Parse(m.source)
	require.NoError(t, err)
	hosts := strings.Join([]string{source.Host, c.nodes[0].sql, c.nodes[1].sql, c.nodes[2].sql}, ",")
	application := "postgres://app:secret@" + hosts + "/shop?target_session_attrs=read-write&connect_timeout=2"
	ctx, stop := context.WithCancel(t.Context())
	load := &shopLoad{ctx: ctx}
	defer load.writers.Wait()
	defer stop()
	load.write(application, "BEGIN")
	load.write(provider, "BEGIN READ WRITE") // the command cannot end this session
	load.await(c)

	t.Log(m.run("--check", 3, "PASSWORD on Spanlite for: app, clerk.", "rds_superuser, rdsadmin", "relation service.beat of rdsadmin", "extension pg_buffercache",
		"could gain the rights of admin"))
	m.run("--accept", 0)
	require.Equal(t, "admin|f|t\nrdsadmin|f|f\n", answer(m.target, "SELECT rolname, rolsuper, rolpassword IS NOT NULL FROM pg_authid WHERE rolname ~ 'admin$' ORDER BY 1"))
	m.run("--switch --skip-checksums", 3, "no password on Spanlite: app")
	do(targetURL("defaultdb"), "ALTER ROLE app PASSWORD 'secret'; ALTER ROLE clerk PASSWORD 'secret'")
	idle, err := pgconn.Connect(ctx, strings.Replace(provider, "root:", "clerk:", 1))
	require.NoError(t, err)
	defer idle.Close(ctx)
	require.Equal(t, !subscribes, strings.Contains(m.run("--switch --max-pause=1m", 0), "only while this command runs"))
	require.Error(t, idle.Ping(ctx))
	load.await(c)

	for _, change := range []string{"TABLE entry ADD note text", "TABLE entry RENAME TO e", "TABLE entry DROP CONSTRAINT entry_token_key",
		"TABLE account ALTER balance DROP NOT NULL", "TABLE account ALTER balance TYPE int8", "TYPE mood ADD VALUE 'calm'"} {
		require.Contains(t, answer(application, "ALTER "+change), "55000: this change of the schema would stop the stream back", change)
	}
	do(application, `ALTER TABLE child ALTER extra SET DEFAULT ''; ALTER TABLE child ALTER extra DROP DEFAULT; TRUNCATE child;
		INSERT INTO tree VALUES ('b', 'a', (SELECT string_agg(md5(n::text), '') FROM generate_series(1, 9000) n)), ('a', NULL, 'it''s \'); INSERT INTO leaf VALUES ('a');
		UPDATE tree SET id = 'c' WHERE id = 'A'; UPDATE person SET mood = 'sad' WHERE id = 1`)
	m.run("--execute=ALTER TABLE entry ADD at timestamptz DEFAULT now()", 1, "no side has been changed: the rows would get other values")
	m.run("--execute=ALTER TABLE entry ADD note text DEFAULT 'none'", 0)
	m.run("--execute=ALTER TABLE entry RENAME note TO remark", 0)
	if !subscribes { // PostgreSQL's subscriber deletes any equal row
		do(application, "DELETE FROM twin WHERE scale(n) = 2")
		do(m.source, "BEGIN READ WRITE; ALTER TABLE twin RENAME TO other; COMMIT")
		m.run("", 1, "there are changes of shop.twin")
		do(m.source, "BEGIN READ WRITE; ALTER TABLE other RENAME TO twin; COMMIT")
		writer, err := pgconn.Connect(ctx, application)
		require.NoError(t, err)
		require.NoError(t, writer.Exec(ctx, "BEGIN; DELETE FROM twin").Close())
		m.run("--execute=ALTER SCHEMA shop RENAME TO store", 1, "no side has been changed")
		require.NoError(t, writer.Close(ctx))
		m.run("--execute=ALTER TABLE twin ALTER at TYPE timestamptz", 0)
		require.Equal(t, "1.0|2020-01-01 00:00:00+09\n", answer(m.source, "TABLE twin"))
	}
	m.run("--execute=CREATE TABLE late (id int PRIMARY KEY REFERENCES person)", 0)
	do(m.target, "INSERT INTO late VALUES (1); UPDATE entry SET remark = 'new' WHERE id < 9; DELETE FROM tree WHERE id = 'b'")
	require.Contains(t, answer(m.source, "BEGIN READ WRITE; DELETE FROM entry"), "25006: cannot write")
	m.killAt("Preparing the switch", "--return")
	t.Log(m.run("--return --max-pause=1m", 0, "PostgreSQL accepts them now"))
	load.await(c)

	stop()
	load.writers.Wait()
	m.run("", 0, "no difference")
	m.run("--finish", 0)
	for _, url := range []string{m.source, m.target} {
		require.Equal(t, fmt.Sprintf("%d\n1\n1\n5\n", len(load.tokens)), answer(url, load.totals()+`; TABLE late;
			SELECT count(*) FROM pg_constraint WHERE contype = 'f' AND convalidated AND conparentid = 0;
			SELECT slot_name FROM pg_replication_slots UNION ALL SELECT subname FROM pg_subscription UNION ALL SELECT evtname FROM pg_event_trigger`))
	}
}
