package exec

import (
	"hash/fnv"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/rowenc"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// hidden returns a hidden column, other than xmin, of the row with the given key. xmax, cmin and cmax are always zero: a readable
// version has not been deleted, and the statements of a transaction are not numbered.
func (c *tableCodec) hidden(ord int, key []byte) types.Datum {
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

// xmin returns the system column xmin of a row version with timestamp ts. If ts is zero, this transaction has written the row and
// has not committed yet. Then xmin stores the transaction's ID in the row, so that the column has the same value after the
// commit.
func (r *run) xmin(c *tableCodec, key, value []byte, ts hlc.Timestamp) (uint32, error) {
	if xid, ok, err := c.Stamp(value); ok || err != nil {
		return xid, err
	}
	if ts != 0 {
		return rowenc.VersionXID(ts), nil
	}
	xid := r.txn().XID()
	if r.mayHideWrite(key) {
		return xid, nil // to write this value again would undo the newer one
	}
	return xid, r.txn().Write(r.ctx, txn.Write{Key: key, Value: rowenc.AppendStamp(value[:len(value):len(value)], xid), Amend: true})
}

// appendSystem appends the system columns of a written row that RETURNING uses.
func (w *writer) appendSystem(full types.Row, ords []int, row types.Row, xmax int64) (types.Row, error) {
	for _, ord := range ords {
		switch ord {
		case plan.XminOrd:
			full = append(full, types.NewInt(int64(w.r.txn().XID())))
		case plan.XmaxOrd:
			full = append(full, types.NewInt(xmax))
		default:
			key, err := w.codec.AppendRowKey(nil, row)
			if err != nil {
				return nil, err
			}
			full = append(full, w.codec.hidden(ord, key))
		}
	}
	return full, nil
}

// virtualColumn returns a system column of a relation whose rows are computed. Such rows have no versions. So xmin and ctid are
// hashes of the row, which change with its content.
func virtualColumn(rel catalog.Relation, ord int, row types.Row) types.Datum {
	switch ord {
	case plan.TableOIDOrd:
		return types.NewOID(types.OID(rel.Head().ID))
	case plan.XminOrd, plan.CtidOrd:
		h := fnv.New64a()
		var buf []byte
		for i, c := range rel.Cols() {
			buf = append(buf[:0], 0)
			if !row[i].IsNull() {
				buf = types.AppendBinary(append(buf, 1), c.Type, row[i])
			}
			h.Write(buf)
		}
		if ord == plan.XminOrd {
			return types.NewInt(int64(max(uint32(h.Sum64()), 3)))
		}
		n := h.Sum(nil)[2:]
		n[0] = n[0]&0x3f | 0x80 // like the ctid of a table's row
		return types.NewTid(n)
	}
	return types.NewInt(0)
}
