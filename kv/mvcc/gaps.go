package mvcc

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/internal/gaps"
	"github.com/spanlite/spanlite/kv/internal/rowcache"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/storage"
)

// This file lets scans skip gaps: spans that are known to contain only deleted keys. It also lets scans discover new gaps
// (kv/internal/gaps/DESIGN.md). For example, if [c, x) is a gap, a scan of [a, z) reads only [a, c) and [x, z). The code calls these parts
// "stretches". It measures the cost of a scan in "steps": one step is the work to pass one entry of the engine.

const (
	// suspectsMax is the maximum number of spans of deleted keys that one scan notes. After the scan, these spans are verified and
	// remembered, so that later scans can skip them.
	suspectsMax = 1024
	// gapStepsMax is the maximum number of engine entries in one gap, a span of deleted keys that scans can skip. A longer run of deleted
	// keys becomes several gaps. Small gaps are more useful, because a read can skip a gap only if all its keys were deleted at or before
	// the read's timestamp. In one huge gap, a single recent deletion would make older reads scan everything.
	gapStepsMax = 1024
	// waitSteps is the number of deleted entries that a scan must have stepped over before it waits to record them. A scan records the
	// spans of deleted keys that it has found, so that later scans can skip them. Only one scan at a time can do this. If another scan is
	// recording, a scan with fewer deleted entries returns without recording, and a scan with at least this many waits for its turn.
	//
	// Making scans wait for their turn helps after a restart, when many clients may scan the same deleted rows. If they all kept repeating
	// their slow scans, they would take the CPU from the one scan that is recording these rows as deleted.
	waitSteps = 1 << 14
	// loneRowsMax and loneBytesMax limit the live rows that are cached together with the spans of deleted keys (gaps) around them. A scan
	// jumps over gaps, but would need a seek for a few live rows between two gaps, such as the failed jobs in a queue table. A copy in
	// memory saves this seek. It is made for at most loneRowsMax consecutive rows of at most loneBytesMax bytes each.
	loneRowsMax, loneBytesMax = 4, 1 << 10
	// keyStepsMax is the most iterator steps that a scan needs to get past the versions of one key. If a scan has taken more steps per key,
	// the iterator must have silently stepped over Pebble's own tombstones.
	keyStepsMax = 4 * nextTries
)

// stretchReader reads one part of a scan's span, between two spans that the scan skips because all their keys are deleted. It reports each
// key that it passes to Cursor.waste, which looks for further spans of deleted keys. If the parameter row is not nil, it is the only row in
// this part, and the engine need not be read.
type stretchReader func(stretch keys.Span, row *rowcache.Entry) (done bool, err error)

// eachStretch divides a scan's span into the parts that a read at ts must examine, leaving out the spans that are known to contain only
// deleted keys. It calls the callback for each part in scan order, until the callback reports that it is done. If the scan has stepped over
// many further deleted keys, eachStretch afterwards records their spans, so that later scans skip them too.
func (c *Cursor) eachStretch(span keys.Span, ts hlc.Timestamp, reverse bool, read stretchReader) (done bool, err error) {
	if c.cached == nil {
		if err := c.open(); err != nil { // gaps.View needs the iterator first
			return false, err
		}
	}
	w := &c.waste
	w.reverse, w.total, w.runMin = reverse, 0, math.MaxInt
	e, _ := c.r.(*storage.Engine)
	if s, ok := c.r.(*storage.Snapshot); ok {
		e = s.Engine()
	}
	if e != nil {
		w.runMin = e.GapSteps()
	}
	for rest := span; !done && err == nil && !isEmpty(rest); {
		var row *rowcache.Entry
		w.run, w.keys, w.lives, w.small = 0, 0, 0, 0
		if w.stretch, rest, row = c.gaps.Next(rest, ts, reverse); row != nil {
			done, err = read(w.stretch, row)
			continue
		}
		if isEmpty(w.stretch) {
			break
		}
		before := c.iteratorSteps()
		done, err = read(w.stretch, nil)
		c.visited += 1 + w.keys
		// Resolved intents and garbage collection leave Pebble tombstones behind, which the iterator skips silently. Detect them by
		// comparing the iterator's internal steps with the number of keys that it has returned.
		if hidden := c.iteratorSteps() - before - keyStepsMax*w.keys; hidden >= w.runMin {
			w.suspect(c.passed(w.stretch, reverse), hidden)
		} else if !done && err == nil {
			w.endStretch(span, c.gaps.TakesRows())
		}
	}
	if w.total >= w.runMin {
		e.VerifyGaps(w.suspects, w.total >= waitSteps, func() []gaps.Gap { return findGaps(e, c.Spills, w.suspects, ts, c.it == nil) })
	}
	clear(w.suspects)
	w.suspects, w.stretch = w.suspects[:0], keys.Span{}
	return done, err
}

func (c *Cursor) iteratorSteps() int {
	if c.it == nil {
		return 0
	}
	return int(c.it.Stats().InternalStats.PointCount)
}

// passed returns the part of the given span that the iterator has already moved past.
func (c *Cursor) passed(stretch keys.Span, reverse bool) keys.Span {
	if c.it.Valid() {
		if key, _, _, _ := storage.DecodeKey(c.it.Key()); reverse {
			stretch.Start = keys.Next(key)
		} else {
			stretch.End = keys.Clone(key)
		}
	}
	return stretch
}

// waste records where a scan has stepped over deleted keys. After the scan, these spans are read again and recorded as gaps, which later
// scans skip. The records are only hints, so no result of a scan depends on them.
type waste struct {
	reverse bool
	// runMin is the minimum number of consecutive deleted keys that is worth remembering as a span which later scans can skip
	// (storage.Options.GapSteps).
	runMin int
	// suspects lists the spans in which the scan found mostly deleted keys. They will be verified, so that later scans can skip them. The
	// field total is the number of iterator steps that the scan spent in them.
	suspects []keys.Span
	total    int

	// stretch is the part of the span that the scan is reading now, between two spans that it skips as deleted. Three counters describe
	// what the scan has passed in this part: all keys (keys), the live keys (lives), and the live keys whose rows have at most loneBytesMax
	// bytes (small).
	stretch            keys.Span
	keys, lives, small int
	// run is the number of steps over deleted keys since the last live key. The field from is the first key of this run.
	run  int
	from keys.Key
}

// seekSteps estimates the cost of a seek, or of a visit to a page of the row cache. The unit is the iterator step: a result of 8 means that
// a seek costs as much as stepping over 8 entries.
func seekSteps(runMin int) int { return min(max(runMin/4, 1), 8) }

// dead records that the scan has stepped over a deleted key.
func (w *waste) dead(key keys.Key) {
	if w.run == 0 {
		w.from = append(w.from[:0], key...)
	}
	w.run++
	w.keys++
}

// passed records that the scan has stepped over a version that is invisible to it. If the version was rolled back (void is true), the key
// counts as deleted, and later scans may skip it. Otherwise other scans may see the version, so the key counts as live.
func (w *waste) passed(key keys.Key, void bool) {
	if void {
		w.dead(key)
	} else {
		w.live(key)
	}
}

// deleted records that the scan has stepped over a key that was deleted at ts, so that later scans may skip the key. If ts is zero, the
// reader has deleted the key itself and not yet committed. Other scans must still see that key, so it counts as live.
func (w *waste) deleted(key keys.Key, ts hlc.Timestamp) { w.passed(key, ts != 0) }

// emptyPage records that the scan has looked at a cached span (a page of the row cache) without any keys. Later scans should skip such a
// span too, so it counts like a run of deleted keys.
func (w *waste) emptyPage(span keys.Span) {
	w.dead(span.Start)
	w.run += seekSteps(w.runMin) - 1
}

// live records a key that is not known to be deleted, or at which the scan ends. It ends the current run of deleted keys.
func (w *waste) live(key keys.Key) {
	if w.run >= w.runMin {
		w.endRun(key)
	}
	w.run = 0
	w.lives++
	w.keys++
}

// row records that the scan has found a visible row, which ends the current run of deleted keys. It also counts the rows that are small
// enough to cache together with a span of deleted keys.
func (w *waste) row(key keys.Key, value []byte) {
	if w.live(key); len(value) < loneBytesMax {
		w.small++
	}
}

// endRun notes the current run of deleted keys as a span that later scans could skip. The run ends at the given live key. If the key is
// nil, the run extends to the end of the part of the span that the scan is reading.
func (w *waste) endRun(key keys.Key) {
	below, above := w.from, key
	if w.lives == 0 {
		below = nil
	}
	span, bound := w.stretch, keys.Clone
	if w.reverse {
		below, above, bound = above, below, keys.Next
	}
	if below != nil {
		span.Start = bound(below)
	}
	if above != nil {
		span.End = bound(above)
	}
	w.suspect(span, w.run)
}

// endStretch decides which keys later scans should skip. It is called after a scan has read a stretch: the keys between two gaps (known
// spans of deleted keys), or between a gap and an end of the scan. Normally, only a long run of deleted keys becomes a new gap. But even a
// very short stretch costs a seek. So the whole stretch should become a gap in two cases:
//
//   - The keys that were just read include no live rows, and adjoin a gap (a known span of deleted keys).
//   - These keys lie between two gaps, and include only a few small live rows. These rows are then copied into memory.
func (w *waste) endStretch(span keys.Span, takesRows bool) {
	gapBelow, gapAbove := !bytes.Equal(w.stretch.Start, span.Start), !bytes.Equal(w.stretch.End, span.End)
	lone := takesRows && gapBelow && gapAbove && w.lives == w.small && w.lives <= loneRowsMax
	if lone || w.lives == 0 && (gapBelow || gapAbove) {
		w.suspect(w.stretch, w.run+seekSteps(w.runMin))
	} else if w.run >= w.runMin {
		w.endRun(nil)
	}
}

func (w *waste) suspect(span keys.Span, steps int) {
	index, ok := keys.IndexOf(span.Start)
	if !ok || len(w.suspects) == suspectsMax {
		return
	}
	if bytes.Compare(span.End, index.End) > 0 {
		span.End = index.End
	}
	w.suspects = append(w.suspects, span)
	w.total += steps
}

// findGaps reads the spans again, and returns the new gaps in them: the runs of deleted keys that a read at ts can skip. After an error, it
// returns nil and drops the error. Gaps are only an optimization, and the scan that called it already has its result.
func findGaps(e *storage.Engine, spills *Spills, spans []keys.Span, ts hlc.Timestamp, cached bool) []gaps.Gap {
	f := gapFinder{c: NewCursor(e, spills), ts: ts, runMin: e.GapSteps()}
	if cached {
		f.c.cached = e
	}
	var err error
	view := e.Gaps()
	if view.TakesRows() {
		f.rowsMax = loneRowsMax
	}
	for _, rest := range spans {
		for err == nil && !isEmpty(rest) {
			var stretch keys.Span
			var row *rowcache.Entry
			if stretch, rest, row = view.Next(rest, ts, false); row == nil && !isEmpty(stretch) {
				err = f.read(stretch)
			}
		}
	}
	if cmp.Or(err, f.c.Close()) != nil {
		return nil
	}
	return f.found
}

// gapFinder is the state of findGaps.
type gapFinder struct {
	c      *Cursor
	ts     hlc.Timestamp
	runMin int
	found  []gaps.Gap

	// gap is the span of deleted keys that is being collected; its end is not known yet. It is kept only if it saves scans at least
	// stepsMin steps.
	gap      gaps.Gap
	stepsMin int
	// lives is the number of live keys found so far in the span that is being read. A few live rows between two spans of deleted keys can
	// be copied into memory, which saves later scans a seek. rowsMax is the largest number of live keys for which this is done.
	lives, rowsMax int
	// cover is the timestamp of the newest range tombstone found so far in the span that is being read.
	cover hlc.Timestamp
}

func (f *gapFinder) read(stretch keys.Span) error {
	f.gap, f.stepsMin, f.lives, f.cover = gaps.Gap{Span: stretch}, 0, 0, 0
	rest := f.c.cachedEntries(stretch, false, func(keys.Span) { f.gap.Steps += seekSteps(f.runMin) }, func(e *rowcache.Entry) bool {
		f.gap.Steps++
		return f.visit(e.Key, e.Value, e.TS, 0)
	})
	if !isEmpty(rest) {
		if err := f.iterate(rest); err != nil {
			return err
		}
	}
	f.endGap(stretch.End)
	return nil
}

func (f *gapFinder) iterate(span keys.Span) error {
	c := f.c
	if err := c.open(); err != nil {
		return err
	}
	c.setBounds(span.Start, span.End)
	steps := c.iteratorSteps()
	for valid := c.it.First(); ; {
		before := steps
		steps = c.iteratorSteps()
		if f.gap.Steps += steps - before; !valid {
			return c.it.Error()
		}
		hasPoint, hasRange := c.it.HasPointAndRange()
		cover := hlc.Timestamp(0)
		if hasRange {
			if err := c.readCovers(); err != nil {
				return err
			}
			cover = c.coverAt(hlc.Max)
			f.cover = max(f.cover, cover)
		}
		if !hasPoint {
			valid = c.it.Next()
			continue
		}
		key, ts, _, keyErr := storage.DecodeKey(c.it.Key())
		value, err := c.it.ValueAndErr()
		if err = cmp.Or(keyErr, err); err != nil {
			return err
		}
		if f.visit(key, value, ts, cover) {
			valid = c.it.NextPrefix()
		} else {
			valid = c.it.Next()
		}
	}
}

// visit is one step of the search for spans of deleted keys. It examines the newest version of one key. A deleted key extends the current
// span, and a live key ends it. A zero ts means that the entry is an intent. The parameter cover is the timestamp of the newest range
// tombstone on the key. visit returns false if the version was rolled back, and the caller must then pass the key's next older version.
func (f *gapFinder) visit(key keys.Key, value []byte, ts, cover hlc.Timestamp) bool {
	if f.c.isVoid(ts, value) {
		return false
	}
	ts, value, _ = f.c.interpret(key, ts, value, committedOnly) // a pending version is like an intent
	deleted := ts != 0 && ts <= cover || isTombstone(value)
	if !deleted {
		f.lives++
	}
	switch {
	case ts == 0 || ts > f.ts || !deleted && (f.lives > f.rowsMax || len(value) > loneBytesMax):
		f.stepsMin = f.runMin
		f.endGap(keys.Clone(key))
		f.gap.Start = keys.Next(key)
		return true
	case !deleted:
		both := slices.Concat(key, value)
		f.endGap(both[:len(key):len(key)])
		f.gap.Row = &rowcache.Entry{Key: f.gap.Start, Value: both[len(key):], TS: ts}
	case f.gap.Steps >= gapStepsMax:
		f.endGap(keys.Clone(key))
	}
	f.gap.Since = max(f.gap.Since, ts)
	return true
}

// endGap ends the current span of deleted keys at the given key, and begins the next span there. The finished span becomes a result of the
// search if it has enough entries (stepsMin), and none of its keys was deleted after the search's timestamp.
func (f *gapFinder) endGap(end keys.Key) {
	f.gap.End, f.gap.Since = end, max(f.gap.Since, f.cover)
	if f.gap.Steps >= f.stepsMin && f.gap.Since <= f.ts && !isEmpty(f.gap.Span) {
		f.found = append(f.found, f.gap)
	}
	f.gap = gaps.Gap{Start: end}
}
