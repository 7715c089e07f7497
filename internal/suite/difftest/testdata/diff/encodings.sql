-- Each byte of each encoding, and each character that one of them could have.
create function decoded(e name) returns text language plpgsql as $$ declare s text = ''; begin for b in 1..255 loop begin s = s || convert_from(set_byte('\x00', 0, b), e); exception when untranslatable_character then s = s || '<' || b || '>'; end; end loop; return s; end $$;
create function encoded(e name) returns text language plpgsql as $$ declare s text = ''; c int; begin for c in select generate_series(128, 1800) union all select generate_series(3584, 3700) union all select generate_series(7680, 9700) loop begin s = s || c || convert_to(chr(c), e)::text; exception when untranslatable_character then null; end; end loop; return s; end $$;
-- @each first = 8 | 11 | 14 | 17 | 20 | 23 | 26 | 29 | 32
select pg_encoding_to_char(e), md5(decoded(pg_encoding_to_char(e))), md5(encoded(pg_encoding_to_char(e))) from generate_series({first}, {first} + 2) e order by e;
select e, pg_encoding_to_char(e), pg_char_to_encoding(pg_encoding_to_char(e)) from generate_series(-1, 42) e order by e;
-- @each name = iso-8859-1 | Windows_1251 | koi8 | alt | unicode | sql_ascii | mskanji | nosuch
select pg_char_to_encoding('{name}');
-- @each e = latin1 | utf8 | sql_ascii | nosuch
-- @each b = \xc3a4 | \xe4 | \x6100
select length('{b}'::bytea, '{e}');
-- @each known = latin1 | utf8 | sql_ascii
select convert('{b}', '{known}', '{known.2}');

create type mood as enum ('müde');
create type pair as (n int, s varchar(5));
create type words as range (subtype = text);
create domain word as text;
create table "größe" ("ä" text, m mood, p pair, w words, d word, j jsonb, l text[], n name, c char(3), b bytea);
insert into "größe" values ('ü', 'müde', (1, 'ö'), '[a,ä)', 'é', '{"ß": 1}', '{à,null}', 'ñ', 'ç', '\xc3a4');
create view all_types as select * from "größe";
set client_encoding = 'nosuch';
set client_encoding = 'iso-8859-1';
select pg_client_encoding(), current_setting('client_encoding');
-- The texts of this file are in UTF-8, so the server now sees two characters for each accented letter.
select length('ä'), ascii('ä'), 'ä' as "ö";
select m, w, d, j, l, n, c, b from all_types;
select * from all_types;
select chr(8364);
select array[chr(8364)];
select chr(228)::int;
copy (select * from all_types) to stdout with (header);
copy (select chr(228)) to stdout with (encoding 'utf8');
copy (select chr(8364)) to stdout;
copy (select chr(8364)) to stdout with (encoding 'win1252');
copy (select 1) to stdout with (encoding 'nosuch');
set client_encoding = win1252;
select chr(8364);
select 'Ł';
begin;
set names 'sql_ascii';
select pg_client_encoding(), chr(8364);
rollback;
show client_encoding;
reset client_encoding;
select * from all_types;
