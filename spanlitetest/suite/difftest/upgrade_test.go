package difftest

import (
	"context"
	"flag"
	"hash/fnv"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite"
)

var earlierProgram = flag.String("earlier", "", "the spanlite program of an earlier release, for TestEarlierRelease")

// TestEarlierRelease runs the first part of each file on an earlier release. Then it opens the store with the present program, and
// runs the rest. The answers must be those of PostgreSQL.
//
// The earlier release may lack features. PostgreSQL does not run the statements that it refuses, so that both have the same
// objects. The log has the statements that only the earlier release has accepted, because they can cause later differences.
func TestEarlierRelease(t *testing.T) {
	needOracle(t)
	if *earlierProgram == "" {
		t.Skip("set -earlier to the program of an earlier release")
	}
	paths, err := filepath.Glob("testdata/diff/*.sql")
	require.NoError(t, err)
	dir := t.TempDir()
	earlier := startEarlier(t, dir)
	rest := map[string][]statement{}
	for _, path := range paths {
		rest[path] = begin(t, path, earlier)
	}
	require.NoError(t, earlier.cmd.Process.Signal(syscall.SIGTERM))
	require.NoError(t, earlier.cmd.Wait())

	srv, err := spanlite.Start(t.Context(), spanlite.Options{Dir: dir, NoSocket: true, MemoryBytes: 1 << 30, DictionaryDir: DictionaryDir(), ExtensionDir: extensionDir})
	require.NoError(t, err)
	defer srv.Close()
	require.NoError(t, enablePrepared(t.Context(), &srv.Config("defaultdb").Config))
	for _, path := range paths {
		t.Run(strings.TrimSuffix(filepath.Base(path), ".sql"), func(t *testing.T) {
			database := upgradeDatabase(path)
			p := &pair{postgres: connect(t, shared.postgres(database)), spanlite: connect(t, &srv.Config(database).Config)}
			for _, s := range rest[path] {
				if d := p.differ(t.Context(), s.sql, simple); d != "" && s.differs == "" {
					t.Errorf("%s:%d: %s\n   %s", path, s.line, s.sql, d)
				}
			}
		})
	}
}

// upgradeDatabase returns the name of the database for a file.
func upgradeDatabase(path string) string {
	return "upgrade_" + strings.TrimSuffix(filepath.Base(path), ".sql")
}

// begin runs a part of a file on PostgreSQL and on an earlier release. It returns the other statements.
func begin(t *testing.T, path string, earlier *earlierNode) []statement {
	statements, err := parseFile(path)
	require.NoError(t, err)
	database := upgradeDatabase(path)
	p := &pair{postgres: newDatabase(t, shared.postgres, database), spanlite: newDatabase(t, earlier.config, database)}
	defer p.postgres.conn.Close(t.Context())
	defer p.spanlite.conn.Close(t.Context())
	run := func(c *client, sql string) error {
		ctx, cancel := context.WithTimeout(t.Context(), statementTimeout)
		defer cancel()
		return c.run(ctx, sql, simple).err
	}
	h := fnv.New32a()
	h.Write([]byte(path))
	least := len(statements)/4 + int(h.Sum32())%(len(statements)/2+1)
	for i, s := range statements {
		if i >= least && p.postgres.conn.TxStatus() == 'I' {
			return statements[i:]
		}
		if run(p.spanlite, s.sql) != nil && p.postgres.conn.TxStatus() == 'I' {
			continue
		}
		if err := run(p.postgres, s.sql); err != nil && !p.spanlite.failed {
			t.Logf("%s:%d: only the earlier release accepts: %s\n   %v", path, s.line, s.sql, err)
		}
	}
	return nil
}

// earlierNode is a process of an earlier release.
type earlierNode struct {
	cmd  *exec.Cmd
	addr string
}

func startEarlier(t *testing.T, dir string) *earlierNode {
	freeAddr := func() string {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		require.NoError(t, err)
		defer l.Close()
		return l.Addr().String()
	}
	e := &earlierNode{addr: freeAddr()}
	e.cmd = exec.Command(*earlierProgram, "start", "--insecure", "--store="+dir, "--listen-addr="+freeAddr(), "--sql-addr="+e.addr, "--http-addr="+freeAddr())
	e.cmd.Stderr = os.Stderr
	require.NoError(t, e.cmd.Start())
	t.Cleanup(func() { _ = e.cmd.Process.Kill() }) // after a failure
	require.Eventually(t, func() bool {
		conn, err := pgconn.ConnectConfig(t.Context(), e.config(""))
		return err == nil && conn.Close(t.Context()) == nil
	}, time.Minute, 100*time.Millisecond)
	return e
}

func (e *earlierNode) config(database string) *pgconn.Config {
	if database == "" {
		database = "defaultdb"
	}
	return urlConfig("postgres://root@" + e.addr + "/?sslmode=disable")(database)
}
