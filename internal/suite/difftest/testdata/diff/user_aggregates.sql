-- Aggregates of users.
create table t (g int, x int, s text);
insert into t select i % 3, i, 'v' || i from generate_series(1, 10) i;
insert into t values (1, null, null), (4, null, null);

-- built-in state functions, strict and not
create aggregate total (int) (sfunc = int4pl, stype = int);
create aggregate total0 (int) (sfunc = int4pl, stype = int, initcond = '0');
create aggregate product (basetype = int, sfunc = int4mul, stype = int, initcond = 1);
create aggregate number (*) (sfunc = int8inc, stype = int8, initcond = '0');
create aggregate mean (float8) (sfunc = float8_accum, stype = float8[], finalfunc = float8_avg, initcond = '{0,0,0}');
create aggregate highest (text) (sfunc = text_larger, stype = text, sortop = >);
create aggregate joined (text) (sfunc = textcat, stype = text, initcond = '');
select g, total(x), total0(x), product(x), number(*), mean(x), highest(s), joined(s order by s) from t group by g order by g;
select total(x), total0(x), mean(x), highest(s) from t where false;
select total(x) filter (where x > 5), total(distinct x % 4), joined(distinct s), joined(distinct s order by s desc) from t;
select g, x, total(x) over (partition by g order by x), total(x) over (order by x rows 1 preceding) from t order by g, x;
select g, total(x) from t group by g having total(x) > 10 order by total(x);
select distinct total(x) from t group by g order by total(x);
select g, x, total(x) from t group by rollup (g, x) order by g, x, total(x);

-- polymorphic ones
create aggregate accum (anycompatible) (sfunc = array_append, stype = anycompatiblearray, initcond = '{}');
select accum(x order by x desc), accum(s order by s), cardinality(accum(1)) from t;
select accum(x) over (order by x rows 2 preceding) from t;
create function pick (anyelement, anyelement) returns anyelement language sql immutable strict as 'select $1';
create function take (anyelement, anyelement) returns anyelement language plpgsql immutable strict as 'begin return $2; end';
create aggregate first (anyelement) (sfunc = pick, stype = anyelement, parallel = safe);
create aggregate last (anyelement) (sfunc = take, stype = anyelement);
select first(s order by x), first(x order by x desc), last(s order by x), last(x order by x desc) from t;
select g, first(x order by x), last(x order by x) from t group by g order by g;

-- states and results of other types, functions that look into tables
create function middle (numeric[]) returns numeric language sql immutable as
  'select avg(v) from (select v from unnest($1) v order by 1 limit 2 - mod(array_upper($1, 1), 2) offset ceil(array_upper($1, 1) / 2.0) - 1) s';
create aggregate median (numeric) (sfunc = array_append, stype = numeric[], finalfunc = middle, initcond = '{}');
select g, median(x) from t where x is not null group by g order by g;
create function weigh (state numeric[], v numeric, w numeric) returns numeric[] language plpgsql as $$
begin
  return array[coalesce(state[1], 0) + v * w, coalesce(state[2], 0) + w];
end $$;
create function weighed (numeric[], numeric, numeric) returns numeric language sql as 'select round($1[1] / nullif($1[2], 0), 3)';
create aggregate weighted (v numeric, w numeric) (sfunc = weigh, stype = numeric[], finalfunc = weighed, finalfunc_extra);
select g, weighted(x, g + 1) from t where x is not null group by g order by g;
select weighted(v => x, w => 2) from t where x > 3;
create function counted (int, int) returns int language sql as 'select coalesce($1, 0) + (select count(*)::int from t where t.x < $2)';
create aggregate below (int) (sfunc = counted, stype = int);
select below(x) from t;

-- the catalog
create view v as select g, total(x) as sum, accum(x order by x) as all from t group by g;
select * from v order by g;
select pg_get_viewdef('v');
select aggfnoid::text, aggkind, aggtransfn::text, aggfinalfn::text, aggfinalextra, aggtranstype::regtype, agginitval, aggmtranstype, aggfinalmodify, aggsortop
  from pg_aggregate where aggfnoid::oid >= 16384 order by aggfnoid::text;
select proname, prokind, proisstrict, provolatile, proparallel, prosrc, prolang, procost, pg_get_function_arguments(oid), pg_get_function_result(oid)
  from pg_proc where oid >= 16384 and prokind = 'a' order by 1;
comment on aggregate total (int) is 'the sum';
select obj_description('total(int)'::regprocedure, 'pg_proc');
alter aggregate total (int) rename to sum_of;
select * from v order by g;
drop function pick (anyelement, anyelement);
drop aggregate sum_of (int);
drop aggregate first (anyelement), last (anyelement);
drop function pick (anyelement, anyelement);
drop function total0 (int);
drop function take;
create schema other;
alter aggregate accum (anycompatible) set schema other;
select * from v order by g;
select other.accum(x order by x) from t;
select accum(x) from t;

-- errors
create aggregate bad (int) (sfunc = int4pl);
create aggregate bad (int) (stype = int);
create aggregate bad (sfunc = int4pl, stype = int);
create aggregate bad (int) (sfunc = textcat, stype = int);
create aggregate bad (int) (sfunc = int4pl, stype = text);
create aggregate bad (text) (sfunc = int48eq, stype = int);
create aggregate bad (int) (sfunc = int4pl, stype = int, initcond = 'x');
create aggregate bad (text) (sfunc = nothere, stype = text);
create aggregate bad (int) (sfunc = int8pl, stype = int8);
create aggregate bad (text) (sfunc = array_append, stype = text[], sortop = >, finalfunc = array_nothing);
create aggregate bad (int) (sfunc = int4pl, stype = anyelement);
create aggregate total0 (int) (sfunc = int4mul, stype = int);
create or replace aggregate total0 (int) (sfunc = int4mul, stype = int, initcond = 2);
select total0(x) from t where x < 4;
create or replace function total0 (int) returns int language sql as 'select 1';
create or replace aggregate counted (int, int) (sfunc = weigh, stype = int);
drop aggregate nix (int);
drop aggregate nix (*);
drop aggregate if exists nix (*);
drop aggregate counted (int, int);
select total0(1, 2);
select total0(total0(x)) from t;
select pg_get_functiondef('total0(int)'::regprocedure);
create function grow (int[], int) returns int[] language sql as 'select $1 || $2';
create aggregate grown (int) (sfunc = grow, stype = int[], finalfunc_modify = read_write);
select grown(x) over () from t;

-- privileges
create role ua_user;
grant select on t to ua_user;
revoke execute on function total0 (int) from public;
set role ua_user;
select total0(x) from t;
reset role;
grant execute on function total0 (int) to ua_user;
set role ua_user;
select total0(x) from t;
reset role;
revoke all on t from ua_user;
revoke all on function total0 (int) from ua_user;
drop role ua_user;

-- states go to disk like others
create table many as select i % 5000 as g, i as x from generate_series(1, 20000) i;
set work_mem = '64kB';
select count(*), sum(n), max(p) from (select g, number(*) as n, mean(x) as p from many group by g) s;

-- the owner of an aggregate needs the right to call its functions
create role ua_owner;
create function hidden (int, int) returns int language sql as 'select $1 + $2';
create function shown (int) returns int language plpgsql as 'begin return $1; end';
create aggregate lent (int) (sfunc = hidden, stype = int, initcond = 0, finalfunc = shown);
select lent(x) from generate_series(1, 3) x;
alter aggregate lent (int) owner to ua_owner;
select lent(x) from generate_series(1, 3) x;
revoke execute on function hidden (int, int) from public;
select lent(x) from generate_series(1, 3) x;
grant execute on function hidden (int, int) to ua_owner;
revoke execute on function shown (int) from public;
select lent(x) from generate_series(1, 3) x;
grant execute on function shown (int) to ua_owner;
select lent(x) from generate_series(1, 3) x;
drop aggregate lent (int);
drop function hidden (int, int), shown (int);
drop role ua_owner;

-- The sort operator can be that of a user, which the aggregate then needs.
create operator <<< (leftarg = int, rightarg = int, function = int4lt);
create aggregate smallest(int) (sfunc = int4smaller, stype = int, sortop = <<<);
select aggsortop::regoperator::text from pg_aggregate where aggfnoid = 'smallest'::regproc;
drop operator <<< (int, int);
drop operator <<< (int, int) cascade;
