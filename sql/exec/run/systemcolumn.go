package run

import (
	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// Hidden returns a hidden column, other than xmin, of the row with the given key. xmax, cmin and cmax are always zero: a readable
// version has not been deleted, and the statements of a transaction are not numbered.
func (c *TableCodec) Hidden(ord int, key []byte) types.Datum {
	switch ord {
	case plan.RowKeyOrd:
		return types.NewBytes(key)
	case plan.CtidOrd:
		return c.Tid(key)
	case plan.TableOIDOrd:
		return types.NewOID(types.OID(c.Table.ID))
	}
	return types.NewInt(0)
}

// Xmin returns the system column xmin of a row version with timestamp ts. If ts is zero, this transaction has written the row and
// has not committed yet. Then xmin stores the transaction's ID in the row, so that the column has the same value after the
// commit.
func (r *State) Xmin(c *TableCodec, key, value []byte, ts hlc.Timestamp) (uint32, error) {
	if xid, ok, err := c.Stamp(value); ok || err != nil {
		return xid, err
	}
	if ts != 0 {
		return rowenc.VersionXID(ts), nil
	}
	xid := r.AtSnapshot().XID()
	if changed, err := r.ChangedSinceMark(key); changed || err != nil {
		return xid, err // to write this value again would undo the newer one
	}
	return xid, r.AtSnapshot().Write(r.Ctx, txn.Write{Key: key, Value: rowenc.AppendStamp(value[:len(value):len(value)], xid), Amend: true})
}
