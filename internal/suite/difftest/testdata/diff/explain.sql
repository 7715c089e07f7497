-- EXPLAIN: options, refusals, and the formats where there is little to plan.
-- @each format = text | json | yaml
explain (costs off, format {format}) select 1;
-- @differs there is no type xml: it is text
explain (costs off, format xml) select 1;
explain (costs off, verbose off, timing off, summary off) select 1;
explain (costs false) values (1);
explain (timing) select 1;
explain (timing on, analyze off) select 1;
explain (format nosuch) select 1;
explain (nosuch) select 1;
explain (buffers 3) select 1;
explain (costs off, buffers) select 1;
explain (analyze, costs off, timing off, summary off) select 1;
-- @differs there is no write-ahead log for each statement
explain (analyze, wal, costs off, timing off, summary off) select 1;
-- @differs settings are not shown
explain (settings, costs off) select 1;
explain select nosuch;
create table numbered (id serial);
explain (costs off) select * from numbered where id = currval('numbered_id_seq');

-- Settings that differ from their defaults. The test server of PostgreSQL has two of its own.
create function explained(query text) returns text language plpgsql as $$
declare line text; lines text := '';
begin for line in execute query loop lines := lines || line || E'\n'; end loop; return lines; end $$;
set plan_cache_mode = force_generic_plan;
select regexp_replace(explained('explain (settings, summary off, costs off) select 1'), '(jit|max_parallel_workers_per_gather) = .[^,]*, ', '', 'g');
select explained('explain (settings, summary off, costs off, format json) select 1')::jsonb #> '{0,Settings}' - 'jit' - 'max_parallel_workers_per_gather';
reset all;
select explained('explain (settings, summary off, costs off, format json) select 1')::jsonb #> '{0,Settings}' - 'jit' - 'max_parallel_workers_per_gather';
-- The plan of a cursor is that of its query.
explain (costs off) declare c cursor for select 1;
fetch c;

-- A node shows the rows that pass its filter.
explain (analyze, costs off, timing off, summary off, buffers off) select * from generate_series(1, 10) where generate_series > 7;
