create table plain (k int);

-- A repeated statement draws the same numbers.
select setseed(0.5);
insert into plain values (random(1, 1000)), (random(1, 1000));
table plain;

-- IMMEDIATE accepts a constraint that is not deferrable, and then leaves the others deferred.
create table modes (a int constraint fixed unique, b int constraint late unique deferrable initially deferred);
begin;
insert into modes values (1, 1), (2, 1);
set constraints fixed immediate;
set constraints fixed deferred;
rollback;

-- EXECUTE assigns its arguments.
create domain code as varchar(3);
prepare coded(code, int) as select $1, $2;
execute coded('abc', 1.5);
execute coded('abcdef', 1);
execute coded('abcdef'::text, 1);
execute coded('abc', true);
execute coded('abc', '1'::text);
prepare listed(int8[], bool) as select $1, $2;
execute listed(array[1, 2], 'yes');
execute listed(null, 1);

begin;
set transaction_isolation = 'SERIALIZABLE';
show transaction_isolation;
rollback;

-- The savepoint for the repetition of a statement is invisible.
begin isolation level read committed;
insert into plain values (0);
select pg_export_snapshot() is not null;
rollback;

-- DO can call itself.
set app.again = 'do ''begin execute current_setting(''''app.again''''); end''';
do $$begin execute current_setting('app.again'); exception when statement_too_complex then raise notice 'too deep'; end$$;

-- A literal that is assigned is never cut.
create table cut (a varchar(3), b code, c char(2)[], d bit(2));
insert into cut values ('a', 'b', '{c}', '01');
alter table cut alter a type varchar(2) using 'abcdef';
alter table cut alter b type code using 'abcdef';
alter table cut alter c type char(2)[] using '{abcdef}';
alter table cut alter d type bit(2) using '0101';
alter table cut add e varchar(3) default 'abcdef';
alter table cut add f code default 'abcdef';
alter table cut add g varchar(3) generated always as ('abcdef') stored;
table cut;
create table cut_log (a text, b text);
create rule logged as on insert to cut do instead insert into cut_log values (new.a, new.b);
insert into cut (a, b) values ('abcdef', 'b');
insert into cut (a, b) values ('a', 'abcdef');
insert into cut (a, b) values ('abcdef', 'b'), ('a', 'b');
insert into cut (a, b) values ('a', 'abcdef'), ('a', 'b');
insert into cut (a, b) select 'a', 'abcdef';
table cut_log;
create table cut_parts (a varchar(3)) partition by list (a);
create table cut_part partition of cut_parts for values in ('abcdef');
create table generated (a varchar(3) generated always as ('abc') stored, b code generated always as ('abc') stored, c numeric(3, 1) generated always as ('1.25') stored);
insert into generated default values returning *;
select pg_get_expr(adbin, adrelid) from pg_attrdef where adrelid = 'generated'::regclass order by adnum;

-- Equal aggregates with a volatile clause are separate.
select array_agg(g order by random()) = array_agg(g order by random()) from generate_series(1, 50) g;
select array_agg(g) filter (where random() < 0.5) = array_agg(g) filter (where random() < 0.5) from generate_series(1, 99) g;
select array_agg(g) over (order by random()) = array_agg(g) over (order by random()) from generate_series(1, 1) g;

-- A part of a column has no default.
create table parts (a int[], p plain);
insert into parts values ('{1}', '(1)');
update parts set a[1] = default;
update parts set p.k = default;
insert into parts (p.k) values (default);

-- A view with an aggregate or a set function is not updatable, whoever has defined the function.
create aggregate total(int) (sfunc = int4pl, stype = int);
create view totals as select total(k) from plain;
delete from totals;
create extension hstore;
create view pairs as select k, skeys('a=>1, b=>2') from plain;
delete from pairs;
select count(*) from plain;

-- EXECUTE converts the row of a child table.
create table heir (extra int) inherits (plain);
prepare of_plain(plain) as select $1;
execute of_plain(row(1, 2)::heir);

-- A literal for a domain needs no privilege on the schema of the base type.
create schema hidden;
create type hidden.level as enum ('low');
create domain level as hidden.level;
create role corner_owner;
grant create on schema public to corner_owner;
set role corner_owner;
create table levels (l level, i interval);
insert into levels values ('low');
alter table levels alter l type level using 'low', alter i type interval hour using '5';
table levels;
reset role;
