package catalog

import (
	"context"
	"slices"
)

// EventTrigger calls a function when a schema change happens in its database.
type EventTrigger struct {
	Header `d:"1"`
	// Event is ddl_command_start, ddl_command_end, sql_drop or table_rewrite.
	Event string `d:"2"`
	// Tags are the command tags for which the trigger fires. nil means all.
	Tags     []string `d:"3"`
	Function ID       `d:"4"`
	Firing   Firing   `d:"5"`
}

// DescKind returns KindEventTrigger.
func (*EventTrigger) DescKind() Kind { return KindEventTrigger }

// Fires reports whether the trigger fires for an event of a command. replica says whether session_replication_role is replica.
func (g *EventTrigger) Fires(event, tag string, replica bool) bool {
	return g.Event == event && g.Firing.In(replica) && (g.Tags == nil || slices.Contains(g.Tags, tag))
}

// LookupEventTrigger returns the event trigger with the name in the current database, or nil if there is none.
func (c *Collection) LookupEventTrigger(ctx context.Context, name string) (*EventTrigger, error) {
	return lookupAs[*EventTrigger](ctx, c, nameKey{c.Path.Database, ClassEventTrigger, name})
}

// EventTriggers returns the event triggers of the current database, in the order in which they fire.
func (c *Collection) EventTriggers() []*EventTrigger {
	return ofClass[*EventTrigger](c, c.Path.Database, ClassEventTrigger)
}

// Event is an event for which event triggers fire.
type Event struct {
	// Name is a value of EventTrigger.Event, and Tag is the tag of the command that causes the event.
	Name, Tag string
	// Dropped are the objects of sql_drop. Before is the catalog before the command, which still contains them.
	Dropped []DroppedObject
	Before  *Collection
	// Table is the table of table_rewrite.
	Table  ID
	Reason RewriteReason
}

// RewriteReason says why a table is rewritten, with the bits of pg_event_trigger_table_rewrite_reason.
type RewriteReason uint8

// The reasons.
const (
	RewriteDefault RewriteReason = 2 // a new column has a computed value
	RewriteType    RewriteReason = 4 // a column gets another type
)

// Address identifies an object as pg_depend does. Catalog is the name of its system catalog. Column is 0 except for columns.
type Address struct {
	Catalog string
	ID      ID
	Column  AttNum
}

// DroppedObject is an object that a command has dropped. Original means that the command names it. Normal means that CASCADE has
// dropped it. If neither is set, it was a part of another dropped object.
type DroppedObject struct {
	Address
	Original, Normal, Temporary bool
}

// Addresses calls yield for the object of a descriptor, and then for its parts, with their names. It omits the kinds of objects
// that event triggers do not report.
func Addresses(d Descriptor, yield func(a Address, name string)) {
	switch d.DescKind() {
	case KindDatabase, KindRole, KindParameter, KindLanguage, KindLargeObject, KindEventTrigger, KindOperatorClass, KindOperatorFamily:
		return
	}
	if h, catalog := d.Head(), CatalogOf(d); catalog != "" {
		yield(Address{Catalog: catalog, ID: h.ID}, h.Name)
	}
	Parts(d, func(p Part) { yield(p.Address, p.Name) })
}

// Part is a column of a relation, or an object with an OID that is stored in the descriptor of another one.
type Part struct {
	Address
	Name, Comment string
}

// Parts calls yield for the parts of a type, table or view that users can see. d may be nil.
func Parts(d Descriptor, yield func(Part)) {
	add := func(catalog string, id ID, name, comment string) {
		if id != 0 {
			yield(Part{Address{Catalog: catalog, ID: id}, name, comment})
		}
	}
	if t, ok := d.(*Type); ok {
		add("pg_type", t.ArrayOID, "", "")
		if t.Domain != nil {
			add("pg_constraint", t.Domain.Required.OID, t.Domain.Required.Name, t.Domain.Required.Comment)
			for _, k := range t.Domain.Checks {
				add("pg_constraint", k.OID, k.Name, k.Comment)
			}
		}
		if t.Composite != nil {
			for _, c := range t.Composite.Columns {
				if !c.Dropped {
					yield(Part{Address{"pg_class", t.Composite.RelOID, c.Num}, c.Name, c.Comment})
				}
			}
		}
	}
	t := Written(d)
	if t == nil {
		return
	}
	add("pg_type", t.TypeOID, "", "")
	add("pg_type", t.TypeArray, "", "")
	for _, c := range t.Live {
		yield(Part{Address{"pg_class", t.ID, c.Num}, c.Name, c.Comment})
		add("pg_attrdef", c.DefaultOID, c.Name, "")
		add("pg_constraint", c.Required.OID, c.Required.Name, c.Required.Comment)
	}
	for _, k := range t.Checks {
		add("pg_constraint", k.OID, k.Name, k.Comment)
	}
	for x := range t.AllIndexes {
		if !x.Hidden {
			add("pg_constraint", x.ConstraintOID, x.Name, x.ConstraintComment)
			add("pg_class", x.OID, x.Name, x.Comment)
		}
	}
	for _, k := range t.ForeignKeys {
		add("pg_constraint", k.OID, k.Name, k.Comment)
	}
	for _, g := range t.Triggers {
		add("pg_trigger", g.OID, g.Name, g.Comment)
	}
	for _, r := range t.Rules {
		add("pg_rewrite", r.OID, r.Name, r.Comment)
	}
	for _, p := range t.Policies {
		add("pg_policy", p.OID, p.Name, p.Comment)
	}
	for _, s := range t.Statistics {
		add("pg_statistic_ext", s.OID, s.Name, s.Comment)
	}
}
