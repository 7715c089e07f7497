package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/coreos/go-systemd/v22/daemon"
	"golang.org/x/term"

	"github.com/spanlite/spanlite/cmd/spanlite/config"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/version"
	"github.com/spanlite/spanlite/sql"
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
	// reloadPending is true if the last reload has found no node. The next node then reloads after its start.
	reloadPending bool
}

// runNode runs a node until a signal or a fatal error ends it.
func runNode(o *startOptions, args []string) error {
	// The handlers stay until the process exits, so that a late SIGHUP does not change its exit code.
	stops, hangups := make(chan os.Signal, 2), make(chan os.Signal, 1)
	signal.Notify(stops, syscall.SIGTERM, os.Interrupt)
	signal.Notify(hangups, syscall.SIGHUP)
	crash := lastCrash(o)
	log, err := openLog(o.log, o.cfg.ListenAddr)
	if err != nil {
		return err
	}
	p := &process{args: args, started: o, log: log, cfg: o.cfg}
	o.warnOfVariables(p.log.own())
	p.cfg.Logger, p.cfg.Log.Flush, p.cfg.Log.Capture = log.Logger, log.flush, true
	p.cfg.Processors = processors()
	p.cfg.TakeCrash = func() (report []byte) {
		reportCrashes(o)
		report, crash = crash, nil // the node can restart in this process, and a crash counts once
		return report
	}

	addSpareProcessors()
	tuneMalloc()
	running, end := context.WithCancel(context.Background())
	serving, drain := context.WithCancel(running)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer end()
	wg.Go(func() { tuneGC(running, server.MemoryLimit(), p.rowCacheBytes) })
	wg.Go(func() { watchHeap(running) })
	wg.Go(func() { trimAfterCollections(running) })
	wg.Go(func() { onSignal(running, hangups, p.reload) })
	wg.Go(func() {
		onSignal(running, stops, func() {
			if serving.Err() != nil {
				log.own().Warn("the process stops at once after a second signal")
				log.close(outputPatience / 10)
				os.Exit(1)
			}
			tellSystemd(daemon.SdNotifyStopping, "draining")
			drain()
		})
	})

	err = p.run(serving)
	if err != nil && o.log.file != "" {
		log.own().Error("the process ends", "error", err)
	}
	log.close(outputPatience)
	if err != nil {
		tryPrint(os.Stderr, errorLine(err))
		return errPrinted
	}
	return nil
}

// rowCacheBytes returns the size of the node's row cache, or 0 if there is no node.
func (p *process) rowCacheBytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.node == nil {
		return 0
	}
	return p.node.RowCacheBytes()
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
		err := p.serve(ctx)
		if !errors.Is(err, server.ErrRestart) {
			return err
		}
		p.mu.Lock()
		p.cfg = p.cfg.AfterRestart(err)
		p.mu.Unlock()
	}
	return nil
}

// serve starts a node and runs it. When ctx ends, it drains and stops the node.
func (p *process) serve(ctx context.Context) error {
	p.mu.Lock()
	cfg := p.cfg
	p.mu.Unlock()
	tellSystemd("", "starting; a node of a cluster waits for most other nodes")
	node, err := server.Start(ctx, cfg)
	if err != nil {
		if ctx.Err() != nil {
			return nil // the node was stopped before it was ready
		}
		return err
	}
	p.setNode(node)
	tryPrint(os.Stdout, banner(node, cfg))
	tellSystemd(daemon.SdNotifyReady, fmt.Sprintf("n%d serves SQL at %s", node.ID(), node.SQLAddr()))
	select {
	case <-ctx.Done():
		// This hint is for people. The log has its own line.
		if p.started.log.format == "text" && term.IsTerminal(int(os.Stderr.Fd())) {
			tryPrint(os.Stderr, "spanlite: draining; a second signal stops at once\n")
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

// banner says how to connect to a node.
func banner(node *server.Node, cfg server.Config) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n\n", version.String())
	fmt.Fprintf(&b, "node:    n%d of cluster %s (%s)\n", node.ID(), node.ClusterID(), node.ClusterName())
	fmt.Fprintf(&b, "store:   %s\n", cmp.Or(cfg.StoreDir, "none, because this is a gateway node"))
	if cfg.Log.File != "" {
		fmt.Fprintf(&b, "log:     %s\n", cfg.Log.File)
	}
	if cfg.CertsDir == "" {
		fmt.Fprintf(&b, "sql:     psql '%s'\n", node.URL())
	} else {
		dir, _ := filepath.Abs(cfg.CertsDir) // the node has read this folder
		fmt.Fprintf(&b, "sql:     psql %s\n", shellQuote(clientURL(node.SQLAddr(), sql.RootUser, sql.DefaultDatabase, dir)))
		if !hasClientCertificate(dir, sql.RootUser) {
			fmt.Fprintln(&b, "         (this folder has no client.root.crt: use the folder of 'spanlite cert create-client root')")
		}
	}
	if u := node.ConsoleURL(); u != "" {
		fmt.Fprintf(&b, "console: %s\n", u)
	}
	// A token is a secret, and the output of a service or a container goes to a log.
	if !term.IsTerminal(int(os.Stdout.Fd())) {
		return b.String()
	}
	if token := node.JoinToken(); token != "" {
		fmt.Fprintf(&b, "join:    spanlite start --store=DIR --certs-dir=DIR --join=%s --join-token=%s\n", node.ListenAddr(), token)
	}
	return b.String()
}

// setNode sets the node that reloads apply to. The node catches up with any reload during its start.
func (p *process) setNode(node *server.Node) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.node = node
	if node != nil {
		name := fmt.Sprintf("n%d", node.ID())
		p.log.node.Store(&name)
	}
	if p.reloadPending {
		p.reloadNodeLocked()
	}
}

// reload handles SIGHUP. It reopens the files even if the configuration is invalid, because logrotate relies on this.
func (p *process) reload() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.log.reopen()
	next, err := readStartOptions(p.args)
	var changed, pending []string
	if err == nil {
		changed, pending = p.adoptLocked(next)
	}
	p.reloadNodeLocked()
	if err != nil {
		p.log.own().Warn("the configuration is invalid; the previous one stays in effect", "error", err)
		return
	}
	if len(pending) > 0 {
		p.log.own().Warn("some changes of the configuration need a restart", "flags", pending)
	}
	p.log.own().Info("the configuration was reloaded", "changed", changed)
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
	p.reloadPending = p.node == nil
	if p.reloadPending {
		return
	}
	if err := p.node.Reload(p.cfg); err != nil {
		p.log.own().Warn("a file cannot be reloaded; the previous one stays in use", "error", err)
	}
}
