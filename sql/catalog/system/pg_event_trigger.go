package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgEventTrigger(r *reader) {
	each(r, func(g *catalog.EventTrigger) {
		r.set("oid", oid(g.ID))
		r.set("evtname", text(g.Name))
		r.set("evtevent", text(g.Event))
		r.set("evtowner", oid(g.OwnerID()))
		r.set("evtfoid", oid(g.Function))
		r.set("evtenabled", char(g.Firing.Code()))
		if g.Tags != nil {
			r.set("evttags", types.NewTextArray(g.Tags))
		}
		r.emit()
	})
}
