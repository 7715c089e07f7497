package logical

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/types"
)

// kind is the kind of a change. A transaction delivers them in this order.
type kind int

const (
	kindDelete kind = iota
	kindUpdate
	kindInsert
	kinds
)

func (c *change) kind() kind {
	switch {
	case c.value == nil:
		return kindDelete
	case c.old == nil:
		return kindInsert
	}
	return kindUpdate
}

// isRow reports whether c changes a row, and not an entry of a secondary index.
func (c *change) isRow() bool { return c.index == &c.table.Primary }

// split returns an update as a delete and an insert.
func (c change) split() (deleted, inserted change) {
	deleted, inserted = c, c
	deleted.value, inserted.old = nil, nil
	return deleted, inserted
}

// renewalKind says why a transaction has given a table a new primary index.
type renewalKind int

const (
	notRenewed renewalKind = iota
	// replaced means that the transaction has created or truncated the table.
	replaced
	// rewritten means that it has copied the old rows.
	rewritten
)

// output passes transactions to a handler.
type output struct {
	// large is set during storedRows.
	large bool
	s     *Stream
	h     Handler
	// ts and epoch are those of the present transaction. begun says that Handler.Begin has been called for it.
	ts    hlc.Timestamp
	epoch *epoch
	begun bool
	// renewed has the tables to which the transaction has given a new primary index.
	renewed map[*catalog.Table]renewalKind
	// old and new are scratch memory.
	old, new types.Row
}

// transaction delivers the transaction with a timestamp. rows delivers its changed rows.
func (o *output) transaction(ctx context.Context, ts hlc.Timestamp, e *epoch, rows func(context.Context) error) error {
	o.ts, o.epoch, o.begun, o.renewed = ts, e, false, nil
	loaded, err := o.truncate(ctx)
	if err != nil {
		return err
	}
	if err := rows(ctx); err != nil {
		return err
	}
	for _, t := range loaded {
		if err := o.allRows(ctx, t); err != nil {
			return err
		}
	}
	if !o.begun {
		return nil
	}
	return o.h.Commit(ts)
}

// allRows delivers an insert for each row that a table has after the transaction.
func (o *output) allRows(ctx context.Context, t *catalog.Table) error {
	return scan(ctx, o.s.sender, t, o.ts, func(key, value []byte) error { return o.row(ctx, &change{table: t, key: key, value: value}) })
}

func (o *output) begin() error {
	if o.begun {
		return nil
	}
	o.begun = true
	return o.h.Begin(o.ts, o.epoch.coll)
}

// truncate delivers the truncations of the transaction. It returns the tables of which all rows count as inserted. See "Schema
// changes" in the package comment.
func (o *output) truncate(ctx context.Context) (loaded []*catalog.Table, err error) {
	if o.epoch.since != o.ts {
		return nil, nil
	}
	var truncated []*catalog.Table
	o.renewed = map[*catalog.Table]renewalKind{}
	for _, r := range o.epoch.renewed {
		o.renewed[r.table] = replaced
		if r.old == nil {
			loaded = append(loaded, r.table)
			if r.table.FirstID != 0 {
				truncated = append(truncated, r.table) // consumers still have the rows from before the drop
			}
			continue
		}
		reload := r.old.Reloads != r.table.Reloads
		if !reload {
			o.renewed[r.table] = rewritten
		}
		for _, t := range []*catalog.Table{r.old, r.table} {
			if !reload {
				if reload, err = o.hasChange(ctx, rowenc.RowSpan(t), func(*change) bool { return true }); err != nil {
					return nil, err
				}
			}
		}
		if reload {
			truncated, loaded = append(truncated, r.table), append(loaded, r.table)
		}
	}
	if truncated == nil {
		return loaded, nil
	}
	if err := o.begin(); err != nil {
		return nil, err
	}
	return loaded, o.h.Truncate(Truncation{Catalog: o.epoch.coll, Tables: truncated, Derived: true})
}

var errFound = errors.New("logical: found")

// hasChange reports whether the transaction has made a change in span for which f returns true.
func (o *output) hasChange(ctx context.Context, span keys.Span, f func(*change) bool) (bool, error) {
	err := eachChange(ctx, o.s.sender, span, o.ts.Prev(), o.ts, func(c *change) error {
		if f(c) {
			return errFound
		}
		return nil
	})
	if errors.Is(err, errFound) {
		return true, nil
	}
	return false, err
}

// row delivers the change of a row.
func (o *output) row(ctx context.Context, c *change) (err error) {
	r := Row{Catalog: o.epoch.coll, Table: c.table, Rewritten: o.renewed[c.table] == rewritten, Large: o.large}
	if c.old != nil {
		if o.old, err = load(ctx, catalog.PastTxn{Sender: o.s.sender, At: o.ts.Prev()}, o.old, c.table, c.key, c.old); err != nil {
			return err
		}
		r.Old = o.old
	}
	if c.value != nil {
		if o.new, err = load(ctx, catalog.PastTxn{Sender: o.s.sender, At: o.ts}, o.new, c.table, c.key, c.value); err != nil {
			return err
		}
		r.New = o.new
	}
	if err := o.begin(); err != nil {
		return err
	}
	return o.h.Row(r)
}

// decode returns a row of t. It reuses the memory of row.
func decode(row types.Row, t *catalog.Table, key, value []byte) (types.Row, error) {
	row = slices.Grow(row[:0], len(t.Columns))[:len(t.Columns)]
	return row, rowenc.Of(t).DecodeRow(row, key, value)
}

// load is like decode for a stored row, whose external values it reads with txn.
func load(ctx context.Context, txn catalog.PastTxn, row types.Row, t *catalog.Table, key, value []byte) (types.Row, error) {
	row, err := decode(row, t, key, value)
	if err != nil || !rowenc.HasReferences(value) {
		return row, err
	}
	return row, rowenc.Of(t).LoadRow(ctx, txn, row)
}

// listedRows delivers the rows of a transaction whose changes are in memory.
func (o *output) listedRows(ctx context.Context, list []change) error {
	list, err := orderUpdates(list)
	if err != nil {
		return err
	}
	for k := range kinds {
		for i := range list {
			if c := &list[i]; c.kind() == k && o.renewed[c.table] == notRenewed {
				if err := o.row(ctx, c); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// storedRows delivers the rows of a transaction whose changes do not fit in memory. It reads them once for each kind.
//
// It cannot order the updates. If the rows of a table have handed over unique values, it splits all updates of this table.
func (o *output) storedRows(ctx context.Context) error {
	o.large = true
	defer func() { o.large = false }()
	var tables []storedTable
	for _, t := range o.epoch.tables {
		if o.renewed[t] == notRenewed {
			tables = append(tables, storedTable{table: t})
		}
	}
	for k := range kinds {
		for i := range tables {
			if err := o.storedRowsOfKind(ctx, &tables[i], k); err != nil {
				return err
			}
		}
	}
	return nil
}

// storedTable is what storedRows learns about a table in the first pass, which delivers the deletes.
type storedTable struct {
	table *catalog.Table
	// split says that each update becomes a delete and an insert.
	split bool
	// has says which kinds of changes the table has.
	has [kinds]bool
}

// storedRowsOfKind makes one pass over the changes of a table, and delivers those of kind k.
func (o *output) storedRowsOfKind(ctx context.Context, st *storedTable, k kind) (err error) {
	if k != kindDelete && !st.has[k] {
		return nil
	}
	t := st.table
	if k == kindDelete && !o.s.cfg.WholeUpdates {
		if st.split, err = o.handsOver(ctx, t); err != nil {
			return err
		}
	}
	emit := func(c change) error {
		st.has[c.kind()] = true
		if c.kind() != k {
			return nil
		}
		return o.row(ctx, &c)
	}
	return eachChange(ctx, o.s.sender, rowenc.RowSpan(t), o.ts.Prev(), o.ts, func(c *change) error {
		c.table = t
		if !st.split || c.kind() != kindUpdate {
			return emit(*c)
		}
		deleted, inserted := c.split()
		if err := emit(deleted); err != nil {
			return err
		}
		return emit(inserted)
	})
}

// handsOver reports whether a value of a unique index of t may have moved from one row to another.
func (o *output) handsOver(ctx context.Context, t *catalog.Table) (found bool, err error) {
	for i := 0; i < len(t.Indexes) && !found && err == nil; i++ {
		if x := &t.Indexes[i]; x.Unique {
			found, err = o.hasChange(ctx, keys.Span{Start: t.IndexSpan(x).Start, End: rowenc.Of(t).EntriesEnd(x)}, func(c *change) bool {
				c.table, c.index = t, x
				from, to, err := c.handover()
				return err != nil || !bytes.Equal(from, to)
			})
		}
	}
	return found, err
}
