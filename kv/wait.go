package kv

import (
	"context"
	"time"
)

// Sleep waits for d. It returns ctx.Err() at once if ctx ends first.
func Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// CancelAfter calls cancel once ctx has ended and the grace period has passed. It lets work that must not be abandoned at once outlive its
// client for a short time. The caller must call the returned function when the work has ended, which calls cancel at once.
func CancelAfter(ctx context.Context, grace time.Duration, cancel context.CancelFunc) context.CancelFunc {
	if ctx.Done() == nil {
		return cancel
	}
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(grace, cancel) })
	return func() {
		stop()
		cancel()
	}
}
