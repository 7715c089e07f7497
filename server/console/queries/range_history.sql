SELECT extract(epoch FROM time)::int8 AS time, seconds, encode(start_key, 'hex') AS start, encode(end_key, 'hex') AS end,
       CASE WHEN start_value LIKE '(%' THEN coalesce(first_table, start_value) ELSE start_value END AS start_value, load
FROM spanlite_range_history
WHERE time > now() - make_interval(secs => $1)
