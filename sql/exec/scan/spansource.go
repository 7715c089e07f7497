package scan

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/txn"
)

// span is a range of an index. If end is nil, the span is the single key start.
type span struct{ start, end []byte }

// following returns txn.ScanOptions.AcceptMoved for a locking scan of spans. The spans are all conditions of such a scan, so a row that has
// moved still satisfies them if its new key is inside.
func following(r *State, spans []span) func(key []byte) bool {
	return func(key []byte) bool {
		return slices.ContainsFunc(spans, func(sp span) bool {
			return bytes.Equal(key, sp.start) || bytes.Compare(key, sp.start) > 0 && bytes.Compare(key, sp.end) < 0
		}) && r.AcceptMovedRow(key)
	}
}

// appendSpans appends spans in the form that transactions take.
func appendSpans(dst []keys.Span, spans []span) []keys.Span {
	dst = slices.Grow(dst, len(spans))
	for _, sp := range spans {
		if sp.end == nil {
			sp.end = keys.Next(sp.start)
		}
		dst = append(dst, keys.Span{Start: sp.start, End: sp.end})
	}
	return dst
}

// spanSource reads spans of an index. Each page needs one round, which is one of these:
//
//   - a page of several short spans (readTogether),
//   - a page of the current span (readCurrent),
//   - a page from each of several ranges, once the scan has proved to be long and may return its rows in any order (readAny).
type spanSource struct {
	r    *State
	n    *plan.PTableScan
	lock txn.Locking
	push *scanPushdown

	// spans[:begun] have been read, except for current. current.start is nil between two spans.
	spans   []span
	begun   int
	current span
	// parts replace the other spans once the rest of the scan is read in any order.
	parts []keys.Span
	// local is set if the rest of the current span is on this node. Nothing is pushed down then.
	local bool

	// bytes is the maximum size of the next page.
	bytes int64
	// expected is an estimate of the number of rows that the reader needs, and maxRows is how many of them have not been read
	// yet. Both are 0 if the reader needs all rows.
	expected, maxRows int64

	page run.PageBuffer
}

func (s *spanSource) open(r *State, n *plan.PTableScan, spans []span, lock txn.Locking, expected int64, push *scanPushdown) {
	*s = spanSource{
		r: r, n: n, lock: lock, push: push, spans: spans, bytes: r.FirstPageBytes(), expected: expected, maxRows: expected,
		page: s.page,
	}
}

func (s *spanSource) close() {
	s.page.Release()
}

func (s *spanSource) Next() (run.Page, error) {
	if rest := s.rest(); rest.End != nil && bytes.Equal(rest.Start, rest.End) { // pieces have read the span
		s.current = span{}
		if len(s.parts) > 0 {
			s.parts = s.parts[1:]
		}
		return run.Page{Rows: s.page.Empty()}, nil
	}
	switch {
	case len(s.parts) > 0:
		return s.readAny()
	case s.current.start != nil:
	case s.begun == len(s.spans):
		return run.Page{}, nil
	case s.together():
		return s.readTogether()
	default:
		s.current, s.local = s.spans[s.begun], false
		s.begun++
	}
	if s.current.end == nil {
		return s.readKey()
	}
	if s.pushes() && !s.local && s.takeParts() {
		return s.readAny()
	}
	return s.readCurrent()
}

// pushes reports whether the next page should use pushdown. The first page does not, because most scans end with it. Neither does a
// page of a few rows that the scan would keep anyway.
func (s *spanSource) pushes() bool {
	few := s.maxRows > 0 && s.maxRows < pushRowsMin && !s.push.selects()
	return s.push.enabled && s.bytes > s.r.FirstPageBytes() && !few
}

// pushRowsMin is the number of rows whose transfer costs about as much as the encoding and decoding of a program.
const pushRowsMin = 256

func (s *spanSource) growPage() { s.bytes = min(4*s.bytes, s.r.FullPageBytes()) }

// rest returns the unread part of the current span. Its End is nil if no span is in progress.
func (s *spanSource) rest() keys.Span {
	if len(s.parts) > 0 {
		return s.parts[0]
	}
	return keys.Span{Start: s.current.start, End: s.current.end}
}

// continueAt changes the start of the span that rest returns. The span may become empty.
func (s *spanSource) continueAt(key []byte) {
	if len(s.parts) > 0 {
		s.parts[0].Start = key
	} else {
		s.current.start = key
	}
}

// readKey reads the current span, which is a single key.
func (s *spanSource) readKey() (run.Page, error) {
	key, page := s.current.start, s.page.Empty()
	s.current = span{}
	value, ok, err := s.r.AtSnapshot().Get(s.r.Ctx, key, s.lock)
	if ok {
		page.Append(key, value, 0)
	}
	return run.Page{Rows: page}, err
}

// readCurrent reads a page of the current span.
func (s *spanSource) readCurrent() (run.Page, error) {
	opt := txn.ScanOptions{Reverse: s.n.Reverse, MaxBytes: s.bytes, MaxRows: s.maxRows, Lock: s.lock}
	if s.lock.Strength != kv.LockNone {
		opt.AcceptMoved = following(s.r, s.spans)
		opt.MaxRows = cmp.Or(s.n.Limit, opt.MaxRows) // other transactions would have to wait for surplus locks
	}
	if s.pushes() && !s.local {
		opt.Filter = s.push.rowFilter(false)
	}
	s.growPage()
	resume, err := s.r.AtSnapshot().Scan(s.r.Ctx, s.current.start, s.current.end, opt, s.page.Empty())
	if err != nil {
		return run.Page{Rows: s.page.Empty()}, s.push.abandon(err)
	}
	s.countRows(s.page.Rows.Count, resume != nil)
	switch {
	case resume == nil:
		s.current = span{}
	case s.n.Reverse:
		s.current.end = bytes.Clone(resume)
	default:
		s.current.start = bytes.Clone(resume)
	}
	return run.Page{Rows: s.page.Rows}, nil
}

// countRows deducts the rows of a page from maxRows. If the expected number of rows was not enough, it raises the estimate. The
// same holds if a page before the end of its span is empty, because the transaction has deleted its rows.
func (s *spanSource) countRows(n int, more bool) {
	s.maxRows -= int64(n)
	if s.maxRows > 0 && (n > 0 || !more || s.lock.Strength != kv.LockNone) {
		return
	}
	if s.expected < s.n.Limit {
		s.expected *= 2
	} else {
		s.expected = min(4*s.expected, math.MaxInt32)
	}
	s.maxRows = s.expected
}

// together reports whether the remaining spans can be read in one round. This is the case for a short list of values. A
// search for ranges does so even if it needs few rows, because most of its spans are empty.
func (s *spanSource) together() bool {
	searchesRanges := s.n.Bounds != nil && s.n.Bounds.Keys != nil
	all := s.n.Limit == 0 || searchesRanges && s.n.Lock == nil
	return len(s.spans)-s.begun > 1 && !s.n.Reverse && all && s.lock.Strength == kv.LockNone && !s.pushes()
}

// entryBytes is the usual size of an index entry.
const entryBytes = 100

// readTogether reads one page from the remaining spans.
func (s *spanSource) readTogether() (run.Page, error) {
	left, page := appendSpans(nil, s.spans[s.begun:]), s.page.Empty()
	if s.n.Limit > 0 && s.begun == 0 {
		s.bytes = min(s.bytes, s.n.Limit*entryBytes) // each surplus entry would cost a look-up
	}
	done, resume, err := s.r.AtSnapshot().ScanMany(s.r.Ctx, left, txn.ScanOptions{MaxBytes: s.bytes}, page, make([]int, len(left)))
	s.begun += done
	if resume != nil {
		s.spans[s.begun] = span{start: resume, end: left[done].End}
	}
	s.growPage()
	return run.Page{Rows: page}, err
}

// takeParts turns the rest of the scan into parts that may be read in any order. It returns false if the reader needs the rows in
// order.
func (s *spanSource) takeParts() bool {
	if s.n.Ordered || s.n.Reverse || s.n.Limit > 0 || s.push.program(s.push.agg != nil) == nil {
		return false
	}
	if s.push.dropsForSort() && !pushable(s.n, false) {
		return false // pushdown for a sort must not change the order of rows with equal keys
	}
	s.parts = appendSpans([]keys.Span{s.rest()}, s.spans[s.begun:])
	s.begun, s.current = len(s.spans), span{}
	return true
}

// readAny reads a page from some of the parts.
func (s *spanSource) readAny() (run.Page, error) {
	grouped := s.push.mayGroup()
	filter, size := s.push.rowFilter(grouped), s.r.FullPageBytes()
	rest, err := s.r.AtSnapshot().ScanAny(s.r.Ctx, s.parts, filter, size, s.page.Empty())
	if err != nil {
		return run.Page{Rows: s.page.Empty()}, s.push.abandon(err)
	}
	s.parts = rest
	return run.Page{Rows: s.page.Rows, Groups: grouped}, nil
}
