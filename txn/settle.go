package txn

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// Settle makes sure that no later read fails because a value may have been written before the snapshot. It does nothing at
// SERIALIZABLE. Callers use it before the client gets rows, because a statement cannot restart after that.
//
// For this, Settle may move the snapshot to the latest time of all clocks. If an earlier read is not valid there, it returns an
// error for which NeedsNewSnapshot is true.
//
// The latest clock is late enough. Before a client learns of a commit, the clock of its node has reached the commit's timestamp.
// So no commit that ended before the clocks were read has a later timestamp than the latest of them.
func (t *Txn) Settle(ctx context.Context) error {
	t.snapshot.settleNext = false
	if t.Settled() {
		return nil
	}
	return settleNow(ctx, t)
}

// settleNow asks the other nodes for their clocks, and ends the uncertainty of t's snapshot.
func settleNow(ctx context.Context, t *Txn) error {
	latest, err := t.db.latestClock(ctx, t.meta.UncertaintyLimit)
	if err != nil {
		return err
	}
	return t.settleAt(ctx, latest)
}

// PinSnapshot is like Settle, but also works at SERIALIZABLE. Afterwards, the snapshot counts as used, although nothing was read.
func (t *Txn) PinSnapshot(ctx context.Context) error {
	if t.status == statusOpen && t.meta.UncertaintyLimit > t.meta.ReadTS {
		if err := settleNow(ctx, t); err != nil {
			return err
		}
	}
	t.snapshot.used = true
	return nil
}

// settleAt ends the uncertainty of the snapshot. latest is the latest time of all clocks.
func (t *Txn) settleAt(ctx context.Context, latest hlc.Timestamp) error {
	if latest > t.meta.ReadTS {
		if err := t.moveUp(ctx, latest, kv.RetryUncertain, kv.Conflict{}); err != nil {
			return err
		}
	}
	t.meta.UncertaintyLimit = t.meta.ReadTS
	return nil
}

// Settled reports whether Settle has nothing to do.
func (t *Txn) Settled() bool {
	return t.status != statusOpen || t.meta.Isolation == kv.Serializable || t.meta.UncertaintyLimit <= t.meta.ReadTS
}

// SettleNext makes the next read call Settle first.
func (t *Txn) SettleNext() { t.snapshot.settleNext = true }

// latestClock returns the latest time of the other nodes' clocks. If a node does not answer, latestClock waits until this node's
// clock is past limit.
func (db *DB) latestClock(ctx context.Context, limit hlc.Timestamp) (hlc.Timestamp, error) {
	if db.cfg.LatestClock == nil {
		return 0, nil
	}
	clock := db.cfg.Clock
	left := max(limit.Sub(clock.Now()), time.Millisecond)
	callCtx, cancel := context.WithTimeout(ctx, left)
	latest, err := db.cfg.LatestClock(callCtx, 0)
	cancel()
	if err == nil {
		return latest, nil
	}
	for now := clock.Now(); now < limit; now = clock.Now() {
		if err := kv.Sleep(ctx, limit.Sub(now)+time.Microsecond); err != nil {
			return 0, err
		}
	}
	return limit, nil
}

// Present returns a timestamp at or above all commits that have ended on any node. The clock of this node has reached it.
func (db *DB) Present(ctx context.Context) (hlc.Timestamp, error) {
	latest, err := db.latestClock(ctx, db.Now().Add(db.cfg.Clock.MaxOffset()))
	db.cfg.Clock.Update(latest)
	return db.Now(), err
}
