package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"slices"
	"sync"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/term"

	"github.com/spanlite/spanlite/cmd/spanlite/config"
	"github.com/spanlite/spanlite/server"
)

// process runs a node for 'spanlite start'. It handles signals, owns the log, and reports its state to systemd.
type process struct {
	// args is the command line, and started has the options at the start.
	args    []string
	started *startOptions
	log     *processLog

	// mu is held during a reload, so that the node does not stop meanwhile.
	mu sync.Mutex
	// cfg is the configuration in effect. node is nil unless a node has started and is not stopping.
	cfg  server.Config
	node *server.Node
	// logger writes the lines of the process to log. Like the node, it names the address until the id is known.
	logger *slog.Logger
	// reloadPending is true if the last reload has found no node. The next node then reloads after its start.
	reloadPending bool
}

// runNode runs a node until a signal or a fatal error ends it.
func runNode(o *startOptions, args []string) error {
	// The handlers stay until the process exits, so that a late SIGHUP does not change its exit code.
	stops, hangups := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(stops, syscall.SIGTERM, os.Interrupt)
	signal.Notify(hangups, syscall.SIGHUP)
	log, err := openLog(o.log)
	if err != nil {
		return err
	}
	defer log.close()
	p := &process{args: args, started: o, log: log, cfg: o.cfg, logger: log.With("node", o.cfg.ListenAddr)}
	o.warnOfVariables(p.logger)
	p.cfg.Logger, p.cfg.CaptureLogs = log.Logger, true

	addSpareProcessors()
	tuneMalloc()
	running, end := context.WithCancel(context.Background())
	serving, drain := context.WithCancel(running)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer end()
	wg.Go(func() { tuneGC(running, server.MemoryLimit()) })
	wg.Go(func() { onSignal(running, hangups, p.reload) })
	wg.Go(func() {
		onSignal(running, stops, func() {
			if serving.Err() != nil {
				fmt.Fprintln(os.Stderr, "spanlite: second signal: stopping at once")
				os.Exit(1)
			}
			tellSystemd(daemon.SdNotifyStopping, "draining")
			drain()
		})
	})

	err = p.run(serving)
	if err != nil && log.file != nil { // main prints the error to standard error only
		p.logger.Error("the process ends", "error", err)
	}
	return err
}

// onSignal calls f for each signal, until ctx ends.
func onSignal(ctx context.Context, signals <-chan os.Signal, f func()) {
	for {
		select {
		case <-signals:
			f()
		case <-ctx.Done():
			return
		}
	}
}

// tellSystemd reports a change of state, if any, and the text for 'systemctl status'. It does nothing without systemd.
func tellSystemd(state, status string) {
	_, _ = daemon.SdNotify(false, "STATUS="+status+"\n"+state) // the node works without these messages
}

// run serves until ctx ends. It starts the node again if the node asks for this.
func (p *process) run(ctx context.Context) error {
	if err := fetchCertificate(ctx, p.started.cfg, p.started.joinToken); err != nil && ctx.Err() == nil {
		return err
	}
	for ctx.Err() == nil {
		if err := p.serve(ctx); !errors.Is(err, server.ErrRestart) {
			return err
		}
	}
	return nil
}

// serve starts a node and runs it. When ctx ends, it drains and stops the node.
func (p *process) serve(ctx context.Context) error {
	p.mu.Lock()
	cfg := p.cfg
	p.mu.Unlock()
	tellSystemd("", "starting; a node of a cluster waits for most other nodes, or for 'spanlite init'")
	node, err := server.Start(ctx, cfg)
	if err != nil {
		if ctx.Err() != nil {
			return nil // the node was stopped before it was ready
		}
		return err
	}
	p.setNode(node)
	printBanner(node, cfg)
	tellSystemd(daemon.SdNotifyReady, fmt.Sprintf("n%d serves SQL at %s", node.ID(), node.SQLAddr()))
	select {
	case <-ctx.Done():
		if term.IsTerminal(int(os.Stderr.Fd())) { // otherwise, standard error is a log, which has its own line
			fmt.Fprintln(os.Stderr, "spanlite: draining; a second signal stops at once")
		}
		_ = node.Drain(context.Background()) // each step has a time limit
		p.setNode(nil)
		return node.Stop()
	case err := <-node.Fatal():
		p.setNode(nil)
		if errors.Is(err, server.ErrRestart) {
			return cmp.Or(node.Stop(), err)
		}
		// The store can no longer be trusted. Do not flush anything: the log has all acknowledged writes.
		return err
	}
}

// printBanner prints how to connect to a node.
func printBanner(node *server.Node, cfg server.Config) {
	fmt.Printf("%s\n\n", server.Version())
	fmt.Printf("node:    n%d of cluster %s\n", node.ID(), node.ClusterID())
	fmt.Printf("store:   %s\n", cfg.StoreDir)
	if cfg.LogFile != "" {
		fmt.Printf("log:     %s\n", cfg.LogFile)
	}
	fmt.Printf("sql:     psql '%s'\n", node.URL())
	if u := node.ConsoleURL(); u != "" {
		fmt.Printf("console: %s\n", u)
	}
	// A token is a secret, and the output of a service or a container goes to a log.
	if !term.IsTerminal(int(os.Stdout.Fd())) {
		return
	}
	if token := node.JoinToken(); token != "" {
		fmt.Printf("join:    spanlite start --store=DIR --certs-dir=DIR --join=%s --join-token=%s\n", node.ListenAddr(), token)
	}
}

// setNode sets the node that reloads apply to. The node catches up with any reload during its start.
func (p *process) setNode(node *server.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.node = node; node != nil {
		p.logger = p.log.With("node", fmt.Sprintf("n%d", node.ID()))
	}
	if p.reloadPending {
		p.reloadNodeLocked()
	}
}

// reload handles SIGHUP. It reopens the files even if the configuration is invalid, because logrotate relies on this.
func (p *process) reload() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.log.reopen(); err != nil {
		p.logger.Warn("the log file cannot be reopened; the previous one stays in use", "error", err)
	}
	next, err := readStartOptions(p.args)
	var changed, pending []string
	if err == nil {
		changed, pending = p.adoptLocked(next)
	}
	p.reloadNodeLocked()
	if err != nil {
		p.logger.Warn("the configuration is invalid; the previous one stays in effect", "error", err)
		return
	}
	if len(pending) > 0 {
		p.logger.Warn("some changes of the configuration need a restart", "flags", pending)
	}
	p.logger.Info("the configuration was reloaded", "changed", changed)
}

// adoptLocked applies the reloadable flags. It returns their new values, and the names of other flags that differ from the start.
func (p *process) adoptLocked(next *startOptions) (changed, pending []string) {
	flags := maps.Clone(p.cfg.Flags)
	for _, name := range reloadable {
		if value := next.cfg.Flags[name]; value != flags[name] {
			flags[name], changed = value, append(changed, name+"="+value)
		}
	}
	p.cfg.Flags, p.cfg.DrainWait, p.cfg.DrainTimeout = flags, next.cfg.DrainWait, next.cfg.DrainTimeout
	p.log.adopt(next.log)
	pending = config.Changes(p.started.flags, next.flags)
	return changed, slices.DeleteFunc(pending, func(name string) bool { return slices.Contains(reloadable, name) })
}

func (p *process) reloadNodeLocked() {
	if p.reloadPending = p.node == nil; p.reloadPending {
		return
	}
	if err := p.node.Reload(p.cfg); err != nil {
		p.logger.Warn("a file cannot be reloaded; the previous one stays in use", "error", err)
	}
}
