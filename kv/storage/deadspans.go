package storage

import (
	"bytes"
	"iter"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
)

// deadSpans remembers spans in which all keys are deleted, so that scans can skip them. Otherwise, each scan from the start of a
// job queue would read all jobs that were deleted since the last garbage collection.
//
// A span is found in two steps, because a write may be committed between the creation of an iterator and the end of its scan:
//
//  1. A scan that has read many deleted keys in a row adds their span. From now on, commits cut the span at each key that they
//     write. So if the span remains, nothing in it has become live since it was added.
//  2. The span is proven dead if a scan with an iterator that was created later finds all of its keys deleted.
//
// Commits cut spans after their writes have become visible. So a scan may miss a write whose Commit has not returned yet. The
// spans are only in memory, and each store finds its own.
type deadSpans struct {
	mu sync.Mutex // held to change spans
	// spans is in the order of addition. The slice and its elements are immutable.
	spans atomic.Pointer[[]deadSpan]
	// added is the number of spans that were ever added. It is increased after the span has been stored.
	added atomic.Uint64
}

type deadSpan struct {
	keys.Span
	number uint64 // value of deadSpans.added that includes this span
	proven bool
	// ts is set if the span is proven. The span has no version or range tombstone newer than ts.
	ts hlc.Timestamp
}

const (
	// deadSpansMax is the maximum number of spans, because each commit compares its keys with all of them. The oldest is
	// replaced.
	deadSpansMax = 16
	// deadKeyMax is the maximum length of the bounds, in bytes.
	deadKeyMax = 1 << 10
)

func (d *deadSpans) load() []deadSpan {
	if p := d.spans.Load(); p != nil {
		return *p
	}
	return nil
}

// changedSpans returns the keys and spans that a batch changes, except those where it only removes versions. Removing versions
// makes no key live, because a version is never removed without all older ones.
func changedSpans(repr []byte) iter.Seq[keys.Span] {
	return func(yield func(keys.Span) bool) {
		for r := batchrepr.Read(repr); ; {
			kind, ek, value, ok, _ := r.Next()
			if !ok {
				return
			}
			span := keys.Span{Start: userKey(ek)}
			switch kind {
			case pebble.InternalKeyKindDelete, pebble.InternalKeyKindRangeDelete:
				continue
			case pebble.InternalKeyKindRangeKeySet, pebble.InternalKeyKindRangeKeyUnset:
				value, _, _ = takeString(value)
				fallthrough
			case pebble.InternalKeyKindRangeKeyDelete:
				span.End = value[:len(value)-1]
			}
			if !yield(span) {
				return
			}
		}
	}
}

// cut shortens the spans to the part before the first key that a committed batch has changed.
func (d *deadSpans) cut(repr []byte) {
	spans := d.load()
	if len(spans) == 0 || !overlap(spans, repr) {
		return
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	spans = slices.Clone(d.load())
	for c := range changedSpans(repr) {
		for i := range spans {
			if s := &spans[i]; s.Overlaps(c) {
				s.End = s.Start
				if bytes.Compare(s.Start, c.Start) < 0 {
					s.End = keys.Clone(c.Start)
				}
			}
		}
	}
	spans = slices.DeleteFunc(spans, func(s deadSpan) bool { return bytes.Equal(s.Start, s.End) })
	d.spans.Store(&spans)
}

func overlap(spans []deadSpan, repr []byte) bool {
	for c := range changedSpans(repr) {
		for i := range spans {
			if spans[i].Overlaps(c) {
				return true
			}
		}
	}
	return false
}

// clear forgets all spans.
func (d *deadSpans) clear() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.spans.Store(nil)
}

// DeadView is what the scans of one iterator know about dead spans. The zero DeadView knows nothing. It is safe for concurrent
// use.
type DeadView struct {
	d     *deadSpans
	added uint64 // value of d.added before the iterator was created
}

// DeadView returns the view for an iterator that is created after the call.
func (e *Engine) DeadView() DeadView { return DeadView{&e.dead, e.dead.added.Load()} }

// Find returns a span around key in which all keys are deleted and no version is above ts, which is at most readTS. ok is false
// if no such span is known.
func (v DeadView) Find(key keys.Key, readTS hlc.Timestamp) (span keys.Span, ts hlc.Timestamp, ok bool) {
	if v.d == nil {
		return span, 0, false
	}
	for _, s := range v.d.load() {
		if s.proven && s.number <= v.added && s.ts <= readTS && s.Contains(key) {
			return s.Span, s.ts, true
		}
	}
	return span, 0, false
}

// Add reports that the iterator has read all of span, that each key in it is deleted, and that no version or range tombstone
// there is above ts.
func (v DeadView) Add(span keys.Span, ts hlc.Timestamp) {
	if v.d == nil || max(len(span.Start), len(span.End)) > deadKeyMax {
		return
	}
	d := v.d
	d.mu.Lock()
	defer d.mu.Unlock()
	spans := slices.Clone(d.load())
	known, proven := false, -1
	for i, s := range spans {
		if !s.proven && s.within(span) {
			known = true
			if s.number <= v.added {
				proven = i
			}
		}
	}
	switch {
	case proven >= 0:
		p := spans[proven]
		p.proven, p.ts = true, ts
		spans = slices.DeleteFunc(spans, func(s deadSpan) bool { return s.within(p.Span) })
		spans = append(spans, p)
	case !known:
		if len(spans) == deadSpansMax {
			spans = slices.Delete(spans, 0, 1)
		}
		number := d.added.Load() + 1
		spans = append(spans, deadSpan{Span: keys.Span{Start: keys.Clone(span.Start), End: keys.Clone(span.End)}, number: number})
		defer d.added.Store(number)
	}
	d.spans.Store(&spans)
}

func (s *deadSpan) within(o keys.Span) bool {
	return bytes.Compare(o.Start, s.Start) <= 0 && bytes.Compare(s.End, o.End) <= 0
}
