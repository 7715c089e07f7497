package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
)

// userCasts emits the user-defined casts.
func userCasts(r *reader) {
	eachWithExtensions(r, func(k *catalog.Cast) {
		pgCastRow{
			oid: oid(k.ID), castsource: oid(k.Source), casttarget: oid(k.Target), castfunc: oid(k.Function), castcontext: char(k.Context),
			castmethod: char(k.Method),
		}.emit(r)
	})
}
