package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/server"
)

// This file lets tests copy disks, change addresses and interrupt starts.

// listenAddrLocked returns the address of a node for other nodes.
func (c *Cluster) listenAddrLocked(node int) string {
	if moves := c.member(node).moves; moves > 0 {
		return HostName(node) + ":" + strconv.Itoa(10000+moves)
	}
	return HostName(node) + ":" + server.DefaultListenPort
}

// Move gives a node another address for other nodes, from its next start on. Later starts of all nodes have it in --join.
func (c *Cluster) Move(node int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.member(node).moves++
	c.nodes[0].joins = true
}

// CrashDuringStart starts a node that is down, and kills it after some time, whether or not it serves by then.
func (c *Cluster) CrashDuringStart(ctx context.Context, node int, after time.Duration) error {
	m := c.member(node)
	starting, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	wg.Go(func() {
		defer cancel()
		_ = kv.Sleep(ctx, after)
		c.mu.Lock()
		defer c.mu.Unlock()
		m.host.Kill(false)
		m.fs = m.fs.CrashClone(vfs.CrashCloneCfg{})
	})
	err := c.Restart(starting, node)
	wg.Wait()
	c.Kill(node)
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// A Copy is a copy of the synced data of a node's disk, on a machine of its own in the same network.
type Copy struct {
	c    *Cluster
	host string
	fs   *vfs.MemFS
}

// Copy copies the disk of a node, which may be running.
func (c *Cluster) Copy(node int) *Copy {
	m := c.member(node)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.copies++
	return &Copy{c, fmt.Sprintf("copy%d", c.copies), m.fs.CrashClone(vfs.CrashCloneCfg{})}
}

// Addr returns the address of the copy for other nodes.
func (p *Copy) Addr() string { return p.host + ":" + server.DefaultListenPort }

// Start starts a node on the copy, as the program does. configure may change its configuration. The caller must stop the node.
func (p *Copy) Start(ctx context.Context, configure func(*server.Config)) (*server.Node, error) {
	for {
		cfg := p.c.config(p.fs, p.c.Net.Host(p.host))
		cfg.ListenAddr, cfg.SQLAddr, cfg.Logger = p.Addr(), p.host+":"+server.DefaultSQLPort, p.c.opts.Logger.With("process", p.host)
		configure(&cfg)
		if n, err := server.Start(ctx, cfg); !errors.Is(err, server.ErrRestart) {
			return n, err
		}
	}
}
