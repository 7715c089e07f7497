-- Spanlite has all settings of PostgreSQL, with the same types, contexts, units and limits. Only max_prepared_transactions needs no
-- restart. A node has the option --extension-dir instead of extension_control_path. log_connections takes only Boolean values.
select name, vartype, case name when 'max_prepared_transactions' then 'sighup' else context end as context,
       unit, min_val, max_val, enumvals, category, short_desc from pg_settings
 where name not like 'spanlite.%' and name not like 'plpgsql.%' and name not in ('hba_rules', 'ident_maps', 'extension_control_path', 'log_connections')
   and name not in ('client_connection_check_interval', 'tcp_keepalives_count', 'tcp_keepalives_idle', 'tcp_keepalives_interval')
 order by name collate "C";
-- @each on = true | yes | 1 | off
-- @each flag = enable_gathermerge | enable_incremental_sort | enable_partition_pruning | geqo | jit | debug_parallel_query | constraint_exclusion
set {flag} = {on};
select current_setting('{flag}');
reset {flag};
show {flag};
-- @each number = 0 | 1 | 2.5 | 100000 | -1 | '1MB' | '10s' | '1.5GB' | '64 kB' | '0.4ms' | 'x' | '90min' | 1e3 | '3.5'
-- @each of = max_parallel_workers_per_gather | hash_mem_multiplier | effective_cache_size | vacuum_cost_delay | random_page_cost | geqo_selection_bias | statement_timeout | work_mem | temp_buffers | wal_sender_timeout | join_collapse_limit | cursor_tuple_fraction
begin;
set {of} = {number};
select current_setting('{of}');
select setting, source from pg_settings where name = '{of}';
rollback;
-- Settings of the server
-- @each server = autovacuum_naptime | wal_level | block_size | max_worker_processes | checkpoint_timeout | post_auth_delay | log_connections | port
set {server} = 1;
set {server} to default;
reset {server};
-- Values that describe Spanlite
-- @each same = exit_on_error = off | password_encryption = 'scram-sha-256' | array_nulls = on | default_with_oids = false | transform_null_equals = 0 | zero_damaged_pages = no | ssl_renegotiation_limit = 0 | log_statement = none
set {same};
-- Errors and names
set no_such_setting = 1;
show default_with_oids;
select name from pg_settings where name in ('role', 'is_superuser', 'session_authorization', 'default_with_oids');
-- RESET ALL also resets the settings that only superusers can set.
set deadlock_timeout = '2s';
set random_page_cost = 1.1;
reset all;
show deadlock_timeout;
show random_page_cost;
-- Plans for parameters
create table wide(a int primary key, b text);
insert into wide select i, 'row ' || i from generate_series(1, 50) i;
create table parts(a int, b int) partition by list (a);
create table parts1 partition of parts for values in (1);
create table parts2 partition of parts for values in (2);
insert into parts values (1, 10), (2, 20);
analyze wide;
prepare w(int) as select * from wide where a = $1;
prepare p(int, int) as select * from parts where a = $1 or b = $2;
prepare q as select $1::text || b, $2::date from wide where a < $3 order by a;
prepare u as update wide set b = $1 where a = $2 returning *;
set enable_seqscan = off;
set plan_cache_mode = force_generic_plan;
execute w(3);
execute w(null);
execute p(1, 20);
execute q('x', '2024-01-02', 3);
execute q(null, null, 2);
execute u('new', 7);
explain (costs off) execute w(3);
explain (costs off) execute w(3);
explain execute w('x');
explain execute w;
explain execute missing(1);
select generic_plans > 0, custom_plans > 0 from pg_prepared_statements where name = 'w';
set plan_cache_mode = force_custom_plan;
execute w(3);
execute w(null);
execute p(1, 20);
execute q('x', '2024-01-02', 3);
execute q(null, null, 2);
execute u('new', 7);
explain (costs off) execute w(3);
explain (costs off) execute w(3);
explain execute w('x');
explain execute w;
explain execute missing(1);
select generic_plans > 0, custom_plans > 0 from pg_prepared_statements where name = 'w';
-- The order of joins
create table a1(a int);
create table a2(a int);
set join_collapse_limit = 1;
select count(*) from a1 join a2 using (a) join wide using (a);
-- Locales
-- @each category = lc_messages | lc_monetary | lc_numeric | lc_time
-- @each locale = C | POSIX | xx_XX | 'C.UTF-8' | 'C.xyz'
set {category} = {locale};
show {category};
-- Private settings
create role plain;
set role plain;
show data_directory;
select name from pg_settings where name in ('data_directory', 'config_file', 'port', 'session_preload_libraries');
select name, pg_settings_get_flags(name) from pg_settings where name not like 'spanlite.%' and name not like 'plpgsql.%' and name not in ('hba_rules', 'ident_maps') order by name collate "C";
select pg_settings_get_flags('nosuch'), pg_settings_get_flags(null);
-- @each custom = my.name | my.own.name | my."bad-name" | "my name".x | "my..name" | "my.1x" | "my.x$1" | "my."
set {custom} = 1;
show {custom};
reset {custom};

-- NULL resets a setting.
set lock_timeout = '5s';
select set_config('lock_timeout', null, false), set_config('app.never_set', null, false);

-- Only some settings are lists.
set application_name = a, b;
set work_mem = '1MB', '2MB';
set app.custom = a, b;
create function with_list() returns int set application_name = a, b return 1;
do 'begin end';
set plpgsql.extra_warnings = shadowed_variables, too_many_rows;
reset plpgsql.extra_warnings;
