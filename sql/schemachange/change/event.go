package change

import (
	"slices"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
)

// The names of the events.
const (
	CommandStart = "ddl_command_start"
	CommandEnd   = "ddl_command_end"
	ObjectDrop   = "sql_drop"
	TableRewrite = "table_rewrite"
)

// RewriteTags are the tags of the commands that can rewrite tables.
var RewriteTags = []string{"ALTER MATERIALIZED VIEW", "ALTER TABLE", "ALTER TYPE"}

// Watches reports whether the current database has event triggers that can fire for commands with a tag.
func (x *Txn) Watches(tag string) bool {
	if s := x.Session.EvalContext().Session; s != nil {
		if value, _ := s.Setting("event_triggers"); value == "off" {
			return false
		}
	}
	replica := x.Session.PlanContext().Replica
	return slices.ContainsFunc(x.Catalog.EventTriggers(), func(g *catalog.EventTrigger) bool { return g.Fires(g.Event, tag, replica) })
}

// Fire calls the event triggers for an event.
func (x *Txn) Fire(e *catalog.Event) error {
	replica := x.Session.PlanContext().Replica
	for _, g := range x.Catalog.EventTriggers() {
		if !g.Fires(e.Name, e.Tag, replica) {
			continue
		}
		f, ok := x.Catalog.ByID(g.Function).(*catalog.Function)
		if !ok {
			return sqlstate.New(sqlstate.UndefinedFunction, "function %d of event trigger %q does not exist", g.Function, g.Name)
		}
		if err := x.Session.FireEvent(f, e); err != nil {
			return err
		}
	}
	return nil
}

// DroppedPart is a part that a Dropper has removed. Target means that the statement names it.
type DroppedPart struct {
	Part
	Target bool
}
