package migrate

import (
	"context"
	"fmt"
	"regexp"
	"slices"
)

// The command is a superuser in databases that ordinary roles own. This file keeps it from using the objects and names that they control.

// ordinary selects the roles that are no superusers.
const ordinary = "(SELECT oid FROM pg_roles WHERE NOT rolsuper)"

// ownersQuery returns the ordinary roles that own a schema n that meets a condition, or an object in it.
func ownersQuery(condition string) string {
	return `SELECT DISTINCT owner::regrole::text FROM (SELECT oid, nspowner FROM pg_namespace UNION ALL SELECT relnamespace, relowner FROM pg_class
		UNION ALL SELECT pronamespace, proowner FROM pg_proc UNION ALL SELECT typnamespace, typowner FROM pg_type
		UNION ALL SELECT oprnamespace, oprowner FROM pg_operator UNION ALL SELECT extnamespace, extowner FROM pg_extension) o (namespace, owner)
		JOIN pg_namespace n ON n.oid = namespace WHERE owner IN ` + ordinary + " AND " + condition
}

// ordinaryOwnersQuery returns the ordinary roles that own objects of the application.
var ordinaryOwnersQuery = ownersQuery(ofApplication + " AND owner <> 'pg_database_owner'::regrole")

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
	owners, err := m.target.column(ctx, ordinaryOwnersQuery+
		" UNION SELECT datdba::regrole::text FROM pg_database WHERE datname = current_database() AND datdba IN "+ordinary)
	if owners != nil {
		m.report(obstacle, "The database %s on Spanlite, or an object in it, belongs to %s. Name a database that does not exist.", m.target.config.Database, some(owners))
	}
	return err == nil && owners == nil, err
}

// borrowedCodeQuery returns the tables and materialized views of superusers that can use objects of ordinary roles. They are written
// as their owners, so the code in these objects would run as a superuser. Only a superuser can create such a dependency, so one check
// is enough.
//
// For a table, the steps lead from an object to those that it uses, and to its parts, except foreign keys. A materialized view can
// reach any object without a dependency, through a function or an inheriting table.
var borrowedCodeQuery = `
WITH RECURSIVE step (class, id, next_class, next_id) AS (
  SELECT classid, objid, refclassid, refobjid FROM pg_depend WHERE refclassid NOT IN ('pg_namespace'::regclass, 'pg_extension'::regclass)
  UNION SELECT refclassid, refobjid, classid, objid FROM pg_depend WHERE deptype IN ('a', 'i') AND classid <> 'pg_publication_rel'::regclass
    AND NOT (classid = 'pg_constraint'::regclass AND objid IN (SELECT oid FROM pg_constraint WHERE contype = 'f'))
), used (relation, class, id) AS (
  SELECT c.oid, c.tableoid, c.oid FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE relkind = 'r' AND relowner NOT IN ` + ordinary + ` AND ` + ofApplication + `
  UNION SELECT relation, next_class, next_id FROM used JOIN step USING (class, id))
SELECT relation::regclass FROM used JOIN pg_shdepend ON classid = class AND objid = id AND deptype = 'o'
WHERE dbid = (SELECT oid FROM pg_database WHERE datname = current_database()) AND refobjid IN ` + ordinary + `
UNION SELECT oid::regclass FROM pg_class WHERE relkind = 'm' AND relowner NOT IN ` + ordinary + ` AND EXISTS (` + ordinaryOwnersQuery + `)`

// privilegedQuery returns the roles that have rights beyond single objects, or are members of such roles.
const privilegedQuery = `SELECT quote_ident(r.rolname), 'yes' FROM pg_roles r WHERE r.rolname !~ '^pg_' AND EXISTS (SELECT FROM pg_roles p
	WHERE (p.rolsuper OR p.rolcreaterole OR p.rolcreatedb OR p.rolbypassrls OR p.rolreplication OR p.rolname ~ '^pg_' AND p.rolname <> 'pg_database_owner')
	AND pg_has_role(r.oid, p.oid, 'MEMBER'))`

// checkNamesakes reports the owners that are superusers on the target only. Their functions and views would gain these rights.
func (m *migration) checkNamesakes(ctx context.Context) error {
	const isSuper = "EXISTS (SELECT FROM pg_roles s WHERE s.rolsuper AND pg_has_role(r.oid, s.oid, 'MEMBER'))"
	owners, err := m.source.column(ctx, "SELECT r.oid::regrole::text FROM pg_roles r WHERE NOT "+isSuper+
		" AND r.oid::regrole::text IN ("+ownersQuery(ofApplication)+")")
	if err != nil {
		return err
	}
	supers, err := m.target.column(ctx, "SELECT r.oid::regrole::text FROM pg_roles r WHERE "+isSuper)
	for _, role := range owners {
		if slices.Contains(supers, role) {
			m.report(obstacle, "The role %s owns objects, and has the rights of a superuser only on Spanlite. Rename it on PostgreSQL.", role)
		}
	}
	return err
}
