package exec

import (
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// A hash join can tell the scan on its left which keys have a partner. The scan adds "key IN (...)" to the conditions that it pushes
// down. So leaseholders and idle processors discard the other rows, and the join sees few rows besides those that it returns.
//
// The condition is only a hint: the join still tests each row that it gets. The condition comes after the scan's own conditions
// and cannot fail, so the errors stay the same. EXPLAIN ANALYZE does not use it, because the scan's row count would then depend
// on the load of the node.
const (
	// joinKeysMax limits the number of keys, because each request to another node contains all of them.
	joinKeysMax = 8192
	// The scan must be expected to return at least rowsPerJoinKey rows for each right row.
	rowsPerJoinKey = 32
)

// offerKeys passes the keys of the hash table to the scan on the left, if that is possible and worthwhile.
func (h *hashJoinOp) offerKeys() {
	if h.spilled != nil || h.kind != plan.InnerJoin && h.kind != plan.SemiJoin || h.n.NullAware || h.right.Len() > joinKeysMax {
		return
	}
	left := h.n.Left.Phys().Rows
	if !h.r.ForceParallel && (float64(rowsPerJoinKey*h.right.Len()) > left || 2*h.n.Rows > left) {
		return
	}
	for _, k := range h.n.LeftKeys {
		if _, ok := k.(*expr.ColumnRef); !ok {
			return // evaluating the key could fail, and discarding the row would hide this error
		}
	}
	if h.listedKey() >= 0 {
		h.leftOp.Accept(run.Hint{Keys: h.keyCondition})
	}
}

// keyCondition returns "key IN (...)", or nil if the list is too large.
func (h *hashJoinOp) keyCondition() expr.Expr {
	k := h.listedKey()
	in := &expr.InList{Arg: h.n.LeftKeys[k], ElemT: h.n.RightKeys[k].Type().WithTypmod(-1)} // only for the encoder
	size := int64(0)
	for i := range h.right.Len() {
		d := h.right.Get(i, h.table.Keys[k])
		size += d.Size()
		if size > joinKeysBytesMax {
			return nil
		}
		in.List = append(in.List, d)
	}
	return in
}

// listedKey returns the position of the first key whose values can be sent as a list, or -1.
func (h *hashJoinOp) listedKey() int {
	for i, k := range h.n.LeftKeys {
		l, r := k.Type(), h.n.RightKeys[i].Type()
		if types.ByOID(l.OID) != nil && types.ByOID(r.OID) != nil && !l.IsReg() && !r.IsReg() &&
			(l.Family == types.FamInt || l.OID == types.OIDUUID || isText(l) && isText(r)) {
			return i
		}
	}
	return -1
}

func isText(t *types.T) bool { return t.OID == types.OIDText || t.OID == types.OIDVarchar }

// joinKeysBytesMax limits the memory of the list.
const joinKeysBytesMax = 512 << 10
