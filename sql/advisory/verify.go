package advisory

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/txn"
)

// This file keeps a session from acting on an advisory lock that it has lost.
//
// Suppose that A locks 42 and reads a counter, and then its node is paused. The leaseholder gives the lock to B, which increments the counter.
// If A could commit its own increment afterwards, the update of B would be lost. So each commit verifies the advisory locks of its session, just as
// it verifies its row locks (I13). A transaction that has lost a lock fails with 40001. A session that has lost one ends, because a client of
// PostgreSQL loses such a lock only together with its connection.

// Verify returns the last timestamp at which a transaction may commit under the session's locks, or 0 if it has none. It sends a request only if
// the guarantee of a lock is about to expire. If a lock was lost, Verify returns a *kv.RetryError, or ends the session.
func (ls *Locks) Verify(ctx context.Context) (deadline hlc.Timestamp, err error) {
	if invariant.Mutated(invariant.TrustAdvisoryLocks) {
		return 0, nil
	}
	for _, h := range ls.holders {
		if h.lost {
			return 0, ls.reportLoss(h)
		}
		until, err := h.txn.VerifyLocks(ctx)
		if txn.Retryable(err) || !h.txn.Open() {
			h.lost, h.retired = true, true
			return 0, ls.reportLoss(h)
		}
		if err != nil {
			return 0, err
		}
		deadline = hlc.EarlierDeadline(deadline, until)
	}
	return deadline, nil
}

// reportLoss returns the error for a holder that has lost one of its locks. It ends the session if that may be a session-level lock.
func (ls *Locks) reportLoss(h *holder) error {
	for _, locks := range ls.held {
		for _, held := range locks {
			if held.holder == h && held.session > 0 {
				err := sqlstate.New(sqlstate.AdminShutdown, "terminating connection because it has lost an advisory lock").
					WithDetail("A node has failed or was paused, and another session may have acquired the lock.")
				err.Severity = "FATAL"
				ls.state.Terminate(err)
				return err
			}
		}
	}
	return &kv.RetryError{Reason: kv.RetryLockLost}
}

// idleCheckInterval is the time between two checks of CheckIdle. It also limits the duration of one check.
const idleCheckInterval = time.Second

// idleCheck wakes a session that holds locks, so that it calls CheckIdle.
type idleCheck struct {
	timer *time.Timer // nil while the session has no locks
	due   atomic.Bool
}

// scheduleIdleCheck starts or stops the timer. Call it when the holders have changed.
func (ls *Locks) scheduleIdleCheck() {
	switch c := &ls.idle; {
	case len(ls.holders) > 0 && c.timer == nil:
		c.timer = time.AfterFunc(idleCheckInterval, func() {
			c.due.Store(true)
			ls.state.Wake()
		})
	case len(ls.holders) == 0 && c.timer != nil:
		c.timer.Stop()
		c.timer = nil
	}
}

// CheckIdle verifies the locks regularly while the session waits for its client. So a client that holds a lock to be the leader of its group
// learns of a loss even if it never writes. CheckIdle also repeats the releases that have failed.
func (ls *Locks) CheckIdle() {
	if c := &ls.idle; c.timer != nil && c.due.Swap(false) {
		ctx, cancel := context.WithTimeout(context.Background(), idleCheckInterval)
		defer cancel()
		if _, err := ls.Verify(ctx); err == nil { // the next commit reports the error
			for _, h := range ls.holders {
				_ = h.release(ctx)
			}
		}
		c.timer.Reset(idleCheckInterval)
	}
}
