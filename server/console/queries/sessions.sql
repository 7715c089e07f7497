SELECT pid, pid >> 21 AS node, usename AS role, datname AS database, application_name AS application, host(client_addr) AS client,
       CASE WHEN backend_type = 'walsender' AND state = 'active' AND query ~* '^\s*START_REPLICATION' THEN 'streaming' ELSE state END AS state,
       query,
       extract(epoch FROM clock_timestamp() - state_change)::float8 AS state_age,
       extract(epoch FROM clock_timestamp() - xact_start)::float8 AS transaction_age,
       CASE WHEN wait_event_type = 'Lock' THEN array_remove(pg_blocking_pids(pid), 0) ELSE '{}' END AS blockers
FROM pg_stat_activity
WHERE pid <> pg_backend_pid()
