-- Expressions that a plan must not compute in advance, or for rows that the statement does not ask for.

-- A correlated aggregate must not fail for a group without an outer row.
create table item (id int primary key);
insert into item select generate_series(1, 300);
create table attribute (item int, value text, weight float8, n int);
insert into attribute select i % 150 + 1, i::text, 1, 1 from generate_series(1, 600) i;
insert into attribute values (9999, 'n/a', 1e308, 0), (9999, null, 1e308, 0);
analyze item, attribute;
select count(*) from item where (select sum(value::int) from attribute where item = item.id) > 0;
select sum((select max(10 / n) from attribute where item = item.id)) from item;
select count(*) from item where (select count(*) filter (where value::int > 0) from attribute where item = item.id) > 0;
select count(*) from item where (select count(*) from attribute where item = item.id and value::int > 0) > 0;
select count(*) from item where (select sum(weight) from attribute where item = item.id) > 0;
select count((select json_object_agg(value, n) from attribute where item = item.id)) from item;
select count((select string_agg(value, ',' order by value::int) from attribute where item = item.id)) from item;
select sum(case when id > 1 then (select count(*) from attribute where item = 100 / (id - 1)) end) from item;
select count(*) from item where (select sum(n) from attribute where item = item.id) > 0;

-- A literal that becomes a parameter of a shared plan is read as the literal would be.
create domain years as interval year;
create table contract (id int primary key, length interval minute, period interval year, term years, pauses interval minute[], code varchar(3));
insert into contract values (1, '90', '3', '4', '{90}', 'abc  ');
insert into contract values (2, '45', '5', '6', '{150}', '01');
select * from contract order by id;
update contract set length = '30', term = '1' where id = 1;
update contract set length = '2'::interval hour, code = 'abcdef'::varchar(2) where id = 1;
update contract set code = 'abcdef' where id = 3;
select * from contract where id = 1;
select id from contract where id = 2 and '02' between id and code;
-- @direct a parameter cannot have both types, and the servers report different errors for this
select id from contract where id = 2 and '01' in (id, code);

-- An input that reads the clock has a new value in each transaction, at any depth of a type.
create type stamped as (at timestamptz);
create domain moment as timestamptz;
create function fresh() returns text language plpgsql as $$ declare answer text; begin
  execute $q$ select concat(lower('[now,)'::tstzrange) = now(), ('{now}'::timestamptz[])[1] = now()) $q$ into answer; return answer; end $$;
select fresh();
select fresh();
-- @direct in a prepared statement or a parameter, 'now' is read at another step than in PostgreSQL (docs/compatibility.md)
select lower('[now,)'::tstzrange) = now(), lower('{[now,)}'::tstzmultirange) = now(), ('{now}'::timestamptz[])[1] = now(),
  ('(now)'::stamped).at = now(), ('{now}'::moment[])[1] = now(), lower('[now,)'::text::tstzrange) = now(), ('(now)'::text::stamped).at = now();
-- @direct in a prepared statement or a parameter, 'now' is read at another step than in PostgreSQL (docs/compatibility.md)
select lower('[now,)'::tstzrange) = now(), lower('{[now,)}'::tstzmultirange) = now(), ('{now}'::timestamptz[])[1] = now(),
  ('(now)'::stamped).at = now(), ('{now}'::moment[])[1] = now(), lower('[now,)'::text::tstzrange) = now(), ('(now)'::text::stamped).at = now();
-- A definition keeps the value.
set timezone = 'Europe/Berlin';
create table booking (during tstzrange, at timetz, day date, late bool generated always as (at > '12:00') stored);
create index on booking (day) where during && '[now,)';
create index on booking (day) where at > '12:00';
create index on booking ((day > 'today'));
create index on booking ((during::text));

-- A missing operator is reported at [NOT] BETWEEN.
-- @each form = between | not between | between symmetric | not between asymmetric
-- @each bounds = true and 2 | (true) and 2 | 1 and true | 1 + 1 and now() | -1::int::bool and 2
select 1 {form} {bounds};
