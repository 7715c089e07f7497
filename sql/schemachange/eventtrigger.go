package schemachange

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// The names of the events.
const (
	commandStart = "ddl_command_start"
	commandEnd   = "ddl_command_end"
	objectDrop   = "sql_drop"
	tableRewrite = "table_rewrite"
)

// eventKinds are the kinds of objects for which event triggers fire at CREATE, ALTER and DROP. There are no events for objects of
// the whole cluster, and none for event triggers, so a superuser can always remove a faulty one.
var eventKinds = strings.Split("ACCESS METHOD|AGGREGATE|CAST|COLLATION|CONSTRAINT|CONVERSION|DOMAIN|EXTENSION|FOREIGN DATA WRAPPER|FOREIGN TABLE|"+
	"FUNCTION|INDEX|LANGUAGE|MATERIALIZED VIEW|OPERATOR|OPERATOR CLASS|OPERATOR FAMILY|POLICY|PROCEDURE|PUBLICATION|ROUTINE|RULE|SCHEMA|SEQUENCE|"+
	"SERVER|STATISTICS|SUBSCRIPTION|TABLE|TEXT SEARCH CONFIGURATION|TEXT SEARCH DICTIONARY|TEXT SEARCH PARSER|TEXT SEARCH TEMPLATE|TRANSFORM|"+
	"TRIGGER|TYPE|USER MAPPING|VIEW", "|")

// eventTags are the other tags for which event triggers fire.
var eventTags = []string{"ALTER DEFAULT PRIVILEGES", "ALTER LARGE OBJECT", "COMMENT", "CREATE TABLE AS", "DROP OWNED", "GRANT", "IMPORT FOREIGN SCHEMA",
	"REFRESH MATERIALIZED VIEW", "REVOKE", "SECURITY LABEL", "SELECT INTO"}

// rewriteTags are the tags of the commands that can rewrite tables.
var rewriteTags = []string{"ALTER MATERIALIZED VIEW", "ALTER TABLE", "ALTER TYPE"}

// otherTags are the valid tags for which no event triggers fire.
var otherTags = strings.Split("???|ALTER DATABASE|ALTER EVENT TRIGGER|ALTER ROLE|ALTER SYSTEM|ALTER TABLESPACE|ANALYZE|BEGIN|CALL|CHECKPOINT|CLOSE|"+
	"CLOSE CURSOR|CLOSE CURSOR ALL|CLUSTER|COMMIT|COMMIT PREPARED|COPY|COPY FROM|CREATE DATABASE|CREATE EVENT TRIGGER|CREATE ROLE|CREATE TABLESPACE|"+
	"DEALLOCATE|DEALLOCATE ALL|DECLARE CURSOR|DELETE|DISCARD|DISCARD ALL|DISCARD PLANS|DISCARD SEQUENCES|DISCARD TEMP|DO|DROP DATABASE|"+
	"DROP EVENT TRIGGER|DROP ROLE|DROP TABLESPACE|EXECUTE|EXPLAIN|FETCH|GRANT ROLE|INSERT|LISTEN|LOAD|LOCK TABLE|MERGE|MOVE|NOTIFY|PREPARE|"+
	"PREPARE TRANSACTION|REASSIGN OWNED|REINDEX|RELEASE|RESET|REVOKE ROLE|ROLLBACK|ROLLBACK PREPARED|SAVEPOINT|SELECT|SELECT FOR KEY SHARE|"+
	"SELECT FOR NO KEY UPDATE|SELECT FOR SHARE|SELECT FOR UPDATE|SET|SET CONSTRAINTS|SHOW|START TRANSACTION|TRUNCATE TABLE|UNLISTEN|UPDATE|VACUUM", "|")

// hasEvents reports whether event triggers fire for commands with a tag.
func hasEvents(tag string) bool {
	verb, kind, _ := strings.Cut(tag, " ")
	return slices.Contains([]string{"CREATE", "ALTER", "DROP"}, verb) && slices.Contains(eventKinds, kind) || slices.Contains(eventTags, tag)
}

// eventTag returns the tag of a statement for event triggers, or "" if none fire for it.
func eventTag(stmt ast.Statement) string {
	kind := ast.ObjectTable
	switch stmt := stmt.(type) {
	case *ast.Undrop:
		return "CREATE TABLE"
	case *ast.Comment:
		kind = stmt.Kind
	case *ast.Grant:
		kind = stmt.On.Kind
	}
	switch kind {
	case ast.ObjectDatabase, ast.ObjectRole, ast.ObjectTablespace, ast.ObjectEventTrigger:
		return ""
	}
	if tag := stmt.Tag(); hasEvents(tag) {
		return tag
	}
	return ""
}

// createEventTrigger executes CREATE EVENT TRIGGER.
func (x *statement) createEventTrigger(stmt *ast.CreateEventTrigger) error {
	if !x.superuser() {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to create event trigger %q", stmt.Name).
			WithHint("Must be superuser to create an event trigger.")
	}
	g := &catalog.EventTrigger{Header: catalog.Header{Name: stmt.Name, Database: x.coll.Path.Database, Owner: x.s.UserID()}, Event: stmt.Event}
	switch stmt.Event {
	case commandStart, commandEnd, objectDrop, tableRewrite:
	default:
		return sqlstate.New(sqlstate.SyntaxError, "unrecognized event name %q", stmt.Event)
	}
	for _, c := range stmt.When {
		if c.Variable != "tag" {
			return sqlstate.New(sqlstate.SyntaxError, "unrecognized filter variable %q", c.Variable)
		}
		if g.Tags != nil {
			return sqlstate.New(sqlstate.SyntaxError, "filter variable %q specified more than once", c.Variable)
		}
		g.Tags = slices.Clone(c.Values)
	}
	for i, tag := range g.Tags {
		known := strings.ToUpper(tag)
		if g.Event == tableRewrite && slices.Contains(rewriteTags, known) || g.Event != tableRewrite && hasEvents(known) {
			g.Tags[i] = known
			continue
		}
		if g.Event != tableRewrite && !slices.Contains(otherTags, known) {
			return sqlstate.New(sqlstate.SyntaxError, "filter value %q not recognized for filter variable \"tag\"", tag)
		}
		return sqlstate.New(sqlstate.FeatureNotSupported, "event triggers are not supported for %s", tag)
	}
	if err := x.claimEventTrigger(stmt.Name); err != nil {
		return err
	}
	f, err := x.function(ast.ObjectFunction, stmt.Function, ast.FuncArgs{Given: true})
	if _, builtin := err.(*builtinFunction); builtin || err == nil && f.Result.OID != types.OIDEventTrigger {
		return sqlstate.New(sqlstate.InvalidObjectDefinition, "function %s must return type event_trigger", nameText(stmt.Function))
	}
	if err != nil {
		return err
	}
	if _, err := x.coll.LockShared(x.ctx, f.ID); err != nil {
		return err
	}
	g.Function = f.ID
	if g.ID, err = x.newID(); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, g)
}

// claimEventTrigger returns an error if there is an event trigger with the name.
func (x *statement) claimEventTrigger(name string) error {
	taken, err := x.coll.EventTriggerTaken(x.ctx, name)
	if err == nil && taken != 0 {
		err = sqlstate.New(sqlstate.DuplicateObject, "event trigger %q already exists", name)
	}
	return err
}

// alterEventTrigger executes ALTER EVENT TRIGGER with ENABLE or DISABLE.
func (x *statement) alterEventTrigger(stmt *ast.AlterEventTrigger) error {
	return x.changeEventTrigger(stmt.Name, func(g *catalog.EventTrigger) error {
		g.Firing = firings[stmt.Firing]
		return nil
	})
}

// renameEventTrigger executes ALTER EVENT TRIGGER ... RENAME.
func (x *statement) renameEventTrigger(stmt *ast.Rename) error {
	return x.changeEventTrigger(stmt.Object.Name, func(g *catalog.EventTrigger) error {
		g.Name = stmt.New
		return x.claimEventTrigger(stmt.New)
	})
}

func (x *statement) changeEventTrigger(name string, change func(*catalog.EventTrigger) error) error {
	id, err := x.eventTrigger(name)
	if err != nil {
		return err
	}
	d, err := x.lock(id)
	if err != nil {
		return err
	}
	if err := x.requireOwner(d); err != nil {
		return err
	}
	if err := change(d.(*catalog.EventTrigger)); err != nil {
		return err
	}
	return x.coll.Put(x.ctx, d)
}

// eventTrigger returns the ID of the event trigger with a name.
func (x *statement) eventTrigger(name string) (catalog.ID, error) {
	g, err := x.coll.LookupEventTrigger(x.ctx, name)
	if err != nil {
		return 0, err
	}
	if g == nil {
		return 0, sqlstate.New(sqlstate.UndefinedObject, "event trigger %q does not exist", name)
	}
	return g.ID, nil
}

// watches reports whether the current database has event triggers that can fire for commands with a tag.
func (x *statement) watches(tag string) bool {
	replica := x.s.PlanContext().Replica
	return slices.ContainsFunc(x.coll.EventTriggers(), func(g *catalog.EventTrigger) bool { return g.Fires(g.Event, tag, replica) })
}

// fire calls the event triggers for an event.
func (x *statement) fire(e *catalog.Event) error {
	replica := x.s.PlanContext().Replica
	for _, g := range x.coll.EventTriggers() {
		if !g.Fires(e.Name, e.Tag, replica) {
			continue
		}
		f, ok := x.coll.ByID(g.Function).(*catalog.Function)
		if !ok {
			return sqlstate.New(sqlstate.UndefinedFunction, "function %d of event trigger %q does not exist", g.Function, g.Name)
		}
		if err := x.s.FireEvent(f, e); err != nil {
			return err
		}
	}
	return nil
}

// droppedPart is a part that a dropper has removed. target means that the statement names it.
type droppedPart struct {
	part
	target bool
}

// record keeps the parts for the event sql_drop. Each comes before the parts that depend on it.
func (d *dropper) record() {
	if !d.x.watched {
		return
	}
	for _, p := range slices.Backward(d.parts) {
		target := p.kind == wholeObject && slices.ContainsFunc(d.targets, func(t catalog.Descriptor) bool { return t.Head().ID == p.id })
		d.x.dropped = append(d.x.dropped, droppedPart{p, target})
	}
}

// fireDrop fires sql_drop if the statement has dropped objects. It finds them by a comparison with the catalog before the statement.
func (x *statement) fireDrop(stmt ast.Statement, before *catalog.Collection) error {
	switch stmt.(type) {
	case *ast.Drop, *ast.DropOwned, *ast.AlterTable, *ast.AlterDomain, *ast.AlterComposite:
	default:
		return nil // other statements only replace parts
	}
	var ids, others []catalog.ID
	causes := map[partKey]droppedPart{}
	for _, p := range x.dropped {
		key := partKey{id: p.id}
		if p.kind == columnPart {
			key.column = p.column
		}
		ids, causes[key] = append(ids, p.obj.Head().ID), p
	}
	x.coll.EachChange(func(was, is catalog.Descriptor) bool {
		others = append(others, cmp.Or(was, is).Head().ID)
		return true
	})
	slices.Sort(others)
	e := &catalog.Event{Name: objectDrop, Tag: x.tag, Before: before}
	seen := map[catalog.Address]bool{}
	for _, id := range append(ids, others...) {
		was, is := before.ByID(id), x.coll.ByID(id)
		if was == nil || was == is {
			continue
		}
		if is != nil {
			catalog.Addresses(is, func(a catalog.Address, _ string) { seen[a] = true })
		}
		catalog.Addresses(was, func(a catalog.Address, name string) {
			if seen[a] || a.Column != 0 && is == nil {
				return
			}
			seen[a] = true
			o := catalog.DroppedObject{Address: a, Temporary: was.Head().Schema != 0 && was.Head().Schema == x.coll.Path.TempSchema}
			key := partKey{id: a.ID, column: a.Column}
			if a.Column != 0 {
				key.id = id // the address of an attribute has the OID of a relation, not that of its type
			}
			if p, ok := causes[key]; ok {
				o.Original, o.Normal = p.target, !p.silent
			} else {
				o.Original = is != nil && namesPart(stmt, a, name)
			}
			e.Dropped = append(e.Dropped, o)
		})
	}
	if len(e.Dropped) == 0 {
		return nil
	}
	return x.fire(e)
}

// namesPart reports whether a statement names a part of a table or domain as the object to drop.
func namesPart(stmt ast.Statement, a catalog.Address, name string) bool {
	switch stmt := stmt.(type) {
	case *ast.Drop:
		return slices.ContainsFunc(stmt.Names, func(n ast.ObjectName) bool { return n.Name == name })
	case *ast.AlterTable:
		return slices.ContainsFunc(stmt.Actions, func(act *ast.AlterAction) bool {
			return act.Name == name && (act.Kind == ast.DropColumn && a.Column != 0 || act.Kind == ast.DropConstraint && a.Catalog == "pg_constraint" ||
				act.Kind == ast.AlterColumnDropDefault && a.Catalog == "pg_attrdef")
		})
	case *ast.AlterComposite:
		return a.Column != 0
	}
	return a.Catalog == "pg_constraint"
}

// fireRewrite fires table_rewrite before the rows of a table are written again.
func (a *alteration) fireRewrite() error {
	x := a.x
	if !x.watched || a.reason == 0 || a.t.Partitioned() || !slices.Contains(rewriteTags, x.tag) {
		return nil
	}
	before := x.coll.ByID(a.t.ID)
	if err := x.fire(&catalog.Event{Name: tableRewrite, Tag: x.tag, Table: a.t.ID, Reason: a.reason}); err != nil {
		return err
	}
	if x.coll.ByID(a.t.ID) != before {
		return sqlstate.New(sqlstate.ObjectInUse, "an event trigger has changed table %q while it is being rewritten", a.t.Name)
	}
	return nil
}
