package server

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/server/admin"
	"github.com/spanlite/spanlite/server/backup"
	"github.com/spanlite/spanlite/server/internal/storedir"
	"github.com/spanlite/spanlite/sql/utility"
)

func fullBackup(url string) utility.BackupRequest {
	return utility.BackupRequest{URL: url}
}

// snapshotIn returns a snapshot of a location without encryption.
func snapshotIn(t *testing.T, url string, at hlc.Timestamp) *backup.Snapshot {
	loc, err := backup.Open(t.Context(), url, nil, nil)
	require.NoError(t, err)
	t.Cleanup(loc.Close)
	s, err := loc.At(t.Context(), at)
	require.NoError(t, err)
	return s
}

// restoredClient restores a moment as a new cluster, and connects to it.
func restoredClient(t *testing.T, url string, at hlc.Timestamp) sqlclient.Client {
	cfg := inMemory()
	cfg.StoreDir = filepath.Join(t.TempDir(), "store")
	_, err := Restore(t.Context(), cfg, snapshotIn(t, url, at), nil)
	require.NoError(t, err)
	return sqlclient.Connect(t, t.Context(), startNode(t, cfg))
}

// TestBackupAndRestore takes a backup while money is transferred. It must have the right total and all other data of one
// timestamp. The restored cluster must be independent.
func TestBackupAndRestore(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	nodes := threeNodes(t)
	a, b := sqlclient.Connect(t, ctx, nodes[0]), sqlclient.Connect(t, ctx, nodes[1])
	a.Must(ctx, `CREATE TYPE mood AS ENUM ('sad', 'ok');
		CREATE TABLE accounts (id int PRIMARY KEY, v int, m mood DEFAULT 'ok'); CREATE INDEX ON accounts (v);
		INSERT INTO accounts SELECT g, 100 FROM generate_series(1, 50) g;
		CREATE TABLE log (id serial PRIMARY KEY, t text);
		CREATE DATABASE other; CREATE ROLE reader; GRANT SELECT ON accounts TO reader;
		ALTER SYSTEM SET work_mem = '7MB'`)
	stop, moved := make(chan struct{}), make(chan error, 1)
	go func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				moved <- nil
				return
			default:
			}
			err := b.Exec(ctx, fmt.Sprintf(`BEGIN; UPDATE accounts SET v = v - 1 WHERE id = %d; UPDATE accounts SET v = v + 1 WHERE id = %d;
				INSERT INTO log (t) VALUES ('%d'); COMMIT`, 1+i%50, 1+(i*7+3)%50, i))
			if err != nil && sqlclient.Code(err) != "40001" {
				moved <- err
				return
			}
			if err != nil {
				_ = b.Exec(ctx, "ROLLBACK")
			}
		}
	}()
	dir := filepath.Join(t.TempDir(), "backup")
	admin := nodes[2].Admin()
	defer admin.Close()
	a.Must(ctx, "INSERT INTO log (t) VALUES ('before')")
	m, err := admin.Backup(ctx, fullBackup(dir), nil)
	require.NoError(t, err)
	require.Positive(t, m.Rows)
	a.Must(ctx, "INSERT INTO log (t) VALUES ('after')")
	close(stop)
	require.NoError(t, <-moved)

	cfg := Config{StoreDir: filepath.Join(t.TempDir(), "store"), ListenAddr: "127.0.0.1:0", SQLAddr: "127.0.0.1:0"}
	_, err = Restore(ctx, cfg, snapshotIn(t, dir, 0), nil)
	require.NoError(t, err)
	_, err = Restore(ctx, cfg, snapshotIn(t, dir, 0), nil)
	require.ErrorContains(t, err, "there is a store already")
	n := startNode(t, cfg)
	require.NotEqual(t, nodes[0].ClusterID(), n.ClusterID())
	c := sqlclient.Connect(t, ctx, n)
	require.ErrorContains(t, c.Exec(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir)), "belongs to cluster")
	rows, err := c.Query(ctx, `SELECT sum(v), count(*), min(m::text), (SELECT count(*) FROM log WHERE t = 'before'), (SELECT count(*) FROM log WHERE t = 'after'),
		has_table_privilege('reader', 'accounts', 'SELECT'), (SELECT count(*) FROM pg_database WHERE datname = 'other'), current_setting('work_mem') FROM accounts`)
	require.NoError(t, err)
	require.Equal(t, []string{"[5000 50 ok 1 0 t 1 7MB]"}, rows)
	// The cluster works as before: sequences continue, and schemas can change.
	c.Must(ctx, "INSERT INTO log (t) VALUES ('new'); CREATE TABLE more (id int); DROP TABLE log; UPDATE accounts SET v = 0 WHERE v > 0")
}

// TestBackupBesidePrepared checks that a backup does not include prepared transactions. In the restored cluster, their tables and
// names must be free.
func TestBackupBesidePrepared(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	n := startNode(t, inMemory())
	a, admin := sqlclient.Connect(t, ctx, n), n.Admin()
	defer admin.Close()
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, v int); CREATE TABLE u (id int PRIMARY KEY); INSERT INTO t VALUES (1, 10), (2, 20)")
	a.Must(ctx, sqlclient.EnablePrepared)
	a.Must(ctx, "BEGIN; UPDATE t SET v = 11 WHERE id = 1; PREPARE TRANSACTION 'rows'")
	a.Must(ctx, "BEGIN; ALTER TABLE u ADD w int; PREPARE TRANSACTION 'ddl'")
	dir := filepath.Join(t.TempDir(), "backup")
	_, err := admin.Backup(ctx, fullBackup(dir), nil)
	require.NoError(t, err)
	cfg := Config{StoreDir: filepath.Join(t.TempDir(), "store"), ListenAddr: "127.0.0.1:0", SQLAddr: "127.0.0.1:0"}
	_, err = Restore(ctx, cfg, snapshotIn(t, dir, 0), nil)
	require.NoError(t, err)
	b := sqlclient.Connect(t, ctx, startNode(t, cfg))
	require.NoError(t, b.Exec(ctx, "SET lock_timeout = 1000; INSERT INTO u VALUES (1)"))
	require.NoError(t, b.Exec(ctx, "BEGIN; UPDATE t SET v = v + 1; PREPARE TRANSACTION 'rows'"))
	require.NoError(t, b.Exec(ctx, "COMMIT PREPARED 'rows'"))
	rows, err := b.Query(ctx, "SELECT v FROM t ORDER BY id")
	require.NoError(t, err)
	require.Equal(t, []string{"[11]", "[21]"}, rows)
}

// TestBackupOmitsStuck takes backups beside prepared transactions that cannot commit any later.
func TestBackupOmitsStuck(t *testing.T) {
	t.Parallel()
	ctx, n, dir := t.Context(), startNode(t, inMemory()), t.TempDir()
	a := sqlclient.Connect(t, ctx, n)
	restored := func() sqlclient.Client {
		cfg := Config{StoreDir: filepath.Join(t.TempDir(), "store"), ListenAddr: "127.0.0.1:0", SQLAddr: "127.0.0.1:0"}
		_, err := Restore(ctx, cfg, snapshotIn(t, dir, 0), nil)
		require.NoError(t, err)
		return sqlclient.Connect(t, ctx, startNode(t, cfg))
	}
	a.Must(ctx, sqlclient.EnablePrepared)
	a.Must(ctx, "CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t SELECT i, 0 FROM generate_series(1, 6) i")
	const begin = "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT v FROM t WHERE id = 1; "
	a.Must(ctx, begin+"UPDATE t SET v = 1 WHERE id IN (2, 4); CREATE TABLE u (); PREPARE TRANSACTION 'first'")
	a.Must(ctx, begin+"DELETE FROM t WHERE id IN (3, 5); INSERT INTO t VALUES (7, 1); PREPARE TRANSACTION 'second'")
	a.Must(ctx, "UPDATE t SET v = 9 WHERE id IN (1, 6)")
	const state = "SELECT string_agg(id || '=' || v, ' ' ORDER BY id), to_regclass('u') IS NOT NULL FROM t"
	a.Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir))
	require.Equal(t, "[1=9 2=0 3=0 4=0 5=0 6=9 f]", restored().Line(state))

	// An incremental backup would miss the commits.
	a.Must(ctx, "COMMIT PREPARED 'first'")
	a.Must(ctx, "COMMIT PREPARED 'second'")
	require.ErrorContains(t, a.Exec(ctx, fmt.Sprintf("BACKUP INTO LATEST IN '%s'", dir)), "cannot be continued")
	a.Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir))
	require.Equal(t, "[1=9 2=1 4=1 6=9 7=1 t]", restored().Line(state))
}

// TestBackupAwaitsPreparedSchemaChange checks that an incremental backup does not pass a transaction that has only written the catalog.
func TestBackupAwaitsPreparedSchemaChange(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := sqlclient.Connect(t, ctx, startNode(t, inMemory()))
	dir := t.TempDir()
	c.Must(ctx, sqlclient.EnablePrepared)
	c.Must(ctx, "CREATE TABLE t AS SELECT 1 AS v")
	c.Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir))
	c.Must(ctx, "BEGIN ISOLATION LEVEL SERIALIZABLE; SELECT v FROM t; CREATE TABLE u (); PREPARE TRANSACTION 'ddl'")
	c.Must(ctx, "UPDATE t SET v = 2")
	require.ErrorContains(t, c.Exec(ctx, fmt.Sprintf("BACKUP INTO LATEST IN '%s'", dir)), "the prepared transaction 'ddl'")
}

// TestInterruptedRestore checks that a node does not start on an incomplete restore.
func TestInterruptedRestore(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	dir := t.TempDir()
	sqlclient.Connect(t, ctx, startNode(t, inMemory())).Must(ctx, fmt.Sprintf("BACKUP INTO '%s'", dir))
	cfg := Config{StoreDir: filepath.Join(t.TempDir(), "store"), ListenAddr: "127.0.0.1:0", SQLAddr: "127.0.0.1:0"}
	stopped, interrupt := context.WithCancelCause(ctx)
	interrupt(errors.New("enough"))
	_, err := Restore(stopped, cfg, snapshotIn(t, dir, 0), nil)
	require.Error(t, err)
	_, err = Start(ctx, cfg)
	require.ErrorIs(t, err, storedir.ErrRestoring)
	_, err = Restore(ctx, cfg, snapshotIn(t, dir, 0), nil)
	require.ErrorIs(t, err, storedir.ErrRestoring)
	require.NoError(t, os.RemoveAll(cfg.StoreDir))
	_, err = Restore(ctx, cfg, snapshotIn(t, dir, 0), nil)
	require.NoError(t, err)
}

// TestBackupTargets checks that an unsupported or mistyped target is refused. It must not become a folder with a strange name.
func TestBackupTargets(t *testing.T) {
	t.Chdir(t.TempDir())
	admin := new(admin.Client) // never used, because the target is checked first
	for _, target := range []string{"s3:/bucket/x", "S3://bucket/x", "s3:bucket", "gs://bucket", "https://host/x", "host:/x"} {
		_, err := admin.Backup(t.Context(), fullBackup(target), nil)
		require.ErrorContains(t, err, target)
		_, err = backup.Open(t.Context(), target, nil, nil)
		require.ErrorContains(t, err, target)
		require.ErrorContains(t, Config{StoreDir: target}.Validate(), "--store="+target)
		require.ErrorContains(t, Config{AuditLog: target}.Validate(), "--audit-log="+target)
	}
	entries, err := os.ReadDir(".")
	require.NoError(t, err)
	require.Empty(t, entries)
	require.NoError(t, Config{StoreDir: "./a:b"}.Validate())
	require.NoError(t, Config{StoreDir: "/data/a:b"}.Validate())
}
