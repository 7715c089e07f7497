-- The indexes of partitions count for the partitioned index at their root, because only that one can be dropped.
WITH RECURSIVE indexes AS MATERIALIZED (SELECT * FROM spanlite_indexes WHERE NOT is_unique AND NOT is_constraint),
parts AS (
    SELECT indexrelid AS root, indexrelid, bytes, scans FROM indexes WHERE parent_indexrelid IS NULL
    UNION ALL
    SELECT root, i.indexrelid, i.bytes, i.scans FROM parts JOIN indexes i ON i.parent_indexrelid = parts.indexrelid
)
SELECT database, schema, table_name, name, unused.bytes,
       format('DROP INDEX %s%I.%I;', CASE WHEN NOT is_partitioned THEN 'CONCURRENTLY ' END, schema, name) AS drop
FROM (SELECT root, sum(bytes) AS bytes FROM parts GROUP BY root HAVING sum(scans) = 0) unused JOIN indexes ON indexrelid = root
