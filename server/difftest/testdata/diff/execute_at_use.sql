-- EXECUTE is needed to run a function. It is not needed to define or print an object that calls the function.
create role execute_at_use;
grant create on schema public to execute_at_use;
create extension fuzzystrmatch;
create function closed(int) returns int immutable language sql as 'select $1 + 1';
create function loud(int) returns int immutable language plpgsql as $$ begin raise notice 'called'; return $1; end $$;
create operator ### (rightarg = int, function = loud);
create aggregate total(int) (sfunc = int4pl, stype = int);
create domain checked as int check (loud(value) > 0);
revoke execute on function closed, loud, total, soundex from public;
set role execute_at_use;
create table t (a int);
insert into t values (1);

create view v as select a, loud(1), closed(a), ### a as op, soundex('a') from t with check option;
create view totals as select total(a) from t;
select * from v;
select * from totals;
select pg_get_viewdef('v'), pg_get_viewdef('totals'), pg_relation_is_updatable('v', false);
create view literal as select '1'::checked as c;
select * from literal;
create view literals as select '{1}'::checked[] as c;

create view limited as select a from t limit loud(1) offset loud(0);
select pg_get_viewdef('limited'), pg_relation_is_updatable('limited', false);
select * from limited;
create function first_row() returns int language sql as 'select a from t limit loud(1)';
select first_row();

create materialized view filled as select closed(a) from t;
create materialized view unfilled as select closed(a) from t with no data;
refresh materialized view unfilled;
create table copied as select loud(a) from t;
create table shape as select loud(a) from t with no data;

create function quoted() returns int language sql as 'select closed(1)';
create function standard() returns int return closed(1);
select quoted();
select standard();

create table ruled (a int);
create rule r as on insert to ruled where loud(new.a) > 0 do also insert into t values (loud(new.a));
insert into ruled values (1);

create table guarded (a int);
insert into guarded values (1);
create policy p on guarded using (loud(a) > 0);
alter table guarded enable row level security, force row level security;
select * from guarded;

create table watched (a int);
create function nothing() returns trigger language plpgsql as $$ begin return new; end $$;
create trigger w before insert on watched for each row when (loud(new.a) > 0) execute function nothing();
insert into watched values (1);

-- These statements run the function.
create index on t (closed(a));
create index concurrently on t (closed(a));
alter table t add check (closed(a) > 0);

reset role;
grant execute on function closed, total to execute_at_use;
set role execute_at_use;
select quoted(), standard(), * from totals;
reset role;
set client_min_messages = warning;
drop owned by execute_at_use cascade;
drop role execute_at_use;
