package lease

import (
	"context"
	"sync"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
)

// Sole reports whether this process knows all users and all changes of the catalog. The package comment has the argument. It is false if
// the caller has turned fast paths off.
func (s *Source) Sole(ctx context.Context) bool {
	if s.sole.Load() && !s.cfg.Alone() {
		s.EndSole()
	}
	return s.sole.Load() && !catalog.CallerOf(ctx).NoFastPaths
}

// EndSole makes Sole false for good. It must be called before a transaction is prepared, and if the outcome of a change is unknown.
func (s *Source) EndSole() { s.sole.Store(false) }

// commits counts this node's attempts to commit changes of the catalog.
type commits struct {
	mu sync.Mutex
	// running is the number of attempts that have not ended.
	running int
	// unpublished is the number of attempts that Publish has not applied, or may have applied in the wrong order.
	// refreshed is the number of those that a later Refresh has covered.
	unpublished, refreshed int
}

// Committing must be called before each attempt to commit changes of the catalog. The caller calls done after Publish, or when the
// attempt has failed.
func (s *Source) Committing() (done func()) {
	c := &s.commits
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.running > 0 {
		c.unpublished++ // a late Publish can bring back an object that the other transaction has dropped
	}
	c.running++
	c.unpublished++
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.running--
	}
}

func (c *commits) notePublished() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unpublished--
}

// RefreshIfBehind is like Refresh, but reads nothing if the snapshot is known to have all changes. Its AsOf then stays the same.
func (s *Source) RefreshIfBehind(ctx context.Context) error {
	c := &s.commits
	c.mu.Lock()
	complete, idle, unpublished := c.unpublished == c.refreshed, c.running == 0, c.unpublished
	c.mu.Unlock()
	if complete && s.Sole(ctx) {
		return nil
	}
	if err := s.Refresh(ctx); err != nil || !idle {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refreshed = max(c.refreshed, unpublished)
	return nil
}

// RefreshTo is like RefreshIfBehind, but needs only the changes up to ts. So one read serves all callers that wait at the same time.
func (s *Source) RefreshTo(ctx context.Context, ts hlc.Timestamp) error {
	if hlc.Timestamp(s.adopted.Load()) >= ts {
		return nil
	}
	if s.Sole(ctx) && !s.ExpectsChange() { // only a real refresh advances AsOf, which ends the expectation of a failed commit
		return s.RefreshIfBehind(ctx)
	}
	if err := s.take(ctx); err != nil {
		return err
	}
	defer s.release()
	if s.snapshot.Load().AsOf >= ts {
		return nil
	}
	return s.refreshLocked(ctx, nil)
}
