package exec

import (
	"hash/fnv"
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/exec/run"
	"github.com/spanlite/spanlite/sql/exec/scan"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// virtualScanOp reads a virtual table. The table's generator adds one row at a time to a store.
type virtualScanOp struct {
	run.Eager
	r      *scan.State
	n      *plan.PVirtualScan
	store  *run.RowStore
	reader run.StoreReader
}

func (v *virtualScanOp) Open() error {
	v.Close()
	return nil
}

func (v *virtualScanOp) Close() {
	v.store.Reset()
	v.store, v.reader = nil, run.StoreReader{}
}

func (v *virtualScanOp) fill() error {
	v.store = v.r.NewStore(v.n.Types())
	row := make(types.Row, len(v.n.Ords))
	keep := func(full types.Row) error {
		for i, ord := range v.n.Ords {
			if ord < 0 {
				row[i] = virtualColumn(v.n.Rel, ord, full)
			} else {
				row[i] = full[ord]
			}
		}
		if ok, err := run.AllTrue(v.r.Eval, v.n.Filter, row); !ok || err != nil {
			return err
		}
		return v.store.AddRow(row)
	}
	switch rel := v.n.Rel.(type) {
	case *catalog.Virtual:
		var look catalog.Lookup
		if v.n.Values != nil || v.n.Array != nil {
			values, err := v.r.Alternatives(plan.KeyPart{Values: v.n.Values, Array: v.n.Array})
			if err != nil {
				return err
			}
			look = catalog.Lookup{Active: true, Column: v.n.LookupOrd, Values: values}
		}
		if !slices.ContainsFunc(v.n.Ords, func(ord int) bool { return ord < 0 }) { // system columns are hashes of the others
			look.Needed = v.n.Ords
		}
		env := &v.r.Virtual
		if env.Catalog == nil {
			return run.InternalError("virtual table %s without an environment", rel.Name)
		}
		if at := v.r.Definitions(); at != nil && rel.Definitions {
			env = new(*env)
			env.Catalog = at.WithPath(env.Catalog.Path)
		}
		n := 0
		return rel.Scan(v.r.Ctx, env, look, func(full types.Row) error {
			n++
			if n&255 == 0 {
				if err := v.r.Canceled(); err != nil {
					return err
				}
			}
			return keep(full)
		})
	case *catalog.Sequence:
		full, err := v.r.Sequences.SequenceRow(v.r.Ctx, rel)
		if err != nil {
			return err
		}
		return keep(full)
	}
	return run.InternalError("cannot scan %s", v.n.Rel.Head().Name)
}

func (v *virtualScanOp) Next() (*types.Batch, error) {
	if v.store == nil {
		if err := v.fill(); err != nil {
			return nil, err
		}
		v.reader = run.StoreReader{Store: v.store}
	}
	return v.reader.Next(), nil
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
