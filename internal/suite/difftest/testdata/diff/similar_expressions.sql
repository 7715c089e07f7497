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
