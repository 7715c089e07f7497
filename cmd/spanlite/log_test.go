//go:build linux

package main

import (
	"archive/zip"
	"bufio"
	"context"
	"encoding/json"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// startAlone starts a single node in the current folder, and connects to it. It also returns the flag for administrative commands.
func startAlone(t *testing.T, stdout, stderr *os.File, flags ...string) (node *exec.Cmd, conn *pgx.Conn, host string) {
	ports := freePorts(t, 2)
	node = program(t, nil, append([]string{"start", "--store=data", "--http-addr=", "--listen-addr=127.0.0.1:" + ports[0],
		"--sql-addr=127.0.0.1:" + ports[1]}, flags...)...)
	node.Stdout, node.Stderr = stdout, stderr
	require.NoError(t, node.Start())
	t.Cleanup(func() { _ = node.Wait() })
	await(t, "the node accepts clients", func() bool {
		var err error
		conn, err = pgx.Connect(t.Context(), "postgresql://root@127.0.0.1:"+ports[1]+"/postgres?sslmode=disable")
		return err == nil
	})
	t.Cleanup(func() { conn.Close(context.Background()) })
	return node, conn, "--host=127.0.0.1:" + ports[0]
}

// blockedPipe creates a named pipe that is full of empty lines. Its files are a reader and a writer.
func blockedPipe(t *testing.T, name string) (r, w *os.File) {
	require.NoError(t, syscall.Mkfifo(name, 0o600))
	r, err := os.OpenFile(name, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	t.Cleanup(func() { r.Close() })
	fd, err := syscall.Open(name, syscall.O_WRONLY|syscall.O_NONBLOCK|syscall.O_CLOEXEC, 0)
	require.NoError(t, err)
	for err == nil {
		_, err = syscall.Write(fd, []byte(strings.Repeat("\n", 4096)))
	}
	require.NoError(t, syscall.SetNonblock(fd, false))
	w = os.NewFile(uintptr(fd), name)
	t.Cleanup(func() { w.Close() })
	return r, w
}

func execute(t *testing.T, conn *pgx.Conn, texts ...string) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	for _, text := range texts {
		_, err := conn.Exec(ctx, text)
		require.NoError(t, err)
	}
}

// TestBlockedLog checks that a node serves, reloads and stops although all its outputs are blocked.
func TestBlockedLog(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for time-outs")
	}
	t.Chdir(t.TempDir())
	_, w := blockedPipe(t, "log")
	node, conn, _ := startAlone(t, w, w, "--log-file=log")
	require.NoError(t, node.Process.Signal(syscall.SIGHUP))
	execute(t, conn, "CREATE TABLE t (i int)", "ALTER TABLE t ADD j int", "SELECT j FROM t")
	require.NoError(t, node.Process.Signal(syscall.SIGTERM))
	defer time.AfterFunc(time.Minute, func() { _ = node.Process.Kill() }).Stop()
	require.NoError(t, node.Wait())
}

// TestFloodedLog checks what a blocked standard error receives when it continues. All of it must be JSON, until the process ends.
func TestFloodedLog(t *testing.T) {
	t.Chdir(t.TempDir())
	r, w := blockedPipe(t, "log")
	stdout, err := os.Create("stdout")
	require.NoError(t, err)
	defer stdout.Close()
	node, conn, _ := startAlone(t, stdout, w, "--log-format=json", "--drain-wait=1h")
	require.NoError(t, w.Close())
	execute(t, conn, "SET log_statement = 'all'")
	for range 20 {
		execute(t, conn, "SELECT 1 -- "+strings.Repeat("x", 1<<20))
	}
	for range 300 { // short lines fill the rest of the queue
		execute(t, conn, "SELECT 1")
	}
	defer time.AfterFunc(time.Minute, func() { _ = node.Process.Kill() }).Stop()

	var last string
	lines, signals := bufio.NewScanner(r), 0
	for lines.Scan() {
		var line struct{ Msg string }
		if len(lines.Bytes()) > 0 {
			require.NoError(t, json.Unmarshal(lines.Bytes(), &line), "%.200s", lines.Text())
		}
		if last = line.Msg; signals == 0 && strings.Contains(last, "were dropped") || strings.Contains(last, "is draining") {
			signals++
			require.NoError(t, node.Process.Signal(syscall.SIGTERM))
		}
	}
	require.NoError(t, lines.Err())
	require.Contains(t, last, "second signal")
}

func TestWarningsSurviveFlood(t *testing.T) {
	t.Chdir(t.TempDir())
	r, w := blockedPipe(t, "log")
	defer func(f *os.File) { os.Stderr = f }(os.Stderr)
	os.Stderr = w
	log, err := openLog(logOptions{level: "info", format: "text"}, "n1")
	require.NoError(t, err)
	for size := 1 << 20; size > 0; size /= 16 {
		for range 20 {
			log.Info(strings.Repeat("x", size))
		}
	}
	log.own().Warn("the disk is slow" + strings.Repeat(".", 1000))
	go func() {
		log.close(time.Minute)
		w.Close()
	}()
	text, err := io.ReadAll(r)
	require.NoError(t, err)
	require.True(t, strings.Contains(string(text), "the disk is slow"))
}

func TestReportHasEffectiveFlags(t *testing.T) {
	t.Chdir(t.TempDir())
	out, err := os.Create("out")
	require.NoError(t, err)
	defer out.Close()
	_, _, host := startAlone(t, out, out, "--gc-ttl=5h", "--otlp-endpoint=http://127.0.0.1:1")
	succeed(t, nil, "debug", "zip", "report.zip", "--cpu-profile=0", host)
	archive, err := zip.OpenReader("report.zip")
	require.NoError(t, err)
	defer archive.Close()
	text, err := fs.ReadFile(archive, "n1/flags.json")
	require.NoError(t, err)
	var flags map[string]string
	require.NoError(t, json.Unmarshal(text, &flags))
	require.Equal(t, "5h0m0s", flags["gc-ttl"])
	require.Equal(t, "[hidden]", flags["otlp-endpoint"])
	for name, value := range flags {
		if name != "drain-wait" {
			require.NotContains(t, []string{"0", "0s"}, value, name)
		}
	}
}
