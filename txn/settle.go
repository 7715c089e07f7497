package txn

import (
	"context"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
)

// snapshotState is the state of the transaction's own snapshot, which is at ReadTS. doc.go draws the transitions.
type snapshotState struct {
	observed  kv.Observations
	binding   binding
	certainty certainty
	// stale is true if StepStale has taken the snapshot.
	stale bool
}

// binding says how much depends on the timestamp of a snapshot.
type binding uint8

const (
	provisional binding = iota // no statement has begun
	taken                      // a statement has begun, but the snapshot can still move freely
	fixed                      // the snapshot can only move after a refresh
)

// certainty says what remains to be done about the uncertainty interval of a snapshot. A snapshot without this interval is settled.
type certainty uint8

const (
	open certainty = iota // nothing: an uncertain read moves the snapshot
	due                   // the next read settles the snapshot first
	held                  // nothing: all nodes commit above the snapshot
)

// renew begins the life of another snapshot. A request to settle stays due.
func (s *snapshotState) renew(b binding) {
	if s.binding, s.stale = b, false; s.certainty == held {
		s.certainty = open
	}
}

// StepStatement starts a new statement. At READ COMMITTED, it takes a new snapshot. At other levels, it does so only if nothing
// was read yet, because the snapshot is taken by the first statement and not by BEGIN. It reports whether it has taken one.
func (t *Txn) StepStatement() bool {
	if t.status != statusOpen || !t.opts.AsOf.IsZero() || t.meta.Isolation != kv.ReadCommitted && t.snapshot.binding == fixed {
		return false
	}
	t.setReadTS(t.db.cfg.Clock.Now())
	t.snapshot.renew(taken)
	if t.meta.Isolation != kv.Serializable {
		t.reads.reset()
		t.stepMem.reset()
	}
	return true
}

// StepStale is like StepStatement, but a new snapshot is at ts, which is in the past. Its reads are never uncertain, and the nearest
// replica may serve them. A transaction with writes or locks takes a snapshot of the present instead.
func (t *Txn) StepStale(ts hlc.Timestamp) {
	if t.StepStatement() && !t.Used() {
		t.meta.ReadTS, t.meta.UncertaintyLimit, t.snapshot.stale = ts, ts, true
	}
}

// FixSnapshot keeps later statements from taking a new snapshot if a statement has taken one, even if it has read nothing. It
// does nothing at READ COMMITTED. Before the call, the first statement may still move the snapshot instead of failing. Callers
// use FixSnapshot when that statement ends, or starts another one.
func (t *Txn) FixSnapshot() {
	if t.snapshot.binding == taken && t.meta.Isolation != kv.ReadCommitted {
		t.snapshot.binding = fixed
	}
}

// KeepsSnapshot reports whether later queries must use the snapshot of an earlier statement. At REPEATABLE READ, this is the case
// from the first statement on.
func (t *Txn) KeepsSnapshot() bool {
	return t.snapshot.binding == fixed && t.meta.Isolation == kv.RepeatableRead
}

// Purpose says why a snapshot is settled.
type Purpose uint8

const (
	// ForOutput precedes the first rows for the client, because a statement cannot restart after them. SERIALIZABLE needs nothing.
	ForOutput Purpose = iota
	// ForLaterOutput is like ForOutput, but leaves the work to the first read of this or the next snapshot. It cannot fail.
	ForLaterOutput
	// ForStatements prepares the snapshot for several statements. It then has all earlier commits, and no later one (realtime.go).
	// READ COMMITTED and snapshots in the past need nothing.
	ForStatements
	// ForTimestamp lets the caller show the timestamp. It applies to all levels, and also fixes the snapshot.
	ForTimestamp
)

// Settle ends the uncertainty of the snapshot, as far as the purpose needs it. Then no read fails because a value may have been
// written before the snapshot.
//
// For this, Settle may move the snapshot to the latest time of all clocks. If an earlier read is not valid there, it returns an
// error for which NeedsNewSnapshot is true.
//
// The latest clock is late enough. Before a client learns of a commit, the clock of its node has reached the commit's timestamp.
// So no commit that ended before the clocks were read has a later timestamp than the latest of them.
func (t *Txn) Settle(ctx context.Context, why Purpose) (err error) {
	switch s := &t.snapshot; {
	case t.status != statusOpen:
	case why == ForLaterOutput:
		s.certainty = max(s.certainty, due)
	case why == ForOutput:
		if s.certainty == due {
			s.certainty = open
		}
		if !t.Settled() {
			err = t.settleAtLatest(ctx)
		}
	case why == ForTimestamp:
		if err = t.settleAtLatest(ctx); err == nil {
			s.binding = fixed
		}
	case s.certainty != held && !s.stale && t.meta.Isolation != kv.ReadCommitted && t.opts.AsOf.IsZero():
		if err = t.hold(ctx); err == nil {
			s.certainty = held
		}
	}
	return err
}

// Settled reports whether Settle has nothing to do for ForOutput.
func (t *Txn) Settled() bool {
	return t.status != statusOpen || t.meta.Isolation == kv.Serializable || t.meta.UncertaintyLimit <= t.meta.ReadTS
}

// hold does the work of ForStatements. REPEATABLE READ needs two rounds of messages to all nodes: one reads their clocks, and one
// announces the result. SERIALIZABLE needs neither for its own guarantee. It makes only the first round, and gives up if a node is slow.
func (t *Txn) hold(ctx context.Context) error {
	db := t.db
	if t.meta.Isolation == kv.RepeatableRead {
		if err := t.settleAtLatest(ctx); err != nil {
			return err
		}
		db.NoteSnapshot(t.meta.ReadTS)
		db.askClocksBriefly(ctx, t.meta.ReadTS) // the clock of a node that does not answer catches up within the maximum offset
	} else if t.meta.ReadTS >= hlc.Timestamp(db.askClocksAfter.Load()) {
		if latest, ok := db.askClocksBriefly(ctx, 0); ok {
			return t.settleAt(ctx, latest)
		}
	}
	return nil
}

// settleAtLatest asks the other nodes for their clocks, unless the snapshot is already settled.
func (t *Txn) settleAtLatest(ctx context.Context) error {
	if t.meta.UncertaintyLimit <= t.meta.ReadTS {
		return nil
	}
	latest, err := t.db.latestClock(ctx, t.meta.UncertaintyLimit)
	if err != nil {
		return err
	}
	return t.settleAt(ctx, latest)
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
