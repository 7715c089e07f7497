-- A schema change evaluates a function, which runs a statement once.
create function once(q text) returns int language plpgsql as $$begin if current_setting('app.ran', true) is distinct from q then perform set_config('app.ran', q, false); execute q; end if; return 1; end$$;
create table t (a int primary key, b int);
insert into t values (1, 1), (2, 2);
create table log (x int);

-- It may write other tables, even if the transaction has altered them.
begin;
alter table log add y int;
alter table t add c int default once('insert into log values (1)');
commit;
table log;

-- It must not change the table.
-- @differs the message does not name the table
alter table t add check (once('truncate t') = 1);
-- @differs the message does not name the table
alter table t add check (once('drop table t') = 1);
-- @differs the message does not name the table
alter table t add check (once('create unique index on t (b)') = 1);
-- @differs the message does not name the table
alter table t add check (once('alter table t enable row level security') = 1);
select a, b from t;

-- Both refuse these statements, but for different reasons.
-- @differs PostgreSQL checks the new row
alter table t add check (once('insert into t values (3, -3)') = 1 and b > 0);
create domain d as int;
create table holder (v d);
insert into holder values (1);
-- @differs PostgreSQL checks the new row
alter domain d add check (once('insert into holder values (-1)') = 1 and value > 0);
create function used() returns int language plpgsql as $$begin return 1; end$$;
-- @differs PostgreSQL has already recorded the dependency
alter table t add check (used() = once('drop function used'));
select count(*), used() from t, holder;
