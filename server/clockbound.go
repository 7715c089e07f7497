package server

import (
	"context"
	"fmt"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/replica"
)

// This file discards a clock bound that comes from a wrong clock. If a node starts alone while its machine's clock is years
// ahead, it cannot notice this, and stores a bound that is years ahead too. When the clock is corrected, the node would start at
// this bound, and the other nodes would refuse its messages for years.
//
// The bound only prevents that a timestamp is issued twice. It is not needed if no timestamp from the wrong time has left the
// node. The clocks of the other nodes show whether one has: nodes refuse messages that are ahead by more than clockHopeless, so
// if a node has accepted such a timestamp, its own clock is ahead too.

// checkClockBound returns the bound that the clock must pass. Usually, this is the stored bound. If the stored bound is far in
// the future, checkClockBound asks all other nodes and waits for their answers. If no node has accepted a timestamp from that
// time, it returns zero.
func (n *Node) checkClockBound(ctx context.Context, bound hlc.Timestamp) (hlc.Timestamp, error) {
	latest := hlc.FromMicros(n.clock.Physical()).Add(clockHopeless)
	if bound <= latest {
		return bound, nil
	}
	addrs, err := n.clusterAddrs()
	if err != nil || len(addrs) == 0 {
		return bound, err
	}
	// If this node has the only replica of a range, it may have written timestamps from the wrong time.
	only := false
	if err := replica.List(n.engine, func(s replica.Summary) error {
		only = only || len(s.Desc.Replicas) == 1
		return nil
	}); err != nil || only {
		return bound, err
	}
	for warned := false; ; warned = true {
		silent := ""
		for _, addr := range addrs {
			ctx, cancel := context.WithTimeout(ctx, clockCompareWait)
			at, err := callAddr[hlc.Timestamp](ctx, n.dialer, addr, callClock, none{})
			cancel()
			switch {
			case err != nil:
				silent = addr
			case at > latest.Add(clockHopeless):
				return bound, nil // the cluster has accepted timestamps from the wrong time
			}
		}
		if silent == "" {
			n.log.Warn("the machine's clock was far ahead in the last run; no other node has followed it, so this node starts", aboutClock, "bound", bound.Time())
			return 0, nil
		}
		if !warned {
			n.waitFor(fmt.Sprintf("The clock of this node was wrong when it ran last. It waits for the node at %s to confirm that no other node has followed.", silent))
			n.log.Warn("the machine's clock was far ahead in the last run, so this node cannot start until all others confirm that they have not followed it", aboutClock,
				"bound", bound.Time(), "silent", silent, "otherwise", "stop this node and run '"+n.rebuildCommand(addrs[0])+"'")
		}
		select {
		case <-time.After(500 * time.Millisecond):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

// handleClock returns the latest timestamp that this node has issued or accepted.
func (n *Node) handleClock(context.Context, none) (hlc.Timestamp, error) { return n.clock.Peek(), nil }
