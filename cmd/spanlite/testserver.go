package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/spanlitetest/cluster"
)

func newTestServer() *cobra.Command {
	var o testServerOptions
	cmd := &cobra.Command{
		Use:   "test-server [flags] [-- COMMAND...]",
		Short: "Start a node in memory for the tests of a program in any language",
		Long: `Start a node in memory, run a command, and end with the exit code of the command:

  spanlite test-server -- pytest

The command finds the node in DATABASE_URL, and in PGHOST, PGPORT, PGUSER and PGDATABASE.
Each test can create its own database, also as a copy: CREATE DATABASE test_1 TEMPLATE shop.
SELECT spanlite.advance_clock('30 days') moves the clock of the server.

With --nodes=3, start a cluster that tests can break: SELECT spanlite.kill(1). DATABASE_URL, PGHOST
and PGPORT then lead to the first node that runs, and SPANLITE_NODES_URL lists all nodes. The
functions for faults also work at SPANLITE_CONTROL_URL, which no fault strikes. Without a command,
the control URL is the second line of the output, and the list is the third.

Without a command, print the URL as the first line of the output, and run until SIGTERM,
SIGHUP or Ctrl-C. If the standard input is a pipe, its end also stops the node. So a program
that starts the node with a pipe never leaves it behind, even if it crashes.`,
		Args: cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, command []string) error {
			signals := make(chan os.Signal, 2)
			signal.Notify(signals, syscall.SIGTERM, syscall.SIGHUP, os.Interrupt)
			defer signal.Stop(signals)
			tuning, end := context.WithCancel(context.Background())
			var tuner sync.WaitGroup
			defer tuner.Wait()
			defer end()
			tuner.Go(func() { tuneGC(tuning, server.MemoryLimit(), func() int64 { return 0 }) })
			return runTestServer(cmd.Context(), o, command, testProcess{os.Stdin, os.Stdout, os.Stderr, os.Environ(), signals})
		},
	}
	cmd.Flags().SetInterspersed(false) // the flags after the command's name are its own
	cmd.Flags().StringVar(&o.sqlAddr, "sql-addr", "127.0.0.1:0", "where clients connect; port 0 is a free one")
	cmd.Flags().IntVar(&o.nodes, "nodes", 1, "the number of nodes; several nodes get consecutive ports, and SQL functions for faults")
	return cmd
}

type testServerOptions struct {
	sqlAddr string
	nodes   int
}

// testNodesMax limits the memory of a test server.
const testNodesMax = 9

// testURLs are the addresses of a test server. Only a cluster has control and nodes.
type testURLs struct{ database, control, nodes string }

// start starts the server. It returns the URLs for clients, and a function that stops the server.
func (o testServerOptions) start(ctx context.Context) (urls testURLs, stop func() error, err error) {
	if o.nodes < 1 || o.nodes > testNodesMax {
		return urls, nil, fmt.Errorf("--nodes must be between 1 and %d", testNodesMax)
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	logger, err := newLogger("error", "text")
	if err != nil {
		return urls, nil, err
	}
	if o.nodes > 1 {
		s, err := cluster.Serve(ctx, o.sqlAddr, cluster.Options{Nodes: o.nodes, Logger: logger})
		if err != nil {
			return urls, nil, err
		}
		return testURLs{s.CommonURL(), s.ControlURL(), s.URL()}, s.Close, nil
	}
	node, err := server.Start(ctx, server.Config{
		SQLAddr: o.sqlAddr, ListenAddr: "none", CacheBytes: 64 << 20, SQLMemoryBytes: 256 << 20, Logger: logger,
		Time: tick.NewClock(),
	})
	if err != nil {
		return urls, nil, err
	}
	return testURLs{database: node.URL()}, node.Stop, nil
}

// testProcess is what a test server gets from the program that starts it.
type testProcess struct {
	stdin, stdout, stderr *os.File
	environment           []string
	signals               <-chan os.Signal
}

// runTestServer runs a server for the duration of a command, or without one until it is told to stop.
func runTestServer(ctx context.Context, o testServerOptions, command []string, p testProcess) error {
	urls, stop, err := o.start(ctx)
	if err != nil {
		return err
	}
	if len(command) == 0 {
		return errors.Join(p.serve(urls), stop())
	}
	err = p.run(urls, command)
	if err := stop(); err != nil { // the result of the tests stands
		fmt.Fprint(p.stderr, errorLine(err))
	}
	return err
}

// serve prints the URLs, and waits for a signal or for the end of a pipe. It reads no other kind of input: a shell gives /dev/null
// to a job in the background, or suspends the job if it reads the terminal.
func (p testProcess) serve(urls testURLs) error {
	if _, err := fmt.Fprintln(p.stdout, strings.TrimSpace(urls.database+"\n"+urls.control+"\n"+urls.nodes)); err != nil {
		return err
	}
	ended := make(chan struct{})
	// The pipes of Node.js are sockets.
	if info, err := p.stdin.Stat(); err == nil && info.Mode()&(fs.ModeNamedPipe|fs.ModeSocket) != 0 {
		go func() { // may run until the process ends, because reading cannot be interrupted
			defer close(ended)
			io.Copy(io.Discard, p.stdin)
		}()
	}
	select {
	case <-ended:
		fmt.Fprintln(p.stderr, "spanlite: the test server stops, because its standard input has ended")
	case <-p.signals:
	}
	return nil
}

// run runs a command and returns its exit code, with the conventions of a shell. Signals go to the command, so that it still has
// the server while it cleans up.
func (p testProcess) run(urls testURLs, command []string) error {
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = p.stdin, p.stdout, p.stderr
	var err error
	if cmd.Env, err = clientEnvironment(p.environment, urls); err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		fmt.Fprint(p.stderr, errorLine(err))
		if errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist) {
			return exitCode(127)
		}
		return exitCode(126)
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	for {
		select {
		case s := <-p.signals:
			// A terminal sends Ctrl-C to the command too. Many test runners skip their cleanup after a second one.
			if s != os.Interrupt || !p.hasTerminal() {
				_ = cmd.Process.Signal(s) // fails if the command has just ended
			}
		case err := <-ended:
			exit, ok := errors.AsType[*exec.ExitError](err)
			if !ok {
				return err
			}
			if status, ok := exit.Sys().(syscall.WaitStatus); ok && status.Signaled() {
				return exitCode(128 + int(status.Signal()))
			}
			return exitCode(exit.ExitCode())
		}
	}
}

func (p testProcess) hasTerminal() bool {
	return slices.ContainsFunc([]*os.File{p.stdin, p.stdout, p.stderr}, func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) })
}

// otherServer has the prefixes of the variables that would lead a client to another server, or make it refuse this one.
var otherServer = []string{"PGHOSTADDR=", "PGSERVICE", "PGPASS", "PGSSL", "PGGSS", "PGREQUIRE", "PGCHANNELBINDING=", "PGTARGETSESSIONATTRS=", "SPANLITE_CONTROL_URL=", "SPANLITE_NODES_URL="}

// clientEnvironment returns an environment in which clients connect to a server. Of two values for a variable, the later one counts.
func clientEnvironment(inherited []string, urls testURLs) ([]string, error) {
	u, err := url.Parse(urls.database)
	if err != nil {
		return nil, err
	}
	env := slices.DeleteFunc(slices.Clone(inherited), func(variable string) bool {
		return slices.ContainsFunc(otherServer, func(prefix string) bool { return strings.HasPrefix(variable, prefix) })
	})
	env = append(env, "DATABASE_URL="+urls.database, "SPANLITE_URL="+urls.database, "PGHOST="+u.Hostname(),
		"PGPORT="+u.Port(), "PGUSER="+u.User.Username(), "PGDATABASE="+strings.TrimPrefix(u.Path, "/"), "PGSSLMODE=disable")
	if urls.control != "" {
		env = append(env, "SPANLITE_CONTROL_URL="+urls.control, "SPANLITE_NODES_URL="+urls.nodes, "PGCONNECT_TIMEOUT="+u.Query().Get("connect_timeout"))
	}
	return env, nil
}
