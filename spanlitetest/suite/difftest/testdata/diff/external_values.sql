-- Large values are stored apart from their rows. Each way to read or change a row must find them, and keep them.
create function big(n int) returns text immutable language sql as 'select repeat(md5(n::text), 200)';
create table owner (id int primary key);
insert into owner select generate_series(0, 9);
create table doc (id int primary key, owner int references owner on update cascade on delete cascade, code int unique, n int check (n < 100),
  body text, data jsonb, list int[], size int generated always as (length(body)) stored);
create index on doc (md5(body), n);
create view sums as select id, owner, code, n, md5(body) body, md5(data::text) data, cardinality(list), size from doc order by id;
insert into doc select g, g % 3, g, 0, case when g % 4 > 0 then big(g) else 'small' end, jsonb_build_object('a', big(-g)),
  array(select generate_series(g, 2000)) from generate_series(1, 9) g;
analyze doc;
table sums;
select count(*) from doc where body is not null and data is not null;
select count(*), max(id), sum(length(body)) from doc where body like '%c4%';
select id from doc order by id desc limit 2;
select id from doc where id > 7 order by id;
select id, md5(body) from (select * from doc order by code % 5, id limit 3 offset 1) d;
select o.id, md5(d.body) from owner o join doc d on d.id = o.id + 5 order by 1;

update doc set n = 1 where id = 1;
update doc set n = 2 where owner = 2 returning md5(old.body), md5(new.data::text);
update doc set n = 100 where id = 1;
update doc set body = 'short' where id = 2;
update doc set body = big(40) where id = 4;
update doc set body = body, data = null where id = 5;
update doc set body = body || 'x' where id in (5, 6);
update doc set id = id + 10 where id > 7;
update owner set id = 20 where id = 1;
insert into doc (id, body) values (1, big(50)), (30, big(51)) on conflict (id) do update set n = length(doc.data::text) % 100;
insert into doc (id, body) values (1, big(52));
insert into doc (id, code, body) values (31, 1, big(52));
merge into doc using (values (3), (6), (32)) s (k) on id = k when matched and body like '%x' then delete
  when matched then update set n = 3 when not matched then insert (id, body) values (k, big(k));
table sums;
select id from doc where md5(body) = md5(big(3)) and n = 3;

-- A reader keeps its versions while its own transaction changes them.
begin;
update doc set body = repeat(big(id), 200);
declare c cursor for select id, md5(body) from doc order by id;
fetch 1 from c;
update doc set body = big(60);
fetch all from c;
rollback;
create function rewrite() returns int language sql as 'update doc set body = big(61); select 1';
begin;
update doc set body = repeat(big(id), 200);
select id, md5(body), rewrite() from doc order by id;
rollback;
begin;
select id, md5(body) from doc where rewrite() = 1 order by id;
rollback;
begin;
select id, md5(body) from doc where id = 3 and rewrite() = 1;
savepoint s;
delete from doc;
rollback to s;
table sums;
rollback;

-- Schema changes read the values, and copy them.
alter table doc add check (body <> big(3));
create index concurrently on doc (length(data::text));
alter table doc add extra text default big(70), add serial_number serial;
alter table doc add later text default big(71);
update doc set n = 4 where id < 4;
select id, md5(extra), md5(later) from doc order by id;
alter table doc drop extra;
update doc set n = 5 where id < 5;
delete from owner where id = 0;
table sums;

-- Keys can be large too.
create table word (id int primary key, w text unique);
create table usage (id int primary key, w text references word (w) on update cascade) partition by range (id);
create table usage1 partition of usage for values from (0) to (10);
create table usage2 partition of usage for values from (10) to (20);
insert into word values (1, big(1));
insert into usage values (1, big(1));
update word set w = big(2);
update usage set id = 11;
select id, md5(w) from usage2;
