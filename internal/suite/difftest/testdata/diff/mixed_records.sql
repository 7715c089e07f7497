-- All anonymous records have one type. No construct that merges them may read one with the fields of another.
-- @differs PostgreSQL has another error
select (r).f1 from (values (row(array[1])), (row(repeat('A', 64)))) x(r);
select r from (values (row(array[1])), (row(repeat('A', 64))), (row(1, 2.5)), (row(interval '1 day'))) x(r);
select to_json(r) from (values (row(array[1])), (row(repeat('A', 64))), (row(1, 2.5))) x(r);
select r from (select row(array[1]) union all select row(repeat('A', 64)) union all select row(2.5, true)) x(r);
select (case when i > 0 then row(1) else row('hello'::text) end).f1 from generate_series(0, 1) i;
select case when i > 0 then row(array[1]) else row('hello'::text) end from generate_series(0, 1) i;
select (coalesce(nullif(row(array[i]), row(array[0])), row('hello'::text))).f1 from generate_series(0, 1) i;
select coalesce(case when i > 0 then row(array[i]) end, row('hello'::text)) from generate_series(0, 1) i;
select array[row(array[1]), row('hello'::text), row(1.5, 2)];
select ((array[row(array[1]), row('hello'::text)])[2]).f1;
select array[array[row(array[1])], array[row('hello'::text)]];
select array[row(array[1])] || row('hello'::text), array_prepend(row(1.5), array[row('a'::text)]), array_cat(array[row(1.5)], array[row('a'::text)]);
select ((array_append(array[row(array[1])], row('hello'::text)))[2]).f1;
select unnest(array[row(array[1]), row('hello'::text)]);
-- @differs PostgreSQL has another message
select * from unnest(array[row(array[1]), row('hello'::text)]) as t(a int[]);
select lag(row(array[i]), 1, row('hello'::text)) over (order by i) from generate_series(1, 2) i;
select (lag(row(array[i]), 1, row('hello'::text)) over (order by i)).f1 from generate_series(1, 2) i;
select row(1, r) from (values (row(row(array[1]))), (row(row('hello'::text)))) x(r);
select array_agg(r), json_agg(r) from (values (row(array[1])), (row('hello'::text))) x(r);
with recursive w(n, r) as (select 1, row(array[1]) union all select n + 1, row('hello'::text) from w where n < 3) select r from w;
with recursive w(n, r) as (select 1, array[row(array[1])] union all select n + 1, r || row('hello'::text) from w where n < 3) select r from w;
select nullif(row(), row());
select nullif(r, row(1)) from (values (row(1)), (row(2)), (null)) x(r);
select nullif(row(1), row('a'::text));
select r is distinct from s from (values (row(1), row(1)), (null, row('a'::text))) x(r, s);
select '' >= any (array[row(1)]);
select null = any (array[row(1)]);
create function second_of(anyelement, anyelement) returns anyelement language plpgsql as 'begin return $2; end';
select (second_of(row(array[1]), row('hello'::text))).f1;

-- Ordered-set aggregates need their arguments in the right places.
select rank(repeat('A', 64), array[1]) over ();
select dense_rank(1, 2) over ();
select percent_rank(1) over (order by 1);
select cume_dist(1, 'a') over ();
select mode(1) over ();
select percentile_disc(0.5, 'a'::text) over ();
select percentile_cont(0.5, 1) over ();
select rank(1) within group (order by i) over () from generate_series(1, 3) i;
select mode() within group (order by i) over () from generate_series(1, 3) i;
select percentile_cont() within group (order by i, i) from generate_series(1, 3) i;
select percentile_disc() within group (order by i, i) from generate_series(1, 3) i;
select rank(1, 2) within group (order by i) from generate_series(1, 3) i;
select rank(array[1]) within group (order by i::text) from generate_series(1, 3) i;

-- The bounds of two ranges have different types.
-- @differs PostgreSQL refuses to compare fields of different types
select count(*) from (select c from (values (row('[1,2]'::numrange)), (row('[2020-01-01,)'::daterange))) v(c) order by c offset 0) s;

-- A prepared statement outlives a change of the type of a parameter.
create type pair as (a int[], b int);
prepare first_of(pair) as select ($1).a::text;
execute first_of('("{1}",2)');
alter type pair alter attribute a type text;
-- @differs PostgreSQL keeps the plan, and fails
execute first_of('(hello,2)');
alter type pair add attribute c date;
-- @differs PostgreSQL keeps the plan, and fails
execute first_of('(hello,2,2020-01-01)');
create table changing(k int primary key, v int);
insert into changing values (1, 1);
prepare by_value as select k from changing where v = $1;
execute by_value(1);
alter table changing alter v type int[] using array[v];
-- @differs PostgreSQL converts the argument before it makes the new plan
execute by_value('{1}');

-- A result of PL/pgSQL can be void although the function returns a value.
create function returns_argument(anyelement) returns anyelement language plpgsql as 'begin return $1; end';
-- @differs PostgreSQL refuses an argument of type void
select returns_argument(pg_sleep(0));
create function returns_voids(anyelement) returns setof anyelement language plpgsql as 'begin return next $1; return query select $1; end';
-- @differs PostgreSQL refuses an argument of type void
select count(*) from (select returns_voids(pg_sleep(0))) s;
create function returns_void_set() returns setof void language plpgsql as 'begin return query select pg_sleep(0); end';
select count(*) from (select returns_void_set()) s;

-- A variable that is no cursor is used as one.
create function uses_as_cursor(statement text) returns text language plpgsql as $$
begin
  execute format('do %L', 'declare n int := 1; begin ' || statement || '; end');
  return 'accepted';
exception when others then
  return sqlstate;
end $$;
select uses_as_cursor(s) from unnest(array['close n', 'fetch n into n', 'move n', 'open n for select 1']) s;
