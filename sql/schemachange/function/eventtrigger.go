package function

import (
	"cmp"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/change"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// eventKinds are the kinds of objects for which event triggers fire at CREATE, ALTER and DROP. There are no events for objects of
// the whole cluster, and none for event triggers, so a superuser can always remove a faulty one.
var eventKinds = strings.Split("ACCESS METHOD|AGGREGATE|CAST|COLLATION|CONSTRAINT|CONVERSION|DOMAIN|EXTENSION|FOREIGN DATA WRAPPER|FOREIGN TABLE|"+
	"FUNCTION|INDEX|LANGUAGE|MATERIALIZED VIEW|OPERATOR|OPERATOR CLASS|OPERATOR FAMILY|POLICY|PROCEDURE|PUBLICATION|ROUTINE|RULE|SCHEMA|SEQUENCE|"+
	"SERVER|STATISTICS|SUBSCRIPTION|TABLE|TEXT SEARCH CONFIGURATION|TEXT SEARCH DICTIONARY|TEXT SEARCH PARSER|TEXT SEARCH TEMPLATE|TRANSFORM|"+
	"TRIGGER|TYPE|USER MAPPING|VIEW", "|")

// eventTags are the other tags for which event triggers fire.
var eventTags = []string{"ALTER DEFAULT PRIVILEGES", "ALTER LARGE OBJECT", "COMMENT", "CREATE TABLE AS", "DROP OWNED", "GRANT", "IMPORT FOREIGN SCHEMA",
	"REFRESH MATERIALIZED VIEW", "REINDEX", "REVOKE", "SECURITY LABEL", "SELECT INTO"}

// otherTags are the valid tags for which no event triggers fire.
var otherTags = strings.Split("???|ALTER DATABASE|ALTER EVENT TRIGGER|ALTER ROLE|ALTER SYSTEM|ALTER TABLESPACE|ANALYZE|BEGIN|CALL|CHECKPOINT|CLOSE|"+
	"CLOSE CURSOR|CLOSE CURSOR ALL|CLUSTER|COMMIT|COMMIT PREPARED|COPY|COPY FROM|CREATE DATABASE|CREATE EVENT TRIGGER|CREATE ROLE|CREATE TABLESPACE|"+
	"DEALLOCATE|DEALLOCATE ALL|DECLARE CURSOR|DELETE|DISCARD|DISCARD ALL|DISCARD PLANS|DISCARD SEQUENCES|DISCARD TEMP|DO|DROP DATABASE|"+
	"DROP EVENT TRIGGER|DROP ROLE|DROP TABLESPACE|EXECUTE|EXPLAIN|FETCH|GRANT ROLE|INSERT|LISTEN|LOAD|LOCK TABLE|MERGE|MOVE|NOTIFY|PREPARE|"+
	"PREPARE TRANSACTION|REASSIGN OWNED|RELEASE|RESET|REVOKE ROLE|ROLLBACK|ROLLBACK PREPARED|SAVEPOINT|SELECT|SELECT FOR KEY SHARE|"+
	"SELECT FOR NO KEY UPDATE|SELECT FOR SHARE|SELECT FOR UPDATE|SET|SET CONSTRAINTS|SHOW|START TRANSACTION|TRUNCATE TABLE|UNLISTEN|UPDATE|VACUUM", "|")

// hasEvents reports whether event triggers fire for commands with a tag.
func hasEvents(tag string) bool {
	verb, kind, _ := strings.Cut(tag, " ")
	return slices.Contains([]string{"CREATE", "ALTER", "DROP"}, verb) && slices.Contains(eventKinds, kind) || slices.Contains(eventTags, tag)
}

// EventTag returns the tag of a statement for event triggers, or "" if none fire for it.
func EventTag(stmt ast.Statement) string {
	kind := ast.ObjectTable
	switch stmt := stmt.(type) {
	case *ast.Undrop:
		if !stmt.Database {
			return "CREATE TABLE"
		}
	case *ast.Comment:
		kind = stmt.Kind
	case *ast.Grant:
		kind = stmt.On.Kind
	}
	switch kind {
	case ast.ObjectDatabase, ast.ObjectRole, ast.ObjectParameter, ast.ObjectTablespace, ast.ObjectEventTrigger:
		return ""
	}
	if tag := stmt.Tag(); hasEvents(tag) {
		return tag
	}
	return ""
}

// CreateEventTrigger executes CREATE EVENT TRIGGER.
func CreateEventTrigger(x *change.Txn, stmt *ast.CreateEventTrigger) error {
	if !x.Superuser() {
		return change.Denied("permission denied to create event trigger %q", stmt.Name).
			WithHint("Must be superuser to create an event trigger.")
	}
	g := &catalog.EventTrigger{Name: stmt.Name, Database: x.Catalog.Path.Database, Owner: x.Session.UserID(), Event: stmt.Event}
	switch stmt.Event {
	case change.CommandStart, change.CommandEnd, change.ObjectDrop, change.TableRewrite:
	case "login":
		return sqlstate.Unsupported("an event trigger on login")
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
		if g.Event == change.TableRewrite && slices.Contains(change.RewriteTags, known) || g.Event != change.TableRewrite && hasEvents(known) {
			g.Tags[i] = known
			continue
		}
		if g.Event != change.TableRewrite && !slices.Contains(otherTags, known) {
			return sqlstate.New(sqlstate.SyntaxError, "filter value %q not recognized for filter variable \"tag\"", tag)
		}
		return sqlstate.New(sqlstate.FeatureNotSupported, "event triggers are not supported for %s", tag)
	}
	if err := x.ClaimInDatabase(catalog.ClassEventTrigger, "event trigger", stmt.Name); err != nil {
		return err
	}
	f, err := Resolve(x, ast.ObjectFunction, stmt.Function, ast.FuncArgs{Given: true})
	if _, builtin := err.(*BuiltinFunction); builtin || err == nil && f.Result.OID != types.OIDEventTrigger {
		return badObject("function %s must return type event_trigger", change.NameText(stmt.Function))
	}
	if err != nil {
		return err
	}
	g.Function = f.ID
	return x.PutNew(g)
}

// AlterEventTrigger executes ALTER EVENT TRIGGER with ENABLE or DISABLE.
func AlterEventTrigger(x *change.Txn, stmt *ast.AlterEventTrigger) error {
	return changeEventTrigger(x, stmt.Name, func(g *catalog.EventTrigger) error {
		g.Firing = change.Firings[stmt.Firing]
		return nil
	})
}

// RenameEventTrigger executes ALTER EVENT TRIGGER ... RENAME.
func RenameEventTrigger(x *change.Txn, stmt *ast.Rename) error {
	return changeEventTrigger(x, stmt.Object.Name, func(g *catalog.EventTrigger) error {
		g.Name = stmt.New
		return x.ClaimInDatabase(catalog.ClassEventTrigger, "event trigger", stmt.New)
	})
}

func changeEventTrigger(x *change.Txn, name string, edit func(*catalog.EventTrigger) error) error {
	id, err := EventTrigger(x, name)
	if err != nil {
		return err
	}
	return change.Edit(x, id, func(g *catalog.EventTrigger) error {
		if err := x.RequireOwner(g); err != nil {
			return err
		}
		return edit(g)
	})
}

// EventTrigger returns the ID of the event trigger with a name.
func EventTrigger(x *change.Txn, name string) (catalog.ID, error) {
	g, err := x.Catalog.LookupEventTrigger(x.Ctx, name)
	if err != nil {
		return 0, err
	}
	if g == nil {
		return 0, sqlstate.New(sqlstate.UndefinedObject, "event trigger %q does not exist", name)
	}
	return g.ID, nil
}

// Record keeps the parts for the event sql_drop. Each comes before the parts that depend on it.
func Record(d *change.Dropper) {
	if !d.Txn.Events.Watched {
		return
	}
	for _, p := range slices.Backward(d.Parts) {
		target := p.Kind == change.WholeObject && slices.ContainsFunc(d.Targets, func(t catalog.Descriptor) bool { return t.Head().ID == p.ID })
		d.Txn.Events.Dropped = append(d.Txn.Events.Dropped, change.DroppedPart{Part: p, Target: target})
	}
}

// FireDrop fires sql_drop if the statement has dropped objects. It finds them by a comparison with the catalog before the statement.
func FireDrop(x *change.Txn, stmt ast.Statement, before *catalog.Collection) error {
	switch stmt.(type) {
	case *ast.Drop, *ast.DropOwned, *ast.AlterTable, *ast.AlterDomain, *ast.AlterComposite:
	default:
		return nil // other statements only replace parts
	}
	var ids, others []catalog.ID
	causes := map[change.PartKey]change.DroppedPart{}
	for _, p := range x.Events.Dropped {
		key := change.PartKey{ID: p.ID}
		if p.Kind == change.ColumnPart {
			key.Column = p.Column
		}
		ids, causes[key] = append(ids, p.Obj.Head().ID), p
	}
	for was, is := range x.Catalog.EachChange {
		others = append(others, cmp.Or(was, is).Head().ID)
	}
	slices.Sort(others)
	e := &catalog.Event{Name: change.ObjectDrop, Tag: x.Events.Tag, Before: before}
	seen := map[catalog.Address]bool{}
	for _, id := range append(ids, others...) {
		was, is := before.ByID(id), x.Catalog.ByID(id)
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
			o := catalog.DroppedObject{Address: a, Temporary: was.Head().Schema != 0 && was.Head().Schema == x.Catalog.Path.TempSchema}
			key := change.PartKey{ID: a.ID, Column: a.Column}
			if a.Column != 0 {
				key.ID = id // the address of an attribute has the OID of a relation, not that of its type
			}
			if p, ok := causes[key]; ok {
				o.Original, o.Normal = p.Target, !p.Silent
			} else {
				o.Original = is != nil && namesPart(stmt, a, name)
			}
			e.Dropped = append(e.Dropped, o)
		})
	}
	if len(e.Dropped) == 0 {
		return nil
	}
	return x.Fire(e)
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
