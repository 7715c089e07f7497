package cluster

import (
	"sync"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
)

// disk can block the writes of one instance of a node.
type disk struct {
	mu sync.Mutex
	// stalled is closed when the disk works again. It is nil while the disk works.
	stalled chan struct{}
	// ended is true if the instance is stopping. Its writes are then no longer blocked.
	ended bool
}

// Stall blocks all writes to the disk of a node until Unstall is called or the node stops.
func (c *Cluster) Stall(node int) {
	if d := c.disk(node); d != nil {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.stalled == nil && !d.ended {
			d.stalled = make(chan struct{})
		}
	}
}

// Unstall ends Stall.
func (c *Cluster) Unstall(node int) {
	if d := c.disk(node); d != nil {
		d.resume()
	}
}

func (c *Cluster) disk(node int) *disk {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.member(node).disk
}

func (d *disk) resume() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.stalled != nil {
		close(d.stalled)
		d.stalled = nil
	}
}

// end continues blocked writes, so that the instance can stop. Later calls of Stall have no effect on it.
func (d *disk) end() {
	d.mu.Lock()
	d.ended = true
	d.mu.Unlock()
	d.resume()
}

// MaybeError implements errorfs.Injector.
func (d *disk) MaybeError(op errorfs.Op) error {
	if op.Kind.ReadOrWrite() == errorfs.OpIsRead {
		return nil
	}
	d.mu.Lock()
	stalled := d.stalled
	d.mu.Unlock()
	if stalled != nil {
		<-stalled
	}
	return nil
}

// String implements errorfs.Injector.
func (d *disk) String() string { return "disk" }
