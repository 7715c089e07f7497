package main

import (
	"bufio"
	"os"
	"strings"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// testServerRun is a running 'spanlite test-server'.
type testServerRun struct {
	output  *bufio.Reader
	signals chan os.Signal
	done    chan error
}

func pipe(t *testing.T) (r, w *os.File) {
	r, w, err := os.Pipe()
	require.NoError(t, err)
	t.Cleanup(func() { r.Close(); w.Close() })
	return r, w
}

func startTestServer(t *testing.T, stdin *os.File, command ...string) testServerRun {
	return startTestNodes(t, 1, stdin, command...)
}

func startTestNodes(t *testing.T, nodes int, stdin *os.File, command ...string) testServerRun {
	r, w := pipe(t)
	run := testServerRun{bufio.NewReader(r), make(chan os.Signal), make(chan error, 1)}
	environment := []string{"PATH=" + os.Getenv("PATH"), "PGHOST=production", "PGHOSTADDR=192.0.2.1", "PGSERVICE=production", "PGSSLMODE=require", "PGTZ=Asia/Tokyo"}
	go func() {
		run.done <- runTestServer(t.Context(), testServerOptions{sqlAddr: "127.0.0.1:0", nodes: nodes}, command, testProcess{stdin, w, w, environment, run.signals})
	}()
	return run
}

func (r testServerRun) line(t *testing.T) string {
	line, err := r.output.ReadString('\n')
	require.NoError(t, err)
	return strings.TrimSpace(line)
}

func requireServes(t *testing.T, url string) {
	conn, err := pgx.Connect(t.Context(), url)
	require.NoError(t, err)
	require.NoError(t, conn.Ping(t.Context()))
	require.NoError(t, conn.Close(t.Context()))
}

func TestTestServerEndsWithItsPipe(t *testing.T) {
	stdin, parent := pipe(t)
	run := startTestServer(t, stdin)
	requireServes(t, run.line(t))
	require.NoError(t, parent.Close())
	require.NoError(t, <-run.done)
}

func TestTestServerInTheBackground(t *testing.T) {
	null, err := os.Open(os.DevNull)
	require.NoError(t, err)
	defer null.Close()
	run := startTestServer(t, null)
	requireServes(t, run.line(t))
	select {
	case run.signals <- syscall.SIGTERM:
	case <-run.done:
		t.Fatal("the server has ended by itself")
	}
	require.NoError(t, <-run.done)
}

func TestTestServerRunsCommand(t *testing.T) {
	stdin, parent := pipe(t)
	run := startTestServer(t, stdin, "sh", "-c", `echo "$DATABASE_URL"
		echo "postgresql://$PGUSER@$PGHOST:$PGPORT/$PGDATABASE?sslmode=$PGSSLMODE"
		echo "$PGHOSTADDR$PGSERVICE$PGTZ"; read code; exit $code`)
	url := run.line(t)
	require.Equal(t, url, run.line(t))
	require.Equal(t, "Asia/Tokyo", run.line(t))
	requireServes(t, url)
	_, err := parent.WriteString("3\n")
	require.NoError(t, err)
	require.Equal(t, exitCode(3), <-run.done)

	require.NoError(t, <-startTestServer(t, stdin, "true").done)
	require.Equal(t, exitCode(127), <-startTestServer(t, stdin, "no-such-program").done)
}

func TestTestServerWithNodes(t *testing.T) {
	stdin, parent := pipe(t)
	run := startTestNodes(t, 3, stdin, "sh", "-c", `echo "$DATABASE_URL"; echo "$SPANLITE_CONTROL_URL"; echo "$SPANLITE_NODES_URL"
		echo "host=$PGHOST port=$PGPORT user=$PGUSER dbname=$PGDATABASE connect_timeout=$PGCONNECT_TIMEOUT"; read end`)
	url, control, nodes, parts := run.line(t), run.line(t), run.line(t), run.line(t)
	require.Regexp(t, `^host=127.0.0.1 port=\d+ user=root dbname=defaultdb connect_timeout=2$`, parts)
	require.NotContains(t, url, ",")
	require.Equal(t, 2, strings.Count(nodes, ","))
	for _, address := range []string{url, control, nodes, parts} {
		requireServes(t, address)
	}
	_, err := parent.WriteString("\n")
	require.NoError(t, err)
	require.NoError(t, <-run.done)
	require.ErrorContains(t, <-startTestNodes(t, 0, stdin, "true").done, "--nodes")
}

// TestTestServerPassesSignalsOn uses a command that cleans up after SIGTERM, and is killed by SIGUSR1. Under nohup, it would
// ignore SIGHUP.
func TestTestServerPassesSignalsOn(t *testing.T) {
	stdin, _ := pipe(t)
	run := startTestServer(t, stdin, "sh", "-c", `trap 'echo cleaning' TERM; echo "$DATABASE_URL"; while :; do sleep 0.01; done`)
	url := run.line(t)
	run.signals <- syscall.SIGTERM
	require.Equal(t, "cleaning", run.line(t))
	requireServes(t, url)
	run.signals <- syscall.SIGUSR1
	require.Equal(t, exitCode(128+syscall.SIGUSR1), <-run.done)
}
