package txn

import (
	"bytes"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// joinSpans sorts spans and merges those that touch. If more than limit remain, it also joins neighbours within a table. The gap
// between spans of different tables may be large, so these are not joined, and more than limit spans can remain.
func joinSpans(spans []keys.Span, limit int) []keys.Span {
	slices.SortFunc(spans, func(a, b keys.Span) int { return bytes.Compare(a.Start, b.Start) })
	out := spans[:0]
	for _, s := range spans {
		if n := len(out); n > 0 && touches(out[n-1], s) {
			out[n-1] = union(out[n-1], s)
			continue
		}
		out = append(out, s)
	}
	if len(out) <= limit {
		return out
	}
	// Join groups of neighbours, so that about limit spans remain.
	run := (len(out) + limit - 1) / limit
	joined := out[:0]
	for i := 0; i < len(out); {
		s := out[i]
		j := i + 1
		for ; j < len(out) && j-i < run && sameTable(s.Start, out[j].Start); j++ {
			s = union(s, out[j])
		}
		joined = append(joined, s)
		i = j
	}
	return joined
}

// addPoint adds key to spans. The caller joins the result to about limit spans in the end. To save memory, addPoint joins the
// spans earlier if there are many more than limit.
func addPoint(spans []keys.Span, key []byte, limit int) []keys.Span {
	if len(spans) == cap(spans) && len(spans) >= 16*limit {
		spans = joinSpans(spans, limit)
	}
	return append(spans, keys.Span{Start: key})
}

// endOf returns the exclusive end of a span or a single key.
func endOf(s keys.Span) []byte {
	if s.End == nil {
		return keys.Next(s.Start)
	}
	return s.End
}

// touches reports whether b begins inside of a or directly after it. b must not start before a.
func touches(a, b keys.Span) bool {
	if a.End == nil {
		return bytes.Equal(a.Start, b.Start)
	}
	return bytes.Compare(b.Start, a.End) <= 0
}

// union returns the smallest span that includes a and b. b must not start before a.
func union(a, b keys.Span) keys.Span {
	if a.End == nil && b.End == nil && bytes.Equal(a.Start, b.Start) {
		return a
	}
	end := endOf(a)
	if e := endOf(b); bytes.Compare(e, end) > 0 {
		end = e
	}
	return keys.Span{Start: a.Start, End: end}
}

func sameTable(a, b []byte) bool {
	ta, _, ok1 := keys.DecodeTable(a)
	tb, _, ok2 := keys.DecodeTable(b)
	return ok1 && ok2 && ta == tb
}

func sameIndex(a, b []byte) bool {
	return sameTable(a, b) && (min(len(a), len(b)) <= keys.IndexPrefixLen || bytes.HasPrefix(b, a[:keys.IndexPrefixLen]))
}

// intentSet has the keys on which a transaction has written intents. If there are many keys, it has spans instead, which also
// contain other keys.
type intentSet struct {
	spans []keys.Span
	// count is the number of writes that have spilled.
	count int
	// bytes is their size.
	bytes int64
	// crowded says that a leaseholder has reported small transactions since the last spill began (kv.Crowded).
	crowded bool
}

// resolveBatchBytes is the approximate size of the single intents that one request resolves. The resolution writes their values
// again, and the leaseholder has a copy of them for each follower.
const resolveBatchBytes = 1 << 20

// keysPerResolve returns how many single intents one request should resolve.
func (s *intentSet) keysPerResolve() int {
	return int(min(1+resolveBatchBytes*int64(s.count+1)/(s.bytes+1), resolveBatchKeys))
}

// noteCrowd takes the replies of a request.
func (s *intentSet) noteCrowd(ops []kv.Op) {
	for i := 0; i < len(ops) && !s.crowded; i++ {
		s.crowded = ops[i].Result&kv.Crowded != 0
	}
}

// takeCrowded returns s.crowded for a spill, and resets it.
func (s *intentSet) takeCrowded() (crowded bool) {
	crowded, s.crowded = s.crowded, false
	return crowded
}

func (s *intentSet) empty() bool { return len(s.spans) == 0 }

func (s *intentSet) reset() {
	clear(s.spans)
	*s = intentSet{spans: s.spans[:0]}
}

// add adds keys or spans with intents. The set keeps ks.
func (s *intentSet) add(ks []keys.Span, limit int) {
	s.spans = append(s.spans, ks...)
	if len(s.spans) > limit {
		// Join to far fewer spans than limit, because resolving a span is worthwhile only if it has many intents.
		s.spans = joinSpans(s.spans, max(limit/20, 1))
	}
}
