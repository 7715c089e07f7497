//go:build linux

package main

import (
	"crypto/tls"
	"fmt"
	"net"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/spanlite/spanlite/cmd/spanlite/config"
	"github.com/spanlite/spanlite/server/doctor"
)

// This file runs the program as a process, and treats it as systemd and logrotate do.

// TestMain makes the test binary act as the program if it is started under the program's name. This saves a second build.
func TestMain(m *testing.M) {
	if os.Args[0] == "spanlite" {
		main()
		return
	}
	os.Exit(m.Run())
}

// program returns a command for the program, with env as its whole environment.
func program(t *testing.T, env []string, args ...string) *exec.Cmd {
	self, err := os.Executable()
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), self, args...)
	cmd.Args[0], cmd.Env = "spanlite", append([]string{}, env...)
	return cmd
}

// succeed runs the program and returns its output.
func succeed(t *testing.T, env []string, args ...string) string {
	t.Helper()
	out, err := program(t, env, args...).CombinedOutput()
	require.NoError(t, err, "%s: %s", args, out)
	return string(out)
}

// background starts the program. It is killed at the end of the test.
func background(t *testing.T, env []string, args ...string) *exec.Cmd {
	return startInBackground(t, program(t, env, args...))
}

func startInBackground(t *testing.T, cmd *exec.Cmd) *exec.Cmd {
	out := new(lockedBuffer)
	cmd.Stdout, cmd.Stderr = out, out
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("output of %s:\n%s", cmd.Args, out)
		}
	})
	return cmd
}

func await(t *testing.T, what string, condition func() bool) {
	t.Helper()
	require.Eventually(t, condition, time.Minute, 50*time.Millisecond, what)
}

func awaitInFile(t *testing.T, name, text string) {
	t.Helper()
	await(t, name+" has "+text, func() bool {
		b, _ := os.ReadFile(name)
		return strings.Contains(string(b), text)
	})
}

// listenAsSystemd returns the variable for a service's socket, and a function that waits for a message of the service.
func listenAsSystemd(t *testing.T) (variable string, expect func(state string)) {
	name := fmt.Sprintf("@spanlite-test-%d", os.Getpid())
	socket, err := net.ListenPacket("unixgram", name)
	require.NoError(t, err)
	t.Cleanup(func() { socket.Close() })
	return "NOTIFY_SOCKET=" + name, func(state string) {
		require.NoError(t, socket.SetReadDeadline(time.Now().Add(time.Minute)))
		for message := make([]byte, 1024); ; {
			n, _, err := socket.ReadFrom(message)
			require.NoError(t, err, state)
			if strings.Contains(string(message[:n]), state) {
				return
			}
		}
	}
}

func TestService(t *testing.T) {
	t.Chdir(t.TempDir())
	ports := freePorts(t, 3)
	notify, expect := listenAsSystemd(t)
	env := []string{notify, "SPANLITE_CONFIG=node.yaml", "SPANLITE_CERTS_DIR=certs", "SPANLITE_HOST=localhost:" + ports[0],
		"SPANLITE_HTTP_ADDR=localhost:" + ports[2], "SPANLITE_LOG_LEVL=debug"}
	succeed(t, env, "cert", "create-ca")
	succeed(t, env, "cert", "create-node", "localhost")
	configure := func(more string) {
		text := fmt.Sprintf("store: ignored\nlisten-addr: localhost:%s\nsql-addr: localhost:%s\njoin: [localhost:%[1]s]\n"+
			"log-file: log\naudit-log: audit\n%[3]s", ports[0], ports[1], more)
		require.NoError(t, os.WriteFile("node.yaml", []byte(text), 0o600))
	}
	configure("log-level: warn")
	node := background(t, env, "start", "--store=data")
	hangUp := func() { require.NoError(t, node.Process.Signal(syscall.SIGHUP)) }

	// A node that waits for its cluster is not ready, and survives SIGHUP.
	awaitInFile(t, "log", "SPANLITE_LOG_LEVL")
	await(t, "the node waits for init", func() bool {
		out, err := program(t, env, "health").CombinedOutput()
		return err != nil && strings.Contains(string(out), "spanlite init")
	})
	configure("log-level: info\ndrain-wait: 1h")
	hangUp()
	awaitInFile(t, "log", "the configuration was reloaded")
	succeed(t, env, "init")
	expect("READY=1")
	succeed(t, env, "health")
	require.DirExists(t, "data")

	// The shell finds the node and the certificates through the same variables as the other commands.
	succeed(t, env, "cert", "create-client", "root")
	require.Contains(t, succeed(t, append(env, "PGHOST=", "PGPORT=", "PGUSER="), "sql", "-e", "SELECT 'I am ' || current_user"), "I am root")

	// An invalid file changes nothing, but the logs are reopened and the certificates are read.
	require.NoError(t, os.Rename("log", "log.old"))
	require.NoError(t, os.Rename("audit", "audit.old"))
	succeed(t, env, "cert", "create-node", "--overwrite", "localhost", "renewed")
	configure("log-level: error\nchache: 1GB")
	hangUp()
	awaitInFile(t, "log", "did you mean")
	awaitInFile(t, "log", "certificates were reloaded")
	conn, err := tls.Dial("tcp", "localhost:"+ports[2], &tls.Config{InsecureSkipVerify: true})
	require.NoError(t, err)
	require.Contains(t, conn.ConnectionState().PeerCertificates[0].DNSNames, "renewed")
	conn.Close()
	require.Error(t, program(t, env, "sql", "postgresql://eve:guess@localhost:"+ports[1]).Run())
	awaitInFile(t, "audit", "eve")

	// A valid file changes what can change. Each line now gets a file of its own.
	configure("cache: 1GB\nlog-file-size: 1\nlog-file-keep: 100")
	hangUp()
	awaitLogged := func(text string) {
		await(t, text, func() bool { return exec.Command("sh", "-c", `grep -q "$0" log log.[0-9]*`, text).Run() == nil })
	}
	awaitLogged("need a restart.*cache")
	awaitLogged("reloaded.*drain-wait=0s")
	require.FileExists(t, "log.2")
	require.NoError(t, node.Process.Signal(syscall.SIGTERM))
	expect("STOPPING=1")
	defer time.AfterFunc(time.Minute, func() { _ = node.Process.Kill() }).Stop()
	require.NoError(t, node.Wait(), "the drain does not wait for an hour")
}

func TestInvalidConfiguration(t *testing.T) {
	t.Chdir(t.TempDir())
	for text, want := range map[string]string{
		"sql_addr: x":                `node.yaml:1: unknown key "sql_addr"; did you mean "sql-addr"?`,
		"log-file-keep: 3":           "need --log-file",
		"log-file: a\naudit-log: a":  "different files",
		"log-level: loud":            "want debug",
		"sql-addr: example.com:7432": "not a loopback address",
	} {
		require.NoError(t, os.WriteFile("node.yaml", []byte(text), 0o600))
		for _, command := range []string{"start", "check-config"} {
			cmd := program(t, nil, command, "--store=data", "--config=node.yaml")
			out, _ := cmd.CombinedOutput()
			require.Contains(t, string(out), want)
			require.Equal(t, 2, cmd.ProcessState.ExitCode())
		}
	}
	require.NoDirExists(t, "data")
	out := succeed(t, []string{"SPANLITE_JOIN_TOKEN=swordfish"}, "check-config", "--store=data", "--join=a:1", "--certs-dir=c")
	require.Contains(t, out, "SPANLITE_JOIN_TOKEN")
	require.NotContains(t, out, "swordfish")
}

// TestVariablesOfTests checks that no variable of the tests configures the nodes that they start.
func TestVariablesOfTests(t *testing.T) {
	variables := regexp.MustCompile(`SPANLITE_\w+`).FindAllString(repositoryOnce().read("Makefile")+repositoryOnce().read(".ci/run"), -1)
	for _, variable := range variables {
		t.Setenv(variable, "1")
	}
	flags := newStart().Flags()
	for _, name := range append(config.Names(flags), environmentFlags...) {
		require.NotContains(t, variables, config.Variable(name))
	}
	require.Empty(t, config.Misspelled(flags))
	require.Subset(t, config.Names(flags), reloadable)
}

func TestManAndCompletion(t *testing.T) {
	require.Contains(t, succeed(t, nil, "__complete", "node", "dec"), "decommission")
	require.Contains(t, succeed(t, nil, "__complete", "start", "--log-level", ""), "warn")
	dir := t.TempDir()
	succeed(t, nil, "man", dir)
	require.FileExists(t, filepath.Join(dir, "spanlite-node-drain.1"))
	if _, err := exec.LookPath("groff"); err != nil {
		t.Skip("groff is not installed")
	}
	pages, err := filepath.Glob(filepath.Join(dir, "*.1"))
	require.NoError(t, err)
	out, err := exec.Command("groff", append([]string{"-k", "-man", "-Tutf8", "-P-cbou", "-wall"}, pages...)...).CombinedOutput()
	require.NoError(t, err)
	require.NotContains(t, string(out), "troff:")
	require.Contains(t, string(out), "Environment: SPANLITE_GC_TTL")
}

// TestRefusedStartKeepsCrashReport starts a node with a wrong key after a crash.
func TestRefusedStartKeepsCrashReport(t *testing.T) {
	t.Chdir(t.TempDir())
	ports, file := freePorts(t, 2), filepath.Join("store", crashFile)
	notify, expect := listenAsSystemd(t)
	start := func(digit string) *exec.Cmd {
		require.NoError(t, os.WriteFile("key", []byte(strings.Repeat(digit, 64)), 0o600))
		return program(t, []string{notify}, "start", "--store=store", "--encryption-key-file=key", "--http-addr=",
			"--listen-addr=localhost:"+ports[0], "--sql-addr=localhost:"+ports[1])
	}
	node := startInBackground(t, start("1"))
	expect("READY=1")
	require.NoError(t, node.Process.Signal(syscall.SIGABRT))
	require.Error(t, node.Wait())

	out, err := start("2").CombinedOutput()
	require.Error(t, err)
	require.Contains(t, string(out), "key")
	report, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Contains(t, string(report), "goroutine")
}

func TestHelpShowsTimeout(t *testing.T) {
	for command, end := range map[string]string{
		"standby follow": "0: never", "standby status": "(default 1m0s)", "debug recover": "(default 1h0m0s)",
		"node may-stop": "(default 24h0m0s)", "node drain": "(default 1h0m0s)", "node decommission": "(default 24h0m0s)",
	} {
		lines := regexp.MustCompile(`--timeout duration.*`).FindAllString(succeed(t, nil, strings.Fields(command+" --help")...), -1)
		require.Len(t, lines, 1, command)
		require.True(t, strings.HasSuffix(lines[0], end), "%s: %s", command, lines[0])
	}
}

func TestDoctorReportsIncompleteCheck(t *testing.T) {
	for check, verdict := range map[string]string{"unchecked": "was not checked", "insecure": "No finding needs attention"} {
		var out strings.Builder
		require.NoError(t, printFindings(&out, []doctor.Finding{{Severity: doctor.Notice, Check: check}}, "table"))
		require.Regexp(t, verdict+`.*\n$`, out.String())
	}
}

func TestShellFindsPasswordOfOtherRole(t *testing.T) {
	v, file := newVictim(t), filepath.Join(t.TempDir(), "pgpass")
	v.must(t, v.root, `CREATE USER "o'b c" PASSWORD 'other'`)
	require.NoError(t, os.WriteFile(file, []byte(v.node.SQLAddr()+":defaultdb:o'b c:other\n"), 0o600))
	for _, variable := range []string{"PGPASSWORD=other", "PGPASSFILE=" + file} {
		out := succeed(t, []string{variable}, "sql", v.url("eve")+"&password="+url.PathEscape(evesPassword), "-e", `\c - "o'b c"`)
		require.Contains(t, out, `as user "o'b c"`)
	}
}

// TestRestoreNamesWhatItLacks restores a cluster that has a schedule, a change feed and a slot.
func TestRestoreNamesWhatItLacks(t *testing.T) {
	v, location := newVictim(t), t.TempDir()
	restore := func() string {
		v.must(t, v.root, "BACKUP INTO '"+location+"'")
		return succeed(t, nil, "restore", location, "--store="+filepath.Join(t.TempDir(), "store"))
	}
	out := restore()
	for _, kind := range []string{"schedules of backups", "change feeds", "replication slots", "the key for secrets", "prepared transactions"} {
		require.Contains(t, out, kind)
	}
	require.NotContains(t, out, "the old cluster had")

	v.must(t, v.root, "SELECT pg_create_logical_replication_slot('reader', 'pgoutput')")
	v.must(t, v.root, "CREATE CHANGEFEED FOR diary INTO '"+t.TempDir()+"'")
	v.must(t, v.root, "CREATE SCHEDULE \"night\x1bly\" FOR BACKUP INTO '"+t.TempDir()+"' RECURRING '@yearly'")
	out = restore()
	require.Regexp(t, `the old cluster had:\n  changefeed .*diary.*\n  schedule .*night\\x1bly.*\n  replication slot reader\n$`, out)
	require.NotContains(t, out, "\x1b", "a name must not control the terminal")
}

func TestCheckClusterWithCertificate(t *testing.T) {
	v := newVictim(t)
	certificate := "&sslcert=" + filepath.Join(v.dir, "client.root.crt") + "&sslkey=" + filepath.Join(v.dir, "client.root.key")
	out := succeed(t, nil, "check-cluster", v.url("root")+certificate, "--duration=2s", "--report="+filepath.Join(t.TempDir(), "report"))
	require.Contains(t, out, "PASSED")
}
