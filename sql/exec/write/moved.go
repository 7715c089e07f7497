package write

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/spanlite/spanlite/kv/keys"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// changesPrimaryKey reports whether an update changes the primary key of a row.
func (w *writer) changesPrimaryKey(old, row types.Row) bool {
	return slices.ContainsFunc(w.t.Primary.Columns, func(c catalog.IndexColumn) bool {
		ord := w.t.MustOrdinal(c.Num)
		return differ(old[ord], row[ord])
	})
}

// earlierWrites says whether the transaction may have written rows of a table, and whether it may have moved any. A pipeline asks before
// it first removes a key of the table. It changes each row only once, so its own later writes cannot have given a row its old key.
type earlierWrites struct {
	table       catalog.ID
	rows, moves bool
}

// noteDeparture finds out what markDeparture needs, before the old key of a row is removed. moves says that the row may get a new key.
func (p *pipeline) noteDeparture(c *change, moves bool) error {
	t, table := p.r.Txn, c.from.w.t
	if p.began.writes.table != table.ID {
		markers := keys.Moved(keys.TablePrefix(nil, uint32(table.ID)))
		p.began.writes = earlierWrites{
			table: table.ID,
			rows:  t.MayHaveWritten(table.IndexSpan(&table.Primary), 0),
			moves: t.MayHaveWritten(keys.Span{Start: markers, End: keys.PrefixEnd(markers)}, 0),
		}
	}
	c.mayHaveMoved = p.began.writes.moves && t.MayHaveWritten(keys.Span{Start: c.key, End: keys.Next(c.key)}, 0)
	if !moves || !p.began.writes.rows {
		return nil
	}
	own, err := t.OwnWrites(p.r.Ctx, c.key, 0)
	c.began = own.Replaced
	return err
}

// markDeparture records where a row has gone, if its old key was deleted. A statement that has waited for the row would otherwise
// take an update for a DELETE, or follow the move of another row. txn/moved.go has the protocol.
func (c *change) markDeparture() error {
	from, m := c.from.w, c.from.w.r.Txn.Meta()
	d := txn.Departure{From: c.key, Began: c.began, Left: cmp.Or(c.vacatedAt, m.Seq)}
	switch {
	case c.to == nil && c.mayHaveMoved:
		return from.delete(d.DeletionMarker(m))
	case c.to == nil:
		return nil
	case from.t.ID != c.to.w.t.ID:
		return from.delete(d.MoveMarker(m, nil))
	case c.vacated || !bytes.Equal(c.key, c.to.w.key):
		return from.delete(d.MoveMarker(m, c.to.w.key))
	}
	return nil
}
