-- What Spanlite has of PostgreSQL's SQL, and what it refuses. This file is the source of docs/compatibility.md and of the
-- view spanlite_features: after a change run make generate. Every statement is run by a test, in a schema with the
-- tables of the first section.
--
--     -- # group
--     -- ## feature            the statements below it succeed
--     -- ## feature: 0A000     the last statement below it is refused with the SQLSTATE
--     -- comment
--
-- All statements but those of the last group are valid in PostgreSQL 18, which another test asks.

-- # Tables of the examples
create table t (id int primary key, a int, b text, c numeric(8,2), d date, j jsonb, arr int[]);
create table u (id int primary key, t_id int references t, n int);
insert into t values (1, 1, 'x', 1.5, '2020-01-01', '{"k": [1, 2]}', '{1,2}'), (2, 2, 'y', 2.5, '2020-01-02', '{"k": null}', '{3}'), (3, 2, null, null, null, null, null);
insert into u values (1, 1, 10), (2, 1, 20), (3, 2, 30);

-- # Queries
-- ## SELECT DISTINCT ON
select distinct on (a) a, b from t order by a, b;
-- ## inner, outer, cross and natural joins, USING
select * from t join u on u.t_id = t.id left join u v using (n) cross join (values (1)) w (x) natural join (select 1 as x) y;
-- ## FULL JOIN
select t.id, u.id from t full join u on t.id = u.t_id;
-- ## LATERAL
select t.id, s.n from t, lateral (select max(n) as n from u where u.t_id = t.id) s;
-- ## VALUES anywhere
select * from (values (1, 'a'), (2, 'b')) v (x, y) union all (values (3, 'c') limit 1);
-- ## table functions, WITH ORDINALITY, ROWS FROM
select * from unnest(array['a', 'b']) with ordinality as x (v, n), rows from (generate_series(1, 2), unnest(array[3, 4])) y (i, k);
-- ## GROUPING SETS, ROLLUP, CUBE
select a, b, count(*), grouping(a, b) from t group by grouping sets (rollup (a, b), cube (b), ());
-- ## aggregates with FILTER, DISTINCT and ORDER BY
select count(*) filter (where a > 1), string_agg(distinct b, ',' order by b), array_agg(a order by id desc) from t;
-- ## ordered-set and hypothetical-set aggregates
select percentile_cont(0.5) within group (order by a), mode() within group (order by b), rank(2) within group (order by a) from t;
-- ## statistical aggregates
select stddev_samp(a), var_pop(a), corr(a, id), regr_slope(a, id), covar_pop(a, id) from t;
-- ## window functions with all frames
select sum(a) over w, rank() over (order by a), lag(b) over w, first_value(b) over (order by id range between 1 preceding and 1 following exclude current row),
  count(*) over (order by a groups between 1 preceding and current row exclude ties) from t window w as (order by id rows between 1 preceding and current row);
-- ## UNION, INTERSECT, EXCEPT, with ALL
(select a from t union select n from u) except all (select 1 intersect select 2) order by 1;
-- ## WITH and WITH RECURSIVE
with recursive r (n) as (select 1 union all select n + 1 from r where n < 5), m as materialized (select * from t) select * from r, m;
-- ## WITH that changes data
with gone as (delete from u where n = 30 returning *), came as (insert into u select id + 10, t_id, n from gone returning id) select * from gone, came;
-- ## WITH ... SEARCH and CYCLE
with recursive r (n) as (select 1 union all select n % 5 + 1 from r) search depth first by n set o cycle n set met using path select * from r order by o;
-- ## subqueries in any place: scalar, EXISTS, IN, ANY, ALL, ARRAY, rows
select (select max(n) from u where t_id = t.id), array(select n from u), (a, id) in (select n, id from u) from t where exists (select from u where t_id = t.id) and a >= all (select 1);
-- ## LIMIT, OFFSET, FETCH FIRST ... WITH TIES
select a from t order by a offset 1 rows fetch first 1 row with ties;
-- ## FOR UPDATE, NO KEY UPDATE, SHARE, KEY SHARE, with OF, NOWAIT and SKIP LOCKED
select * from t join u on t_id = t.id for update of t skip locked for key share of u nowait;
-- ## TABLESAMPLE
select * from t tablesample bernoulli (10) repeatable (1), u tablesample system (50);
-- ## COLLATE
select b collate "C" from t order by b collate "POSIX";
-- ## CREATE COLLATION
create collation c from "C";
-- ## collations of ICU
select b from t order by b collate "de-x-icu";
-- ## TABLE, SELECT without columns
table t;
select from t;
-- ## EXPLAIN with ANALYZE, VERBOSE, COSTS and all formats
explain (analyze, verbose, costs off, timing off, format json) select * from t;
-- ## cursors: DECLARE, FETCH, MOVE, CLOSE
begin;
declare c scroll cursor with hold for select * from t;
fetch 2 from c;
move backward 1 in c;
close c;
commit;
-- ## PREPARE and EXECUTE
prepare p (int) as select * from t where id = $1;
execute p (1);
deallocate p;

-- # Changing data
-- ## INSERT with DEFAULT, OVERRIDING and RETURNING
insert into t (id, a, b) values (4, default, 'z') returning id, b || '!' as shout;
-- ## INSERT ... ON CONFLICT DO NOTHING and DO UPDATE
insert into t (id, a) values (1, 5) on conflict (id) do update set a = excluded.a + t.a where t.a < 10 returning *;
insert into t (id) values (1) on conflict do nothing;
-- ## UPDATE ... FROM, assignment of several columns
update t set (a, b) = (select n, 'new' from u where u.id = t.id), c = default from u where u.t_id = t.id returning t.*, u.n;
-- ## assignment to elements of arrays and jsonb
update t set arr[2] = 5, j['k'] = '"v"' where id = 1;
-- ## DELETE ... USING
delete from u using t where t_id = t.id and t.a = 1 returning u.*;
-- ## MERGE
merge into t using u on t.id = u.id when matched then update set a = n when not matched then do nothing;
-- ## system columns: xmin, ctid, tableoid
update t set a = a where xmin = (select xmin from t limit 1) returning xmin, ctid, tableoid::regclass;
delete from u where ctid in (select ctid from u limit 1000);
-- ## TRUNCATE with CASCADE and RESTART IDENTITY
truncate t restart identity cascade;
-- ## WHERE CURRENT OF
begin;
declare c cursor for select * from t for update;
fetch c;
update t set a = 0 where current of c;

-- # Types
-- ## boolean, integers, floats, numeric
select true, 1::int2, 2::int4, 3::int8, 1.5::float4, 'nan'::float8, 1.10::numeric(5,1), 'infinity'::numeric;
-- ## text, varchar, char, name, "char"
select 'a'::text, 'abc'::varchar(2), 'a'::char(3), 'n'::name, 'c'::"char";
-- ## bytea, bit and bit varying
select '\x0102'::bytea, b'101'::bit(3), '1'::varbit;
-- ## large objects, with privileges
select lo_from_bytea(4711, 'abc');
select lo_get(4711, 1, 2);
grant select on large object 4711 to public;
select lo_unlink(4711);
-- ## date, time, timestamp, with and without time zone, interval
select date '2020-01-01', time '12:00', timetz '12:00+02', timestamp '2020-01-01 12:00', timestamptz '2020-01-01 12:00 Europe/Berlin', interval '1 year 2 days 03:04';
-- ## DateStyle, IntervalStyle, TimeZone, bytea_output, extra_float_digits
set datestyle = 'German, DMY';
set intervalstyle = 'iso_8601';
set timezone = 'America/New_York';
set bytea_output = 'escape';
set extra_float_digits = 0;
-- ## uuid
select gen_random_uuid() <> 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11'::uuid;
-- ## json and jsonb: operators, subscripts, functions
select j -> 'k' ->> 0, j #> '{k,0}', j @> '{}', j ? 'k', j['k'][0], jsonb_set(j, '{k,0}', '5'), jsonb_pretty(j) from t;
select * from jsonb_to_recordset('[{"x": 1, "y": "a"}]') as r (x int, y text), jsonb_each_text('{"a": 1}');
-- ## SQL/JSON path language
select jsonb_path_query(j, '$.k[*] ? (@ > 1)'), j @? '$.k' from t;
-- ## arrays of all types, slices, operators
select arr[1], arr[1:2], arr || 4, arr @> '{1}', array_position(arr, 2), array[array['a'], array['b']] from t;
-- ## enumerated types
create type mood as enum ('sad', 'ok', 'happy');
alter type mood add value 'great' after 'happy';
create table person (m mood default 'ok', ms mood[]);
insert into person values ('happy', '{sad,ok}');
select max(m), enum_range(null::mood) from person;
-- ## domains with checks
create domain positive as int not null default 1 check (value > 0);
create table d (p positive);
alter domain positive add constraint small check (value < 100);
-- ## the domains of information_schema
select 'a'::information_schema.sql_identifier, 1::information_schema.cardinal_number;
-- ## inet, cidr, macaddr
select '10.0.0.1/8'::inet, '10.0.0.0/8'::cidr >> '10.1.1.1'::inet, '08:00:2b:01:02:03'::macaddr;
-- ## row values and records
select row(1, 'a'), (t).b, t from t where row(a, id) < (2, 3);
-- ## object identifier types
select 't'::regclass, 'int4'::regtype, 'now'::regproc, 'public'::regnamespace;
-- ## composite types, rows of tables as values
create type pair as (x int, y text);
create table shape (name text, at pair, via pair[], was t);
insert into shape values ('a', (1, 'one'), array[(2, 'two')]::pair[], null);
insert into shape (at.x) values (5);
update shape set at.y = 'first' where (at).x = 1;
alter type pair add attribute z date;
select (at).*, (via[1]).x, shape from shape order by at;
-- ## range and multirange types, also user-defined
select int4range(1, 5) * '[3,9]', daterange('2020-01-01', null) @> date '2020-02-01', range_agg(r), '{[1,2),[5,6)}'::int4multirange - '[5,6)'::int4range::int4multirange from (values (int4range(1, 3)), ('[3,4]')) v (r);
create type speeds as range (subtype = float8);
create table booked (during tstzrange primary key, s speeds, m datemultirange[]);
insert into booked values ('[2020-01-01,2020-01-02)', speeds(1.5, 2), null);
-- ## money
select 12.34::money;
-- ## geometric types
select point '(1,2)' <-> point '(0,0)';
-- ## the type xml
select '<a>b</a>'::xml;
-- ## XML functions: 0A000
select xmlparse(content '<a/>');
-- ## full-text search: documents, queries, configurations
select to_tsvector('a fat cat') @@ to_tsquery('cat'), to_tsvector('greek', 'ανθρώπων');

-- # Functions and operators
-- ## strings: format, substring, position, trim, overlay, regexp_*, split_part, ...
select format('%I %L %s', 'a b', 'c''d', 1), substring('foobar' from 'o(.)b'), overlay('abc' placing 'x' from 2), trim(both 'x' from 'xax'), regexp_replace('abc', '(b)', '<\1>', 'g'), split_part('a,b', ',', 2);
-- ## LIKE, ILIKE, SIMILAR TO, POSIX regular expressions
select 'abc' like 'a%', 'ABC' ilike 'a_c', 'abc' similar to '(a|b)%', 'abc' ~* '^A.*c$';
-- ## to_char, to_date, to_timestamp, to_number
select to_char(1234.5, 'FM9,999.00'), to_char(now(), 'YYYY-MM-DD HH24:MI:SS TZ'), to_date('05 Dec 2000', 'DD Mon YYYY'), to_timestamp('2000', 'YYYY'), to_number('1,234', '9,999');
-- ## date and time: extract, date_trunc, date_bin, age, AT TIME ZONE, OVERLAPS
select extract(epoch from timestamptz '2020-01-01'), date_trunc('month', now()), date_bin('15 minutes', now(), '2020-01-01'), age(date '2020-01-01'), now() at time zone 'UTC', (date '2020-01-01', date '2020-02-01') overlaps (date '2020-01-15', interval '1 day');
-- ## mathematics
select round(1.55, 1), power(2, 0.5), sin(1), div(7, 2), gcd(12, 18), width_bucket(5, 0, 10, 5), random() < 1, factorial(5);
-- ## hashes and encodings
select md5('a'), sha256('a'), encode('\x01', 'base64'), decode('ff', 'hex');
-- ## encodings with several bytes for a character
select convert_to('日本', 'SJIS'), convert_from('\xb0a1', 'EUC_KR');
-- ## standard_conforming_strings = off
set standard_conforming_strings = off;
select 'a\tb';
reset standard_conforming_strings;
-- ## generate_series, pg_typeof, current_setting
select g, pg_typeof(g), current_setting('timezone') from generate_series(date '2020-01-01', '2020-01-03', '1 day') g;
-- ## input and output functions of types
select uuid_in(md5('a')::cstring), textin(int4out(1));
-- ## user-defined aggregates
create aggregate total (int) (sfunc = int4pl, stype = int, initcond = 0);
create function keep (anyelement, anyelement) returns anyelement language sql immutable strict as 'select $1';
create aggregate first (anyelement) (sfunc = keep, stype = anyelement);
select total(a) filter (where a > 0), first(b order by id desc), total(a) over (order by id) from t group by a, id;
-- ## user-defined aggregates with the functions of a built-in one
create aggregate middle (float8 order by anyelement) (sfunc = ordered_set_transition, stype = internal, finalfunc = percentile_disc_final, finalfunc_extra);
select middle(0.5) within group (order by a) from t;
-- ## other user-defined ordered-set aggregates: 0A000
create aggregate sorted_sum (order by int) (sfunc = int4pl, stype = int);
-- ## base types with the input and output functions of a built-in type
create type ticket;
create function ticket_in(cstring) returns ticket language internal immutable strict as 'int4in';
create function ticket_out(ticket) returns cstring language internal immutable strict as 'int4out';
create type ticket (input = ticket_in, output = ticket_out, like = int4);
select '1'::ticket;
-- ## user-defined operators and casts
create operator === (leftarg = int, rightarg = int, function = int4eq);
select id from t where a === 1;
create cast (text as int) with inout as implicit;
select abs(text '1');
-- ## user-defined operator classes in hash and range partition keys
create operator class int_ops for type int using hash as operator 1 =, function 2 hashint4extended(int, bigint);
create table spread (a int) partition by hash (a int_ops);
-- ## user-defined operator classes in indexes: 0A000
create operator class int_ops for type int using btree as operator 1 <, function 1 btint4cmp(int, int);
create index on t (a int_ops);

-- # Tables
-- ## identity columns
create table i (id bigint generated always as identity (start with 10 increment by 5) primary key, n int generated by default as identity);
insert into i default values returning *;
-- ## serial columns
create table s (id serial primary key, big bigserial);
-- ## generated columns
create table g (a int, twice int generated always as (a * 2) stored);
-- ## defaults, CHECK, UNIQUE, NULLS NOT DISTINCT
create table k (a int default 1 check (a > 0), b int unique nulls not distinct, constraint both_set check (a is not null or b is not null));
-- ## foreign keys with all actions
create table f (a int references t on delete cascade on update set null, b int default 1 references t on delete set default, c int references t on delete restrict, d int references t match full);
-- ## DEFERRABLE foreign keys and unique constraints, SET CONSTRAINTS
create table f (id int unique deferrable, t_id int references t deferrable initially deferred);
begin;
set constraints all deferred;
insert into f values (1, 99);
update f set t_id = 1;
commit;
-- ## DEFERRABLE primary keys
create table f (id int primary key deferrable initially deferred);
insert into f values (1), (2);
update f set id = 3 - id;
-- ## NOT VALID and VALIDATE CONSTRAINT
alter table t add constraint positive check (a > 0) not valid;
alter table t validate constraint positive;
-- ## NOT NULL as a constraint with a name, with NOT VALID and NO INHERIT
alter table t add constraint has_a not null a not valid;
alter table t alter constraint has_a no inherit;
alter table t drop constraint has_a;
create domain filled as int constraint has_value not null;
-- ## NOT ENFORCED for CHECK and foreign keys, ALTER CONSTRAINT
create table f (a int check (a > 0) not enforced, t_id int constraint known references t not enforced);
alter table f alter constraint known enforced;
-- ## NOT VALID foreign keys, identity columns and exclusion constraints of partitioned tables
create table pt (id int generated always as identity, t_id int, r int4range, exclude using gist (r with =)) partition by hash (r);
alter table pt add foreign key (t_id) references t not valid;
-- ## keys WITHOUT OVERLAPS, foreign keys with PERIOD
create extension btree_gist;
create table price (item int, during daterange, primary key (item, during without overlaps));
create table sale (item int, during daterange, foreign key (item, period during) references price);
-- ## STORAGE in the definition of a column, SET STORAGE DEFAULT
create table s (a text storage external);
alter table s alter a set storage default;
-- ## exclusion constraints, the extension btree_gist
create extension btree_gist;
create table x (room int, during int4range, exclude using gist (room with =, during with &&) where (room > 0));
insert into x values (1, '[1,5)'), (1, '[5,9)'), (2, '[1,9)');
insert into x values (1, '[4,6)') on conflict do nothing;
-- ## LIKE
create table l (like t including all, extra int);
-- ## CREATE TABLE AS, SELECT INTO
create table c as select * from t with no data;
select * into c2 from t;
-- ## CREATE TABLE AS EXECUTE
prepare p as select 1 as a;
create table c as execute p;
-- ## temporary tables with ON COMMIT
create temp table tmp (a int) on commit delete rows;
create temp table tmp2 on commit drop as select 1;
-- ## UNLOGGED, storage parameters
create unlogged table ul (a int) with (fillfactor = 70);
-- ## partitions by range, list and hash, of several levels, with a default one
create table pt (a int, b text, primary key (a, b)) partition by range (a);
create table pt1 partition of pt for values from (minvalue) to (10) partition by list (b);
create table pt1x partition of pt1 for values in ('x', 'y');
create table pt2 partition of pt default;
insert into pt values (1, 'x'), (20, 'z');
update pt set a = a + 10 returning tableoid::regclass, *;
create table ph (a int) partition by hash (a);
create table ph0 partition of ph for values with (modulus 1, remainder 0);
-- ## ATTACH and DETACH PARTITION
create table pt (a int, t_id int references t) partition by list (a);
create table pt1 (a int, t_id int);
alter table pt attach partition pt1 for values in (1, 2);
create index on pt (t_id);
alter table pt detach partition pt1;
-- ## CREATE TABLE OF a composite type
create type t_type as (x int, y text);
create table t_typed of t_type (x primary key);
-- ## INHERITS, ALTER TABLE with INHERIT and NO INHERIT
create table child (e int) inherits (t);
insert into child (id, e) values (100, 5);
update t set id = id + 1 where id = 100 returning tableoid::regclass, *;
alter table child no inherit t;
alter table child inherit t;
-- ## exclusion constraints of other operators
create table x (during int4range, exclude using gist (during with -|-));
-- ## ALTER TABLE: columns, types, defaults, constraints, in one statement
alter table t add column e int default 5, drop column d, alter column a type bigint using a * 2, alter id set default 7, alter c drop default, add unique (b);
-- ## RENAME, SET SCHEMA, OWNER
alter table t rename column b to bb;
alter table t rename to t2;
create schema other;
alter table t2 set schema other;
alter table other.t2 owner to current_user;
drop schema other cascade;
-- ## comments
comment on table t is 'a table';
comment on column t.a is 'a column';
select obj_description('t'::regclass), col_description('t'::regclass, 2);

-- # Other objects
-- ## indexes: UNIQUE, DESC, NULLS FIRST, INCLUDE, partial, on expressions
create unique index on t (a desc nulls first, lower(b)) include (c) where id > 0;
-- ## CREATE INDEX CONCURRENTLY
create index concurrently by_b on t (b);
drop index concurrently by_b;
-- ## GIN indexes on jsonb and arrays, hash and BRIN indexes
create index on t using gin (j);
create index on t using gin (j jsonb_path_ops) where id > 0;
create index on t using hash (b);
create index on t using brin (id) with (pages_per_range = 32);
select id from t where j @> '{"a": 1}';
-- ## GiST indexes of ranges
create table g (r int4range);
create index on g using gist (r);
-- ## SP-GiST indexes
create index on t using spgist (b);
-- ## REINDEX [CONCURRENTLY]
reindex table t;
reindex table concurrently t;
-- ## views
create view v (x) as select a from t where a > 0;
create or replace view v (x, y) as select a, b from t;
-- ## views WITH CHECK OPTION
create view v (x) as select a from t where a > 0 with check option;
-- ## INSERT, UPDATE and DELETE on simple views
create view v as select id, a from t where a > 0;
insert into v values (9, 9);
-- ## materialised views
create materialized view m as select count(*) from t;
refresh materialized view m;
-- ## sequences
create sequence q increment by 2 minvalue 1 maxvalue 100 start 5 cycle owned by t.a;
select nextval('q'), currval('q'), lastval(), setval('q', 7, false);
alter sequence q restart;
-- ## schemas, search_path
create schema app create table inside (a int);
set search_path = app, public;
drop schema app cascade;
-- ## SQL functions and procedures
create function twice(x int, times int default 2) returns int language sql immutable strict as 'select x * times';
create function all_of_t() returns setof t language sql begin atomic select * from t; end;
create procedure clear() language sql as 'delete from u';
select twice(times => 3, x => 2), (select count(*) from all_of_t());
call clear();
-- ## PL/pgSQL and DO
create function p(n int) returns setof int language plpgsql as 'begin for i in 1 .. n loop return next i; end loop; end';
select * from p(2);
do 'begin perform 1 / 0; exception when division_by_zero then null; end';
-- ## cursors in PL/pgSQL, also returned to the client
do 'declare c scroll cursor (n int) for select * from t where id > n; r record; begin open c(1); fetch
  last from c into r; update t set a = 0 where current of c; close c; for r in c(2) loop null; end loop; end';
create function opens(refcursor) returns refcursor language plpgsql as 'begin open $1 for select * from t; return $1; end';
begin;
select opens('mine');
fetch all from mine;
commit;
-- ## COMMIT and ROLLBACK in procedures and DO
create procedure batches() language plpgsql as 'begin for i in 1 .. 3 loop delete from u where id = i; commit; end loop; end';
call batches();
do 'begin delete from u; rollback; end';
-- ## triggers
create function touched() returns trigger language plpgsql as 'begin new.b := upper(new.b); return new; end';
create trigger tr before insert or update of b on t for each row when (new.b <> '') execute function touched();
drop trigger tr on t;
-- ## constraint triggers, deferrable
create function touched() returns trigger language plpgsql as 'begin return new; end';
create constraint trigger tr after update on t deferrable initially deferred for each row execute function touched();
set constraints tr immediate;
-- ## transition tables of triggers
create function counts() returns trigger language plpgsql as 'begin perform * from before join after using (id); return null; end';
create trigger tr after update on t referencing old table as before new table as after for each statement execute function counts();
update t set a = a + 1;
-- ## event triggers
create function note() returns event_trigger language plpgsql as 'begin raise notice ''%'', tg_tag; end';
create event trigger tr on ddl_command_start when tag in ('CREATE TABLE') execute function note();
create table n (a int);
drop event trigger tr;
-- ## event triggers: the dropped objects and the rewritten table
create function gone() returns event_trigger language plpgsql as 'begin perform * from pg_event_trigger_dropped_objects(); end';
create event trigger tr on sql_drop execute function gone();
create table n (a int);
drop table n;
drop event trigger tr;
-- ## triggers INSTEAD OF changes of views, triggers on TRUNCATE
create function nothing() returns trigger language plpgsql as 'begin return null; end';
create view w as select a, count(*) from t group by a;
create trigger tr instead of insert or update or delete on w for each row execute function nothing();
create trigger tr before truncate on u execute function nothing();
delete from w;
-- ## rules
create rule r as on delete to t do instead nothing;
create rule s as on update to t where new.a <> old.a do also (insert into u values (new.id + 100, new.id, old.a); delete from u where n < 0);
update t set a = a + 1;
delete from t;
-- ## session_replication_role, ENABLE ALWAYS and ENABLE REPLICA TRIGGER
create function nothing() returns trigger language plpgsql as 'begin return null; end';
create trigger tr after update on t for each row execute function nothing();
alter table t enable always trigger tr;
set session_replication_role = replica;
insert into u values (100, 12345, 1);
reset session_replication_role;
-- ## rules ON SELECT
create view fresh as select 0 as id;
create or replace rule "_RETURN" as on select to fresh do instead select 1 as id;
-- ## row-level security
alter table t enable row level security;
create policy p on t for update to current_user using (a > 0) with check (a > 1);
drop policy p on t;
alter table t disable row level security;
-- ## extensions citext, fuzzystrmatch, pg_trgm, pgcrypto, unaccent, uuid-ossp and pg_stat_statements
create extension citext;
create table people (mail citext unique);
insert into people values ('Ann@x'), ('ANN@X') on conflict do nothing;
select * from people where mail = 'ann@x';
drop extension citext cascade;
create extension pg_trgm;
alter extension pg_trgm update;
create extension if not exists pgcrypto with schema public;
select similarity('word', 'words'), 'word' % 'ward', crypt('secret', gen_salt('bf', 4)) is not null;
create index on t using gin (b gin_trgm_ops);
drop extension pg_trgm cascade;
create extension unaccent;
create extension fuzzystrmatch;
select levenshtein(unaccent('é'), 'e');
drop extension unaccent, fuzzystrmatch;
-- ## extensions intarray and ltree
create extension intarray;
create extension ltree;
create table node(path ltree, tags int[]);
create index on node using gist (path, tags);
select subpath(path, 1), tags | 1 from node where path <@ 'a.b' and tags @@ '1 & !2';
drop table node;
drop extension intarray, ltree;
-- ## extensions hstore and tablefunc
create extension hstore;
create table things (facts hstore);
create index on things using gin (facts);
update things set facts['colour'] = 'red' where facts ? 'size';
drop extension hstore cascade;
create extension tablefunc;
select * from crosstab('select 1, 2, 3') as t(name int, first int);
drop extension tablefunc;
-- ## extensions cube and earthdistance
create extension earthdistance cascade;
select '(1,1)'::cube <@ '(0,0),(2,2)', round(earth_distance(ll_to_earth(0, 0), ll_to_earth(0, 1)));
drop extension cube cascade;
-- ## extensions amcheck, bloom and tsm_system_rows
create extension amcheck;
create extension bloom;
create extension tsm_system_rows;
create index on t using bloom (a);
select bt_index_check('t_pkey') from t tablesample system_rows (1);
drop extension amcheck, bloom, tsm_system_rows cascade;
-- ## available extensions, also those in SQL and PL/pgSQL
select name from pg_available_extensions() union select name from pg_available_extension_versions;
-- ## extensions in C: 0A000
create extension seg;
-- ## extended statistics
create statistics st (ndistinct, dependencies) on a, b from t;
-- ## extended statistics of expressions, without effect on plans
create statistics st on (a + 1), b from t;
-- ## DROP with RESTRICT and CASCADE
create view v as select * from t;
drop table t cascade;

-- # Transactions
-- ## isolation levels, READ ONLY, DEFERRABLE
begin isolation level serializable read only deferrable;
select * from t;
commit and chain;
rollback;
-- ## savepoints
begin;
savepoint a;
delete from u;
rollback to a;
release a;
commit;
-- ## DDL in transactions
begin;
create table in_txn (a int);
alter table t add column later int;
insert into in_txn values (1);
rollback;
-- ## LOCK TABLE in all modes
begin;
lock table t in share row exclusive mode nowait;
commit;
-- ## advisory locks
select pg_try_advisory_lock(1), pg_advisory_unlock(1);
-- ## LISTEN and NOTIFY
listen channel;
notify channel, 'payload';
unlisten *;

-- # Sessions and administration
-- ## SET, SET LOCAL, RESET, SHOW, pg_settings
begin;
set local work_mem = '8MB';
commit;
reset work_mem;
show all;
select name, setting from pg_settings where name = 'work_mem';
-- ## hints for the planner and for memory, plan_cache_mode
set random_page_cost = 1.1;
set max_parallel_workers_per_gather = 4;
set plan_cache_mode = force_custom_plan;
reset all;
-- ## settings that would change an answer, the log or durability in a way that Spanlite does not support: 0A000
set transform_null_equals = on;
-- ## roles, memberships, GRANT and REVOKE, also of columns
create role features_role login;
grant select (a), update on t to features_role with grant option;
revoke all on t from features_role;
drop role features_role;
-- ## default privileges
alter default privileges grant select on tables to public;
alter default privileges revoke select on tables from public;
-- ## COPY from and to the client
copy (select * from t) to stdout with (format csv, header);
-- ## COPY with files of the server: 0A000
copy t to '/tmp/t';
-- ## ANALYZE and VACUUM
analyze t;
vacuum t;
-- ## subscriptions
create subscription sub connection '' publication p with (connect = false, slot_name = none);
drop subscription sub;
-- ## CLUSTER, which only marks an index for dumps
cluster t using t_pkey;
-- ## publications and REPLICA IDENTITY
alter table t replica identity full;
create publication pub for table t;
-- ## logical replication slots
select pg_create_logical_replication_slot('feature', 'pgoutput', true);
select pg_drop_replication_slot('feature');

-- # New in PostgreSQL 16 to 18
-- ## subqueries in FROM without an alias
select * from (select a from t), (values (1));
-- ## RETURNING old and new, also with other names
update t set a = a + 1 returning old.a, new.a;
insert into t (id) values (1) on conflict (id) do update set a = 0 returning with (old as o, new as n) o.*, n.*;
-- ## xmin of the old row in ON CONFLICT DO UPDATE: 0A000
insert into t (id) values (1) on conflict (id) do update set a = 0 returning old.xmin;
-- ## MERGE with RETURNING and merge_action(), also in WITH and COPY
with m as (merge into t using u on t.id = u.id when matched then update set a = n returning merge_action(), t.*) select * from m;
copy (merge into t using u on t.id = u.id when matched then update set a = n returning t.id) to stdout;
-- ## MERGE with WHEN NOT MATCHED BY SOURCE and BY TARGET
merge into u using t on t.id = u.id + 1 when not matched by source then delete when not matched by target then do nothing;
-- ## MERGE into views
create view small as select id, a from t where a < 10 with check option;
merge into small using u on small.id = u.id when matched then update set a = 1;
-- ## COPY with DEFAULT, ON_ERROR, REJECT_LIMIT, LOG_VERBOSITY, FORCE_NULL * and FORCE_NOT_NULL *
-- The other options need data from the client.
copy t to stdout (log_verbosity verbose);
-- ## virtual generated columns
create table computed (a int, twice int generated always as (a * 2), half int generated always as (a / 2) virtual not null);
-- ## ALTER COLUMN ... SET EXPRESSION
create table changed (a int, twice int generated always as (a * 2) stored);
alter table changed alter twice set expression as (a + a);
-- ## COPY of a materialized view
create materialized view m as select * from t;
copy m to stdout;
-- ## ADMIN, INHERIT and SET options of memberships, GRANTED BY, createrole_self_grant
create role features_group;
create role features_member;
grant features_group to features_member with admin option, inherit true, set false;
revoke inherit option for features_group from features_member cascade;
set createrole_self_grant = 'set, inherit';
drop role features_group, features_member;
-- ## the privilege MAINTAIN, the role pg_maintain, pg_get_acl
grant maintain on t to pg_monitor;
select has_table_privilege('pg_maintain', 't', 'maintain'), pg_get_acl('pg_class'::regclass, 't'::regclass, 0);
-- ## privileges on parameters
grant set, alter system on parameter session_replication_role to pg_monitor;
revoke all on parameter session_replication_role from pg_monitor;
select has_parameter_privilege('work_mem', 'set');
-- ## default privileges on large objects, has_largeobject_privilege
alter default privileges grant select on large objects to public;
select has_largeobject_privilege(lo_create(0), 'select');
-- ## integers in other bases, underscores in numbers
select 0x1F, 0o17, 0b101, 1_000, '0xFF'::int, '1_000.5'::numeric;
-- ## pg_input_is_valid, pg_input_error_info
select pg_input_is_valid('x', 'int'), (pg_input_error_info('abc', 'varchar(2)')).message;
-- ## infinite intervals
select interval 'infinity', now() - timestamptz '-infinity';
-- ## uuidv4, uuidv7, uuid_extract_timestamp, uuid_extract_version
select uuid_extract_version(uuidv4()), uuid_extract_timestamp(uuidv7());
-- ## any_value; min and max of bytea and records
select any_value(b), min(b::bytea), max(row(a, b)) from t;
-- ## array_sort, array_reverse, array_shuffle, array_sample
select array_sort(arr), array_reverse(arr), array_shuffle(arr), array_sample(arr, 1) from t;
-- ## random in a range, random_normal, erf, erfc, gamma, lgamma
select random(1, 6), random_normal(), erf(1), erfc(1), gamma(5), lgamma(5);
-- ## AT LOCAL; date_add, date_subtract and generate_series with a time zone
select now() at local, date_add(now(), '1 day', 'UTC'), date_subtract(now(), '1 day'), generate_series(now(), now(), '1 day', 'UTC');
-- ## weeks of an interval, TZ and OF in to_timestamp, RN in to_number
select extract(week from interval '15 days'), to_timestamp('2020 EST', 'YYYY TZ'), to_number('XIV', 'RN');
-- ## to_bin, to_oct, crc32, crc32c, reverse of bytea, casts between integers and bytea
select to_bin(5), to_oct(8), crc32('a'), crc32c('a'), reverse(1::bytea)::int;
-- ## casefold, unicode_assigned, unicode_version
select casefold('A'), unicode_assigned('a'), unicode_version();
-- ## SYSTEM_USER, pg_basetype, to_regtypemod
select system_user, pg_basetype('int'), to_regtypemod('varchar(3)');
-- ## IS JSON, JSON_OBJECT, JSON_ARRAY, JSON(), JSON_SCALAR, JSON_SERIALIZE
select b is json object with unique keys, json_object('a': a absent on null), json_array(select 1), json('1'), json_scalar(d), json_serialize('[]' returning bytea) from t;
-- ## JSON_OBJECTAGG, JSON_ARRAYAGG, strict and unique JSON aggregates
select json_objectagg(id: b with unique keys), json_arrayagg(a order by id returning jsonb), json_agg_strict(a), jsonb_object_agg_unique_strict(id, a) from t;
-- ## JSON_EXISTS, JSON_VALUE, JSON_QUERY
select json_exists(j, '$.k ? (@ > $x)' passing a as x), json_value(j, '$.k[0]' returning int default 0 on empty), json_query(j, '$.k[*]' with wrapper) from t;
-- ## JSON_TABLE with NESTED
select x.* from t, json_table(j, '$' columns (n for ordinality, nested '$.k[*]' columns (v int path '$'))) x;
-- ## conversion methods and non-decimal numbers in JSON paths
select jsonb_path_query('"12"', '$.integer() + 0x1_0'), jsonb_path_query('"2024-01-02"', '$.date().string()');
-- ## strip_in_arrays, casts of the jsonb null, jsonb_populate_record_valid
select jsonb_strip_nulls('[null]', true), 'null'::jsonb::int, jsonb_populate_record_valid(null::t, '{}');

-- ## the builtin provider of collations, `pg_c_utf8`, `pg_unicode_fast` and `unicode`
create collation by_code (provider = builtin, locale = 'C.UTF-8');
select 'a' < 'B' collate unicode, upper('ß' collate pg_unicode_fast);
-- ## ALTER OPERATOR with COMMUTATOR, NEGATOR, HASHES and MERGES
create operator === (leftarg = int, rightarg = int, function = int4eq);
alter operator === (int, int) set (commutator = ===, hashes);
-- ## event triggers for REINDEX, and the setting `event_triggers`
select set_config('event_triggers', 'on', true);
-- ## ANALYZE ONLY, and the options PROCESS_MAIN, SKIP_DATABASE_STATS and BUFFER_USAGE_LIMIT
analyze (buffer_usage_limit '1MB') only t;
-- ## EXPLAIN with GENERIC_PLAN
explain (generic_plan) select * from t where id = $1;
-- ## EXPLAIN with MEMORY or SERIALIZE: 0A000
explain (memory) select 1;
-- ## event triggers on login: 0A000
create function on_login() returns event_trigger language plpgsql as 'begin end';
create event trigger on_login on login execute function on_login();
-- ## LIKE and searches for substrings with a nondeterministic collation
create collation loose (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
select 'a' like 'A' collate loose, strpos('ab' collate loose, 'B');
-- ## CREATE STATISTICS without a name
create table unnamed_statistics (a int, b int);
create statistics on a, b from unnamed_statistics;
-- ## GET DIAGNOSTICS with PG_ROUTINE_OID
do $$ declare o oid; begin get diagnostics o = pg_routine_oid; end $$;
-- ## arrays of %TYPE and %ROWTYPE, and `=>` for the arguments of cursors
do $$ declare a t.a%type[]; r t%rowtype[]; c cursor (n int) for select n; begin open c(n => 1); end $$;
-- ## named arguments of the functions for regular expressions
select regexp_like(string => 'a', pattern => 'a');
-- ## SET STATISTICS DEFAULT, SET STORAGE DEFAULT, STORAGE in CREATE TABLE
create table stored (a text storage external);
alter table stored alter a set storage default, alter a set statistics default;
-- ## SET ACCESS METHOD DEFAULT
alter table t set access method default;
-- ## identity columns, exclusion constraints and NOT VALID foreign keys of partitioned tables; DROP CONSTRAINT with ONLY
create table parted (a int generated always as identity constraint positive check (a > 0), exclude (a with =)) partition by list (a);
alter table parted add foreign key (a) references t not valid;
alter table only parted drop constraint positive;
-- ## NOT NULL as a constraint of a domain
create domain required int;
alter domain required add constraint present not null;
-- ## `transaction_timeout`
select set_config('transaction_timeout', '1h', true);
-- ## `pg_stat_io`, `pg_stat_checkpointer`, and the new columns of `pg_stat_all_tables` and `pg_prepared_statements`
select from pg_stat_io, pg_stat_checkpointer, (select last_seq_scan from pg_stat_all_tables) a, (select result_types from pg_prepared_statements) p;
-- ## `scram_iterations`: 0A000
set scram_iterations = 10000;
-- ## `log_lock_failures`: 0A000
set log_lock_failures = on;
-- ## the import of statistics: 0A000
select pg_clear_relation_stats(current_schema, 't');
-- ## collations with ICU rules: 0A000
create collation ruled (provider = icu, locale = '', rules = '&a < g');
-- ## Estonian in full-text search: 42704
select to_tsvector('estonian', 'majad');
-- ## pg_column_toast_chunk_id: 0A000
select pg_column_toast_chunk_id(b) from t;
-- ## pg_get_loaded_modules: 0A000
select pg_get_loaded_modules();
-- ## CLUSTER with options and without a table, VACUUM (ONLY_DATABASE_STATS)
cluster (verbose false);
vacuum (only_database_stats);
-- ## USING heap for partitioned tables
create table with_method (a int) partition by list (a) using heap;
-- ## a new label of an enum in the transaction that creates the type
begin;
create type young as enum ('a');
alter type young add value 'b';
select 'b'::young;
-- ## `+infinity` as a date or timestamp; date_trunc with a time zone in indexes
select '+infinity'::date, '+infinity'::timestamp;
create table truncated (at timestamptz);
create index on truncated (date_trunc('day', at, 'UTC'));
-- ## makeaclitem with several privileges, icu_unicode_version
select makeaclitem(0, 10, 'select, update', false), icu_unicode_version();
-- ## %TYPE of an attribute of a composite type
create type located as (x int);
do $$ declare v located.x%type; begin end $$;
-- ## xmltext, XMLSERIALIZE with INDENT: 0A000
select xmltext('a');
-- ## daitch_mokotoff of fuzzystrmatch: 42883
begin;
create extension if not exists fuzzystrmatch;
select daitch_mokotoff('a');
-- ## subscriptions with `origin = none`, `run_as_owner`, `failover` or `password_required = false`: 0A000
begin;
create subscription no_origin connection 'dbname=x' publication p with (connect = false, origin = none);
-- ## pg_split_walfile_name, pg_available_wal_summaries, pg_log_standby_snapshot, pg_sync_replication_slots: 0A000
select pg_split_walfile_name('000000010000000000000001');
-- ## pg_stat_get_backend_subxact, pg_stat_reset_shared, pg_stat_reset_slru: 0A000
select pg_stat_get_backend_subxact(1);
-- ## publish_generated_columns
create publication with_generated with (publish_generated_columns = stored);

-- # Beyond PostgreSQL
-- ## queries of the past
select * from t as of system time '-1us';
-- ## writes of rows from the past
create table earlier as select * from t as of system time '-1us';
-- ## UNDROP TABLE
drop table u;
undrop table u;
-- ## UNDROP DATABASE
create database dropped;
drop database dropped;
undrop database dropped;
drop database dropped;
-- ## reads from the nearest replica
alter table t set (max_staleness = '5s');
set spanlite.max_staleness = '5s';
-- ## what the cluster does: nodes, ranges, jobs, conflicts
select count(*) from spanlite_nodes, spanlite_ranges;
select * from spanlite_jobs, spanlite_conflicts;
-- ## backups, schedules and continuous archiving
select name, restorable_to from spanlite_backup_schedules;
drop schedule if exists nightly;
-- ## change feeds to folders, S3 and webhooks
create changefeed for table t into 'https://localhost:1/hook' with initial_scan = no, resolved = '10s';
-- ## placement policies
alter table t set (lease_preferences = '');
select table_name, conforms from spanlite_placement;
-- ## extension vector: the types, functions and indexes of pgvector
create extension vector;
select id from t order by array[id, a]::vector <-> '[1,2]' limit 1;
create table items (embedding vector(2));
create index on items using hnsw (embedding vector_l2_ops);
drop extension vector cascade;
-- ## this table
select feature_name, sub_feature_name from spanlite_features where is_supported = 'NO';
