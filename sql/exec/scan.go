package exec

import (
	"bytes"
	"encoding/binary"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// span is a range of an index. If end is nil, the span is the single key start.
type span struct{ start, end []byte }

// Sizes of the pages of a scan. The first page is small, because the reader may not need more. Later pages grow, so that a long
// scan needs few requests and still holds little memory.
const (
	pageBytesFirst = 64 << 10
	pageBytesMax   = 2 << 20
)

// scanOp reads spans of a table's index, one page of packed rows at a time. It decodes the rows into columns, at most one batch
// at a time. Conditions are evaluated before the columns that they do not use are decoded.
type scanOp struct {
	r     *run
	n     *plan.PTableScan
	dec   *decoder
	lock  txn.Locking
	spans []span
	// pointsLeft is the number of spans that fetchPoints has not read yet.
	pointsLeft int
	cur        int
	start      []byte // start of the rest of the current span
	end        []byte
	page       *kv.Rows
	pos        int
	bytes      int64 // maximum size of the next page
	first      int64 // maximum size of the first page
	// expected is an estimate of the number of rows that the reader needs, and maxRows is how many of them have not been read
	// yet. Both are 0 if the reader needs all rows.
	maxRows, expected int64
	// forOne is set if a LIMIT 1 stands above the scan (needsOne). Filters and joins in between may still need many rows.
	forOne bool
	done   bool  // the current span has been read completely
	skip   int64 // number of rows still to skip, for an OFFSET
	// aside is set if reads are not recorded until the rows are locked (see readsAside).
	aside Txn
	// State of pushdown. agg is the aggregation above the scan, if leaseholders can compute it partially. filters[0] is the
	// filter without this aggregation, and filters[1] the one with it. made[i] is set once filters[i] has been determined. The
	// filter is nil if pushdown is impossible. If the rest of the scan may be read in any order, parts are its spans.
	agg     *aggOp
	pushes  bool
	made    [2]bool
	filters [2]*pushdown
	parts   []keys.Span
	// abandoned is set once a program has failed. The scan then sends none until it is opened again.
	abandoned bool
	// join is the hash join above the scan, if its keys are a further condition for pushdown.
	join *hashJoinOp
	// bound is a further condition from the sort above the scan, or nil (sortbound.go).
	bound expr.Expr
	// ahead is the next page, if it is already being read. spare is a page buffer for reuse. batches is the value of run.batches
	// when the scan began.
	ahead      *pageAhead
	aheadBytes int64 // see reserveAhead
	spare      *kv.Rows
	batches    int
	// parallel has the pieces that come before the rest of the scan.
	parallel parallelScan
	results  *types.Batch
	stats    *NodeStats
	opened   bool  // the scan has been opened since the last call of count
	read     int64 // number of rows read since then
	// look holds the table rows of index entries, if the index does not contain all columns.
	look   *kv.Rows
	keyBuf [][]byte
	keyMem []byte
	// toLook is the end of keyBuf whose rows have not been looked up yet.
	toLook [][]byte
	pager  keyPager
	// found is the search in an inverted index (search.go), and foundRows the size of its next batch. If the search matches every
	// row, the scan reads the whole table instead, and n is a modified copy of planned.
	found     *finder
	foundRows int
	// fetcher reads the table rows of the search, if the query needs them. n is then a copy of planned with the primary index.
	fetcher rowFetcher
	planned *plan.PTableScan
	rescans rescans
}

func newScan(r *run, n *plan.PTableScan) (*scanOp, error) {
	s := &scanOp{r: r, n: n, planned: n}
	var err error
	if n.Covering && !n.Index.Inverted() {
		s.dec, err = newDecoder(n.Table, n.Index, n.Ords, n.Types(), n.Filter)
	} else {
		s.dec, err = newDecoder(n.Table, &n.Table.Primary, n.Ords, n.Types(), n.Filter)
	}
	if slices.Contains(n.Ords, plan.XminOrd) {
		s.dec.xmin = r.xmin
	}
	if n.Lock != nil {
		s.lock = txn.Locking{Strength: n.Lock.Strength, Wait: n.Lock.Wait, Present: true}
	}
	return s, err
}

// pages holds the buffers of finished scans for reuse, because they are large. partPages holds the smaller ones of look-ups.
var (
	pages     = sync.Pool{New: func() any { return new(kv.Rows) }}
	partPages = sync.Pool{New: func() any { return new(kv.Rows) }}
)

// emptyPage returns an empty buffer from pages.
func emptyPage() *kv.Rows {
	page := pages.Get().(*kv.Rows)
	page.Reset()
	return page
}

// count adds the scan to the statistics of its index.
func (s *scanOp) count() {
	if s.opened {
		x := s.n.Index
		if s.n.Bounds != nil {
			x = s.planned.Index // s.n reads the table if the planned index is a vector index (findNear)
		}
		s.r.c.Changes.Scan(stats.Index{Table: s.n.Table.ID, Index: x.ID}, s.n.Bounds == nil && s.n.Index == &s.n.Table.Primary, 1, s.read)
	}
	s.rescans.examined += s.read
	s.opened, s.read = false, 0
}

func (s *scanOp) Close() {
	s.dropAhead()
	s.dropPieces()
	s.count()
	s.closeFinder()
	s.rescans.close()
	if s.aheadBytes > 0 {
		s.r.c.Mem.Shrink(s.aheadBytes)
		s.aheadBytes = 0
	}
	for _, p := range []**kv.Rows{&s.page, &s.look, &s.spare} {
		if *p != nil {
			(*p).Reset()
			pages.Put(*p)
			*p = nil
		}
	}
}

func (s *scanOp) Open() error {
	s.dropAhead()
	s.dropPieces()
	s.count()
	s.closeFinder()
	s.skip, s.parallel, s.join, s.bound, s.toLook = 0, parallelScan{}, nil, nil, nil
	if !s.planned.Aside {
		if err := s.rescans.open(s.r, s.planned); s.rescans.active || err != nil {
			return err
		}
	}
	s.opened, s.abandoned = true, false
	if s.page == nil {
		s.page = pages.Get().(*kv.Rows)
	}
	s.cur, s.start, s.done = -1, nil, true
	if s.aside = nil; s.n.Aside && s.r.readsAside() {
		s.aside = s.r.c.Txn
	}
	s.page.Reset()
	s.pos = 0
	s.first = s.r.c.ScanPageBytes
	if s.first <= 0 {
		s.first = pageBytesFirst
	}
	s.bytes, s.maxRows, s.expected = s.first, s.planned.Limit, s.planned.Limit
	if s.startsSmall() {
		s.maxRows, s.expected = s.planned.Limit/4, s.planned.Limit/4
	}
	s.n = s.planned
	if s.n.Index.Inverted() {
		if err := s.find(); s.found != nil || err != nil {
			return err
		}
	}
	if s.n.Index.Vector() {
		if found, err := s.findNear(); found || err != nil {
			return err
		}
	}
	s.pushes = pushable(s.n, s.agg != nil)
	s.made, s.parts, s.batches = [2]bool{}, nil, s.r.batches
	var err error
	s.spans, err = s.r.spans(s.n.Table, s.n.Index, s.n.Bounds, s.spans[:0])
	if err == nil && s.n.Reverse {
		slices.Reverse(s.spans)
	}
	return err
}

// startsSmall reports whether the first page should have fewer rows than the planner expects to need. The first match often comes
// earlier than estimated, and each surplus row would cost a look-up.
func (s *scanOp) startsSmall() bool {
	return s.forOne && !s.planned.Covering && s.planned.Lock == nil && s.planned.Limit >= 16
}

// needsOne tells the scan that feeds an operator that only the operator's first row is needed.
func needsOne(op operator) {
	switch op := op.(type) {
	case *timedOp:
		needsOne(op.op)
	case *projectOp:
		needsOne(op.in)
	case *filterOp:
		needsOne(op.in)
	case *hashJoinOp:
		needsOne(op.leftOp)
	case *lookupJoinOp:
		needsOne(op.leftOp)
	case *scanOp:
		op.forOne = true
	}
}

// allPoints reports whether every span is a single key of the primary index.
func (s *scanOp) allPoints() bool {
	for _, sp := range s.spans {
		if sp.end != nil {
			return false
		}
	}
	return true
}

func (s *scanOp) Next() (*types.Batch, error) {
	for {
		b, err := s.batch()
		if b == nil || err != nil {
			return nil, err
		}
		if s.skip > 0 { // batch skips only the plain rows of a page, without decoding them
			n := min(int(s.skip), b.Len())
			s.passOver(n)
			sliceBatch(b, n, b.Len())
		}
		if b.Len() > 0 {
			return b, nil
		}
		if err := s.r.canceled(); err != nil {
			return nil, err
		}
	}
}

// batch decodes the next rows of the page. It fetches a page if necessary, and returns nil at the end.
func (s *scanOp) batch() (*types.Batch, error) {
	if s.rescans.active {
		return s.rescans.stored.next()
	}
	if len(s.toLook) > 0 {
		return s.lookup()
	}
	s.dec.begin()
	if s.found != nil && !s.fetchesRows() {
		if err := s.addFound(); s.dec.len() == 0 || err != nil {
			return nil, err
		}
		return s.decode()
	}
	for {
		s.dec.expect(s.page.Count)
		for !s.dec.full() {
			key, value, ts, next, ok := s.page.Next(s.pos)
			if !ok {
				break
			}
			if len(key) == 0 { // this is a result that a leaseholder has computed
				if s.dec.len() > 0 {
					break
				}
				s.pos = next
				if value[0] == resultGroups {
					continue // mergeGroups has already merged these groups
				}
				return s.readResult(value)
			}
			s.pos = next
			if s.skip > 0 {
				s.read++
				s.passOver(1)
				continue
			}
			if s.dec.add(key, value, ts); s.dec.wantsExcerpts {
				s.dec.excerpts = append(s.dec.excerpts, s.fetcher.current.excerpt(key))
			}
		}
		if s.dec.len() > 0 {
			break
		}
		more, err := s.nextPage()
		if err != nil || !more {
			return nil, err
		}
	}
	if !s.n.Covering {
		if err := s.listRowKeys(); err != nil {
			return nil, err
		}
		return s.lookup()
	}
	return s.decode()
}

// decode returns the rows in the decoder that satisfy the conditions.
func (s *scanOp) decode() (*types.Batch, error) {
	examined := s.dec.len()
	s.read += int64(examined)
	b, err := s.dec.decode(s.r.ec)
	if s.stats != nil && err == nil {
		s.stats.Removed += int64(examined - b.Len())
	}
	return b, err
}

// passOver counts rows that are skipped for an OFFSET.
func (s *scanOp) passOver(n int) {
	s.skip -= int64(n)
	if s.stats != nil {
		s.stats.Rows += int64(n)
	}
}

// fetch reads the next page. It returns false at the end of the last span.
func (s *scanOp) fetch() (bool, error) {
	if s.aside != nil {
		s.aside.ReadAside(true)
		defer s.aside.ReadAside(false)
	}
	s.page.Reset()
	s.pos = 0
	if s.cur < 0 {
		s.pointsLeft = 0
		if (len(s.spans) > 1 || s.dec.xmin != nil) && s.allPoints() {
			s.cur, s.pointsLeft = len(s.spans), len(s.spans)
		}
	}
	for s.pointsLeft > 0 {
		if found, err := s.fetchPoints(); found || err != nil || s.pointsLeft == 0 {
			return found, err
		}
	}
	for {
		if rest := s.rest(); rest.End != nil && bytes.Equal(rest.Start, rest.End) { // pieces have read the span
			if s.done = true; len(s.parts) > 0 {
				s.parts = s.parts[1:]
			}
		}
		if len(s.parts) > 0 {
			if err := s.fetchAny(); err != nil {
				return false, err
			}
			if s.page.Count > 0 {
				return true, nil
			}
			continue
		}
		if s.done {
			if s.together() {
				if err := s.fetchSpans(); err != nil {
					return false, err
				}
				if s.page.Count > 0 {
					return true, nil
				}
				continue
			}
			s.cur++
			if s.cur >= len(s.spans) {
				return false, nil
			}
			sp := s.spans[s.cur]
			s.start, s.end, s.done, s.parallel.local = sp.start, sp.end, false, false
		}
		if s.end == nil {
			s.done = true
			v, ok, err := s.r.txn().Get(s.r.ctx, s.start, s.entryLock())
			if err != nil {
				return false, err
			}
			if !ok {
				continue
			}
			s.page.Append(s.start, v, 0)
			return true, nil
		}
		opt := txn.ScanOptions{Reverse: s.n.Reverse, MaxBytes: s.bytes, Lock: s.entryLock()}
		// Do not lock more rows than needed, because other transactions would have to wait for them.
		if s.n.Limit > 0 && opt.Lock.Strength != kv.LockNone {
			opt.MaxRows = s.n.Limit
		} else {
			opt.MaxRows = s.maxRows
		}
		if s.pushes && s.bytes > s.first && !s.parallel.local {
			if s.takeParts() {
				continue
			}
			if f := s.filter(false); f != nil {
				opt.Filter = f
			}
		}
		s.bytes = min(4*s.bytes, s.pageMax())
		resume, err := s.scanPage(opt)
		if s.abandonPushdown(err) {
			continue
		}
		if err != nil {
			return false, err
		}
		if s.maxRows -= int64(s.page.Count); s.maxRows <= 0 {
			// The expected number of rows was not enough. Continue with more.
			if s.startsSmall() && s.expected < s.planned.Limit {
				s.expected *= 2
			} else {
				s.expected *= 4
			}
			s.maxRows = s.expected
		}
		switch {
		case resume == nil:
			s.done = true
		case s.n.Reverse:
			s.end = append([]byte(nil), resume...)
		default:
			s.start = append([]byte(nil), resume...)
		}
		if !s.done && !s.divide() && opt.MaxBytes == s.pageMax() && s.maxRows == 0 && s.readsAhead() {
			ctx, start, end := s.r.ctx, s.start, s.end
			s.readAhead(false, func(t Txn, page *kv.Rows) ([]keys.Span, error) {
				resume, err := t.Scan(ctx, start, end, opt, page)
				return []keys.Span{{Start: bytes.Clone(resume)}}, err
			})
		}
		if s.page.Count > 0 {
			return true, nil
		}
		if err := s.r.canceled(); err != nil {
			return false, err
		}
	}
}

// scanPage reads the next page of the current span. It returns the key at which the span continues.
func (s *scanOp) scanPage(opt txn.ScanOptions) (resume []byte, err error) {
	if a := s.takeAhead(false); a != nil {
		return a.rest[0].Start, a.err
	}
	return s.r.txn().Scan(s.r.ctx, s.start, s.end, opt, s.page)
}

// together reports whether the remaining spans can be read in one round. This is the case for a short list of values. A
// search for ranges does so even if it needs few rows, because most of its spans are empty.
func (s *scanOp) together() bool {
	searchesRanges := s.n.Bounds != nil && s.n.Bounds.Keys != nil
	all := s.planned.Limit == 0 || searchesRanges && s.lock.Strength == kv.LockNone
	return len(s.spans)-s.cur > 2 && !s.n.Reverse && all && s.entryLock().Strength == kv.LockNone && (!s.pushes || s.bytes == s.first)
}

// entryBytes is the usual size of an index entry.
const entryBytes = 100

// fetchSpans reads one page from the remaining spans.
func (s *scanOp) fetchSpans() error {
	left := make([]keys.Span, 0, len(s.spans)-s.cur-1)
	for _, sp := range s.spans[s.cur+1:] {
		if sp.end == nil {
			sp.end = keys.Next(sp.start)
		}
		left = append(left, keys.Span{Start: sp.start, End: sp.end})
	}
	if s.planned.Limit > 0 && s.cur < 0 {
		s.bytes = min(s.bytes, s.planned.Limit*entryBytes) // each surplus entry would cost a look-up
	}
	done, resume, err := s.r.txn().ScanMany(s.r.ctx, left, txn.ManyOptions{MaxBytes: s.bytes}, s.page, make([]int, len(left)))
	if s.cur += done; resume != nil {
		s.spans[s.cur+1] = span{start: resume, end: left[done].End}
	}
	s.bytes = min(4*s.bytes, s.pageMax())
	if err == nil {
		err = s.r.canceled()
	}
	return err
}

func (s *scanOp) pageMax() int64 { return s.first * (pageBytesMax / pageBytesFirst) }

// takeParts turns the rest of the scan into parts that may be read in any order. It returns false if the reader needs the rows in
// order.
func (s *scanOp) takeParts() bool {
	if s.n.Ordered || s.n.Reverse || s.n.Limit > 0 || s.filter(s.agg != nil) == nil {
		return false
	}
	if s.bound != nil && !pushable(s.n, false) {
		return false // a bound must not change the order of rows with equal keys
	}
	s.dropAhead() // it continues only the current span
	s.parts = append(s.parts, keys.Span{Start: s.start, End: s.end})
	for _, sp := range s.spans[s.cur+1:] {
		if sp.end == nil {
			sp.end = keys.Next(sp.start)
		}
		s.parts = append(s.parts, keys.Span{Start: sp.start, End: sp.end})
	}
	s.cur, s.done = len(s.spans), true
	return true
}

// filter returns the pushdown filter. It is created when first needed, because most scans end with their first page.
func (s *scanOp) filter(grouped bool) *pushdown {
	k := 0
	var agg *plan.PAggregate
	if grouped {
		k, agg = 1, s.agg.n
	}
	if !s.made[k] {
		s.made[k], s.filters[k] = true, s.r.push(s.n, s.conditions(), agg)
	}
	return s.filters[k]
}

// fetchAny reads a page from some of the parts.
func (s *scanOp) fetchAny() error {
	// Once groups are spilled to disk, partial groups of a leaseholder can no longer be merged, because the same group may be on
	// disk.
	grouped := s.agg != nil && !s.agg.spills()
	f := s.filter(grouped)
	var rf kv.RowFilter // must be a nil interface if there is no filter
	if f != nil {
		rf = f
	}
	var rest []keys.Span
	var err error
	if a := s.takeAhead(grouped); a != nil {
		rest, err = a.rest, a.err
	} else {
		rest, err = s.r.txn().ScanAny(s.r.ctx, s.parts, rf, s.pageMax(), s.page)
	}
	if s.abandonPushdown(err) {
		return nil
	}
	if s.parts = rest; err == nil {
		err = s.r.canceled()
	}
	if err == nil && len(s.parts) > 0 && !s.divide() && s.readsAhead() {
		ctx, parts, size := s.r.ctx, slices.Clone(s.parts), s.pageMax()
		s.readAhead(grouped, func(t Txn, page *kv.Rows) ([]keys.Span, error) {
			return t.ScanAny(ctx, parts, rf, size, page)
		})
	}
	if err != nil || !grouped {
		return err
	}
	return s.mergeGroups()
}

// mergeGroups adds the groups in the current page to the aggregation.
func (s *scanOp) mergeGroups() error {
	merged := false
	for pos := 0; ; {
		key, value, _, next, ok := s.page.Next(pos)
		if !ok {
			if merged && s.agg.table != nil {
				s.agg.checkMemory()
			}
			return nil
		}
		pos = next
		if len(key) == 0 && value[0] == resultGroups {
			merged = true
			removed, k := binary.Uvarint(value[1:])
			if k <= 0 {
				return errResult
			}
			rows, err := s.agg.merge(value[1+k:])
			if err != nil {
				return err
			}
			s.read += rows + int64(removed)
			if s.stats != nil {
				s.stats.Rows += rows
				s.stats.Removed += int64(removed)
			}
		}
	}
}

// readResult decodes the rows that a leaseholder has selected.
func (s *scanOp) readResult(value []byte) (*types.Batch, error) {
	if s.results == nil {
		s.results = newBatch(s.n.Types())
	}
	removed, k := binary.Uvarint(value[1:])
	n, m := binary.Uvarint(value[1+max(k, 0):])
	if k <= 0 || m <= 0 || n > types.BatchSize {
		return nil, errResult
	}
	s.read += int64(n + removed)
	if s.stats != nil {
		s.stats.Removed += int64(removed)
	}
	src := value[1+k+m:]
	b := s.results
	b.N, b.Sel = int(n), nil
	for i, v := range b.Cols {
		if s.n.Unread != nil && s.n.Unread[i] {
			v.Reset()
			v.Resize(b.N)
			continue
		}
		var err error
		if src, err = readVec(src, v, b.N, s.r.ec.Settings); err != nil {
			return nil, err
		}
	}
	return b, nil
}

// entryLock returns the lock to take on the scanned keys. Entries of a secondary index are not locked. The scan locks their table
// rows instead.
func (s *scanOp) entryLock() txn.Locking {
	if s.n.Index != &s.n.Table.Primary {
		return txn.Locking{}
	}
	return s.lock
}

// fetchPoints reads the next single keys in one round, at most a batch or a page of them.
func (s *scanOp) fetchPoints() (bool, error) {
	next := s.spans[len(s.spans)-s.pointsLeft:][:min(s.pointsLeft, types.BatchSize)]
	s.keyBuf = s.keyBuf[:0]
	for _, sp := range next {
		s.keyBuf = append(s.keyBuf, sp.start)
	}
	done, err := s.pager.read(s.r, (*run).getEach, s.keyBuf, s.lock, s.page)
	s.pointsLeft -= done
	return s.page.Count > 0, err
}

// listRowKeys sets toLook to the keys of the table rows of the index entries in the decoder.
func (s *scanOp) listRowKeys() error {
	s.keyMem = s.keyMem[:0]
	s.keyBuf = s.keyBuf[:0]
	codec := codecOf(s.n.Table)
	offs := make([]int, 0, s.dec.len()+1)
	for i := range s.dec.len() {
		offs = append(offs, len(s.keyMem))
		var err error
		if s.keyMem, err = codec.rowKeyOfEntry(s.keyMem, s.n.Index, s.dec.keys[i], s.dec.values[i]); err != nil {
			return err
		}
	}
	offs = append(offs, len(s.keyMem))
	for i := range len(offs) - 1 {
		s.keyBuf = append(s.keyBuf, s.keyMem[offs[i]:offs[i+1]:offs[i+1]])
	}
	if !s.n.Ordered {
		slices.SortFunc(s.keyBuf, bytes.Compare) // neighbouring rows are read together
	}
	s.toLook = s.keyBuf
	return nil
}

// lookup reads the next page of the rows in toLook, and returns those that satisfy the conditions.
func (s *scanOp) lookup() (*types.Batch, error) {
	if s.look == nil {
		s.look = pages.Get().(*kv.Rows)
	}
	if err := s.lookupPage(); err != nil {
		return nil, err
	}
	s.dec.begin()
	for pos := 0; ; {
		key, value, ts, next, ok := s.look.Next(pos)
		if !ok {
			return s.decode()
		}
		pos = next
		s.dec.add(key, value, ts)
	}
}

func (s *scanOp) lookupPage() error {
	if s.aside != nil {
		s.aside.ReadAside(true)
		defer s.aside.ReadAside(false)
	}
	done, err := s.pager.read(s.r, (*run).getRows, s.toLook, s.lock, s.look)
	s.toLook = s.toLook[done:]
	return err
}
