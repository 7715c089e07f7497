-- The definitions, owners and privileges that TestSchemaRaces compares. An OID appears only if its object is missing.
WITH n AS (SELECT oid FROM pg_namespace WHERE nspname IN ('s', 'other', 'renamed')),
  c AS (SELECT * FROM pg_class WHERE relnamespace IN (TABLE n))
SELECT (oid::regnamespace, nspowner::regrole, nspacl, obj_description(oid, 'pg_namespace'))::text FROM pg_namespace WHERE oid IN (TABLE n)
UNION ALL SELECT (relnamespace::regnamespace, relname, relkind, relowner::regrole, relacl, reloptions, relrowsecurity, relreplident, reloftype::regtype,
  pg_get_expr(relpartbound, oid), obj_description(oid, 'pg_class'), CASE WHEN relkind IN ('v', 'm') THEN pg_get_viewdef(oid) END)::text FROM c
UNION ALL SELECT (attrelid::regclass, attnum, attname, atttypid::regtype, attnotnull, attidentity, attgenerated, attinhcount, attislocal, attacl,
  col_description(attrelid, attnum))::text FROM pg_attribute WHERE attrelid IN (SELECT oid FROM c) AND attnum > 0 AND NOT attisdropped
UNION ALL SELECT (adrelid::regclass, adnum, pg_get_expr(adbin, adrelid))::text FROM pg_attrdef
UNION ALL SELECT (conrelid::regclass, contypid::regtype, conname, coninhcount, pg_get_constraintdef(oid), obj_description(oid, 'pg_constraint'))::text
  FROM pg_constraint WHERE connamespace IN (TABLE n)
UNION ALL SELECT (pg_get_indexdef(indexrelid), indisvalid, indisclustered, indisreplident)::text FROM pg_index WHERE indrelid IN (SELECT oid FROM c)
UNION ALL SELECT (inhrelid::regclass, inhparent::regclass)::text FROM pg_inherits
UNION ALL SELECT (pg_get_triggerdef(oid), tgenabled, obj_description(oid, 'pg_trigger'))::text FROM pg_trigger WHERE NOT tgisinternal
UNION ALL SELECT (polrelid::regclass, polname, polroles::regrole[], pg_get_expr(polqual, polrelid), obj_description(oid, 'pg_policy'))::text FROM pg_policy
UNION ALL SELECT pg_get_ruledef(oid) FROM pg_rewrite WHERE rulename = 'rul'
UNION ALL SELECT pg_get_statisticsobjdef(oid) FROM pg_statistic_ext
UNION ALL SELECT (seqrelid::regclass, seqtypid::regtype, seqincrement)::text FROM pg_sequence
UNION ALL SELECT (objid::regclass, refobjid::regclass, refobjsubid)::text FROM pg_depend
  WHERE classid = 'pg_class'::regclass AND refclassid = classid AND objid IN (SELECT seqrelid FROM pg_sequence)
UNION ALL SELECT (typnamespace::regnamespace, typname, typowner::regrole, typacl, typbasetype::regtype, typnotnull, typdefault,
  obj_description(oid, 'pg_type'))::text FROM pg_type WHERE typnamespace IN (TABLE n) AND typtype IN ('d', 'e')
UNION ALL SELECT (enumtypid::regtype, array_agg(enumlabel ORDER BY enumsortorder))::text FROM pg_enum GROUP BY enumtypid
UNION ALL SELECT (oid::regprocedure, CASE WHEN prokind <> 'a' THEN pg_get_functiondef(oid) END, proowner::regrole, proacl, obj_description(oid, 'pg_proc'))::text
  FROM pg_proc WHERE pronamespace IN (TABLE n)
UNION ALL SELECT (castsource::regtype, casttarget::regtype)::text FROM pg_cast WHERE oid >= 16384
UNION ALL SELECT rolname::text FROM pg_roles WHERE rolname !~ '^pg_'
UNION ALL SELECT (roleid::regrole, member::regrole, grantor::regrole)::text FROM pg_auth_members WHERE roleid::regrole::text !~ '^pg_'
UNION ALL SELECT (defaclrole::regrole, defaclacl)::text FROM pg_default_acl
