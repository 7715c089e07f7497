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

// earlierWrites says what the transaction may have done to a table before a pipeline has first removed one of its keys. A pipeline changes
// each row once, so only those writes can have given a row its present key.
type earlierWrites struct {
	table       catalog.ID
	rows, moves bool
}

// noteDeparture precedes the removal of a row's old key. moves says that the row may get another one.
func (p *pipeline) noteDeparture(c *change, moves bool) error {
	t, table := p.r.Txn, c.from.w.t
	i, known := slices.BinarySearchFunc(p.began.writes, table.ID, func(w earlierWrites, id catalog.ID) int { return cmp.Compare(w.table, id) })
	if !known {
		markers := keys.Moved(keys.TablePrefix(nil, uint32(table.ID)))
		p.began.writes = slices.Insert(p.began.writes, i, earlierWrites{
			table: table.ID,
			rows:  t.MayHaveWritten(table.IndexSpan(&table.Primary), 0),
			moves: t.MayHaveWritten(keys.Span{Start: markers, End: keys.PrefixEnd(markers)}, 0),
		})
	}
	earlier := p.began.writes[i]
	if !earlier.moves && !(moves && earlier.rows) {
		return nil
	}
	own, err := t.OwnWrites(p.r.Ctx, c.key, 0)
	c.began, c.mayHaveMoved = own.Replaced, earlier.moves && own.Changed != 0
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
