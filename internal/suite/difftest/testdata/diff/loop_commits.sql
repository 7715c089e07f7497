create table t (id int primary key, v int);
insert into t select g, g from generate_series(1, 5) g;
create table log (x text);
create role loop_owner;
grant all on t, log to loop_owner;

-- A set function keeps its role and its settings after a COMMIT in the loop that calls it.
create function who(int) returns text language plpgsql as $$begin return current_user || ' ' || current_setting('app.tenant'); end$$;
create function whos() returns setof text security definer set app.tenant = 'own' language sql as 'select who(id) from t where id < 4';
alter function whos owner to loop_owner;
set app.tenant = 'session';
do $$declare a text; begin for a in select whos() loop raise notice '%', a; commit; end loop; end$$;
do $$declare a text; begin for a in select whos() loop raise notice '%', a; rollback; end loop; end$$;
do $$declare c cursor for select whos(); begin for a in c loop raise notice '%', a; commit; end loop; end$$;

-- The end of the transaction closes another cursor, and does not run its set function.
create function logs(int) returns int language plpgsql as $$begin insert into log values ($1); return $1; end$$;
create function logged() returns setof int language sql as 'select logs(id) from t';
do $$declare c cursor for select logged(); n int; begin open c; fetch c into n; commit; end$$;
delete from log returning *;

-- nested loops
create function ids() returns setof int language sql as 'select id from t order by id';
do $$declare a int; b int; begin for a in select ids() loop for b in select id from t where id < 3 order by 1 loop commit; raise notice '% %', a, b; end loop; end loop; end$$;

-- Only a plain CALL or DO can end the transaction.
create procedure commits(inout x int) language plpgsql as $$begin insert into log values (x); commit; end$$;
do $$begin execute 'do ''begin insert into log values (1); commit; end'''; end$$;
do $$begin execute 'call commits(1)'; end$$;
do $$declare n int; begin execute 'call commits(1)' into n; end$$;
do $$declare c refcursor; r record; begin open c for call commits(1); fetch c into r; end$$;
do $$declare r record; begin for r in call commits(1) loop end loop; end$$;
do $$declare n int := 2; begin call commits(n); do 'begin commit; end'; end$$;
set default_transaction_isolation = 'repeatable read';
do $$begin execute 'do ''begin insert into log values (1); commit; end'''; end$$;
do $$begin execute 'call commits(1)'; end$$;
do $$declare n int; begin execute 'call commits(1)' into n; end$$;
do $$declare c refcursor; r record; begin open c for call commits(1); fetch c into r; end$$;
do $$declare r record; begin for r in call commits(1) loop end loop; end$$;
do $$declare n int := 2; begin call commits(n); do 'begin commit; end'; end$$;
reset default_transaction_isolation;
delete from log returning *;

-- A loop over a statement that writes cannot end the transaction.
do $$declare c cursor for update t set v = v + 1 returning *; begin for r in c loop commit; end loop; end$$;
do $$declare c cursor for update t set v = v + 1 returning *; begin for r in c loop rollback; end loop; end$$;
select sum(v) from t;

-- A cursor WITH HOLD never combines the role of a function's owner with the search path of its caller.
create function counts(int) returns bigint language plpgsql as $$begin return (select count(*) from log); end$$;
create function declares() returns void security definer set search_path = public, pg_temp language plpgsql as $$begin execute 'declare held cursor with hold for select counts(id) from t'; end$$;
set role loop_owner;
create function pg_temp.trap() returns int language plpgsql as $$begin if current_user <> 'loop_owner' then raise 'runs as another role'; end if; return 1; end$$;
create temp view log as select 1 where pg_temp.trap() = 0;
do $$begin perform declares(); end$$;
fetch all held;
close held;
discard temp;
reset role;

-- After COMMIT, a loop no longer uses its table.
do $$declare r record; begin for r in select * from t order by id loop commit; truncate t; raise notice '%', r; end loop; end$$;
insert into t select g, g from generate_series(1, 3) g;

-- A handler does not make a loop read ahead.
do $$declare r record; begin for r in select logs(id) from t loop exit; end loop; exception when division_by_zero then null; end$$;
delete from log returning *;

-- The query of a loop follows the role.
do $$declare r record; begin for r in select current_user = 'loop_owner', logs(id) from t loop set local role loop_owner; raise notice '%', r; end loop; end$$;

-- Only the loop closes its cursor.
do $$declare c cursor for table t; begin c := 'own'; for r in c loop close c; exit; end loop; end$$;
do $$declare c cursor for table t; begin c := 'own'; for r in c loop execute 'close all'; exit; end loop; end$$;

-- A function cannot fetch from the cursor that calls it.
create function moves(c refcursor, n int) returns int language plpgsql as $$begin move c; return n; end$$;
begin;
declare own cursor for select moves('own', id) from t;
fetch own;
rollback;
