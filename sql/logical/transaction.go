package logical

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/rowenc"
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

// output passes transactions to a handler.
type output struct {
	s *Stream
	h Handler
	// ts and epoch are those of the present transaction. begun says that Handler.Begin has been called for it.
	ts    hlc.Timestamp
	epoch *epoch
	begun bool
	// renewed has the tables to which the transaction has given a new primary index.
	renewed map[*catalog.Table]bool
	// rewritten has the renewed tables that the transaction has neither created nor truncated.
	rewritten map[*catalog.Table]bool
	// old and new are scratch memory.
	old, new types.Row
}

// transaction delivers the transaction with a timestamp. rows delivers its changed rows.
func (o *output) transaction(ctx context.Context, ts hlc.Timestamp, e *epoch, rows func(context.Context) error) error {
	o.ts, o.epoch, o.begun, o.renewed, o.rewritten = ts, e, false, nil, nil
	loaded, err := o.truncate(ctx)
	if err != nil {
		return err
	}
	if err := rows(ctx); err != nil {
		return err
	}
	for _, t := range loaded {
		err := scan(ctx, o.s.sender, t, ts, func(key, value []byte) error { return o.row(&change{table: t, key: key, value: value}) })
		if err != nil {
			return err
		}
	}
	if !o.begun {
		return nil
	}
	return o.h.Commit(ts)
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
	o.renewed, o.rewritten = map[*catalog.Table]bool{}, map[*catalog.Table]bool{}
	for _, r := range o.epoch.renewed {
		o.renewed[r.table] = true
		if r.old == nil {
			if loaded = append(loaded, r.table); r.table.FirstID != 0 {
				truncated = append(truncated, r.table) // consumers still have the rows from before the drop
			}
			continue
		}
		reload := r.old.Reloads != r.table.Reloads
		o.rewritten[r.table] = !reload
		for _, t := range []*catalog.Table{r.old, r.table} {
			if !reload {
				if reload, err = o.hasChange(ctx, t.IndexSpan(&t.Primary), func(*change) bool { return true }); err != nil {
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
	return loaded, o.h.Truncate(truncated)
}

var errFound = errors.New("logical: found")

// hasChange reports whether the transaction has made a change in span for which f returns true.
func (o *output) hasChange(ctx context.Context, span keys.Span, f func(*change) bool) (bool, error) {
	err := o.s.eachChange(ctx, span, o.ts.Prev(), o.ts, func(c *change) error {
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
func (o *output) row(c *change) (err error) {
	r := Row{Table: c.table, Rewritten: o.rewritten[c.table]}
	if c.old != nil {
		if o.old, err = decode(o.old, c.table, c.key, c.old); err != nil {
			return err
		}
		r.Old = o.old
	}
	if c.value != nil {
		if o.new, err = decode(o.new, c.table, c.key, c.value); err != nil {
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

// listedRows delivers the rows of a transaction whose changes are in memory.
func (o *output) listedRows(list []change) error {
	list, err := orderUpdates(list)
	if err != nil {
		return err
	}
	for k := range kinds {
		for i := range list {
			if c := &list[i]; c.kind() == k && !o.renewed[c.table] {
				if err := o.row(c); err != nil {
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
	type state struct {
		split bool
		has   [kinds]bool
	}
	states := make([]state, len(o.epoch.tables))
	for k := range kinds {
		for i, t := range o.epoch.tables {
			st := &states[i]
			if o.renewed[t] || k != kindDelete && !st.has[k] {
				continue
			}
			var err error
			if k == kindDelete && !o.s.cfg.WholeUpdates {
				if st.split, err = o.handsOver(ctx, t); err != nil {
					return err
				}
			}
			emit := func(c change) error {
				if st.has[c.kind()] = true; c.kind() != k {
					return nil
				}
				return o.row(&c)
			}
			err = o.s.eachChange(ctx, t.IndexSpan(&t.Primary), o.ts.Prev(), o.ts, func(c *change) error {
				if c.table = t; st.split && c.kind() == kindUpdate {
					deleted, inserted := c.split()
					if err := emit(deleted); err != nil {
						return err
					}
					return emit(inserted)
				}
				return emit(*c)
			})
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// handsOver reports whether a value of a unique index of t may have moved from one row to another.
func (o *output) handsOver(ctx context.Context, t *catalog.Table) (found bool, err error) {
	for i := 0; i < len(t.Indexes) && !found && err == nil; i++ {
		if x := &t.Indexes[i]; x.Unique {
			found, err = o.hasChange(ctx, t.IndexSpan(x), func(c *change) bool {
				c.table, c.index = t, x
				from, to, err := c.handover()
				return err != nil || !bytes.Equal(from, to)
			})
		}
	}
	return found, err
}
