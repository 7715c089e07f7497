package system

import (
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgLargeobjectMetadata(r *reader) {
	r.largeObjects(func(o *catalog.LargeObject) {
		pgLargeobjectMetadataRow{oid: oid(o.ID), lomowner: oid(o.OwnerID()), lomacl: aclOf(r, &o.Header)}.emit(r)
	})
}

func pgLargeobject(r *reader) {
	pages := func(o *catalog.LargeObject) {
		r.fail(r.cat.LargeObjects().Pages(r.ctx, o, func(page int64, data []byte) error {
			pgLargeobjectRow{loid: oid(o.ID), pageno: number(page), data: types.NewBytes(slices.Clone(data))}.emit(r)
			return r.err
		}))
	}
	if ids, ok := r.wantsIDs("loid"); ok {
		eachOf(r, slices.Values(ids), func(id catalog.ID) { r.largeObject(id, pages) })
	} else {
		r.largeObjects(pages)
	}
}

// largeObjects calls f for the large objects of the database.
func (r *reader) largeObjects(f func(*catalog.LargeObject)) {
	if r.err == nil {
		r.fail(r.cat.LargeObjects().Visible(r.ctx, r.database(), callback(r, f)))
	}
}

// largeObject calls f for the large object with an OID, if it exists.
func (r *reader) largeObject(id catalog.ID, f func(*catalog.LargeObject)) {
	if o, err := r.cat.LargeObjects().Lookup(r.ctx, id, kv.LockNone); !r.fail(err) && o != nil {
		f(o)
	}
}
