-- Parentheses make no subquery. The clauses inside and outside of them belong to one query.
create table t (id int primary key, v int);
insert into t values (1, 1), (2, 1), (3, 2), (4, 2);

-- @each outer = offset 1 | limit 1 | for update | for share of nosuch | fetch first 1 row with ties | order by 1
(select v from t order by v) {outer};
-- @each inner = limit 2 | offset 1 | limit 2 offset 1 | for share
-- @each outer = order by id desc | order by -id limit 1 | order by v desc, id offset 1 | order by id desc for update
(select id from t {inner}) {outer};
-- @each outer = offset 1 | limit (select x from w) | for update
(with w as (select 2 x) select id from t order by id) {outer};
(select id from t order by id limit 2) offset 1;
(with w as (select 1) select distinct on (v) v, id from t) order by v, id desc;
with w as (select 1) (with u as (select 2) select 3);
with w as (select 1) (((with u as (select 2) select 3) order by 1));
with w as (select 1 x) ((with u as (select 2) table u) union table w) order by 1;
with w as (select 1 x) (with w as (select 2 x) table w) union table w order by 1;
with w as (select 1 x) (select x from w order by x) limit 1;
(select distinct v from t order by 1) for update;
(select v from t for update skip locked) order by v fetch first 1 row with ties;
(select v from t fetch first 1 row with ties) order by v;
(select 1 union select 2 order by 1) for update;
(select 1 union select 2 union select 3 limit 1) order by 1 desc;
(values (1), (2), (3) limit 1) order by 1 desc;
((select id from t limit 2) offset 1) order by id desc;
((select id from t limit 1) order by id desc) union all ((select id from t order by id) offset 3) order by 1;
select array((select id from t limit 2) order by id desc), ((select id from t limit 1) order by id desc);
select * from ((select id from t offset 3) order by id desc) s;
with c as ((select id from t limit 1) order by id desc) table c;
(select 1 as one into made) limit 1;
table made;
create view newest as (select id from t limit 1) order by id desc for update;
select pg_get_viewdef('newest');
table newest;

-- The outer clause locks.
begin read only;
(select id from t order by id limit 1) for update;
rollback;

-- Shortcuts for simple queries must not ignore a clause.
create table u (a int);
insert into u values (1) for update;
with recursive r (n) as (select 1 into nowhere union all select n + 1 from r where n < 3) table r;
create function some_rows() returns trigger language plpgsql as $$ begin return new where new.a > 5; end $$;
create function no_rows() returns trigger language plpgsql as $$ begin return old limit 0; end $$;
create trigger some_rows before insert on u for each row execute function some_rows();
create trigger no_rows before delete on u for each row execute function no_rows();
insert into u values (1), (9);
delete from u;
table u;

-- A scalar subquery has the name of its column.
create table w (id int);
insert into w values (99);
-- @each query = select * from w | table w | select w.* from w | select id from w union select 99 | (select id from w limit 1) union select 99 | select 1 | select 1::int | values (1) union select 1
select ({query}), ({query})::text, case when true then 0 else ({query}) end;
select (select id from (select (select * from w)) s) from t order by 1;
select (select -t.id as id union select -t.id) from t order by id limit 1;
create view named as select id from (select (table w)::text) s;
alter table w rename id to other;
table named;

-- A literal gets a type for each of its comparisons, also in a stored expression.
create table mixed (r real, n numeric, d date, ts timestamp, s text, i int);
insert into mixed values (0.1, 5, '2020-01-01', '2020-01-01 06:00', '7', 7);
-- @each test = '0.1' in (r, n) | '0.1' between r and n | '2020-01-01 12:00' not in (d, ts) | '007' in (s, i) | ('0.1' collate "C") in (r, n) | '16777217' in (16777216, 1::real, i)
do $$ begin create view tested as select {test} as result from mixed; assert (table tested) = (select {test} from mixed); drop view tested; end $$;
alter table mixed add check ('2020-01-01 12:00' not in (d, ts));
create view printed as select '0.1' in (r, n) as a, '0.1' between r and n as b from mixed;
select pg_get_viewdef('printed');

-- The stored constants do not depend on the settings of a later session.
set datestyle = iso, mdy;
create view frozen as select '01/01/2020 06:00' between ts and '2020-05-05' as a, '01/02/2020' not between d and ts + interval '2 days' as b,
  '01/02/2020' in (d + 1, ts, '2020-05-05', '2020-06-06') as c from mixed;
set datestyle = iso, dmy;
table frozen;
reset datestyle;

-- A single item of IN is compared with =. Several items without columns get a common type.
-- @each test = r in (0.1) | r not in (0.1) | 'a'::char(3) in ('a '::text) | 'a '::varchar in ('a'::char(3)) | r in (0.1, n, 0.5) | r not in (0.1, n, 0.5) | i in ('1.5', n, 2.5) | d in ('2020-01-01 10:00', ts, timestamp '2021-01-01')
select {test} from mixed;

-- @each test = r in (0.1, (select 0.3)) | r in (0.1, random()::numeric + 2) | (select r in (n - 4.9, n)) | '01' in ('1', (select max(i) from mixed)) | n - 4.9 not in ('0.1'::real, '0.1'::real) | '1.5' in (1, 2.5) | (select r in (0.1, (select n))) | array[i] in (array[7], (select array[2])) | array[i] in ('{7}', '{2}') | '7 ' in (select s::char(3)) | ('7 ', 1) in (select s::char(3), 1) | ('7 ', 1) = (select s::char(3), 1) | r in (0.1, count(*) over ()) | i::int2 in ('100000', 1, i)
do $$ begin
  create view tested as select {test} as result from mixed;
  execute 'create view tested_again as ' || pg_get_viewdef('tested');
  raise notice '% % %', (select {test} from mixed), (table tested), (table tested_again);
  drop view tested, tested_again;
end $$;
do $$ declare d date = '2020-01-01'; ts timestamp = '2021-01-01'; i int = 7; begin
  raise notice '% % %', '2020-01-01 10:00' in (d, ts), '01' in ('1', '2', i), '2020-1-2' in (d, '2020-01-02');
end $$;

create domain unequal as int check ('01' not in ('1', value));
select 5::unequal;
create domain tenth as numeric check (0.1::real in (0.1, value));
select 5::tenth;
create unique index on mixed (s) where i not in (1, length(s));
insert into mixed (s, i) values ('7', 7) on conflict (s) where i <> 1 and i <> length(s) do nothing;
create unique index on mixed (d) where n in (5, 6);
insert into mixed (d, n) values ('2020-01-01', 5) on conflict (d) where n = 5 do nothing;
select i in (1, length(s)) from mixed group by i = 1 or i = length(s);

-- The definition of a view keeps the modifier of an array's type.
create view rounded as select array[n / 3]::numeric(2, 1)[] as a, array[['abcd']]::varchar(2)[] as b from mixed;
do $$ begin execute 'create view reloaded as ' || pg_get_viewdef('rounded'); end $$;
table reloaded;
select (select k from cast((select * from (select 1 k) s) as text)) from (select '9' k) z;

-- A join may nest on the right of FULL JOIN without parentheses.
-- @each right = t b join u on b.id = u.a - 8 | t b cross join u | t b full join t c join u on true on b.id = c.id + 3
select count(*), count(a.id), count(b.id) from t a full join {right} on a.id = b.id + 1;

-- A subquery with a star gives its name to a function in FROM.
create table single (k int);
insert into single values (1);
select k.k from cast((select * from single) as int8);
create view converted as select k.k from cast((select * from single) as int8);
alter table single rename k to renamed;
select * from converted;

-- An assignment without a row clears the variable, or the field of a record.
create type nested as (x int, list int[]);
-- @each target = a[1] | n.x | n.list[1] | block.a[1] | block.n.x | r.list[2] | many[1].x
do $$ <<block>> declare a int[] = '{1,2}'; n nested = (1, a); r record = n; many nested[] = array[n];
begin {target} := 5 where false; raise exception '% % % %', a, n, r, many; end $$;
