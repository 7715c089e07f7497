package system

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/types"
)

func pgEventTrigger(r *reader) {
	each(r, func(g *catalog.EventTrigger) {
		row := pgEventTriggerRow{
			oid: oid(g.ID), evtname: text(g.Name), evtevent: text(g.Event), evtowner: oid(g.OwnerID()), evtfoid: oid(g.Function),
			evtenabled: char(g.Firing.Code()),
		}
		if g.Tags != nil {
			row.evttags = types.NewTextArray(g.Tags)
		}
		row.emit(r)
	})
}
