-- The views of information_schema, after their descriptions in PostgreSQL's manual. views.go says how they are completed.
-- Most show only the objects whose owner's rights the reader has ("mine"), or on which the reader has a privilege.

-- Helpers. Only the later views of this file can use them.

CREATE VIEW _relation (id, schema, name, kind, owner, mine, acl, options) AS
SELECT c.oid, nspname, relname, relkind, relowner, pg_has_role(relowner, 'usage'), relacl, reloptions
FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace;

CREATE VIEW _table (id, schema, name, owner, mine, acl) AS
SELECT id, schema, name, owner, mine, acl FROM _relation WHERE kind IN ('r', 'p', 'v');

CREATE VIEW _column (relation, num, name, type, coll, acl) AS
SELECT attrelid, attnum, attname, atttypid, attcollation, attacl FROM pg_attribute WHERE attnum > 0 AND NOT attisdropped;

CREATE VIEW _type (id, schema, name, kind, owner, mine, acl, base, coll, data_type) AS
SELECT t.oid, nspname, typname, typtype, typowner, pg_has_role(typowner, 'usage'), typacl, typbasetype, typcollation,
  CASE WHEN typelem <> 0 AND typlen = -1 THEN 'ARRAY' WHEN nspname = 'pg_catalog' THEN format_type(t.oid, NULL) ELSE 'USER-DEFINED' END
FROM pg_type t JOIN pg_namespace n ON n.oid = typnamespace;

-- The specific name tells overloads apart. It ends with the OID, for which a long name must leave room.
CREATE VIEW _routine (schema, specific, mine, visible, id, name) AS
SELECT nspname, substr((p.oid || '_' || proname)::name, length(p.oid::text) + 2) || '_' || p.oid, pg_has_role(proowner, 'usage'),
  pg_has_role(proowner, 'usage') OR has_function_privilege(p.oid, 'execute'), p.*
FROM pg_proc p JOIN pg_namespace n ON n.oid = pronamespace;

CREATE VIEW _constraint (schema, id, name) AS
SELECT nspname, k.* FROM pg_constraint k JOIN pg_namespace n ON n.oid = connamespace;

CREATE VIEW _collation (id, schema, name, owner) AS
SELECT c.oid, nspname, collname, collowner FROM pg_collation c JOIN pg_namespace n ON n.oid = collnamespace;

-- Schemas, roles and character sets

CREATE VIEW information_schema_catalog_name (catalog_name) AS SELECT current_database();

CREATE VIEW schemata (catalog_name, schema_name, schema_owner) AS
SELECT current_database(), nspname, pg_get_userbyid(nspowner) FROM pg_namespace
WHERE pg_has_role(nspowner, 'usage') OR has_schema_privilege(oid, 'create, usage');

CREATE VIEW enabled_roles (role_name) AS SELECT rolname FROM pg_roles WHERE pg_has_role(oid, 'usage');

CREATE VIEW applicable_roles (grantee, role_name, is_grantable) AS
SELECT pg_get_userbyid(member), pg_get_userbyid(roleid), admin_option
FROM (SELECT member, roleid, admin_option FROM pg_auth_members
  UNION SELECT datdba, r.oid, false FROM pg_database, pg_roles r WHERE datname = current_database() AND rolname = 'pg_database_owner') m
WHERE pg_has_role(member, 'usage');

CREATE VIEW administrable_role_authorizations AS SELECT * FROM applicable_roles WHERE is_grantable = 'YES';

CREATE VIEW character_sets (character_set_name, character_repertoire, form_of_use, default_collate_catalog) AS
SELECT 'UTF8', 'UCS', 'UTF8', current_database();

CREATE VIEW collations (collation_schema, collation_name, pad_attribute) AS SELECT schema, name, 'NO PAD' FROM _collation;

CREATE VIEW collation_character_set_applicability (collation_schema, collation_name, character_set_name) AS
SELECT schema, name, 'UTF8' FROM _collation;

-- Views, sequences, types and routines

-- The bits of UPDATE, INSERT and DELETE are 4, 8 and 16 in pg_relation_is_updatable, but 16, 4 and 8 in tgtype, where 64 is INSTEAD OF.
CREATE VIEW views (table_schema, table_name, view_definition, check_option, is_updatable, is_insertable_into,
  is_trigger_updatable, is_trigger_deletable, is_trigger_insertable_into) AS
SELECT schema, name, CASE WHEN mine THEN pg_get_viewdef(id) END,
  coalesce((SELECT upper(split_part(o, '=', 2)) FROM unnest(options) o WHERE o LIKE 'check_option=%'), 'NONE'),
  pg_relation_is_updatable(id, false) & 20 = 20, pg_relation_is_updatable(id, false) & 8 = 8, events & 16 > 0, events & 8 > 0, events & 4 > 0
FROM _relation, LATERAL (SELECT coalesce(bit_or(tgtype), 0) FROM pg_trigger WHERE tgrelid = id AND tgtype & 64 > 0) g (events)
WHERE kind = 'v' AND (mine OR has_table_privilege(id, 'delete, truncate, trigger') OR has_any_column_privilege(id, 'select, insert, update, references'));

-- The sequence of an identity column is an internal part of this column.
CREATE VIEW sequences (sequence_schema, sequence_name, data_type, numeric_precision, numeric_precision_radix, numeric_scale,
  start_value, minimum_value, maximum_value, increment, cycle_option) AS
SELECT schema, name, format_type(seqtypid, NULL), 8 * typlen, 2, 0, seqstart, seqmin, seqmax, seqincrement, seqcycle
FROM pg_sequence JOIN _relation ON id = seqrelid JOIN pg_type t ON t.oid = seqtypid
WHERE (mine OR has_sequence_privilege(seqrelid, 'select, update, usage')) AND NOT EXISTS (SELECT FROM pg_depend WHERE objid = id AND deptype = 'i');

CREATE VIEW user_defined_types (user_defined_type_schema, user_defined_type_name, user_defined_type_category, is_instantiable) AS
SELECT schema, name, 'STRUCTURED', true FROM pg_class JOIN _type ON id = reltype WHERE relkind = 'c' AND (mine OR has_type_privilege(id, 'usage'));

CREATE VIEW routines (specific_schema, specific_name, routine_schema, routine_name, routine_type, data_type, type_udt_schema, type_udt_name,
  dtd_identifier, routine_body, routine_definition, external_name, external_language, parameter_style, is_deterministic, sql_data_access,
  is_null_call, schema_level_routine, max_dynamic_result_sets, security_type, as_locator, is_udt_dependent) AS
SELECT f.schema, specific, f.schema, f.name, CASE prokind WHEN 'f' THEN 'FUNCTION' WHEN 'p' THEN 'PROCEDURE' END, data_type, t.schema, t.name,
  CASE WHEN prokind <> 'p' THEN 0 END, CASE lanname WHEN 'sql' THEN 'SQL' ELSE 'EXTERNAL' END, CASE WHEN f.mine THEN prosrc END,
  CASE lanname WHEN 'c' THEN prosrc END, upper(lanname), 'GENERAL', provolatile = 'i', 'MODIFIES',
  CASE WHEN prokind <> 'p' THEN proisstrict END, true, 0, CASE WHEN prosecdef THEN 'DEFINER' ELSE 'INVOKER' END, false, false
FROM _routine f JOIN pg_language l ON l.oid = prolang LEFT JOIN _type t ON t.id = prorettype AND prokind <> 'p' WHERE visible;

CREATE VIEW _parameter (type, num) AS
SELECT a.*, f.* FROM _routine f, unnest(coalesce(proallargtypes, proargtypes::oid[])) WITH ORDINALITY a WHERE visible;

CREATE VIEW parameters (specific_schema, specific_name, ordinal_position, parameter_mode, is_result, as_locator, parameter_name,
  data_type, udt_schema, udt_name, dtd_identifier, parameter_default) AS
SELECT p.schema, specific, num, CASE proargmodes[num] WHEN 'o' THEN 'OUT' WHEN 't' THEN 'OUT' WHEN 'b' THEN 'INOUT' ELSE 'IN' END, false, false,
  nullif(proargnames[num], ''), data_type, t.schema, t.name, num, CASE WHEN p.mine THEN pg_get_function_arg_default(p.id, num::int) END
FROM _parameter p JOIN _type t ON t.id = type;

-- The places that have a type: columns, attributes, domains, and the parameters and results of routines.
CREATE VIEW _place (schema, name, kind, num, type, coll) AS
SELECT schema, t.name, 'TABLE', num::int8, type, coll FROM _table t JOIN _column ON relation = id
  WHERE mine OR has_column_privilege(id, num, 'select, insert, update, references')
UNION ALL SELECT schema, t.name, 'USER-DEFINED TYPE', num, type, c.coll FROM pg_class JOIN _type t ON id = reltype JOIN _column c ON c.relation = oid
  WHERE relkind = 'c' AND (mine OR has_type_privilege(id, 'usage'))
UNION ALL SELECT schema, name, 'DOMAIN', 1, base, coll FROM _type WHERE kind = 'd' AND (mine OR has_type_privilege(id, 'usage'))
UNION ALL SELECT schema, specific::name, 'ROUTINE', num, type, NULL FROM _parameter
UNION ALL SELECT schema, specific::name, 'ROUTINE', CASE WHEN prokind <> 'p' THEN 0 END, prorettype, NULL FROM _routine WHERE visible;

CREATE VIEW data_type_privileges (object_schema, object_name, object_type, dtd_identifier) AS SELECT schema, name, kind, num FROM _place;

CREATE VIEW element_types (object_schema, object_name, object_type, collection_type_identifier, data_type, collation_schema, collation_name,
  udt_schema, udt_name, dtd_identifier) AS
SELECT p.schema, p.name, p.kind, num, e.data_type, c.schema, c.name, e.schema, e.name, 'a' || num
FROM _place p JOIN pg_type a ON a.oid = type AND typlen = -1 JOIN _type e ON e.id = typelem
  LEFT JOIN _collation c ON c.id = p.coll AND (c.schema, c.name) <> ('pg_catalog', 'default');

-- Constraints and triggers

CREATE VIEW domain_constraints (constraint_schema, constraint_name, domain_schema, domain_name, is_deferrable, initially_deferred) AS
SELECT k.schema, k.name, t.schema, t.name, condeferrable, condeferred FROM _constraint k JOIN _type t ON t.id = contypid
WHERE mine OR has_type_privilege(t.id, 'usage');

CREATE VIEW constraint_table_usage (table_schema, table_name, constraint_schema, constraint_name) AS
SELECT t.schema, t.name, k.schema, k.name FROM _constraint k JOIN _table t ON t.id = CASE contype WHEN 'f' THEN confrelid ELSE conrelid END
WHERE contype IN ('p', 'u', 'f') AND mine;

CREATE VIEW triggered_update_columns (trigger_schema, trigger_name, event_object_schema, event_object_table, event_object_column) AS
SELECT schema, tgname, schema, t.name, c.name FROM pg_trigger JOIN _table t ON id = tgrelid JOIN _column c ON relation = id AND num = ANY (tgattr)
WHERE mine OR has_column_privilege(id, num, 'insert, update, references');

-- Uses of objects. The used object must be the reader's. An OID identifies an object in all catalogs, so the class is needed only for
-- the query of a view, whose rule has the OID of the view.

-- OFFSET keeps the planner from a look-up for each built-in object, which would cost more than one scan.
CREATE VIEW _use AS SELECT * FROM pg_depend OFFSET 0;

CREATE VIEW _view_use (schema, name, used, num) AS
SELECT schema, name, refobjid, refobjsubid FROM _relation JOIN pg_rewrite w ON ev_class = id JOIN _use ON objid = w.oid
WHERE kind = 'v' AND rulename = '_RETURN' AND classid = w.tableoid AND refobjid <> id;

CREATE VIEW _routine_use (schema, specific, name, used, num) AS
SELECT schema, specific, name, refobjid, refobjsubid FROM _use JOIN _routine ON id = objid WHERE prokind IN ('f', 'p');

CREATE VIEW view_table_usage (view_schema, view_name, table_schema, table_name) AS
SELECT DISTINCT v.schema, v.name, t.schema, t.name FROM _view_use v JOIN _table t ON id = used WHERE mine;

CREATE VIEW view_column_usage (view_schema, view_name, table_schema, table_name, column_name) AS
SELECT DISTINCT v.schema, v.name, t.schema, t.name, attname
FROM _view_use v JOIN _table t ON id = used JOIN pg_attribute ON attrelid = used AND attnum = num WHERE mine;

CREATE VIEW view_routine_usage (table_schema, table_name, specific_schema, specific_name) AS
SELECT DISTINCT v.schema, v.name, f.schema, specific FROM _view_use v JOIN _routine f ON id = used WHERE mine;

CREATE VIEW routine_routine_usage (specific_schema, specific_name, routine_schema, routine_name) AS
SELECT DISTINCT u.schema, u.specific, f.schema, f.specific FROM _routine_use u JOIN _routine f ON id = used WHERE mine AND prokind IN ('f', 'p');

CREATE VIEW routine_sequence_usage (specific_schema, specific_name, routine_schema, routine_name, sequence_schema, sequence_name) AS
SELECT DISTINCT u.schema, specific, u.schema, u.name, s.schema, s.name FROM _routine_use u JOIN _relation s ON id = used WHERE kind = 'S' AND mine;

CREATE VIEW routine_table_usage (specific_schema, specific_name, routine_schema, routine_name, table_schema, table_name) AS
SELECT DISTINCT u.schema, specific, u.schema, u.name, t.schema, t.name FROM _routine_use u JOIN _table t ON id = used WHERE mine;

CREATE VIEW routine_column_usage (specific_schema, specific_name, routine_schema, routine_name, table_schema, table_name, column_name) AS
SELECT DISTINCT u.schema, specific, u.schema, u.name, t.schema, t.name, attname
FROM _routine_use u JOIN _table t ON id = used JOIN pg_attribute ON attrelid = used AND attnum = num WHERE mine;

CREATE VIEW check_constraint_routine_usage (constraint_schema, constraint_name, specific_schema, specific_name) AS
SELECT DISTINCT k.schema, k.name, f.schema, specific FROM _constraint k JOIN _use ON objid = k.id JOIN _routine f ON f.id = refobjid
WHERE contype = 'c' AND mine;

CREATE VIEW column_column_usage (table_schema, table_name, column_name, dependent_column) AS
SELECT DISTINCT schema, t.name, c.name, attname
FROM _table t JOIN pg_attrdef d ON adrelid = id JOIN pg_attribute ON attrelid = id AND attnum = adnum
  JOIN _use ON objid = d.oid AND refobjid = id JOIN _column c ON relation = id AND num = refobjsubid
WHERE mine AND num <> adnum;

CREATE VIEW column_domain_usage (domain_schema, domain_name, table_schema, table_name, column_name) AS
SELECT d.schema, d.name, t.schema, t.name, c.name FROM _table t JOIN _column c ON c.relation = t.id JOIN _type d ON d.id = type
WHERE kind = 'd' AND d.mine;

CREATE VIEW column_udt_usage (udt_schema, udt_name, table_schema, table_name, column_name) AS
SELECT u.schema, u.name, t.schema, t.name, c.name
FROM _table t JOIN _column c ON c.relation = t.id JOIN pg_type ON oid = type JOIN _type u ON u.id = CASE typtype WHEN 'd' THEN typbasetype ELSE oid END
WHERE u.mine;

CREATE VIEW domain_udt_usage (udt_schema, udt_name, domain_schema, domain_name) AS
SELECT u.schema, u.name, d.schema, d.name FROM _type d JOIN _type u ON u.id = d.base WHERE d.kind = 'd' AND u.mine;

-- Privileges. The reader sees those that its roles have granted or received, and those of PUBLIC. The views role_* omit the last.

CREATE VIEW _grantee (role, grantee_name, enabled) AS
SELECT oid, rolname, pg_has_role(oid, 'usage') FROM pg_roles UNION ALL SELECT 0, 'PUBLIC', true;

CREATE VIEW table_privileges (grantor, grantee, is_grantable, privilege_type, table_schema, table_name, with_hierarchy) AS
SELECT pg_get_userbyid(grantor), grantee_name, is_grantable OR role <> 0 AND pg_has_role(nullif(role, 0), owner, 'usage'),
  privilege_type, schema, name, privilege_type = 'SELECT'
FROM _table CROSS JOIN aclexplode(coalesce(acl, acldefault('r', owner))) JOIN _grantee ON role = grantee
WHERE (enabled OR pg_has_role(grantor, 'usage')) AND privilege_type <> 'MAINTAIN';

CREATE VIEW role_table_grants AS SELECT * FROM table_privileges WHERE grantee <> 'PUBLIC' OR pg_has_role(grantor, 'usage');

CREATE VIEW column_privileges (grantor, grantee, is_grantable, privilege_type, table_schema, table_name, column_name) AS
SELECT DISTINCT pg_get_userbyid(grantor), grantee_name, is_grantable OR role <> 0 AND pg_has_role(nullif(role, 0), owner, 'usage'),
  privilege_type, schema, t.name, c.name
FROM _table t JOIN _column c ON relation = id CROSS JOIN aclexplode(coalesce(t.acl, acldefault('r', owner)) || c.acl) JOIN _grantee ON role = grantee
WHERE (enabled OR pg_has_role(grantor, 'usage')) AND privilege_type IN ('SELECT', 'INSERT', 'UPDATE', 'REFERENCES');

CREATE VIEW role_column_grants AS SELECT * FROM column_privileges WHERE grantee <> 'PUBLIC' OR pg_has_role(grantor, 'usage');

CREATE VIEW routine_privileges (grantor, grantee, is_grantable, privilege_type, specific_schema, specific_name, routine_schema, routine_name) AS
SELECT pg_get_userbyid(grantor), grantee_name, is_grantable OR role <> 0 AND pg_has_role(nullif(role, 0), proowner, 'usage'),
  privilege_type, schema, specific, schema, name
FROM _routine CROSS JOIN aclexplode(coalesce(proacl, acldefault('f', proowner))) JOIN _grantee ON role = grantee
WHERE enabled OR pg_has_role(grantor, 'usage');

CREATE VIEW role_routine_grants AS SELECT * FROM routine_privileges WHERE grantee <> 'PUBLIC' OR pg_has_role(grantor, 'usage');

CREATE VIEW udt_privileges (grantor, grantee, is_grantable, privilege_type, udt_schema, udt_name) AS
SELECT pg_get_userbyid(grantor), grantee_name, is_grantable OR role <> 0 AND pg_has_role(nullif(role, 0), owner, 'usage'),
  'TYPE USAGE', schema, name
FROM _type CROSS JOIN aclexplode(coalesce(acl, acldefault('T', owner))) JOIN _grantee ON role = grantee
WHERE (enabled OR pg_has_role(grantor, 'usage')) AND kind = 'c';

CREATE VIEW role_udt_grants AS SELECT * FROM udt_privileges WHERE grantee <> 'PUBLIC' OR pg_has_role(grantor, 'usage');

-- As in PostgreSQL, a sequence appears only after a GRANT or REVOKE on it.
CREATE VIEW _usable (schema, name, kind, owner, acl) AS
SELECT schema, name, 'SEQUENCE', owner, acl FROM _relation WHERE kind = 'S'
UNION ALL SELECT schema, name, 'DOMAIN', owner, coalesce(acl, acldefault('T', owner)) FROM _type WHERE kind = 'd'
UNION ALL SELECT schema, name, 'COLLATION', owner, ARRAY[makeaclitem(0, owner, 'usage', false)] FROM _collation;

CREATE VIEW usage_privileges (grantor, grantee, is_grantable, privilege_type, object_schema, object_name, object_type) AS
SELECT pg_get_userbyid(grantor), grantee_name, is_grantable OR role <> 0 AND pg_has_role(nullif(role, 0), owner, 'usage'),
  privilege_type, schema, name, kind
FROM _usable CROSS JOIN aclexplode(acl) JOIN _grantee ON role = grantee
WHERE (enabled OR pg_has_role(grantor, 'usage')) AND privilege_type = 'USAGE';

CREATE VIEW role_usage_grants AS SELECT * FROM usage_privileges WHERE grantee <> 'PUBLIC' OR pg_has_role(grantor, 'usage');
