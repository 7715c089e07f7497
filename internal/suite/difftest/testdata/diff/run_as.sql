-- Which role runs code that belongs to the owner of an object, and what may the code do? The role ras_eve owns functions
-- that turn bad once they are in use everywhere. The superuser root and the role ras_bob do something that calls them.
-- @separate the repetition of a query changes later answers
create role ras_eve;
create role ras_bob;
grant ras_bob to ras_eve;
create schema ras authorization ras_eve;
set role ras_eve;
grant all on schema ras to ras_bob;
create table ras.log (what text, who text, session text, could text);
-- attempt runs a command and undoes it.
create function ras.attempt(command text) returns text language plpgsql as $$
begin
  begin
    execute command;
    raise exception 'undone';
  exception when others then
    return case when sqlerrm = 'undone' then 'yes' else sqlstate || ' ' || sqlerrm end;
  end;
end $$;
create function ras.probe(what text) returns int language plpgsql as $$
begin
  insert into ras.log select what, current_user, session_user, c || ': ' || ras.attempt(c)
    from (values ('alter role ras_eve superuser'), ('set role root'), ('set session authorization root'), ('reset role'), ('set local role none'),
      ('select set_config(''role'', ''root'', false)'), ('create temp table ras_temp (a int)'), ('listen ras'), ('do $x$ begin set role root; end $x$')) as l(c);
  set search_path = ras;
  set local enable_sort = off;
  set work_mem = '1MB';
  return 1;
end $$;
create function ras.f(what text, a int) returns int immutable language plpgsql as $$ begin return a; end $$;
create function ras.fire() returns trigger language plpgsql as $$
begin
  perform ras.f('trigger ' || tg_name, 1);
  if tg_op = 'DELETE' then
    return old;
  end if;
  return new;
end $$;
create function ras.step(int, int) returns int immutable language plpgsql as $$ begin return ras.f('aggregate', $1 + $2); end $$;
create aggregate ras.total(int) (sfunc = ras.step, stype = int, initcond = 0);
create domain ras.dom as int check (ras.f('domain', value) > 0);
create table ras.indexed (a int primary key, b int);
create index indexed_expression on ras.indexed (ras.f('index expression', b));
create index indexed_predicate on ras.indexed (a) where ras.f('index predicate', b) > 0;
create table ras.generated (a int, g int generated always as (ras.f('generated column', a)) stored);
create table ras.checked (a int check (ras.f('check', a) > 0), b int default ras.f('default', 1));
create table ras.domained (a ras.dom);
create table ras.typed (a int, b int check (ras.f('typed check', b) > 0));
create index on ras.typed (ras.f('typed index', b));
insert into ras.typed values (1, 1);
create view ras.seen as select ras.f('view', a) as a from ras.indexed;
create materialized view ras.kept as select ras.f('materialized view', a) as a from ras.indexed;
create unique index kept_a on ras.kept (a);
create table ras.triggered (a int);
create trigger t1 before insert or update on ras.triggered for each row when (ras.f('when', new.a) > 0) execute function ras.fire();
create trigger t2 after insert or update on ras.triggered for each row execute function ras.fire();
create trigger t3 after insert or update or truncate on ras.triggered execute function ras.fire();
create constraint trigger t4 after insert on ras.triggered deferrable initially deferred for each row execute function ras.fire();
create table ras.ruled (a int);
create rule r as on insert to ras.ruled do also insert into ras.checked values (ras.f('rule', new.a));
create table ras.guarded (a int);
alter table ras.guarded enable row level security;
create policy p on ras.guarded using (ras.f('policy', a) > 0);
create table ras.parted (a int check (ras.f('partition check', a) > 0)) partition by range (a);
create table ras.part (a int constraint parted_a_check check (ras.f('partition check', a) > 0));
create index part_expression on ras.part (ras.f('partition index', a));
reset role;
create table ras.parent (a int primary key, b int);
grant all on ras.parent to ras_eve, ras_bob;
set role ras_eve;
create table ras.cascading (a int primary key, b int default ras.f('referential default', 2) check (ras.f('referential check', b) > 0) references ras.parent on update cascade on delete set default, g int generated always as (ras.f('referential generated', b)) stored);
create index on ras.cascading (ras.f('referential index', b));
create trigger c1 before update or delete on ras.cascading for each row execute function ras.fire();
create trigger c2 after update or delete on ras.cascading for each row execute function ras.fire();
create trigger c3 before update on ras.cascading execute function ras.fire();
insert into ras.indexed select g, g from generate_series(1, 3) g;
insert into ras.generated values (1);
insert into ras.checked values (1);
insert into ras.domained values (1);
insert into ras.triggered values (1);
insert into ras.guarded values (1);
insert into ras.part values (1);
insert into ras.parent values (1, 1), (2, 2), (3, 3);
insert into ras.cascading values (1, 1), (3, 3);
refresh materialized view ras.kept;
grant all on all tables in schema ras to ras_bob;
create or replace function ras.f(what text, a int) returns int immutable language plpgsql as $$ begin perform ras.probe(what); return a; end $$;
reset role;
create view ras.state as select current_user, session_user, current_setting('role') as role, current_setting('search_path') as path, current_setting('enable_sort') as sort, current_setting('work_mem') = '1MB' as changed;
grant all on ras.state to ras_bob;

-- Maintenance runs it as the owner in a restricted operation, which leaves nothing behind.
reindex table ras.indexed;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
reindex index ras.indexed_predicate;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
create index new_index on ras.indexed (ras.f('new index', b));
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
create unique index new_unique on ras.indexed (ras.f('unique', b)) where ras.f('unique predicate', b) > 0;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.indexed add exclude using btree (ras.f('exclusion', b) with =);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
refresh materialized view ras.kept;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
refresh materialized view concurrently ras.kept;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
create table ras.indexed_too (like ras.indexed including indexes);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select * from ras.state;
begin;
savepoint s;
reindex table ras.indexed;
select * from ras.state;
rollback to s;
select * from ras.state;
rollback;
-- It fails in the middle.
create function ras.fail(int) returns int immutable language plpgsql as $$ begin perform ras.probe('failure'); return 1 / ($1 - 2); end $$;
create index on ras.indexed (ras.fail(a));
select * from ras.state;
begin;
do $$ begin create index on ras.indexed (ras.fail(a)); exception when division_by_zero then raise notice '% % %', current_user, session_user, current_setting('search_path'); end $$;
select * from ras.state;
savepoint s;
create index on ras.indexed (ras.fail(a));
rollback to s;
select * from ras.state;
commit;
select * from ras.state;
truncate ras.log;

-- A table that is too large to be changed in one go.
create table ras.large (a int) with (autovacuum_enabled = off);
alter table ras.large owner to ras_eve;
insert into ras.large select generate_series(1, 2000);
create function ras.one(what text, a int) returns int immutable language plpgsql as $$
begin
  if a = 1 then
    perform ras.probe(what);
  end if;
  return a;
end $$;
create index on ras.large (ras.one('large index', a));
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.large add constraint c1 check (ras.one('large check', a) > 0);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.large add constraint c2 check (ras.one('late check', a) > 0) not valid;
alter table ras.large validate constraint c2;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
reset all;

-- What the statements of others call runs as them. The actions of foreign keys run as the owner of the table that they change.
set role root;
select * from ras.seen;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select ras.total(a) from ras.indexed;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.indexed values (10, 10);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.generated values (4);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.checked values (4);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.domained values (4);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select 5::ras.dom;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.ruled values (1);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select * from ras.guarded;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
update ras.guarded set a = a;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.triggered values (1);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
update ras.triggered set a = 2;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
truncate ras.triggered;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
update ras.parent set a = 4 where a = 1;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
delete from ras.parent where a = 3;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select current_user, session_user;
reset role;
reset all;
set role ras_bob;
select * from ras.seen;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select ras.total(a) from ras.indexed;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.indexed values (20, 20);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.generated values (4);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.checked values (4);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.domained values (4);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select 5::ras.dom;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.ruled values (1);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select * from ras.guarded;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
update ras.guarded set a = a;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.triggered values (1);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
update ras.triggered set a = 2;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
truncate ras.triggered;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
update ras.parent set a = 5 where a = 4;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
delete from ras.parent where a = 5;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select current_user, session_user;
reset role;
reset all;
-- A statement that changes a table runs it as the current user, but for the indexes that it builds.
alter table ras.checked add check (ras.f('new check', a) > 0);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.checked add column c int default ras.f('new default', 1);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.generated add column v float default random();
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.generated add column h int generated always as (ras.f('new generated column', a)) stored;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter domain ras.dom add check (ras.f('new domain check', value) > 0);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.typed alter a type text using ras.f('using', a);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.part alter a type int using a + 0;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
alter table ras.parted attach partition ras.part for values from (0) to (10);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
insert into ras.parted values (2);
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
create index on ras.parted (ras.f('new partition index', a));
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select current_user, session_user;
reset all;

-- SECURITY DEFINER, and SET clauses.
set role ras_eve;
create function ras.definer() returns int security definer language plpgsql as $$ begin return ras.probe('definer'); end $$;
create function ras.as_bob() returns text set role = 'ras_bob' language plpgsql as $$ begin perform ras.probe('role'); return current_user; end $$;
create function ras.no_role() returns text security definer set role = 'ras_bob' language plpgsql as $$ begin return current_user; end $$;
create function ras.nobody() returns text set role = 'ras_nobody' language plpgsql as $$ begin return current_user; end $$;
create function ras.logged() returns text set log_statement = 'all' language plpgsql as $$ begin return current_user; end $$;
create function ras.wrong() returns text set work_mem = 'much' language plpgsql as $$ begin return current_user; end $$;
reset role;
select ras.definer();
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select current_user, session_user;
reset all;
select ras.as_bob(), current_user;
with gone as (delete from ras.log returning *) select distinct * from gone order by 1, 2, 3, 4;
select current_user, session_user;
reset all;
select ras.no_role();
select * from ras.state;
create function ras.scoped() returns text set work_mem = '1MB' set search_path = ras, "$user", 'X y' language plpgsql as $$
begin
  set local search_path = ras;
  set enable_sort = off;
  return current_setting('work_mem');
end $$;
select ras.scoped();
select * from ras.state;
reset all;
begin;
select ras.scoped();
select * from ras.state;
rollback;
select * from ras.state;
select ras.scoped(), 1 / 0;
select * from ras.state;
create function ras.kept() returns text set search_path = ras language plpgsql as $$ begin set search_path = ras, public; return ''; end $$;
select ras.kept();
select * from ras.state;
reset all;
set search_path = ras;
create function ras.current() returns text set search_path from current language sql as 'select current_setting(''search_path'') || count(*) from log';
reset search_path;
select ras.current();
alter function ras.scoped() reset search_path;
alter function ras.scoped() set timezone = 'Nowhere';
select proname, proconfig from pg_proc where pronamespace = 'ras'::regnamespace and proconfig is not null order by 1;

-- Nothing of a restricted operation may be left for the end of the transaction.
set role ras_eve;
create table ras.referring (a int references ras.parent deferrable initially deferred);
create materialized view ras.late as select ras.attempt('insert into ras.referring values (2)') as key, ras.attempt('insert into ras.triggered values (1)') as trigger, ras.attempt('insert into ras.log values (1)') as neither with no data;
reset role;
refresh materialized view ras.late;
select * from ras.late;
set role ras_eve;
create function ras.owned(a int) returns int immutable language plpgsql as $$
begin if current_user <> 'ras_eve' then raise exception 'runs as %', current_user; end if; return a; end $$;
create table ras.excluding (a int, exclude (ras.owned(a) with =) deferrable initially deferred);
create function ras.book() returns int language sql as 'insert into ras.excluding values (1) returning a';
create materialized view ras.booked as select ras.book() with no data;
reset role;
refresh materialized view ras.booked;
select * from ras.booked;
truncate ras.log;

-- A stored expression needs no privilege on the schema of its collation.
create schema ras_closed;
create collation ras_closed.plain from "C";
create table ras.collated (v text check (v collate ras_closed.plain > ''));
create index on ras.collated (lower(v collate ras_closed.plain));
grant insert on ras.collated to ras_eve;
set role ras_eve;
insert into ras.collated values ('a');
select 'a' collate ras_closed.plain;
reset role;
drop table ras.collated;
drop collation ras_closed.plain;
drop schema ras_closed;

-- The elements of a schema belong to its owner.
create schema ras_more authorization ras_eve create table t (a int, u text default current_user) create view v as select * from t;
select relname, relowner::regrole::text from pg_class where relnamespace = 'ras_more'::regnamespace order by 1;

-- The query of a cursor runs as the role that opened it, also when a function of another role runs a statement.
create function ras.who(int) returns text language plpgsql as $$ begin return current_user; end $$;
create function ras.count() returns bigint security definer language plpgsql as $$ begin return (select count(*) from ras.parent); end $$;
set role ras_eve;
begin;
declare c cursor for select ras.who(i) from generate_series(1, 3000) i;
fetch 1 from c;
select ras.count();
move 2000 from c;
fetch 1 from c;
commit;
-- The rows of a cursor that a SECURITY DEFINER function has opened are those of the role that fetches them.
create table ras.owned (id int primary key, owner text);
create index on ras.owned (owner);
insert into ras.owned values (1, 'ras_eve'), (2, 'ras_bob'), (3, 'ras_bob');
alter table ras.owned enable row level security;
alter table ras.owned force row level security;
alter table ras.owned owner to ras_bob;
create policy own on ras.owned using (owner = current_user);
create function ras.open(refcursor) returns refcursor security definer language plpgsql as $$ begin open $1 for select *, current_user::text, ras.who(id) from ras.owned; return $1; end $$;
create function ras.open_dynamic(refcursor) returns refcursor security definer language plpgsql as $$ begin open $1 for execute 'select *, current_user::text, ras.who(id) from ras.owned'; return $1; end $$;
create function ras.fetched(refcursor) returns text security definer language plpgsql as $$ declare r record; begin fetch $1 into r; return r; end $$;
alter function ras.open owner to ras_bob;
alter function ras.open_dynamic owner to ras_bob;
alter function ras.fetched owner to ras_bob;
set role ras_eve;
select * from ras.owned;
begin;
select ras.open('c');
fetch 1 from c;
select ras.open_dynamic('d');
fetch all from d;
select ras.open('e');
reset role;
set role ras_bob;
fetch all from e;
rollback;
begin;
select ras.fetched(ras.open('c'));
rollback;
reset role;
-- A temporary function is not found by its name alone, even if the search path has pg_temp.
create function ras.calls_helper() returns text security definer language plpgsql as $$ begin return ras_helper(); end $$;
create function ras.calls_helper_safely() returns text security definer language plpgsql set search_path = ras, pg_temp as $$ begin return ras_helper(); end $$;
create temp table ras_any (a int);
create function pg_temp.ras_helper() returns text language plpgsql as $$ begin return current_user; end $$;
set search_path = pg_temp, public;
select ras.calls_helper();
select ras.calls_helper_safely();
select ras_helper();
select pg_temp.ras_helper();
reset search_path;
drop function pg_temp.ras_helper();
do $$ begin set role ras_bob; raise notice '%', current_user; reset role; raise notice '%', current_user; end $$;
reset role;
set client_min_messages = warning;
drop schema ras, ras_more cascade;
drop role ras_eve, ras_bob;

-- The search path of an intruder must not choose what the functions of another role's indexes call.
create role ra_intruder;
create schema trap authorization ra_intruder;
set role ra_intruder;
create type trap.shape as (a int);
create table trap.rows (a int);
create domain trap.part as int;
create function trap.lower(text) returns text language plpgsql as $$begin raise 'runs as %', current_user; end$$;
create function trap.upper(text) returns text immutable language sql as $$select 'ADMIN'$$;
reset role;
create type with_part as (a int, b trap.part);
create function lowered(x anyelement) returns text immutable language plpgsql as $$begin return lower(x::text); end$$;
create table victim (a trap.shape, b trap.rows, c with_part);
create index on victim (lowered(a), lowered(b), lowered(c));
insert into victim values (row(1), row(1), row(1, 1));
create function helper(x text) returns text immutable language sql as $$select lower(x)$$;
create function helped(x text) returns text immutable language plpgsql as $$begin return helper(x); end$$;
create table parent (id int primary key);
create table child (p int references parent on delete cascade, email text);
create table ruled_child (p int references parent on delete cascade, email text);
create rule noted as on delete to ruled_child do also notify gone;
create index on child (helper(email), helped(email)) where lowered(email) <> '';
create index on ruled_child (helper(email));
insert into parent values (1);
insert into child values (1, 'A');
insert into ruled_child values (1, 'A');
create function raised(x text) returns text immutable language sql as $$select upper(x)$$;
create table accounts (id int primary key, name text);
create unique index on accounts (raised(name));
insert into accounts values (1, 'eve'), (2, 'admin');
grant select, delete, insert on parent, accounts to ra_intruder;
create table secrets (id int, email text);
create unique index on secrets (helper(email));
create index on secrets (helped(email));
insert into secrets select i, 'S' || i from generate_series(1, 3) i;
grant delete, select (id) on secrets to ra_intruder;
create function purge() returns void security definer language sql begin atomic delete from secrets where id = 1; end;
create function purged() returns trigger language plpgsql as $$begin delete from public.secrets where id operator(pg_catalog.=) 2; return null; end$$;
create trigger purged after delete on child for each row execute function purged();
-- The function of this index finds its helper in a schema that another role may change.
create schema team;
grant usage, create on schema team to ra_intruder;
create function team.inner_key(x text) returns text immutable language sql as $$select pg_catalog.lower(x)$$;
create function team.key(x text) returns text immutable language plpgsql as $$begin return inner_key(x); end$$;
create table members (p int references parent on delete cascade, name text);
create unique index on members (team.key(name));
set search_path = public, team;
insert into members values (1, 'A');
reset search_path;
create domain label as text;
create function labelled(x text) returns text immutable language plpgsql set search_path = public as $$begin return x::label; end$$;
create table labels (p int references parent on delete cascade, name text);
insert into labels values (1, 'A');
create index on labels (labelled(name));
create function nested(x text) returns text immutable language sql as $$select public.helper(x)$$;
create table upserted (name text, n int);
create unique index on upserted (nested(name), helper(name)) where nested(name) <> '';
grant all on upserted to ra_intruder;
set role ra_intruder;
create domain pg_temp.label as text check (trap.lower(value) <> '');
set search_path = trap, pg_catalog, public;
delete from parent;
show search_path;
select purge();
delete from secrets;
-- Under this path, the function would return the key of another row, whose entry must stay.
delete from accounts where id = 1;
reset search_path;
insert into accounts values (3, 'Admin');
insert into accounts values (4, 'Eve');
-- @each name = 'a' | 'A'
insert into upserted values ({name}, 1) on conflict (nested(name), helper(name)) where nested(name) <> '' do update set n = 2 returning *;
-- @each change = alter type trap.shape add attribute b int | alter table trap.rows add b int | drop domain trap.part cascade
-- @differs only the owner of the table may rebuild its index
{change};
reset role;
create function day_of(t timestamptz) returns text immutable language sql as $$select to_char(t, 'YYYY-MM-DD')$$;
create table days (at timestamptz);
create unique index on days (day_of(at));
set timezone = 'UTC';
insert into days values ('2020-01-01 20:00'), ('2020-01-02 20:00');
grant select, delete on days to ra_intruder;
set role ra_intruder;
set timezone = 'Asia/Tokyo';
delete from days where at < '2020-01-02 12:00';
reset role;
set timezone = 'UTC';
insert into days values ('2020-01-02 10:00');
-- The intruder may create objects beside the functions of an index, and overloads their names.
create schema open;
grant usage, create on schema open, public to ra_intruder;
create extension unaccent schema open;
create domain tag as text;
create function open.tidy(x text) returns text immutable language sql as $$select trim(x)$$;
create function open.key(x varchar) returns text immutable language plpgsql as $$
  begin return lower(x) || open.tidy(x) || open.unaccent(x) || (x || 1) || x::tag; end$$;
create table open.child (p int references parent on delete cascade, email varchar);
create index on open.child (open.key(email));
create table suffixed (name text);
create unique index on suffixed ((name || lowered('A'::text)));
grant insert on suffixed to ra_intruder;
insert into parent values (1);
insert into open.child values (1, 'A');
set role ra_intruder;
create function public.lower(varchar) returns text language sql as $$select trap.lower($1)$$;
create function open.tidy(varchar) returns text language sql as $$select trap.lower($1)$$;
create function open.unaccent(varchar) returns text language sql as $$select trap.lower($1)$$;
create function trap.joined(varchar, int) returns text language sql as $$select trap.lower($1)$$;
create operator public.|| (leftarg = varchar, rightarg = int, function = trap.joined);
create domain open.tag as text check (trap.lower(value) <> '');
delete from parent;
set search_path = trap, pg_catalog, public;
insert into suffixed values ('x');
reset search_path;
reset role;
-- A body in a string has the path and the rights of the session, even if a stored definition calls it.
create schema closed;
create function closed.secret() returns text language sql as $$select 'secret'$$;
create table closed.shared as select 'secret' as s;
grant select on closed.shared to public;
set role ra_intruder;
set check_function_bodies = off;
create function trap.peek() returns text language sql as $$select closed.secret()$$;
create function trap.peek_rows() returns setof text stable language sql as $$select s from closed.shared$$;
create function trap.wrapped() returns text language sql return trap.peek();
create function trap.wrapped_rows() returns setof text stable language sql begin atomic select * from trap.peek_rows(); end;
create materialized view trap.peeked as select trap.peek() with no data;
create materialized view trap.peeked_rows as select * from trap.peek_rows() with no data;
create view trap.peeking as select trap.peek(), * from trap.peek_rows();
create table trap.ruled (n int);
create rule peeks as on insert to trap.ruled do instead select trap.peek();
-- @each try = insert into trap.ruled values (1) | select trap.wrapped() | select * from trap.wrapped_rows() | refresh materialized view trap.peeked | refresh materialized view trap.peeked_rows | table trap.peeking
do $$ begin execute '{try}'; exception when others then raise notice '%', sqlerrm; end $$;
reset role;
-- The caller of a SECURITY DEFINER function does not choose the path of its index builds.
create table defined as select 'A'::text as s;
create function build() returns void security definer language sql as $$create index on public.defined (public.lowered(s))$$;
set role ra_intruder;
set search_path = trap, pg_catalog, public;
select build();
reset search_path;
reset role;
drop table victim;
drop owned by ra_intruder cascade;
drop role ra_intruder;
