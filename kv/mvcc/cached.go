package mvcc

import (
	"bytes"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/kv/rowcache"
	"github.com/spanlite/spanlite/kv/storage"
)

// This file has the reads from the row cache. The cache has only the newest version of each key, and no range tombstones. Each
// read here does as much as the cache can answer, and leaves the rest to the iterator.

// NewCachedCursor is like NewCursor, but the cursor also reads the row cache, which shows the present state. The caller must keep
// commits away from the keys that it reads, as latches do. Commits that only add versions above the timestamp of a read do no harm.
func NewCachedCursor(e *storage.Engine) *Cursor {
	c := NewCursor(e)
	c.cached, c.dead.view = e, e.DeadView()
	return c
}

// cachedEntry looks up a key, or the engine key of an intent, in the row cache. If known is true, a nil e.Key means that it is absent.
func (c *Cursor) cachedEntry(key keys.Key) (e rowcache.Entry, known bool) {
	if c.cached == nil {
		return e, false
	}
	return c.cached.CachedEntry(key)
}

// cachedEntries calls fn for the entries of a span in scan order, as far as the cache has them. It stops before an entry for which
// fn returns false. It returns the part of the span that remains, which may alias the cache.
func (c *Cursor) cachedEntries(span keys.Span, reverse bool, fn func(e *rowcache.Entry) bool) (rest keys.Span) {
	run := &c.run
	// The longer a scan runs, the more pages it reads at once. But a span with many intents is not worth caching.
	intents := keys.Intents.Contains(span.Start)
	for pages := 1; c.cached != nil && !isEmpty(span) && c.cached.CachedRun(span, reverse, pages, run); {
		if intents {
			pages = 0
		} else {
			pages++
		}
		for i := range run.Len() {
			if reverse {
				i = run.Len() - 1 - i
			}
			c.entry = run.At(i)
			switch {
			case !c.entry.Withheld() && fn(&c.entry):
			case reverse:
				return keys.Span{Start: span.Start, End: keys.Next(c.entry.Key)}
			default:
				return keys.Span{Start: c.entry.Key, End: span.End}
			}
		}
		if reverse {
			span.End = run.Span.Start
		} else {
			span.Start = run.Span.End
		}
	}
	return span
}

func isEmpty(s keys.Span) bool { return bytes.Compare(s.Start, s.End) >= 0 }

// scanCached scans the first part of the scan's span, and shortens the span accordingly. done is set if the page has ended.
func (s *scan) scanCached() (done bool, err error) {
	dead := &s.c.dead
	dead.open, dead.done = false, s.o.Reverse
	for next := s.skipDead(s.start); ; {
		if next != nil {
			s.start, next = next, nil
		}
		rest := s.c.cachedEntries(keys.Span{Start: s.start, End: s.end}, s.o.Reverse, func(e *rowcache.Entry) bool {
			if e.TS > s.o.TS {
				return false
			}
			skip := false
			if s.next < len(s.c.intents) {
				if done, skip, err = s.passIntents(e.Key); done || err != nil {
					return false
				}
			}
			var value []byte
			var deleted bool
			switch value, deleted, err = payload(e.Key, e.Value); {
			case skip || err != nil:
				dead.end(e.Key)
			case !deleted:
				dead.end(e.Key)
				done, err = s.emit(e.Key, value, e.TS)
			default:
				if next = s.skipDead(e.Key); next == nil {
					dead.pass(e.TS)
				}
			}
			return !done && err == nil && next == nil
		})
		if done || err != nil {
			return true, err
		}
		if next != nil {
			continue
		}
		s.start, s.end = rest.Start, rest.End
		if !isEmpty(rest) {
			dead.end(s.start)
			return false, nil
		}
		dead.end(s.end)
		_, _, err = s.passIntents(nil)
		return true, err
	}
}

// skipDead is deadRun.skip for a scan in either direction.
func (s *scan) skipDead(key keys.Key) keys.Key {
	if s.o.Reverse {
		return nil
	}
	return s.c.dead.skip(key, s.o.TS)
}
