package write

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Actions run one after the other, level by level. The first action of a foreign key in a batch reads ahead for the others: one round
// finds their referencing rows, and another one locks them (prefetch.go).
//
// An early search finds the same rows as a later one. The statement has locked all removed keys of the batch, so other transactions can
// neither add references to them nor move a referencing row. An action searches again if its own transaction has written in its span.

// actionBatch is the batch of actions that is running.
type actionBatch struct {
	actions []fkAction
	// at is the position of the running action.
	at int
	// pages is nil, or has an element for each action.
	pages []referencePage
	// onlyRemoves says that the actions cannot add a reference, so their own writes leave the pages valid. scanAhead sets it.
	onlyRemoves bool
}

// referencePage is a page of the search for the rows that refer to a key.
type referencePage struct {
	// asked is set once an action has considered reading this page in advance. span is empty if it has not, or if the page is used up.
	asked bool
	span  keys.Span
	// rowKeys are the keys of the rows as of readAt and the sequence number seq. resume is the start of the next page, or nil.
	rowKeys [][]byte
	readAt  hlc.Timestamp
	seq     uint32
	resume  []byte
}

const (
	// referencePageBytes is the size of a page that is read in advance.
	referencePageBytes = 8 << 10
	// lockAheadRows is the number of rows after which a round locks those of no further action.
	lockAheadRows = 4096
	// scannedRowsMax is the number of rows in a page of scanAhead.
	scannedRowsMax = 256
)

// runActions runs a batch of actions.
func (q *constraintQueue) runActions(actions []fkAction) (err error) {
	b := &q.batch
	for *b = (actionBatch{actions: actions}); b.at < len(actions) && err == nil; b.at++ {
		if err = q.act(actions[b.at]); err == nil {
			err = q.r.Canceled()
		}
	}
	*b = actionBatch{}
	return q.r.endPrefetch(err)
}

// like reports whether the action at position i does the same as the running one, for another key.
func (b *actionBatch) like(i int) bool {
	a, other := &b.actions[b.at], &b.actions[i]
	return a.w == other.w && a.in == other.in && (a.updated == nil) == (other.updated == nil)
}

// seemsUnreferenced reports whether an early search has found no rows for the running action. The page may be outdated.
func (b *actionBatch) seemsUnreferenced() bool {
	return b.pages != nil && b.pages[b.at].span.Start != nil && len(b.pages[b.at].rowKeys) == 0
}

// pageAhead returns the first page of the running action's search, which begins at prefix. It returns false if the page has not been
// read in advance. firstOnly says that the action needs only one row. x is nil if no index serves the search.
func (q *constraintQueue) pageAhead(child *catalog.Table, fk *catalog.ForeignKey, x *catalog.Index, prefix []byte, firstOnly bool) (referencePage, bool, error) {
	b := &q.batch
	if b.pages == nil || !b.pages[b.at].asked {
		if err := q.searchAhead(child, fk, x, firstOnly); b.pages == nil || err != nil {
			return referencePage{}, false, err
		}
	}
	page := b.pages[b.at]
	b.pages[b.at] = referencePage{asked: true, readAt: page.readAt}
	return page, bytes.Equal(page.span.Start, prefix) && (b.onlyRemoves || !q.r.WithWrites().MayHaveWritten(page.span, page.seq)), nil
}

// searchAhead reads the first pages of the running action and of those like it, if there are any.
func (q *constraintQueue) searchAhead(child *catalog.Table, fk *catalog.ForeignKey, x *catalog.Index, firstOnly bool) error {
	b := &q.batch
	next := b.at + 1
	for next < len(b.actions) && !b.like(next) {
		next++
	}
	if next == len(b.actions) {
		return nil
	}
	if b.pages == nil {
		b.pages = make([]referencePage, len(b.actions))
	}
	if x == nil {
		return q.scanAhead(child, fk)
	}
	size := int64(referencePageBytes)
	if firstOnly {
		size = 1
	}
	var pages []*referencePage
	seq := q.r.Txn.Meta().Seq
	for i := b.at; i < len(b.actions); i++ {
		if !b.like(i) {
			continue
		}
		a := &b.actions[i]
		b.pages[i].asked = true
		values := a.removedKey(fk)
		if values == nil {
			continue
		}
		index, prefix := q.indexFor(a.w.Table, child, fk, values)
		if span := (keys.Span{Start: prefix, End: keys.PrefixEnd(prefix)}); index == x && !q.r.WithWrites().MayHaveWritten(span, seq) {
			b.pages[i].span, b.pages[i].seq, pages = span, seq, append(pages, &b.pages[i])
		}
	}
	slices.SortFunc(pages, func(a, b *referencePage) int { return bytes.Compare(a.span.Start, b.span.Start) })
	scans, rows := make([]txn.Page, len(pages)), make([]kv.Rows, len(pages))
	for i, p := range pages {
		scans[i] = txn.Page{Span: p.span, MaxBytes: size, Rows: &rows[i]}
	}
	t := q.r.WithWrites().AtNewest()
	err := run.ReadFirstPages(q.r.Ctx, t.View, scans, x == &child.Primary)
	for i := 0; i < len(pages) && err == nil; i++ {
		p := pages[i]
		p.resume, p.readAt = scans[i].Resume, t.ReadTimestamp()
		p.rowKeys, err = rowKeysOf(child, x, &rows[i], nil)
	}
	return err
}

// soughtKey is a removed key in the form in which it is compared, with the page of its action.
type soughtKey struct {
	values types.Row
	page   *referencePage
}

func compareSought(k soughtKey, values types.Row) int {
	return slices.CompareFunc(k.values, values, types.Compare)
}

// scanAhead is searchAhead for a foreign key without an index. Each action would read the whole table, so one scan serves all of them. Each
// page gets all rows of its action. A key with more than scannedRowsMax rows gets no page, which bounds the memory.
func (q *constraintQueue) scanAhead(child *catalog.Table, fk *catalog.ForeignKey) error {
	b, span, seq := &q.batch, rowenc.RowSpan(child), q.r.Txn.Meta().Seq
	b.onlyRemoves = b.actions[b.at].updated == nil && fk.OnDelete != catalog.FKSetDefault && child.Parent == 0 && len(child.Triggers)+len(child.Rules) == 0
	var sought []soughtKey
	for i := b.at; i < len(b.actions); i++ {
		if !b.like(i) {
			b.onlyRemoves = false
			continue
		}
		b.pages[i].asked = true
		if values := b.actions[i].removedKey(fk); values != nil {
			for column, d := range values {
				values[column] = fk.Key(column, d)
			}
			sought = append(sought, soughtKey{values, &b.pages[i]})
		}
	}
	t := q.r.WithWrites().AtNewest()
	if !b.onlyRemoves && q.r.WithWrites().MayHaveWritten(span, seq) {
		return nil // the transaction has written the table, so each action must scan it again
	}
	slices.SortFunc(sought, func(a, b soughtKey) int { return compareSought(a, b.values) })
	referenced := q.referenceReader(b.actions[b.at].w.Table, child, fk)
	var rows kv.Rows
	var readAt hlc.Timestamp
	for start := []byte(span.Start); start != nil; {
		rows.Reset()
		resume, err := t.Scan(q.r.Ctx, start, span.End, txn.ScanOptions{MaxBytes: run.PageBytesMax}, &rows)
		if err = cmp.Or(err, q.r.Canceled()); err != nil {
			return err
		}
		start, readAt = bytes.Clone(resume), cmp.Or(readAt, t.ReadTimestamp())
		for key, value := range rows.Pairs {
			values, err := referenced(key, value)
			if err != nil {
				return err
			}
			i, _ := slices.BinarySearchFunc(sought, values, compareSought)
			for ; i < len(sought) && compareSought(sought[i], values) == 0; i++ {
				if p := sought[i].page; len(p.rowKeys) <= scannedRowsMax {
					p.rowKeys = append(p.rowKeys, bytes.Clone(key))
				}
			}
		}
	}
	for _, k := range sought {
		if len(k.page.rowKeys) > scannedRowsMax {
			k.page.rowKeys = nil
		} else {
			k.page.span, k.page.seq, k.page.readAt = span, seq, readAt
		}
	}
	return nil
}

// referenceReader returns a function that gives the key which a stored row of child references, like soughtKey.values. Its result is valid
// until its next call. It is empty if the row references nothing.
func (q *constraintQueue) referenceReader(parent, child *catalog.Table, fk *catalog.ForeignKey) func(key, value []byte) (types.Row, error) {
	row, values, wanted := make(types.Row, len(child.Columns)), make(types.Row, len(fk.Columns)), oneOf(fk.Columns)
	return func(key, value []byte) (types.Row, error) {
		err := q.r.DecodeKeys(child, row, key, value, wanted)
		for i, n := range fk.Columns {
			d := row[child.MustOrdinal(n)]
			if err != nil || d.IsNull() {
				return nil, err
			}
			d, ok, err := fk.Types(i, child, parent).Referenced(q.r.Eval.Settings, d)
			if !ok {
				return nil, err
			}
			values[i] = fk.Key(i, d)
		}
		return values, nil
	}
}

// rowKeysOf returns the keys of the rows to which entries of the index x belong. keep may be nil, or selects rows of the primary index.
func rowKeysOf(t *catalog.Table, x *catalog.Index, entries *kv.Rows, keep func(key, value []byte) (bool, error)) (rowKeys [][]byte, err error) {
	codec := run.CodecOf(t)
	var mem []byte
	if x != &t.Primary {
		rowKeys, mem = make([][]byte, 0, entries.Count), make([]byte, 0, len(entries.Buf))
	}
	for pos := 0; ; {
		key, value, _, next, ok := entries.Next(pos)
		if !ok {
			return rowKeys, nil
		}
		pos = next
		if x != &t.Primary {
			start := len(mem)
			if mem, err = codec.RowKeyOfEntry(mem, x, key, value); err == nil {
				key = slices.Clip(mem[start:])
			}
		} else if keep != nil {
			ok, err = keep(key, value)
		}
		if err != nil {
			return nil, err
		}
		if ok {
			rowKeys = append(rowKeys, key)
		}
	}
}

// lockAhead prefetches the rows of the running action, and those of the following actions like it. It stops at an action that has
// more than one page, because that action will send requests of its own.
func (q *constraintQueue) lockAhead(rowKeys [][]byte, lock txn.Locking) error {
	b, s := &q.batch, q.r
	if len(rowKeys) == 0 || s.prefetch.stopped || s.prefetched(lock, rowKeys...) {
		return nil
	}
	for i, n := b.at, 0; i < len(b.actions) && n < lockAheadRows && b.pages[i].resume == nil; i++ {
		if i > b.at {
			if rowKeys = b.pages[i].rowKeys; !b.like(i) {
				continue
			}
		}
		lock.Since = b.pages[i].readAt
		for _, key := range rowKeys {
			s.prefetch.want(txn.Read{Key: key, Lock: lock})
		}
		n += len(rowKeys)
	}
	_, err := s.fetch()
	return err
}
