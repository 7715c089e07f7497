-- Statements that are fast in PostgreSQL, and that have been very slow in some database. cliffs.go describes the format.

=== one row in demand
create table hot(id int primary key, n int); insert into hot values (1, 0);
--- hot-row-200 200 1
update hot set n = n + 1 where id = 1;
--- hot-row-8 8 0.8
update hot set n = n + 1 where id = 1;
--- hot-row-100 100 1
update hot set n = n + 1 where id = 1;
--- hot-row-1000 1000 1
update hot set n = n + 1 where id = 1;
--- advisory-lock-8 8 0.8
select pg_advisory_xact_lock(1);
--- advisory-lock-100 100 1
select pg_advisory_xact_lock(1);
--- advisory-lock-1000 1000 1
select pg_advisory_xact_lock(1);
--- table-lock-100 100
begin;
lock table hot;
commit;
--- hot-row-in-block 100
begin;
select n from hot where id = 1 for update;
update hot set n = n + 1 where id = 1;
commit;
--- hot-upsert 100
insert into hot values (1, 1) on conflict (id) do update set n = hot.n + 1;

=== a filter that a parameter switches off
-- beside: update orders set customer = customer + 1 where id % 2 = 0
create table orders(id int primary key, customer int); insert into orders select g, g % 20000 from generate_series(1, 200000) g; create index on orders(customer);
--- optional-filter 1 0.5
\set c random(1, 20000)
select * from orders where (:c::int is null or customer = :c);

=== two arrays on one index
-- beside: insert into member select g % 20000, -g from generate_series(1, 100000) g
create table member(team int, person int, primary key (team, person)); insert into member select g % 20000, g from generate_series(1, 50000) g;
--- two-arrays 1 0.5
select count(*) from member where team = any (array(select generate_series(1, 700))) and person = any (array(select generate_series(1, 700)));

=== small columns of wide rows
create table doc(id int primary key, owner int, title text, body text); create index on doc(owner);
insert into doc select g, g % 10, 't' || g, (select string_agg(md5(g::text || h), '') from generate_series(1, 1600) h) from generate_series(1, 1000) g;
--- wide-row-read 1 0.5
\set o random(0, 9)
select id, title from doc where owner = :o;
--- wide-row-count
select count(*) from doc where title like 't1%';
--- wide-row-top
select * from doc order by title desc limit 3;
--- wide-row-is-null
select count(*) from doc where body is not null;
--- wide-row-whole
\set i random(1, 1000)
select * from doc where id = :i;
--- wide-row-update-100
update doc set title = 't' || id where owner = 3;

=== a small update of a wide row
create table profile(id int primary key, seen timestamptz, picture text);
insert into profile select g, now(), (select string_agg(md5(g::text || h), '') from generate_series(1, 8000) h) from generate_series(1, 20) g;
--- wide-row-update 1 0.5
\set i random(1, 20)
update profile set seen = now() where id = :i;

=== an outbox with random keys after 100000 jobs
-- beside: insert into outbox select from generate_series(1, 100000)
create table outbox(id uuid primary key default gen_random_uuid(), created timestamptz not null default clock_timestamp()); create index on outbox(created);
select 'insert into outbox select from generate_series(1, 5000)', 'delete from outbox' from generate_series(1, 20) \gexec
--- outbox 1 0.5
insert into outbox default values;
delete from outbox where id in (select id from outbox order by created limit 10 for update skip locked);

=== a queue in which failed jobs stay
create table job(id bigserial primary key, failed bool not null default false);
select 'insert into job(failed) select g % 1000 = 0 from generate_series(1, 5000) g', 'delete from job where not failed' from generate_series(1, 20) \gexec
--- failed-jobs 1 0.5
insert into job default values;
delete from job where id = (select id from job where not failed order by id limit 1 for update skip locked);

=== a scan of rows with many versions
create table gauge(id int primary key, v int); create index on gauge(v); insert into gauge select g, g from generate_series(1, 200) g;
select 'update gauge set v = (random() * 1e6)::int' from generate_series(1, 500) \gexec
--- many-versions 1 0.5
select id from gauge order by v desc limit 50;

=== the second column of an index
-- beside: delete from t where id % 2 = 0
create table t(id int primary key, kind int, code int); insert into t select g, g % 5, g from generate_series(1, 200000) g; create index on t(kind, code);
--- second-column 1 0.5
\set c random(1, 200000)
select * from t where code = :c;

=== queries that ORMs and reports send
-- beside: insert into purchase select -g, g % 19990 + 1, 'done', timestamptz '2026-01-01' + g * interval '2 minutes', 1 from generate_series(1000001, 1100000) g
create table customer(id int primary key, email text unique, country int, tags int[], profile jsonb);
insert into customer select g, 'user' || g || '@example.com', g % 50, array[g % 100, g % 1013], jsonb_build_object('plan', g % 5, 'ref', g) from generate_series(1, 20000) g;
create table purchase(id int primary key, customer int references customer, status text, created timestamptz, total numeric, deleted timestamptz);
insert into purchase select g, g % 19990 + 1, case when g % 5000 = 0 then 'open' else 'done' end, timestamptz '2026-01-01' + g * interval '1 minute', g % 997, null from generate_series(1, 200000) g;
create index on purchase(customer, created); create index on purchase(created, id); create index on purchase(status);
create index on customer(lower(email)); create index on customer using gin(tags); create index on customer using gin(profile);
create function spent(c int) returns numeric stable language sql as 'select sum(total) from purchase where customer = c';
create index on purchase(deleted);
create function purchases_after(n int) returns setof purchase stable language sql as 'select * from purchase where id > n';
create table visit(id int primary key, at timestamp); insert into visit select g, now() - g * interval '1 hour' from generate_series(1, 100000) g; create index on visit(at);
create view both_halves as select id, created from purchase where id % 2 = 0 union all select id, created from purchase where id % 2 = 1;
create view ranked as select id, customer, rank() over (partition by customer order by total) from purchase;
--- or-of-two-indexes
\set c random(1, 20000)
select * from purchase where id = :c or customer = :c;
--- list-of-pairs
select * from purchase where (customer, created) in ((2, '2026-01-01 00:01'), (3, '2026-01-01 00:02'), (19000, '2026-01-01 00:03'));
--- keyset-page
select * from purchase where (created, id) < ('2026-03-01', 5) order by created desc, id desc limit 20;
--- deep-offset
select id from purchase order by created offset 100000 limit 20;
--- min-and-max
select min(created), max(created), max(id) from purchase;
--- rare-status
select * from purchase where status = 'open' order by id limit 10;
--- distinct-status
select distinct status from purchase;
--- latest-of-each
select c.id, p.id from customer c, lateral (select id from purchase where customer = c.id order by created desc limit 3) p where c.country = 7;
--- distinct-on
select distinct on (customer) customer, id from purchase where customer < 500 order by customer, created desc;
--- not-in
select count(*) from customer where id not in (select customer from purchase);
--- exists-in-or
select count(*) from customer c where country = 1 or exists (select from purchase where total = c.id and id < 20000);
--- repeated-outer-values
select sum(n) from purchase p, lateral (select count(*) n from customer where id > 19900 and email > p.status) c where p.id < 5000;
--- rare-values
select max(deleted), (select count(total) from purchase where deleted is not null) from purchase;
--- local-time-since-now
select count(*) from visit where at > now() - interval '1 day';
--- filtered-function
select * from (select 5 n) arguments, purchases_after(n) where id = 77;
--- list-of-10000
select count(total) from purchase where id = any (array(select generate_series(1, 200000, 20)));
--- union-with-limit
select * from both_halves order by created desc limit 10;
--- window-in-view
\set c random(1, 20000)
select * from ranked where customer = :c;
--- unused-left-join
select count(*) from purchase p left join customer c on c.id = p.customer where p.id < 2000;
--- function-for-each-row
select sum(spent(id)) from customer where id <= 200;
--- json-contains
select id from customer where profile @> '{"plan": 2, "ref": 1237}';
--- array-overlaps
select count(*) from customer where tags && '{500, 600}';
--- recursive-chain
with recursive r(id) as (select 1 union all select p.id from r join purchase p on p.id = r.id + 1 where r.id < 1000) select count(*) from r;
--- moving-sum
select max(s) from (select sum(total) over (order by id rows 1000 preceding) s from purchase where id < 10000) w;
--- join-of-12
\set c random(1, 20000)
select a.id from customer a join customer b using (id) join customer c using (id) join customer d using (id) join customer e using (id)
  join customer f using (id) join customer g using (id) join customer h using (id) join customer i using (id) join customer j using (id)
  join customer k using (id) join purchase p on p.customer = a.id where a.id = :c;
--- cursor-first-rows
begin;
declare c cursor for select * from purchase order by created;
fetch 10 from c;
commit;
--- update-from-list
update purchase p set total = v from generate_series(1, 100000, 100) v where p.id = v;
--- upsert-of-present-rows
insert into purchase(id) select generate_series(1, 1000) on conflict do nothing;
--- children-of-one-parent 64
\set i random(1000000, 2000000000)
insert into purchase(id, customer) values (:i, 1) on conflict do nothing;

=== loops, long transactions and tests
create table item(id bigserial primary key, n int); create table counter(id int primary key, n int); insert into counter values (1, 0);
create table scratch(id int primary key, n int); create table fixture(id int primary key, n int);
--- one-row-1000-times
do $$ begin for i in 1..1000 loop update counter set n = n + 1 where id = 1; end loop; end $$;
--- savepoints-1000
do $$ begin for i in 1..1000 loop begin insert into item(n) values (i); exception when unique_violation then null; end; end loop; end $$;
--- own-writes-1000
do $$ begin for i in 1..1000 loop insert into item(n) select max(id) from item; end loop; end $$;
--- array-of-10000
do $$ declare a int[]; begin for i in 1..10000 loop a[i] = i; end loop; end $$;
--- append-10000
do $$ declare a int[]; begin for i in 1..10000 loop a = array_append(a, i); end loop; end $$;
--- sequence-10000
select max(nextval('item_id_seq')) from generate_series(1, 10000);
--- advisory-locks-1000
select count(pg_advisory_xact_lock(g)) from generate_series(1, 1000) g;
--- replace-all-rows
begin;
delete from scratch;
insert into scratch select g, g from generate_series(1, 1000) g;
commit;
--- temporary-table
begin;
create temporary table work(id int primary key, n int) on commit drop;
insert into work select g, g from generate_series(1, 100) g;
select sum(n) from work;
commit;
--- truncate
insert into fixture values (1, 1);
truncate fixture;
--- alter-empty-table
create table empty(id int primary key);
alter table empty add n int not null default 0;
create index on empty(n);
alter table empty alter n type bigint;
alter table empty add foreign key (n) references counter;
drop table empty;

=== a table with 1,000 partitions
create table part(day int, id int, n int, primary key (day, id)) partition by list (day);
select format('create table part%s partition of part for values in (%1$s)', g) from generate_series(0, 999) g \gexec
insert into part select g % 1000, g / 1000, g from generate_series(0, 19999) g;
--- partition-by-key
\set d random(0, 999)
update part set n = n + 1 where day = :d and id = 1;
--- partition-new-text
do $$ begin execute format('select n as c%s from part where day = 7 and id = 1', (random() * 1e9)::int); end $$;
--- all-partitions
select sum(n) from part where id = 3;
--- columns-of-one-table
select column_name, data_type from information_schema.columns where table_name = 'part7';

=== a small PL/pgSQL function for each row
create function next(n int) returns int language plpgsql immutable as $$ begin return n + 1; end $$;
--- small-function 1 0.5
select sum(next(g)) from generate_series(1, 5000) g;

=== any of three patterns under a trigram index
create extension pg_trgm; create table doc(id int primary key, title text); insert into doc select g, md5(g::text) from generate_series(1, 20000) g; create index on doc using gin(title gin_trgm_ops);
--- any-of-three-patterns 1 0.5
select id from doc where title like any (array['%c4ca4%', '%c81e7%', '%eccbc%']);

=== a join with the statistics of 600 tables
select format('create table t%s(id int primary key, a text unique)', g) from generate_series(1, 600) g \gexec
--- statistics-of-600-tables 1 0.5
select count(*) from pg_class c join pg_namespace n on n.oid = c.relnamespace left join pg_stat_user_tables s on s.relid = c.oid where c.relkind = 'r' and n.nspname = 'public' and has_table_privilege(c.oid, 'select');

=== a tenth of a table by time in the order of time
create table event(id bigint primary key, at timestamptz, line text); insert into event select g, '2026-01-01'::timestamptz + g * interval '1 min', md5(g::text) from generate_series(1, 400000) g; create index on event(at);
--- tenth-by-time 1 0.5
select count(line) from (select line from event where at >= '2026-03-01' and at < '2026-03-29' order by at offset 0) s;

=== sums of amounts with 18 decimals
create table wallet(id int primary key, who int, amount numeric(38,18)); insert into wallet select g, g % 500, g * 7919::bigint % 100003 / 7.0 from generate_series(1, 50000) g;
--- wide-amounts 1 0.5
select who, sum(amount) from wallet group by 1;

=== a member of an array column
create table post(id int primary key, readers int[]); insert into post select g, array(select g * i * 31 % 20000 from generate_series(1, 20) i) from generate_series(1, 30000) g;
--- member-of-array 1 0.5
select count(*) from post where 77 = any (readers);

=== an aggregate that joins arrays
create aggregate joined(anycompatiblearray) (sfunc = array_cat, stype = anycompatiblearray);
create table post as select array(select generate_series(g, g + 19)) readers from generate_series(1, 1000) g;
--- joined-arrays 1 0.5
select cardinality(joined(readers)) from post;

=== deletes without an index on the foreign key
create table parent(id int primary key); insert into parent select generate_series(1, 1050); create table child(id int primary key, parent int references parent); insert into child select g, g % 1000 + 1 from generate_series(1, 20000) g;
--- delete-without-index 1 0.5
begin;
delete from parent where id > 1000;
rollback;

=== timestamp to timestamptz in UTC
create table t(id int primary key, at timestamp); insert into t select g, '2026-01-01' from generate_series(1, 50000) g;
--- timestamp-in-utc 1 0.5
alter table t alter at type timestamptz;
alter table t alter at type timestamp;

=== the nearest points
create table place(id int primary key, p point); insert into place select g, point(g * 7919::bigint % 1000, g * 104729::bigint % 997) from generate_series(1, 100000) g; create index on place using gist(p);
--- nearest-points 1 0.5
select id from place order by p <-> point(500, 500) limit 10;

=== formatted dates and numbers
create table t(id int primary key, at timestamptz, n numeric); insert into t select g, now() - g * interval '1 h', g / 3.0 from generate_series(1, 30000) g;
--- formatted-values 1 0.5
select max(to_char(at at time zone 'Europe/Berlin', 'YYYY-MM-DD HH24 MI') || to_char(n, '999G999D99')), sum(round(sqrt(n), 4)) from t;

=== a table from a query with an index
create table sale(id int primary key, who int, amount int); insert into sale select g, g % 20000, g % 97 from generate_series(1, 50000) g;
--- table-from-query 1 0.5
create table stage as select * from sale where amount > 10;
create index on stage(who);
drop table stage;

=== a loop with an exception block
create table t(id int primary key); insert into t select generate_series(1, 2000, 2);
create function try() returns int language plpgsql as $$ declare n int := 0; begin for i in 1..1999 by 2 loop begin insert into t values (i); exception when unique_violation then n := n + 1; end; end loop; return n; end $$;
--- exception-loop 1 0.5
select try();

=== a short REPEATABLE READ block
create table t(id int primary key, n int); insert into t select g, 0 from generate_series(1, 1000) g;
--- short-repeatable-read 1 0.5
\set k random(1, 1000)
begin isolation level repeatable read;
select n from t where id = :k;
commit;

=== inserts without a wait for the disk
create table log(id bigserial primary key, line text);
--- inserts-without-sync 4 0.5
begin;
set local synchronous_commit = off;
insert into log(line) values ('x');
commit;
