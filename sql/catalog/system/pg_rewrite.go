package system

import (
	"context"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
)

// ruleEvent returns pg_rewrite.ev_type.
func ruleEvent(event catalog.TriggerType) byte {
	return map[catalog.TriggerType]byte{catalog.TriggerUpdate: '2', catalog.TriggerInsert: '3', catalog.TriggerDelete: '4'}[event]
}

// viewOf returns a view, or the AsView form of a materialized view, or nil for other objects.
func viewOf(d catalog.Descriptor) *catalog.View {
	switch d := d.(type) {
	case *catalog.View:
		return d
	case *catalog.Table:
		if d.Materialized() {
			return d.AsView()
		}
	}
	return nil
}

// pgRewrite returns the user-defined rules, and a rule for the query of each view, as in PostgreSQL.
func pgRewrite(r *reader) {
	r.relations("ev_class", "", func(rel catalog.Relation) {
		if v := viewOf(rel); v != nil {
			pgRewriteRow{
				oid: oid(v.ID), rulename: text("_RETURN"), evClass: oid(v.ID), evType: char('1'), evEnabled: char('O'),
				isInstead: boolean(true), evQual: text("<>"), evAction: text("<>"),
			}.emit(r)
		}
		if t := catalog.Written(rel); t != nil {
			userRules(r, t)
		}
	})
}

// userRules emits the rules of a table or a view.
func userRules(r *reader, t *catalog.Table) {
	for i := range t.Rules {
		u := &t.Rules[i]
		row := pgRewriteRow{
			oid: oid(u.OID), rulename: text(u.Name), evClass: oid(t.ID), evType: char(ruleEvent(u.Event)),
			evEnabled: char(u.Firing.Code()), isInstead: boolean(u.Instead), evQual: text("<>"), evAction: text("<>"),
		}
		if u.When != nil {
			row.evQual = text(u.When.SQL)
		}
		if len(u.Actions) > 0 {
			row.evAction = text(strings.Join(u.Actions, "; "))
		}
		row.emit(r)
	}
}

// pgRules returns the user-defined rules. It omits the queries of views, as PostgreSQL does.
func pgRules(r *reader) {
	r.written("", "tablename", func(t *catalog.Table) {
		for i := range t.Rules {
			def, ok := RuleDef(r.ctx, r.cat, r.cat, r.definer(), t.Rules[i].OID, false)
			if !ok {
				continue
			}
			pgRulesRow{
				schemaname: text(r.cat.SchemaName(t.Schema)), tablename: text(t.Name), rulename: text(t.Rules[i].Name),
				definition: text(def),
			}.emit(r)
		}
	})
}

// RuleDef implements pg_get_ruledef. ok is false if there is no rule with the OID. The rule comes from the catalog at, and
// the names in it from c.
func RuleDef(ctx context.Context, at, c *catalog.Collection, d Definer, id catalog.ID, pretty bool) (def string, ok bool) {
	rel, isRelation := at.Owner(id).(catalog.Relation)
	if v := viewOf(at.ByID(id)); v != nil {
		rel, isRelation = v, true
	}
	if !isRelation || catalog.Written(rel) == nil || c.ByID(rel.Head().ID) == nil {
		return "", false
	}
	t := catalog.Written(rel)
	name := relationName(ctx, c, c.ByID(t.ID).Head(), pretty)
	if t.ID == id {
		return "CREATE RULE \"_RETURN\" AS\n    ON SELECT TO " + name + " DO INSTEAD " + d.ViewQuery(ctx, c, rel.(*catalog.View), pretty), true
	}
	for i := range t.Rules {
		if t.Rules[i].OID == id {
			return d.Rule(ctx, c, rel, name, &t.Rules[i], pretty), true
		}
	}
	return "", false
}
