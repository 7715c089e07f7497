-- A writer never calls the functions of an index for an old row. Here they add a setting to their argument, and fail if it is 0. So an entry
-- would stay behind, or the statement would fail. Queries use the setting with which the remaining rows were written.
-- @separate the settings and the rows change from statement to statement
create function shift(n int) returns int immutable language plpgsql as $$
  begin return n + 100 / current_setting('kept.divisor')::int; end$$;
set kept.divisor = 1;
set enable_seqscan = off;
set enable_bitmapscan = off;

create table parent (id int primary key);
insert into parent select generate_series(1, 3);
create table t (id int primary key, p int references parent on delete cascade on update cascade, n int, note text);
create unique index t_unique on t (shift(n));
create index t_mixed on t (p, (shift(n) || note) desc) include (note);
create index t_partial on t (n) where shift(n) > 105;
create index t_inverted on t using gin ((array[shift(n), 0]));
create index t_tree on t using gist (int4range(0, shift(n)));
insert into t select i, i % 3 + 1, i, 'a' from generate_series(1, 600) i;
-- These indexes are built from existing rows.
alter table t add exclude using gist (int4range(shift(n), shift(n) + 1) with &&) where (shift(n) > 0);
create index concurrently t_late on t (shift(n) desc nulls last, id);

set kept.divisor = 0;
delete from t where id = 1;
delete from t where id > 20;
delete from parent where id = 3;
merge into t using (values (3), (4)) v (id) on t.id = v.id when matched then delete;

set kept.divisor = 2;
update t set n = n + 1000 where id = 6;
update t set id = -id, n = n + 1000 where id = 7;
-- The key of the new row is that of no old row, but it is the old key of another one in the second statement.
update t set n = n + 1000 where id in (9, 10);
update t set n = 62 where id = 13;
-- The row keeps its key.
update t set n = n + 50 where id = 12 returning n;
set kept.divisor = 0;
delete from t where id in (6, -7, 9, 10, 12);

set kept.divisor = 1;
insert into t values (1, 1, 1, 'b'), (6, 1, 6, 'b'), (12, 1, 12, 'b'), (21, 1, 21, 'b'), (22, 1, null, null);
insert into t values (30, 1, 21, 'c') on conflict (shift(n)) do update set n = 31, note = 'c';
insert into t values (30, 1, 21, 'c') on conflict (shift(n)) do update set n = 32 returning *;
insert into t values (40, 1, 21, 'd');
update t set note = 'e' where id < 13;
update parent set id = 4 where id = 2;
begin;
savepoint a;
delete from t where id < 14;
rollback to a;
update t set n = 2 where id = 1;
update t set n = 3 where id = 1;
delete from t where id = 1;
commit;

create view found as select
  (select array_agg(id order by id) from t where shift(n) > 0) as by_key,
  (select array_agg(id order by id) from (select id from t order by shift(n) desc nulls last, id) x) as by_order,
  (select array_agg(note order by note) from t where p > 0) as by_prefix,
  (select array_agg(n order by n) from t where shift(n) > 105 and n > 0) as by_predicate,
  (select array_agg(id order by id) from t where array[shift(n), 0] @> '{0}') as by_element,
  (select array_agg(id order by id) from t where int4range(0, shift(n)) @> 1) as by_range;
table found;
create extension amcheck;
-- @each index = t_unique | t_mixed | t_partial | t_late
select bt_index_check('{index}', true);

-- A new copy of the table has its own values.
alter table t add extra int default shift(1) + (random() * 0)::int;
reindex index t_unique;
create table copied (like t including all);
insert into copied select * from t;
set kept.divisor = 0;
delete from t where id > 15;
delete from copied;
set kept.divisor = 1;
insert into copied select * from t;
table found;

-- Rows change their partitions.
create table parted (k int, n int) partition by list (k);
create table one partition of parted for values in (1);
create unique index on parted (k, shift(n));
create table two partition of parted for values in (2);
insert into parted values (1, 1), (1, 2), (2, 3);
set kept.divisor = 2;
update parted set k = 3 - k;
set kept.divisor = 0;
delete from parted;
-- @each divisor = 1 | 2
do $$ begin set local kept.divisor = {divisor}; insert into parted select k, n from generate_series(1, 2) k, generate_series(1, 3) n; end $$;

-- The text of a number depends on a setting, although its conversion counts as immutable.
create table measured (f float8, b bytea);
create unique index on measured ((f::text));
create unique index on measured ((b::text));
insert into measured values (1.0 / 3, 'a');
set extra_float_digits = -10;
set bytea_output = escape;
delete from measured;
reset all;
insert into measured values (1.0 / 3, 'a');

-- So do many other results that are or have a text.
create table printed (f float8, b bytea, at timestamptz);
-- @each key = f || ':' | array[f]::text[] | textin(float8out(f)) | json_array(f)::text | b || ':'::text | array[b]::text[] | json_value('1', '$x' passing at as x returning text)
create unique index on printed (({key}));
set timezone = 'UTC';
insert into printed values (1.25, 'a', '2020-01-01');
set extra_float_digits = -14;
set bytea_output = escape;
set timezone = 'Asia/Tokyo';
delete from printed;
reset all;
set timezone = 'UTC';
insert into printed values (1.25, 'a', '2020-01-01');
create table retyped (id int primary key, n numeric);
create unique index on retyped ((true)) where n::text = '1.25';
insert into retyped values (1, 1.25);
alter table retyped alter n type float8;
set extra_float_digits = -14;
delete from retyped;
reset extra_float_digits;
insert into retyped values (2, 1.25);
create type mood as enum ('sad');
create table moods (m mood, s text, price money, t time);
create function safe_mood(s text) returns mood stable language sql as $$select case when s = any (enum_range(null::mood)::text[]) then s::mood end$$;
select safe_mood('sad'), safe_mood('other');
-- @each key = m::text | s::mood | price::text | price::numeric | m || s | s || m | s || s::date | m = 'sad'::text::mood | t::text | s || t
create index on moods (({key}));

-- A row can name an object that is dropped later.
create table documents (config regconfig, body text);
create index on documents using gin (to_tsvector(config, body));
create text search configuration passing (copy = simple);
insert into documents values ('passing', 'hello');
drop text search configuration passing;
delete from documents;

-- An exclusion constraint calls its functions neither for a row that keeps its values, nor for the neighbours of a new row.
create function slot(n int) returns int4range immutable language plpgsql as $$
  begin assert n::text = current_setting('kept.visible'); return int4range(n, n + 2); end$$;
create table booked (n int, note text, exclude using gist (slot(n) with &&) deferrable initially deferred);
-- @each n = 1 | 9 | 5
do $$ begin set kept.visible = {n}; insert into booked values ({n}); end $$;
set kept.visible = 0;
update booked set note = 'x';
delete from booked;

-- The key that is checked is the key that is written.
create sequence calls;
create function fickle(s text) returns text immutable language plpgsql as $$
  begin return case when s = 'new' and nextval('calls') > 1 then 'victim' else s end; end$$;
create table named (id int primary key, s text);
create unique index on named (fickle(s));
insert into named values (1, 'victim'), (2, 'other');
update named set s = 'new' where id = 2;
delete from named where id = 2;
insert into named values (3, 'victim');

-- The function of an index writes to the table.
create table meddled (id int primary key, s text, z int unique);
create function meddle(s text) returns text language plpgsql as $$ begin
  case s
    when 'insert' then insert into public.meddled values (2, 'b', 5);
    when 'delete' then delete from public.meddled where id = 3;
    else
  end case;
  return s;
end$$;
create function innocent(s text) returns text immutable language plpgsql as $$begin return public.meddle(s); end$$;
create index on meddled (innocent(s));
create index on meddled (z, id);
insert into meddled values (1, 'a', 1);
-- @each write = update meddled set s = 'insert', z = 5 | insert into meddled values (4, 'insert', 5) | insert into meddled values (4, 'insert', 5), (5, 'c', 6)
do $$ begin {write}; exception when unique_violation then raise notice 'duplicate'; end $$;
insert into meddled values (3, 'delete', 3);
select (select count(*) from meddled where z > 0) = (select count(s) from meddled where id + 0 > 0);
select bt_index_check('meddled_z_key', true), bt_index_check('meddled_z_id_idx', true);
