// Package spanlitetest gives each test its own database.
//
//	func TestTransfer(t *testing.T) {
//		db := spanlitetest.Open(t).DB()
//		_, err := db.Exec(`CREATE TABLE account (id int PRIMARY KEY, balance int)`)
//		...
//	}
//
// All tests of a process share one node in memory, which the first of them starts. A database costs about as much as a table.
// Tests may run in parallel. If all tests need the same tables and rows at the start, use Template. A test that moves the
// clock uses OpenWithClock.
package spanlitetest

import (
	"context"
	"database/sql"
	"fmt"
	"net/url"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/spanlite/spanlite"
)

// startTimeout limits the start of the node.
const startTimeout = 30 * time.Second

// shared is the node of this process. It runs until the process ends.
var shared = sync.OnceValues(func() (*spanlite.Server, error) {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	return spanlite.Start(ctx, spanlite.Options{})
})

var databases atomic.Int64

// Database is the database of one test. It is safe for concurrent use.
type Database struct {
	srv  *spanlite.Server
	name string
	db   *sql.DB
}

// Open returns a new, empty database. It is dropped when the test ends, which also ends the connections to it.
func Open(tb testing.TB) *Database {
	tb.Helper()
	return newDatabase(tb, "")
}

// New is short for Open(tb).DB().
func New(tb testing.TB) *sql.DB {
	tb.Helper()
	return Open(tb).DB()
}

// DB returns the connection pool of the database. It returns the same pool each time.
func (d *Database) DB() *sql.DB { return d.db }

// Config returns a new configuration for pgx.ConnectConfig, or for the field ConnConfig of a pgxpool.Config. Like DB, it needs no
// socket and ignores the environment.
func (d *Database) Config() *pgx.ConnConfig { return d.srv.Config(d.name) }

// URL returns the address of the database on the loopback interface, for any driver and for other processes.
func (d *Database) URL() string {
	u, err := url.Parse(d.srv.URL())
	if err != nil {
		panic(err) // cannot fail: the node has made the URL
	}
	u.Path = d.name
	return u.String()
}

// newDatabase creates a database with the given options of CREATE DATABASE.
func newDatabase(tb testing.TB, options string) *Database {
	tb.Helper()
	srv, err := shared()
	if err != nil {
		tb.Fatalf("spanlitetest: %v", err)
	}
	name := fmt.Sprintf("test_%d", databases.Add(1))
	if err := execute(srv, "CREATE DATABASE "+name+options); err != nil {
		tb.Fatalf("spanlitetest: %v", err)
	}
	db := srv.OpenDB(name)
	tb.Cleanup(func() {
		if err := db.Close(); err != nil {
			tb.Errorf("spanlitetest: %v", err)
		}
		if err := execute(srv, "DROP DATABASE "+name+" WITH (FORCE)"); err != nil {
			tb.Errorf("spanlitetest: %v", err)
		}
	})
	return &Database{srv, name, db}
}

// execute runs a statement in the default database. It has no time limit, because it may wait behind hundreds of other tests.
func execute(srv *spanlite.Server, statement string) error {
	_, err := srv.DB().Exec(statement)
	return err
}
