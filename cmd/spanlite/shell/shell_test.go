package shell

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite"
)

// open returns a shell on a new node. Its results, notices and errors go to out.
func open(t *testing.T) (s *Shell, out *bytes.Buffer) {
	node, err := spanlite.Start(t.Context(), spanlite.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { node.Close() })
	server, err := pgconn.ParseConfig(node.URL())
	require.NoError(t, err)
	out = new(bytes.Buffer)
	s, err = Open(t.Context(), Config{Server: server, In: strings.NewReader(""), Out: out, Err: out,
		Print: func(out io.Writer, columns []string, rows [][]string) error {
			for _, row := range append([][]string{columns}, rows...) {
				fmt.Fprintln(out, strings.TrimSpace(strings.Join(row, " | ")))
			}
			return nil
		}})
	require.NoError(t, err)
	t.Cleanup(s.Close)
	return s, out
}

// TestScripts runs the files in testdata, each in a new folder. The commands are
//
//	run        executes the input as a script
//	complete   prints the candidates for each line of the input, which ends at a |
func TestScripts(t *testing.T) {
	dir, err := filepath.Abs("testdata")
	require.NoError(t, err)
	datadriven.Walk(t, dir, func(t *testing.T, path string) {
		s, out := open(t)
		t.Chdir(t.TempDir())
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			out.Reset()
			if d.Cmd == "complete" {
				for line := range strings.Lines(d.Input) {
					line, _, _ = strings.Cut(line, "|")
					start, candidates := s.complete(t.Context(), line)
					fmt.Fprintf(out, "%s%q\n", line[:start], candidates)
				}
				return out.String()
			}
			require.NoError(t, os.WriteFile("script", []byte(d.Input), 0o600))
			if err := include(t.Context(), s, "script"); err != nil {
				fmt.Fprintln(out, err)
			}
			return strings.ReplaceAll(out.String(), s.conn.Conn().RemoteAddr().String(), "ADDR")
		})
	})
}

// TestLongCopy copies more rows than the buffers of a socket hold, with a notice for each.
func TestLongCopy(t *testing.T) {
	s, out := open(t)
	require.NoError(t, s.Execute(t.Context(), `CREATE TABLE t (v text);
		CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$BEGIN RAISE NOTICE '%', new.v; RETURN NULL; END$$;
		CREATE TRIGGER f BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()`))
	file := filepath.Join(t.TempDir(), "rows")
	require.NoError(t, os.WriteFile(file, []byte(strings.Repeat(strings.Repeat("x", 10_000)+"\n", 2000)), 0o600))
	require.NoError(t, s.Execute(t.Context(), `\copy t from '`+file+`'`))
	require.Equal(t, 2000, strings.Count(out.String(), "NOTICE"))
}

func TestCancelKeepsSession(t *testing.T) {
	s, _ := open(t)
	observer, err := Open(t.Context(), s.cfg)
	require.NoError(t, err)
	defer observer.Close()
	session, result := s.conn.PID(), make(chan error, 1)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	go func() { result <- s.Execute(ctx, "SELECT pg_sleep(60)") }()
	require.Eventually(t, func() bool {
		_, rows, _ := observer.fetch(t.Context(), "SELECT 1 FROM pg_stat_activity WHERE query = 'SELECT pg_sleep(60)'")
		return len(rows) > 0
	}, time.Minute, time.Millisecond)
	cancel()
	require.ErrorContains(t, <-result, "57014")
	require.NoError(t, s.Execute(t.Context(), "SELECT 1"))
	require.Equal(t, session, s.conn.PID())
}

func TestHistory(t *testing.T) {
	t.Setenv("SPANLITE_HISTORY", filepath.Join(t.TempDir(), "history"))
	first, second := openTerminal(nil), openTerminal(nil)
	first.remember("SELECT a, -- why\n  'b  c'\nFROM t;\n")
	first.remember("ALTER ROLE a PASSWORD 'x';\n")
	second.remember(`\d t`)
	first.close(t.Output())
	second.close(t.Output())
	lines, err := readHistory()
	require.NoError(t, err)
	require.Equal(t, []string{"SELECT a, 'b  c' FROM t;", `\d t`}, lines)
}
