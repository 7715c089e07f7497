package shell

import (
	"context"
	"fmt"
	"regexp"
	"strings"
	"unicode"
)

// This file has the commands that read the catalog. Each query gets a pattern as two regular expressions: $1 for the schema, or
// an empty text for the search path, and $2 for the name.

// parsePattern converts a pattern of psql to the parameters of a query.
func parsePattern(pattern string) (schema, name string) {
	if pattern == "" {
		return "", ""
	}
	var part strings.Builder
	quoted := false
	for i, r := range pattern {
		switch {
		case r == '"':
			if quoted = !quoted; quoted && i > 0 && pattern[i-1] == '"' {
				part.WriteRune(r)
			}
		case quoted:
			part.WriteString(regexp.QuoteMeta(string(r)))
		case r == '.':
			schema = "^" + part.String() + "$"
			part.Reset()
		case r == '*':
			part.WriteString(".*")
		case r == '?':
			part.WriteString(".")
		case r < unicode.MaxASCII:
			part.WriteString(regexp.QuoteMeta(strings.ToLower(string(r))))
		default:
			part.WriteRune(r)
		}
	}
	return schema, "^" + part.String() + "$"
}

// inSchema is the condition for an object in the schema n. Without a pattern, it leaves out the objects of the system.
func inSchema(name, visible string) string {
	return name + ` ~ $2 AND CASE $1::text WHEN '' THEN pg_catalog.` + visible + ` ELSE n.nspname ~ $1 END
		AND ($2 <> '' OR n.nspname NOT IN ('pg_catalog', 'information_schema'))`
}

// named is the condition for an object outside of schemas.
func named(name string) string { return name + ` ~ $2 AND $1::text = ''` }

const relationKind = `CASE c.relkind WHEN 'r' THEN 'table' WHEN 'p' THEN 'partitioned table' WHEN 'v' THEN 'view' WHEN 'S' THEN 'sequence'
	WHEN 'm' THEN 'materialized view' WHEN 'i' THEN 'index' WHEN 'I' THEN 'partitioned index' ELSE 'composite type' END`

var fromRelations = ` FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace WHERE ` +
	inSchema("c.relname", "pg_table_is_visible(c.oid)")

func relations(kinds string) string {
	return `SELECT n.nspname AS schema, c.relname AS name, ` + relationKind + ` AS type, pg_catalog.pg_get_userbyid(c.relowner) AS owner,
		pg_catalog.obj_description(c.oid, 'pg_class') AS description` + fromRelations + ` AND c.relkind::text ~ '[` + kinds + `]' ORDER BY 1, 2`
}

// listing is a command that prints the result of one query.
type listing struct{ name, objects, query string }

var listings = []listing{
	{"dt", "tables", relations("rp")},
	{"dv", "views", relations("v")},
	{"dm", "materialized views", relations("m")},
	{"di", "indexes", relations("iI")},
	{"ds", "sequences", relations("S")},
	{"df", "functions", `SELECT n.nspname AS schema, p.proname AS name, pg_catalog.pg_get_function_arguments(p.oid) AS arguments,
		pg_catalog.pg_get_function_result(p.oid) AS result FROM pg_catalog.pg_proc p JOIN pg_catalog.pg_namespace n ON n.oid = p.pronamespace
		WHERE ` + inSchema("p.proname", "pg_function_is_visible(p.oid)") + ` ORDER BY 1, 2, 3`},
	{"dT", "types", `SELECT n.nspname AS schema, t.typname AS name,
		(SELECT string_agg(enumlabel, ', ' ORDER BY enumsortorder) FROM pg_catalog.pg_enum WHERE enumtypid = t.oid) AS elements
		FROM pg_catalog.pg_type t JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
		WHERE t.typcategory <> 'A' AND NOT EXISTS (SELECT FROM pg_catalog.pg_class c WHERE c.oid = t.typrelid AND c.relkind <> 'c')
		AND ` + inSchema("t.typname", "pg_type_is_visible(t.oid)") + ` ORDER BY 1, 2`},
	{"dp", "privileges on tables", `SELECT n.nspname AS schema, c.relname AS name, array_to_string(c.relacl, ', ') AS privileges` +
		fromRelations + ` AND c.relkind::text ~ '[rpvmS]' ORDER BY 1, 2`},
	{"dn", "schemas", `SELECT nspname AS name, pg_catalog.pg_get_userbyid(nspowner) AS owner FROM pg_catalog.pg_namespace
		WHERE ` + named("nspname") + ` AND ($2 <> '' OR nspname !~ '^(pg_|information_schema$)') ORDER BY 1`},
	{"du", "roles", `SELECT rolname AS name, rolcanlogin AS login, rolsuper AS superuser, rolcreatedb AS create_database, rolcreaterole AS create_role,
		(SELECT string_agg(pg_catalog.pg_get_userbyid(roleid), ', ') FROM pg_catalog.pg_auth_members WHERE member = r.oid) AS member_of
		FROM pg_catalog.pg_roles r WHERE ` + named("rolname") + ` AND ($2 <> '' OR rolname !~ '^pg_') ORDER BY 1`},
	{"dx", "extensions", `SELECT extname AS name, extversion AS version, extnamespace::regnamespace AS schema FROM pg_catalog.pg_extension
		WHERE ` + named("extname") + ` ORDER BY 1`},
	{"l", "databases", `SELECT datname AS name, pg_catalog.pg_get_userbyid(datdba) AS owner, datcollate AS collation FROM pg_catalog.pg_database
		WHERE ` + named("datname") + ` ORDER BY 1`},
}

func (l listing) run(ctx context.Context, s *Shell, pattern string) error {
	schema, name := parsePattern(pattern)
	return s.show(ctx, l.query, schema, name)
}

func (s *Shell) show(ctx context.Context, query string, args ...string) error {
	columns, rows, err := s.fetch(ctx, query, args...)
	if err != nil {
		return err
	}
	return s.printRows(columns, rows)
}

const columnsOfRelation = `SELECT attname AS column, pg_catalog.format_type(atttypid, atttypmod) AS type,
	CASE WHEN attnotnull THEN 'not null' END AS nullable,
	CASE WHEN attidentity = 'a' THEN 'generated always as identity' WHEN attidentity = 'd' THEN 'generated by default as identity'
		WHEN attgenerated <> '' THEN 'generated always as (' || pg_catalog.pg_get_expr(adbin, adrelid, true) || ')'
		ELSE pg_catalog.pg_get_expr(adbin, adrelid, true) END AS default
	FROM pg_catalog.pg_attribute LEFT JOIN pg_catalog.pg_attrdef ON adrelid = attrelid AND adnum = attnum
	WHERE attrelid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`

// sections follow the columns of the relation $1. Each row is a line.
var sections = []struct{ heading, query string }{
	{"Partition key", `SELECT pg_catalog.pg_get_partkeydef(oid) FROM pg_catalog.pg_class WHERE oid = $1 AND relkind = 'p'`},
	{"Constraints", `SELECT format('%I %s', conname, pg_catalog.pg_get_constraintdef(oid, true)) FROM pg_catalog.pg_constraint
		WHERE conrelid = $1 AND contype NOT IN ('n', 't') ORDER BY contype <> 'p', conname`},
	{"Indexes", `SELECT pg_catalog.pg_get_indexdef(indexrelid, 0, true) || CASE WHEN indisvalid THEN '' ELSE ' INVALID' END FROM pg_catalog.pg_index
		WHERE indexrelid = $1 OR indrelid = $1 AND NOT EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE conindid = indexrelid AND contype <> 'f')
		ORDER BY 1`},
	{"Referenced by", `SELECT format('%s %I %s', conrelid::regclass, conname, pg_catalog.pg_get_constraintdef(oid, true))
		FROM pg_catalog.pg_constraint WHERE confrelid = $1 AND conparentid = 0 ORDER BY 1`},
	{"Triggers", `SELECT pg_catalog.pg_get_triggerdef(oid, true) FROM pg_catalog.pg_trigger WHERE tgrelid = $1 AND NOT tgisinternal ORDER BY tgname`},
	{"Policies", `SELECT concat(quote_ident(polname), ' USING (' || pg_catalog.pg_get_expr(polqual, polrelid) || ')',
		' WITH CHECK (' || pg_catalog.pg_get_expr(polwithcheck, polrelid) || ')') FROM pg_catalog.pg_policy WHERE polrelid = $1 ORDER BY polname`},
	{"Parents", `SELECT inhparent::regclass FROM pg_catalog.pg_inherits WHERE inhrelid = $1 ORDER BY inhseqno`},
	{"Children", `SELECT concat_ws(' ', c.oid::regclass, pg_catalog.pg_get_expr(relpartbound, c.oid))
		FROM pg_catalog.pg_inherits JOIN pg_catalog.pg_class c ON c.oid = inhrelid WHERE inhparent = $1 ORDER BY 1`},
	{"Definition", `SELECT pg_catalog.pg_get_viewdef(oid, true) FROM pg_catalog.pg_class WHERE oid = $1 AND relkind IN ('v', 'm')`},
}

// describe is \d.
func describe(ctx context.Context, s *Shell, pattern string) error {
	if pattern == "" {
		return s.show(ctx, relations("rpvmS"), "", "")
	}
	schema, name := parsePattern(pattern)
	_, found, err := s.fetch(ctx, `SELECT c.oid, `+relationKind+`, format('%I.%I', n.nspname, c.relname)`+fromRelations+` ORDER BY 3`, schema, name)
	if err != nil {
		return err
	}
	if len(found) == 0 {
		return fmt.Errorf("did not find any relation named %s", pattern)
	}
	for _, relation := range found {
		oid, kind := relation[0], relation[1]
		s.say("%s%s %s", strings.ToUpper(kind[:1]), kind[1:], relation[2])
		if err := s.show(ctx, columnsOfRelation, oid); err != nil {
			return err
		}
		for _, section := range sections {
			_, lines, err := s.fetch(ctx, section.query, oid)
			if err != nil {
				return err
			}
			if len(lines) > 0 {
				s.say("%s:", section.heading)
			}
			for _, line := range lines {
				s.say("    %s", strings.ReplaceAll(line[0], "\n", "\n    "))
			}
		}
	}
	return nil
}
