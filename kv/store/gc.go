package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/branch"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/mvcc"
	"github.com/spanlite/spanlite/kv/storage"
)

const (
	// gcBatch is the maximum number of old versions that one Raft command of the garbage collection removes.
	gcBatch = 1000
	// gcMinInterval is the minimum time between two collections in a range.
	gcMinInterval = time.Minute
	// These thresholds decide when the GC queue scans a range for old versions. The old versions must be at least gcMinFraction of all
	// versions in the range. They must also number at least gcMinGarbage, or take about gcMinBytes.
	gcMinGarbage  = 1000
	gcMinBytes    = 1 << 20
	gcMinFraction = 0.1
	// gcSweepBytesPerSecond limits the average rate at which garbage collection scans the ranges whose statistics show only a few old
	// versions. These ranges are still scanned occasionally, because the few versions may be large (isSwept).
	gcSweepBytesPerSecond = 4 << 20
	// compactMinBytes and compactPart decide when a replica compacts its span to free disk space. Garbage collection must have removed at
	// least compactMinBytes, and at least 1/compactPart of the range's remaining size. So the compaction writes at most compactPart times
	// as much as it frees.
	compactMinBytes = 16 << 20
	compactPart     = 4
	// compactPause delays the compaction of a range until garbage collection has probably finished there. The compaction starts only when
	// no version has been removed for this long.
	compactPause = time.Second
	// gcVainPart keeps garbage collection from scanning a range again and again in vain. If most old versions of a range were still too
	// young to remove, the next scan waits for 1/gcVainPart of the range's GC TTL.
	gcVainPart = 16
)

// collector removes the old versions of a store's ranges, and frees their space.
type collector struct {
	cfg     *Config
	metrics *Metrics
	scarce  *atomic.Pointer[scarceSpace]
	// sender returns a sender that reaches all ranges.
	sender func() kv.Sender
	// emptied is called when a range has lost its last version.
	emptied func(keys.RangeID)
	// These fields limit how often garbage collection scans a range that seems to have little garbage (isSwept). The store visits all its
	// ranges once in each Config.ScanInterval, which is one round. The field sweepRounds is the number of rounds between two scans of such
	// a range. The field sweepRoundsAt is the round in which that number was computed.
	sweepRounds, sweepRoundsAt atomic.Int64
}

// processGC removes versions that no read may see any more, and resolves abandoned intents.
func (s *Store) processGC(ctx context.Context, id keys.RangeID, h *handle) (time.Duration, error) {
	if !h.holdsLease() || h.r.Frozen() {
		return 0, nil
	}
	now := s.cfg.Clock.Physical()
	h.mu.Lock()
	recent := now-h.mu.lastGC < gcMinInterval.Microseconds()
	tooYoung := now < h.mu.vainUntil && !s.scarce.Load().shortageOf(h.r.Desc()).shortensHistory()
	if !recent {
		h.mu.lastGC = now
	}
	h.mu.Unlock()
	if recent {
		return 0, nil
	}
	if s.gc.historyBorder(h.r.Desc()) != nil {
		s.queues.split.add(id)
	}
	st := h.r.Stats()
	if st.Intents > 0 {
		if err := s.cleanIntents(ctx, h); err != nil {
			return 0, err
		}
	}
	if c := s.cluster.Load(); c != nil {
		if err := h.cleanSpills(ctx, c.Sender, s.abandonedBefore()); err != nil {
			return 0, err
		}
	}
	records, err := s.gc.hasRecords(h.r.Desc())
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
	dropped, err := hasDropped(s.cfg.Engine, h.r.Desc(), func() (kv.Pins, error) { return s.gc.pins(ctx, s.gc.threshold(h.r.Desc())) })
	if err != nil {
		return 0, err
	}
	garbage := st.Garbage()
	if !records && !dropped && !hasMuchGarbage(st) && (garbage == 0 || !s.gc.isSwept(id)) {
		return 0, nil
	}
	versions, _, err := s.gc.collect(ctx, id, h, s.gc.threshold(h.r.Desc()))
	if err == nil && int64(versions) < garbage/2 {
		h.mu.Lock()
		h.mu.vainUntil = now + (s.gc.ttl(h.r.Desc()) / gcVainPart).Microseconds()
		h.mu.Unlock()
	}
	return 0, err
}

// hasMuchGarbage reports whether a range's statistics show enough garbage to make a collection worthwhile.
func hasMuchGarbage(st mvcc.Stats) bool {
	garbage := st.Garbage()
	share := float64(garbage) / float64(max(st.Versions, 1))
	return share >= gcMinFraction && (garbage >= gcMinGarbage || share*float64(st.Bytes()) >= gcMinBytes)
}

// isSwept reports whether it is a range's turn for an occasional garbage collection, which happens even if its statistics show only a few
// old versions.
//
// Such occasional scans are needed because a few large old versions can take most of a range's space. The statistics do not show the size
// of old versions, because many writers do not read the version that they replace. The scans are spaced so that together they read about
// gcSweepBytesPerSecond. So the larger the store, the less often each range is scanned.
func (c *collector) isSwept(id keys.RangeID) bool {
	round := c.cfg.Clock.Physical() / c.cfg.ScanInterval.Microseconds()
	if c.sweepRoundsAt.Swap(round) != round { // the metrics of the engine are too expensive to read for each range
		c.sweepRounds.Store(1 + int64(float64(c.cfg.Engine.Metrics().DiskBytes)/gcSweepBytesPerSecond/c.cfg.ScanInterval.Seconds()))
	}
	return (round+int64(id))%max(c.sweepRounds.Load(), 1) == 0
}

// CollectSoon adds all ranges whose leases this store has to the GC queue now, instead of waiting for the periodic scan.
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
func (c *collector) hasRecords(d *kv.RangeDescriptor) (bool, error) {
	err := storage.ScanUnversioned(c.cfg.Engine, keys.TxnRecordSpan(d.Start, d.End), func(keys.Key, []byte) error { return errFound })
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// hasDropped reports whether a range has data of dropped or truncated tables, under MVCC range tombstones, that garbage collection may
// remove. Data that a database branch still reads (kv.Pins) does not count. hasDropped reads the engine, because the range's count of range
// tombstones can be too low after a split.
func hasDropped(engine *storage.Engine, d *kv.RangeDescriptor, readPins func() (kv.Pins, error)) (bool, error) {
	tombstones, err := mvcc.RangeTombstones(engine, d.Start, d.End)
	if err != nil || len(tombstones) == 0 {
		return false, err
	}
	pins, err := readPins()
	return slices.ContainsFunc(tombstones, func(t mvcc.RangeTombstone) bool { return !pins.Below(t.Span, t.TS) }), err
}

// pins returns the tables and past timestamps that database branches (copy-on-write clones) still read. A garbage collection up to
// threshold must keep the versions of these tables that are visible at these timestamps.
func (c *collector) pins(ctx context.Context, threshold hlc.Timestamp) (kv.Pins, error) {
	return branch.Pins(ctx, c.sender(), threshold)
}

// threshold returns the timestamp up to which old versions of a range may be removed.
func (c *collector) threshold(d *kv.RangeDescriptor) hlc.Timestamp {
	now, protected := c.cfg.Clock.Peek(), c.cfg.Protected()
	threshold := below(protected.Weak, now.Add(-c.ttl(d)))
	if c.scarce.Load().shortageOf(d).shortensHistory() {
		threshold = max(threshold, now.Add(-ScarceGCTTL))
	}
	return below(protected.Required, threshold)
}

// below lowers a GC threshold, if necessary, to just below a protected timestamp. Garbage collection then keeps the versions that are
// visible at that timestamp. If the protected timestamp is 0, the threshold is returned unchanged.
func below(protected, threshold hlc.Timestamp) hlc.Timestamp {
	if protected == 0 {
		return threshold
	}
	return min(threshold, protected.Prev())
}

// AdminGC removes old versions in a range now, however few there are. This store must be the leaseholder.
func (s *Store) AdminGC(ctx context.Context, id keys.RangeID) (versions int, bytes int64, err error) {
	h, err := s.leader(id)
	if err != nil {
		return 0, 0, err
	}
	return s.gc.collect(ctx, id, h, s.gc.threshold(h.r.Desc()))
}

// reclaim removes a range's old versions up to threshold at an operator's request, even if they are younger than the GC TTL. It keeps the
// versions that a backup or another reader requires. If it would free less than gcMinBytes, it does nothing, so that the range keeps its
// history.
func (c *collector) reclaim(ctx context.Context, id keys.RangeID, h *handle, threshold hlc.Timestamp) (versions int, bytes int64, err error) {
	d := h.r.Desc()
	threshold = below(c.cfg.Protected().Required, min(threshold, c.cfg.Clock.Peek()))
	pins, err := c.pins(ctx, threshold)
	if err != nil {
		return 0, 0, err
	}
	wanted := int64(gcMinBytes)
	for start := d.Start; start != nil && wanted > 0; {
		g, err := c.findGarbage(h.r.Spills(), start, d.End, threshold, pins)
		if err = cmp.Or(err, ctx.Err()); err != nil {
			return 0, 0, err
		}
		wanted, start = wanted-g.Bytes, g.Resume
	}
	if wanted > 0 {
		return 0, 0, nil
	}
	return c.collect(ctx, id, h, threshold)
}

// findGarbage scans a snapshot of the engine from start towards end, and returns up to gcBatch old versions that can be removed. This is
// the amount for one Raft command.
func (c *collector) findGarbage(spills *mvcc.Spills, start, end keys.Key, threshold hlc.Timestamp, pins kv.Pins) (mvcc.Garbage, error) {
	snap := c.cfg.Engine.NewSnapshot()
	g, err := mvcc.FindGarbage(snap, spills, start, end, threshold, pins, gcBatch)
	return g, errors.Join(err, snap.Close())
}

// collect removes versions that no read above threshold can see. It first raises the range's GC threshold. From then on, reads at
// or below it are refused, so no read can miss a removed version.
func (c *collector) collect(ctx context.Context, id keys.RangeID, h *handle, threshold hlc.Timestamp) (versions int, bytes int64, err error) {
	d, before := h.r.Desc(), h.r.Stats()
	pins, err := c.pins(ctx, threshold)
	if err != nil {
		return 0, 0, err
	}
	// The function raise advances the range's GC threshold, and must be called before the first version is removed. It then reloads the
	// list of old versions that database branches (copy-on-write clones) need, because a branch may have been created since the first load.
	// The reloaded list stays complete, because no branch can now be created as of a time below the threshold (branch.Definition.Prepare).
	raised := false
	raise := func() (err error) {
		if err := h.r.SetGCThreshold(ctx, threshold); err != nil {
			return err
		}
		if f := c.cfg.Events.HistoryShortened; f != nil && threshold > c.cfg.Clock.Peek().Add(-c.ttl(d)) {
			f(id, threshold)
		}
		pins, err = c.pins(ctx, threshold)
		raised = true
		return err
	}
	for start := d.Start; start != nil; {
		g, err := c.findGarbage(h.r.Spills(), start, d.End, threshold, pins)
		if err != nil {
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
			b := kv.Batch{RangeID: id, Ops: []kv.Op{{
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
	records, err := c.hasRecords(d)
	if err != nil {
		return versions, bytes, err
	}
	dropped, err := hasDropped(c.cfg.Engine, d, func() (kv.Pins, error) { return pins, nil })
	if err != nil {
		return versions, bytes, err
	}
	if dropped || records {
		if !raised {
			if err := raise(); err != nil {
				return versions, bytes, err
			}
		}
		if err := c.dropSpans(ctx, id, h, d, &kv.GCRequest{Threshold: threshold, Pins: pins}); err != nil {
			return versions, bytes, err
		}
	}
	if after := h.r.Stats(); !before.Empty() && after.Empty() {
		h.emptied.Store(true)
		c.emptied(id)
	}
	c.metrics.GCVersions.Add(uint64(versions))
	c.metrics.GCBytes.Add(uint64(bytes))
	if f := c.cfg.Events.GarbageCollected; f != nil && versions > 0 {
		f(id, versions, bytes)
	}
	if id == keys.MetaRangeID {
		// Each database branch (copy-on-write clone) has a system row that keeps garbage collection from removing the versions it needs.
		// Delete the rows of dropped branches. A historical read or a backup can still see a branch after it was dropped, so wait until the
		// longest GC TTL of any table has passed.
		err = branch.ForgetPins(ctx, c.sender(), min(h.r.GCThreshold(), c.cfg.Clock.Peek().Add(-c.cfg.SpanTTLs().longest())))
	}
	return versions, bytes, err
}

// dropSpans removes keys that range tombstones cover, and old transaction records.
func (c *collector) dropSpans(ctx context.Context, id keys.RangeID, h *handle, d *kv.RangeDescriptor, req *kv.GCRequest) error {
	for range 1000 {
		b := kv.Batch{RangeID: id, Ops: []kv.Op{{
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

// processCompact compacts a range's span after garbage collection has removed much data, to return the space to the disk. A removal only
// writes tombstones in the engine. Ordinary compactions would drop them and the old values after enough further writes, but an idle or full
// store gets no such writes.
func (c *collector) processCompact(ctx context.Context, _ keys.RangeID, h *handle) (time.Duration, error) {
	removed := h.removedBytes.Load()
	if removed < compactMinBytes {
		return 0, nil
	}
	if h.removedSeen.Swap(removed) != removed {
		return compactPause, nil // the collection may still be running
	}
	d, st := h.r.Desc(), h.r.Stats()
	if d == nil || removed < st.Bytes()/compactPart {
		return 0, nil
	}
	// Flush first. The engine can then delete the files that contain only removed data, which needs no free space. A compaction must write
	// the remaining data before it frees anything, so run it only if the disk has room for that.
	err := c.cfg.Engine.Flush()
	if capacity, available := c.cfg.disk(); err == nil && (capacity == 0 || available > st.Bytes()) {
		err = c.cfg.Engine.Compact(ctx, keys.Span{Start: d.Start, End: d.End})
	}
	if err == nil {
		h.removedBytes.Add(-removed)
		h.removedSeen.Store(0)
	}
	return 0, err
}

// HistoryFrom returns the timestamp after which this store's ranges can still be read. It is the highest GC threshold of the store's
// replicas, so a read at or below it fails in at least one range. HistoryFrom ignores the ranges whose GC TTL is shorter than the default,
// and those that the callback reports as unused.
func (s *Store) HistoryFrom(unused func(keys.Span) bool) (from hlc.Timestamp) {
	s.table.each(func(_ keys.RangeID, h *handle) bool {
		if d := h.r.Desc(); d != nil && s.gc.ttl(d) >= s.cfg.GCTTL() && !unused(keys.Span{Start: d.Start, End: d.End}) {
			from = max(from, h.r.GCThreshold())
		}
		return true
	})
	return from
}
