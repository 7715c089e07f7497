-- Definitions in forms that are easily forgotten, and those that PostgreSQL refuses.
create table rd (a int primary key, b int, c int generated always as (a * 2) stored);
-- Functions that are not possible in expressions of the catalog.
create function rd_set(int) returns setof int language sql immutable as 'select 1';
-- @each e = avg(a) | row_number() over () | rd_set(a) | (select 1) | bad.a
create table re (a int, b int, check ({e} > 0));
create table re (a int, b int generated always as ({e}) stored);
create table re (a int, b int) partition by range (({e}));
create index on rd (({e}));
create table re (a int, b int default {e});
create table rp (a int, b int) partition by list (a);
-- @each e = avg(1) | row_number() over () | rd_set(1) | (select 1) | bad.a | a
create table rp1 partition of rp for values in ({e});
drop table rp;
create table re (a int) partition by range ((row(a)));
create table re (a int) partition by range (a, ('x'));
create table re (a int, b int generated always as (null) stored);
insert into re values (1) returning *;
drop table re;
create table re (a int, b int generated always as (a) stored generated always as (a) stored);
create index on rd (ctid);
create index on rd ((row(a, b)));
alter table rd drop xmin;
alter table rd alter xmin set default 1;
alter table if exists nosuch rename constraint x to y;
alter table if exists nosuch set schema nosuch;
-- Foreign keys.
create table rf (a int, b int, foreign key (tableoid) references rd);
create table rf (a int, b int, foreign key (a) references rd (ctid));
create table rf (a int, b int, foreign key (a) references rd on delete set null (b));
create table rf (a int, b int, foreign key (a) references rd on update set null (a));
create table rf (a int, b int generated always as (a) stored references rd on update cascade);
create table rf (a int, b int generated always as (a) stored references rd on delete set null);
create table rf (a int, b int default 3, constraint rf_a foreign key (a) references rd on delete set null (a, a));
insert into rd values (1), (2), (3);
insert into rf values (1), (2);
delete from rd where a = 1;
select * from rf order by 1;
alter table rf alter constraint rf_a no inherit;
alter table rf alter constraint rf_a not valid;
-- Logged and unlogged tables.
create unlogged table ru (a int primary key);
create table rl (a int references ru);
create unlogged table rl (a int references ru);
alter table rl set logged;
alter table rd set unlogged;
alter table ru set logged;
alter table rl set logged;
drop table rl, ru, rf;
-- Generated columns.
create function rd_tr() returns trigger language plpgsql as $$ begin return new; end $$;
create trigger t1 before update on rd for each row when (new.c > 0) execute function rd_tr();
create trigger t1 before update on rd for each row when (new.* is not null) execute function rd_tr();
create trigger t1 before update on rd for each row when (old.c > 0 and new.a > 0) execute function rd_tr();
create trigger t2 after update on rd for each row when (new.c > 0) execute function rd_tr();
copy rd to stdout;
copy rd (a, c) to stdout;
copy rd (c) from stdin;
-- VACUUM and ANALYZE.
-- @each o = parallel -1 | parallel | parallel 2000 | parallel 2 | parallel 2, full | full, process_toast false | nosuch | index_cleanup auto | truncate false | analyze
vacuum ({o}) rd;
vacuum rd (a);
vacuum analyze rd (a, b, a);
analyze rd (a, nosuch);
analyze (nosuch) rd;
analyze (freeze) rd;
analyze (skip_locked) rd (a);
-- Only one row of VALUES may call a function that returns a set.
insert into rd values (generate_series(10, 12), 5) returning *;
insert into rd values (generate_series(20, 22)), (30);
-- A table named excluded.
create table excluded (k int primary key, v text);
insert into excluded values (1, 'a');
insert into excluded values (1, 'b') on conflict (k) do update set v = excluded.v;
insert into excluded as x values (1, 'b') on conflict (k) do update set v = excluded.v returning *;
insert into excluded values (1, 'c') on conflict (k) do update set v = 'd' returning *;
drop table excluded;
-- Partitions.
create table rq (a int not null, b int check (b > 0), constraint pos check (a > 0)) partition by range (a);
create table rq1 partition of rq for values from (0) to (10) partition by range (a);
create table rq11 partition of rq1 for values from (0) to (5);
create table rq2 (a int, b int);
alter table rq attach partition rq2 for values in (1);
alter table rq attach partition rq2 for values from (10) to (20);
drop table rq2;
create table rq2 (a int not null, b int constraint rq_b_check check (b > 0), constraint pos check (a > 0));
alter table rq attach partition rq2 for values from (10) to (20);
select attname, attislocal, attinhcount from pg_attribute where attrelid = 'rq2'::regclass and attnum > 0 order by attnum;
select conname, conislocal, coninhcount from pg_constraint where conrelid = 'rq2'::regclass order by 1;
alter table only rq alter a drop not null;
alter table only rq drop constraint pos;
alter table only rq add primary key (a);
alter table rq2 alter a drop not null;
create unique index on only rq (a);
create unique index on only rq1 (a);
select indexrelid::regclass::text, indisvalid from pg_index where indrelid::regclass::text like 'rq%' order by 1;
insert into rq values (1, 1) on conflict (a) do nothing;
alter index rq_a_idx attach partition rq1_a_idx;
create unique index on rq2 (a);
alter index rq_a_idx attach partition rq2_a_idx;
select indexrelid::regclass::text, indisvalid from pg_index where indrelid::regclass::text like 'rq%' order by 1;
create unique index on rq11 (a);
alter index rq1_a_idx attach partition rq11_a_idx;
select indexrelid::regclass::text, indisvalid from pg_index where indrelid::regclass::text like 'rq%' order by 1;
insert into rq values (1, 1) on conflict (a) do nothing;
begin;
reindex table rq;
rollback;
begin;
reindex index rq_a_idx;
rollback;
reindex table concurrently pg_class;
drop table rq;
-- TRUNCATE ... CASCADE reaches partitions at all levels.
create table tc (a int primary key);
create table td (a int references tc) partition by range (a);
create table td1 partition of td for values from (0) to (10) partition by range (a);
create table td11 partition of td1 default;
insert into tc values (1);
insert into td values (1);
truncate tc cascade;
select count(*) from td;
drop table td, tc;
-- The defaults of the parent apply when a foreign key sets them in a partition.
create table dk (a int primary key);
create table dp (a int default 5 references dk on delete set default) partition by list (a);
create table dp1 partition of dp for values in (1);
create table dp5 (a int);
alter table dp attach partition dp5 for values in (5);
insert into dk values (1), (5);
insert into dp values (1);
delete from dk where a = 1;
select tableoid::regclass::text, a from dp;
drop table dp, dk;
-- Rows that move between partitions which foreign keys reference.
create table mp (a int primary key) partition by range (a);
create table mp1 partition of mp for values from (0) to (10) partition by range (a);
create table mp11 partition of mp1 for values from (0) to (5);
create table mp12 partition of mp1 for values from (5) to (10);
create table mp2 partition of mp for values from (10) to (20);
create table mk (a int references mp1 on update cascade on delete cascade);
insert into mp values (1);
insert into mk values (1);
update mp set a = 6;
update mp1 set a = 6;
select tableoid::regclass::text, a from mp;
select * from mk;
drop table mk;
create table mk (a int references mp12 on update cascade on delete cascade);
insert into mk values (6);
update mp set a = 2;
select * from mk;
drop table mk, mp;
-- The sequence of an identity column follows its type.
create table si (a smallint generated always as identity, b text);
alter table si alter a type int;
select seqtypid::regtype, seqmax from pg_sequence where seqrelid = 'si_a_seq'::regclass;
alter table si alter a type text;
alter table si alter a set increment 10;
insert into si (b) values ('x'), ('y') returning *;
alter table si alter a set increment 3;
insert into si (b) values ('x'), ('y') returning *;
drop table si;
-- Keys of hash partitions.
create table hp (a int, b text) partition by hash (a, b);
-- @each args = 0, 4, 0, null | 'rd'::regclass, 4, 0, null | 'hp'::regclass, 0, 0, null | 'hp'::regclass, 1, -1, null | 'hp'::regclass, 1, 1, null | 'hp'::regclass, null, 0, null | 'hp'::regclass, 4, 0, 1 | 'hp'::regclass, 4, 0, 1, 2 | 'hp'::regclass, 2, 0, 1, 'x'::text | 'hp'::regclass, 2, 1, 1, 'x'::text | 'hp'::regclass, 2, 0, null::int, null::text | 'hp'::regclass, 2, 0, variadic array[1, 2]
select satisfies_hash_partition({args});
drop table hp;
-- EXPLAIN of statements that fill a table.
explain (analyze, costs off, summary off, timing off) create table xa as select 1 as a;
select * from xa;
explain (costs off) create table xa as select 1 as a;
explain (costs off) create table if not exists xa as select 1 as a;
create materialized view xc as select 1 as a;
select * from xc;
explain refresh materialized view xc;
drop materialized view xc;
drop table xa;
-- The owner needs no privilege to fill a new table.
create role rd_owner;
create schema rds authorization rd_owner;
alter default privileges for role rd_owner revoke insert on tables from rd_owner;
set role rd_owner;
create table rds.a as select 1 as a;
select * into rds.b from rds.a;
create materialized view rds.c as select 1 as a;
insert into rds.a values (2);
select * from rds.b, rds.c;
reset role;
drop schema rds cascade;
alter default privileges for role rd_owner grant insert on tables to rd_owner;
drop owned by rd_owner;
drop role rd_owner;
drop table rd;
drop function rd_tr, rd_set;
-- Several names in IN are read as regclass.
create table n1 (a int);
create table n2 (a int);
select relname from pg_class where oid::regclass in ('n1', 'n2') order by 1;
select relname from pg_class where oid::regclass not in ('n1', 'n2') and relname like 'n_' order by 1;
create index n1_c on n1 (((a::text) collate "C"));
select pg_get_indexdef('n1_c'::regclass);
-- Tables that use each other's types are dropped together.
create table n3 (x int, y n1);
drop table n1, n3;
create table n1 (a int);
create table n3 (x int, y n1);
drop table n3, n1;
-- Views can be created before the materialized view has rows.
create materialized view n4 as select 1 as a with no data;
create view n5 as select * from n4;
create materialized view n6 as select * from n4 with no data;
create materialized view n7 as select * from n4;
select * from n5;
refresh materialized view n4;
refresh materialized view n6;
select * from n5, n6;
drop materialized view n4 cascade;
create unlogged table pg_temp.n8 (a int);
create table n9 (a int, b text, constraint c1 check (a > 0)) partition by range (a);
create table n91 partition of n9 (a not null, a default 1) for values from (0) to (10);
create table n91 partition of n9 (a default 1, constraint c1 check (a > 0), constraint c2 check (b > 'a')) for values from (0) to (10);
select conname, conislocal, coninhcount from pg_constraint where conrelid = 'n91'::regclass order by 1;
create table n92 (a int, check (a > 0) no inherit) partition by range (a);
drop table n9, n2;
-- LIKE copies indexes, statistics and comments.
create table la (a int primary key, b text, c int, constraint lc check (c > 0));
create index la_b on la (lower(b), c desc) where c > 1;
create unique index la_c on la (c) include (b);
create index la_h on la using hash (b);
create statistics la_s (ndistinct) on a, c from la;
comment on column la.b is 'column b';
comment on constraint lc on la is 'check';
comment on index la_b is 'index b';
comment on index la_pkey is 'key';
comment on statistics la_s is 'statistics';
create table lb (x int, like la including all);
create table ld (like la including indexes);
create table le (like la including comments);
create table lf (like la including statistics including constraints);
create table lg (like la including all excluding indexes excluding comments);
select tablename, indexdef from pg_indexes where tablename like 'l_' order by 1, indexname;
select stxrelid::regclass::text, stxname, stxkeys, stxkind, obj_description(oid, 'pg_statistic_ext') from pg_statistic_ext order by 1, 2;
select attrelid::regclass::text, attname, col_description(attrelid, attnum) from pg_attribute where attrelid::regclass::text like 'l_' and attname = 'b' order by 1;
select indexrelid::regclass::text, obj_description(indexrelid, 'pg_class') from pg_index where indrelid::regclass::text like 'l_' order by 1;
select conrelid::regclass::text, conname, obj_description(oid, 'pg_constraint') from pg_constraint where conrelid::regclass::text like 'l_' order by 1, 2;
insert into lb values (1, 1, 'X', 2);
select a from lb where lower(b) = 'x' and c > 1;
insert into lb values (1, 2, 'Y', 2);
create type lt as (a int, b text collate "C");
create table lh (like lt, c int);
select attname, atttypid::regtype, attcollation from pg_attribute where attrelid = 'lh'::regclass and attnum > 0 order by attnum;
drop table la, lb, ld, le, lf, lg, lh;
drop type lt;
-- SET CONSTRAINTS reaches the keys of partitions.
create table sc (i int unique deferrable) partition by range (i);
create table sc1 partition of sc for values from (0) to (10) partition by range (i);
create table sc11 partition of sc1 default;
insert into sc values (1);
begin;
set constraints sc_i_key deferred;
insert into sc values (1);
commit;
drop table sc;
-- Storage modes of inherited columns.
create table st1 (a text);
create table st2 (a text, b int);
alter table st2 alter a set storage external;
create table st3 () inherits (st1, st2);
create table st3 (like st2 including storage) inherits (st1);
create table st3 (a text) inherits (st2);
drop table st2 cascade;
drop table st1;
create view sv as select 1 as a into st4;
explain (costs off) select 1 as a into st4;
explain (analyze, costs off, timing off, summary off) select 1 as a into st4;
select * from st4;
drop table st4;
create table gu (a int, b int, c int generated always as (a + b) stored, d int generated always as (b) stored);
select table_name, column_name, dependent_column from information_schema.column_column_usage order by 2, 3;
drop table gu;
-- A foreign key cannot be dropped while changes of the referenced table are to be checked.
create table pk (a int primary key);
create table fk (a int constraint fk_a references pk initially deferred);
insert into pk values (1);
begin;
delete from pk;
alter table fk drop constraint fk_a;
rollback;
drop table fk, pk;
create table sy (a text, b text);
create index on sy ((ctid::text));
create index on sy (a) where ctid > '(1,0)';
alter table sy alter a set storage main;
create table sz (a text);
create table s2 (like sz including storage) inherits (sy);
drop table sy, sz;
-- The options of REINDEX take Boolean values.
create table ro (a int primary key);
reindex (verbose false) table ro;
reindex (verbose off, concurrently true) table ro;
reindex (verbose 0) index ro_pkey;
reindex (verbose maybe) table ro;
reindex (nonsense) table ro;
begin;
reindex (concurrently false) table ro;
reindex (concurrently false) table concurrently ro;
rollback;
begin;
reindex (concurrently 1) table ro;
rollback;
drop table ro;

-- A column takes a foreign key with it that references this same column.
create table own_key (id int primary key references own_key, a int unique references own_key (a), b int references own_key (a));
alter table own_key drop id;
alter table own_key drop a;
alter table own_key drop a cascade;
select count(*) from pg_constraint where conrelid = 'own_key'::regclass;

-- NOT NULL need not be validated for a replica identity.
create table unproven (id int unique);
alter table unproven add not null id not valid;
alter table unproven replica identity using index unproven_id_key;

-- A new type on either side gives a partition's copy of a foreign key the name of the parent's again.
create table retyped_keys (id int primary key);
create table retyped_refs (k int, a int constraint retyped_fk references retyped_keys) partition by list (k);
create table retyped_part partition of retyped_refs default;
alter table retyped_part rename constraint retyped_fk to own_name;
alter table retyped_keys alter id type bigint;
select conname from pg_constraint where conrelid = 'retyped_part'::regclass;
alter table retyped_part rename constraint retyped_fk to own_name;
alter table retyped_refs alter a type bigint;
select conname from pg_constraint where conrelid = 'retyped_part'::regclass;

-- A check that the same statement adds does not prevent SET EXPRESSION, and sees the new expression.
create table reexpressed (a int, v int generated always as (a * 100) virtual);
insert into reexpressed values (1);
alter table reexpressed add b int check (v > 50), alter v set expression as (a * 2);
alter table reexpressed add b int check (v < 50), alter v set expression as (a * 2);
select * from reexpressed;
insert into reexpressed values (30);
alter table reexpressed alter v set expression as (a * 3);
drop table reexpressed;
-- A cast that removes the modifier of a column is printed, and its result has no modifier.
create table modified (a numeric(8, 1) check (a::numeric > 0), b int, c numeric, s varchar(5) check (s::varchar <> ''), check (b + c > 0));
alter table modified alter b type numeric(8, 1);
create view unmodified as select a::numeric, a::numeric(8, 1) as same, c::numeric, s::varchar from modified;
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'modified'::regclass order by 1;
select pg_get_viewdef('unmodified'), pg_get_viewdef('unmodified', true);
insert into modified values (1.25, 1, 1, 'abc');
create table copied as select a::numeric, s::varchar, array[s]::varchar[] as l, (s collate "C")::varchar as o from modified where s::varchar = 'abc' group by a, s;
insert into copied values (1.25, 'more than five');
select * from copied order by a;
select attname, format_type(atttypid, atttypmod), attcollation from pg_attribute where attrelid = 'copied'::regclass and attnum > 0 order by attnum;
drop table modified, copied cascade;
-- A correlated aggregate over a system catalog, for enough outer rows to compute all groups at once.
create table counted (a int, b int);
select n from (select relname, (select count(*) from pg_attribute where attrelid = c.oid) from pg_class c offset 0) s (name, n) where name = 'counted';
drop table counted;
