-- Numbers of parameters count the OUT parameters too.
create function out_first(out a text, b text, inout c text, d text) language plpgsql as $$begin $1 := concat($2, $3, $4); $3 := $4; end$$;
select * from out_first('b', 'c', 'd');
create function aliased(out a int, int) language plpgsql as $$declare b alias for $2; r alias for $1; begin r := b + 1; end$$;
select aliased(1);
create procedure poly_out(out a int, b anyelement, out c anyelement) language plpgsql as $$begin a := 1; c := b; end$$;
call poly_out(null, 'x'::text, null);
create procedure poly_inout(inout b anyelement) language plpgsql as $$begin b := b + b; end$$;
call poly_inout(2.5);
create function doubled(anyelement) returns anyelement language plpgsql as $$declare r alias for $0; begin r := $1 + $1; return r; end$$;
select doubled(2), doubled(2.5);

-- arguments for OUT parameters
create procedure next_of(inout n int) language plpgsql as $$begin n := n + 1; end$$;
create function by_number(int) returns int language plpgsql as $$begin call next_of($1); return $1; end$$;
select by_number(1);
create function by_label(n int) returns int language plpgsql as $$declare n int := 10; begin call next_of(by_label.n); return by_label.n + n; end$$;
select by_label(1);
create function same_name(same_name int) returns int language plpgsql as $$begin same_name.same_name := 7; return same_name; end$$;
select same_name(1);

-- A handler does not catch the conversion of the result.
create function try_int(t text) returns int language plpgsql as $$begin return t; exception when others then return -1; end$$;
select try_int('1');
select try_int('x');
create domain present as int not null;
create function try_present() returns present language plpgsql as $$begin return null; exception when others then return 1; end$$;
select try_present();

-- INTO assigns columns to fields, even if the only column is a row.
create type point2 as (x int, y int);
create table wrapper (p point2);
insert into wrapper values ('(1,2)');
do $$declare w wrapper; begin select * into w from wrapper; raise notice '%', w; for w in table wrapper loop raise notice '%', w.p; end loop; end$$;
create type names as (a text, b text);
do $$declare n names; begin select row('a', 'b')::names into n; raise notice '% and %', n.a, n.b; end$$;
do $$declare n present := 1; begin select n into n where false; raise notice '%', n; end$$;

-- statements without a result
create table plain (k int);
do $$declare n int := 1; begin insert into plain values (1) into n; raise notice '%', n; end$$;
do $$declare n int := 1; begin execute 'insert into plain values (1)' into n; raise notice '%', n; end$$;
do $$declare r record; begin for r in insert into plain values (1) loop end loop; end$$;
do $$declare r record; n int := 0; begin for r in select from wrapper loop n := n + 1; end loop; raise notice '%', n; end$$;
create function no_tuples() returns setof int language plpgsql as $$begin return query insert into plain values (1); end$$;
select no_tuples();
table plain;

-- RETURN QUERY respects the lengths of the columns.
create table short (s varchar(3), n numeric(3, 1));
insert into short values ('abc', 1);
create function shorts(q text) returns setof short language plpgsql as $$begin return query execute q; end$$;
select * from shorts('table short');
select * from shorts('select s, n from short union all select s, n from short order by 1');
insert into short select * from shorts('select ''abcdef''::varchar, n from short');
insert into short select * from shorts('select s, 1.2345 from short');
table short;
create function lengths() returns table (s varchar(3), n numeric(3, 1)) language plpgsql as $$begin return query select 'abcdef'::varchar, 1.2345; end$$;
select * from lengths();

-- default messages and codes of RAISE
create function raised(code text) returns text language plpgsql as $$begin execute 'do ' || quote_literal('begin ' || code || '; end'); return null; exception when others then return sqlstate || ' ' || sqlerrm; end$$;
select raised('raise using errcode = ''unique_violation''');
select raised('raise using errcode = ''23505''');
select raised('raise using errcode = ''other''');
select raised('raise using errcode = ''00000''');
select raised('raise using detail = ''d''');
select raised('raise using message = '''', errcode = ''23505''');
select raised('raise sqlstate ''22012''');
select raised('raise division_by_zero using hint = ''h''');

-- An error does not change FOUND.
do $$begin perform 1; begin perform 1 / (count(*) - count(*)) from plain; exception when others then raise notice '%', found; end; end$$;
do $$begin perform 1 where false; begin for i in 1..2 loop raise 'x'; end loop; exception when others then raise notice '%', found; end; end$$;

-- a loop as the first statement of a loop
do $$begin <<a>> loop loop exit a; end loop; end loop; while true loop loop return; end loop; end loop; end$$;

-- The context has the callers.
create function stack() returns text language plpgsql as $$declare s text; begin get diagnostics s = pg_context; return s; end$$;
create function stack_of_error() returns text language plpgsql as $$declare s text; begin raise 'x'; exception when others then get stacked diagnostics s = pg_exception_context; return s; end$$;
do $$declare s text; begin s := stack(); raise notice '%', s; s := stack_of_error(); raise notice '%', s; end$$;

-- A new cursor never replaces an open one.
create function next_name() returns text language plpgsql as $$declare c refcursor; begin open c for select; close c; return format('<unnamed portal %s>', substring(c::text from '\d+')::int + 1); end$$;
do $$declare a cursor for values (1), (2), (3); b refcursor; begin a := next_name(); for r in a loop b := null; open b for select 0; raise notice '% %', r, a::text = b::text; commit; end loop; end$$;
create function opens(c refcursor) returns int language plpgsql as $$begin open c for select 1; return 1; end$$;
do $$declare c cursor (n int) for select n; begin c := 'twice'; open c(opens('twice')); end$$;
do $$declare c refcursor := 'twice'; begin open c for execute 'select ' || opens(c); end$$;
close twice;

-- A repeated conversion begins with the same value.
create function to_names(int) returns names language plpgsql as $$begin return row($1::text, 'b'::text); end$$;
create cast (int as names) with function to_names as assignment;
create function converted() returns names language plpgsql as $$declare n names; i int := 7; begin n := i; return n; end$$;
select converted();

-- A loop refuses a statement without a result before it runs.
create table not_returned (n bigint);
create sequence not_drawn;
do $$ declare r record; begin for r in insert into not_returned values (nextval('not_drawn')) loop end loop; end $$;
select is_called from not_drawn;
create function returns_nothing() returns setof int language plpgsql as $$ begin return query insert into not_returned values (nextval('not_drawn')); end $$;
select returns_nothing();
select is_called from not_drawn;
