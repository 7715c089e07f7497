package pgwire

import (
	"math"
	"net"
	"sync"
	"time"

	"github.com/spanlite/spanlite/sql/sqlstate"
)

// Clients that guess passwords are delayed. After a few failed log-ins, each further failure delays the next attempt. The delay
// increases each time, and concurrent attempts wait one after the other. Failures are counted for each combination of role and
// address. Failed log-ins with other names therefore do not delay this role, and a client at another address cannot lock out a
// role.
const (
	// freeFailures is the number of failures without a delay.
	freeFailures = 5
	// firstDelay is the delay after the first failure beyond freeFailures. It doubles with each further failure, up to maxDelay.
	firstDelay = 100 * time.Millisecond
	maxDelay   = 5 * time.Second
	// forgetAfter is the time without attempts after which failures are forgotten.
	forgetAfter = time.Minute
	// guessersMax is the maximum number of guessers in memory.
	guessersMax = 4096
)

// guesser is a combination of a role and the address from which clients try to log in.
type guesser struct{ address, role string }

// throttle records failed log-ins. Its methods are safe for concurrent use.
type throttle struct {
	now func() time.Time

	mu   sync.Mutex
	seen map[guesser]*failures
}

// failures contains the failures of one guesser.
type failures struct {
	n    int
	last time.Time
	// until is the time at which the next attempt may proceed.
	until time.Time
}

func newThrottle() *throttle {
	return &throttle{now: time.Now, seen: map[guesser]*failures{}}
}

// guessing returns the guesser for a log-in. Connections within the process have no address and are not delayed.
func guessing(addr net.Addr, role string) guesser {
	if tcp, ok := addr.(*net.TCPAddr); ok {
		return guesser{tcp.IP.String(), role}
	}
	return guesser{}
}

// reserve returns the delay for a log-in attempt. A concurrent attempt must wait longer.
func (t *throttle) reserve(g guesser) time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	f := t.seen[g]
	if f == nil {
		return 0
	}
	now := t.now()
	if now.Sub(f.last) > forgetAfter {
		delete(t.seen, g)
		return 0
	}
	wait := max(0, f.until.Sub(now))
	if f.n > freeFailures {
		f.until = now.Add(wait + f.delay())
	}
	return wait
}

func (f *failures) delay() time.Duration {
	if f.n <= freeFailures {
		return 0
	}
	return min(maxDelay, firstDelay<<min(f.n-freeFailures-1, 10))
}

// failed records a failed log-in.
func (t *throttle) failed(g guesser) {
	if g.address == "" {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	now := t.now()
	f := t.seen[g]
	if f == nil {
		if len(t.seen) >= guessersMax {
			t.makeRoom(now)
		}
		f = &failures{}
		t.seen[g] = f
	}
	f.n++
	f.last = now
	if next := now.Add(f.delay()); next.After(f.until) {
		f.until = next
	}
}

// makeRoom removes at least one guesser. It removes those whose failures can be forgotten or, if there are none, the one with the
// fewest failures. A client can therefore not reset its failures by trying many invented names.
func (t *throttle) makeRoom(now time.Time) {
	var least guesser
	n := math.MaxInt
	for g, f := range t.seen {
		if now.Sub(f.last) > forgetAfter {
			delete(t.seen, g)
		} else if f.n < n {
			least, n = g, f.n
		}
	}
	if len(t.seen) >= guessersMax {
		delete(t.seen, least)
	}
}

// succeeded forgets the failures of a guesser after a successful log-in.
func (t *throttle) succeeded(g guesser) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.seen, g)
}

// throttle waits until the client may attempt to log in.
func (c *conn) throttle(g guesser) error {
	wait := c.srv.guessers.reserve(g)
	if wait == 0 {
		return nil
	}
	if wait >= c.srv.cfg.AuthTimeout {
		return fatal(sqlstate.TooManyConnections, "too many failed log-ins as \"%s\" from this address; try again later", g.role)
	}
	select {
	case <-time.After(wait):
		return nil
	case <-c.srv.stopping:
		return errShutdown
	}
}
