package write

import (
	"bytes"
	"cmp"
	"slices"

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

// markMove records where an updated row has gone, if its old key was deleted. A statement that has waited for the row would otherwise
// take the update for a DELETE. txn/moved.go has the protocol.
func (c *change) markMove() error {
	from, to := c.from.w, c.to.w.key
	if from.t.ID != c.to.w.t.ID {
		to = nil
	} else if bytes.Equal(c.key, to) && !c.vacated {
		return nil
	}
	m := from.r.Txn.Meta()
	return from.delete(txn.MoveMarker(m, c.key, to, cmp.Or(c.vacatedAt, m.Seq)))
}
