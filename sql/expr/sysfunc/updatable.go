package sysfunc

import (
	"context"

	"github.com/spanlite/spanlite/sql/catalog"
)

// updatableEvents implements pg_relation_is_updatable. In the result, bit n stands for the kind of change that has the value n in
// PostgreSQL's enum CmdType.
func updatableEvents(ctx context.Context, coll *catalog.Collection, d Definitions, id catalog.ID, triggers bool) (bits int) {
	rel, ok := coll.ByID(id).(catalog.Relation)
	if !ok {
		return 0
	}
	events := d.UpdatableEvents(ctx, coll, rel, triggers, nil)
	for event, bit := range map[catalog.TriggerType]int{catalog.TriggerUpdate: 1 << 2, catalog.TriggerInsert: 1 << 3, catalog.TriggerDelete: 1 << 4} {
		if events&event != 0 {
			bits |= bit
		}
	}
	return bits
}

// columnUpdatable implements pg_column_is_updatable.
func columnUpdatable(ctx context.Context, coll *catalog.Collection, d Definitions, id catalog.ID, num catalog.AttNum, triggers bool) bool {
	rel, ok := coll.ByID(id).(catalog.Relation)
	const both = catalog.TriggerUpdate | catalog.TriggerDelete
	return ok && num > 0 && d.UpdatableEvents(ctx, coll, rel, triggers, []catalog.AttNum{num})&both == both
}
