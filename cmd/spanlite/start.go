package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/spanlite/spanlite/server"
)

func newStart() *cobra.Command {
	var cfg server.Config
	var join, joinToken, logLevel, logFormat string
	cmd := &cobra.Command{
		Use:   "start",
		Short: "Start a node",
		Long: `Start a node. Without --join it is a cluster of its own, ready at once. With --join
it waits until the cluster is initialised ('spanlite init', once) or joins the
cluster that the named nodes belong to.

SIGTERM and SIGINT drain the node and end it; a second one ends it at once.`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if join != "" {
				cfg.Join = strings.Split(join, ",")
			}
			if cfg.StoreDir == "" {
				return usageError{fmt.Errorf("--store is missing: the folder that holds the node's data")}
			}
			logger, err := newLogger(logLevel, logFormat)
			if err != nil {
				return usageError{err}
			}
			cfg.Logger = logger
			if err := cfg.Validate(); err != nil {
				return usageError{err}
			}
			if err := fetchCertificate(cfg, joinToken); err != nil {
				return err
			}
			return runNode(cfg)
		},
	}
	f := cmd.Flags()
	f.StringVar(&cfg.StoreDir, "store", "", "folder of the node's data; made if it does not exist")
	f.StringVar(&cfg.ListenAddr, "listen-addr", "127.0.0.1:"+server.DefaultListenPort, "where other nodes and administrators connect")
	f.StringVar(&cfg.AdvertiseAddr, "advertise-addr", "", "address told to other nodes (default: --listen-addr)")
	f.StringVar(&cfg.SQLAddr, "sql-addr", "127.0.0.1:"+server.DefaultSQLPort, "where SQL clients connect")
	f.StringVar(&cfg.HTTPAddr, "http-addr", "127.0.0.1:"+server.DefaultHTTPPort, "where /health, /metrics and the console are; empty for none")
	f.StringVar(&join, "join", "", "nodes of the cluster to join, HOST:PORT,...")
	f.StringVar(&joinToken, "join-token", os.Getenv("SPANLITE_JOIN_TOKEN"), "token from 'spanlite node join-token': fetch this node's certificate into --certs-dir, if it has none (or in SPANLITE_JOIN_TOKEN)")
	f.StringVar(&cfg.Locality, "locality", "", "where the node is: region=..,zone=..")
	f.StringVar(&cfg.CertsDir, "certs-dir", "", "folder with ca.crt, node.crt, node.key")
	f.BoolVar(&cfg.Insecure, "insecure", false, "no encryption and no passwords, on any address")
	f.StringVar(&cfg.AuditLog, "audit-log", "", "file for log-ins and changes of schema, roles, privileges and settings; empty for none")
	f.Var((*byteSize)(&cfg.CacheBytes), "cache", "size of the block cache, such as 512MB or 2GiB (default a quarter of the memory)")
	f.Var((*byteSize)(&cfg.TempBytes), "max-temp-storage", "disk space that all queries together may use for sorting and joining (default a quarter of the free disk, at most 32 GB)")
	f.Var((*byteSize)(&cfg.SQLMemoryBytes), "max-sql-memory", "memory that all queries together may use (default a quarter of the memory)")
	f.IntVar(&cfg.MaxConnections, "max-connections", 0, "SQL connections at a time (default 10000)")
	f.Var((*byteSize)(&cfg.RangeMaxBytes), "range-max-bytes", "size at which a range splits (default 512 MB)")
	f.DurationVar(&cfg.GCTTL, "gc-ttl", 0, "how long old versions of rows are kept (default 4h)")
	f.DurationVar(&cfg.TimeUntilStoreDead, "time-until-store-dead", 0, "time after which the replicas of a silent node are copied to other nodes (default 1m)")
	f.DurationVar(&cfg.DrainWait, "drain-wait", 0, "how long a draining node serves clients after /health has begun to fail, so that load balancers notice")
	f.DurationVar(&cfg.DrainTimeout, "drain-timeout", 0, "how long a draining node then waits for open transactions (default 15s)")
	f.DurationVar(&cfg.MaxOffset, "max-offset", 0, "greatest difference of two nodes' clocks (default 250ms)")
	f.StringVar(&logLevel, "log-level", "info", "debug, info, warn or error")
	f.StringVar(&logFormat, "log-format", "text", "text or json")
	return cmd
}

// fetchCertificate gets the certificate of a new node with a join token.
func fetchCertificate(cfg server.Config, token string) error {
	if token == "" {
		return nil
	}
	if cfg.CertsDir == "" || len(cfg.Join) == 0 {
		return usageError{fmt.Errorf("--join-token needs --join and --certs-dir, the folder for the certificate")}
	}
	if _, err := os.Stat(filepath.Join(cfg.CertsDir, "node.crt")); err == nil {
		return nil // the node has its certificate from an earlier start
	}
	hosts := []string{"localhost", "127.0.0.1"}
	if name, err := os.Hostname(); err == nil {
		hosts = append(hosts, name)
	}
	for _, addr := range []string{cfg.AdvertiseAddr, cfg.ListenAddr, cfg.SQLAddr, cfg.HTTPAddr} {
		if host, _, err := net.SplitHostPort(addr); err == nil && !slices.Contains(hosts, host) {
			hosts = append(hosts, host)
		}
	}
	return server.FetchCertificate(context.Background(), token, cfg.Join, hosts, cfg.CertsDir)
}

func newLogger(level, format string) (*slog.Logger, error) {
	var l slog.Level
	if err := l.UnmarshalText([]byte(level)); err != nil {
		return nil, fmt.Errorf("--log-level=%s: want debug, info, warn or error", level)
	}
	opts := &slog.HandlerOptions{Level: l}
	switch format {
	case "text":
		return slog.New(slog.NewTextHandler(os.Stderr, opts)), nil
	case "json":
		return slog.New(slog.NewJSONHandler(os.Stderr, opts)), nil
	}
	return nil, fmt.Errorf("--log-format=%s: want text or json", format)
}

// runNode runs a node until a signal or a fatal error ends it.
func runNode(cfg server.Config) error {
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, syscall.SIGTERM, os.Interrupt)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		<-signals
		cancel()
		<-signals
		fmt.Fprintln(os.Stderr, "spanlite: second signal: stopping at once")
		os.Exit(1)
	}()
	addSpareProcessors()
	tuneMalloc()
	tuning, stopTuning := context.WithCancel(context.Background())
	var tuner sync.WaitGroup
	defer tuner.Wait()
	defer stopTuning()
	tuner.Go(func() { tuneGC(tuning, server.MemoryLimit()) })
	for {
		if err := serve(ctx, cfg); !errors.Is(err, server.ErrRestart) {
			return err
		}
	}
}

// serve starts a node and runs it. When ctx ends, it drains and stops the node.
func serve(ctx context.Context, cfg server.Config) error {
	node, err := server.Start(ctx, cfg)
	if err != nil {
		if ctx.Err() != nil {
			return nil // the node was stopped before it was ready
		}
		return err
	}
	fmt.Printf("%s\n\n", server.Version())
	fmt.Printf("node:    n%d of cluster %s\n", node.ID(), node.ClusterID())
	fmt.Printf("store:   %s\n", cfg.StoreDir)
	fmt.Printf("sql:     psql '%s'\n", node.URL())
	if u := node.ConsoleURL(); u != "" {
		fmt.Printf("console: %s\n", u)
	}
	if token := node.JoinToken(); token != "" {
		fmt.Printf("join:    spanlite start --store=DIR --certs-dir=DIR --join=%s --join-token=%s\n", node.ListenAddr(), token)
	}
	select {
	case <-ctx.Done():
		fmt.Fprintln(os.Stderr, "spanlite: draining; a second signal stops at once")
		_ = node.Drain(context.Background()) // each step has a time limit
		return node.Stop()
	case err := <-node.Fatal():
		if errors.Is(err, server.ErrRestart) {
			return cmp.Or(node.Stop(), err)
		}
		// The store can no longer be trusted. Do not flush anything: the log has all acknowledged writes.
		return err
	}
}
