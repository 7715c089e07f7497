package sysfunc

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file has the functions that tell an event trigger what a command has changed.

// event returns the event of the running event trigger. It is an error if the event has another name.
func (c *call) event(name, function string) (*catalog.Event, error) {
	if e := c.host.Event(); e != nil && e.Name == name {
		return e, nil
	}
	return nil, sqlstate.New(sqlstate.EventTriggerProtocolViolated, "%s() can only be called in a %s event trigger function", function, name)
}

// rewrittenTable implements pg_event_trigger_table_rewrite_oid.
func (c *call) rewrittenTable() (types.Datum, error) {
	e, err := c.event("table_rewrite", "pg_event_trigger_table_rewrite_oid")
	if err != nil {
		return null, err
	}
	return types.NewOID(types.OID(e.Table)), nil
}

// rewriteReason implements pg_event_trigger_table_rewrite_reason.
func (c *call) rewriteReason() (types.Datum, error) {
	e, err := c.event("table_rewrite", "pg_event_trigger_table_rewrite_reason")
	if err != nil {
		return null, err
	}
	return types.NewInt(int64(e.Reason)), nil
}

// earlierHost is a session with an earlier state of its catalog.
type earlierHost struct {
	Host
	coll *catalog.Collection
}

func (h earlierHost) Catalog() *catalog.Collection               { return h.coll }
func (h earlierHost) QueryCatalog() (*catalog.Collection, error) { return h.coll, nil }

// droppedObjects implements pg_event_trigger_dropped_objects.
func (c *call) droppedObjects() (rows []types.Row, err error) {
	e, err := c.event("sql_drop", "pg_event_trigger_dropped_objects")
	if err != nil {
		return nil, err
	}
	c.host, c.coll = earlierHost{c.host, e.Before}, e.Before
	for _, d := range e.Dropped {
		class := c.systemCatalog(d.Catalog)
		o, err := c.identify(class.ID, d.ID, int64(d.Column))
		if err != nil {
			return nil, err
		}
		if o.text == "" {
			continue
		}
		schema, name := null, null
		if o.rawSchema != "" {
			schema = textDatum(o.rawSchema)
		}
		if d.Temporary {
			schema = textDatum("pg_temp")
		}
		if o.name != "" && d.Column == 0 {
			name = textDatum(o.rawName)
		}
		rows = append(rows, types.Row{
			types.NewOID(types.OID(class.ID)), types.NewOID(types.OID(d.ID)), types.NewInt(int64(d.Column)),
			types.NewBool(d.Original), types.NewBool(d.Normal), types.NewBool(d.Temporary),
			textDatum(o.kind), schema, name, textDatum(o.text), types.NewTextArray(o.names), types.NewTextArray(o.args),
		})
	}
	return rows, nil
}
