// Package spanlite runs a Spanlite node in a Go program: in memory for tests, or in a folder as the database of an application.
//
//	srv, err := spanlite.Start(ctx, spanlite.Options{})
//	if err != nil { ... }
//	defer srv.Close()
//	db := srv.DB() // a *database/sql.DB
//
// The node is the same as that of the spanlite command, in a cluster of one node. It uses PostgreSQL's protocol: DB connects
// through an in-process pipe, and any PostgreSQL driver can connect to URL. Package spanlitetest gives each test its own
// database.
//
// An in-process node accepts only connections to loopback addresses, and needs no passwords. DB, OpenDB and Config ignore the
// environment variables of PostgreSQL's clients, such as PGTZ.
package spanlite

import (
	"cmp"
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/stdlib"

	"github.com/spanlite/spanlite/kv/encryption"
	"github.com/spanlite/spanlite/kv/tick"
	"github.com/spanlite/spanlite/pgwire"
	"github.com/spanlite/spanlite/pgwire/client"
	"github.com/spanlite/spanlite/server"
	"github.com/spanlite/spanlite/server/console/backend"
	"github.com/spanlite/spanlite/server/objectstore"
)

// Options configures a node. The zero value is a node in memory, with a socket on a free port of the loopback interface.
type Options struct {
	// Dir is the folder for the data. It is created if it does not exist. Only one process at a time may use it. If Dir is empty,
	// the data is in memory and lost after Close.
	Dir string
	// EncryptionKey encrypts the files in Dir, for example encryption.FromFile(path). It may be nil.
	EncryptionKey encryption.Source
	// SQLAddr is the address for other processes, host:port on the loopback interface. Default: a free port.
	SQLAddr string
	// NoSocket opens no socket. Then only this process can connect, with DB and Dial.
	NoSocket bool
	// HTTPAddr is the address of /health, /metrics and the console. If it is empty, the node does not serve them.
	HTTPAddr string
	// Console adds the console to HTTPAddr. Set it to Routes of package server/console.
	Console func(backend.Node) map[string]http.Handler
	// Buckets lets backups and change feeds use S3. Set it to Open of package server/objectstore/s3.
	Buckets objectstore.Buckets
	// CacheBytes is the memory for cached rows and blocks. Default 64 MB.
	CacheBytes int64
	// MemoryBytes limits the memory of all queries together. Default 256 MB.
	MemoryBytes int64
	// GCTTL is how long old versions of rows are kept. By default, this is 4 h, and a node in memory removes them earlier once
	// they take about 32 MB.
	GCTTL time.Duration
	// DictionaryDir is the folder with the files for new text search dictionaries. It may be empty.
	DictionaryDir string
	// ExtensionDir is the folder with the control files and scripts of extensions. It may be empty.
	ExtensionDir string
	// TestClock lets a test move the clock of the node, with Advance or the SQL function spanlite.advance_clock. It excludes Dir,
	// because the data would stay in the future.
	TestClock bool
	// Logger receives the log of the node. By default, it is discarded.
	Logger *slog.Logger
}

// Server is a running node. Its methods are safe for concurrent use.
type Server struct {
	node   *server.Node
	client *pgx.ConnConfig

	mu     sync.Mutex
	pools  map[*sql.DB]bool // those that are open
	db     *sql.DB
	closed bool
}

// ErrClosed means that the server is closed.
var ErrClosed = errors.New("spanlite: server is closed")

// Start starts a node and returns when it is ready. ctx limits only the start. Close stops the node.
func Start(ctx context.Context, opts Options) (*Server, error) {
	cfg := server.Config{
		StoreDir: opts.Dir, Encryption: server.Encryption{Key: opts.EncryptionKey}, ListenAddr: "none", SQLAddr: opts.SQLAddr, HTTPAddr: opts.HTTPAddr,
		CacheBytes: opts.CacheBytes, SQLMemoryBytes: opts.MemoryBytes, GCTTL: opts.GCTTL, Logger: opts.Logger,
		DictionaryDir: opts.DictionaryDir, ExtensionDir: opts.ExtensionDir,
		Console: opts.Console, Buckets: opts.Buckets,
	}
	if opts.TestClock {
		cfg.Time = tick.NewClock()
	}
	switch {
	case opts.TestClock && opts.Dir != "":
		return nil, errors.New("spanlite: TestClock and Dir exclude each other")
	case opts.Console != nil && opts.HTTPAddr == "":
		return nil, errors.New("spanlite: Console needs HTTPAddr")
	case opts.NoSocket && opts.SQLAddr != "":
		return nil, errors.New("spanlite: NoSocket and SQLAddr exclude each other")
	case opts.NoSocket:
		cfg.SQLAddr = "none"
	case cfg.SQLAddr == "":
		cfg.SQLAddr = "127.0.0.1:0"
	}
	cfg.CacheBytes = cmp.Or(cfg.CacheBytes, 64<<20)
	cfg.SQLMemoryBytes = cmp.Or(cfg.SQLMemoryBytes, 256<<20)
	s := new(Server)
	var err error
	if s.client, err = client.Config("root", "", func(context.Context) (net.Conn, error) { return s.Dial() }); err != nil {
		return nil, fmt.Errorf("spanlite: %w", err)
	}
	node, err := server.Start(ctx, cfg)
	if err != nil {
		return nil, fmt.Errorf("spanlite: %w", err)
	}
	// No operator finalises the upgrade of an embedded node.
	if err := node.FinalizeUpgrade(ctx); err != nil {
		return nil, fmt.Errorf("spanlite: %w", errors.Join(err, node.Stop()))
	}
	s.node = node
	return s, nil
}

// URL returns the URL of the default database for root, for any PostgreSQL client. With NoSocket, it is "".
func (s *Server) URL() string {
	if s.node.SQLAddr() == "" {
		return ""
	}
	return s.node.URL()
}

// ConsoleURL returns the address of the console, or "" if there is none.
func (s *Server) ConsoleURL() string { return s.node.ConsoleURL() }

// Now returns the time of the node, which includes what Advance has skipped. An application can use it in place of time.Now.
func (s *Server) Now() time.Time { return s.node.Clock().Date() }

// Advance moves the clock of the node forward, for all its databases. It needs Options.TestClock.
func (s *Server) Advance(ctx context.Context, d time.Duration) error {
	clock := s.node.Clock().Time()
	if clock == nil {
		return errors.New("spanlite: Advance needs Options.TestClock")
	}
	if err := clock.Advance(ctx, d); err != nil {
		return fmt.Errorf("spanlite: %w", err)
	}
	return nil
}

// Dial returns a new connection for PostgreSQL's protocol. It needs no socket. Use it with drivers that accept a dial function.
func (s *Server) Dial() (net.Conn, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return nil, ErrClosed
	}
	return s.node.Wire().Dial(pgwire.Peer{}), nil
}

// Config returns a configuration with which pgx connects to a database through Dial, as root.
func (s *Server) Config(database string) *pgx.ConnConfig {
	cfg := s.client.Copy()
	cfg.Database = database
	return cfg
}

// DB returns the connection pool of the default database. It returns the same pool each time, and Close closes it.
func (s *Server) DB() *sql.DB {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.db == nil {
		s.db = s.openLocked("defaultdb")
	}
	return s.db
}

// OpenDB returns a new connection pool for an existing database. The caller may close it. Otherwise, Close does.
func (s *Server) OpenDB(database string) *sql.DB {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.openLocked(database)
}

func (s *Server) openLocked(database string) *sql.DB {
	c := &connector{Connector: stdlib.GetConnector(*s.Config(database)), server: s}
	c.pool = sql.OpenDB(c)
	if s.pools == nil {
		s.pools = map[*sql.DB]bool{}
	}
	s.pools[c.pool] = true
	return c.pool
}

// connector makes the server forget a pool when it is closed.
type connector struct {
	driver.Connector
	server *Server
	pool   *sql.DB
}

// Close is called by sql.DB.Close.
func (c *connector) Close() error {
	c.server.mu.Lock()
	defer c.server.mu.Unlock()
	delete(c.server.pools, c.pool)
	return nil
}

// Close closes all connection pools and connections, and stops the node. It may be called more than once.
func (s *Server) Close() error {
	s.mu.Lock()
	s.closed = true
	pools := s.pools
	s.pools = nil
	s.mu.Unlock()
	var errs []error
	for db := range pools {
		errs = append(errs, db.Close())
	}
	return errors.Join(append(errs, s.node.Stop())...)
}
