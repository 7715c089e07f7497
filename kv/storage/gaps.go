package storage

import (
	"bytes"
	"slices"
	"sync"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/spanlite/spanlite/kv/gaps"
	"github.com/spanlite/spanlite/kv/invariant"
	"github.com/spanlite/spanlite/kv/keys"
)

// gapKeeper keeps the gaps of an engine true while the engine changes; see kv/gaps/DESIGN.md.
type gapKeeper struct {
	known *gaps.Map
	// steps is Options.GapSteps.
	steps int
	// turn has an element while VerifyGaps runs.
	turn chan struct{}

	// mu is taken before the lock of known.
	mu struct {
		sync.Mutex
		// changes are those in progress. lastID identifies the latest one.
		changes []change
		lastID  uint64
		// watched is the span that VerifyGaps reads, if any. written covers all keys that may change there meanwhile.
		watched keys.Span
		written []keys.Span
	}
}

// change is the commit of the batch repr, or any other change of spans.
type change struct {
	id    uint64
	repr  []byte
	spans []keys.Span
}

// writtenMax is the number of writes that VerifyGaps remembers. Further writes widen the last one.
const writtenMax = 1 << 14

func newGapKeeper(o *Options) *gapKeeper {
	return &gapKeeper{known: gaps.New(o.GapBytes, max(o.GapSteps/2, 1)), steps: o.GapSteps, turn: make(chan struct{}, 1)}
}

// each yields the keys and spans of a change, except for the removal of intents and of single versions. Garbage collection never
// changes what a read of the present returns.
func (c *change) each(yield func(keys.Span) bool) {
	for _, span := range c.spans {
		if !yield(span) {
			return
		}
	}
	for r := batchrepr.Read(c.repr); ; {
		kind, ek, value, ok, _ := r.Next()
		if !ok {
			return
		}
		span := keys.Span{Start: userKey(ek)}
		switch kind {
		case pebble.InternalKeyKindDelete:
			continue
		case pebble.InternalKeyKindRangeKeySet, pebble.InternalKeyKindRangeKeyUnset:
			value, _, _ = takeString(value)
			fallthrough
		case pebble.InternalKeyKindRangeDelete, pebble.InternalKeyKindRangeKeyDelete:
			span.End = userKey(value)
		}
		if !yield(span) {
			return
		}
	}
}

// begin must be called before a change becomes visible. The caller passes the result to end when the row cache has the change, too.
func (g *gapKeeper) begin(c change) (id uint64) {
	g.mu.Lock()
	g.mu.lastID++
	c.id = g.mu.lastID
	g.mu.changes = append(g.mu.changes, c)
	if g.mu.watched.End != nil {
		g.noteLocked(&c)
	}
	g.mu.Unlock()
	if g.known.Empty() {
		return c.id
	}
	var free keys.Span
	for span := range c.each {
		if invariant.Mutated(invariant.StaleGaps) && !keys.HoldsSystemData(span.Start) {
			continue
		}
		if !span.IsPoint() || !free.Contains(span.Start) {
			free = g.known.Cut(span)
		}
	}
	return c.id
}

func (g *gapKeeper) end(id uint64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.mu.changes = slices.DeleteFunc(g.mu.changes, func(c change) bool { return c.id == id })
}

func (g *gapKeeper) noteLocked(c *change) {
	for span := range c.each {
		if !g.mu.watched.Overlaps(span) {
			continue
		}
		span = keys.Span{Start: bytes.Clone(span.Start), End: bytes.Clone(span.End)}
		if len(g.mu.written) < writtenMax {
			g.mu.written = append(g.mu.written, span)
		} else {
			g.mu.written[writtenMax-1] = hull(g.mu.written[writtenMax-1], span)
		}
	}
}

// hull returns the smallest span that contains some keys and spans.
func hull(spans ...keys.Span) (h keys.Span) {
	for i, s := range spans {
		if s.IsPoint() {
			s.End = keys.Next(s.Start)
		}
		if i == 0 || bytes.Compare(s.Start, h.Start) < 0 {
			h.Start = s.Start
		}
		if bytes.Compare(s.End, h.End) > 0 {
			h.End = s.End
		}
	}
	return h
}

// Gaps implements Reader.
func (e *Engine) Gaps() gaps.View { return e.gaps.known.View() }

// GapSteps returns Options.GapSteps.
func (e *Engine) GapSteps() int { return e.gaps.steps }

// VerifyGaps calls find, and remembers the gaps that it returns. They must lie within spans, each of which must be part of a result of
// keys.IndexOf. find needs no latches. It may read the row cache, and iterators that it creates itself.
//
// One call runs at a time. The others do nothing, unless wait is set.
func (e *Engine) VerifyGaps(spans []keys.Span, wait bool, find func() []gaps.Gap) {
	g := e.gaps
	select {
	case g.turn <- struct{}{}:
	default:
		if !wait {
			return
		}
		g.turn <- struct{}{}
	}
	defer func() { <-g.turn }()
	g.mu.Lock()
	g.mu.watched = hull(spans...)
	for i := range g.mu.changes {
		g.noteLocked(&g.mu.changes[i])
	}
	g.mu.Unlock()

	found := find()

	g.mu.Lock()
	defer g.mu.Unlock()
	if len(found) > 0 {
		g.known.Add(found, g.mu.written)
	}
	g.mu.watched, g.mu.written = keys.Span{}, nil
}
