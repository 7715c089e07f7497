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

-- @permanent the change of a temporary table may have chosen names in the same schema
alter table t add check (once('create temp table scratch as select 1') = 1);
-- @permanent the previous statement has failed
table scratch;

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

-- The children of a table get their new columns after their parent.
create table whole (a int, b int) partition by list (a);
create table part partition of whole for values in (1);
insert into whole values (1, 1), (1, 2);
create function reads() returns text language plpgsql as $$begin return (select max(b::text) from whole); end$$;
alter table whole add check (reads() is not null);
begin;
-- @differs PostgreSQL reads the old columns
alter table whole add c text default reads();
rollback;

-- A trigger for table_rewrite runs in the middle of the change.
create function drops() returns event_trigger language plpgsql as $$begin drop function used; end$$;
create event trigger rewrites on table_rewrite execute function drops();
-- @differs PostgreSQL has already recorded the dependency
alter table t add e int default used();
drop event trigger rewrites;

-- A failed call during planning leaves no row.
create table orphans (a int references t);
create function adds_orphan() returns int language plpgsql as $$begin if not exists (select from orphans) then insert into orphans values (70); end if; return 1; end$$;
create function constant() returns int immutable language plpgsql as $$begin return adds_orphan(); end$$;
do $$begin perform constant(); end$$;
create table copied as select constant();
table orphans;
create domain adding as int check (adds_orphan() = 1);
create table added (k int primary key, v adding);
begin;
select from t;
insert into added values (1, '1');
commit;
table orphans;

-- A new temporary table must not use an object that the running change alters.
create type pair as (a int);
create table pairs of pair;
insert into pairs values (1);
create domain copying as int default once('create temp table more_pairs of pair');
begin;
-- @differs PostgreSQL adds the attribute to the new table too
alter type pair add attribute b copying cascade;
rollback;
create table narrowed (a int, b int);
insert into narrowed values (1, 2);
create function first_row() returns narrowed language plpgsql as $$begin return null; end$$;
begin;
-- @differs PostgreSQL has already dropped the column
alter table narrowed drop b, add check (once('create temp table kept (x int default (first_row()).b)') = 1);
rollback;
-- @permanent the change of a temporary table may have chosen names in the same schema
alter table narrowed add check (once('create temp table plain (x int primary key default 1 check (x > 0), y text unique)') = 1);

-- A function below a STABLE one does not run in a subtransaction.
create function exports() returns bool language plpgsql as $$begin return pg_export_snapshot() is not null; end$$;
create function exports_below() returns bool stable language plpgsql as $$begin return exports(); end$$;
-- @direct SERIALIZABLE exports no snapshots
select exports_below();
do $$begin perform exports_below(); exception when division_by_zero then null; end$$;
begin;
savepoint s;
select exports_below();
rollback;
