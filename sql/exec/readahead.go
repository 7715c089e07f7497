package exec

import (
	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/guard"
	"github.com/spanlite/spanlite/sql/plan"
)

// pageAhead is a page of a long scan that another goroutine reads while the operators process the page before it. Both take about
// the same time, so joins, sorts and aggregates can use two processors.
//
// Only one goroutine at a time may use a transaction. This is ensured as follows:
//
//   - Plans whose expressions may use the transaction through the session do not read ahead.
//   - All operators get the transaction from run.txn, which waits for the page.
//   - Cursor.Next waits for the page before it returns, because the session may then run another statement.
//
// Scans that are divided into pieces (parallel.go) do not read ahead. Neither do scans whose rows go directly to the client or
// need look-ups, because they would gain nothing.
type pageAhead struct {
	done chan struct{}
	// The goroutine owns the other fields until done is closed.
	page *kv.Rows
	rest []keys.Span
	err  error
	// grouped is set if the page may contain groups instead of rows.
	grouped bool
}

// settle waits for the page that is being read ahead.
func (r *run) settle() {
	if a := r.reading; a != nil {
		<-a.done
		r.reading = nil
	}
}

// readsAhead reports whether the scan should read its next page now, in the background.
func (s *scanOp) readsAhead() bool {
	return s.r.c.ReadAhead && s.n.Covering && s.batches == s.r.batches && s.r.onlyReads() && s.reserveAhead()
}

// reserveAhead accounts for the two pages of a scan that reads ahead, until the scan is closed. It returns false if memory is short.
func (s *scanOp) reserveAhead() bool {
	const room = 4 // leave most of the free memory to the operators that need it
	if bytes := 2 * s.pageMax(); s.aheadBytes == 0 && s.r.c.Mem.room() >= room*bytes && s.r.c.Mem.Grow(bytes) == nil {
		s.aheadBytes = bytes
	}
	return s.aheadBytes > 0
}

// onlyReads reports whether the statement neither writes nor uses the session.
func (r *run) onlyReads() bool {
	p := r.plan
	return p.Kind == plan.KindSelect && p.ReadOnly && !p.CallsMayWrite && !p.AsksSession
}

// readAhead starts to read the next page in the background. The function read returns the spans that remain after the page.
func (s *scanOp) readAhead(grouped bool, read func(t Txn, page *kv.Rows) ([]keys.Span, error)) {
	t, page := s.r.txn(), s.spare
	if page == nil {
		page = pages.Get().(*kv.Rows)
	}
	a := &pageAhead{done: make(chan struct{}), page: page, grouped: grouped}
	s.ahead, s.spare, s.r.reading = a, nil, a
	go func() {
		defer close(a.done)
		a.page.Reset()
		a.err = helping(func() (err error) {
			a.rest, err = read(t, a.page)
			return err
		})
	}()
}

// takeAhead makes the page that was read ahead the current one. It returns nil if there is no such page, or if its kind (grouped)
// is wrong.
func (s *scanOp) takeAhead(grouped bool) *pageAhead {
	a := s.ahead
	if a == nil {
		return nil
	}
	s.ahead = nil
	<-a.done
	if guard.Panicked(a.err) {
		panic(abort{a.err})
	}
	s.page, s.spare = a.page, s.page
	if a.grouped != grouped {
		s.page.Reset()
		return nil
	}
	return a
}

// dropAhead discards the page that is being read.
func (s *scanOp) dropAhead() {
	if a := s.ahead; a != nil {
		s.ahead = nil
		<-a.done
		a.page.Reset()
		pages.Put(a.page)
	}
}
