package spanlitetest

import (
	"context"
	"database/sql"
	"testing"
	"time"

	"github.com/spanlite/spanlite"
)

// Clocked is a database on a node of its own, whose clock the test moves. The clock belongs to the node, so on the shared node it
// would jump in the middle of other tests. The SQL function spanlite.advance_clock does the same as Advance.
type Clocked struct {
	*Database
	tb testing.TB
}

// OpenWithClock returns a new, empty database whose clock the test can move. Its node stops when the test ends.
func OpenWithClock(tb testing.TB) *Clocked {
	tb.Helper()
	return openWithClock(tb, func(*sql.DB) error { return nil })
}

// OpenWithClock is like the function of this name, for a database with the contents of the template. It fills the database anew,
// because copies stay within a node.
func (t *Template) OpenWithClock(tb testing.TB) *Clocked {
	tb.Helper()
	return openWithClock(tb, t.fill)
}

func openWithClock(tb testing.TB, fill func(*sql.DB) error) *Clocked {
	tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	srv, err := spanlite.Start(ctx, spanlite.Options{TestClock: true})
	if err != nil {
		tb.Fatalf("spanlitetest: %v", err)
	}
	tb.Cleanup(func() {
		if err := srv.Close(); err != nil {
			tb.Errorf("spanlitetest: %v", err)
		}
	})
	// As with a copy, the test does not get the sessions that have filled the database.
	filling := srv.OpenDB("defaultdb")
	defer filling.Close()
	if err := fill(filling); err != nil {
		tb.Fatalf("spanlitetest: fill the template: %v", err)
	}
	return &Clocked{&Database{srv: srv, name: "defaultdb", db: srv.DB()}, tb}
}

// Advance moves the clock forward. When it returns, now() has moved in all new transactions, and the timeouts that were due have
// fired. It fails the test if d is negative.
func (c *Clocked) Advance(d time.Duration) {
	c.tb.Helper()
	if err := c.srv.Advance(context.Background(), d); err != nil {
		c.tb.Fatalf("spanlitetest: %v", err)
	}
}

// Now returns the time of the database. Give it to the application in place of time.Now.
func (c *Clocked) Now() time.Time { return c.srv.Now() }
