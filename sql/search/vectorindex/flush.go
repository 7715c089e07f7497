package vectorindex

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
)

const (
	// flushBytesMin is the size of a log that is worth a segment. A search reads a shorter one quickly.
	flushBytesMin = 16 << 10
	// If more than 1/staleDivisor of the nodes are stale, all segments need a check.
	staleDivisor = 5
	// keyOverheadBytes is the memory of a key in a list, without its bytes.
	keyOverheadBytes = 32
)

// safeTime returns a time that is in the past on all nodes.
func (s *Store) safeTime() hlc.Timestamp { return s.cfg.DB.Now().Add(-s.cfg.Clock.MaxOffset()) }

// closeLanes tries to take the lock of each lane that is not closed yet. It reports whether all lanes are closed now.
func (f *flush) closeLanes(ctx context.Context, s *Store, id indexID) (all bool, err error) {
	for lane, closed := range f.closed {
		if closed {
			continue
		}
		timeout := shortWait
		if now := s.cfg.DB.Now(); lane == laneAt(now) || lane == laneAt(now.Add(shortWait)) {
			timeout = noWait // new writers would queue behind this request
		}
		err := s.withLock(ctx, id.lockKey(lane), timeout, func() error { return nil })
		if err != nil && !errors.Is(err, errBusy) {
			return false, err
		}
		f.closed[lane] = err == nil
	}
	return !slices.Contains(f.closed[:], false), nil
}

// flushInBackground flushes the log of an index if it is long enough. written is the time of the latest write through this
// node. again is true until a flush has covered this time in all lanes.
func (s *Store) flushInBackground(ctx context.Context, id indexID, written hlc.Timestamp) (again bool, err error) {
	f := flush{end: s.safeTime(), bytesMin: flushBytesMin, workers: backgroundWorkers(), lockTimeout: commitLockTimeout}
	allClosed, err := f.closeLanes(ctx, s, id)
	if err != nil {
		return false, err
	}
	again = written >= f.end || !allClosed
	t, x := s.resolve(id)
	if x == nil || !x.State.Readable() {
		return again, nil // the writer may be about to commit the index
	}
	if err := s.checkUnlocked(ctx, id); err != nil {
		return again, err
	}
	return again, s.withLock(ctx, id.lockKey(flushLock), shortWait, func() error {
		more, err := f.run(ctx, s, Of(t, x))
		if more {
			s.flushes.add(id, 0)
		}
		return err
	})
}

// flush moves the entries of the closed lanes up to the time end into a segment, if they have at least bytesMin.
type flush struct {
	// end is a result of safeTime. No transaction will commit an entry with an earlier time in a closed lane.
	end    hlc.Timestamp
	closed [lanes]bool

	bytesMin, workers int
	lockTimeout       time.Duration

	draft *draft
	// floors are the new floors. keys has the keys of the entries below them, and bytes the total size of these entries. removals
	// counts those without a vector.
	floors          [lanes][]byte
	keys            [][]byte
	bytes, removals int
}

// run performs the flush. It returns more = true if the segment was full before the end.
func (f *flush) run(ctx context.Context, s *Store, ix *Index) (more bool, err error) {
	before, _, err := s.snapshot(ctx, ix)
	if err != nil {
		return false, err
	}
	f.draft, f.floors, f.keys, f.bytes, f.removals = s.newDraft(ix), before.floors, nil, 0, 0
	defer f.draft.close()
	f.draft.lockTimeout = f.lockTimeout
	end := timeBytes(f.end)
	for lane, closed := range f.closed {
		for closed && !f.draft.full() && bytes.Compare(f.floors[lane], end) < 0 {
			if err := f.readPage(ctx, lane, end); err != nil {
				return false, err
			}
		}
	}
	if f.bytes < f.bytesMin {
		return false, nil
	}
	if err := f.draft.link(ctx, f.workers); err != nil {
		return false, err
	}
	err = s.commit(ctx, f.draft, f.keys, func(m *manifest, written []segment) error {
		if !slices.EqualFunc(m.floors[:], before.floors[:], bytes.Equal) {
			return errBusy
		}
		m.floors, m.segments = f.floors, append(m.segments, written...)
		m.countStale(f.removals)
		return nil
	})
	s.merges.add(ix.indexID, 0)
	return f.draft.full(), err
}

// readPage adds the next entries of a lane to the draft, and raises the lane's floor. Each page has its own transaction. It sees
// all entries of the closed part, even those whose writers had a faster clock.
func (f *flush) readPage(ctx context.Context, lane int, end []byte) error {
	ix := f.draft.ix
	var page kv.Rows
	var resume []byte
	if err := f.draft.store.cfg.DB.Run(ctx, func(ctx context.Context, txn catalog.Txn) (err error) {
		page.Reset()
		resume, err = txn.ScanPage(ctx, ix.laneKey(lane, f.floors[lane]), ix.laneKey(lane, end), 0, &page)
		resume = bytes.Clone(resume)
		return err
	}); err != nil {
		return err
	}
	decoder, prefix := ix.logDecoder(), len(ix.laneKey(lane, nil))
	for key, value := range page.Pairs {
		if f.draft.full() {
			resume = bytes.Clone(key)
			break
		}
		if err := f.add(decoder, key, value); err != nil {
			return err
		}
	}
	f.floors[lane] = end
	if resume != nil {
		f.floors[lane] = resume[prefix:]
	}
	return nil
}

func (f *flush) add(decoder *logDecoder, key, value []byte) error {
	e, err := decoder.decode(key, value)
	if err != nil {
		return err
	}
	if err := f.draft.reserve(keyOverheadBytes + len(key)); err != nil {
		return err
	}
	f.keys, f.bytes = append(f.keys, bytes.Clone(key)), f.bytes+len(key)+len(value)
	if e.vector == nil {
		f.removals++
		return nil
	}
	return f.draft.add(e)
}

// countStale records that n nodes have become stale. Their segments are unknown, so too many stale nodes mark all for a check.
func (m *manifest) countStale(n int) {
	m.stale += n
	if nodes, _ := total(m.segments); m.stale*staleDivisor > nodes {
		m.stale = 0
		for i := range m.segments {
			m.segments[i].needsCheck = true
		}
	}
}
