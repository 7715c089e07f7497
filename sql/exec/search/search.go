package search

import (
	"bytes"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// A key of a search needs hundreds of bytes, and making the keys cannot be canceled. So a search ignores the conditions with larger
// values, and those that would give it more keys. The test of each row still applies them.
const (
	searchValueBytesMax = 2 << 20
	searchKeysMax       = 1 << 16
)

// FoundKeys is the source of the primary keys that the search in an inverted index finds. Its entries have no values.
type FoundKeys struct {
	r    *State
	Node *plan.PTableScan
	// Finder is nil if the search matches every row.
	Finder        *finder
	WantsExcerpts bool
	// RoundRows is the number of rows for the next round of the finder.
	RoundRows int
	// Excerpts belong to the rows that the scan is decoding: those of the finder, or those of the rows that it has fetched.
	Excerpts ExcerptList
	noRows   kv.Rows
}

// Open prepares the search. It reads nothing yet.
func (s *FoundKeys) Open(r *State, n *plan.PTableScan, wantsExcerpts bool) error {
	*s = FoundKeys{r: r, Node: n, WantsExcerpts: wantsExcerpts}
	x, b := n.Index, n.Bounds
	if b.Answered == nil {
		left := searchKeysMax
		search, err := evalKeyCond(s.r, b.Keys, joinSearches, func(k *plan.KeyCond, d types.Datum) (inverted.Search, error) {
			if left < 0 || d.Size() > searchValueBytesMax {
				return inverted.Everything, nil
			}
			search := inverted.Find(x, k.Column, k.Op, k.Value.Type(), d)
			left -= search.Keys()
			if left < 0 {
				return inverted.Everything, nil
			}
			return search, nil
		})
		if err != nil || search.IsEverything() {
			return err
		}
		return s.openFinder(search, nil)
	}
	search, err := evalKeyCond(s.r, b.Keys, inverted.JoinText, func(_ *plan.KeyCond, d types.Datum) (inverted.TextSearch, error) {
		return inverted.FindText(d.Clone())
	})
	if err != nil {
		return err
	}
	if search.Exact && !s.WantsExcerpts {
		search.Words = nil
	}
	if err := s.openFinder(search.Candidates(), search.Words); err != nil {
		return err
	}
	if !search.Exact {
		s.Finder.matches = search.Matcher(s.r.Eval.Step)
	}
	return nil
}

// OpenWithin is like Open, for a scan with Bounds.Near. The search finds at least the rows whose distance is at most radius.
func (s *FoundKeys) OpenWithin(r *State, n *plan.PTableScan, radius float64) error {
	*s = FoundKeys{r: r, Node: n}
	near := n.Bounds.Near
	query, err := near.Distance.Args[near.Query].Eval(r.Eval, nil)
	if err != nil {
		return err
	}
	if search := inverted.FindWithin(n.Index, 0, query, radius); !search.IsEverything() {
		return s.openFinder(search, nil)
	}
	return nil
}

// evalKeyCond builds the search for a condition. find gets each comparison with its value, and join combines the results.
func evalKeyCond[S any](r *State, k *plan.KeyCond, join func(anyOf bool, parts []S) S, find func(*plan.KeyCond, types.Datum) (S, error)) (s S, err error) {
	if k.Parts == nil {
		d, err := k.Value.Eval(r.Eval, nil)
		if err != nil {
			return s, err
		}
		return find(k, d)
	}
	parts := make([]S, len(k.Parts))
	for i := range k.Parts {
		if parts[i], err = evalKeyCond(r, &k.Parts[i], join, find); err != nil {
			return s, err
		}
	}
	return join(k.Any, parts), nil
}

func joinSearches(anyOf bool, parts []inverted.Search) inverted.Search {
	if anyOf {
		return inverted.Any(parts...)
	}
	return inverted.All(parts...)
}

// openFinder creates the finder. words are the keys and spans for excerpts.
func (s *FoundKeys) openFinder(search inverted.Search, words []inverted.Search) error {
	t := s.Node.Table
	f := &finder{r: s.r, rowPrefix: keys.IndexPrefix(nil, uint32(t.ID), t.Primary.ID)}
	f.rechecked, f.readsAll = s.Node.Bounds.Answered == nil, s.Node.Limit == 0
	f.candidates = spareCandidates.Get().(*candidates)
	s.Finder, s.RoundRows = f, types.BatchSize
	if s.Node.Limit > 0 {
		s.RoundRows = int(min(s.Node.Limit, types.BatchSize))
	}
	lists := listSet{f: f, codec: run.CodecOf(t), x: s.Node.Index, withEntries: words != nil, byKeys: map[[2]string]*entryList{}}
	f.root = lists.node(search)
	for _, w := range words {
		f.words = append(f.words, lists.list(w))
	}
	if lists.err != nil {
		return lists.err
	}
	for _, l := range f.lists {
		l.bytesMax = min(max(run.PageBytesMax/int64(len(f.lists)), listPageMin), listPageMax)
		l.bytes = min(listPageFirst, l.bytesMax)
		if first := s.r.Portions.ScanPageBytes; first > 0 {
			l.bytes, l.bytesMax = min(l.bytes, first), min(l.bytesMax, s.r.FullPageBytes())
		}
	}
	return nil
}

// Next returns the next page of primary keys. Its Rows are nil at the end.
func (s *FoundKeys) Next() (run.Page, error) {
	if err := s.Finder.Next(s.RoundRows); len(s.Finder.Rows) == 0 || err != nil {
		return run.Page{}, err
	}
	s.GrowRounds()
	s.Excerpts = ExcerptList{Keys: s.Finder.Rows, Excerpts: s.Finder.Excerpts}
	return run.Page{Rows: &s.noRows, Keys: s.Finder.Rows}, nil
}

// ExcerptList has the excerpt of each row key.
type ExcerptList struct {
	Keys, Excerpts [][]byte
	at             int
}

// Of returns the excerpt of a row. The keys of successive calls must ascend.
func (l *ExcerptList) Of(key []byte) []byte {
	for !bytes.Equal(l.Keys[l.at], key) {
		l.at++
	}
	return l.Excerpts[l.at]
}

// GrowRounds lets the next rounds of the finder return more rows.
func (s *FoundKeys) GrowRounds() {
	if s.Node.Lock == nil { // other transactions would have to wait for surplus locks
		s.RoundRows = min(4*s.RoundRows, types.BatchSize)
	}
}

// Close ends the search.
func (s *FoundKeys) Close() {
	if s.Finder != nil {
		s.Finder.close()
		s.Finder = nil
	}
}

// listSet creates one list for each distinct key or span of a search. After an error, the lists must not be used.
type listSet struct {
	f           *finder
	codec       *run.TableCodec
	x           *catalog.Index
	withEntries bool
	byKeys      map[[2]string]*entryList
	err         error
}

// listBytes is about the least memory of a list with its pages.
const listBytes = 512 + 2*listPageMin

func (ls *listSet) node(s inverted.Search) searchNode {
	if s.Key != nil {
		return searchNode{list: ls.list(s)}
	}
	n := searchNode{anyOf: s.Any, parts: make([]searchNode, len(s.Parts))}
	for i, p := range s.Parts {
		n.parts[i] = ls.node(p)
	}
	return n
}

func (ls *listSet) list(s inverted.Search) *entryList {
	id := [2]string{string(s.Key), string(s.End)}
	if l := ls.byKeys[id]; l != nil || ls.err != nil {
		return l
	}
	prefix := slices.Clip(ls.codec.AppendPrefix(nil, ls.x))
	l, size := &entryList{r: ls.f.r, key: s.Key}, int64(listBytes)
	l.Start = ls.codec.AppendKey(prefix, ls.x, 0, types.NewBytes(s.Key))
	l.End, l.next = keys.PrefixEnd(l.Start), l.Start
	if !s.Span && ls.x.Positions && ls.f.r.PushDown { // an index with positions shows that all nodes know the packer
		l.packer = &entryPacker{prefix: len(l.Start)}
	}
	if s.Span {
		l.End = ls.codec.AppendKey(prefix, ls.x, 0, types.NewBytes(s.End))
		l.span, size = &sortedSpan{indexPrefix: len(prefix), withEntries: ls.withEntries}, spanBytes
	}
	ls.byKeys[id], ls.f.lists = l, append(ls.f.lists, l)
	ls.err = ls.f.Grow(size)
	if ls.err == nil {
		ls.err = ls.f.r.Eval.Step(len(l.Start))
	}
	return l
}

// start reads the first page of each list, and chooses the driving lists.
func (f *finder) start() error {
	f.started = true
	slices.SortFunc(f.lists, func(a, b *entryList) int { return bytes.Compare(a.Start, b.Start) })
	for _, l := range f.lists {
		l.findCached()
	}
	for left := f.lists; len(left) > 0; {
		lists := left[:min(len(left), listsPerRequest)]
		n, err := f.readFirstPages(lists)
		if _, tooOld := errors.AsType[*kv.BeforeGCError](err); err != nil && !(tooOld && f.uncache(lists[n:])) {
			return err
		}
		left = left[n:]
	}
	f.root.measure()
	f.root.eachDriver(func(l *entryList) {
		if !l.known {
			l.known, f.drivers = true, append(f.drivers, l)
		}
	})
	for _, l := range f.drivers {
		if f.readsAll {
			l.bytes = l.bytesMax // smaller pages would only add round trips
		}
		if err := l.load(); err != nil {
			return err
		}
	}
	f.drivers = slices.DeleteFunc(f.drivers, func(l *entryList) bool { return l.row == nil })
	for i := len(f.drivers) / 2; i >= 0; i-- {
		f.siftDown(i)
	}
	return nil
}

// listsPerRequest is the maximum number of lists whose first pages one request reads.
const listsPerRequest = 64

// readFirstPages reads the first pages of lists in one round. For a cached list, it reads the changes instead. It returns the number of
// lists that have begun, also after an error.
func (f *finder) readFirstPages(lists []*entryList) (int, error) {
	pages := make([]txn.Page, len(lists))
	for i, l := range lists {
		pages[i] = l.firstPage()
	}
	if err := run.ReadFirstPages(f.r.Ctx, f.r.AtSnapshot().View, pages, false); err != nil {
		return 0, err
	}
	readAt := make([]hlc.Timestamp, len(lists))
	for i, l := range lists { // before any list begins, because its next read can move the snapshot
		readAt[i] = l.sharedSnapshot()
	}
	for i, l := range lists {
		if err := l.begin(&pages[i], readAt[i]); err != nil {
			return i, err
		}
	}
	return len(lists), f.r.Canceled()
}

// uncache removes lists that have not begun from the cache, so that they are read from the store. The caller has found that one of
// them is too old, but does not know which. uncache reports whether any of them was cached.
func (f *finder) uncache(lists []*entryList) (found bool) {
	for _, l := range lists {
		if l.copy != nil {
			f.r.Postings.Remove(l.Start)
			l.copy, found = nil, true
			l.release()
		}
	}
	return found
}

// measure sets the sizes of the nodes, and sorts the parts of each intersection by them.
func (n *searchNode) measure() {
	if n.list != nil {
		n.size = n.list.size()
		return
	}
	for i := range n.parts {
		n.parts[i].measure()
		n.size = n.size.union(n.parts[i].size)
	}
	if !n.anyOf {
		slices.SortStableFunc(n.parts, func(a, b searchNode) int { return a.size.compare(b.size) })
		n.size = n.parts[0].size
	}
}
