package server

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/internal/suite/sqlclient"
	"github.com/spanlite/spanlite/kv/encryption"
	"github.com/spanlite/spanlite/server/certs/certstest"
	"github.com/spanlite/spanlite/server/objectstore"
)

// This file tests that stored credentials are sealed, and what roles below superuser can do with backups and change feeds.

// hook is a webhook that records its requests.
type hook struct {
	url  string
	mu   sync.Mutex
	seen string
}

func newHook(t *testing.T) *hook {
	h := new(hook)
	s := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		h.mu.Lock()
		defer h.mu.Unlock()
		h.seen += fmt.Sprintln(r.URL.Path, r.Header.Get("Authorization"), string(body))
	}))
	t.Cleanup(s.Close)
	h.url = s.URL
	return h
}

func (h *hook) has(text string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return strings.Contains(h.seen, text)
}

func (h *hook) await(t *testing.T, text string) {
	require.Eventually(t, func() bool { return h.has(text) }, time.Minute, 10*time.Millisecond, text)
}

// filesWith returns the files below a folder that contain a text.
func filesWith(t *testing.T, dir, text string) (names []string) {
	require.NoError(t, filepath.WalkDir(dir, func(name string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		f, err := os.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		b, err := io.ReadAll(io.LimitReader(f, 8<<20)) // the rest of a larger file is only reserved space
		if bytes.Contains(b, []byte(text)) {
			names = append(names, name)
		}
		return err
	}))
	return names
}

func TestSecretsAreSealed(t *testing.T) {
	t.Parallel()
	ctx, h, stores, bucket := t.Context(), newHook(t), t.TempDir(), t.TempDir()
	storeKey := encryption.Fixed(encryption.NewKey())
	start := func(name string, join ...string) *Node {
		cfg := inMemory()
		cfg.StoreDir, cfg.Join = filepath.Join(stores, name), join
		if name == "restored" {
			cfg.Encryption.Key = storeKey
		}
		cfg.Buckets = func(_, query string) (objectstore.Store, error) {
			if !strings.Contains(query, "hush-of-s3") {
				return nil, fs.ErrPermission
			}
			return objectstore.Open(bucket, nil)
		}
		return startNode(t, cfg)
	}
	keysOf := func(name string) []string {
		files, err := filepath.Glob(filepath.Join(stores, name, "secrets-*.key"))
		require.NoError(t, err)
		return files
	}
	first := start("first")
	c := sqlclient.Connect(t, ctx, first)
	key, keyFile := []byte("hush-of-the-key-with-32-bytes-ok"), filepath.Join(t.TempDir(), "key")
	require.NoError(t, os.WriteFile(keyFile, fmt.Appendf(nil, "%x", key), 0o600))
	for _, text := range []string{
		"CREATE TABLE t (a text PRIMARY KEY); INSERT INTO t VALUES ('not-a-secret')",
		"CREATE CHANGEFEED FOR TABLE t INTO '" + h.url + "/hush-of-the-path' WITH webhook_auth_header = 'hush-of-the-header'",
		"CREATE SCHEDULE s FOR BACKUP INTO 's3://b/x?AWS_SECRET_ACCESS_KEY=hush-of-s3' RECURRING '@yearly' WITH (key_file = '" + keyFile + "')",
		"CREATE SUBSCRIPTION sub CONNECTION 'password=hush-at-first' PUBLICATION p WITH (connect = false)",
		"ALTER SUBSCRIPTION sub CONNECTION 'password=hush-of-the-publisher'",
		"ALTER SYSTEM SET hba_rules = 'host all root all trust\nhost all all all ldap ldapurl=ldap://x/dc=x ldapbinddn=x ldapbindpasswd=hush-of-ldap'",
	} {
		c.Must(ctx, text)
	}
	h.await(t, "/hush-of-the-path hush-of-the-header")
	c.Await("SELECT encrypted, last_backup IS NOT NULL FROM spanlite_backup_schedules", "[t t]")
	backups := t.TempDir()
	c.Must(ctx, "BACKUP INTO '"+backups+"'")

	const connection = "SELECT subconninfo FROM pg_subscription"
	second := start("second", first.ListenAddr())
	require.Eventually(t, func() bool { return len(keysOf("second")) == 1 }, time.Minute, 10*time.Millisecond, "a new node fetches the key")
	sqlclient.Connect(t, ctx, second).Await(connection, "[password=hush-of-the-publisher]")

	keyOfBackup := keysOf("first")[0]
	uses := func(file string) (n int) {
		jobs, err := first.sql.Jobs.Unfinished(ctx)
		require.NoError(t, err)
		stored := c.Line("SHOW hba_rules")
		for _, j := range jobs {
			stored += string(j.Payload)
		}
		sealed := "sealed:1:" + strings.TrimPrefix(filepath.Base(file), "secrets-")[:15]
		return strings.Count(stored, sealed) + strings.Count(stored, base64.StdEncoding.EncodeToString([]byte(sealed)))
	}
	operator := first.Admin()
	defer operator.Close()
	rotated, err := operator.RotateSecrets(ctx)
	require.NoError(t, err)
	require.Zero(t, uses(keyOfBackup))
	require.GreaterOrEqual(t, uses(rotated), 6)
	sqlclient.Connect(t, ctx, second).Await(connection, "[password=hush-of-the-publisher]")
	c.Must(ctx, "INSERT INTO t VALUES ('after-the-rotation')")
	h.await(t, "after-the-rotation")

	require.NoError(t, second.Stop())
	require.NoError(t, first.Stop())
	require.NotEmpty(t, filesWith(t, filepath.Join(stores, "first", "log"), "not-a-secret"), "the search finds clear text")
	for _, dir := range []string{stores, backups} {
		require.Empty(t, filesWith(t, dir, "hush-"))
		require.Empty(t, filesWith(t, dir, base64.StdEncoding.EncodeToString(key)))
	}

	cfg := inMemory()
	cfg.StoreDir = filepath.Join(stores, "restored")
	cfg.Encryption.Key = storeKey
	_, err = Restore(ctx, cfg, snapshotIn(t, backups, 0), nil)
	require.NoError(t, err)
	c = sqlclient.Connect(t, ctx, start("restored"))
	require.Contains(t, c.Line(connection), "sealed:", "a backup has no key")
	c.Must(ctx, "ALTER SUBSCRIPTION sub ENABLE")
	c.Await("SELECT error LIKE '%copy its file secrets-%' FROM spanlite_jobs WHERE kind = 'subscription'", "[t]")
	c.Must(ctx, "ALTER SUBSCRIPTION sub DISABLE")
	require.NoError(t, os.Rename(keyOfBackup, filepath.Join(cfg.StoreDir, "secrets.key")))
	require.Equal(t, "[password=hush-of-the-publisher]", c.Line(connection))
	require.NoFileExists(t, filepath.Join(cfg.StoreDir, "secrets.key"), "an encrypted store keeps no plain key")
}

func TestKeyForSecretsIsBesideCertificates(t *testing.T) {
	authority := certstest.NewAuthority(t)
	authority.Install(time.Hour)
	cfg := inMemory()
	cfg.CertsDir, cfg.StoreDir = authority.Dir, t.TempDir()
	_, err := startNode(t, cfg).sql.Secrets.Seal(t.Context(), "test", "x")
	require.NoError(t, err)
	for dir, want := range map[string]int{cfg.CertsDir: 1, cfg.StoreDir: 0} {
		files, err := filepath.Glob(filepath.Join(dir, "secrets*"))
		require.NoError(t, err)
		require.Len(t, files, want)
	}
}

func TestDelegatedBackupsAndFeeds(t *testing.T) {
	t.Parallel()
	ctx, h, dir, n := t.Context(), newHook(t), t.TempDir(), startNode(t, inMemory())
	require.NoError(t, os.WriteFile(filepath.Join(dir, "key"), bytes.Repeat([]byte("ab"), 32), 0o600))
	expand := strings.NewReplacer("DIR", dir, "HOOK", h.url).Replace
	root := sqlclient.Connect(t, ctx, n)
	for _, text := range []string{
		`CREATE USER ops IN ROLE pg_create_backup, pg_create_changefeed; CREATE USER bare IN ROLE pg_create_backup, pg_create_changefeed;
		CREATE TABLE open (a text PRIMARY KEY); CREATE TABLE closed (a int, b int); CREATE TABLE guarded (a int);
		ALTER TABLE guarded ENABLE ROW LEVEL SECURITY; GRANT SELECT ON open, guarded TO ops, bare; GRANT SELECT (a) ON closed TO ops;
		ALTER ROLE ops SET spanlite.backup_locations = 'DIR/a DIR/s s3://b/x?AWS_REGION=r'; ALTER ROLE ops SET spanlite.backup_key_file = 'DIR/key';
		ALTER ROLE ops SET spanlite.changefeed_sinks = 'HOOK'`,
		"CREATE SCHEDULE main FOR BACKUP INTO 'DIR/main' RECURRING '@yearly'",
	} {
		root.Must(ctx, expand(text))
	}
	ops, bare := sqlclient.ConnectAsRole(t, n, "ops"), sqlclient.ConnectAsRole(t, n, "bare")
	jobOf := func(text string) string { return strings.Trim(root.Line(text), "[]") }
	mainJob := jobOf("SELECT job FROM spanlite_backup_schedules")
	const key = " WITH (key_file = 'DIR/key')"
	for _, c := range []struct {
		by         sqlclient.Client
		text, want string
	}{
		{ops, "BACKUP INTO 'DIR/a'" + key, ""},
		{ops, "SHOW BACKUPS IN 'DIR/a'" + key, ""},
		{ops, "CREATE SCHEDULE own FOR BACKUP INTO 'DIR/s' RECURRING '@yearly'" + key, ""},
		{ops, "TABLE spanlite_backup_schedules", ""},
		{ops, "CREATE SCHEDULE x FOR BACKUP INTO 'DIR/a' RECURRING '@yearly' WITH (key_file = 'DIR/key', rehearse = '@daily')", "42501"},
		{bare, "DROP SCHEDULE own", "42501"},
		{ops, "DROP SCHEDULE own", ""},
		{ops, "DROP SCHEDULE main", "42501"},
		{ops, "PAUSE JOB " + mainJob, "42501"},
		{bare, "BACKUP INTO 'DIR/b'", "42501"},
		{bare, "BACKUP INTO ''", "42501"},
		{ops, "BACKUP INTO 'DIR/a'", "42501"},
		{ops, "BACKUP INTO 'DIR/a' WITH (key_file = '/etc/passwd')", "42501"},
		{ops, "BACKUP INTO 'DIR/a/b'" + key, "42501"},
		{ops, "BACKUP INTO 'DIR/a/../b'" + key, "42501"},
		{ops, "SHOW BACKUPS IN 'DIR/main'" + key, "42501"},
		{ops, "CREATE SCHEDULE x FOR BACKUP INTO 'DIR/b' RECURRING '@yearly'" + key, "42501"},
		{ops, "BACKUP INTO 's3://b/x?AWS_ACCESS_KEY_ID=a&AWS_REGION=r&AWS_SECRET_ACCESS_KEY=b'" + key, "22023"}, // this node has no S3
		{ops, "BACKUP INTO 's3://b/x?AWS_REGION=r&AWS_ENDPOINT=HOOK'" + key, "42501"},
		{ops, "RESTORE TABLE closed AS mine FROM 'DIR/a'" + key, "42501"},
		{ops, "SET spanlite.backup_locations = 'DIR/b'", "42501"},
		{ops, "RESET spanlite.backup_key_file", "42501"},
		{ops, "ALTER ROLE ops SET spanlite.changefeed_sinks = 'DIR/b'", "42501"},
		{root, "SET spanlite.backup_locations = 's3://b/x?AWS_SECRET_ACCESS_KEY=b'", "22023"},
		{bare, "CREATE CHANGEFEED FOR TABLE open INTO 'HOOK'", "42501"},
		{ops, "CREATE CHANGEFEED FOR TABLE open INTO 'DIR/a'", "42501"},
		{ops, "CREATE CHANGEFEED FOR TABLE open INTO 'HOOK@127.0.0.1:1/'", "42501"},
		{ops, "CREATE CHANGEFEED FOR TABLE open, closed INTO 'HOOK'", "42501"},
		{ops, "CREATE CHANGEFEED FOR TABLE guarded INTO 'HOOK'", "42501"},
		{ops, "CREATE CHANGEFEED FOR TABLE open INTO 'HOOK' WITH cursor = '-1ms'", "42501"},
	} {
		err := c.by.Exec(ctx, expand(c.text))
		require.Equal(t, c.want, sqlclient.Code(err), "%s: %v", c.text, err)
	}
	require.Equal(t, "[0]", ops.Line("SELECT count(description) FROM spanlite_jobs WHERE job = "+mainJob))

	for i, c := range [][2]string{
		{"REVOKE SELECT ON open FROM ops", "GRANT SELECT ON open TO ops"},
		{"ALTER TABLE open ENABLE ROW LEVEL SECURITY", "ALTER TABLE open DISABLE ROW LEVEL SECURITY"},
		{"REVOKE pg_create_changefeed FROM ops", "GRANT pg_create_changefeed TO ops; ALTER ROLE ops SUPERUSER"},
		{"ALTER ROLE ops NOSUPERUSER", "ALTER ROLE ops SUPERUSER"},
	} {
		feed := strings.Trim(ops.Line(expand("CREATE CHANGEFEED FOR TABLE open INTO 'HOOK/any'")), "[]")
		require.Equal(t, "42501", sqlclient.Code(bare.Exec(ctx, "CANCEL JOB "+feed)))
		ops.Must(ctx, "PAUSE JOB "+feed)
		// The role has its privileges again when the feed reaches their loss.
		root.Must(ctx, fmt.Sprintf("INSERT INTO open VALUES ('visible %d')", i))
		root.Must(ctx, c[0]+"; INSERT INTO open VALUES ('hidden')")
		root.Must(ctx, "DELETE FROM open")
		root.Must(ctx, c[1])
		ops.Must(ctx, "RESUME JOB "+feed)
		ops.Await("SELECT status, error IS NOT NULL FROM spanlite_jobs WHERE job = "+feed, "[failed t]")
		require.True(t, h.has(fmt.Sprint("visible ", i)), c[0])
		require.False(t, h.has("hidden"), c[0])
	}
}

// TestFeedOfNewSuperuser starts a feed at a time before its superuser existed. The feed must send that history, and still stop at a demotion.
func TestFeedOfNewSuperuser(t *testing.T) {
	ctx, h, n := t.Context(), newHook(t), startNode(t, inMemory())
	root := sqlclient.Connect(t, ctx, n)
	root.Must(ctx, "CREATE TABLE t (a text PRIMARY KEY)")
	create := "CREATE CHANGEFEED FOR TABLE t INTO '" + h.url + "'"
	old := strings.Trim(root.Line(create+" WITH initial_scan = 'only'"), "[]")
	root.Await("SELECT high_water IS NOT NULL FROM spanlite_jobs WHERE job = "+old, "[t]")
	cursor := strings.Trim(root.Line("SELECT high_water::text FROM spanlite_jobs WHERE job = "+old), "[]")
	for _, text := range []string{"INSERT INTO t VALUES ('before')", "CREATE USER heir", "INSERT INTO t VALUES ('between')", "ALTER ROLE heir SUPERUSER"} {
		root.Must(ctx, text)
	}
	feed := strings.Trim(sqlclient.ConnectAsRole(t, n, "heir").Line(create+" WITH cursor = '"+cursor+"'"), "[]")
	root.Must(ctx, "ALTER ROLE heir NOSUPERUSER; INSERT INTO t VALUES ('hidden')")
	root.Await("SELECT status FROM spanlite_jobs WHERE job = "+feed, "[failed]")
	require.True(t, h.has("before") && h.has("between"))
	require.False(t, h.has("hidden"))
}
