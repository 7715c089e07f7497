package scan

import (
	"encoding/binary"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/search"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// A scan is a decoder over a source of pages:
//
//	pointSource                 single rows by primary key, such as the candidates of a vector index
//	parallelScan ─ spanSource   spans of an index, with pushdown and idle processors
//	seekSource                  the keys of an index whose spans are unknown or too many
//	FoundKeys                   the primary keys that the search in an inverted index finds
//	rowFetcher ─ FoundKeys      their table rows
//	indexJoin ─ a source        the table rows of the entries of a secondary index
//
// "a ─ b" means that a wraps b. Open chooses the sources. Next then repeats three steps: nextPage takes a page from the source, fill
// passes up to a batch of its rows to the decoder, and the decoder applies the conditions and builds the columns.
//
// Pushdown changes what a page contains. Besides stored rows, it may have results that a leaseholder or an idle processor has
// computed (remote.go has their format). Selected rows bypass the decoder (readResult). Partial aggregates bypass the scan's
// output too: nextPage merges them into the aggregation above the scan.

// pageSource returns the rows of a scan, a page at a time.
type pageSource interface {
	// Next returns the next page, which may be empty. Its Rows are nil at the end. They are valid until the next call.
	Next() (run.Page, error)
}

// scanOp decodes the pages of its source into columns, at most one batch at a time. Conditions are evaluated before the columns
// that they do not use are decoded.
type scanOp struct {
	r *State
	// planned is the node of the plan. Sessions share it, so it must not change.
	planned *plan.PTableScan
	// actual describes the rows of the source. It is planned, unless an inverted or a vector index only serves to find table rows.
	// Then it is a copy with the primary index (readTable).
	actual *plan.PTableScan
	dec    *run.Decoder
	lock   txn.Locking
	// results is the batch that readResult reuses.
	results *types.Batch
	// push is also set by the aggregation, hash join or sort above the scan.
	push   scanPushdown
	counts scanCounts
	// rescans stores the rows of a scan that is opened many times, and then replaces the source.
	rescans Rescans
	bounds  spanBuilder
	// The sources are values, so that a scan needs one allocation and keeps their buffers when it is opened again.
	points   pointSource
	spans    spanSource
	seeks    seekSource
	parallel parallelScan
	found    search.FoundKeys
	fetcher  rowFetcher
	join     indexJoin
	scanRun
}

// scanRun is the state of one run.
type scanRun struct {
	// source is the outermost of the sources in scanOp. It is nil before Open, and while rescans returns the rows.
	source pageSource
	// page is the current page of source, or nil. pos is the position of its next entry.
	page *kv.Rows
	pos  int
	// keys has the rest of run.Page.Keys.
	keys [][]byte
	// failure is the error of a row after those that have been returned.
	failure error
}

// scanCounts counts the rows of a scan.
type scanCounts struct {
	// opened is set from Open until the scan is added to the statistics. read is the number of rows that it has read meanwhile.
	opened bool
	read   int64
	// skip is the number of rows still to skip, for an OFFSET.
	skip int64
	// stats is nil without EXPLAIN ANALYZE.
	stats *run.NodeStats
}

// examined counts rows that were read, of which the conditions have removed some.
func (c *scanCounts) examined(rows, removed int64) {
	c.read += rows
	if c.stats != nil {
		c.stats.Removed += removed
	}
}

// bypassed counts rows that belong to the scan's output but are in none of its batches.
func (c *scanCounts) bypassed(rows int64) {
	if c.stats != nil {
		c.stats.Rows += rows
	}
}

// skips reports whether the OFFSET takes the next row, which then need not be decoded.
func (c *scanCounts) skips() bool {
	if c.skip == 0 {
		return false
	}
	c.skip--
	c.read++
	c.bypassed(1)
	return true
}

// New returns the operator for a scan.
func New(r *State, n *plan.PTableScan) run.Operator {
	decoded := &n.Table.Primary
	if n.Covering && !n.Index.Inverted() {
		decoded = n.Index
	}
	dec := run.NewDecoder(n.Table, decoded, n.Ords, n.Types(), n.Filter)
	if slices.Contains(n.Ords, plan.XminOrd) {
		dec.Xmin = r.Xmin
	}
	dec.Prefetchers, dec.Unread, dec.Opaque = r.engine.Prefetchers(n.Filter), n.Unread, n.Opaque
	s := &scanOp{r: r, planned: n, actual: n, dec: dec, counts: scanCounts{stats: r.Stat(n)}}
	if n.Lock != nil {
		s.lock = run.LockingRead(n.Lock)
	}
	return s
}

// Open starts a run of the scan. A join or a subquery may call it again for each outer row, without Close.
func (s *scanOp) Open() error {
	s.stop()
	if err := s.rescans.Open(s.r, s.planned); s.rescans.Active || err != nil {
		return err
	}
	s.counts.opened, s.actual = true, s.planned
	switch {
	case s.actual.Index.Inverted():
		return s.openSearch()
	case s.actual.FindsNearest():
		return s.openNearest()
	}
	return s.openSpans()
}

// readTable makes the scan read table rows instead of the planned index.
func (s *scanOp) readTable() {
	rows := *s.planned
	rows.Index, rows.Covering = &rows.Table.Primary, true
	s.actual = &rows
}

// openSearch opens the search in an inverted index. If it matches every row, the scan reads the whole table instead.
func (s *scanOp) openSearch() error {
	var err error
	if s.planned.FindsNearest() {
		err = s.found.OpenWithin(&s.r.searches, s.planned, s.r.engine.Radius())
	} else {
		err = s.found.Open(&s.r.searches, s.planned, s.dec.WantsExcerpts)
	}
	if err != nil {
		return err
	}
	switch {
	case !s.searches():
		s.readTable()
		s.actual.Bounds = nil
		return s.openSpans()
	case s.planned.Covering:
		s.source = &s.found
	default:
		s.readTable()
		s.push.open(s.r, s.actual, !s.dec.WantsExcerpts && pushable(s.actual, false))
		s.fetcher = rowFetcher{r: s.r, in: &s.found, push: &s.push, lock: s.lock, size: run.PartKeys}
		s.source = &s.fetcher
	}
	return nil
}

// searches reports whether the rows come from the search in an inverted index.
func (s *scanOp) searches() bool { return s.found.Finder != nil }

// openNearest reads the candidates of an index for distances from the table, or all rows if the index cannot help.
func (s *scanOp) openNearest() error {
	found, err := s.r.engine.Candidates(s.planned)
	if err != nil {
		return err
	}
	s.readTable()
	if found == nil {
		s.actual.Bounds = nil
		return s.openSpans()
	}
	prefix := keys.IndexPrefix(nil, uint32(s.actual.Table.ID), s.actual.Index.ID)
	spans := make([]span, len(found.PrimaryKeys))
	for i, pk := range found.PrimaryKeys {
		spans[i].start = slices.Concat(prefix, pk)
	}
	s.points.open(s.r, spans, s.lock)
	s.source = &s.points
	return nil
}

// openSpans opens the source for the bounds of s.actual.
func (s *scanOp) openSpans() error {
	spans, seek, err := s.bounds.build(s.r, s.actual, s.spans.spans[:0])
	if err != nil {
		return err
	}
	if s.actual.Reverse {
		slices.Reverse(spans)
	}
	s.push.open(s.r, s.actual, pushable(s.actual, s.push.agg != nil))
	s.spans.open(s.r, s.actual, spans, s.entryLock(), s.expectedRows(), &s.push)
	switch {
	case seek != nil:
		s.seeks.open(s.r, prefixOf(s.actual), seek, s.expectedRows())
		s.source = &s.seeks
	// Txn.Get, which spanSource uses for a single key, does not return the timestamp that xmin needs.
	case (len(spans) > 1 || s.dec.Xmin != nil) && allPoints(spans):
		s.points.open(s.r, spans, s.lock)
		s.source = &s.points
	default:
		s.parallel.open(&s.spans)
		s.source = &s.parallel
	}
	if !s.actual.Covering {
		s.join.open(s.r, s.actual, s.source, s.lock, &s.counts)
		s.source = &s.join
	}
	return nil
}

// entryLock returns the lock to take on the scanned keys. Entries of a secondary index are not locked. The scan locks their table
// rows instead.
func (s *scanOp) entryLock() txn.Locking {
	if s.actual.Index != &s.actual.Table.Primary {
		return txn.Locking{}
	}
	return s.lock
}

// expectedRows returns the number of rows for the first page, or 0 if the reader needs all rows. For a LIMIT 1 it is less than the
// planner's estimate. The first match often comes earlier, and each surplus row would cost a look-up.
func (s *scanOp) expectedRows() int64 {
	n := s.planned
	if s.dec.Wanted.OnlyFirst && !n.Covering && n.Lock == nil && n.Limit >= 16 {
		return n.Limit / 4
	}
	return n.Limit
}

// stop ends the background work of the sources, and adds the scan to the statistics of its index.
func (s *scanOp) stop() {
	s.parallel.dropPieces()
	s.fetcher.close()
	s.found.Close()
	if s.counts.opened {
		n, index := s.actual, s.actual.Index
		if n.Bounds != nil {
			index = s.planned.Index // a search counts for its own index, although it reads table rows
		}
		wholeTable := n.Bounds == nil && n.Index == &n.Table.Primary
		s.r.Changes.Scan(stats.Index{Table: n.Table.ID, Index: index.ID}, wholeTable, 1, s.counts.read)
	}
	s.rescans.Examined += s.counts.read
	s.counts = scanCounts{stats: s.counts.stats}
	s.push = scanPushdown{agg: s.push.agg}
	s.scanRun = scanRun{}
}

func (s *scanOp) Close() {
	s.stop()
	s.rescans.Close()
	s.spans.close()
	s.seeks.close()
	s.bounds.close()
	s.points.page.Release()
	s.join.page.Release()
	s.dec.Wanted, s.points.pager, s.join.pager = run.Demand{}, run.KeyPager{}, run.KeyPager{}
	s.found, s.fetcher = search.FoundKeys{}, rowFetcher{}
}

func (s *scanOp) Want(d run.Demand) { s.dec.Wanted.Update(d) }

func (s *scanOp) Accept(h run.Hint) bool {
	pushes := s.r.PushDown && !s.rescans.Active && !s.planned.FindsNearest() && pushable(s.actual, true)
	// A further condition would make the row count of EXPLAIN ANALYZE depend on the load of the node.
	filters := pushes && s.planned.Limit == 0 && !s.r.Analyze
	switch {
	case h.Skip > 0 && len(s.actual.Filter) == 0 && s.actual.Lock == nil && !s.searches():
		s.counts.skip = h.Skip
	case h.Groups != nil && s.r.PushDown:
		s.push.agg = h.Groups
	case h.Keys != nil && filters && !s.searches():
		s.push.joinKeys, s.push.enabled = h.Keys, true
	case h.Top.Limit > 0 && h.Top.Limit <= pushedTopNMax && pushes && s.planned == s.actual && !s.searches():
		s.push.top, s.push.enabled = h.Top, true
	default:
		return h.Bound != nil && filters && s.acceptBound(h.Bound)
	}
	return true
}

func (s *scanOp) Next() (*types.Batch, error) {
	for {
		b, err := s.batch()
		if b == nil || err != nil {
			return nil, err
		}
		if n := min(s.counts.skip, int64(b.Len())); n > 0 { // batch skips only the plain rows of a page
			s.counts.skip -= n
			s.counts.bypassed(n)
			run.SliceBatch(b, int(n), b.Len())
		}
		if b.Len() > 0 {
			return b, nil
		}
		if err := s.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

// batch returns the next rows that satisfy the conditions. The batch may be empty. It is nil at the end.
func (s *scanOp) batch() (*types.Batch, error) {
	if s.failure != nil {
		return nil, s.failure
	}
	if s.rescans.Active {
		return s.rescans.Stored.Next()
	}
	s.dec.Begin()
	for {
		if s.page != nil {
			if result, err := s.fill(); err != nil {
				return nil, err
			} else if result != nil {
				return s.readResult(result)
			}
		}
		if examined := s.dec.Len(); examined > 0 {
			b, err := s.dec.Decode(s.r.State)
			if b == nil {
				return nil, err
			}
			s.failure = err
			s.counts.examined(int64(examined), int64(examined-b.Len()))
			return b, nil
		}
		if err := s.nextPage(); s.page == nil || err != nil {
			return nil, err
		}
	}
}

// fill passes the next rows of the page to the decoder. If the next entry is a result of pushdown with rows, it returns that instead.
func (s *scanOp) fill() (result []byte, err error) {
	s.dec.Expect(len(s.keys) + s.page.Count)
	for ; len(s.keys) > 0 && !s.dec.Full(); s.keys = s.keys[1:] {
		if !s.counts.skips() {
			s.dec.Add(s.keys[0], nil, 0)
			if s.dec.WantsExcerpts {
				s.dec.Excerpts = append(s.dec.Excerpts, s.found.Excerpts.Of(s.keys[0]))
			}
		}
	}
	for !s.dec.Full() {
		key, value, ts, next, ok := s.page.Next(s.pos)
		isResult := len(key) == 0
		if !ok || isResult && s.dec.Len() > 0 {
			break // the rows in the decoder come before the result
		}
		s.pos = next
		changed := false
		if s.lock.NoWrite {
			if changed, err = s.r.engine.ChangedBeforeLock(key, s.planned.Lock); err != nil {
				return nil, err
			}
		}
		switch {
		case isResult:
			if value[0] != resultGroups { // nextPage has merged the groups
				return value, nil
			}
		case !changed && !s.counts.skips():
			s.dec.Add(key, value, ts)
			if s.dec.WantsExcerpts {
				s.dec.Excerpts = append(s.dec.Excerpts, s.found.Excerpts.Of(key))
			}
		}
	}
	return nil, nil
}

// nextPage sets s.page to the next page of the source, or to nil at the end.
func (s *scanOp) nextPage() error {
	s.page, s.pos = nil, 0
	page, err := s.source.Next()
	if page.Rows == nil || err != nil {
		return err
	}
	s.page, s.keys = page.Rows, page.Keys
	if page.Groups {
		if err := s.push.mergeGroups(page.Rows, &s.counts); err != nil {
			return err
		}
	}
	return s.r.Canceled()
}

// readResult decodes the rows that a leaseholder has selected.
func (s *scanOp) readResult(value []byte) (*types.Batch, error) {
	if s.results == nil {
		s.results = run.NewBatch(s.actual.Types())
	}
	removed, k := binary.Uvarint(value[1:])
	if value[0] == resultDropped && k > 0 {
		s.counts.examined(int64(removed), 0)
		s.counts.bypassed(int64(removed))
		s.results.Reset()
		return s.results, nil
	}
	n, m := binary.Uvarint(value[1+max(k, 0):])
	if k <= 0 || m <= 0 || n > types.BatchSize {
		return nil, run.ErrMalformed
	}
	s.counts.examined(int64(n+removed), int64(removed))
	src := value[1+k+m:]
	b := s.results
	b.N, b.Sel = int(n), nil
	for i, v := range b.Cols {
		if s.actual.Unread != nil && s.actual.Unread[i] {
			run.FillNull(v, v.T, b.N) // stores and temporary files copy all columns
			continue
		}
		var err error
		if src, err = run.ReadVec(src, v, b.N, s.r.Eval.Settings); err != nil {
			return nil, err
		}
	}
	return b, nil
}
