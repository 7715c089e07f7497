-- A reader that stops early must not get the error of a later row, even if a user's function or a domain computes the rows.
create table t (id int primary key, v int);
insert into t select i, 5 - i from generate_series(1, 3000) i;
create function divides(v int) returns int immutable language plpgsql as 'begin return 10 / v; end';
create function raises(v int) returns int stable language plpgsql as 'begin if v = 0 then raise ''zero''; end if; return v; end';
create function refuses(v int) returns int stable language plpgsql as 'begin if v = 0 then raise insufficient_privilege; end if; return v; end';
create function misses(v int) returns int stable language plpgsql as 'begin if v = 0 then perform from absent; end if; return v; end';
create domain nonzero as int check (value <> 0);
create domain divisor as int check (10 / value <> 77);

-- @each e = divides(v) | raises(v) | refuses(v) | misses(v) | v::nonzero | v::divisor | 10 / v + id::nonzero
select id, {e} from t order by id limit 2;
select id from t where {e} > 0 order by id limit 2;
select exists (select from t where {e} > 0);
select id from (select * from t order by id offset 0) s where {e} > 0 limit 4;
select id from t where {e} > 0 order by id limit 5;

begin;
declare c cursor for select id from t where divides(v) > 0 order by id;
fetch 2 from c;
fetch 2 from c;
fetch 2 from c;
rollback;
