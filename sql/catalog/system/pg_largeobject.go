package system

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgLargeobjectMetadata(r *reader) error {
	return r.cat.VisibleLargeObjects(r.ctx, r.database(), func(o *catalog.LargeObject) error {
		r.set("oid", oid(o.ID))
		r.set("lomowner", oid(o.OwnerID()))
		r.set("lomacl", aclOf(r, &o.Header))
		return r.emit()
	})
}

func pgLargeobject(r *reader) error {
	ids, ok := r.wantsIDs("loid")
	if !ok {
		ids = []catalog.ID{0} // all
	}
	for _, id := range ids {
		if err := r.cat.LargeObjectPages(r.ctx, id, func(id catalog.ID, page int32, data []byte) error {
			r.set("loid", oid(id))
			r.set("pageno", number(int64(page)))
			r.set("data", types.NewBytes(slices.Clone(data)))
			return r.emit()
		}); err != nil {
			return err
		}
	}
	return nil
}
