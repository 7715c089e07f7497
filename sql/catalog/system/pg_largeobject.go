package system

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgLargeobjectMetadata(r *reader) error {
	return r.cat.LargeObjects().Visible(r.ctx, r.database(), func(o *catalog.LargeObject) error {
		r.set("oid", oid(o.ID))
		r.set("lomowner", oid(o.OwnerID()))
		r.set("lomacl", aclOf(r, &o.Header))
		return r.emit()
	})
}

func pgLargeobject(r *reader) error {
	pages := func(o *catalog.LargeObject) error {
		return r.cat.LargeObjects().Pages(r.ctx, o, func(page int64, data []byte) error {
			r.set("loid", oid(o.ID))
			r.set("pageno", number(page))
			r.set("data", types.NewBytes(slices.Clone(data)))
			return r.emit()
		})
	}
	ids, ok := r.wantsIDs("loid")
	if !ok {
		return r.cat.LargeObjects().Visible(r.ctx, r.database(), pages)
	}
	for _, id := range ids {
		o, err := r.cat.LargeObjects().Lookup(r.ctx, id, kv.LockNone)
		if o != nil {
			err = pages(o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
