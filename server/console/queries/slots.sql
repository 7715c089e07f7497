-- A position is a timestamp: microseconds since 1970, followed by 12 bits of a counter.
SELECT slot_name AS name, plugin, database, temporary, wal_status = 'lost' AS lost, active_pid AS pid, active_pid >> 21 AS node,
       application_name AS application, host(client_addr) AS client, confirmed_flush_lsn::text AS confirmed,
       greatest(extract(epoch FROM clock_timestamp()) - (confirmed_flush_lsn - '0/0'::pg_lsn) / 4096e6, 0)::float8 AS lag,
       greatest(extract(epoch FROM clock_timestamp()) - (restart_lsn - '0/0'::pg_lsn) / 4096e6, 0)::float8 AS kept,
       (SELECT setting::float8 FROM pg_settings WHERE name = 'spanlite.max_slot_age') AS kept_max,
       format('SELECT pg_drop_replication_slot(%L);', slot_name) AS drop
FROM pg_replication_slots LEFT JOIN pg_stat_replication ON pid = active_pid
