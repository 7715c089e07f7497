package priority

import (
	"context"
	"sync/atomic"
	"time"
)

const (
	// turnMax is how long a statement computes before it gives way. The Go runtime preempts a goroutine only after 10 ms.
	// With 50 such statements on two processors, each step of a short statement would wait for 250 ms.
	turnMax = time.Millisecond
	// deferredMax is the work for which the holder of locks defers its pauses.
	deferredMax = 100 * time.Millisecond
)

// Owner returns the process ID of a session, and whether its transaction has locks or writes.
type Owner func() (pid uint32, locks bool)

// Turn measures the work of a session or a helper. It belongs to one goroutine, except where a comment says otherwise. The zero value only
// yields, and a nil Turn does not even that.
type Turn struct {
	s *Scheduler
	// owner is nil for a helper.
	owner Owner
	began time.Time
	// metered is set during a low statement.
	metered bool
	// owed is the work that is not charged yet, and deferred the work since the owner last had no locks.
	owed, deferred time.Duration
	// ticket is the last result of charge, or 0 after its pause.
	ticket time.Duration
	// overdue means that deferred has reached its limit, and awaited that the owner has inherited the normal priority.
	low, overdue, awaited atomic.Bool
}

// TurnKey is the key of the *Turn in the context of a statement.
type TurnKey struct{}

// NewTurn returns the turn of a session. If s is nil, all statements are normal.
func (s *Scheduler) NewTurn(owner Owner) *Turn { return &Turn{s: s, owner: owner} }

// Helper returns a turn for a task of the statement. It yields, but never pauses. Any goroutine may call Helper.
func (t *Turn) Helper() *Turn {
	if t == nil {
		return nil
	}
	return &Turn{s: t.s, began: time.Now()}
}

// Low reports whether the last statement has low priority. Any goroutine may call it.
func (t *Turn) Low() bool { return t != nil && t.low.Load() }

// MayHaveHelpers reports whether the statement may use further processors. Any goroutine may call it.
func (t *Turn) MayHaveHelpers() bool { return !t.Low() || !t.s.crowded() }

// MayPause reports whether work for the statement may pause, given whether its transaction has locks. Any goroutine may call it.
func (t *Turn) MayPause(locks bool) bool {
	return t.Low() && !t.awaited.Load() && (!locks || t.overdue.Load())
}

// Begin starts a statement. It first makes the pause that earlier ones have left.
func (t *Turn) Begin(ctx context.Context, now time.Time, low bool) {
	t.End()
	if t.metered = low && t.s != nil; t.metered != t.low.Load() {
		t.low.Store(t.metered)
	}
	if t.began = now; !t.metered {
		t.s.NoteNormal()
		return
	}
	t.pause(ctx)
	t.began = time.Now()
}

// End ends the statement, if there is one.
func (t *Turn) End() {
	if t != nil && t.metered {
		t.account()
		t.metered = false
	}
}

// GiveWay yields or pauses if the turn is over. The caller must hold no latch or mutex. A pause ends with ctx.
func (t *Turn) GiveWay(ctx context.Context) {
	if t == nil || time.Since(t.began) <= turnMax {
		return
	}
	if t.metered {
		t.account()
		t.pause(ctx)
	} else if t.owner != nil {
		t.s.NoteNormal()
	}
	// If the scheduler has a free processor, no goroutine is waiting. Yielding would only wake a thread.
	if processors, busy := Load(); busy >= processors {
		t.s.yield()
	}
	t.began = time.Now()
}

// account charges the work so far. Short statements add up to a turn first, so that they do not each wait behind all others.
func (t *Turn) account() {
	if t.owed += time.Since(t.began); t.owed < turnMax {
		return
	}
	if !t.awaited.Load() {
		t.ticket = t.s.charge(t.owed)
	}
	t.deferred, t.owed = t.deferred+min(t.owed, chargeMax), 0
}

func (t *Turn) pause(ctx context.Context) {
	pid, locks := t.owner()
	if !locks {
		t.deferred = 0
	}
	t.overdue.Store(t.deferred > deferredMax)
	awaited := func() bool {
		t.awaited.Store(t.s.cfg.Awaited(pid))
		return t.awaited.Load()
	}
	if t.overdue.Load() || t.awaited.Load() { // even if this node is idle, the statement's batches may pause elsewhere
		awaited()
	}
	if t.ticket != 0 && t.MayPause(locks) && t.s.await(ctx, t.ticket, awaited) {
		t.ticket = 0
	}
}
