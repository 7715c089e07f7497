SELECT range_id, start_value, end_value, tables[:3] AS tables, cardinality(tables) AS table_count,
       leaseholder, replicas, bytes, qps, load, error, last_change, crossing, crossing_reason
FROM spanlite_ranges
