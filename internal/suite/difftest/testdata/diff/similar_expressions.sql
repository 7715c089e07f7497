-- The planner computes equal expressions once. These pairs differ only in a type, a name or a flag, and must each have their own result.
create type pixel as (x int, y int);
create type place as (lat int, lon int);
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create type exact as (s text);
create type loose as (s text collate ci);
create table t (i int, j int, s text, b varbit);
insert into t values (1, 2, 'abc', '101'), (3, 4, 'ABC', '11');

select to_json(row(i, j)::pixel), to_json(row(i, j)::place), to_json(row(i, j)) from t order by i;
create table both_types (a pixel, b place);
insert into both_types select row(i, j)::pixel, row(i, j)::place from t returning *;
select count(distinct row(s)::exact), count(distinct row(s)::loose) from t;
select json_agg(x order by a), json_agg(y order by a) from (select i as a from t) x, lateral (select a as b) y;
select count(*) from t where to_jsonb(t) ? 'i' and i = 3 or to_jsonb(row(i, j, s, b)) ? 'i' and i = 1;
select json_build_array(i, row(1)), json_build_array(i, row('1'::text)), json_build_array(i, array[row(1)]), json_build_array(i, array[row('1'::text)]) from t order by i;
select concat(variadic array[i, j]), concat(array[i, j]), num_nulls(variadic array[i, null]), num_nulls(array[i, null]) from t order by i;

-- An explicit cast cuts a value that an assignment refuses.
create domain short as varchar(2);
create table limited (a varchar(2), b varchar(2), c short, d short, e varbit(2), f varbit(2), g varchar(2)[], h varchar(2)[]);
insert into limited (a, b) select s::varchar(2), s from t;
insert into limited (c, d) select s::short, s from t;
insert into limited (e, f) select b::varbit(2), b from t;
insert into limited (g, h) select string_to_array(s, ',')::varchar(2)[], string_to_array(s, ',') from t;
insert into limited (a) values ('x');
update limited set a = (a || 'yz')::varchar(2), b = a || 'yz';

-- The attribute of a type has its own collation, and a column can replace that of its domain.
select count(*) from t where (row(s)::loose).s = 'abc';
select count(*) from t where (row(s collate ci)::exact).s = 'abc';
create domain anycase as text collate ci;
create table words (a anycase, d anycase collate "default");
insert into words values ('a', 'a'), ('A', 'A');
select count(distinct row(a)), count(distinct row(d)), count(distinct row(a collate "default")), count(distinct row(row(d))) from words;
select count(distinct q), count(distinct r) from (select row(d) as r from words) q;

-- Only two row constructors are compared field by field. In all other rows, NULL fields are equal.
create table o (id int, v int);
insert into o values (1, null), (2, 5);
-- @each op = = | <> | < | >=
with a as (select * from o), b as (select * from o) select count(*) filter (where a {op} b), count(*) filter (where a.* {op} row(b.*)) from a, b;
select count(*) from (select * from o) a join (values (1, 7), (2, 5)) b (id, v) using (id) where a {op} b;
select ((1, null::int), 2) {op} ((1, null::int), 2), (row(row(null::int))).f1 {op} row(null::int), (1, null::int) {op} (1, null::int);
select id, a in (a), a in (a, a), a between a and a, a in (select b from (select * from o) b) from (select * from o) a order by id;

-- GROUP BY takes a row as one key.
select count(*) from t group by row(s)::loose;
select count(*) from t group by row(s collate ci)::exact;
select count(*) from o where false group by row();
select grouping(x), x, grouping(row(id)) from (select id from o) x group by x, row(id) order by x;
select id from o group by row(id, v);

-- A cache tells apart all values that a function can tell apart.
select to_json(z), (select to_json(z)) from (select x as z from (select 1 as a) x union all select y from (select 1 as b) y) q;
select x::text, (select x::text) from (values ('<?xml version="1.0"?><a/>'::xml), ('<a/>')) v (x);
select ('<?xml version="1.0"?><a/>'::xml)::text, ('<a/>'::xml)::text;

-- Inlining changes no collation.
create function is_abc(text) returns bool language sql immutable as $$select $1 collate public.ci = 'abc'$$;
create function field_of(loose) returns text language sql immutable as $$select $1.s$$;
create function loosened(text) returns text language sql immutable as $$select $1 collate public.ci$$;
create function as_anycase(text) returns anycase language sql immutable as $$select $1$$;
create function either(a text, b text) returns bool language sql immutable as $$select a = 'abc' or b = 'zz'$$;
create function constant(text) returns text language sql immutable as $$select 'x'$$;
select is_abc('ABC');
select count(*) from t where is_abc(s);
select count(*) from t where field_of(row(s)) = 'abc';
select count(distinct loosened(s)), count(distinct as_anycase(s)) from t;
select count(*) from t, words where either(s, a) and constant(a) = 'X';
create table once (s text, abc bool generated always as (is_abc(s)) stored);
create unique index on once ((1)) where is_abc(s);
insert into once values ('ABC') returning *;
insert into once values ('abc');

-- Further places of COLLATE.
select count(*) from json_to_recordset('[{"s": "a"}, {"s": "A"}]') u (s text collate ci) where s = 'a';
select string_agg(s, '' order by s) from json_to_recordset('[{"s": "a"}, {"s": "B"}]') u (s text collate "und-x-icu");
select * from json_to_recordset('[]') u (s text collate nosuch);
select rank('B' collate "und-x-icu") within group (order by s), rank('B' collate "C") within group (order by w) from (select s, s collate "und-x-icu" as w from t) q;
select (row('A'::text collate "default")).f1 = a, (row(d collate ci)).f1 = 'a' collate "C" from words order by d;

-- A call is inlined or not because of its own arguments, wherever they come from.
create function up(text) returns text language sql immutable as 'select upper($1)';
select up(e), count(*) from unnest(array['a']) e where exists (select from words) group by rollup (e, up(e)) order by 1, 2;
select distinct up(e), e collate "C" from unnest(array['a', 'b']) e order by up(e);
-- @each source = select a from words | select concat(a) from words | select 'a' collate ci union all select 'b' | values ('a' collate ci) | select max(a) from words | select unnest(array[s collate ci]) from t | select (select s collate ci from t limit 1)
select count(*) from ({source}) q (w) where constant(w) = 'X';
with q (w) as materialized ({source}) select count(*) from q where either('ABC', w);

-- A subquery can use a grouped row, and the definition of a view keeps ROW.
select o, (select to_json(o)::text) from o group by o order by o;
create view grouped as select count(*) from o group by row(id, v), rollup (row(id, 1)), grouping sets (row(v, id), id);
select pg_get_viewdef('grouped');

-- The fields of a record variable keep the collations of their columns.
create table mixed (i text collate ci, x text collate "und-x-icu");
insert into mixed values ('U1', 'U1');
do $$
declare r record;
begin
  select * into r from mixed;
  raise notice '% %', r.i = 'u1', r.x < 'a';
  for r in execute 'select * from mixed' loop
    raise notice '% %', r.i = 'u1', r.x < 'a';
  end loop;
end $$;

-- Only an operator minds the cast of ROW(...). IN compares several constants of a named type as values.
select (1, null::int)::record = (1, null::int)::record, (1, null::int)::record < (1, 2), (1, null::int)::record in ((1, null::int)::record);
select (1, null)::pixel in ((1, null)::pixel), (1, null)::pixel in ((1, null)::pixel, (2, 2)::pixel), (1, null)::pixel not in ((1, null)::pixel);
select (i, null)::pixel in ((1, null)::pixel, (2, 2)::pixel, (j, j)::pixel), (i, null)::pixel in ((i, null)::pixel, (2, 2)::pixel) from t order by i;
select (1, null)::pixel in ((1, null::int), (2, 2)::pixel), (1, 2)::pixel in ((1, 2)::place), (1, null)::pixel is distinct from (1, null)::place;
-- @differs PostgreSQL ignores the collation of the attribute here, but not in =
select row(s)::loose is distinct from row('abc')::loose, row(s)::loose in (row('abc')::loose) from t order by i;

-- The fields of ROW(...) that are not selected count too.
select (row('a'::text, generate_series(1, 2))).f1, (row(i, generate_series(1, 2))).f2 from t order by 2;
-- @differs the planner of PostgreSQL drops these fields, and with them the rows of their sets
select (row(1, generate_series(1, 2))).f1, (row(3, generate_series(1, 3))::pixel).x;
select ((i, j)::pixel).x from t group by (i, j)::pixel order by 1;
select ((i, j)::pixel).x from t group by i;

-- The collation of a default does not apply to the call.
create function is_abc(a text, b text default 'abc' collate ci) returns bool language plpgsql as $$begin return a = b; end$$;
select is_abc(s), is_abc(s collate ci) from t order by i;

create domain present as int not null;
create function strictly(a int) returns present strict immutable language sql as $$select a::present$$;

create function assigned(a int) returns present strict immutable language sql as $$select a$$;
create function added(a int) returns present strict language sql return a + 1;
-- @each f = strictly | assigned | added
-- @differs PostgreSQL checks the domain if it has inlined the call
select {f}(nullif(i, 1)) from t order by i;
-- @each f = strictly | assigned | added
select {f}(null);

create function shown(t timestamptz, style text, zone text) returns text language plpgsql set datestyle = iso set timezone = utc as $$
  begin perform set_config('datestyle', style, true), set_config('timezone', zone, true); return t::text; end$$;
select style, zone, shown('2020-01-01 12:00 UTC', style, zone) || '.'
from unnest('{sql,german,postgres}'::text[]) style, unnest('{3,-5.5,America/Sao_Paulo,Asia/Kathmandu,+03,UTC+2,-03:30,Etc/GMT-3}'::text[]) zone order by 1, 2;

-- Set operations with a nondeterministic collation take linear time, and NULLs are equal in them.
create table words as select nullif('w' || g % 30000, 'w7') collate ci as s, nullif(g % 3, 0) * 1.0 as n, array[nullif(g % 2, 0)] as a from generate_series(1, 40000) g;
-- @each op = except | except all | intersect | intersect all
select count(*), count(s), count(n) from (select s, n, a from words {op} select upper(s), n * 1.00, a from words where length(s) < 6 or s is null) x;

-- No default gives its collation to the call.
create domain loose_text as text collate ci;
create function raised(a text, b text default current_user) returns text language plpgsql as $$begin return upper(a); end$$;
create function is_loose(a text, b loose_text default 'abc', c text default lower('x' collate ci)) returns bool language plpgsql as $$begin return a = 'abc'; end$$;
select raised('é') = upper('é'), raised(s collate ci) = 'abc', is_loose(s), is_loose(s, c => 'x') from t order by i;

-- An argument is a value, even if the call has ROW(...).
create function matching(a pixel) returns setof int language sql stable as $$select i from t where (i, null)::pixel in (a)$$;
select * from matching((1, null));
select (i, null)::pixel in ((1, null)::pixel, (select (2, 2)::pixel)) from t order by i;
create view listed as select (i, null)::pixel in ((1, null)::pixel) as a, (i, null::int) not in ((1, null)::pixel, (2, 2)) as b from t;
do $$ begin execute 'create view listed_again as ' || pg_get_viewdef('listed'); end $$;
select * from listed_again order by 1, 2;

create table keyed (x int primary key, y int);
create unique index on keyed ((y));
insert into keyed values (1, 1);
-- @each target = (x) | (y) | ((x)), x | (x + 0)
insert into keyed values (1, 1) on conflict ({target}) do update set y = 1 returning *;

-- A bare literal is a condition.
create table conditioned (id int);
-- @each literal = null | 'f'
create unique index on conditioned (id) where {literal};
-- @each literal = null | 't'
alter table conditioned add check ({literal});
insert into conditioned values (1);
insert into conditioned values (1);
select pg_get_indexdef(indexrelid) from pg_index where indrelid = 'conditioned'::regclass order by 1;
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'conditioned'::regclass order by 1;
