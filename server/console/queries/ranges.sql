SELECT range_id, start_value, end_value, leaseholder, replicas, bytes, qps, load, error, last_change
FROM spanlite_ranges
