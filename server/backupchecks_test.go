package server

// These tests damage backups and drop objects, and check that restores, findings and schedules say so.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/doctor"
	"github.com/spanlite/spanlite/server/internal/diagnosis"
)

// filesOf returns the files of a location that match a pattern, oldest first.
func filesOf(t *testing.T, dir, pattern string) []string {
	files, err := filepath.Glob(filepath.Join(dir, pattern))
	require.NoError(t, err)
	require.NotEmpty(t, files)
	return files
}

// TestEachDamageIsRefusedAndFound removes, truncates and alters each object of a location.
func TestEachDamageIsRefusedAndFound(t *testing.T) {
	ctx, dir, n := t.Context(), t.TempDir(), startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, "CREATE TABLE t AS SELECT 1 AS v")
	c.Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir))
	for range 2 {
		c.Must(ctx, "UPDATE t SET v = v + 1")
		c.Must(ctx, fmt.Sprintf("BACKUP INTO LATEST IN '%s'", dir))
	}
	require.Empty(t, n.diagnosis.AskDamage(ctx))
	restore, manifests := fmt.Sprintf("RESTORE TABLE t AS u FROM '%s'", dir), filesOf(t, dir, "manifests/*")
	for _, name := range slices.Concat(manifests, filesOf(t, dir, "data/*/*"), filesOf(t, dir, "L*")) {
		good, err := os.ReadFile(name)
		require.NoError(t, err)
		altered := slices.Clone(good)
		altered[len(good)-12] ^= 1
		for _, bad := range [][]byte{nil, good[:len(good)/2], altered} {
			if bad == nil && filepath.Base(name) == "LATEST" {
				continue // as in a location of release 0.4
			}
			require.NoError(t, os.Remove(name))
			if bad != nil {
				require.NoError(t, os.WriteFile(name, bad, 0o600))
			}
			require.Equal(t, "XX001", sqlclient.Code(c.Exec(ctx, restore)), "%s with %d bytes", name, len(bad))
			require.Eventually(t, func() bool { return len(n.diagnosis.AskDamage(ctx)) == 1 }, time.Minute, time.Millisecond, name)
			require.NoError(t, os.WriteFile(name, good, 0o600))
		}
	}

	require.NoError(t, os.Remove(manifests[1]))
	require.ErrorContains(t, c.Exec(ctx, restore), "the backups have a gap: the changes from")
	require.Equal(t, "42601", sqlclient.Code(c.Exec(ctx, restore+" AS OF SYSTEM TIME '-1ms' WITH (allow_gap)")))
	c.Must(ctx, restore+" WITH (allow_gap)")
	require.Equal(t, "[1]", c.Line("SELECT v FROM u"))
	require.Eventually(t, func() bool {
		return slices.ContainsFunc(n.diagnosis.AskDamage(ctx), func(d doctor.Damage) bool { return d.Location == dir })
	}, time.Minute, time.Millisecond)

	// A new incremental backup closes the gap.
	require.NoError(t, os.Remove(manifests[2]))
	c.Must(ctx, "DROP TABLE u")
	c.Must(ctx, fmt.Sprintf("BACKUP INTO LATEST IN '%s'", dir))
	c.Must(ctx, restore)
	require.Equal(t, "[3]", c.Line("SELECT v FROM u"))
}

// TestScheduleRepairsDamage moves the clock, so that a schedule reads its files.
func TestScheduleRepairsDamage(t *testing.T) {
	ctx, dir, cfg := t.Context(), t.TempDir(), inMemory()
	cfg.Time = tick.NewClock()
	n := startNode(t, cfg)
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, "CREATE TABLE t AS SELECT 1 AS v")
	c.Must(ctx, fmt.Sprintf("CREATE SCHEDULE s FOR BACKUP INTO '%s' RECURRING '@every 9000h'", dir))
	c.Await("SELECT last_backup IS NOT NULL FROM spanlite_backup_schedules", "[t]")
	awaitMinutes := func(condition string) {
		c.Await("SELECT bool_and("+condition+") FROM spanlite_backup_schedules, spanlite.advance_clock('1 minute')", "[t]")
	}
	file := filesOf(t, dir, "data/*/*")[0]
	good, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, good[1:], 0o600))
	first := strings.Trim(c.Line("SELECT last_backup FROM spanlite_backup_schedules"), "[]")
	c.Must(ctx, "SELECT spanlite.advance_clock('1 day')")
	awaitMinutes(fmt.Sprintf("damage LIKE '%%%s%%' AND last_backup > '%s'", filepath.Base(file), first))
	require.Equal(t, "[1]", restoredClient(t, dir, 0).Line("SELECT v FROM t"))
	require.Eventually(t, func() bool {
		return slices.ContainsFunc(n.diagnosis.Findings(ctx), func(f doctor.Finding) bool { return f.Check == "backup-damaged" })
	}, time.Minute, 20*time.Millisecond)

	require.NoError(t, os.WriteFile(file, good, 0o600))
	awaitMinutes("damage IS NULL")
	require.Len(t, filesOf(t, dir, "manifests/*"), 2)
	require.NoError(t, os.Remove(filesOf(t, dir, "manifests/*")[1]))
	require.Eventually(t, func() bool {
		c.Must(ctx, "SELECT spanlite.advance_clock('1 minute')")
		loc, err := backup.Open(ctx, dir, nil, nil)
		if err == nil {
			defer loc.Close()
			_, err = loc.Latest(ctx, false)
		}
		return err == nil
	}, time.Minute, 20*time.Millisecond)
}

func TestRehearsal(t *testing.T) {
	ctx, dir, cfg := t.Context(), t.TempDir(), inMemory()
	cfg.StoreDir = t.TempDir()
	c := sqlclient.Connect(t, ctx, startNode(t, cfg))
	c.Must(ctx, "CREATE TABLE t (v int UNIQUE); INSERT INTO t SELECT generate_series(1, 100)")
	schedule := fmt.Sprintf("CREATE SCHEDULE s FOR BACKUP INTO '%s' RECURRING '@every 9000h' WITH (rehearse = ", dir)
	require.Equal(t, "22023", sqlclient.Code(c.Exec(ctx, schedule+"'often')")))
	c.Must(ctx, schedule+"'@every 1s')")
	c.Await("SELECT rehearsal_rows > 200, rehearsal_error IS NULL FROM spanlite_backup_schedules", "[t t]")
	require.NoError(t, os.Truncate(filesOf(t, dir, "data/*/*")[0], 10))
	c.Await("SELECT rehearsal_error LIKE '%damaged%' FROM spanlite_backup_schedules", "[t]")
	c.Must(ctx, "DROP SCHEDULE s")
	c.Await("SELECT status FROM spanlite_jobs WHERE kind LIKE '%schedule'", "[cancelled]")
	left, err := os.ReadDir(filepath.Join(cfg.StoreDir, rehearsalsFolder))
	require.NoError(t, err)
	require.Empty(t, left)
}

// TestVerifyIgnoresUntrustedSchemas lets the owner of a database put her own schema into its search path. The check runs the code of other
// roles, which must find their own functions there, but not hers.
func TestVerifyIgnoresUntrustedSchemas(t *testing.T) {
	ctx := t.Context()
	n := startNode(t, inMemory())
	sqlclient.Connect(t, ctx, n).Must(ctx, `CREATE ROLE eve; CREATE ROLE bob; CREATE SCHEMA trap AUTHORIZATION eve; CREATE SCHEMA app AUTHORIZATION bob;
		CREATE FUNCTION trap.lower(text) RETURNS text LANGUAGE plpgsql AS $$BEGIN RAISE 'runs as %', current_user; END$$;
		ALTER DATABASE defaultdb SET search_path = trap, pg_catalog, app;
		SET ROLE bob; SET search_path = app;
		CREATE FUNCTION helper(s text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN lower(s); END$$;
		CREATE FUNCTION norm(s text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS $$BEGIN RETURN helper(s); END$$;
		CREATE TABLE t (s text CHECK (norm(s) <> '')); CREATE INDEX ON t (norm(s)); INSERT INTO t VALUES ('A')`)
	verdict, err := n.sql.Server.Verify(ctx)
	require.NoError(t, err)
	require.Empty(t, verdict.Problems)
}

// TestEndlessCheck has a constraint that never returns while it is verified.
func TestEndlessCheck(t *testing.T) {
	ctx, cfg := t.Context(), inMemory()
	cfg.StoreDir, cfg.Time = t.TempDir(), tick.NewClock()
	n := startNode(t, cfg)
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, `CREATE FUNCTION h(i int) RETURNS bool IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
			IF current_setting('application_name') = 'maintenance' THEN PERFORM pg_sleep(1e6); END IF;
			RETURN true;
		END$$;
		CREATE TABLE t (i int PRIMARY KEY CHECK (h(i))); INSERT INTO t VALUES (1)`)
	short, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	defer cancel()
	_, err := n.sql.Server.Verify(short)
	require.Error(t, err)

	c.Must(ctx, fmt.Sprintf("CREATE SCHEDULE s FOR BACKUP INTO '%s' RECURRING '@every 9000h' WITH (rehearse = '@every 1s')", t.TempDir()))
	copies := func() []string {
		found, _ := filepath.Glob(filepath.Join(cfg.StoreDir, rehearsalsFolder, "*"))
		return found
	}
	require.Eventually(t, func() bool { return len(copies()) > 0 }, time.Minute, 10*time.Millisecond)
	c.Must(ctx, "SELECT spanlite.advance_clock('61 minutes')")
	c.Await("SELECT rehearsal_error LIKE '%has not ended within%' FROM spanlite_backup_schedules", "[t]")
	c.Must(ctx, "DROP SCHEDULE s")
	c.Await("SELECT status FROM spanlite_jobs WHERE kind LIKE '%schedule'", "[cancelled]")
	require.Empty(t, copies())
}

// TestDroppedDatabase brings a database back from the past, and from the moment of a backup that the hint names.
func TestDroppedDatabase(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	n := startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	for _, text := range []string{
		"CREATE ROLE ann CREATEDB; CREATE ROLE bob; CREATE ROLE gone", "CREATE DATABASE shop OWNER ann CONNECTION LIMIT 7",
		"REVOKE ALL ON DATABASE shop FROM public; GRANT CONNECT ON DATABASE shop TO bob, gone",
		"ALTER DATABASE shop SET work_mem = '9MB'; COMMENT ON DATABASE shop IS 'ours'", fmt.Sprintf("BACKUP INTO '%s'", dir),
	} {
		c.Must(ctx, text)
	}
	inside := func(database, text string) string {
		db := sqlclient.ConnectToDatabase(t, ctx, n, database)
		defer db.Conn.Close(ctx)
		return db.Line(text)
	}
	inside("shop", "CREATE TABLE t AS SELECT 42 AS v")
	require.Equal(t, "3D000", sqlclient.Code(c.Exec(ctx, "UNDROP DATABASE shop AS other")))
	c.Must(ctx, "DROP DATABASE shop (FORCE)")
	c.Must(ctx, "DROP ROLE gone")
	c.Must(ctx, fmt.Sprintf("BACKUP INTO LATEST IN '%s'", dir))

	for text, want := range map[string]string{
		"SET ROLE ann; UNDROP DATABASE shop": "42501", "BEGIN; UNDROP DATABASE shop": "25001", "BEGIN READ ONLY; UNDROP DATABASE shop": "25006",
		"UNDROP DATABASE shop AS defaultdb": "42P04",
	} {
		require.Equal(t, want, sqlclient.Code(c.Exec(ctx, text)), text)
		c.Must(ctx, "ROLLBACK")
	}
	c.Must(ctx, "UNDROP DATABASE shop")
	require.Equal(t, "[ann 7 {ann=CTc/ann,bob=c/ann} ours]",
		c.Line("SELECT datdba::regrole, datconnlimit, datacl, shobj_description(oid, 'pg_database') FROM pg_database WHERE datname = 'shop'"))
	require.Equal(t, "[42 9MB]", inside("shop", "SELECT v, current_setting('work_mem') FROM t"))

	var missing *pgconn.PgError
	restore := fmt.Sprintf("RESTORE DATABASE shop AS restored FROM '%s' ", dir)
	require.ErrorAs(t, c.Exec(ctx, restore), &missing)
	_, moment, found := strings.Cut(strings.TrimSuffix(missing.Hint, "."), "The last one is ")
	require.True(t, found, missing.Hint)
	c.Must(ctx, restore+moment)
	require.Equal(t, "[42]", inside("restored", "SELECT v FROM t"))
}

// TestForgedDatabase lets a role with CREATEDB use the name of a database that was dropped.
func TestForgedDatabase(t *testing.T) {
	ctx := t.Context()
	n := startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, "CREATE ROLE ann; CREATE ROLE eve CREATEDB")
	c.Must(ctx, "CREATE DATABASE shop OWNER ann")
	sqlclient.ConnectToDatabase(t, ctx, n, "shop").Must(ctx, "CREATE TABLE t AS SELECT 42 AS v")
	for _, text := range []string{"DROP DATABASE shop (FORCE)", "SET ROLE eve", "CREATE DATABASE shop", "DROP DATABASE shop", "RESET ROLE"} {
		c.Must(ctx, text)
	}
	var refused *pgconn.PgError
	require.ErrorAs(t, c.Exec(ctx, "UNDROP DATABASE shop"), &refused)
	require.Equal(t, "55000", refused.Code)
	moment, _, found := strings.Cut(strings.TrimPrefix(refused.Detail, `The database of "ann" existed until `), `. The database of "eve"`)
	require.True(t, found, refused.Detail)
	c.Must(ctx, "CREATE DATABASE shop TEMPLATE shop AS OF SYSTEM TIME "+moment)
	require.Equal(t, "[42]", sqlclient.ConnectToDatabase(t, ctx, n, "shop").Line("SELECT v FROM t"))

	c.Must(ctx, "DROP DATABASE shop (FORCE)")
	c.Must(ctx, "UNDROP DATABASE shop") // that of a superuser is no forgery

	for _, text := range []string{
		"CREATE DATABASE bank OWNER ann", "DROP DATABASE bank", "SET ROLE eve", "CREATE DATABASE bank", "RESET ROLE",
		"REASSIGN OWNED BY eve TO root", "DROP DATABASE bank", "CREATE DATABASE only_forged OWNER eve", "DROP DATABASE only_forged",
	} {
		c.Must(ctx, text)
	}
	require.Equal(t, "55000", sqlclient.Code(c.Exec(ctx, "UNDROP DATABASE bank")))
	require.Equal(t, "3D000", sqlclient.Code(c.Exec(ctx, "UNDROP DATABASE only_forged OWNER ann")))
	c.Must(ctx, "UNDROP DATABASE bank OWNER ann")
	require.Equal(t, "[ann]", c.Line("SELECT datdba::regrole FROM pg_database WHERE datname = 'bank'"))
}

// TestUndropPartitionRights lets a superuser bring back a partition whose key runs the code of another role.
func TestUndropPartitionRights(t *testing.T) {
	ctx := t.Context()
	c := sqlclient.Connect(t, ctx, startNode(t, inMemory()))
	c.Must(ctx, `CREATE ROLE eve; GRANT CREATE ON SCHEMA public TO eve; SET ROLE eve;
		CREATE FUNCTION f(i int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$BEGIN
			IF current_user <> 'eve' THEN RAISE 'runs as %', current_user; END IF;
			RETURN i;
		END$$;
		CREATE DOMAIN d AS int CHECK (f(VALUE) > 0);
		CREATE TABLE p (i int) PARTITION BY LIST (f(i));
		CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1); CREATE TABLE p2 PARTITION OF p DEFAULT; INSERT INTO p VALUES (1), (2);
		CREATE TABLE q (i d PRIMARY KEY) PARTITION BY LIST (i); CREATE TABLE q1 PARTITION OF q FOR VALUES IN (1); INSERT INTO q VALUES (1);
		CREATE TABLE r (i d REFERENCES q); INSERT INTO r VALUES (1); CREATE TABLE s (i int REFERENCES q); INSERT INTO s VALUES (1);
		RESET ROLE; ALTER TABLE p2 OWNER TO root`)
	for _, table := range []string{"p1", "p2", "r", "s", "q1"} {
		c.Must(ctx, "DROP TABLE "+table+" CASCADE")
		c.Must(ctx, "UNDROP TABLE "+table)
	}
	require.Equal(t, "[2 1]", c.Line("SELECT (SELECT count(*) FROM p), (SELECT count(*) FROM q)"))
}

// TestBackupsOfDroppedScheduleCount checks the fact from which the doctor concludes that a cluster has no recent backup.
func TestBackupsOfDroppedScheduleCount(t *testing.T) {
	ctx := t.Context()
	n := startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, fmt.Sprintf("CREATE SCHEDULE s FOR BACKUP INTO '%s' RECURRING '@every 9000h'", t.TempDir()))
	c.Await("SELECT restorable_to IS NOT NULL FROM spanlite_backup_schedules", "[t]")
	c.Must(ctx, "DROP SCHEDULE s")
	w, err := diagnosis.ReadWork(ctx, n.sql)
	require.NoError(t, err)
	require.WithinDuration(t, time.Now(), w.LastBackup, time.Hour)
}

// TestRestoreTemporaryType checks that a restored table loses a column with a temporary type, as at the end of the session.
func TestRestoreTemporaryType(t *testing.T) {
	ctx, location := t.Context(), t.TempDir()
	n := startNode(t, inMemory())
	c := sqlclient.Connect(t, ctx, n)
	c.Must(ctx, `CREATE TEMP TABLE pair (x int, y int); CREATE TYPE pg_temp.mood AS ENUM ('calm');
		CREATE TABLE kept (a int PRIMARY KEY, p pair, m mood, b text); INSERT INTO kept VALUES (1, (2, 3), 'calm', 'b')`)
	c.Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", location))
	c.Must(ctx, fmt.Sprintf("RESTORE DATABASE defaultdb AS restored FROM '%s'", location))
	restored := sqlclient.ConnectToDatabase(t, ctx, n, "restored")
	require.Equal(t, "[1 b]", restored.Line("SELECT * FROM kept"))
	require.Equal(t, "[0]", restored.Line("SELECT count(*) FROM pg_namespace WHERE nspname LIKE 'pg_temp%'"))
	require.Error(t, restored.Exec(ctx, fmt.Sprintf("RESTORE TABLE defaultdb.public.kept AS alone FROM '%s'", location)))
}

func TestBackupNamesWhatItOmits(t *testing.T) {
	ctx, dir := t.Context(), t.TempDir()
	feed, scheduled := t.TempDir(), t.TempDir()
	c := sqlclient.Connect(t, ctx, startNode(t, inMemory()))
	for _, text := range []string{
		"CREATE TABLE t (k int PRIMARY KEY)", "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')",
		"CREATE CHANGEFEED FOR t INTO '" + feed + "'", "CREATE SCHEDULE nightly FOR BACKUP INTO '" + scheduled + "' RECURRING '@yearly'", "BACKUP INTO '" + dir + "'",
	} {
		c.Must(ctx, text)
	}
	loc, err := backup.Open(ctx, dir, nil, nil)
	require.NoError(t, err)
	defer loc.Close()
	snapshot, err := loc.At(ctx, 0)
	require.NoError(t, err)
	require.Regexp(t, `^changefeed CREATE CHANGEFEED .*; schedule nightly: .*; replication slot reader$`, strings.Join(snapshot.Omitted(), "; "))
}
