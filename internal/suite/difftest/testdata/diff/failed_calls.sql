-- Planning, scans and projections try some expressions and ignore their errors. A function that fails there must leave nothing behind.
-- @separate the sequence makes only the first call fail
create table account (id int primary key, balance int check (balance >= 0));
insert into account values (1, 0), (2, 100);
create table many (a int primary key, b int);
insert into many select i, i from generate_series(1, 60000) i;
analyze many;

-- Each function does a part of its work, and then fails with an error of class 22.
create function writes(source text) returns bool language plpgsql as $$begin update account set balance = balance + 1000 where id = 1; update account set balance = 0 where id = source::int; return true; end$$;
create function opens(source text) returns bool stable language plpgsql as $$declare c refcursor := 'leaked'; begin open c for table account; return source::int > 0; end$$;
create function sets(source text) returns bool stable language plpgsql as $$begin perform set_config('app.bypass', 'on', false); return source::int > 0; end$$;
create view traces as select (select sum(balance) from account) as total, (select count(*) from pg_cursors where name = 'leaked') as cursors, coalesce(current_setting('app.bypass', true), '') as bypass;

-- The first call fails, and all further ones succeed. So a second evaluation would hide the error.
create sequence calls;
create function first_fails(failing text) returns bool language plpgsql as $$begin if nextval('calls') = 1 then execute format('select %I(''x'')', failing); end if; return true; end$$;
create function constant(failing text) returns bool immutable language plpgsql as $$begin return first_fails(failing); end$$;
create function steady(failing text) returns bool stable language plpgsql as $$begin return first_fails(failing); end$$;
create domain tried as text check (first_fails(value));
create type holder as (v tried);
create type label as enum ('writes', 'opens', 'sets');
create function label_to_json(l label) returns json language plpgsql as $$begin return to_json(first_fails(l::text)); end$$;
create cast (label as json) with function label_to_json(label);

-- attempt runs a query, in which @ names a failing function, and shows the traces.
-- It does not matter whether the error reaches it, but its handler removes the traces only then.
create function attempt(query text, failing text) returns setof traces language plpgsql as $$begin perform setval('calls', 1, false); begin execute replace(query, '@', quote_literal(failing)); exception when data_exception then null; end; return query table traces; end$$;

-- @each f = writes | opens | sets
-- @each call = constant(@) | steady(@) | @::text::tried | pg_input_is_valid(@, 'tried') | json_value(to_jsonb(@::text), '$' returning tried) | jsonb_populate_record(null::holder, jsonb_build_object('v', @::text)) | jsonb_populate_record_valid(null::holder, jsonb_build_object('v', @::text)) | to_json(@::label)
select * from attempt($q$select {call}$q$, '{f}');
select * from attempt($q$select {call} from account$q$, '{f}');
select * from attempt($q$select id from account where id > 0 and ({call}) is not null limit 1$q$, '{f}');
select * from attempt($q$select count(*) from many where case when a + b < 0 then ({call})::text = '' else true end$q$, '{f}');
select * from attempt($q$select max(coalesce(b::text, ({call})::text)) from many$q$, '{f}');
select * from attempt($q$select count(*) from many where a + b < 0 and b::text = ({call})::text$q$, '{f}');

-- No row reaches the function, so it must not run, even if it would succeed.
begin;
select count(*) from many where case when a + b < 0 then opens('1') else true end;
table traces;
commit;

-- The check of a domain may keep its value. A later assignment to an element must not change it.
create function keeps(v int[]) returns bool language plpgsql as $$declare c refcursor := 'kept'; begin open c for select v; return true; end$$;
create domain kept_list as int[] check (keeps(value));
begin;
do $$declare a int[]; begin a[1] := 1; a[2] := 2; perform a::kept_list; a[1] := 9; end$$;
fetch kept;
commit;
