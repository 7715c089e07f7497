package exec

import (
	"bytes"
	"context"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog/stats"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// lookupJoinOp uses an index to find the right rows for each batch of left rows. It looks up each distinct key once per batch,
// and all keys in key order, which makes neighbouring keys fast.
type lookupJoinOp struct {
	joinState
	n      *plan.PLookupJoin
	leftOp run.Operator
	// all is set if the reader takes all rows. gathered may then merge small left batches into full ones (nextLeft).
	all          bool
	gathered     run.FullBatches
	dec          *run.Decoder
	point        bool // a key has at most one row, so use GetMany instead of scans
	keys         []*types.Vec
	mem          []byte
	wanted       []wantedKey
	distinctKeys [][]byte
	fetch        entryFetch
	// found[k] is the range of rowsOf that lists the right rows of key k, where k numbers the distinct keys of a left batch.
	// groups[i] is k+1 if left row i has key k, or 0 if it has no key.
	found  [][2]uint32
	rowsOf []uint32
	groups []uint16
	// rows holds index entries that have been read but not decoded yet. entries has the number of entries for each key.
	rows    kv.Rows
	entries []int
	spans   []keys.Span
	full    kv.Rows // a page of table rows
	pager   run.KeyPager
	// stored holds the position in the store of each decoded row, counted from 1. It is 0 if a join condition excludes the row.
	stored []uint32
	next   uint32
	inRow  bool
}

// entryFetch has the buffers of fetchEntries.
type entryFetch struct {
	entries []entryRow
	keys    [][]byte
	mem     []byte
	at      []uint32
}

// entryRow is the key of the table row of index entry i.
type entryRow struct {
	key []byte
	i   int
}

// wantedKey is the key of a left row. It ends at offset end in mem, which holds all keys.
type wantedKey struct {
	key []byte
	end int
	row uint16
}

func newLookupJoin(r *run.State, n *plan.PLookupJoin, left run.Operator) *lookupJoinOp {
	l := &lookupJoinOp{n: n, leftOp: left}
	rts := make([]*types.T, len(n.RightCols))
	for i, c := range n.RightCols {
		rts[i] = c.T
	}
	leftTypes := n.Left.Phys().Types()
	on, own := splitOn(n.On, len(leftTypes))
	l.joinState.joinOutput = newJoinOutput(r, n, n.Kind, leftTypes, rts, on, n.Out)
	x := n.Index
	if !n.Covering {
		x = &n.Table.Primary
	}
	l.dec = run.NewDecoder(n.Table, x, n.Ords, rts, own)
	l.dec.InPlace = true
	if slices.Contains(n.Ords, plan.XminOrd) {
		l.dec.Xmin = r.Xmin
	}
	l.keys = make([]*types.Vec, len(n.Keys))
	l.point = n.Ctid || n.Index == &n.Table.Primary && len(n.Keys) == len(n.Index.Columns)
	return l
}

// splitOn divides the join conditions into on and rightOnly. The conditions in rightOnly refer only to the right row, so they can
// be tested before it is stored. Their column numbers are those of the right row.
func splitOn(conds []expr.Expr, left int) (on, rightOnly []expr.Expr) {
	for _, e := range conds {
		if expr.Has(e, expr.Immovable) || plan.Contains(e, func(e expr.Expr) bool {
			c, ok := e.(*expr.ColumnRef)
			return ok && c.Ordinal < left
		}) {
			on = append(on, e)
			continue
		}
		rightOnly = append(rightOnly, expr.Transform(e, func(e expr.Expr) expr.Expr {
			if c, ok := e.(*expr.ColumnRef); ok {
				return &expr.ColumnRef{Ordinal: c.Ordinal - left, T: c.T, Name: c.Name}
			}
			return e
		}))
	}
	return on, rightOnly
}

func (l *lookupJoinOp) Open() error {
	l.restart()
	l.gathered.Reset()
	return l.leftOp.Open()
}

func (l *lookupJoinOp) Close() {
	l.unreserve()
	l.gathered.Reset()
	l.right.Reset()
	l.right, l.all, l.gathered, l.pager = nil, false, run.FullBatches{}, run.KeyPager{}
	l.leftOp.Close()
}

func (l *lookupJoinOp) Want(d run.Demand) {
	l.all = l.all || d.All
	l.leftOp.Want(d.Uncounted())
}

func (l *lookupJoinOp) Next() (*types.Batch, error) {
	for {
		if l.left == nil {
			b, err := l.nextLeft()
			if b == nil || err != nil {
				return nil, err
			}
			if err := l.lookup(b); err != nil {
				return nil, err
			}
			l.begin(b)
			l.inRow = false
		}
		out, err := l.step()
		if out != nil || err != nil {
			return out, err
		}
		if err := l.r.Canceled(); err != nil {
			return nil, err
		}
	}
}

// nextLeft returns the next left batch. It gathers small batches if the statement only reads, and needs all of many left rows.
func (l *lookupJoinOp) nextLeft() (*types.Batch, error) {
	if !l.all || !l.r.OnlyReads() || l.n.Left.Phys().Rows < gatherRowsMin && !l.r.ForceParallel {
		return l.leftOp.Next()
	}
	if l.gathered.Store == nil {
		l.gathered.Store = l.r.NewStore(l.ts[:l.nLeft])
	}
	return l.gathered.Next(l.leftOp)
}

// Left rows are gathered only if at least gatherRowsMin are expected. So short statements do not pay for the copy.
const gatherRowsMin = 32

// lookup reads the right rows for a left batch.
func (l *lookupJoinOp) lookup(b *types.Batch) error {
	if l.right == nil {
		l.right = run.NewUnorderedStore(l.r, l.ts[l.nLeft:])
	} else {
		l.right.Recycle()
	}
	owned, err := run.EvalAll(l.r.Eval, l.n.Keys, b, l.keys)
	if err != nil {
		return err
	}
	defer run.ReturnAll(l.r.Eval, l.keys, owned)
	distinct, err := l.distinct(b)
	if err != nil {
		return err
	}
	l.found, l.rowsOf = run.Sized(l.found, len(distinct)), l.rowsOf[:0]
	clear(l.found)
	if l.point {
		err = l.fetchPoints(distinct)
	} else {
		err = l.fetchRanges(distinct)
	}
	l.r.Changes.Scan(stats.Index{Table: l.n.Table.ID, Index: l.n.Index.ID}, false, int64(len(distinct)), int64(l.right.Len()))
	return err
}

// distinct returns the sorted distinct keys of a left batch, and records the key of each row in groups.
func (l *lookupJoinOp) distinct(b *types.Batch) ([][]byte, error) {
	codec := run.CodecOf(l.n.Table)
	l.mem, l.wanted, l.groups = l.mem[:0], l.wanted[:0], run.Sized(l.groups, b.N)
	var copied int64
rows:
	for k, n := 0, b.Len(); k < n; k++ {
		i := b.RowAt(k)
		l.groups[i] = 0
		for _, v := range l.keys {
			if v.IsNull(i) {
				continue rows
			}
		}
		if l.n.Ctid {
			var err error
			if l.mem, err = codec.AppendTidKey(l.mem, l.keys[0].Get(i)); err != nil {
				return nil, err
			}
		} else {
			for c, v := range l.keys {
				ic := &l.n.Index.Columns[c]
				if run.OutOfRange(ic.Type, l.n.Table, ic.Num, v.Get(i)) != 0 {
					continue rows
				}
			}
			l.mem = keys.IndexPrefix(l.mem, uint32(l.n.Table.ID), l.n.Index.ID)
			for c, v := range l.keys {
				l.mem = codec.AppendKey(l.mem, l.n.Index, c, v.Get(i))
			}
		}
		if err := l.r.RoomForCopy(&copied, 2*int64(len(l.mem))-copied); err != nil { // also for the ends of ranges
			return nil, err
		}
		l.wanted = append(l.wanted, wantedKey{end: len(l.mem), row: uint16(i)})
	}
	start := 0
	for i := range l.wanted {
		w := &l.wanted[i]
		w.key = l.mem[start:w.end:w.end]
		start = w.end
	}
	slices.SortFunc(l.wanted, func(a, b wantedKey) int { return bytes.Compare(a.key, b.key) })
	distinct := l.distinctKeys[:0]
	for _, w := range l.wanted {
		if n := len(distinct); n == 0 || !bytes.Equal(distinct[n-1], w.key) {
			distinct = append(distinct, w.key)
		}
		l.groups[w.row] = uint16(len(distinct))
	}
	l.distinctKeys = distinct
	return distinct, nil
}

// fetchPoints reads the rows with the given keys.
func (l *lookupJoinOp) fetchPoints(ks [][]byte) error {
	return l.fetchRows(ks, func(i int, stored uint32) {
		n := uint32(len(l.rowsOf))
		l.found[i], l.rowsOf = [2]uint32{n, n + 1}, append(l.rowsOf, stored-1)
	})
}

// fetchRows stores the table rows with the given keys. It calls found for each with the number of its key, and its position in the
// store, counted from 1.
func (l *lookupJoinOp) fetchRows(ks [][]byte, found func(i int, stored uint32)) error {
	for from := 0; from < len(ks); {
		done, err := l.pager.Read(l.r, (*run.State).GetRows, ks[from:], txn.Locking{}, &l.full)
		if err != nil {
			return err
		}
		l.stored = l.stored[:0]
		if err := l.keep(&l.full); err != nil {
			return err
		}
		i, pos := from, 0
		for _, stored := range l.stored {
			key, _, _, next, _ := l.full.Next(pos)
			for !bytes.Equal(ks[i], key) {
				i++
			}
			if stored != 0 {
				found(i, stored)
			}
			i, pos = i+1, next
		}
		from += done
	}
	return nil
}

// fetchRanges reads the rows whose keys begin with one of the given keys.
func (l *lookupJoinOp) fetchRanges(ks [][]byte) error {
	l.spans = l.spans[:0]
	for _, key := range ks {
		l.spans = append(l.spans, keys.Span{Start: key, End: keys.PrefixEnd(key)})
	}
	// A semi or anti join without conditions only needs to know whether there is a row. So one entry for each key is enough, unless
	// the row must be looked up. It may then turn out to be gone.
	var rowsEach int64
	if l.onlyLeft() && len(l.n.On) == 0 && l.n.Covering {
		rowsEach = 1
	}
	read := func(ctx context.Context, t txn.View, p *run.LookupPart) (err error) {
		p.Counts = make([]int, p.To-p.From)
		p.Done, p.Resume, err = t.ScanMany(ctx, l.spans[p.From:p.To], txn.ScanOptions{MaxBytes: run.PartBytes, MaxRows: rowsEach}, p.Rows, p.Counts)
		return err
	}
	return l.r.InParts(ks, read, func(p *run.LookupPart) error {
		for from := p.From; ; {
			if p.Resume != nil {
				l.spans[from+p.Done].Start = p.Resume
			}
			if p.Rows != nil {
				if err := l.storeEntries(p.Rows, from, p.Counts); err != nil {
					return err
				}
			}
			from += p.Done
			if from == p.To {
				return nil
			}
			err := l.r.Canceled()
			if err != nil {
				return err
			}
			l.rows.Reset()
			l.entries = run.Sized(l.entries, p.To-from)
			clear(l.entries)
			p = &run.LookupPart{To: p.To, Rows: &l.rows, Counts: l.entries}
			opt := txn.ScanOptions{MaxBytes: run.PageBytesMax, MaxRows: rowsEach}
			if p.Done, p.Resume, err = l.r.AtSnapshot().ScanMany(l.r.Ctx, l.spans[from:p.To], opt, p.Rows, p.Counts); err != nil {
				return err
			}
		}
	})
}

// storeEntries stores the rows of index entries, and records to which keys they belong. counts has the number of entries for key
// firstKey and the following ones. It reads the table rows if the index does not contain all columns.
func (l *lookupJoinOp) storeEntries(entries *kv.Rows, firstKey int, counts []int) error {
	l.stored = l.stored[:0]
	var at []uint32 // for each entry, the position of its row in l.right plus 1, or 0 if there is no row
	if l.n.Covering {
		if err := l.keep(entries); err != nil {
			return err
		}
		at = l.stored
	} else {
		at = run.Sized(l.fetch.at, entries.Count)
		clear(at)
		l.fetch.at = at
		if err := l.fetchEntries(entries, at); err != nil {
			return err
		}
	}
	for i, n := range counts {
		f := &l.found[firstKey+i]
		if f[0] == f[1] {
			f[0] = uint32(len(l.rowsOf))
		}
		for _, r := range at[:n] {
			if r != 0 {
				l.rowsOf = append(l.rowsOf, r-1)
			}
		}
		f[1] = uint32(len(l.rowsOf))
		at = at[n:]
	}
	return nil
}

// fetchEntries stores the table rows of the index entries, in the order of the primary key. It sets at[i] to the stored row of
// entry i.
func (l *lookupJoinOp) fetchEntries(rows *kv.Rows, at []uint32) error {
	codec := run.CodecOf(l.n.Table)
	entries := l.fetch.entries[:0]
	mem := slices.Grow(l.fetch.mem[:0], len(rows.Buf)) // the keys of the rows are shorter than their entries
	for pos := 0; ; {
		key, value, _, next, ok := rows.Next(pos)
		if !ok {
			break
		}
		pos = next
		start := len(mem)
		var err error
		if mem, err = codec.RowKeyOfEntry(mem, l.n.Index, key, value); err != nil {
			return err
		}
		entries = append(entries, entryRow{mem[start:len(mem):len(mem)], len(entries)})
	}
	l.fetch.entries, l.fetch.mem = entries, mem
	slices.SortFunc(entries, func(a, b entryRow) int { return bytes.Compare(a.key, b.key) })
	for part := range slices.Chunk(entries, types.BatchSize) {
		ks := run.Sized(l.fetch.keys, len(part))
		l.fetch.keys = ks
		for i := range part {
			ks[i] = part[i].key
		}
		if err := l.fetchRows(ks, func(i int, stored uint32) { at[part[i].i] = stored }); err != nil {
			return err
		}
	}
	return nil
}

// keep decodes packed rows into the store, and records the position of each in stored.
func (l *lookupJoinOp) keep(rows *kv.Rows) error {
	for pos := 0; ; {
		l.dec.Begin()
		for !l.dec.Full() {
			key, value, ts, next, ok := rows.Next(pos)
			if !ok {
				break
			}
			pos = next
			l.dec.Add(key, value, ts)
		}
		if l.dec.Len() == 0 {
			return nil
		}
		b, err := l.dec.Decode(l.r)
		if err != nil {
			return err
		}
		next := uint32(l.right.Len()) + 1
		if err := l.right.Add(b); err != nil {
			return err
		}
		at := len(l.stored)
		l.stored = append(l.stored, make([]uint32, l.dec.Len())...)
		for k, n := 0, b.Len(); k < n; k++ {
			l.stored[at+b.RowAt(k)] = next
			next++
		}
	}
}

func (l *lookupJoinOp) step() (*types.Batch, error) {
	if b := l.drain(); b != nil {
		return b, nil
	}
	first := l.onlyLeft()
	n := l.left.Len()
	for l.k < n {
		i := l.left.RowAt(l.k)
		var rows [2]uint32
		if g := l.groups[i]; g > 0 {
			rows = l.found[g-1]
		}
		if !l.inRow {
			l.next, l.inRow = rows[0], true
		}
		for l.next < rows[1] {
			if first && len(l.on) == 0 {
				l.matched.Set(i)
				break
			}
			l.lIdx, l.rIdx = append(l.lIdx, uint16(i)), append(l.rIdx, l.rowsOf[l.next])
			l.next++
			if l.right.FillsBatch(l.rIdx) {
				out, err := l.flush(l.k)
				if out != nil || err != nil {
					return out, err
				}
			}
		}
		l.k++
		l.inRow = false
	}
	return l.finishLeft()
}
