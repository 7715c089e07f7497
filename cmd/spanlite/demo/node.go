package demo

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// node is a member of the cluster, and its present process.
type node struct {
	number                        int
	sqlAddr, listenAddr, httpAddr string
	program, store                string
	args                          []string

	process *exec.Cmd
	// ended is closed when the process has ended. It is nil before the first start.
	ended chan struct{}
}

// The nodes use ports from firstPort to lastPort. The system does not give these to outgoing connections, so they stay free while a
// node is dead.
const firstPort, lastPort = 7501, 7999

// freeAddrs returns n addresses on which nothing listens.
func freeAddrs(n int) (addrs []string, err error) {
	for port := firstPort; port <= lastPort && len(addrs) < n; port++ {
		if l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port)); err == nil {
			addrs = append(addrs, l.Addr().String())
			l.Close()
		}
	}
	if len(addrs) < n {
		return nil, fmt.Errorf("too few of the ports %d to %d are free", firstPort, lastPort)
	}
	return addrs, nil
}

// newNodes returns the nodes of a cluster, without starting them. The first one creates the cluster.
func newNodes(cfg Config, dir string) (nodes []*node, err error) {
	addrs, err := freeAddrs(3 * cfg.Nodes)
	if err != nil {
		return nil, err
	}
	for i := range cfg.Nodes {
		n := &node{
			number: i + 1, sqlAddr: addrs[i], listenAddr: addrs[cfg.Nodes+i], httpAddr: addrs[2*cfg.Nodes+i],
			program: cfg.Program, store: filepath.Join(dir, fmt.Sprint("n", i+1)),
		}
		n.args = slices.Concat(cfg.NodeArgs, []string{
			"--store=" + n.store, "--sql-addr=" + n.sqlAddr, "--listen-addr=" + n.listenAddr, "--http-addr=" + n.httpAddr,
			fmt.Sprint("--locality=region=demo,zone=z", n.number), "--cache=64MiB", "--max-sql-memory=512MiB",
		})
		if i > 0 {
			n.args = append(n.args, "--join="+nodes[0].listenAddr)
		}
		nodes = append(nodes, n)
	}
	return nodes, nil
}

func logFile(store string) string { return store + ".log" }

const (
	// folderPrefix begins the name of the temporary folder of a demo.
	folderPrefix   = "spanlite-demo-"
	removeAttempts = 10
)

// RemoveStore deletes the files of a node whose demo has ended, and the folder of the demo if no other node is left.
// It does nothing to a store outside of such a folder.
func RemoveStore(store string) {
	if !strings.HasPrefix(filepath.Base(filepath.Dir(store)), folderPrefix) {
		return
	}
	// The node still runs, and may create a file meanwhile.
	for range removeAttempts {
		if os.RemoveAll(store) == nil {
			break
		}
	}
	os.Remove(logFile(store))
	os.Remove(filepath.Dir(store))
}

// start starts a process for a node that is not running.
func (n *node) start() error {
	log, err := os.OpenFile(logFile(n.store), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	process := &exec.Cmd{Path: n.program, Args: n.args, Stdout: log, Stderr: log}
	// The user's variables for other clusters must not configure the node.
	process.Env = slices.DeleteFunc(os.Environ(), func(v string) bool { return strings.HasPrefix(v, "SPANLITE_") })
	// With a process group of its own, the node does not get the Ctrl-C that cancels a statement of the shell.
	process.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if _, err := process.StdinPipe(); err != nil { // stays open until the node or the demo ends
		return err
	}
	if err := process.Start(); err != nil {
		return fmt.Errorf("start n%d: %w", n.number, err)
	}
	ended := make(chan struct{})
	n.process, n.ended = process, ended
	go func() {
		defer close(ended)
		_ = process.Wait() // the log has the reason
	}()
	return nil
}

func (n *node) running() bool {
	select {
	case <-n.ended:
		return false
	default:
		return n.ended != nil
	}
}

// kill ends a running process with SIGKILL.
func (n *node) kill() {
	if n.running() {
		_ = n.process.Process.Kill() // fails if the process has just ended
		<-n.ended
	}
}

// awaitReady waits until the node serves clients. If its process ends, the error has the end of its log.
func (n *node) awaitReady(ctx context.Context) error {
	if err := poll(ctx, func() bool { return !n.running() || n.healthy(ctx) }); err != nil {
		return fmt.Errorf("wait for n%d: %w", n.number, err)
	}
	if n.running() {
		return nil
	}
	log, err := os.ReadFile(logFile(n.store))
	return errors.Join(fmt.Errorf("n%d has ended; its log ends with:\n%s", n.number, log[max(len(log)-1000, 0):]), err)
}

func (n *node) healthy(ctx context.Context) bool {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, n.consoleURL()+"health", nil)
	if err != nil {
		return false
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

func (n *node) consoleURL() string { return "http://" + n.httpAddr + "/" }
