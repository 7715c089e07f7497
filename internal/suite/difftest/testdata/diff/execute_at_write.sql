-- A write needs EXECUTE only for the expressions that it evaluates. The actions of foreign keys need it for the owner alone.
create role write_owner;
create role write_user;
grant create on schema public to write_owner;
create table parent (id int primary key, v int);
insert into parent select generate_series(1, 20);
grant references on parent to write_owner;
grant all on parent to write_user;
create function revoked(int) returns int immutable language plpgsql as 'begin return $1; end';
set role write_owner;
create function private(int) returns int immutable language plpgsql as $$
begin
  if current_user <> 'write_owner' then raise notice 'call % has the rights of another role', $1; end if;
  return $1;
end $$;
revoke execute on function private from public;

create table by_check (id int references parent on update cascade on delete cascade check (private(id) > 0));
create table by_column (id int references parent on update cascade on delete cascade, g int generated always as (private(id)) stored);
create table by_index (id int references parent on update cascade on delete cascade);
create index on by_index (private(id)) where private(id) > 0;
create table by_default (id int default private(20) references parent on update set default on delete set default);
create table by_key (id int references parent on update cascade on delete cascade) partition by range (private(id));
create table low partition of by_key for values from (0) to (10);
create table high partition of by_key default;
insert into by_check values (1), (2);
insert into by_column values (1), (2);
insert into by_index values (1), (2);
insert into by_default values (1), (2);
insert into by_key values (1), (2);
grant all on by_check, by_column, by_index, by_default, by_key, low to write_user;

set role write_user;
insert into parent values (21);
insert into parent values (22), (23) on conflict (id) do update set v = 1;
update parent set v = 2;
update parent set id = 100 where id = 1;
delete from parent where id = 2;
merge into parent using (values (100)) s (id) on parent.id = s.id when matched then update set id = 1;
set role write_owner;
select * from by_check, by_column, by_index, by_key;
set role write_user;
select * from by_default;
select * from by_key where id = 1;

-- Direct writes need the privilege.
insert into by_default values (3);
insert into by_default default values;
-- @each t = by_check | by_column | by_index | by_key | low
insert into {t} values (3);
update {t} set id = 3;
update by_check set id = 3 where id < 0;
-- @each u = by_check | by_column | by_key
delete from {u};
delete from by_index;

-- Constant arguments are not evaluated either.
set role write_owner;
create table constants (id int primary key, up int references constants on delete cascade check (private(1) > 0));
grant all on constants to write_user;
insert into constants values (1, null), (2, 1);
set role write_user;
begin;
delete from constants where id = 1;
insert into constants values (3);
rollback;

-- Each partition and each child has its own expressions.
set role write_owner;
create table parted (id int, v int) partition by list (id);
create table open partition of parted for values in (1);
create table closed partition of parted (check (private(id) > 0)) for values in (2);
create table failing partition of parted (check (1 / 0 > 0)) for values in (3);
create table base (id int, v int);
create table derived (check (private(v) > 0)) inherits (base);
insert into base values (1);
insert into derived values (2);
grant all on parted, base to write_user;
set role write_user;
insert into parted values (1);
insert into parted values (2);
insert into parted values (3);
set role write_owner;
drop table failing;
set role write_user;
update parted set v = 1;
update parted set id = 2;
delete from parted;
update base set v = 1 where id = 1;
update base set v = 1 where id = 2;
delete from base;

-- An expression that cannot be bound matters only to an action that needs it.
set role write_owner;
create function endless(x int default 1) returns int immutable language sql as 'select $1';
create table unbound (id int references parent on update cascade on delete cascade check (endless() > 0));
insert into unbound values (5), (6);
create or replace function endless(x int default endless()) returns int immutable language sql as 'select $1';
set role write_user;
insert into parent values (24) returning id;
delete from parent where id = 5;
do $$ begin update parent set id = 60 where id = 6; exception when statement_too_complex then raise notice '%', sqlerrm; end $$;

-- ON DELETE CASCADE does not lend the privileges of the statement's role to the owner.
set role write_owner;
create table cascaded (id int references parent on delete cascade);
create index on cascaded (revoked(id));
insert into cascaded values (7);
reset role;
revoke execute on function revoked from public;
delete from parent where id = 8;
delete from parent where id = 7;

set client_min_messages = warning;
drop owned by write_owner, write_user cascade;
drop role write_owner, write_user;
