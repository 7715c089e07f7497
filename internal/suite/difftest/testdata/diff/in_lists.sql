-- The items of an IN list keep their collations.
create collation ci (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create domain folded as text collate ci;
create table words (s text, f text collate ci generated always as ('A1') virtual);
insert into words values ('a1');
-- @each item = 'A1' collate ci | 'A1'::text collate ci | 'A1'::folded | 'A1'::folded::text | 'A1'::folded::varchar(5) | f | 'A1'::name
select s in ({item}), s not in ({item}), s in ({item}, 'x'), s in ({item}, {item}), 'a1' in ({item}), s in ({item}, s || 'x') from words;
select s in (f) from words group by s;

-- Only the items without columns of the query share a type with the left side.
create table t (r real, n numeric, fixed numeric generated always as (0.1) virtual);
insert into t values (0.1, 0.1);
-- @each item = n | fixed | (select fixed) | max(fixed) | max(0.1) over (order by r) | max(n) over () | grouping(r) + 0.1 | (select max(t.n))
select r in ({item}, 0.5), r not in (0.5, {item}) from t group by r, n, fixed;
-- @each item = t.n | t.fixed | max(t.n) | grouping(t.n) + 0.1 | max(u.n) | u.fixed | max(t.n) + u.n - 0.1
select (select u.r in ({item}, 0.5) from t u group by u.r, u.n, u.fixed) from t group by n, fixed;

-- The rows of a trigger are columns in its condition, and variables in its function.
create table seen (name text, found bool);
create function note() returns trigger language plpgsql as $$
begin insert into seen values (tg_name, new.r in (new.n, 0.5)); return new; end $$;
create trigger found before insert on t for each row when (new.r in (new.n, 0.5)) execute function note();
create trigger missed before insert on t for each row when (new.r not in (new.n, 0.5)) execute function note();
create trigger literals before insert on t for each row when (new.r in (0.1, 0.5, new.n)) execute function note();
insert into t values (0.1, 0.1);
select * from seen order by name;
select pg_get_triggerdef(oid) from pg_trigger where tgrelid = 't'::regclass order by tgname;

-- The text of a view gives NULL the type of its comparison.
create domain whole as int;
create table typed (w whole, i int, d date);
insert into typed values (1, 1, '2020-01-01');
-- @each test = null in (select i from typed) | null <> all (select d from typed) | (null, 1) in (select i, i from typed) | (null, '1') = (select i, i from typed) | w in (null) | null in (w, i) | w between null and 2 | nullif(w, null) | (w, d) = (null, null) | case w when null then 1 end | row(null, w)::text | row(null, 1, null)::typed
do $$ begin
  create view tested as select {test} as result from typed;
  execute 'create view tested_again as ' || pg_get_viewdef('tested');
  raise notice '% %', (table tested), (table tested_again);
  drop view tested, tested_again;
end $$;
