-- What the test suites of drivers and frameworks send.

-- t.f calls a built-in function or an aggregate for the row.
create table post (id int primary key, kind text);
insert into post values (1, 'a'), (2, 'b'), (3, 'b');
select kind, post.count from post group by kind order by post.count desc;
select post.count from post;
select p.row_to_json, p.to_jsonb, p.pg_typeof::text, p.num_nulls from post p order by id;
select id from post where post.count > 1;
select post.sum from post;
select post.cardinality from post;
select post.lower from post;
select post.lag from post;
select post.text from post;
create view counted as select post.count from post;
select * from counted;
select pg_get_viewdef('counted');

-- NULL is the only value of the type anyarray.
select null::anyarray;
select pg_typeof(null::anyarray), pg_typeof(array[1]::anyarray), null::anyarray is null;
select null::anyarray::text;
select array_append(null::anyarray, 1);
select a, row(a), to_json(a), coalesce(a, a) from (select null::anyarray from generate_series(1, 2)) s (a);
select null::anyarray union all select null::anyarray;
create table untyped as select null::anyarray;
