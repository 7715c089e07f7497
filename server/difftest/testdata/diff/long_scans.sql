-- Scans of many pages, which other goroutines process.
create table reading (id int primary key, small int2, big int8, day date, at timestamp, n numeric, f float8, note text);
insert into reading select i, nullif(i % 100 - 50, 7), case i % 500 when 0 then 9223372036854775807 when 1 then -9223372036854775808 else i end,
	date '1999-12-01' + i % 90, timestamp '2020-01-01' + i * interval '1 min', i % 7 / 4.0, 1.0 / i, 'note ' || i % 40 from generate_series(1, 6000) i;
alter table reading add column added int default 5;
insert into reading (id, small, added) select i, i % 3, nullif(i % 9, 0) from generate_series(6001, 6500) i;
set force_parallel_mode = on;

select count(*), sum(id) from reading where small = -3;
select count(*), sum(id) from reading where small > 6 and small <= 9 and 8 <> small;
select count(*), sum(id) from reading where 40 < small and note = 'note 5' and big >= 3000;
select day, count(*), avg(n), min(note) from reading where day between '1999-12-30' and '2000-01-02' group by day order by day;
select count(*) from reading where day < timestamp '2000-01-01 12:00' and at > date '2020-01-03';
select count(*) from reading where added = 5;
select id from reading where small = 49 order by id desc limit 3 offset 40;
select min(note collate "en-x-icu"), max(note collate "sv-x-icu") from reading where note collate "en-x-icu" > 'Note 2';
select sum(f)::text from reading where small > 0;

begin;
update reading set small = 3 where id in (2000, 4000);
delete from reading where small = 3 and id > 5000;
select count(*), sum(id) from reading where small = 3;
declare c cursor for select id from reading where small = 3 order by id;
fetch 30 from c;
select count(*) from reading where small = 4;
fetch all from c;
rollback;
