package clock

import (
	"context"
	"sync"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
)

// roundPatience is the longest time that a round waits for the one before it. Rounds overlap if a node is farther away.
const roundPatience = 2 * time.Millisecond

// Rounds lets the transactions of a node share their calls for the clocks of all other nodes, as commits share a sync of the log.
// The number of calls then depends on the duration of a round, and not on the load. Rounds is safe for concurrent use.
//
// A caller only joins a round that has not begun. So its result is as recent as that of a round of its own.
type Rounds struct {
	// Ask makes one round. It passes snapshot to all other nodes (Request.Snapshot), and returns the latest of their clocks.
	Ask func(ctx context.Context, snapshot hlc.Timestamp) (hlc.Timestamp, error)
	// Go runs a round on a goroutine that ends with the node. So a caller that gives up does not affect the others.
	Go func(func(context.Context))
	// Timeout limits a round.
	Timeout time.Duration

	mu sync.Mutex
	// last is the round that has begun last. next is the round that callers can still join. Both may be nil.
	last, next *round
}

type round struct {
	snapshot hlc.Timestamp // the latest one of all callers; guarded by Rounds.mu
	done     chan struct{}

	// These are set when done is closed.
	latest hlc.Timestamp
	err    error
}

// Latest returns the result of a call of Ask that begins after this call, and whose snapshot is at least the given one. If the node
// is stopping, Latest may wait until ctx ends.
func (rs *Rounds) Latest(ctx context.Context, snapshot hlc.Timestamp) (hlc.Timestamp, error) {
	rs.mu.Lock()
	first, before := rs.next == nil, rs.last
	if first {
		rs.next = &round{done: make(chan struct{})}
	}
	r := rs.next
	r.snapshot = max(r.snapshot, snapshot)
	rs.mu.Unlock()
	if first {
		rs.Go(func(ctx context.Context) { rs.run(ctx, r, before) })
	}
	select {
	case <-r.done:
		return r.latest, r.err
	case <-ctx.Done():
		return 0, context.Cause(ctx)
	}
}

// run runs r after the round before it, which may be nil.
func (rs *Rounds) run(ctx context.Context, r, before *round) {
	if before != nil {
		select {
		case <-before.done:
		case <-time.After(roundPatience):
		}
	}
	rs.mu.Lock()
	rs.last, rs.next = r, nil
	rs.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, rs.Timeout)
	defer cancel()
	r.latest, r.err = rs.Ask(ctx, r.snapshot)
	close(r.done)
}
