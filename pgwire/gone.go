package pgwire

import (
	"sync/atomic"
	"syscall"
	"time"
)

// watch checks the connection while a statement runs. The server does not read from the socket during this time. Without the
// check, it would notice a disconnect only when it sends the answer, possibly after hours of work with locks held. If the client
// has disconnected, its statement is cancelled.
type watch struct {
	timer *time.Timer
	// interval is the time between checks (client_connection_check_interval), or 0 while no statement runs.
	interval atomic.Int64
}

// watchClient checks the connection at the given interval until unwatchClient is called.
func (c *conn) watchClient(interval time.Duration) {
	if interval == 0 {
		return
	}
	if c.watch.timer == nil {
		c.watch.timer = time.AfterFunc(time.Hour, c.checkClient)
	}
	c.watch.interval.Store(int64(interval))
	c.watch.timer.Reset(interval)
}

func (c *conn) unwatchClient() {
	if c.watch.interval.Load() > 0 {
		c.watch.interval.Store(0)
		c.watch.timer.Stop()
	}
}

// checkClient runs on the goroutine of the timer.
func (c *conn) checkClient() {
	interval := time.Duration(c.watch.interval.Load())
	if interval == 0 {
		return
	}
	if socket, ok := c.raw.(syscall.Conn); ok && hungUp(socket) {
		// Cancel affects only a running statement. Check again later, because the next statement of the message may be about to
		// begin.
		c.session.Load().Cancel()
	}
	c.watch.timer.Reset(interval)
}
