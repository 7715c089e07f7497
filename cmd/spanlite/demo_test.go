//go:build linux

package main

import (
	"bufio"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestDemo(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: starts and kills processes")
	}
	dir := t.TempDir()
	env := []string{"TMPDIR=" + dir, "SPANLITE_CERTS_DIR=/nowhere"}
	isEmpty := func() bool {
		files, err := os.ReadDir(dir)
		return err == nil && len(files) == 0
	}

	demo := program(t, env, "demo")
	demo.Stdin = strings.NewReader(`\kill 1
\status
\kill 2
\restart 1
SELECT 'total ' || sum(balance) FROM account;`)
	out, err := demo.CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Regexp(t, `(?s)n1 is dead.*All clients commit.*n1  dead\nn2  running.*Only 1 of 3.*n1 is back.*total 1000000.00`, string(out))
	audits := regexp.MustCompile(`has (\d+) of the (\d+) acknowledged`).FindAllStringSubmatch(string(out), -1)
	require.Len(t, audits, 3)
	for _, counts := range audits {
		require.Equal(t, counts[2], counts[1])
	}
	require.True(t, isEmpty())

	// The nodes of a demo that is killed end by themselves.
	demo = program(t, env, "demo", "--nodes=1", "--empty")
	_, err = demo.StdinPipe()
	require.NoError(t, err)
	output, err := demo.StdoutPipe()
	require.NoError(t, err)
	require.NoError(t, demo.Start())
	for lines := bufio.NewScanner(output); !strings.Contains(lines.Text(), "console"); {
		require.True(t, lines.Scan())
	}
	require.NoError(t, demo.Process.Kill())
	require.Error(t, demo.Wait())
	await(t, "the node has deleted its store", isEmpty)
}

// TestInitWaits runs init before its node starts.
func TestInitWaits(t *testing.T) {
	if testing.Short() {
		t.Skip("-short: waits for seconds")
	}
	addr := "127.0.0.1:" + freePorts(t, 1)[0]
	initialise := program(t, nil, "init", "--host="+addr)
	messages, err := initialise.StderrPipe()
	require.NoError(t, err)
	require.NoError(t, initialise.Start())
	line, err := bufio.NewReader(messages).ReadString('\n')
	require.NoError(t, err)
	require.Contains(t, line, "waiting for a node")
	background(t, nil, "start", "--store="+t.TempDir(), "--listen-addr="+addr, "--join="+addr, "--sql-addr=127.0.0.1:0", "--http-addr=")
	require.NoError(t, initialise.Wait())

	// The shell takes the same flag.
	await(t, "the shell connects", func() bool {
		out, _ := program(t, []string{"PGPORT=1"}, "sql", "--host="+addr, "-d", "postgres", "-e", "SELECT 'in ' || current_database()").Output()
		return strings.Contains(string(out), "in postgres")
	})
}
