-- The comparisons and casts of an extension need EXECUTE on the functions that the catalogs show for them.
create role extension_privileges;
create extension hstore;
create extension ltree;
create table t (id int primary key, h hstore, c ltree, tags text[]);
insert into t values (1, 'a=>1', 'x', '{a,1}');
create view equal as select c = 'x' as same from t;
create function same(a text, b text) returns bool language sql as 'select a::ltree = b::ltree';
create domain not_x as ltree check (value <> 'x');
create table checked (c ltree check (c <> 'x'));
create table keyed (c ltree primary key);
grant all on t, equal, checked, keyed to extension_privileges;
set role extension_privileges;
prepare earlier as select id from t where c = 'x';
execute earlier;
reset role;
revoke execute on function ltree_eq, ltree_ne, hstore_to_json, hstore(text[]) from public;
select id from t where c = 'x';

set role extension_privileges;
execute earlier;
select id from t where c = 'x';
select c <> 'x' from t;
select c < 'y', c::text = 'x', h = h, array[c] = array[c] from t;
select c in ('a', 'b') from t;
select c not in ('a', 'b', 'c') from t;
select c = any (array['a'::ltree]) from t;
select c is distinct from 'a' from t;
select nullif(c, 'a') from t;
select case c when 'a' then 1 end from t;
select (c, id) = ('a', 1) from t;
select c in (select c from t) from t;
select (select c = 'a' from t);
with w as materialized (select c = 'a' from t) select * from w;
select count(*) filter (where c = 'a') from t;
select * from equal;
select same(c::text, 'b') from t;
select c::not_x from t;
insert into checked values ('a');
update t set id = 2 where c = 'a';

-- Sorts and indexes do not call the functions.
select c from t order by c;
insert into keyed values ('a'), ('a') on conflict do nothing;

select h::json from t;
select h::jsonb from t;
select tags::hstore from t;
select array[h]::json[] from t;
select (select array_agg(h) from t)::json[];
select 'a=>1'::hstore;

reset role;
grant execute on function ltree_eq, hstore_to_json to extension_privileges;
set role extension_privileges;
select h::json from t where c = 'x';
reset role;
begin;
revoke execute on function hstore_eq from public;
set local role extension_privileges;
select h = h from t;
rollback;
drop owned by extension_privileges;
drop role extension_privileges;
