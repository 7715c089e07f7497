-- Nothing that the server has planned or bound before may keep the settings or the time of its first use.
create schema wide;
create schema narrow;
create function wide.bound() returns int language sql as 'select 10';
create function narrow.bound() returns int language sql as 'select 1';
set check_function_bodies = off;
create type letter as enum ('a');
create function to_int(letter) returns int language sql as 'select bound()';
create cast (letter as int) with function to_int as assignment;
create function converted() returns int language plpgsql as $$declare v letter := 'a'; x int; begin select v into x; return x; end$$;
set search_path = wide, public;
select converted();
set search_path = narrow, public;
select converted();
reset search_path;

prepare from_json as select json_value('"2020-01-01 00:00"', '$' returning timestamptz) at time zone 'UTC',
  json_value('"01/02/03"', '$' returning date) - '2000-01-01'::date, json_value('"2020-01-01T00:00:00Z"', '$.datetime()' returning text),
  (json_query('["2020-01-01 00:00"]', '$' returning timestamptz[]))[1] at time zone 'UTC';
set timezone = 'UTC';
execute from_json;
set timezone = 'Asia/Tokyo';
set datestyle = 'ISO, DMY';
execute from_json;

select json_value('"now"', '$' returning timestamptz) = now(), json_query('"now"', '$' returning timestamptz omit quotes) = now();
select json_value('"now"', '$' returning timestamptz) = now(), json_query('"now"', '$' returning timestamptz omit quotes) = now();
create table stamped (at timestamptz default json_value('"now"', '$' returning timestamptz), doc jsonb);
create index on stamped (json_value(doc, '$.n' returning int));
insert into stamped default values returning at = now();
insert into stamped default values returning at = now();
