package rpc

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
)

// This file streams the pages of long scans. A caller needs the end of one page to ask for the next, so each page would cost a
// round trip. If a caller asks for a large page that continues the one before, the Dialer also asks for the following pages.
// These requests name their predecessor instead of a key, and the server reads them one after the other.
//
// Streaming does not change results. A caller gets a page that was read ahead only if its request equals the first one, except
// for the position. Such a page is not stale: the transaction has no intents, so each read at its timestamp has the same result.
// A page that is read ahead never waits for a lock. If it fails, the caller's own request is sent instead.

const (
	// pageBytesMin and pageBytesMax limit the size of pages that stream. The first pages of a scan are smaller.
	pageBytesMin, pageBytesMax = 1536 << 10, 2 << 20
	// pagesAhead is the number of pages that are requested ahead of a caller. scansMax is the maximum number of such scans on a
	// stream. Together, they limit the pages that wait for their callers to about 24 MB.
	pagesAhead, scansMax = 3, 4
	// scanPauseMax is how long a scan and its pages are kept for a caller.
	scanPauseMax = 2 * time.Second
	// aheadTimeout limits the work for a page that is requested ahead.
	aheadTimeout = time.Minute
	// linksMax is the number of recent pages that a server can continue.
	linksMax = 64
)

// mayStream reports whether b asks for a page that may stream.
func mayStream(b *kv.Batch) bool {
	if !isScan(b) || b.Txn == nil || b.Txn.Anchor != nil || b.MaxRows != 0 || b.MaxBytes != 0 {
		return false
	}
	o := &b.Ops[0]
	return o.Lock == kv.LockNone && o.Mode != kv.ScanKeys && o.MaxRows == 0 && pageBytesMin <= o.MaxBytes && o.MaxBytes <= pageBytesMax
}

// position returns the bound of a scan that moves from page to page.
func position(o *kv.Op) *keys.Key {
	if o.Reverse {
		return &o.EndKey
	}
	return &o.Key
}

// shapeOf encodes the fields of a scan that are the same for all pages.
func shapeOf(c kv.Codec, b *kv.Batch) []byte {
	shape := kv.Batch{Header: b.Header, Ops: []kv.Op{b.Ops[0]}}
	shape.Now, shape.TraceParent, *position(&shape.Ops[0]) = 0, nil, nil
	return c.AppendBatch(nil, &shape)
}

// scan is a long scan whose caller is expected to return. It belongs to clientStream.scans, or to a caller that has taken it.
type scan struct {
	// shape identifies the requests that continue this scan (shapeOf).
	shape []byte
	// from is the position of the next page. paused is the time at which the caller got the previous page.
	from   keys.Key
	paused time.Time
	// ahead has the requests for the next pages. last is the id of the last request.
	ahead []request
	last  uint64
	// taken is true while clientStream.taken counts the scan.
	taken bool
}

// sendPage is like conn.send, but uses a page that was requested ahead if there is one. mayStream(b) must be true.
func (st *clientStream) sendPage(ctx context.Context, b *kv.Batch) error {
	d := st.c.d
	shape := shapeOf(d.cfg.Codec, b)
	s := st.takeScan(shape, *position(&b.Ops[0]))
	var r reply
	var err error
	if s != nil && len(s.ahead) > 0 {
		first := s.ahead[0]
		s.ahead = s.ahead[1:]
		st.requestAhead(s)
		if r, err = st.await(ctx, first); err == nil && len(r.payload) == 0 {
			st.dropScan(s)
			s = nil
		} else if err == nil {
			d.metrics.PagesAhead.Add(1)
		}
	}
	if err == nil && len(r.payload) == 0 {
		var q request
		if q, err = st.start(recordPage, timeLeft(ctx), func(dst []byte) []byte { return d.cfg.Codec.AppendBatch(dst, b) }); err == nil {
			if s != nil {
				s.last = q.id
				st.requestAhead(s)
			}
			r, err = st.await(ctx, q)
		}
	}
	if err == nil {
		err = d.result(ctx, st.c.node, r, b)
	}
	if s == nil {
		s = &scan{shape: shape}
	}
	s.from = bytes.Clone(b.Ops[0].Resume)
	if err != nil || s.from == nil || !st.keepScan(s) {
		st.dropScan(s)
	}
	return err
}

// requestAhead requests further pages until pagesAhead of them are outstanding.
func (st *clientStream) requestAhead(s *scan) {
	for len(s.ahead) < pagesAhead {
		q, err := st.start(recordNext, aheadTimeout, func(dst []byte) []byte { return binary.LittleEndian.AppendUint64(dst, s.last) })
		if err != nil {
			return // the caller's own request fails too
		}
		s.ahead, s.last = append(s.ahead, q), q.id
	}
}

// takeScan removes and returns the scan that a request continues, or returns nil. The caller must pass it to keepScan or
// dropScan.
func (st *clientStream) takeScan(shape []byte, from keys.Key) *scan {
	st.mu.Lock()
	defer st.mu.Unlock()
	i := slices.IndexFunc(st.scans, func(s *scan) bool { return bytes.Equal(s.from, from) && bytes.Equal(s.shape, shape) })
	if i < 0 {
		return nil
	}
	s := st.scans[i]
	st.scans = slices.Delete(st.scans, i, i+1)
	st.taken++
	s.taken = true
	return s
}

// keepScan keeps a scan for its caller. It returns false if there are too many.
func (st *clientStream) keepScan(s *scan) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.returnLocked(s)
	if len(st.scans)+st.taken >= scansMax {
		return false
	}
	s.paused = time.Now()
	st.scans = append(st.scans, s)
	return true
}

// returnLocked stops counting s in st.taken. It does nothing if s is not taken.
func (st *clientStream) returnLocked(s *scan) {
	if s.taken {
		s.taken = false
		st.taken--
	}
}

// dropScan cancels the requests of a scan.
func (st *clientStream) dropScan(s *scan) {
	st.mu.Lock()
	st.returnLocked(s)
	st.mu.Unlock()
	for _, q := range s.ahead {
		st.cancelRequest(q)
	}
}

// expireScans forgets the scans whose callers have not returned within scanPauseMax. It does not cancel their requests, because
// sending could block the monitor. The server completes these requests, and the replies are discarded.
func (st *clientStream) expireScans(now time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	st.scans = slices.DeleteFunc(st.scans, func(s *scan) bool { return now.Sub(s.paused) > scanPauseMax })
}

// link is the server's state of one page of a scan. The request for the next page uses it to find its start.
type link struct {
	// before is the link of the previous page. It is nil for a first page, if the server has forgotten that link, and after end.
	before *link
	// done is closed when the following fields are set. first is the encoded request of the first page. resume is nil if no page
	// follows.
	done   chan struct{}
	first  []byte
	resume keys.Key
}

// links has the recent pages of a stream by the id of their request. Only the goroutine that reads the stream uses it.
type links struct {
	byID  map[uint64]*link
	order []uint64
}

// add returns the link for a record of the kind recordPage or recordNext.
func (ls *links) add(r record) *link {
	l := &link{done: make(chan struct{})}
	if r.kind == recordPage {
		l.first = bytes.Clone(r.payload)
	} else if len(r.payload) == 8 {
		l.before = ls.byID[binary.LittleEndian.Uint64(r.payload)]
	}
	if ls.byID == nil {
		ls.byID = make(map[uint64]*link)
	}
	if len(ls.order) == linksMax {
		delete(ls.byID, ls.order[0])
		ls.order = ls.order[1:]
	}
	ls.byID[r.id], ls.order = l, append(ls.order, r.id)
	return l
}

// errNoPage means that a page cannot be read ahead.
var errNoPage = errors.New("rpc: no page follows")

// follow waits for the page before l, and sets b to the request for the next one.
func (l *link) follow(ctx context.Context, c kv.Codec, b *kv.Batch) error {
	before := l.before
	if before == nil {
		return errNoPage
	}
	select {
	case <-before.done:
	case <-ctx.Done():
		return ctx.Err()
	}
	l.first = before.first
	if before.resume == nil || c.DecodeBatch(l.first, b) != nil || !mayStream(b) {
		return errNoPage
	}
	*position(&b.Ops[0]), b.Wait = before.resume, kv.WaitError
	b.TraceParent = nil // the span is that of the first page
	return nil
}

// end records the outcome of a page. l may be nil.
func (l *link) end(b *kv.Batch, err error) {
	if l == nil {
		return
	}
	if err == nil && isScan(b) {
		l.resume = bytes.Clone(b.Ops[0].Resume)
	}
	l.before = nil
	close(l.done)
}
