package vectorindex

import (
	"context"
	"errors"
	"runtime"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
)

// laneAttempts is how often Compact tries to close a lane.
const laneAttempts = 6

// Compact flushes the log of an index and merges its segments as far as possible. It skips the lanes of long transactions. The
// backfill of the index must be complete.
func (s *Store) Compact(ctx context.Context, ix *Index) error {
	empty, err := s.logIsEmpty(ctx, ix)
	if !empty && err == nil {
		err = s.flushAll(ctx, ix)
	}
	if err == nil {
		err = s.repeatWithLock(ctx, ix.lockKey(mergeLock), func() (bool, error) { return s.merge(ctx, ix, true) })
	}
	if errors.Is(err, errGone) {
		return nil
	}
	return err
}

func (s *Store) logIsEmpty(ctx context.Context, ix *Index) (bool, error) {
	m, at, err := s.snapshot(ctx, ix)
	var entries kv.Rows
	for lane := 0; lane < lanes && entries.Count == 0 && err == nil; lane++ {
		txn := catalog.PastTxn{Sender: s.cfg.DB, At: at}
		_, err = txn.ScanPage(ctx, ix.laneKey(lane, m.floors[lane]), ix.laneKey(lane+1, nil), 1, &entries)
	}
	return entries.Count == 0, err
}

func (s *Store) flushAll(ctx context.Context, ix *Index) error {
	if err := kv.Sleep(ctx, s.cfg.Clock.MaxOffset()); err != nil { // until the present is a safe time
		return err
	}
	f := flush{end: s.safeTime(), bytesMin: 1, workers: runtime.GOMAXPROCS(0)}
	for attempt := 1; ; attempt++ {
		all, err := f.closeLanes(ctx, s, ix.indexID)
		if err != nil {
			return err
		}
		if all || attempt == laneAttempts {
			return s.repeatWithLock(ctx, ix.lockKey(flushLock), func() (bool, error) { return f.run(ctx, s, ix) })
		}
		if err := kv.Sleep(ctx, workPause); err != nil {
			return err
		}
	}
}

// repeatWithLock waits for a lock, and then calls step until it has no more work.
func (s *Store) repeatWithLock(ctx context.Context, lock []byte, step func() (more bool, err error)) error {
	return s.withLock(ctx, lock, noTimeout, func() error {
		for {
			// After errBusy, the next step reads what the other node has committed.
			if more, err := step(); !errors.Is(err, errBusy) && (!more || err != nil) {
				return err
			}
		}
	})
}
