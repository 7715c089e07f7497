-- COMMENT ON everything there is.
create table t (a int primary key, b text constraint full_b check (b <> ''));
create index by_b on t (b);
create view v as select a from t;
create materialized view m as select a from t;
create sequence q;
create type mood as enum ('x');
create domain dm as int constraint pos check (value > 0);
create function f(int) returns int language sql as 'select 1';
create procedure p() language sql as 'select 1';
create schema s;
-- @each obj = table t | column t.a | column v.a | column t.nosuch | constraint full_b on t | constraint nosuch on t | constraint pos on domain dm | index by_b | view v | materialized view m | sequence q | type mood | domain dm | function f(int) | function f | function f(text) | procedure p() | routine f | schema s | schema nosuch | table v | view t | table nosuch | role nosuch
comment on {obj} is 'about {obj}';
select c.objoid::regclass::text, c.objsubid, c.description from pg_description c where classoid = 'pg_class'::regclass and objoid >= 16384 order by 3;
select obj_description('mood'::regtype, 'pg_type'), obj_description('f(int)'::regprocedure, 'pg_proc'), obj_description('s'::regnamespace, 'pg_namespace'), col_description('t'::regclass, 1), col_description('t'::regclass, 2);
select 'array_in(cstring,oid,integer)'::regprocedure, 750::regprocedure, 750::regproc, oid from pg_type where typinput = 'array_in(cstring,oid,integer)'::regprocedure and typname = '_int4';
comment on table t is null;
comment on table t is '';
select obj_description('t'::regclass);
comment on column t.a is 'kept';
alter table t rename column a to aa;
select col_description('t'::regclass, 1);
drop table t cascade;
select count(*) from pg_description where objoid >= 16384 and classoid = 'pg_class'::regclass and description = 'kept';
-- The name of the catalog must match the object.
create table classed (a int primary key);
comment on table classed is 'a table';
comment on index classed_pkey is 'an index';
select c, obj_description('classed'::regclass, c), obj_description('classed_pkey'::regclass, c), shobj_description('classed'::regclass, c) from unnest('{pg_class,pg_proc,pg_database,nosuch}'::name[]) c;
select obj_description(1, 'pg_class'), obj_description(1, 'pg_database'), obj_description(11, 'pg_class'), obj_description(11, 'pg_namespace'), shobj_description(1, 'pg_database');
drop table classed;
