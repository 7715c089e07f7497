package search

import (
	"bytes"
	"slices"
	"sync"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// finder runs a search in an inverted index. It returns rows in the order of their primary keys, in rounds of at most a batch:
//
//  1. It merges the driving lists, whose union has all rows of the result. For an intersection, these are the lists of its
//     shortest part. Their next rows are the candidates of the round.
//  2. It probes the other lists for the candidates. It scans a list while this pays, and looks up single entries otherwise.
//  3. If the index has positions, it makes an excerpt of each remaining row's document from its entries, and tests the query on it.
//
// So a search for a rare and a common word reads little of the long list.
type finder struct {
	r     *State
	root  searchNode
	lists []*entryList
	// drivers is a heap of the driving lists that have not ended, ordered by their current rows.
	drivers []*entryList
	// started is set once the first pages have been requested. readsAll means that the statement is expected to need all rows.
	started, readsAll bool
	// held is the memory that is accounted for, and heldMem the part of it for mem and hits.
	held, heldMem int64

	// rowPrefix is the prefix of the table's row keys.
	rowPrefix []byte
	// rechecked is set if the scan tests the whole condition again, so that the result may have additional rows.
	rechecked bool
	// words are the lists from which excerpts are made. It is nil if no excerpts are needed. matches tests an excerpt, unless it
	// is nil.
	words   []*entryList
	matches func(excerpt string) (bool, error)
	excerpt inverted.Excerpt

	*candidates
}

// candidates has the rows of a round of a finder.
type candidates struct {
	// Rows are the row keys, and Excerpts belong to them. Both alias mem.
	Rows, Excerpts [][]byte
	mem            []byte
	// hits are the entries of the rows, if excerpts are needed. lastHit has the number of each row's last one, from 1.
	hits    []hit
	lastHit []int32
}

// spareCandidates has the memory of finished searches. Growing new slices would be a large part of a small search.
var spareCandidates = sync.Pool{New: func() any { return new(candidates) }}

// spareBytesMax is the size from which the memory of a search is not reused.
const spareBytesMax = 256 << 10

// bytes returns the memory of mem and hits. The other fields have at most types.BatchSize elements.
func (c *candidates) bytes() int64 {
	const hitBytes = 56
	return int64(cap(c.mem) + hitBytes*cap(c.hits))
}

func (c *candidates) reset() {
	c.Rows, c.Excerpts, c.mem, c.hits, c.lastHit = c.Rows[:0], c.Excerpts[:0], c.mem[:0], c.hits[:0], c.lastHit[:0]
}

// hit is an entry of a candidate. previous is the number of another one of the same row, or 0.
type hit struct {
	key, value []byte
	previous   int32
}

// searchNode is a list, or else the union or intersection of parts.
type searchNode struct {
	list  *entryList
	anyOf bool
	parts []searchNode
	size  listSize
}

// sparseRatio is the number of entries that a scan reads in the time of one look-up.
const sparseRatio = 16

func (f *finder) close() {
	for _, l := range f.lists {
		l.close()
	}
	f.reset()
	if f.bytes() < spareBytesMax {
		spareCandidates.Put(f.candidates)
	}
	f.r.Mem.Shrink(f.held)
}

func (f *finder) Grow(bytes int64) error {
	err := f.r.Mem.Grow(bytes)
	if err == nil {
		f.held += bytes
	}
	return err
}

// Next finds the next rows, at most limit of them. It leaves rows empty only at the end.
func (f *finder) Next(limit int) error {
	if !f.started {
		if err := f.start(); err != nil {
			return err
		}
	}
	for f.Rows = f.Rows[:0]; len(f.Rows) == 0 && len(f.drivers) > 0; limit = min(2*limit, types.BatchSize) {
		if err := f.round(limit); err != nil {
			return err
		}
	}
	return nil
}

func (f *finder) round(limit int) error {
	f.reset()
	for _, l := range f.lists {
		l.has, l.known = types.Bitmap{}, false
	}
	if err := f.mergeDrivers(limit); err != nil {
		return err
	}
	var wanted types.Bitmap
	for i := range f.Rows {
		wanted.Set(i)
	}
	// Only the outermost intersection narrows the candidates step by step. Elsewhere, a row that fails one part can still be in the
	// result, and its excerpt needs all its entries.
	parts := f.root.parts
	if f.root.list != nil || f.root.anyOf {
		parts = []searchNode{f.root}
	}
	for i := range parts {
		var err error
		if wanted, err = f.evaluate(&parts[i], &wanted); err != nil {
			return err
		}
	}
	for _, l := range f.words {
		if err := f.probe(l, &wanted); err != nil {
			return err
		}
	}
	if err := f.keep(&wanted); err != nil {
		return err
	}
	return f.r.Canceled()
}

// mergeDrivers takes the next candidates from the driving lists.
func (f *finder) mergeDrivers(limit int) error {
	f.root.markDriving()
	var last []byte
	for len(f.drivers) > 0 {
		l := f.drivers[0]
		if !bytes.Equal(l.row, last) {
			if len(f.Rows) == limit {
				return nil
			}
			start := len(f.mem)
			f.mem = append(append(f.mem, f.rowPrefix...), l.row...)
			f.Rows, f.lastHit, last = append(f.Rows, f.mem[start:]), append(f.lastHit, 0), f.mem[start+len(f.rowPrefix):]
		}
		if err := f.note(l, len(f.Rows)-1, l.value); err != nil {
			return err
		}
		l.step()
		if l.row == nil {
			if err := l.load(); err != nil {
				return err
			}
		}
		if l.row == nil {
			f.drivers[0] = f.drivers[len(f.drivers)-1]
			f.drivers = f.drivers[:len(f.drivers)-1]
		}
		f.siftDown(0)
	}
	return nil
}

// markDriving marks the driving lists as known, because mergeDrivers finds all their candidates.
func (n *searchNode) markDriving() {
	n.eachDriver(func(l *entryList) { l.known = true })
}

// eachDriver calls fn for lists whose union has all rows of n. The first part of an intersection is its shortest.
func (n *searchNode) eachDriver(fn func(*entryList)) {
	switch {
	case n.list != nil:
		fn(n.list)
	case n.anyOf:
		for i := range n.parts {
			n.parts[i].eachDriver(fn)
		}
	default:
		n.parts[0].eachDriver(fn)
	}
}

func (f *finder) siftDown(i int) {
	h := f.drivers
	for child := 2*i + 1; child < len(h); i, child = child, 2*child+1 {
		if child+1 < len(h) && bytes.Compare(h[child+1].row, h[child].row) < 0 {
			child++
		}
		if bytes.Compare(h[i].row, h[child].row) <= 0 {
			return
		}
		h[i], h[child] = h[child], h[i]
	}
}

// note records that candidate i has an entry in a list.
func (f *finder) note(l *entryList, i int, value []byte) error {
	l.has.Set(i)
	if f.words == nil {
		return nil
	}
	h := hit{key: l.key, value: f.copy(value), previous: f.lastHit[i]}
	if l.span != nil {
		h.key = f.copy(l.key)
	}
	f.hits = append(f.hits, h)
	f.lastHit[i] = int32(len(f.hits))
	return f.accountMem()
}

func (f *finder) copy(b []byte) []byte {
	f.mem = append(f.mem, b...)
	return f.mem[len(f.mem)-len(b):]
}

// accountMem accounts for the memory of a round.
func (f *finder) accountMem() error {
	more := f.bytes() - f.heldMem
	if more == 0 {
		return nil
	}
	f.heldMem += more
	return f.Grow(more)
}

// evaluate returns those of the wanted candidates that are in the result of n.
func (f *finder) evaluate(n *searchNode, wanted *types.Bitmap) (found types.Bitmap, err error) {
	if n.list != nil {
		err = f.probe(n.list, wanted)
		return intersection(n.list.has, wanted), err
	}
	if !n.anyOf {
		found = *wanted
	}
	for i := range n.parts {
		part, err := f.evaluate(&n.parts[i], wanted)
		if err != nil {
			return found, err
		}
		if n.anyOf {
			found.Or(&part)
		} else {
			found = intersection(found, &part)
		}
	}
	return found, nil
}

func intersection(a types.Bitmap, b *types.Bitmap) types.Bitmap {
	for i := range a {
		a[i] &= b[i]
	}
	return a
}

// probe finds the entries of the wanted candidates in a list, unless they are known.
func (f *finder) probe(l *entryList, wanted *types.Bitmap) error {
	if l.known {
		return nil
	}
	l.known = true
	if f.rechecked && l.span != nil && l.span.sort == nil && l.size().long && !f.root.size.long {
		l.has = *wanted // testing a few rows costs less than sorting a long span
		return nil
	}
	for i, key := range f.Rows {
		if !wanted.Get(i) {
			continue
		}
		row := key[len(f.rowPrefix):]
		for l.asked++; ; {
			if l.row == nil {
				if l.ended() {
					return nil
				}
				if l.span == nil && l.err == nil && l.asked*sparseRatio < l.passed {
					return f.lookUp(l, wanted, i)
				}
				if err := l.loadFrom(row); err != nil {
					return err
				}
				continue
			}
			if order := l.seek(row); l.row == nil {
				continue
			} else if order > 0 {
				break
			}
			if err := f.note(l, i, l.value); err != nil {
				return err
			}
			if l.span == nil { // only a span can have several entries of a row
				break
			}
			l.step()
		}
	}
	return f.r.Eval.Step(len(f.Rows))
}

// lookUp is like probe for the candidates from a number on, but reads their entries one by one.
func (f *finder) lookUp(l *entryList, wanted *types.Bitmap, from int) error {
	l.dropAhead(f.r)
	l.endCopy()
	l.passed, l.bytes = 0, min(listPageFirst, l.bytesMax) // the next round tries a scan again
	var numbers []int
	var ks [][]byte
	for i := from; i < len(f.Rows); i++ {
		switch {
		case !wanted.Get(i):
		case f.rechecked:
			l.has.Set(i) // reading the row costs no more than reading the entry
		default:
			numbers, ks = append(numbers, i), append(ks, slices.Concat(l.Start, f.Rows[i][len(f.rowPrefix):]))
		}
	}
	return f.r.GetMany(ks, txn.Locking{}, func(i int, value []byte, _ hlc.Timestamp) error {
		if value == nil {
			return nil
		}
		return f.note(l, numbers[i], value)
	})
}

// keep removes the candidates that are not wanted or whose excerpts do not match.
func (f *finder) keep(wanted *types.Bitmap) error {
	kept := f.Rows[:0]
	for i, row := range f.Rows {
		if !wanted.Get(i) {
			continue
		}
		if f.words != nil {
			excerpt, err := f.excerptOf(i)
			matches := true
			if err == nil && f.matches != nil {
				matches, err = f.matches(types.NewBytes(excerpt).Str())
			}
			if err != nil {
				return err
			}
			if !matches {
				continue
			}
			f.Excerpts = append(f.Excerpts, excerpt)
		}
		kept = append(kept, row)
	}
	f.Rows = kept
	return nil
}

func (f *finder) excerptOf(i int) ([]byte, error) {
	for at := f.lastHit[i]; at > 0; at = f.hits[at-1].previous {
		h := &f.hits[at-1]
		payload, err := rowenc.InvertedPayload(h.value)
		if err != nil {
			return nil, err
		}
		f.excerpt.Add(h.key, payload)
	}
	start := len(f.mem)
	f.mem = f.excerpt.Take(f.mem)
	return f.mem[start:len(f.mem):len(f.mem)], f.accountMem()
}
