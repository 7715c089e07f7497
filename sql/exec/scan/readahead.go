package scan

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/txn"
)

// pageAhead is a page of a long scan that another goroutine reads while the operators process the page before it. Both take about
// the same time, so joins, sorts and aggregates can use two processors.
//
// Only one goroutine at a time may use a transaction. This is ensured as follows:
//
//   - Plans whose expressions may use the transaction through the session do not read ahead.
//   - All operators get the transaction from run.State.AtSnapshot or WithWrites, which wait for the page.
//   - Cursor.Next waits for the page before it returns, because the session may then run another statement.
//
// Scans that are divided into pieces (parallel.go) do not read ahead. Neither do scans whose rows go directly to the client or
// need look-ups, because they would gain nothing.
type pageAhead struct {
	done chan struct{}
	// The goroutine owns the other fields until done is closed.
	rest []keys.Span
	err  error
	// grouped is set if the page may contain groups instead of rows.
	grouped bool
}

// resume returns the key at which a scan in key order continues after the page.
func (a *pageAhead) resume() []byte {
	if len(a.rest) == 0 {
		return nil
	}
	return a.rest[0].Start
}

// pageRead is the request for a page. read returns the spans that remain after it.
type pageRead struct {
	grouped bool
	read    func(t txn.View, page *kv.Rows) ([]keys.Span, error)
}

// readAhead reads the pages of a spanSource in the background, one at a time.
type readAhead struct {
	// pending is the next page, if it is being read. spare is its buffer.
	pending *pageAhead
	spare   run.PageBuffer
	// reserved is the memory that is accounted for the two pages.
	reserved int64
}

// reserve accounts for the two pages until close. It returns false if memory is short.
func (h *readAhead) reserve(r *State) bool {
	const room = 4 // leave most of the free memory to the operators that need it
	if bytes := 2 * r.FullPageBytes(); h.reserved == 0 && r.Mem.Available() >= room*bytes && r.Mem.Grow(bytes) == nil {
		h.reserved = bytes
	}
	return h.reserved > 0
}

// start begins to read a page.
func (h *readAhead) start(r *State, request pageRead) {
	t, page := r.AtSnapshot().View, h.spare.Empty()
	a := &pageAhead{done: make(chan struct{}), grouped: request.grouped}
	h.pending, r.Reading = a, a.done
	go func() {
		defer close(a.done)
		a.err = run.Guarded(func() (err error) {
			a.rest, err = request.read(t, page)
			return err
		})
	}()
}

// take moves the page that was read ahead to dst. It returns nil if there is no such page, or if its kind (grouped) is wrong.
func (h *readAhead) take(dst *run.PageBuffer, grouped bool) *pageAhead {
	a := h.pending
	if a == nil {
		return nil
	}
	h.drop()
	if guard.Panicked(a.err) {
		run.Abort(a.err)
	}
	if a.grouped != grouped {
		return nil
	}
	*dst, h.spare = h.spare, *dst
	return a
}

// drop waits for the page that is being read, and forgets it.
func (h *readAhead) drop() {
	if h.pending != nil {
		<-h.pending.done
		h.pending = nil
	}
}

func (h *readAhead) close(r *State) {
	h.drop()
	h.spare.Release()
	if h.reserved > 0 {
		r.Mem.Shrink(h.reserved)
		h.reserved = 0
	}
}
