package store

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
)

const (
	// gcBatch is the number of versions that one command removes.
	gcBatch = 1000
	// gcMinInterval is the minimum time between two collections in a range.
	gcMinInterval = time.Minute
	// A range is read for garbage only if it has at least gcMinGarbage old versions, and these are at least gcMinFraction of all
	// versions.
	gcMinGarbage  = 1000
	gcMinFraction = 0.1
	// If a collection finds that most old versions of a range are still too young, the range is not read again for 1/gcVainPart
	// of its GC TTL.
	gcVainPart = 16
)

// processGC removes versions that no read may see any more, and resolves abandoned intents.
func (s *Store) processGC(ctx context.Context, id keys.RangeID, h *handle) (time.Duration, error) {
	if !h.holdsLease() || h.r.Frozen() {
		return 0, nil
	}
	now := s.cfg.Clock.Physical()
	h.mu.Lock()
	recent := now-h.mu.lastGC < gcMinInterval.Microseconds()
	tooYoung := now < h.mu.vainUntil && s.scarce.Load() == nil
	if !recent {
		h.mu.lastGC = now
	}
	h.mu.Unlock()
	if recent {
		return 0, nil
	}
	st := h.r.Stats()
	if st.Intents > 0 {
		if err := s.cleanIntents(ctx, h); err != nil {
			return 0, err
		}
	}
	records, err := s.hasRecords(h.r.Desc())
	if err != nil {
		return 0, err
	}
	if records {
		if err := s.cleanRecords(ctx, h); err != nil {
			return 0, err
		}
	}
	if tooYoung && !records {
		return 0, nil
	}
	dropped, err := hasDropped(s.cfg.Engine, h.r.Desc(), func() (kv.Pins, error) { return s.pins(ctx, s.gcThreshold(h.r.Desc())) })
	if err != nil {
		return 0, err
	}
	garbage := st.Garbage()
	if !records && !dropped && (garbage < gcMinGarbage || float64(garbage) < gcMinFraction*float64(st.Versions)) {
		return 0, nil
	}
	threshold := s.gcThreshold(h.r.Desc())
	versions, _, err := s.collect(ctx, id, h, threshold)
	if err == nil && int64(versions) < garbage/2 {
		h.mu.Lock()
		h.mu.vainUntil = now + (s.cfg.GCTTL(h.r.Desc()) / gcVainPart).Microseconds()
		h.mu.Unlock()
	}
	return 0, err
}

// CollectSoon makes the store look for garbage in all ranges, without waiting for their turns.
func (s *Store) CollectSoon() {
	s.table.each(func(id keys.RangeID, h *handle) bool {
		if h.leased.Load() {
			s.queues.gc.add(id)
		}
		return true
	})
}

var errFound = errors.New("found")

// hasRecords reports whether a range has transaction records. Coordinators remove most of them, and the GC queue the rest.
func (s *Store) hasRecords(d *kv.RangeDescriptor) (bool, error) {
	err := storage.ScanUnversioned(s.cfg.Engine, keys.TxnRecordSpan(d.Start, d.End), func(keys.Key, []byte) error { return errFound })
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// hasDropped reports whether a range has range tombstones whose data no pin keeps. It reads the engine, because the range's
// statistics do not count tombstones that were cut by a split.
func hasDropped(engine *storage.Engine, d *kv.RangeDescriptor, readPins func() (kv.Pins, error)) (bool, error) {
	tombstones, err := mvcc.RangeTombstones(engine, d.Start, d.End)
	if err != nil || len(tombstones) == 0 {
		return false, err
	}
	pins, err := readPins()
	return slices.ContainsFunc(tombstones, func(t mvcc.RangeTombstone) bool { return !pins.Below(t.Span, t.TS) }), err
}

// pins returns the pins that a collection with this threshold must respect.
func (s *Store) pins(ctx context.Context, threshold hlc.Timestamp) (kv.Pins, error) {
	return branch.Pins(ctx, s.cluster.Load().Sender, threshold)
}

// gcThreshold returns the timestamp up to which old versions of a range may be removed.
func (s *Store) gcThreshold(d *kv.RangeDescriptor) hlc.Timestamp {
	ttl := s.cfg.GCTTL(d)
	if s.scarce.Load() != nil {
		ttl = min(ttl, scarceGCTTL)
	}
	threshold := s.cfg.Clock.Peek().Add(-ttl)
	if s.cfg.Protected != nil {
		if p := s.cfg.Protected(d); p != 0 {
			threshold = min(threshold, p.Prev())
		}
	}
	return threshold
}

// AdminGC removes old versions in a range now, however few there are. This store must be the leaseholder.
func (s *Store) AdminGC(ctx context.Context, id keys.RangeID) (versions int, bytes int64, err error) {
	h, err := s.leader(id)
	if err != nil {
		return 0, 0, err
	}
	return s.collect(ctx, id, h, s.gcThreshold(h.r.Desc()))
}

// collect removes versions that no read above threshold can see. It first raises the range's GC threshold. From then on, reads at
// or below it are refused, so no read can miss a removed version.
func (s *Store) collect(ctx context.Context, id keys.RangeID, h *handle, threshold hlc.Timestamp) (versions int, bytes int64, err error) {
	d, before := h.r.Desc(), h.r.Stats()
	pins, err := s.pins(ctx, threshold)
	if err != nil {
		return 0, 0, err
	}
	// raise also reads the pins again, because a new branch may have checked the old threshold (branch.Definition.Prepare).
	raised := false
	raise := func() (err error) {
		if err = h.r.SetGCThreshold(ctx, threshold); err == nil {
			pins, err = s.pins(ctx, threshold)
		}
		raised = true
		return err
	}
	for start := d.Start; start != nil; {
		snap := s.cfg.Engine.NewSnapshot()
		g, err := mvcc.FindGarbage(snap, start, d.End, threshold, pins, gcBatch)
		if err = errors.Join(err, snap.Close()); err != nil {
			return versions, bytes, err
		}
		if len(g.Keys) > 0 && !raised {
			if err := raise(); err != nil {
				return versions, bytes, err
			}
			continue
		}
		if len(g.Keys) > 0 {
			// Set the end key, so that the command fails if the range has been split in the meantime.
			b := kv.Batch{Header: kv.Header{RangeID: id}, Ops: []kv.Op{{
				Kind: kv.OpGC, Key: g.Keys[0].Key, EndKey: keys.Next(g.Keys[len(g.Keys)-1].Key),
				GC: &kv.GCRequest{Threshold: threshold, Keys: g.Keys},
			}}}
			if err := h.r.Send(ctx, &b); err != nil {
				return versions, bytes, fmt.Errorf("collect garbage: %w", err)
			}
			versions, bytes = versions+g.Versions, bytes+g.Bytes
		}
		start = g.Resume
	}
	records, err := s.hasRecords(d)
	if err != nil {
		return versions, bytes, err
	}
	dropped, err := hasDropped(s.cfg.Engine, d, func() (kv.Pins, error) { return pins, nil })
	if err != nil {
		return versions, bytes, err
	}
	if dropped || records {
		if !raised {
			if err := raise(); err != nil {
				return versions, bytes, err
			}
		}
		if err := s.dropSpans(ctx, id, h, d, &kv.GCRequest{Threshold: threshold, Pins: pins}); err != nil {
			return versions, bytes, err
		}
	}
	if after := h.r.Stats(); !before.Empty() && after.Empty() {
		h.emptied.Store(true)
		s.queues.merge.add(id)
	}
	s.metrics.GCVersions.Add(uint64(versions))
	s.metrics.GCBytes.Add(uint64(bytes))
	if f := s.cfg.Events.GarbageCollected; f != nil && versions > 0 {
		f(id, versions, bytes)
	}
	if id == keys.MetaRangeID {
		err = branch.ForgetPins(ctx, s.cluster.Load().Sender, h.r.GCThreshold())
	}
	return versions, bytes, err
}

// dropSpans removes keys that range tombstones cover, and old transaction records.
func (s *Store) dropSpans(ctx context.Context, id keys.RangeID, h *handle, d *kv.RangeDescriptor, req *kv.GCRequest) error {
	for range 1000 {
		b := kv.Batch{Header: kv.Header{RangeID: id}, Ops: []kv.Op{{
			Kind: kv.OpGC, Key: d.Start, EndKey: d.End, GC: req,
		}}}
		if err := h.r.Send(ctx, &b); err != nil {
			return fmt.Errorf("collect dropped spans: %w", err)
		}
		if !b.Ops[0].Found {
			break
		}
	}
	return nil
}
