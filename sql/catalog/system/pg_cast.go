package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
)

var builtinCasts = fromStatic(nil)

// pgCast returns the built-in and user-defined casts.
func pgCast(r *reader) {
	builtinCasts(r)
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
