package exec

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/plan"
	"github.com/spanlite/spanlite/sql/types"
)

// virtualScanOp reads a virtual table. The table's generator adds one row at a time to a store.
type virtualScanOp struct {
	r      *run
	n      *plan.PVirtualScan
	store  *rowStore
	reader storeReader
}

func (v *virtualScanOp) Open() error {
	v.Close()
	return nil
}

func (v *virtualScanOp) Close() {
	v.store.reset()
	v.store = nil
}

func (v *virtualScanOp) fill() error {
	v.store = v.r.newStore(v.n.Types())
	row := make(types.Row, len(v.n.Ords))
	keep := func(full types.Row) error {
		for i, ord := range v.n.Ords {
			if ord < 0 {
				row[i] = virtualColumn(v.n.Rel, ord, full)
			} else {
				row[i] = full[ord]
			}
		}
		if ok, err := allTrue(v.r.ec, v.n.Filter, row); !ok || err != nil {
			return err
		}
		return v.store.addRow(row)
	}
	switch rel := v.n.Rel.(type) {
	case *catalog.Virtual:
		var look catalog.Lookup
		if v.n.Values != nil || v.n.Array != nil {
			values, err := v.r.alternatives(plan.KeyPart{Values: v.n.Values, Array: v.n.Array})
			if err != nil {
				return err
			}
			look = catalog.Lookup{Active: true, Column: v.n.LookupOrd, Values: values}
		}
		if !slices.ContainsFunc(v.n.Ords, func(ord int) bool { return ord < 0 }) { // system columns are hashes of the others
			look.Needed = v.n.Ords
		}
		env := &v.r.c.Virtual
		if env.Catalog == nil {
			return internalError("virtual table %s without an environment", rel.Name)
		}
		n := 0
		return rel.Scan(v.r.ctx, env, look, func(full types.Row) error {
			n++
			if n&255 == 0 {
				if err := v.r.canceled(); err != nil {
					return err
				}
			}
			return keep(full)
		})
	case *catalog.Sequence:
		full, err := v.r.c.Host.SequenceRow(v.r.ctx, rel)
		if err != nil {
			return err
		}
		return keep(full)
	}
	return internalError("cannot scan %s", v.n.Rel.Head().Name)
}

func (v *virtualScanOp) Next() (*types.Batch, error) {
	if v.store == nil {
		if err := v.fill(); err != nil {
			return nil, err
		}
		v.reader = storeReader{s: v.store}
	}
	return v.reader.Next(), nil
}
