package server

import (
	"context"
	"errors"
	"sync"
	"syscall"
	"time"

	"github.com/spanlite/spanlite/kv/keys"
)

// A node ends at once if its disk fails, and its log may be on the same disk. So it tells the other nodes, whose logs and findings
// then name the cause.

const callFarewell = "doctor.farewell" // keys.NodeID

// farewellTimeout limits the delay of the end. The delay is safe, because the failed write has not been acknowledged.
const farewellTimeout = 200 * time.Millisecond

// farewells has the nodes that have ended because their disks have failed.
type farewells struct {
	started sync.Map // keys.NodeID -> StartedMicros of the process that has ended
}

// sayFarewell tells the other nodes if a fatal error is one of the disk.
func (p *process) sayFarewell(err error) {
	c := p.upper.cluster.Load()
	if c == nil || !errors.Is(err, syscall.EIO) && !errors.Is(err, syscall.EROFS) {
		return
	}
	ctx, cancel := context.WithTimeout(p.ctx, farewellTimeout)
	defer cancel()
	askOthers(ctx, c, callFarewell, c.identity.Node, func(none) {})
}

func (c *cluster) handleFarewell(_ context.Context, id keys.NodeID) (none, error) {
	if rec, ok := c.registry.Node(id); ok {
		c.farewells.started.Store(id, rec.StartedMicros)
	}
	return none{}, nil
}

// has reports whether a node has said farewell. startedMicros identifies its process, so that a restart cancels the farewell.
func (f *farewells) has(id keys.NodeID, startedMicros int64) bool {
	started, ok := f.started.Load(id)
	return ok && started == startedMicros
}
