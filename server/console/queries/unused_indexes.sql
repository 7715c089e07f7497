SELECT database, schema, table_name, name, bytes, format('DROP INDEX CONCURRENTLY %I.%I;', schema, name) AS drop
FROM spanlite_indexes
WHERE scans = 0 AND NOT is_unique AND NOT is_constraint
