package migrate

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// The command is a privileged role in databases that ordinary roles own. This file keeps it from using the objects and names that they control.

// ordinary selects the roles that are neither superusers nor that of the command.
const ordinary = "(SELECT oid FROM pg_roles WHERE NOT rolsuper AND rolname <> session_user)"

// ownersQuery returns the ordinary roles that own a schema n that meets a condition, or an object in it.
func ownersQuery(condition string) string {
	return `SELECT DISTINCT owner::regrole::text FROM (SELECT oid, nspowner FROM pg_namespace UNION ALL SELECT relnamespace, relowner FROM pg_class
		UNION ALL SELECT pronamespace, proowner FROM pg_proc UNION ALL SELECT typnamespace, typowner FROM pg_type
		UNION ALL SELECT oprnamespace, oprowner FROM pg_operator UNION ALL SELECT extnamespace, extowner FROM pg_extension) o (namespace, owner)
		JOIN pg_namespace n ON n.oid = namespace WHERE owner IN ` + ordinary + " AND " + condition
}

var validID = regexp.MustCompile(`^(` + own + `_[a-z2-7]{8})?$`)

// identity returns the id of the migration that a side is part of, or "". No other fact may be read unless it has returned an id.
func (s *side) identity(ctx context.Context) (string, error) {
	const isOwn = "n.nspname = '" + own + "'"
	if exists, err := s.value(ctx, "SELECT 1 FROM pg_namespace n WHERE "+isOwn); err != nil || exists == "" {
		return "", err
	}
	if owners, err := s.column(ctx, ownersQuery(isOwn)); err != nil {
		return "", err
	} else if owners != nil {
		return "", fmt.Errorf("%s: the schema %s or an object in it belongs to %s, which is no superuser; drop or rename the schema", s.name, own, some(owners))
	}
	id, err := s.fact(ctx, factID)
	if !validID.MatchString(id) {
		return "", s.invalidFact(factID)
	}
	return id, err
}

func (s *side) invalidFact(name string) error {
	return fmt.Errorf("%s: the row %q of %s.state has a value that this command has not written", s.name, name, own)
}

// checkTargetOwners reports whether only superusers have prepared the target's database.
func (m *migration) checkTargetOwners(ctx context.Context) (bool, error) {
	owners, err := m.target.column(ctx, ownersQuery(ofApplication+" AND owner <> 'pg_database_owner'::regrole")+
		" UNION SELECT datdba::regrole::text FROM pg_database WHERE datname = current_database() AND datdba IN "+ordinary)
	if owners != nil {
		m.report(obstacle, "The database %s on Spanlite, or an object in it, belongs to %s. Name a database that does not exist.", m.target.config.Database, some(owners))
	}
	return err == nil && owners == nil, err
}

// strangersQuery returns each role that owns or can create code, and a table or materialized view whose owner's rights the role lacks.
// Tables and types count as code, because of their constraints and indexes. The right to create them counts too, because a role can
// hide its objects from the query by dropping them for a moment. A limited role counts as the owner of all tables.
const strangersQuery = `
WITH n AS (SELECT * FROM pg_namespace n WHERE ` + ofApplication + `), owner (role) AS (
  SELECT relowner FROM pg_class WHERE relnamespace IN (SELECT oid FROM n) UNION SELECT proowner FROM pg_proc WHERE pronamespace IN (SELECT oid FROM n)
  UNION SELECT typowner FROM pg_type WHERE typnamespace IN (SELECT oid FROM n) UNION SELECT oprowner FROM pg_operator WHERE oprnamespace IN (SELECT oid FROM n)
  UNION SELECT nspowner FROM n UNION SELECT datdba FROM pg_database WHERE datname = current_database()
), author AS MATERIALIZED (
  SELECT r.oid FROM pg_roles r WHERE rolname !~ '^pg_'
    AND (r.oid IN (TABLE owner) OR has_database_privilege(r.oid, current_database(), 'CREATE')
    OR EXISTS (SELECT FROM n WHERE has_schema_privilege(r.oid, n.oid, 'CREATE'))))
SELECT a.oid::regrole, min(c.name) FROM author a,
  (SELECT CASE WHEN ` + isLimited + ` THEN quote_ident(session_user)::regrole::oid ELSE relowner END, min(c.oid::regclass::text)
    FROM pg_class c JOIN n ON n.oid = relnamespace WHERE relkind IN ('r', 'm') AND ` + withinReach + ` GROUP BY 1) c (role, name)
WHERE NOT pg_has_role(a.oid, c.role, 'USAGE') GROUP BY a.oid`

// checkStrangers reports the roles that could gain the rights of other owners. It returns the statements that note their acceptance.
//
// Each table is read and written as its owner. That is no barrier between owners: a table can use the objects of another role, and in
// PostgreSQL, the code of one role can influence what later code in the same session calls.
func (m *migration) checkStrangers(ctx context.Context, trusted map[string]string) (accept []string, err error) {
	tables, err := m.source.pairs(ctx, strangersQuery)
	roles := slices.DeleteFunc(slices.Sorted(maps.Keys(tables)), func(role string) bool { return role == m.id || trusted[role] != "" })
	if len(roles) == 0 {
		return nil, err
	}
	gain := "Other roles own tables, such as " + tables[roles[0]] + ". The code of the listed roles could gain the rights of these owners"
	if m.source.limited {
		gain = "Their code could gain the rights of " + m.source.config.User
	}
	m.report(difference, "These roles own or can create objects: %s. %s. Add --accept if you trust the listed roles.", some(roles), gain)
	if m.Accept {
		for _, role := range roles {
			accept = append(accept, remember(factTrusted+role, "yes"))
		}
	}
	return accept, err
}

// recheckStrangers is checkStrangers for a migration that has begun.
func (m *migration) recheckStrangers(ctx context.Context) error {
	trusted, err := m.target.facts(ctx, factTrusted)
	if err != nil {
		return err
	}
	before := m.out.stoppers
	accept, err := m.checkStrangers(ctx, trusted)
	if err != nil {
		return err
	}
	if m.out.stoppers > before {
		return ErrDiffers
	}
	return m.target.exec(ctx, accept...)
}

// privilegedQuery returns the roles that have rights beyond single objects, or are members of such roles.
const privilegedQuery = `SELECT quote_ident(r.rolname), 'yes' FROM pg_roles r WHERE r.rolname !~ '^pg_' AND EXISTS (SELECT FROM pg_roles p
	WHERE (p.rolsuper OR p.rolcreaterole OR p.rolcreatedb OR p.rolbypassrls OR p.rolreplication OR p.rolname ~ '^pg_' AND p.rolname <> 'pg_database_owner')
	AND pg_has_role(r.oid, p.oid, 'MEMBER'))`

// checkNamesakes reports the owners that are superusers on the target only. Their functions and views would gain these rights.
func (m *migration) checkNamesakes(ctx context.Context) error {
	const isSuper = "EXISTS (SELECT FROM pg_roles s WHERE s.rolsuper AND pg_has_role(r.oid, s.oid, 'MEMBER'))"
	owners, err := m.source.column(ctx, "SELECT r.oid::regrole::text FROM pg_roles r WHERE NOT "+isSuper+
		" AND (r.rolname = session_user OR r.oid::regrole::text IN ("+ownersQuery(ofApplication)+"))")
	if err != nil {
		return err
	}
	supers, err := m.target.column(ctx, "SELECT r.oid::regrole::text FROM pg_roles r WHERE "+isSuper)
	for _, role := range owners {
		if slices.Contains(supers, role) {
			m.report(obstacle, "The role %s owns objects, and has the rights of a superuser only on Spanlite. Rename it on one side, or take these rights away.", role)
		}
	}
	return err
}
