package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
)

// userCasts emits the user-defined casts.
func userCasts(r *reader) {
	eachWithExtensions(r, func(k *catalog.Cast) {
		r.set("oid", oid(k.ID))
		r.set("castsource", oid(k.Source))
		r.set("casttarget", oid(k.Target))
		r.set("castfunc", oid(k.Function))
		r.set("castcontext", char(k.Context))
		r.set("castmethod", char(k.Method))
		r.emit()
	})
}
