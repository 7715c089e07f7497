package kv

import (
	"sync"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// Observations has the times of other nodes' clocks, read after a transaction took its snapshot. They reduce uncertainty.
//
// A value in the uncertainty interval may have been written before the snapshot, by a node whose clock is ahead. But a
// leaseholder's clock is never behind the timestamps that it has written. So a value with a timestamp above an earlier reading of
// that clock was written after the reading. If the clock was read after the snapshot was taken, the value is certainly not part
// of the snapshot. The result: once a transaction has visited a node, later writes there do not disturb it. The leaseholder knows
// the exceptions (replica.Replica.Uncertain). See Taft et al., "CockroachDB: The Resilient Geo-Distributed SQL Database", SIGMOD
// 2020, section 4.2.
//
// Observations are safe for concurrent use, except Reset.
type Observations struct {
	// gateway is the time of the gateway's clock.
	gateway hlc.Timestamp
	mu      sync.Mutex
	// visited has the clock times of the nodes that the transaction has visited. There are only a few.
	visited []observation
}

type observation struct {
	node keys.NodeID
	ts   hlc.Timestamp
}

// Reset removes all times. gateway is the time of the gateway's clock after the new snapshot was taken.
func (o *Observations) Reset(gateway hlc.Timestamp) { o.gateway, o.visited = gateway, o.visited[:0] }

// Own returns the time of the gateway's clock. It returns zero if o is nil.
func (o *Observations) Own() hlc.Timestamp {
	if o == nil {
		return 0
	}
	return o.gateway
}

// Get returns the time of a node's clock, or zero if there is none.
func (o *Observations) Get(node keys.NodeID) hlc.Timestamp {
	if o == nil {
		return 0
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, r := range o.visited {
		if r.node == node {
			return r.ts
		}
	}
	return 0
}

// Note adds the time of a node's clock, unless there is one already.
func (o *Observations) Note(node keys.NodeID, ts hlc.Timestamp) {
	if o == nil || ts == 0 || o.Get(node) != 0 {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.visited = append(o.visited, observation{node, ts})
}

// Any reports whether Note has added a time.
func (o *Observations) Any() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return len(o.visited) > 0
}
