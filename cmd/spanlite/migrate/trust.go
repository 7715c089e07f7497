package migrate

import (
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
)

// The command is a superuser in databases that ordinary roles own. This file keeps it from using what they control.

// ordinary selects the roles that are no superusers.
const ordinary = "(SELECT oid FROM pg_roles WHERE NOT rolsuper)"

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

// codeQuery returns ordinary roles, each with an object through which its code runs as whoever creates, reads or writes a table.
// Even a SELECT does so: the planner evaluates the constant parts of an index. The parts are:
//
//   - the role's functions and operators in constraints, indexes, statistics, partition keys, generated columns and types
//   - the role's constraints that call a built-in function which has effects or runs a query; pg_depend does not list these
//   - the role's casts to json, which to_json and its relatives call without a dependency
//   - the triggers and rules of the role's tables that fire in spite of session_replication_role
const codeQuery = `
SELECT owner::regrole::text, object FROM (
  SELECT f.owner, pg_describe_object(d.classid, d.objid, d.objsubid) FROM pg_depend d
    JOIN (SELECT 'pg_proc'::regclass::oid, oid, proowner FROM pg_proc UNION ALL SELECT 'pg_operator'::regclass::oid, oid, oprowner FROM pg_operator)
      f (class, id, owner) ON f.class = d.refclassid AND f.id = d.refobjid
    WHERE d.deptype = 'n' AND (d.classid IN ('pg_constraint'::regclass, 'pg_class'::regclass, 'pg_statistic_ext'::regclass, 'pg_type'::regclass)
      OR d.classid = 'pg_attrdef'::regclass AND d.objid IN (SELECT a.oid FROM pg_attrdef a
        JOIN pg_attribute ON attrelid = adrelid AND attnum = adnum WHERE attgenerated <> ''))
  UNION SELECT coalesce(c.relowner, t.typowner), pg_describe_object('pg_constraint'::regclass, k.oid, 0) FROM pg_constraint k
    LEFT JOIN pg_class c ON c.oid = k.conrelid LEFT JOIN pg_type t ON t.oid = k.contypid,
    regexp_matches(pg_get_constraintdef(k.oid), '(\w+)"?\(', 'g') AS called (name)
    WHERE k.contype = 'c' AND called.name[1] IN (SELECT proname::text FROM pg_proc WHERE provolatile = 'v' OR proname ~ '_to_xml')
  UNION SELECT proowner, 'cast from ' || castsource::regtype::text || ' to json' FROM pg_cast JOIN pg_proc p ON p.oid = castfunc
    WHERE casttarget = 'json'::regtype
  UNION SELECT relowner, 'trigger ' || tgname || ' on table ' || c.oid::regclass::text FROM pg_trigger JOIN pg_class c ON c.oid = tgrelid WHERE tgenabled IN ('A', 'R')
  UNION SELECT relowner, 'rule ' || rulename || ' on table ' || c.oid::regclass::text FROM pg_rewrite JOIN pg_class c ON c.oid = ev_class WHERE ev_enabled IN ('A', 'R')
) code (owner, object) WHERE owner IN ` + ordinary + ` ORDER BY 1, 2`

// checkCode returns ErrDiffers if code of a role would run as the superuser, unless the user has accepted that for this role.
// It must come before any statement that names a table of the application.
func (m *migration) checkCode(ctx context.Context, sides ...*side) (err error) {
	begun, stoppers := m.leader != nil, m.out.stoppers
	if begun && m.trusted == nil {
		if m.trusted, err = m.target.facts(ctx, factTrusted); err != nil {
			m.trusted = nil
			return err
		}
	} else if m.trusted == nil {
		m.trusted = map[string]string{}
	}
	for _, s := range sides {
		rows, err := s.query(ctx, codeQuery)
		if err != nil {
			return err
		}
		objects := map[string][]string{}
		for _, r := range rows {
			if m.trusted[r[0]] == "" {
				objects[r[0]] = append(objects[r[0]], r[1])
			}
		}
		for _, role := range slices.Sorted(maps.Keys(objects)) {
			m.report(difference, "Code of the role %s would run as a superuser, through these objects on %s: %s. Add --accept only if you trust this role.",
				role, s.name, some(objects[role]))
			if !m.Accept {
				continue
			}
			if m.trusted[role] = "yes"; begun {
				if err := m.target.exec(ctx, remember(factTrusted+role, "yes")); err != nil {
					return err
				}
			}
		}
	}
	if m.out.stoppers > stoppers {
		m.out.line("The command has stopped before it would run this code. There may be further findings.")
		return ErrDiffers
	}
	return nil
}

// checkBothCodes is checkCode as a step.
func (m *migration) checkBothCodes(ctx context.Context) error {
	return m.checkCode(ctx, m.source, m.target)
}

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
