package search

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/search/postings"
	"github.com/spanlite/spanlite/sql/types"
)

// entryList is a cursor over the entries of one key of an inverted index, or of a span of keys. It returns them in the order of
// their rows. The entries of one key are stored in this order. Those of a span are sorted first.
type entryList struct {
	r *State
	// row is the encoded primary key of the current entry. It is nil if the next entry has not been read yet, or if there is none.
	// key and value are the other parts of the entry. All three are valid until the cursor moves.
	row, key, value []byte

	entryPages
	// span is nil for a single key.
	span *sortedSpan
	// The entries after the current one are first those of packed, then those of blocks, and then the rest of the page. blocks are
	// from the cache. err is set if packed is malformed.
	packed postings.Block
	blocks []postings.Block
	err    error
	// copy has all entries before the next page, for the cache. It is nil if the cursor does not collect them.
	copy *listCopy
	// reserved is the memory that is accounted for blocks and copy.
	reserved int64
	// passed is the number of entries that the cursor has passed in the current page, and asked that of the rows it has searched for.
	passed, asked int

	// These fields belong to the current round of the finder. has marks its rows that are in the list, if known is set.
	has   types.Bitmap
	known bool
}

func (l *entryList) close() {
	if l.span != nil && l.span.sort != nil {
		l.span.sort.Close()
	}
	l.endCopy()
	l.release()
	l.closePages(l.r)
}

// step moves to the next entry in memory. It sets row to nil if there is none.
func (l *entryList) step() {
	if l.span != nil {
		l.span.step(l)
		return
	}
	l.passed++
	if len(l.packed) == 0 && !l.nextBlock() {
		return
	}
	l.row, l.value, l.packed = l.packed.Cut()
	if l.row == nil {
		l.err = run.ErrMalformed
	}
}

// nextBlock sets packed to the next block in memory, and reports whether there is one. Otherwise it sets row itself: to the row of
// the next entry if this is not packed, and to nil if there is none.
func (l *entryList) nextBlock() bool {
	if len(l.blocks) > 0 {
		l.packed, l.blocks = l.blocks[0], l.blocks[1:]
		return true
	}
	key, value, _, next, ok := l.page.Next(l.pos)
	l.pos, l.row = next, nil
	if !ok {
		return false
	}
	if len(key) > 0 { // first pages and those with writes of the transaction are not packed
		l.row, l.value = key[len(l.Start):], value
		return false
	}
	l.packed = value
	return true
}

// seekSteps is the number of entries after which seek skips blocks.
const seekSteps = 8

// seek moves to the first entry in memory at or after a row, and compares its row with this one. If there is no such entry, it sets
// l.row to nil.
func (l *entryList) seek(row []byte) (order int) {
	for steps := 0; l.row != nil; steps++ {
		order = bytes.Compare(l.row, row)
		if order >= 0 {
			break
		}
		if steps == seekSteps {
			if n := postings.Before(l.blocks, row); n > 0 {
				l.packed, l.blocks = l.blocks[n-1], l.blocks[n:]
			}
		}
		l.step()
	}
	return order
}

// ended reports whether the list has no entries beyond those in memory.
func (l *entryList) ended() bool {
	if l.span != nil {
		return l.span.ended
	}
	return l.next == nil && l.err == nil
}

// load reads further entries until there is a current one or the list has ended.
func (l *entryList) load() error {
	for l.row == nil && !l.ended() {
		if err := l.loadFrom(nil); err != nil {
			return err
		}
	}
	return nil
}

// loadFrom reads further entries after those in memory are used up. It may skip those below a row.
func (l *entryList) loadFrom(row []byte) (err error) {
	switch {
	case l.err != nil:
		return l.err
	case l.span != nil:
		err = l.span.load(l)
	default:
		if l.ahead == nil && l.copy == nil && bytes.Compare(l.next[len(l.Start):], row) < 0 {
			l.next = slices.Concat(l.Start, row)
		}
		if err = l.read(l.r); err == nil && l.copy != nil {
			l.extendCopy()
		}
	}
	l.passed, l.asked = 0, 0
	if err == nil {
		l.step()
	}
	return err
}

// listSize says how long a list or a union of lists is, as far as the first pages show it.
type listSize struct {
	// long is set if the first page was not the last. reach is then the row of entry number sampleEntries. The higher it is, the
	// shorter is the list. reach is nil for a span.
	long  bool
	reach []byte
	// entries is the length of a list that is not long.
	entries int
}

// sampleEntries is the number of entries from which the length of a list is estimated.
const sampleEntries = 48

// size must be called before the cursor leaves the first entry.
func (l *entryList) size() listSize {
	if l.span != nil {
		return listSize{long: l.next != nil, entries: l.page.Count}
	}
	if l.next == nil && len(l.blocks) == 0 {
		return listSize{entries: l.page.Count}
	}
	sample := *l
	for i := 1; i < sampleEntries && sample.row != nil; i++ {
		sample.step()
	}
	switch {
	case sample.row != nil:
		return listSize{long: true, reach: sample.row}
	case l.next != nil:
		return listSize{long: true, reach: l.next[len(l.Start):]}
	}
	return listSize{entries: sampleEntries}
}

func (s listSize) compare(t listSize) int {
	switch {
	case s.long && t.long:
		return bytes.Compare(t.reach, s.reach)
	case s.long:
		return 1
	case t.long:
		return -1
	}
	return cmp.Compare(s.entries, t.entries)
}

func (s listSize) union(t listSize) listSize {
	entries := s.entries + t.entries
	if s.compare(t) < 0 {
		s = t
	}
	s.entries = entries
	return s
}

// sortedSpan has the entries of a span of keys in the order of their rows. A sort orders them, so that they use temporary files
// beyond work_mem.
type sortedSpan struct {
	// indexPrefix is the length of the prefix of the index.
	indexPrefix int
	// withEntries is set if the keys and values are needed besides the rows.
	withEntries bool
	sort        run.Operator
	batch       *types.Batch
	at          int
	ended       bool
}

// The columns of the sort. The head has the first bytes of the row, and decides most comparisons.
const (
	spanHead = iota
	spanRow
	spanKey
	spanValue
)

// spanBytes is about the memory that a sortedSpan needs for its batches.
const spanBytes = 2 * 80 * types.BatchSize

func (s *sortedSpan) step(l *entryList) {
	l.row = nil
	if s.batch == nil || s.at == s.batch.Len() {
		return
	}
	cols, i := s.batch.Cols, s.batch.RowAt(s.at)
	s.at++
	l.row = cols[spanRow].Bytes[i]
	if s.withEntries {
		l.key, l.value = cols[spanKey].Bytes[i], cols[spanValue].Bytes[i]
	}
}

func (s *sortedSpan) load(l *entryList) (err error) {
	if s.sort == nil {
		n := &plan.PSort{Keys: []plan.POrder{{Ord: spanHead}, {Ord: spanRow}}}
		n.ID, n.Cols = run.NotInPlan, []plan.PhysCol{{T: types.Int8}, {T: types.Bytea}, {T: types.Bytea}, {T: types.Bytea}}
		if !s.withEntries {
			n.Cols = n.Cols[:spanKey]
		}
		s.sort = l.r.Sorted(&spanReader{l: l, out: run.NewBatch(n.Types())}, n)
		if err := s.sort.Open(); err != nil {
			return err
		}
	}
	s.batch, err = s.sort.Next()
	s.at, s.ended = 0, s.batch == nil
	return err
}

// spanReader is the input of the sort of a sortedSpan.
type spanReader struct {
	run.Eager
	l   *entryList
	out *types.Batch
}

func (*spanReader) Open() error { return nil }
func (*spanReader) Close()      {}

func (s *spanReader) Next() (*types.Batch, error) {
	l, b := s.l, s.out
	for l.pos == len(l.page.Buf) {
		if l.next == nil {
			return nil, nil
		}
		if err := l.read(l.r); err != nil {
			return nil, err
		}
	}
	for _, v := range b.Cols {
		v.Reset()
		v.Resize(min(l.page.Count, types.BatchSize))
	}
	for b.N, b.Sel = 0, nil; b.N < types.BatchSize; b.N++ {
		entry, value, _, next, ok := l.page.Next(l.pos)
		if !ok {
			break
		}
		l.pos = next
		key, row, err := rowenc.CutInvertedKey(entry[l.span.indexPrefix:])
		if err != nil {
			return nil, err
		}
		// All rows begin with the same marker.
		b.Cols[spanHead].Ints[b.N], b.Cols[spanRow].Bytes[b.N] = int64(run.BytesHead(row[1:])^1<<63), row
		if l.span.withEntries {
			b.Cols[spanKey].Bytes[b.N], b.Cols[spanValue].Bytes[b.N] = key, value
		}
	}
	return b, nil
}
