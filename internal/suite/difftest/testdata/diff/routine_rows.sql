-- How many rows the statements of routines compute, and what they report in FOUND and ROW_COUNT.
-- @separate the repetition of a query changes later answers
create table calls (n int);
create table t (id int primary key, v int);
insert into t values (1, 0), (2, 0), (3, 0);
create sequence numbers;
create function noted(n int) returns int language plpgsql as $$ begin insert into calls values (n); return n; end $$;
create procedure no_work() language plpgsql as $$ begin end $$;
create function report(statement text) returns text language plpgsql as $$
declare result text;
begin
  delete from calls;
  execute format('create or replace function pg_temp.probe() returns text language plpgsql as %L',
    'declare x text; n int; begin ' || statement || '; get diagnostics n = row_count; return concat_ws('' '', x, found, n); end');
  execute 'select pg_temp.probe()' into result;
  return result || ', calls: ' || (select count(*) from calls);
end $$;
-- Utility statements keep FOUND. CALL and DO keep ROW_COUNT too.
select s, report('update t set v = 1; ' || s) from unnest(array['notify z', 'call no_work()', 'do ''begin end''', 'set local work_mem = 1000', 'lock t',
  'analyze t', 'set constraints all immediate', 'create table copied as select * from t where id < 3', 'execute ''create temp table once as table t''',
  'drop table copied', 'create materialized view stored as table t', 'execute ''select where false''']) s;
select s, report('perform where false; ' || s) from unnest(array['show transaction_read_only into x', 'call no_work()', 'execute ''select 1'' into x']) s;
-- EXECUTE computes all rows, and SELECT INTO only those that it needs.
select s, report(s) from unnest(array[
  'execute ''select noted(id) from t order by id'' into x', 'execute ''select noted(i) from generate_series(1, 1500) i'' into x',
  'execute ''select id from t order by id'' into x', 'execute ''update t set v = 2 returning v'' into x',
  'select noted(i) into x from generate_series(1, 50) i', 'select noted(i) into x from unnest(array[1, 2, 3]) i',
  'select noted(id) into x from t order by v, id', 'select noted(i) into strict x from generate_series(1, 50) i where i = 7',
  'select nextval(''numbers'') into x from t; x := currval(''numbers'')',
  'with w as (insert into calls select id from t returning 1) select 1 into x from w']) s;
select report('execute ''select 1 / (3 - id) from t'' into x');
select report('execute ''select id from t'' into strict x');
select report('update t set v = 3 returning v into x');
create function first_noted() returns int language sql as 'select noted(i) from generate_series(1, 50) i';
select report('x := first_noted()');
