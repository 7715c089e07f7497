-- Collations in which texts with different bytes can be equal
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create collation old_ci (provider = icu, locale = '@colStrength=secondary', deterministic = false);
create collation no_accents (provider = icu, locale = '@colStrength=primary;colCaseLevel=yes', deterministic = false);
create collation forms (provider = icu, locale = '', deterministic = false);
create collation c_ci (provider = libc, locale = 'C', deterministic = false);
select collname, collisdeterministic from pg_collation where collnamespace = 'public'::regnamespace order by 1;
create table a (i int, x text collate ci, y varchar(10) collate ci, z char(5) collate ci);
insert into a values (1, 'abc', 'abc', 'abc'), (2, 'ABC', 'ABC', 'ABC'), (3, 'def', 'def', 'def'), (4, null, null, null);
create table b (i int, x text collate ci);
insert into b values (1, 'aBc'), (2, 'ghi');
-- Comparisons
select greatest(x, 'DEF'), least(y, 'DE') from a order by i;
select min(x), max(x) from a;
-- @each c = x | y | z
select i from a where {c} = 'ABC' order by 1;
select i from a where {c} <> 'ABC' order by 1;
select i from a where {c} < 'abd' order by 1;
select i from a where {c} in ('ABC', 'dEf') order by 1;
select i from a where {c} not in ('ABC', 'dEf') order by 1;
select i from a where {c} = any (array['ABC', 'dEf']) order by 1;
select i from a where {c} between 'ABC' and 'ABC' order by 1;
-- @differs patterns and substrings with nondeterministic collations are refused
select i from a where {c} like 'a%';
select i from a where {c} ilike 'a%';
select i from a where {c} ~ 'a';
select i from a where {c} similar to 'a%';
select distinct {c} from a order by 1;
select {c}, count(*), max(i) from a group by {c} order by 1;
select count(distinct {c}) from a;
select case {c} when 'ABC' then 1 when 'DEF' then 2 else 0 end from a order by i;
select nullif({c}, 'ABC'), {c} is distinct from 'ABC', coalesce({c}, 'q') from a order by i;
select i, rank() over (order by {c}), row_number() over (partition by {c} order by i) from a order by {c}, i;
select distinct on ({c}) {c}, i from a order by {c}, i desc;
select lower({c}), upper({c}), length({c}) from a order by i;
select string_agg({c}, ',' order by i) from a;
-- @differs patterns and substrings with nondeterministic collations are refused
select replace({c}, 'a', 'b') from a;
-- @differs patterns and substrings with nondeterministic collations are refused
select position('a' in {c}) from a;
-- @differs patterns and substrings with nondeterministic collations are refused
select split_part({c}, 'a', 1) from a;

select a.i, b.i from a join b on a.x = b.x order by 1, 2;
select a.i, b.i from a left join b using (x) order by 1, 2;
select a.i from a natural join b;
select i from a where x in (select x from b) order by 1;
select i from a where x not in (select x from b) order by 1;
select i from a where (x, i) = ('ABC', 1);
select i from a where (x, i) in (select 'ABC', 1);
select i from a where exists (select from b where b.x = a.x) order by 1;
select x from a union select x from b order by 1;
select x from b union select x from a order by 1;
select count(*) from (select x from a union all select x from b) s;
select x from a intersect select x from b order by 1;
select x from b intersect select x from a order by 1;
select x from a except select x from b order by 1;
select x from b except select x from a order by 1;
select 'a' = 'A' collate ci, 'a' = 'A' collate old_ci, 'a' < 'B' collate ci, 'a' = 'A' collate no_accents, 'a' = 'A' collate forms;
select array['a'] = array['A'] collate ci, array['a'] @> array['A'] collate "C";
select 'côté' = 'cote' collate no_accents, 'côté' = 'Cote' collate no_accents, 'ὀδυσσεύς' = 'ὈΔΥΣΣΕΎΣ' collate ci;
select U&'\00E4bc' = U&'\0061\0308bc' collate forms, U&'\00E4bc' = U&'\0061\0308bc';
-- @differs patterns and substrings with nondeterministic collations are refused
select string_to_array('ABC,DEF' collate ci, ',', 'abc');
select x from a where x = 'ABC' collate "C";
-- Indexes
-- @differs either of the equal texts may be named
create unique index a_x on a (x);
create index on a (x);
create index on a (x text_pattern_ops);
delete from a where i = 2;
create unique index a_x on a (x) where x is not null;
drop index a_x;
create unique index a_x on a (x);
insert into a values (5, 'ABC');
insert into a values (5, 'ABC') on conflict (x) do nothing;
insert into a values (5, 'ABC') on conflict (x) do update set i = 10 returning i, x;
insert into a values (5, 'ABC') on conflict (x collate ci) do nothing;
insert into a values (5, 'ABC') on conflict (x collate "C") do nothing;
insert into a values (5, 'ABC') on conflict (i collate "C") do nothing;
insert into a values (6, 'AB');
update a set x = 'DEF' where i = 6;
update a set x = 'Abc' where x = 'ABC' returning i, x;
select pg_get_indexdef('a_x'::regclass), indkey, indexprs is null from pg_index where indexrelid = 'a_x'::regclass;
select i from a where x = 'aBC';
select i from a where x = 'aBC' collate "C";
select i from a where x > 'AB' order by x;
create table u (x text collate ci unique, n int);
insert into u values ('a', 1), ('b', 2);
insert into u values ('A', 3);
select conname, conkey, pg_get_constraintdef(oid) from pg_constraint where conrelid = 'u'::regclass;
create table u2 (like u including all);
alter table u rename x to name;
insert into u values ('B', 3);
insert into u2 values ('a', 1);
insert into u2 values ('A', 3);
create domain loose as text collate ci;
select 'a'::loose = 'A'::loose, 'a'::loose = 'A';
drop domain loose;
-- Functions, views and parameters
create function same(p text, q text) returns boolean language sql as 'select p = q';
select same('a' collate ci, 'A'), same('a', 'A');
create view va as select x, count(*) as n from a group by x;
select n from va where x = 'DEF';
prepare p as select i from a where x = $1;
execute p('ABC');
drop table a, b, u, u2 cascade;
