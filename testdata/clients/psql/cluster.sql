-- The rest of a cluster, for psql_test.go and dump_test.go. It follows schema.sql, in the database rich.

-- Roles, settings and privileges of the cluster.
CREATE ROLE auditor LOGIN REPLICATION BYPASSRLS VALID UNTIL 'infinity';
CREATE ROLE "Night Shift";
GRANT shop_reader TO auditor WITH INHERIT FALSE, SET TRUE;
GRANT shop_admin TO auditor WITH INHERIT TRUE, SET FALSE, ADMIN TRUE;
GRANT shop_admin TO "Night Shift" GRANTED BY shop_owner;
GRANT shop_admin TO "Night Shift" WITH SET FALSE GRANTED BY auditor;
GRANT pg_maintain, pg_read_all_data, pg_monitor TO "Night Shift";
GRANT SET ON PARAMETER log_min_messages TO auditor WITH GRANT OPTION;
GRANT ALTER SYSTEM, SET ON PARAMETER statement_timeout, "shop.region" TO shop_admin;
ALTER ROLE auditor SET search_path TO shop, "Odd Name", '$user';
ALTER ROLE auditor SET datestyle TO 'ISO, DMY';
ALTER ROLE auditor IN DATABASE rich SET work_mem TO '16MB';
ALTER ROLE shop_admin SET createrole_self_grant TO 'set, inherit';
ALTER ROLE shop_owner SET transaction_timeout TO '1min';
ALTER DATABASE rich SET shop.region TO 'north';
COMMENT ON DATABASE rich IS 'the shop''s data';
REVOKE TEMPORARY ON DATABASE rich FROM PUBLIC;
GRANT CREATE ON DATABASE rich TO shop_owner WITH GRANT OPTION;
CREATE DATABASE german OWNER shop_owner TEMPLATE template0 LOCALE_PROVIDER icu ICU_LOCALE 'de-DE' CONNECTION LIMIT 20;
CREATE DATABASE "Built In" TEMPLATE template0 LOCALE_PROVIDER builtin BUILTIN_LOCALE 'PG_UNICODE_FAST' IS_TEMPLATE true;
CREATE DATABASE utf TEMPLATE template0 LOCALE 'C.UTF-8';

GRANT MAINTAIN ON shop.customer, shop.dear TO auditor;
GRANT USAGE ON TYPE shop.mood TO auditor;
REVOKE USAGE ON DOMAIN shop.email FROM PUBLIC;
ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO auditor;
ALTER DEFAULT PRIVILEGES GRANT USAGE ON SCHEMAS TO auditor;
ALTER DEFAULT PRIVILEGES FOR ROLE shop_owner GRANT MAINTAIN ON TABLES TO auditor;
SET ROLE shop_owner;
GRANT UPDATE ON shop.product TO auditor;
RESET ROLE;

SELECT lo_from_bytea(4711, 'large');
COMMENT ON LARGE OBJECT 4711 IS 'a picture';
ALTER LARGE OBJECT 4711 OWNER TO shop_owner;

-- Extensions, collations and types.
CREATE SCHEMA ext;
CREATE EXTENSION btree_gist SCHEMA ext;
CREATE EXTENSION citext SCHEMA ext;
CREATE EXTENSION hstore SCHEMA ext;
CREATE EXTENSION ltree SCHEMA ext;
CREATE EXTENSION pg_trgm SCHEMA ext;
CREATE EXTENSION unaccent SCHEMA ext;
CREATE EXTENSION tsm_system_rows SCHEMA ext;
CREATE EXTENSION bloom SCHEMA ext;
CREATE COLLATION shop.caseless (PROVIDER = icu, LOCALE = 'und-u-ks-level2', DETERMINISTIC = false);
CREATE COLLATION shop.fast (PROVIDER = builtin, LOCALE = 'C.UTF-8');
CREATE COLLATION shop.bytes FROM "C";
COMMENT ON COLLATION shop.caseless IS 'ignores case';
CREATE TYPE shop.address AS (street text COLLATE "de-x-icu", number int, moods shop.mood[]);
COMMENT ON COLUMN shop.address.street IS 'without the number';
CREATE TYPE shop.span AS RANGE (SUBTYPE = float8, SUBTYPE_DIFF = float8mi, MULTIRANGE_TYPE_NAME = shop.spans);
CREATE DOMAIN shop.label AS varchar(20) COLLATE pg_c_utf8;
ALTER DOMAIN shop.label ADD CONSTRAINT not_empty CHECK (VALUE <> '') NOT VALID;
COMMENT ON CONSTRAINT not_empty ON DOMAIN shop.label IS 'has a text';
CREATE TABLE shop.depot OF shop.address (number WITH OPTIONS PRIMARY KEY);

-- Tables.
CREATE TABLE shop.article (
  id uuid PRIMARY KEY DEFAULT uuidv7(),
  title text COLLATE shop.caseless NOT NULL,
  author ext.citext,
  body text STORAGE EXTERNAL COMPRESSION pglz,
  words int GENERATED ALWAYS AS (length(body) / 0x5),
  shout text GENERATED ALWAYS AS (casefold(body COLLATE pg_unicode_fast)) VIRTUAL,
  doc jsonb CHECK (doc IS JSON OBJECT WITH UNIQUE KEYS),
  kind text DEFAULT JSON_VALUE('{"a": "news"}', '$.a'),
  keep interval DEFAULT 'infinity',
  markup xml,
  attrs ext.hstore,
  path ext.ltree,
  size shop.spans,
  sent shop.address,
  price money,
  place point,
  search tsvector
) WITH (fillfactor = 70, autovacuum_vacuum_max_threshold = 1000);
INSERT INTO shop.article (id, title, author, body, doc, markup, attrs, path, size, sent, price, place, search) VALUES
  ('01900000-0000-7000-8000-000000000000', 'Straße', 'Ann', 'a long text', '{"items": [{"n": 1}]}', '<a>b</a>', 'a=>1', 'a.b', '{[1,2)}',
   '(Weg,1,{ok})', 1.5, '(1,2)', 'long:2 text:3');
ALTER TABLE shop.article ALTER body SET STATISTICS 500, ALTER author SET (n_distinct = 10);
CREATE INDEX article_doc ON shop.article USING gin (doc jsonb_path_ops) WITH (fastupdate = off);
CREATE INDEX article_body ON shop.article USING gist (body ext.gist_trgm_ops (siglen = 32));
CREATE INDEX article_author ON shop.article USING hash (author);
CREATE INDEX article_keep ON shop.article USING brin (keep) WITH (pages_per_range = 16);
CREATE INDEX article_place ON shop.article USING spgist (place);
CREATE INDEX article_kind ON shop.article USING bloom (kind, body) WITH (length = 80, col1 = 2);
CREATE INDEX article_order ON shop.article (body COLLATE "de-x-icu" DESC, lower(kind));
ALTER INDEX shop.article_order ALTER COLUMN 2 SET STATISTICS 50;
ALTER TABLE shop.article CLUSTER ON article_pkey, REPLICA IDENTITY USING INDEX article_pkey;
CREATE STATISTICS shop.article_pairs (ndistinct, mcv) ON author, kind FROM shop.article;
CREATE STATISTICS shop.article_terms ON lower(kind), keep FROM shop.article;
ALTER STATISTICS shop.article_pairs SET STATISTICS 200;
COMMENT ON STATISTICS shop.article_pairs IS 'related columns';
CREATE UNLOGGED TABLE shop.scratch (id int GENERATED BY DEFAULT AS IDENTITY, n serial);
ALTER TABLE shop.scratch REPLICA IDENTITY FULL;
CREATE TABLE shop.booking (
  room int,
  during tstzrange,
  CONSTRAINT booking_once UNIQUE (room, during WITHOUT OVERLAPS),
  CONSTRAINT booking_apart EXCLUDE USING gist (room WITH =, during WITH -|-) WHERE (room > 0) DEFERRABLE
);
CREATE TABLE shop.event (
  id bigint GENERATED ALWAYS AS IDENTITY,
  day date NOT NULL,
  product int,
  twice bigint GENERATED ALWAYS AS (id * 2),
  PRIMARY KEY (id, day)
) PARTITION BY RANGE (day);
CREATE TABLE shop.event_old PARTITION OF shop.event FOR VALUES FROM (MINVALUE) TO ('2020-01-01');
CREATE TABLE shop.event_new PARTITION OF shop.event FOR VALUES FROM ('2020-01-01') TO (MAXVALUE) PARTITION BY HASH (id);
CREATE TABLE shop.event_new_0 PARTITION OF shop.event_new FOR VALUES WITH (MODULUS 2, REMAINDER 0);
CREATE TABLE shop.event_new_1 PARTITION OF shop.event_new FOR VALUES WITH (MODULUS 2, REMAINDER 1);
CREATE INDEX ON shop.event (product);
INSERT INTO shop.event (day, product) VALUES ('2019-01-01', 1), ('2021-01-01', 2), ('2022-01-01', 3);
ALTER TABLE shop.event ADD FOREIGN KEY (product) REFERENCES shop.product ON DELETE SET NULL (product) NOT VALID;
CREATE TABLE shop.remark (event bigint, day date, FOREIGN KEY (event, day) REFERENCES shop.event);

-- Views and routines with the syntax of releases 16 to 18.
CREATE VIEW shop.items WITH (security_invoker) AS
  SELECT a.id, i.* FROM shop.article a, JSON_TABLE(a.doc, '$.items[*]' AS item PASSING 1 AS least COLUMNS (
    line FOR ORDINALITY, n int PATH '$.n' DEFAULT 0 ON EMPTY, has_tags boolean EXISTS PATH '$.tags',
    NESTED PATH '$.tags[*]' COLUMNS (tag jsonb PATH '$' WITH WRAPPER))) i;
CREATE VIEW shop.documents AS
  SELECT JSON_OBJECTAGG(kind: JSON_ARRAY(words, keep NULL ON NULL) ABSENT ON NULL RETURNING jsonb) AS o,
    JSON_ARRAYAGG(JSON_OBJECT('id': id, 'doc': JSON_QUERY(doc, '$.items' OMIT QUOTES)) ORDER BY id) AS a,
    any_value(JSON_EXISTS(doc, '$.items[*] ? (@.n.integer() > 1_0)')) AS e, JSON_SERIALIZE(JSON('1')) AS s, JSON_SCALAR(1) AS c
  FROM shop.article;
CREATE VIEW shop.local AS SELECT now() AT LOCAL AS t, SYSTEM_USER AS u, n FROM (SELECT 1_000 AS n);
CREATE VIEW shop.sample AS SELECT id FROM shop.article TABLESAMPLE ext.system_rows (5);
CREATE VIEW shop.positive WITH (security_barrier) AS SELECT a, b FROM plain WHERE a > 0 WITH LOCAL CHECK OPTION;
ALTER VIEW shop.positive ALTER b SET DEFAULT 'none';
CREATE FUNCTION shop.adjust(k int) RETURNS TABLE (action text, before text, after text) LANGUAGE sql BEGIN ATOMIC
  MERGE INTO plain p USING (VALUES (k)) s (k) ON p.a = s.k
    WHEN MATCHED THEN UPDATE SET b = 'seen'
    WHEN NOT MATCHED BY TARGET THEN INSERT VALUES (s.k, 'new')
    WHEN NOT MATCHED BY SOURCE AND p.a < 0 THEN DELETE
    RETURNING WITH (OLD AS o) merge_action(), o.b, new.b;
END;
CREATE FUNCTION shop.longer(text, text) RETURNS boolean LANGUAGE sql IMMUTABLE LEAKPROOF COST 5 RETURN length($1) > length($2);
CREATE FUNCTION shop.shorter(text, text) RETURNS boolean LANGUAGE sql IMMUTABLE RETURN length($1) < length($2);
CREATE OPERATOR shop.>>> (FUNCTION = shop.longer, LEFTARG = text, RIGHTARG = text, RESTRICT = scalargtsel);
CREATE OPERATOR shop.<<< (FUNCTION = shop.shorter, LEFTARG = text, RIGHTARG = text);
ALTER OPERATOR shop.<<< (text, text) SET (COMMUTATOR = OPERATOR(shop.>>>));
COMMENT ON OPERATOR shop.>>> (text, text) IS 'is longer';
CREATE FUNCTION shop.compare(text, text) RETURNS int LANGUAGE sql IMMUTABLE RETURN length($1) - length($2);
CREATE OPERATOR CLASS shop.length_ops FOR TYPE text USING btree AS
  OPERATOR 1 shop.<<<, OPERATOR 5 shop.>>>, FUNCTION 1 shop.compare(text, text);
COMMENT ON OPERATOR CLASS shop.length_ops USING btree IS 'by length';
CREATE AGGREGATE shop.product_of(numeric) (SFUNC = numeric_mul, STYPE = numeric, INITCOND = '1', COMBINEFUNC = numeric_mul, PARALLEL = SAFE);
COMMENT ON AGGREGATE shop.product_of(numeric) IS 'multiplies';
CREATE FUNCTION shop.street(shop.address) RETURNS text LANGUAGE sql RETURN ($1).street;
CREATE CAST (shop.address AS text) WITH FUNCTION shop.street AS ASSIGNMENT;
COMMENT ON CAST (shop.address AS text) IS 'the street';

-- Triggers, rules and policies.
CREATE FUNCTION shop.pass() RETURNS trigger LANGUAGE plpgsql SET log_min_messages TO fatal AS 'BEGIN RETURN new; END';
CREATE TRIGGER changed BEFORE UPDATE OF body ON shop.article FOR EACH ROW WHEN (old.body IS DISTINCT FROM new.body) EXECUTE FUNCTION shop.pass('a', 1);
CREATE TRIGGER added AFTER INSERT ON shop.article REFERENCING NEW TABLE AS fresh EXECUTE FUNCTION shop.pass();
CREATE CONSTRAINT TRIGGER late AFTER DELETE ON shop.article INITIALLY DEFERRED FOR EACH ROW EXECUTE FUNCTION shop.pass();
CREATE TRIGGER instead INSTEAD OF INSERT ON shop.items FOR EACH ROW EXECUTE FUNCTION shop.pass();
CREATE TRIGGER inherited AFTER UPDATE ON shop.event FOR EACH ROW EXECUTE FUNCTION shop.pass();
ALTER TABLE shop.event_old DISABLE TRIGGER inherited;
ALTER TABLE shop.article ENABLE ALWAYS TRIGGER changed, ENABLE REPLICA TRIGGER added;
COMMENT ON TRIGGER changed ON shop.article IS 'does nothing';
CREATE RULE noted AS ON DELETE TO shop.scratch WHERE old.n > 0 DO ALSO (INSERT INTO plain VALUES (old.n, 'gone'); DELETE FROM plain WHERE a = old.id);
ALTER TABLE shop.scratch DISABLE RULE noted;
COMMENT ON RULE noted ON shop.scratch IS 'keeps a note';
ALTER TABLE shop.article ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
CREATE POLICY own ON shop.article TO shop_reader, auditor USING (author::text = CURRENT_USER) WITH CHECK (words < 1000);
CREATE POLICY known ON shop.article AS RESTRICTIVE FOR DELETE USING (EXISTS (SELECT FROM plain WHERE b = kind));
COMMENT ON POLICY own ON shop.article IS 'only for the author';
CREATE FUNCTION shop.watch() RETURNS event_trigger LANGUAGE plpgsql AS 'BEGIN END';
CREATE EVENT TRIGGER watch ON ddl_command_end WHEN TAG IN ('REINDEX', 'DROP TABLE') EXECUTE FUNCTION shop.watch();
ALTER EVENT TRIGGER watch ENABLE REPLICA;
COMMENT ON EVENT TRIGGER watch IS 'does nothing';

-- Text search and replication.
CREATE TEXT SEARCH DICTIONARY shop.stems (TEMPLATE = snowball, LANGUAGE = german, STOPWORDS = german);
CREATE TEXT SEARCH CONFIGURATION shop.words (COPY = simple);
ALTER TEXT SEARCH CONFIGURATION shop.words ALTER MAPPING FOR word, hword WITH ext.unaccent, shop.stems;
COMMENT ON TEXT SEARCH CONFIGURATION shop.words IS 'without accents';
CREATE PUBLICATION everything FOR ALL TABLES WITH (publish = 'insert, truncate');
CREATE PUBLICATION some_rows FOR TABLE shop.product (id, sku) WHERE (id > 1), shop.event WITH (publish_via_partition_root);
CREATE PUBLICATION odd FOR TABLES IN SCHEMA "Odd Name";
COMMENT ON PUBLICATION odd IS 'a schema';
CREATE SUBSCRIPTION paused CONNECTION 'host=127.0.0.1 dbname=other' PUBLICATION everything, odd WITH (connect = false);
CREATE SUBSCRIPTION tuned CONNECTION 'host=127.0.0.1 dbname=other' PUBLICATION odd
  WITH (connect = false, slot_name = NONE, binary, streaming = off, disable_on_error, synchronous_commit = local);
COMMENT ON SUBSCRIPTION paused IS 'never started';

\connect german
CREATE TABLE word (w text UNIQUE);
INSERT INTO word VALUES ('Zebra'), ('Äpfel');
CREATE MATERIALIZED VIEW first_word AS SELECT min(w) FROM word;
\connect postgres
CREATE TABLE note (n int);
\connect template1
CREATE SCHEMA everywhere;
