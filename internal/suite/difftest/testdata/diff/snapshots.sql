-- What the queries of one session see of each other's writes, and when they compute their rows.
-- @separate the functions write

create table seen (id int primary key);
insert into seen values (1);
create function plant(k int) returns int language plpgsql as $$ begin insert into seen values (k); return k; end $$;
create function plant_stable(k int) returns int stable language sql as 'select plant(k)';
create function size() returns bigint stable language plpgsql as $$ begin return (select count(*) from seen); end $$;
create function size_now() returns bigint language sql as 'select count(*) from seen';
create function noisy(k int) returns int language plpgsql as $$ begin raise notice 'row %', k; return k; end $$;

-- A query and its stable functions do not see the writes of its functions. Its volatile functions do.
begin;
select size(), size_now() from generate_series(2, 4) g where plant(g) > 0;
select plant(g), (select count(*) from seen where id <= g) from generate_series(5, 6) g;
select plant_stable(g), size() from generate_series(7, 8) g;
select plant(id + 10), (select count(*) from seen s where s.id > seen.id) from seen where id < 3 order by id for update;
do $$ begin raise notice '%', array[size(), plant(20), size(), size_now()]; end $$;
rollback;

-- A cursor keeps its snapshot, and computes a row only when it is fetched.
begin;
insert into seen values (2), (3);
declare c cursor for select noisy(id), plant(id + 100), size(), size_now() from seen order by id;
insert into seen values (4);
fetch c;
delete from seen where id = 2;
savepoint s;
insert into seen values (5);
fetch c;
rollback to s;
fetch all c;
select * from seen order by id;
rollback;

-- Its error comes with its row, and not with another statement.
begin;
declare c cursor for select plant(2 - g) from generate_series(0, 1) g;
insert into seen values (9);
fetch c;
select count(*) from seen;
fetch c;
rollback;

-- Its stable functions do not use an index that is newer than the snapshot.
create table wide as select g as id, g as v from generate_series(1, 2000) g;
analyze wide;
create function find(k int) returns int stable language sql as 'select id from wide where v = k';
begin;
declare c cursor for select find(g) from generate_series(1, 3) g;
fetch c;
create index on wide (v);
update wide set v = -v where id = 3;
fetch all c;
select find(3), find(-3);
rollback;

-- It does not see a bulk load or a large write either.
begin;
create table loaded (id int);
declare c cursor for select count(*) from loaded;
declare d cursor for select id from wide where id < 4 order by id for update;
insert into loaded select generate_series(1, 40000);
update wide set v = 0 where id = 2;
insert into loaded select generate_series(1, 40000);
fetch c;
fetch all d;
rollback;

-- A cursor outlives the function that has opened it.
create function open_stable(c refcursor) returns refcursor stable language plpgsql as $$ begin open c for select noisy(id) from seen; return c; end $$;
create function open_insert(c refcursor) returns refcursor language plpgsql as $$ begin
  open c for insert into seen select max(id) + 1 from seen returning id;
  return c;
end $$;
begin;
select plant(2), open_stable('c'), open_insert('d');
insert into seen values (3);
fetch all c;
fetch all d;
rollback;

-- A loop computes ten rows and then fifty at a time, or one at a time where it could commit.
create procedure loop_until(n int) language plpgsql as $$ declare r record; begin
  for r in select plant(g) as id, size() from generate_series(2, 200) g loop
    exit when r.id = n;
  end loop;
  raise notice '% %', r, size_now();
  delete from seen where id > 1;
end $$;
call loop_until(3);
begin;
call loop_until(3);
call loop_until(12);
rollback;
do $$ declare r record; begin for r in select 1 / (100 - g) from generate_series(1, 200) g loop exit; end loop; end $$;
do $$ declare r record; n int = 0; begin
  for r in select id from wide loop
    insert into wide values (-r.id, 0);
    n = n + 1;
  end loop;
  raise notice '%', n;
end $$;

-- A set function in SQL computes its rows on demand in a select list, and all at once in FROM.
create function planted() returns setof int language sql as 'select plant(g) from generate_series(2, 4) g';
create function sizes() returns setof bigint language sql as 'select size_now() + 10 * g from generate_series(1, 3) g';
create function ids() returns setof int language sql as 'select noisy(id) from wide where id between 1 and 3 order by id';
begin;
select planted() limit 1;
select size();
rollback;
begin;
select * from planted() limit 1;
select size();
rollback;
begin;
insert into seen select sizes() returning id;
declare c cursor for select ids();
fetch c;
delete from wide where id = 2;
fetch c;
truncate wide;
rollback;

-- A stable trigger does not see the writes of its statement.
create function report() returns trigger stable language plpgsql as $$ begin raise notice '%', (select count(*) from seen); return new; end $$;
create trigger before before insert on seen for each row execute function report();
create trigger after after insert on seen for each row execute function report();
insert into seen values (2), (3);

-- A deferred trigger comes after those of the functions that its statement has called.
create table early (id int);
create table late (id int);
create function announce() returns trigger language plpgsql as $$ begin raise notice '%', tg_table_name; return null; end $$;
create constraint trigger announce after insert on early initially deferred for each row execute function announce();
create constraint trigger announce after insert on late initially deferred for each row execute function announce();
create function add_early() returns int language sql as 'insert into early values (1) returning id';
insert into late values (1) returning add_early();

-- A FETCH that fails keeps its notices.
begin;
declare c cursor for select 1 / noisy(2 - g) from generate_series(1, 2) g;
fetch all c;
rollback;

-- A stable function does not use a new index of a temporary table either.
create temp table scratch as select g as v from generate_series(1, 3000) g;
analyze scratch;
create function matches(k int) returns bigint stable language plpgsql as $$ begin return (select count(*) from scratch where v = k); end $$;
begin;
declare c cursor for select matches(1);
create index on scratch (v);
fetch c;
rollback;

-- WHERE CURRENT OF checks its cursor also if the table is empty.
create table emptied (id int primary key);
analyze emptied;
begin;
declare c cursor for select * from emptied for update;
fetch c;
delete from emptied where current of c;
rollback;

-- A deferred foreign key is checked before the deferred triggers of the row's last change.
create table owner (id int primary key);
create table owned (id int primary key, owner int references owner deferrable initially deferred, v int);
insert into owned values (1, null, 0), (2, null, 0);
create sequence fired;
create function count_firing() returns trigger language plpgsql as $$ begin perform nextval('fired'); return null; end $$;
create constraint trigger counted after update on owned initially deferred for each row execute function count_firing();
begin;
update owned set owner = 9 where id = 1;
update owned set v = 1 where id = 2;
update owned set owner = 9 where id = 1;
update owned set v = 2 where id = 2;
commit;
select nextval('fired');

-- A query takes its snapshot before the arguments of EXECUTE, and a write takes it afterwards.
create table noted (v int);
create function note(k int) returns int language plpgsql as $$ begin insert into noted values (k); return k; end $$;
prepare counting(int) as select count(*), $1 from noted;
execute counting(note(1));
execute counting(note(2));
prepare raising(int) as update noted set v = v + $1;
execute raising(note(3));

-- A cursor reads large objects at its snapshot.
select lo_from_bytea(7001, 'old');
begin;
declare c cursor for select lo_get(7001) from generate_series(1, 2);
declare d cursor for select loread(lo_open(7001, 262144), 10);
declare e cursor for select lo_get(7002);
select lo_put(7001, 0, 'newer'), lo_from_bytea(7002, 'later');
fetch c;
fetch d;
select lo_get(7001);
select lo_unlink(7001);
fetch c;
fetch e;
rollback;

-- A volatile function in the CHECK of a domain sees the earlier rows of its statement.
create function is_unused(k int) returns bool language plpgsql as $$ begin return not exists (select from tickets where no = k); end $$;
create domain ticket as int check (is_unused(value));
create table tickets (no ticket);
insert into tickets select g / 2 from generate_series(1, 3) g;
insert into tickets select g from generate_series(1, 3) g;
update tickets set no = 10 + no / 2;
select * from tickets order by 1;

-- The arguments of EXECUTE can also call a function through an operator. All kinds of writes see its rows.
create function note_sum(a int, b int) returns int language sql as 'select note(a + b)';
create operator ### (leftarg = int, rightarg = int, function = note_sum);
prepare locking(int) as select $1 from noted for update;
prepare returning_all(int) as update noted set v = $1 returning v;
prepare deleting(int) as with d as (delete from noted where v = $1 returning v) select count(*) from d;
execute counting(1 ### 2);
execute returning_all(note(6));
execute deleting(note(6));
execute locking(note(7));

-- The stable functions of deferred triggers do not see the writes of other deferred triggers.
create table watched (v int);
create table echoed (v int);
create function echo() returns trigger language plpgsql as $$ begin insert into echoed values (new.v); return null; end $$;
create function watch() returns trigger stable language plpgsql as $$
begin raise notice '% watched, % echoed', (select count(*) from watched), (select count(*) from echoed); return null; end $$;
create constraint trigger a after insert on watched initially deferred for each row execute function echo();
create constraint trigger b after insert on watched initially deferred for each row execute function watch();
begin;
insert into watched values (1), (2);
commit;
begin;
insert into watched values (3), (4);
set constraints all immediate;
commit;
do $$ begin insert into watched values (5); set constraints all immediate; set constraints all deferred; insert into watched values (6); end $$;

-- The functions of a cursor see later changes of definitions, unless the planner has replaced their calls.
create function version_plain() returns int language plpgsql as 'begin return 1; end';
create function version_nested() returns int language plpgsql as 'begin return version_plain(); end';
create function version_sql() returns int language sql as 'select 1 from generate_series(1, 1)';
create function version_inlined() returns int language sql as 'select 1';
create function version_folded() returns int immutable language plpgsql as 'begin return 1; end';
create function version_set() returns setof int language sql as 'values (1), (1)';
create view versioned as select 1 as v;
create function version_of_view() returns int stable language plpgsql as 'begin return (select v from versioned); end';
begin;
declare c cursor for select version_plain(), version_nested(), version_sql(), version_of_view() from generate_series(1, 2);
declare d cursor for select version_plain(), version_nested(), version_sql(), version_of_view();
-- @optimized the function is inlined
declare e cursor for select version_inlined(), version_folded();
declare f cursor for select version_set();
fetch c;
fetch f;
create or replace function version_plain() returns int language plpgsql as 'begin return 2; end';
create or replace function version_sql() returns int language sql as 'select 2 from generate_series(1, 1)';
create or replace function version_inlined() returns int language sql as 'select 2';
create or replace function version_folded() returns int immutable language plpgsql as 'begin return 2; end';
create or replace function version_set() returns setof int language sql as 'values (2), (2)';
create or replace view versioned as select 2 as v;
fetch c;
fetch d;
fetch e;
fetch all f;
rollback;

-- A set function in a cursor keeps the lock on its table after ROLLBACK TO, unless the cursor is closed too.
create table scanned as select generate_series(1, 5000) as v;
create function scan_all() returns setof int language sql as 'select v from scanned';
create view scan_locks as select mode from pg_locks where relation = 'scanned'::regclass and pid = pg_backend_pid();
begin;
savepoint s;
declare c cursor for select scan_all();
move c;
rollback to s;
select * from scan_locks;
declare c cursor for select scan_all();
savepoint s;
move c;
delete from scanned where v = 0;
rollback to s;
select * from scan_locks;
select 1 / 0;
rollback to s;
select * from scan_locks;
move all c;
rollback;
-- The stable functions in the arguments of CALL do not see the writes of the volatile ones.
create table called (a int);
create function add_called() returns int language sql as 'insert into called values (1) returning 0';
create function count_called() returns bigint stable language plpgsql as 'begin return (select count(*) from called); end';
create procedure echo_called(a int, b bigint) language plpgsql as $$begin raise notice '% %', b, count_called(); end$$;
call echo_called(add_called(), count_called());
do $$begin call echo_called(0, add_called() + count_called()); end$$;
drop table called;
drop routine add_called, count_called, echo_called;
